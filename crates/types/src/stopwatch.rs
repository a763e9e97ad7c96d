//! Splits the time of one request into phases.

use crate::Clock;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// A part of a request's time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Checking credentials and rates.
    Admission,
    /// Receiving and decoding the message.
    Receive,
    /// Waiting until the catalogue and the replicas are as fresh as the request asks.
    Fresh,
    /// Waiting for a model.
    Model,
    /// Waiting for other nodes.
    Forward,
    /// Waiting for a thread of a pool.
    Wait,
    /// Finding the rows that pass a search's filter.
    Filter,
    /// Checking a search and choosing its way through each segment.
    Plan,
    /// Searching the segments.
    Search,
    /// Merging the segments' results.
    Merge,
    /// Reading the columns of the hits.
    Columns,
    /// A write's wait until the log has it and its shard has applied it.
    Commit,
    /// The rest of the handler. For a count, that is nearly all of it.
    Handler,
    /// Encoding the answer and handing it to the connection.
    Send,
}

impl Phase {
    /// All phases in the order of their numbers, each with its name in metrics and logs.
    pub const ALL: [(Self, &'static str); 14] = [
        (Self::Admission, "admission"),
        (Self::Receive, "receive"),
        (Self::Fresh, "fresh"),
        (Self::Model, "model"),
        (Self::Forward, "forward"),
        (Self::Wait, "wait"),
        (Self::Filter, "filter"),
        (Self::Plan, "plan"),
        (Self::Search, "search"),
        (Self::Merge, "merge"),
        (Self::Columns, "columns"),
        (Self::Commit, "commit"),
        (Self::Handler, "handler"),
        (Self::Send, "send"),
    ];
}

/// The phase times of one request. They add up to its wall time, even if several threads work
/// on it: each stretch of time goes to the phase that ends next.
pub struct Stopwatch {
    clock: Arc<dyn Clock>,
    start: Instant,
    last_nanos: AtomicU64,
    phase_nanos: [AtomicU64; Phase::ALL.len()],
}

impl Stopwatch {
    /// Starts now.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        let start = clock.now();
        Self { clock, start, last_nanos: AtomicU64::new(0), phase_nanos: Default::default() }
    }

    /// Returns the moment it started.
    pub fn start(&self) -> Instant {
        self.start
    }

    /// Adds the time since the last lap to a phase.
    pub fn lap(&self, phase: Phase) {
        let now = self.clock.now().saturating_duration_since(self.start);
        let now = u64::try_from(now.as_nanos()).unwrap_or(u64::MAX);
        let last = self.last_nanos.fetch_max(now, Ordering::Relaxed);
        self.phase_nanos[phase as usize].fetch_add(now.saturating_sub(last), Ordering::Relaxed);
    }

    /// Returns the time of one phase.
    pub fn time(&self, phase: Phase) -> Duration {
        Duration::from_nanos(self.phase_nanos[phase as usize].load(Ordering::Relaxed))
    }

    /// Returns the nanoseconds of all phases, in their order.
    pub fn nanos(&self) -> [u64; Phase::ALL.len()] {
        self.phase_nanos.each_ref().map(|nanos| nanos.load(Ordering::Relaxed))
    }

    /// Returns the phases that took time, each with its name.
    pub fn times(&self) -> impl Iterator<Item = (&'static str, Duration)> {
        let times = Phase::ALL.into_iter().map(|(phase, name)| (name, self.time(phase)));
        times.filter(|(_, time)| !time.is_zero())
    }

    /// Returns the time up to the last lap.
    pub fn total(&self) -> Duration {
        Duration::from_nanos(self.last_nanos.load(Ordering::Relaxed))
    }
}

impl std::fmt::Debug for Stopwatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_map().entries(self.times()).finish()
    }
}
