//! Interim lists that index a sealed segment until its own index is built.
//!
//! A graph over a few hundred thousand rows takes half a minute on two cores. Lists take a tenth of
//! that. They stay in memory and are not in any manifest.

use super::Indexes;
use super::measuring::Measuring;
use crate::background::WorkBytes;
use std::sync::Arc;
use vicinal_index::{Calibration, Progress, calibrate};
use vicinal_planner::{choose_interim, estimate_build_bytes};
use vicinal_segment::{BuiltIndex, SealedView, SegmentView, View};
use vicinal_types::{Among, ColumnId, IndexParams, IvfParams, Result, SegmentId};

/// The calibration of interim lists. It only has to serve for half a minute.
const CALIBRATION: [Calibration; 1] = [Calibration { k: 10, among: Among::All, queries: 128 }];

/// The rows of their first ledger, without which most searches would end in a scan.
const AUDITED_ROWS: usize = 256;

/// Lists to be made.
pub(super) struct WantedLists {
    view: SealedView,
    column: ColumnId,
    params: IvfParams,
}

impl Indexes {
    /// The largest segment that should have an index and has not even an interim one yet.
    pub(super) fn unlisted(&self, view: &View) -> Option<WantedLists> {
        let settings = self.base.settings();
        let wanted = view.segments.iter().flat_map(|segment| {
            let sealed = match segment {
                SegmentView::Sealed(sealed) if sealed.retained.is_none() => Some(sealed),
                SegmentView::Sealed(_) | SegmentView::Memory(_) => None,
            };
            let columns = sealed.into_iter().flat_map(|_| settings.schema.vectors());
            columns.filter_map(move |(column, kind)| {
                let sealed = sealed?;
                let spec = self.base.index_spec(column.search_id());
                let params = choose_interim(sealed.searched_count(), kind, &spec)?;
                let is_wanted =
                    self.waits_for_index(sealed, column.search_id()) && self.makes_interims(sealed.file.id)
                    // Most loads end before anyone searches.
                    && (!self.awaits_merge(sealed) || self.is_searched());
                is_wanted.then(|| WantedLists { view: sealed.clone(), column: column.search_id(), params })
            })
        });
        wanted.max_by_key(|lists| lists.view.live_count())
    }

    /// Whether a column is scanned although it should have an index. A pending merge makes no
    /// difference, since it takes as long as a build, unless it makes a pack.
    fn waits_for_index(&self, sealed: &SealedView, column: ColumnId) -> bool {
        let chosen = sealed.choice(column).map(|chosen| chosen.choice.params);
        sealed.index(column).is_none()
            && !self.is_represented(sealed)
            && chosen != Some(IndexParams::Flat)
            && sealed.file.rows.stored_vectors(column).is_some()
            && !(self.is_merging(sealed.file.id) && self.base.awaits_pack(sealed))
    }

    /// Builds the lists of only one segment, because others wait for their codes meanwhile.
    pub(super) fn list_rows(&self) {
        let Some(lists) = self.unlisted(&self.base.view()) else { return };
        if let Err(error) = self.make_lists(&lists)
            && self.base.cancel.check().is_ok()
        {
            tracing::warn!(group = %self.base.group, "rows are scanned until their index is built: {error}");
        }
    }

    fn make_lists(&self, lists: &WantedLists) -> Result<()> {
        let WantedLists { view, column, params } = lists;
        let Some(background) = self.base.background.upgrade() else { return Ok(()) };
        let Some(part) = view.file.rows.vectors(*column) else { return Ok(()) };
        let (params, rows) = (IndexParams::Ivf(*params), u64::from(view.file.rows.len()));
        let bytes = estimate_build_bytes(rows, part.vectors.vector_type(), &params);
        // Without room it is asked for again.
        let Some(_share) = background.work().take(WorkBytes::of_memory(bytes)) else {
            return Ok(());
        };
        let (pools, cancel, started) =
            (background.pools(), &self.base.cancel, self.base.clock.now());
        let pool = pools.grow();
        let progress = Progress::default();
        let index = self.make_index(&params, &part.vectors, &[], pool, &progress, cancel)?;
        let random_seed = view.file.id.0;
        let curves = calibrate(&index, &part.vectors, pool, &CALIBRATION, random_seed, cancel)?;
        let measuring =
            Measuring { index: &index, vectors: &part.vectors, pool, seed: random_seed, cancel };
        let ledger = measuring.ledger(AUDITED_ROWS)?;
        let built = BuiltIndex::interim(*column, index, curves);
        built.auditor.amend(|own| *own = ledger);
        if self.install_lists(view.file.id, built) {
            let seconds = self.base.clock.now().saturating_duration_since(started).as_secs_f64();
            let segment = view.file.id;
            tracing::info!(group = %self.base.group, %segment, rows, seconds, "made lists until the index is built");
        }
        Ok(())
    }

    /// Publishes the lists to searches, unless the index or a merge finished first.
    fn install_lists(&self, segment: SegmentId, built: BuiltIndex) -> bool {
        let mut state = self.base.state.write();
        let Some(at) = state.sealed_at(segment) else { return false };
        let view = &mut state.sealed[at].view;
        if !self.waits_for_index(view, built.column) {
            return false;
        }
        if let Some(part) = view.file.rows.vectors(built.column) {
            part.codes.clear();
        }
        view.indexes.push(Arc::new(built));
        self.base.publish(&mut state);
        true
    }
}
