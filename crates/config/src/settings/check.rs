//! Checks the ranges and combinations of settings.

use super::{Config, ConfigError};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;
use tracing_subscriber::filter::Targets;
use vicinal_storage::IDENTITY_FILE;
use vicinal_types::{
    CollectionSpec, Column, ColumnId, ElementType, IdType, Metric, Schema, VectorType, limits,
};

/// One day. A longer wait suggests a wrong unit.
const MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// More threads than the largest machines have cores.
const THREADS_MAX: usize = 4_096;

impl Config {
    /// Checks every value against its limits.
    ///
    /// # Errors
    /// [`ConfigError::Value`] naming the setting, its value and its limit.
    pub fn check(&self) -> Result<(), ConfigError> {
        self.check_access()?;
        self.check_cluster()?;
        self.check_addresses()?;
        self.check_milvus()?;
        self.check_models()?;
        self.check_threads()?;
        self.check_sizes()?;
        self.check_times()?;
        self.check_memory()?;
        self.check_quotas()?;
        self.gpu.check()?;
        self.tiering.check()?;
        self.traces.check()?;
        within("slow.threshold_ms", self.slow.threshold_ms, &(0..=MS_MAX))?;
        within("doctor.interval_s", self.doctor.interval_s, &(0..=MS_MAX / 1_000))?;
        self.check_disk_limit()?;
        self.check_collection_defaults()?;
        if let Err(error) = self.log.level.parse::<Targets>() {
            let level = &self.log.level;
            return Err(ConfigError::Value {
                key: "log.level",
                reason: format!(
                    "is {level:?}, which is no filter such as `info` or `info,vicinal_server=debug`: {error}"
                ),
            });
        }
        Ok(())
    }

    fn check_access(&self) -> Result<(), ConfigError> {
        self.server.tls.check("server.tls")?;
        self.http_tls().check("http.tls")?;
        self.http.check_names()?;
        self.auth.jwt.check()?;
        within("server.connection_age_ms", self.server.connection_age_ms, &(0..=MS_MAX))?;
        within("audit.file_bytes", self.audit.file_bytes, &(4_096..=1 << 30))?;
        within("audit.max_files", self.audit.max_files, &(2..=100_000))
    }

    fn check_addresses(&self) -> Result<(), ConfigError> {
        // A directory that exists may have users. The start checks again once it has read them.
        // So may the cluster that this node joins.
        if !self.storage.directory.join(IDENTITY_FILE).exists() && self.cluster.join.is_empty() {
            self.check_without_users()?;
        }
        if self.server.address == self.http.address && self.server.address.port() != 0 {
            let address = self.http.address;
            return Err(ConfigError::Value {
                key: "http.address",
                reason: format!("is {address}, and so is server.address; use two ports"),
            });
        }
        Ok(())
    }

    fn check_threads(&self) -> Result<(), ConfigError> {
        let threads = 0..=THREADS_MAX;
        within("server.worker_threads", self.server.worker_threads, &threads)?;
        within("search.threads", self.search.threads, &threads)?;
        within("search.max_waiting_us", self.search.max_waiting_us, &(1_000..=3_600_000_000))?;
        within("search.scratch_bytes", self.search.scratch_bytes, &(0..=1 << 30))?;
        within("search.scratch_buffers", self.search.scratch_buffers, &(0..=16))?;
        within("search.batch_queries", self.search.batch_queries, &(1..=1_024))?;
        within("raft.max_waiting", self.raft.max_waiting, &(1..=1_048_576))?;
        let one_command = limits::COMMAND_BYTES_MAX + 1;
        within("raft.max_waiting_bytes", self.raft.max_waiting_bytes, &(one_command..=64 << 30))?;
        within("flush.workers", self.flush.workers, &threads)?;
        within("flush.build_workers", self.flush.build_workers, &threads)?;
        within("flush.max_waiting", self.flush.max_waiting, &(1..=1_048_576))?;
        within("flush.build_threads", self.flush.build_threads, &threads)
    }

    fn check_sizes(&self) -> Result<(), ConfigError> {
        const MIB: usize = 1024 * 1024;
        let Self { http, storage, limits: caps, metrics, .. } = self;
        within("http.max_connections", http.max_connections, &(1..=65_536))?;
        // The maximum is the log's own limit. Below the minimum, every few writes would start a new
        // file.
        within("storage.log_file_bytes", storage.log_file_bytes, &(MIB as u64..=1 << 30))?;
        within("storage.log_max_bytes", storage.log_max_bytes, &(4 * MIB as u64..=1 << 40))?;
        within("storage.log_cache_bytes", storage.log_cache_bytes, &(0..=64 << 30))?;
        within("history.keep_s", self.history.keep_s, &(0..=3_650 * 86_400))?;
        if storage.directory.as_os_str().is_empty() {
            let reason = "is empty; name the directory for the data".to_owned();
            return Err(ConfigError::Value { key: "storage.directory", reason });
        }
        within("snapshots.every_s", self.snapshots.every_s, &(0..=366 * 86_400))?;
        // Every backup reads the manifests of all others.
        within("snapshots.keep.last", self.snapshots.keep.last, &(1..=10_000))?;
        let rate = self.snapshots.bytes_per_second;
        if rate > 0 {
            within("snapshots.bytes_per_second", rate, &(65_536..=u64::MAX))?;
        }
        within("limits.max_connections", caps.max_connections, &(1..=1_048_576))?;
        within(
            "limits.max_streams_per_connection",
            caps.max_streams_per_connection,
            &(1..=65_536),
        )?;
        within("limits.max_requests", caps.max_requests, &(1..=1_048_576))?;
        within("limits.message_bytes", caps.message_bytes, &(4_096..=limits::MESSAGE_BYTES_MAX))?;
        within("limits.request_bytes", caps.request_bytes, &(caps.message_bytes..=usize::MAX))?;
        within("limits.header_bytes", caps.header_bytes, &(1_024..=1_048_576))?;
        within("metrics.max_collections", metrics.max_collections, &(0..=limits::COLLECTIONS_MAX))
    }

