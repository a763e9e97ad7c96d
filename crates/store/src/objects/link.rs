//! Single requests to a store, each with its turn and its time.

use super::ObjectsOptions;
use super::hedges::{Heard, Hedges};
use crate::clients::Clients;
use crate::place::{LINK_BYTES_PER_S, PART_BYTES, Place, key_of, path_of, wrong};
use crate::{failure, unfinished};
use bytes::Bytes;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{
    GetOptions, GetResultPayload, MultipartUpload, ObjectStoreExt as _, PutMode, PutPayload,
};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_stream::StreamExt as _;
use vicinal_config::shown_url;
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::{Clock as _, Error, ErrorKind, Result, SystemClock};

/// Requests at once, unless the user says how many. A disk gains nothing from a long queue.
const BUCKET_REQUESTS: usize = 128;
const DIRECTORY_REQUESTS: usize = 8;

/// A directory's patience, in that of a bucket.
const DIRECTORY_PATIENCE: u32 = 3;

/// Parts of one upload that are under way at once.
pub(super) const PARTS_AT_ONCE: usize = 3;

/// The attempts for each request of an upload to a bucket.
const UPLOAD_ATTEMPTS: u32 = 5;

/// An unfinished file that nobody has written to for a day belongs to no running upload.
const UNFINISHED_AGE_US: u64 = 24 * 60 * 60 * 1_000_000;

/// The way to a store.
pub(super) struct Link {
    /// The clients, or why there are none.
    clients: Result<Clients, String>,
    prefix: Path,
    /// The root, if the store is a directory.
    root: Option<PathBuf>,
    /// The store's URL. It is for the log, since errors reach any reader.
    pub(super) url: String,
    pub(super) requests_max: usize,
    turns: Arc<Semaphore>,
    patience: Duration,
    hedges: Hedges,
    /// The second in which a failure was last logged.
    logged_s: AtomicU64,
}

/// What a request does, for its error.
#[derive(Clone, Copy)]
pub(super) struct Doing<'a> {
    action: &'static str,
    name: &'a str,
}

impl Link {
    pub(super) fn new(options: &ObjectsOptions) -> Result<Self> {
        let (url, mut patience) = (shown_url(&options.url), options.patience);
        let (clients, prefix, root, usual) = match Place::parse(&options.url)? {
            Place::Directory(root) => {
                // The path is not resolved, since the directory may not be there yet.
                let prefix = Path::from_absolute_path(&root).map_err(|error| {
                    wrong(&options.url, &format!("has a path that is none: {error}"))
                })?;
                patience *= DIRECTORY_PATIENCE;
                let clients = Clients::of_directory(LocalFileSystem::new());
                (Ok(clients), prefix, Some(root), DIRECTORY_REQUESTS)
            }
            Place::Bucket(bucket, prefix) => {
                let (time, attempts) = (patience + sending(PART_BYTES), Some(UPLOAD_ATTEMPTS));
                let clients = Clients::of_bucket(&bucket, &options.variables, time, attempts);
                (clients, prefix, None, BUCKET_REQUESTS)
            }
        };
        if let Err(reason) = &clients {
            tracing::error!("far collections cannot be used: store {url} {reason}");
        }
        let requests_max = if options.requests == 0 { usual } else { options.requests };
        let turns = Arc::new(Semaphore::new(requests_max));
        let (hedges, logged_s) = Default::default();
        Ok(Self { clients, prefix, root, url, requests_max, turns, patience, hedges, logged_s })
    }

    /// Reads a range of an object, or all of it. A bucket that lags is asked again.
    pub(super) async fn read(
        self: &Arc<Self>,
        name: &str,
        range: Option<Range<u64>>,
    ) -> Result<Bytes> {
        let (clients, _turn) = self.turn(Doing { action: "read", name }).await?;
        if self.root.is_some() {
            return self.read_once(clients, name, range, Heard::now()).await;
        }
        let attempt = |heard| {
            let (this, clients) = (Arc::clone(self), clients.clone());
            let (name, range) = (name.to_owned(), range.clone());
            async move { this.read_once(&clients, &name, range, heard).await }
        };
        self.hedges.race(&self.turns, attempt).await
    }

