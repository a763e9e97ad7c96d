//! The CPU time that a merge may take while searches keep the cores busy.
//!
//! A priority cannot spread a merge over time, because its threads get every moment in which a search waits
//! for its client. So they pause at their checks for cancellation, once they have used their allowance.
//! All time here is real, since CPU time is.

use crate::build_meter::thread_micros;
use parking_lot::{Condvar, Mutex};
use rustix::time::{ClockId, clock_gettime};
use std::cell::RefCell;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Cancel, Clock as _, SystemClock};

/// A thread works for so long between two pauses, and looks at its token after as long a pause.
const SLICE: Duration = Duration::from_millis(20);

/// The load of the process is measured over so long.
const SPAN: Duration = Duration::from_millis(500);

/// The cores are busy if other work of the process takes this share of them.
const BUSY_SHARE: f64 = 0.25;

thread_local! {
    static MEMBER: RefCell<Option<Member>> = const { RefCell::new(None) };
}

/// The allowance of one merge. It has no limit until it is [set](Self::set).
#[derive(Debug)]
pub(super) struct Allowance {
    account: Mutex<Account>,
    lifted: Condvar,
}

/// How many cores a merge may take while they are busy.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limit {
    pub(super) cores: f64,
    pub(super) all_cores: f64,
}

/// Counts the CPU time of the calling thread until it is dropped.
pub(super) struct Membership(());

/// A thread that works for a merge.
struct Member {
    allowance: Arc<Allowance>,
    /// When its present slice began, and its CPU time then.
    since: Instant,
    cpu_micros: u64,
}

#[derive(Debug)]
struct Account {
    cores: Option<f64>,
    spent: Duration,
    /// The time until which the spent time has used the allowance up.
    used_until: Instant,
    /// The beginning of the present span.
    began: Reading,
    is_busy: bool,
}

/// The CPU time of the process, without the merge's.
#[derive(Clone, Copy, Debug)]
struct Reading {
    at: Instant,
    others: Duration,
}

impl Default for Allowance {
    fn default() -> Self {
        let account = Account::new(SystemClock.now(), process_time());
        Self { account: Mutex::new(account), lifted: Condvar::new() }
    }
}

impl Allowance {
    /// Makes the calling thread and those of a pool pause with it. The pool must end with the merge.
    pub(super) fn join(self: &Arc<Self>, pool: &rayon::ThreadPool) -> Membership {
        let join = || {
            let allowance = Arc::clone(self);
            let member =
                Member { allowance, since: SystemClock.now(), cpu_micros: thread_micros() };
            MEMBER.set(Some(member));
        };
        pool.broadcast(|_| join());
        join();
        Membership(())
    }

    /// Call this several times a second.
    pub(super) fn set(&self, limit: Option<Limit>) {
        let mut account = self.account.lock();
        account.set(limit, SystemClock.now(), process_time());
        if account.cores.is_none() {
            self.lifted.notify_all();
        }
    }

    /// The CPU time of its threads so far.
    pub(super) fn spent(&self) -> Duration {
        self.account.lock().spent
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        MEMBER.set(None);
    }
}

/// A token at whose checks the threads of a merge pause. They must hold no lock that others need.
pub(super) fn paced(cancel: &Cancel) -> Cancel {
    cancel.part().pausing_by(|| MEMBER.with_borrow_mut(|of| of.as_mut().is_some_and(Member::pause)))
}

impl Member {
    /// Pauses for up to a slice. Returns whether the pause must go on.
    fn pause(&mut self) -> bool {
        let now = SystemClock.now();
        if now < self.since + SLICE {
            return false;
        }
        let cpu_micros = thread_micros();
        let mut account = self.allowance.account.lock();
        account.charge(self.since, Duration::from_micros(cpu_micros - self.cpu_micros));
        self.cpu_micros = cpu_micros;
        let left = account.pause_from(now);
        if !left.is_zero() {
            self.allowance.lifted.wait_for(&mut account, left.min(SLICE));
            let paused = u64::try_from((SystemClock.now() - now).as_micros()).unwrap_or(u64::MAX);
            metrics::counter!("vicinal_compaction_paused_microseconds_total").increment(paused);
        }
        let goes_on = left > SLICE;
        if !goes_on {
            self.since = SystemClock.now();
        }
        goes_on
    }
}

impl Account {
    fn new(now: Instant, process: Duration) -> Self {
        let began = Reading { at: now, others: process };
        Self { cores: None, spent: Duration::ZERO, used_until: now, began, is_busy: false }
    }

