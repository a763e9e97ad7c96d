//! Concurrent file transfers to and from a store.

use super::blocking;
use super::format::{FileHash, ManifestFile};
use super::job::Job;
use bytes::Bytes;
use sha2::{Digest as _, Sha256};
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use vicinal_engine::{PinnedFile, StagedFile};
use vicinal_observe::Tag;
use vicinal_store::{FILES_AT_ONCE, PART_BYTES, Store, Writer};
use vicinal_types::{Cancel, Error, ErrorKind, Result};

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
            running.spawn(Tag::current().scope(placed));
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
async fn end(writer: Writer, written: Result<()>) -> Result<()> {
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

/// Verifies a file and uploads it, unless the store has a copy that is not known to be damaged. A
/// pack is then not even read.
pub(super) async fn send(store: Store, file: PinnedFile, job: Arc<Job>) -> Result<Sent> {
    let (name, bytes, cancel) = (file.name.clone(), file.bytes_len(), job.cancel().clone());
    let (content, sha256) = match file.sha256().map(|hash| FileHash::try_from(hash.to_owned())) {
        Some(hash) => (Content::Pack(file), hash.map_err(Error::corrupt)?),
        None => blocking(move || read(&file, &cancel)).await?,
    };
    let (key, mark) = (sha256.key(), sha256.mark());
    let is_marked = store.size(&mark).await?.is_some();
    // A stored file of the wrong length is damaged, so replace it.
    let is_new = is_marked || store.size(&key).await? != Some(bytes);
    match content {
        Content::Read(data) if is_new => put(&store, &key, data, &job).await?,
        Content::Pack(file) if is_new => put_pack(&store, &key, file, &job).await?,
        Content::Read(_) | Content::Pack(_) => {}
    }
    if is_marked {
        store.remove(&mark).await?;
    }
    job.add_bytes(bytes);
    job.add_file();
    Ok(Sent { file: ManifestFile { name, bytes, sha256 }, is_new })
}

/// What is sent.
enum Content {
    Read(Bytes),
    /// It is still in the store of far segments.
    Pack(PinnedFile),
}

/// Reads and hashes a file. This blocks.
fn read(file: &PinnedFile, cancel: &Cancel) -> Result<(Content, FileHash)> {
    let (data, mut hasher) = (file.read(cancel)?, Sha256::new());
    for part in data.chunks(PART_BYTES) {
        cancel.check()?;
        hasher.update(part);
    }
    Ok((Content::Read(data), FileHash::finish(hasher)))
}

/// Copies a pack from store to store. The object appears only if the bytes had the pack's hash.
async fn put_pack(store: &Store, key: &str, file: PinnedFile, job: &Job) -> Result<()> {
    let _turn = job.pack_turn.lock().await;
    let mut writer = store.writer(key, file.bytes_len()).await?;
    let ((sender, parts), cancel) = (mpsc::channel(1), job.cancel().clone());
    let reading = blocking(move || {
        for part in file.parts(&cancel) {
            if sender.blocking_send(part?).is_err() {
                break;
            }
        }
        Ok(())
    });
    let writing = async {
        // A failure drops the receiver, which ends the reading.
        let mut parts: mpsc::Receiver<Bytes> = parts;
        while let Some(part) = parts.recv().await {
            job.pace(part.len() as u64).await?;
            writer.write(part).await?;
        }
        Ok(())
    };
    let (read, written) = tokio::join!(reading, writing);
    end(writer, read.and(written)).await
}

/// Copies a pack from a snapshot into the store of far segments.
///
/// # Errors
/// As [`fetch`] and `upload`.
pub(super) async fn fetch_pack<T: Send + 'static>(
    store: &Store,
    file: &ManifestFile,
    job: &Job,
    upload: impl FnOnce(&mut dyn Iterator<Item = Result<Bytes>>, &Cancel) -> Result<T> + Send + 'static,
) -> Result<T> {
    let _turn = job.pack_turn.lock().await;
    let ((sender, mut parts), cancel) = (mpsc::channel(1), job.cancel().clone());
    let uploading = blocking(move || {
        let cut = || Some(Err(Error::cancelled("the pack was not fetched")));
        let mut parts = std::iter::from_fn(|| {
            parts.blocking_recv().map_or_else(cut, |part: Option<Bytes>| part.map(Ok))
        });
        upload(&mut parts, &cancel)
    });
    let (fetched, uploaded) =
        tokio::join!(fetch(store, file, Target::Upload(sender), job), uploading);
    fetched.and(uploaded)
}

/// Where a fetched file goes.
pub(super) enum Target {
    Nowhere,
    File(StagedFile),
    /// It gets `None` after the last part, if the file is whole. It tells its own failure.
    Upload(mpsc::Sender<Option<Bytes>>),
}

impl Target {
    /// Adds a part, and says whether more are wanted. This blocks.
    fn append(&mut self, part: Bytes) -> Result<bool> {
        match self {
            Self::Nowhere => Ok(true),
            Self::File(file) => file.append(&part).map(|()| true),
            Self::Upload(parts) => Ok(parts.blocking_send(Some(part)).is_ok()),
        }
    }

    /// Ends a file that is whole. This blocks.
    fn finish(self) -> Result<()> {
        match self {
            Self::Nowhere => Ok(()),
            Self::File(file) => file.finish(),
            Self::Upload(parts) => {
                let _has_failed = parts.blocking_send(None);
                Ok(())
            }
        }
    }
}

/// Reads a whole file from a store.
///
/// # Errors
/// `Corrupt` if the file is missing or damaged.
pub(super) async fn fetch(
    store: &Store,
    file: &ManifestFile,
    mut into: Target,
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
        let is_wanted;
        (hasher, is_wanted, into) = blocking(move || {
            hasher.update(&part);
            Ok((hasher, into.append(part)?, into))
        })
        .await?;
        if !is_wanted {
            return Ok(());
        }
        job.add_bytes(end - at);
        at = end;
    }
    let found = FileHash::finish(hasher);
    if found != file.sha256 {
        return Err(damaged(format!("has SHA-256 {found}")));
    }
    blocking(move || into.finish()).await?;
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
