//! One account of everything large in memory, and what happens when it fills.
//!
//! Below the first mark nothing happens. From there on, copies of indexes are released one by one
//! and no new ones are made. Builds wait, growing segments are sealed early, and writes are delayed
//! more as memory fills. From the second mark on, writes are refused. Deletes, reads and drops
//! continue.
//!
//! The components are recounted in every round of the ticker. Between rounds, the bytes of each
//! write are added as it arrives.

mod answers;
mod searches;
mod texts;

pub use answers::{AnswerMemory, Answers};
pub use searches::{SearchMemory, Searches};
pub use texts::GroupTexts;

use parking_lot::Mutex;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_types::{Error, Reason, Result, limits};

/// The delay of a write just below the mark at which writes are refused.
const DELAY_MAX: Duration = Duration::from_secs(1);

/// Retry delay for a refused write. A flush takes about this long.
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// Copies of indexes are made only up to this percentage of the first mark, so that released memory
/// is not taken again at once.
const COPIES_PERCENT: u64 = 90;

/// One request may build a third of the limit. Its message and its encoded answer come on top of that.
const REQUEST_ONE_IN: u64 = 3;

/// It may always build as much as a message has.
const REQUEST_BYTES_MIN: usize = limits::MESSAGE_BYTES_MAX;

/// How much memory may be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryOptions {
    /// The limit in bytes. 0 means the machine's memory or the control group's limit, whichever is
    /// less.
    pub limit_bytes: u64,
    /// Percent of the limit at which caches shrink, builds wait and writes are slowed down.
    pub slow_percent: u64,
    /// Percent of it from which writes are refused.
    pub refuse_percent: u64,
}

impl MemoryOptions {
    /// The limit in bytes, also where none is set.
    pub fn limit(&self) -> u64 {
        match self.limit_bytes {
            0 => vicinal_exec::memory_limit(),
            bytes => bytes,
        }
    }
}

impl Default for MemoryOptions {
    fn default() -> Self {
        Self {
            limit_bytes: 0,
            slow_percent: limits::MEMORY_SLOW_PERCENT,
            refuse_percent: limits::MEMORY_REFUSE_PERCENT,
        }
    }
}

/// How full memory is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pressure {
    /// Below the first mark.
    Calm,
    /// Caches shrink, builds wait and writes are delayed.
    Tight,
    /// Writes are refused.
    Full,
}

/// Reports bytes held outside the engine.
pub type MemorySource = Box<dyn Fn() -> u64 + Send + Sync>;

/// The node's memory account.
pub struct MemoryBudget {
    limit: u64,
    slow: u64,
    refuse: u64,
    /// All components as of the last count.
    counted: AtomicU64,
    /// Bytes added since the last count.
    since: AtomicU64,
    /// Bytes that a job is waiting for while no other runs: since the last count, and before it.
    wanted: [AtomicU64; 2],
    /// Rank: a leaf.
    sources: Mutex<Vec<(&'static str, MemorySource)>>,
    /// Reports the memory of the whole process.
    process: OnceLock<MemorySource>,
}

impl std::fmt::Debug for MemoryBudget {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MemoryBudget").field("used", &self.used()).finish_non_exhaustive()
    }
}

impl MemoryBudget {
    /// An account in which nothing is counted yet.
    pub fn new(options: &MemoryOptions) -> Self {
        let limit = options.limit();
        let percent = |part| limit / 100 * part + limit % 100 * part / 100;
        Self {
            limit,
            slow: percent(options.slow_percent),
            refuse: percent(options.refuse_percent),
            counted: AtomicU64::new(0),
            since: AtomicU64::new(0),
            wanted: Default::default(),
            sources: Mutex::default(),
            process: OnceLock::new(),
        }
    }

    /// Registers memory held outside the engine.
    pub fn add_source(&self, name: &'static str, source: MemorySource) {
        self.sources.lock().push((name, source));
    }

