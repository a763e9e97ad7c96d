//! One shard: its segments, what writes do to them, and what searches see.
//!
//! A write is applied under the state lock and then published as a new [`View`];
//! a search takes the view that is there and needs no lock. Files are written
//! and read outside of the state lock.

mod asking;
mod fences;
mod files;
mod indexes;
mod layout;
mod merge;
mod open;
mod recall;
mod replica;
mod seeds;
mod write;

pub use files::{
    LoggedSchema, PinnedShard, RemotePin, RemoteShard, ShardFiles, Space, applied, check_staged,
    install, is_of_long_texts, is_of_replicas, last_schema, staged_names,
};
pub use indexes::{Build, Shadow, params_of};
pub use recall::{AskedFor, RecallDrift, RecordedQuery};
pub use replica::{Replicas, Reply};
pub use write::{Applied, Deletions, RowPlace};

use crate::background::Background;
use arc_swap::ArcSwap;
use asking::Request;
use fences::{Fence, Fences};
use files::Manifest;
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_segment::{SegmentView, View, WAY_OUT};
use vicinal_storage::{Disk, LogPosition};
use vicinal_types::{
    Cancel, Clock, CollectionId, Column, ColumnId, ColumnType, Error, GroupId, IndexSpec, Result,
    ScalarType, ScalarValue, Schema, SegmentLimits, SlotRange,
};
use write::State;

/// Writes are refused when this many segments wait for their files. Otherwise a disk that is slower
/// than the writers would fill the memory.
const FROZEN_SEGMENTS_MAX: usize = 8;

/// Segments that may wait for their files before writes are slowed down.
const FROZEN_SEGMENTS_EASY: usize = 2;

/// The base write delay, doubled for each additional waiting segment. The last step before refusal
/// is 3.2 s, in which any disk writes a segment.
const WRITE_DELAY: Duration = Duration::from_millis(50);

const _: () = assert!(FROZEN_SEGMENTS_EASY < FROZEN_SEGMENTS_MAX, "slow down before refusing");

/// After a failed flush or build the next attempt waits this long: each writes a
/// whole file or takes minutes of CPU.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The parts of a collection's declaration that can change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// At least as new as that of any write that is applied. A shard that is alone has the
    /// catalogue's, see `Catalogue::reconcile`. A replicated one has that of its last fence.
    pub schema: Arc<Schema>,
    /// The version of the schema.
    pub schema_version: u32,
    /// Scalar columns that were dropped from the schema.
    pub dropped: Vec<Column>,
    /// When segments are sealed and merged.
    pub segments: SegmentLimits,
    /// The declared index of each vector column.
    pub indexes: BTreeMap<ColumnId, IndexSpec>,
    /// The shard's slots. They decide its share of an index's memory budget.
    pub slots: SlotRange,
}

impl Settings {
    /// The current scalar columns with their types, plus dropped columns with a string or array
    /// default. Older rows get that default, which can make a dropped column large in a file.
    fn scalars(&self) -> impl Iterator<Item = (&Column, ScalarType)> {
        let dropped =
            self.dropped.iter().filter_map(|column| match (column.kind, &column.default) {
                (
                    ColumnType::Scalar { scalar, .. },
                    Some(ScalarValue::Text(_) | ScalarValue::Array(_)),
                ) => Some((column, scalar)),
                (ColumnType::Scalar { .. } | ColumnType::Vector(_), _) => None,
            });
        self.schema.scalars().map(|(column, scalar, _)| (column, scalar)).chain(dropped)
    }
}

/// The log, as far as a shard knows it. A flush ends on a background thread, where there is no
/// caller to return a position to.
pub struct ShardLog {
    /// Called when the shard's files hold every write up to a position.
    pub on_durable: Box<dyn Fn(LogPosition) + Send + Sync>,
    /// Whether the log has dropped the entries up to a position.
    pub is_purged: Box<dyn Fn(LogPosition) -> bool + Send + Sync>,
}

/// The options for opening a shard.
pub struct ShardOptions {
    /// The shard's Raft group.
    pub group: GroupId,
    /// The collection.
    pub collection: CollectionId,
    /// The collection's current declaration.
    pub settings: Settings,
    /// The file system.
    pub disk: Arc<dyn Disk>,
    /// The shard's folder.
    pub dir: PathBuf,
    /// The source of time.
    pub clock: Arc<dyn Clock>,
    /// The node's workers and budgets.
    pub background: Weak<Background>,
    /// Hears how far the shard is durable.
    pub log: ShardLog,
    /// The other replicas. None on a node without a peer port.
    pub replicas: Option<Arc<dyn Replicas>>,
}

