//! A count of deleted rows, which quotas read.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Counts the rows of a shard that were deleted and not replaced. A deletion is counted
/// before the row is missing in a view.
#[derive(Clone, Debug, Default)]
pub struct Deletions(Arc<AtomicU64>);

impl Deletions {
    /// Counts a deletion.
    pub fn count_one(&self) {
        self.0.fetch_add(1, Ordering::Release);
    }

    /// The deletions so far.
    pub fn count(&self) -> u64 {
        self.0.load(Ordering::Acquire)
    }
}
