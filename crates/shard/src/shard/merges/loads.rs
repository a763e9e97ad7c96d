//! Lets a [load](Load) build its graph once.
//!
//! During a load, new segments are held: they get no index. At its end the last rows are sealed, and
//! merges take all held segments. None of this is stored or agreed on. If replicas judge differently,
//! an index is built that a merge then replaces.

use super::{Deletions, Merges};
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_exec::{MergePriority, Pools};
use vicinal_planner::{
    INTERIM_ROWS_MIN, LOAD_ROWS_MIN, Load, Merge, SegmentFigures, Writes, choose_loaded,
};
use vicinal_segment::{SealedView, SegmentView};
use vicinal_types::{IndexKind, SegmentId};

/// How long the end of a load waits for a flush, or for the leader's merge.
const PATIENCE: Duration = Duration::from_secs(30);

/// Where a shard stands in a load.
#[derive(Debug, Default)]
pub(super) struct Loading {
    /// `None` before the first look.
    load: Option<Load>,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Outside,
    Going,
    /// The writes ended at this time, and their segments are still held.
    Ended(Instant),
}

impl Merges {
    /// Holds the segments of a load, and merges them when that is due. Call it periodically.
    /// Returns whether the shard should be flushed.
    #[must_use]
    pub(crate) fn tend_load(self: &Arc<Self>) -> bool {
        let mut loading = self.loading.lock();
        let (traffic, is_first) = (self.indexes.traffic(), loading.load.is_none());
        let is_going = loading.load.get_or_insert(Load::new(traffic)).watch(traffic);
        let before = loading.phase;
        loading.phase = match before {
            _ if !self.suits_loads() => Phase::Outside,
            _ if is_going => Phase::Going,
            Phase::Going => Phase::Ended(traffic.at),
            // A restart has cut a load short.
            Phase::Outside if is_first && self.has_backlog() => Phase::Ended(traffic.at),
            Phase::Outside | Phase::Ended(_) => before,
        };
        let has_ended = before == Phase::Going && loading.phase != before;
        if !has_ended {
            self.go_on_loading(&mut loading);
        }
        has_ended
    }

    /// Ends a load without waiting for a pause in the writes, since someone waits for its indexes.
    /// They call it again and again.
    pub fn end_load(self: &Arc<Self>) {
        let mut loading = self.loading.lock();
        let traffic = self.indexes.traffic();
        loading.load = loading.load.map(|_| Load::new(traffic));
        if loading.phase == Phase::Going {
            loading.phase = Phase::Ended(traffic.at);
        }
        self.go_on_loading(&mut loading);
    }

    fn go_on_loading(self: &Arc<Self>, loading: &mut Loading) {
        let holds = match loading.phase {
            Phase::Outside => false,
            Phase::Going => {
                let loaded = self.loaded();
                let is_full =
                    choose_loaded(&loaded, self.segment_target(), Writes::Going).is_some();
                // Where no merge has room, each segment gets its own index.
                if is_full {
                    self.merge_loaded()
                } else {
                    loaded.len() < 2 || self.next_loaded().is_some()
                }
            }
            Phase::Ended(at) => {
                let is_patient = self.base.clock.now() < at + PATIENCE;
                let is_sealing = self.base.has_frozen() || self.base.is_freezing().unwrap_or(false);
                let waits = is_sealing && is_patient
                    || self.is_moving_tenant()
                    || self.merge_loaded() && (is_patient || self.waits_for_others());
                if !waits {
                    loading.phase = Phase::Outside;
                }
                waits
            }
        };
        self.indexes.set_holding(holds);
    }

    /// Runs a merge on its threads. Searches wait for that of a load, so it has at least the priority
    /// of a build. So has one on a short disk, for which writes wait.
    pub(super) fn with_pool<T>(
        &self,
        pools: &Pools,
        inputs: &[SegmentId],
        merge: impl FnOnce(&rayon::ThreadPool) -> T,
    ) -> T {
        let is_loaded = |segment: &SegmentView| match segment {
            SegmentView::Sealed(of) => {
                inputs.contains(&of.file.id)
                    && of.live_count() >= INTERIM_ROWS_MIN
                    && of.retained.is_none()
                    && self.indexes.is_new(of)
            }
            SegmentView::Memory(_) => false,
        };
        let background = self.base.background.upgrade();
        let is_awaited = background.is_some_and(|of| of.disk_room().free_if_short().is_some())
            || self.base.view().segments.iter().any(is_loaded);
        let least = if is_awaited { MergePriority::Raised } else { MergePriority::Lowest };
        let priority = self.queue.lock().priorities.note_start(inputs).max(least);
        let own = pools.merge_at(priority);
        let own = own.inspect_err(|error| tracing::warn!("a merge runs slowly: {error}"));
        let may_pause = !is_awaited && priority != MergePriority::Lowest;
        let pausing = own.as_deref().ok().filter(|_| may_pause);
        let _membership = pausing.and_then(|pool| self.join_allowance(inputs, pool));
        merge(own.as_deref().unwrap_or(pools.merge()))
    }

    /// Whether other jobs may have the room that a merge needs. Builds would wait for them too.
    fn waits_for_others(&self) -> bool {
        self.are_planned() || self.base.background.upgrade().is_some_and(|of| of.work().taken() > 0)
    }

    /// Begins the next merge of held segments, if this replica decides that. Returns whether there
    /// was one.
    fn merge_loaded(self: &Arc<Self>) -> bool {
        let Some(background) = self.base.background.upgrade() else { return false };
        let Some(merge) = self.next_loaded().filter(|_| self.may_plan()) else {
            return false;
        };
        // Builds that began before the load was seen hold memory that the merge may need.
        self.indexes.stop_builds(&merge.segments);
        if self.base.peers().is_none() {
            self.queue_merge(&background, merge);
        } else if self.base.decides_layout() {
            self.propose_merge(&|| self.next_loaded(), false);
        }
        true
    }

    fn next_loaded(&self) -> Option<Merge> {
        let choose = |figures: &[_], target| choose_loaded(figures, target, Writes::Quiet);
        let (loaded, deletions) = (self.loaded(), Deletions::Durable);
        let is_loaded = |of: &SealedView| loaded.iter().any(|loaded| loaded.id == of.file.id);
        let moving = self.next_tenant(&is_loaded, deletions, Writes::Going);
        moving.or_else(|| self.fitting_merge(loaded, deletions, &choose))
    }

    /// The segments that have never had an index.
    fn loaded(&self) -> Vec<SegmentFigures> {
        let view = self.base.view();
        let is_loaded = |segment: &&SegmentView| match segment {
            SegmentView::Sealed(of) => {
                self.indexes.is_new(of)
                    && !self.base.is_misplaced(of)
                    && !self.is_merging(of.file.id)
            }
            SegmentView::Memory(_) => false,
        };
        let ids: Vec<_> = view.segments.iter().filter(is_loaded).map(SegmentView::id).collect();
        self.figures_of(&ids, Deletions::Durable, true)
    }

    fn has_backlog(&self) -> bool {
        self.loaded().iter().map(SegmentFigures::live_rows).sum::<u64>() >= LOAD_ROWS_MIN
    }

    /// Far segments and scans have no builds to save.
    fn suits_loads(&self) -> bool {
        let settings = self.base.settings();
        let mut specs =
            settings.schema.vectors().map(|(column, _)| self.base.index_spec(column.search_id()));
        !self.base.is_far() && specs.any(|spec| spec.kind != IndexKind::Flat)
    }
}
