//! Spares the passes over a long JSON text that cannot end in time. serde cannot be stopped within a value.

use super::Parts;
use serde_json::value::RawValue;
use std::hint::black_box;
use std::sync::LazyLock;
use std::time::Duration;
use vicinal_gate::foresee;
use vicinal_types::{Clock as _, Stopped, SystemClock};

/// A pass over a shorter text takes a few milliseconds.
const LONG_BYTES: usize = 1 << 20;

/// The values of the text by which this machine is timed, and how often that is done.
const TIMED_VALUES: usize = 1 << 14;
const TIMINGS: usize = 9;

/// The time to pass over the cheapest values. The fastest timing counts, so that it is never too long.
static TIMED: LazyLock<Duration> = LazyLock::new(|| {
    let text = format!("[{}0]", "0,".repeat(TIMED_VALUES - 1));
    let time = |_| {
        let began = SystemClock.now();
        black_box(serde_json::from_str::<&RawValue>(black_box(&text))).expect("it is JSON");
        SystemClock.now().saturating_duration_since(began)
    };
    (0..TIMINGS).map(time).min().unwrap_or_default()
});

/// Ends the request if even the fastest pass over this text would outlast its deadline.
#[inline]
pub(crate) fn before_pass(text: impl AsRef<[u8]>) -> Result<(), Stopped> {
    let text = text.as_ref();
    if text.len() < LONG_BYTES { Ok(()) } else { foresee(|left| outlasts(text, *TIMED, left)) }
}

fn outlasts(text: &[u8], timed: Duration, left: Duration) -> bool {
    let are_too_many = |values: usize| timed.mul_f64(values as f64 / TIMED_VALUES as f64) > left;
    // Counting is a pass too. It fails only for a request that has ended.
    are_too_many(text.len() / 2)
        && Parts::of(text)
            .is_ok_and(|parts| are_too_many(parts.items + parts.objects + parts.lists))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_count_towards_the_least_time() {
        let second = Duration::from_secs(1);
        let zeros = "0,".repeat(10 * TIMED_VALUES);
        let list = format!("[{zeros}0]");
        assert_eq!(
            [9, 11].map(|left| outlasts(list.as_bytes(), second, left * second)),
            [true, false]
        );
        assert!(!outlasts(format!("[\"{zeros}\"]").as_bytes(), second, second));
    }
}
