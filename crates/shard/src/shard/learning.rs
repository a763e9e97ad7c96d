//! Learns the recall of searches from real queries.
//!
//! When an index is calibrated, the segment's rows stand in for queries. Users' queries may differ,
//! so recorded queries are rerun on every index when there is time, including indexes built later.
//! Each runs exactly and with every measured effort. Later searches use the result, and it is saved
//! to the manifest periodically. Queries with a frequent filter are rerun among the rows that pass
//! it, and their result applies only to that filter. Searches for other numbers of neighbours, and those
//! under new filters, are learned by kind (`alike`). So is the pruning of sparse queries (`sparse`).
//!
//! An index that has had enough queries passes over most others: see [`Steadiness`].

mod alike;
mod queries;
mod sparse;

pub use queries::{AskedFor, RecordedQuery};

use super::base::Base;
use super::files::Files;
use parking_lot::Mutex;
use queries::{Recorded, Scope};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};
use vicinal_index::{Neighbor, Scratch, Search, SearchError, Vectors, recall_of, truths};
use vicinal_planner::EffortUnit;
use vicinal_segment::{
    BuiltIndex, FilterHistory, GrowingGraph, MemoryView, Recalls, SealedView, SegmentView,
    Steadiness, View,
};
use vicinal_types::{Bitmap, ColumnId, Error, Result, SegmentId, ShardId};

/// How long queries are rerun before other jobs may use the thread.
const LEARN_FOR: Duration = Duration::from_millis(40);

/// Number of queries whose true neighbours are found in one batch, which is faster than one by one.
const TOGETHER: usize = 16;

/// Limits the share of one thread's time spent on learning. Each pair is a query count and a
/// divisor, which applies until an index has had that many queries. After that only changes are
/// left to learn, and `SHARE_LATER` applies.
const SHARES: [(f64, u32); 2] = [(512.0, 4), (1_024.0, 50)];
const SHARE_LATER: u32 = 100;

/// Like `SHARES`, for the queries with one filter.
const SHARES_FILTERED: [(f64, u32); 2] = [(128.0, 5), (512.0, 20)];

/// An index's results are first stored after this many queries. They are stored again whenever the
/// count has doubled or grown by `STORED_MORE_MAX`.
const STORED_MIN: f64 = 32.0;
const STORED_MORE_MAX: f64 = 256.0;

/// A shard's recent queries, and the schedule of their reruns.
pub struct Learning {
    base: Arc<Base>,
    files: Arc<Files>,
    recorded: Recorded,
    /// Whether a job that reruns queries is queued or running.
    is_running: AtomicBool,
    /// The end of the current pause, for unfiltered and for filtered queries. Rank: leaves.
    pauses: [Mutex<Option<Instant>>; 2],
    /// When searches that are alike were last rerun, and for how long. Rank: a leaf.
    alike_rerun: Mutex<Option<(Instant, Duration)>>,
    /// The end of the current pause for sparse queries. Rank: a leaf.
    sparse_pause: Mutex<Option<Instant>>,
}

/// Queries to rerun on one index.
struct Lesson<'a> {
    /// Queries that all search the same rows.
    queries: Vec<Arc<RecordedQuery>>,
    /// The number of the first query. Indexes track their progress by these numbers.
    number: u64,
    learner: Learner<'a>,
}

/// An index that learns from queries.
#[derive(Clone, Copy)]
enum Learner<'a> {
    Built(&'a SealedView, &'a Arc<BuiltIndex>),
    Growing(&'a MemoryView, &'a GrowingGraph),
}

impl<'a> Learner<'a> {
    fn column(self) -> ColumnId {
        match self {
            Self::Built(_, built) => built.column,
            Self::Growing(_, graph) => graph.column,
        }
    }

    /// The hash of the key that all its rows have.
    fn tenant(self) -> Option<u64> {
        match self {
            Self::Built(sealed, _) => sealed.file.only_key_hash(),
            Self::Growing(..) => None,
        }
    }

    /// The number of the first filtered or unfiltered query not yet run on this index. Growing
    /// graphs only learn from unfiltered queries.
    fn next_query(self, scope: Scope) -> Option<&'a AtomicU64> {
        match self {
            Self::Built(_, built) if scope == Scope::Filtered => Some(&built.next_filtered),
            Self::Built(_, built) => Some(&built.next_query),
            Self::Growing(_, graph) => (scope == Scope::AllRows).then_some(&graph.next_query),
        }
    }
}

