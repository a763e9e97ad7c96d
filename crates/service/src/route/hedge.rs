//! Decides when a slow search is sent to a second replica.

use super::method::Kind;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;
use vicinal_types::CollectionId;

/// The percentile is taken anew after this many searches, from the last `TIMES_KEPT`.
const TIMES_BETWEEN: usize = 32;
const TIMES_KEPT: usize = 256;

/// Hedges that can be saved up. A long calm must not pay for a flood when all nodes are slow.
const SAVED_MAX: u32 = 10;

/// Kinds of searches whose times are kept. Beyond that all are forgotten, dropped collections too.
const KINDS_MAX: usize = 4_096;

/// Searches whose times are comparable.
pub(super) type Alike = (CollectionId, Kind);

pub(super) struct Hedges {
    percent: u32,
    /// Guards the times and the credit. Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// In hundredths of a hedge.
    credit: u32,
    times: HashMap<Alike, Times>,
}

#[derive(Default)]
struct Times {
    last: Vec<Duration>,
    count: usize,
    /// The 95th percentile.
    slow: Option<Duration>,
}

impl Hedges {
    pub(super) fn new(percent: u32) -> Self {
        Self { percent, state: Mutex::default() }
    }

    /// Counts a search, and returns the time after which it is slow.
    pub(super) fn begin(&self, alike: Alike) -> Option<Duration> {
        let mut state = self.state.lock();
        state.credit = (state.credit + self.percent).min(SAVED_MAX * 100);
        state.times.get(&alike)?.slow.filter(|_| self.percent > 0)
    }

    /// Says whether the budget allows one more hedge, and charges it.
    pub(super) fn take(&self) -> bool {
        let mut state = self.state.lock();
        state.credit.checked_sub(100).map(|left| state.credit = left).is_some()
    }

    pub(super) fn note(&self, alike: Alike, took: Duration) {
        let mut state = self.state.lock();
        if state.times.len() > KINDS_MAX {
            state.times.clear();
        }
        let times = state.times.entry(alike).or_default();
        match times.last.get_mut(times.count % TIMES_KEPT) {
            Some(oldest) => *oldest = took,
            None => times.last.push(took),
        }
        times.count += 1;
        if times.count.is_multiple_of(TIMES_BETWEEN) {
            let at = times.last.len() * 95 / 100;
            times.slow = Some(*times.last.clone().select_nth_unstable(at).1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALIKE: Alike = (CollectionId(1), Kind::Search);

    #[test]
    fn a_search_is_slow_after_the_95th_percentile_of_recent_ones() {
        let (hedges, ms) = (Hedges::new(5), Duration::from_millis);
        hedges.note(ALIKE, ms(1));
        assert_eq!(hedges.begin(ALIKE), None, "too few are known");
        (0..1_023).for_each(|at| hedges.note(ALIKE, ms(at % 256)));
        assert_eq!(hedges.begin(ALIKE), Some(ms(243)));
        assert_eq!(hedges.begin((CollectionId(1), Kind::Batch)), None);
        (0..256).for_each(|_| hedges.note(ALIKE, ms(2)));
        assert_eq!(hedges.begin(ALIKE), Some(ms(2)));
    }

    #[test]
    fn hedges_keep_to_their_share_even_if_every_search_is_slow() {
        let taken = |hedges: &Hedges| {
            let is_hedged = |_: &u32| {
                hedges.begin(ALIKE);
                hedges.take()
            };
            (0..1_000).filter(is_hedged).count()
        };
        assert_eq!((taken(&Hedges::new(5)), taken(&Hedges::new(0))), (50, 0));
        let calm = Hedges::new(5);
        (0..100_000).for_each(|_| _ = calm.begin(ALIKE));
        assert_eq!(taken(&calm), 59, "only ten were saved up");
    }
}
