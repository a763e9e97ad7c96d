//! When a slow search is also sent to a second replica.

use std::collections::VecDeque;
use std::time::Duration;

/// The latest searches, whose times say what is slow.
const TIMES_MAX: usize = 200;

/// Searches between two computations of the threshold. The first comes after as many.
const ROUND: u32 = 20;

/// Timers have steps of a millisecond, and a shorter delay would save nothing.
const DELAY_MIN: Duration = Duration::from_millis(2);

/// The price of a hedge. Each search earns as much as the percentage that may be hedged.
const PRICE: u32 = 100;

/// At most ten hedges are saved up, so that a slow spell does not double the load.
const SAVINGS_MAX: u32 = 10 * PRICE;

/// The times and the budget of one collection's searches.
#[derive(Debug, Default)]
pub(super) struct Hedging {
    times: VecDeque<Duration>,
    since_threshold: u32,
    threshold: Option<Duration>,
    savings: u32,
}

impl Hedging {
    /// Notes an answered search.
    pub(super) fn note(&mut self, time: Duration, percent: u32) {
        self.savings = self.savings.saturating_add(percent.min(PRICE)).min(SAVINGS_MAX);
        if self.times.len() == TIMES_MAX {
            self.times.pop_front();
        }
        self.times.push_back(time);
        self.since_threshold += 1;
        if self.since_threshold == ROUND {
            let mut times: Vec<_> = self.times.iter().copied().collect();
            let at = times.len() * 95 / 100 - 1;
            self.threshold = Some(DELAY_MIN.max(*times.select_nth_unstable(at).1));
            self.since_threshold = 0;
        }
    }

    /// The time within which 95 of 100 searches were answered.
    pub(super) fn delay(&self) -> Option<Duration> {
        self.threshold
    }

    /// Pays for a hedge, if the budget allows one.
    pub(super) fn spend(&mut self) -> bool {
        self.savings.checked_sub(PRICE).map(|rest| self.savings = rest).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_twentieth_is_slow_and_the_budget_holds() {
        let mut hedging = Hedging::default();
        assert_eq!(hedging.delay(), None);
        let mut hedges = 0;
        for search in 0..1_000 {
            hedging.note(Duration::from_millis(1 + search % 100), 5);
            hedges += u32::from(hedging.spend());
        }
        assert_eq!((hedging.delay(), hedges), (Some(Duration::from_millis(95)), 50));
        (0..1_000).for_each(|_| hedging.note(Duration::ZERO, 5));
        assert_eq!(hedging.delay(), Some(DELAY_MIN));
        assert_eq!((0..99).filter(|_| hedging.spend()).count(), 10);
    }
}
