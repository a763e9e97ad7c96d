//! Writes: their conditions, retries and refusals.

mod conditions;
mod errors;
mod history;
mod layouts;
mod retries;
mod ttl;
mod updates;
