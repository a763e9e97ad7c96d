//! Retries shards that could not be opened because the disk was full or failed briefly.
//!
//! The log keeps the entries of such a shard, since they are not applied. The shard is opened in
//! the background and applies its log. Only then does it replace the failure, so readers see every
//! acknowledged write.

use super::Catalogue;
use super::shards::{OpenedShard, is_passing};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::Shard;
use vicinal_types::{CollectionId, GroupId};

/// Pause between two attempts to open a shard.
const PERIOD: Duration = Duration::from_secs(1);

/// The shards that are catching up, and the time of each last attempt.
#[derive(Default)]
pub(crate) struct Reopening {
    applying: BTreeMap<GroupId, Arc<Shard>>,
    tried: BTreeMap<GroupId, Instant>,
}

impl Catalogue {
    /// Retries the failed shards, and publishes those that have caught up. Must not be called
    /// concurrently.
    pub(crate) fn reopen(&self, reopening: &mut Reopening, now: Instant) {
        let failed = self.failed();
        let is_failed = |group: &GroupId| failed.iter().any(|(of, _)| of == group);
        reopening.tried.retain(|group, _| is_failed(group));
        // If the collection was dropped meanwhile, the drop has already ended its group.
        reopening.applying.retain(|group, shard| {
            let stays = is_failed(group);
            if !stays {
                self.close(*group, Ok(Arc::clone(shard)));
            }
            stays
        });
        for (group, collection) in failed {
            if let Some(shard) = reopening.applying.get(&group) {
                if self.is_caught_up(group) {
                    let shard = Arc::clone(shard);
                    reopening.applying.remove(&group);
                    self.show(group, shard);
                }
                continue;
            }
            let last = reopening.tried.get(&group);
            if last.is_some_and(|last| now.saturating_duration_since(*last) < PERIOD) {
                continue;
            }
            reopening.tried.insert(group, now);
            if let Some(Ok(shard)) = self.try_open(collection, group) {
                reopening.applying.insert(group, shard);
            }
        }
    }

    /// The shards that could not be opened because of a temporary error.
    fn failed(&self) -> Vec<(GroupId, CollectionId)> {
        let (state, shards) = (self.state.read(), self.shards.read());
        let is_failed = |group: &GroupId| match shards.get(group) {
            Some(Err((kind, _))) => is_passing(*kind),
            Some(Ok(_)) | None => false,
        };
        let entries = state
            .collections()
            .flat_map(|(id, entry)| entry.places.iter().map(move |place| (place.group, id)));
        entries.filter(|(group, _)| is_failed(group)).collect()
    }

    /// None if the collection was dropped.
    fn try_open(&self, collection: CollectionId, group: GroupId) -> Option<OpenedShard> {
        let entry = self.state.read().entry(collection).ok()?.clone();
        let place = entry.places.iter().find(|place| place.group == group)?;
        Some(self.open_shard(collection, &entry, place))
    }

    fn is_caught_up(&self, group: GroupId) -> bool {
        self.node.wait_caught_up(group, Duration::ZERO).is_ok()
    }

    /// Replaces the failure with the shard, if its collection still exists.
    fn show(&self, group: GroupId, shard: Arc<Shard>) {
        {
            let mut shards = self.shards.write();
            let Some(place) = shards.get_mut(&group) else {
                drop(shards);
                self.close(group, Ok(shard));
                return;
            };
            *place = Ok(Arc::clone(&shard));
        }
        tracing::info!(%group, "a shard that could not be opened is open now");
        self.reconcile();
        shard.request_flush();
        shard.request_builds();
    }
}
