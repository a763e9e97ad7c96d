//! How an engine is set up.

use crate::peers::ClusterOptions;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use vicinal_exec::Topology;
use vicinal_index::{Accelerator, ScratchOptions};
use vicinal_planner::MachineProfile;
use vicinal_segment::MemoryOptions;
use vicinal_shard::DeviceOptions;
use vicinal_storage::Disk;
use vicinal_tier::TierOptions;
use vicinal_types::{Clock, Quotas, limits};

/// The options for opening an engine.
#[derive(Clone)]
pub struct EngineOptions {
    /// The file system, real or simulated.
    pub disk: Arc<dyn Disk>,
    /// The data directory; one engine at a time uses it.
    pub directory: PathBuf,
    /// Where time comes from.
    pub clock: Arc<dyn Clock>,
    /// The cores that search threads may use, by NUMA node.
    pub topology: Topology,
    /// Threads that search; 0: one for each core.
    pub search_threads: usize,
    /// Threads that build indexes, at low priority; 0: one for each core.
    pub build_threads: usize,
    /// Threads that write segment files; 0: by cores, 2 for up to 4 cores, 4 for
    /// up to 8, else 6.
    pub flush_workers: usize,
    /// Number of concurrent index builds, and of concurrent merges; 0: half the number of threads
    /// that write segment files.
    pub build_workers: usize,
    /// Maximum waiting jobs of each kind, such as flushes, builds and merges. Jobs beyond the limit
    /// are requested again in the next round.
    pub jobs_waiting_max: usize,
    /// Maximum number of writes waiting for one group's log.
    pub writes_waiting_max: usize,
    /// Maximum bytes of writes waiting for the log, across all groups.
    pub write_bytes_waiting_max: usize,
    /// Maximum number of queries that scan rows together, from one request or from waiting
    /// searches.
    pub queries_together_max: usize,
    /// Maximum bytes of one answer. A scroll page is cut short to fit. Other oversized answers are
    /// refused.
    pub answer_bytes_max: usize,
    /// Whether sealed segments are merged when it is worth it, or only when
    /// [`Engine::compact`](crate::engine::Engine::compact) asks.
    pub compaction: Compaction,
    /// Whether search threads stay on their cores.
    pub pin_threads: bool,
    /// Whether the threads that build and merge have a lower priority than the others.
    pub searches_come_first: bool,
    /// Predicted time of searches that may wait for or run on the search pool, for each of
    /// its threads.
    pub searches_waiting_max: Duration,
    /// Devices that take part in searches, if any.
    pub accelerator: Option<Arc<dyn Accelerator>>,
    /// How searches share the devices.
    pub devices: DeviceOptions,
    /// Bytes that copies of indexes in memory with large pages may take, and at
    /// most a quarter of the machine's memory; 0: none are made.
    pub hot_index_bytes: u64,
    /// Maximum bytes of partial indexes for frequent filters, capped at a quarter of the machine's
    /// memory; 0: none are made.
    pub partial_index_bytes: u64,
    /// Maximum bytes for caching which rows passed recent filters.
    pub filter_cache_bytes: u64,
    /// Buffers that each thread keeps for its searches.
    pub scratch: ScratchOptions,
    /// Called once on each of the many threads on which requests wait for far values.
    pub prepare_far_thread: fn(),
    /// Bytes after which the log goes on in a new file.
    pub log_file_bytes: u64,
    /// Whether writes wait while the disk has no room for the log. Otherwise the log fails until a
    /// restart.
    pub log_waits_for_room: bool,
    /// When the whole log exceeds this many bytes, the segment that pins its oldest file is sealed
    /// early.
    pub log_max_bytes: u64,
    /// Bytes of recent log entries kept in memory.
    pub log_cache_bytes: usize,
    /// Writes are refused while the data directory's disk has fewer free bytes than this.
    pub disk_reserve_bytes: u64,
    /// How long deleted rows and drops stay.
    pub history: HistoryOptions,
    /// How often the node checks the files of each shard; zero: never.
    pub verify_every: Duration,
    /// How much memory may be used.
    pub memory: MemoryOptions,
    /// The store and its caches.
    pub tiering: TierOptions,
    /// Resource limits of databases and collections.
    pub quotas: Quotas,
    /// What searches are planned with until
    /// [`profile_machine`](crate::engine::Engine::profile_machine) knows better.
    pub machine: MachineProfile,
    /// The random seed of election timeouts and of the ids of a new directory. A server draws it
    /// from the system, so that two nodes that start alike get different ids.
    pub random_seed: u64,
    /// Random bytes from the system, for the ids of a new directory and of requests.
    pub entropy: [u8; 16],
    /// The ways to other nodes. Without them the node stays alone.
    pub cluster: Option<ClusterOptions>,
}

/// The limits of the past and of drops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryOptions {
    /// How long they stay; zero: not at all.
    pub keep: Duration,
    /// Their most on this node; 0: as many as the disk can spare.
    pub bytes: u64,
    /// Whether the feed keeps the ids and shard keys of erased rows on the disk, and not in memory.
    pub stores_erased_ids: bool,
}

/// When sealed segments are merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compaction {
    /// In the background, as soon as a merge pays off.
    Automatic,
    /// When asked for.
    OnRequest,
}

impl EngineOptions {
    /// The defaults for a data directory.
    pub fn new(disk: Arc<dyn Disk>, directory: PathBuf, clock: Arc<dyn Clock>) -> Self {
        Self {
            disk,
            directory,
            clock,
            topology: Topology::detect(),
            search_threads: 0,
            build_threads: 0,
            flush_workers: 0,
            build_workers: 0,
            jobs_waiting_max: 1_024,
            writes_waiting_max: limits::PROPOSALS_WAITING_MAX,
            write_bytes_waiting_max: limits::PROPOSAL_BYTES_WAITING_MAX,
            queries_together_max: 64,
            answer_bytes_max: limits::MESSAGE_BYTES_MAX,
            compaction: Compaction::Automatic,
            pin_threads: true,
            searches_come_first: true,
            searches_waiting_max: Duration::from_secs(2),
            accelerator: None,
            devices: DeviceOptions::default(),
            hot_index_bytes: 4 * 1024 * 1024 * 1024,
            partial_index_bytes: 1024 * 1024 * 1024,
            filter_cache_bytes: 64 * 1024 * 1024,
            scratch: ScratchOptions { buffers: 2, ..ScratchOptions::default() },
            log_file_bytes: 64 * 1024 * 1024,
            log_waits_for_room: false,
            log_max_bytes: 1024 * 1024 * 1024,
            log_cache_bytes: 32 * 1024 * 1024,
            disk_reserve_bytes: 512 * 1024 * 1024,
            history: HistoryOptions {
                keep: Duration::from_secs(86_400),
                bytes: 0,
                stores_erased_ids: false,
            },
            verify_every: Duration::from_secs(7 * 86_400),
            memory: MemoryOptions::default(),
            tiering: TierOptions::default(),
            prepare_far_thread: || (),
            quotas: Quotas::default(),
            machine: MachineProfile::TYPICAL,
            random_seed: 0,
            entropy: [0; 16],
            cluster: None,
        }
    }

    pub(crate) fn build_workers(&self, cores: usize) -> usize {
        match self.build_workers {
            0 => (self.flush_workers(cores) / 2).max(1),
            workers => workers,
        }
    }

    pub(crate) fn flush_workers(&self, cores: usize) -> usize {
        match (self.flush_workers, cores) {
            (0, ..=4) => 2,
            (0, ..=8) => 4,
            (0, _) => 6,
            (workers, _) => workers,
        }
    }
}
