//! Partial indexes, which hold only the rows that pass a frequent filter.
//!
//! A filtered graph walk visits rows that do not pass, and takes longer the fewer rows pass. An
//! index without those rows is faster for a filter that is used all the time. Postgres calls this a
//! partial index. Here it is built automatically when it pays off. It lives in memory and is
//! dropped with the cached filter result.

use crate::index_copies::HotIndex;
use crate::recalls::{AskedCurve, Recalls};
use crate::sealed::SealedView;
use vicinal_index::{Found, Index, Scratch, Search, SearchError, Vectors, truths};
use vicinal_planner::{Calibration, Indexed};
use vicinal_types::{Bitmap, Cancel, RecallCurve};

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
    /// The recall of users' queries since the index was built.
    pub recalls: Recalls,
}

impl PartialIndex {
    /// A partial index of the segment rows `own`, with their vectors. `deleted_count` is the
    /// segment's number of deleted rows at build time.
    pub fn new(
        index: HotIndex,
        vectors: Vectors,
        own: Bitmap,
        deleted_count: u32,
        curves: Vec<RecallCurve>,
    ) -> Self {
        let (rows, recalls) = (own.iter().collect(), Recalls::of_filter());
        Self { index, vectors, own, rows, deleted_count, curves, recalls }
    }

    /// Whether it has the rows that a view of its segment has, and few others. Rows that were
    /// deleted before it was built may live in an older view.
    pub fn suits(&self, sealed: &SealedView) -> bool {
        let count = |live: &Bitmap| {
            let both = self.own.words().iter().zip(live.words()).map(|(own, live)| own & live);
            both.map(|word| u64::from(word.count_ones())).sum::<u64>()
        };
        let all = self.rows.len() as u64;
        let is_fresh =
            || sealed.live.as_deref().is_none_or(|live| count(live) >= all - all / GONE_ONE_IN);
        self.deleted_count == sealed.deleted_count
            || self.deleted_count < sealed.deleted_count && is_fresh()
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

    /// The recall curve of users' queries.
    pub fn asked_curve(&self) -> AskedCurve {
        self.recalls.curve()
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
    pub fn indexed<'a>(&'a self, asked: &'a AskedCurve) -> Indexed<'a> {
        let curve = asked.as_deref().or(self.curves.first());
        Indexed {
            rows: self.rows.len() as u64,
            params: self.index.index().params(),
            has_codes: false,
            has_lists: false,
            calibration: curve.map(Calibration::of),
            curves: &[],
            filtered: None,
            alike: None,
        }
    }

    /// The rows of the index that pass, in its own numbering. `None` means all.
    pub fn mask(&self, passing: Option<&Bitmap>, count: u64) -> Option<Bitmap> {
        let there = passing.filter(|_| count < self.rows.len() as u64)?;
        Some(places_of(&self.own, there))
    }

    /// The nearest rows, numbered as in the segment. A mask uses the index's own numbering.
    ///
    /// # Errors
    /// The errors of [`Index::search`](vicinal_index::Index::search).
    pub fn search(
        &self,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Found, SearchError> {
        let index = self.index.index();
        let mut found = index.search(&self.vectors, query, search, scratch, cancel)?;
        found.neighbors.iter_mut().for_each(|found| found.row = self.rows[found.row as usize]);
        Ok(found)
    }

    /// Learns the recall of searches from the filter's queries, which are stored contiguously.
    /// Returns how many queries have contributed so far.
    ///
    /// # Errors
    /// As [`search`](Self::search).
    pub fn learn(
        &self,
        queries: &[u8],
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<f32, SearchError> {
        let (k, row_bytes) = (Recalls::K as usize, self.vectors.vector_type().row_bytes());
        let truths = truths(&self.vectors, queries, k, None, cancel)?;
        for (query, truth) in queries.chunks_exact(row_bytes).zip(&truths) {
            self.recalls.ask(truth, |effort| {
                let search = Search::new(k, effort);
                self.search(query, &search, scratch, cancel).map(|found| found.neighbors)
            })?;
        }
        Ok(self.recalls.queries())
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
