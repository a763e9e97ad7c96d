//! A device's queue of waiting batches, and its running batch.
//!
//! Queries over the same rows that arrive within a short time form one batch, even if they come
//! from different requests. Search threads do not wait. A callback gets the device's results, or
//! nothing, in which case the CPU searches.

use super::DeviceOptions;
use super::lists::Probes;
use bytes::Bytes;
use parking_lot::{Condvar, Mutex, MutexGuard};
use std::mem::take;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_index::{Candidates, Vectors, are_same_rows};
use vicinal_planner::Line;
use vicinal_types::{Bitmap, Cancel, Clock};

/// Pause between two checks for jobs that should wait no longer.
const WATCH_PERIOD: Duration = Duration::from_millis(5);

/// A batch is abandoned after this multiple of its predicted time, plus `LATE`. A hung device
/// reports no error.
const LATE_TIMES: f64 = 10.0;
const LATE: Duration = Duration::from_millis(100);

/// The rows, the allowed subset of them, and the lists to probe.
pub(super) type Place<'a> = (&'a Vectors, Option<&'a Arc<Bitmap>>, Option<&'a Probes>);

/// Receives the device's results for each query, or `None` if the job is handed back.
pub type Answer = Box<dyn FnOnce(Option<Vec<Candidates>>) + Send>;

/// Queries for a device.
pub struct Job {
    /// The rows to search. The device holds them.
    pub rows: Vectors,
    /// The rows that may be found. `None` allows all.
    pub allowed: Option<Arc<Bitmap>>,
    /// The lists to probe. `None` searches all rows.
    pub probes: Option<Probes>,
    /// Stored vectors, one after another.
    pub queries: Bytes,
    /// Neighbours wanted per query.
    pub k: usize,
    /// The time of a batch over these rows, as a function of its query count.
    pub pace: Line,
    /// Tells whether the caller is still waiting.
    pub cancel: Cancel,
    /// Called once with the result.
    pub answer: Answer,
}

/// Why a job comes back without an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Returned {
    /// The queue has reached its limit of queries.
    Full,
    /// Its deadline passed or its caller left.
    Stopped,
    /// The device does not answer.
    Late,
    /// The device failed.
    Failed,
    /// The engine closes.
    Closed,
}

/// A device's queue.
pub(super) struct DeviceQueue {
    options: DeviceOptions,
    clock: Arc<dyn Clock>,
    /// Rank: a leaf, no job is answered while it is held.
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// Waiting batches, in the order in which their first queries arrived.
    waiting: Vec<Waiting>,
    running: Option<Running>,
    is_stopping: bool,
}

/// A batch that more jobs may still join.
struct Waiting {
    due: Instant,
    jobs: Vec<Job>,
    queries: usize,
}

struct Running {
    since: Instant,
    nanos: f64,
    /// `None` marks a job that was handed back.
    jobs: Vec<Option<Job>>,
}

/// A batch as the device gets it.
pub(super) struct Gathered {
    pub(super) rows: Vectors,
    pub(super) allowed: Option<Arc<Bitmap>>,
    pub(super) probes: Option<Probes>,
    pub(super) k: usize,
    queries: Vec<Bytes>,
}

impl Job {
    /// How many queries it has.
    pub(super) fn count(&self) -> usize {
        self.queries.len() / self.rows.vector_type().row_bytes()
    }

    /// Hands the job back without an answer, and counts the reason.
    pub(super) fn give_back(self, why: Returned) {
        let reason = match why {
            Returned::Full => "full",
            Returned::Stopped => "stopped",
            Returned::Late => "late",
            Returned::Failed => "failed",
            Returned::Closed => "closed",
        };
        let returned = metrics::counter!("vicinal_gpu_returned_queries_total", "reason" => reason);
        returned.increment(self.count() as u64);
        (self.answer)(None);
    }
}

impl Waiting {
    /// Whether queries over the given rows can join this batch.
    fn takes(&self, (rows, allowed, probes): Place<'_>) -> bool {
        let first = &self.jobs[0];
        are_same(first.allowed.as_ref(), allowed, Arc::ptr_eq)
            && are_same(first.probes.as_ref(), probes, Probes::are_same)
            && are_same_rows(&first.rows, rows)
    }

    fn nanos(&self) -> f64 {
        self.jobs[0].pace.nanos(self.queries as f64)
    }
}

