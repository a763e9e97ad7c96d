//! Threads for jobs in the background, with a bounded queue.

use crate::pools::{be_nice, panic_text};
use parking_lot::{Condvar, Mutex};
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{self, JoinHandle, ThreadId};
use vicinal_types::Error;

type Job = Box<dyn FnOnce() + Send>;

/// A few threads that take jobs in the order they were submitted.
///
/// A job goes to the thread that became idle last. So a light load stays on few threads, and the
/// others never grow their stacks, buffers and allocator caches.
///
/// Workers made [by hand](Self::by_hand) have no threads, and their caller runs the jobs.
///
/// Dropping it stops it as [`stop`](Self::stop) does.
pub struct Workers {
    shared: Arc<Shared>,
    /// Guards the threads' handles. The caller that stops the workers takes them. Rank: held while
    /// joining, with no other lock.
    threads: Mutex<Vec<JoinHandle<()>>>,
    thread_ids: Vec<ThreadId>,
    /// Jobs that [`step`](Self::step) may have under way at once. Zero for workers with threads.
    steps_max: usize,
}

/// Why a job was not taken; it was dropped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// The queue has reached its limit of jobs.
    #[error("{limit} jobs wait for the workers `{name}`, which is the limit; retry later")]
    Full {
        /// The workers.
        name: String,
        /// How many jobs may wait.
        limit: usize,
    },
    /// The workers were stopped.
    #[error("the workers `{name}` have stopped and take no jobs")]
    Stopped {
        /// The workers.
        name: String,
    },
}

struct Shared {
    name: String,
    queue_max: usize,
    /// Guards queue and counters. Rank: a leaf, no job runs while it is held.
    state: Mutex<State>,
    /// Wakes each thread.
    bells: Vec<Condvar>,
}

#[derive(Default)]
struct State {
    queue: VecDeque<Job>,
    /// The threads that wait for their bell, in the order in which they began to.
    idle: Vec<usize>,
    running: usize,
    panics: usize,
    is_stopping: bool,
}

impl Workers {
    /// Starts `threads` threads named `NAME-0`, `NAME-1`, … with a queue of at most `queue_max`
    /// jobs.
    ///
    /// # Errors
    /// The operating system's error, if it cannot start a thread.
    ///
    /// # Panics
    /// If `threads` is zero, since nothing would ever run.
    pub fn new(name: &str, threads: usize, queue_max: usize) -> std::io::Result<Self> {
        Self::nice(name, 0, threads, queue_max)
    }

    /// Like [`new`](Self::new), with another thread priority. A higher nice value means a lower
    /// priority.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    ///
    /// # Panics
    /// As [`new`](Self::new).
    pub fn nice(name: &str, nice: i32, threads: usize, queue_max: usize) -> std::io::Result<Self> {
        Self::prepared(name, threads, queue_max, move || {
            if nice != 0 {
                be_nice(nice);
            }
        })
    }

    /// Like [`new`](Self::new). Each thread calls `prepare` before its first job.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    ///
    /// # Panics
    /// As [`new`](Self::new).
    pub fn prepared(
        name: &str,
        threads: usize,
        queue_max: usize,
        prepare: impl Fn() + Copy + Send + 'static,
    ) -> std::io::Result<Self> {
        assert!(threads > 0, "workers `{name}` need a thread");
        let mut workers = Self::unstarted(name, threads, queue_max);
        for at in 0..threads {
            let shared = Arc::clone(&workers.shared);
            let builder = thread::Builder::new().name(format!("{name}-{at}"));
            // On an error, dropping `workers` ends the threads started so far.
            let thread = builder.spawn(move || {
                prepare();
                shared.run(at);
            })?;
            workers.thread_ids.push(thread.thread().id());
            workers.threads.get_mut().push(thread);
        }
        Ok(workers)
    }

    /// Workers without threads, for simulations. Jobs wait until [`step`](Self::step) runs them.
    /// `threads` is the number of threads that they stand for.
    pub fn by_hand(name: &str, threads: usize, queue_max: usize) -> Self {
        let mut workers = Self::unstarted(name, 0, queue_max);
        workers.steps_max = threads;
        workers
    }

