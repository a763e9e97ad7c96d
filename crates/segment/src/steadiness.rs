//! Tells when an index has nothing more to learn from queries, and when that changes.
//!
//! An index that has had enough queries rests, and reruns only a few to keep watch. Their misses go
//! into two cumulative sums (CUSUM; Page, 1954). If one passes its limit, queries have changed.

use parking_lot::Mutex;
use std::time::Instant;

/// A rest lasts so many times as long as the rerun before it.
const REST_TIMES: u32 = 1_000;

/// Queries before their mean is compared with.
const KNOWN_MIN: f32 = 256.0;

/// The weight that earlier queries keep after a change.
pub(crate) const KEPT_QUERIES: f32 = 128.0;

/// In standard deviations: what a query may differ for free, what one counts at most, and the limit
/// of a sum. Half as many misses again are noticed after about 80 queries. One in some thousand queries
/// gives a false alarm, which costs a second of learning.
const SLACK: f32 = 0.15;
const STEP_MAX: f32 = 4.0;
const LIMIT: f32 = 20.0;

/// The recent queries that the variance is taken from.
const VARIANCE_QUERIES: f32 = 128.0;

/// The variance if nothing is missed. One neighbour in ten is then a usual deviation.
const VARIANCE_MIN: f32 = 0.01;

/// The watch over one curve that is learned from queries. Its lock is a leaf.
#[derive(Debug, Default)]
pub struct Steadiness(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// Whether more of the same queries would change nothing.
    has_enough: bool,
    rests_until: Option<Instant>,
    variance: Option<f32>,
    /// The sums for more misses than usual, and for fewer.
    sums: [f32; 2],
}

impl Steadiness {
    /// Whether queries should be passed over.
    pub fn is_resting(&self, now: Instant) -> bool {
        self.0.lock().rests_until.is_some_and(|end| now < end)
    }

    /// Notes the time of a rerun. A rest follows if it has had enough queries.
    pub fn note_rerun(&self, began: Instant, now: Instant) {
        let (mut state, took) = (self.0.lock(), now.saturating_duration_since(began));
        state.rests_until = now.checked_add(took * REST_TIMES).filter(|_| state.has_enough);
    }

    /// Takes the misses of a query, summed over all efforts, and the same sum for the `known` queries
    /// before it, of which `enough` are needed. Returns whether queries have changed.
    pub(crate) fn add(&self, missed: f32, all_missed: f32, (known, enough): (f32, f32)) -> bool {
        let mut state = self.0.lock();
        state.has_enough = known + 1.0 >= enough;
        if known < KNOWN_MIN {
            return false;
        }
        let usual = all_missed / known;
        let variance = state.variance.unwrap_or(2.0 * usual * usual);
        let step =
            ((missed - usual) / variance.max(VARIANCE_MIN).sqrt()).clamp(-STEP_MAX, STEP_MAX);
        state.variance = Some(variance + ((missed - usual).powi(2) - variance) / VARIANCE_QUERIES);
        let [more, fewer] = state.sums;
        state.sums = [more + step, fewer - step].map(|sum| (sum - SLACK).max(0.0));
        let has_changed = state.sums.iter().any(|sum| *sum > LIMIT);
        if has_changed {
            *state = State::default();
        }
        has_changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use vicinal_types::{Clock as _, TestClock};
    use xxhash_rust::xxh3::xxh3_64;

    /// The queries after which a change was seen, if their misses are `times` the usual 0.4.
    fn alarms(times: f32, count: u32) -> Vec<u32> {
        let steadiness = Steadiness::default();
        let missed = |query: u32| {
            let luck = (xxh3_64(&query.to_le_bytes()) % 1_000 + 1) as f32 / 1_000.0;
            -0.4 * times * luck.ln()
        };
        (0..count).filter(|of| steadiness.add(missed(*of), 400.0, (1_000.0, 1_000.0))).collect()
    }

    #[test]
    fn changes_are_seen_soon_and_luck_rarely_looks_like_one() {
        assert!(alarms(1.0, 100_000).len() < 25, "{:?}", alarms(1.0, 100_000));
        for (times, within) in [(1.5, 200), (3.0, 40), (0.3, 100)] {
            assert!(!alarms(times, within).is_empty(), "{times}");
        }
    }

    #[test]
    fn it_rests_only_after_enough_queries_and_until_they_change() {
        let (steadiness, began) = (Steadiness::default(), TestClock::default().now());
        let after = |ms| began + Duration::from_millis(ms);
        let rests = |missed, known| {
            (0..16).any(|_| steadiness.add(missed, 0.0, (known, 1_000.0)));
            steadiness.note_rerun(began, after(1));
            [1_000, 1_001].map(|ms| steadiness.is_resting(after(ms)))
        };
        assert_eq!(rests(0.0, 900.0), [false; 2]);
        assert_eq!(rests(0.0, 1_000.0), [true, false]);
        assert_eq!(rests(2.0, 1_000.0), [false; 2]);
    }
}
