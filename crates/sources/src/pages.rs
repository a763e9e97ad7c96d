//! From requests that wait for the network to calls that block.

use crate::error::{Error, Result};
use std::sync::LazyLock;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use vicinal_files::{FileError, Opener};

/// The rows of a first page, before their size is known.
pub(crate) const FIRST_ROWS: usize = 64;

pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
pub(crate) const PAGE_TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    #[expect(deprecated, reason = "see rustls in Cargo.toml")]
    let _installed = rustls::crypto::ring::default_provider().install_default();
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
    runtime.expect("one more thread can be started")
});

/// The rows of a table or collection.
pub struct Database {
    /// Its name in messages.
    pub name: String,
    /// Begins a pass over them.
    pub open: Opener,
    /// Counts them, as they are now or in the snapshot that is read.
    pub count: Box<dyn Fn() -> Result<u64>>,
}

/// Rows that a task fetches ahead of their reader.
pub(crate) struct Pages<T> {
    coming: mpsc::Receiver<Vec<T>>,
    page: std::vec::IntoIter<T>,
    task: JoinHandle<Result<()>>,
}

pub(crate) struct Sender<T>(mpsc::Sender<Vec<T>>);

pub(crate) fn wait<T>(work: impl Future<Output = T>) -> T {
    tokio::task::block_in_place(|| RUNTIME.block_on(work))
}

/// The rows that make about 4 MiB, if the last page had so many rows and bytes.
pub(crate) fn next_rows(rows: usize, bytes: usize) -> usize {
    (rows * (4 << 20) / bytes.max(1)).clamp(1, 4_096)
}

/// Repeats a request for half a minute while its failure may pass.
pub(crate) async fn patiently<T, F: Future<Output = Result<T>>>(
    request: impl Fn() -> F,
) -> Result<T> {
    for pause_ms in [100, 400, 1_500, 4_000, 8_000, 16_000] {
        match request().await {
            Err(error) if error.is_passing => {}
            outcome => return outcome,
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
    request().await
}

impl<T> Pages<T> {
    pub(crate) fn start<F: Future<Output = Result<()>> + Send + 'static>(
        fetch: impl FnOnce(Sender<T>) -> F,
    ) -> Self {
        let (sender, coming) = mpsc::channel(1);
        Self { coming, page: Vec::new().into_iter(), task: RUNTIME.spawn(fetch(Sender(sender))) }
    }

    /// The rows end only if the task has ended well. It must not be called again then.
    pub(crate) fn next_row(&mut self) -> std::result::Result<Option<T>, FileError> {
        while self.page.len() == 0 {
            let Some(page) = wait(self.coming.recv()) else {
                return wait(&mut self.task)
                    .map_err(FileError::new)?
                    .map(|()| None)
                    .map_err(FileError::new);
            };
            self.page = page.into_iter();
        }
        Ok(self.page.next())
    }
}

impl<T> Sender<T> {
    /// Waits until a page can be sent at once, or the reader is gone.
    pub(crate) async fn room(&self) {
        drop(self.0.reserve().await);
    }

    pub(crate) async fn send(&self, page: Vec<T>) -> Result<()> {
        self.0.send(page).await.map_err(|_| Error::new("the reader has all that it wants"))
    }
}
