//! Which requests get a trace, and the queue in which they wait.

use crate::ended::Ended;
use crate::trace::Trace;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tokio::sync::mpsc;
use vicinal_config::TracesConfig;
use vicinal_types::Clock;

/// The traces that may wait for the collector.
const QUEUED_MAX: usize = 10_000;

/// The traces on their way to the collector.
pub struct TraceQueue {
    /// None without a collector.
    share: Option<f64>,
    per_second: f64,
    /// Rank: a leaf.
    bucket: Mutex<Bucket>,
    sender: mpsc::Sender<Arc<Ended>>,
    receiver: Mutex<Option<mpsc::Receiver<Arc<Ended>>>>,
    /// While memory is short, one in so many is dropped.
    shed_one_in: AtomicU64,
    dropped: AtomicU64,
}

struct Bucket {
    tokens: f64,
    filled: Instant,
    taken: u64,
}

impl TraceQueue {
    pub(super) fn new(config: &TracesConfig, now: Instant) -> Self {
        let ((sender, receiver), per_second) =
            (mpsc::channel(QUEUED_MAX), config.per_second as f64);
        Self {
            share: (!config.endpoint.is_empty()).then_some(config.share),
            per_second,
            bucket: Mutex::new(Bucket { tokens: 2.0 * per_second, filled: now, taken: 0 }),
            sender,
            receiver: Mutex::new(Some(receiver)),
            shed_one_in: AtomicU64::new(0),
            dropped: AtomicU64::new(0),
        }
    }

    /// Hands out the other end of the queue, once.
    pub fn take_receiver(&self) -> Option<mpsc::Receiver<Arc<Ended>>> {
        self.receiver.lock().take()
    }

    /// Tells which share of its memory the node uses.
    pub fn set_memory_share(&self, share: f64) {
        let one_in = if share >= 0.9 {
            2
        } else if share >= 0.8 {
            5
        } else {
            0
        };
        self.shed_one_in.store(one_in, Ordering::Relaxed);
    }

    /// Counts traces that were due and are lost.
    pub fn count_dropped(&self, reason: &'static str, count: u64) {
        self.dropped.fetch_add(count, Ordering::Relaxed);
        count_metric(reason, count);
    }

    /// Those counted so far.
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Decides whether a request gets a trace. One that `is_due` was slow, failed or is sampled.
    pub(super) fn admits(&self, trace: &Trace, is_due: bool, clock: &dyn Clock) -> bool {
        if !self.share.is_some_and(|share| is_due || trace.is_within(share)) {
            return false;
        }
        let (now, mut bucket) = (clock.now(), self.bucket.lock());
        let gained = now.saturating_duration_since(bucket.filled).as_secs_f64() * self.per_second;
        (bucket.tokens, bucket.filled) = ((bucket.tokens + gained).min(2.0 * self.per_second), now);
        // Ordinary requests leave half of the bucket, or on a busy node they would take every token.
        if bucket.tokens < if is_due { 1.0 } else { self.per_second + 1.0 } {
            drop(bucket);
            if is_due {
                self.count_dropped("rate", 1)
            } else {
                count_metric("thinned", 1)
            }
            return false;
        }
        (bucket.tokens, bucket.taken) = (bucket.tokens - 1.0, bucket.taken + 1);
        let is_shed = bucket.taken.checked_rem(self.shed_one_in.load(Ordering::Relaxed)) == Some(0);
        drop(bucket);
        if is_shed {
            self.count_dropped("memory", 1);
        }
        !is_shed
    }

    pub(super) fn push(&self, ended: Arc<Ended>) {
        if self.sender.try_send(ended).is_err() {
            self.count_dropped("queue", 1);
        }
    }
}

fn count_metric(reason: &'static str, count: u64) {
    metrics::counter!("vicinal_traces_dropped_total", "reason" => reason).increment(count);
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use vicinal_types::TestClock;

    #[test]
    fn ordinary_requests_leave_tokens_for_slow_ones_and_short_memory_sheds() {
        let config =
            TracesConfig { endpoint: "x".to_owned(), share: 1.0, ..TracesConfig::default() };
        let (clock, trace) = (TestClock::default(), Trace::of(&http::HeaderMap::new(), 1));
        let queue = TraceQueue::new(&config, clock.now());
        let admitted = |is_due| (0..100).filter(|_| queue.admits(&trace, is_due, &clock)).count();
        assert_eq!((admitted(false), queue.dropped()), (10, 0));
        assert_eq!((admitted(true), queue.dropped()), (10, 90));
        for (memory, kept) in [(0.79, 20), (0.8, 16), (0.9, 10)] {
            clock.advance(Duration::from_secs(60));
            queue.set_memory_share(memory);
            assert_eq!(admitted(true), kept);
        }
    }
}
