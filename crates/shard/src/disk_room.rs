//! Tracks free space on the data directory's disk, and holds back work before it fills.
//!
//! Rows and deletions in memory will become files, so their bytes count as used. Otherwise they
//! could not be sealed on a full disk, and the log could not drop them. A write counts from its
//! admission on, because a load can write more than the reserve between two checks. There are also
//! three marks, all derived from `disk_reserve_bytes`:
//! * From twice the reserve on writes wait, the less is free the longer.
//! * Below the reserve writes are refused, and what is in memory is sealed early.
//! * Files that are made in the background, by merges and index builds, leave half of it. Merges
//!   that give back more than they write leave an eighth.
//!
//! Where the reserve is too small to delete half of the rows and merge a segment, writes leave that
//! much instead.
//!
//! The past and the drops count as free. They go in time, because they leave four reserves really free.
//! Only a small past stays for as long as writes are taken.
//!
//! The remaining space is for the log. While the log cannot be written, every write waits.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_segment::delay;
use vicinal_storage::Disk;
use vicinal_types::{Error, Reason, Result};

/// Retry delay for a write refused for lack of disk space. A merge takes about this long.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// The past leaves so many reserves free. That lasts the fastest writers until the next check.
const PAST_RESERVES: u64 = 4;

/// It also leaves one in so many of the bytes that would be free without it, for other users of the disk.
const PAST_FREE_ONE_IN: u64 = 10;

/// A past of one in so many bytes of the reserve is small: writes can overrun the reserve by as much.
const SMALL_PAST_ONE_IN: u64 = 16;

/// The room on a disk.
pub struct DiskRoom {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    reserve: u64,
    /// Free bytes as of the last check.
    available: AtomicU64,
    /// Bytes of files that are being made.
    promised: AtomicU64,
    /// The part of them that no removed file will give back.
    lasting: AtomicU64,
    /// Bytes of rows and deletions in memory, which the next flushes write.
    unsealed: AtomicU64,
    /// Bytes that deleting half of the rows takes before any come back.
    for_deletes: AtomicU64,
    /// Bytes of the past and of drops.
    past: AtomicU64,
    keeps_past: AtomicBool,
}

/// Room for a file that is being made.
pub struct DiskShare {
    room: Arc<DiskRoom>,
    bytes: u64,
    lasting: u64,
}

impl DiskRoom {
    /// Watches the disk of a directory. Writes leave `reserve` bytes free.
    pub fn new(disk: Arc<dyn Disk>, directory: PathBuf, reserve: u64) -> Arc<Self> {
        let room = Self {
            disk,
            directory,
            reserve,
            available: AtomicU64::new(u64::MAX),
            promised: AtomicU64::new(0),
            lasting: AtomicU64::new(0),
            unsealed: AtomicU64::new(0),
            for_deletes: AtomicU64::new(0),
            past: AtomicU64::new(0),
            keeps_past: AtomicBool::new(true),
        };
        Arc::new(room)
    }

    /// Refreshes the free space. A disk that cannot report it is not treated as full.
    pub fn look(&self) {
        if let Ok(bytes) = self.disk.available_bytes(&self.directory) {
            self.available.store(bytes, Ordering::Relaxed);
            if bytes > self.needed()
                && let Err(error) = self.disk.keep_room()
            {
                tracing::debug!("no room is kept for when the disk is full: {error}");
            }
        }
    }

    /// Updates the byte count of rows and deletions in memory.
    pub fn set_unsealed(&self, bytes: u64) {
        self.unsealed.store(bytes, Ordering::Relaxed);
    }

    /// Updates the bytes that deleting half of the rows takes before any come back.
    pub fn set_for_deletes(&self, bytes: u64) {
        self.for_deletes.store(bytes, Ordering::Relaxed);
    }

    /// The free bytes, if they are too few for writes.
    pub fn free_if_short(&self) -> Option<u64> {
        Some(self.available()).filter(|available| *available < self.needed())
    }

    /// The bytes that stay free for good. A merge and the log each need their part of the reserve.
    fn kept(&self) -> u64 {
        self.reserve.max(self.for_deletes.load(Ordering::Relaxed) + self.reserve / 2)
    }

