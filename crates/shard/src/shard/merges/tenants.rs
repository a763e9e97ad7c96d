//! Moves the rows of large tenants from shared segments into segments of their own.
//!
//! A move is a merge that takes one run of each input. The inputs stay, and their runs are hidden.

use super::{Deletions, Merges};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_planner::{LargeTenants, Merge, MergeReason, SegmentFigures, Writes, choose_tenant};
use vicinal_segment::{ColumnSizes, SealedView, View};
use vicinal_types::{SegmentId, TenantKey};

impl Merges {
    /// The tenants whose segments are kept apart. None without a shard key.
    pub(super) fn large_tenants(&self, view: &View) -> Option<LargeTenants> {
        let settings = self.base.settings();
        settings.schema.shard_key()?;
        let mut own_rows = BTreeMap::new();
        for of in view.sealed() {
            if let Some(key) = of.file.only_key() {
                *own_rows.entry(key.to_key()).or_default() += of.live_count();
            }
        }
        let specs =
            settings.schema.vectors().map(|(column, _)| self.base.index_spec(column.search_id()));
        let flat_below_rows = specs.map(|spec| spec.flat_below_rows).min().unwrap_or(u64::MAX);
        Some(LargeTenants::new(own_rows, (flat_below_rows, settings.segments.max_rows)))
    }

    /// The move of the tenant that has most rows in the shared ones of some segments, if one is due
    /// and has room.
    pub(super) fn next_tenant(
        &self,
        is_offered: &dyn Fn(&SealedView) -> bool,
        deletions: Deletions,
        writes: Writes,
    ) -> Option<Merge> {
        let view = self.base.view();
        let (due, shared) = self.due_tenants(&view, is_offered, writes)?;
        let ids = Vec::from_iter(shared.iter().map(|of| of.file.id));
        let whole = self.figures_of(&ids, deletions, false);
        due.iter().find_map(|(key, due_rows)| {
            let of_run = |whole: &SegmentFigures| {
                self.run_figures(shared.iter().find(|of| of.file.id == whole.id)?, whole, key)
            };
            let choose = |runs: &[_], target| choose_tenant(runs, target, (key, *due_rows));
            self.fitting_merge(whole.iter().filter_map(of_run).collect(), deletions, &choose)
        })
    }

    /// Whether a tenant would move if writes stopped, with or without room for it.
    pub(super) fn sees_tenant(&self) -> bool {
        let view = self.base.view();
        self.due_tenants(&view, &|_| true, Writes::Quiet).is_some_and(|(due, _)| !due.is_empty())
    }

    /// Whether the move of a tenant is queued or runs.
    pub(super) fn is_moving_tenant(&self) -> bool {
        self.queue.lock().planned.iter().any(|of| of.merge.reason == MergeReason::Tenant)
    }

    /// The tenants that should move, the largest first, each with the rows that make it due. Also the
    /// shared segments that were looked at.
    fn due_tenants<'a>(
        &self,
        view: &'a View,
        is_offered: &dyn Fn(&SealedView) -> bool,
        writes: Writes,
    ) -> Option<(Vec<Due>, Vec<&'a SealedView>)> {
        let is_free = |of: &&SealedView| {
            of.file.is_shared()
                && is_offered(of)
                && !self.is_merging(of.file.id)
                && self.is_readable(of)
        };
        let shared = Vec::from_iter(view.sealed().filter(is_free));
        let large = self.large_tenants(view).filter(|_| !shared.is_empty())?;
        // A tenant that has enough rows has at least its mean in one of the segments.
        let run_rows_min = large.entry_rows() / shared.len() as u64;
        let runs = shared.iter().flat_map(|of| of.file.long_runs());
        let long = runs.filter(|(_, run)| run.len() as u64 >= run_rows_min);
        let keys =
            BTreeSet::from_iter(long.map(|(key, _)| key).chain(large.keys().map(Into::into)));
        let mut due = Vec::new();
        for key in keys {
            let rows: u64 =
                shared.iter().map(|of| u64::from(of.live_in(of.file.run_of(key)))).sum();
            let key = key.to_key();
            let due_rows = large.due_rows(&key, writes);
            due.extend((rows >= due_rows.max(1)).then_some((Reverse(rows), key, due_rows)));
        }
        due.sort_unstable();
        Some((due.into_iter().map(|(_, key, due_rows)| (key, due_rows)).collect(), shared))
    }

    /// The figures of a tenant's live rows in a shared segment, if it has any.
    fn run_figures(
        &self,
        shared: &SealedView,
        whole: &SegmentFigures,
        key: &TenantKey,
    ) -> Option<SegmentFigures> {
        let run =
            Some(shared.file.run_of(key.into())).filter(|run| shared.live_in(run.clone()) > 0)?;
        let (window, schema) = (shared.window(run), &self.base.settings().schema);
        let scalars = schema.scalars().map(|(column, scalar, _)| (column, scalar));
        let rows = window.live_count();
        Some(SegmentFigures {
            id: whole.id,
            rows,
            deleted_rows: 0,
            bytes: whole.bytes / whole.rows * rows,
            dropped_bytes: 0,
            lacks_index: false,
            host: None,
            has_other_forms: false,
            column_bytes: ColumnSizes::largest(&[&ColumnSizes::of(&window.file.rows)], scalars),
        })
    }
}

/// A tenant, and the rows in shared segments from which it moves.
type Due = (TenantKey, u64);

/// The rows that a merge takes.
#[derive(Clone, Copy)]
pub(super) struct Sources<'a> {
    pub(super) segments: &'a [SegmentId],
    /// If only its rows are taken.
    pub(super) tenant: Option<&'a TenantKey>,
}

impl<'a> From<&'a Merge> for Sources<'a> {
    fn from(merge: &'a Merge) -> Self {
        Self { segments: &merge.segments, tenant: merge.tenant.as_ref() }
    }
}

impl<'a> From<&'a crate::shard::files::MergeStep> for Sources<'a> {
    fn from(step: &'a crate::shard::files::MergeStep) -> Self {
        Self { segments: &step.inputs, tenant: step.tenant.as_ref() }
    }
}
