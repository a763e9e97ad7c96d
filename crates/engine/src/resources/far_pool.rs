//! The threads on which requests wait for far values.
//!
//! A request first tries L1 on its usual thread. At its first miss it begins again here. So near
//! requests never queue behind the store. Some threads wait only for the SSD, so that hits of L2 get
//! through while the store hangs.

use crate::options::EngineOptions;
use crate::request::Done;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::thread::ThreadId;
use std::time::Duration;
use vicinal_exec::{Admission, Workers};
use vicinal_segment::View;
use vicinal_tier::{Fetcher, Reach, Tiers};
use vicinal_types::{Cancel, Error, Result, Threads};

/// Threads that wait for the store, and those that wait only for L2.
const STORE_THREADS: usize = 48;
const L2_THREADS: usize = 16;

/// A partial answer stops waiting for the store up to so long before its deadline.
const KEPT_BACK: Duration = Duration::from_secs(1);

/// The threads and their fair queues.
pub(crate) struct FarPool {
    tiers: Arc<Tiers>,
    /// For L2 and for the store. Without them, a request waits on its own thread.
    queues: Option<[(Admission, Workers); 2]>,
    /// The waits of its threads, to be cancelled when the node stops. None after that. Rank: a leaf.
    waits: Mutex<Option<HashMap<ThreadId, Cancel>>>,
}

/// A request that may need far values.
pub(crate) struct FarTicket {
    /// Whose turns it takes.
    pub(crate) tenant: String,
    pub(crate) cancel: Cancel,
    /// Whether it goes on without the segments that cannot be read.
    pub(crate) partial_ok: bool,
    /// Whether the calling thread makes the first attempt.
    pub(crate) begins_here: bool,
}

/// Makes an attempt and says whether the request is over, or ends it with an error.
type Attempt = Box<dyn FnMut(Result<&Arc<Fetcher>>) -> bool + Send>;

