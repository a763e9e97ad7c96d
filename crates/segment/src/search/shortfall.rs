//! Where a search fell short of its plan: segments cut off by the deadline, and weaker recall.

use super::Question;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use vicinal_planner::{Grounds, Recall};
use vicinal_types::{Result, Stopped};

/// Shared by the threads of one search. It takes no memory until something is recorded.
#[derive(Debug, Default)]
pub struct Shortfall {
    /// The number of queries that the deadline cut off, by segment. Rank: a leaf.
    missed: Mutex<BTreeMap<usize, usize>>,
    /// The weakest recall of rounds that asked for more rows than planned. Rank: a leaf.
    weakest: Mutex<Option<Recall>>,
    /// Rank: a leaf.
    climbs: Mutex<Option<Climbs>>,
}

/// Where the climbs of a search have ended, each of one query in one segment.
#[derive(Clone, Copy, Debug)]
struct Climbs {
    /// The sum of their passing rows, and of these times their expected recall.
    rows: f64,
    found: f64,
    /// The weakest recall of those with a bound.
    weakest: Recall,
    /// The number of the others.
    unbounded: u32,
    /// How the last climb through the far segments has ended.
    far_ending: Option<&'static str>,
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

    /// Records the recall with which one query has left a segment, in which so many rows pass.
    pub(super) fn climbed(&self, passing: u64, recall: Recall) {
        let mut climbs = self.climbs.lock();
        let climbs = climbs.get_or_insert(Climbs {
            rows: 0.0,
            found: 0.0,
            weakest: Recall::EXACT,
            unbounded: 0,
            far_ending: None,
        });
        climbs.rows += passing as f64;
        climbs.found += passing as f64 * f64::from(recall.expected);
        if recall.grounds == Grounds::Assumed {
            climbs.unbounded = climbs.unbounded.saturating_add(1);
        } else {
            climbs.weakest = climbs.weakest.weaker(recall);
        }
    }

    /// [`climbed`](Self::climbed) for all far segments together.
    pub(super) fn climbed_far(&self, passing: u64, recall: Recall, ending: &'static str) {
        self.climbed(passing, recall);
        self.climbs.lock().iter_mut().for_each(|climbs| climbs.far_ending = Some(ending));
    }

    /// How the last climb through the far segments has ended, for EXPLAIN.
    pub fn far_ending(&self) -> Option<&'static str> {
        self.climbs.lock().and_then(|climbs| climbs.far_ending)
    }

    /// Forgets the climbs of an attempt that is made again.
    pub fn forget_climbs(&self) {
        *self.climbs.lock() = None;
    }

    /// The mean recall of so many queries in the segments where they climb, once they have. A query
    /// without a bound counts as 0 in the bound.
    pub fn of_climbs(&self, queries: usize) -> Option<Recall> {
        let Climbs { rows, found, weakest, unbounded, .. } = (*self.climbs.lock())?;
        #[expect(clippy::cast_possible_truncation, reason = "between 0 and 1")]
        let expected = (found / rows) as f32;
        let bounded = (1.0 - unbounded as f32 / queries as f32).max(0.0);
        let grounds = if unbounded > 0 { Grounds::Assumed } else { weakest.grounds };
        Some(Recall { expected, at_least: weakest.at_least * bounded, grounds })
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
