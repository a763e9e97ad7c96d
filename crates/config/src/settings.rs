//! The sections of the settings, and their defaults.

mod access;
mod check;
mod cluster;
mod error;
mod gpu;
mod http;
mod load;
mod milvus;
mod models;
mod monitoring;
mod origins;
mod tiering;

#[cfg(test)]
mod tests;

pub use access::shown_url;
pub use access::{
    AuditConfig, AuditUse, AuthConfig, AuthRequired, ClientCertificates, JwtConfig, TlsConfig,
};
pub use cluster::{Balance, ClusterConfig};
pub use cluster::{GRPC_PORT, with_port};
pub use error::ConfigError;
pub use gpu::{GpuConfig, GpuUse};
pub use http::{HttpConfig, McpConfig};
pub use load::Flag;
pub use milvus::MilvusConfig;
pub use models::ModelConfig;
pub use monitoring::{
    DoctorConfig, ProfilesConfig, SlowConfig, TraceCompression, TraceHeaders, TracesConfig,
};
pub use origins::Loaded;
pub use tiering::TieringConfig;

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;
use vicinal_types::{IndexSpec, Quotas, SegmentLimits, limits};

/// Every setting of a server; a section that is left out has its defaults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Where gRPC is served, and by how many threads.
    pub server: ServerConfig,
    /// Where JSON, the console, metrics and health are served.
    pub http: HttpConfig,
    /// The endpoint for agents.
    pub mcp: McpConfig,
    /// The door for clients of Milvus.
    pub milvus: MilvusConfig,
    /// Credentials.
    pub auth: AuthConfig,
    /// The audit log.
    pub audit: AuditConfig,
    /// Where data is kept, and the log.
    pub storage: StorageConfig,
    /// How long deleted rows and drops can be taken back.
    pub history: HistoryConfig,
    /// The store of far collections, and its caches.
    pub tiering: TieringConfig,
    /// The search pool.
    pub search: SearchConfig,
    /// GPUs used for searches.
    pub gpu: GpuConfig,
    /// Default segment limits for collections.
    pub segments: SegmentLimits,
    /// Default index parameters for vector columns.
    pub index: IndexSpec,
    /// Other nodes.
    pub cluster: ClusterConfig,
    /// Limits on writes that wait for the Raft log.
    pub raft: RaftConfig,
    /// Sealing segments and building indexes.
    pub flush: FlushConfig,
    /// How much memory may be used.
    pub memory: MemoryConfig,
    /// Resource limits for databases and collections.
    pub quotas: Quotas,
    /// Request limits, per client and in total.
    pub limits: LimitsConfig,
    /// Snapshot stores and transfer rates.
    pub snapshots: SnapshotsConfig,
    /// The models that columns may name.
    pub models: BTreeMap<String, ModelConfig>,
    /// The result cache.
    pub cache: CacheConfig,
    /// Metrics.
    pub metrics: MetricsConfig,
    /// The log of slow requests.
    pub slow: SlowConfig,
    /// Traces over OTLP.
    pub traces: TracesConfig,
    /// Profiles of CPU, heap and tasks.
    pub profiles: ProfilesConfig,
    /// The doctor.
    pub doctor: DoctorConfig,
    /// Logs.
    pub log: LogConfig,
}

/// Where gRPC is served, and by how many threads.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ServerConfig {
    /// Address and port of gRPC; port 0 takes a free one.
    pub address: SocketAddr,
    /// Whether addresses other than loopback are allowed although there is no user or key.
    pub insecure: bool,
    /// Threads that serve requests; 0: one per core.
    pub worker_threads: usize,
    /// How long a new connection may take to send the first bytes of HTTP/2.
    pub handshake_timeout_ms: u64,
    /// How often an idle connection is pinged; 0 for never.
    pub keepalive_interval_ms: u64,
    /// How long to wait for the reply to a ping before closing the connection.
    pub keepalive_timeout_ms: u64,
    /// How long a shutdown waits for requests in flight.
    pub shutdown_grace_ms: u64,
    /// The age at which a connection is asked to leave; 0: never.
    pub connection_age_ms: u64,
    /// Whether clients and other nodes may send many calls on one stream.
    pub multiplex: bool,
    /// The TLS of the gRPC port.
    pub tls: TlsConfig,
}

/// Snapshot stores, transfer rates and the schedule of backups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SnapshotsConfig {
    /// The default store. Empty means `snapshots` in the data directory.
    pub store: String,
    /// Whether requests may name other stores.
    pub other_stores: bool,
    /// Maximum bytes per second for each snapshot, restore or verification; 0 for no limit.
    pub bytes_per_second: u64,
    /// Seconds between the backups of this node; 0 for none.
    pub every_s: u64,
    /// The backups that stay.
    pub keep: KeepConfig,
    /// Seconds between the backups that are read whole; 0 for only the first.
    pub verify_s: u64,
    /// Whether backups hold users, keys and roles.
    pub access: bool,
}

