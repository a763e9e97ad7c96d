//! The catalogue: databases, collections, aliases, and the shards behind them.
//!
//! It is the state machine of group 0. Applying a command changes the documents,
//! then opens and closes shards to match; lookups take the last published
//! [`Names`] and need no lock.

mod access;
pub(crate) mod declaration;
mod engines;
mod forks;
mod groups;
mod hosting;
mod names;
mod reopen;
mod replicas;
mod schemas;
mod seed;
mod shards;
mod stages;
mod state;

pub(crate) use access::AccessEdits;
pub use access::AccessRecords;
pub(crate) use declaration::AddedIndex;
pub(crate) use engines::{available, check_engines, check_some_engines};
pub(crate) use groups::{Group, Outcome};
pub(crate) use hosting::{Hosted, folder_of};
pub(crate) use names::{LiveCollection, Names};
pub(crate) use reopen::Reopening;
pub use schemas::texts::TextChange;
pub(crate) use schemas::{ColumnDrops, changes};
pub(crate) use shards::{Member, Moments, Shards};
pub(crate) use state::{
    Birth, CatalogueCommand, CatalogueOutcome, ClusterCommand, Copies, CopiesChange,
    DatabaseCommand, Duty, ERASURES, Entry, ErasedFamily, ErasureCommand, FIRST_NODE, Keeper,
    Origins, Place, Rename, RenewalStep, ReplicaEntry, Restored, STANDBY, ShardChange, SplitStep,
    State,
};
pub use state::{
    ErasedDrop, ErasureNote, Following, NotesChange, Secrets, Standby, StandbyCopy,
    StandbyProgress, StandbyStep, TableReport, TableSync,
};

use crate::options::EngineOptions;
use crate::peers::Peers;
use arc_swap::ArcSwap;
use hosting::AllHosted;
use parking_lot::{Mutex, RwLock};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use vicinal_cluster::{Committed, GroupStart, Node, Origin};
use vicinal_shard::command::{NeededLevel, decode_text, format};
use vicinal_shard::{Background, Shard};
use vicinal_storage::{Disk, LogPosition, ManifestStore};
use vicinal_types::{Clock, ErrorKind, GroupId, ReplicaId, Result};

/// Documents up to this many bytes are rewritten on every change.
const SMALL_MAX: usize = 64 << 10;

/// Large documents are saved when the unsaved commands reach their size divided by this number, or
/// when the catalogue is idle. Otherwise the cost of a change would grow with the number of
/// collections.
const SAVED_PART: usize = 8;

/// The catalogue of a node.
pub(crate) struct Catalogue {
    /// Itself, for the state machines of its shards.
    own: Weak<Self>,
    disk: Arc<dyn Disk>,
    /// Holds a directory for each group.
    dir: PathBuf,
    clock: Arc<dyn Clock>,
    background: Arc<Background>,
    node: Node<Group>,
    peers: Arc<Peers>,
    /// Guards the manifests of group 0, rank 1.
    manifest: Mutex<ManifestStore>,
    /// Guards the documents, rank 2. Written by the apply thread only.
    state: RwLock<State>,
    /// Guards the open shards, rank 3. Written by the apply threads, and by the ticker when it
    /// reopens a failed shard.
    shards: RwLock<AllHosted>,
    /// A copy of them for threads that must not wait for the disk. Only with a peer port.
    hosted: ArcSwap<AllHosted>,
    /// Set once the log's tail is applied. No shard is opened before that, because it would apply
    /// its logged writes to an outdated schema.
    is_replayed: AtomicBool,
    /// Shards whose replay waits for the store. Rank: a leaf.
    late: parking_lot::Mutex<Vec<(hosting::Hosted, Arc<Shard>)>>,
    names: ArcSwap<Names>,
    /// The level in force, copied from the documents so that writes need no lock for it.
    level: AtomicU32,
    /// Bytes of commands that are only in the log: now, and at the ticker's last check.
    unsaved: AtomicUsize,
    seen_unsaved: AtomicUsize,
    /// Bytes of the documents beyond [`SMALL_MAX`] when they were saved last.
    saved: AtomicUsize,
    /// The index of the last change in a cluster, and the index that is saved.
    changed_at: AtomicU64,
    saved_at: AtomicU64,
    /// Copied from the documents, like the level.
    applied_micros: AtomicU64,
    /// Staged files of an earlier run. Rank: a leaf.
    old_stages: Mutex<stages::OldStages>,
    /// The position of the seed that was staged when the node started.
    staged: Option<LogPosition>,
}

/// The catalogue's files. They are read before the log is opened, so that the directory of a
/// later version is refused untouched.
pub(crate) struct StoredCatalogue {
    dir: PathBuf,
    manifest: ManifestStore,
    state: State,
    staged: Option<LogPosition>,
}

impl StoredCatalogue {
    /// Reads the catalogue in the folder of all groups.
    ///
    /// # Errors
    /// If the manifest of group 0 cannot be read.
    pub(crate) fn read(disk: Arc<dyn Disk>, dir: PathBuf) -> Result<Self> {
        let own_dir = dir.join(GroupId::CATALOGUE.to_string());
        let (manifest, document) = ManifestStore::open(Arc::clone(&disk), &own_dir)?;
        let state = match document {
            Some(document) => State::decode(&document, &own_dir)?,
            None => State::default(),
        };
        let staged = seed::staged(&disk, &dir)?.map(|state| state.applied());
        Ok(Self { dir, manifest, state, staged })
    }

    /// Whether the documents name any nodes.
    pub(crate) fn is_of_cluster(&self) -> bool {
        !self.state.roster.is_empty()
    }
}

