//! Waiting until a collection's rows are in files, indexed and merged.

use crate::handle::CollectionHandle;
use std::sync::Arc;
use std::time::Duration;
use vicinal_planner::Writes;
use vicinal_segment::SegmentView;
use vicinal_shard::Shard;
use vicinal_types::{Cancel, Error, Result};

/// The first and the longest pause when polling for a flush or a merge, which may take milliseconds
/// or minutes.
const PAUSE_MIN: Duration = Duration::from_micros(250);
const PAUSE_MAX: Duration = Duration::from_millis(5);

/// Waits twice as long each time.
struct Pause(Duration);

impl Pause {
    fn new() -> Self {
        Self(PAUSE_MIN)
    }

    fn wait(&mut self) {
        std::thread::park_timeout(self.0);
        self.0 = (2 * self.0).min(PAUSE_MAX);
    }
}

impl CollectionHandle {
    /// Seals the growing segment and waits until its rows are in files, and indexed if requested.
    /// Returns the number of sealed segments.
    ///
    /// # Errors
    /// `NotFound` if the collection is dropped, `Deadline` or `Cancelled` when `cancel` says
    /// so, `Unavailable` if a flush fails.
    pub fn flush(&self, wait_indexed: bool, cancel: &Cancel) -> Result<u64> {
        let live = self.live()?;
        let shard = live.shard()?;
        shard.view().check_whole()?;
        shard.freeze();
        shard.forget_flush_failure();
        shard.forget_choices_failure();
        let mut pause = Pause::new();
        loop {
            if self.engine.is_closed() {
                return Err(Error::unavailable(
                    "the node is stopping; what was written is safe in its log",
                ));
            }
            self.live()?;
            if shard.has_frozen() {
                shard.request_flush();
                if let Some(failure) = shard.flush_failure() {
                    return Err(Error::unavailable(format!(
                        "the flush failed and is tried again: {failure}"
                    )));
                }
            } else if !wait_indexed || is_indexed(shard) {
                break;
            } else {
                shard.check_manifest()?; // builds that it cannot name never end
                shard.check_choices()?;
                shard.request_builds();
            }
            cancel.check()?;
            pause.wait();
        }
        Ok(shard.view().sealed_count() as u64)
    }

    /// Merges segments until no further merge pays off. Returns the resulting number of sealed
    /// segments.
    ///
    /// # Errors
    /// `NotFound` if the collection is dropped, `Deadline` or `Cancelled` when `cancel` says so,
    /// `Unavailable` if a flush or merge fails, `Exhausted` if there is no room for the remaining
    /// merges.
    pub fn compact(&self, cancel: &Cancel) -> Result<u64> {
        let mut pause = Pause::new();
        loop {
            self.flush(true, cancel)?;
            let live = self.live()?;
            let shard = live.shard()?;
            shard.request_merges(Writes::Quiet);
            if !shard.has_merges()? {
                return Ok(shard.view().sealed_count() as u64);
            }
            if shard.is_merge_failing() {
                return Err(Error::unavailable(
                    "a merge failed, as the log says, and is tried again",
                ));
            }
            cancel.check()?;
            pause.wait();
        }
    }

    /// Waits until files hold everything written before the call. It does not wait for later
    /// writes, which could keep a snapshot from ever starting.
    pub(crate) fn seal_all(&self, shard: &Arc<Shard>, cancel: &Cancel) -> Result<()> {
        shard.forget_flush_failure();
        let Some(position) = shard.freeze_up_to_now() else {
            return Ok(());
        };
        let mut pause = Pause::new();
        while !shard.is_durable(position) {
            if self.engine.is_closed() {
                return Err(Error::unavailable("the node is stopping"));
            }
            self.live()?;
            if let Some(failure) = shard.flush_failure() {
                return Err(Error::unavailable(format!(
                    "there is no snapshot of what cannot be sealed: {failure}"
                )));
            }
            shard.request_flush();
            cancel.check()?;
            pause.wait();
        }
        Ok(())
    }
}

fn is_indexed(shard: &Shard) -> bool {
    shard.view().segments.iter().all(|segment| match segment {
        SegmentView::Sealed(sealed) => shard.is_indexed(sealed),
        SegmentView::Memory(_) => true,
    })
}
