//! Decides which search runs next and how much may wait, by predicted cost and fairly between
//! tenants. Other reads over many rows count as searches here.
//!
//! This is start-time fair queueing. A search's virtual start is the end of its tenant's previous
//! search, or now if that is later. The earliest start runs next. So a tenant with a thousand
//! waiting searches delays another tenant by little more than one of them. A tenant's waiting and
//! running work is limited to the capacity that is still free, as a network switch shares memory
//! between ports. One tenant alone gets half of the limit and two get a third each, which leaves
//! room for a newcomer. Before a search is refused, waiting searches past their deadline are
//! dropped. A search with a deadline is also refused if the [`Pace`] of the queue would make it late.

use crate::pace::{Ahead, OVERLOADED, Pace, RETRY_MIN, TooLate};
use parking_lot::{Mutex, MutexGuard};
use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::ops::Add;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Cancel, Clock, Error, Reason, Stopped};

/// Number of tenants that are tracked before idle ones are removed.
const TENANTS_KEPT: usize = 64;

/// The queue in front of the search pools. Clones are handles to the same queue.
#[derive(Clone, Debug)]
pub struct Admission {
    inner: Arc<Inner>,
}

/// A search's share of the limit, released when dropped.
#[derive(Debug)]
pub struct Permit {
    inner: Arc<Inner>,
    tenant: Arc<str>,
    nanos: u64,
    /// The search's start in virtual time.
    begins: u64,
    /// The predicted time with which it waited, and its deadline, once it runs.
    running: Option<(u64, Option<Instant>)>,
}

/// Too much work is already waiting or running.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{OVERLOADED}: the request is predicted to take {} ms of a thread and was refused: those of database `{tenant}` that wait or run take {} ms, those of all databases {} ms, of at most {} ms (search.max_waiting_us for each thread); come again in {} ms or ask for less",
    millis(*.nanos), millis(*.tenant_nanos), millis(*.all_nanos), millis(*.limit_nanos),
    .retry_after.as_millis()
)]
pub struct Overloaded {
    /// Predicted time of the refused search.
    pub nanos: u64,
    /// The tenant that sent the search.
    pub tenant: String,
    /// Predicted time of this tenant's waiting and running searches.
    pub tenant_nanos: u64,
    /// Predicted time of all tenants' waiting and running searches.
    pub all_nanos: u64,
    /// The limit on the total predicted time.
    pub limit_nanos: u64,
    /// When there should be room.
    pub retry_after: Duration,
}

/// Statistics of the waiting and running searches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AdmissionStats {
    /// Searches that wait for a thread.
    pub waiting: u64,
    /// Predicted time of the waiting and running searches.
    pub nanos: u64,
    /// The limit on the total predicted time.
    pub limit_nanos: u64,
    /// Searches refused since the start.
    pub refused: u64,
}

impl Add for AdmissionStats {
    type Output = Self;

    /// Sums the statistics of several queues.
    fn add(self, other: Self) -> Self {
        Self {
            waiting: self.waiting + other.waiting,
            nanos: self.nanos + other.nanos,
            limit_nanos: self.limit_nanos + other.limit_nanos,
            refused: self.refused + other.refused,
        }
    }
}

type Job = Box<dyn FnOnce(Result<Permit, Stopped>) + Send>;

/// A search's position in its pool's queue: its virtual start time, then its number.
type Turn = (u64, u64);

struct Inner {
    clock: Arc<dyn Clock>,
    limit_nanos: u64,
    threads: u64,
    /// Rank: a leaf, no job runs while it is held.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The waiting searches of each pool.
    queues: Vec<BTreeMap<Turn, Waiting>>,
    /// The queue positions of searches with a deadline, keyed by deadline and number.
    deadlines: BTreeMap<(Instant, u64), (usize, Turn)>,
    tenants: HashMap<Arc<str>, Account>,
    /// The virtual start time of the search that ran last.
    now: u64,
    /// Numbers searches in the order in which they came.
    next: u64,
    nanos: u64,
    refused: u64,
    /// Searches that have left the queues and still hold their permit.
    running: usize,
    /// When the last of all searches ends, in virtual time.
    latest: u64,
    /// The tenant count at which idle tenants are removed.
    tenants_max: usize,
    /// How fast predicted time is turned into answers. None before the first search.
    pace: Option<Pace>,
}

/// The state of one tenant.
#[derive(Clone, Copy, Debug, Default)]
struct Account {
    /// When its last search ends, in virtual time.
    ends: u64,
    /// Predicted time of the tenant's waiting and running searches.
    nanos: u64,
    /// The part of it that waits.
    waiting_nanos: u64,
}

/// A search that waits.
struct Waiting {
    job: Job,
    permit: Permit,
    cancel: Cancel,
}

