//! The sealed segments, as the planner of merges sees them.

use super::{Deletions, Merges, successors};
use crate::shard::write::SealedState;
use vicinal_planner::{DELETED_ONE_IN, SegmentFigures};
use vicinal_segment::{ColumnSizes, SegmentView};
use vicinal_types::SegmentId;

impl Merges {
    /// The segments that may be merged. One with enough deleted rows is merged at once, or after the
    /// next flush if that many rows were deleted since the last one.
    pub(super) fn figures(&self, deletions: Deletions) -> Vec<SegmentFigures> {
        let (view, mut ready, mut unindexed) = (self.base.view(), Vec::new(), Vec::new());
        for segment in &view.segments {
            let SegmentView::Sealed(sealed) = segment else { continue };
            let id = sealed.file.id;
            let is_busy = self.is_merging(id) || self.awaits_successors(&view, sealed);
            if !self.base.is_misplaced(sealed) && self.is_readable(sealed) && !is_busy {
                let rows = u64::from(sealed.file.rows.len());
                let is_heavy = u64::from(sealed.deleted_count) * DELETED_ONE_IN > rows;
                ready.push(id);
                unindexed
                    .extend((!is_heavy && !self.indexes.has_vector_indexes(sealed)).then_some(id));
            }
        }
        let mut figures = self.figures_of(&ready, deletions, deletions == Deletions::Durable);
        figures.iter_mut().for_each(|of| of.lacks_index = unindexed.contains(&of.id));
        figures
    }

    /// The figures of some segments. With `waits`, those are left out whose deletions should be
    /// flushed first.
    pub(super) fn figures_of(
        &self,
        ready: &[SegmentId],
        deletions: Deletions,
        waits: bool,
    ) -> Vec<SegmentFigures> {
        let schema = &self.base.settings().schema;
        let state = self.base.state.read();
        // Wait while writes in the log's tail read dropped columns, because a merge removes those.
        if deletions == Deletions::Durable && !state.may_drop_columns(schema) {
            return Vec::new();
        }
        let scalars = || schema.scalars().map(|(column, scalar, _)| (column, scalar));
        let sealed = state.sealed.iter().filter(|of| ready.contains(&of.view.file.id));
        let durable = |of: &SealedState| of.tombstones_up_to(state.durable).len() as u64;
        let is_due = |of: &&SealedState| {
            let since = of.tombstones.len() as u64 - durable(of);
            let rows = u64::from(of.view.file.rows.len());
            // The merge of a host must not go without its successors.
            !waits || since * DELETED_ONE_IN <= rows || !of.view.all_hosts().is_empty()
        };
        let figures = sealed.filter(is_due).map(|of| SegmentFigures {
            id: of.view.file.id,
            rows: u64::from(of.view.file.rows.len()),
            deleted_rows: u64::from(of.view.deleted_count)
                - (of.tombstones.len() - of.tombstones_up_to(deletions.end(&state)).len()) as u64,
            bytes: of.view.file.file_bytes
                + of.view.file.rows.far.as_ref().map_or(0, |far| far.value_bytes()),
            column_bytes: ColumnSizes::largest(&[&of.view.file.sizes], scalars()),
            dropped_bytes: of.view.file.dropped_bytes(schema),
            has_other_forms: of.view.file.has_other_forms(schema),
            lacks_index: false,
            host: successors::main_host(&of.view),
        });
        figures.collect()
    }
}