    fn set(&mut self, limit: Option<Limit>, now: Instant, process: Duration) {
        let reading = Reading { at: now, others: process.saturating_sub(self.spent) };
        let span = now.saturating_duration_since(self.began.at);
        if span >= SPAN {
            let load = reading.others.saturating_sub(self.began.others).div_duration_f64(span);
            self.is_busy = limit.is_some_and(|limit| load >= BUSY_SHARE * limit.all_cores);
            self.began = reading;
        }
        self.cores = limit.filter(|_| self.is_busy).map(|limit| limit.cores);
        if self.cores.is_none() {
            self.used_until = now;
        }
    }

    /// Books CPU time that a thread has taken since then. An unused allowance is not saved up.
    fn charge(&mut self, since: Instant, cpu: Duration) {
        self.spent += cpu;
        if let Some(cores) = self.cores {
            self.used_until = self.used_until.max(since) + cpu.div_f64(cores);
        }
    }

    fn pause_from(&self, now: Instant) -> Duration {
        self.used_until.saturating_duration_since(now)
    }
}

fn process_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).expect("CPU time is not negative")
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{Stopped, TestClock};

    const SECOND: Duration = Duration::from_secs(1);
    const QUARTER: Option<Limit> = Some(Limit { cores: 0.25, all_cores: 2.0 });

    #[test]
    fn a_merge_pauses_only_beside_other_work() {
        let start = TestClock::default().now();
        let mut account = Account::new(start, Duration::ZERO);
        account.charge(start, 2 * SECOND);
        account.set(QUARTER, start + SECOND, 2 * SECOND + SECOND / 4);
        account.charge(start + SECOND, SECOND);
        assert_eq!(account.pause_from(start + 2 * SECOND), Duration::ZERO, "the load is its own");
        account.set(QUARTER, start + 2 * SECOND, 4 * SECOND);
        account.charge(start + 2 * SECOND, SECOND);
        assert_eq!(account.pause_from(start + 3 * SECOND), 3 * SECOND);
        account.charge(start + 60 * SECOND, SECOND);
        assert_eq!(account.pause_from(start + 61 * SECOND), 3 * SECOND, "nothing is saved up");
        account.set(None, start + 61 * SECOND, 99 * SECOND);
        assert_eq!(account.pause_from(start + 61 * SECOND), Duration::ZERO);
        assert_eq!(account.spent, 5 * SECOND);
    }

    fn limited(cores: f64) -> Arc<Allowance> {
        let allowance = Arc::new(Allowance::default());
        allowance.account.lock().cores = Some(cores);
        allowance
    }

    fn pool() -> rayon::ThreadPool {
        rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("threads")
    }

    /// Takes so much CPU time, and then at least a slice of the clock.
    fn work(cpu: Duration, cancel: &Cancel) -> Result<(), Stopped> {
        let end = u128::from(thread_micros()) + cpu.as_micros();
        while u128::from(thread_micros()) < end {
            cancel.check()?;
        }
        let end = SystemClock.now() + SLICE;
        while SystemClock.now() < end {
            std::thread::park_timeout(SLICE);
        }
        cancel.check()
    }

    #[test]
    fn all_threads_share_the_allowance() {
        let pool = pool();
        let allowance = limited(0.2);
        let cancel = paced(&Cancel::never());
        let start = SystemClock.now();
        let membership = allowance.join(&pool);
        pool.broadcast(|_| work(SECOND / 20, &cancel).unwrap());
        work(SECOND / 20, &cancel).unwrap();
        let spent = allowance.spent();
        assert!(spent >= 3 * SECOND / 20, "{spent:?}");
        assert!(SystemClock.now() - start >= 3 * SECOND / 4);
        drop(membership);
        work(SECOND / 20, &cancel).unwrap();
        assert_eq!(allowance.spent(), spent, "the thread has left");
    }

    #[test]
    fn a_pause_of_hours_ends_with_its_limit_or_its_token() {
        for is_cancelled in [false, true] {
            let pool = pool();
            let allowance = limited(1e-7);
            let whole = Cancel::never();
            let cancel = paced(&whole);
            let _membership = allowance.join(&pool);
            let end = || {
                while allowance.spent().is_zero() {
                    std::thread::park_timeout(SLICE);
                }
                if is_cancelled { whole.cancel() } else { allowance.set(None) }
            };
            let outcome = std::thread::scope(|scope| {
                scope.spawn(end);
                work(SECOND / 20, &cancel)
            });
            assert_eq!(outcome.is_err(), is_cancelled);
        }
    }
}
