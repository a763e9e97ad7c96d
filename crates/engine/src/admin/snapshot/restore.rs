//! Imports the files of a snapshot and turns them into a collection.

use super::{SnapshotCollection, file_name, pack_file_name};
use crate::admin::changes::MARKER_TIME;
use crate::catalogue::{
    CatalogueCommand, CatalogueOutcome, Restored, check_engines, database_name,
};
use crate::engine::Engine;
use crate::request::Collection;
use crate::resources::quotas::{Coming, Holding, Share};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_shard::command::NeededLevel;
use vicinal_shard::{check_staged, staged_names, with_copied_packs};
use vicinal_storage::{Disk, DiskFile, LogPosition};
use vicinal_tier::{Hold, StoredPack};
use vicinal_types::{Cancel, CollectionId, Error, ErrorKind, Reason, Result, SlotRange};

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
    /// The name that the collection gets.
    name: String,
    /// A folder for each shard, in the order of their slots.
    dirs: Vec<PathBuf>,
    names: BTreeSet<String>,
    /// Where the file of each name goes.
    paths: BTreeMap<String, PathBuf>,
    /// The pack of each name that is one.
    packs: BTreeMap<String, StoredPack>,
    /// The copies in the store, by the names of their originals. They are held until the collection
    /// names them. Rank: a leaf.
    copies: Mutex<BTreeMap<String, (StoredPack, Hold)>>,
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
    /// files, which take `bytes` on the disk. For far segments this is a
    /// [use of the store](Self::use_store).
    ///
    /// # Errors
    /// `AlreadyExists` if the name is taken, `Exhausted` if the disk or a quota has no room,
    /// `Corrupt` or `Invalid` if the snapshot is malformed, `Invalid` if it needs a store and there
    /// is none.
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
        let packs = self.packs_to_restore(collection)?;
        let database = to.database.as_deref().unwrap_or(&collection.database);
        let root = self.catalogue().staging_dir();
        let (files, positions) = shards_to_restore(collection, &root)?;
        let disk = &self.options().disk;
        disk.create_dir_all(&root).map_err(|error| unusable(&root, error))?;
        self.check_room(&root, bytes)?;
        let restored =
            Restored::new(self.unused_folder(&root)? + &collection.folder_suffix(), &positions);
        let newcomer = Collection {
            shard_count: 0,
            id: CollectionId(0),
            database: database_name(database).to_owned(),
            schema_version: collection.schema_version,
            spec,
            notes: collection.notes.clone(),
        };
        let command = collection.command(&newcomer, restored.clone());
        let is_far = self.check_change(&command, None)? || !packs.is_empty();
        let disk_bytes = packs.values().fold(bytes, |sum, pack| sum.saturating_add(pack.bytes));
        let brings = Holding { rows: collection.rows, memory_bytes: 0, disk_bytes };
        let share = self.share(&newcomer, Coming { adds: brings, ..Coming::default() })?;
        if is_far {
            self.use_store(&self.cluster().within(MARKER_TIME))?;
        }
        let mut staging = Staging {
            engine: self.clone(),
            name: newcomer.spec.name.clone(),
            dirs: Vec::new(),
            names: packs.keys().cloned().collect(),
            paths: BTreeMap::new(),
            packs,
            copies: Mutex::default(),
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

    /// The collection that has this one's name in a database, if it was restored from exactly this one.
    pub fn restored_from(
        &self,
        collection: &SnapshotCollection,
        database: &str,
    ) -> Option<CollectionId> {
        let live = self.collection(database, &collection.spec.name).ok()?.live().ok()?;
        live.entry.restored.as_ref()?.staged.ends_with(&collection.stamp()).then_some(live.info.id)
    }

    /// The packs of a collection, by their names among its files.
    pub(super) fn packs_to_restore(
        &self,
        of: &SnapshotCollection,
    ) -> Result<BTreeMap<String, StoredPack>> {
        let (packs, name) = (of.packs()?, &of.spec.name);
        if (of.spec.tiering.is_far() || !packs.is_empty()) && !self.background().tiers().has_store()
        {
            return Err(Error::invalid(format!(
                "collection `{name}` of the snapshot is far, and node {} has no store for its vectors; set tiering.store on all nodes and restart them",
                self.node_id()
            )));
        }
        Ok(packs.into_iter().map(|pack| (pack_file_name(&pack), pack)).collect())
    }

    /// A name with which no staged folder begins.
    pub(super) fn unused_folder(&self, root: &Path) -> Result<String> {
        let taken = self.options().disk.list(root).map_err(|error| unusable(root, error))?;
        loop {
            // Each start removes the folders of earlier restores, so a name must never come back.
            // Their commands are later than their names, even if the wall clock was set back since.
            let time = self.command_time(self.catalogue().applied_micros());
            let token = format!("{:016x}", time.order_micros);
            if !taken.iter().any(|name| name.starts_with(&token)) {
                return Ok(token);
            }
        }
    }

    /// Refuses files that would fill the disk, or the memory if files are read whole.
    pub(super) fn check_room(&self, dir: &Path, bytes: u64) -> Result<()> {
        let options = self.options();
        if options.disk.holds_files() {
            self.background().budget().check_job("restoring the snapshot", bytes)?;
        }
        let available = options.disk.available_bytes(dir).map_err(|error| unusable(dir, error))?;
        let available = available.saturating_add(self.background().disk_room().past_bytes());
        let reserve = options.disk_reserve_bytes;
        if available.saturating_sub(reserve) >= bytes {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "the snapshot has {bytes} bytes, the disk of {} has {available} free, of which {reserve} are reserved; free some or lower storage.disk_reserve_bytes",
            dir.display()
        ))
        .because(Reason::DiskFull))
    }
}

