//! Retries shards that could not be opened because the disk was full or failed briefly.
//!
//! The log keeps the entries of such a shard, since they are not applied. The shard is opened in
//! the background and applies its log. Only then does it replace the failure, so readers see every
//! acknowledged write.

use super::Catalogue;
use super::hosting::Hosted;
use super::shards::is_passing;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::Shard;
use vicinal_types::GroupId;

/// Pause between two attempts to open a shard.
const PERIOD: Duration = Duration::from_secs(1);

/// The shards that are catching up, and the time of each last attempt.
#[derive(Default)]
pub(crate) struct Reopening {
    applying: BTreeMap<GroupId, (Hosted, Arc<Shard>)>,
    tried: BTreeMap<GroupId, Instant>,
}

impl Catalogue {
    /// Retries the failed shards, and publishes those that have caught up. Must not be called
    /// concurrently.
    pub(crate) fn reopen(&self, reopening: &mut Reopening, now: Instant) {
        let failed = self.failed();
        reopening.tried.retain(|group, _| failed.contains_key(group));
        // The replica was dropped meanwhile, which has ended its group, or it has adopted a seed.
        reopening.applying.retain(|group, (hosted, shard)| {
            let stays = failed.get(group).is_some_and(|it| is_same(it, hosted));
            if !stays {
                shard.stop();
            }
            stays
        });
        self.late.lock().retain(|(hosted, shard)| {
            let stays = failed.get(&shard.group).is_some_and(|it| is_same(it, hosted));
            if stays {
                reopening
                    .applying
                    .entry(shard.group)
                    .or_insert((hosted.clone(), Arc::clone(shard)));
            }
            stays
        });
        for (group, hosted) in failed {
            if let Some((_, shard)) = reopening.applying.get(&group) {
                if self.node.wait_caught_up(group, Duration::ZERO).is_ok() {
                    self.show(&hosted, shard);
                    reopening.applying.remove(&group);
                }
                continue;
            }
            let last = reopening.tried.get(&group);
            if last.is_some_and(|last| now.saturating_duration_since(*last) < PERIOD) {
                continue;
            }
            reopening.tried.insert(group, now);
            if let Some(shard) = self.try_open(group, &hosted) {
                reopening.applying.insert(group, (hosted, shard));
            }
        }
    }

    /// Hides a shard whose replay waits for the store or takes long, until it has caught up.
    pub(crate) fn open_later(&self, shard: &Arc<Shard>, reason: &str) {
        tracing::warn!(group = %shard.group, "a shard opens later: {reason}");
        if let Some(hosted) = self.shards.write().get_mut(&shard.group) {
            hosted.opened = Err((vicinal_types::ErrorKind::Unavailable, reason.to_owned()));
            self.late.lock().push((hosted.clone(), Arc::clone(shard)));
        }
        self.reconcile();
    }

    /// The shards that [`open_later`](Self::open_later) still hides.
    pub(crate) fn late_shards(&self) -> Vec<Arc<Shard>> {
        self.late.lock().iter().map(|(_, shard)| Arc::clone(shard)).collect()
    }

    /// The shards that could not be opened because of a temporary error.
    fn failed(&self) -> BTreeMap<GroupId, Hosted> {
        let is_failed = |it: &Hosted| it.opened.as_ref().is_err_and(|(kind, _)| is_passing(*kind));
        let shards = self.shards.read();
        shards.iter().filter(|(_, it)| is_failed(it)).map(|(of, it)| (*of, it.clone())).collect()
    }

    /// The documents stay locked, so that the replica is not dropped while it is being opened.
    fn try_open(&self, group: GroupId, hosted: &Hosted) -> Option<Arc<Shard>> {
        let state = self.state.read();
        let entry = state.entry(hosted.collection).ok()?;
        let place = entry.places.iter().find(|place| place.group == group)?;
        place.copies.on(self.peers.own()).filter(|own| own.replica == hosted.fellows.replica)?;
        let parent = super::hosting::parent_of(place, &self.shards.read());
        self.open_shard(hosted, (entry, place), parent.as_ref()).ok()
    }

    /// Replaces the failure with the shard, if its replica still exists.
    fn show(&self, hosted: &Hosted, shard: &Arc<Shard>) {
        match self.shards.write().get_mut(&shard.group) {
            Some(it) if is_same(it, hosted) && it.opened.is_err() => {
                it.opened = Ok(Arc::clone(shard))
            }
            Some(_) | None => return shard.stop(),
        }
        tracing::info!(group = %shard.group, "a shard that could not be opened is open now");
        self.reconcile();
        shard.request_flush();
        shard.indexes().request_builds();
    }
}

fn is_same(a: &Hosted, b: &Hosted) -> bool {
    Arc::ptr_eq(&a.fellows, &b.fellows)
}
