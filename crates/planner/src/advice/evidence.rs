//! What the rules know. Whatever is left at its default makes no finding.

use super::workload::Workload;
use vicinal_types::{CollectionId, Embedding, NodeId, ShardId};

/// What one node has seen.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The last seconds, oldest first, for up to ten minutes.
    pub moments: Vec<Moment>,
    /// How many of them `workload` covers.
    pub span_s: usize,
    /// The requests of that time.
    pub workload: Workload,
    /// The node as it is now.
    pub node: NodeSigns,
    /// Its replicas of each collection.
    pub collections: Vec<CollectionSigns>,
    /// Its caches of far collections.
    pub tiers: TierSigns,
}

/// One second of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Moment {
    /// CPU time of the process.
    pub cpu_nanos: u64,
    /// Time in which the control group held it back.
    pub throttled_nanos: u64,
    /// How long its sampling waited for a thread that serves requests.
    pub late_nanos: u64,
    /// Accounted memory.
    pub memory_bytes: u64,
    /// Free on the disk.
    pub disk_free_bytes: u64,
    /// Flushes that wait for a worker.
    pub flushes_waiting: u64,
    /// Whether an index is built or segments are merged.
    pub is_building: bool,
    /// Requests of clients.
    pub requests: u64,
    /// Those that were refused because of the load.
    pub shed: u64,
    /// Searches of one query among them.
    pub searches: u64,
    /// The p99 of these.
    pub search_p99_nanos: u64,
    /// The predicted time of the segments whose search was timed.
    pub predicted_nanos: u64,
    /// Their real time.
    pub real_nanos: u64,
    /// Syncs of the log.
    pub syncs: u64,
    /// Those that took more than 20 ms.
    pub slow_syncs: u64,
    /// The time of those.
    pub slow_sync_nanos: u64,
    /// Groups that got another leader.
    pub leader_changes: u64,
    /// Connections that clients opened.
    pub connections_opened: u64,
    /// Round trips to the store.
    pub store_trips: u64,
    /// Their time.
    pub store_nanos: u64,
    /// Traces that were exported.
    pub traces: u64,
    /// Traces that were due, and were dropped.
    pub traces_dropped: u64,
}

/// A server's role as a standby.
#[derive(Clone, Debug, Default)]
pub struct StandbySigns {
    /// Empty if it covers all databases.
    pub database: String,
    /// The addresses of its primary.
    pub source: String,
    /// The process that may write it. Empty if none has begun to.
    pub owner: String,
    /// It has every write that is older.
    pub lag_s: u64,
    /// What is not wholly copied.
    pub partial: Vec<String>,
    /// What its sync cannot do now.
    pub failures: Vec<String>,
}