fn are_same<T>(a: Option<&T>, b: Option<&T>, are_same: impl Fn(&T, &T) -> bool) -> bool {
    match (a, b) {
        (None, None) => true,
        (Some(a), Some(b)) => are_same(a, b),
        (Some(_), None) | (None, Some(_)) => false,
    }
}

impl Running {
    /// Estimated remaining time. An overdue batch is assumed to need as long again as it is
    /// overdue.
    fn nanos_left(&self, now: Instant) -> f64 {
        (self.nanos - nanos(now.saturating_duration_since(self.since))).abs()
    }

    fn is_late(&self, now: Instant) -> bool {
        let most = LATE_TIMES * self.nanos + nanos(LATE);
        nanos(now.saturating_duration_since(self.since)) > most
    }
}

impl Gathered {
    /// How many queries each job has.
    pub(super) fn counts(&self) -> impl Iterator<Item = usize> {
        let row_bytes = self.rows.vector_type().row_bytes();
        self.queries.iter().map(move |queries| queries.len() / row_bytes)
    }

    /// All queries, one after another.
    pub(super) fn queries(&self) -> Bytes {
        match &self.queries[..] {
            [one] => one.clone(),
            many => Bytes::from(many.concat()),
        }
    }
}

impl State {
    fn start(&mut self, batch: Waiting, now: Instant) -> Gathered {
        let first = &batch.jobs[0];
        let gathered = Gathered {
            rows: first.rows.clone(),
            allowed: first.allowed.clone(),
            probes: first.probes.clone(),
            // Jobs with a smaller k get more candidates than they need.
            k: batch.jobs.iter().map(|job| job.k).max().unwrap_or(0),
            queries: batch.jobs.iter().map(|job| job.queries.clone()).collect(),
        };
        let nanos = batch.nanos();
        let jobs = batch.jobs.into_iter().map(Some).collect();
        self.running = Some(Running { since: now, nanos, jobs });
        gathered
    }

    /// Removes the jobs that were stopped or are held up by a late batch.
    fn take_returned(&mut self, now: Instant) -> Vec<(Job, Returned)> {
        let is_late = self.running.as_ref().is_some_and(|running| running.is_late(now));
        let why = |job: &Job| match job.cancel.check() {
            Err(_) => Some(Returned::Stopped),
            Ok(()) => is_late.then_some(Returned::Late),
        };
        let mut returned = Vec::new();
        for place in self.running.iter_mut().flat_map(|running| &mut running.jobs) {
            if let Some(why) = place.as_ref().and_then(why) {
                returned.extend(place.take().map(|job| (job, why)));
            }
        }
        for batch in &mut self.waiting {
            for job in take(&mut batch.jobs) {
                match why(&job) {
                    Some(why) => {
                        batch.queries -= job.count();
                        returned.push((job, why));
                    }
                    None => batch.jobs.push(job),
                }
            }
        }
        self.waiting.retain(|batch| !batch.jobs.is_empty());
        returned
    }

    fn queries_waiting(&self) -> usize {
        self.waiting.iter().map(|batch| batch.queries).sum()
    }
}

impl DeviceQueue {
    pub(super) fn new(options: DeviceOptions, clock: Arc<dyn Clock>) -> Self {
        Self { options, clock, state: Mutex::default(), changed: Condvar::new() }
    }

    /// Queries that wait.
    pub(super) fn queries_waiting(&self) -> usize {
        self.state.lock().queries_waiting()
    }

    /// Predicted time from now until `queries` more queries over the given rows are answered.
    pub(super) fn nanos_until_done(&self, place: Place<'_>, pace: Line, queries: usize) -> f64 {
        let (now, queries_max) = (self.clock.now(), self.options.batch_queries_max);
        let state = self.state.lock();
        let running = state.running.as_ref().map_or(0.0, |running| running.nanos_left(now));
        let ahead = running + state.waiting.iter().map(Waiting::nanos).sum::<f64>();
        let joins = |batch: &Waiting| batch.queries + queries <= queries_max && batch.takes(place);
        let own = if state.waiting.iter().any(joins) {
            pace.unit_nanos * queries as f64
        } else {
            pace.nanos(queries as f64)
        };
        ahead.max(nanos(self.options.gather)) + own
    }

