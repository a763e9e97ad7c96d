//! Tells a load from other writes.
//!
//! A *load* is a long run of fast writes. Its segments get no index each. They wait for its end, and
//! one merge then builds one graph for all of them.

use std::time::{Duration, Instant};

/// A run of writes is a load from this many rows on.
pub const LOAD_ROWS_MIN: u64 = 1 << 16;

/// A run ends when too few rows come in this time. A slow disk can stall a writer for seconds.
const WINDOW: Duration = Duration::from_secs(5);

/// The rows in a window that keep a run going.
const WINDOW_ROWS: u64 = 5_000;

/// The same if the shard is searched. Its graphs should then follow the writes where they can.
const SEARCHED_WINDOW_ROWS: u64 = 100_000;

/// A shard counts as searched from this many searches in a window.
const WINDOW_SEARCHES: u64 = 5;

/// A shard's counters at one time.
#[derive(Clone, Copy, Debug)]
pub struct Traffic {
    /// The time.
    pub at: Instant,
    /// Rows written so far.
    pub rows: u64,
    /// Searches so far.
    pub searches: u64,
}

/// Watches the traffic of a shard.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The rows before the present run.
    rows_before: u64,
    /// The beginning of the present window.
    window: Traffic,
}

impl Load {
    /// Begins without a run.
    pub fn new(now: Traffic) -> Self {
        Self { rows_before: now.rows, window: now }
    }

    /// Takes the counters, several times a second. Returns whether a load is going on.
    pub fn watch(&mut self, now: Traffic) -> bool {
        let (rows, searches) = (now.rows - self.window.rows, now.searches - self.window.searches);
        let needed = if searches < WINDOW_SEARCHES { WINDOW_ROWS } else { SEARCHED_WINDOW_ROWS };
        if now.at >= self.window.at + WINDOW {
            if rows < needed {
                self.rows_before = now.rows;
            }
            self.window = now;
        } else if rows >= SEARCHED_WINDOW_ROWS {
            self.window = now;
        }
        now.rows - self.rows_before >= LOAD_ROWS_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{Clock as _, SystemClock};

    /// The seconds of a load, when each of a hundred has these rows and searches, and ten more none.
    fn loading(rows: u64, searches: u64) -> Option<(u64, u64)> {
        let began = SystemClock.now();
        let traffic = |second: u64| Traffic {
            at: began + Duration::from_secs(second),
            rows: rows * second.min(100),
            searches: searches * second,
        };
        let mut load = Load::new(traffic(0));
        let seconds: Vec<_> = (1..=110).filter(|second| load.watch(traffic(*second))).collect();
        Some((*seconds.first()?, *seconds.last()?))
    }

    #[test]
    fn a_load_is_long_and_fast_and_faster_still_beside_searches() {
        assert_eq!(loading(200_000, 0), Some((1, 104)));
        assert_eq!(loading(2_000, 0), Some((33, 104)));
        assert_eq!(loading(900, 0), None);
        assert_eq!(loading(10_000, 1), None);
        assert_eq!(loading(25_000, 500), Some((3, 104)));
    }
}
