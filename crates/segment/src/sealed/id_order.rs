//! The rows of a file in the order of their ids. A file stores only the order of their hashes, so reads that
//! go by ids build this one in memory.

use super::SegmentFile;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use vicinal_scalar::{Kind, ScalarIndex};

/// Building it takes about as long as so many looks at all ids.
const BUILD_SCANS: usize = 4;

/// The order, once reads without it have cost as much as building it does.
#[derive(Debug, Default)]
pub(super) struct IdOrder {
    built: OnceLock<ScalarIndex>,
    /// The ids that those reads have looked at.
    spent: AtomicUsize,
}

impl SegmentFile {
    /// The order of its ids, if that was built.
    pub(crate) fn id_order(&self) -> Option<&ScalarIndex> {
        self.id_order.built.get()
    }

    /// The same for a read that would otherwise look at so many ids. One such read builds the order, and
    /// others go on without it meanwhile. A window lives too short for that.
    pub(crate) fn id_order_for(&self, count: usize) -> Option<&ScalarIndex> {
        if self.id_order().is_none() && !self.is_window() {
            let before = self.id_order.spent.fetch_add(count, Ordering::Relaxed);
            if (before + 1..=before + count).contains(&(BUILD_SCANS * self.rows.len() as usize)) {
                let built = ScalarIndex::build(Kind::Sorted, self.rows.id_type(), &self.rows.ids);
                self.id_order.built.get_or_init(|| built.expect("ids are numbers or texts"));
            }
        }
        self.id_order()
    }
}
