//! A snapshot job's progress, rate limit and cancellation.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Mutex;
use vicinal_types::{Cancel, Clock, Result};

/// How long a throttled job may take to notice cancellation.
const CANCEL_LATENCY: Duration = Duration::from_millis(100);

/// One creation, restore or verification.
pub struct Job {
    cancel: Cancel,
    clock: Arc<dyn Clock>,
    /// Bytes per second; `None` for no limit.
    rate: Option<u64>,
    /// When the bytes admitted so far will have been transferred at `rate`. Rank: a leaf.
    through: Mutex<Instant>,
    /// Held while a pack is copied. Each has several parts in memory, so they take turns. Rank:
    /// above `through`.
    pub(super) pack_turn: Mutex<()>,
    files: AtomicU64,
    files_total: AtomicU64,
    bytes: AtomicU64,
    bytes_total: AtomicU64,
}

/// A job's progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub files: u64,
    pub files_total: u64,
    pub bytes: u64,
    pub bytes_total: u64,
}

impl Job {
    /// A job that moves at most `rate` bytes per second; 0 for no limit.
    pub fn new(cancel: Cancel, clock: Arc<dyn Clock>, rate: u64) -> Self {
        Self {
            cancel,
            rate: (rate > 0).then_some(rate),
            through: Mutex::new(clock.now()),
            clock,
            pack_turn: Mutex::new(()),
            files: AtomicU64::new(0),
            files_total: AtomicU64::new(0),
            bytes: AtomicU64::new(0),
            bytes_total: AtomicU64::new(0),
        }
    }

    /// The job's cancellation token.
    pub fn cancel(&self) -> &Cancel {
        &self.cancel
    }

    /// The job's current progress.
    pub fn progress(&self) -> Progress {
        let load = |count: &AtomicU64| count.load(Ordering::Relaxed);
        Progress {
            files: load(&self.files),
            files_total: load(&self.files_total),
            bytes: load(&self.bytes),
            bytes_total: load(&self.bytes_total),
        }
    }

    /// Adds to the total files and bytes.
    pub(super) fn expect(&self, files: u64, bytes: u64) {
        self.files_total.fetch_add(files, Ordering::Relaxed);
        self.bytes_total.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts processed bytes.
    pub(super) fn add_bytes(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Counts a processed file.
    pub(super) fn add_file(&self) {
        self.files.fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until the rate limit allows `bytes` more bytes.
    ///
    /// # Errors
    /// `Cancelled` or `Deadline` if the caller stopped waiting.
    pub(super) async fn pace(&self, bytes: u64) -> Result<()> {
        self.cancel.check()?;
        let Some(rate) = self.rate else { return Ok(()) };
        let mut through = self.through.lock().await;
        let now = self.clock.now();
        let start = now.max(*through);
        #[expect(clippy::cast_precision_loss, reason = "a wait need not be exact")]
        let takes = Duration::from_secs_f64(bytes as f64 / rate as f64);
        *through = start + takes;
        drop(through);
        loop {
            let wait = start.saturating_duration_since(self.clock.now());
            if wait.is_zero() {
                return Ok(());
            }
            tokio::time::sleep(wait.min(CANCEL_LATENCY)).await;
            self.cancel.check()?;
        }
    }
}
