//! The catalogue: databases, collections, aliases, and the shards behind them.
//!
//! It is the state machine of group 0. Applying a command changes the documents,
//! then opens and closes shards to match; lookups take the last published
//! [`Names`] and need no lock.

mod access;
pub(crate) mod declaration;
mod engines;
mod groups;
mod names;
mod reopen;
mod schemas;
mod shards;
mod state;

pub(crate) use access::AccessEdits;
pub use access::AccessRecords;
pub(crate) use declaration::AddedIndex;
pub(crate) use engines::{available, check_engines, check_some_engines};
pub(crate) use groups::{Group, Outcome};
pub(crate) use names::LiveCollection;
pub(crate) use reopen::Reopening;
pub(crate) use schemas::{ColumnDrops, changes};
pub(crate) use shards::{Member, Shards};
pub(crate) use state::{CatalogueCommand, CatalogueOutcome, Restored, State};

use crate::options::EngineOptions;
use crate::request::Collection;
use arc_swap::ArcSwap;
use groups::shard_log;
use names::Names;
use parking_lot::{Mutex, RwLock};
use shards::OpenedShard;
use state::{Entry, Place, SharedEntry};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering};
use vicinal_cluster::{Committed, GroupStart, Node};
use vicinal_shard::command::{Need, decode_text, format};
use vicinal_shard::{Background, Settings, Shard, ShardOptions, install};
use vicinal_storage::{Disk, LogPosition, ManifestStore};
use vicinal_types::{
    Clock, CollectionId, CollectionSpec, ColumnId, ErrorKind, GroupId, IndexSpec, Result, SlotRange,
};

/// Documents up to this many bytes are rewritten on every change.
const SMALL_MAX: usize = 64 << 10;

/// Large documents are saved when the unsaved commands reach their size divided by this number, or
/// when the catalogue is idle. Otherwise the cost of a change would grow with the number of
/// collections.
const SAVED_PART: usize = 8;

/// The catalogue of a node.
pub(crate) struct Catalogue {
    disk: Arc<dyn Disk>,
    /// Holds a directory for each group.
    dir: PathBuf,
    clock: Arc<dyn Clock>,
    background: Arc<Background>,
    node: Node<Group>,
    /// Guards the manifests of group 0, rank 1.
    manifest: Mutex<ManifestStore>,
    /// Guards the documents, rank 2. Written by the apply thread only.
    state: RwLock<State>,
    /// Guards the open shards, rank 3. Written by the apply thread, and by the ticker when it
    /// reopens a failed shard.
    shards: RwLock<BTreeMap<GroupId, OpenedShard>>,
    /// Set once the log's tail is applied. No shard is opened before that, because it would apply
    /// its logged writes to an outdated schema.
    is_replayed: AtomicBool,
    names: ArcSwap<Names>,
    /// The level in force, copied from the documents so that writes need no lock for it.
    level: AtomicU32,
    /// Bytes of commands that are only in the log: now, and at the ticker's last check.
    unsaved: AtomicUsize,
    seen_unsaved: AtomicUsize,
    /// Bytes of the documents beyond [`SMALL_MAX`] when they were saved last.
    saved: AtomicUsize,
}

/// The catalogue's files. They are read before the log is opened, so that the directory of a
/// later version is refused untouched.
pub(crate) struct StoredCatalogue {
    dir: PathBuf,
    manifest: ManifestStore,
    state: State,
}

impl StoredCatalogue {
    /// Reads the catalogue in the folder of all groups.
    ///
    /// # Errors
    /// If the manifest of group 0 cannot be read.
    pub(crate) fn read(disk: Arc<dyn Disk>, dir: PathBuf) -> Result<Self> {
        let own_dir = dir.join(GroupId::CATALOGUE.to_string());
        let (manifest, document) = ManifestStore::open(disk, &own_dir)?;
        let state = match document {
            Some(document) => State::decode(&document, &own_dir)?,
            None => State::default(),
        };
        Ok(Self { dir, manifest, state })
    }
}

impl Catalogue {
    /// A catalogue without open shards. [`replayed`](Self::replayed) opens them.
    pub(crate) fn new(
        stored: StoredCatalogue,
        options: &EngineOptions,
        node: Node<Group>,
        background: Arc<Background>,
    ) -> Self {
        let StoredCatalogue { dir, manifest, state } = stored;
        Self {
            disk: Arc::clone(&options.disk),
            dir,
            clock: Arc::clone(&options.clock),
            background,
            node,
            manifest: Mutex::new(manifest),
            level: AtomicU32::new(state.level_in_force()),
            state: RwLock::new(state),
            shards: RwLock::default(),
            is_replayed: AtomicBool::new(false),
            names: ArcSwap::default(),
            unsaved: AtomicUsize::new(0),
            seen_unsaved: AtomicUsize::new(0),
            saved: AtomicUsize::new(0),
        }
    }

