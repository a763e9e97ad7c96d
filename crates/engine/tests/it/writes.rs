//! Writes: their conditions, retries and refusals.

mod conditions;
mod errors;
mod history;
mod retries;
mod ttl;
mod updates;
