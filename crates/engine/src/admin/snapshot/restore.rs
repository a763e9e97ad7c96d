//! Imports the files of a snapshot and turns them into a collection.

use super::{SnapshotCollection, file_name};
use crate::catalogue::{
    CatalogueCommand, CatalogueOutcome, Restored, check_engines, database_name,
};
use crate::engine::Engine;
use crate::request::Collection;
use crate::resources::quotas::{Coming, Holding, Share};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_shard::command::NeededLevel;
use vicinal_shard::{check_staged, staged_names};
use vicinal_storage::{Disk, DiskFile, LogPosition};
use vicinal_types::{CollectionId, Error, ErrorKind, Result, SlotRange};

/// The name that a restored collection gets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestoreAs {
    /// The database. `None` keeps the original one.
    pub database: Option<String>,
    /// The collection's name. `None` keeps the original one.
    pub collection: Option<String>,
}

/// Files staged for a restore. They are removed if this is dropped before
/// [`install`](Self::install) is called.
pub struct Staging {
    engine: Engine,
    /// A folder for each shard, in the order of their slots.
    dirs: Vec<PathBuf>,
    names: BTreeSet<String>,
    /// Where the file of each name goes.
    paths: BTreeMap<String, PathBuf>,
    collection: SnapshotCollection,
    command: CatalogueCommand,
    /// The quota share reserved until the collection exists.
    _share: Share,
    is_handed_on: bool,
}

/// A file that is being staged.
pub struct StagedFile {
    file: Box<dyn DiskFile>,
    path: PathBuf,
    is_never_synced: bool,
}

impl Engine {
    /// Checks that a collection can be restored here under that name, and prepares to stage its
    /// files, `bytes` in total.
    ///
    /// # Errors
    /// `AlreadyExists` if the name is taken, `Exhausted` if the disk or a quota has no room,
    /// `Corrupt` or `Invalid` if the snapshot is malformed.
    pub fn stage(
        &self,
        collection: &SnapshotCollection,
        to: &RestoreAs,
        bytes: u64,
    ) -> Result<Staging> {
        let mut spec = collection.spec.clone();
        if let Some(name) = &to.collection {
            spec.name.clone_from(name);
        }
        check_engines(&spec)?;
        if collection.has_long_texts() {
            NeededLevel::LONG_TEXTS.check(self.level().in_force)?;
        }
        let database = to.database.as_deref().unwrap_or(&collection.database);
        let root = self.catalogue().staging_dir();
        let (mut files, mut positions) = (Vec::new(), Vec::new());
        for (slots, state) in collection.states() {
            let (names, applied) = staged_names(state, &root)?;
            files.push((slots, names));
            positions.push((slots, applied));
        }
        let disk = &self.options().disk;
        disk.create_dir_all(&root).map_err(|error| unusable(&root, error))?;
        self.check_room(&root, bytes)?;
        let restored = self.unused_folders(&root, &positions)?;
        let newcomer = Collection {
            id: CollectionId(0),
            database: database_name(database).to_owned(),
            schema_version: collection.schema_version,
            spec: spec.clone(),
        };
        let command = CatalogueCommand::Restore {
            database: database_name(database).to_owned(),
            spec,
            schema_version: collection.schema_version,
            next_column: collection.next_column,
            restored: restored.clone(),
        };
        self.catalogue().read(|state| state.check(&command, None))?;
        let brings = Holding { rows: collection.rows, memory_bytes: 0, disk_bytes: bytes };
        let share = self.share(&newcomer, Coming { adds: brings, ..Coming::default() })?;
        let mut staging = Staging {
            engine: self.clone(),
            dirs: Vec::new(),
            names: BTreeSet::new(),
            paths: BTreeMap::new(),
            collection: collection.clone(),
            command,
            _share: share,
            is_handed_on: false,
        };
        for (slots, names) in files {
            staging.add_shard(root.join(restored.folder(slots)), slots, names)?;
        }
        Ok(staging)
    }

    /// Names folders for the files of some shards that do not exist yet.
    fn unused_folders(&self, root: &Path, shards: &[(SlotRange, LogPosition)]) -> Result<Restored> {
        let taken = self.options().disk.list(root).map_err(|error| unusable(root, error))?;
        loop {
            // Each start removes the folders of earlier restores, so a name must never come back.
            // Their commands are later than their names, even if the wall clock was set back since.
            let time = self.command_time(self.catalogue().applied_micros());
            let token = format!("{:016x}", time.order_micros);
            if !taken.iter().any(|name| name.starts_with(&token)) {
                return Ok(Restored::new(token, shards));
            }
        }
    }

