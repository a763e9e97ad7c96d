//! The engine's options, from the settings.

use crate::{gpu, tiers};
use std::sync::Arc;
use std::time::Duration;
use vicinal_config::{Config, ConfigError};
use vicinal_engine::{Compaction, EngineOptions, HistoryOptions, MemoryOptions};
use vicinal_observe::process;
use vicinal_service::Allowance;
use vicinal_storage::{Disk, FileDisk, SpareDisk, WholeFileDisk};
use vicinal_types::Clock;

/// A file in the data directory that only reserves space.
const SPARE_FILE: &str = "SPARE";

/// The spare file's size is `storage.disk_reserve_bytes` divided by this, up to `SPARE_BYTES_MAX`.
/// That covers the writes of deletes until merges have freed space.
const SPARE_PART: u64 = 16;
const SPARE_BYTES_MAX: u64 = 32 << 20;

/// The engine's options, except for its GPUs, its store and L2.
pub(crate) fn engine_options(
    config: &Config,
    clock: Arc<dyn Clock>,
) -> Result<EngineOptions, ConfigError> {
    let directory = config.storage.directory.clone();
    let mut disk: Arc<dyn Disk> =
        if config.storage.mmap { Arc::new(FileDisk) } else { Arc::new(WholeFileDisk::default()) };
    let spare = (config.storage.disk_reserve_bytes / SPARE_PART).min(SPARE_BYTES_MAX);
    if spare > 0 {
        disk = Arc::new(SpareDisk::new(disk, directory.join(SPARE_FILE), spare));
    }
    let mut options = EngineOptions::new(disk, directory, clock);
    options.search_threads = config.search.threads;
    options.pin_threads = config.search.pin_threads;
    if !config.search.cores.is_empty() {
        let cut = options.topology.only(&config.search.cores);
        options.topology = cut.map_err(|error| ConfigError::Value {
            key: "search.cores",
            reason: error.to_string(),
        })?;
    }
    if !config.search.numa {
        options.topology = options.topology.as_one_node();
    }
    options.searches_waiting_max = Duration::from_micros(config.search.max_waiting_us);
    options.queries_together_max = config.search.batch_queries;
    options.writes_waiting_max = config.raft.max_waiting;
    options.write_bytes_waiting_max = config.raft.max_waiting_bytes;
    options.build_threads = config.flush.build_threads;
    options.build_workers = config.flush.build_workers;
    options.jobs_waiting_max = config.flush.max_waiting;
    options.flush_workers = config.flush.workers;
    let is_automatic = config.flush.compaction;
    options.compaction = if is_automatic { Compaction::Automatic } else { Compaction::OnRequest };
    options.log_file_bytes = config.storage.log_file_bytes;
    options.log_waits_for_room = true;
    options.log_max_bytes = config.storage.log_max_bytes;
    options.hot_index_bytes = config.search.hot_index_bytes;
    options.partial_index_bytes = config.search.partial_index_bytes;
    options.scratch.bytes_max = config.search.scratch_bytes;
    options.scratch.buffers = config.search.scratch_buffers;
    options.log_cache_bytes = config.storage.log_cache_bytes;
    options.disk_reserve_bytes = config.storage.disk_reserve_bytes;
    options.verify_every = Duration::from_secs(config.storage.verify_s);
    options.history = history_options(config);
    options.answer_bytes_max = config.limits.message_bytes;
    options.memory = memory(config);
    options.quotas = config.quotas.clone();
    options.tiering = tiers::options(&config.tiering)?;
    options.devices = gpu::options(&config.gpu);
    Ok(options)
}

/// What a model of the server may use.
pub(crate) fn allowance(config: &Config) -> Allowance {
    let threads = |setting: usize| if setting == 0 { process::cores() } else { setting };
    Allowance {
        query_threads: threads(config.search.threads),
        row_threads: threads(config.flush.build_threads),
        memory_bytes: memory(config).limit(),
    }
}

fn memory(config: &Config) -> MemoryOptions {
    MemoryOptions {
        limit_bytes: config.memory.limit_bytes,
        slow_percent: config.memory.slow_percent,
        refuse_percent: config.memory.refuse_percent,
    }
}

fn history_options(config: &Config) -> HistoryOptions {
    HistoryOptions {
        keep: Duration::from_secs(config.history.keep_s),
        bytes: config.history.bytes,
        stores_erased_ids: config.history.store_erased_ids,
    }
}
