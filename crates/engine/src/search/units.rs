//! Cutting a search into units: some rows of some segments, for some queries.

use super::Plan;
use std::cmp::Reverse;
use std::ops::Range;
use vicinal_index::Index;
use vicinal_planner::SearchPlan;
use vicinal_segment::{Portion, SegmentPlan, SegmentView};

/// Target duration of a portion. Starting a portion costs a hundredth of this.
const PORTION_NANOS: u64 = 250_000;

/// Maximum portions per thread. Having several lets all threads finish at about the same time.
const PORTIONS_PER_THREAD: usize = 4;

/// Units for each thread when queries go one by one, so that all threads end at about one time.
const UNITS_PER_THREAD: usize = 16;

/// The work that one thread takes at a time.
pub(super) struct Unit {
    pub(super) portions: Vec<Portion>,
    pub(super) queries: Range<usize>,
    /// The NUMA node that holds the rows.
    pub(super) home: Option<usize>,
}

/// How a search is divided among threads.
#[derive(Clone, Copy)]
pub(super) struct Cut {
    /// Queries of one unit.
    unit_queries: usize,
    /// Queries that share one pass over the rows.
    pub(super) together: usize,
    /// Whether each portion is a unit. Otherwise a unit has all segments of a NUMA node, so that
    /// rows found in one shorten the walks through the others.
    is_by_rows: bool,
}

impl Plan {
    /// Divides the rows if there is one query or most time goes into scans, and else the queries.
    pub(super) fn cut(&self) -> Cut {
        let (count, threads) = (self.query_count(), self.resources.pools.search_threads());
        let is_by_rows = count == 1 || self.is_mostly_scanned();
        let together = self.queries_together(if is_by_rows { 1 } else { threads });
        let unit_queries =
            if together > 1 { together } else { count.div_ceil(threads * UNITS_PER_THREAD) };
        Cut { unit_queries, together, is_by_rows }
    }

    /// The units that search some whole segments for some queries.
    pub(super) fn units(&self, cut: Cut, segments: &[Portion], queries: Range<usize>) -> Vec<Unit> {
        let mut groups: Vec<(Option<usize>, Vec<Portion>)> = Vec::new();
        for whole in segments {
            let home = self.home_of(whole.segment);
            if cut.is_by_rows {
                let portions = self.portions(whole.segment, cut.unit_queries);
                groups.extend(portions.into_iter().map(|portion| (home, vec![portion])));
            } else if let Some((_, portions)) = groups.iter_mut().find(|(of, _)| *of == home) {
                portions.push(whole.clone());
            } else {
                groups.push((home, vec![whole.clone()]));
            }
        }
        groups.sort_by_key(|(_, portions)| Reverse(self.parts[portions[0].segment].nanos));
        let end = queries.end;
        let of_chunk = |start: usize| {
            groups.iter().map(move |(home, portions)| Unit {
                portions: portions.clone(),
                queries: start..end.min(start + cut.unit_queries),
                home: *home,
            })
        };
        queries.step_by(cut.unit_queries).flat_map(of_chunk).collect()
    }

    /// Lists all segments. Those with the most rows come first, because they probably have the
    /// nearest rows.
    pub(super) fn list_segments(&self, portions: &mut Vec<Portion>) {
        portions.clear();
        portions.extend((0..self.parts.len()).map(Portion::whole));
        portions
            .sort_unstable_by_key(|of| (Reverse(self.parts[of.segment].passing.count), of.segment));
    }

    /// The portions of all segments for one query.
    pub(super) fn all_portions(&self) -> Vec<Portion> {
        (0..self.parts.len()).flat_map(|at| self.portions(at, 1)).collect()
    }

    /// The NUMA node of a segment. There is none for rows in memory, or if the machine has one node.
    pub(super) fn home_of(&self, at: usize) -> Option<usize> {
        let (pools, SegmentView::Sealed(sealed)) = (&self.resources.pools, &self.view.segments[at])
        else {
            return None;
        };
        (pools.node_count() > 1).then(|| sealed.file.node(pools))
    }

    /// The node where most of the work lies.
    pub(super) fn node(&self) -> usize {
        let mut nanos = vec![0_u64; self.resources.pools.node_count()];
        for (at, part) in self.parts.iter().enumerate() {
            if let Some(home) = self.home_of(at) {
                nanos[home] += part.nanos;
            }
        }
        (0..nanos.len()).max_by_key(|node| (nanos[*node], Reverse(*node))).unwrap_or(0)
    }

    /// How many queries go over the segments together. Larger groups read scanned rows less often,
    /// but every thread should get some queries.
    pub(super) fn queries_together(&self, threads: usize) -> usize {
        let count = self.query_count();
        let is_shared = |(segment, part): (&SegmentView, &SegmentPlan)| match (segment, part.plan) {
            (_, SearchPlan::Scan) => true,
            (_, SearchPlan::Skip) | (SegmentView::Memory(_), SearchPlan::Index { .. }) => false,
            (SegmentView::Sealed(sealed), SearchPlan::Index { .. }) => sealed
                .index(self.column)
                .is_some_and(|built| Index::takes_many(&built.index().params())),
        };
        let is_any_shared = || self.view.segments.iter().zip(&self.parts).any(is_shared);
        // Segments compete only for one query at a time, and that shortens climbs most.
        let nanos = |climbs: bool| -> u64 {
            let parts = self.parts.iter().filter(|part| part.climb.is_some() == climbs);
            parts.map(|part| part.nanos).sum()
        };
        if count > 1 && is_any_shared() && nanos(true) <= 4 * nanos(false) {
            count.div_ceil(threads).min(self.resources.together_max)
        } else {
            1
        }
    }

    /// Splits a segment into portions if scanning it for `queries` queries takes long.
    pub(super) fn portions(&self, segment: usize, queries: usize) -> Vec<Portion> {
        let threads = self.resources.pools.search_threads();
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
}

/// The number of portions for a scan on `threads` threads.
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
