//! Runs the audits of a shard's far segments. They wait for the store, so they take one of its workers,
//! and a node runs one at a time.

use super::Learning;
use super::audits::share;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_planner::Need;
use vicinal_segment::{SegmentFile, SegmentView, View};
use vicinal_tier::{Fetcher, Tiers};

/// Audits for which searches have paid.
pub(super) struct Due {
    file: Arc<SegmentFile>,
    /// The position of the column among the file's auditors.
    at: usize,
    need: Need,
}

/// Lets the node's next audits begin when it is dropped, also after a panic.
struct Turn(Arc<AtomicBool>);

/// The audits that are needed most.
pub(super) fn next(view: &View) -> Option<Due> {
    let files = view.segments.iter().filter_map(|segment| match segment {
        SegmentView::Sealed(sealed) => Some(&sealed.file),
        SegmentView::Memory(_) => None,
    });
    let due = files.flat_map(|file| {
        let all = file.far_auditors.iter().enumerate();
        all.filter_map(move |(at, far)| Some(Due { need: far.due()?, file: Arc::clone(file), at }))
    });
    due.min_by_key(|due| due.need)
}

impl Learning {
    /// Queues the next audits, if their pause is over.
    pub(super) fn request_far_audits(self: &Arc<Self>, view: &View) {
        let Some(due) = next(view) else { return };
        let Some(background) = self.base.background.upgrade() else { return };
        let now = self.base.clock.now();
        let pauses = self.last_far.lock().as_ref().is_some_and(|last| {
            let took = last.end.saturating_duration_since(last.start);
            now.saturating_duration_since(last.start) < took * share(due.need)
        });
        if pauses || background.is_auditing_far.swap(true, Ordering::AcqRel) {
            return;
        }
        let turn = Turn(Arc::clone(&background.is_auditing_far));
        let tiers = Arc::clone(background.tiers());
        let learning = Arc::clone(self);
        // Without room in the queue, the next round tries again.
        _ = background.store_workers().submit(move || {
            let _turn = turn;
            learning.audit_far(&due, &tiers);
        });
    }

    fn audit_far(&self, due: &Due, tiers: &Arc<Tiers>) {
        let cancel = &self.base.cancel;
        let began = self.base.clock.now();
        let fetcher = Fetcher::uncounted(tiers, cancel.clone());
        let outcome =
            due.file.far_auditors[due.at].audit(due.need, &fetcher, cancel).and_then(|count| {
                metrics::counter!("vicinal_recall_samples_total").increment(count as u64);
                self.store_ledgers()
            });
        *self.last_far.lock() = Some(began..self.base.clock.now());
        if let Err(error) = outcome
            && cancel.check().is_ok()
        {
            tracing::warn!(group = %self.base.group, "far searches were not audited: {error}");
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Release);
    }
}
