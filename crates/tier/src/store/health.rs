//! Which objects keep failing, and whether the store as a whole does. It makes no request.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use vicinal_storage::ObjectRange;
use vicinal_types::{Error, ErrorKind, Result};

/// After failing for so long, an object or the store gets one probe in this time, and no other request.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);

/// Failures that nobody has seen for so long say nothing.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(30);

/// The time of a trip that is assumed until one is measured.
const TRIP_USUAL: Duration = Duration::from_millis(50);

/// A request that its caller gives up after so many usual trips counts as failed.
const SILENT_TRIPS: u32 = 4;

/// When a request began, and when it ended.
type Span = (Instant, Instant);

#[derive(Debug)]
pub(super) struct Health {
    /// The failures of the marker.
    store: Option<Failing>,
    objects: BTreeMap<String, Failing>,
    /// When the store last answered, and when the first request failed after that.
    answered: Option<Instant>,
    doubted: Option<Instant>,
    /// When the last probe of the marker began or ended, unless the store has answered since.
    probed: Option<Instant>,
    /// A moving average over the reads.
    pub(super) trip: Duration,
}

/// A run of failures without a success.
#[derive(Debug)]
struct Failing {
    since: Instant,
    last: Instant,
    reason: String,
    is_probed: bool,
}

/// Whether a request may go. A refusal has its reason.
pub(super) enum Admission {
    Open,
    /// Only after a probe, which this caller must make.
    Probe(String),
    Closed(String),
}

/// What the outcome of a request says.
enum Sign {
    Answer,
    Failure(String),
    /// Its caller left too early.
    Nothing,
}

impl Failing {
    fn is_long(&self) -> bool {
        self.last.saturating_duration_since(self.since) >= PATIENCE
    }

    fn quiet(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.last)
    }
}

impl Default for Health {
    fn default() -> Self {
        let (store, objects, answered, doubted, probed) = Default::default();
        Self { store, objects, answered, doubted, probed, trip: TRIP_USUAL }
    }
}

impl Health {
    /// Why the store is taken to be away, if it is.
    pub(super) fn failure(&self) -> Option<String> {
        self.store.as_ref().filter(|of| of.is_long()).map(|of| of.reason.clone())
    }

    pub(super) fn is_failing(&self, object: &str) -> bool {
        self.objects.contains_key(object)
    }

    pub(super) fn has_answered_since(&self, time: Instant) -> bool {
        self.doubted.is_none() || self.answered.is_some_and(|at| at > time)
    }

    /// Whether the marker is due for a probe.
    pub(super) fn is_doubted(&self, now: Instant) -> bool {
        self.doubted.is_some() && self.probed.is_none_or(|at| now >= at + PATIENCE)
    }

    /// Judges a request for an object, or for the store as a whole.
    pub(super) fn admit(&mut self, object: Option<&str>, now: Instant) -> Admission {
        self.objects.retain(|_, of| of.is_probed || of.quiet(now) < FORGOTTEN_AFTER);
        let failing = object.map_or(self.store.as_mut(), |name| self.objects.get_mut(name));
        let Some(failing) = failing.filter(|of| of.is_long()) else { return Admission::Open };
        if failing.is_probed || failing.quiet(now) < PATIENCE {
            return Admission::Closed(failing.reason.clone());
        }
        failing.is_probed = true;
        Admission::Probe(failing.reason.clone())
    }

    pub(super) fn begin_probe(&mut self, now: Instant) {
        self.probed = Some(now);
        self.store.iter_mut().for_each(|failing| failing.is_probed = true);
    }

    /// Notes how a probe of the marker has ended. Says whether the store has answered.
    pub(super) fn note_marker(&mut self, error: Option<&Error>, (began, now): Span) -> bool {
        self.probed = Some(now);
        self.store.iter_mut().for_each(|failing| failing.is_probed = false);
        let reason = match self.sign("it", error, (began, now)) {
            Sign::Answer => {
                self.note_answer(now);
                return true;
            }
            Sign::Failure(reason) if self.answered.is_none_or(|at| at <= began) => reason,
            Sign::Failure(_) | Sign::Nothing => return false,
        };
        let (was_away, since) = (self.failure().is_some(), *self.doubted.get_or_insert(began));
        let failing = self.store.insert(Failing { since, last: now, reason, is_probed: false });
        if failing.is_long() && !was_away {
            let reason = &failing.reason;
            tracing::error!("reads that miss the caches fail until the store is back: {reason}");
        }
        false
    }

    /// Notes the outcomes of one trip. An object that gives one of its ranges does not fail.
    pub(super) fn note_trip(
        &mut self,
        ranges: &[ObjectRange<'_>],
        bodies: &[Result<Bytes>],
        is_first: bool,
        (began, now): Span,
    ) {
        if is_first && bodies.iter().all(Result::is_ok) {
            self.trip = (self.trip * 7 + now.saturating_duration_since(began)) / 8;
        }
        let outcomes = || ranges.iter().zip(bodies);
        for (range, body) in outcomes().filter(|of| of.1.is_err()) {
            self.note(Some(range.name), body.as_ref().err(), (began, now));
        }
        for (range, _) in outcomes().filter(|of| of.1.is_ok()) {
            self.note(Some(range.name), None, (began, now));
        }
    }

    /// Notes how a request has ended. Only those with an object count against it.
    pub(super) fn note(&mut self, object: Option<&str>, error: Option<&Error>, (began, now): Span) {
        let before = object.and_then(|name| self.objects.remove(name));
        let after = match self.sign(object.unwrap_or("it"), error, (began, now)) {
            Sign::Answer => return self.note_answer(now),
            Sign::Nothing => before.map(|failing| Failing { is_probed: false, ..failing }),
            Sign::Failure(reason) => {
                self.doubted.get_or_insert(began);
                let since = before.map_or(began, |failing| failing.since);
                Some(Failing { since, last: now, reason, is_probed: false })
            }
        };
        self.objects.extend(object.map(str::to_owned).zip(after));
    }

    fn note_answer(&mut self, now: Instant) {
        (self.answered, self.doubted, self.probed) = (Some(now), None, None);
        if self.store.take().is_some_and(|failing| failing.is_long()) {
            // The objects have failed with their store.
            self.objects.clear();
            tracing::info!("the store answers again");
        }
    }

    fn sign(&self, subject: &str, error: Option<&Error>, (began, now): Span) -> Sign {
        let has_waited =
            now.saturating_duration_since(began) >= PATIENCE.min(SILENT_TRIPS * self.trip);
        match error.map(|error| (error.kind(), error)) {
            Some((ErrorKind::Unavailable | ErrorKind::Denied, error)) => {
                Sign::Failure(error.to_string())
            }
            Some((ErrorKind::Deadline, _)) if has_waited => {
                Sign::Failure(format!("{subject} does not answer"))
            }
            Some((ErrorKind::Deadline | ErrorKind::Cancelled, _)) => Sign::Nothing,
            Some(_) | None => Sign::Answer,
        }
    }
}
