//! Requests to the store: their attempts, and none for an object or a store that keeps failing.
//!
//! Failures count by object. Only the marker tells whether the store as a whole is away.

mod health;

use bytes::Bytes;
use health::{Admission, Health, PATIENCE};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use vicinal_storage::{ObjectRange, Objects};
use vicinal_types::{Cancel, Clock, Error, ErrorKind, Result, Threads};

/// The object that names the cluster of a store.
pub(crate) const MARKER: &str = "STORE";

/// The longest pause before the second attempt. Each further one is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(40);

/// The attempts of any request, and of one to a store that answers others. S3 refuses a share of all
/// requests while it scales.
const ATTEMPTS_MIN: u32 = 3;
const ATTEMPTS_MAX: u32 = 8;

/// No further attempt begins after this time.
const ATTEMPTS_TIME: Duration = Duration::from_secs(15);

/// A probe gets this time beside a few trips. It takes at most a quarter of its caller's.
const PROBE_TIME: Duration = Duration::from_secs(2);

/// The outcome of each range of a read.
type Bodies = Vec<Result<Bytes>>;

/// The store of a node, if it has one.
pub(crate) struct Store {
    objects: Option<Arc<dyn Objects>>,
    clock: Arc<dyn Clock>,
    threads: Threads,
    /// Rank: a leaf.
    health: Mutex<Health>,
    /// Counts the pauses, whose lengths are drawn from it.
    pauses: AtomicU64,
}

impl Store {
    pub(crate) fn new(
        objects: Option<Arc<dyn Objects>>,
        clock: Arc<dyn Clock>,
        threads: Threads,
    ) -> Self {
        let pauses = AtomicU64::new(clock.unix_micros());
        Self { objects, clock, threads, health: Mutex::default(), pauses }
    }

    /// The store itself, for a call that cannot be repeated.
    pub(crate) fn objects(&self) -> Result<&dyn Objects> {
        self.objects.as_deref().ok_or_else(|| {
            Error::unavailable("this node has no store; set tiering.store and restart it")
        })
    }

    /// Makes a call that may be repeated.
    pub(crate) fn call<T>(
        &self,
        cancel: &Cancel,
        mut call: impl FnMut(&dyn Objects) -> Result<T>,
    ) -> Result<T> {
        let (objects, began) = (self.admit(cancel)?, self.clock.now());
        let mut attempts = 1;
        loop {
            let outcome = call(objects);
            self.health.lock().note(None, outcome.as_ref().err(), (began, self.clock.now()));
            if !may_pass(&outcome) || !self.goes_on(attempts, began, cancel) {
                return outcome;
            }
            attempts += 1;
        }
    }

