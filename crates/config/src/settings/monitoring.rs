//! The settings of the slow log, traces, profiles and the doctor.

use super::check::within;
use super::error::ConfigError;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The log of slow requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SlowConfig {
    /// A request that takes longer is slow; 0: none is.
    pub threshold_ms: u64,
}

/// Traces over OTLP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TracesConfig {
    /// The collector's gRPC port, as a URL; empty: no traces.
    pub endpoint: String,
    /// The share of ordinary requests that get a trace.
    pub share: f64,
    /// The most traces in a second. Twice as many may come at once.
    pub per_second: u64,
    /// How batches are packed.
    pub compression: TraceCompression,
    /// The attribute `service.name`.
    pub service_name: String,
    /// A file with lines of `name: value`, sent as headers; empty: none.
    pub headers_file: PathBuf,
    /// The authority of the collector's certificate; empty: those of the system.
    pub ca_file: PathBuf,
}

/// How batches of traces are packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TraceCompression {
    /// With gzip, which every collector takes.
    Gzip,
    /// With zstd.
    Zstd,
    /// Not at all.
    None,
}

/// Profiles of CPU, heap and tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ProfilesConfig {
    /// Whether ten seconds of every ten minutes are profiled, and kept for a day.
    pub continuous: bool,
}

/// The doctor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DoctorConfig {
    /// The time between its own looks, which log new findings; 0: it looks only when asked.
    pub interval_s: u64,
}

impl Default for SlowConfig {
    fn default() -> Self {
        Self { threshold_ms: 100 }
    }
}

impl Default for TracesConfig {
    fn default() -> Self {
        Self {
            endpoint: String::new(),
            share: 0.01,
            per_second: 10,
            compression: TraceCompression::Gzip,
            service_name: "vicinal".to_owned(),
            headers_file: PathBuf::new(),
            ca_file: PathBuf::new(),
        }
    }
}

impl Default for DoctorConfig {
    fn default() -> Self {
        Self { interval_s: 60 }
    }
}

impl TracesConfig {
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        within("traces.share", self.share, &(0.0..=1.0))?;
        within("traces.per_second", self.per_second, &(1..=1_000_000))
    }
}
