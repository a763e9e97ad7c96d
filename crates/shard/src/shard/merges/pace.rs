//! The steady rate at which the sealed rows of a shard are deleted.

use std::time::{Duration, Instant};
use vicinal_exec::MergePriority;

/// The rate is the median of so many spans. So one large delete has no rate.
const SPANS: usize = 5;
const SPAN: Duration = Duration::from_secs(1);

/// The spans before a pause of this length say nothing about the present.
const PAUSE: Duration = Duration::from_secs(5);

/// The rows a second from which a merge needs a higher priority to end before a tenth of its rows is
/// deleted. It must copy ten rows for each deleted one, at about 200 µs a row with its graph. At these
/// rates, that is the share of a busy core that the next lower priority gets.
const RAISED_FROM: f64 = 10.0;
const HIGHEST_FROM: f64 = 50.0;

#[derive(Debug, Default)]
pub(super) struct Pace {
    /// The beginning of the present span.
    began: Option<Look>,
    /// Rows a second, the latest first.
    rates: [f64; SPANS],
}

#[derive(Clone, Copy, Debug)]
struct Look {
    at: Instant,
    deleted: u64,
}

impl Pace {
    /// Notes how many rows of sealed segments are deleted now. A merge lowers that number, which
    /// spoils only one span.
    pub(super) fn note(&mut self, now: Instant, deleted: u64) {
        let look = Look { at: now, deleted };
        let began = *self.began.get_or_insert(look);
        let span = now.saturating_duration_since(began.at);
        if span < SPAN {
            return;
        }
        if span >= PAUSE {
            self.rates = [0.0; SPANS];
        }
        self.rates.rotate_right(1);
        self.rates[0] = deleted.saturating_sub(began.deleted) as f64 / span.as_secs_f64();
        self.began = Some(look);
    }

    /// Rows a second.
    pub(super) fn rate(&self) -> f64 {
        let mut rates = self.rates;
        rates.sort_unstable_by(f64::total_cmp);
        rates[SPANS / 2]
    }

    /// The lowest priority at which a merge keeps up beside busy searches.
    pub(super) fn priority(&self) -> MergePriority {
        match self.rate() {
            ..RAISED_FROM => MergePriority::Lowest,
            ..HIGHEST_FROM => MergePriority::Raised,
            _ => MergePriority::Highest,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use MergePriority::{Highest, Lowest, Raised};
    use vicinal_types::{Clock as _, TestClock};

    /// Each count is seen four times, and the next one `step` later.
    fn priority(step: Duration, counts: &[u64]) -> MergePriority {
        let clock = TestClock::default();
        let mut pace = Pace::default();
        for deleted in counts {
            for _ in 0..4 {
                pace.note(clock.now(), *deleted);
                clock.advance(step / 4);
            }
        }
        pace.priority()
    }

    #[test]
    fn only_deletes_that_go_on_raise_the_priority() {
        assert_eq!(priority(SPAN, &[0, 9, 18, 27, 36, 45]), Lowest);
        assert_eq!(priority(SPAN, &[0, 10, 20, 30]), Raised);
        assert_eq!(priority(SPAN, &[0, 300, 600, 900]), Highest);
        assert_eq!(priority(SPAN, &[0, 0, 500_000, 1_000_000]), Lowest, "one large delete");
        assert_eq!(priority(SPAN, &[0, 300, 600, 900, 0, 300]), Highest, "a merge has ended");
        assert_eq!(priority(SPAN, &[0, 300, 600, 900, 900, 900, 900]), Lowest, "they have ended");
        assert_eq!(priority(4 * PAUSE, &[0, 9_000, 18_000, 27_000]), Lowest, "now and then");
    }
}
