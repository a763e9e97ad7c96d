//! L2: pieces on an SSD, by the disk half of foyer.
//!
//! foyer fills one block after another, and frees the oldest. So a piece that is read from a block
//! whose turn comes soon is written again.

mod format;
mod layout;
mod opening;
mod writes;

use crate::runner::Runner;
use bytes::Bytes;
use format::Key;
use foyer::{Age, Load};
use layout::Layout;
use opening::{Foyer, Held};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;
use vicinal_storage::{CacheFigures, PieceCache, PieceKey};
use vicinal_types::{Cancel, Result};
use writes::Writes;

/// Reads and writes at once. An SSD gains little from more.
const IO_THREADS: usize = 16;

/// For so long after the start, a look-up waits for L2 to open. A large one takes longer.
const OPENING_WAIT: Duration = Duration::from_secs(1);

/// A read that takes longer is a miss.
const READ_TIME_MAX: Duration = Duration::from_secs(5);

/// How long a close waits for the queued pieces.
const CLOSE_WAIT: Duration = Duration::from_millis(250);

/// The real [`PieceCache`].
pub struct SsdCache {
    shared: Arc<Shared>,
    runner: Runner,
    held: Arc<Held>,
}

struct Shared {
    layout: Layout,
    foyer: OnceLock<Foyer>,
    phase: watch::Sender<Phase>,
    writes: Writes,
    failed_reads: AtomicU64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Look-ups wait.
    Opening,
    /// Look-ups miss.
    OpeningLong,
    Open,
    Failed,
}

impl SsdCache {
    /// Begins to open a cache of about `bytes` in a directory, which is made if it is missing. One
    /// that cannot be opened is logged, and stays empty.
    ///
    /// # Errors
    /// `Exhausted` if no thread can be started.
    pub fn open(directory: &Path, bytes: u64) -> Result<Self> {
        let shared = Arc::new(Shared {
            layout: Layout::new(directory, bytes),
            foyer: OnceLock::new(),
            phase: watch::Sender::new(Phase::Opening),
            writes: Writes::default(),
            failed_reads: AtomicU64::new(0),
        });
        let (runner, held) = (Runner::start("l2", IO_THREADS)?, Arc::<Held>::default());
        runner.spawn(Arc::clone(&shared).live(Arc::clone(&held))).leave_after(Duration::ZERO);
        Ok(Self { shared, runner, held })
    }

    /// The folder whose files [`figures`](PieceCache::figures) counts.
    pub fn folder(&self) -> &Path {
        &self.shared.layout.folder
    }
}

impl Shared {
    async fn live(self: Arc<Self>, held: Arc<Held>) {
        let mut opening = tokio::spawn(opening::open(self.layout.clone(), held));
        let opened = match timeout(OPENING_WAIT, &mut opening).await {
            Ok(opened) => opened,
            Err(_) => {
                self.phase.send_replace(Phase::OpeningLong);
                opening.await
            }
        };
        match opened.unwrap_or_else(|bug| Err(bug.to_string())) {
            Ok(foyer) => {
                let foyer = self.foyer.get_or_init(|| foyer);
                self.writes.measure(&self.layout).await;
                self.phase.send_replace(Phase::Open);
                self.writes.follow(foyer, &self.layout).await;
            }
            Err(reason) => {
                let directory = self.layout.directory.display();
                tracing::error!("there is no L2, since {directory} cannot be used: {reason}");
                self.phase.send_replace(Phase::Failed);
            }
        }
    }

    async fn wait_for(&self, is_reached: impl Fn(Phase) -> bool) {
        let mut phase = self.phase.subscribe();
        phase.wait_for(|phase| is_reached(*phase)).await.expect("the sender is a field");
    }

    async fn load(self: Arc<Self>, key: Key) -> Option<Bytes> {
        if self.foyer.get().is_none() {
            self.wait_for(|phase| phase != Phase::Opening).await;
        }
        let foyer = self.foyer.get()?;
        let reason = match timeout(READ_TIME_MAX, foyer.storage().load(&key)).await {
            Ok(Ok(Load::Entry { value, populated, .. })) => {
                if populated.age == Age::Old {
                    self.writes.add(foyer, &self.layout, (key, value.clone()));
                }
                return Some(value);
            }
            Ok(Ok(Load::Piece { piece, .. })) => return Some(piece.value().clone()),
            Ok(Ok(Load::Miss | Load::Throttled)) => return None,
            Ok(Err(error)) => {
                // Else each look-up would fail in the same way.
                foyer.storage().delete(&key);
                error.to_string()
            }
            Err(_) => "its disk does not answer".to_owned(),
        };
        let count = self.failed_reads.fetch_add(1, Ordering::Relaxed) + 1;
        if count.is_power_of_two() {
            let directory = self.layout.directory.display();
            tracing::warn!("{count} reads of L2 in {directory} have failed; the last: {reason}");
        }
        None
    }
}

impl PieceCache for SsdCache {
    fn load(&self, keys: &[PieceKey], cancel: &Cancel) -> Vec<Option<Bytes>> {
        let is_opening = *self.shared.phase.borrow() == Phase::Opening;
        let start = |key: &PieceKey| {
            let load = || self.runner.spawn(Arc::clone(&self.shared).load(Key(*key)));
            (is_opening || self.may_have(*key)).then(load)
        };
        let tasks: Vec<_> = keys.iter().map(start).collect();
        tasks.into_iter().map(|task| task?.wait(cancel).ok()?).collect()
    }

    fn may_have(&self, key: PieceKey) -> bool {
        self.shared.foyer.get().is_some_and(|foyer| foyer.storage().may_contains(&Key(key)))
    }

    fn keep(&self, key: PieceKey, bytes: Bytes) {
        let Shared { foyer, layout, writes, .. } = &*self.shared;
        if let Some(foyer) = foyer.get() {
            writes.add(foyer, layout, (Key(key), bytes));
        } else {
            writes.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn settle(&self, cancel: &Cancel) {
        let shared = Arc::clone(&self.shared);
        let settled = self.runner.spawn(async move {
            shared.wait_for(|phase| matches!(phase, Phase::Open | Phase::Failed)).await;
            if shared.foyer.get().is_some() {
                shared.writes.settle().await;
                shared.writes.measure(&shared.layout).await;
            }
        });
        let _stopped = settled.wait(cancel);
    }

    fn figures(&self) -> CacheFigures {
        let Shared { layout, writes, phase, .. } = &*self.shared;
        let has_failed = *phase.borrow() == Phase::Failed;
        CacheFigures {
            capacity_bytes: if has_failed { 0 } else { layout.capacity_bytes() },
            disk_bytes: writes.disk_bytes.load(Ordering::Relaxed),
            dropped_writes: writes.dropped.load(Ordering::Relaxed),
        }
    }
}

impl Drop for SsdCache {
    fn drop(&mut self) {
        let shared = Arc::clone(&self.shared);
        self.runner.spawn(async move { shared.writes.settle().await }).leave_after(CLOSE_WAIT);
        self.runner.close((Arc::clone(&self.shared), std::mem::take(&mut self.held)));
    }
}

impl std::fmt::Debug for SsdCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SsdCache").field("layout", &self.shared.layout).finish_non_exhaustive()
    }
}
