//! One key of a query, with its list.

use super::candidates::Candidates;
use crate::bound::Bound;
use crate::format::{BLOCK_ROWS, END, List};
use crate::reader::{Probed, Reader};
use crate::score::{Scorer, Summands, greater};
use std::ops::Range;
use vicinal_types::Bitmap;

/// The bound of more blocks than this is hardly below that of their list.
const BOUNDED_BLOCKS_MAX: usize = 16;

pub(super) struct Term<'a> {
    pub(super) reader: Reader<'a>,
    pub(super) scorer: Scorer<'a>,
    pub(super) weight: f32,
    /// The most that it adds to any row.
    pub(super) most: f64,
    pub(super) is_required: bool,
    /// Whether its positions will be read.
    pub(super) is_in_phrase: bool,
    /// Whether it takes something off any row.
    pub(super) can_lower: bool,
    /// Other rows are left out before they are scored. None if most pass.
    pub(super) only: Option<&'a Bitmap>,
}

impl<'a> Term<'a> {
    /// One that may add anything, until it is [bounded](Self::bound).
    #[inline]
    pub(super) fn new(list: List<'a>, scorer: Scorer<'a>, weight: f32) -> Self {
        Self {
            reader: Reader::new(list),
            scorer,
            weight,
            most: f64::INFINITY,
            is_required: false,
            is_in_phrase: false,
            can_lower: true,
            only: None,
        }
    }

    /// Finds what it can add. Within `new`, that would cost copies of the reader's kilobyte.
    pub(super) fn bound(&mut self) {
        let bound = bound_of(&mut self.reader, self.scorer);
        self.most = self.scorer.most(self.weight, bound);
        self.can_lower = self.scorer.most(-self.weight, bound) > 0.0;
    }

    pub(super) fn row_count(&self) -> usize {
        self.reader.list.row_count
    }

    /// The most that it adds to these rows. None if it is known to have none of them.
    pub(super) fn most_in(&mut self, rows: &Range<u32>) -> Option<f64> {
        if self.reader.peek(rows.start).is_some_and(|next| next >= rows.end) {
            return None;
        }
        let first = self.reader.skip_to(rows.start);
        let (list, mut most) = (&self.reader.list, None);
        if list.last_row(first + BOUNDED_BLOCKS_MAX) < rows.end {
            return Some(self.most);
        }
        for block in first..list.block_count() {
            most = Some(greater(most.unwrap_or(0.0), self.most_of(block)));
            if list.last_row(block) + 1 >= rows.end {
                break;
            }
        }
        most
    }

    /// Calls `visit` with its rows in a range and their summands, block by block. It skips the
    /// blocks that add less than `needed`.
    #[inline]
    pub(super) fn read(
        &mut self,
        (rows, needed): (&Range<u32>, f64),
        room: &mut Summands,
        mut visit: impl FnMut(&[u32], &[f64]),
    ) {
        let mut next = rows.start;
        while next < rows.end {
            let block = self.reader.skip_to(next);
            if (needed <= 0.0 || self.most_of(block) >= needed) && self.reader.seek(next) < rows.end
            {
                let (mut listed, mut kept) = (self.reader.rows_below(rows.end), None);
                if let Some(only) = self.only {
                    listed = those_in(only, listed, kept.insert([[0; _]; 2]));
                }
                self.scorer.summands(self.weight, listed, room);
                visit(listed.0, &room.all[..listed.0.len()]);
            }
            next = self.reader.list.last_row(block) + 1;
        }
    }

    /// Adds its summands to the candidates. If it is required, those without it go.
    pub(super) fn add_to(
        &mut self,
        candidates: &mut Candidates,
        found: &mut Probed,
        room: &mut Summands,
    ) {
        let (Candidates { rows, sums }, mut kept) = (candidates, 0);
        for first in (0..rows.len()).step_by(BLOCK_ROWS) {
            let asked = &rows[first..rows.len().min(first + BLOCK_ROWS)];
            let count = self.reader.probe(asked, found, |reader, had| {
                self.scorer.prefetch(had);
                if self.is_in_phrase {
                    reader.prefetch_positions();
                }
            });
            self.scorer.summands(self.weight, (&found.rows[..count], &found.values[..count]), room);
            for (place, summand) in found.places[..count].iter().zip(&room.all) {
                let at = first + usize::from(*place);
                sums[at] += summand;
                if self.is_required {
                    (rows[kept], sums[kept]) = (rows[at], sums[at]);
                    kept += 1;
                }
            }
        }
        if self.is_required {
            rows.truncate(kept);
            sums.truncate(kept);
        }
    }

    #[inline]
    pub(super) fn most_of(&self, block: usize) -> f64 {
        self.reader
            .list
            .bound(Some(block))
            .map_or(self.most, |bound| self.scorer.most(self.weight, bound))
    }
}

/// The bound of the list of a new reader. A short list has none stored, and is read.
#[inline]
pub(super) fn bound_of(reader: &mut Reader<'_>, scorer: Scorer<'_>) -> Bound {
    reader.list.bound(None).unwrap_or_else(|| {
        reader.seek(0);
        scorer.rough_bound(reader.rows_below(END).1)
    })
}

/// The rows of a block that a set has, with their values. It takes no branch on that.
fn those_in<'a>(
    set: &Bitmap,
    (rows, values): (&[u32], &[u32]),
    [kept_rows, kept_values]: &'a mut [[u32; BLOCK_ROWS]; 2],
) -> (&'a [u32], &'a [u32]) {
    let mut count = 0;
    for (row, value) in rows.iter().zip(values) {
        (kept_rows[count % BLOCK_ROWS], kept_values[count % BLOCK_ROWS]) = (*row, *value);
        count += usize::from(set.contains(*row));
    }
    (&kept_rows[..count], &kept_values[..count])
}
