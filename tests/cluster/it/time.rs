//! The simulation's time, and the clocks that nodes read.

use rand::RngExt as _;
use rand::rngs::SmallRng;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use vicinal_types::{Clock, SystemClock, TestClock};

/// Microseconds since the run began.
pub(crate) type Micros = u64;

pub(crate) const MILLI: Micros = 1_000;
pub(crate) const SECOND: Micros = 1_000 * MILLI;
pub(crate) const HOUR: Micros = 3_600 * SECOND;

/// The speeds of clocks, in percent of the true one.
pub(crate) const CLOCK_PERCENT: Range<u64> = 90..111;

/// A time within a range of milliseconds.
pub(crate) fn millis(rng: &mut SmallRng, range: Range<u64>) -> Micros {
    rng.random_range(range.start * MILLI..range.end * MILLI)
}

/// Events in the order of their times. Those of one time keep the order in which they came.
pub(crate) struct Agenda<E> {
    pub(crate) now: Micros,
    events: BTreeMap<(Micros, u64), E>,
    count: u64,
}

impl<E> Agenda<E> {
    pub(crate) fn new() -> Self {
        Self { now: 0, events: BTreeMap::new(), count: 0 }
    }

    pub(crate) fn after(&mut self, delay: Micros, event: E) {
        self.count += 1;
        self.events.insert((self.now + delay, self.count), event);
    }

    /// Moves the time to the next event.
    pub(crate) fn next(&mut self) -> Option<E> {
        let ((time, _), event) = self.events.pop_first()?;
        self.now = time;
        Some(event)
    }
}

/// A node's clock, which drifts and jumps.
pub(crate) struct NodeClock {
    start: Instant,
    percent: u64,
    elapsed: AtomicU64,
    /// Time that only this clock has seen, as after a suspended machine.
    skipped: AtomicU64,
    wall_start: AtomicU64,
}

impl NodeClock {
    pub(crate) fn new(percent: u64) -> Self {
        let (elapsed, skipped) = Default::default();
        let wall_start = AtomicU64::new(TestClock::EPOCH_MICROS);
        Self { start: SystemClock.now(), percent, elapsed, skipped, wall_start }
    }

    pub(crate) fn set(&self, now: Micros) {
        let elapsed = now * self.percent / 100 + self.skipped.load(Ordering::Relaxed);
        self.elapsed.store(elapsed, Ordering::Relaxed);
    }

    /// The true time in which this clock shows so much.
    pub(crate) fn true_time(&self, shown: Micros) -> Micros {
        (shown * 100).div_ceil(self.percent)
    }

    pub(crate) fn skip(&self, time: Micros) {
        self.skipped.fetch_add(time, Ordering::Relaxed);
    }

    /// Sets the wall time back. The steady time never goes back.
    pub(crate) fn set_back(&self, time: Micros) {
        self.wall_start.fetch_sub(time, Ordering::Relaxed);
    }
}

impl Clock for NodeClock {
    fn now(&self) -> Instant {
        self.start + Duration::from_micros(self.elapsed.load(Ordering::Relaxed))
    }

    fn unix_micros(&self) -> u64 {
        self.wall_start.load(Ordering::Relaxed) + self.elapsed.load(Ordering::Relaxed)
    }
}