impl SnapshotCollection {
    /// The command that restores it under the names of `newcomer`.
    fn command(&self, newcomer: &Collection, restored: Restored) -> CatalogueCommand {
        let command = CatalogueCommand::Restore {
            database: newcomer.database.clone(),
            spec: newcomer.spec.clone(),
            schema_version: self.schema_version,
            next_column: self.next_column,
            restored,
        };
        command.with_first_notes((!self.notes.is_unset()).then(|| self.notes.bytes()))
    }
}

impl Staging {
    /// The names of the files that the collection needs.
    pub fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// Whether the file of a name is a pack, which is [uploaded](Self::upload).
    pub fn is_pack(&self, name: &str) -> bool {
        self.packs.contains_key(name)
    }

    /// Puts a pack into the store under a new name. Sweeps remove it if the restore fails.
    ///
    /// # Errors
    /// `Corrupt` if the collection has no such pack, or the bytes lack its hash. `Unavailable` if
    /// the store is away, `Exhausted` if it is full. Those of the parts.
    pub fn upload(
        &self,
        name: &str,
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<()> {
        let pack = self.packs.get(name).ok_or_else(|| unknown_file(name))?;
        let copy = self.engine.background().tiers().upload_copy(pack, parts, cancel)?;
        self.copies.lock().insert(pack.name.clone(), copy);
        Ok(())
    }

    /// Begins a file that is no pack.
    ///
    /// # Errors
    /// `Corrupt` if the collection has no file of that name, so only known names become paths.
    /// `Unavailable` if the disk refuses the file.
    pub fn create(&self, name: &str) -> Result<StagedFile> {
        let path = self.paths.get(name).cloned().ok_or_else(|| unknown_file(name))?;
        StagedFile::new(&**self.disk(), path)
    }

    /// Checks all files and atomically creates a collection from them.
    ///
    /// # Errors
    /// `Corrupt` naming what is wrong with the files, `AlreadyExists` if the name
    /// was taken meanwhile.
    pub fn install(mut self) -> Result<CollectionId> {
        let spec = &self.collection.spec;
        for (dir, (_, state)) in self.dirs.iter().zip(self.collection.states()) {
            let state = with_copied_packs(state, &|pack| self.copy_of(pack))?;
            check_staged(self.disk(), dir, &spec.schema, &state)?;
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
        if outcome.as_ref().is_err_and(|error| error.kind() == ErrorKind::AlreadyExists) {
            return Err(taken_meanwhile(&self.name));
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

    fn copy_of(&self, pack: &StoredPack) -> Result<StoredPack> {
        let copy = self.copies.lock().get(&pack.name).map(|(copy, _)| copy.clone());
        copy.ok_or_else(|| {
            Error::corrupt(format!("the snapshot lacks file {}", pack_file_name(pack)))
        })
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
    pub(super) fn new(disk: &dyn Disk, path: PathBuf) -> Result<Self> {
        let file = disk.create_new(&path).map_err(|error| unusable(&path, error))?;
        Ok(Self { file, path, is_never_synced: vicinal_storage::Bug::StagedNotSynced.is_on(disk) })
    }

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

/// Something of each shard.
type ByShard<T> = Vec<(SlotRange, T)>;

/// The names of each shard's files, and the position up to which they hold its log.
fn shards_to_restore(
    collection: &SnapshotCollection,
    root: &Path,
) -> Result<(ByShard<BTreeSet<String>>, ByShard<LogPosition>)> {
    let of_shard = |(slots, state)| {
        staged_names(state, root).map(|(names, applied)| ((slots, names), (slots, applied)))
    };
    collection.states().into_iter().map(of_shard).collect()
}

/// The catalogue's advice is to drop what has the name, which would lose the other request's rows.
fn taken_meanwhile(name: &str) -> Error {
    Error::already_exists(format!(
        "another request took the name `{name}` while the snapshot's files were copied, so they were not restored; if that was no restore of the same collection, restore under another name"
    ))
}

fn unknown_file(name: &str) -> Error {
    Error::corrupt(format!(
        "the snapshot brings a file {name:?}, which its collection does not have"
    ))
}

/// Whether an error says that the command was not, and never will be, applied.
pub(crate) fn is_refusal(kind: ErrorKind) -> bool {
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

pub(super) fn unusable(path: &Path, error: std::io::Error) -> Error {
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