/// A shard of a collection on this node.
pub struct Shard {
    /// The shard's Raft group.
    pub group: GroupId,
    collection: CollectionId,
    settings: ArcSwap<Settings>,
    /// Guards the sources of the settings. Rank: a leaf.
    fences: Mutex<Fences>,
    /// Set under the state's lock, and never cleared.
    is_replicated: AtomicBool,
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    clock: Arc<dyn Clock>,
    background: Weak<Background>,
    log: ShardLog,
    replicas: Option<Arc<dyn Replicas>>,
    /// Held while the set of sealed segments changes, rank 0. A flush holds it from reading the
    /// state until it updates the state, because its tombstones refer to the segments that it saw.
    /// A merge holds it while it swaps in its segment.
    sealing: Mutex<()>,
    /// Guards the manifest and its file, rank 1: held while a manifest is
    /// written, never while the state is locked.
    manifest: Mutex<Manifest>,
    /// Guards segments and id maps, rank 2: never held across IO.
    state: RwLock<State>,
    view: ArcSwap<View>,
    /// The deletion counter, shared with the state.
    deletions: Deletions,
    /// The ordering timestamp of the last applied command.
    applied_micros: AtomicU64,
    /// Whether the manifest or a command since has had a long text.
    has_long_texts: AtomicBool,
    /// The last command that is applied, or is being applied.
    applied_index: AtomicU64,
    /// A flush of this shard is queued or runs; there is one at a time.
    is_flushing: AtomicBool,
    /// Whether a job that copies indexes is queued or running.
    is_copying: AtomicBool,
    /// Queries that users asked lately.
    recorded: recall::Recorded,
    /// Schedules the reruns of recorded queries.
    learning: recall::Learning,
    /// Counts of queries and writes, by kind.
    counted: indexes::Counted,
    /// Whether indexes are being chosen anew.
    choosing: indexes::Choosing,
    /// Whether a job that inserts rows into graphs is queued or running.
    is_growing: AtomicBool,
    /// The growing segment as of the last check. Rank: a leaf.
    seen_growing: Mutex<indexes::Seen>,
    /// When and why the last flush failed; cleared by one that succeeds. Rank: a leaf.
    flush_failure: Mutex<Option<(Instant, String)>>,
    /// Columns of segments whose index is queued or being built.
    builds: Mutex<indexes::Builds>,
    /// Merges that are queued or run, and files that merges replaced. Ranks: leaves.
    merges: Mutex<merge::Merges>,
    retired: Mutex<Vec<files::Retired>>,
    /// Segments whose scalar indexes are queued or being built. Rank: a leaf.
    scalar_builds: Mutex<indexes::ScalarBuilds>,
    /// Whether the file with the outcomes of recent requests was damaged at the start.
    has_lost_requests: bool,
    /// The freeze that is wanted from the log, and the digests of other replicas.
    keeping: layout::Keeping,
    /// Which replica builds the indexes that are lacking.
    turns: Mutex<indexes::Turns>,
    /// Seeds on their way to this replica or from it.
    seeds: seeds::Seeds,
    /// Files that other nodes may fetch. Rank: a leaf.
    lent: Mutex<files::Lent>,
    /// Files that a seed needs, whatever the manifest says. Held while files are removed. Rank: a
    /// leaf.
    spared: Mutex<BTreeSet<PathBuf>>,
    /// Set when the shard is dropped or the node stops: builds end early.
    cancel: Cancel,
}

impl Shard {
    /// The current view for searches.
    pub fn view(&self) -> Arc<View> {
        self.view.load_full()
    }

    /// The number of the current view.
    pub fn view_number(&self) -> u64 {
        self.view.load().number
    }