    /// Reads ranges at the same time. Also returns the trips and the requests that it took.
    pub(crate) fn read(
        &self,
        ranges: &[ObjectRange<'_>],
        cancel: &Cancel,
    ) -> Result<(Bodies, (u64, u64))> {
        let objects = self.admit(cancel)?;
        let mut refusals = BTreeMap::new();
        for range in ranges {
            refusals.entry(range.name).or_insert_with(|| self.refusal(range, cancel));
        }
        let refusal = |range: &ObjectRange<'_>| refusals[range.name].clone();
        let mut due =
            Vec::from_iter((0..ranges.len()).filter(|at| refusal(&ranges[*at]).is_none()));
        let refused = |range| Err(Error::unavailable(refusal(range).unwrap_or_default()));
        let mut outcomes = Vec::from_iter(ranges.iter().map(refused));
        let (began, mut trips, mut requests) = (self.clock.now(), 0, 0);
        while !due.is_empty() && (trips == 0 || self.goes_on(trips, began, cancel)) {
            let asked = Vec::from_iter(due.iter().map(|at| ranges[*at].clone()));
            let bodies = objects.read(&asked, cancel);
            self.health.lock().note_trip(&asked, &bodies, trips == 0, (began, self.clock.now()));
            (trips, requests) = (trips + 1, requests + asked.len() as u64);
            due.iter().zip(bodies).for_each(|(at, body)| outcomes[*at] = body);
            due.retain(|at| may_pass(&outcomes[*at]));
        }
        Ok((outcomes, (trips.into(), requests)))
    }

    /// The usual time of a trip.
    pub(crate) fn trip(&self) -> Duration {
        self.health.lock().trip
    }

    /// Why the store is taken to be away, if it is.
    pub(crate) fn failure(&self) -> Option<String> {
        self.health.lock().failure()
    }

    /// Whether [`look`](Self::look) would ask the store.
    pub(crate) fn is_doubted(&self) -> bool {
        self.health.lock().is_doubted(self.clock.now())
    }

    /// Probes the marker if a request has failed, or the store is away. No reader then has to.
    pub(crate) fn look(&self, cancel: &Cancel) {
        if self.is_doubted() {
            self.probe_marker(cancel);
        }
    }

    /// Lets a request go, unless the store is away.
    fn admit(&self, cancel: &Cancel) -> Result<&dyn Objects> {
        let objects = self.objects()?;
        let admission = self.health.lock().admit(None, self.clock.now());
        let reason = match admission {
            Admission::Open => return Ok(objects),
            Admission::Probe(_) if self.probe_marker(cancel) => return Ok(objects),
            Admission::Probe(reason) | Admission::Closed(reason) => reason,
        };
        Err(Error::unavailable(format!("the store is away: {reason}")).retry_after(PATIENCE))
    }

    /// Why an object is not asked for, if it keeps failing. Its probe is a trip of its own, so that
    /// it holds up no other object for long.
    fn refusal(&self, range: &ObjectRange<'_>, cancel: &Cancel) -> Option<String> {
        let admission = self.health.lock().admit(Some(range.name), self.clock.now());
        let reason = match admission {
            Admission::Open => return None,
            Admission::Closed(reason) => return Some(reason),
            Admission::Probe(reason) => reason,
        };
        let (start, began) = (range.bytes.start, self.clock.now());
        let probe = [ObjectRange { name: range.name, bytes: start..start + 1 }];
        let bodies = self.objects.as_ref()?.read(&probe, &self.for_probe(cancel));
        let mut health = self.health.lock();
        health.note_trip(&probe, &bodies, false, (began, self.clock.now()));
        health.is_failing(range.name).then_some(reason)
    }

    /// Says whether the store answers for its marker.
    fn probe_marker(&self, cancel: &Cancel) -> bool {
        let Some(objects) = &self.objects else { return false };
        let began = self.clock.now();
        self.health.lock().begin_probe(began);
        let outcome = objects.get(MARKER, &self.for_probe(cancel));
        self.health.lock().note_marker(outcome.as_ref().err(), (began, self.clock.now()))
    }

    fn for_probe(&self, cancel: &Cancel) -> Cancel {
        let time = (PROBE_TIME + 4 * self.trip()).min(cancel.time_left() / 4);
        Cancel::new(Arc::clone(&self.clock), Some(self.clock.now() + time)).within(cancel)
    }

    /// Says whether another attempt follows, and waits for its time.
    fn goes_on(&self, attempts: u32, began: Instant, cancel: &Cancel) -> bool {
        // Requests that have failed together must not come back together.
        let drawn = self.pauses.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        let share = u32::from(xxhash_rust::xxh3::xxh3_64(&drawn).to_le_bytes()[0]);
        let pause = FIRST_PAUSE * (1 << (attempts - 1)) * (256 + share) / 512;
        let now = self.clock.now();
        let has_time = cancel.check().is_ok()
            && cancel.time_left() > pause
            && now.saturating_duration_since(began) < ATTEMPTS_TIME;
        let is_there = || {
            let (has_answered, is_doubted) = {
                let health = self.health.lock();
                (health.has_answered_since(began), health.is_doubted(now))
            };
            has_answered || is_doubted && self.probe_marker(cancel)
        };
        let goes_on =
            has_time && attempts < ATTEMPTS_MAX && (attempts < ATTEMPTS_MIN || is_there());
        if goes_on && self.threads == Threads::Own {
            std::thread::park_timeout(pause);
        }
        goes_on
    }
}

fn may_pass<T>(outcome: &Result<T>) -> bool {
    outcome.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable)
}
