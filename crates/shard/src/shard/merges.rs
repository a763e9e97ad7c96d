//! Merges sealed segments. The live rows of several segments, or of one with many deleted rows, go
//! into a new segment that replaces them.
//!
//! The order of the steps makes a crash harmless at any point:
//! 1. the new segment's file and those of its indexes are written and made durable,
//!    under names nobody refers to, and the rows in them are checked;
//! 2. so are the tombstones of rows that were deleted meanwhile;
//! 3. one manifest names them all, and no longer what they replace;
//! 4. searches see the new segment in place of the old ones;
//! 5. the old files are removed; searches that still read them keep their maps.
//!
//! A row is left out only if the write that deleted it is in the manifest's files. After a crash
//! the log's tail is replayed, and must find every row that it found the first time. So a row
//! deleted later is copied with its tombstone. The same rule protects dropped columns that writes
//! in the tail read.
//!
//! Vectors and scalars are copied as stored. The new graph keeps the links of the merged graphs,
//! and only the rows of smaller graphs are searched for in the larger one. Codes are recomputed: a
//! vertex's record encodes its neighbours relative to itself, so few codes stay the same when
//! neighbours change.
//!
//! A replicated shard takes its merges from the log: see `proposals` and `steps`. Merges also move
//! segments to the store and back: see `moves` and `packs`. And they give large tenants
//! segments of their own: see `tenants`. Updated rows keep their place in the index: see `successors`.

mod allowance;
mod cost;
mod deletions;
mod ended;
mod figures;
mod input;
mod install;
mod limits;
mod loads;
mod moves;
mod output;
mod pace;
mod packs;
mod priorities;
mod proposals;
mod steps;
mod successors;
mod target;
mod tenants;

use super::base::Base;
use super::files::Files;
use super::indexes::Indexes;
use crate::background::{Background, WorkShare};
use allowance::paced;
use deletions::Deletions;
use input::Input;
use parking_lot::Mutex;
use priorities::Priorities;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tenants::Sources;
use vicinal_planner::{Merge, MergeReason, SegmentFigures, SegmentTarget, Writes, choose_merge};
use vicinal_segment::SegmentView;
use vicinal_types::{Cancel, Error, Result, SegmentId};

/// After this long without writes, all segments that fit together are merged.
const QUIET: Duration = Duration::from_secs(20);

/// The merges of a shard: which pay off, and those that are queued or run.
pub struct Merges {
    base: Arc<Base>,
    files: Arc<Files>,
    indexes: Arc<Indexes>,
    /// Rank: a leaf.
    queue: Mutex<Queue>,
    /// Rank: before all other locks of the shard.
    loading: Mutex<loads::Loading>,
}

/// Merges that are queued or run.
#[derive(Debug, Default)]
struct Queue {
    /// Every change of this list is followed by `Merges::announce`, under the same lock.
    planned: Vec<Planned>,
    /// The latest write seen by a check, and when it was first seen.
    last_write: Option<(u64, Instant)>,
    /// When the last merge failed, if it did.
    failed_at: Option<Instant>,
    /// The log index of the last merge that was accepted from the log.
    last_logged: u64,
    proposing: proposals::Proposing,
    moving: moves::Moving,
    priorities: Priorities,
    experience: limits::Experience,
}

#[derive(Debug)]
struct Planned {
    merge: Merge,
    /// Whether the new segment is far.
    is_far: bool,
    is_running: bool,
    /// The deletions that it leaves out, unless the log has decided it.
    deletions: Deletions,
    /// Rows that it copies; 0 until it runs.
    rows: u64,
    /// Bytes of memory that it takes, estimated.
    bytes: u64,
    /// Cancelled when the shard stops, or when too many of the rows are deleted meanwhile.
    cancel: Cancel,
    /// Its progress, if the log has decided it.
    logged: Option<steps::Logged>,
    paced: Option<limits::Paced>,
}

/// A rule of the planner that picks segments to merge.
type Choose<'a> = &'a dyn Fn(&[SegmentFigures], SegmentTarget) -> Option<Merge>;

/// The running and the queued merges.
#[derive(Clone, Debug, Default)]
pub(super) struct MergePlan {
    /// Segments being merged, by merge.
    pub(super) running: Vec<Vec<SegmentId>>,
    /// Segments waiting to be merged, by merge.
    pub(super) queued: Vec<Vec<SegmentId>>,
}