/// The backups that stay. One rule is enough to keep a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct KeepConfig {
    /// The newest so many.
    pub last: usize,
    /// The newest of each of the last so many days that have one.
    pub days: usize,
    /// The same for weeks.
    pub weeks: usize,
}

impl Default for SnapshotsConfig {
    fn default() -> Self {
        Self {
            store: String::new(),
            other_stores: false,
            bytes_per_second: 0,
            every_s: 0,
            keep: KeepConfig::default(),
            verify_s: 7 * 86_400,
            access: false,
        }
    }
}

impl Default for KeepConfig {
    fn default() -> Self {
        Self { last: 24, days: 7, weeks: 4 }
    }
}

/// Where data is kept, and the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct StorageConfig {
    /// The data directory; one server at a time.
    pub directory: PathBuf,
    /// The size at which the log starts a new file.
    pub log_file_bytes: u64,
    /// The total log size above which segments are sealed early.
    pub log_max_bytes: u64,
    /// Recent log entries kept in memory.
    pub log_cache_bytes: usize,
    /// Free disk space below which writes are refused.
    pub disk_reserve_bytes: u64,
    /// The most that the data directory may take; 0: what its disk has.
    pub limit_bytes: u64,
    /// Whether segment and index files are mapped. Otherwise they are read in full.
    pub mmap: bool,
    /// How often the node checks all files of its shards; 0: never.
    pub verify_s: u64,
}

/// How long deleted rows and drops can be taken back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct HistoryConfig {
    /// How long deleted rows and drops stay; 0: not at all.
    pub keep_s: u64,
    /// The most that they take on this node; 0: until the disk runs short.
    pub bytes: u64,
    /// Whether the feed keeps the ids and shard keys of erased rows on the disk, and not in memory.
    pub store_erased_ids: bool,
}

/// The search pool.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SearchConfig {
    /// Threads that search; 0: one per core.
    pub threads: usize,
    /// Whether each search thread is pinned to a core.
    pub pin_threads: bool,
    /// The cores that search threads may use, as `0-3,8`; empty: all.
    pub cores: String,
    /// Whether segments are placed on NUMA nodes and searched there.
    pub numa: bool,
    /// Limit on the predicted work of running and waiting searches, in microseconds per thread.
    /// Further searches get RESOURCE_EXHAUSTED.
    pub max_waiting_us: u64,
    /// Maximum queries that share one scan, from one request or from waiting searches.
    pub batch_queries: usize,
    /// Bytes for copies of indexes in memory with large pages; 0: none are made.
    pub hot_index_bytes: u64,
    /// Bytes for partial indexes of frequent filters; 0: none are made.
    pub partial_index_bytes: u64,
    /// Bytes of free buffers that each thread keeps for its searches.
    pub scratch_bytes: usize,
    /// Buffers of each size that a search thread starts with.
    pub scratch_buffers: usize,
    /// Whether the planner uses this machine's measured speed.
    pub profile_machine: bool,
}

/// Limits on writes that wait for the Raft log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftConfig {
    /// Writes of a collection that wait for the log; more get RESOURCE_EXHAUSTED.
    pub max_waiting: usize,
    /// Maximum bytes of waiting writes, over all collections.
    pub max_waiting_bytes: usize,
}

/// Sealing segments and building indexes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct FlushConfig {
    /// Threads that write sealed segments; 0: by the number of cores.
    pub workers: usize,
    /// Index builds at once; 0: half as many as `workers`.
    pub build_workers: usize,
    /// Threads that build indexes; 0: one per core.
    pub build_threads: usize,
    /// Maximum waiting jobs of each kind: flushes, builds and merges.
    pub max_waiting: usize,
    /// Whether sealed segments are merged when it is worth it.
    pub compaction: bool,
}

/// How much memory may be used.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MemoryConfig {
    /// Bytes; 0: the machine's memory or its control group's limit.
    pub limit_bytes: u64,
    /// Percent of the limit at which caches and builds give up memory and writes slow down.
    pub slow_percent: u64,
    /// Percent of the limit at which writes are refused.
    pub refuse_percent: u64,
}

