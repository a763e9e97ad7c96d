//! The store below the disk, and the cache on SSD in front of it.
//!
//! Calls block, as those of [`Disk`](crate::Disk) do. Each makes one attempt. Retries, checksums
//! and the choice of ranges are the caller's, so a simulated store tests them.

mod conformance;
mod sim;

pub use conformance::{check_objects, check_piece_cache};
pub use sim::{ObjectFault, SimObjects, SimPieceCache, StoreFaults};

use bytes::Bytes;
use std::fmt::Debug;
use std::ops::Range;
use vicinal_types::{Cancel, Result};

/// Named byte strings in a bucket or a directory.
///
/// A name is a path with `/` below the store's prefix. An error's message names the object and
/// the cause. Its kind says what to do:
///
/// | kind | meaning |
/// |---|---|
/// | `NotFound` | The store has answered, and has no such object. |
/// | `Corrupt` | The object ends before the range does. |
/// | `Unavailable` | No answer, a cut answer, or a refusal that may pass. The call may have had its effect. |
/// | `Exhausted` | The store is full. |
/// | `Denied` | The keys, the rights or the bucket's name are wrong. |
/// | `Deadline`, `Cancelled` | The caller's [`Cancel`] has ended the wait. |
pub trait Objects: Debug + Send + Sync {
    /// Reads all ranges at the same time, with one request each. Returns one result for each, in
    /// their order. A success has exactly the bytes of its range.
    fn read(&self, ranges: &[ObjectRange<'_>], cancel: &Cancel) -> Vec<Result<Bytes>>;

    /// Reads a whole object, which should be small.
    fn get(&self, name: &str, cancel: &Cancel) -> Result<Bytes>;

    /// Writes or replaces an object from parts of any size. It is durable on success. Nobody sees
    /// a part of it, also if `parts` gives an error, which is then returned. The object may have
    /// twice the `expected_bytes`, or 64 GiB in any case.
    fn put(
        &self,
        name: &str,
        expected_bytes: u64,
        parts: &mut dyn Iterator<Item = Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<()>;

    /// Writes a small object durably, unless it exists. Says whether it did. Of several callers
    /// at most one does.
    fn create(&self, name: &str, bytes: Bytes, cancel: &Cancel) -> Result<bool>;

    /// The whole names and the sizes of the objects in a folder, sorted by name. A missing folder
    /// is empty.
    fn list(&self, folder: &str, cancel: &Cancel) -> Result<Vec<(String, u64)>>;

    /// Removes an object. A missing one is no error.
    fn remove(&self, name: &str, cancel: &Cancel) -> Result<()>;

    /// How many requests are under way at most. Further ones wait their turn.
    fn requests_max(&self) -> usize;
}

/// Some bytes of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectRange<'a> {
    /// The object.
    pub name: &'a str,
    /// The bytes; not empty.
    pub bytes: Range<u64>,
}

/// A bounded cache of pieces that outlasts the process: L2.
///
/// It may forget any piece at any time, and may return damaged bytes. Its own failures are logged
/// and count as misses.
pub trait PieceCache: Debug + Send + Sync {
    /// Looks all keys up at the same time. Returns one entry for each, in their order. Those that
    /// are not there when `cancel` ends the wait are misses.
    fn load(&self, keys: &[PieceKey], cancel: &Cancel) -> Vec<Option<Bytes>>;

    /// Whether a piece is probably there. It does no IO.
    fn may_have(&self, key: PieceKey) -> bool;

    /// Writes or replaces a piece in the background. It never waits, and drops the piece if too
    /// much is queued.
    fn keep(&self, key: PieceKey, bytes: Bytes);

    /// Waits until the cache is open and the queued pieces are written, or until `cancel` ends.
    fn settle(&self, cancel: &Cancel);

    /// Forgets all pieces, and removes their bytes from its disk.
    ///
    /// # Errors
    /// `Unavailable` if some may be left.
    fn erase(&self, cancel: &Cancel) -> Result<()>;

    /// Its size and use.
    fn figures(&self) -> CacheFigures;
}

/// The name of a piece. Its bytes never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct PieceKey {
    /// The random id of its pack.
    pub pack: u128,
    /// Where it begins in the pack.
    pub offset: u64,
}

/// The size and use of a [`PieceCache`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CacheFigures {
    /// Bytes that it may take on its disk. 0 if it could not be opened.
    pub capacity_bytes: u64,
    /// Bytes that its files take now.
    pub disk_bytes: u64,
    /// Pieces that were not written, because too much was queued.
    pub dropped_writes: u64,
}
