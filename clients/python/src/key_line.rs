//! Asks a Python thread for the key, so that the runtime need not take the GIL.

use pyo3::prelude::*;
use std::io::Write as _;
use std::net::Shutdown;
use std::os::fd::{AsRawFd as _, RawFd};
use std::os::unix::net::UnixStream;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::oneshot;

type Answer = Result<String, String>;

/// The calls that wait for a key. The lock guards only the list.
type Waiting = Arc<Mutex<Vec<oneshot::Sender<Answer>>>>;

/// Python's end. Its socket gets a byte for each question, and ends with the connection.
#[pyclass(frozen, module = "vicinal._native")]
pub(crate) struct KeyLine {
    reader: UnixStream,
    /// The other end, until a connection takes it.
    asking: Mutex<Option<Asking>>,
    waiting: Waiting,
}

/// The connection's end.
pub(crate) struct Asking {
    writer: UnixStream,
    waiting: Waiting,
}

#[pymethods]
impl KeyLine {
    #[new]
    fn new() -> PyResult<Self> {
        let ((reader, writer), waiting) = (UnixStream::pair()?, Waiting::default());
        let asking = Mutex::new(Some(Asking { writer, waiting: Arc::clone(&waiting) }));
        Ok(Self { reader, asking, waiting })
    }

    fn fileno(&self) -> RawFd {
        self.reader.as_raw_fd()
    }

    /// Answers the question with a key.
    fn give(&self, key: String) {
        self.answer(&Ok(key));
    }

    /// Answers the question with the reason why there is no key.
    fn fail(&self, reason: String) {
        self.answer(&Err(reason));
    }
}

impl KeyLine {
    pub(crate) fn take_other_end(&self) -> Option<Asking> {
        self.asking.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    fn answer(&self, answer: &Answer) {
        for call in self.waiting.lock().unwrap_or_else(PoisonError::into_inner).drain(..) {
            // The call may have been cancelled.
            drop(call.send(answer.clone()));
        }
    }
}

impl Asking {
    pub(crate) fn ask(&self) -> impl Future<Output = Answer> + use<> {
        let (sender, receiver) = oneshot::channel();
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        // One byte at most is unread, so this never blocks.
        let asked = if waiting.is_empty() { (&self.writer).write_all(&[0]) } else { Ok(()) };
        waiting.push(sender);
        async move {
            asked.map_err(|error| error.to_string())?;
            receiver.await.map_err(|error| error.to_string())?
        }
    }
}

impl Drop for Asking {
    fn drop(&mut self) {
        // Closing would not end the thread while a forked child has a copy of the socket.
        let _ended = self.writer.shutdown(Shutdown::Write);
    }
}
