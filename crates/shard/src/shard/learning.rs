//! Learns from real queries, at low priority.
//!
//! Searches for a recall wait with their index for an audit (`audits`, `far`). The pruning of sparse queries
//! is learned in a like way (`sparse`). Recent queries are also kept for trials of indexes (`queries`).

mod audits;
mod far;
mod queries;
mod sparse;

pub use queries::{AskedFor, RecordedQuery};

use super::base::Base;
use super::files::Files;
use audits::Pace;
use parking_lot::Mutex;
use queries::Recorded;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_segment::{BuiltIndex, SealedView, SegmentView};
use vicinal_types::{SegmentId, ShardId};

/// How long queries are rerun before other jobs may use the thread.
const LEARN_FOR: Duration = Duration::from_millis(50);

/// A shard's recent queries, and the schedule of their reruns.
pub struct Learning {
    base: Arc<Base>,
    files: Arc<Files>,
    recorded: Recorded,
    /// Whether a job that reruns queries is queued or running.
    is_running: AtomicBool,
    /// Rank: a leaf.
    pace: Mutex<Pace>,
    /// When the last audits of far segments ran. Rank: a leaf.
    last_far: Mutex<Option<Range<Instant>>>,
    /// The end of the current pause for sparse queries. Rank: a leaf.
    sparse_pause: Mutex<Option<Instant>>,
}

impl Learning {
    pub(super) fn new(base: Arc<Base>, files: Arc<Files>) -> Self {
        let (recorded, is_running, pace, sparse_pause) = Default::default();
        Self { base, files, recorded, is_running, pace, last_far: Mutex::default(), sparse_pause }
    }

    /// Queues a rerun of some recorded queries, to improve later searches. It has a lower priority
    /// than searches. Call this periodically.
    pub fn request_recall(self: &Arc<Self>) {
        let view = self.base.view();
        self.request_far_audits(&view);
        let due = self.due_audits(&view);
        let are_sparse_due = self.are_sparse_due(&view);
        let is_any_due = due.is_some() || are_sparse_due;
        if !is_any_due || self.is_running.swap(true, Ordering::AcqRel) {
            return;
        }
        let submitted = self.base.background.upgrade().is_some_and(|background| {
            let learning = Arc::clone(self);
            let job = move || {
                let learn = || {
                    due.into_iter().for_each(|need| learning.audit(need, LEARN_FOR));
                    if are_sparse_due {
                        learning.learn_sparse(LEARN_FOR);
                    }
                };
                // A panic would leave the job "running" for ever. The worker reports the panic.
                let outcome = catch_unwind(AssertUnwindSafe(learn));
                learning.is_running.store(false, Ordering::Release);
                outcome.unwrap_or_else(|panic| resume_unwind(panic));
            };
            background.auditors().submit(job).is_ok()
        });
        if !submitted {
            self.is_running.store(false, Ordering::Release);
        }
    }

    /// Whether recorded queries wait to be rerun.
    pub(super) fn has_pending_work(&self) -> bool {
        let view = self.base.view();
        audits::next(&view).is_some()
            || far::next(&view).is_some()
            || sparse::next(&view, &self.base.recipes.load()).is_some()
    }

    /// How much more users' queries miss than was measured, for each index with enough data.
    pub fn drifts(&self) -> Vec<RecallDrift> {
        let (view, settings) = (self.base.view(), self.base.settings());
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed),
            SegmentView::Memory(_) => None,
        });
        let drift = |sealed: &SealedView, built: &BuiltIndex| {
            let mut columns = settings.schema.vectors();
            let (column, _) = columns.find(|(column, _)| column.search_id() == built.column)?;
            let target = f32::from(self.base.index_spec(built.column).min_recall);
            let drift = built.learned().drift(built.measured()?, target)?;
            Some(RecallDrift {
                shard: self.base.group,
                segment: sealed.file.id,
                column: column.name.clone(),
                drift,
            })
        };
        sealed
            .flat_map(|sealed| sealed.indexes.iter().filter_map(move |built| drift(sealed, built)))
            .collect()
    }
}

/// How much lower an index's recall is for users' queries than for the rows it was measured with.
#[derive(Clone, Debug, PartialEq)]
pub struct RecallDrift {
    /// The shard of the segment.
    pub shard: ShardId,
    /// The segment.
    pub segment: SegmentId,
    /// The vector column.
    pub column: String,
    /// The extra share of neighbours that users' queries miss, 0 to 1, at the effort that the rows
    /// needed. Below 0, they miss fewer.
    pub drift: f64,
}
