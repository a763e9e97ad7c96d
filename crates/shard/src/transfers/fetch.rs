//! Fetches one file from another node.
//!
//! The bytes go to `<name>.part`, and a later attempt goes on where that ends. The file gets its
//! name only when it is durable and all its checksums match.

use super::format::{CHUNK_BYTES, FileInfo, FileRequest, decode_chunk};
use super::{Transfers, Turn};
use crate::disk_room::DiskShare;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_storage::{Disk, DiskFile, SectionFile};
use vicinal_types::{Cancel, Clock, Error, ErrorKind, Result};

type Callback<T> = Box<dyn FnOnce(Result<T>) + Send>;

/// Sends a request to the replica that has the file. It never waits.
pub(crate) type Ask = Arc<dyn Fn(FileRequest, Callback<Bytes>) + Send + Sync>;

/// A callback that is called exactly once, also if the job that holds it is dropped.
pub(crate) struct Reply<T>(Option<Callback<T>>);

/// A file to fetch.
pub(crate) struct Fetch {
    pub(crate) file: FileInfo,
    pub(crate) ask: Ask,
    pub(crate) disk: Arc<dyn Disk>,
    /// The folder that gets the file. It is made if it is missing, and is not synced.
    pub(crate) dir: PathBuf,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) cancel: Cancel,
    /// Gets `Corrupt` only if the other replica's file is damaged.
    pub(crate) done: Reply<()>,
}

/// A fetch that has its turn.
struct Running {
    fetch: Fetch,
    turn: Turn,
    part: Part,
}

/// The beginning of a file.
struct Part {
    file: Box<dyn DiskFile>,
    bytes: u64,
    /// Whether an earlier attempt wrote some of it.
    is_resumed: bool,
    _room: DiskShare,
}

/// The chunks of one round, by offset, with the length that was asked for.
type Chunks = BTreeMap<u64, (u64, Result<Bytes>)>;

impl<T> Reply<T> {
    pub(crate) fn new(callback: impl FnOnce(Result<T>) + Send + 'static) -> Self {
        Self(Some(Box::new(callback)))
    }

    pub(crate) fn send(mut self, outcome: Result<T>) {
        if let Some(callback) = self.0.take() {
            callback(outcome);
        }
    }
}

impl<T> Drop for Reply<T> {
    fn drop(&mut self) {
        if let Some(callback) = self.0.take() {
            callback(Err(Error::unavailable("the node is stopping, or too busy with files")));
        }
    }
}

impl FileInfo {
    /// Whether a folder has this file. Only its footer is read.
    pub(crate) fn is_in(&self, disk: &dyn Disk, dir: &Path) -> bool {
        let file = SectionFile::open(disk, &dir.join(&self.name), self.number);
        file.is_ok_and(|file| Self::of(&self.name, &file) == *self)
    }
}

impl Fetch {
    pub(super) fn begin(self, turn: Turn) {
        match self.open_part(&turn.0) {
            Ok(Some(part)) => Running { fetch: self, turn, part }.go_on(),
            outcome => {
                drop(turn);
                self.done.send(outcome.map(drop));
            }
        }
    }

    /// `None` if the whole file is there already.
    fn open_part(&self, transfers: &Transfers) -> Result<Option<Part>> {
        self.cancel.check()?;
        self.file.check_name()?;
        if self.file.is_in(&*self.disk, &self.dir) {
            return Ok(None);
        }
        let path = self.part_path();
        let open = || {
            self.disk.create_dir_all(&self.dir)?;
            let is_resumed = self.disk.exists(&path)?;
            let file =
                if is_resumed { self.disk.open(&path) } else { self.disk.create_new(&path) }?;
            Ok((file.bytes_len()?, file, is_resumed))
        };
        let (bytes, file, is_resumed) = open().map_err(|error| unusable(&path, error))?;
        let (name, missing) = (&self.file.name, self.file.bytes.saturating_sub(bytes));
        let room = transfers.disk_room.take(missing, 0).ok_or_else(|| {
            Error::exhausted(format!(
                "the disk has no room for {missing} bytes of {name} beside storage.disk_reserve_bytes; free some"
            ))
        })?;
        Ok(Some(Part { file, bytes, is_resumed, _room: room }))
    }

    fn part_path(&self) -> PathBuf {
        self.dir.join(format!("{}.part", self.file.name))
    }

