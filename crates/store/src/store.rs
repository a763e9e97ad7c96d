//! A place for snapshots: a prefix in a directory or a bucket.

use crate::clients::{Clients, variables_of_process};
use crate::failure;
use crate::place::{LINK_BYTES_PER_S, PART_BYTES, Place, key_of, part_bytes, path_of, wrong};
use crate::unfinished::{self, Unfinished};
use bytes::Bytes;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStoreExt as _, WriteMultipart};
use std::ops::Range;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio_stream::StreamExt as _;
use vicinal_config::shown_url;
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::{Error, Result};

/// Files under way at once: one is read while another is written.
pub const FILES_AT_ONCE: usize = 4;

/// Parts of one file under way at once.
const PARTS_AT_ONCE: usize = 4;

/// The timeout for one part: the time that the slowest link needs for all concurrent parts, plus
/// the half minute that any request gets.
const PART_TIME: Duration = Duration::from_secs(
    30 + (FILES_AT_ONCE * PARTS_AT_ONCE * PART_BYTES / LINK_BYTES_PER_S) as u64,
);

/// A store for snapshots, opened. It runs on its caller's runtime, and repeats failed requests.
#[derive(Clone, Debug)]
pub struct Store {
    clients: Clients,
    prefix: Path,
    /// The store's URL, for error messages.
    url: Arc<str>,
    /// Where it is, if it is a directory.
    directory: Option<PathBuf>,
}

/// An object that is being written. End it with [`finish`](Self::finish) or [`abort`](Self::abort).
pub struct Writer {
    store: Store,
    key: String,
    /// None for an object of one part.
    upload: Option<WriteMultipart>,
    /// The bytes of such an object.
    small: Vec<Bytes>,
}

/// An object of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Object {
    /// Its key below the prefix.
    pub key: String,
    /// Its size.
    pub bytes: u64,
    /// Microseconds since 1970-01-01 UTC.
    pub modified_us: i64,
}

impl Store {
    /// Opens the store of a URL or of an absolute path. A directory is made if it
    /// is missing.
    ///
    /// # Errors
    /// `Invalid` if the text is not a store URL that this build supports.
    pub fn open(text: &str) -> Result<Self> {
        let (clients, prefix, directory) = match Place::parse(text)? {
            Place::Directory(path) => {
                let clients = directory(&path).map_err(|reason| wrong(text, &reason))?;
                (clients, Path::default(), Some(path))
            }
            Place::Bucket(url, prefix) => {
                let clients = Clients::of_bucket(&url, &variables_of_process(), PART_TIME, None);
                // The URL is right, so another one is not the way out.
                let wrong =
                    |reason| Error::invalid(format!("store {:?} {reason}", shown_url(text)));
                (clients.map_err(wrong)?, prefix, None)
            }
        };
        Ok(Self { clients, prefix, url: shown_url(text).into(), directory })
    }