/// A node's settings and state.
#[derive(Clone, Debug, Default)]
pub struct NodeSigns {
    /// The cores that it may use.
    pub cores: usize,
    /// The threads that search.
    pub search_threads: usize,
    /// The threads that build indexes.
    pub build_threads: usize,
    /// The setting `flush.workers`; 0 leaves it to the server.
    pub flush_workers: usize,
    /// The setting `tiering.requests`; 0 leaves it to the server.
    pub store_requests: usize,
    /// Its data directory.
    pub directory: String,
    /// What the files in it take.
    pub directory_bytes: Option<u64>,
    /// The least that they have taken in the last ten minutes; 0 if that is not known.
    pub directory_bytes_min: u64,
    /// Free on that disk.
    pub disk_free_bytes: Option<u64>,
    /// What writes leave free.
    pub disk_reserve_bytes: u64,
    /// Whether segments are merged.
    pub is_compaction_off: bool,
    /// Accounted memory by component.
    pub memory: Vec<(&'static str, u64)>,
    /// The part that only the system counts.
    pub uncounted_bytes: u64,
    /// The limit of the server.
    pub memory_limit_bytes: u64,
    /// The limit of its control group or machine.
    pub system_limit_bytes: u64,
    /// The files that it has open, and those that it may open.
    pub open_files: Option<(u64, u64)>,
    /// The setting of each certificate, with the seconds until it ends.
    pub certificates: Vec<(&'static str, i64)>,
    /// The seconds since the last snapshot, or since the start if there is none.
    pub unsaved_s: Option<u64>,
    /// The seconds between backups; 0 without a schedule.
    pub backup_interval_s: u64,
    /// Why the last attempt at a backup failed.
    pub backup_failure: Option<String>,
    /// Whether the schedule writes into the data directory.
    pub has_backups_beside_data: bool,
    /// The last copies of collections whose names have gone to others.
    pub held_backups: Vec<String>,
    /// Its roles as a standby.
    pub standbys: Vec<StandbySigns>,
    /// The RPCs of the requests that work on behind their deadlines, and for how long, ascending.
    pub overdue: Vec<(&'static str, std::time::Duration)>,
    /// Why the collector last refused traces.
    pub trace_failure: Option<String>,
    /// Why the log has failed.
    pub log_failure: Option<String>,
    /// The feature level in force, and that of the program.
    pub levels: Option<(u32, u32)>,
    /// Why each of its replicas is not open or applies nothing, with its collection.
    pub closed_shards: Vec<(CollectionId, String)>,
    /// Segments that differed from those of other replicas.
    pub digest_mismatches: u64,
    /// The shards in which a verify has found a problem, with the last one.
    pub damaged_files: Vec<(ShardId, String)>,
    /// The shards that lack the rows of a damaged segment, with the reason.
    pub missing_rows: Vec<(ShardId, String)>,
    /// How far back the shortest past goes, if it has lost a part of `history.keep_s`.
    pub short_history: Option<std::time::Duration>,
    /// The most bytes that the past may take, if the disk has little room.
    pub history_room: Option<u64>,
    /// Its replicas whose lag has grown for a minute, with the entries then and now.
    pub lagging: Vec<(ShardId, u64, u64)>,
}

/// A node's replicas of a collection.
#[derive(Clone, Debug, Default)]
pub struct CollectionSigns {
    /// Its number.
    pub id: CollectionId,
    /// Its database.
    pub database: String,
    /// Its name.
    pub name: String,
    /// Its rows.
    pub rows: u64,
    /// Bytes of files that belong to them.
    pub live_bytes: u64,
    /// Bytes of files that belong to deleted rows and dropped columns.
    pub deleted_bytes: u64,
    /// Whether a merge runs.
    pub is_merging: bool,
    /// Bytes of vectors and indexes that are not in memory.
    pub cold_bytes: u64,
    /// Bytes in the store.
    pub far_bytes: u64,
    /// The column whose recall drifts most, and by how much.
    pub drift: Option<(String, f64)>,
    /// An index that does not reach its declared recall.
    pub poor_index: Option<PoorIndex>,
    /// Its columns that have a model.
    pub models: Vec<ModelSigns>,
}

/// A vector column that has a model.
#[derive(Clone, Debug)]
pub struct ModelSigns {
    /// Its name.
    pub column: String,
    /// What it has recorded of the model.
    pub embedding: Embedding,
    /// Why this node cannot embed for it.
    pub fault: Option<String>,
}

/// An index that does not reach its declared recall.
#[derive(Clone, Debug)]
pub struct PoorIndex {
    /// Its column.
    pub column: String,
    /// The best recall that it was measured with.
    pub reached: f32,
    /// The declared one.
    pub wanted: f32,
}

/// The caches before the store.
#[derive(Clone, Debug, Default)]
pub struct TierSigns {
    /// What L1 holds.
    pub l1_bytes: u64,
    /// What it may hold.
    pub l1_capacity_bytes: u64,
    /// What L2 may hold.
    pub l2_capacity_bytes: u64,
    /// Why the store is taken to be away.
    pub failure: Option<String>,
    /// Why each pack cannot be read that cannot, with its collection.
    pub unreadable: Vec<(CollectionId, String)>,
    /// Why nothing is uploaded or removed, though the store answers.
    pub barrier: Option<String>,
    /// Why the last upload has failed.
    pub upload_failure: Option<String>,
}

/// A cluster, as one node sees it.
#[derive(Clone, Debug, Default)]
pub struct ClusterSigns {
    /// All nodes.
    pub nodes: Vec<MemberSigns>,
    /// The catalogue's group and all shards.
    pub shards: Vec<ShardSigns>,
}

/// One node of a cluster.
#[derive(Clone, Debug, Default)]
pub struct MemberSigns {
    /// Its number.
    pub node: NodeId,
    /// Its zone; empty if it shares its fate with no other.
    pub zone: String,
    /// Why it is taken to be away.
    pub silence: Option<String>,
    /// The faults on its ways to other nodes that run, each as a sentence.
    pub broken_links: Vec<String>,
    /// The least distance of its clock from that of the node that looks.
    pub clock_nanos: u64,
    /// The share of its cores that it uses, if it was asked.
    pub load: Option<f64>,
}

/// One group of a cluster.
#[derive(Clone, Debug, Default)]
pub struct ShardSigns {
    /// Its number.
    pub shard: ShardId,
    /// Whether most of its voters are up.
    pub has_majority: bool,
    /// The nodes that vote.
    pub voters: Vec<NodeId>,
}

impl Evidence {
    /// The share of its cores that the node has used of late.
    pub fn load(&self) -> f64 {
        self.per_second(self.sum(|it| it.cpu_nanos)) / 1e9 / self.node.cores.max(1) as f64
    }

    /// The seconds that `workload` covers.
    pub(super) fn recent(&self) -> &[Moment] {
        &self.moments[self.moments.len().saturating_sub(self.span_s)..]
    }

    /// The sum of a figure over those seconds.
    pub(super) fn sum(&self, figure: impl Fn(&Moment) -> u64) -> u64 {
        self.recent().iter().map(figure).sum()
    }

    /// A count of those seconds as a rate. A short burst after the start is spread over ten.
    pub(super) fn per_second(&self, count: u64) -> f64 {
        count as f64 / self.recent().len().max(self.span_s.min(10)).max(1) as f64
    }

    /// The last seconds, if the node has run for so long.
    pub(super) fn last(&self, seconds: usize) -> Option<&[Moment]> {
        Some(&self.moments[self.moments.len().checked_sub(seconds)?..])
    }
}
