//! Statistics of searches among the rows of a segment that pass a filter.
//!
//! Many collections are searched with the same few filters again and again. The data that an index
//! derives from the passing rows is then computed only once. It is dropped with the cached rows.

use super::BuiltIndex;
use crate::attachments::Attachments;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use vicinal_index::KnownRows;
use vicinal_types::{Bitmap, Density};

/// Searches with a filter before its queries are worth remembering. Most filters are used once.
const SEARCHES_MIN: u32 = 64;

/// For this many searches after `SEARCHES_MIN`, all queries are remembered so that a trial of
/// an index soon has enough. After that, only a sample is.
const SEARCHES_NEW: u32 = 512;

/// Which queries by a filter are worth remembering.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Worth {
    /// No queries: the filter may never be used again.
    Nothing,
    /// An occasional query: the filter is well known.
    Sample,
    /// Every query: the filter has just become frequent.
    Everything,
}

/// A partial index is considered again when the total search time has grown by one part in this
/// many.
const WEIGHED_ONE_IN: u64 = 4;

/// The exclusive right to build a partial index of the rows that pass.
pub struct Claim(Arc<FilterHistory>);

impl Drop for Claim {
    fn drop(&mut self) {
        self.0.is_building.store(false, Ordering::Release);
    }
}

/// The state learned for one filter and segment.
#[derive(Debug)]
pub struct FilterHistory {
    /// Those that pass, deleted or not.
    rows: Arc<Bitmap>,
    /// How they stand.
    density: Density,
    searches: AtomicU32,
    /// The data that each index derived from the passing rows.
    known: Attachments<BuiltIndex, KnownRows>,
    is_making: AtomicBool,
    /// The total predicted time of searches among these rows, in nanoseconds, and the total at
    /// which a partial index is next considered.
    spent: AtomicU64,
    weighed_at: AtomicU64,
    is_building: AtomicBool,
}

impl FilterHistory {
    pub(crate) fn new(rows: Arc<Bitmap>) -> Self {
        Self {
            density: rows.density(),
            rows,
            searches: AtomicU32::new(0),
            known: Attachments::default(),
            is_making: AtomicBool::new(false),
            spent: AtomicU64::new(0),
            weighed_at: AtomicU64::new(0),
            is_building: AtomicBool::new(false),
        }
    }

    /// The density of `rows`, which are the passing rows or a subset of them.
    pub(crate) fn density_of(&self, rows: &Arc<Bitmap>) -> Density {
        if Arc::ptr_eq(rows, &self.rows) { self.density } else { rows.density() }
    }

    /// The data that an index derives from the passing rows. Computed only after many searches.
    pub fn known(&self, built: &Arc<BuiltIndex>) -> Option<Arc<KnownRows>> {
        if let Some(known) = self.known.get(built) {
            return Some(known);
        }
        // Searches that arrive meanwhile run without this data.
        if !self.is_often() || self.is_making.swap(true, Ordering::AcqRel) {
            return None;
        }
        if let Some(known) = built.index().know(&self.rows) {
            self.known.put(built, known);
        }
        self.is_making.store(false, Ordering::Release);
        self.known.get(built)
    }

    /// Those that pass, deleted or not.
    pub fn rows(&self) -> &Bitmap {
        &self.rows
    }

    /// Adds a search's predicted time. Returns the total if it is time to consider a partial index.
    pub fn spend(&self, nanos: u64) -> Option<u64> {
        let spent = self.spent.fetch_add(nanos, Ordering::Relaxed).saturating_add(nanos);
        let weighed_at = self.weighed_at.load(Ordering::Relaxed);
        let next = spent.saturating_add(spent / WEIGHED_ONE_IN);
        let is_due = spent >= weighed_at
            && self
                .weighed_at
                .compare_exchange(weighed_at, next, Ordering::Relaxed, Ordering::Relaxed)
                .is_ok();
        is_due.then_some(spent)
    }

    /// Resets the time spent, once it has paid for an index.
    pub fn begin_spending(&self) {
        self.spent.store(0, Ordering::Relaxed);
        self.weighed_at.store(0, Ordering::Relaxed);
    }

    /// Claims the right to build a partial index, unless it is already claimed.
    pub fn claim(self: &Arc<Self>) -> Option<Claim> {
        let is_free = !self.is_building.swap(true, Ordering::AcqRel);
        is_free.then(|| Claim(Arc::clone(self)))
    }

    /// Counts a search and returns which of its queries are worth remembering.
    pub fn count(&self) -> Worth {
        let known = SEARCHES_MIN + SEARCHES_NEW;
        // Stop counting at the threshold, so that threads do not contend for the counter.
        let is_known = self.searches.load(Ordering::Relaxed) >= known;
        if is_known || self.searches.fetch_add(1, Ordering::Relaxed) >= known {
            Worth::Sample
        } else if self.is_often() {
            Worth::Everything
        } else {
            Worth::Nothing
        }
    }

    fn is_often(&self) -> bool {
        self.searches.load(Ordering::Relaxed) > SEARCHES_MIN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_weighed_when_more_was_spent_and_built_by_one() {
        let found = Arc::new(FilterHistory::new(Arc::new(Bitmap::full(1))));
        let weighed: Vec<_> = (0..20).filter_map(|_| found.spend(1_000)).collect();
        assert_eq!(weighed, [1, 2, 3, 4, 5, 7, 9, 12, 15, 19].map(|spent| spent * 1_000));
        let claim = found.claim().expect("nobody has it");
        assert!(found.claim().is_none());
        drop(claim);
        assert!(found.claim().is_some());
    }

    #[test]
    fn what_is_asked_now_and_then_is_not_remembered() {
        let found = FilterHistory::new(Arc::new(Bitmap::full(1)));
        let worth: Vec<_> = (0..1_000).map(|_| found.count()).collect();
        let count = |of| worth.iter().filter(|worth| **worth == of).count();
        assert_eq!([Worth::Nothing, Worth::Everything, Worth::Sample].map(count), [64, 512, 424]);
        assert!(worth[..64].iter().all(|worth| *worth == Worth::Nothing));
    }
}
