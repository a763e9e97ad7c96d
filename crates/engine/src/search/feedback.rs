//! Telling the shards about a search, so that they keep queries for trials and build partial indexes.

use super::Request;
use crate::resources::sights::only_key;
use std::sync::Arc;
use vicinal_planner::SearchPlan;
use vicinal_segment::{Auditor, PartialIndex, SegmentPlan, SegmentView, Worth};
use vicinal_shard::Shard;
use vicinal_types::Effort;

impl Request {
    /// Counts the search and occasionally keeps a query, for trials of indexes. Only
    /// unfiltered searches with a recall target are sampled.
    pub(super) fn keep_sample(&self) {
        let queries = self.query_count() as u64;
        let is_filtered = if self.tenants.is_some() {
            self.filter.is_some()
        } else {
            self.search.filter.is_some()
        };
        let is_sample = self.filter.is_none() && self.teaches_recall();
        for shard in self.searched_shards() {
            shard.indexes().count_queries(queries, self.k, self.search.effort, is_filtered);
            if let Some(tenant) = self.taught_tenant().filter(|_| is_sample) {
                let asked = (self.column, self.k, None, tenant);
                shard.learning().record(
                    asked,
                    Worth::Sample,
                    &self.queries,
                    self.vector.row_bytes(),
                );
            }
        }
    }

    /// The shards that it reads.
    fn searched_shards(&self) -> impl Iterator<Item = &Arc<Shard>> {
        let is_seen = |shard: &Shard| self.view.segments.iter().any(|of| of.shard() == shard.group);
        self.live.shards.open().filter(move |shard| self.tenants.is_none() || is_seen(shard))
    }

    /// Whose indexes can learn from it: those of all, or those of the tenant with this hash. None for
    /// several tenants, and for one without an index.
    fn taught_tenant(&self) -> Option<Option<u64>> {
        let Some(tenants) = &self.tenants else { return Some(None) };
        let is_indexed = |of: &SegmentView| matches!(of, SegmentView::Sealed(of) if of.index(self.column).is_some());
        let key = only_key(Some(tenants)).filter(|_| self.view.segments.iter().any(is_indexed))?;
        Some(Some(key.hash()))
    }

    /// Whether the search is suitable for rerunning: it has a recall target and no grouping, paging
    /// or score bounds. It may have a filter.
    fn teaches_recall(&self) -> bool {
        self.is_top_k() && matches!(self.search.effort, Effort::MinRecall(_))
    }

    /// Occasionally keeps a query that uses a frequent filter.
    pub(super) fn keep_filtered_sample(&self, parts: &[SegmentPlan]) {
        let large = parts.iter().filter(|part| part.passing.count >= Auditor::ROWS_MIN.into());
        let found = large.filter_map(|part| part.passing.found.as_ref());
        if let Some(filter) = &self.filter
            && self.teaches_recall()
            && let Some(tenant) = self.taught_tenant()
            && let Some(worth @ (Worth::Sample | Worth::Everything)) =
                found.map(|found| found.count()).max()
        {
            let asked = (self.column, self.k, Some(filter), tenant);
            for shard in self.searched_shards() {
                shard.learning().record(asked, worth, &self.queries, self.vector.row_bytes());
            }
        }
    }

    /// Requests a partial index for the filter if searches have already taken as long as building
    /// it would, and it would make them much faster.
    pub(super) fn weigh_partial_indexes(&self, parts: &[SegmentPlan]) {
        if self.filter.is_none() {
            return;
        }
        for (segment, part) in self.view.segments.iter().zip(parts) {
            let (SegmentView::Sealed(sealed), Some(found)) = (segment, &part.passing.found) else {
                continue;
            };
            let is_wanted = part.passing.partial.is_none()
                && part.passing.newcomers <= PartialIndex::LACKING_ROWS_MAX
                && part.passing.count >= Auditor::ROWS_MIN.into()
                && matches!(part.plan, SearchPlan::Index { .. });
            let nanos = part.nanos.saturating_mul(self.query_count() as u64);
            if is_wanted
                && let Some(spent) = found.spend(nanos)
                && self.pays_partial_index(sealed, part, spent)
                && let Some(shard) =
                    self.live.shards.open().find(|of| of.group == sealed.file.shard)
            {
                shard.indexes().request_partial_index(sealed, self.column, found);
            }
        }
    }
}