    /// The position up to which the catalogue is durable without the log.
    pub(crate) fn durable(&self) -> LogPosition {
        self.state.read().applied()
    }

    /// The ordering timestamp of the last applied command.
    pub(crate) fn applied_micros(&self) -> u64 {
        self.state.read().applied_micros
    }

    /// The names as they resolve now.
    pub(crate) fn names(&self) -> Arc<Names> {
        self.names.load_full()
    }

    /// The version of the published users, keys and roles.
    pub(crate) fn access_version(&self) -> u64 {
        self.names.load().access.version()
    }

    /// Refuses a shard's command that needs more than the level in force.
    pub(crate) fn check_level(&self, command: &[u8]) -> Result<()> {
        Need::of_rows(command).check(self.level.load(Ordering::Acquire))
    }

    /// All shards that are open.
    pub(crate) fn shards(&self) -> Vec<Arc<Shard>> {
        self.shards.read().values().filter_map(|shard| shard.as_ref().ok().cloned()).collect()
    }

    /// Samples how much of each segment's files is in memory.
    pub(crate) fn look_for_pages(&self) {
        self.shards().iter().for_each(|shard| shard.look_for_pages());
    }

    /// If the log is too long, freezes the segments that pin its oldest file. Later files can only
    /// be removed after that one. Collections that are damaged or not open cannot be flushed, so
    /// the log moves their entries to its end.
    pub(crate) fn shorten_log(&self, bytes_max: u64) {
        let log = self.node.log_stats();
        if log.bytes <= bytes_max {
            return;
        }
        let shards = self.shards.read().clone();
        let is_flushed = |shard: &OpenedShard| shard.as_ref().is_ok_and(|of| of.is_flushed());
        let (flushed, kept): (Vec<_>, Vec<_>) =
            shards.into_iter().partition(|(_, shard)| is_flushed(shard));
        // Up to half of the log is copied before any space is freed.
        let has_room = self.background.disk_room().has_room(log.bytes / 2, log.bytes);
        let kept = kept.into_iter().filter(|_| has_room).map(|(group, _)| group).collect();
        self.node.shorten_log(kept);
        if let Some((_, Ok(oldest))) = flushed.iter().find(|(group, _)| Some(*group) == log.oldest)
            && !oldest.has_frozen()
        {
            // Writes are spread over the shards of a collection, so the others pin that file too.
            let names = self.names();
            let has_it =
                |live: &&Arc<LiveCollection>| live.shards.open().any(|of| of.group == oldest.group);
            let shards = names.all().filter(has_it).flat_map(|live| live.shards.open());
            shards.filter(|of| of.is_flushed() && !of.has_frozen()).for_each(|of| of.freeze());
        }
    }