    /// The views of several shards at one moment. It waits for writes that are being applied.
    /// All callers must list shards in the same order.
    pub fn views_at_once<'a>(shards: impl Iterator<Item = &'a Self>) -> Vec<Arc<View>> {
        // A view is published under the write lock of its state.
        let held: Vec<_> = shards.map(|shard| (shard, shard.state.read())).collect();
        held.iter().map(|(shard, _)| shard.view()).collect()
    }

    /// The ordering timestamp of the last applied command.
    pub fn applied_micros(&self) -> u64 {
        self.applied_micros.load(Ordering::Acquire)
    }

    /// Whether it has ever been given a text that needs [a later feature
    /// level](crate::command::Need::LONG_TEXTS).
    pub fn has_long_texts(&self) -> bool {
        self.has_long_texts.load(Ordering::Acquire)
    }

    /// An index at or after every write that a view has shown.
    pub fn applied_index(&self) -> u64 {
        self.applied_index.load(Ordering::Acquire)
    }

    /// Rows that are not deleted.
    pub fn live_count(&self) -> u64 {
        self.view.load().live_count()
    }

    /// Counts rows that are deleted and not replaced.
    pub fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    /// The settings in force.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.load_full()
    }

    /// Cancels builds because the shard is closing.
    pub fn stop(&self) {
        self.cancel.cancel();
    }

    /// Checks that the shard can accept writes now.
    ///
    /// # Errors
    /// `Corrupt` when a segment is damaged, `Exhausted` when segments wait for
    /// their files.
    pub fn check_writable(&self) -> Result<()> {
        let view = self.view.load();
        if let Some(reason) = view.damage() {
            return Err(Error::corrupt(format!(
                "writes are refused while a segment is damaged, since its ids are unknown: {reason}; {WAY_OUT}"
            )));
        }
        let frozen = view.frozen_count();
        if frozen < FROZEN_SEGMENTS_MAX {
            return Ok(());
        }
        let failure = self.flush_failure();
        let reason =
            failure.map_or(String::new(), |failure| format!(": the last flush failed, {failure}"));
        Err(Error::exhausted(format!(
            "{frozen} full segments wait for their files, the limit is {FROZEN_SEGMENTS_MAX}{reason}; retry in a second"
        ))
        .retry_after(Duration::from_secs(1)))
    }

    /// How long to delay a write. Zero while few segments wait for their files. Each further
    /// segment doubles the delay, until writes are refused.
    pub fn write_delay(&self) -> Duration {
        let frozen = self.view.load().frozen_count();
        let beyond = frozen.min(FROZEN_SEGMENTS_MAX).saturating_sub(FROZEN_SEGMENTS_EASY);
        if beyond == 0 { Duration::ZERO } else { WRITE_DELAY * (1 << beyond) }
    }

    /// Freezes the growing segment if it is older than its limit; says whether
    /// there is something to flush.
    pub fn freeze_if_due(&self) -> bool {
        let interval = Duration::from_secs(self.settings().segments.max_interval_s);
        let now = self.clock.now();
        let is_due = |state: &State| {
            state.first_change.is_some_and(|first| now.saturating_duration_since(first) >= interval)
        };
        if is_due(&self.state.read()) {
            self.freeze_if(is_due);
        }
        self.has_frozen()
    }

    /// Freezes the growing segment, whatever its size. A replicated shard only asks its log to, see
    /// [`is_freezing`](Self::is_freezing).
    pub fn freeze(&self) {
        self.freeze_if(|state| state.first_change.is_some());
    }

    /// Freezes if the state says so. Returns the applied position, which the freeze will cover.
    fn freeze_if(&self, is_due: impl Fn(&State) -> bool) -> Option<LogPosition> {
        let mut state = self.state.write();
        let applied = is_due(&state).then_some(state.applied)?;
        if self.peers().is_none() {
            state.freeze();
            self.publish(&mut state);
        } else {
            let segment = state.first_growing();
            drop(state);
            self.want_freeze(segment);
        }
        Some(applied)
    }

    /// Whether frozen segments may be flushed. They may not while a segment is damaged: the
    /// commands that deleted its rows must stay in the log until it is repaired.
    pub fn is_flushed(&self) -> bool {
        self.view.load().damaged.is_empty()
    }

    /// Whether a frozen segment waits for its file.
    pub fn has_frozen(&self) -> bool {
        self.view.load().frozen_count() > 0
    }

    /// Forgets an earlier failure, so the next flush is tried at once and any failure seen
    /// afterwards is new.
    pub fn forget_flush_failure(&self) {
        *self.flush_failure.lock() = None;
    }

    /// Why the last flush failed, if it did.
    pub fn flush_failure(&self) -> Option<String> {
        self.flush_failure.lock().as_ref().map(|(_, reason)| reason.clone())
    }

    /// Bytes of the maps from ids to rows, and of tombstones, request ids and remembered
    /// queries.
    pub fn map_bytes(&self) -> (usize, usize) {
        let state = self.state.read();
        (state.id_map_bytes(), state.history_bytes() + self.recorded_bytes())
    }

    /// Bytes of rows in the segments that take rows.
    pub fn growing_bytes(&self) -> u64 {
        self.view.load().growing().map(|growing| growing.bytes() as u64).sum()
    }

    /// Bytes that the next flushes will write: rows that are only in the log, plus deletions and
    /// request ids, whose files are rewritten.
    pub fn unsealed_bytes(&self) -> u64 {
        let history = self.state.read().history_bytes() as u64;
        let of_segment = |segment: &SegmentView| match segment {
            SegmentView::Memory(memory) => memory.row_bytes() as u64,
            SegmentView::Sealed(_) => 0,
        };
        history + self.view.load().segments.iter().map(of_segment).sum::<u64>()
    }

    /// Whether the files of its segments are in memory instead of mapped.
    pub fn reads_files_whole(&self) -> bool {
        self.disk.holds_files()
    }

    /// Gives the copy of one index back, if there is any.
    pub fn give_back_copy(&self) -> bool {
        let view = self.view.load();
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed),
            SegmentView::Memory(_) => None,
        });
        let mut indexes = sealed.flat_map(|sealed| &sealed.indexes);
        let copied = indexes.find(|index| index.copied_bytes() > 0);
        copied.inspect(|index| index.give_back_copy()).is_some()
    }

    /// Bytes of commands that only the log holds.
    pub fn log_bytes(&self) -> u64 {
        self.state.read().log_bytes()
    }

    /// Lets searches see the state; called with the state locked.
    fn publish(&self, state: &mut State) {
        state.published += 1;
        self.view.store(Arc::new(state.view()));
    }
}
