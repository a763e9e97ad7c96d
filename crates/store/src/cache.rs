//! L2: pieces on an SSD, by the disk half of foyer.
//!
//! foyer fills one block after another, and frees the oldest. So a piece that is read from a block
//! whose turn comes soon is written again.
//!
//! foyer's own clear wipes only the first page of each block. So an erase closes foyer, removes its
//! files and opens another.

mod format;
mod layout;
mod opening;
mod writes;

use crate::runner::Runner;
use bytes::Bytes;
use format::{Key, Padded};
use foyer::{Age, Load};
use layout::Layout;
use opening::{Foyer, Held};
use parking_lot::RwLock;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;
use vicinal_storage::{CacheFigures, PieceCache, PieceKey};
use vicinal_types::{Cancel, Error, Result};
use writes::Writes;

/// Reads and writes at once. An SSD gains little from more.
const IO_THREADS: usize = 16;

/// For so long after the start, a look-up waits for L2 to open. A large one takes longer.
const OPENING_WAIT: Duration = Duration::from_secs(1);

/// A read that takes longer is a miss.
const READ_TIME_MAX: Duration = Duration::from_secs(5);

/// How long a close waits for the queued pieces.
const CLOSE_WAIT: Duration = Duration::from_millis(250);

/// The entries of foyer's index page.
const INDEX_ENTRIES: u64 = 170;

/// The real [`PieceCache`].
pub struct SsdCache {
    layout: Layout,
    /// Guards the files against an erase. Look-ups and writes never wait for it. None if an erase
    /// could start no threads.
    opened: RwLock<Option<Opened>>,
}

/// One life of foyer.
struct Opened {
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
        let layout = Layout::new(directory, bytes);
        Ok(Self { opened: RwLock::new(Some(Opened::new(layout.clone())?)), layout })
    }

    /// The folder whose files [`figures`](PieceCache::figures) counts.
    pub fn folder(&self) -> &Path {
        &self.layout.folder
    }

    fn unless_erasing<T>(&self, call: impl FnOnce(&Opened) -> T) -> Option<T> {
        self.opened.try_read()?.as_ref().map(call)
    }
}

impl PieceCache for SsdCache {
    fn load(&self, keys: &[PieceKey], cancel: &Cancel) -> Vec<Option<Bytes>> {
        self.unless_erasing(|it| it.load(keys, cancel)).unwrap_or_else(|| vec![None; keys.len()])
    }

    fn may_have(&self, key: PieceKey) -> bool {
        self.unless_erasing(|it| it.may_have(key)).unwrap_or(false)
    }

    fn keep(&self, key: PieceKey, bytes: Bytes) {
        self.unless_erasing(|it| it.keep(key, bytes));
    }

    fn settle(&self, cancel: &Cancel) {
        while cancel.check().is_ok() {
            if let Some(opened) = self.opened.try_read_for(CLOSE_WAIT) {
                return opened.iter().for_each(|it| it.settle(cancel));
            }
        }
    }

    fn erase(&self, cancel: &Cancel) -> Result<()> {
        let failed = |reason: &str| {
            let directory = self.layout.directory.display();
            Error::unavailable(format!("L2 in {directory} may still hold pieces: {reason}"))
        };
        let opened = self.opened.try_write_for(cancel.time_left().min(2 * READ_TIME_MAX));
        let mut opened = opened.ok_or_else(|| failed("it is busy; try again"))?;
        let remover = Runner::start("l2", 1)?;
        let dropped = opened.take().map_or(0, |old| old.figures().dropped_writes);
        // The next foyer could not lock the directory beside a removal that goes on.
        let removed =
            remover.spawn(opening::remove_blocks(self.layout.clone())).wait(&Cancel::never());
        let new = opened.insert(Opened::new(self.layout.clone())?);
        new.settle(cancel);
        // foyer never clears the memory of its index page, where a piece may have been. Empty
        // pieces fill it once.
        for at in 0..INDEX_ENTRIES {
            new.keep(PieceKey { pack: 0, offset: u64::MAX - at }, Bytes::new());
        }
        new.settle(cancel);
        new.shared.writes.dropped.store(dropped, Ordering::Relaxed);
        removed?.map_err(|reason| failed(&reason))?;
        Ok(cancel.check()?)
    }

    fn figures(&self) -> CacheFigures {
        let capacity_bytes = self.layout.capacity_bytes();
        let empty = CacheFigures { capacity_bytes, disk_bytes: 0, dropped_writes: 0 };
        self.unless_erasing(Opened::figures).unwrap_or(empty)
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
            Ok(Ok(Load::Entry { value: Padded(value), populated, .. })) => {
                if populated.age == Age::Old {
                    self.writes.add(foyer, &self.layout, (key, value.clone()));
                }
                return Some(value);
            }
            Ok(Ok(Load::Piece { piece, .. })) => return Some(piece.value().0.clone()),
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

impl Opened {
    fn new(layout: Layout) -> Result<Self> {
        let shared = Arc::new(Shared {
            layout,
            foyer: OnceLock::new(),
            phase: watch::Sender::new(Phase::Opening),
            writes: Writes::default(),
            failed_reads: AtomicU64::new(0),
        });
        let (runner, held) = (Runner::start("l2", IO_THREADS)?, Arc::<Held>::default());
        runner.spawn(Arc::clone(&shared).live(Arc::clone(&held))).leave_after(Duration::ZERO);
        Ok(Self { shared, runner, held })
    }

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

impl Drop for Opened {
    fn drop(&mut self) {
        let shared = Arc::clone(&self.shared);
        self.runner.spawn(async move { shared.writes.settle().await }).leave_after(CLOSE_WAIT);
        self.runner.close((Arc::clone(&self.shared), std::mem::take(&mut self.held)));
    }
}

impl std::fmt::Debug for SsdCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SsdCache").field("layout", &self.layout).finish_non_exhaustive()
    }
}