impl Merges {
    /// Takes up the merges that the manifest has left open.
    pub(super) fn new(base: Arc<Base>, files: Arc<Files>, indexes: Arc<Indexes>) -> Self {
        let queue = files.manifest(|body| Queue::resume(body.layout.as_ref(), &base.cancel));
        let merges =
            Self { base, files, indexes, queue: Mutex::new(queue), loading: Mutex::default() };
        merges.announce(&merges.queue.lock());
        merges
    }

    /// Tells the indexes which segments are about to be replaced.
    fn announce(&self, queue: &Queue) {
        let inputs = queue.planned.iter().flat_map(|planned| &planned.merge.segments);
        self.indexes.set_merging(inputs.copied().collect());
    }

    /// Queues every merge that pays off and fits the budget. Returns whether the shard should be
    /// flushed, because a merge pays off only with deletions that are not in files yet.
    #[must_use]
    pub(super) fn request(self: &Arc<Self>, writes: Writes) -> bool {
        let Some(background) = self.base.background.upgrade() else {
            return false;
        };
        self.note_deletions();
        self.set_limits();
        if !self.may_plan() || writes != Writes::Quiet && self.base.is_held_back() {
            return false;
        }
        let has_no_more = if self.base.peers().is_none() {
            self.queue_merges(&background, writes)
        } else if self.base.decides_layout() {
            self.propose_next_merge(writes)
        } else {
            if writes == Writes::Quiet {
                self.ask_for_merges();
            }
            false
        };
        has_no_more && self.next_merge(Deletions::All, writes).is_some() && !self.base.has_frozen()
    }

    fn may_plan(&self) -> bool {
        let is_stopped = self.base.cancel.check().is_err() || self.base.view().damage().is_some();
        !is_stopped && !self.is_resting()
    }

    /// Whether a merge failed so recently that none should begin.
    fn is_resting(&self) -> bool {
        let queue = self.queue.lock();
        self.base.is_soon_after(queue.failed_at) || queue.moving.is_resting(self.base.clock.now())
    }

    /// Queues the merges of a shard that decides by itself. Returns whether none is left to wait.
    fn queue_merges(self: &Arc<Self>, background: &Arc<Background>, writes: Writes) -> bool {
        self.stop_obsolete_merges();
        while let Some(merge) = self.next_merge(Deletions::Durable, writes) {
            // Wait for segments that are being rewritten, so that all are joined in one merge.
            let is_join = writes == Writes::Quiet && merge.reason == MergeReason::Small;
            if (is_join && self.is_rewriting()) || !self.queue_merge(background, merge) {
                return false;
            }
        }
        true
    }

    /// Whether the collection is being written to. Call this periodically.
    pub fn writes(&self) -> Writes {
        let (now, applied) = (self.base.clock.now(), self.base.state.read().applied.index);
        let mut queue = self.queue.lock();
        match queue.last_write {
            Some((last, since)) if last == applied => {
                let is_quiet = now.saturating_duration_since(since) >= QUIET;
                if is_quiet { Writes::Quiet } else { Writes::Going }
            }
            Some(_) | None => {
                queue.last_write = Some((applied, now));
                Writes::Going
            }
        }
    }

    /// Whether merges are running or queued, or would be due if writes stopped.
    ///
    /// # Errors
    /// `Exhausted` with the figures if no due merge has room on the disk and in memory.
    pub fn are_due(&self) -> Result<bool> {
        let is_planned = || !self.queue.lock().planned.is_empty();
        if is_planned() {
            return self.check_steps().map(|()| true);
        }
        if self.base.peers().is_some() && !self.base.decides_layout() {
            return self.expects_merges();
        }
        // A merge that the log brings meanwhile hides its inputs from the plan.
        if self.next_merge(Deletions::All, Writes::Quiet).is_some() || is_planned() {
            return Ok(true);
        }
        let figures = self.figures(Deletions::All);
        let merge = self.choose_merge(&figures, self.segment_target(), Writes::Quiet);
        let (Some(merge), Some(background)) = (merge, self.base.background.upgrade()) else {
            return Ok(is_planned());
        };
        let cost = self.merge_cost((&merge).into(), Deletions::All);
        let what = format!("merging segments {}", names(&merge.segments));
        background.check_job(&what, cost).map(|()| true)
    }

