//! Cancellation and deadlines for running work.

use crate::clock::TestClock;
use crate::{Clock, Error};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// A deadline and a flag, checked between blocks of work.
///
/// Clones share the flag: the server sets it when the client disconnects.
#[derive(Clone)]
pub struct Cancel {
    clock: Arc<dyn Clock>,
    deadline: Option<Instant>,
    cancelled: Arc<AtomicBool>,
    /// The parent token, if any.
    whole: Option<Arc<Self>>,
    /// The tokens of all callers, if several wait for this work.
    waiting: Option<Arc<[Self]>>,
    /// See [`pausing_by`](Self::pausing_by).
    pause: Option<fn() -> bool>,
}

/// Why work stopped before it was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Stopped {
    /// The request's deadline passed.
    #[error("the deadline passed before the answer was ready; allow more time or ask for less")]
    Deadline,
    /// The caller went away.
    #[error("the caller cancelled the request")]
    Cancelled,
}

impl Cancel {
    /// Work that must be done by `deadline`, if there is one.
    pub fn new(clock: Arc<dyn Clock>, deadline: Option<Instant>) -> Self {
        Self { clock, deadline, cancelled: Arc::default(), whole: None, waiting: None, pause: None }
    }

    /// A token for work that is never interrupted.
    pub fn never() -> Self {
        Self::new(Arc::new(crate::SystemClock), None)
    }

    /// A child token. It stops when its parent does, and can also be cancelled alone.
    #[must_use]
    pub fn part(&self) -> Self {
        let clock = Arc::clone(&self.clock);
        Self { whole: Some(Arc::new(self.clone())), ..Self::new(clock, self.deadline) }
    }

    /// The same token, which also stops when `whole` does.
    #[must_use]
    pub fn within(self, whole: &Self) -> Self {
        Self { whole: Some(Arc::new(whole.clone())), ..self }
    }

    /// The same token, whose checks call `pause` until it returns false or the work must stop.
    #[must_use]
    pub fn pausing_by(self, pause: fn() -> bool) -> Self {
        Self { pause: Some(pause), ..self }
    }

    /// A token for work that several callers wait for. It stops once all of them have stopped.
    ///
    /// # Panics
    /// If `all` is empty.
    pub fn of_all<'a>(all: impl Iterator<Item = &'a Self>) -> Self {
        let all: Vec<Self> = all.cloned().collect();
        let latest = |latest: Option<Instant>, one: &Self| Some(latest?.max(one.deadline?));
        let first = all.first().expect("somebody waits");
        let deadline = all.iter().fold(first.deadline, latest);
        let own = Self::new(Arc::clone(&first.clock), deadline);
        Self { waiting: Some(all.into()), ..own }
    }

    /// The time until the deadline, or `Duration::MAX` if there is none.
    pub fn time_left(&self) -> Duration {
        let left = |deadline: Instant| deadline.saturating_duration_since(self.clock.now());
        self.deadline.map_or(Duration::MAX, left)
    }

    /// Asks the work to stop at its next check.
    pub fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    /// Says whether the work should go on; costs a clock read when there is a
    /// deadline, so it is called per block, not per row.
    ///
    /// # Errors
    /// [`Stopped`] once the flag is set or the deadline has passed.
    pub fn check(&self) -> Result<(), Stopped> {
        loop {
            self.check_at_once()?;
            if !self.pause.is_some_and(|pause| pause()) {
                return Ok(());
            }
        }
    }

    fn check_at_once(&self) -> Result<(), Stopped> {
        if self.cancelled.load(Ordering::Relaxed) {
            return Err(Stopped::Cancelled);
        }
        if let Some((last, others)) = self.waiting.as_ref().and_then(|all| all.split_last()) {
            return if others.iter().any(|one| one.check().is_ok()) {
                Ok(())
            } else {
                last.check()
            };
        }
        match self.deadline {
            Some(deadline) if self.clock.now() >= deadline => Err(Stopped::Deadline),
            Some(_) | None => self.whole.as_ref().map_or(Ok(()), |whole| whole.check()),
        }
    }

    /// A copy with an earlier deadline, which reserves time for steps after the work. It reserves a
    /// tenth of the remaining time, up to `most`.
    pub fn keeping_back(&self, most: Duration) -> Self {
        let keep = |deadline: Instant| {
            let left = deadline.saturating_duration_since(self.clock.now());
            deadline - most.min(left / 10)
        };
        Self { deadline: self.deadline.map(keep), ..self.clone() }
    }

    /// The instant by which the work must be done.
    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }
}

impl fmt::Debug for Cancel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Cancel")
            .field("deadline", &self.deadline)
            .field("stopped", &self.check_at_once().err())
            .finish_non_exhaustive()
    }
}

impl From<Stopped> for Error {
    fn from(stopped: Stopped) -> Self {
        match stopped {
            Stopped::Deadline => Self::deadline(stopped.to_string()),
            Stopped::Cancelled => Self::cancelled(stopped.to_string()),
        }
    }
}

impl TestClock {
    /// A token whose deadline passes after `count` reads of the clock.
    pub fn looks(count: u32) -> Cancel {
        let tick = Duration::from_millis(1);
        let (clock, start) = Self::ticking(1_000);
        let deadline = start + tick * count;
        Cancel::new(Arc::new(clock), Some(deadline))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_several_wait_for_ends_with_the_last() {
        let clock = Arc::new(TestClock::default());
        let ms = |ms| Some(clock.now() + Duration::from_millis(ms));
        let waiting = |deadline| Cancel::new(clock.clone(), deadline);
        let deadlines = |all: &[Cancel]| Cancel::of_all(all.iter()).deadline();
        assert_eq!(deadlines(&[waiting(ms(5)), waiting(ms(9)), waiting(ms(7))]), ms(9));
        assert_eq!(deadlines(&[waiting(ms(5)), waiting(None)]), None);
        let both = [waiting(None), waiting(ms(5))];
        let shared = Cancel::of_all(both.iter());
        both[0].cancel();
        assert_eq!((shared.check(), both[1].time_left()), (Ok(()), Duration::from_millis(5)));
        both[1].cancel();
        assert_eq!(shared.check(), Err(Stopped::Cancelled), "nobody waits");
    }

    #[test]
    fn a_part_of_the_time_is_kept_back_and_the_flag_is_shared() {
        let clock = Arc::new(TestClock::default());
        let ms = Duration::from_millis;
        let within = |time| Cancel::new(clock.clone(), Some(clock.now() + time));
        let kept = |time| {
            let cancel = within(time);
            cancel.keeping_back(ms(10)).deadline().expect("it has one") - clock.now()
        };
        assert_eq!(kept(ms(20)), ms(18), "a tenth");
        assert_eq!(kept(ms(1_000)), ms(990), "at most so much");
        assert_eq!(Cancel::never().keeping_back(ms(10)).deadline(), None);
        let cancel = within(ms(20));
        let early = cancel.keeping_back(ms(10));
        clock.advance(ms(19));
        assert_eq!((cancel.check(), early.check()), (Ok(()), Err(Stopped::Deadline)));
        cancel.cancel();
        assert_eq!(early.check(), Err(Stopped::Cancelled));
    }
}
