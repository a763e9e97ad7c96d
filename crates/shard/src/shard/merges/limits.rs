//! Which merges get an [allowance](super::allowance), and how large it is.
//!
//! While rows are replaced at a steady rate, a merge is spread over half of the time until the next one is due. If it
//! ends sooner, searches lose more while it runs. If it ends later, they walk more deleted and fresh rows.

use super::allowance::{Allowance, Limit, Membership};
use super::priorities::Lag;
use super::{Merges, Queue};
use std::sync::Arc;
use vicinal_segment::{SegmentView, View};
use vicinal_types::{SegmentId, Threads};

/// The share of all cores that a merge may always take. So pauses make it at most six times as long.
const SHARE_MIN: f64 = 1.0 / 6.0;

/// A merge should end when this share of its rows is deleted. It begins at a fifth. Beyond three tenths
/// together, searches of its input get a new class, and go much further until that is audited.
const DELETED_SHARE: f64 = 0.1;

/// A merge that may have to pause.
#[derive(Debug)]
pub(super) struct Paced {
    allowance: Arc<Allowance>,
    /// The live rows of its inputs when it began.
    rows: u64,
    /// Whether a caller has waited for it.
    is_awaited: bool,
}

/// The rows of the shard's last paced merge, and their CPU time.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Experience {
    rows: u64,
    seconds: f64,
}

impl Experience {
    /// The limit of a merge while so many rows a second are deleted. It grows once the merge is late.
    fn limit(self, deleted_per_second: f64, lag: Lag, all_cores: f64) -> Limit {
        let seconds_per_row = self.seconds / self.rows.max(1) as f64;
        let needed = seconds_per_row * deleted_per_second / DELETED_SHARE;
        let lateness = lag.deleted as f64 / lag.rows.max(1) as f64 / DELETED_SHARE;
        Limit { cores: needed.max(SHARE_MIN * all_cores) * lateness.max(1.0).powi(2), all_cores }
    }
}

impl Merges {
    /// Puts the calling thread and the merge's own pool under the allowance of the merge of these segments.
    /// The stages of a merge that the log has decided share one.
    pub(super) fn join_allowance(
        &self,
        inputs: &[SegmentId],
        pool: &rayon::ThreadPool,
    ) -> Option<Membership> {
        self.base.background.upgrade().filter(|of| of.threads == Threads::Own)?;
        let rows = live_count(&self.base.view(), inputs);
        let mut queue = self.queue.lock();
        let planned = queue.planned.iter_mut().find(|of| of.merge.segments == inputs)?;
        let paced = planned.paced.get_or_insert_with(|| Paced {
            allowance: Arc::default(),
            rows,
            is_awaited: false,
        });
        let allowance = Arc::clone(&paced.allowance);
        drop(queue);
        Some(allowance.join(pool))
    }

    /// Lifts the limits of the running merges for good, because a caller waits for them.
    pub fn stop_pauses(&self) {
        for paced in self.queue.lock().planned.iter_mut().filter_map(|of| of.paced.as_mut()) {
            paced.is_awaited = true;
            paced.allowance.set(None);
        }
    }

    /// Limits the merges that nothing waits for. Call this several times a second.
    pub(super) fn set_limits(&self) {
        let Some(background) = self.base.background.upgrade() else { return };
        if self.queue.lock().planned.iter().all(|planned| planned.paced.is_none()) {
            return;
        }
        let may_pause = self.indexes.is_searched()
            && background.mergers().queued() == 0
            && background.disk_room().free_if_short().is_none();
        let all_cores = background.pools().merge().current_num_threads() as f64;
        let view = self.base.view();
        let Queue { planned, priorities, experience, .. } = &*self.queue.lock();
        let rate = priorities.steady_rate().filter(|_| may_pause);
        for planned in planned {
            let Some(Paced { allowance, rows, is_awaited }) = &planned.paced else { continue };
            let rate = rate.filter(|_| !*is_awaited);
            let deleted = rows.saturating_sub(live_count(&view, &planned.merge.segments));
            let lag = Lag { rows: *rows, deleted };
            allowance.set(rate.map(|rate| experience.limit(rate, lag, all_cores)));
        }
    }
}

impl Queue {
    /// Learns from a merge that has ended. A much smaller one than the last says little about the next large one.
    pub(super) fn note_cost(&mut self, inputs: &[SegmentId]) {
        let planned = self.planned.iter().find(|of| of.merge.segments == inputs);
        let Some(Paced { allowance, rows, .. }) = planned.and_then(|of| of.paced.as_ref()) else {
            return;
        };
        if 2 * rows >= self.experience.rows {
            self.experience = Experience { rows: *rows, seconds: allowance.spent().as_secs_f64() };
        }
    }
}

fn live_count(view: &View, segments: &[SegmentId]) -> u64 {
    let merged = view.segments.iter().filter(|segment| segments.contains(&segment.id()));
    merged.map(SegmentView::live_count).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_gets_what_it_needs_to_end_in_time_and_more_once_it_is_late() {
        let cores = |experience: Experience, rate, deleted| {
            let limit = experience.limit(rate, Lag { rows: 1_000, deleted }, 6.0);
            (limit.cores * 100.0).round() / 100.0
        };
        let known = Experience { rows: 10_000, seconds: 2.0 };
        assert_eq!(cores(Experience::default(), 9_000.0, 0), 1.0, "the first merge");
        assert_eq!(cores(known, 100.0, 0), 1.0);
        assert_eq!(cores(known, 1_000.0, 100), 2.0, "a tenth of the rows lasts a second");
        assert_eq!(cores(known, 1_000.0, 150), 4.5);
        assert_eq!(cores(Experience::default(), 9_000.0, 200), 4.0);
    }
}