    /// Whether a merge is planned whose only purpose is to remove deleted data.
    fn is_rewriting(&self) -> bool {
        let queue = self.queue.lock();
        queue.planned.iter().any(|planned| planned.merge.reason != MergeReason::Small)
    }

    /// Whether the last merge failed, and the time for the next attempt has not come.
    pub fn has_just_failed(&self) -> bool {
        self.is_failing() && self.is_resting()
    }

    /// Whether the last merge failed.
    fn is_failing(&self) -> bool {
        self.queue.lock().failed_at.is_some()
    }

    /// Whether a segment is about to be replaced.
    fn is_merging(&self, segment: SegmentId) -> bool {
        self.queue.lock().planned.iter().any(|planned| planned.merge.segments.contains(&segment))
    }

    /// Bytes of memory that running merges take.
    pub(super) fn running_bytes(&self) -> u64 {
        let queue = self.queue.lock();
        queue.planned.iter().filter(|planned| planned.is_running).map(|planned| planned.bytes).sum()
    }

    /// Merges that run, are queued, or would be if there were room for them and no more
    /// writes.
    pub(super) fn plan(&self) -> MergePlan {
        let mut plan = MergePlan::default();
        for planned in &self.queue.lock().planned {
            let list = if planned.is_running { &mut plan.running } else { &mut plan.queued };
            list.push(planned.merge.segments.clone());
        }
        let mut figures = self.figures(Deletions::All);
        while let Some(merge) = self.choose_merge(&figures, self.segment_target(), Writes::Quiet) {
            figures.retain(|segment| !merge.segments.contains(&segment.id));
            plan.queued.push(merge.segments);
        }
        plan
    }

    /// The next merge that fits on the disk and in memory. If a merge does not fit, the choice is
    /// repeated without its largest segment. Those that a rewrite only takes along go first.
    fn next_merge(&self, deletions: Deletions, writes: Writes) -> Option<Merge> {
        // The disk may be filling with segments that wait for the store.
        if self.base.view().has_far() && !self.due_moves().is_empty() {
            return None;
        }
        let is_offered = |of: &_| !self.indexes.awaits_merge(of);
        if let Some(merge) = self.next_tenant(&is_offered, deletions, writes) {
            return Some(merge);
        }
        let mut figures = self.figures(deletions);
        if writes == Writes::Going {
            self.wait_for_burst(&mut figures);
        }
        self.fitting_merge(figures, deletions, &|figures, target| {
            choose_merge(figures, target, writes)
        })
    }

    /// The first choice among some segments that fits on the disk and in memory.
    fn fitting_merge(
        &self,
        mut figures: Vec<SegmentFigures>,
        deletions: Deletions,
        choose: Choose<'_>,
    ) -> Option<Merge> {
        let (background, target) = (self.base.background.upgrade()?, self.segment_target());
        loop {
            let merge = self.choose_by_columns(&figures, target, choose)?;
            let cost = self.merge_cost((&merge).into(), deletions);
            // Joining far segments frees no disk, so it leaves half of the room to writes.
            let is_join = merge.reason == MergeReason::Small && self.goes_far(&merge.segments);
            let disk = if is_join { 3 * cost.disk } else { cost.disk };
            let fits = cost.memory <= background.job_room();
            if fits && background.disk_room().has_room(disk, cost.given_back) {
                return Some(merge);
            }
            let merged = figures.iter().filter(|of| merge.segments.contains(&of.id));
            let is_along =
                |of: &SegmentFigures| merge.reason == MergeReason::Deleted && !of.is_heavy();
            let largest = merged.max_by_key(|of| (is_along(of), of.live_bytes()))?.id;
            figures.retain(|of| of.id != largest);
        }
    }

    fn choose_merge(
        &self,
        figures: &[SegmentFigures],
        target: SegmentTarget,
        writes: Writes,
    ) -> Option<Merge> {
        self.choose_by_columns(figures, target, &|figures, target| {
            choose_merge(figures, target, writes)
        })
    }

