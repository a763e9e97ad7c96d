//! Asking an index for the nearest rows within a range of keys.
//!
//! An index returns the nearest n rows, and the number of rows within a radius is unknown. So it is
//! asked for a few rows, then for four times as many while all of them are near enough. The last
//! round costs more than all earlier ones together. Rows inside the inner radius come first and
//! are dropped.

use super::{Question, Target, go_on_without};
use crate::scratches::Buffers;
use crate::sealed::{PartialIndex, SealedView};
use vicinal_index::{Found, KeyRange, Search as IndexSearch, Work};
use vicinal_planner::{EffortUnit, SearchPlan};
use vicinal_types::{Result, Stopped};

/// Rows that an index is asked for at first.
const FIRST: usize = 32;

/// Factor by which the request grows when too few of the results are wanted.
const GROWTH: usize = 4;

impl Question {
    /// How many rows an index is asked for at first.
    pub(super) fn first_k(&self, unit: EffortUnit) -> usize {
        if let Some(passed_over) = self.passed_over {
            return self.k.saturating_add(passed_over);
        }
        match unit {
            EffortUnit::Candidates | EffortUnit::Lists(_) if self.keys != KeyRange::ALL => {
                self.k.min(FIRST)
            }
            EffortUnit::Candidates | EffortUnit::Lists(_) | EffortUnit::Nothing => self.k,
        }
    }

    /// The `k` nearest rows in the wanted key range, found by a sealed segment's index. `None` if a
    /// scan is cheaper or the index failed.
    pub(super) fn search_index(
        &self,
        query: &[u8],
        sealed: &SealedView,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<Option<Found>, Stopped> {
        let passing = &target.part.passing;
        if let Some(partial) = &passing.partial {
            return self.search_partial_index(query, sealed, partial, target, buffers);
        }
        let &mut Buffers { ref mut scratch, competes, .. } = buffers;
        let taught = self.taught_of(sealed, passing);
        let (Some(part), Some(built), Some(indexed)) = (
            sealed.file.rows.vectors(self.column),
            sealed.shared_index(self.column),
            self.file_indexed(sealed, &taught),
        ) else {
            return Ok(None);
        };
        let (index, allowed) = (built.index(), passing.rows.as_deref());
        let known = passing.found.as_ref().and_then(|found| found.known(built));
        let allowed_count = usize::try_from(passing.count).ok();
        let row = self.cost_in(sealed);
        let replan = |wanted| self.choose(&indexed, passing.count, wanted, row);
        self.widen(indexed.unit(), target, replan, |wanted, effort| {
            let within = self.keys.most;
            let search = IndexSearch {
                allowed,
                allowed_count,
                known: known.as_deref(),
                within,
                competes,
                partial_ok: self.takes_partial,
                ..IndexSearch::new(wanted, effort)
            };
            match index.search(&part.vectors, query, &search, scratch, &self.cancel) {
                Ok(found) => Ok(Some(found)),
                Err(error) => go_on_without(error, sealed, &index).map(|()| None),
            }
        })
    }

    /// [`search_index`](Self::search_index) for rows that have a partial index.
    pub(super) fn search_partial_index(
        &self,
        query: &[u8],
        sealed: &SealedView,
        partial: &PartialIndex,
        target: Target<'_>,
        &mut Buffers { ref mut scratch, competes, .. }: &mut Buffers,
    ) -> Result<Option<Found>, Stopped> {
        let passing = &target.part.passing;
        let (asked, mask) =
            (partial.asked_curve(), partial.mask(passing.rows.as_deref(), passing.count));
        let indexed = partial.indexed(&asked);
        let replan = |wanted| self.choose(&indexed, passing.count, wanted, self.cost);
        self.widen(indexed.unit(), target, replan, |wanted, effort| {
            let (allowed, within) = (mask.as_ref(), self.keys.most);
            let allowed_count = mask.as_ref().and(usize::try_from(passing.count).ok());
            let search = IndexSearch::new(wanted, effort);
            let partial_ok = self.takes_partial;
            let search =
                IndexSearch { allowed, allowed_count, within, competes, partial_ok, ..search };
            match partial.search(query, &search, scratch, &self.cancel) {
                Ok(found) => Ok(Some(found)),
                Err(error) => go_on_without(error, sealed, partial.index()).map(|()| None),
            }
        })
    }

    /// The `k` nearest rows in the wanted key range, found by calling `find` with a row count and
    /// an effort. `None` if it gives no result, or if a plan does not use the index.
    pub(super) fn widen(
        &self,
        unit: EffortUnit,
        target: Target<'_>,
        replan: impl Fn(usize) -> SearchPlan,
        mut find: impl FnMut(usize, usize) -> Result<Option<Found>, Stopped>,
    ) -> Result<Option<Found>, Stopped> {
        let (mut plan, k) = (target.part.plan, target.k);
        let mut wanted = self.first_k(unit);
        if self.passed_over.is_none() {
            wanted = wanted.min(k);
        }
        let mut work = Work::default();
        loop {
            let SearchPlan::Index { effort, .. } = plan else { return Ok(None) };
            let Some(mut found) = find(wanted, effort)? else { return Ok(None) };
            let came = found.neighbors.len();
            let nearer = found.neighbors.partition_point(|found| found.key < self.keys.least);
            let near = found.neighbors.partition_point(|found| found.key <= self.keys.most);
            work += found.work;
            if work.is_cut || came < wanted || near < came || near - nearer >= k {
                found.neighbors.truncate(near.min(nearer + k));
                found.neighbors.drain(..nearer);
                found.work = work;
                return Ok(Some(found));
            }
            wanted = wanted.saturating_mul(GROWTH);
            plan = replan(wanted);
        }
    }
}
