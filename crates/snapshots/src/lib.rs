//! Snapshots of collections in a directory or a bucket.
//!
//! The engine exports and imports files, and this crate transfers them. It knows no request and no
//! right.
//!
//! # Invariants
//! * Files are stored under their SHA-256, so a store never receives the same file twice.
//! * The manifest is written last, so an interrupted snapshot never appears.
//! * A backup gets its manifest only after its new files were read back.
//!
//! # Example
//! ```
//! assert!(vicinal_snapshots::check_store("/var/backups/vicinal").is_ok());
//! assert!(vicinal_snapshots::check_store("gopher://backups").is_err());
//! ```

mod snapshots;

pub use snapshots::{
    Backups, Create, Created, Damaged, Deleted, Extent, Gap, Job, LATEST, Listed, Manifest,
    ManifestCollection, Restore, Restored, RestoredTenant, Snapshots, Verified, Whole, Work,
};
pub use vicinal_store::check_url as check_store;
