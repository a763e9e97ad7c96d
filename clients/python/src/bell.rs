//! Tells an asyncio loop which calls are done, without taking the GIL.

use pyo3::prelude::*;
use std::io::{Read as _, Write as _};
use std::os::fd::{AsRawFd as _, RawFd};
use std::os::unix::net::UnixStream;
use std::sync::{Arc, Mutex, PoisonError};

/// A socket that is readable while there are finished calls to collect.
#[pyclass(frozen, module = "vicinal._native")]
pub(crate) struct Bell(Arc<Shared>);

/// Rings when it is dropped, so that a task that panics rings too.
pub(crate) struct Ring {
    bell: Arc<Shared>,
    token: u64,
}

struct Shared {
    reader: UnixStream,
    writer: UnixStream,
    /// The tokens of finished calls. The socket holds one byte exactly while there are any,
    /// so neither end ever blocks.
    done: Mutex<Vec<u64>>,
}

#[pymethods]
impl Bell {
    #[new]
    fn new() -> PyResult<Self> {
        let (reader, writer) = UnixStream::pair()?;
        Ok(Self(Arc::new(Shared { reader, writer, done: Mutex::default() })))
    }

    fn fileno(&self) -> RawFd {
        self.0.reader.as_raw_fd()
    }

    /// Returns the tokens of the calls that finished since the last time.
    fn collect(&self) -> PyResult<Vec<u64>> {
        let mut done = self.0.done.lock().unwrap_or_else(PoisonError::into_inner);
        if !done.is_empty() {
            (&self.0.reader).read_exact(&mut [0])?;
        }
        Ok(std::mem::take(&mut done))
    }
}

impl Bell {
    pub(crate) fn ring_later(&self, token: u64) -> Ring {
        Ring { bell: Arc::clone(&self.0), token }
    }
}

impl Drop for Ring {
    fn drop(&mut self) {
        let mut done = self.bell.done.lock().unwrap_or_else(PoisonError::into_inner);
        if done.is_empty() {
            (&self.bell.writer).write_all(&[0]).expect("the socket is open and empty");
        }
        done.push(self.token);
    }
}