/// The indexes that can learn from queries.
fn learners(segment: &SegmentView) -> impl Iterator<Item = Learner<'_>> {
    let (sealed, memory) = match segment {
        SegmentView::Sealed(sealed) => (Some(sealed), None),
        SegmentView::Memory(memory) => (None, Some(memory)),
    };
    let built = sealed.into_iter().flat_map(|sealed| {
        let measured = sealed.indexes.iter().filter(|built| built.measured().is_some());
        measured.map(move |built| Learner::Built(sealed, built))
    });
    let growing = memory.into_iter().flat_map(|memory| {
        let large = memory.graphs.iter().filter(|graph| graph.can_learn());
        large.map(move |graph| Learner::Growing(memory, graph))
    });
    built.chain(growing)
}

impl Learning {
    pub(super) fn new(base: Arc<Base>, files: Arc<Files>) -> Self {
        let (recorded, is_running, pauses, alike_rerun, sparse_pause) = Default::default();
        Self { base, files, recorded, is_running, pauses, alike_rerun, sparse_pause }
    }

    /// Queues a rerun of some recorded queries, to improve later searches. It has a lower priority
    /// than searches. Call this periodically.
    pub fn request_recall(self: &Arc<Self>) {
        let view = self.base.view();
        let is_due = |scope: &Scope| {
            let pause = *self.pauses[*scope as usize].lock();
            let is_over = pause.is_none_or(|end| self.base.clock.now() >= end);
            is_over && self.next_lesson(&view, *scope).is_some()
        };
        let due: Vec<_> = [Scope::AllRows, Scope::Filtered].into_iter().filter(is_due).collect();
        let (are_alike_due, are_sparse_due) =
            (self.are_alike_due(&view), self.are_sparse_due(&view));
        let is_any_due = !due.is_empty() || are_alike_due || are_sparse_due;
        if !is_any_due || self.is_running.swap(true, Ordering::AcqRel) {
            return;
        }
        let submitted = self.base.background.upgrade().is_some_and(|background| {
            let learning = Arc::clone(self);
            let job = move || {
                let learn = || {
                    due.iter().for_each(|of| learning.learn_for(LEARN_FOR, *of));
                    if are_alike_due {
                        learning.learn_alike(LEARN_FOR);
                    }
                    if are_sparse_due {
                        learning.learn_sparse(LEARN_FOR);
                    }
                };
                // A panic would leave the job "running" for ever. The worker reports the panic.
                let outcome = catch_unwind(AssertUnwindSafe(learn));
                learning.is_running.store(false, Ordering::Release);
                outcome.unwrap_or_else(|panic| resume_unwind(panic));
            };
            background.growers().submit(job).is_ok()
        });
        if !submitted {
            self.is_running.store(false, Ordering::Release);
        }
    }

    /// Whether recorded queries wait to be rerun.
    pub(super) fn has_pending_work(&self) -> bool {
        let view = self.base.view();
        [Scope::AllRows, Scope::Filtered].iter().any(|of| self.next_lesson(&view, *of).is_some())
            || alike::next(&view).is_some()
            || sparse::next(&view, &self.base.recipes.load()).is_some()
    }

