//! A stage that searches for a dense vector.

use std::sync::Arc;

use vicinal_segment::columns::request_id;
use vicinal_segment::{Passing, RowName, View};
use vicinal_types::limits::K_MAX;
use vicinal_types::{Effort, Result};

use super::{Job, PartSearch};
use crate::request::{QueryHits, Search};
use crate::search::{DenseStage, Request};
use crate::trees::forest::{Action, Checked};
use crate::trees::format::{self, Reply, Row, Work};

impl PartSearch {
    /// About the time of a stage, if it searches a whole dense column.
    pub(super) fn dense_nanos(&self, stage: &Checked) -> Result<u64> {
        let search = self.dense_search(stage, stage.depth).filter(|_| stage.inputs.is_empty());
        search.map_or(Ok(0), |search| {
            Ok(self.request(&self.view, stage.filter, search)?.unfiltered_nanos())
        })
    }

    fn dense_search(&self, stage: &Checked, depth: usize) -> Option<Search> {
        let Action::Dense { column, vector, effort, .. } = &stage.action else { return None };
        let (effort, partial_ok) = (*effort, self.forest.common.partial_ok);
        Some(Search {
            vector_column: column.clone(),
            effort,
            partial_ok,
            ..Search::new(vector.clone(), depth.min(K_MAX))
        })
    }

    fn request(&self, view: &Arc<View>, filter: usize, search: Search) -> Result<Request> {
        let given = Some((Arc::clone(view), self.filters[filter].clone(), self.tenants.clone()));
        let mut request = Request::checked(
            Arc::clone(&self.resources),
            Arc::clone(&self.live),
            search,
            self.cancel.clone(),
            given,
        )?;
        request.set_cohort(self.cohort);
        Ok(request)
    }
}

impl Job<'_> {
    pub(super) fn search_dense(&self, among: Option<Vec<Passing>>) -> Result<Reply> {
        let (mut search, common) = (
            self.part.dense_search(self.stage, self.depth).ok_or_else(format::unfit)?,
            &self.part.forest.common,
        );
        search.radius = self.radius();
        search.inner_radius =
            common.inner_radius.filter(|_| self.stage.is_top && self.task.work != Work::Judge);
        if among.is_some() {
            search.effort = Effort::Exact;
        } else if self.is_grouped() {
            (search.k, search.group_by) = (common.k + common.offset, common.group_by.clone());
            search
                .only_groups
                .extend((self.task.work == Work::Refill).then(|| self.task.group_keys()));
        }
        let request = self.part.request(self.view, self.filter(), search)?;
        let fetcher = self.attempt.fetcher.filter(|_| self.view.has_far());
        let mut stage =
            DenseStage::new(request, among.map(|rows| (rows, self.depth)), fetcher, self.threads)?;
        let rows = if self.is_only_planned() {
            Vec::new()
        } else if let Some(QueryHits { rows, keys: tenants, scores, groups, .. }) =
            stage.groups(self.threads)?
        {
            let keys =
                groups.into_iter().flat_map(|group| std::iter::repeat_n(group.key, group.rows));
            let row = |(at, key)| {
                let tenant = tenants.as_ref().map(|all| request_id(all, at).to_key());
                Row::new(RowName::new(rows.ids.get(at), tenant), scores[at], None).in_group(key)
            };
            keys.enumerate().map(row).collect()
        } else {
            let found = stage.nearest(self.threads)?.into_iter();
            found.map(|(hit, score)| self.row((hit.segment, hit.row), score)).collect()
        };
        let (report, missing) = stage.report();
        self.attempt.note(report, missing);
        let segments =
            if self.part.forest.explain.is_some() { stage.segments() } else { Vec::new() };
        Ok(Reply { rows, segments, ..Reply::default() })
    }
}
