//! Which index each vector column of a sealed segment should have.
//!
//! The choice is made right after sealing, at a merge, and when a declaration changes. The manifest
//! keeps it until the next such event. A different forecast from another day's searches does not
//! cause a rebuild. A graph that fails to reach the declared recall does.

use super::Indexes;
use super::build::params_of;
use super::inheritance::{Replaced, inherited};
use crate::background::WorkBytes;
use crate::write::WriteOutcome;
use parking_lot::Mutex;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::{Duration, Instant};
use vicinal_index::{Vectors, inherit_profile, profile, sample_curves};
use vicinal_planner::{
    BUILD_PART, DELETED_ONE_IN, Hardness, INDEX_MEMORY_PERCENT, IndexChoice, QueryMix, SAMPLE_ROWS,
    SegmentFacts, Traffic, choose_instead, shortfall, weigh_indexes,
};
use vicinal_segment::{ColumnChoice, SealedView, SegmentFile, SegmentView};
use vicinal_types::{
    ColumnId, Effort, Error, IndexParams, IndexSpec, Result, SegmentId, VectorType,
};

/// One query in this many is counted, and stands for all of them.
const COUNTED_ONE_IN: u64 = 16;

/// A replica counts as searched for this long after a search.
const SEARCHED_FOR: Duration = Duration::from_secs(30);

/// One index build may take all memory divided by this, even if less is free at the moment.
const BUILD_PART_MIN: u64 = 4;

/// The requests for choices that wait for a due rewrite. The ticker makes four a second.
const POSTPONED_MAX: u32 = 4;

/// Choices for new segments and changed declarations.
#[derive(Debug, Default)]
pub(super) struct Choosing {
    is_running: AtomicBool,
    /// The requests that have waited for the rewrite that is due now.
    postponed: AtomicU32,
    /// When and why the last attempt failed, if it did. Rank: a leaf.
    failure: Mutex<Option<(Instant, String)>>,
}

/// Counts of a shard's queries and writes.
#[derive(Debug, Default)]
pub(super) struct Counted {
    seen: AtomicU64,
    /// Rows written since the shard was opened.
    written: AtomicU64,
    /// The count of searches, and when it was last seen to rise. Rank: a leaf.
    searched: Mutex<(u64, Option<Instant>)>,
    /// Rank: a leaf.
    mix: Mutex<QueryMix>,
}

impl Counted {
    /// Continues from the counts in a manifest.
    pub(super) fn new(mix: QueryMix) -> Self {
        Self { mix: Mutex::new(mix), ..Self::default() }
    }
}

impl Indexes {
    /// The shard's query mix so far. Old requests have little weight.
    pub fn queries(&self) -> QueryMix {
        *self.counted.mix.lock()
    }

