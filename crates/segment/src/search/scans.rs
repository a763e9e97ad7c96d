//! Scans rows that no index covers.

use super::{Question, Target};

use crate::rows::{CodedRows, Stretch, VectorPart};
use crate::scratches::Buffers;
use crate::sealed::SealedView;
use std::ops::Range;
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
        allowed: Option<&Bitmap>,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let Some(column) = sealed.file.rows.vectors(self.column) else { return Ok(0) };
        let mut work = Work::default();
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

    /// The same for the rows of a stretch that lie in one piece.
    pub(super) fn scans_codes(
        &self,
        some: &Stretch<'_>,
        piece: &CodedRows,
        is_sparse: bool,
    ) -> bool {
        let is_most = some.within(&piece.rows).len() * PART_CODED >= piece.rows.len();
        !is_sparse && is_most && self.may_use_codes() && piece.codes.pays(&some.part.vectors)
    }

    pub(super) fn may_use_codes(&self) -> bool {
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
        let mut next = stretch.rows.start;
        stretch.part.codes.read(|pieces| {
            for piece in pieces {
                if self.scans_codes(stretch, piece, scan.is_sparse) {
                    let coded = stretch.within(&piece.rows);
                    self.scan_rows(stretch, next..coded.start, scan)?;
                    self.scan_codes(stretch, piece, scan, scratch)?;
                    next = coded.end;
                }
            }
            Ok::<_, Stopped>(())
        })?;
        self.scan_rows(stretch, next..stretch.rows.end, scan)
    }

    fn scan_rows(
        &self,
        of: &Stretch<'_>,
        rows: Range<u32>,
        scan: &mut Scan<'_>,
    ) -> Result<(), Stopped> {
        if rows.is_empty() {
            return Ok(());
        }
        let (place, vectors) = ((scan.allowed, of.first_row + rows.start), of.part.some(rows));
        scan_by(Some(scan.order), &vectors, scan.query, place, scan.top, scan.work, &self.cancel)
    }

    fn scan_codes(
        &self,
        stretch: &Stretch<'_>,
        CodedRows { rows, codes }: &CodedRows,
        scan: &mut Scan<'_>,
        scratch: &mut Scratch,
    ) -> Result<(), Stopped> {
        let (allowed, first_row) =
            (stretch.allowed(rows, scan.allowed), stretch.first_row + rows.start);
        let beaten = if scan.competes { scratch.beaten_beyond(self.k) } else { f32::INFINITY };
        let search = IndexSearch {
            allowed: allowed.as_ref(),
            within: scan.top.threshold().min(beaten),
            partial_ok: self.takes_partial,
            ..IndexSearch::new(scan.k, scan.k)
        };
        let vectors = stretch.part.some(rows.clone());
        let found = codes.search(&vectors, scan.query, &search, scratch, &self.cancel)?;
        found.neighbors.iter().for_each(|found| scan.top.push(found.key, first_row + found.row));
        scratch.give_back(found.neighbors);
        *scan.work += found.work;
        if found.work.is_cut { Err(Stopped::Deadline) } else { Ok(()) }
    }
}
