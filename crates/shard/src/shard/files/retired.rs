//! Files that a merge has replaced, and that searches may still read.

use super::Files;
use crate::shard::write::SealedState;
use std::sync::{Arc, Weak};
use vicinal_segment::{BuiltIndex, SegmentFile};

/// Files that were replaced by a merge.
#[derive(Debug)]
pub(super) struct Retired {
    segments: Vec<Weak<SegmentFile>>,
    indexes: Vec<Weak<BuiltIndex>>,
    bytes: u64,
}

impl Retired {
    fn new(replaced: &[SealedState], bytes: u64) -> Self {
        let indexes = replaced.iter().flat_map(|of| &of.view.indexes);
        Self {
            segments: replaced.iter().map(|of| Arc::downgrade(&of.view.file)).collect(),
            indexes: indexes.map(Arc::downgrade).collect(),
            bytes,
        }
    }

    fn is_held(&self) -> bool {
        self.segments.iter().any(|of| of.strong_count() > 0)
            || self.indexes.iter().any(|of| of.strong_count() > 0)
    }
}

impl Files {
    /// Counts the files of replaced segments until the last search has let go of them.
    pub(crate) fn retire(&self, replaced: &[SealedState]) {
        let bytes = replaced.iter().map(|of| of.view.file_bytes()).sum();
        self.retired.lock().push(Retired::new(replaced, bytes));
    }

    /// Bytes of removed files that searches still read.
    pub(crate) fn removal_bytes(&self) -> u64 {
        let mut retired = self.retired.lock();
        retired.retain(Retired::is_held);
        retired.iter().map(|of| of.bytes).sum()
    }
}
