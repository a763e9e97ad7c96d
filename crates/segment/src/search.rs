//! Searching segments. [`Question::search`] takes one that is near, and [`FarSearch`] all far ones.
//!
//! `ways` describes a segment to the planner. The plan then leads to an index (`indexes`) or to a
//! scan (`scans`). A search for a recall finds its own effort (`climbs`).
//! Several queries can share one pass over the rows (`batches`). An updated row may be found by its earlier
//! version (`proxies`).

mod batches;
mod climbs;
mod far;
mod indexes;
mod memory;
mod proxies;
mod scans;
mod shortfall;
mod ways;
mod zeros;

pub use far::FarSearch;
pub use proxies::LiveRows;
pub use shortfall::Shortfall;

use crate::auditor::Cohort;
use crate::filters::{CompiledFilter, Passing};
use crate::scratches::{Buffers, Candidate, Portion};
use crate::sealed::SealedView;
use crate::view::{SegmentView, View};
use std::borrow::{Borrow, BorrowMut};
use std::sync::Arc;
use vicinal_index::{Attempt, Index, KeyRange, Neighbor, SearchError};
use vicinal_planner::{Climb, Prediction, Recall, RowCost, SearchPlan};
use vicinal_types::{Bitmap, Cancel, ColumnId, Effort, Result, Stopped, VectorType};

/// The part of a search that is the same for all segments and all query vectors.
#[derive(Debug)]
pub struct Question {
    /// The vector column.
    pub column: ColumnId,
    /// The type of its vectors.
    pub vector: VectorType,
    /// Rows wanted for each query, including those that an offset skips.
    pub k: usize,
    /// The keys that the rows may have.
    pub keys: KeyRange,
    /// How hard to try.
    pub effort: Effort,
    /// The cost of comparing a query with one row.
    pub cost: RowCost,
    /// The rows that may be found. None means all.
    pub filter: Option<Arc<CompiledFilter>>,
    /// For a page: about how many rows of each segment were on earlier pages.
    pub passed_over: Option<usize>,
    /// Whether the rows found before the deadline are better than an error.
    pub takes_partial: bool,
    /// That of the caller, for audits.
    pub cohort: Cohort,
    /// Stops the search.
    pub cancel: Cancel,
    /// Records where the search fell short of its plan.
    pub shortfall: Shortfall,
}

/// How a search goes through one segment.
#[derive(Clone, Debug)]
pub struct SegmentPlan {
    /// A scan, or an index with an effort.
    pub plan: SearchPlan,
    /// Predicted thread time for one query, disk waits included.
    pub nanos: u64,
    /// The part of that time spent computing.
    pub computing_nanos: u64,
    /// The expected recall.
    pub recall: Recall,
    /// For a recall, how each query finds its own effort.
    pub climb: Option<Climb>,
    /// The rows that are compared. [`View::present`] gives the live row that each stands for.
    pub passing: Passing,
}

impl SegmentPlan {
    /// The plan that the planner chose for these rows.
    pub fn new(prediction: &Prediction, passing: Passing) -> Self {
        let Prediction { plan, cost, recall, climb } = *prediction;
        let (nanos, computing_nanos) = (cost.latency_nanos, cost.nanos);
        Self { plan, nanos, computing_nanos, recall, climb, passing }
    }

    /// The number of rows to request from the segment when `k` are wanted.
    pub fn k_of(&self, k: usize) -> usize {
        k.min(usize::try_from(self.passing.count).unwrap_or(usize::MAX))
    }
}

impl Borrow<Passing> for SegmentPlan {
    fn borrow(&self) -> &Passing {
        &self.passing
    }
}

impl BorrowMut<Passing> for SegmentPlan {
    fn borrow_mut(&mut self) -> &mut Passing {
        &mut self.passing
    }
}

/// The rows that one call of [`Question::search`] looks at.
#[derive(Clone, Copy)]
pub struct Target<'a> {
    /// The view of the search.
    pub view: &'a View,
    /// The segment.
    pub segment: &'a SegmentView,
    /// Its position in the view, and the rows to scan if not all.
    pub portion: &'a Portion,
    /// The way through it.
    pub part: &'a SegmentPlan,
    /// Rows wanted for each query.
    pub k: usize,
}

