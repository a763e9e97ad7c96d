//! The times of commands.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_types::Clock;

/// The times of a command, in microseconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CommandTime {
    /// The wall clock time, which may go backwards. Row expiry and `now()` in filters use it, so
    /// that a clock that was briefly ahead does not affect later writes.
    pub wall_micros: u64,
    /// A timestamp later than that of every earlier command. Use it only for ordering.
    pub order_micros: u64,
}

/// Gives each command its times.
pub struct CommandClock {
    clock: Arc<dyn Clock>,
    /// The ordering timestamp of the last command. The next one is greater.
    last: AtomicU64,
}

impl CommandClock {
    /// Takes its wall time from `clock`.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, last: AtomicU64::new(0) }
    }

    /// The times of a command for a group that has applied commands up to `applied_micros`. The
    /// applied commands may come from another process, whose clock was ahead.
    pub fn next(&self, applied_micros: u64) -> CommandTime {
        let wall_micros = self.clock.unix_micros();
        let after = |last: u64| wall_micros.max(last.max(applied_micros).saturating_add(1));
        let last =
            self.last.try_update(Ordering::AcqRel, Ordering::Acquire, |last| Some(after(last)));
        let (Ok(last) | Err(last)) = last;
        CommandTime { wall_micros, order_micros: after(last) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Instant;

    use vicinal_types::TestClock;

    /// A clock whose wall time is set by hand.
    struct Wall(TestClock, AtomicU64);

    impl Wall {
        fn at(micros: u64) -> Arc<Self> {
            Arc::new(Self(TestClock::default(), AtomicU64::new(micros)))
        }
    }

    impl Clock for Wall {
        fn now(&self) -> Instant {
            self.0.now()
        }

        fn unix_micros(&self) -> u64 {
            self.1.load(Ordering::SeqCst)
        }
    }

    #[test]
    fn the_order_never_goes_back_and_the_wall_clock_may() {
        let wall = Wall::at(100);
        let clock = CommandClock::new(wall.clone());
        let next = |now, applied| {
            wall.1.store(now, Ordering::SeqCst);
            let CommandTime { wall_micros, order_micros } = clock.next(applied);
            (wall_micros, order_micros)
        };
        assert_eq!(next(100, 0), (100, 100));
        assert_eq!(next(100, 0), (100, 101));
        assert_eq!(next(900, 0), (900, 900), "ahead");
        assert_eq!(next(102, 0), (102, 901), "and right again");
        assert_eq!(next(103, 5_000), (103, 5_001), "behind another process");
        assert_eq!(next(6_000, 5_000), (6_000, 6_000));
    }
}
