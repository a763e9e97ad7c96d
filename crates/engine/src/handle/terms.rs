//! The terms on which one caller uses a collection.

use super::CollectionHandle;
use crate::journal::Journal;
use crate::resources::Resources;
use std::sync::Arc;
use vicinal_filter::RowFilter;
use vicinal_segment::Cohort;
use vicinal_types::{Cancel, Quota, Result, Version};

/// Applies to all reads and writes of rows through one [handle](crate::CollectionHandle).
#[derive(Clone, Default)]
pub struct Terms {
    /// Rows that do not pass count as not there, and new rows must pass.
    pub rule: Option<Arc<RowFilter>>,
    /// Is charged beside the quotas of the collection and its database.
    pub key: Option<KeyQuota>,
    /// The caller's searches are audited in it.
    pub cohort: Cohort,
    /// Gets the times of the phases, the plan and the commands.
    pub journal: Option<Arc<Journal>>,
    /// Ends the trial of a write's filter. The log takes no deadline.
    pub write_cancel: Option<Cancel>,
    /// The version that a write expects of each of its rows.
    pub versions: Option<Arc<[Version]>>,
    /// The other rows that an upsert deletes.
    pub replaced: Option<Arc<RowFilter>>,
    /// A hash of a write's request, which tells a retry from another write with its id.
    pub digest: Option<std::num::NonZeroU32>,
    /// Of a write of an undo: the first log index that it takes back.
    pub undone: Option<std::num::NonZeroU64>,
    /// Gets the outcome of the shards that have applied a write, if others fail.
    pub partial: Option<Arc<std::sync::OnceLock<vicinal_shard::WriteOutcome>>>,
}

/// The rates of one key and their use so far. Clones share them.
#[derive(Clone)]
pub struct KeyQuota {
    limits: Quota,
    /// Those of the node, with the key's meter among the quotas.
    pub(crate) resources: Arc<Resources>,
}

impl CollectionHandle {
    /// Counts a request as [`admit`](Self::admit) does, but never refuses it. Later ones wait for the debt.
    pub fn charge_request(&self, bytes: u64) {
        self.engine.quotas().charge_request(&self.info, bytes);
    }
}

impl KeyQuota {
    pub(crate) fn new(of_node: &Resources, name: &str, limits: Quota) -> Self {
        let mut resources = of_node.clone();
        resources.quotas =
            Arc::new(of_node.quotas.with_key(name, limits, of_node.pools.search_threads()));
        Self { limits, resources: Arc::new(resources) }
    }

    /// Returns the limits that it was made with.
    pub fn limits(&self) -> Quota {
        self.limits
    }

    /// Lets a request in whose size is not known yet.
    ///
    /// # Errors
    /// `Exhausted` naming the key and the limit, with the time to wait.
    pub fn admit(&self) -> Result<()> {
        self.resources.quotas.admit_key()
    }

    /// Charges the bytes of a request once they have arrived.
    pub fn charge_bytes(&self, bytes: u64) {
        self.resources.quotas.charge_key_bytes(bytes);
    }
}
