//! The objects of far segments, in a directory or a bucket.

mod hedges;
mod link;
mod upload;

use crate::clients::variables_of_process;
use crate::runner::{Runner, Task};
use bytes::Bytes;
use link::Link;
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::{ObjectRange, Objects};
use vicinal_types::{Cancel, Result};

/// Threads for the names of hosts, beside those for the requests to a directory.
const OTHER_THREADS: usize = 2;

/// How a store is reached.
#[derive(Clone)]
pub struct ObjectsOptions {
    /// A directory or a bucket with a prefix: `s3://…`, `gs://…` or `az://…`.
    pub url: String,
    /// Requests at once; 0: 128 for a bucket, 8 for a directory.
    pub requests: usize,
    /// The `AWS_`, `GOOGLE_` and `AZURE_` variables that configure a bucket.
    pub variables: Vec<(String, String)>,
    /// How long a bucket may be silent before a request fails. A directory gets three times as
    /// long, since its disk may have to spin up.
    pub patience: Duration,
}

/// The real [`Objects`].
///
/// The root of a directory is made only by [`create`](Objects::create) of an object in the root,
/// and only if its parent exists. So nothing is written to the place of a disk that is not mounted.
pub struct StoreObjects {
    link: Arc<Link>,
    runner: Runner,
}

impl ObjectsOptions {
    /// The usual options, with the variables of the process.
    pub fn new(url: &str) -> Self {
        let (variables, patience) = (variables_of_process(), Duration::from_secs(10));
        Self { url: url.to_owned(), requests: 0, variables, patience }
    }
}

impl StoreObjects {
    /// Starts the threads, and makes no request. If the settings of a bucket are wrong, that is
    /// logged, and every call is `Denied` with the reason.
    ///
    /// # Errors
    /// `Invalid` if the URL names no store. `Exhausted` if no thread can be started.
    pub fn open(options: &ObjectsOptions) -> Result<Self> {
        let link = Arc::new(Link::new(options)?);
        let runner = Runner::start("store", link.requests_max + OTHER_THREADS)?;
        Ok(Self { link, runner })
    }

    /// Starts a request about an object or a folder.
    fn start<T: Send + 'static, F: Future<Output = Result<T>> + Send + 'static>(
        &self,
        name: &str,
        request: impl FnOnce(Arc<Link>, String) -> F,
    ) -> Task<Result<T>> {
        self.runner.spawn(request(Arc::clone(&self.link), name.to_owned()))
    }
}

impl Objects for StoreObjects {
    fn read(&self, ranges: &[ObjectRange<'_>], cancel: &Cancel) -> Vec<Result<Bytes>> {
        let start = |ObjectRange { name, bytes }: &ObjectRange<'_>| {
            let range = Some(bytes.clone());
            self.start(name, |link, name| async move { link.read(&name, range).await })
        };
        let tasks: Vec<_> = ranges.iter().map(start).collect();
        tasks.into_iter().map(|task| task.wait(cancel)?).collect()
    }

    fn get(&self, name: &str, cancel: &Cancel) -> Result<Bytes> {
        self.start(name, |link, name| async move { link.read(&name, None).await }).wait(cancel)?
    }

    fn put(
        &self,
        name: &str,
        expected_bytes: u64,
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<()> {
        upload::put(self, (name, expected_bytes), parts, cancel)
    }

    fn create(&self, name: &str, bytes: Bytes, cancel: &Cancel) -> Result<bool> {
        self.start(name, |link, name| async move { link.create(&name, bytes).await })
            .wait(cancel)?
    }

    fn list(&self, folder: &str, cancel: &Cancel) -> Result<Vec<(String, u64)>> {
        self.start(folder, |link, folder| async move { link.list(&folder).await }).wait(cancel)?
    }

    fn remove(&self, name: &str, cancel: &Cancel) -> Result<()> {
        self.start(name, |link, name| async move { link.remove(&name).await }).wait(cancel)?
    }

    fn requests_max(&self) -> usize {
        self.link.requests_max
    }
}

impl std::fmt::Debug for StoreObjects {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StoreObjects").field("url", &self.link.url).finish_non_exhaustive()
    }
}
