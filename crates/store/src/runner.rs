//! A small runtime whose work is awaited by threads that block.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::task::AbortHandle;
use vicinal_types::{Cancel, Error, Result};

/// The threads that drive requests. They also decrypt and copy what arrives.
const WORKERS: usize = 2;

/// How long a waiting thread may take to notice that its `Cancel` has ended.
const CANCEL_LATENCY: Duration = Duration::from_millis(10);

/// How long a close waits for calls to the file system that are under way.
const CLOSE_WAIT: Duration = Duration::from_millis(250);

/// Threads that run futures.
#[derive(Debug)]
pub(crate) struct Runner {
    /// None once it is closed.
    runtime: Option<Runtime>,
}

/// A future that runs. Dropping this ends it.
pub(crate) struct Task<T> {
    outcome: Receiver<T>,
    abort: Option<AbortHandle>,
}

impl Runner {
    /// Starts the threads. Up to `blocking_max` more are started for calls to the file system.
    pub(crate) fn start(name: &str, blocking_max: usize) -> Result<Self> {
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(WORKERS).max_blocking_threads(blocking_max).thread_name(name);
        let runtime = builder.enable_all().build().map_err(|error| {
            Error::exhausted(format!("the threads `{name}` could not be started")).caused_by(error)
        })?;
        Ok(Self { runtime: Some(runtime) })
    }

    /// Starts a future.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> Task<T> {
        let (done, outcome) = mpsc::sync_channel(1);
        let runtime = self.runtime.as_ref().expect("only a drop closes the runner");
        let task = runtime.spawn(async move {
            let _nobody_waits = done.send(future.await);
        });
        Task { outcome, abort: Some(task.abort_handle()) }
    }

    /// Ends all futures. `kept` is dropped after the last call to the file system has returned. The
    /// caller does not wait for one that hangs.
    pub(crate) fn close(&mut self, kept: impl Send + 'static) {
        let Some(runtime) = self.runtime.take() else { return };
        // A runtime must not be dropped on a thread of another one.
        let ((hand, handed), (done, closed)) = (mpsc::channel(), mpsc::channel::<()>());
        let closing = std::thread::Builder::new().name("store-close".to_owned()).spawn(move || {
            drop(handed.recv());
            drop(done);
        });
        if closing.is_err() {
            runtime.shutdown_background();
            return std::mem::forget(kept);
        }
        hand.send((runtime, kept)).unwrap_or_else(|_| unreachable!("the thread waits for them"));
        let _late = closed.recv_timeout(CLOSE_WAIT);
    }
}

impl Drop for Runner {
    fn drop(&mut self) {
        self.close(());
    }
}

impl<T> Task<T> {
    /// Waits for the outcome. One that is there is returned also after `cancel` has ended.
    ///
    /// # Errors
    /// `Deadline` or `Cancelled` from `cancel`. `Internal` if the future has panicked.
    pub(crate) fn wait(self, cancel: &Cancel) -> Result<T> {
        loop {
            let stopped = cancel.check();
            let time = stopped.map_or(Duration::ZERO, |()| cancel.time_left().min(CANCEL_LATENCY));
            match self.outcome.recv_timeout(time) {
                Ok(outcome) => return Ok(outcome),
                Err(RecvTimeoutError::Timeout) => stopped?,
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(Error::internal("a request to the store or to L2 ended in a bug"));
                }
            }
        }
    }

    /// Waits for up to `time`, and lets the future go on after that.
    pub(crate) fn leave_after(mut self, time: Duration) {
        self.abort = None;
        let _late = self.outcome.recv_timeout(time);
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        self.abort.iter().for_each(AbortHandle::abort);
    }
}