    /// The groups that should exist, including the catalogue's own.
    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.state.read().groups().chain([GroupId::CATALOGUE]).collect()
    }

    /// Reads the documents without waiting for pending changes.
    pub(crate) fn read<T>(&self, look: impl FnOnce(&State) -> T) -> T {
        look(&self.state.read())
    }

    /// Applies commands in order; one outcome each.
    ///
    /// # Panics
    /// If an entry is not a catalogue command, which means a bug or another program's log. The
    /// group stops and reports it.
    pub(crate) fn apply(
        &self,
        commands: &[Committed],
    ) -> Vec<Result<CatalogueOutcome, (ErrorKind, String)>> {
        let decode = |command: &Committed| {
            let (envelope, parts) = format::decode(&command.data)?;
            let text = decode_text(&parts)?;
            let change: CatalogueCommand = serde_json::from_slice(text).map_err(|_| {
                format::CommandError::Wrong("text, which no catalogue command has,")
            })?;
            Ok::<_, format::CommandError>((envelope, change))
        };
        let mut outcomes = Vec::with_capacity(commands.len());
        let mut is_beyond_level = false;
        for command in commands {
            let (envelope, change) = decode(command).unwrap_or_else(|error| {
                panic!("catalogue entry {} cannot be applied: {error}", command.index)
            });
            let position = LogPosition { index: command.index, term: command.term };
            let mut state = self.state.write();
            state.applied_micros = state.applied_micros.max(envelope.time.order_micros);
            let outcome = state.apply(position, envelope.request, change);
            self.level.store(state.level_in_force(), Ordering::Release);
            is_beyond_level |= envelope.level > state.level_in_force();
            drop(state);
            outcomes.push(outcome.map_err(|error| (error.kind(), error.to_string())));
            self.reconcile();
        }
        let bytes: usize = commands.iter().map(|command| command.data.len()).sum();
        let unsaved = self.unsaved.fetch_add(bytes, Ordering::Relaxed) + bytes;
        // A release of the held level must never have to replay a command beyond it.
        if is_beyond_level || unsaved >= self.saved.load(Ordering::Relaxed) / SAVED_PART {
            self.save_or_warn();
        }
        outcomes
    }

    /// Saves unsaved changes if there were no new ones since the last call. Call this periodically.
    pub(crate) fn save_rest(&self) {
        let unsaved = self.unsaved.load(Ordering::Relaxed);
        if self.seen_unsaved.swap(unsaved, Ordering::Relaxed) == unsaved && unsaved > 0 {
            self.save_or_warn();
        }
    }

    /// Records the applied position, which also covers entries without a command.
    pub(crate) fn applied(&self, position: LogPosition) {
        self.state.write().set_applied(position);
    }

    /// A failure only leaves the log longer.
    fn save_or_warn(&self) {
        if let Err(error) = self.save() {
            tracing::warn!("the catalogue stays in the log for now: {error}");
        }
    }

    /// Makes the documents durable and lets the log drop their commands.
    pub(crate) fn save(&self) -> Result<()> {
        // Lock first: another thread may be saving too, and the newest version must win.
        let mut manifest = self.manifest.lock();
        let (document, applied) = {
            let state = self.state.read();
            self.unsaved.store(0, Ordering::Relaxed);
            (state.encode(), state.applied())
        };
        #[cfg(feature = "seeded-bugs")]
        if vicinal_storage::Bug::CatalogueUnsaved.is_on(&*self.disk) {
            self.node.purge(GroupId::CATALOGUE, applied);
            return Ok(());
        }
        manifest.commit(&document)?;
        drop(manifest);
        self.saved.store(document.len().saturating_sub(SMALL_MAX), Ordering::Relaxed);
        self.node.purge(GroupId::CATALOGUE, applied);
        Ok(())
    }

    /// Opens all shards, now that the documents have caught up with the log.
    pub(crate) fn replayed(&self) {
        self.is_replayed.store(true, Ordering::Release);
        self.reconcile();
    }

    /// Opens declared shards, drops undeclared ones, passes on settings, and publishes the names.
    /// The order matters: writes are checked against the published columns, so the shard must know
    /// them first.
    fn reconcile(&self) {
        if !self.is_replayed.load(Ordering::Acquire) {
            return;
        }
        let state = self.state.read();
        let mut shards = self.shards.write();
        let mut declared: Vec<_> = state.groups().collect();
        declared.sort_unstable();
        let is_gone = |group: &GroupId| declared.binary_search(group).is_err();
        let gone: Vec<GroupId> = shards.keys().copied().filter(is_gone).collect();
        for group in &gone {
            if let Some(shard) = shards.remove(group) {
                self.close(*group, shard);
            }
        }
        // There are many collections and few changes, so unchanged entries are reused.
        let mut names = Names::clone(&self.names.load());
        names.remove(&gone);
        for (id, entry) in state.collections() {
            if !names.numbered(id).is_some_and(|live| live.is(entry, &shards)) {
                names.add(self.make_live(&state, (id, entry), &mut shards));
            }
        }
        names.access = state.access.clone();
        names.clear_aliases();
        for (database, alias, collection) in state.aliases() {
            names.add_alias(database, alias, collection);
        }
        self.names.store(Arc::new(names));
    }

    /// Opens the shards of a new collection, or passes on the settings of a changed one.
    fn make_live(
        &self,
        state: &State,
        (id, entry): (CollectionId, &SharedEntry),
        shards: &mut BTreeMap<GroupId, OpenedShard>,
    ) -> LiveCollection {
        let member = |place: &Place| {
            let opened = shards.entry(place.group).or_insert_with(|| {
                self.open_shard(id, entry, place).inspect_err(|(_, reason)| {
                    let (collection, shard) = (&entry.spec.name, place.group.0);
                    tracing::error!(collection, shard, "the collection cannot be opened: {reason}");
                })
            });
            let settings = settings_of(entry, place.slots);
            if let Ok(shard) = opened
                && *shard.declared() != settings
            {
                shard.set_settings(settings);
                shard.request_builds();
            }
            Member { group: place.group, slots: place.slots, opened: opened.clone() }
        };
        let info = Arc::new(Collection {
            id,
            database: entry.database.clone(),
            schema_version: entry.schema_version,
            spec: CollectionSpec::clone(&entry.spec),
        });
        LiveCollection {
            shards: Shards::new(Arc::clone(&info), entry.places.iter().map(member).collect()),
            info,
            database: state.database(&entry.database),
            entry: entry.clone(),
        }
    }

    fn open_shard(&self, collection: CollectionId, entry: &Entry, place: &Place) -> OpenedShard {
        let (group, dir) = (place.group, self.dir.join(place.group.to_string()));
        let mut start = GroupStart::empty(group);
        if let Some(restored) = &entry.restored {
            let origin = restored.shards().into_iter().find(|(slots, _)| *slots == place.slots);
            let unknown = || (ErrorKind::Corrupt, "its snapshot had no such shard".to_owned());
            start.begins_at = origin.ok_or_else(unknown)?.1;
            let staged = self.staging_dir().join(restored.folder(place.slots));
            install(&self.disk, &staged, &dir, collection)
                .map_err(|error| (error.kind(), error.to_string()))?;
        }
        let options = ShardOptions {
            group,
            collection,
            settings: settings_of(entry, place.slots),
            disk: Arc::clone(&self.disk),
            dir,
            clock: Arc::clone(&self.clock),
            background: Arc::downgrade(&self.background),
            log: shard_log(self.node.clone(), group),
            replicas: None,
        };
        let opened = Shard::open(options).map_err(|error| (error.kind(), error.to_string()));
        let (shard, applied) = opened?;
        start.applied = applied;
        self.node.add_group(start, Group::Shard(Arc::clone(&shard)));
        Ok(shard)
    }

    /// The directory that holds files until a command turns them into a collection.
    pub(crate) fn staging_dir(&self) -> PathBuf {
        self.dir.with_file_name("staging")
    }

    /// Removes staged files that no collection needs. They remain if the node stopped before they
    /// were complete, or before all were moved away.
    ///
    /// # Errors
    /// `Unavailable` if they cannot be removed.
    pub(crate) fn remove_stray_stages(&self) -> Result<()> {
        let dir = self.staging_dir();
        let (state, shards) = (self.state.read(), self.shards.read());
        let mut waiting = Vec::new();
        for (_, entry) in state.collections() {
            let Some(restored) = &entry.restored else { continue };
            let is_missing = |place: &&Place| !matches!(shards.get(&place.group), Some(Ok(_)));
            let missing = entry.places.iter().filter(is_missing);
            waiting.extend(missing.map(|place| restored.folder(place.slots)));
        }
        let remove = || {
            if !self.disk.exists(&dir)? {
                return Ok(());
            }
            for name in self.disk.list(&dir)? {
                if !waiting.contains(&name) {
                    self.disk.remove_dir_all(&dir.join(name))?;
                }
            }
            self.disk.sync_dir(&dir)
        };
        remove().map_err(|error: std::io::Error| {
            let dir = dir.display();
            vicinal_types::Error::unavailable(format!("leftovers in {dir} cannot be removed"))
                .caused_by(error)
        })
    }

    fn close(&self, group: GroupId, shard: OpenedShard) {
        self.node.remove_group(group);
        if let Ok(shard) = &shard {
            shard.stop();
        }
        self.remove_group_dir(group);
    }

    /// Removes the directory of a dropped group. If that fails, the next start removes it.
    pub(crate) fn remove_group_dir(&self, group: GroupId) {
        let dir = self.dir.join(group.to_string());
        let removed = self
            .disk
            .exists(&dir)
            .and_then(|exists| if exists { self.disk.remove_dir_all(&dir) } else { Ok(()) });
        if let Err(error) = removed.and_then(|()| self.disk.sync_dir(&self.dir)) {
            tracing::warn!("{} is left for the next start to remove: {error}", dir.display());
        }
    }

    /// Groups that have a directory but no collection, because it was dropped just before the node
    /// stopped.
    pub(crate) fn stray_groups(&self) -> Result<Vec<GroupId>> {
        let names = self.disk.list(&self.dir).map_err(|error| {
            let dir = self.dir.display();
            vicinal_types::Error::unavailable(format!("{dir} cannot be listed")).caused_by(error)
        })?;
        let groups = self.groups();
        let numbers = names.iter().filter_map(|name| name.parse().ok().map(GroupId));
        Ok(numbers.filter(|group| !groups.contains(group)).collect())
    }
}

fn settings_of(Entry { spec, dropped, schema_version, .. }: &Entry, slots: SlotRange) -> Settings {
    let indexes: BTreeMap<ColumnId, IndexSpec> = spec
        .schema
        .vectors()
        .map(|(column, _)| (column.id, available(spec.index(&column.name))))
        .collect();
    let schema = Arc::new(spec.schema.clone());
    Settings {
        schema,
        schema_version: *schema_version,
        dropped: dropped.clone(),
        segments: spec.segments,
        indexes,
        slots,
    }
}

/// The database of requests that name none.
pub(crate) const DEFAULT_DATABASE: &str = "default";

/// The name of a database, with the default for the empty one.
pub(crate) fn database_name(name: &str) -> &str {
    if name.is_empty() { DEFAULT_DATABASE } else { name }
}