    /// Adds a job to the next batch over its rows, or hands it back at once.
    pub(super) fn push(&self, job: Job) {
        let (now, count) = (self.clock.now(), job.count());
        let mut state = self.state.lock();
        let is_full = state.queries_waiting() + count > self.options.queries_waiting_max;
        if state.is_stopping || is_full {
            let why = if state.is_stopping { Returned::Closed } else { Returned::Full };
            drop(state);
            return job.give_back(why);
        }
        let queries_max = self.options.batch_queries_max;
        let place = (&job.rows, job.allowed.as_ref(), job.probes.as_ref());
        let joins =
            |batch: &&mut Waiting| batch.queries + count <= queries_max && batch.takes(place);
        match state.waiting.iter_mut().find(joins) {
            Some(batch) => {
                batch.queries += count;
                batch.jobs.push(job);
            }
            None => {
                let due = now + self.options.gather;
                state.waiting.push(Waiting { due, jobs: vec![job], queries: count });
            }
        }
        drop(state);
        self.changed.notify_all();
    }

    /// Waits for the next batch that is due or full. Returns `None` when the engine closes.
    pub(super) fn next(&self) -> Option<Gathered> {
        let mut state = self.state.lock();
        while !state.is_stopping {
            let now = self.clock.now();
            let is_ready = |batch: &Waiting| {
                batch.due <= now || batch.queries >= self.options.batch_queries_max
            };
            if let Some(at) = state.waiting.iter().position(is_ready) {
                let batch = state.waiting.remove(at);
                return Some(state.start(batch, now));
            }
            match state.waiting.iter().map(|batch| batch.due).min() {
                Some(due) => {
                    self.changed.wait_for(&mut state, due - now);
                }
                None => self.changed.wait(&mut state),
            }
        }
        None
    }

    /// Takes the jobs of the finished batch, except those that were handed back.
    pub(super) fn end(&self) -> Vec<Option<Job>> {
        self.state.lock().running.take().map(|running| running.jobs).unwrap_or_default()
    }

    /// Gives jobs back that are not wanted any more or take too long, until the engine
    /// closes.
    pub(super) fn watch(&self) {
        let mut state = self.state.lock();
        while !state.is_stopping {
            if state.running.is_none() && state.waiting.is_empty() {
                self.changed.wait(&mut state);
                continue;
            }
            self.changed.wait_for(&mut state, WATCH_PERIOD);
            let returned = state.take_returned(self.clock.now());
            if !returned.is_empty() {
                MutexGuard::unlocked(&mut state, || {
                    returned.into_iter().for_each(|(job, why)| job.give_back(why));
                });
            }
        }
    }

    /// Stops accepting jobs and hands back all current ones.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.is_stopping = true;
        let waiting = take(&mut state.waiting).into_iter().flat_map(|batch| batch.jobs);
        let running = state.running.iter_mut().flat_map(|running| &mut running.jobs);
        let running = running.filter_map(Option::take).collect::<Vec<_>>();
        drop(state);
        self.changed.notify_all();
        waiting.chain(running).for_each(|job| job.give_back(Returned::Closed));
    }
}

