//! When a shard is idle, and so left out of the ticker's rounds.
//!
//! Whatever replaces the view or the settings wakes a shard, and so does a read. It becomes idle
//! only if its state shows no pending work. Even then it has a visit now and then. So a cause that
//! wakes nobody delays work, and never loses it.

use super::Shard;
use super::short_disk::DeleteRoom;
use parking_lot::Mutex;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use vicinal_segment::SegmentView;

/// A shard that was woken has at least this many visits, which take two seconds. Some decisions
/// compare one visit with the next.
const VISITS_MIN: u32 = 8;

/// The longest time between two visits of an idle shard. That is one round in forty.
const VISITS_APART_MAX: Duration = Duration::from_secs(10);

/// A reader of the feed that takes longer for a page has its changes listed anew.
const LISTING_KEPT: Duration = Duration::from_secs(3);

/// A shard's part of the node's accounts of memory and disk, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    /// Rows and graphs of segments in memory, and the interim structures of sealed ones.
    pub growing_bytes: u64,
    /// The maps from ids to rows.
    pub id_map_bytes: u64,
    /// Tombstones, request ids and remembered queries.
    pub history_bytes: u64,
    /// What the next flushes will write.
    pub unsealed_bytes: u64,
    /// What deletes would need of the disk.
    pub delete_room: DeleteRoom,
    /// The working set of searches in the chosen indexes.
    pub index_bytes: u64,
    /// The part of its files that holds the other halves of splits. Other shards link the same files.
    pub given_bytes: u64,
    /// The same part of its packs.
    pub given_far_bytes: u64,
}

/// What a shard remembers of its visits.
#[derive(Debug, Default)]
pub(super) struct Idleness {
    /// Rank: a leaf.
    standing: Mutex<Standing>,
    /// A hash of the leader and the members, as they were seen last.
    group: AtomicU64,
    /// The last count of its bytes. Rank: a leaf.
    footprint: Mutex<Footprint>,
}

#[derive(Clone, Copy, Debug)]
enum Standing {
    Awake { visits: u32 },
    Idle { until: Instant, footprint: Footprint },
}

impl Default for Standing {
    fn default() -> Self {
        Self::Awake { visits: 0 }
    }
}

impl Shard {
    /// Brings the shard back into the ticker's rounds.
    #[inline]
    pub fn wake(&self) {
        // Readers share the flag's cache line as long as none of them writes it.
        if !self.base.is_woken.load(Ordering::Relaxed) {
            self.base.wake();
        }
    }

    /// Whether the ticker leaves the shard out.
    pub fn is_idle(&self) -> bool {
        self.idle_footprint().is_some()
    }

    /// Whether this round visits the shard. If so, [`end_visit`](Self::end_visit) must follow.
    pub fn begin_visit(&self, now: Instant) -> bool {
        let mut standing = self.idleness.standing.lock();
        if self.base.is_woken.swap(false, Ordering::AcqRel) {
            *standing = Standing::default();
        }
        match *standing {
            Standing::Awake { .. } => true,
            Standing::Idle { until, .. } => now >= until,
        }
    }

    /// Decides whether the shard is idle from now on. `has_more_work` tells of work that only the
    /// caller knows.
    pub fn end_visit(&self, now: Instant, has_more_work: impl FnOnce() -> bool) {
        self.files.forget_listings(LISTING_KEPT);
        let visits = match *self.idleness.standing.lock() {
            Standing::Awake { visits } => (visits + 1).min(VISITS_MIN),
            Standing::Idle { .. } => VISITS_MIN,
        };
        let standing = if visits < VISITS_MIN || self.has_pending_work() || has_more_work() {
            Standing::Awake { visits }
        } else {
            let latest = now + VISITS_APART_MAX;
            let until = self.freeze_time().map_or(latest, |time| time.min(latest));
            Standing::Idle { until, footprint: self.footprint() }
        };
        *self.idleness.standing.lock() = standing;
    }

    /// Counts the shard's bytes. While it [is busy](Self::is_busy), the last count must do.
    pub fn footprint(&self) -> Footprint {
        if self.is_busy() {
            return *self.idleness.footprint.lock();
        }
        let footprint = self.count_bytes();
        *self.idleness.footprint.lock() = footprint;
        footprint
    }

    fn count_bytes(&self) -> Footprint {
        let (id_maps, history) = self.map_bytes();
        let of_segment = |segment: &SegmentView| match segment {
            SegmentView::Memory(memory) => memory.bytes() as u64,
            SegmentView::Sealed(sealed) => sealed.interim_bytes(),
        };
        let (given_bytes, given_far_bytes) = self.given_bytes();
        Footprint {
            given_bytes,
            given_far_bytes,
            growing_bytes: self.view().segments.iter().map(of_segment).sum(),
            id_map_bytes: id_maps as u64,
            history_bytes: history as u64,
            unsealed_bytes: self.unsealed_bytes(),
            delete_room: self.delete_room(),
            index_bytes: self.indexes.index_bytes(),
        }
    }

    /// The count of the last visit, if the shard has been idle since.
    pub fn idle_footprint(&self) -> Option<Footprint> {
        match *self.idleness.standing.lock() {
            Standing::Idle { footprint, .. } if !self.base.is_woken.load(Ordering::Acquire) => {
                Some(footprint)
            }
            Standing::Idle { .. } | Standing::Awake { .. } => None,
        }
    }

    /// Wakes the shard if its leader or its living members have changed.
    pub(super) fn watch_group(&self) {
        let Some(peers) = self.base.peers() else { return };
        let mut hasher = DefaultHasher::new();
        peers.leader().map(|leader| leader.replica).hash(&mut hasher);
        for (member, is_alive) in peers.members() {
            (member.replica, is_alive).hash(&mut hasher);
        }
        let group = hasher.finish();
        if self.idleness.group.swap(group, Ordering::Relaxed) != group {
            self.wake();
        }
    }

    /// Whether a job runs, waits for its turn or for room, or will be tried again.
    fn has_pending_work(&self) -> bool {
        self.has_frozen()
            || self.splits.is_open()
            || self.indexes.have_pending_work()
            || self.learning.has_pending_work()
            || self.merges.are_planned()
            || self.merges.has_tier_work()
    }

    /// When the growing segment will be old enough to be frozen, if it has changes.
    fn freeze_time(&self) -> Option<Instant> {
        let interval = Duration::from_secs(self.settings().segments.max_interval_s);
        self.base.state.read().first_change?.checked_add(interval)
    }
}

impl std::iter::Sum for Footprint {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, more| Self {
            growing_bytes: sum.growing_bytes + more.growing_bytes,
            id_map_bytes: sum.id_map_bytes + more.id_map_bytes,
            history_bytes: sum.history_bytes + more.history_bytes,
            unsealed_bytes: sum.unsealed_bytes + more.unsealed_bytes,
            delete_room: sum.delete_room.beside(more.delete_room),
            index_bytes: sum.index_bytes + more.index_bytes,
            given_bytes: sum.given_bytes + more.given_bytes,
            given_far_bytes: sum.given_far_bytes + more.given_far_bytes,
        })
    }
}
