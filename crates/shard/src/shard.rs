//! One shard: its segments, what writes do to them, and what searches see.
//!
//! A write is applied under the state lock and then published as a new [`View`];
//! a search takes the view that is there and needs no lock. Files are written
//! and read outside of the state lock.
//!
//! A shard has five parts. Each knows only those before it, and none knows the shard.
//!
//! | part | owns |
//! |---|---|
//! | `Base` | the segments, the view, the settings in force, the way to the other replicas |
//! | [`Files`] | the folder and the manifest |
//! | [`Learning`] | recent queries, and their reruns |
//! | [`Indexes`] | the choices and builds of indexes |
//! | [`Merges`] | the merges that are planned or run |
//!
//! [`Shard`] itself does what needs several of them: it applies commands, flushes, and takes seeds.

mod asking;
mod base;
mod checking;
mod erasure;
mod files;
mod flush;
mod idleness;
mod indexes;
mod layout;
mod learning;
mod merges;
mod open;
mod replica;
mod seeds;
mod short_disk;
mod space;
mod splits;
mod write;

pub use checking::Verified;
pub use files::{
    Branch, FeedMark, Files, Lineage, ListedChange, Listing, ListingScope, LoggedSchema, Moment,
    PassedSplit, PastFigures, PinnedShard, RemotePin, RemoteShard, Reversal, ShardErasure,
    ShardFiles, StagedSegment, Step, Undone, applied, check_staged, fork_folder, has_manifest,
    install, is_of_far_segments, is_of_long_texts, is_of_replicas, last_schema, packs_of_state,
    staged_names, take_splits, with_copied_packs, write_empty_manifest,
};
pub use idleness::Footprint;
pub use indexes::{Build, Indexes, Shadow, params_of};
pub use learning::{AskedFor, Learning, RecallDrift, RecordedQuery};
pub use merges::Merges;
pub use replica::{Replicas, Reply};
pub use space::Space;
pub use splits::{Fork, Forking};
pub use write::{Applied, Deletions, Entered, RowPlace, WriteKind, WriteNote};

use crate::background::Background;
use crate::command::NeededLevel;
use asking::Request;
use base::Base;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use vicinal_planner::Writes;
use vicinal_segment::{SegmentView, View, WAY_OUT};
use vicinal_storage::{Disk, LogPosition};
use vicinal_types::{
    Cancel, Clock, CollectionId, Column, ColumnId, ColumnType, Error, GroupId, IndexSpec, Result,
    ScalarType, ScalarValue, Schema, SegmentId, SegmentLimits, SlotRange, Tiering,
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

/// An ordinary batch of writes is applied in less time.
const BUSY_AFTER: Duration = Duration::from_millis(30);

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
    /// Where sealed vectors go.
    pub tiering: Tiering,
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
    base: Arc<Base>,
    files: Arc<Files>,
    learning: Arc<Learning>,
    indexes: Arc<Indexes>,
    merges: Arc<Merges>,
    /// Seeds on their way to this replica or from it.
    seeds: seeds::Seeds,
    /// The digests of other replicas.
    comparing: layout::Comparing,
    /// The splits that are not over here.
    splits: splits::OpenSplits,
    /// The deletion counter, shared with the state.
    deletions: Deletions,
    /// The far values that an update waits for.
    fetching: write::Fetching,
    /// The writes that wait to enter the log.
    entrance: Arc<write::Entrance>,
    /// Held from the last look at a write's models until it is proposed. Rank: above all others.
    proposing: parking_lot::ReentrantMutex<()>,
    /// The last command that is applied, or is being applied.
    applied_index: AtomicU64,
    /// Whether the manifest or a command since has had a long text.
    has_long_texts: AtomicBool,
    /// Whether the file with the outcomes of recent requests was damaged at the start.
    has_lost_requests: bool,
    /// A flush of this shard is queued or runs; there is one at a time.
    is_flushing: AtomicBool,
    /// Deletes that wait for a flush, each until a time. Rank: a leaf.
    waiting_deletes: parking_lot::Mutex<Vec<(std::time::Instant, Reply<()>)>>,
    /// Whether the ticker visits it.
    idleness: idleness::Idleness,
}

impl Shard {
    /// The collection that it is a part of.
    pub fn collection(&self) -> CollectionId {
        self.base.collection
    }

    /// Its folder and its manifest.
    pub fn files(&self) -> &Files {
        &self.files
    }

    /// Its recent queries, and what it learns from them.
    pub fn learning(&self) -> &Arc<Learning> {
        &self.learning
    }

    /// The choices and builds of its indexes.
    pub fn indexes(&self) -> &Arc<Indexes> {
        &self.indexes
    }

    /// Its merges.
    pub fn merges(&self) -> &Arc<Merges> {
        &self.merges
    }

    /// The current view for searches.
    pub fn view(&self) -> Arc<View> {
        self.base.view()
    }

    /// The settings in force.
    pub fn settings(&self) -> Arc<Settings> {
        self.base.settings()
    }

