//! Snapshots of collections in a directory or a bucket.
//!
//! The engine exports and imports files, and this crate transfers them. It knows no request and no
//! right.
//!
//! # Invariants
//! * Files are stored under their SHA-256, so a store never receives the same file twice.
//! * The manifest is written last, so an interrupted snapshot never appears.
//!
//! # Example
//! ```
//! assert!(vicinal_snapshots::check_store("/var/backups/vicinal").is_ok());
//! assert!(vicinal_snapshots::check_store("gopher://backups").is_err());
//! ```

mod snapshots;

pub use snapshots::{
    Create, Created, Damaged, Deleted, Job, Listed, Manifest, ManifestCollection, Restore,
    Restored, Snapshots, Verified, Work,
};
pub use vicinal_store::check_url as check_store;
