//! What a shard needs so that deleting rows can always make room on a full disk.
//!
//! Deletes first take room: in the log, and in the files of tombstones. Only a merge gives it back,
//! and that writes the remaining rows before it removes the old ones.

use super::{Reply, Shard};
use std::sync::Arc;
use std::time::Duration;
use vicinal_segment::{SegmentView, Tombstone};
use vicinal_types::Error;

/// On a short disk, a shard's commands may take one in so many of the free bytes.
const LOG_ONE_IN: u64 = 16;

/// Fewer bytes of commands are not worth a flush.
const LOG_BYTES_MIN: u64 = 16 << 10;

/// A delete goes on without its flush after this time. It may be the only way to make room.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The bytes that deleting half of a shard's rows takes before any come back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeleteRoom {
    /// Tombstones, which all shards write.
    tombstone_bytes: u64,
    /// The largest merge. One is enough, because each frees more than it takes.
    merge_bytes: u64,
}

impl DeleteRoom {
    /// The room for two shards.
    #[must_use]
    pub fn beside(self, other: Self) -> Self {
        Self {
            tombstone_bytes: self.tombstone_bytes + other.tombstone_bytes,
            merge_bytes: self.merge_bytes.max(other.merge_bytes),
        }
    }

    /// The bytes in all.
    pub fn bytes(self) -> u64 {
        self.tombstone_bytes + self.merge_bytes
    }
}

impl Shard {
    /// If half of all rows go, some segment loses half of its own.
    pub(super) fn delete_room(&self) -> DeleteRoom {
        let of_segment = |segment: &SegmentView| {
            let bytes = match segment {
                SegmentView::Sealed(sealed) => sealed.file_bytes(),
                SegmentView::Memory(memory) => memory.row_bytes() as u64,
            };
            let tombstone_bytes = segment.live_count() / 2 * size_of::<Tombstone>() as u64;
            // A file of tombstones is written anew beside the old one.
            DeleteRoom { tombstone_bytes, merge_bytes: bytes / 2 + tombstone_bytes }
        };
        self.view().segments.iter().map(of_segment).fold(DeleteRoom::default(), DeleteRoom::beside)
    }

    /// Whether the disk is short, and a flush would let the log drop much of this shard.
    pub(super) fn holds_room_in_log(&self) -> bool {
        let Some(background) = self.base.background.upgrade() else { return false };
        let Some(free) = background.disk_room().free_if_short() else { return false };
        let can_flush = self.is_flushed() && self.files.flush_failure().is_none();
        let bytes = self.base.state.try_read().map_or(0, |state| state.log_bytes());
        can_flush && bytes > (free / LOG_ONE_IN).max(LOG_BYTES_MIN)
    }

    /// Flushes, and calls `then` once that has ended.
    pub(super) fn after_flush(self: &Arc<Self>, then: Reply<()>) {
        self.waiting_deletes.lock().push((self.base.clock.now() + WAIT_MAX, then));
        self.flush_for_room();
    }

    /// On a short disk, flushes what only the log holds. Call this periodically.
    pub fn tend_short_disk(self: &Arc<Self>) {
        if self.holds_room_in_log() {
            self.flush_for_room();
        }
        self.release_deletes();
    }

    fn flush_for_room(self: &Arc<Self>) {
        if !self.has_frozen() {
            self.freeze();
        }
        self.request_flush();
    }

    /// Ends the waiting deletes of a shard that stops.
    pub(super) fn refuse_deletes(&self) {
        let waiting = std::mem::take(&mut *self.waiting_deletes.lock());
        for (_, then) in waiting {
            then(Err(Error::unavailable(format!(
                "shard {} stopped before the delete; retry",
                self.group
            ))));
        }
    }

    /// Lets the deletes go on that have no more reason to wait.
    pub(super) fn release_deletes(&self) {
        if self.waiting_deletes.lock().is_empty() {
            return;
        }
        let is_over = !self.holds_room_in_log();
        let now = self.base.clock.now();
        let mut waiting = self.waiting_deletes.lock();
        let released = Vec::from_iter(waiting.extract_if(.., |(end, _)| is_over || now >= *end));
        drop(waiting);
        released.into_iter().for_each(|(_, then)| then(Ok(())));
    }
}
