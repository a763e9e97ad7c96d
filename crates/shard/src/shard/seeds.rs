//! Seeds: a shard's manifest and the list of its files, for a replica that cannot follow the log.
//!
//! Raft calls these methods on its apply thread, and repeats its question until the answer is
//! there. So each only looks how far a worker has come. `stage` has the follower's side.

mod adopt;
mod stage;

use super::files::Described;
use super::{Shard, ShardOptions};
use crate::transfers::encode;
use adopt::find_staged;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use stage::Incoming;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_cluster::Seed;
use vicinal_storage::LogPosition;
use vicinal_types::{NodeId, Result};

/// A seed that nobody has taken for so long is dropped, since it keeps files.
const UNTAKEN_MAX: Duration = Duration::from_secs(10);

/// The seeds that a shard makes and takes. Ranks: leaves, never held across IO.
pub(crate) struct Seeds {
    making: Mutex<Making>,
    incoming: Mutex<Incoming>,
}

#[derive(Default)]
struct Making {
    is_running: bool,
    failed_at: Option<Instant>,
    /// The seed, and when it was made.
    ready: Option<(Seed, Instant)>,
}

/// The data of a seed.
#[derive(Serialize, Deserialize)]
struct SeedData {
    /// The node that has the files.
    node: NodeId,
    shard: Described,
}

impl Seeds {
    /// Takes up the seed that an earlier run left, unless the shard is durable beyond it.
    pub(super) fn open(options: &ShardOptions, durable: LogPosition) -> Result<Self> {
        let (staged, has_folder) = find_staged(&options.disk, &options.dir, durable)?;
        let incoming = Mutex::new(Incoming::new(staged, has_folder, options.clock.now()));
        Ok(Self { making: Mutex::default(), incoming })
    }

    /// Whether files of a seed may lie on the disk.
    pub(super) fn has_folder(&self) -> bool {
        self.incoming.lock().has_folder
    }

    /// The files of the staged seed.
    pub(super) fn staged_names(&self) -> Vec<String> {
        let incoming = self.incoming.lock();
        incoming.staged.as_ref().map(|staged| staged.body.file_names()).unwrap_or_default()
    }
}

impl Shard {
    /// A seed that holds the log up to `index_min` or further. `None` means later.
    pub fn seed(self: &Arc<Self>, index_min: u64) -> Option<Seed> {
        let mut making = self.seeds.making.lock();
        let ready = making.ready.take().filter(|(seed, _)| seed.position.index >= index_min);
        if ready.is_some() || making.is_running || self.base.is_soon_after(making.failed_at) {
            return ready.map(|(seed, _)| seed);
        }
        let shard = Arc::clone(self);
        making.is_running = self.base.on_worker(move || {
            let (made, now) = (shard.make_seed(index_min), shard.base.clock.now());
            if let Err(error) = &made {
                tracing::warn!(group = %shard.group, "no seed can be made for now: {error}");
            }
            let failed_at = made.is_err().then_some(now);
            let ready = made.ok().flatten().map(|seed| (seed, now));
            *shard.seeds.making.lock() = Making { is_running: false, failed_at, ready };
        });
        None
    }

    /// Lets go of seeds and leases that nobody needs any more.
    pub(crate) fn tend_seeds(self: &Arc<Self>) {
        let now = self.base.clock.now();
        let is_old = |made: Instant| now.saturating_duration_since(made) > UNTAKEN_MAX;
        let untaken = self.seeds.making.lock().ready.take_if(|(_, made)| is_old(*made));
        drop(untaken);
        self.files.tend_leases();
        self.tend_staging(now, stage::ABANDONED);
    }

    fn make_seed(self: &Arc<Self>, index_min: u64) -> Result<Option<Seed>> {
        let Some(replicas) = self.base.replicas.as_ref().filter(|_| self.is_replicated()) else {
            return Ok(None);
        };
        let members = replicas.members();
        let Some((own, _)) = members.iter().find(|(member, _)| member.replica == replicas.own())
        else {
            return Ok(None);
        };
        // Before its first fence a shard cut its segments alone, and no other can follow that.
        if !replicas.began_shared() && self.files.manifest(|body| body.fence.is_none()) {
            return self.seal_for_pin().map(|()| None);
        }
        if !self.seal_up_to(index_min)? {
            return Ok(None);
        }
        let pinned = Arc::new(self.files.pin_with(|_| ())?);
        let data = encode(&SeedData { node: own.node, shard: self.files.offer_files(&pinned) });
        Ok(Some(Seed { position: pinned.position, data, pin: Some(pinned) }))
    }
}

#[cfg(test)]
mod tests;