/// Request limits, per client and in total.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LimitsConfig {
    /// Maximum open connections for gRPC and JSON. Further ones are closed immediately.
    pub max_connections: usize,
    /// Requests in flight on one connection.
    pub max_streams_per_connection: u32,
    /// Requests in flight over all connections; more get RESOURCE_EXHAUSTED.
    pub max_requests: usize,
    /// Bytes of request messages being received or served at once, over all
    /// connections; more get RESOURCE_EXHAUSTED.
    pub request_bytes: usize,
    /// Bytes of one message, in either direction.
    pub message_bytes: usize,
    /// How long one request message may take to arrive.
    pub receive_timeout_ms: u64,
    /// Bytes of the headers of one request.
    pub header_bytes: u32,
    /// The timeout of requests that set none; 0 for no timeout.
    pub default_timeout_ms: u64,
}

/// The result cache.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CacheConfig {
    /// Memory for answers of searches that allow it; 0: no cache.
    pub result_bytes: u64,
}

/// Metrics.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MetricsConfig {
    /// Collections that get request metrics of their own; further ones share
    /// the label `other`.
    pub max_collections: usize,
    /// Whether a direct scrape on loopback needs no credentials.
    pub open_on_loopback: bool,
}

/// Logs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogConfig {
    /// The lowest level logged, by target: `info`, `info,vicinal_server=debug`.
    pub level: String,
    /// How lines look.
    pub format: LogFormat,
}

/// How log lines look.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogFormat {
    /// For people.
    Text,
    /// One JSON object a line.
    Json,
}

impl Default for ServerConfig {
    fn default() -> Self {
        Self {
            address: SocketAddr::from((Ipv4Addr::LOCALHOST, 7878)),
            insecure: false,
            worker_threads: 0,
            handshake_timeout_ms: 10_000,
            keepalive_interval_ms: 60_000,
            keepalive_timeout_ms: 20_000,
            shutdown_grace_ms: 30_000,
            connection_age_ms: 0,
            multiplex: true,
            tls: TlsConfig::default(),
        }
    }
}

impl Default for StorageConfig {
    fn default() -> Self {
        Self {
            directory: PathBuf::from("data"),
            log_file_bytes: 64 * 1024 * 1024,
            log_max_bytes: 1024 * 1024 * 1024,
            log_cache_bytes: 32 * 1024 * 1024,
            disk_reserve_bytes: 512 * 1024 * 1024,
            limit_bytes: 0,
            mmap: true,
            verify_s: 7 * 24 * 60 * 60,
        }
    }
}

impl Default for HistoryConfig {
    fn default() -> Self {
        Self { keep_s: 24 * 60 * 60, bytes: 0, store_erased_ids: false }
    }
}

impl Default for SearchConfig {
    fn default() -> Self {
        Self {
            threads: 0,
            pin_threads: true,
            cores: String::new(),
            numa: true,
            max_waiting_us: 2_000_000,
            batch_queries: 64,
            hot_index_bytes: 4 * 1024 * 1024 * 1024,
            partial_index_bytes: 1024 * 1024 * 1024,
            scratch_bytes: 4 * 1024 * 1024,
            scratch_buffers: 2,
            profile_machine: true,
        }
    }
}

impl Default for RaftConfig {
    fn default() -> Self {
        Self {
            max_waiting: limits::PROPOSALS_WAITING_MAX,
            max_waiting_bytes: limits::PROPOSAL_BYTES_WAITING_MAX,
        }
    }
}

impl Default for FlushConfig {
    fn default() -> Self {
        Self {
            workers: 0,
            build_workers: 0,
            build_threads: 0,
            max_waiting: 1_024,
            compaction: true,
        }
    }
}

impl Default for MemoryConfig {
    fn default() -> Self {
        Self {
            limit_bytes: 0,
            slow_percent: limits::MEMORY_SLOW_PERCENT,
            refuse_percent: limits::MEMORY_REFUSE_PERCENT,
        }
    }
}

impl Default for LimitsConfig {
    fn default() -> Self {
        Self {
            max_connections: 16_384,
            max_streams_per_connection: 1_024,
            max_requests: 8_192,
            request_bytes: 1024 * 1024 * 1024,
            message_bytes: limits::MESSAGE_BYTES_MAX,
            receive_timeout_ms: 60_000,
            header_bytes: 16 * 1024,
            default_timeout_ms: 0,
        }
    }
}

impl Default for MetricsConfig {
    fn default() -> Self {
        Self { max_collections: 256, open_on_loopback: true }
    }
}

impl Default for LogConfig {
    fn default() -> Self {
        Self { level: "info".to_owned(), format: LogFormat::Text }
    }
}

/// The duration of a `…_ms` setting, or none if it is 0.
pub fn duration_ms(ms: u64) -> Option<Duration> {
    (ms > 0).then(|| Duration::from_millis(ms))
}
