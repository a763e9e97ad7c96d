//! What a node does, for windows, metrics and the doctor.

use crate::catalogue::LiveCollection;
use crate::engine::Engine;
use crate::resources::plans::IndexLabel;
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_cluster::NodeCounts;
use vicinal_planner::advice::{CollectionSigns, ModelSigns, PoorIndex};
use vicinal_planner::{Way, shortfall};
use vicinal_segment::SegmentView;
use vicinal_shard::{Jobs, Space};
use vicinal_tier::LevelFigures;
use vicinal_types::{NodeId, ShardId};

/// Figures that are cheap to read, however many collections there are.
#[derive(Clone, Debug)]
pub struct Activity {
    /// Accounted memory.
    pub memory_bytes: u64,
    /// The limit for it.
    pub memory_limit_bytes: u64,
    /// Free on the disk, or within `storage.limit_bytes`. None if the disk does not tell.
    pub disk_free_bytes: Option<u64>,
    /// Background jobs, by kind.
    pub jobs: Vec<Jobs>,
    /// Searches and other reads that wait for a thread.
    pub reads_waiting: u64,
    /// Commands that wait for the log.
    pub commands_waiting: u64,
    /// Syncs and elections since the start.
    pub log: NodeCounts,
    /// Look-ups in the filter cache since the start.
    pub filter_cache: LevelFigures,
    /// Segments whose rows differed from those of another replica, since the start.
    pub digest_mismatches: u64,
    /// The threads that search.
    pub search_threads: usize,
}

impl Engine {
    /// Returns what the node does now.
    pub fn activity(&self) -> Activity {
        let (background, budget) = (self.background(), self.upkeep().budget());
        Activity {
            memory_bytes: budget.used(),
            memory_limit_bytes: budget.limit(),
            disk_free_bytes: background.disk_room().free_bytes(),
            jobs: background.jobs(),
            reads_waiting: self.queues().stats().waiting,
            commands_waiting: self.node().waiting().0 as u64,
            log: self.node().counts(),
            filter_cache: self.resources().filter_cache.figures(),
            digest_mismatches: background.digest_mismatches(),
            search_threads: self.pools().search_threads(),
        }
    }

    /// Returns how many segments were planned, by way and kind of index.
    pub fn plan_counts(&self) -> Vec<(Way, &'static str, u64)> {
        self.resources().plans.all()
    }

    /// Returns the bytes of vector indexes, by their kind.
    pub fn index_bytes(&self) -> BTreeMap<&'static str, u64> {
        let mut bytes = BTreeMap::new();
        for live in self.catalogue().names().all() {
            for view in live.shards.open().map(|shard| shard.view()) {
                for (column, _) in live.info.spec.schema.vectors() {
                    for segment in &view.segments {
                        if let SegmentView::Sealed(sealed) = segment
                            && let Some(built) = sealed.index(column.search_id())
                        {
                            let kind = IndexLabel::of(segment, column.search_id()).name();
                            *bytes.entry(kind).or_default() += built.file_bytes;
                        }
                    }
                }
            }
        }
        bytes
    }

    /// Returns accounted memory by component.
    pub fn memory_components(&self) -> Vec<(&'static str, u64)> {
        self.upkeep().components()
    }

    /// Returns the other nodes, each with the least distance of its clock from this node's.
    pub fn clock_distances(&self) -> Vec<(NodeId, Duration)> {
        self.cluster().peers.clocks.distances()
    }

    /// Returns the shards in which the last verify has found a problem, with the last one.
    pub fn damaged_files(&self) -> Vec<(ShardId, String)> {
        self.background().checks().found(self.options().clock.now()).into_iter().collect()
    }

    /// Returns the shards that lack the rows of a damaged segment, with the reason.
    pub fn missing_rows(&self) -> Vec<(ShardId, String)> {
        let shards = self.catalogue().shards();
        shards.iter().filter_map(|shard| Some((shard.group, shard.view().damage()?))).collect()
    }

    /// Describes this node's replicas of each collection to the doctor.
    pub fn collection_signs(&self) -> Vec<CollectionSigns> {
        self.catalogue().names().all().map(|live| signs_of(live)).collect()
    }
}

fn signs_of(live: &LiveCollection) -> CollectionSigns {
    let space = Space::of(live.shards.open().map(AsRef::as_ref));
    let models = live.info.spec.schema.columns().iter().filter_map(|column| {
        let embedding = column.embed.as_deref()?.clone();
        Some(ModelSigns { column: column.name.clone(), embedding, fault: None })
    });
    let mut signs = CollectionSigns {
        models: models.collect(),
        id: live.info.id,
        database: live.info.database.clone(),
        name: live.info.spec.name.clone(),
        live_bytes: space.live_bytes,
        deleted_bytes: space.deleted_bytes,
        is_merging: space.merges_running > 0,
        ..CollectionSigns::default()
    };
    for shard in live.shards.open() {
        signs.rows += shard.live_count();
        for of in shard.learning().drifts() {
            if signs.drift.as_ref().is_none_or(|(_, worst)| of.drift > *worst) {
                signs.drift = Some((of.column, of.drift));
            }
        }
        for segment in &shard.view().segments {
            let SegmentView::Sealed(sealed) = segment else { continue };
            signs.cold_bytes += sealed.cold_bytes();
            signs.far_bytes += sealed.far_bytes();
            for (column, _) in live.info.spec.schema.vectors() {
                if let Some((built, chosen)) =
                    sealed.index(column.search_id()).zip(sealed.choice(column.search_id()))
                    && !built.is_interim
                    && let Some(reached) = shortfall(built.calibration(), &chosen.spec)
                {
                    let (column, wanted) = (column.name.clone(), chosen.spec.min_recall.get());
                    signs.poor_index = Some(PoorIndex { column, reached, wanted });
                }
            }
        }
    }
    signs
}