    /// Counts a search with `queries` queries.
    pub fn count_queries(&self, queries: u64, k: usize, effort: Effort, is_filtered: bool) {
        if !self.counted.seen.fetch_add(1, Ordering::Relaxed).is_multiple_of(COUNTED_ONE_IN) {
            return;
        }
        let queries = queries * COUNTED_ONE_IN;
        let recall = match effort {
            Effort::MinRecall(recall) => Some(f64::from(recall) * 1e6),
            Effort::Exact | Effort::Candidates(_) => None,
        };
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a recall is between 0 and 1"
        )]
        let more = QueryMix {
            searches: queries,
            filtered: if is_filtered { queries } else { 0 },
            neighbors: queries * k as u64,
            for_recall: recall.map_or(0, |_| queries),
            recall_millionths: recall.map_or(0, |recall| queries * recall as u64),
            ..QueryMix::default()
        };
        self.counted.mix.lock().add(&more);
    }

    /// The writes and searches of this replica so far. It notes whether searches have come.
    pub(crate) fn traffic(&self) -> Traffic {
        let Counted { seen, written, searched, .. } = &self.counted;
        let (at, searches) = (self.base.clock.now(), seen.load(Ordering::Relaxed));
        let mut searched = searched.lock();
        if searched.0 < searches {
            *searched = (searches, Some(at));
        }
        Traffic { at, rows: written.load(Ordering::Relaxed), searches }
    }

    /// Whether this replica was searched lately.
    pub(crate) fn is_searched(&self) -> bool {
        let now = self.traffic().at;
        self.counted.searched.lock().1.is_some_and(|at| now < at + SEARCHED_FOR)
    }

    /// Counts the rows of some writes, of which so many are successors. Those cost an index nothing, so they have
    /// no say in its choice.
    pub(crate) fn count_writes<'a>(
        &self,
        outcomes: impl Iterator<Item = &'a WriteOutcome> + Clone,
        successors: u64,
    ) {
        let written: u64 = outcomes.clone().map(|of| of.inserted + of.replaced).sum();
        let replaced: u64 = outcomes.map(|of| of.replaced + of.deleted).sum();
        self.counted.written.fetch_add(written, Ordering::Relaxed);
        let [written, replaced] = [written, replaced].map(|rows| rows.saturating_sub(successors));
        self.counted.mix.lock().add(&QueryMix { written, replaced, ..QueryMix::default() });
    }

    /// Chooses the indexes of a merged segment that replaces others. Unless it inherits the profile of
    /// its vectors, that takes a few tenths of a second.
    pub(crate) fn choose_indexes(
        &self,
        sealed: &SegmentFile,
        replaced: &[Replaced<'_>],
    ) -> Result<Vec<ColumnChoice>> {
        let settings = self.base.settings();
        let stays = |of: &SealedView| replaced.iter().all(|gone| gone.view.file.id != of.file.id);
        let columns = settings.schema.searched_vectors().filter_map(|(column, kind)| {
            let (part, spec) = (sealed.rows.vectors(column)?, self.base.index_spec(column));
            let known = inherited(replaced, sealed, column);
            let profile = known.map(|known| inherit_profile(&known.profile, &part.vectors));
            let facts = SegmentFacts {
                memory: self.memory_left(column, &spec, &stays),
                profile: profile.as_ref(),
                hardness: known.and_then(|known| known.hardness),
                ..SegmentFacts::new(sealed.rows.len().into(), kind)
            };
            Some(self.choose(column, spec, &part.vectors, facts))
        });
        columns.collect()
    }

    /// Measures the missing facts about the vectors, and chooses an index.
    fn choose(
        &self,
        column: ColumnId,
        spec: IndexSpec,
        vectors: &Vectors,
        facts: SegmentFacts<'_>,
    ) -> Result<ColumnChoice> {
        let node = self.base.background.upgrade();
        let _metering = node.as_ref().and_then(|node| node.meter().begin(node.pools().grow()));
        let profile =
            facts.profile.map_or_else(|| profile(vectors, &self.base.cancel), |of| Ok(*of))?;
        let mut facts = SegmentFacts { profile: Some(&profile), ..facts };
        // If there is no memory for the sample, rely on the forecasts alone.
        if facts.hardness.is_none()
            && let Some(indexes) = Hardness::to_measure(&facts, &spec)
            && let Some(background) = &node
            && let largest = WorkBytes::of_index(SAMPLE_ROWS.into(), facts.vector, &indexes[0])
            && let Some(_share) =
                background.work().take_beside(WorkBytes::of_memory(2 * largest.memory))
        {
            let pool = background.pools().grow();
            let curves = sample_curves(vectors, SAMPLE_ROWS, indexes, pool, &self.base.cancel)?;
            facts.hardness = Some(Hardness::of(&facts, &curves));
        }
        let choice = self.on_this_node(facts, |facts| weigh_indexes(facts, &spec));
        Ok(ColumnChoice { column, spec, profile, hardness: facts.hardness, choice })
    }

    /// The index that would be chosen for a segment that replaces others, knowing only its row
    /// count.
    pub(crate) fn foresee(
        &self,
        column: ColumnId,
        kind: VectorType,
        rows: u64,
        replaced: &[SegmentId],
    ) -> IndexParams {
        let spec = self.base.index_spec(column);
        let memory = self.memory_left(column, &spec, &|of| !replaced.contains(&of.file.id));
        let facts = SegmentFacts { memory, ..SegmentFacts::new(rows, kind) };
        self.on_this_node(facts, |facts| weigh_indexes(facts, &spec)).params
    }

    /// The index that a segment's column would get under this declaration.
    pub fn would_have(
        &self,
        view: &SealedView,
        column: ColumnId,
        kind: VectorType,
        spec: &IndexSpec,
    ) -> IndexParams {
        let known = view.choice(column);
        if let Some(known) = known.filter(|known| known.spec == *spec) {
            return known.choice.params;
        }
        let memory = self.memory_share(view, column, spec);
        let facts = SegmentFacts { memory, ..facts_of(view, column, kind) };
        self.on_this_node(facts, |facts| weigh_indexes(facts, spec)).params
    }

    /// Asks the planner with the facts of a segment and those of this shard and its machine.
    fn on_this_node<T>(
        &self,
        facts: SegmentFacts<'_>,
        ask: impl FnOnce(&SegmentFacts<'_>) -> T,
    ) -> T {
        let facts = SegmentFacts { queries: self.queries(), ..facts };
        let Some(node) = self.base.background.upgrade() else { return ask(&facts) };
        let limit = node.budget().limit();
        ask(&SegmentFacts {
            machine: &node.machine(),
            cores: node.pools().search_threads(),
            build_memory: Some(node.job_room().clamp(limit / BUILD_PART_MIN, limit / BUILD_PART)),
            ..facts
        })
    }

    /// The index to build next, if the chosen one is built and falls short of the declared recall.
    fn replacement(&self, view: &SealedView, chosen: &ColumnChoice) -> Option<IndexChoice> {
        let ColumnChoice { column, spec, choice, .. } = chosen;
        let built = view.index(*column).filter(|built| params_of(Some(built)) == choice.params)?;
        let reached = shortfall(built.calibration(), spec)?;
        if self.has_taken_choices(view.file.id) {
            return None;
        }
        let kind = view.file.rows.vectors(*column)?.vectors.vector_type();
        let memory = self.memory_left(*column, spec, &|of| of.file.id != view.file.id);
        let facts = SegmentFacts { memory, ..facts_of(view, *column, kind) };
        self.on_this_node(facts, |facts| choose_instead(facts, spec, reached))
    }

    /// The part of a column's memory budget that its other segments' indexes leave. Without a
    /// budget, all indexes share a fixed part of the memory, because randomly accessed data must
    /// stay in memory. A declared budget is for all shards of the collection together.
    fn memory_left(
        &self,
        column: ColumnId,
        spec: &IndexSpec,
        counts: &dyn Fn(&SealedView) -> bool,
    ) -> Option<u64> {
        let view = self.base.view();
        let taken = |counts: &dyn Fn(&SealedView) -> bool| -> u64 {
            let counted = sealed(&view.segments).filter(|of| counts(of));
            counted.filter_map(|of| busy_bytes(of.choice(column)?)).sum()
        };
        let budget = match spec.memory_budget {
            0 => {
                let background = self.base.background.upgrade()?;
                let others = background.index_bytes().saturating_sub(taken(&|_| true));
                let all = background.budget().limit() / 100 * INDEX_MEMORY_PERCENT;
                all.saturating_sub(others)
            }
            declared => self.base.settings().slots.share_of(declared),
        };
        Some(budget.saturating_sub(taken(counts)))
    }

    /// The working set of searches in the chosen indexes of all columns, in bytes.
    pub fn index_bytes(&self) -> u64 {
        let view = self.base.view();
        let choices = sealed(&view.segments).flat_map(|of| of.choices.iter());
        choices.filter_map(busy_bytes).sum()
    }

    /// A segment's share of the column's remaining memory budget. The segments that need a new
    /// choice split it by row count.
    fn memory_share(&self, of: &SealedView, column: ColumnId, spec: &IndexSpec) -> Option<u64> {
        let is_chosen = |of: &SealedView| of.choice(column).is_some_and(|of| of.spec == *spec);
        let left = self.memory_left(column, spec, &is_chosen)?;
        let view = self.base.view();
        let others = sealed(&view.segments).filter(|of| !is_chosen(of));
        let rows: u64 = others.map(|of| u64::from(of.file.rows.len())).sum();
        let part = f64::from(of.file.rows.len()) / rows.max(1) as f64;
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a part of a number of bytes"
        )]
        Some((left as f64 * part.min(1.0)) as u64)
    }

    /// Whether a segment's indexes were chosen under the current declaration and need no
    /// replacement.
    pub fn has_choices(&self, view: &SealedView) -> bool {
        if self.base.awaits_pack(view) || self.is_represented(view) {
            return true;
        }
        let settings = self.base.settings();
        let mut columns = settings.schema.searched_vectors().map(|(column, _)| column);
        columns.all(|column| {
            let choice = view.choice(column);
            view.file.rows.stored_vectors(column).is_none()
                || choice.is_some_and(|choice| {
                    choice.spec == self.base.index_spec(column)
                        && self.replacement(view, choice).is_none()
                })
        })
    }

    fn is_to_choose(&self, view: &SealedView) -> bool {
        !self.has_choices(view)
            && self.is_builder(view.file.id)
            && !self.awaits_merge(view)
            && !self.base.is_held_back()
    }

    /// Whether a segment has enough deleted rows for a rewrite, and that is not decided yet.
    fn awaits_rewrite(&self, view: &SealedView) -> bool {
        u64::from(view.deleted_count) * DELETED_ONE_IN > u64::from(view.file.rows.len())
            && !self.is_merging(view.file.id)
    }

    /// Queues index choices for all segments that are new or whose declaration changed.
    pub(crate) fn request_choices(self: &Arc<Self>) {
        let view = self.base.view();
        let Choosing { is_running, postponed, failure } = &self.choosing;
        let is_rewrite_due = sealed(&view.segments).any(|of| self.awaits_rewrite(of));
        if !is_rewrite_due {
            postponed.store(0, Ordering::Relaxed);
        }
        if !sealed(&view.segments).any(|of| self.is_to_choose(of)) {
            return;
        }
        // The rewrite would take new segments along, and so waste their profiles. It may lack room,
        // or merges may be off, so the wait is short.
        let count = |count| (count < POSTPONED_MAX).then_some(count + 1);
        if is_rewrite_due
            && postponed.try_update(Ordering::Relaxed, Ordering::Relaxed, count).is_ok()
        {
            return;
        }
        let Some(background) = self.base.background.upgrade() else { return };
        let failed_at = failure.lock().as_ref().map(|(at, _)| *at);
        if self.base.is_soon_after(failed_at) || is_running.swap(true, Ordering::AcqRel) {
            return;
        }
        let this = Arc::clone(self);
        if background.scalar_builders().submit(move || this.run_choices()).is_err() {
            is_running.store(false, Ordering::Release);
        }
    }

    /// Returns an error if the last attempt to choose indexes failed.
    ///
    /// # Errors
    /// `Unavailable`; it is tried again after a while.
    pub fn check_choices(&self) -> Result<()> {
        match &*self.choosing.failure.lock() {
            None => Ok(()),
            Some((_, reason)) => Err(Error::unavailable(format!(
                "the indexes of new segments could not be chosen, which is tried again: {reason}"
            ))),
        }
    }

    /// Whether a choice has just failed. Another replica may have made it since.
    pub(super) fn has_failed_choice(&self) -> bool {
        self.base.is_soon_after(self.choosing.failure.lock().as_ref().map(|(at, _)| *at))
    }

    /// Forgets an earlier failure, so that the choice is retried at once.
    pub fn forget_choices_failure(&self) {
        *self.choosing.failure.lock() = None;
    }

    fn run_choices(self: &Arc<Self>) {
        // A panic would leave it "running" for ever.
        let outcome = catch_unwind(AssertUnwindSafe(|| self.choose_again()))
            .unwrap_or_else(|_| Err(Error::internal("choosing indexes ended with a panic")));
        let failure =
            outcome.as_ref().err().map(|error| (self.base.clock.now(), error.to_string()));
        *self.choosing.failure.lock() = failure;
        self.choosing.is_running.store(false, Ordering::Release);
        match outcome {
            Ok(()) => self.request_builds(),
            Err(error) if self.base.cancel.check().is_ok() => {
                tracing::warn!(group = %self.base.group, "indexes were not chosen, which is tried again: {error}");
            }
            Err(_) => {}
        }
    }

    /// Chooses the indexes whose choice is missing or out of date, and saves them in the manifest.
    fn choose_again(&self) -> Result<()> {
        self.files.check_manifest()?;
        let view = self.base.view();
        let mut chosen = Vec::new();
        for of in sealed(&view.segments).filter(|of| self.is_to_choose(of)) {
            self.base.cancel.check()?;
            chosen.push((of.file.id, self.choices_again(of)?));
        }
        self.save_choices(chosen)
    }

    /// Names the choices of some segments in the manifest, then lets searches and builds see them.
    pub(super) fn save_choices(&self, chosen: Vec<(SegmentId, Vec<ColumnChoice>)>) -> Result<()> {
        self.files.commit(|body| {
            body.queries = self.queries();
            for (segment, choices) in &chosen {
                // Skip a segment that was merged away meanwhile.
                if let Some(entry) = body.segment(*segment) {
                    entry.choices.clone_from(choices);
                }
            }
        })?;
        if let Some(background) = self.base.background.upgrade() {
            // Count the bytes at once, so that the next choice sees them.
            let choices = chosen.iter().flat_map(|(_, choices)| choices);
            background.add_index_bytes(choices.filter_map(busy_bytes).sum());
        }
        let mut state = self.base.state.write();
        for (segment, choices) in chosen {
            let Some(at) = state.sealed_at(segment) else { continue };
            let view = &mut state.sealed[at].view;
            view.choices = choices.into();
            if self.missing_indexes(view).is_empty() {
                view.forget_interims();
            }
        }
        self.base.publish(&mut state);
        Ok(())
    }

    fn choices_again(&self, view: &SealedView) -> Result<Vec<ColumnChoice>> {
        let settings = self.base.settings();
        let mut choices = Vec::new();
        for (column, kind) in settings.schema.searched_vectors() {
            let Some(part) = view.file.rows.vectors(column) else { continue };
            let spec = self.base.index_spec(column);
            let known = view.choice(column);
            if let Some(known) = known.filter(|known| known.spec == spec) {
                let choice = self.replacement(view, known).unwrap_or_else(|| known.choice.clone());
                choices.push(ColumnChoice { choice, ..*known });
                continue;
            }
            let memory = self.memory_share(view, column, &spec);
            let facts = SegmentFacts { memory, ..facts_of(view, column, kind) };
            choices.push(self.choose(column, spec, &part.vectors, facts)?);
        }
        Ok(choices)
    }
}

/// The facts already known about a segment's column.
fn facts_of(view: &SealedView, column: ColumnId, kind: VectorType) -> SegmentFacts<'_> {
    let (known, built) =
        (view.choice(column), view.index(column).filter(|built| !built.is_interim));
    SegmentFacts {
        profile: known.map(|known| &known.profile),
        hardness: known.and_then(|known| known.hardness),
        built: built.map(|built| params_of(Some(built))),
        ..SegmentFacts::new(view.file.rows.len().into(), kind)
    }
}

/// The working set of searches in a chosen index, in bytes.
fn busy_bytes(chosen: &ColumnChoice) -> Option<u64> {
    Some(chosen.choice.forecasts.first()?.memory_bytes)
}

fn sealed(segments: &[SegmentView]) -> impl Iterator<Item = &SealedView> {
    segments.iter().filter_map(|segment| match segment {
        SegmentView::Sealed(sealed) => Some(sealed),
        SegmentView::Memory(_) => None,
    })
}
