//! Concurrent file transfers to and from a store.

use super::blocking;
use super::format::{FileHash, ManifestFile};
use super::job::Job;
use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use std::sync::Arc;
use tokio::task::JoinSet;
use tracing::Instrument as _;
use vicinal_engine::{PinnedFile, StagedFile};
use vicinal_store::{FILES_AT_ONCE, PART_BYTES, Store, Writer};
use vicinal_types::{Error, ErrorKind, Result};

/// Runs `work` for every item, several at a time, and returns the outcomes in item order. After a
/// failure it starts nothing new, but waits for running work.
pub(super) async fn for_each<I, T, F>(
    items: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> F,
) -> Result<Vec<T>>
where
    T: Send + 'static,
    F: Future<Output = Result<T>> + Send + 'static,
{
    let mut items = items.into_iter().enumerate();
    let (mut running, mut done) = (JoinSet::new(), Vec::new());
    let mut failed = None;
    loop {
        while failed.is_none() && running.len() < FILES_AT_ONCE {
            let Some((place, item)) = items.next() else { break };
            let work = work(item);
            let placed = async move { (place, work.await) };
            running.spawn(placed.instrument(tracing::Span::current()));
        }
        match running.join_next().await {
            Some(Ok((place, Ok(outcome)))) => done.push((place, outcome)),
            Some(Ok((_, Err(error)))) => failed = failed.or(Some(error)),
            Some(Err(error)) => {
                let bug = Error::internal("a copy ended in a bug").caused_by(error);
                failed = failed.or(Some(bug));
            }
            None => break,
        }
    }
    if let Some(error) = failed {
        return Err(error);
    }
    done.sort_by_key(|(place, _)| *place);
    Ok(done.into_iter().map(|(_, outcome)| outcome).collect())
}

/// Writes an object atomically, at the job's pace.
///
/// # Errors
/// `Unavailable` with the store's error, or `Cancelled` if the job is cancelled.
pub(super) async fn put(store: &Store, key: &str, mut bytes: Bytes, job: &Job) -> Result<()> {
    job.cancel().check()?;
    let mut writer = store.writer(key, bytes.len() as u64).await?;
    let written = async {
        while !bytes.is_empty() {
            let part = bytes.split_to(bytes.len().min(PART_BYTES));
            job.pace(part.len() as u64).await?;
            writer.write(part).await?;
        }
        Ok(())
    };
    let written = written.await;
    end(writer, written).await
}

/// Finishes an object if all of it was written, and else removes its parts.
pub(super) async fn end(writer: Writer, written: Result<()>) -> Result<()> {
    if written.is_ok() {
        return writer.finish().await;
    }
    writer.abort().await;
    written
}

/// A file that is now in the store.
pub(super) struct Sent {
    pub(super) file: ManifestFile,
    /// Whether the store did not have it before.
    pub(super) is_new: bool,
}

/// Verifies a file and uploads it, unless the store has a copy that is not known to be damaged.
pub(super) async fn send(store: Store, file: PinnedFile, job: Arc<Job>) -> Result<Sent> {
    let name = file.name.clone();
    let cancel = job.cancel().clone();
    let (data, sha256) = blocking(move || {
        let (data, mut hasher) = (file.read(&cancel)?, Sha256::new());
        for part in data.chunks(PART_BYTES) {
            cancel.check()?;
            hasher.update(part);
        }
        Ok((data, FileHash::finish(hasher)))
    })
    .await?;
    let (key, bytes) = (sha256.key(), data.len() as u64);
    let mark = sha256.mark();
    let is_marked = store.size(&mark).await?.is_some();
    // A stored file of the wrong length is damaged, so replace it.
    let is_new = is_marked || store.size(&key).await? != Some(bytes);
    if is_new {
        put(&store, &key, data, &job).await?;
    }
    if is_marked {
        store.remove(&mark).await?;
    }
    job.add_bytes(bytes);
    job.add_file();
    Ok(Sent { file: ManifestFile { name, bytes, sha256 }, is_new })
}

/// Reads a whole file from a store, and writes it to `into` if given.
///
/// # Errors
/// `Corrupt` if the file is missing or damaged.
pub(super) async fn fetch(
    store: &Store,
    file: &ManifestFile,
    mut into: Option<StagedFile>,
    job: &Job,
) -> Result<()> {
    let key = file.sha256.key();
    let damaged = |what: String| Error::corrupt(format!("file {key} ({}) {what}", file.name));
    match store.size(&key).await? {
        None => return Err(damaged("is gone".to_owned())),
        Some(found) if found != file.bytes => {
            let bytes = file.bytes;
            return Err(damaged(format!("has {found} bytes instead of {bytes}")));
        }
        Some(_) => {}
    }
    let (mut hasher, mut at) = (Sha256::new(), 0);
    while at < file.bytes {
        let end = file.bytes.min(at + PART_BYTES as u64);
        job.pace(end - at).await?;
        let part: Bytes = store.read(&key, at..end).await?;
        (hasher, into) = blocking(move || {
            hasher.update(&part);
            if let Some(into) = &mut into {
                into.append(&part)?;
            }
            Ok((hasher, into))
        })
        .await?;
        job.add_bytes(end - at);
        at = end;
    }
    let found = FileHash::finish(hasher);
    if found != file.sha256 {
        return Err(damaged(format!("has SHA-256 {found}")));
    }
    if let Some(into) = into {
        blocking(move || into.finish()).await?;
    }
    job.add_file();
    Ok(())
}

/// The reason, if an error says that a file is damaged.
pub(super) fn damage(error: Error) -> Result<String> {
    match error.kind() {
        ErrorKind::Corrupt => Ok(error.to_string()),
        ErrorKind::Invalid
        | ErrorKind::NotFound
        | ErrorKind::AlreadyExists
        | ErrorKind::Conflict
        | ErrorKind::Exhausted
        | ErrorKind::Unavailable
        | ErrorKind::Deadline
        | ErrorKind::Cancelled
        | ErrorKind::Unauthenticated
        | ErrorKind::Denied
        | ErrorKind::Internal => Err(error),
    }
}
