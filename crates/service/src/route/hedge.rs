//! A node's hedges: one budget for all searches, and their times by collection and kind.

use super::read::Kind;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use vicinal_balance::{HedgeBudget, SearchTimes};
use vicinal_types::CollectionId;

/// Kinds of searches whose times are kept. Beyond that all are forgotten, dropped collections too.
const KINDS_MAX: usize = 4_096;

/// Searches whose times are comparable.
pub(super) type Alike = (CollectionId, Kind);

pub(super) struct Hedges {
    percent: u32,
    /// Guards the times and the budget. Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    budget: HedgeBudget,
    times: HashMap<Alike, SearchTimes>,
}

impl Hedges {
    pub(super) fn new(percent: u32) -> Self {
        Self { percent, state: Mutex::default() }
    }

    /// Counts a search, and returns the time after which it is slow.
    pub(super) fn begin(&self, alike: Alike) -> Option<Duration> {
        let mut state = self.state.lock();
        state.budget.earn(self.percent);
        state.times.get(&alike)?.slow_after().filter(|_| self.percent > 0)
    }

    /// Says whether the budget allows one more hedge, and charges it.
    pub(super) fn take(&self) -> bool {
        self.state.lock().budget.spend()
    }

    pub(super) fn note(&self, alike: Alike, took: Duration) {
        let mut state = self.state.lock();
        if state.times.len() > KINDS_MAX {
            state.times.clear();
        }
        state.times.entry(alike).or_default().note(took);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_its_own_times_and_all_earn_for_one_budget() {
        let (search, batch) = ((CollectionId(1), Kind::Search), (CollectionId(1), Kind::Batch));
        let (hedges, never, took) = (Hedges::new(50), Hedges::new(0), Duration::from_millis(7));
        for _ in 0..100 {
            hedges.note(search, took);
            never.note(search, took);
        }
        assert_eq!((hedges.begin(search), hedges.begin(batch)), (Some(took), None));
        assert_eq!((hedges.take(), hedges.take()), (true, false));
        assert_eq!((never.begin(search), never.take()), (None, false));
    }
}
