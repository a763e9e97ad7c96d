//! Index lists that devices hold in addition to the rows.

use super::{Devices, TRIED_QUERIES};
use std::sync::Arc;
use vicinal_index::{AcceleratorError, Batch, Candidates, Index, Vectors};
use vicinal_planner::Line;
use vicinal_segment::BuiltIndex;

/// The small and the large number of lists that are probed to measure their cost.
const TRIED_LISTS: (usize, usize) = (4, 32);

/// The lists that a search of an index probes.
#[derive(Clone, Debug)]
pub struct Probes {
    /// The index that has the lists.
    pub index: Arc<BuiltIndex>,
    /// Lists probed per query.
    pub lists: usize,
}

/// The cost model of a batch that probes lists.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct ListPace {
    base_nanos: f64,
    query_nanos: f64,
    /// Time per list and query.
    list_nanos: f64,
}

impl Probes {
    pub(super) fn are_same(&self, other: &Self) -> bool {
        self.lists == other.lists && Arc::ptr_eq(&self.index, &other.index)
    }
}

impl ListPace {
    /// Fits the model to three timings: one query in few lists, and `queries` queries in few and in
    /// many lists.
    fn new([one, few, many]: [f64; 3], queries: f64) -> Self {
        let (few_lists, many_lists) = (TRIED_LISTS.0 as f64, TRIED_LISTS.1 as f64);
        let list_nanos = (many - few).max(0.0) / queries / (many_lists - few_lists);
        let each = (few - one).max(0.0) / (queries - 1.0).max(1.0);
        let query_nanos = (each - few_lists * list_nanos).max(0.0);
        Self { base_nanos: (one - each).max(0.0), query_nanos, list_nanos }
    }

    /// The time of a batch as a function of its query count, with `lists` lists per query.
    pub(super) fn line(&self, lists: usize) -> Line {
        let unit_nanos = self.query_nanos + lists as f64 * self.list_nanos;
        Line { base_nanos: self.base_nanos, unit_nanos }
    }
}

impl Devices {
    /// Copies the lists of an index to the device that has its rows, and searches them there.
    pub(super) fn hold_lists(
        &self,
        rows: &Vectors,
        index: &BuiltIndex,
    ) -> Result<ListPace, AcceleratorError> {
        let index = index.index();
        let Index::Ivf(ivf) = &*index else { return Err(AcceleratorError::NotResident) };
        self.accelerator.load_lists(rows, ivf)?;
        let row_bytes = rows.vector_type().row_bytes();
        let many = TRIED_QUERIES.min(rows.len() as usize);
        let timed = |queries: usize, lists: usize| {
            let queries = &rows.bytes()[..queries * row_bytes];
            let batch = Batch { queries, k: 10, allowed: None };
            self.timed(|| self.accelerator.search_lists(rows, ivf, &batch, lists).map(drop))
        };
        let (few, more) = TRIED_LISTS;
        let pace =
            ListPace::new([timed(1, few)?, timed(many, few)?, timed(many, more)?], many as f64);
        tracing::debug!(rows = rows.len(), ?pace, "lists are on a device");
        Ok(pace)
    }

    /// The rows near each query in the probed lists. Other lists are not examined, so the rows
    /// found are the answer if there are enough.
    pub(super) fn search_lists(
        &self,
        rows: &Vectors,
        batch: &Batch<'_>,
        probes: &Probes,
    ) -> Result<Vec<Candidates>, AcceleratorError> {
        let index = probes.index.index();
        let Index::Ivf(ivf) = &*index else { return Err(AcceleratorError::NotResident) };
        let found = self.accelerator.search_lists(rows, ivf, batch, probes.lists)?;
        let candidates = |rows| Candidates { rows, beyond: Some(f32::INFINITY) };
        Ok(found.into_iter().map(candidates).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_measured_is_predicted() {
        let took = |queries: f64, lists: f64| 1_000.0 + queries * (50.0 + 3.0 * lists);
        let pace = ListPace::new([took(1.0, 4.0), took(64.0, 4.0), took(64.0, 32.0)], 64.0);
        for (queries, lists) in [(1, 4), (64, 32), (500, 100)] {
            let (found, real) = (
                pace.line(lists).nanos(f64::from(queries)),
                took(f64::from(queries), lists as f64),
            );
            assert!((found - real).abs() < 1e-6 * real, "{queries} in {lists}: {found} for {real}");
        }
    }
}