    fn unstarted(name: &str, threads: usize, queue_max: usize) -> Self {
        let shared = Arc::new(Shared {
            name: name.to_owned(),
            queue_max,
            state: Mutex::default(),
            bells: (0..threads).map(|_| Condvar::new()).collect(),
        });
        Self { shared, threads: Mutex::default(), thread_ids: Vec::new(), steps_max: 0 }
    }

    /// Runs the oldest job on the calling thread, and says whether it did. A job may call this too,
    /// as long as one of the threads that these workers stand for would be free. Workers with
    /// threads of their own never run a job here.
    pub fn step(&self) -> bool {
        let mut state = self.shared.state.lock();
        let job = if state.running < self.steps_max { state.begin() } else { None };
        drop(state);
        job.map(|job| self.shared.run_job(job)).is_some()
    }

    /// Queues a job; never waits.
    ///
    /// # Errors
    /// [`SubmitError`] if the queue is full or the workers were stopped.
    pub fn submit(&self, job: impl FnOnce() + Send + 'static) -> Result<(), SubmitError> {
        let mut state = self.shared.state.lock();
        let name = || self.shared.name.clone();
        if state.is_stopping {
            return Err(SubmitError::Stopped { name: name() });
        }
        let limit = self.shared.queue_max;
        if state.queue.len() >= limit {
            return Err(SubmitError::Full { name: name(), limit });
        }
        state.queue.push_back(Box::new(job));
        let idle = state.idle.pop();
        drop(state);
        if let Some(thread) = idle {
            self.shared.bells[thread].notify_one();
        }
        Ok(())
    }

    /// Jobs waiting, not those running.
    pub fn queued(&self) -> usize {
        self.shared.state.lock().queue.len()
    }

    /// Jobs running.
    pub fn running(&self) -> usize {
        self.shared.state.lock().running
    }

    /// Jobs that panicked.
    pub fn panics(&self) -> usize {
        self.shared.state.lock().panics
    }

    /// Stops accepting jobs, finishes the queued ones and joins the threads. A call from a job does
    /// not join, because it runs on one of these threads.
    pub fn stop(&self) {
        self.shared.state.lock().is_stopping = true;
        for bell in &self.shared.bells {
            bell.notify_one();
        }
        while self.step() {}
        if self.thread_ids.contains(&thread::current().id()) {
            return;
        }
        for thread in self.threads.lock().drain(..) {
            // The threads catch the panics of jobs; there is nothing else to fail.
            if thread.join().is_err() {
                tracing::error!(workers = self.shared.name, "a worker thread ended with a panic");
            }
        }
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Shared {
    fn run(&self, thread: usize) {
        while let Some(job) = self.take(thread) {
            self.run_job(job);
        }
    }

    fn run_job(&self, job: Job) {
        let ended = catch_unwind(AssertUnwindSafe(job));
        let mut state = self.state.lock();
        state.running -= 1;
        if let Err(panic) = ended {
            state.panics += 1;
            drop(state);
            let reason = panic_text(&*panic);
            tracing::error!(workers = self.name, reason, "a job panicked");
        }
    }

    /// The next job; `None` when stopped and empty.
    fn take(&self, thread: usize) -> Option<Job> {
        let mut state = self.state.lock();
        loop {
            if let Some(job) = state.begin() {
                return Some(job);
            }
            if state.is_stopping {
                return None;
            }
            // parking_lot has no spurious wake-ups, so a thread is never listed twice.
            state.idle.push(thread);
            self.bells[thread].wait(&mut state);
        }
    }
}

impl State {
    /// Takes the oldest job and counts it as running.
    fn begin(&mut self) -> Option<Job> {
        self.queue.pop_front().inspect(|_| self.running += 1)
    }
}

impl From<SubmitError> for Error {
    fn from(error: SubmitError) -> Self {
        let message = error.to_string();
        match error {
            SubmitError::Full { .. } => Self::exhausted(message),
            SubmitError::Stopped { .. } => Self::unavailable(message),
        }
    }
}

#[cfg(test)]
mod tests;