impl Target<'_> {
    fn allowed(&self) -> Option<&Bitmap> {
        self.part.passing.rows.as_deref()
    }

    fn add(&self, neighbors: &[Neighbor], found: &mut Vec<Candidate>) {
        let segment = self.portion.segment;
        let compared =
            neighbors.iter().map(|&Neighbor { key, row }| Candidate { key, segment, row });
        if self.segment.proxy_count() == 0 {
            found.extend(compared);
        } else {
            found.extend(compared.map(|compared| self.view.present(compared)));
        }
    }
}

impl Question {
    /// The same question for another search, with no shortfall yet.
    pub fn again(&self) -> Self {
        let (filter, cancel) = (self.filter.clone(), self.cancel.clone());
        Self { filter, cancel, shortfall: Shortfall::default(), ..*self }
    }

    /// Adds the nearest rows of a segment to `found`, which has one list for each of the
    /// contiguous `queries`. Returns the number of distances computed.
    ///
    /// # Errors
    /// [`Stopped`] if the search is cancelled, or is late and takes no partial answer.
    pub fn search(
        &self,
        target: Target<'_>,
        queries: &[u8],
        found: &mut [Vec<Candidate>],
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let target = Target { k: target.part.k_of(target.k), ..target };
        let forgo = |stopped, count| self.forgo(stopped, target.portion.segment, count).map(|()| 0);
        if target.k == 0 {
            return Ok(0);
        }
        if let Err(stopped) = self.cancel.check() {
            return forgo(stopped, found.len());
        }
        if found.len() > 1 && self.shares_rows(target) {
            let batch = match self.search_batch(target, queries, &mut buffers.scratch) {
                Ok(batch) => batch,
                Err(stopped) => return forgo(stopped, found.len()),
            };
            batch
                .iter()
                .zip(found)
                .for_each(|(nearest, found)| target.add(&nearest.neighbors, found));
            return Ok(batch.iter().map(|nearest| nearest.work.distances).sum());
        }
        let mut distances = 0;
        for (query, found) in queries.chunks_exact(self.vector.row_bytes()).zip(found) {
            buffers.found.clear();
            let outcome = self.search_one(target, query, buffers);
            if buffers.competes && matches!(self.effort, Effort::MinRecall(_)) {
                buffers.scratch.add_answer(&buffers.found, self.k);
            }
            // Rows found before the deadline count for a partial answer.
            target.add(&buffers.found, found);
            distances += outcome.or_else(|stopped| forgo(stopped, 1))?;
        }
        Ok(distances)
    }

    /// Leaves the nearest rows of one query in `buffers.found`.
    fn search_one(
        &self,
        target: Target<'_>,
        query: &[u8],
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let sealed = match target.segment {
            SegmentView::Memory(memory) => {
                return self.search_memory(
                    query,
                    memory,
                    target.part.passing.rows.as_ref(),
                    target,
                    buffers,
                );
            }
            SegmentView::Sealed(sealed) => sealed,
        };
        if let Some(retained) = self.retained(sealed) {
            return self.search_retained(query, retained, target, buffers);
        }
        let Attempt { neighbors, work } = self.search_index(query, sealed, target, buffers)?;
        buffers.work += work;
        let Some(nearest) = neighbors else {
            let scanned = self.scan_sealed(query, sealed, target.allowed(), target, buffers)?;
            return Ok(work.distances + scanned);
        };
        let beside = target.part.passing.beside_partial.as_deref().filter(|_| !work.is_cut);
        let scan = |rows| self.scan_sealed(query, sealed, Some(rows), target, buffers);
        let scanned = beside.map_or(Ok(0), scan);
        buffers.found.extend_from_slice(&nearest);
        buffers.scratch.give_back(nearest);
        if work.is_cut { Err(Stopped::Deadline) } else { Ok(work.distances + scanned?) }
    }
}
/// Logs and counts the failure of an index engine. The segment is then scanned instead.
fn go_on_without(error: SearchError, sealed: &SealedView, index: &Index) -> Result<(), Stopped> {
    match error {
        SearchError::Stopped(stopped) => Err(stopped),
        SearchError::Engine(error) => {
            let (shard, segment, params) = (sealed.file.shard, sealed.file.id, index.params());
            tracing::error!(%shard, %segment, %params, %error, "scanning instead of the index");
            metrics::counter!("vicinal_search_engine_failures_total").increment(1);
            Ok(())
        }
    }
}
