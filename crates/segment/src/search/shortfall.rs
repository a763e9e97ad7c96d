//! Where a search fell short of its plan: segments cut off by the deadline, and weaker recall.

use super::Question;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use vicinal_planner::Recall;
use vicinal_types::{Result, Stopped};

/// Shared by the threads of one search. It takes no memory until something is recorded.
#[derive(Debug, Default)]
pub struct Shortfall {
    /// The number of queries that the deadline cut off, by segment. Rank: a leaf.
    missed: Mutex<BTreeMap<usize, usize>>,
    /// The weakest recall of rounds that asked for more rows than planned. Rank: a leaf.
    weakest: Mutex<Option<Recall>>,
}

impl Shortfall {
    /// The number of queries that the deadline cut off, by the segment's position in the view.
    pub fn missed(&self) -> BTreeMap<usize, usize> {
        self.missed.lock().clone()
    }

    /// Records the recall of a round that asked for more rows than planned.
    pub fn went_farther(&self, recall: Recall) {
        let mut weakest = self.weakest.lock();
        *weakest = Some(weakest.map_or(recall, |weakest| weakest.weaker(recall)));
    }

    /// The planned recall, lowered to that of the weakest round.
    pub fn recall(&self, planned: Recall) -> Recall {
        self.weakest.lock().map_or(planned, |weakest| planned.weaker(weakest))
    }
}

impl Question {
    /// Records that `queries` queries skip the rest of a segment, so that the search can go on.
    ///
    /// # Errors
    /// The reason why the search stopped, unless it is the deadline and a partial answer is
    /// allowed.
    pub fn forgo(&self, stopped: Stopped, at: usize, queries: usize) -> Result<(), Stopped> {
        match stopped {
            Stopped::Deadline if self.takes_partial => {
                *self.shortfall.missed.lock().entry(at).or_default() += queries;
                Ok(())
            }
            Stopped::Deadline | Stopped::Cancelled => Err(stopped),
        }
    }
}
