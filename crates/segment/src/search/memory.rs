//! Searches segments in memory by their graph, and scans the rows that the graph lacks.

use super::climbs::Climbing;
use super::indexes::Round;
use super::scans::Scan;
use super::{Question, SegmentPlan, Target};

use crate::auditor::Find;
use crate::memory::{GrowingGraph, Linked, MemoryView, Retained};
use crate::scratches::Buffers;
use crate::sealed::SealedView;
use crate::view::SegmentView;
use std::sync::Arc;
use vicinal_index::{Attempt, Guide, KeyRange, Neighbor, Search as IndexSearch, SearchError, Work};
use vicinal_planner::{EffortUnit, Prediction, SearchPlan, Unlinked};
use vicinal_types::{Bitmap, Result, Stopped};

/// One query in the graph of a segment in memory.
#[derive(Clone, Copy)]
struct Walked<'a> {
    query: &'a [u8],
    graph: &'a GrowingGraph,
    linked: Linked<'a>,
    allowed: Option<&'a Arc<Bitmap>>,
}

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
            && sealed.proxy_count() == 0
            && retained.memory.graph(self.column).is_some()
            && self.zero_rows(&sealed.file.rows).is_none();
        is_used.then_some(retained)
    }

    /// The searched rows of all tenants in a segment, of which so many pass.
    fn rows_of(&self, memory: &MemoryView, passing: u64) -> u64 {
        match (&self.filter, memory.masked) {
            (None, None) => passing,
            (_, masked) => memory.searched_count() + masked.unwrap_or(0),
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
            let visible = graph.inserted().min(memory.row_count);
            let linked = Linked { view: memory, visible, vicinity: None };
            let attempt =
                self.search_graph(Walked { query, graph, linked, allowed }, target, buffers)?;
            work += attempt.work;
            if let Some(nearest) = attempt.neighbors {
                buffers.found.extend_from_slice(&nearest);
                buffers.scratch.give_back(nearest);
                if work.is_cut {
                    buffers.work += work;
                    return Err(Stopped::Deadline);
                }
                scanned_from = visible;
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

    /// Whether a graph's walk can go on from that over its base. It then leaves out rows that lose against
    /// the base's, and only the nearest `k` of all are sure to be among the others.
    pub(super) fn may_go_onward(&self, graph: &GrowingGraph) -> bool {
        graph.is_extension() && self.keys == KeyRange::ALL && self.passed_over.is_none()
    }

    /// The nearest of the rows that a graph has, unless they are to be scanned.
    fn search_graph(
        &self,
        walked: Walked<'_>,
        target: Target<'_>,
        buffers: &mut Buffers,
    ) -> Result<Attempt, Stopped> {
        let Walked { graph, linked: Linked { view: memory, .. }, .. } = walked;
        let replan = |wanted| {
            let passing = target.part.passing.count;
            let verdicts = graph.auditor.verdicts();
            let indexed = graph.indexed(&verdicts, self.rows_of(memory, passing), memory.row_count);
            self.choose(&indexed, passing, wanted, self.cost)
        };
        let alone = |target: Target<'_>, buffers: &mut Buffers| {
            self.widen(EffortUnit::Candidates, target, replan, |round| {
                round.climb.inspect(|_| graph.note_walk());
                self.walk_graph(walked, round, buffers)
            })
        };
        let SearchPlan::Index { effort } = target.part.plan else { return alone(target, buffers) };
        if !self.may_go_onward(graph) {
            return alone(target, buffers);
        }
        let round = Round { wanted: self.k.max(target.k), effort, climb: target.part.climb };
        let onward = self.walk_onward(walked, round, buffers)?;
        if onward.neighbors.is_some() {
            return Ok(onward);
        }
        // The plan was priced as an onward walk, and a scan may be cheaper than any other.
        let Prediction { plan, climb, .. } = replan(round.wanted);
        let part = SegmentPlan { plan, climb: climb.or(round.climb), ..target.part.clone() };
        let mut attempt = alone(Target { part: &part, ..target }, buffers)?;
        attempt.work += onward.work;
        Ok(attempt)
    }

    /// Goes on from the walk over an extension's base. There are no rows if this query has had no such
    /// walk, or if the ledger does not vouch for going on.
    fn walk_onward(
        &self,
        walked: Walked<'_>,
        round: Round,
        buffers: &mut Buffers,
    ) -> Result<Attempt, Stopped> {
        let vicinity = buffers.competes.then(|| walked.graph.take_vicinity(&mut buffers.scratch));
        let Some(vicinity) = vicinity.flatten() else { return Ok(Attempt::default()) };
        let linked = Linked { vicinity: Some(&vicinity), ..walked.linked };
        let climb = round.climb.and_then(|climb| climb.onward(vicinity.beam()));
        let attempt = if climb.is_some() == round.climb.is_some() {
            self.walk_graph(Walked { linked, ..walked }, Round { climb, ..round }, buffers)
        } else {
            Ok(Attempt::default())
        };
        buffers.scratch.put_vicinity(vicinity);
        attempt
    }

    fn walk_graph(
        &self,
        Walked { query, graph, linked, allowed }: Walked<'_>,
        round: Round,
        buffers: &mut Buffers,
    ) -> Result<Attempt, Stopped> {
        let search = IndexSearch {
            allowed: allowed.map(|rows| &**rows),
            partial_ok: self.takes_partial,
            ..IndexSearch::new(round.wanted, round.effort)
        };
        let Some(climb) = round.climb else {
            let search = IndexSearch { competes: buffers.competes, ..search };
            let scratch = &mut buffers.scratch;
            return graph.search(linked, query, &search, Guide::Own, scratch, &self.cancel);
        };
        let find: Find<'_> = &|effort, guide, scratch| {
            let search = IndexSearch { k: climb.ladder.group.wanted(), effort, ..search };
            Ok(graph.search(linked, query, &search, guide, scratch, &self.cancel)?)
        };
        let GrowingGraph { auditor, gauge, .. } = graph;
        let Linked { visible: rows, vicinity, .. } = linked;
        let climbing = Climbing { query, auditor, gauge, rows, allowed, vicinity };
        self.climb(climb, &climbing, find, buffers).map_err(|error| match error {
            SearchError::Stopped(stopped) => stopped,
            SearchError::Engine(_) => unreachable!("a growing graph is our own"),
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
