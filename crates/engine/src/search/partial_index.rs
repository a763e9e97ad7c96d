//! Searches of indexes that have the rows alone that pass a usual filter.

use super::{Asked, Part, Prepared, go_on_without};
use vicinal_index::{Found, Search as IndexSearch};
use vicinal_planner::{Candidates, Indexed, SearchPlan, Way, partial_index_after};
use vicinal_segment::{
    BuiltIndex, PartialIndex, Passing, Recalls, SealedView, SegmentView, Worker,
};
use vicinal_types::{Density, Effort, IndexParams, Result, Stopped};

/// Any graph promises so much, with some effort.
const RECALL_EASY: f32 = 0.98;

impl Asked {
    /// The rows of a segment that may be found, and what leads to them.
    pub(super) fn passing(&self, segment: &SegmentView) -> Result<Passing> {
        let Some(filter) = &self.filter else { return Ok(Passing::live(segment)) };
        let mut passing = filter.passing(segment, &self.cancel)?;
        if let (SegmentView::Sealed(sealed), Some(found)) = (segment, &passing.found) {
            let partial = sealed.index(self.column).and_then(|built| built.partial.get(found));
            let partial = partial.filter(|partial| partial.suits(sealed));
            let rows = (segment.live_count(), passing.count);
            passing.partial = partial.filter(|partial| self.is_promised(partial, rows));
        }
        Ok(passing)
    }

    /// Whether an index of few rows leads to nearly all neighbours, if these are asked for: of
    /// the segment's own more may be known.
    fn is_promised(&self, partial: &PartialIndex, (rows, passing): (u64, u64)) -> bool {
        if !matches!(self.search.effort, Effort::MinRecall(recall) if recall > RECALL_EASY) {
            return true;
        }
        let asked = partial.asked_curve();
        let ways = self.partial_ways(rows, passing, partial.indexed(&asked));
        ways.all().iter().any(|way| way.way == Way::PartialIndex && way.predicted.is_some())
    }

    /// The ways to rows that have an index of their own.
    pub(super) fn partial_ways(&self, rows: u64, passing: u64, indexed: Indexed<'_>) -> Candidates {
        let k = self.first_k(indexed.unit());
        let counts = (rows, Density::strewn(passing, rows));
        self.ways(counts, Some(indexed), (k, false), self.cost).by_partial_index()
    }

    /// Has an index built of the rows alone that pass the filter, where searches among them
    /// have taken as long as that takes and would be much quicker.
    pub(super) fn weigh_partial_indexes(&self, parts: &[Part]) {
        let Some(filter) = &self.filter else { return };
        for (segment, part) in self.view.segments.iter().zip(parts) {
            let (SegmentView::Sealed(sealed), Some(found)) = (segment, &part.passing.found) else {
                continue;
            };
            let is_wanted = part.passing.partial.is_none()
                && part.passing.count >= Recalls::ROWS_MIN.into()
                && matches!(part.plan, SearchPlan::Index { .. });
            let nanos = part.nanos.saturating_mul(self.query_count() as u64);
            if is_wanted
                && let Some(spent) = found.spend(nanos)
                && self.pays(sealed, part, spent)
                && let Ok(shard) = self.live.shard()
            {
                shard.request_partial_index(sealed, self.column, (filter, found));
            }
        }
    }

    /// Whether searches that have taken so long pay an index of the rows alone that pass.
    fn pays(&self, sealed: &SealedView, part: &Part, spent: u64) -> bool {
        let taught = self.taught_of(sealed, &part.passing);
        // Others cannot hand on what they know of these rows.
        let is_graph = |built: &&BuiltIndex| {
            !built.is_interim && matches!(built.index().params(), IndexParams::Graph(_))
        };
        let indexed = sealed.index(self.column).filter(is_graph);
        let Some(indexed) = indexed.and_then(|_| self.file_indexed(sealed, &taught)) else {
            return false;
        };
        let (asked, index) = ((self.search.effort, self.k), (&indexed, part.passing.count));
        let after = partial_index_after(asked, part.nanos, index, (self.kind, self.cost));
        after.is_some_and(|after| spent >= after)
    }
}

impl Prepared {
    /// [`search_index`](Self::search_index) of rows that have an index of their own.
    pub(super) fn search_partial_index(
        &self,
        query: &[u8],
        sealed: &SealedView,
        (partial, passing): (&PartialIndex, &Passing),
        plan: (SearchPlan, usize),
        &mut Worker { ref mut scratch, competes, .. }: &mut Worker,
    ) -> Result<Option<Found>, Stopped> {
        let (asked, mask) =
            (partial.asked_curve(), partial.mask(passing.rows.as_deref(), passing.count));
        let indexed = partial.indexed(&asked);
        let replan = |wanted| self.choose(&indexed, passing.count, wanted, self.cost);
        self.widen(indexed.unit(), plan, replan, |wanted, effort| {
            let (allowed, within) = (mask.as_ref(), self.keys.most);
            let allowed_count = mask.as_ref().and(usize::try_from(passing.count).ok());
            let search = IndexSearch::new(wanted, effort);
            let partial_ok = self.takes_partial();
            let search =
                IndexSearch { allowed, allowed_count, within, competes, partial_ok, ..search };
            match partial.search(query, &search, scratch, &self.cancel) {
                Ok(found) => Ok(Some(found)),
                Err(error) => go_on_without(error, sealed, partial.index()).map(|()| None),
            }
        })
    }
}
