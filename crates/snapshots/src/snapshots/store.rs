//! A place for snapshots: a prefix in a directory or a bucket.

#[cfg(feature = "s3")]
mod bucket;
mod unfinished;

use super::job::Job;
use bytes::Bytes;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt as _, WriteMultipart};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use tokio_stream::StreamExt as _;
use url::Url;
use vicinal_config::shown_url;
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::{Error, Result};

/// Bytes that are sent or asked for at once. S3 takes at least 5 MiB.
pub(super) const PART_BYTES: usize = 8 * 1024 * 1024;

/// S3's limit on parts per file. Files over 80 GB use larger parts.
const PARTS_MAX: usize = 10_000;

/// Files under way at once: one is read while another is written.
pub(super) const FILES_AT_ONCE: usize = 4;

/// Parts of one file under way at once.
pub(super) const PARTS_AT_ONCE: usize = 4;

/// A store, opened.
#[derive(Clone, Debug)]
pub(super) struct Store {
    /// The client for metadata requests and removals, which are quick.
    objects: Arc<dyn ObjectStore>,
    /// The client for reading and writing contents, which may take long.
    contents: Arc<dyn ObjectStore>,
    prefix: Path,
    /// The store's URL, for error messages.
    url: Arc<str>,
    /// Where it is, if it is a directory.
    directory: Option<PathBuf>,
}

/// An object of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Object {
    /// Its key below the prefix.
    pub(super) key: String,
    pub(super) bytes: u64,
    /// Microseconds since 1970-01-01 UTC.
    pub(super) modified_us: i64,
}

impl Store {
    /// Opens the store of a URL or of an absolute path. A directory is made if it
    /// is missing.
    ///
    /// # Errors
    /// `Invalid` if the text is not a store URL that this build supports.
    pub(super) fn open(text: &str) -> Result<Self> {
        let place = Place::parse(text)?;
        let opened = match &place {
            Place::Directory(path) => directory(path).map_err(|reason| wrong(text, &reason)),
            // The URL is right, so another one is not the way out.
            Place::Bucket(url, _) => bucket::open(url)
                .map_err(|reason| Error::invalid(format!("store {:?} {reason}", shown_url(text)))),
        };
        let Opened { objects, contents } = opened?;
        let (directory, prefix) = match place {
            Place::Directory(path) => (Some(path), Path::default()),
            Place::Bucket(_, prefix) => (None, prefix),
        };
        Ok(Self { objects, contents, prefix, url: shown_url(text).into(), directory })
    }

    /// A store over objects of any kind.
    #[cfg(test)]
    pub(super) fn over(objects: Arc<dyn ObjectStore>) -> Self {
        let (contents, prefix) = (Arc::clone(&objects), Path::from("some/prefix"));
        Self { objects, contents, prefix, url: "memory".into(), directory: None }
    }