    /// Fails if writing `bytes` would leave less than `reserve` free on a directory's disk. Buckets
    /// are assumed to have room.
    ///
    /// # Errors
    /// `Exhausted` with the figures, `Unavailable` if the disk cannot be asked.
    pub fn check_room(&self, bytes: u64, reserve: u64) -> Result<()> {
        let Some(directory) = &self.directory else { return Ok(()) };
        let url = &self.url;
        let available = FileDisk.available_bytes(directory).map_err(|error| {
            Error::unavailable(format!("store {url} cannot be used")).caused_by(error)
        })?;
        if available.saturating_sub(reserve) >= bytes {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "the snapshot adds {bytes} bytes to store {url}, whose disk has {available} free, of which {reserve} are reserved; delete snapshots, name a store elsewhere, or lower storage.disk_reserve_bytes"
        )))
    }

    /// Closes a folder of a directory to all but its owner and its group. A bucket has its own rules.
    ///
    /// # Errors
    /// `Unavailable` if the folder stays open.
    pub fn hide_from_others(&self, folder: &str) -> Result<()> {
        let Some(path) = self.directory.as_ref().map(|it| it.join(folder)) else { return Ok(()) };
        let found = FileDisk.create_dir_all(&path).and_then(|()| path.metadata());
        let closed = found.and_then(|found| match found.permissions().mode() {
            mode if mode & 0o007 == 0 => Ok(()),
            mode => std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode & !0o007)),
        });
        closed.map_err(|error| {
            Error::unavailable(format!("{} cannot be closed to other users", path.display()))
                .caused_by(error)
        })
    }

    /// Begins to write an object of `bytes`. Nobody sees it before it is finished.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub async fn writer(&self, key: &str, bytes: u64) -> Result<Writer> {
        let mut upload = None;
        if bytes > PART_BYTES as u64 {
            let begun = self.clients.contents.put_multipart(&self.path(key)).await;
            let begun = begun.map_err(|error| self.failed("write", key, &error))?;
            upload = Some(WriteMultipart::new_with_chunk_size(begun, part_bytes(bytes)));
        }
        Ok(Writer { store: self.clone(), key: key.to_owned(), upload, small: Vec::new() })
    }

    /// A range of an object.
    ///
    /// # Errors
    /// `NotFound` if the object is missing, or `Unavailable` with the store's error.
    pub async fn read(&self, key: &str, range: Range<u64>) -> Result<Bytes> {
        let expected = range.end - range.start;
        let read = self.clients.contents.get_range(&self.path(key), range).await;
        let bytes = read.map_err(|error| self.failed("read", key, &error))?;
        if bytes.len() as u64 == expected {
            return Ok(bytes);
        }
        let found = bytes.len();
        Err(Error::unavailable(format!(
            "{} gave {found} bytes of {key} instead of {expected}",
            self.url
        )))
    }

    /// The size of an object; `None` if it does not exist.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub async fn size(&self, key: &str) -> Result<Option<u64>> {
        match self.clients.quick.head(&self.path(key)).await {
            Ok(meta) => Ok(Some(meta.size)),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(self.failed("look for", key, &error)),
        }
    }

    /// The objects in a folder, by key.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub async fn list(&self, folder: &str) -> Result<Vec<Object>> {
        let mut metas = self.clients.quick.list(Some(&self.path(folder)));
        let mut objects = Vec::new();
        while let Some(meta) = metas.next().await {
            let meta = meta.map_err(|error| self.failed("list", folder, &error))?;
            objects.extend(self.object(&meta));
        }
        objects.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(objects)
    }

    /// Removes an object. A missing object is not an error.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub async fn remove(&self, key: &str) -> Result<()> {
        match self.clients.quick.delete(&self.path(key)).await {
            Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.failed("remove", key, &error)),
        }
    }

    /// The unfinished files in a folder of a directory, whose final names are the caller's. Empty
    /// for a bucket. This call blocks.
    ///
    /// # Errors
    /// `Unavailable` with the system's error.
    pub fn unfinished(&self, folder: &str, is_ours: fn(&str) -> bool) -> Result<Vec<Unfinished>> {
        let Some(directory) = &self.directory else { return Ok(Vec::new()) };
        unfinished::find(&directory.join(folder), is_ours).map_err(|error| {
            Error::unavailable(format!("cannot list {folder} in store {}: {error}", self.url))
        })
    }

    fn object(&self, meta: &ObjectMeta) -> Option<Object> {
        let modified_us = meta.last_modified.timestamp_micros();
        Some(Object { key: key_of(&self.prefix, &meta.location)?, bytes: meta.size, modified_us })
    }

    fn path(&self, key: &str) -> Path {
        path_of(&self.prefix, key)
    }

    fn failed(&self, action: &str, key: &str, error: &object_store::Error) -> Error {
        let url = &self.url;
        if matches!(error, object_store::Error::NotFound { .. }) {
            return Error::not_found(format!("there is no {key} in store {url}"));
        }
        tracing::warn!("cannot {action} {key} in store {url}: {}", failure::details(error));
        let mut reason = failure::reason(error);
        if failure::is_late(error) {
            reason.push_str(
                "; the link is too slow for all that is under way at once: set snapshots.bytes_per_second to what it carries, or AWS_TIMEOUT (GOOGLE_TIMEOUT, AZURE_TIMEOUT) in the server's environment to a longer time, such as 60m",
            );
        }
        Error::unavailable(format!("cannot {action} {key} in store {url}: {reason}"))
    }
}

impl Writer {
    /// Adds bytes. It waits while several parts are under way.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub async fn write(&mut self, bytes: Bytes) -> Result<()> {
        let Some(upload) = &mut self.upload else {
            self.small.push(bytes);
            return Ok(());
        };
        let has_room = upload.wait_for_capacity(PARTS_AT_ONCE).await;
        has_room.map_err(|error| self.store.failed("write", &self.key, &error))?;
        upload.put(bytes);
        Ok(())
    }

    /// Makes the object appear, durably.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub async fn finish(self) -> Result<()> {
        let Self { store, key, upload, small } = self;
        let put = match upload {
            Some(upload) => upload.finish().await,
            None => {
                store.clients.contents.put(&store.path(&key), small.into_iter().collect()).await
            }
        };
        put.map(|_| ()).map_err(|error| store.failed("write", &key, &error))
    }

    /// Removes what has been sent.
    pub async fn abort(self) {
        if let Some(upload) = self.upload
            && let Err(error) = upload.abort().await
        {
            let reason = failure::details(&error);
            tracing::warn!("parts of {} stay in {}: {reason}", self.key, self.store.url);
        }
    }
}

fn directory(path: &std::path::Path) -> Result<Clients, String> {
    FileDisk.create_dir_all(path).map_err(|error| format!("cannot be made: {error}"))?;
    let files = LocalFileSystem::new_with_prefix(path);
    files.map(Clients::of_directory).map_err(|error| format!("cannot be opened: {error}"))
}
