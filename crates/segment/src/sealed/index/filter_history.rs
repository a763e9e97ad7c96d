//! What searches among the rows of a segment that pass a filter find.
//!
//! Many collections are searched by a few filters over and over. How hard the rows that pass
//! are to find differs from one to the other by more than a sample of made-up filters can
//! tell, so what users' queries find is learned of each by itself, and what an index can make of
//! the rows that pass is made once. It is forgotten together with these rows.

use super::BuiltIndex;
use crate::attachments::Attachments;
use crate::recalls::{AskedCurve, Recalls};
use arc_swap::{ArcSwap, Guard};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use vicinal_index::KnownRows;
use vicinal_types::{Bitmap, ColumnId, Density, IndexParams};

/// Searches by a filter from which its queries are worth remembering: most are asked once.
const SEARCHES_MIN: u32 = 64;

/// So many searches after these all of its queries are, then some: it is learned soon.
const SEARCHES_NEW: u32 = 512;

/// Which queries by a filter are worth remembering.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Worth {
    /// None: it may never be searched by again.
    Nothing,
    /// One now and then: it is well known.
    Sample,
    /// Every one: it has just become a usual filter.
    Everything,
}

/// An index of the rows alone is weighed whenever searches have taken so much more: one in so
/// many.
const WEIGHED_ONE_IN: u64 = 4;

/// The right to build an index of the rows alone that pass.
pub struct Claim(Arc<FilterHistory>);

impl Drop for Claim {
    fn drop(&mut self) {
        self.0.is_building.store(false, Ordering::Release);
    }
}

/// What was learned of one filter and segment.
#[derive(Debug)]
pub struct FilterHistory {
    /// Those that pass, deleted or not.
    rows: Arc<Bitmap>,
    /// How they stand.
    density: Density,
    searches: AtomicU32,
    /// What indexes made of them.
    known: Attachments<BuiltIndex, KnownRows>,
    is_making: AtomicBool,
    /// What searches among them were predicted to take, in nanoseconds, and how much that is
    /// when an index of them alone is weighed next.
    spent: AtomicU64,
    weighed_at: AtomicU64,
    is_building: AtomicBool,
    /// At most one for each vector column and kind of index.
    by_index: ArcSwap<Vec<OfIndex>>,
}

#[derive(Clone, Debug)]
struct OfIndex {
    column: ColumnId,
    params: IndexParams,
    recalls: Arc<Recalls>,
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
            by_index: ArcSwap::default(),
        }
    }

    /// How some rows stand, which are all or what is left of them.
    pub(crate) fn density_of(&self, rows: &Arc<Bitmap>) -> Density {
        if Arc::ptr_eq(rows, &self.rows) { self.density } else { rows.density() }
    }

    /// What an index made of the rows that pass, if there were many searches.
    pub fn known(&self, built: &Arc<BuiltIndex>) -> Option<Arc<KnownRows>> {
        if let Some(known) = self.known.get(built) {
            return Some(known);
        }
        // Others that come meanwhile search without.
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

    /// Counts what a search is predicted to take; if it is time to weigh an index of them
    /// alone, how much that is by now.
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

    /// Forgets what was spent, which has paid for an index.
    pub fn begin_spending(&self) {
        self.spent.store(0, Ordering::Relaxed);
        self.weighed_at.store(0, Ordering::Relaxed);
    }

    /// The right to build an index of them alone, unless somebody has it.
    pub fn claim(self: &Arc<Self>) -> Option<Claim> {
        let is_free = !self.is_building.swap(true, Ordering::AcqRel);
        is_free.then(|| Claim(Arc::clone(self)))
    }

    /// Counts a search; which of its queries are worth remembering.
    pub fn count(&self) -> Worth {
        let known = SEARCHES_MIN + SEARCHES_NEW;
        // Stays as it is then, so that threads do not fight for it.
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

    /// What queries found of an index; nothing while too few were asked.
    pub fn curve(&self, column: ColumnId, params: IndexParams) -> AskedCurve {
        let all = self.by_index.load();
        find(&all, column, params).map_or_else(|| Guard::from_inner(None), |of| of.recalls.curve())
    }

    /// Where it is learned what queries find of an index.
    pub fn recalls(&self, column: ColumnId, params: IndexParams) -> Arc<Recalls> {
        let new = OfIndex { column, params, recalls: Arc::default() };
        let before = self.by_index.rcu(|all| {
            let mut all = Vec::clone(all);
            if find(&all, column, params).is_none() {
                all.push(new.clone());
            }
            all
        });
        let known = find(&before, column, params).map(|of| Arc::clone(&of.recalls));
        known.unwrap_or(new.recalls)
    }
}

fn find(all: &[OfIndex], column: ColumnId, params: IndexParams) -> Option<&OfIndex> {
    all.iter().find(|of| of.column == column && of.params == params)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_index::Neighbor;

    #[test]
    fn each_index_has_its_own() {
        let found = FilterHistory::new(Arc::new(Bitmap::full(1)));
        let (flat, column) = (IndexParams::Flat, ColumnId(1));
        let learn = |column| {
            let truth = [Neighbor { row: 0, key: 0.0 }];
            for _ in 0..128 {
                let asked = found.recalls(column, flat).ask::<()>(&truth, |_| Ok(truth.to_vec()));
                asked.expect("found");
            }
        };
        assert!(found.curve(column, flat).is_none());
        learn(column);
        assert!(found.curve(column, flat).is_some());
        assert!(found.curve(ColumnId(2), flat).is_none());
        learn(ColumnId(2));
        assert_eq!(found.recalls(column, flat).queries(), 128.0);
        assert_eq!(found.by_index.load().len(), 2);
    }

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