    /// Fails if writing `bytes` would leave less than `reserve` free on a directory's disk. Buckets
    /// are assumed to have room.
    ///
    /// # Errors
    /// `Exhausted` with the figures, `Unavailable` if the disk cannot be asked.
    pub(super) fn check_room(&self, bytes: u64, reserve: u64) -> Result<()> {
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

    /// Writes an object atomically.
    ///
    /// # Errors
    /// `Unavailable` with the store's error, or `Cancelled` if the job is cancelled.
    pub(super) async fn put(&self, key: &str, bytes: Bytes, job: &Job) -> Result<()> {
        let failed = |error| self.failed("write", key, &error);
        let path = self.path(key);
        if bytes.len() <= PART_BYTES {
            job.pace(bytes.len() as u64).await?;
            self.contents.put(&path, bytes.into()).await.map_err(failed)?;
            return Ok(());
        }
        let part_bytes = part_bytes(bytes.len());
        let upload = self.contents.put_multipart(&path).await.map_err(failed)?;
        let mut upload = WriteMultipart::new_with_chunk_size(upload, part_bytes);
        let sent = async {
            let mut rest = bytes;
            while !rest.is_empty() {
                let part = rest.split_to(rest.len().min(part_bytes));
                job.pace(part.len() as u64).await?;
                upload.wait_for_capacity(PARTS_AT_ONCE).await.map_err(failed)?;
                upload.put(part);
            }
            Ok::<(), Error>(())
        };
        match sent.await {
            Ok(()) => upload.finish().await.map(|_| ()).map_err(failed),
            Err(error) => {
                if let Err(abort) = upload.abort().await {
                    tracing::warn!("parts of {key} stay in {}: {abort}", self.url);
                }
                Err(error)
            }
        }
    }

    /// A range of an object.
    ///
    /// # Errors
    /// `NotFound` if the object is missing, or `Unavailable` with the store's error.
    pub(super) async fn read(&self, key: &str, range: Range<u64>) -> Result<Bytes> {
        let expected = range.end - range.start;
        let read = self.contents.get_range(&self.path(key), range).await;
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
    pub(super) async fn size(&self, key: &str) -> Result<Option<u64>> {
        match self.objects.head(&self.path(key)).await {
            Ok(meta) => Ok(Some(meta.size)),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(self.failed("look for", key, &error)),
        }
    }

    /// The objects in a folder, by key.
    ///
    /// # Errors
    /// `Unavailable` with the store's error.
    pub(super) async fn list(&self, folder: &str) -> Result<Vec<Object>> {
        let mut metas = self.objects.list(Some(&self.path(folder)));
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
    pub(super) async fn remove(&self, key: &str) -> Result<()> {
        match self.objects.delete(&self.path(key)).await {
            Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(()),
            Err(error) => Err(self.failed("remove", key, &error)),
        }
    }

    fn object(&self, meta: &ObjectMeta) -> Option<Object> {
        let parts: Vec<_> = meta.location.prefix_match(&self.prefix)?.collect();
        let key: Vec<&str> = parts.iter().map(AsRef::as_ref).collect();
        let modified_us = meta.last_modified.timestamp_micros();
        Some(Object { key: key.join("/"), bytes: meta.size, modified_us })
    }

    fn path(&self, key: &str) -> Path {
        self.prefix.parts().chain(Path::from(key).parts()).collect()
    }

    fn failed(&self, action: &str, key: &str, error: &object_store::Error) -> Error {
        let url = &self.url;
        if matches!(error, object_store::Error::NotFound { .. }) {
            return Error::not_found(format!("there is no {key} in store {url}"));
        }
        // Put the store's error into the message, because the user needs it.
        let reason = bucket::reason(error);
        Error::unavailable(format!("cannot {action} {key} in store {url}: {reason}"))
    }
}

/// Where a store is.
enum Place {
    Directory(PathBuf),
    /// Its URL, and the path in it.
    Bucket(Url, Path),
}

impl Place {
    fn parse(text: &str) -> Result<Self> {
        let wrong = |reason: &str| wrong(text, reason);
        let url = if text.starts_with('/') {
            Url::from_file_path(text).map_err(|()| wrong("is no absolute path"))?
        } else {
            Url::parse(text).map_err(|error| wrong(&format!("is no URL: {error}")))?
        };
        if url.query().is_some() || url.fragment().is_some() {
            return Err(wrong("has a query or a fragment"));
        }
        match url.scheme() {
            "file" => url.to_file_path().map(Self::Directory).map_err(|()| wrong("has a host")),
            "s3" => match Path::from_url_path(url.path()) {
                Ok(prefix) => Ok(Self::Bucket(url, prefix)),
                Err(error) => Err(wrong(&format!("has a path that is none: {error}"))),
            },
            scheme => Err(wrong(&format!("has scheme `{scheme}`"))),
        }
    }
}

/// Checks the URL of a store without touching it.
///
/// # Errors
/// `Invalid` if the text is not a store URL.
pub fn check(text: &str) -> Result<()> {
    Place::parse(text).map(|_| ())
}

fn wrong(text: &str, reason: &str) -> Error {
    let text = shown_url(text);
    Error::invalid(format!(
        "store {text:?} {reason}; name a directory such as file:///backups, or a bucket such as s3://bucket/prefix"
    ))
}

/// The part size for a file of `file_bytes`.
fn part_bytes(file_bytes: usize) -> usize {
    PART_BYTES.max(file_bytes.div_ceil(PARTS_MAX))
}

/// The two clients of a [`Store`].
struct Opened {
    objects: Arc<dyn ObjectStore>,
    contents: Arc<dyn ObjectStore>,
}

/// A stub for builds without bucket support.
#[cfg(not(feature = "s3"))]
mod bucket {
    pub(super) fn open(_: &super::Url) -> Result<super::Opened, String> {
        Err("is a bucket, and this build has no `s3`; name a directory".to_owned())
    }

    pub(super) fn reason(error: &object_store::Error) -> String {
        error.to_string()
    }
}

fn directory(path: &std::path::Path) -> Result<Opened, String> {
    FileDisk.create_dir_all(path).map_err(|error| format!("cannot be made: {error}"))?;
    let directory = LocalFileSystem::new_with_prefix(path);
    // Use fsync, so that a snapshot is on stable storage when it is reported.
    let directory = directory.map_err(|error| format!("cannot be opened: {error}"))?;
    let objects: Arc<dyn ObjectStore> = Arc::new(directory.with_fsync(true));
    Ok(Opened { contents: Arc::clone(&objects), objects })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_no_more_parts_than_s3_takes() {
        assert_eq!(part_bytes(1), PART_BYTES);
        assert_eq!(part_bytes(PART_BYTES * PARTS_MAX), PART_BYTES);
        let bytes = PART_BYTES * PARTS_MAX + 1;
        assert_eq!(part_bytes(bytes), PART_BYTES + 1);
        assert!(bytes.div_ceil(part_bytes(bytes)) <= PARTS_MAX);
    }
}