    /// The next filtered or unfiltered queries for the index that is farthest behind, if any.
    fn next_lesson<'a>(&self, view: &'a View, scope: Scope) -> Option<Lesson<'a>> {
        let queries = self.recorded.queries(scope);
        let learners = view.segments.iter().flat_map(learners);
        let lessons = learners.filter_map(|learner| {
            let from = learner.next_query(scope)?.load(Ordering::Relaxed);
            Some((queries.next((learner.column(), learner.tenant()), from)?, learner))
        });
        let (number, learner) = lessons.min_by_key(|(number, _)| *number)?;
        let queries = queries.alike(learner.column(), number, TOGETHER);
        Some(Lesson { queries, number, learner })
    }

    /// Reruns queries for `time`, at least one, and sets when to continue.
    fn learn_for(&self, time: Duration, scope: Scope) {
        let (began, view, mut scratch) =
            (self.base.clock.now(), self.base.view(), Scratch::default());
        let spent = || self.base.clock.now().saturating_duration_since(began);
        let mut share = SHARE_LATER;
        while let Some(lesson) = self.next_lesson(&view, scope) {
            // Advance first, so that failing queries are not retried for ever.
            if let Some(next) = lesson.learner.next_query(scope) {
                next.store(lesson.number + lesson.queries.len() as u64, Ordering::Relaxed);
            }
            match self.learn(&lesson, &mut scratch) {
                Ok(needed) => share = needed,
                Err(error) => {
                    if self.base.cancel.check().is_ok() {
                        tracing::warn!(group = %self.base.group, "queries were not asked again: {error}");
                    }
                    break;
                }
            }
            if spent() >= time {
                break;
            }
        }
        let pause = self.base.clock.now().checked_add(spent() * (share - 1));
        *self.pauses[scope as usize].lock() = pause;
    }

    /// Reruns queries. Returns the interval until the next rerun, as a multiple of this one's
    /// duration. It is shorter while the learner has had few queries.
    fn learn(&self, lesson: &Lesson<'_>, scratch: &mut Scratch) -> Result<u32> {
        let Lesson { queries, learner, .. } = lesson;
        match *learner {
            Learner::Growing(memory, graph) => {
                let is_new = graph.asked_curve().is_none();
                for query in queries {
                    graph.ask(memory, &query.vector, scratch, &self.base.cancel)?;
                }
                Ok(if is_new { SHARES[0].1 } else { SHARE_LATER })
            }
            Learner::Built(sealed, built) => {
                let Some(part) = sealed.file.rows.vectors(built.column) else {
                    return Ok(SHARE_LATER);
                };
                let filter = queries.first().and_then(|query| query.filter.as_ref());
                let Some(filter) = filter else {
                    let rerun = || self.learn_of(queries, built, &part.vectors, scratch);
                    return self.unless_resting(&built.steadiness, queries.len(), rerun);
                };
                let (passing, found) = filter.passing_of_sealed(sealed, &self.base.cancel)?;
                self.learn_among(queries, built, &part.vectors, passing, found, scratch)
            }
        }
    }

    /// Reruns `count` queries, unless their curve rests. Returns the same as [`learn`](Self::learn).
    fn unless_resting(
        &self,
        steadiness: &Steadiness,
        count: usize,
        rerun: impl FnOnce() -> Result<u32>,
    ) -> Result<u32> {
        let began = self.base.clock.now();
        if steadiness.is_resting(began) {
            return Ok(SHARE_LATER);
        }
        let share = rerun()?;
        steadiness.note_rerun(began, self.base.clock.now());
        metrics::counter!("vicinal_recall_samples_total").increment(count as u64);
        Ok(share)
    }

    /// Reruns queries among the rows that pass their filter.
    fn learn_among(
        &self,
        queries: &[Arc<RecordedQuery>],
        built: &Arc<BuiltIndex>,
        vectors: &Vectors,
        passing: Arc<Bitmap>,
        found: Option<Arc<FilterHistory>>,
        scratch: &mut Scratch,
    ) -> Result<u32> {
        let index = built.index();
        if let Some(partial) = found.as_ref().and_then(|found| built.partial.get(found)) {
            return self.unless_resting(&partial.recalls.steadiness, queries.len(), || {
                let all: Vec<u8> = queries.iter().flat_map(|of| &of.vector).copied().collect();
                let asked =
                    partial.learn(&all, scratch, &self.base.cancel).map_err(search_error)?;
                Ok(share(SHARES_FILTERED, asked.into()))
            });
        }
        // The efforts that are tried only make sense for graphs.
        let is_graph = EffortUnit::of(&index.params()) == EffortUnit::Candidates;
        let Some(found) = found.filter(|_| is_graph) else { return Ok(SHARE_LATER) };
        if passing.count() < Recalls::ROWS_MIN as usize {
            return Ok(SHARE_LATER);
        }
        let (recalls, known) = (found.recalls(built.column, index.params()), found.known(built));
        let (allowed_count, known) = (Some(passing.count()), known.as_deref());
        self.unless_resting(&recalls.steadiness, queries.len(), || {
            let truths = self.truths(queries, vectors, Recalls::K, Some(&passing))?;
            for (query, truth) in queries.iter().zip(&truths) {
                let asked = recalls.ask(truth, |effort| {
                    let search = Search::new(Recalls::K as usize, effort);
                    let search = Search { allowed: Some(&passing), allowed_count, known, ..search };
                    let found =
                        index.search(vectors, &query.vector, &search, scratch, &self.base.cancel);
                    found.map(|found| found.neighbors)
                });
                asked.map_err(search_error)?;
            }
            Ok(share(SHARES_FILTERED, recalls.queries().into()))
        })
    }

    /// Reruns queries among all rows.
    fn learn_of(
        &self,
        queries: &[Arc<RecordedQuery>],
        built: &BuiltIndex,
        vectors: &Vectors,
        scratch: &mut Scratch,
    ) -> Result<u32> {
        let Some(measured) = built.measured() else { return Ok(SHARE_LATER) };
        let mut is_due = false;
        let truths = self.truths(queries, vectors, measured.k, None)?;
        for (query, truth) in queries.iter().zip(&truths) {
            let asked = (&query.vector[..], &truth[..]);
            let recalls =
                recall_of(&built.index(), vectors, asked, measured, scratch, &self.base.cancel);
            let (learned, stored) = built.learn(recalls.map_err(search_error)?);
            let due = stored + stored.clamp(STORED_MIN, STORED_MORE_MAX);
            is_due = learned.queries >= due || learned.queries < stored;
        }
        if is_due {
            self.store_learned()?;
        }
        Ok(share(SHARES, built.learned().queries))
    }

    /// How much more users' queries miss than was measured, for each index with enough data.
    pub fn drifts(&self) -> Vec<RecallDrift> {
        let (view, settings) = (self.base.view(), self.base.settings());
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed),
            SegmentView::Memory(_) => None,
        });
        let drift = |sealed: &SealedView, built: &BuiltIndex| {
            let mut columns = settings.schema.vectors();
            let (column, _) = columns.find(|(column, _)| column.search_id() == built.column)?;
            let target = f32::from(self.base.index_spec(built.column).min_recall);
            let drift = built.learned().drift(built.measured()?, target)?;
            Some(RecallDrift {
                shard: self.base.group,
                segment: sealed.file.id,
                column: column.name.clone(),
                drift,
            })
        };
        sealed
            .flat_map(|sealed| sealed.indexes.iter().filter_map(move |built| drift(sealed, built)))
            .collect()
    }

    /// The true neighbours of each query.
    fn truths(
        &self,
        queries: &[Arc<RecordedQuery>],
        vectors: &Vectors,
        k: u32,
        allowed: Option<&Bitmap>,
    ) -> Result<Vec<Vec<Neighbor>>> {
        let queries: Vec<u8> = queries.iter().flat_map(|query| &query.vector).copied().collect();
        Ok(truths(vectors, &queries, k as usize, allowed, &self.base.cancel)?)
    }

    /// Saves the learned results of all indexes in the manifest.
    fn store_learned(&self) -> Result<()> {
        self.files.check_manifest()?;
        let view = self.base.view();
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed),
            SegmentView::Memory(_) => None,
        });
        let mut stored = Vec::new();
        self.files.commit(|body| {
            for sealed in sealed {
                // Skip a segment that was merged away meanwhile.
                let Some(entry) = body.segment(sealed.file.id) else { continue };
                for built in &sealed.indexes {
                    let (learned, kinds) = (built.learned(), built.alike.learned());
                    let of_column = entry.indexes.iter_mut().filter(|of| of.column == built.column);
                    of_column.for_each(|index| index.learn(&learned, &kinds));
                    stored.push((built, learned.queries));
                }
            }
        })?;
        stored.into_iter().for_each(|(built, queries)| built.learned_is_stored(queries));
        Ok(())
    }
}

/// The interval between reruns after `asked` queries, as a multiple of a rerun's duration.
fn share(shares: [(f64, u32); 2], asked: f64) -> u32 {
    let share = shares.into_iter().find(|(queries, _)| asked < *queries);
    share.map_or(SHARE_LATER, |(_, share)| share)
}

fn search_error(error: SearchError) -> Error {
    match error {
        SearchError::Stopped(stopped) => Error::from(stopped),
        SearchError::Engine(error) => Error::internal(error.to_string()),
    }
}

/// How much lower an index's recall is for users' queries than for the rows it was measured with.
#[derive(Clone, Debug, PartialEq)]
pub struct RecallDrift {
    /// The shard of the segment.
    pub shard: ShardId,
    /// The segment.
    pub segment: SegmentId,
    /// The vector column.
    pub column: String,
    /// The extra share of neighbours that users' queries miss, 0 to 1, at the effort that the rows
    /// needed. Below 0, they miss fewer.
    pub drift: f64,
}