    /// Asks the planner about each set of segments that have the same vector columns. Each large
    /// tenant has its own sets.
    fn choose_by_columns(
        &self,
        figures: &[SegmentFigures],
        target: SegmentTarget,
        choose: Choose<'_>,
    ) -> Option<Merge> {
        // The schema is taken after the view, so it knows every column that segments have.
        let (view, settings) = (self.base.view(), self.base.settings());
        let segments: BTreeMap<_, _> = view.segments.iter().map(|of| (of.id(), of)).collect();
        let mut sets: BTreeMap<(Vec<bool>, _), Vec<SegmentFigures>> = BTreeMap::new();
        let large = self.large_tenants(&view);
        for of in figures {
            let Some(segment) = segments.get(&of.id) else { continue };
            let columns = settings.schema.nullable_vectors().map(|id| segment.has_vectors(id));
            let key = match segment {
                SegmentView::Sealed(sealed) => sealed.file.only_key().map(|key| key.to_key()),
                SegmentView::Memory(_) => None,
            };
            let owner = key.filter(|key| large.as_ref().is_some_and(|large| large.has(key)));
            sets.entry((columns.collect(), owner)).or_default().push(*of);
        }
        let merges = sets.values().filter_map(|set| choose(set, target));
        // Merges that free space go first.
        merges.min_by_key(|merge| merge.reason == MergeReason::Small)
    }

    /// Queues a merge. Returns whether there was room for it.
    fn queue_merge(self: &Arc<Self>, background: &Arc<Background>, merge: Merge) -> bool {
        let is_far = self.goes_far(&merge.segments);
        if is_far && self.awaits_updates() {
            return false;
        }
        let work = self.merge_cost((&merge).into(), Deletions::Durable);
        let Some(share) = background.work().take(work) else { return false };
        let segments = merge.segments.clone();
        let cancel = self.base.cancel.part();
        let (bytes, cancel_it) = (work.memory, cancel.clone());
        let planned = Planned {
            deletions: self.deletions_of(&segments),
            merge,
            is_far,
            is_running: false,
            bytes,
            rows: 0,
            cancel: cancel_it,
            logged: None,
            paced: None,
        };
        let mut queue = self.queue.lock();
        // Another thread may have planned with the same segments.
        if queue.planned.iter().flat_map(|of| &of.merge.segments).any(|id| segments.contains(id)) {
            return false;
        }
        queue.planned.push(planned);
        self.announce(&queue);
        drop(queue);
        self.indexes.stop_builds(&segments);
        let (this, of_job) = (Arc::clone(self), segments.clone());
        let pools = Arc::clone(background.pools());
        let job = move || {
            this.with_pool(&pools, &of_job, |pool| this.run_merge(&of_job, &cancel, pool, share));
        };
        let submitted = background.mergers().submit(job);
        if submitted.is_err() {
            self.forget_merge(&segments);
        }
        submitted.is_ok()
    }

    /// Stops the merges that this replica began by itself, once the log decides them.
    fn check_undecided(&self) -> Result<()> {
        if self.base.peers().is_none() {
            return Ok(());
        }
        let queue = self.queue.lock();
        queue.planned.iter().filter(|of| of.logged.is_none()).for_each(|of| of.cancel.cancel());
        Err(Error::conflict("the shard has got replicas, so its log decides its merges"))
    }

    fn forget_merge(&self, segments: &[SegmentId]) {
        let mut queue = self.queue.lock();
        // Later moves of tenants may have the same inputs.
        if let Some(at) = queue.planned.iter().position(|of| of.merge.segments == segments) {
            queue.planned.remove(at);
        }
        self.announce(&queue);
    }

    fn run_merge(
        self: &Arc<Self>,
        segments: &[SegmentId],
        cancel: &Cancel,
        pool: &rayon::ThreadPool,
        share: WorkShare,
    ) {
        let started = self.base.clock.now();
        tracing::debug!(group = %self.base.group, "merging segments {}", names(segments));
        // A panic would leave the segments "merging" for ever.
        let merge = catch_unwind(AssertUnwindSafe(|| self.merge(segments, cancel, pool)));
        let outcome =
            merge.unwrap_or_else(|_| Err(Error::internal("the merge ended with a panic")));
        drop(share);
        self.report_merge(segments, outcome, started, cancel);
        self.forget_merge(segments);
    }