    /// Makes a whole part durable, checks it and gives it its name.
    fn finish(&self, part: &mut Part) -> Result<()> {
        let path = self.part_path();
        // A sync of the earlier attempt may have failed, and another one alone would prove nothing.
        let rewritten = if part.is_resumed { part.file.rewrite(0) } else { Ok(()) };
        rewritten.and_then(|()| part.file.sync()).map_err(|error| unusable(&path, error))?;
        let file = SectionFile::open(&*self.disk, &path, self.file.number)?;
        file.verify_all()?;
        if FileInfo::of(&self.file.name, &file) != self.file {
            return Err(Error::corrupt(format!("{} is another file", path.display())));
        }
        self.disk.rename(&path, &self.dir.join(&self.file.name)).map_err(|e| unusable(&path, e))
    }
}

impl Running {
    /// Asks for the next chunks, if the rate allows it.
    fn go_on(self) {
        if let Err(stopped) = self.fetch.cancel.check() {
            return self.end(Err(stopped.into()));
        }
        let missing = self.fetch.file.bytes.saturating_sub(self.part.bytes);
        if missing == 0 {
            return self.finish();
        }
        let transfers = Arc::clone(&self.turn.0);
        match transfers.take_bytes(missing, &*self.fetch.clock) {
            Some(bytes) => self.ask(bytes),
            None => {
                let mut waiting = Some(self);
                transfers.at_ticks(move || {
                    waiting.take().into_iter().for_each(|running| running.queue(Self::go_on));
                    false
                });
            }
        }
    }

    fn ask(self, bytes: u64) {
        let (ask, name) = (Arc::clone(&self.fetch.ask), self.fetch.file.name.clone());
        let (first, count) = (self.part.bytes, bytes.div_ceil(CHUNK_BYTES));
        let round = Arc::new(Mutex::new((Some(self), Chunks::new())));
        for begin in (0..count).map(|chunk| chunk * CHUNK_BYTES) {
            let (offset, bytes) = (first + begin, CHUNK_BYTES.min(bytes - begin));
            let round = Arc::clone(&round);
            let arrived = move |answer| {
                let mut round = round.lock();
                round.1.insert(offset, (bytes, answer));
                let whole = (round.1.len() as u64 == count).then(|| std::mem::take(&mut *round));
                drop(round);
                if let Some((Some(running), chunks)) = whole {
                    running.queue(move |running| running.take(chunks));
                }
            };
            ask(FileRequest::Chunk { name: name.clone(), offset, bytes }, Box::new(arrived));
        }
    }

    fn queue(self, step: impl FnOnce(Self) + Send + 'static) {
        let transfers = Arc::clone(&self.turn.0);
        // A dropped fetch tells its owner.
        let _refused = transfers.submit(move || step(self));
    }

    fn take(mut self, chunks: Chunks) {
        let append = |(offset, (bytes, answer))| self.append(offset, bytes, answer);
        match chunks.into_iter().try_for_each(append) {
            Ok(()) => self.go_on(),
            Err(error) => self.end(Err(error)),
        }
    }

    fn append(&mut self, offset: u64, bytes: u64, answer: Result<Bytes>) -> Result<()> {
        let (name, answer) = (&self.fetch.file.name, answer?);
        let data = decode_chunk(offset, bytes, &answer).ok_or_else(|| {
            Error::unavailable(format!("the bytes of {name} from {offset} on arrived damaged"))
        })?;
        self.part.file.append(data).map_err(|error| unusable(&self.fetch.part_path(), error))?;
        self.part.bytes += bytes;
        metrics::counter!("vicinal_files_fetched_bytes_total").increment(bytes);
        Ok(())
    }

    fn finish(mut self) {
        let error = match self.fetch.finish(&mut self.part) {
            Err(error) if error.kind() == ErrorKind::Corrupt => error,
            outcome => return self.end(outcome),
        };
        let Self { fetch, turn, part } = self;
        let (path, is_resumed) = (fetch.part_path(), part.is_resumed);
        drop(part);
        if let Err(error) = fetch.disk.remove(&path) {
            return fetch.done.send(Err(unusable(&path, error)));
        }
        if is_resumed {
            // A crash may have torn the bytes of the earlier attempt.
            return fetch.begin(turn);
        }
        drop(turn);
        // The answer changes nothing here. The other replica acts on its own finding.
        (fetch.ask)(FileRequest::Check { name: fetch.file.name.clone() }, Box::new(drop));
        fetch.done.send(Err(error));
    }

    fn end(self, outcome: Result<()>) {
        let Self { fetch, turn, part } = self;
        drop((part, turn));
        fetch.done.send(outcome);
    }
}

/// The error of a failed disk call.
pub(crate) fn unusable(path: &Path, error: io::Error) -> Error {
    Error::unavailable(format!("{} cannot be used", path.display())).caused_by(error)
}