    /// Checks that `storage.limit_bytes` leaves room for writes.
    fn check_disk_limit(&self) -> Result<(), ConfigError> {
        let Self { storage, tiering, .. } = self;
        let (limit, reserve) = (storage.limit_bytes, storage.disk_reserve_bytes);
        if limit == 0 {
            return Ok(());
        }
        within("storage.limit_bytes", limit, &(16 << 20..=u64::MAX))?;
        let l2_bytes = match self.l2_directory() {
            Some(folder) if folder.starts_with(&storage.directory) => tiering.l2_bytes_on(limit),
            Some(_) | None => 0,
        };
        if reserve.saturating_add(l2_bytes) < limit {
            return Ok(());
        }
        let reason = if reserve >= limit {
            format!(
                "is {limit}, and storage.disk_reserve_bytes keeps {reserve} free, so every write would be refused; lower the reserve, for example to a tenth of the limit"
            )
        } else {
            format!(
                "is {limit}, of which L2 takes {l2_bytes} and storage.disk_reserve_bytes keeps {reserve} free, so every write would be refused; lower the reserve or tiering.l2_bytes"
            )
        };
        Err(ConfigError::Value { key: "storage.limit_bytes", reason })
    }

    fn check_times(&self) -> Result<(), ConfigError> {
        let server = &self.server;
        within("server.handshake_timeout_ms", server.handshake_timeout_ms, &(1..=MS_MAX))?;
        within("server.keepalive_interval_ms", server.keepalive_interval_ms, &(0..=MS_MAX))?;
        within("server.keepalive_timeout_ms", server.keepalive_timeout_ms, &(1..=MS_MAX))?;
        within("server.shutdown_grace_ms", server.shutdown_grace_ms, &(0..=MS_MAX))?;
        within("limits.receive_timeout_ms", self.limits.receive_timeout_ms, &(1..=MS_MAX))?;
        within("limits.default_timeout_ms", self.limits.default_timeout_ms, &(0..=MS_MAX))
    }

    fn check_memory(&self) -> Result<(), ConfigError> {
        let memory = &self.memory;
        within("memory.refuse_percent", memory.refuse_percent, &(10..=100))?;
        within("memory.slow_percent", memory.slow_percent, &(5..=memory.refuse_percent))?;
        if memory.limit_bytes == 0 {
            return Ok(());
        }
        // The minimum is the memory an empty server needs for its log, caches and threads.
        within("memory.limit_bytes", memory.limit_bytes, &(64 << 20..=u64::MAX))
    }

    fn check_quotas(&self) -> Result<(), ConfigError> {
        let quotas = self.quotas.databases.iter().chain(&self.quotas.collections);
        for (name, quota) in quotas {
            for (rate, value) in quota.rates() {
                let max = if rate == "cpu_share" { 1.0 } else { f64::MAX };
                if value.is_some_and(|value| !(value > 0.0 && value <= max)) {
                    let value = value.unwrap_or_default();
                    return Err(ConfigError::Value {
                        key: "quotas",
                        reason: format!(
                            "gives `{name}` {rate} {value}, which must be above 0{}",
                            if rate == "cpu_share" { " and at most 1" } else { "" }
                        ),
                    });
                }
            }
        }
        Ok(())
    }

    /// Checks that a collection can be created with only the defaults.
    fn check_collection_defaults(&self) -> Result<(), ConfigError> {
        let wrong = |error: vicinal_types::Error| ConfigError::Value {
            key: "segments and index",
            reason: format!("cannot be defaults: {error}"),
        };
        if self.index.dimensions > 0 {
            let reason = "it depends on a column's model; declare it in the collection".to_owned();
            return Err(ConfigError::Value { key: "index.dimensions", reason });
        }
        let kind = VectorType::new(8, ElementType::F32, Metric::L2).map_err(wrong)?;
        let name = "default".to_owned();
        let column = Column::vector(ColumnId(1), name.clone(), kind);
        let spec = CollectionSpec {
            scaling: Default::default(),
            tiering: Default::default(),
            name: name.clone(),
            schema: Schema::new(IdType::Int64, vec![column]).map_err(wrong)?,
            segments: self.segments,
            indexes: BTreeMap::from([(name, self.index)]),
            ttl: None,
            shards: 1,
            replicas: None,
            readers: 0,
        };
        spec.check().map_err(wrong)
    }
}

pub(super) fn within<T: PartialOrd + Display>(
    key: &'static str,
    value: T,
    range: &RangeInclusive<T>,
) -> Result<(), ConfigError> {
    if range.contains(&value) {
        return Ok(());
    }
    let (low, high) = (range.start(), range.end());
    Err(ConfigError::Value { key, reason: format!("is {value}, not between {low} and {high}") })
}
