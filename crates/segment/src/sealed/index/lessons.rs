//! What users' queries have taught about an index.

use arc_swap::{ArcSwapOption, Guard};
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_planner::Learned;
use vicinal_types::RecallCurve;

/// The curves as users' queries made them, of an index that there is and that they were
/// asked of.
pub(crate) type LearnedCurves = Option<Guard<Option<Arc<Vec<RecallCurve>>>>>;

/// What was learned since the index was built, and what follows from it.
#[derive(Debug)]
pub(crate) struct Lessons {
    /// Rank: a leaf.
    tally: Mutex<Tally>,
    /// What searches go by, once something was learned.
    curves: ArcSwapOption<Vec<RecallCurve>>,
}

#[derive(Debug)]
struct Tally {
    learned: Learned,
    /// Queries of it that the manifest has.
    stored: f64,
}

impl Lessons {
    /// Those that the manifest has of an index of which so much was measured.
    pub(crate) fn new(learned: Learned, measured: &[RecallCurve]) -> Self {
        let curves = ArcSwapOption::empty();
        if learned.queries > 0.0 {
            curves.store(Some(Arc::new(learned.curves(measured))));
        }
        let tally = Mutex::new(Tally { stored: learned.queries, learned });
        Self { tally, curves }
    }

    /// The curves as users' queries made them, if there were any.
    pub(crate) fn curves(&self) -> Guard<Option<Arc<Vec<RecallCurve>>>> {
        self.curves.load()
    }

    /// Takes in the recall of a query and what it visited; all that was learned, and how many
    /// queries of it are stored.
    pub(crate) fn add(
        &self,
        (recalls, visited): &(Vec<f32>, f32),
        measured: &[RecallCurve],
    ) -> (Learned, f64) {
        let mut tally = self.tally.lock();
        tally.learned.add(recalls, *visited);
        self.curves.store(Some(Arc::new(tally.learned.curves(measured))));
        (tally.learned.clone(), tally.stored)
    }

    pub(crate) fn learned(&self) -> Learned {
        self.tally.lock().learned.clone()
    }

    pub(crate) fn is_stored(&self, queries: f64) {
        self.tally.lock().stored = queries;
    }
}
