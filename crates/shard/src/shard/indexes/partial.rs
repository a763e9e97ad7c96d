//! Builds partial indexes, which hold only the rows that pass a frequent filter.

use super::Indexes;
use super::measuring::{Measured, Measuring};
use super::origin::Origin;
use crate::background::{Background, WorkBytes};
use std::sync::Arc;
use vicinal_index::{Progress, RowMap, Vectors};
use vicinal_planner::estimate_build_bytes;
use vicinal_segment::{BuiltIndex, Claim, FilterHistory, PartialIndex, SealedView, SegmentView};
use vicinal_types::{ColumnId, Result};

/// An index to be built.
struct Wanted {
    view: SealedView,
    /// The segment's own index of the column. The partial index starts from its links.
    built: Arc<BuiltIndex>,
    found: Arc<FilterHistory>,
    _claim: Claim,
}

impl Indexes {
    /// Queues the build of a partial index for the rows of a segment that pass a filter, if there
    /// is room. Searches with this filter then use it instead of the segment's index.
    pub fn request_partial_index(
        self: &Arc<Self>,
        view: &SealedView,
        column: ColumnId,
        found: &Arc<FilterHistory>,
    ) {
        let (Some(background), Some(built)) =
            (self.base.background.upgrade(), view.shared_index(column))
        else {
            return;
        };
        if self.is_merging(view.file.id) {
            return;
        }
        let Some(part) = view.file.rows.vectors(column) else { return };
        let (rows, params) = (found.rows().count() as u64, built.index().params());
        let (kind, all) = (part.vectors.vector_type(), u64::from(view.file.rows.len()));
        let of_index = built.index().hot_bytes() as u64 / all.max(1) * rows;
        if !background.partial_memory().has_room(of_index + rows * kind.row_bytes() as u64) {
            return;
        }
        let bytes = estimate_build_bytes(rows, kind, &params);
        let Some(claim) = found.claim() else { return };
        if built.partial.get(found).is_some_and(|partial| partial.suits(view)) {
            return;
        }
        // If there is no room, the index is requested again after more search time.
        let Some(share) = background.work().take(WorkBytes::of_memory(bytes)) else { return };
        let wanted = Wanted {
            view: view.clone(),
            built: Arc::clone(built),
            found: Arc::clone(found),
            _claim: claim,
        };
        let (this, of_job) = (Arc::clone(self), Arc::clone(&background));
        let submitted = background.builders().submit(move || {
            if let Err(error) = this.make_partial_index(&wanted, &of_job)
                && this.base.cancel.check().is_ok()
            {
                tracing::warn!(group = %this.base.group, "a usual filter has no index of its own: {error}");
            }
            drop(share);
        });
        if let Err(error) = submitted {
            tracing::debug!(group = %self.base.group, "a usual filter waits for its index: {error}");
        }
    }

    fn make_partial_index(&self, wanted: &Wanted, background: &Background) -> Result<()> {
        let Wanted { view, built, found, .. } = wanted;
        let Some(part) = view.file.rows.vectors(built.column) else { return Ok(()) };
        let (started, pools) = (self.base.clock.now(), background.pools());
        let mut own = found.rows().clone();
        let mut in_use = view.live_rows();
        view.succession.iter().for_each(|succession| in_use.unite(succession.searched()));
        own.intersect(&in_use);
        let rows: Vec<u32> = own.iter().collect();
        let bytes: Vec<u8> = rows.iter().flat_map(|row| part.vectors.row(*row)).copied().collect();
        let vectors = Vectors::new(part.vectors.vector_type(), bytes.into())?;
        let places = RowMap::consecutive(&rows, 0);
        let origin = Vec::from_iter(Origin::new(view, built.column, &places));
        let (params, progress, cancel) =
            (built.index().params(), Progress::default(), &self.base.cancel);
        let index =
            self.make_index(&params, &vectors, &origin, pools.build(), &progress, cancel)?;
        let measuring = Measuring {
            index: &index,
            vectors: &vectors,
            pool: pools.build(),
            seed: view.file.id.0,
            cancel,
        };
        let Measured { curves, ledger } = measuring.after(&[])?;
        let beside = vectors.bytes().len() + size_of_val(&rows[..]) + own.len() / 8;
        let memory = background.partial_memory();
        // Memory is allocated on the node of the thread that touches it first.
        let copy = pools.on_node(view.file.node(pools), || {
            let mut copy = memory.copy(&index, beside, &|_| ())?;
            copy.measure_ahead(&vectors, &*self.base.clock);
            Some(copy)
        });
        drop(index);
        let Some(copy) = copy else { return Ok(()) };
        let index = PartialIndex::new(copy, vectors, own, view.deleted_count, curves);
        index.auditor.amend(|own| *own = ledger);
        let seconds = self.base.clock.now().saturating_duration_since(started).as_secs_f64();
        let (segment, rows) = (view.file.id, index.len());
        tracing::info!(group = %self.base.group, %segment, rows, seconds, "built an index for a usual filter");
        metrics::counter!("vicinal_partial_index_builds_total").increment(1);
        built.partial.put(found, index);
        found.begin_spending();
        Ok(())
    }

    /// Drops the partial indexes of filters that are no longer used.
    pub fn tidy_partial_indexes(&self) {
        for segment in &self.base.view().segments {
            if let SegmentView::Sealed(sealed) = segment {
                sealed.indexes.iter().for_each(|built| built.partial.tidy());
            }
        }
    }
}
