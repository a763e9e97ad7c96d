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

/// The times of recent searches that are alike.
#[derive(Debug, Default)]
pub struct SearchTimes {
    times: VecDeque<Duration>,
    since_threshold: u32,
    threshold: Option<Duration>,
}

impl SearchTimes {
    /// Notes an answered search.
    pub fn note(&mut self, time: Duration) {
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

    /// The time within which 95 of 100 searches were answered. None while too few are known.
    pub fn slow_after(&self) -> Option<Duration> {
        self.threshold
    }
}

/// Keeps hedges to their share of the searches.
#[derive(Debug, Default)]
pub struct HedgeBudget {
    savings: u32,
}

impl HedgeBudget {
    /// Counts a search, of which `percent` in a hundred may be hedged.
    pub fn earn(&mut self, percent: u32) {
        self.savings = (self.savings + percent.min(PRICE)).min(SAVINGS_MAX);
    }

    /// Pays for a hedge, if the budget allows one.
    pub fn spend(&mut self) -> bool {
        self.savings.checked_sub(PRICE).map(|rest| self.savings = rest).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_twentieth_of_recent_searches_is_slow() {
        let mut times = SearchTimes::default();
        times.note(Duration::from_millis(1));
        assert_eq!(times.slow_after(), None, "too few are known");
        (1..1_000).for_each(|search| times.note(Duration::from_millis(1 + search % 100)));
        assert_eq!(times.slow_after(), Some(Duration::from_millis(95)));
        (0..TIMES_MAX).for_each(|_| times.note(Duration::ZERO));
        assert_eq!(times.slow_after(), Some(DELAY_MIN));
    }

    #[test]
    fn hedges_keep_to_their_share_even_if_every_search_is_slow() {
        let hedges = |mut budget: HedgeBudget, percent| {
            let is_hedged = |_: &u32| {
                budget.earn(percent);
                budget.spend()
            };
            (0..1_000).filter(is_hedged).count()
        };
        assert_eq!(hedges(HedgeBudget::default(), 5), 50);
        assert_eq!(hedges(HedgeBudget::default(), 0), 0);
        let mut calm = HedgeBudget::default();
        (0..100_000).for_each(|_| calm.earn(5));
        assert_eq!(hedges(calm, 0), 10, "only ten were saved up");
    }
}