    /// Counts an admitted write until the next check: for the log, for its file, and for deleting half
    /// of its rows. That takes half of its bytes and their tombstones.
    pub fn admit(&self, bytes: u64) {
        self.use_up(bytes);
        self.unsealed.fetch_add(bytes, Ordering::Relaxed);
        self.for_deletes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Lowers the free bytes of the last check, if there was one.
    fn use_up(&self, bytes: u64) {
        let less = |available: u64| (available < u64::MAX).then(|| available.saturating_sub(bytes));
        let _unknown = self.available.try_update(Ordering::Relaxed, Ordering::Relaxed, less);
    }

    /// Gives the past no room from now on.
    pub fn keep_no_past(&self) {
        self.keeps_past.store(false, Ordering::Relaxed);
    }

    pub(crate) fn keeps_past(&self) -> bool {
        self.keeps_past.load(Ordering::Relaxed)
    }

    /// Updates the bytes of the past and of drops.
    pub fn set_past(&self, bytes: u64) {
        self.past.store(bytes, Ordering::Relaxed);
    }

    /// Counts more of them, until the next update.
    pub fn add_past(&self, bytes: u64) {
        self.past.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Bytes of the past and of drops.
    pub fn past_bytes(&self) -> u64 {
        self.past.load(Ordering::Relaxed)
    }

    /// Whether so many bytes can be written at once, and could stay if the older past went.
    pub fn has_room_for_past(&self, bytes: u64) -> bool {
        self.keeps_past() && (self.is_roomy(bytes) || bytes < self.small_past())
    }

    /// The most that the past may take, if the disk has room only for a small one.
    pub fn small_room(&self) -> Option<u64> {
        (self.keeps_past() && !self.is_roomy(0)).then(|| self.small_past())
    }

    fn is_roomy(&self, bytes: u64) -> bool {
        self.really_free().saturating_sub(bytes) >= self.needed().saturating_add(self.reserve)
            && self.available().saturating_sub(bytes) >= self.left_by_past()
    }

    fn small_past(&self) -> u64 {
        let taken = self.needed().saturating_add(self.promised.load(Ordering::Relaxed));
        self.really_free().saturating_sub(taken).min(self.reserve / SMALL_PAST_ONE_IN)
    }

    /// The bytes that the past has to give back.
    pub fn past_excess(&self) -> u64 {
        let promised = self.promised.load(Ordering::Relaxed);
        let lacking =
            self.left_by_past().saturating_add(promised).saturating_sub(self.really_free());
        lacking.min(self.past_bytes().saturating_sub(self.small_past()))
    }

    fn left_by_past(&self) -> u64 {
        let for_writes =
            self.needed().saturating_add(self.reserve.saturating_mul(PAST_RESERVES - 1));
        for_writes.max(self.available() / PAST_FREE_ONE_IN)
    }

    fn available(&self) -> u64 {
        self.really_free().saturating_add(self.past_bytes())
    }

    /// Free bytes. Under `storage.limit_bytes`, what was written since the last check counts too.
    fn really_free(&self) -> u64 {
        let seen = self.available.load(Ordering::Relaxed);
        self.disk.left_of_limit().map_or(seen, |left| left.min(seen))
    }

    /// Free bytes, if the disk tells them.
    pub fn free_bytes(&self) -> Option<u64> {
        Some(self.available()).filter(|bytes| *bytes < u64::MAX)
    }

    /// The words for a limit in a message, if there is one.
    fn within_limit(&self) -> &'static str {
        self.disk.left_of_limit().map_or("", |_| " within storage.limit_bytes")
    }

    /// Bytes that must be free for writes to be accepted. An index is written only at the end of its
    /// build, so writes leave its room free meanwhile.
    fn needed(&self) -> u64 {
        if self.reserve == 0 {
            return 0;
        }
        let coming = [&self.unsealed, &self.lasting].map(|bytes| bytes.load(Ordering::Relaxed));
        coming.into_iter().fold(self.kept(), u64::saturating_add)
    }

    /// Refuses requests that add data while the disk is nearly full. Reads and requests that free
    /// space continue.
    ///
    /// # Errors
    /// `Exhausted` with the figures.
    pub fn check_write(&self) -> Result<()> {
        let (available, needed) = (self.available(), self.needed());
        if available >= needed {
            return Ok(());
        }
        let (dir, within) = (self.directory.display(), self.within_limit());
        Err(Error::exhausted(format!(
            "the disk of {dir} has {available} bytes free{within}, writes need {needed}; free disk space or lower storage.disk_reserve_bytes; reads, deletes and drops still work"
        ))
        .because(Reason::DiskFull)
        .retry_after(RETRY_AFTER))
    }

    /// How long to delay a write. Zero while twice the reserve is free.
    pub fn write_delay(&self) -> Duration {
        let available = self.available();
        let from = self.needed().saturating_add(self.reserve);
        delay(from.saturating_sub(available), self.reserve)
    }

    /// Reserves room, if available, for a file of `bytes` that will free `given_back` bytes. While
    /// the file is written it counts twice, as promised and as no longer free. So other jobs wait
    /// instead of filling the disk.
    pub fn take(self: &Arc<Self>, bytes: u64, given_back: u64) -> Option<DiskShare> {
        let room = self.room(bytes, given_back);
        let fits = |all: &u64| bytes == 0 || *all <= room;
        let promise = |promised: u64| promised.checked_add(bytes).filter(fits);
        self.promised.try_update(Ordering::Relaxed, Ordering::Relaxed, promise).ok()?;
        let lasting = bytes.saturating_sub(given_back);
        self.lasting.fetch_add(lasting, Ordering::Relaxed);
        Some(DiskShare { room: Arc::clone(self), bytes, lasting })
    }

    /// Refuses a job whose file has no room, even alone.
    ///
    /// # Errors
    /// `Exhausted` with the figures.
    pub fn check_job(&self, what: &str, bytes: u64, given_back: u64) -> Result<()> {
        if self.has_room(bytes, given_back) {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "{what} writes about {bytes} bytes, and the disk of {} has room for only {} without using the protected part of storage.disk_reserve_bytes; free disk space",
            self.directory.display(),
            self.room(bytes, given_back)
        ))
        .because(Reason::DiskFull))
    }

    /// Refuses a flush whose file would not fit. A partial file would use up the last bytes, which
    /// the log needs.
    ///
    /// # Errors
    /// `Exhausted` with the figures.
    pub(crate) fn check_flush(&self, bytes: u64) -> Result<()> {
        let available = self.available();
        if self.reserve == 0 || bytes <= available {
            return Ok(());
        }
        let (dir, within) = (self.directory.display(), self.within_limit());
        Err(Error::exhausted(format!(
            "rows in memory take {bytes} bytes, and the disk of {dir} has {available} free{within}; make more room"
        ))
        .because(Reason::DiskFull))
    }

    /// Whether a file of `bytes` fits if no other files are written. Zero bytes always fit.
    pub fn has_room(&self, bytes: u64, given_back: u64) -> bool {
        bytes <= self.room(bytes, given_back)
    }

    /// Free bytes that a file made in the background may take.
    fn room(&self, bytes: u64, given_back: u64) -> u64 {
        let left = if given_back > bytes {
            self.reserve / 8
        } else {
            self.kept() - self.reserve.div_ceil(2) + self.unsealed.load(Ordering::Relaxed)
        };
        self.available().saturating_sub(left)
    }
}

