//! The recall of an index as learned from users' queries.

use crate::steadiness::{KEPT_QUERIES, Steadiness};
use arc_swap::{ArcSwapOption, Guard};
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_planner::Learned;
use vicinal_types::RecallCurve;

/// The curves adjusted by users' queries. Empty if there is no index, or if no query was run on it.
pub(crate) type LearnedCurves = Option<Guard<Option<Arc<Vec<RecallCurve>>>>>;

/// The results of queries since the index was built, and the curves derived from them.
#[derive(Debug)]
pub(crate) struct Lessons {
    /// Rank: a leaf.
    tally: Mutex<Tally>,
    /// The curves that searches use, once something was learned.
    curves: ArcSwapOption<Vec<RecallCurve>>,
}

#[derive(Debug)]
struct Tally {
    learned: Learned,
    /// The number of learned queries that the manifest has stored.
    stored: f64,
}

impl Lessons {
    /// Starts from the results in the manifest and the index's measured curves.
    pub(crate) fn new(learned: Learned, measured: &[RecallCurve]) -> Self {
        let curves = ArcSwapOption::empty();
        if learned.queries > 0.0 {
            curves.store(Some(Arc::new(learned.curves(measured))));
        }
        let tally = Mutex::new(Tally { stored: learned.queries, learned });
        Self { tally, curves }
    }

    /// The curves adjusted by users' queries, if there were any.
    pub(crate) fn curves(&self) -> Guard<Option<Arc<Vec<RecallCurve>>>> {
        self.curves.load()
    }

    /// Adds a query's recall and visit count. Returns everything learned so far, and how many of
    /// its queries are stored.
    pub(crate) fn add(
        &self,
        (recalls, visited): &(Vec<f32>, f32),
        measured: &[RecallCurve],
        steadiness: &Steadiness,
    ) -> (Learned, f64) {
        let mut tally = self.tally.lock();
        let (Learned { queries, missed, .. }, own) =
            (&tally.learned, recalls.iter().map(|of| 1.0 - of));
        #[expect(clippy::cast_possible_truncation, reason = "some thousand at most")]
        let [all_missed, known, enough] =
            [missed.iter().sum(), *queries, Learned::ENOUGH].map(|number| number as f32);
        if steadiness.add(own.sum(), all_missed, (known, enough)) {
            tally.learned.count_as(KEPT_QUERIES.into());
        }
        tally.learned.add(recalls, *visited);
        self.curves.store(Some(Arc::new(tally.learned.curves(measured))));
        (tally.learned.clone(), tally.stored)
    }

    /// Begins with results that are stored together with the index.
    pub(crate) fn begin_with(&self, learned: Learned, measured: &[RecallCurve]) {
        let Self { tally, curves } = Self::new(learned, measured);
        *self.tally.lock() = tally.into_inner();
        self.curves.store(curves.into_inner());
    }

    pub(crate) fn learned(&self) -> Learned {
        self.tally.lock().learned.clone()
    }

    pub(crate) fn is_stored(&self, queries: f64) {
        self.tally.lock().stored = queries;
    }
}
