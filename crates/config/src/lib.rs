//! The settings of a server: a YAML file, then environment variables, checked.
//!
//! It also reads the other YAML that people write. It starts nothing and knows no engine.
//!
//! # Invariants
//! * `configs/vicinal.yaml` documents every setting. A test asserts that its values equal
//!   [`Config::default`].
//! * An error names the setting, and the file's line or the variable that it came from.
//!
//! # Example
//! ```
//! use vicinal_config::Config;
//!
//! let variables = [("VICINAL_SEARCH__THREADS".to_owned(), "4".to_owned())];
//! assert_eq!(Config::load(None, variables)?.search.threads, 4);
//! # Ok::<(), vicinal_config::ConfigError>(())
//! ```

mod settings;
mod yaml;

pub use settings::{
    AuditConfig, AuditUse, AuthConfig, AuthRequired, Balance, CacheConfig, ClientCertificates,
    ClusterConfig, Config, ConfigError, DoctorConfig, Flag, FlushConfig, GRPC_PORT, GpuConfig,
    GpuUse, HistoryConfig, HttpConfig, JwtConfig, KeepConfig, LimitsConfig, Loaded, LogConfig,
    LogFormat, McpConfig, MemoryConfig, MetricsConfig, MilvusConfig, ModelConfig, ProfilesConfig,
    RaftConfig, SearchConfig, ServerConfig, SlowConfig, SnapshotsConfig, StorageConfig,
    TieringConfig, TlsConfig, TraceCompression, TraceHeaders, TracesConfig, duration_ms, shown_url,
    with_port,
};
pub use yaml::{parse_yaml, yaml_text};