impl Drop for DiskShare {
    fn drop(&mut self) {
        // The file most likely exists by now, but the free space has not been refreshed yet.
        self.room.use_up(self.bytes);
        self.room.promised.fetch_sub(self.bytes, Ordering::Relaxed);
        self.room.lasting.fetch_sub(self.lasting, Ordering::Relaxed);
    }
}

impl std::fmt::Debug for DiskShare {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskShare").field("bytes", &self.bytes).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_storage::SimDisk;

    /// A disk with `free` free bytes, of which 1,000 are the reserve.
    fn room(free: u64) -> (SimDisk, Arc<DiskRoom>) {
        let disk = SimDisk::new(1);
        disk.create_dir_all("data".as_ref()).expect("an empty disk");
        disk.set_capacity(Some(free));
        let room = DiskRoom::new(Arc::new(disk.clone()), "data".into(), 1_000);
        assert!(room.take(u64::MAX / 2, 0).is_some(), "nobody asked the disk yet");
        room.look();
        (disk, room)
    }

    #[test]
    fn the_fuller_the_slower_until_writes_are_refused() {
        let delays = [5_000, 2_000, 1_500, 1_000].map(|free| room(free).1.write_delay());
        assert_eq!(delays, [0, 0, 500, 1_000].map(Duration::from_millis));
        room(1_000).1.check_write().expect("the reserve itself");
        let error = room(999).1.check_write().expect_err("below it");
        assert!(error.to_string().contains("999 bytes free, writes need 1000"), "{error}");
        assert_eq!(error.retry_hint(), Some(RETRY_AFTER));
    }

