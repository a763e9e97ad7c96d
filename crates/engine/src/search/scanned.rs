//! Comparing with rows that no index leads to.

use super::Asked;
use vicinal_index::{RowOrder, Scratch, Search as IndexSearch, TopK, Work, scan_by};
use vicinal_planner::codes_suffice;
use vicinal_segment::{Stretch, VectorPart};
use vicinal_types::{Bitmap, Stopped};

/// All codes of a part are looked at, whichever of its rows are left: where that is less than
/// one in so many, these are read.
const PART_CODED: usize = 8;

impl Asked {
    /// Whether codes say which rows of a part are read.
    pub(super) fn goes_by_codes(&self, part: &VectorPart) -> bool {
        self.may_use_codes() && part.has_useful_codes()
    }

    fn may_use_codes(&self) -> bool {
        // Rows that are too near take room among the nearest by codes.
        let is_near = self.keys.least > f32::NEG_INFINITY;
        codes_suffice(self.search.effort) && !is_near
    }

    /// Adds the nearest of some rows to the `k` in `top`, by their codes where there are any;
    /// the mask is the segment's, and so is the order of equally near rows.
    pub(super) fn scan_some(
        &self,
        query: &[u8],
        (stretch, allowed): (&Stretch<'_>, Option<&Bitmap>),
        (k, top, order): (usize, &mut TopK, &RowOrder<'_>),
        scratch: &mut Scratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let Stretch { part, first_row, rows } = stretch;
        let codes = part.codes.load();
        let is_most = rows.len() * PART_CODED >= part.vectors.len() as usize;
        let Some(codes) = codes.as_ref().filter(|_| is_most && self.goes_by_codes(part)) else {
            let (vectors, place) = (part.some(rows.clone()), (allowed, first_row + rows.start));
            return scan_by(Some(order), &vectors, query, place, top, work, &self.cancel);
        };
        let allowed = stretch.allowed(allowed);
        let search = IndexSearch {
            allowed: allowed.as_ref(),
            within: top.threshold(),
            partial_ok: self.takes_partial(),
            ..IndexSearch::new(k, k)
        };
        let found = codes.search(&part.vectors, query, &search, scratch, &self.cancel)?;
        found.neighbors.iter().for_each(|found| top.push(found.key, first_row + found.row));
        scratch.give_back(found.neighbors);
        *work += found.work;
        if found.work.is_cut { Err(Stopped::Deadline) } else { Ok(()) }
    }
}
