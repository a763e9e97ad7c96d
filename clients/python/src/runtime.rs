//! The runtime of a process, made anew after a fork.
//!
//! A blocking call drives the runtime on its own thread, which saves two thread switches.
//! A background thread drives it while there are spawned calls. That thread also takes a short
//! turn now and then, so that idle connections answer the server's pings.

use pyo3::prelude::*;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, Thread};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// The pause between turns while nothing is spawned. Servers allow 20 s for a ping by default.
const IDLE_PAUSE: Duration = Duration::from_millis(250);

/// The shortest turn. Any sleep makes the runtime poll its sockets.
const TURN: Duration = Duration::from_millis(1);

/// How long a blocking call may keep Ctrl-C waiting.
const SIGNAL_PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Runtime {
    process: u32,
    tokio: Arc<tokio::runtime::Runtime>,
    /// Each spawned task holds a receiver, so the channel is closed while there are none.
    tasks: watch::Sender<()>,
    driver: Thread,
}

/// A value that is dropped only in the process that made it. In a forked child, dropping it could
/// wait for a lock of a thread that no longer exists, or disturb the parent's sockets.
pub(crate) struct ProcessBound<T> {
    process: u32,
    value: Option<T>,
}

impl Runtime {
    /// Returns the runtime of this process.
    pub(crate) fn current(_gil: Python<'_>) -> PyResult<&'static Self> {
        // Locked only under the GIL, so no thread holds it during a fork.
        static CURRENT: Mutex<Option<&'static Runtime>> = Mutex::new(None);
        let mut current = CURRENT.lock().unwrap_or_else(PoisonError::into_inner);
        match *current {
            Some(runtime) if runtime.process == std::process::id() => Ok(runtime),
            _ => Ok(*current.insert(Box::leak(Box::new(Self::start()?)))),
        }
    }

    fn start() -> std::io::Result<Self> {
        let tokio = Arc::new(tokio::runtime::Builder::new_current_thread().enable_all().build()?);
        let tasks = watch::Sender::new(());
        let (driven, watched) = (Arc::clone(&tokio), tasks.clone());
        let driver = thread::Builder::new().name("vicinal".to_owned()).spawn(move || {
            loop {
                thread::park_timeout(IDLE_PAUSE);
                driven.block_on(async {
                    tokio::time::sleep(TURN).await;
                    watched.closed().await;
                });
            }
        })?;
        Ok(Self { process: std::process::id(), tokio, tasks, driver: driver.thread().clone() })
    }

    /// Runs a task in the background.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<T> {
        let running = self.tasks.subscribe();
        let handle = self.tokio.spawn(async move {
            let _running = running;
            task.await
        });
        self.driver.unpark();
        handle
    }

    /// Waits without the GIL, until the future is done or a signal handler raises an exception.
    pub(crate) fn wait<T: Send>(
        &self,
        py: Python<'_>,
        mut future: impl Future<Output = T> + Send + Unpin,
    ) -> PyResult<T> {
        loop {
            let slice = async { tokio::time::timeout(SIGNAL_PAUSE, &mut future).await };
            if let Ok(output) = py.detach(|| self.tokio.block_on(slice)) {
                return Ok(output);
            }
            py.check_signals()?;
        }
    }
}

impl<T> ProcessBound<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { process: std::process::id(), value: Some(value) }
    }

    pub(crate) fn get(&self) -> PyResult<&T> {
        self.value.as_ref().filter(|_| self.process == std::process::id()).ok_or_else(|| {
            let reason = "this call began before the process forked; make it again in the child";
            pyo3::exceptions::PyRuntimeError::new_err(reason)
        })
    }
}

impl<T> Drop for ProcessBound<T> {
    fn drop(&mut self) {
        if self.process != std::process::id() {
            std::mem::forget(self.value.take());
        }
    }
}