    /// Counts and logs the end of a merge. After a failure the next one waits a while.
    fn report_merge(
        &self,
        segments: &[SegmentId],
        outcome: Result<u64>,
        started: Instant,
        cancel: &Cancel,
    ) {
        let (names, now) = (names(segments), self.base.clock.now());
        let seconds = now.saturating_duration_since(started).as_secs_f64();
        let has_failed = outcome.is_err() && cancel.check().is_ok();
        let mut queue = self.queue.lock();
        queue.failed_at = has_failed.then_some(now);
        let meets_store = self.base.is_far() || self.base.view().has_far();
        queue.moving.note_end(outcome.as_ref().err().filter(|_| has_failed && meets_store), now);
        drop(queue);
        match outcome {
            Ok(written) => {
                metrics::histogram!("vicinal_compaction_seconds").record(seconds);
                metrics::counter!("vicinal_compactions_total").increment(1);
                tracing::info!(group = %self.base.group, seconds, "merged segments {names} into {written} bytes");
            }
            Err(_) if cancel.check().is_err() => {
                tracing::debug!(group = %self.base.group, "stopped merging segments {names}");
            }
            Err(error) => {
                metrics::counter!("vicinal_compaction_failures_total").increment(1);
                tracing::error!(group = %self.base.group, "a merge was dropped and is tried again: {error}");
            }
        }
    }

    /// Merges the segments if they all still exist. Returns the bytes written.
    fn merge(
        &self,
        segments: &[SegmentId],
        cancel: &Cancel,
        pool: &rayon::ThreadPool,
    ) -> Result<u64> {
        cancel.check()?;
        self.files.check_manifest()?;
        let is_it = |planned: &&Planned| planned.merge.segments == segments;
        let read = |of: &Planned| (of.merge.tenant.clone(), of.deletions);
        let planned = self.queue.lock().planned.iter().find(is_it).map(read);
        let (tenant, deletions) = planned.unwrap_or((None, Deletions::Durable));
        let sources = Sources { segments, tenant: tenant.as_ref() };
        let Some(inputs) = self.inputs(sources, deletions) else { return Ok(0) };
        let rows: usize = inputs.iter().map(Input::kept_count).sum();
        let mut is_far = false;
        for planned in &mut self.queue.lock().planned {
            if planned.merge.segments == segments {
                is_far = planned.is_far;
                (planned.is_running, planned.rows) = (true, rows as u64);
            }
        }
        let mut files: Vec<PathBuf> = Vec::new();
        let written = pool.install(|| {
            if is_far && rows > 0 {
                return self.write_far(&inputs, cancel, &mut files).map(Some);
            }
            let cancel = &paced(cancel);
            let mut output = self.write_merged_rows(&inputs, None, cancel, &mut files)?;
            if let Some(output) = &mut output {
                self.index_output(&inputs, output, cancel, pool, &mut files)?;
            }
            Ok(output)
        });
        let installed =
            written.and_then(|output| self.install_merge((&inputs, None), output, &mut files));
        if installed.is_err() {
            self.files.remove_unnamed(&files);
        }
        installed
    }

    /// The segments with the rows that the new one will have.
    fn inputs(&self, sources: Sources<'_>, deletions: Deletions) -> Option<Vec<Input>> {
        let state = self.base.state.read();
        let inputs = sources.segments.iter().map(|id| {
            let sealed = &state.sealed[state.sealed_at(*id)?];
            let deleted = sealed.tombstones_up_to(deletions.end(&state)).to_vec();
            Some(((sealed.view.clone(), deleted), sealed.moved.clone()))
        });
        let (inputs, moved): (Vec<_>, Vec<_>) = inputs.collect::<Option<_>>()?;
        let inputs = self.files.without_tombstones(inputs).into_iter().zip(moved);
        drop(state);
        let input = |((view, deleted), moved): ((_, Vec<_>), Vec<_>)| {
            Input::new(view, &deleted, &moved, sources.tenant)
        };
        Some(inputs.map(input).collect())
    }
}

fn names(segments: &[SegmentId]) -> String {
    segments.iter().map(SegmentId::to_string).collect::<Vec<_>>().join(", ")
}
