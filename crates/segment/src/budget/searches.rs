//! The budget of one search: the memory of all that grows with its request, and its deadline.
//!
//! Each factor of a request has a limit, but their products have none. So whatever is built for each query,
//! stage, key, facet or row is charged here while it grows. A batch has one budget.

use super::MemoryBudget;
use std::sync::atomic::{AtomicIsize, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use vicinal_types::{Cancel, Clock, Error, Reason, Result, Stopped};

/// The node counts a search in steps of this size. So small ones share no counter, and are never refused.
const STEP_BYTES: usize = 256 << 10;

/// A partial answer may go on for so much time after it has seen its deadline pass. A small one first gets so many
/// looks, and hardly needs more. So it does not depend on when its thread gets a core.
const FREE_LOOKS: usize = 16;
const OVERTIME: Duration = Duration::from_millis(50);

/// A large search takes about this long.
const RETRY_AFTER: Duration = Duration::from_millis(500);

/// The searches of a node.
#[derive(Debug)]
pub struct Searches {
    budget: Arc<MemoryBudget>,
    /// It is negative for a moment if a release overtakes the charge of another thread.
    steps: AtomicIsize,
}

/// A share of one search's budget. It is given back when it is dropped.
pub struct SearchMemory {
    search: Arc<Account>,
    bytes: AtomicUsize,
}

struct Account {
    node: Arc<Searches>,
    cancel: Cancel,
    overtime: Option<Overtime>,
    bytes: AtomicUsize,
}

/// The time after the deadline in which a partial answer is put together.
struct Overtime {
    clock: Arc<dyn Clock>,
    late_looks: AtomicUsize,
    end: OnceLock<Instant>,
}

impl Overtime {
    fn goes_on(&self, bytes: usize) -> bool {
        if bytes < STEP_BYTES && self.late_looks.fetch_add(1, Relaxed) < FREE_LOOKS {
            return true;
        }
        let now = self.clock.now();
        now < *self.end.get_or_init(|| now + OVERTIME)
    }
}

impl Searches {
    /// Starts without any.
    pub fn new(budget: Arc<MemoryBudget>) -> Self {
        Self { budget, steps: AtomicIsize::new(0) }
    }

    /// The budget of a search that ends when `cancel` says so.
    pub fn begin(self: &Arc<Self>, cancel: Cancel) -> SearchMemory {
        SearchMemory::new(Arc::new(self.account(cancel)))
    }

    /// The same for one that puts a partial answer together after its deadline.
    pub fn begin_partial(self: &Arc<Self>, cancel: Cancel, clock: Arc<dyn Clock>) -> SearchMemory {
        let overtime = Overtime { clock, late_looks: AtomicUsize::new(0), end: OnceLock::new() };
        SearchMemory::new(Arc::new(Account { overtime: Some(overtime), ..self.account(cancel) }))
    }

    fn account(self: &Arc<Self>, cancel: Cancel) -> Account {
        Account { node: Arc::clone(self), cancel, overtime: None, bytes: AtomicUsize::new(0) }
    }

    /// Refuses a search that has grown to so many bytes, if it is too large by itself or beside the others.
    fn check(&self, bytes: usize) -> Result<()> {
        let max = self.budget.request_bytes_max();
        if bytes > max {
            return Err(Error::exhausted(format!(
                "the request needs more than {max} bytes of memory, its share of memory.limit_bytes; send fewer queries at once, or ask for fewer rows, facets, keys or parameters"
            )));
        }
        // Reads must work when memory is full of rows, so there is always room for one budget.
        let all_max = if self.budget.has_room(0) { max.saturating_mul(2) } else { max };
        let all = usize::try_from(self.steps.load(Relaxed)).unwrap_or(0) * STEP_BYTES;
        if all > all_max {
            return Err(Error::exhausted(format!(
"the running searches need more than {all_max} bytes of memory together, their share of memory.limit_bytes; try again, or ask for less at once"
)).because(Reason::MemoryFull).retry_after(RETRY_AFTER));
        }
        Ok(())
    }
}

impl SearchMemory {
    fn new(search: Arc<Account>) -> Self {
        Self { search, bytes: AtomicUsize::new(0) }
    }

    /// An empty share of the same budget, for something that is freed at another time.
    pub fn another(&self) -> Self {
        Self::new(Arc::clone(&self.search))
    }

    /// Charges more bytes, and looks at the deadline now and then. Call it before they are built, or after
    /// a piece that one limit bounds.
    ///
    /// # Errors
    /// `Exhausted` naming the limit, and those of [`check_time`](Self::check_time).
    pub fn take(&self, bytes: usize) -> Result<()> {
        let node = &self.search.node;
        if bytes > STEP_BYTES {
            // What can never fit is not counted, or it would have others refused for a moment.
            node.check(bytes)?;
        }
        self.bytes.fetch_add(bytes, Relaxed);
        let before = self.search.bytes.fetch_add(bytes, Relaxed);
        let steps = steps_above(before, bytes);
        if steps == 0 {
            return Ok(());
        }
        node.steps.fetch_add(steps, Relaxed);
        node.check(before + bytes)?;
        self.check_time()
    }

    /// Charges or gives back so much that this share has `bytes`.
    ///
    /// # Errors
    /// As [`take`](Self::take).
    pub fn set(&mut self, bytes: usize) -> Result<()> {
        let held = *self.bytes.get_mut();
        if bytes > held {
            return self.take(bytes - held);
        }
        self.release(held - bytes);
        Ok(())
    }

    /// Says whether the search should go on.
    ///
    /// # Errors
    /// `Deadline` or `Cancelled`.
    pub fn check_time(&self) -> Result<()> {
        let goes_on = |overtime: &Overtime| overtime.goes_on(self.search.bytes.load(Relaxed));
        match self.search.cancel.check() {
            Err(Stopped::Deadline) if self.search.overtime.as_ref().is_some_and(goes_on) => Ok(()),
            outcome => Ok(outcome?),
        }
    }

    fn release(&mut self, bytes: usize) {
        *self.bytes.get_mut() -= bytes;
        let after = self.search.bytes.fetch_sub(bytes, Relaxed) - bytes;
        let steps = steps_above(after, bytes);
        if steps > 0 {
            self.search.node.steps.fetch_sub(steps, Relaxed);
        }
    }
}

impl Drop for SearchMemory {
    fn drop(&mut self) {
        let bytes = *self.bytes.get_mut();
        self.release(bytes);
    }
}

/// The steps that `more` bytes on top of `base` complete.
fn steps_above(base: usize, more: usize) -> isize {
    ((base + more) / STEP_BYTES - base / STEP_BYTES).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::super::MemoryOptions;
    use super::*;
    use vicinal_types::{ErrorKind, TestClock};

    const MIB: usize = 1 << 20;

    fn node() -> Arc<Searches> {
        let options = MemoryOptions { limit_bytes: 300 << 20, ..MemoryOptions::default() };
        Arc::new(Searches::new(Arc::new(MemoryBudget::new(&options))))
    }

    #[test]
    fn shares_add_up_and_are_given_back() {
        let node = node();
        let mut first = node.begin(Cancel::never());
        first.take(60 * MIB + 1).expect("below a third");
        let refused = first.another().take(41 * MIB).expect_err("beyond it");
        assert_eq!((refused.kind(), refused.retry_hint()), (ErrorKind::Exhausted, None));
        first.set(MIB - 1).expect("less");
        first.another().take(99 * MIB).expect("there is room again");
        drop(first);
        assert_eq!(node.steps.load(Relaxed), 0);
    }

    #[test]
    fn large_searches_wait_for_each_other_and_small_ones_for_none() {
        let node = node();
        let begin = || node.begin(Cancel::never());
        let running = [begin(), begin()];
        running.iter().for_each(|search| search.take(100 * MIB).expect("two budgets"));
        assert_eq!(begin().take(MIB).expect_err("a third").retry_hint(), Some(RETRY_AFTER));
        begin().take(STEP_BYTES - 1).expect("a small one");
        drop(running);
        node.budget.set_counted(300 << 20);
        let alone = begin();
        alone.take(100 * MIB).expect("reads go on where memory is full");
        begin().take(MIB).expect_err("but only within one budget");
    }

    #[test]
    fn growth_ends_at_the_deadline_and_that_of_a_partial_answer_a_little_later() {
        let clock = Arc::new(TestClock::default());
        let late = Cancel::new(clock.clone(), Some(clock.now()));
        let kind = |memory: &SearchMemory| memory.take(MIB).err().map(|error| error.kind());
        assert_eq!(kind(&node().begin(late.clone())), Some(ErrorKind::Deadline));
        let partial = node().begin_partial(late, clock.clone());
        for _ in 0..FREE_LOOKS / 2 {
            partial.check_time().expect("it is small");
            clock.advance(OVERTIME);
        }
        assert_eq!(kind(&partial), None);
        clock.advance(OVERTIME);
        assert_eq!(kind(&partial), Some(ErrorKind::Deadline));
    }
}
