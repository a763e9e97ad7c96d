//! Waiting until a collection's rows are in files, indexed and merged.

use crate::catalogue::Shards;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::reads::routes::Consistency;
use std::sync::Arc;
use std::time::Duration;
use vicinal_planner::Writes;
use vicinal_segment::SegmentView;
use vicinal_shard::Shard;
use vicinal_storage::LogPosition;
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

    fn wait(&mut self, engine: &Engine) {
        engine.background().pause(self.0);
        self.0 = (2 * self.0).min(PAUSE_MAX);
    }
}

impl CollectionHandle {
    /// Seals the growing segments and waits until their rows are in files, and indexed if requested.
    /// Returns the number of sealed segments.
    ///
    /// # Errors
    /// `NotFound` if the collection is dropped, `Deadline` or `Cancelled` when `cancel` says
    /// so, `Unavailable` if a flush fails, or a replicated shard has no leader.
    pub fn flush(&self, wait_indexed: bool, cancel: &Cancel) -> Result<u64> {
        self.catch_up_with_leaders(cancel)?;
        self.flush_applied(wait_indexed, cancel)
    }

    /// Waits until this node's replicas have applied every write that was acknowledged so far.
    fn catch_up_with_leaders(&self, cancel: &Cancel) -> Result<()> {
        let replicated = |shard: &Arc<Shard>| shard.is_replicated().then_some(shard.group);
        let shards: Vec<_> = self.live_part()?.shards.open().filter_map(replicated).collect();
        if shards.is_empty() {
            return Ok(());
        }
        let timeout = self.engine.cluster().patience().min(cancel.time_left());
        let fresh = |done| self.fresh(&shards, Consistency::Strong, timeout, done);
        self.engine.wait_for(fresh).map(drop)
    }

    fn flush_applied(&self, wait_indexed: bool, cancel: &Cancel) -> Result<u64> {
        let live = self.live_part()?;
        live.shards.view(false)?;
        for shard in live.shards.open() {
            shard.freeze();
            shard.files().forget_flush_failure();
            shard.indexes().forget_choices_failure();
            shard.merges().forget_move_failure();
            if shard.has_frozen() {
                shard.request_flush();
            }
        }
        for shard in live.shards.open() {
            self.wait_flushed(shard, wait_indexed, cancel)?;
        }
        Ok(sealed_count(&live.shards))
    }

    fn wait_flushed(&self, shard: &Arc<Shard>, wait_indexed: bool, cancel: &Cancel) -> Result<()> {
        let mut pause = Pause::new();
        loop {
            if self.engine.is_closed() {
                return Err(Error::unavailable(
                    "the node is stopping; what was written is safe in its log",
                ));
            }
            self.live()?;
            if shard.is_freezing()? || shard.has_frozen() {
                shard.request_flush();
                if let Some(failure) = shard.files().flush_failure() {
                    return Err(Error::unavailable(format!(
                        "the flush failed and is tried again: {failure}"
                    )));
                }
            } else if !wait_indexed || is_indexed(shard) {
                return Ok(());
            } else {
                shard.files().check_manifest()?; // builds that it cannot name never end
                shard.indexes().check_choices()?;
                shard.merges().hurry_moves()?;
                shard.merges().end_load();
                shard.merges().stop_pauses();
                shard.indexes().request_builds();
            }
            cancel.check()?;
            pause.wait(&self.engine);
        }
    }

    /// Merges segments until no further merge pays off. Returns the resulting number of sealed
    /// segments.
    ///
    /// # Errors
    /// `NotFound` if the collection is dropped, `Deadline` or `Cancelled` when `cancel` says so,
    /// `Unavailable` if a flush or merge fails, `Exhausted` if there is no room for the remaining
    /// merges.
    pub fn compact(&self, cancel: &Cancel) -> Result<u64> {
        self.catch_up_with_leaders(cancel)?;
        let mut pause = Pause::new();
        loop {
            self.flush_applied(true, cancel)?;
            let live = self.live_part()?;
            let mut has_merges = false;
            for shard in live.shards.all()? {
                has_merges |= go_on_merging(shard)?;
            }
            if !has_merges {
                return Ok(sealed_count(&live.shards));
            }
            cancel.check()?;
            pause.wait(&self.engine);
        }
    }

    /// Waits until files hold everything written before the call. It does not wait for later
    /// writes, which could keep a snapshot from ever starting.
    pub(crate) fn seal_all(&self, shards: &Shards, cancel: &Cancel) -> Result<()> {
        let mut frozen = Vec::new();
        for shard in shards.all()? {
            shard.files().forget_flush_failure();
            if let Some(position) = shard.freeze_up_to_now() {
                shard.request_flush();
                frozen.push((shard, position));
            }
        }
        frozen.into_iter().try_for_each(|(shard, at)| self.wait_durable(shard, at, cancel))
    }

    fn wait_durable(
        &self,
        shard: &Arc<Shard>,
        position: LogPosition,
        cancel: &Cancel,
    ) -> Result<()> {
        let mut pause = Pause::new();
        while !shard.files().is_durable(position) {
            if self.engine.is_closed() {
                return Err(Error::unavailable("the node is stopping"));
            }
            self.live()?;
            if let Some(failure) = shard.files().flush_failure() {
                return Err(Error::unavailable(format!(
                    "there is no snapshot of what cannot be sealed: {failure}"
                )));
            }
            if !shard.is_freezing()? {
                shard.request_flush();
            }
            cancel.check()?;
            pause.wait(&self.engine);
        }
        Ok(())
    }
}

/// Requests a shard's merges, and says whether any remain.
fn go_on_merging(shard: &Arc<Shard>) -> Result<bool> {
    shard.request_merges(Writes::Quiet);
    let has_merges = shard.merges().are_due()?;
    if has_merges && shard.merges().has_just_failed() {
        return Err(Error::unavailable("a merge failed, as the log says, and is tried again"));
    }
    Ok(has_merges)
}

fn sealed_count(shards: &Shards) -> u64 {
    shards.open().map(|shard| shard.view().sealed_count() as u64).sum()
}

fn is_indexed(shard: &Shard) -> bool {
    shard.view().segments.iter().all(|segment| match segment {
        SegmentView::Sealed(sealed) => shard.indexes().is_indexed(sealed),
        SegmentView::Memory(_) => true,
    })
}
