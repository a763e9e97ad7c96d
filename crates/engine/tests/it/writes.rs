//! Writes: their conditions, retries and refusals.

mod conditions;
mod errors;
mod history;
mod layouts;
mod long_replays;
mod long_texts;
mod retries;
mod ttl;
mod updates;
