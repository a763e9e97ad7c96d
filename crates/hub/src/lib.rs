//! Gets the files of a model from the Hugging Face hub, and keeps them in the cache that the hub's own
//! libraries use.
//!
//! It does not know what the files mean. The crate `hf-hub` is not used. Its version 1 always compiles the
//! five crates of Xet with their dependencies. Version 0.5 needs a second HTTP client, and knows neither
//! `HF_HUB_CACHE`, `HF_TOKEN` nor `HF_HUB_OFFLINE`.
//!
//! # Invariants
//! * A file of the cache is checked against its hash whenever it is named, and replaced if it is damaged.
//! * What the cache has whole, or is known to lack, is never asked for again.
//! * A file appears in a snapshot only when it is whole, and has the hash that the hub named.
//! * The token goes only to the hub's own host.

mod cache;
mod error;
mod remote;
mod snapshot;
mod transfer;
mod variables;

pub use error::HubError;
pub use snapshot::{Hub, Snapshot, is_plain_path, is_repository};