impl Admission {
    /// Admits searches up to a total predicted time of `limit`, for `threads` threads in `pools`
    /// pools.
    pub fn new(limit: Duration, threads: usize, pools: usize, clock: Arc<dyn Clock>) -> Self {
        let state = State {
            queues: (0..pools).map(|_| BTreeMap::new()).collect(),
            tenants_max: TENANTS_KEPT,
            ..State::default()
        };
        let inner = Inner {
            clock,
            limit_nanos: nanos(limit),
            threads: threads.max(1) as u64,
            state: Mutex::new(state),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Refuses a tenant's search that would wait for too much of its time.
    ///
    /// # Errors
    /// [`TooLate`] with the predicted wait.
    pub fn check_wait(&self, tenant: &str, cancel: &Cancel) -> Result<(), TooLate> {
        let mut state = self.inner.state.lock();
        // Every other tenant gets as much of the threads as this one, while it has searches.
        let own = state.tenants.get(tenant).map_or(0, |account| account.waiting_nanos);
        if own == 0 {
            return Ok(());
        }
        let work = state.tenants.values().map(|account| account.waiting_nanos.min(own)).sum();
        let Some(pace) = &mut state.pace else { return Ok(()) };
        let ahead = Ahead { work, since: pace.since() };
        pace.admit(ahead, cancel.time_left(), self.inner.clock.now())
            .inspect_err(|_| state.refused += 1)
    }

    /// Admits a tenant's search without waiting. If expired searches are dropped to make room,
    /// their jobs run in this call.
    ///
    /// # Errors
    /// [`Overloaded`] if too much waits or runs.
    pub fn enter(&self, tenant: &str, cost: Duration) -> Result<Permit, Overloaded> {
        let nanos = nanos(cost);
        let mut state = self.inner.state.lock();
        if self.inner.refusal(&state, tenant, nanos).is_some() {
            let late = state.take_late();
            MutexGuard::unlocked(&mut state, || {
                late.into_iter().for_each(|(waiting, stopped)| waiting.give_up(stopped));
            });
        }
        if let Some(overloaded) = self.inner.refusal(&state, tenant, nanos) {
            state.refused += 1;
            return Err(overloaded);
        }
        let tenant = match state.tenants.get_key_value(tenant) {
            Some((known, _)) => Arc::clone(known),
            None => state.meet(tenant),
        };
        let now = state.now;
        let account = state.tenants.entry(Arc::clone(&tenant)).or_default();
        let begins = account.ends.max(now);
        account.ends = begins.saturating_add(nanos);
        account.nanos += nanos;
        state.latest = state.latest.max(begins.saturating_add(nanos));
        state.nanos += nanos;
        Ok(Permit { inner: Arc::clone(&self.inner), tenant, nanos, begins, running: None })
    }

    /// Queues an admitted search for a pool. The caller must give the pool a task that [runs the
    /// next](Self::run_next) search. The job runs on the pool when its turn comes. If it expires
    /// and another search needs its room, it runs on that search's thread and gets the error.
    ///
    /// # Panics
    /// If there is no such pool.
    pub fn queue(
        &self,
        pool: usize,
        permit: Permit,
        cancel: Cancel,
        job: impl FnOnce(Result<Permit, Stopped>) + Send + 'static,
    ) {
        let mut state = self.inner.state.lock();
        state.next += 1;
        let (number, turn) = (state.next, (permit.begins, state.next));
        if let Some(deadline) = cancel.deadline() {
            state.deadlines.insert((deadline, number), (pool, turn));
        }
        if let Some(account) = state.tenants.get_mut(&permit.tenant) {
            account.waiting_nanos += permit.nanos;
        }
        if state.queues.iter().all(BTreeMap::is_empty) {
            let (now, is_idle) = (self.inner.clock.now(), state.running == 0);
            let pace = state.pace.get_or_insert_with(|| Pace::new(now));
            pace.begin(now);
            if is_idle {
                pace.wake(now);
            }
        }
        state.queues[pool].insert(turn, Waiting { job: Box::new(job), permit, cancel });
    }

    /// Runs the next search of a pool, if one is waiting.
    pub fn run_next(&self, pool: usize) {
        let mut state = self.inner.state.lock();
        let Some(((begins, number), mut next)) = state.queues[pool].pop_first() else { return };
        if let Some(deadline) = next.cancel.deadline() {
            state.deadlines.remove(&(deadline, number));
        }
        state.now = state.now.max(begins);
        state.note_left(&next.permit);
        next.permit.running = Some((next.permit.nanos, next.cancel.deadline()));
        state.running += 1;
        drop(state);
        (next.job)(Ok(next.permit));
    }

    /// Statistics of the waiting and running searches.
    pub fn stats(&self) -> AdmissionStats {
        let state = self.inner.state.lock();
        AdmissionStats {
            waiting: state.queues.iter().map(|queue| queue.len() as u64).sum(),
            nanos: state.nanos,
            limit_nanos: self.inner.limit_nanos,
            refused: state.refused,
        }
    }
}

impl Inner {
    /// Why a search must be refused, if it must. A search larger than the whole limit can pass if
    /// its tenant has no other.
    fn refusal(&self, state: &State, tenant: &str, nanos: u64) -> Option<Overloaded> {
        let account = state.tenants.get(tenant).copied().unwrap_or_default();
        let wanted = if account.nanos == 0 { 1 } else { account.nanos.saturating_add(nanos) };
        let missing = wanted.saturating_add(state.nanos).saturating_sub(self.limit_nanos);
        if missing == 0 {
            return None;
        }
        let wait = Duration::from_nanos(missing / self.threads);
        Some(Overloaded {
            nanos,
            tenant: tenant.to_owned(),
            tenant_nanos: account.nanos,
            all_nanos: state.nanos,
            limit_nanos: self.limit_nanos,
            retry_after: wait.max(RETRY_MIN),
        })
    }
}

impl State {
    /// Removes the waiting searches whose deadline has passed.
    fn take_late(&mut self) -> Vec<(Waiting, Stopped)> {
        let mut late = Vec::new();
        while let Some(first) = self.deadlines.first_entry() {
            let (pool, turn) = *first.get();
            let waiting = self.queues[pool].get(&turn);
            let Some(stopped) = waiting.and_then(|of| of.cancel.check().err()) else { break };
            first.remove();
            late.extend(self.queues[pool].remove(&turn).map(|waiting| (waiting, stopped)));
        }
        late.iter().for_each(|(waiting, _)| self.note_left(&waiting.permit));
        late
    }

    /// Notes that a search has left its queue.
    fn note_left(&mut self, permit: &Permit) {
        if let Some(account) = self.tenants.get_mut(&permit.tenant) {
            account.waiting_nanos -= permit.nanos;
        }
    }

    /// Registers a tenant, and removes tenants that have no work left.
    fn meet(&mut self, tenant: &str) -> Arc<str> {
        if self.tenants.len() >= self.tenants_max {
            let now = self.now;
            self.tenants.retain(|_, account| account.nanos > 0 || account.ends > now);
            self.tenants_max = TENANTS_KEPT.max(2 * self.tenants.len());
        }
        Arc::from(tenant)
    }
}

impl Permit {
    /// Raises the search's predicted time to `cost` after admission.
    pub fn raise(&mut self, cost: Duration) {
        self.raise_by(Duration::from_nanos(nanos(cost).saturating_sub(self.nanos)));
    }

    /// Raises the search's predicted time by `more`.
    pub fn raise_by(&mut self, more: Duration) {
        let more = nanos(more);
        let mut state = self.inner.state.lock();
        if let Some(account) = state.tenants.get_mut(&self.tenant) {
            account.ends = account.ends.saturating_add(more);
            account.nanos += more;
            let ends = account.ends;
            state.latest = state.latest.max(ends);
        }
        state.nanos += more;
        drop(state);
        self.nanos += more;
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut state = self.inner.state.lock();
        state.nanos -= self.nanos;
        if let Some((work, deadline)) = self.running {
            let now = self.inner.clock.now();
            // An expired search ends at once. If it counted, a late queue would seem fast.
            let work = if deadline.is_some_and(|at| at <= now) { 0 } else { work };
            state.running -= 1;
            state.pace.iter_mut().for_each(|pace| pace.note(work, now));
        }
        if state.nanos == 0 {
            // When all tenants are idle, none stays ahead of another.
            state.now = state.now.max(state.latest);
        }
        if let Some(account) = state.tenants.get_mut(&self.tenant) {
            account.nanos -= self.nanos;
        }
    }
}

impl Waiting {
    /// Releases the permit and tells the job why the search was stopped.
    fn give_up(self, stopped: Stopped) {
        drop(self.permit);
        (self.job)(Err(stopped));
    }
}

impl fmt::Debug for Inner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inner").field("state", &self.state).finish_non_exhaustive()
    }
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tenants, now, nanos, refused, .. } = self;
        let mut shown = f.debug_struct("State");
        shown.field("tenants", tenants).field("now", now);
        shown.field("nanos", nanos).field("refused", refused).finish_non_exhaustive()
    }
}

impl From<Overloaded> for Error {
    fn from(overloaded: Overloaded) -> Self {
        Self::exhausted(overloaded.to_string())
            .because(Reason::Overloaded)
            .retry_after(overloaded.retry_after)
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX / 4).min(u64::MAX / 4)
}

/// Fractional milliseconds, for messages.
fn millis(nanos: u64) -> f64 {
    (nanos / 1_000) as f64 / 1_000.0
}

#[cfg(test)]
mod tests;