    /// Registers the process's total, so that memory outside all components is counted too.
    pub fn set_process(&self, bytes: MemorySource) {
        // A second source would report the same value.
        let _second = self.process.set(bytes);
    }

    /// Bytes of the process beyond the counted ones.
    pub fn uncounted(&self, counted: u64) -> u64 {
        self.process.get().map_or(0, |bytes| bytes().saturating_sub(counted))
    }

    /// Bytes held outside the engine, by name.
    pub fn others(&self) -> Vec<(&'static str, u64)> {
        self.sources.lock().iter().map(|(name, source)| (*name, source())).collect()
    }

    /// Takes a new count of all components.
    pub fn set_counted(&self, bytes: u64) {
        self.since.store(0, Ordering::Relaxed);
        self.counted.store(bytes, Ordering::Relaxed);
        let [since, before] = &self.wanted;
        before.store(since.swap(0, Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Reports that a job waits for `bytes` bytes, so that copies make room. Repeat the call while
    /// the job waits.
    pub fn want(&self, bytes: u64) {
        self.wanted[0].store(bytes, Ordering::Relaxed);
    }

    /// Bytes that work waits for.
    fn wanted(&self) -> u64 {
        let [since, before] = &self.wanted;
        since.load(Ordering::Relaxed).max(before.load(Ordering::Relaxed))
    }

    /// Whether a job waits for memory that copies may be holding.
    pub fn is_wanted(&self) -> bool {
        let wanted = self.wanted();
        wanted > 0 && !self.has_room(wanted)
    }

    /// Adds bytes allocated between two counts.
    pub fn add(&self, bytes: u64) {
        self.since.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Subtracts bytes released between two counts, so that they can be used before the next count.
    pub fn release(&self, bytes: u64) {
        let mut left = bytes;
        for counter in [&self.since, &self.counted] {
            let take = |count: u64| Some(count.saturating_sub(left));
            let had = counter.try_update(Ordering::Relaxed, Ordering::Relaxed, take);
            left = left.saturating_sub(had.unwrap_or(0));
        }
    }

    /// Bytes in use.
    pub fn used(&self) -> u64 {
        self.counted.load(Ordering::Relaxed).saturating_add(self.since.load(Ordering::Relaxed))
    }

    /// The limit in bytes.
    pub fn limit(&self) -> u64 {
        self.limit
    }

    /// The most that one request may build.
    fn request_bytes_max(&self) -> usize {
        usize::try_from(self.limit / REQUEST_ONE_IN).unwrap_or(usize::MAX).max(REQUEST_BYTES_MIN)
    }

    /// How full the memory is.
    pub fn pressure(&self) -> Pressure {
        match self.used() {
            used if used >= self.refuse => Pressure::Full,
            used if used >= self.slow => Pressure::Tight,
            _ => Pressure::Calm,
        }
    }

    /// How long to delay a write. Zero below the first mark, then rising linearly to [`DELAY_MAX`]
    /// at the second.
    pub fn write_delay(&self) -> Duration {
        let beyond = self.used().saturating_sub(self.slow);
        delay(beyond, self.refuse.saturating_sub(self.slow))
    }

    /// Whether a copy of `bytes` bytes leaves enough room.
    pub(crate) fn has_room_for_copy(&self, bytes: u64) -> bool {
        let used = self.used().saturating_add(self.wanted());
        used.saturating_add(bytes) <= self.slow / 100 * COPIES_PERCENT
    }

    /// Refuses requests that add data while memory is full.
    ///
    /// # Errors
    /// `Exhausted` with the figures.
    pub fn check_write(&self) -> Result<()> {
        let (used, refuse, limit) = (self.used(), self.refuse, self.limit);
        if used < refuse {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "{used} bytes of memory are in use, writes are refused from {refuse} of {limit} on; reads, deletes and drops go on; wait for segments to be sealed, or raise memory.limit_bytes"
        ))
        .because(Reason::MemoryFull)
        .retry_after(RETRY_AFTER))
    }

    /// Whether a job fits below the mark from which writes are refused.
    pub fn has_room(&self, bytes: u64) -> bool {
        self.used().saturating_add(bytes) <= self.refuse
    }

    /// Bytes left for a job below the refusal mark, if `spare` bytes were released.
    pub fn room_without(&self, spare: u64) -> u64 {
        self.refuse.saturating_sub(self.used().saturating_sub(spare))
    }

    /// Refuses a job that would not fit below the mark at which writes are refused.
    ///
    /// # Errors
    /// `Exhausted` with the figures.
    pub fn check_job(&self, what: &str, bytes: u64) -> Result<()> {
        let (used, refuse, limit) = (self.used(), self.refuse, self.limit);
        if self.has_room(bytes) {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "{what} needs about {bytes} bytes of memory, {used} are in use and {refuse} of {limit} may be; make room, or raise memory.limit_bytes"
        ))
        .because(Reason::MemoryFull))
    }
}