    /// The settings by this node's catalogue.
    pub fn declared(&self) -> Arc<Settings> {
        self.base.declared()
    }

    /// Takes the catalogue's settings; the next maintenance round builds what they ask for. A
    /// replicated shard keeps its schema until the next fence.
    pub fn set_settings(&self, settings: Settings) {
        self.base.set_settings(settings);
        self.follow_declared_slots();
    }

    /// The ordering timestamp of the last applied command.
    pub fn applied_micros(&self) -> u64 {
        self.base.applied_micros()
    }

    /// Cancels builds because the shard is closing.
    pub fn stop(&self) {
        self.base.stop();
        self.refuse_deletes();
        self.entrance.close();
    }

    /// A cancel token for work that should end when the shard closes.
    pub fn part_of_life(&self) -> Cancel {
        self.base.cancel.part()
    }

    /// Calls a function at the next view, if it still lives then. It must only wake somebody.
    pub fn watch(&self, watcher: &Arc<dyn Fn() + Send + Sync>) {
        let mut all = self.base.watchers.lock();
        if all.len() == all.capacity() {
            all.retain(|of| of.strong_count() > 0);
        }
        all.push(Arc::downgrade(watcher));
    }

    /// The number of the current view.
    pub fn view_number(&self) -> u64 {
        self.base.view.load().number
    }

