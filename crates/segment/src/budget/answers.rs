//! Memory of answers, from before their rows are copied until they are sent.

use super::MemoryBudget;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use vicinal_types::{Error, Reason, Result};

/// An answer is in memory twice: as rows and as the encoded message.
const COPIES: u64 = 2;

/// Answers up to this size are never refused. Even for all requests that may be in flight, they add
/// up to only a few large answers.
const SMALL_MAX: u64 = 64 << 10;

/// Retry delay for a refused answer. Sending the other answers takes about this long.
const RETRY_AFTER: Duration = Duration::from_millis(200);

/// The answers of a node.
#[derive(Debug)]
pub struct Answers {
    budget: Arc<MemoryBudget>,
    bytes: AtomicU64,
}

impl Answers {
    /// Starts at zero bytes.
    pub fn new(budget: Arc<MemoryBudget>) -> Self {
        Self { budget, bytes: AtomicU64::new(0) }
    }

    /// Bytes of all answers in flight.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

/// The memory reserved for one answer. Keep it until the answer is sent.
#[derive(Debug, Default)]
pub struct AnswerMemory {
    of_node: Option<Arc<Answers>>,
    bytes: AtomicU64,
    is_refused: AtomicBool,
}

impl AnswerMemory {
    /// Starts at zero bytes.
    pub fn new(of_node: Arc<Answers>) -> Self {
        Self::of(Some(of_node), 0)
    }

    /// An empty reservation for another answer of the same node.
    pub fn another(&self) -> Self {
        Self::of(self.of_node.clone(), 0)
    }

    fn of(of_node: Option<Arc<Answers>>, bytes: u64) -> Self {
        Self { of_node, bytes: AtomicU64::new(bytes), is_refused: AtomicBool::new(false) }
    }

    /// The bytes that it has reserved.
    pub fn reserved_bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// The most that one request may build on its node.
    pub(crate) fn request_bytes_max(&self) -> usize {
        self.of_node.as_ref().map_or(usize::MAX, |node| node.budget.request_bytes_max())
    }

    /// Reserves memory for more of the answer. Returns whether there was room.
    pub fn take(&self, bytes: usize) -> bool {
        let Some(node) = &self.of_node else { return true };
        let more = bytes as u64 * COPIES;
        let own = self.bytes.fetch_add(more, Ordering::Relaxed);
        let all = node.bytes.fetch_add(more, Ordering::Relaxed);
        node.budget.add(more);
        // Reads must work when memory is full of rows, so one large answer at a time is always
        // allowed.
        let has_room = own + more <= SMALL_MAX || all <= own || node.budget.has_room(0);
        if !has_room {
            self.is_refused.store(true, Ordering::Relaxed);
        }
        has_room
    }

    /// Refuses an answer for which there was no memory.
    ///
    /// # Errors
    /// `Exhausted` with the figures.
    pub fn check(&self) -> Result<()> {
        let Some(node) = self.of_node.as_ref().filter(|_| self.is_refused.load(Ordering::Relaxed))
        else {
            return Ok(());
        };
        let own = self.bytes.load(Ordering::Relaxed);
        let (others, limit) = (node.bytes().saturating_sub(own), node.budget.limit());
        Err(Error::exhausted(format!(
            "the answer takes {own} bytes of memory, others on their way take {others}, and memory.limit_bytes ({limit}) has no room for both; try again, or ask for fewer rows at once"
        ))
        .because(Reason::MemoryFull)
        .retry_after(RETRY_AFTER))
    }

    /// Splits off `parts` out of `all` parts, for one of the requests that share the answer.
    pub fn split(&self, parts: usize, all: usize) -> Self {
        let had = self.bytes.load(Ordering::Relaxed);
        let bytes = had * parts.min(all) as u64 / all.max(1) as u64;
        self.bytes.fetch_sub(bytes, Ordering::Relaxed);
        Self::of(self.of_node.clone(), bytes)
    }

    /// Hands the reservation so far to the answer's sender.
    pub(crate) fn hand_over(&self) -> Self {
        Self::of(self.of_node.clone(), self.bytes.swap(0, Ordering::Relaxed))
    }
}

impl Drop for AnswerMemory {
    fn drop(&mut self) {
        let bytes = *self.bytes.get_mut();
        if let Some(node) = self.of_node.as_ref().filter(|_| bytes > 0) {
            node.bytes.fetch_sub(bytes, Ordering::Relaxed);
            node.budget.release(bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::MemoryOptions;
    use super::*;

    #[test]
    fn large_answers_wait_for_each_other_and_small_ones_for_none() {
        let options = MemoryOptions { limit_bytes: 10 << 20, slow_percent: 80, refuse_percent: 90 };
        let budget = Arc::new(MemoryBudget::new(&options));
        let node = Arc::new(Answers::new(Arc::clone(&budget)));
        let answer = || AnswerMemory::new(Arc::clone(&node));
        budget.set_counted(5 << 20);
        let first = answer();
        assert!(first.take(1 << 20) && first.take(500 << 10) && first.check().is_ok());
        let second = answer();
        assert!(!second.take(1 << 20), "5 + 3 + 2 of 9 MiB");
        let refused = second.check().expect_err("no room");
        assert!(refused.to_string().contains("others on their way take 3121152"), "{refused}");
        assert_eq!(refused.retry_hint(), Some(RETRY_AFTER));
        drop(second);
        assert!(answer().take(10 << 10), "a small one");
        let sent = first.hand_over();
        drop(first);
        let half = sent.split(1, 2);
        drop((half.split(3, 3), half));
        assert_eq!(node.bytes(), 3_121_152 / 2);
        assert!(sent.take(3_121_152 / 4));
        assert_eq!((node.bytes(), budget.used()), (3_121_152, (5 << 20) + 3_121_152));
        drop(sent);
        assert_eq!((node.bytes(), budget.used()), (0, 5 << 20));
        budget.set_counted(10 << 20);
        let alone = answer();
        assert!(alone.take(1 << 20), "reads go on where memory is full");
        assert!(!answer().take(1 << 20));
    }
}