    async fn read_once(
        &self,
        clients: &Clients,
        name: &str,
        range: Option<Range<u64>>,
        heard: Heard,
    ) -> Result<Bytes> {
        let (doing, path) = (Doing { action: "read", name }, path_of(&self.prefix, name));
        let options = GetOptions { range: range.clone().map(Into::into), ..GetOptions::default() };
        let began = tokio::time::Instant::now();
        let got = self.within(self.patience, doing, clients.quick.get_opts(&path, options)).await?;
        self.hedges.note_trip(began.elapsed());
        heard.note();
        if let Some(range) = range.filter(|range| *range != got.range) {
            let reason = format!("it has {} bytes, and should have {}", got.meta.size, range.end);
            return Err(self.error(ErrorKind::Corrupt, doing, &reason));
        }
        let expected = usize::try_from(got.range.end - got.range.start).unwrap_or(usize::MAX);
        let bytes = if matches!(got.payload, GetResultPayload::File(..)) {
            self.within(self.patience + sending(expected), doing, got.bytes()).await?
        } else {
            let mut body = got.into_stream();
            let mut bytes = Vec::with_capacity(expected.min(PART_BYTES));
            while let Some(part) = self.within(self.patience, doing, body.try_next()).await? {
                heard.note();
                bytes.extend_from_slice(&part);
            }
            bytes.into()
        };
        if bytes.len() == expected {
            return Ok(bytes);
        }
        let reason = format!("the answer has {} bytes instead of {expected}", bytes.len());
        Err(self.error(ErrorKind::Unavailable, doing, &reason))
    }

    /// Writes an object with one request.
    pub(super) async fn put(&self, name: &str, payload: PutPayload) -> Result<()> {
        let (doing, path) = (Doing::write(name), path_of(&self.prefix, name));
        let (clients, _turn) = self.turn(doing).await?;
        self.check_root(doing, None).await?;
        let time = self.upload_time(payload.content_length());
        self.within(time, doing, clients.contents.put(&path, payload)).await.map(|_| ())
    }

    /// Begins to write an object in parts.
    pub(super) async fn begin(&self, name: &str) -> Result<Box<dyn MultipartUpload>> {
        let (doing, path) = (Doing::write(name), path_of(&self.prefix, name));
        let (clients, _turn) = self.turn(doing).await?;
        self.check_root(doing, None).await?;
        self.within(self.upload_time(0), doing, clients.contents.put_multipart(&path)).await
    }

