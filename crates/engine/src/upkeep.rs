//! The periodic care of a node: counting its memory, and making room when memory or disk run low.

mod expiry;
mod past;
pub(crate) mod periodic;
mod ticker;
mod verifying;

pub(crate) use expiry::{LongPast, purge_command};
pub(crate) use ticker::start_ticker;

use crate::branches::Branches;
use crate::catalogue::{Catalogue, Group, LiveCollection};
use crate::resources::Resources;
use crate::resources::quotas::Holding;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use vicinal_cluster::Node;
use vicinal_segment::{MemoryBudget, Pressure, SegmentView};
use vicinal_shard::command::CommandClock;
use vicinal_shard::{Background, Footprint, Shard};

/// A collection's growing segments below this size together are not sealed early, which would
/// create too many files.
const SEALED_EARLY_MIN: u64 = 1 << 20;

/// The same for one of many shards. The most shards then keep 64 MiB that cannot be sealed early.
const SHARD_SEALED_EARLY_MIN: u64 = 64 << 10;

/// All components that hold memory, and the budget that jobs request more from.
pub(crate) struct Upkeep {
    pub(crate) catalogue: Arc<Catalogue>,
    pub(crate) node: Node<Group>,
    pub(crate) resources: Arc<Resources>,
    pub(crate) background: Arc<Background>,

    pub(crate) times: Arc<CommandClock>,
    pub(crate) long_past: LongPast,
    pub(crate) branches: Branches,
    /// Starts the warm-ups and sweeps that are due.
    pub(crate) tend_store: Box<dyn Fn() + Send + Sync>,
}

impl Upkeep {
    /// Bytes by component.
    pub(crate) fn components(&self) -> Vec<(&'static str, u64)> {
        self.components_with(self.catalogue.shards().iter().map(|shard| shard.footprint()).sum())
    }

    /// The number of shards that the ticker leaves out.
    pub(crate) fn idle_shards(&self) -> u64 {
        self.catalogue.shards().iter().filter(|shard| shard.is_idle()).count() as u64
    }

    fn components_with(&self, shards: Footprint) -> Vec<(&'static str, u64)> {
        let log = self.node.log_stats();
        let (_, waiting) = self.node.waiting();
        let log_memory = log.cache_bytes + log.index_bytes + log.gathered_bytes;
        let mut components = vec![
            ("growing segments", shards.growing_bytes),
            ("id maps", shards.id_map_bytes),
            ("tombstones and request ids", shards.history_bytes),
            ("index builds and merges", self.background.work().taken()),
            ("index copies in large pages", self.background.hot_memory().used()),
            ("indexes of usual filters", self.background.partial_memory().used()),
            ("filter cache", self.resources.filter_cache.bytes()),
            ("free search buffers", self.resources.scratches.stats().free_bytes),
            ("answers on their way", self.resources.answers.bytes()),
            ("texts of groups", self.resources.group_texts.load(Ordering::Relaxed)),
            ("log cache and index", log_memory as u64),
            ("writes on their way", waiting as u64),
        ];
        if self.background.tiers().has_store() {
            let (l1, in_flight) = self.background.tiers().memory_bytes();
            components.extend([("far pieces in L1", l1), ("far pieces on their way", in_flight)]);
        }
        components.extend(self.budget().others());
        // Builds, answers and clients use more than is counted, and the system kills a process for
        // its real usage.
        let counted = components.iter().map(|(_, bytes)| bytes).sum();
        components.push(("everything else", self.budget().uncounted(counted)));
        components
    }

    /// Whether memory or disk is short, so that every shard may have something to give back.
    pub(crate) fn is_pressed(&self) -> bool {
        self.budget().pressure() != Pressure::Calm
            || self.budget().is_wanted()
            || self.background.disk_room().check_write().is_err()
    }