    /// The views of several shards at one moment. It waits for writes that are being applied.
    /// All callers must list shards in the same order.
    pub fn views_at_once<'a>(shards: impl Iterator<Item = &'a Self>) -> Vec<Arc<View>> {
        // A view is published under the write lock of its state.
        let held: Vec<_> = shards.map(|shard| (shard, shard.base.state.read())).collect();
        held.iter().map(|(shard, _)| shard.view()).collect()
    }

    /// Whether it has ever been given a text that needs [a later feature
    /// level](crate::command::NeededLevel::LONG_TEXTS).
    pub fn has_long_texts(&self) -> bool {
        self.has_long_texts.load(Ordering::Acquire)
    }

    /// The highest feature level that its files and a replay of its log may need for its writes.
    pub fn level_of_rows(&self) -> u32 {
        let state = self.base.state.read();
        if let Some(at) = state.last_extended.iter().rposition(|last| *last > state.durable) {
            NeededLevel::OF_LOG[at].level
        } else if self.has_long_texts() {
            NeededLevel::LONG_TEXTS.level
        } else {
            NeededLevel::ROWS_LEVEL_MAX
        }
    }

    /// An index at or after every write that a view has shown.
    pub fn applied_index(&self) -> u64 {
        self.applied_index.load(Ordering::Acquire)
    }

    /// Rows that are not deleted.
    pub fn live_count(&self) -> u64 {
        self.base.view.load().live_count()
    }

    /// Counts rows that are deleted and not replaced.
    pub fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    /// Checks that the shard can accept writes now.
    ///
    /// # Errors
    /// `Corrupt` when a segment is damaged, `Exhausted` when segments wait for
    /// their files, `Unavailable` when an update waits for a store that fails.
    pub fn check_writable(&self) -> Result<()> {
        let view = self.base.view.load();
        if let Some(reason) = view.damage() {
            return Err(Error::corrupt(format!(
                "writes are refused while a segment is damaged, since its ids are unknown: {reason}; {WAY_OUT}"
            )));
        }
        self.fetching.check(self.group)?;
        let frozen = view.frozen_count();
        if frozen < FROZEN_SEGMENTS_MAX {
            return Ok(());
        }
        let failure = self.files.flush_failure();
        let reason =
            failure.map_or(String::new(), |failure| format!(": the last flush failed, {failure}"));
        Err(Error::exhausted(format!(
            "{frozen} full segments wait for their files, the limit is {FROZEN_SEGMENTS_MAX}{reason}; retry in a second"
        ))
        .retry_after(Duration::from_secs(1)))
    }

    /// How long to delay a write. Zero while few segments wait for their files. Each further
    /// segment doubles the delay, until writes are refused. Texts that wait for their postings delay it too.
    pub fn write_delay(&self) -> Duration {
        let frozen = self.base.view.load().frozen_count();
        let beyond = frozen.min(FROZEN_SEGMENTS_MAX).saturating_sub(FROZEN_SEGMENTS_EASY);
        let for_flushes = if beyond == 0 { Duration::ZERO } else { WRITE_DELAY * (1 << beyond) };
        for_flushes.max(self.indexes.analysis_delay())
    }

    /// Freezes the growing segment if it is older than its limit; says whether
    /// there is something to flush.
    pub fn freeze_if_due(&self) -> bool {
        let interval = Duration::from_secs(self.settings().segments.max_interval_s);
        let now = self.base.clock.now();
        let is_due = |state: &State| {
            state.first_change.is_some_and(|first| now.saturating_duration_since(first) >= interval)
        };
        if is_due(&self.base.state.read()) {
            self.base.freeze_if(is_due);
        }
        self.has_files_to_write()
    }

    /// Freezes the growing segment, whatever its size. A replicated shard only asks its log to, see
    /// [`is_freezing`](Self::is_freezing).
    pub fn freeze(&self) {
        self.base.freeze();
    }

    /// Whether a freeze waits for the log. That never happens in a shard that is not replicated.
    ///
    /// # Errors
    /// `Unavailable` if it has waited for long. It is still wanted then.
    pub fn is_freezing(&self) -> Result<bool> {
        self.base.is_freezing()
    }

    /// Whether a frozen segment waits for its file.
    pub fn has_frozen(&self) -> bool {
        self.base.has_frozen()
    }

    /// Whether frozen segments may be flushed. They may not while a segment is damaged, or while a
    /// split waits for the catalogue.
    pub fn is_flushed(&self) -> bool {
        self.base.is_flushed() && !self.splits.awaits_end()
    }

    /// Whether a command holds the state for long. Most other methods would then wait for it.
    pub fn is_busy(&self) -> bool {
        self.base.state.try_read_for(BUSY_AFTER).is_none()
    }

    /// Queues every merge that pays off and fits the budget. If a merge pays off only because of
    /// unflushed deletions, flushes them.
    pub fn request_merges(self: &Arc<Self>, writes: Writes) {
        if self.merges.request(writes) {
            self.freeze();
            self.request_flush();
        }
    }

    /// Holds back the indexes of a load, and merges its segments at its end.
    pub fn tend_load(self: &Arc<Self>) {
        if self.merges.tend_load() {
            self.freeze();
            self.request_flush();
        }
    }

    /// Queues the merges that move segments to their tier, once they are due.
    pub fn request_packs(&self) {
        self.merges.request_moves();
    }

    /// Lets the graphs over the growing segment follow its rows. After a burst of rows it seals the
    /// segment instead.
    pub fn request_growth(self: &Arc<Self>) {
        if self.indexes.request_growth() {
            self.freeze();
            self.request_flush();
        }
    }

    /// Whether the shard has or had other replicas. Its log then decides its schema and segments.
    pub fn is_replicated(&self) -> bool {
        self.base.is_replicated()
    }

    /// The digest of a sealed segment. Only replicated shards compute it.
    pub fn digest(&self, segment: SegmentId) -> Option<u64> {
        self.base.digest(segment)
    }

    /// What this replica needs of the store: the names of its packs, and the prefix of the names
    /// that each open far merge may come to have.
    pub fn pack_names(&self) -> Vec<String> {
        // A merge stays open until the manifest has its segment.
        let mut open = self.merges.layout(SegmentId(0)).merges;
        self.files.manifest(|body| {
            open.extend(body.layout.iter().flat_map(|layout| layout.merges.iter().cloned()));
            let far = open.iter().filter(|step| step.is_far);
            let prefixes = far.map(|step| vicinal_tier::name_prefix(self.group, step.output));
            // The child of a split inherits merges whose packs have its parent's prefix.
            let packs = body.packs().chain(open.iter().filter_map(|step| step.pack.as_ref()));
            let past = body
                .past_packs()
                .filter(|_| !vicinal_storage::Bug::SweepIgnoresPast.is_on(&**self.files.disk()));
            packs.chain(past).map(|pack| pack.name.clone()).chain(prefixes).collect()
        })
    }

    /// The names of the packs of its segments and of its past, which the store must have.
    pub fn stored_pack_names(&self) -> Vec<String> {
        self.files.manifest(|body| {
            body.packs().chain(body.past_packs()).map(|pack| pack.name.clone()).collect()
        })
    }

    /// Bytes that running builds and merges take.
    pub fn build_bytes(&self) -> u64 {
        self.indexes.build_bytes() + self.merges.running_bytes()
    }

    /// Samples how much of the segments' files is in memory.
    pub fn look_for_pages(&self) {
        for segment in &self.view().segments {
            if let SegmentView::Sealed(sealed) = segment {
                sealed.look_for_pages();
            }
        }
    }

    /// Bytes of the maps from ids to rows, and of tombstones, request ids and remembered
    /// queries.
    pub fn map_bytes(&self) -> (usize, usize) {
        let state = self.base.state.read();
        (state.id_map_bytes(), state.history_bytes() + self.learning.recorded_bytes())
    }

    /// Bytes of rows in the segments that take rows.
    pub fn growing_bytes(&self) -> u64 {
        self.base.view.load().growing().map(|growing| growing.bytes() as u64).sum()
    }

    /// Bytes that the next flushes will write: rows that are only in the log, plus deletions and
    /// request ids, whose files are rewritten.
    fn unsealed_bytes(&self) -> u64 {
        let history = self.base.state.read().history_bytes() as u64;
        let of_segment = |segment: &SegmentView| match segment {
            SegmentView::Memory(memory) => memory.row_bytes() as u64,
            SegmentView::Sealed(_) => 0,
        };
        history + self.base.view.load().segments.iter().map(of_segment).sum::<u64>()
    }

    /// Bytes of commands that only the log holds.
    pub fn log_bytes(&self) -> u64 {
        self.base.state.read().log_bytes()
    }
}
