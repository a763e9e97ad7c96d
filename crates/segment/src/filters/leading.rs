//! Narrows the rows of a segment to those that may be on a page in the order of a column.

use super::indexed::IndexedRows;
use crate::rows::Rows;
use crate::view::SegmentView;
use std::cmp::Ordering;
use vicinal_filter::ColumnRef;
use vicinal_scalar::{Leading, ScalarIndex};
use vicinal_types::{Bitmap, Cancel, Column, ColumnType, Result};

/// Ranking a row takes at least as long as so many steps through an index.
const STEPS_PER_ROW: usize = 4;

/// An index is asked only if a page takes less than one in so many of the rows.
const WANTED_ONE_IN: usize = 4;

/// Whether the value in a row of a block comes before, with or after the one at which an earlier page ended.
pub type AgainstCursor<'a> = &'a dyn Fn(&Rows, u32) -> Result<Ordering>;

/// A page in the order of one column. Nulls come last, and the caller decides between equal values.
#[derive(Clone, Copy)]
pub struct OrderedPage<'a> {
    /// A scalar column, or `None` for the id.
    pub column: Option<&'a Column>,
    /// Whether the largest values come first.
    pub descends: bool,
    /// The most rows on the page.
    pub rows_max: usize,
    /// Texts count as equal if they begin with the same so many bytes.
    pub text_bytes: usize,
    /// `None` for the first page.
    pub against_cursor: Option<AgainstCursor<'a>>,
}

impl OrderedPage<'_> {
    /// Those of some rows of a segment that may be on the page. `None` stands for all rows, and as the
    /// answer for all that were given.
    ///
    /// # Errors
    /// Those of [`against_cursor`](Self::against_cursor). `Deadline` or `Cancelled` when `cancel` says so.
    pub fn narrow(
        &self,
        segment: &SegmentView,
        rows: Option<&Bitmap>,
        cancel: &Cancel,
    ) -> Result<Option<Bitmap>> {
        let memory = match segment {
            SegmentView::Sealed(sealed) => return self.of_block(IndexedRows::Sealed(sealed), rows),
            SegmentView::Memory(memory) => memory,
        };
        let columns = self.column.map_or(&[][..], std::slice::from_ref);
        let mut all = Bitmap::new(memory.row_count as usize);
        for placed in &memory.chunks {
            cancel.check()?;
            let len = placed.chunk.len();
            let whole = || Bitmap::full(len as usize);
            let own = rows.map_or_else(whole, |rows| rows.cut(placed.first_row, len));
            let block = IndexedRows::Chunk(&placed.chunk, Some(columns));
            all.insert_from(placed.first_row, &self.of_block(block, Some(&own))?.unwrap_or(own));
        }
        Ok(Some(all))
    }

    fn of_block(&self, block: IndexedRows<'_>, among: Option<&Bitmap>) -> Result<Option<Bitmap>> {
        let len = block.rows().len() as usize;
        let count = among.map_or(len, |among| among.count_below(len));
        let steps_max = count * STEPS_PER_ROW;
        let pays = count / WANTED_ONE_IN > self.rows_max && self.rows_max * len / count < steps_max;
        let Some(index) = pays.then(|| self.index(block, count)).flatten() else { return Ok(None) };
        let against = self.against_cursor.map(|against| move |row| against(block.rows(), row));
        index.leading(&Leading {
            descends: self.descends,
            wanted: self.rows_max,
            among,
            text_bytes: self.text_bytes,
            against_cursor: against.as_ref().map(|against| against as _),
            steps_max,
        })
    }

    /// The index of the column, for a page among so many rows.
    fn index<'a>(&self, block: IndexedRows<'a>, count: usize) -> Option<&'a ScalarIndex> {
        let built = match (self.column, block) {
            (None, IndexedRows::Sealed(sealed)) => return sealed.file.id_order_for(count),
            (None, IndexedRows::Chunk(..)) => block.build(ColumnRef::Id, block.rows().id_type()),
            (Some(Column { id, kind: ColumnType::Scalar { scalar, .. }, .. }), _) => {
                block.build(ColumnRef::Column(*id), *scalar)
            }
            (Some(Column { kind: ColumnType::Vector(_), .. }), _) => None,
        };
        built?.values()
    }
}
