//! Holds back merges and the choice of indexes while the node refuses writes.
//!
//! A CPU quota ignores the low priority of that work. Much of it is also wasted in a rush, since its
//! segments are soon replaced or merged again.

use parking_lot::Mutex;
use std::ops::Range;
use std::time::{Duration, Instant};

/// A rush ends so long after its last refusal.
const CALM_AFTER: Duration = Duration::from_secs(2);

/// Work may still begin in one second of so many, so that a long rush leaves few segments behind.
const OPEN_ONE_IN: u64 = 10;

/// The time from the first refusal of the latest rush to its end. Its lock is a leaf.
#[derive(Debug, Default)]
pub struct Rush(Mutex<Option<Range<Instant>>>);

impl Rush {
    /// Notes that a write was refused for overload.
    pub fn note_refusal(&self, now: Instant) {
        let mut rush = self.0.lock();
        let start = rush.as_ref().filter(|rush| now < rush.end).map_or(now, |rush| rush.start);
        *rush = Some(start..now + CALM_AFTER);
    }

    /// Whether work that can wait should not begin now.
    pub(crate) fn holds_back(&self, now: Instant) -> bool {
        self.0.lock().as_ref().is_some_and(|rush| {
            let second = now.saturating_duration_since(rush.start).as_secs() + 1;
            now < rush.end && !second.is_multiple_of(OPEN_ONE_IN)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{Clock as _, TestClock};

    #[test]
    fn work_waits_during_a_rush_but_never_for_long() {
        let rush = Rush::default();
        let start = TestClock::default().now();
        let open = (0..30).filter(|second| {
            let now = start + Duration::from_secs(*second);
            if (1..=26).contains(second) {
                rush.note_refusal(now);
            }
            !rush.holds_back(now)
        });
        assert_eq!(Vec::from_iter(open), [0, 10, 20, 28, 29]);
    }
}