impl Catalogue {
    /// A catalogue without open shards. [`replayed`](Self::replayed) opens them.
    pub(crate) fn new(
        stored: StoredCatalogue,
        options: &EngineOptions,
        (node, peers): (Node<Group>, Arc<Peers>),
        background: Arc<Background>,
    ) -> Arc<Self> {
        let StoredCatalogue { dir, manifest, state, staged } = stored;
        peers.learn(&state.roster);
        Arc::new_cyclic(|own| Self {
            own: own.clone(),
            disk: Arc::clone(&options.disk),
            dir,
            clock: Arc::clone(&options.clock),
            background,
            node,
            peers,
            hosted: ArcSwap::default(),
            changed_at: AtomicU64::new(0),
            saved_at: AtomicU64::new(0),
            applied_micros: AtomicU64::new(state.applied_micros),
            staged,
            old_stages: Mutex::default(),
            manifest: Mutex::new(manifest),
            level: AtomicU32::new(state.level_in_force()),
            state: RwLock::new(state),
            shards: RwLock::default(),
            is_replayed: AtomicBool::new(false),
            late: Default::default(),
            names: ArcSwap::default(),
            unsaved: AtomicUsize::new(0),
            seen_unsaved: AtomicUsize::new(0),
            saved: AtomicUsize::new(0),
        })
    }

    /// How this node's replica of the catalogue starts. It has the node's number.
    pub(crate) fn start(&self) -> GroupStart {
        let origin = match self.peers.own() {
            FIRST_NODE => Origin::Alone,
            node => Origin::Joiner(ReplicaId(node.0)),
        };
        let (applied, staged) = (self.state.read().applied(), self.staged);
        GroupStart { applied, staged, origin, ..GroupStart::empty(GroupId::CATALOGUE) }
    }

    pub(crate) fn peers(&self) -> &Arc<Peers> {
        &self.peers
    }

    /// The ordering timestamp of the last applied command.
    pub(crate) fn applied_micros(&self) -> u64 {
        self.applied_micros.load(Ordering::Acquire)
    }

    /// The names as they resolve now.
    pub(crate) fn names(&self) -> Arc<Names> {
        self.names.load_full()
    }

    /// Waits until the names show all that the shards were told. The parent of a split gives up
    /// its other half just before the names have the child.
    pub(crate) fn await_names(&self) {
        drop(self.shards.read());
    }

    /// The version of the published users, keys and roles.
    pub(crate) fn access_version(&self) -> u64 {
        self.names.load().access.version()
    }

    /// The highest feature level that may be used.
    pub(crate) fn level_in_force(&self) -> u32 {
        self.level.load(Ordering::Acquire)
    }

    /// Refuses a shard's command that needs more than the level in force.
    pub(crate) fn check_level(&self, command: &[u8]) -> Result<()> {
        NeededLevel::of_rows(command).check(self.level_in_force())
    }

    /// All replicas of this node, open or not. It may wait for the disk.
    pub(crate) fn all_hosted(&self) -> AllHosted {
        self.shards.read().clone()
    }

    /// All shards that are open.
    pub(crate) fn shards(&self) -> Vec<Arc<Shard>> {
        self.shards.read().values().filter_map(|it| it.opened.as_ref().ok().cloned()).collect()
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
        let shards = shards.into_iter().map(|(group, hosted)| (group, hosted.opened));
        let (flushed, kept): (Vec<_>, Vec<_>) =
            shards.partition(|(_, shard)| shard.as_ref().is_ok_and(|of| of.is_flushed()));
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
            self.note_change(&state);
            is_beyond_level |= envelope.level > state.level_in_force();
            drop(state);
            outcomes.push(outcome.map_err(|error| (error.kind(), error.to_string())));
            if !self.is_settled() {
                self.save_or_warn();
            }
            self.reconcile();
        }
        let bytes: usize = commands.iter().map(|command| command.data.len()).sum();
        let unsaved = self.unsaved.fetch_add(bytes, Ordering::Relaxed) + bytes;
        // A release of the held level must never have to replay a command beyond it.
        let is_due = is_beyond_level || unsaved >= self.saved.load(Ordering::Relaxed) / SAVED_PART;
        if is_due && self.changed_at.load(Ordering::Acquire) == 0 {
            self.save_or_warn();
        }
        outcomes
    }

    /// Copies the figures that are read without a lock. Call it with the documents locked.
    fn note_change(&self, state: &State) {
        self.level.store(state.level_in_force(), Ordering::Release);
        self.applied_micros.store(state.applied_micros, Ordering::Release);
        if !state.roster.is_empty() {
            self.changed_at.store(state.applied().index, Ordering::Release);
        }
    }

    /// Whether replicas may be made and dropped. In a cluster the documents must be saved first.
    fn is_settled(&self) -> bool {
        self.saved_at.load(Ordering::Acquire) >= self.changed_at.load(Ordering::Acquire)
    }

    /// Saves unsaved changes if there were no new ones since the last call. Call this periodically.
    pub(crate) fn save_rest(&self) {
        if !self.is_settled() && self.save().is_ok() {
            self.reconcile();
        }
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
        if vicinal_storage::Bug::CatalogueUnsaved.is_on(&*self.disk) {
            self.node.purge(GroupId::CATALOGUE, applied);
            return Ok(());
        }
        manifest.commit(&document)?;
        self.saved_at.store(applied.index, Ordering::Release);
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
}

/// The database of requests that name none.
pub(crate) const DEFAULT_DATABASE: &str = "default";

/// The name of a database, with the default for the empty one.
pub(crate) fn database_name(name: &str) -> &str {
    if name.is_empty() { DEFAULT_DATABASE } else { name }
}

#[cfg(test)]
mod tests;
