//! Searches segments in memory by their graph, and scans the rows that the graph lacks.

use super::scans::Scan;
use super::ways::memory_indexed;
use super::{Question, Target};

use crate::memory::{MemoryView, Retained};
use crate::scratches::Buffers;
use crate::sealed::SealedView;
use crate::view::SegmentView;
use vicinal_index::{Neighbor, Search as IndexSearch, Work};
use vicinal_planner::{EffortUnit, Unlinked};
use vicinal_types::{Bitmap, Result, Stopped};

impl Question {
    /// The segment's in-memory form, if it has a graph and is the form to search.
    pub(crate) fn memory_of<'a>(&self, segment: &'a SegmentView) -> Option<&'a MemoryView> {
        let memory = match segment {
            SegmentView::Memory(memory) => memory,
            SegmentView::Sealed(sealed) => &*self.retained(sealed)?.memory,
        };
        memory.graph(self.column).map(|_| memory)
    }

    /// The in-memory form of a sealed segment, if it should be searched. Never with a filter, whose
    /// result uses the file's row numbers.
    pub fn retained<'a>(&self, sealed: &'a SealedView) -> Option<&'a Retained> {
        let retained = sealed.retained.as_ref().filter(|_| self.filter.is_none())?;
        let is_used = sealed.index(self.column).is_none()
            && retained.memory.graph(self.column).is_some()
            && self.zero_rows(&sealed.file.rows).is_none();
        is_used.then_some(retained)
    }

    /// The live rows of all tenants in a segment, of which so many pass.
    fn rows_of(&self, memory: &MemoryView, passing: u64) -> u64 {
        match (&self.filter, memory.masked) {
            (None, None) => passing,
            (_, masked) => memory.live_count() + masked.unwrap_or(0),
        }
    }

    /// The rows from `first` on, by the way that they are scanned. `passing` of all rows pass.
    pub(super) fn unlinked(&self, memory: &MemoryView, first: u32, passing: u64) -> Unlinked {
        let mut unlinked = Unlinked::default();
        for some in memory.stretches(self.column, first..memory.row_count) {
            let mut plain = some.rows.len();
            some.part.codes.read(|pieces| {
                for piece in pieces.filter(|of| self.scans_codes(&some, of, memory.is_sparse())) {
                    unlinked.coded += piece.rows.len() as u64;
                    plain -= some.within(&piece.rows).len();
                }
            });
            unlinked.plain += plain as u64 * passing / u64::from(memory.row_count);
        }
        unlinked
    }

    /// Adds the nearest rows of a segment in memory to the rows found: `k` from its graph and `k`
    /// from the remaining rows.
    pub(crate) fn search_memory(
        &self,
        query: &[u8],
        memory: &MemoryView,
        allowed: Option<&Bitmap>,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let &mut Buffers { ref mut scratch, ref mut top, ref mut found, competes, .. } = buffers;
        let mut work = Work::default();
        let mut scanned_from = 0;
        if let Some(graph) = memory.graph(self.column) {
            let visible = graph.inserted().min(memory.row_count);
            let passing = || allowed.map_or(memory.row_count.into(), |rows| rows.count() as u64);
            let replan = |wanted| {
                let (asked, passing) = (graph.asked_curve(), passing());
                let indexed = memory_indexed(graph, &asked, self.rows_of(memory, passing));
                self.choose(&indexed, passing, wanted, self.cost)
            };
            let nearest =
                self.widen(EffortUnit::Candidates, target, replan, |wanted, effort| {
                    let (partial_ok, search) =
                        (self.takes_partial, IndexSearch::new(wanted, effort));
                    let search = IndexSearch { allowed, competes, partial_ok, ..search };
                    graph.search(memory, visible, query, &search, scratch, &self.cancel).map(Some)
                })?;
            if let Some(nearest) = nearest {
                found.extend_from_slice(&nearest.neighbors);
                work += nearest.work;
                scratch.give_back(nearest.neighbors);
                if work.is_cut {
                    buffers.work += work;
                    return Err(Stopped::Deadline);
                }
                scanned_from = visible;
            }
        }
        top.reset_among(target.k, self.keys);
        let order = |a, b| name_order(memory, a, b);
        let mut scanned = memory.stretches(self.column, scanned_from..memory.row_count);
        let mut scan = Scan {
            query,
            allowed,
            k: target.k,
            order: &order,
            top,
            work: &mut work,
            is_sparse: memory.is_sparse(),
            competes,
        };
        let outcome = scanned.try_for_each(|some| self.scan_some(&some, &mut scan, scratch));
        top.settle(&order);
        let of_graph = found.len();
        top.drain_into(found);
        if competes {
            scratch.add_rivals(&found[of_graph..]);
        }
        buffers.work += work;
        outcome.map(|()| work.distances)
    }

    /// [`search_memory`](Self::search_memory) for a sealed segment. The results use the sealed row
    /// numbers.
    pub(crate) fn search_retained(
        &self,
        query: &[u8],
        retained: &Retained,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let live = retained.live.as_deref();
        let outcome = self.search_memory(query, &retained.memory, live, target, buffers);
        // Rows that were not sealed were deleted before, so none of them is found.
        buffers.found.retain_mut(|Neighbor { row, .. }| {
            let sealed = retained.sealed_row(*row);
            *row = sealed.unwrap_or(*row);
            sealed.is_some()
        });
        outcome
    }
}

/// The order of two rows by their names.
fn name_order(memory: &MemoryView, a: u32, b: u32) -> std::cmp::Ordering {
    let name = |row| {
        let (chunk, row) = memory.locate(row);
        chunk.rows.name(row)
    };
    name(a).cmp(&name(b))
}
