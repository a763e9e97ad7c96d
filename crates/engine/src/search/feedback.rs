//! Telling the shard about a search, so that it learns recalls and builds partial indexes.

use super::Request;
use vicinal_planner::SearchPlan;
use vicinal_segment::{Recalls, SegmentPlan, SegmentView, Worth};
use vicinal_types::Effort;

impl Request {
    /// Counts the search, and keeps a query now and then, to be asked again when there is
    /// time: of those for a recall among all rows.
    pub(super) fn keep_sample(&self) {
        if let Ok(shard) = self.live.shard() {
            let queries = self.query_count() as u64;
            shard.count_queries(queries, self.k, self.search.effort, self.search.filter.is_some());
        }
        if self.filter.is_none()
            && self.teaches_recall()
            && let Ok(shard) = self.live.shard()
        {
            let asked = (self.column, self.k, None);
            shard.record(asked, Worth::Sample, &self.queries, self.vector.row_bytes());
        }
    }

    /// Whether it is one of those that are asked again when there is time: for a recall, among
    /// all rows but for a filter.
    fn teaches_recall(&self) -> bool {
        self.is_top_k() && matches!(self.search.effort, Effort::MinRecall(_))
    }

    /// Keeps a query now and then of those by a filter that is often searched by.
    pub(super) fn keep_filtered_sample(&self, parts: &[SegmentPlan]) {
        let large = parts.iter().filter(|part| part.passing.count >= Recalls::ROWS_MIN.into());
        let found = large.filter_map(|part| part.passing.found.as_ref());
        if let Some(filter) = &self.filter
            && self.teaches_recall()
            && let Some(worth @ (Worth::Sample | Worth::Everything)) =
                found.map(|found| found.count()).max()
            && let Ok(shard) = self.live.shard()
        {
            let asked = (self.column, self.k, Some(filter));
            shard.record(asked, worth, &self.queries, self.vector.row_bytes());
        }
    }

    /// Has an index built of the rows alone that pass the filter, where searches among them
    /// have taken as long as that takes and would be much quicker.
    pub(super) fn weigh_partial_indexes(&self, parts: &[SegmentPlan]) {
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
                && self.pays_partial_index(sealed, part, spent)
                && let Ok(shard) = self.live.shard()
            {
                shard.request_partial_index(sealed, self.column, (filter, found));
            }
        }
    }
}