    /// Recounts everything but idle shards. If usage is too high, releases memory that can be spared.
    pub(crate) fn round(&self, visited: &[Arc<Shard>]) {
        self.resources.filter_cache.tidy();
        let names = self.catalogue.names();
        let collections: BTreeSet<_> = visited.iter().map(|shard| shard.collection()).collect();
        collections.iter().filter_map(|id| names.numbered(*id)).for_each(|live| live.shards.tidy());
        visited.iter().for_each(|shard| shard.indexes().tidy_partial_indexes());
        let shards = self.catalogue.shards();
        let count =
            |shard: &Arc<Shard>| shard.idle_footprint().unwrap_or_else(|| shard.footprint());
        // Writes on their way are counted first, so that none is missed on its way into a shard.
        let (_, waiting) = self.node.waiting();
        let sum: Footprint = shards.iter().map(count).sum();
        self.background.set_index_bytes(sum.index_bytes);
        let used = self.components_with(sum).into_iter().map(|(_, bytes)| bytes).sum();
        self.budget().set_counted(used);
        self.background.disk_room().set_for_deletes(sum.delete_room.bytes());
        // They will take room in the log, too.
        self.seal_for_the_disk(sum.unsealed_bytes + 2 * waiting as u64);
        if self.budget().pressure() == Pressure::Calm {
            if self.budget().is_wanted() {
                shards.iter().any(|shard| shard.indexes().give_back_copy());
            }
            return;
        }
        self.resources.filter_cache.clear();
        self.background.tiers().give_way();
        if !shards.iter().any(|shard| shard.indexes().give_back_copy()) {
            metrics::counter!("vicinal_memory_pressure_rounds_total").increment(1);
        }
        self.seal_largest();
    }

    /// Seals rows in memory when the disk has no room for writes. Their files are smaller than the
    /// log entries kept for them.
    fn seal_for_the_disk(&self, unsealed_bytes: u64) {
        let room = self.background.disk_room();
        room.set_unsealed(unsealed_bytes);
        if room.check_write().is_err() {
            self.seal_largest();
        }
    }

    /// Seals the growing segments of the collection that has the most bytes in them.
    fn seal_largest(&self) {
        let names = self.catalogue.names();
        let bytes = |live| worth_sealing(live).map(|shard| shard.growing_bytes()).sum::<u64>();
        let Some(largest) = names.all().max_by_key(|live| bytes(live)) else { return };
        for shard in worth_sealing(largest) {
            shard.freeze();
            shard.request_flush();
        }
    }

    /// The account's sum and marks.
    pub(crate) fn budget(&self) -> &MemoryBudget {
        self.background.budget()
    }
}

/// The shards of a collection whose growing segments are large enough to be sealed early.
fn worth_sealing(live: &LiveCollection) -> impl Iterator<Item = &Arc<Shard>> {
    let least = (SEALED_EARLY_MIN / live.shards.members().len() as u64).max(SHARD_SEALED_EARLY_MIN);
    live.shards.open().filter(move |shard| !shard.has_frozen() && shard.growing_bytes() >= least)
}

/// The rows, memory and disk space that a collection holds. Its packs count as disk space.
pub(crate) fn holding(live: &LiveCollection) -> Holding {
    let of_shard = |shard: &Arc<Shard>| {
        let near = holding_of_shard(shard);
        Holding { disk_bytes: near.disk_bytes + far_bytes_of_shard(shard), ..near }
    };
    live.shards.open().map(of_shard).sum()
}

/// The size of a shard's packs. One that several shards name counts for each by its share.
pub(crate) fn far_bytes_of_shard(shard: &Shard) -> u64 {
    let of_segment = |segment: &SegmentView| match segment {
        SegmentView::Sealed(sealed) => sealed.far_bytes(),
        SegmentView::Memory(_) => 0,
    };
    let all: u64 = shard.view().segments.iter().map(of_segment).sum();
    if all == 0 { 0 } else { all.saturating_sub(shard.footprint().given_far_bytes) }
}

/// What one shard holds on this node. A file that several shards link counts for each by its share.
pub(crate) fn holding_of_shard(shard: &Shard) -> Holding {
    let view = shard.view();
    let Footprint { growing_bytes, id_map_bytes, history_bytes, given_bytes, .. } =
        shard.footprint();
    let sealed = view.segments.iter().filter_map(|segment| match segment {
        SegmentView::Sealed(sealed) => Some((sealed.file_bytes(), sealed.copied_bytes())),
        SegmentView::Memory(_) => None,
    });
    let (disk_bytes, copies) =
        sealed.fold((0, 0), |(disk, copies), (file, copy)| (disk + file, copies + copy));
    let read_whole = if shard.files().are_read_whole() { disk_bytes } else { 0 };
    let maps = id_map_bytes + history_bytes;
    let memory_bytes = growing_bytes + maps + shard.build_bytes() + copies + read_whole;
    let in_memory = view.segments.iter().map(|segment| match segment {
        SegmentView::Memory(memory) => memory.bytes() as u64,
        SegmentView::Sealed(_) => 0,
    });
    // Rows in memory are about to become files.
    let disk_bytes = disk_bytes.saturating_sub(given_bytes) + in_memory.sum::<u64>();
    Holding { rows: view.live_count(), memory_bytes, disk_bytes }
}
