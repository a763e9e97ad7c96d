//! The settings of the tiers.

use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::{Objects, PieceCache};
use vicinal_types::{Compression, Eviction, WarmUp};

/// How a node uses its store.
#[derive(Clone, Debug)]
pub struct TierOptions {
    /// The store. Without one nothing can be far.
    pub objects: Option<Arc<dyn Objects>>,
    /// L2.
    pub cache: Option<Arc<dyn PieceCache>>,
    /// The size of L1; 0: an eighth of the memory limit.
    pub l1_bytes: u64,
    /// Which pieces leave a full L1.
    pub eviction: Eviction,
    /// L1 forgets pieces that were not read for so long.
    pub idle: Duration,
    /// The strategies that load pieces before they are asked for.
    pub warm_up: Vec<WarmUp>,
    /// How far columns and heads are packed.
    pub compression: Compression,
    /// The age at which a near segment of a far collection goes to the store.
    pub pack_after: Duration,
    /// The time between two sweeps.
    pub sweep: Duration,
    /// How long an object stays after it has lost its name.
    pub keep: Duration,
}

impl Default for TierOptions {
    fn default() -> Self {
        Self {
            objects: None,
            cache: None,
            l1_bytes: 0,
            eviction: Eviction::Frequency,
            idle: Duration::from_secs(3_600),
            warm_up: vec![WarmUp::Frequency],
            compression: Compression::Auto,
            pack_after: Duration::from_secs(60),
            sweep: Duration::from_secs(3_600),
            keep: Duration::from_secs(86_400),
        }
    }
}
