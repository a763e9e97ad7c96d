//! Files on their way from other nodes: whose turn it is, and how fast they may come.
//!
//! No thread waits here. Each step of a transfer is a short job, and the next is queued when its
//! answers have arrived. So a simulation can run transfers by hand.

mod fetch;
mod format;

pub(crate) use fetch::{Ask, Fetch, Reply, unusable};
pub use format::FileInfo;
pub(crate) use format::{CHUNK_BYTES, FileRequest, decode, encode, encode_chunk};

use crate::disk_room::DiskRoom;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_exec::Workers;
use vicinal_types::{Clock, Error, Result};

/// Files that a node fetches at once. More would only share the same link and disk.
const RUNNING_MAX: usize = 2;

/// Files that may wait for their turn. A shard asks for one file of a seed at a time.
const WAITING_MAX: usize = 4_096;

/// Threads: one for each running transfer, and one that is left to answer other nodes.
pub(crate) const THREADS: usize = RUNNING_MAX + 1;

/// Jobs that may wait for a thread. Every waiting file and many requests of other nodes fit.
pub(crate) const JOBS_MAX: usize = 2 * WAITING_MAX;

/// Chunks that a transfer asks for at once, to keep the link busy.
const ROUND_CHUNKS: u64 = 4;

/// The smallest round under a limited rate.
const ROUND_BYTES_MIN: u64 = 4_096;

/// Unused time that a limited transfer may make up for. It is longer than the pause between two
/// ticks, which would otherwise lower the rate.
const CREDIT: Duration = Duration::from_millis(300);

/// Work that is called at each tick, until it returns `false`.
type Errand = Box<dyn FnMut() -> bool + Send>;

/// The transfers of a node.
pub struct Transfers {
    workers: Workers,
    disk_room: Arc<DiskRoom>,
    /// Rank: a leaf. Nothing is dropped or called while it is held.
    turns: Mutex<Turns>,
}

#[derive(Default)]
struct Turns {
    running: usize,
    waiting: VecDeque<Fetch>,
    errands: Vec<Errand>,
    /// Zero for no limit.
    bytes_per_second: u64,
    /// When the bytes asked for so far are paid for.
    paid_at: Option<Instant>,
    is_stopped: bool,
}

/// The right to run a transfer. Dropping it starts the next.
struct Turn(Arc<Transfers>);

impl Transfers {
    pub(crate) fn new(workers: Workers, disk_room: Arc<DiskRoom>) -> Arc<Self> {
        Arc::new(Self { workers, disk_room, turns: Mutex::default() })
    }

    /// Limits the bytes that all transfers together fetch in a second. Zero means no limit.
    pub fn set_rate(&self, bytes_per_second: u64) {
        self.turns.lock().bytes_per_second = bytes_per_second;
    }

    /// Goes on with the work that waits for time to pass. Call it four times a second or more.
    pub fn tick(&self) {
        let mut errands = std::mem::take(&mut self.turns.lock().errands);
        errands.retain_mut(|errand| errand());
        let mut turns = self.turns.lock();
        if !turns.is_stopped {
            turns.errands.append(&mut errands);
        }
    }

    /// Calls `errand` at each tick, until it returns `false`.
    pub(crate) fn at_ticks(&self, errand: impl FnMut() -> bool + Send + 'static) {
        let mut turns = self.turns.lock();
        if !turns.is_stopped {
            turns.errands.push(Box::new(errand));
        }
    }

    /// Queues a file. A fetch that cannot be queued is told so.
    pub(crate) fn fetch(self: &Arc<Self>, fetch: Fetch) {
        let mut turns = self.turns.lock();
        if turns.is_stopped {
            return;
        }
        if turns.waiting.len() >= WAITING_MAX {
            drop(turns);
            return fetch.done.send(Err(Error::exhausted(format!(
                "{WAITING_MAX} files wait to be fetched, which is the limit; retry later"
            ))));
        }
        turns.waiting.push_back(fetch);
        drop(turns);
        self.start_next();
    }

    /// Runs a job that may use the disk. If it cannot be queued it is dropped.
    pub(crate) fn submit(&self, job: impl FnOnce() + Send + 'static) -> Result<()> {
        Ok(self.workers.submit(job)?)
    }

    pub(crate) fn workers(&self) -> &Workers {
        &self.workers
    }

    pub(crate) fn step(&self) -> bool {
        self.workers.step()
    }

    /// Ends all transfers with an error, and the threads.
    pub(crate) fn stop(&self) {
        let mut turns = self.turns.lock();
        turns.is_stopped = true;
        let left = (std::mem::take(&mut turns.waiting), std::mem::take(&mut turns.errands));
        drop(turns);
        drop(left);
        self.workers.stop();
    }

    fn start_next(self: &Arc<Self>) {
        let mut turns = self.turns.lock();
        if turns.running >= RUNNING_MAX {
            return;
        }
        let Some(fetch) = turns.waiting.pop_front() else { return };
        turns.running += 1;
        drop(turns);
        let turn = Turn(Arc::clone(self));
        // A dropped fetch tells its owner.
        let _refused = self.submit(move || fetch.begin(turn));
    }

    /// How many of the `wanted` bytes may be asked for now. `None` means after a tick.
    fn take_bytes(&self, wanted: u64, clock: &dyn Clock) -> Option<u64> {
        let (now, most) = (clock.now(), wanted.min(ROUND_CHUNKS * CHUNK_BYTES));
        let mut turns = self.turns.lock();
        let rate = turns.bytes_per_second;
        if rate == 0 {
            return Some(most);
        }
        let paid_at = turns.paid_at.unwrap_or(now).max(now.checked_sub(CREDIT).unwrap_or(now));
        if paid_at > now {
            return None;
        }
        let bytes = most.min((rate / 4).max(ROUND_BYTES_MIN));
        turns.paid_at = Some(paid_at + Duration::from_secs_f64(bytes as f64 / rate as f64));
        Some(bytes)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.turns.lock().running -= 1;
        self.0.start_next();
    }
}

#[cfg(test)]
mod tests;
