//! The real store, and the real cache on SSD in front of it.
//!
//! A store is a directory or a prefix in a bucket. [`StoreObjects`] serves far segments from one,
//! with calls that block. [`Store`] serves snapshots, with calls that are awaited. [`SsdCache`] is
//! L2. The crate does not know what objects and pieces hold.
//!
//! # Invariants
//! * Opening makes no request, and a store that cannot be used fails only its calls.
//! * [`StoreObjects`] and [`SsdCache`] each have threads of their own. So a store that hangs holds
//!   up neither L2 nor the server's requests.
//! * A failure of L2 is a miss.
//!
//! # Example
//! ```
//! assert!(vicinal_store::check_url("s3://vectors/shop").is_ok());
//! assert!(vicinal_store::check_url("gopher://vectors").is_err());
//! ```

#[cfg(feature = "s3")]
mod bucket;
mod cache;
mod clients;
mod failure;
mod objects;
mod place;
mod runner;
mod store;
mod unfinished;

pub use cache::SsdCache;
pub use objects::{ObjectsOptions, StoreObjects};
pub use place::{PART_BYTES, check_url};
pub use store::{FILES_AT_ONCE, Object, Store, Writer};
pub use unfinished::Unfinished;
