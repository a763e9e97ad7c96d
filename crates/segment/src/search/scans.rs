//! Scans rows that no index covers.

use super::{Question, Target};

use crate::rows::{Stretch, VectorPart};
use crate::scratches::Buffers;
use crate::sealed::SealedView;
use vicinal_index::{RowOrder, Scratch, Search as IndexSearch, TopK, Work, scan_by};
use vicinal_planner::codes_suffice;
use vicinal_types::{Bitmap, Result, Stopped};

/// A scan by codes reads all codes of a part. If fewer than one in this many of its rows need
/// scanning, those rows are read directly.
const PART_CODED: usize = 8;

/// One query's scan of a segment.
pub(super) struct Scan<'a> {
    pub(super) query: &'a [u8],
    /// The segment's rows that may be found.
    pub(super) allowed: Option<&'a Bitmap>,
    pub(super) k: usize,
    /// The order of rows that are equally near.
    pub(super) order: &'a RowOrder<'a>,
    /// The nearest rows so far.
    pub(super) top: &'a mut TopK,
    pub(super) work: &'a mut Work,
    /// Whether so few rows are allowed that codes do not pay.
    pub(super) is_sparse: bool,
    /// Whether rows may be left out that lose against those from other segments.
    pub(super) competes: bool,
}

impl Question {
    /// Compares the query with some rows of a file.
    pub(super) fn scan_sealed(
        &self,
        query: &[u8],
        sealed: &SealedView,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let Some(column) = sealed.file.rows.vectors(self.column) else { return Ok(0) };
        let (mut work, allowed) = (Work::default(), target.allowed());
        let (k, rows) =
            (target.k, target.portion.rows.clone().unwrap_or(0..sealed.file.rows.len()));
        let Buffers { scratch, top, found, competes, .. } = buffers;
        top.reset_among(k, self.keys);
        let some = Stretch { part: column, first_row: 0, rows };
        let order = |a, b| sealed.file.rows.name(a).cmp(&sealed.file.rows.name(b));
        let mut scan = Scan {
            query,
            allowed,
            k,
            order: &order,
            top,
            work: &mut work,
            is_sparse: false,
            competes: *competes,
        };
        let outcome = self.scan_some(&some, &mut scan, scratch);
        top.settle(&order);
        top.drain_into(found);
        outcome?;
        if *competes {
            scratch.add_rivals(found);
        }
        buffers.work += work;
        Ok(work.distances)
    }

    /// Whether a scan of a part uses codes to choose the rows to read.
    pub fn goes_by_codes(&self, part: &VectorPart) -> bool {
        self.may_use_codes() && part.has_useful_codes()
    }

    /// The same for some rows of a part.
    pub(super) fn scans_codes(
        &self,
        Stretch { part, rows, .. }: &Stretch<'_>,
        is_sparse: bool,
    ) -> bool {
        let is_most = rows.len() * PART_CODED >= part.vectors.len() as usize;
        !is_sparse && is_most && self.goes_by_codes(part)
    }

    fn may_use_codes(&self) -> bool {
        // Rows that are too near would use up the candidate slots of a scan by codes.
        let is_near = self.keys.least > f32::NEG_INFINITY;
        codes_suffice(self.effort) && !is_near
    }

    /// Continues a scan with some rows, by their codes if they have any.
    pub(super) fn scan_some(
        &self,
        stretch: &Stretch<'_>,
        scan: &mut Scan<'_>,
        scratch: &mut Scratch,
    ) -> Result<(), Stopped> {
        let Scan { query, allowed, k, order, .. } = *scan;
        let (top, work) = (&mut *scan.top, &mut *scan.work);
        let Stretch { part, first_row, rows } = stretch;
        let codes = part.codes.load();
        let Some(codes) = codes.as_ref().filter(|_| self.scans_codes(stretch, scan.is_sparse))
        else {
            let (vectors, place) = (part.some(rows.clone()), (allowed, first_row + rows.start));
            return scan_by(Some(order), &vectors, query, place, top, work, &self.cancel);
        };
        let allowed = stretch.allowed(allowed);
        let beaten = if scan.competes { scratch.beaten_beyond(self.k) } else { f32::INFINITY };
        let search = IndexSearch {
            allowed: allowed.as_ref(),
            within: top.threshold().min(beaten),
            partial_ok: self.takes_partial,
            ..IndexSearch::new(k, k)
        };
        let found = codes.search(&part.vectors, query, &search, scratch, &self.cancel)?;
        found.neighbors.iter().for_each(|found| top.push(found.key, first_row + found.row));
        scratch.give_back(found.neighbors);
        *work += found.work;
        if found.work.is_cut { Err(Stopped::Deadline) } else { Ok(()) }
    }
}
