//! The settings of GPUs.

use super::check::within;
use super::error::ConfigError;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use vicinal_types::limits;

/// GPUs used for searches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct GpuConfig {
    /// Whether GPUs are used.
    pub enabled: GpuUse,
    /// The GPUs to use, by their places in CUDA's order. Empty means all.
    pub devices: Vec<usize>,
    /// Percent of each GPU's free memory at the start that rows may use.
    pub memory_percent: u64,
    /// Bytes of each GPU's memory that rows may use. 0 uses `memory_percent`.
    pub memory_bytes: u64,
    /// Microseconds that the first query of a batch waits for others.
    pub gather_us: u64,
    /// Queries of a batch, unless a single request has more.
    pub batch_queries: usize,
    /// Maximum queries waiting for one GPU. Further queries run on the CPU.
    pub max_waiting_queries: usize,
    /// Where compiled kernels are kept; empty: `kernels` in the data directory.
    pub kernel_directory: PathBuf,
}

/// Whether GPUs are used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GpuUse {
    /// Use GPUs if there are any.
    Auto,
    /// Use no GPUs.
    Off,
    /// Refuse to start without a GPU.
    Required,
}

impl Default for GpuConfig {
    fn default() -> Self {
        Self {
            enabled: GpuUse::Auto,
            devices: Vec::new(),
            memory_percent: 80,
            memory_bytes: 0,
            gather_us: limits::DEVICE_GATHER_US,
            batch_queries: limits::DEVICE_BATCH_QUERIES,
            max_waiting_queries: limits::QUERIES_MAX,
            kernel_directory: PathBuf::new(),
        }
    }
}

impl GpuConfig {
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        within("gpu.memory_percent", self.memory_percent, &(1..=95))?;
        within("gpu.gather_us", self.gather_us, &(0..=100_000))?;
        within("gpu.batch_queries", self.batch_queries, &(1..=limits::QUERIES_MAX))?;
        within("gpu.max_waiting_queries", self.max_waiting_queries, &(1..=1_048_576))
    }
}
