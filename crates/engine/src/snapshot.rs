//! Snapshots: copying a collection out, and restoring it.
//!
//! Sealed files never change, so a snapshot is a list of them plus the state that names them. The
//! engine exports and imports the files. The caller decides where they are stored.

mod restore;

pub use restore::{RestoreAs, StagedFile, Staging};

use crate::catalogue::declaration;
use crate::handle::CollectionHandle;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use vicinal_shard::document::Feature;
use vicinal_storage::SectionFile;
use vicinal_types::{Cancel, CollectionSpec, Error, Result};

/// A snapshot's metadata about a collection.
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
    /// The collection's metadata.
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

    /// Reads the whole file and checks it for damage.
    ///
    /// # Errors
    /// `Corrupt` naming the file and what is wrong with it.
    pub fn verify(&self) -> Result<()> {
        self.file.verify_all().map_err(Error::from)
    }
}

impl CollectionHandle {
    /// Pins the collection as it is now, including every write acknowledged before the call. Waits
    /// until those writes are in files. New writes continue meanwhile.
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
        // Read the declaration after the files, so that it knows every column of their rows.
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
