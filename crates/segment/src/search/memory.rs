//! Searches segments in memory by their graph, and scans the rows that the graph lacks.

use super::climbs::Climbing;
use super::scans::Scan;
use super::{Question, Target};

use crate::auditor::Find;
use crate::memory::{GrowingGraph, Linked, MemoryView, Retained};
use crate::scratches::Buffers;
use crate::sealed::SealedView;
use crate::view::SegmentView;
use std::sync::Arc;
use vicinal_index::{Attempt, Guide, Neighbor, Search as IndexSearch, SearchError, Work};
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
        allowed: Option<&Arc<Bitmap>>,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<u64, Stopped> {
        let mut work = Work::default();
        let mut scanned_from = 0;
        if let Some(graph) = memory.graph(self.column) {
            let linked = Linked { view: memory, visible: graph.inserted().min(memory.row_count) };
            let attempt = self.search_graph(query, graph, linked, allowed, target, buffers)?;
            work += attempt.work;
            if let Some(nearest) = attempt.neighbors {
                buffers.found.extend_from_slice(&nearest);
                buffers.scratch.give_back(nearest);
                if work.is_cut {
                    buffers.work += work;
                    return Err(Stopped::Deadline);
                }
                scanned_from = linked.visible;
            }
        }
        let &mut Buffers { ref mut scratch, ref mut top, ref mut found, competes, .. } = buffers;
        top.reset_among(target.k, self.keys);
        let order = |a, b| name_order(memory, a, b);
        let mut scanned = memory.stretches(self.column, scanned_from..memory.row_count);
        let mut scan = Scan {
            query,
            allowed: allowed.map(|rows| &**rows),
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

    /// The nearest of the rows that a graph has, unless they are to be scanned.
    fn search_graph(
        &self,
        query: &[u8],
        graph: &GrowingGraph,
        linked: Linked<'_>,
        allowed: Option<&Arc<Bitmap>>,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<Attempt, Stopped> {
        let Linked { view: memory, visible } = linked;
        let GrowingGraph { auditor, gauge, .. } = graph;
        let replan = |wanted| {
            let passing = target.part.passing.count;
            let verdicts = auditor.verdicts();
            let indexed = graph.indexed(&verdicts, self.rows_of(memory, passing), memory.row_count);
            self.choose(&indexed, passing, wanted, self.cost)
        };
        self.widen(EffortUnit::Candidates, target, replan, |round| {
            let search = IndexSearch {
                allowed: allowed.map(|rows| &**rows),
                partial_ok: self.takes_partial,
                ..IndexSearch::new(round.wanted, round.effort)
            };
            let Some(climb) = round.climb else {
                let search = IndexSearch { competes: buffers.competes, ..search };
                return graph.search(
                    linked,
                    query,
                    &search,
                    Guide::Own,
                    &mut buffers.scratch,
                    &self.cancel,
                );
            };
            let find: Find<'_> = &|effort, guide, scratch| {
                let search = IndexSearch { k: climb.ladder.group.wanted(), effort, ..search };
                Ok(graph.search(linked, query, &search, guide, scratch, &self.cancel)?)
            };
            let climbing = Climbing { query, auditor, gauge, rows: visible, allowed };
            self.climb(climb, &climbing, find, buffers).map_err(|error| match error {
                SearchError::Stopped(stopped) => stopped,
                SearchError::Engine(_) => unreachable!("a growing graph is our own"),
            })
        })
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
        let live = retained.live.as_ref();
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