pub(super) fn nanos(time: Duration) -> f64 {
    time.as_secs_f64() * 1e9
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Receiver, channel};
    use vicinal_types::{ElementType, Metric, TestClock, VectorType};

    struct Setup {
        clock: Arc<TestClock>,
        queue: DeviceQueue,
    }

    fn rows() -> Vectors {
        let kind = VectorType::new(1, ElementType::U8, Metric::L2).expect("a kind");
        Vectors::new(kind, Bytes::copy_from_slice(&[1, 2, 3])).expect("three rows")
    }

    impl Setup {
        fn new() -> Self {
            let clock = Arc::new(TestClock::default());
            let options = DeviceOptions {
                gather: Duration::from_micros(100),
                batch_queries_max: 4,
                queries_waiting_max: 6,
            };
            Self { queue: DeviceQueue::new(options, clock.clone()), clock }
        }

        /// Pushes a job. The receiver gets whether the device answered it.
        fn push(&self, rows: &Vectors, queries: &'static [u8], cancel: Cancel) -> Receiver<bool> {
            let (sender, receiver) = channel();
            self.queue.push(Job {
                rows: rows.clone(),
                allowed: None,
                probes: None,
                queries: Bytes::from_static(queries),
                k: queries.len(),
                pace: Line { base_nanos: 1e6, unit_nanos: 1e3 },
                cancel,
                answer: Box::new(move |found| {
                    // Some tests do not listen.
                    let _ = sender.send(found.is_some());
                }),
            });
            receiver
        }

        fn returned(&self) -> Vec<Returned> {
            let returned = self.queue.state.lock().take_returned(self.clock.now());
            returned.into_iter().map(|(_, why)| why).collect()
        }
    }

    #[test]
    fn queries_over_the_same_rows_are_a_batch() {
        let (setup, rows, others) = (Setup::new(), rows(), rows());
        setup.push(&rows, &[1], Cancel::never());
        setup.push(&others, &[2], Cancel::never());
        setup.push(&rows, &[3, 4], Cancel::never());
        setup.push(&rows, &[5, 6], Cancel::never()); // no room in the first
        setup.clock.advance(Duration::from_micros(100));
        let next = || {
            let gathered = setup.queue.next().expect("a batch");
            setup.queue.end();
            (gathered.queries().to_vec(), gathered.k, gathered.counts().collect::<Vec<_>>())
        };
        assert_eq!(next(), (vec![1, 3, 4], 2, vec![1, 2]));
        assert_eq!(next(), (vec![2], 1, vec![1]));
        assert_eq!(next(), (vec![5, 6], 2, vec![2]));
    }

    #[test]
    fn a_full_batch_waits_for_nobody() {
        let (setup, rows) = (Setup::new(), rows());
        setup.push(&rows, &[1, 2, 3], Cancel::never());
        setup.push(&rows, &[4], Cancel::never());
        assert_eq!(setup.queue.next().expect("no waiting").queries().len(), 4);
    }

    #[test]
    fn what_is_too_much_comes_back_at_once() {
        let (setup, rows) = (Setup::new(), rows());
        let waits = setup.push(&rows, &[1, 2, 3], Cancel::never());
        assert!(!setup.push(&rows, &[1, 2, 3, 4], Cancel::never()).recv().expect("an answer"));
        assert!(waits.try_recv().is_err());
        setup.queue.close();
        assert!(!waits.recv().expect("an answer"));
        assert!(!setup.push(&rows, &[1], Cancel::never()).recv().expect("an answer"));
        assert!(setup.queue.next().is_none());
    }

    #[test]
    fn nobody_waits_in_vain() {
        let (setup, rows, cancel) = (Setup::new(), rows(), Cancel::never());
        setup.push(&rows, &[1, 2, 3], Cancel::never());
        setup.push(&rows, &[4], cancel.clone());
        setup.queue.next().expect("a full batch");
        let clock: Arc<dyn Clock> = setup.clock.clone();
        let deadline = clock.now() + Duration::from_millis(50);
        setup.push(&rows, &[5], Cancel::new(clock, Some(deadline)));
        setup.push(&rows, &[6], Cancel::never());
        assert_eq!(setup.returned(), []);
        cancel.cancel();
        assert_eq!(setup.returned(), [Returned::Stopped], "of the batch that runs");
        setup.clock.advance(Duration::from_millis(50));
        assert_eq!(setup.returned(), [Returned::Stopped], "of those that wait");
        assert_eq!(setup.queue.queries_waiting(), 1);
        setup.clock.advance(Duration::from_millis(61));
        assert_eq!(setup.returned(), [Returned::Late, Returned::Late], "the device hangs");
        assert_eq!(setup.queue.end().len(), 2);
    }

    #[test]
    fn predictions_know_what_waits_and_what_is_shared() {
        let (setup, rows, others) = (Setup::new(), rows(), rows());
        let pace = Line { base_nanos: 1e6, unit_nanos: 1e3 };
        let micros =
            |rows| (setup.queue.nanos_until_done((rows, None, None), pace, 2) / 1e3).round();
        assert_eq!(micros(&rows), 100.0 + 1_002.0);
        setup.push(&rows, &[1], Cancel::never());
        assert_eq!(micros(&rows), 1_001.0 + 2.0);
        assert_eq!(micros(&others), 1_001.0 + 1_002.0);
        setup.clock.advance(Duration::from_micros(100));
        setup.queue.next().expect("a batch");
        setup.clock.advance(Duration::from_micros(501));
        assert_eq!(micros(&rows), 500.0 + 1_002.0);
        setup.clock.advance(Duration::from_millis(50));
        assert!(micros(&rows) > 50_000.0, "late already");
    }
}