impl FarPool {
    /// Starts the threads, if the node has a store.
    pub(crate) fn start(
        tiers: &Arc<Tiers>,
        threads: Threads,
        options: &EngineOptions,
    ) -> Result<Arc<Self>> {
        let (waiting_max, prepare) = (options.searches_waiting_max, options.prepare_far_thread);
        let start = |name, count: usize| {
            let limit = waiting_max.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX));
            // The admission bounds the queue.
            let workers = Workers::prepared(name, count, usize::MAX, prepare).map_err(|error| {
                Error::exhausted("no thread could be started for far reads").caused_by(error)
            });
            workers.map(|workers| {
                (Admission::new(limit, count, 1, Arc::clone(&options.clock)), workers)
            })
        };
        let has_threads = tiers.has_store() && threads == Threads::Own;
        let queues = if has_threads {
            Some([start("far-l2", L2_THREADS)?, start("far", STORE_THREADS)?])
        } else {
            None
        };
        Ok(Arc::new(Self {
            tiers: Arc::clone(tiers),
            queues,
            waits: Mutex::new(Some(HashMap::new())),
        }))
    }

    /// The node's caches and store.
    pub(crate) fn tiers(&self) -> &Arc<Tiers> {
        &self.tiers
    }

    /// Calls `work` until it has had the values that it needs, and hands its outcome to `done`.
    pub(crate) fn run<T: 'static>(
        self: &Arc<Self>,
        ticket: FarTicket,
        done: Done<T>,
        mut work: impl FnMut(&Arc<Fetcher>) -> Result<T> + Send + 'static,
    ) {
        let (partial_ok, mut done) = (ticket.partial_ok, Some(done));
        let attempt = move |fetcher: Result<&Arc<Fetcher>>| {
            let tried = fetcher.as_ref().ok().copied();
            let outcome = fetcher.and_then(|fetcher| without_lost(fetcher, partial_ok, &mut work));
            if outcome.is_err() && tried.is_some_and(|fetcher| fetcher.has_missed()) {
                return false;
            }
            done.take().expect("a request ends once")(outcome);
            true
        };
        let reach = if self.queues.is_some() { Reach::L1 } else { Reach::Store };
        if ticket.begins_here || self.queues.is_none() {
            self.attempt(ticket, reach, Box::new(attempt));
        } else {
            self.queue(ticket, reach, Box::new(attempt));
        }
    }

    /// A fetcher that waits on the calling thread.
    pub(crate) fn fetcher(&self, reach: Reach, cancel: &Cancel, partial_ok: bool) -> Arc<Fetcher> {
        Arc::new(match partial_ok {
            true => Fetcher::new(&self.tiers, reach, cancel.keeping_back(KEPT_BACK)).sparing_time(),
            false => Fetcher::new(&self.tiers, reach, cancel.clone()),
        })
    }

    /// Ends the threads. Their requests stop waiting for the store.
    pub(crate) fn stop(&self) {
        self.waits.lock().take().iter().flat_map(HashMap::values).for_each(Cancel::cancel);
        self.queues.iter().flatten().for_each(|(_, workers)| workers.stop());
    }

    fn attempt(self: &Arc<Self>, ticket: FarTicket, reach: Reach, mut attempt: Attempt) {
        let wait =
            (reach > Reach::L1 && self.queues.is_some()).then(|| self.begin_wait(&ticket.cancel));
        let fetcher =
            self.fetcher(reach, wait.as_ref().unwrap_or(&ticket.cancel), ticket.partial_ok);
        if !attempt(Ok(&fetcher)) {
            self.queue(ticket, reach, attempt);
        }
    }

    /// A part of a request that also ends when the node stops. It replaces this thread's last one.
    fn begin_wait(&self, request: &Cancel) -> Cancel {
        let wait = request.part();
        match &mut *self.waits.lock() {
            Some(waits) => drop(waits.insert(std::thread::current().id(), wait.clone())),
            None => wait.cancel(),
        }
        wait
    }

    /// Queues a request for which a reach was not enough.
    fn queue(self: &Arc<Self>, ticket: FarTicket, tried: Reach, mut attempt: Attempt) {
        let [l2, store] =
            self.queues.as_ref().expect("without threads, no piece is beyond the reach");
        let is_busy = store.1.running() + store.1.queued() >= STORE_THREADS;
        let ((admission, workers), reach, time) = match tried {
            Reach::L1 if is_busy => (l2, Reach::L2, Duration::from_millis(5)),
            Reach::L1 | Reach::L2 | Reach::Store => (store, Reach::Store, 2 * self.tiers.trip()),
        };
        if let Err(late) = admission.check_wait(&ticket.tenant, &ticket.cancel) {
            attempt(Err(late.into()));
            return;
        }
        let permit = match admission.enter(&ticket.tenant, time) {
            Ok(permit) => permit,
            Err(overloaded) => {
                attempt(Err(overloaded.into()));
                return;
            }
        };
        let (this, next) = (Arc::clone(self), admission.clone());
        admission.queue(0, permit, ticket.cancel.clone(), move |turn| match turn {
            Ok(_permit) => this.attempt(ticket, reach, attempt),
            Err(stopped) => {
                attempt(Err(stopped.into()));
            }
        });
        if workers.submit(move || next.run_next(0)).is_err() {
            // The node is stopping.
            admission.run_next(0);
        }
    }
}

/// Runs `work`. For a partial answer it runs again whenever it has failed on a pack, since it leaves
/// out the packs that its fetcher has lost.
pub(crate) fn without_lost<T>(
    fetcher: &Arc<Fetcher>,
    partial_ok: bool,
    work: &mut dyn FnMut(&Arc<Fetcher>) -> Result<T>,
) -> Result<T> {
    loop {
        let (lost, outcome) = (fetcher.lost_count(), work(fetcher));
        if outcome.is_ok() || !partial_ok || fetcher.has_missed() || fetcher.lost_count() == lost {
            return outcome;
        }
    }
}

/// One line for each segment that a fetcher has lost.
pub(crate) fn lost_lines(view: &View, fetcher: &Fetcher) -> Vec<String> {
    let lost = view.segments.iter().filter_map(|of| Some((of, fetcher.loss(&of.far()?.pack)?)));
    lost.map(|(of, reason)| {
        format!("segment {} of shard {} is left out: {reason}", of.id(), of.shard())
    })
    .collect()
}