    /// Makes a later request of an upload, which has so many bytes to move.
    pub(super) async fn go_on<T>(
        &self,
        name: &str,
        bytes: usize,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<()> {
        let _turn = self.turn(Doing::write(name)).await?;
        self.within(self.upload_time(bytes), Doing::write(name), request).await.map(|_| ())
    }

    /// Writes an object unless it exists, and says whether it did.
    pub(super) async fn create(&self, name: &str, bytes: Bytes) -> Result<bool> {
        let (doing, path) = (Doing::write(name), path_of(&self.prefix, name));
        let (clients, _turn) = self.turn(doing).await?;
        self.check_root(doing, Some(name)).await?;
        let create = async {
            match clients.quick.put_opts(&path, bytes.into(), PutMode::Create.into()).await {
                // S3 answers so while another writer is under way, who may still fail.
                Err(error) if error.to_string().contains("ConditionalRequestConflict") => {
                    Err(error)
                }
                Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
                put => put.map(|_| true),
            }
        };
        self.within(self.patience, doing, create).await
    }

    /// The objects of a folder, by name. In a directory it also removes what uploads have left there
    /// when their process ended, since no listing would ever show that.
    pub(super) async fn list(&self, name: &str) -> Result<Vec<(String, u64)>> {
        let doing = Doing { action: "list", name };
        let (clients, _turn) = self.turn(doing).await?;
        let (mut metas, mut found) =
            (clients.quick.list(Some(&path_of(&self.prefix, name))), vec![]);
        // One step may read a page of a thousand names.
        while let Some(meta) = self.within(self.patience * 3, doing, metas.try_next()).await? {
            found.extend(key_of(&self.prefix, &meta.location).map(|key| (key, meta.size)));
        }
        found.sort();
        if let Some(folder) = self.root.as_ref().map(|root| root.join(name)) {
            let removed = self.on_disk(doing, move || remove_unfinished(&folder)).await;
            removed.unwrap_or_else(|error| tracing::warn!("unfinished files stay: {error}"));
        }
        Ok(found)
    }

    /// Removes an object, if it exists.
    pub(super) async fn remove(&self, name: &str) -> Result<()> {
        let (doing, path) = (Doing { action: "remove", name }, path_of(&self.prefix, name));
        let (clients, _turn) = self.turn(doing).await?;
        match self.within(self.patience, doing, clients.quick.delete(&path)).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    /// Waits until a request may start.
    async fn turn(&self, doing: Doing<'_>) -> Result<(&Clients, SemaphorePermit<'_>)> {
        let clients = self.clients.as_ref();
        let clients = clients
            .map_err(|reason| self.error(ErrorKind::Denied, doing, &format!("it {reason}")))?;
        Ok((clients, self.turns.acquire().await.expect("the semaphore is never closed")))
    }

    /// Fails if the root of a directory is missing, unless the `created` object may make it.
    async fn check_root(&self, doing: Doing<'_>, created: Option<&str>) -> Result<()> {
        let Some(root) = self.root.clone() else { return Ok(()) };
        let may_make = created.is_some_and(|name| !name.contains('/'));
        let is_there = self.on_disk(doing, move || {
            if may_make && root.parent().is_some_and(std::path::Path::is_dir) {
                FileDisk.create_dir_all(&root)?;
            }
            Ok(root.is_dir())
        });
        if is_there.await? {
            return Ok(());
        }
        let reason = "the directory is missing; mount its disk, or make the directory";
        Err(self.error(ErrorKind::Unavailable, doing, reason))
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        doing: Doing<'_>,
        work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let done = async {
            let done =
                tokio::task::spawn_blocking(work).await.unwrap_or_else(|bug| Err(bug.into()));
            done.map_err(|error| object_store::Error::Generic {
                store: "disk",
                source: error.into(),
            })
        };
        self.within(self.patience, doing, done).await
    }

    async fn within<T>(
        &self,
        time: Duration,
        doing: Doing<'_>,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T> {
        let Ok(outcome) = tokio::time::timeout(time, request).await else {
            let reason = format!("it has not answered for {} ms", time.as_millis());
            return Err(self.error(ErrorKind::Unavailable, doing, &reason));
        };
        outcome.map_err(|error| {
            let mut kind = failure::kind(&error);
            // What a write misses is not its object.
            if kind == ErrorKind::NotFound && doing.action == "write" {
                kind = ErrorKind::Unavailable;
            }
            if kind == ErrorKind::NotFound {
                return Error::not_found(format!("there is no {} in the store", doing.name));
            }
            self.log(doing, &error);
            self.error(kind, doing, &failure::reason(&error))
        })
    }

    /// Logs one failure a second, with the addresses that errors leave out.
    fn log(&self, Doing { action, name }: Doing<'_>, error: &object_store::Error) {
        let now_s = SystemClock.unix_micros() / 1_000_000;
        if self.logged_s.swap(now_s, Ordering::Relaxed) != now_s {
            let (url, details) = (&self.url, failure::details(error));
            tracing::warn!("a request to {action} {name} in store {url} has failed: {details}");
        }
    }

    /// The time for all attempts of a request of an upload.
    fn upload_time(&self, bytes: usize) -> Duration {
        (self.patience + sending(bytes)) * if self.root.is_some() { 1 } else { UPLOAD_ATTEMPTS }
    }

    fn error(&self, kind: ErrorKind, Doing { action, name }: Doing<'_>, reason: &str) -> Error {
        Error::new(kind, format!("cannot {action} {name} in the store: {reason}"))
    }
}

impl<'a> Doing<'a> {
    fn write(name: &'a str) -> Self {
        Self { action: "write", name }
    }
}

/// The time that the slowest link needs for a part, beside the others that are under way.
fn sending(bytes: usize) -> Duration {
    Duration::from_secs((bytes / LINK_BYTES_PER_S * PARTS_AT_ONCE) as u64)
}

fn remove_unfinished(folder: &std::path::Path) -> std::io::Result<()> {
    let before_us = SystemClock.unix_micros().saturating_sub(UNFINISHED_AGE_US);
    let is_ours = |name: &str| name.ends_with(".pack") || name.ends_with(".head");
    let files = unfinished::find(folder, is_ours)?;
    let mut old = files.iter().filter(|file| file.modified_us < before_us);
    old.try_for_each(|file| file.remove().map_err(std::io::Error::other))
}
