//! The writes of each collection that wait for their outcome.
//!
//! A write in the log's queue is applied whether or not its caller still waits. So one that would be
//! late is refused before it gets there.

use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Instant;
use vicinal_engine::{Ahead, Pace};
use vicinal_types::{Cancel, Clock, CollectionId, Result};

/// A write costs as much as so many of its bytes, beside those that it has.
const WRITE_BYTES: u64 = 4 << 10;

pub(crate) struct Backlog {
    clock: Arc<dyn Clock>,
    /// Has only the collections with writes on their way. Rank: a leaf.
    queues: Mutex<HashMap<CollectionId, Queue>>,
}

struct Queue {
    pace: Pace,
    /// When each write came, by its number.
    came: BTreeMap<u64, Instant>,
    next: u64,
    work: u64,
}

/// A write counts until this is dropped.
pub(super) struct Counted {
    backlog: Arc<Backlog>,
    collection: CollectionId,
    number: u64,
    work: u64,
}

impl Backlog {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { clock, queues: Mutex::default() })
    }

    /// Counts a write of so many bytes.
    ///
    /// # Errors
    /// `Exhausted` if it would wait for too much of its time.
    pub(super) fn enter(
        self: &Arc<Self>,
        collection: CollectionId,
        bytes: u64,
        cancel: &Cancel,
    ) -> Result<Counted> {
        let (now, work) = (self.clock.now(), WRITE_BYTES + bytes);
        let mut queues = self.queues.lock();
        let queue = queues.entry(collection).or_insert_with(|| Queue {
            pace: Pace::of_batches(now),
            came: BTreeMap::new(),
            next: 0,
            work: 0,
        });
        if let Some((_, &since)) = queue.came.first_key_value() {
            queue.pace.admit(Ahead { work: queue.work, since }, cancel.time_left(), now)?;
        }
        (queue.next, queue.work) = (queue.next + 1, queue.work + work);
        queue.came.insert(queue.next, now);
        Ok(Counted { backlog: Arc::clone(self), collection, number: queue.next, work })
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        let (now, mut queues) = (self.backlog.clock.now(), self.backlog.queues.lock());
        let Some(queue) = queues.get_mut(&self.collection) else { return };
        queue.came.remove(&self.number);
        queue.work -= self.work;
        queue.pace.note(self.work, now);
        if queue.came.is_empty() {
            queues.remove(&self.collection);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use vicinal_types::TestClock;

    #[test]
    fn a_slow_disk_is_no_overload_while_writes_are_in_time() {
        let (clock, ms) = (Arc::new(TestClock::default()), Duration::from_millis(1));
        let backlog = Backlog::new(clock.clone());
        let mut waiting = std::collections::VecDeque::new();
        // Each write takes 200 of its 400 ms, however many there are.
        for number in 0..1_000 {
            let cancel = Cancel::new(clock.clone(), Some(clock.now() + 400 * ms));
            let counted = backlog.enter(CollectionId(1), 0, &cancel);
            // The first ones to end are all that is known of the pace, and they seem slow.
            assert!(counted.is_ok() || number < 100, "write {number}");
            waiting.push_back(counted);
            clock.advance(10 * ms);
            waiting.drain(..waiting.len().saturating_sub(19));
        }
    }

    #[test]
    fn a_slow_collection_refuses_its_own_writes_only() {
        let (clock, ms) = (Arc::new(TestClock::default()), Duration::from_millis(1));
        let backlog = Backlog::new(clock.clone());
        let enter = |collection, time| {
            let cancel = Cancel::new(clock.clone(), Some(clock.now() + ms * time));
            backlog.enter(CollectionId(collection), 0, &cancel)
        };
        let mut waiting = Vec::from_iter((0..100).map(|_| enter(1, 200).expect("a burst")));
        for _ in 0..10 {
            clock.advance(10 * ms);
            waiting.remove(0);
        }
        let refusal = enter(1, 200).map(drop).expect_err("900 ms are ahead");
        assert_eq!(refusal.retry_hint().map(|wait| (wait + ms / 2).as_millis()), Some(900));
        assert!(enter(1, 2_000).is_ok() && enter(2, 200).is_ok());
        waiting.clear();
        assert!(backlog.queues.lock().is_empty());
    }
}
