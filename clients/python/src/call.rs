//! Work on the network that Python can wait for, start in the background or cancel.

use crate::bell::Bell;
use crate::error;
use crate::runtime::{ProcessBound, Runtime};
use pyo3::IntoPyObjectExt as _;
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::task::AbortHandle;
use vicinal_client::Failed;

/// A result that still needs the GIL to become a Python object.
type Outcome = Box<dyn FnOnce(Python<'_>) -> PyResult<Py<PyAny>> + Send>;
type Work = Pin<Box<dyn Future<Output = Outcome> + Send>>;

/// A call. Nothing is sent before `start` or `wait`.
#[pyclass(frozen, module = "vicinal._native")]
pub(crate) struct Call {
    /// Empty once the call was waited for or cancelled.
    work: ProcessBound<Mutex<Option<Work>>>,
}

struct AbortOnDrop(AbortHandle);

#[pymethods]
impl Call {
    /// Runs the call in the background. The bell gets the token when it is done.
    #[pyo3(signature = (bell = None, token = 0))]
    fn start(&self, py: Python<'_>, bell: Option<&Bell>, token: u64) -> PyResult<()> {
        let (work, ring) = (self.take()?, bell.map(|bell| bell.ring_later(token)));
        let task = Runtime::current(py)?.spawn(async move {
            let _ring = ring;
            work.await
        });
        let abort = AbortOnDrop(task.abort_handle());
        *self.slot()? = Some(Box::pin(async move {
            let _abort = abort;
            task.await.expect("a call is aborted only when nothing waits for it")
        }));
        Ok(())
    }

    /// Blocks until the call is done, and returns its result.
    fn wait(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        Runtime::current(py)?.wait(py, self.take()?)?(py)
    }

    /// Gives the call up. A write may still happen.
    fn cancel(&self) -> PyResult<()> {
        *self.slot()? = None;
        Ok(())
    }
}

impl Call {
    pub(crate) fn new<T>(work: impl Future<Output = Result<T, Failed>> + Send + 'static) -> Self
    where
        T: for<'py> IntoPyObject<'py> + Send + 'static,
    {
        let work: Work = Box::pin(async move {
            let result = work.await;
            let outcome: Outcome = Box::new(move |py| match result {
                Ok(value) => value.into_py_any(py),
                Err(failure) => Err(error::failed(py, &failure)),
            });
            outcome
        });
        Self { work: ProcessBound::new(Mutex::new(Some(work))) }
    }

    fn slot(&self) -> PyResult<MutexGuard<'_, Option<Work>>> {
        Ok(self.work.get()?.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn take(&self) -> PyResult<Work> {
        self.slot()?.take().ok_or_else(|| PyRuntimeError::new_err("the call has ended already"))
    }
}

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}
