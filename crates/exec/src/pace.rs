//! Measures how fast a queue moves, and refuses what would wait too long in it.
//!
//! Predicted costs cannot tell that. They know nothing of other processes, of a control group's
//! quota, or of a slow disk.

use std::time::{Duration, Instant};
use vicinal_types::{Error, Reason};

/// How every refusal because of load begins. Clients know them by it, and limit their retries.
pub const OVERLOADED: &str = "the server is overloaded";

/// Progress that is this long ago counts about a third. It spans several periods of a CPU quota.
const MEMORY: Duration = Duration::from_millis(400);

/// The part of its time that a request may wait while a queue is new. A burst is then answered.
const BURST_SHARE: f64 = 0.75;

/// The same once the queue has stood for as long as the request has time. A longer queue would
/// answer no more requests, only later.
const STANDING_SHARE: f64 = 0.4;

/// A prediction counts once the oldest request has really waited for this part of the time.
const PROOF_SHARE: f64 = 0.125;

/// A queue that has refused a request counts as overloaded for so long, even if it runs empty.
const CALM_AFTER: Duration = Duration::from_secs(1);

/// The shortest time to retry. Earlier retries cost more than they save.
pub(crate) const RETRY_MIN: Duration = Duration::from_millis(1);

/// The progress of a queue while it has work. The caller chooses the unit of work.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    since: Instant,
    last: Instant,
    refused: Option<Instant>,
    standing_share: f64,
    /// Fading sums of the work done, and of the seconds that it took.
    work: f64,
    seconds: f64,
}

/// What a request would wait behind.
#[derive(Clone, Copy, Debug)]
pub struct Ahead {
    /// The work that comes first.
    pub work: u64,
    /// When the oldest of it came.
    pub since: Instant,
}

/// A request would wait for too much of its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{OVERLOADED}: the request would wait {} ms and may wait {} ms; come again later, send less, or allow more time",
    .wait.as_millis(), .patience.as_millis()
)]
pub struct TooLate {
    /// The predicted wait.
    pub wait: Duration,
    /// The longest wait that was allowed.
    pub patience: Duration,
}

impl Pace {
    /// For a queue that gets its first request.
    pub fn new(now: Instant) -> Self {
        let standing_share = STANDING_SHARE;
        Self { since: now, last: now, refused: None, standing_share, work: 0.0, seconds: 0.0 }
    }

    /// For requests that are served together, such as writes that share a sync. Their wait is all of
    /// their time, and a shorter queue would answer fewer. So they may always wait as in a burst.
    pub fn of_batches(now: Instant) -> Self {
        Self { standing_share: BURST_SHARE, ..Self::new(now) }
    }

    /// Notes that work begins after a pause. The pause says nothing about the pace.
    pub fn wake(&mut self, now: Instant) {
        self.last = self.last.max(now);
    }

    /// Notes that an empty queue gets a request. After a calm it is measured anew, since few threads
    /// were at work.
    pub fn begin(&mut self, now: Instant) {
        if !self.is_overloaded(now) {
            *self = Self { standing_share: self.standing_share, ..Self::new(now) };
        }
    }

    fn is_overloaded(&self, now: Instant) -> bool {
        self.refused.is_some_and(|at| now.saturating_duration_since(at) < CALM_AFTER)
    }

    /// The time of a request that waits for at most `wait` in a queue that stands.
    pub fn time_for(wait: Duration) -> Duration {
        wait.div_f64(STANDING_SHARE)
    }

    /// When the queue got its first request.
    pub fn since(&self) -> Instant {
        self.since
    }

    /// Notes work that is done.
    pub fn note(&mut self, work: u64, now: Instant) {
        let seconds = now.saturating_duration_since(self.last).as_secs_f64();
        let kept = MEMORY.as_secs_f64() / (MEMORY.as_secs_f64() + seconds);
        self.work = self.work * kept + work as f64;
        self.seconds = self.seconds * kept + seconds;
        self.last = self.last.max(now);
    }

    /// Lets a request with so much time left join the queue. `Duration::MAX` always may.
    ///
    /// # Errors
    /// [`TooLate`] if the prediction is too long, and waits have shown to be real.
    pub fn admit(
        &mut self,
        ahead: Ahead,
        time_left: Duration,
        now: Instant,
    ) -> Result<(), TooLate> {
        if time_left == Duration::MAX {
            return Ok(());
        }
        let is_standing = now.saturating_duration_since(self.since) > time_left;
        let patience =
            time_left.mul_f64(if is_standing { self.standing_share } else { BURST_SHARE });
        let waited = now.saturating_duration_since(ahead.since);
        if waited <= time_left.mul_f64(PROOF_SHARE) && !self.is_overloaded(now) {
            return Ok(());
        }
        let seconds = self.seconds + now.saturating_duration_since(self.last).as_secs_f64();
        // While nothing has left the queue, the oldest request is all that is known.
        let wait = Duration::try_from_secs_f64(ahead.work as f64 * seconds / self.work);
        let wait = wait.unwrap_or(waited);
        if wait <= patience {
            return Ok(());
        }
        self.refused = Some(now);
        Err(TooLate { wait, patience })
    }
}

impl From<TooLate> for Error {
    fn from(late: TooLate) -> Self {
        Self::exhausted(late.to_string())
            .because(Reason::Overloaded)
            .retry_after(late.wait.max(RETRY_MIN))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;
    use vicinal_types::{Clock as _, TestClock};

    /// Offers `load` requests in each millisecond to a queue that serves one. Returns those that were
    /// served in time, served late, and refused.
    fn offer(load: u32, milliseconds: u32, deadline_ms: u32) -> [u32; 3] {
        let (start, ms) = (TestClock::default().now(), Duration::from_millis(1));
        let (mut pace, mut queue, mut counts) = (Pace::new(start), VecDeque::new(), [0; 3]);
        for tick in 0.. {
            let now = start + ms * tick;
            for _ in 0..if tick < milliseconds { load } else { 0 } {
                let since = queue.front().copied().unwrap_or(now);
                match pace.admit(Ahead { work: queue.len() as u64, since }, ms * deadline_ms, now) {
                    Ok(()) => queue.push_back(now),
                    Err(_) => counts[2] += 1,
                }
            }
            let Some(came) = queue.pop_front() else { break };
            pace.note(1, now);
            counts[usize::from(now - came > ms * deadline_ms)] += 1;
        }
        counts
    }

    #[test]
    fn a_standing_overload_is_served_in_time_at_the_full_rate() {
        for (load, deadline_ms) in [(2, 200), (2, 1_000), (10, 200), (10, 1_000)] {
            let [in_time, late, _] = offer(load, 20_000, deadline_ms);
            assert!(in_time >= 19_800, "{load} times, {deadline_ms} ms: {in_time} in time");
            // The first burst is let in until its oldest request has waited for an eighth of the
            // deadline. At ten times the rate, the last fifth of it is late.
            let burst = load * load * deadline_ms / 8 / (load - 1);
            assert!(late <= burst / 5 + load, "{late} of a first burst of {burst}");
        }
    }

    #[test]
    fn a_burst_that_fits_its_deadline_is_not_refused() {
        assert_eq!(offer(4, 175, 1_000), [700, 0, 0]);
    }
}