    #[test]
    fn files_made_in_the_background_leave_half_of_the_reserve() {
        let (disk, room) = room(3_000);
        let first = room.take(1_500, 0).expect("of 2,500");
        assert!(room.take(1_001, 0).is_none(), "the rest is promised");
        drop(first);
        assert!(room.take(1_001, 0).is_none(), "the file is there until somebody looks");
        disk.set_capacity(Some(2_000));
        room.look();
        let error = room.check_job("a merge", 1_501, 1_501).expect_err("too much").to_string();
        assert!(error.contains("a merge writes about 1501 bytes"), "{error}");
        assert!(error.contains("has room for only 1500"), "{error}");
        assert!(room.check_job("a merge", 1_501, 1_600).is_ok(), "it gives back more");
        assert!(room.take(1_500, 0).is_some());
    }

    #[test]
    fn a_small_past_stays_for_as_long_as_writes_are_taken() {
        for (free, small_room, excess) in
            [(5_000, None, 0), (3_000, Some(62), 38), (1_010, Some(10), 90), (900, Some(0), 100)]
        {
            let (_, room) = room(free);
            room.set_past(100);
            assert_eq!((room.small_room(), room.past_excess()), (small_room, excess), "{free}");
            assert_eq!(room.has_room_for_past(50), free >= 3_000);
        }
    }

    #[test]
    fn a_write_counts_before_the_next_check() {
        let (_, room) = room(3_000);
        room.admit(833);
        room.check_write().expect("2,167 are left for its file, for deletes and half the reserve");
        room.admit(1);
        let error = room.check_write().expect_err("one too many").to_string();
        assert!(error.contains("2166 bytes free, writes need 2168"), "{error}");
    }

    #[test]
    fn writes_leave_the_room_of_an_index_that_is_being_built() {
        let (_, room) = room(4_000);
        let (index, _merge) = (room.take(1_500, 0), room.take(2_000, 2_000));
        room.set_unsealed(1_500);
        room.check_write().expect("a merge gives its room back");
        room.set_unsealed(1_501);
        let error = room.check_write().expect_err("one too many").to_string();
        assert!(error.contains("4000 bytes free, writes need 4001"), "{error}");
        drop(index.expect("of 3,500"));
        room.look();
        room.check_write().expect("the build has ended without a file");
    }

    #[test]
    fn rows_in_memory_have_room_for_their_files() {
        let (_, room) = room(3_000);
        room.set_unsealed(1_500);
        room.check_write().expect("2,500 are needed");
        assert_eq!(room.write_delay(), Duration::from_millis(500));
        room.set_unsealed(2_001);
        let error = room.check_write().expect_err("3,001 are needed").to_string();
        assert!(error.contains("3000 bytes free, writes need 3001"), "{error}");
        assert!(room.check_flush(3_000).is_ok() && room.check_flush(3_001).is_err());
        assert!(room.take(500, 0).is_none() && room.take(499, 0).is_some());
        assert!(room.has_room(2_370, 2_400), "a merge makes room for them");
    }
}
