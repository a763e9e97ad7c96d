//! Snapshots: what of a collection is copied away, and how it comes back.
//!
//! Sealed files never change, so a snapshot is a list of them with the state that
//! names them. The engine hands them out and takes them in; where they are kept is
//! its caller's business.

mod restore;

pub use restore::{RestoreAs, StagedFile, Staging};

use crate::catalogue::declaration;
use crate::handle::CollectionHandle;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use vicinal_shard::document::Feature;
use vicinal_storage::SectionFile;
use vicinal_types::{Cancel, CollectionSpec, Error, Result};

/// What a snapshot says of a collection, beside its files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotCollection {
    /// The database it was in.
    pub database: String,
    /// Its declaration.
    #[serde(with = "declaration")]
    pub spec: CollectionSpec,
    /// The aliases that pointed at it.
    pub aliases: Vec<String>,
    /// Rows that were not deleted.
    pub rows: u64,
    schema_version: u32,
    next_column: u32,
    /// The manifest of its shard.
    state: serde_json::Value,
}

/// A collection at one moment: its files stay readable while this lives, whatever
/// is written, compacted or dropped meanwhile.
pub struct Pinned {
    /// What it is.
    pub collection: SnapshotCollection,
    /// Its files.
    pub files: Vec<PinnedFile>,
}

/// A file of a [`Pinned`] collection.
pub struct PinnedFile {
    /// Its name, unique among those of the collection.
    pub name: String,
    file: SectionFile,
}

impl SnapshotCollection {
    /// The feature that a program needs to restore it, if any.
    pub fn needs(&self) -> Option<Feature> {
        declaration::needs(&self.spec)
    }
}

impl PinnedFile {
    /// Its bytes, as they lie on the disk.
    pub fn bytes(&self) -> Bytes {
        self.file.bytes()
    }

    /// Reads all of it and checks that it is what was written.
    ///
    /// # Errors
    /// `Corrupt` naming the file and what is wrong with it.
    pub fn verify(&self) -> Result<()> {
        self.file.verify_all().map_err(Error::from)
    }
}

impl CollectionHandle {
    /// Holds on to the collection as it is now: everything acknowledged before the
    /// call is in it. Waits until that is in files; writes go on.
    ///
    /// # Errors
    /// `NotFound` if it was dropped, `Corrupt` if rows of it are damaged,
    /// `Deadline` or `Cancelled` when `cancel` says so.
    pub fn pin(&self, cancel: &Cancel) -> Result<Pinned> {
        let live = self.live()?;
        let shard = live.shard()?;
        shard.view().check_whole()?;
        self.seal_all(shard, cancel)?;
        let pinned = shard.pin()?;
        // Taken after the files: it knows every column that rows of them have.
        let catalogue = self.engine.catalogue();
        let (spec, schema_version, next_column) =
            catalogue.read(|state| Ok::<_, Error>(state.entry(live.info.id)?.declaration()))?;
        let collection = SnapshotCollection {
            aliases: catalogue.names().aliases_of(live.info.id),
            rows: pinned.rows,
            state: pinned.state,
            database: live.info.database.clone(),
            spec,
            schema_version,
            next_column,
        };
        let files = pinned.files.into_iter().map(|(name, file)| PinnedFile { name, file });
        Ok(Pinned { collection, files: files.collect() })
    }
}
