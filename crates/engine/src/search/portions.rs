//! One query for several threads: segments side by side, and long scans in portions.

use super::Prepared;
use rayon::prelude::*;
use std::ops::Range;
use vicinal_planner::SearchPlan;
use vicinal_segment::{Candidate, SegmentView, Worker};
use vicinal_types::Stopped;

/// About how long the rows of a portion take: to begin with one costs a hundredth.
const PORTION_NANOS: u64 = 250_000;

/// Pieces for each thread at most, so that all end at about one time.
const PORTIONS_PER_THREAD: usize = 4;

/// What one thread does of a search.
#[derive(Clone, Debug)]
pub(super) struct Portion {
    pub(super) segment: usize,
    /// Rows to compare with, one by one; `None`: the segment as it was planned.
    pub(super) rows: Option<Range<u32>>,
}

impl Portion {
    /// All of a segment.
    pub(super) fn whole(segment: usize) -> Self {
        Self { segment, rows: None }
    }
}

impl Prepared {
    /// A segment for so many queries, in portions if a scan of it takes long.
    pub(super) fn portions(&self, segment: usize, queries: usize) -> Vec<Portion> {
        let threads = self.pools.search_threads();
        let nanos = self.parts[segment].nanos.saturating_mul(queries as u64);
        let count = portion_count(nanos, threads);
        match self.scanned_rows(segment) {
            Some(rows) if count > 1 => {
                let step = rows.div_ceil(count).max(1);
                let portion = |start: u32| Portion {
                    segment,
                    rows: Some(start..start.saturating_add(step).min(rows)),
                };
                (0..rows).step_by(step as usize).map(portion).collect()
            }
            Some(_) | None => vec![Portion::whole(segment)],
        }
    }

    /// How many rows a segment's file has, if the query is compared with them one by one.
    pub(super) fn scanned_rows(&self, at: usize) -> Option<u32> {
        let (part, SegmentView::Sealed(sealed)) = (&self.parts[at], &self.view.segments[at]) else {
            return None;
        };
        let column = sealed.file.rows.vectors(self.column)?;
        let is_scan = part.plan == SearchPlan::Scan && self.retained(sealed).is_none();
        (is_scan && !self.goes_by_codes(column)).then(|| column.vectors.len())
    }

    /// The nearest rows of all segments, nearest first, by all threads of the pool, and the
    /// distances computed.
    pub(super) fn nearest_spread(&self, query: &[u8]) -> Result<(Vec<Candidate>, u64), Stopped> {
        let run = |portion: &Portion| {
            self.scratches.with(|worker| {
                let distances = self.run_portion(query, portion, self.k, worker)?;
                Ok((worker.candidates.clone(), distances))
            })
        };
        let portions: Vec<_> = (0..self.parts.len()).flat_map(|at| self.portions(at, 1)).collect();
        let found: Vec<_> = portions.par_iter().map(run).collect::<Result<_, Stopped>>()?;
        let mut candidates = Vec::new();
        found.iter().for_each(|(found, _)| candidates.extend_from_slice(found));
        self.keep_nearest(&mut candidates);
        Ok((candidates, found.iter().map(|(_, distances)| distances).sum()))
    }

    /// Adds the nearest rows of a segment to the candidates; the distances computed.
    pub(super) fn run_segment(
        &self,
        query: &[u8],
        at: usize,
        worker: &mut Worker,
    ) -> Result<u64, Stopped> {
        self.run_portion(query, &Portion::whole(at), self.k, worker)
    }
}

/// In how many portions a scan goes to so many threads.
fn portion_count(nanos: u64, threads: usize) -> u32 {
    let max = u32::try_from(threads * PORTIONS_PER_THREAD).unwrap_or(u32::MAX);
    u32::try_from(nanos / PORTION_NANOS).unwrap_or(u32::MAX).min(max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_scans_stay_whole() {
        assert!(portion_count(400_000, 16) <= 1);
        assert_eq!(portion_count(1_000_000, 16), 4);
        assert_eq!(portion_count(1_000_000_000, 2), 8, "four a thread");
    }
}
