//! Several queries that share one pass over the rows.

use super::{Question, Target, go_on_without};
use crate::rows::Stretch;
use crate::view::SegmentView;
use vicinal_index::{Found, KeyRange, Scratch, Search as IndexSearch, TopK, Work, scan_many_by};
use vicinal_planner::SearchPlan;
use vicinal_types::{Result, Stopped};

impl Question {
    /// Whether queries gain by going together. Walks do not, nor do scans by codes, or indexes that
    /// are asked again and again.
    pub(super) fn shares_rows(&self, target: Target<'_>) -> bool {
        let is_walk = self.memory_of(target.segment).is_some()
            || target.part.climb.is_some()
            || self.keys != KeyRange::ALL
            || target.part.passing.partial.is_some();
        if target.part.plan == SearchPlan::Scan {
            !(self.may_use_codes() && self.is_coded(target.segment))
        } else {
            !is_walk
        }
    }

    /// The nearest rows of each query.
    pub(super) fn search_batch(
        &self,
        target: Target<'_>,
        queries: &[u8],
        scratch: &mut Scratch,
    ) -> Result<Vec<Found>, Stopped> {
        let sealed = match target.segment {
            SegmentView::Sealed(sealed) => sealed,
            SegmentView::Memory(memory) => {
                let parts = memory.stretches(self.column, 0..memory.row_count);
                return self.scan_batch(target, queries, parts);
            }
        };
        let Some(part) = sealed.file.rows.vectors(self.column) else { return Ok(Vec::new()) };
        if let (SearchPlan::Index { effort }, Some(built)) =
            (target.part.plan, sealed.index(self.column))
        {
            let search =
                IndexSearch { allowed: target.allowed(), ..IndexSearch::new(target.k, effort) };
            match built.index().search_many(&part.vectors, queries, &search, scratch, &self.cancel)
            {
                Ok(found) => return Ok(found),
                Err(error) => go_on_without(error, sealed, &built.index())?,
            }
        }
        let rows = target.portion.rows.clone().unwrap_or(0..part.vectors.len());
        self.scan_batch(target, queries, std::iter::once(Stretch { part, first_row: 0, rows }))
    }

    /// Compares all queries with all rows of some stretches.
    fn scan_batch<'a>(
        &self,
        target: Target<'_>,
        queries: &[u8],
        stretches: impl Iterator<Item = Stretch<'a>>,
    ) -> Result<Vec<Found>, Stopped> {
        let count = queries.len() / self.vector.row_bytes();
        let mut tops = vec![TopK::among(target.k, self.keys); count];
        let mut work = Work::default();
        let order = |a, b| target.segment.id_order(a, b);
        for Stretch { part, first_row, rows } in stretches {
            let (place, vectors) = ((target.allowed(), first_row + rows.start), part.some(rows));
            let (tops, work) = (&mut tops, &mut work);
            if let Err(stopped) =
                scan_many_by(Some(&order), &vectors, queries, place, tops, work, &self.cancel)
            {
                self.forgo(stopped, target.portion.segment, count)?;
                break;
            }
        }
        let found = |mut top: TopK| {
            top.settle(&order);
            Found { neighbors: top.into_sorted(), work }
        };
        Ok(tops.into_iter().map(found).collect())
    }
}
