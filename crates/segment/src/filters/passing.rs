//! The rows of a segment that a read may find.

use crate::sealed::{FilterHistory, PartialIndex};
use crate::view::SegmentView;
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::{Bitmap, Density};

/// The rows of a segment that may be found: not deleted, and passing the filter.
#[derive(Clone, Debug, Default)]
pub struct Passing {
    /// `None` means all rows. The bitmap may be longer than the segment.
    pub rows: Option<Arc<Bitmap>>,
    /// How many they are.
    pub count: u64,
    /// How they stand.
    pub density: Density,
    /// Statistics of searches among these rows, if the filter result is cached.
    pub found: Option<Arc<FilterHistory>>,
    /// An index of only these rows, to be searched instead of the segment's.
    pub partial: Option<Arc<PartialIndex>>,
    /// The rows that the partial index lacks, if there are any. They are scanned.
    pub beside_partial: Option<Arc<Bitmap>>,
    /// How many are proxies whose successors pass, although they themselves did not. The statistics, and all
    /// that was made from them, know nothing of these rows.
    pub newcomers: u64,
}

/// The rows that pass, and the statistics of searches among them.
pub type Known = (Arc<Bitmap>, Option<Arc<FilterHistory>>);

impl Passing {
    /// All rows that are not deleted.
    pub fn live(segment: &SegmentView) -> Self {
        let (live, rows) = match segment {
            SegmentView::Memory(memory) => (&memory.live, memory.row_count),
            SegmentView::Sealed(sealed) => (&sealed.live, sealed.file.rows.len()),
        };
        let density = Density::strewn(segment.live_count(), rows.into());
        Self { rows: live.clone(), count: density.count, density, ..Self::default() }
    }

    /// All rows that a search for vectors compares: the live ones without the successors, and the proxies.
    pub fn searched(segment: &SegmentView) -> Self {
        let Some(succession) = segment.succession() else { return Self::live(segment) };
        let count = segment.searched_count();
        let len = segment.row_count().into();
        let rows = (count < len).then(|| Arc::clone(succession.searched()));
        Self { rows, count, density: Density::strewn(count, len), ..Self::default() }
    }

    /// Takes the rows that a search for vectors compares in place of the live ones.
    pub(crate) fn compare(&mut self, rows: Bitmap) {
        let newcomers = self.found.as_ref().map_or(0, |found| rows.count_outside(found.rows()));
        *self =
            Self { newcomers: newcomers as u64, ..Self::some(Arc::new(rows), self.found.take()) };
        self.rows.take_if(|rows| rows.len() as u64 == self.count);
    }

    /// How many of the rows are in the partial index, or all if there is none.
    pub(crate) fn indexed_count(&self) -> u64 {
        self.count - self.beside_partial.as_ref().map_or(0, |rows| rows.count() as u64)
    }

    /// Those among some consecutive rows, ascending.
    pub fn rows_in(&self, rows: Range<u32>) -> impl Iterator<Item = u32> + '_ {
        let all = if self.rows.is_none() { rows.clone() } else { 0..0 };
        let mut some = self.rows.as_ref().map(|some| some.iter_in(rows));
        all.chain(std::iter::from_fn(move || some.as_mut()?.next()))
    }

    /// The rows of a set.
    pub fn some(rows: Arc<Bitmap>, found: Option<Arc<FilterHistory>>) -> Self {
        let density = match &found {
            Some(found) => found.density_of(&rows),
            None => rows.density(),
        };
        Self { rows: Some(rows), count: density.count, density, found, ..Self::default() }
    }
}
