//! Partial indexes, which hold only the rows that pass a frequent filter.
//!
//! A filtered graph walk visits rows that do not pass, and takes longer the fewer rows pass. An
//! index without those rows is faster for a filter that is used all the time. Postgres calls this a
//! partial index. Here it is built automatically when it pays off. It lives in memory and is
//! dropped with the cached filter result.

use crate::auditor::Auditor;
use crate::index_copies::HotIndex;
use crate::sealed::SealedView;
use vicinal_index::{Index, Neighbor, Vectors};
use vicinal_planner::{Calibration, Indexed, Verdicts};
use vicinal_types::{Bitmap, RecallCurve};

/// The index is rebuilt when more than one in this many of its rows are deleted.
const GONE_ONE_IN: u64 = 5;

/// An index of some rows of a segment.
#[derive(Debug)]
pub struct PartialIndex {
    index: HotIndex,
    vectors: Vectors,
    /// The rows of the segment that the index covers.
    own: Bitmap,
    /// Maps each row of the index to its row in the segment.
    rows: Vec<u32>,
    /// How many rows of the segment were deleted when it was built.
    deleted_count: u32,
    /// The recall curves measured when the index was built.
    curves: Vec<RecallCurve>,
    /// Tells searches for a recall where to end.
    pub auditor: Auditor,
}

impl PartialIndex {
    /// The rows that a search scans beside it at most.
    pub const LACKING_ROWS_MAX: u64 = 1_024;

    /// A partial index of the segment rows `own`, with their vectors. `deleted_count` is the
    /// segment's number of deleted rows at build time.
    pub fn new(
        index: HotIndex,
        vectors: Vectors,
        own: Bitmap,
        deleted_count: u32,
        curves: Vec<RecallCurve>,
    ) -> Self {
        let rows = own.iter().collect();
        Self { index, vectors, own, rows, deleted_count, curves, auditor: Auditor::default() }
    }

    /// Whether it has the rows that a view of its segment has, and few others. Rows that were
    /// deleted before it was built may live in an older view.
    pub fn suits(&self, sealed: &SealedView) -> bool {
        let all = self.rows.len() as u64;
        let searched = sealed.succession.as_ref().map(|of| of.searched()).or(sealed.live.as_ref());
        let is_fresh =
            || searched.is_none_or(|rows| self.own.count_outside(rows) as u64 <= all / GONE_ONE_IN);
        self.deleted_count == sealed.deleted_count
            || self.deleted_count < sealed.deleted_count && is_fresh()
    }

    /// Those of some passing rows that it lacks, which are proxies. None if they are too many to be scanned
    /// beside it, or if many of its own rows no longer pass.
    pub(crate) fn lacking(&self, passing: &Bitmap) -> Option<Bitmap> {
        let mut lacking = passing.clone();
        lacking.subtract(&self.own);
        let count = lacking.count() as u64;
        let all = self.rows.len() as u64;
        let is_fresh = passing.count() as u64 - count >= all - all / GONE_ONE_IN;
        (is_fresh && count <= Self::LACKING_ROWS_MAX).then_some(lacking)
    }

    /// Bytes that it takes.
    pub fn bytes(&self) -> u64 {
        self.index.bytes()
    }

    /// The index itself, in which rows have other numbers.
    #[inline]
    pub fn index(&self) -> &Index {
        self.index.index()
    }

    /// Its rows, in its own order.
    pub fn vectors(&self) -> &Vectors {
        &self.vectors
    }

    /// How many rows it has.
    #[inline]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Describes the index for the planner.
    pub fn indexed<'a>(&'a self, verdicts: &'a Verdicts) -> Indexed<'a> {
        Indexed {
            has_codes: false,
            calibration: self.curves.first().map(Calibration::of),
            verdicts: Some(verdicts),
            ..Indexed::new(self.index().params(), self.rows.len() as u64)
        }
    }

    /// The rows of the index that pass, in its own numbering, given their `count`. `None` means all.
    pub fn mask(&self, passing: Option<&Bitmap>, count: u64) -> Option<Bitmap> {
        let there = passing.filter(|_| count < self.rows.len() as u64)?;
        Some(places_of(&self.own, there))
    }

    /// Gives rows of the index their numbers in the segment.
    pub(crate) fn renumber(&self, found: &mut [Neighbor]) {
        found.iter_mut().for_each(|found| found.row = self.rows[found.row as usize]);
    }
}

/// Which rows of a set are in another one, by their places in the first.
fn places_of(own: &Bitmap, there: &Bitmap) -> Bitmap {
    let mut places = Bitmap::full(own.count());
    let mut first = 0;
    for (own, there) in own.words().iter().zip(there.words()) {
        let mut gone = own & !there;
        while gone != 0 {
            let below = (1 << gone.trailing_zeros()) - 1;
            places.remove(first + (own & below).count_ones());
            gone &= gone - 1;
        }
        first += own.count_ones();
    }
    places
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_of_the_rows_that_are_there() {
        let rows = |each: u32| {
            let mut rows = Bitmap::new(1_000);
            for row in (0..1_000).filter(|row| row % each != 1) {
                rows.insert(row);
            }
            rows
        };
        for (own, there) in [(2, 3), (3, 2), (64, 65), (5, 5)] {
            let (own, there) = (rows(own), rows(there));
            let places = places_of(&own, &there);
            assert_eq!(places.len(), own.count());
            let expected = own.iter().map(|row| there.contains(row));
            assert!(expected.eq((0..).take(own.count()).map(|place| places.contains(place))));
        }
    }
}
