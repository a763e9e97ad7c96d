//! The checks of files on a running node: their pace, and what they have found.

use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};
use vicinal_types::{Cancel, Clock, CollectionId, GroupId, Stopped, Threads};

/// All checks together work one part in so many of the time. That is 5 % of two cores.
const WORK_ONE_IN: u32 = 10;

/// A check rests after so much work, which is what a search may have to wait for.
const WORK_MIN: Duration = Duration::from_millis(2);

/// Longer work counts as this much, since the process has probably stood still.
const WORK_MAX: Duration = Duration::from_millis(200);

/// How long a problem is remembered, if no later check of its shard is clean.
const REMEMBERED: Duration = Duration::from_hours(7 * 24);

/// The checks of a node.
pub struct Checks {
    threads: Threads,
    running: AtomicU32,
    /// Guards the last problem of each shard, and its time. Rank: a leaf.
    found: Mutex<BTreeMap<GroupId, (Instant, String)>>,
    has_news: AtomicBool,
    /// Guards the files that wait for a check. None repeats, so the node's files bound them. Rank: a leaf.
    suspects: Mutex<VecDeque<Suspect>>,
}

/// A file that a reader has found damaged. Clones and the halves of a split may share it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspect {
    /// The collection for which it was read.
    pub collection: CollectionId,
    /// Its name in the folder of a shard.
    pub file: String,
    /// The shard that has already dealt with it.
    pub checked: Option<GroupId>,
}

/// The pace of one check. It goes by the clock, so it spares a slow disk as it does the CPU.
pub(crate) struct Pace<'a> {
    checks: &'a Checks,
    clock: &'a dyn Clock,
    cancels: [&'a Cancel; 2],
    rested: Instant,
}

impl Checks {
    pub(crate) fn new(threads: Threads) -> Self {
        let (running, found, has_news) = Default::default();
        Self { threads, running, found, has_news, suspects: Mutex::default() }
    }

    /// Has all shards that use a file check and mend it soon.
    pub fn suspect(&self, suspect: Suspect) {
        let mut suspects = self.suspects.lock();
        if !suspects.contains(&suspect) {
            suspects.push_back(suspect);
        }
    }

    /// Takes the file that has waited longest for its check.
    pub fn take_suspect(&self) -> Option<Suspect> {
        self.suspects.lock().pop_front()
    }

    /// The shards whose last check has found a problem.
    pub fn found(&self, now: Instant) -> BTreeMap<GroupId, String> {
        let mut found = self.found.lock();
        found.retain(|_, (at, _)| now.saturating_duration_since(*at) < REMEMBERED);
        found.iter().map(|(shard, (_, problem))| (*shard, problem.clone())).collect()
    }

    /// Whether a problem was found since the last call.
    pub fn take_news(&self) -> bool {
        self.has_news.swap(false, Ordering::AcqRel)
    }

    pub(crate) fn note(&self, group: GroupId, problem: &str, now: Instant) {
        tracing::error!(%group, "verify found a problem: {problem}");
        metrics::counter!("vicinal_verify_problems_total").increment(1);
        self.found.lock().insert(group, (now, problem.to_owned()));
        self.has_news.store(true, Ordering::Release);
    }

    pub(crate) fn note_clean(&self, group: GroupId) {
        self.found.lock().remove(&group);
    }

    pub(crate) fn begin<'a>(&'a self, clock: &'a dyn Clock, cancels: [&'a Cancel; 2]) -> Pace<'a> {
        self.running.fetch_add(1, Ordering::Relaxed);
        Pace { checks: self, clock, cancels, rested: clock.now() }
    }
}

impl Pace<'_> {
    /// Waits in proportion to the work since the last rest, unless the node is run by hand.
    pub(crate) fn rest(&mut self) -> Result<(), Stopped> {
        let check = || self.cancels.into_iter().try_for_each(Cancel::check);
        let worked = self.clock.now().saturating_duration_since(self.rested);
        if self.checks.threads == Threads::Own && worked >= WORK_MIN {
            let parts = WORK_ONE_IN * self.checks.running.load(Ordering::Relaxed);
            let mut left = worked.min(WORK_MAX) * (parts - 1);
            while !left.is_zero() && check().is_ok() {
                std::thread::park_timeout(left.min(WORK_MAX));
                left = left.saturating_sub(WORK_MAX);
            }
            self.rested = self.clock.now();
        }
        check()
    }
}

impl Drop for Pace<'_> {
    fn drop(&mut self) {
        self.checks.running.fetch_sub(1, Ordering::Relaxed);
    }
}