/// The delay of a write when usage is `beyond` bytes past a mark, and writes are refused `room`
/// bytes past it.
pub fn delay(beyond: u64, room: u64) -> Duration {
    DELAY_MAX.mul_f64((beyond as f64 / room.max(1) as f64).min(1.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fuller_the_slower_until_writes_are_refused() {
        let options = MemoryOptions { limit_bytes: 1_000, slow_percent: 80, refuse_percent: 90 };
        let budget = MemoryBudget::new(&options);
        budget.set_counted(799);
        assert_eq!((budget.pressure(), budget.write_delay()), (Pressure::Calm, Duration::ZERO));
        assert!(budget.has_room_for_copy(0) == (799 <= 720) && budget.check_write().is_ok());
        budget.add(51);
        assert_eq!((budget.used(), budget.pressure()), (850, Pressure::Tight));
        assert_eq!(budget.write_delay(), DELAY_MAX / 2);
        assert!(budget.check_job("a build", 50).is_ok());
        let refused = budget.check_job("a build", 51).expect_err("beyond").to_string();
        assert!(refused.contains("51 bytes") && refused.contains("900 of 1000"), "{refused}");
        budget.add(50);
        let refused = budget.check_write().expect_err("full");
        assert!(refused.to_string().contains("900 bytes of memory"), "{refused}");
        assert_eq!(refused.retry_hint(), Some(RETRY_AFTER));
        budget.set_counted(100);
        assert_eq!(budget.used(), 100);
        assert!(budget.has_room_for_copy(600) && !budget.has_room_for_copy(700));
    }

    #[test]
    fn copies_make_room_for_work_that_waits() {
        let options = MemoryOptions { limit_bytes: 1_000, slow_percent: 80, refuse_percent: 90 };
        let budget = MemoryBudget::new(&options);
        budget.set_counted(500);
        assert!(!budget.is_wanted() && budget.has_room_for_copy(200));
        assert_eq!([budget.room_without(0), budget.room_without(300)], [400, 700]);
        budget.want(600);
        budget.set_counted(500);
        assert!(budget.is_wanted() && !budget.has_room_for_copy(200));
        budget.set_counted(500);
        assert!(!budget.is_wanted(), "nobody has asked since");
        budget.add(50);
        budget.release(150);
        assert_eq!(budget.used(), 400);
        budget.release(1_000);
        assert_eq!(budget.used(), 0);
        budget.set_counted(500);
        budget.want(400);
        assert!(!budget.is_wanted(), "there is room");
    }

    #[test]
    fn without_a_limit_the_machine_is_the_limit() {
        let budget = MemoryBudget::new(&MemoryOptions::default());
        assert_eq!(budget.limit(), vicinal_exec::memory_limit());
        budget.add_source("others", Box::new(|| 7));
        assert_eq!(budget.others(), [("others", 7)]);
        assert_eq!(budget.uncounted(7), 0);
        budget.set_process(Box::new(|| 100));
        assert_eq!([budget.uncounted(7), budget.uncounted(101)], [93, 0]);
    }
}