    /// Refuses files that would fill the disk, or the memory if files are read whole.
    fn check_room(&self, dir: &Path, bytes: u64) -> Result<()> {
        let options = self.options();
        if options.disk.holds_files() {
            self.background().budget().check_job("restoring the snapshot", bytes)?;
        }
        let available = options.disk.available_bytes(dir).map_err(|error| unusable(dir, error))?;
        let reserve = options.disk_reserve_bytes;
        if available.saturating_sub(reserve) >= bytes {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "the snapshot has {bytes} bytes, the disk of {} has {available} free, of which {reserve} are reserved; free some or lower storage.disk_reserve_bytes",
            dir.display()
        )))
    }
}

impl Staging {
    /// The names of the files that the collection needs.
    pub fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// Begins a file.
    ///
    /// # Errors
    /// `Corrupt` if the collection has no file of that name, so only known names become paths.
    /// `Unavailable` if the disk refuses the file.
    pub fn create(&self, name: &str) -> Result<StagedFile> {
        let Some(path) = self.paths.get(name).cloned() else {
            return Err(Error::corrupt(format!(
                "the snapshot brings a file {name:?}, which its collection does not have"
            )));
        };
        let file = self.disk().create_new(&path).map_err(|error| unusable(&path, error))?;
        Ok(StagedFile {
            file,
            path,
            is_never_synced: vicinal_storage::Bug::StagedNotSynced.is_on(&**self.disk()),
        })
    }

    /// Checks all files and atomically creates a collection from them.
    ///
    /// # Errors
    /// `Corrupt` naming what is wrong with the files, `AlreadyExists` if the name
    /// was taken meanwhile.
    pub fn install(mut self) -> Result<CollectionId> {
        let spec = &self.collection.spec;
        for (dir, (_, state)) in self.dirs.iter().zip(self.collection.states()) {
            check_staged(self.disk(), dir, &spec.schema, state)?;
        }
        let root = self.engine.catalogue().staging_dir();
        self.disk().sync_dir(&root).map_err(|error| unusable(&root, error))?;
        // From here on the command owns the files. If its outcome is unknown, the next start
        // resolves it.
        self.is_handed_on = true;
        let outcome = self.engine.change(self.command.clone(), None);
        if let Err(error) = &outcome {
            self.is_handed_on = !is_refusal(error.kind());
        }
        let CatalogueOutcome::Created(id) = outcome? else {
            return Err(Error::internal("a restore came to something else than a collection"));
        };
        let live = self.engine.catalogue().names();
        if let Some(live) = live.numbered(id) {
            live.shards.all()?.for_each(|shard| shard.indexes().request_builds());
        }
        Ok(id)
    }

    /// Makes the folder for the files of one shard.
    fn add_shard(&mut self, dir: PathBuf, slots: SlotRange, files: BTreeSet<String>) -> Result<()> {
        self.disk().create_dir_all(&dir).map_err(|error| unusable(&dir, error))?;
        for file in files {
            let (path, name) = (dir.join(&file), file_name(slots, file));
            self.names.insert(name.clone());
            self.paths.insert(name, path);
        }
        self.dirs.push(dir);
        Ok(())
    }

    fn disk(&self) -> &Arc<dyn Disk> {
        &self.engine.options().disk
    }
}

impl Drop for Staging {
    fn drop(&mut self) {
        if self.is_handed_on {
            return;
        }
        for dir in &self.dirs {
            if let Err(error) = self.disk().remove_dir_all(dir) {
                tracing::warn!("{} is left for the next start to remove: {error}", dir.display());
            }
        }
    }
}

impl StagedFile {
    /// Writes at the end of the file.
    ///
    /// # Errors
    /// `Unavailable` if the disk fails.
    pub fn append(&mut self, bytes: &[u8]) -> Result<()> {
        self.file.append(bytes).map_err(|error| unusable(&self.path, error))
    }

    /// Makes the file durable.
    ///
    /// # Errors
    /// `Unavailable` if the disk fails.
    pub fn finish(mut self) -> Result<()> {
        if self.is_never_synced {
            return Ok(());
        }
        self.file.sync().map_err(|error| unusable(&self.path, error))
    }
}

/// Whether an error says that the command was not, and never will be, applied.
fn is_refusal(kind: ErrorKind) -> bool {
    match kind {
        ErrorKind::Invalid
        | ErrorKind::NotFound
        | ErrorKind::AlreadyExists
        | ErrorKind::Exhausted => true,
        ErrorKind::Conflict
        | ErrorKind::Unavailable
        | ErrorKind::Deadline
        | ErrorKind::Cancelled
        | ErrorKind::Unauthenticated
        | ErrorKind::Denied
        | ErrorKind::Corrupt
        | ErrorKind::Internal => false,
    }
}

fn unusable(path: &Path, error: std::io::Error) -> Error {
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
