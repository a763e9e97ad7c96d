//! The pieces on their way into L2.
//!
//! foyer drops a piece without a word if its buffer is full or a write fails. So no more is admitted
//! than the buffer takes, and each batch is looked for after it was written.

use super::format::{Key, Padded};
use super::layout::Layout;
use super::opening::Foyer;
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use vicinal_storage::taken_bytes;

/// A batch that takes longer has met a disk that hangs.
const BATCH_TIME_MAX: Duration = Duration::from_secs(30);

/// After a batch has failed, nothing is written for so long.
const PAUSE: Duration = Duration::from_secs(60);

/// The size of the files is looked up at most once in this time.
const MEASURES_APART: Duration = Duration::from_secs(1);

/// The writes to L2.
#[derive(Default)]
pub(super) struct Writes {
    /// Rank: above foyer's locks.
    queue: Mutex<Queue>,
    arrived: Notify,
    /// How many of the admitted pieces have been written or lost.
    ended: watch::Sender<u64>,
    pub(super) dropped: AtomicU64,
    pub(super) disk_bytes: AtomicU64,
}

#[derive(Default)]
struct Queue {
    /// The pieces of the next batch, with their bytes on the disk.
    next: Vec<(Key, u64)>,
    /// The bytes of those, and of the batch that is being written.
    bytes: u64,
    admitted: u64,
    is_paused: bool,
}

impl Writes {
    /// Hands a piece to foyer, or counts it as dropped.
    pub(super) fn add(&self, foyer: &Foyer, layout: &Layout, (key, piece): (Key, Bytes)) {
        let Some(bytes) = layout.entry_bytes(piece.len()) else { return };
        let mut queue = self.queue.lock();
        if queue.is_paused || queue.bytes + bytes > layout.queue_bytes() {
            self.dropped.fetch_add(1, Ordering::Relaxed);
            return;
        }
        foyer.storage_writer(key).force().insert(Padded(piece));
        queue.next.push((key, bytes));
        queue.bytes += bytes;
        queue.admitted += 1;
        self.arrived.notify_one();
    }

    /// Waits for the pieces that have been admitted so far.
    pub(super) async fn settle(&self) {
        let admitted = self.queue.lock().admitted;
        let mut ended = self.ended.subscribe();
        ended.wait_for(|ended| *ended >= admitted).await.expect("the sender is a field");
    }

    /// Looks up the size of the files.
    pub(super) async fn measure(&self, layout: &Layout) {
        let folder = layout.folder.clone();
        if let Ok(Ok(bytes)) = tokio::task::spawn_blocking(move || taken_bytes(&folder, None)).await
        {
            self.disk_bytes.store(bytes.min(layout.capacity_bytes()), Ordering::Relaxed);
        }
    }

    /// Follows the batches, for as long as L2 is open.
    pub(super) async fn follow(&self, foyer: &Foyer, layout: &Layout) {
        loop {
            self.arrived.notified().await;
            let next_measure = Instant::now() + MEASURES_APART;
            loop {
                if !self.end_batch(foyer).await {
                    self.pause(layout).await;
                }
                let arrived = tokio::time::timeout_at(next_measure, self.arrived.notified()).await;
                if arrived.is_err() {
                    break;
                }
                if Instant::now() >= next_measure {
                    self.arrived.notify_one();
                    break;
                }
            }
            self.measure(layout).await;
        }
    }

    /// Waits until the admitted pieces are written, and says whether that has worked.
    async fn end_batch(&self, foyer: &Foyer) -> bool {
        let batch = std::mem::take(&mut self.queue.lock().next);
        let storage = foyer.storage().clone();
        // foyer may panic after a write has failed.
        let written = tokio::spawn(async move { timeout(BATCH_TIME_MAX, storage.wait()).await });
        let has_ended = matches!(written.await, Ok(Ok(())));
        let is_lost = |(key, _): &&(Key, u64)| !has_ended || !foyer.storage().may_contains(key);
        let lost = batch.iter().filter(is_lost).count();
        self.end(&batch, lost);
        has_ended && lost * 2 <= batch.len()
    }

    async fn pause(&self, layout: &Layout) {
        tracing::warn!(
            "L2 in {} cannot be written, and keeps no new pieces for a minute; see whether its disk is full or broken",
            layout.directory.display()
        );
        self.queue.lock().is_paused = true;
        let rest = std::mem::take(&mut self.queue.lock().next);
        self.end(&rest, rest.len());
        tokio::time::sleep(PAUSE).await;
        self.queue.lock().is_paused = false;
    }

    fn end(&self, batch: &[(Key, u64)], lost: usize) {
        self.queue.lock().bytes -= batch.iter().map(|(_, bytes)| bytes).sum::<u64>();
        self.dropped.fetch_add(lost as u64, Ordering::Relaxed);
        self.ended.send_modify(|ended| *ended += batch.len() as u64);
    }
}
