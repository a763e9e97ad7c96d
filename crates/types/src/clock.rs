//! An injectable clock, so that a run can be reproduced from its seed.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// A source of time.
///
/// `now` never goes back. `unix_micros` can, when a system clock that was ahead is corrected.
pub trait Clock: Send + Sync {
    /// A monotonic instant, for deadlines and latencies.
    fn now(&self) -> Instant;

    /// Microseconds since 1970-01-01 UTC, for command times and TTLs.
    fn unix_micros(&self) -> u64;
}

/// The operating system's clocks.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    #[expect(clippy::disallowed_methods, reason = "the one home of real time")]
    fn now(&self) -> Instant {
        Instant::now()
    }

    #[expect(clippy::disallowed_methods, reason = "the one home of real time")]
    fn unix_micros(&self) -> u64 {
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH);
        since_epoch.map_or(0, |elapsed| u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX))
    }
}

/// A clock that a test moves by hand.
#[derive(Debug)]
pub struct TestClock {
    start: Instant,
    elapsed_micros: AtomicU64,
    /// How far the clock advances each time it is read.
    tick_micros: u64,
}

impl TestClock {
    /// A clock that moves on at every look, and the time at which it starts.
    pub(crate) fn ticking(tick_micros: u64) -> (Self, Instant) {
        let clock = Self { tick_micros, ..Self::default() };
        let start = clock.start;
        (clock, start)
    }

    /// The wall time at which every test clock starts: 2026-01-01 UTC.
    pub const EPOCH_MICROS: u64 = 1_767_225_600_000_000;

    /// Moves both clocks forward.
    pub fn advance(&self, by: Duration) {
        let micros = u64::try_from(by.as_micros()).unwrap_or(u64::MAX);
        self.elapsed_micros.fetch_add(micros, Ordering::SeqCst);
    }
}

impl Default for TestClock {
    fn default() -> Self {
        Self { start: SystemClock.now(), elapsed_micros: AtomicU64::new(0), tick_micros: 0 }
    }
}

impl Clock for TestClock {
    fn now(&self) -> Instant {
        let elapsed = self.elapsed_micros.fetch_add(self.tick_micros, Ordering::SeqCst);
        self.start + Duration::from_micros(elapsed)
    }

    fn unix_micros(&self) -> u64 {
        Self::EPOCH_MICROS + self.elapsed_micros.load(Ordering::SeqCst)
    }
}
