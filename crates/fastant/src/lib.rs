//! A stand-in for the part of the crate `fastant` that foyer uses, over `std::time`.
//!
//! The original measures the CPU's time stamp counter before `main`. That spins for 20 ms or more
//! in every command. foyer reads this clock only to throttle a device, which we do not ask for.
//!
//! # Invariants
//! * Nothing runs before the first call.
//!
//! # Example
//! ```
//! use std::sync::atomic::Ordering;
//!
//! let began = fastant::Atomic::new(fastant::Instant::now());
//! let took = fastant::Instant::now().duration_since(began.load(Ordering::Relaxed));
//! assert!(took.as_secs() < 3_600);
//! ```

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// A moment, in nanoseconds since the first one that was asked for.
#[derive(Clone, Copy, Debug)]
pub struct Instant(u64);

/// An [`Instant`] that threads share.
#[derive(Debug)]
pub struct Atomic(AtomicU64);

impl Instant {
    /// The present moment.
    #[expect(clippy::disallowed_methods, reason = "it is a library's clock")]
    pub fn now() -> Self {
        static FIRST: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
        Self(u64::try_from(FIRST.elapsed().as_nanos()).unwrap_or(u64::MAX))
    }

    /// The time since an earlier moment. Zero for a later one.
    pub fn duration_since(&self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Atomic {
    /// Holds a moment.
    pub fn new(instant: Instant) -> Self {
        Self(AtomicU64::new(instant.0))
    }

    /// The moment that it holds.
    pub fn load(&self, order: Ordering) -> Instant {
        Instant(self.0.load(order))
    }

    /// Replaces the moment.
    pub fn store(&self, instant: Instant, order: Ordering) {
        self.0.store(instant.0, order);
    }
}
