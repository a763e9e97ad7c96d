//! Requests to the store: three attempts each, and none while it keeps failing.

use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_storage::{ObjectRange, Objects};
use vicinal_types::{Cancel, Clock, Error, ErrorKind, Result, Threads};

/// The pause before each attempt.
const PAUSES: [Duration; 3] =
    [Duration::ZERO, Duration::from_millis(20), Duration::from_millis(150)];

/// After failing for so long, the store gets one probe in this time, and no other request.
const PATIENCE: Duration = Duration::from_secs(1);

/// Failures that nobody has seen for so long say nothing about the store.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(30);

/// The time of a trip that is assumed until one is measured.
const TRIP_USUAL: Duration = Duration::from_millis(50);

/// The outcome of each range of a read.
type Bodies = Vec<Result<Bytes>>;

/// The store of a node, if it has one.
pub(crate) struct Store {
    objects: Option<Arc<dyn Objects>>,
    clock: Arc<dyn Clock>,
    threads: Threads,
    /// Rank: a leaf.
    health: Mutex<Health>,
}

#[derive(Debug)]
struct Health {
    failing: Option<Failing>,
    /// A moving average over the reads.
    trip: Duration,
}

/// A run of failures without a success.
#[derive(Debug)]
struct Failing {
    since: Instant,
    last: Instant,
    reason: String,
    is_probed: bool,
}

impl Failing {
    fn is_long(&self) -> bool {
        self.last.saturating_duration_since(self.since) >= PATIENCE
    }
}

impl Store {
    pub(crate) fn new(
        objects: Option<Arc<dyn Objects>>,
        clock: Arc<dyn Clock>,
        threads: Threads,
    ) -> Self {
        let health = Mutex::new(Health { failing: None, trip: TRIP_USUAL });
        Self { objects, clock, threads, health }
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
        let (objects, began) = (self.objects()?, self.admit()?);
        let mut outcome = call(objects);
        for pause in &PAUSES[1..] {
            if !may_pass(&outcome) || !self.pause(*pause, cancel) {
                break;
            }
            outcome = call(objects);
        }
        self.note(began, outcome.as_ref().err());
        outcome
    }

    /// Reads ranges at the same time. Also returns the trips and the requests that it took.
    pub(crate) fn read(
        &self,
        ranges: &[ObjectRange<'_>],
        cancel: &Cancel,
    ) -> Result<(Bodies, (u64, u64))> {
        let (objects, began) = (self.objects()?, self.admit()?);
        let mut outcomes = objects.read(ranges, cancel);
        let (mut trips, mut requests) = (1, ranges.len() as u64);
        if outcomes.iter().all(Result::is_ok) {
            let mut health = self.health.lock();
            health.trip = (health.trip * 7 + self.clock.now().saturating_duration_since(began)) / 8;
        }
        for pause in &PAUSES[1..] {
            let failed: Vec<_> = (0..ranges.len()).filter(|at| may_pass(&outcomes[*at])).collect();
            if failed.is_empty() || !self.pause(*pause, cancel) {
                break;
            }
            let again: Vec<_> = failed.iter().map(|at| ranges[*at].clone()).collect();
            (trips, requests) = (trips + 1, requests + again.len() as u64);
            failed.iter().zip(objects.read(&again, cancel)).for_each(|(at, of)| outcomes[*at] = of);
        }
        // A store that answers some requests is not away.
        let is_there = outcomes.iter().any(Result::is_ok);
        self.note(began, outcomes.first().and_then(|of| of.as_ref().err()).filter(|_| !is_there));
        Ok((outcomes, (trips, requests)))
    }

    /// The usual time of a trip.
    pub(crate) fn trip(&self) -> Duration {
        self.health.lock().trip
    }

    /// Why the store is taken to be away, if it is.
    pub(crate) fn failure(&self) -> Option<String> {
        let health = self.health.lock();
        health.failing.as_ref().filter(|of| of.is_long()).map(|of| of.reason.clone())
    }

    /// Lets a request go, unless the store keeps failing. Returns the time.
    fn admit(&self) -> Result<Instant> {
        let (now, mut health) = (self.clock.now(), self.health.lock());
        let quiet = |failing: &Failing| now.saturating_duration_since(failing.last);
        health.failing.take_if(|failing| !failing.is_probed && quiet(failing) >= FORGOTTEN_AFTER);
        let Some(failing) = health.failing.as_mut().filter(|of| of.is_long()) else {
            return Ok(now);
        };
        if failing.is_probed || quiet(failing) < PATIENCE {
            let reason = &failing.reason;
            return Err(
                Error::unavailable(format!("the store is away: {reason}")).retry_after(PATIENCE)
            );
        }
        failing.is_probed = true;
        Ok(now)
    }

    /// Notes how a request has ended.
    fn note(&self, began: Instant, error: Option<&Error>) {
        let (now, mut health) = (self.clock.now(), self.health.lock());
        health.failing.iter_mut().for_each(|failing| failing.is_probed = false);
        let has_waited = now.saturating_duration_since(began) >= PATIENCE;
        let reason = match error.map(|error| (error.kind(), error)) {
            Some((ErrorKind::Unavailable | ErrorKind::Denied, error)) => error.to_string(),
            Some((ErrorKind::Deadline, _)) if has_waited => "it does not answer".to_owned(),
            Some((ErrorKind::Deadline | ErrorKind::Cancelled, _)) => return,
            Some(_) | None => {
                if health.failing.take().is_some_and(|failing| failing.is_long()) {
                    tracing::info!("the store answers again");
                }
                return;
            }
        };
        let was_long = health.failing.as_ref().is_some_and(Failing::is_long);
        let since = health.failing.as_ref().map_or(began, |failing| failing.since);
        let failing = health.failing.insert(Failing { since, last: now, reason, is_probed: false });
        if failing.is_long() && !was_long {
            tracing::error!(
                "reads that miss the caches fail until the store is back: {}",
                failing.reason
            );
        }
    }

    /// Waits before another attempt. Says whether there is time for one.
    fn pause(&self, time: Duration, cancel: &Cancel) -> bool {
        let has_time = cancel.check().is_ok() && cancel.time_left() > time;
        if has_time && self.threads == Threads::Own {
            std::thread::park_timeout(time);
        }
        has_time
    }
}

fn may_pass<T>(outcome: &Result<T>) -> bool {
    outcome.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable)
}
