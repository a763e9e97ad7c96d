//! The settings of the store and of the caches in front of it.

use super::Config;
use super::check::within;
use super::error::ConfigError;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use vicinal_types::{Compression, Eviction, Tier, Tiering, WarmUp};

const MIB: u64 = 1 << 20;

/// The smallest L2: 32 blocks that each hold several pieces.
const L2_BYTES_MIN: u64 = 32 * MIB;

/// The largest L2 that a node takes unasked.
const L2_DEFAULT_BYTES_MAX: u64 = 16 << 30;

/// One year. A longer time suggests a wrong unit.
const SECONDS_MAX: u64 = 365 * 24 * 60 * 60;

/// The store of far collections, and the caches in front of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TieringConfig {
    /// A directory or `s3://bucket/prefix`. Empty: nothing can be far.
    pub store: String,
    /// The size of the cache in memory; 0: an eighth of the memory limit.
    pub l1_bytes: u64,
    /// The folder of the cache on SSD; empty: `cache` in the data directory.
    pub l2_directory: PathBuf,
    /// The size of that cache; 0: by the size of its disk.
    pub l2_bytes: u64,
    /// Which pieces leave a full L1.
    pub eviction: Eviction,
    /// L1 forgets pieces that were not read for so long.
    pub idle_s: u64,
    /// The strategies that load pieces before they are asked for.
    pub warm_up: Vec<WarmUp>,
    /// How far columns and heads are packed.
    pub compression: Compression,
    /// Requests to the store at once; 0: 128 for a bucket, 8 for a directory.
    pub requests: usize,
    /// The age at which a near segment of a far collection goes to the store.
    pub pack_after_s: u64,
    /// The time between two sweeps.
    pub sweep_s: u64,
    /// How long an object stays after it has lost its name.
    pub keep_s: u64,
    /// The tier of new collections that name none.
    pub tier: Tier,
    /// The size up to which their shards stay near, if they name none.
    pub far_above_bytes: u64,
}

impl Default for TieringConfig {
    fn default() -> Self {
        Self {
            store: String::new(),
            l1_bytes: 0,
            l2_directory: PathBuf::new(),
            l2_bytes: 0,
            eviction: Eviction::Frequency,
            idle_s: 3_600,
            warm_up: vec![WarmUp::Frequency],
            compression: Compression::Auto,
            requests: 0,
            pack_after_s: 60,
            sweep_s: 3_600,
            keep_s: 86_400,
            tier: Tier::Near,
            far_above_bytes: 0,
        }
    }
}

impl Config {
    /// The folder of L2. None without a store.
    pub fn l2_directory(&self) -> Option<PathBuf> {
        let TieringConfig { store, l2_directory, .. } = &self.tiering;
        let is_default = l2_directory.as_os_str().is_empty();
        let folder =
            if is_default { self.storage.directory.join("cache") } else { l2_directory.clone() };
        (!store.is_empty()).then_some(folder)
    }
}

impl TieringConfig {
    /// The size of L2 on a disk of `disk_bytes`.
    pub fn l2_bytes_on(&self, disk_bytes: u64) -> u64 {
        match self.l2_bytes {
            0 => (disk_bytes / 4).clamp(L2_BYTES_MIN, L2_DEFAULT_BYTES_MAX),
            bytes => bytes,
        }
    }

    /// The tiering of a new collection that declares none.
    pub fn of_new_collections(&self) -> Tiering {
        Tiering { tier: self.tier, far_above_bytes: self.far_above_bytes }
    }

    pub(super) fn check(&self) -> Result<(), ConfigError> {
        if self.of_new_collections().is_far() && self.store.is_empty() {
            let reason = "is far, and tiering.store is empty; name a directory or s3://bucket/prefix there, or use near";
            return Err(ConfigError::Value { key: "tiering.tier", reason: reason.to_owned() });
        }
        if self.l1_bytes > 0 {
            within("tiering.l1_bytes", self.l1_bytes, &(MIB..=1 << 44))?;
        }
        if self.l2_bytes > 0 {
            within("tiering.l2_bytes", self.l2_bytes, &(L2_BYTES_MIN..=1 << 40))?;
        }
        within("tiering.idle_s", self.idle_s, &(1..=SECONDS_MAX))?;
        within("tiering.requests", self.requests, &(0..=4_096))?;
        within("tiering.pack_after_s", self.pack_after_s, &(0..=SECONDS_MAX))?;
        within("tiering.sweep_s", self.sweep_s, &(1..=SECONDS_MAX))?;
        within("tiering.keep_s", self.keep_s, &(0..=SECONDS_MAX))
    }
}
