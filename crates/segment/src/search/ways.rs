//! The ways through a segment, as the planner sees it.

use super::{Question, SegmentPlan};
use crate::filters::Passing;
use crate::pack::FarColumns;
use crate::sealed::{BuiltIndex, PartialIndex, SealedView};
use crate::view::{SegmentView, View};
use std::borrow::BorrowMut;
use std::sync::Arc;
use vicinal_index::FarLists;
use vicinal_planner::{
    Calibration, Candidates, DiskReads, EffortUnit, FarForecast, FarListFacts, FarSegment, Indexed,
    Prediction, RowCost, Segment, Verdicts, Way, partial_index_after, plan_search,
};
use vicinal_types::{Density, Effort, Result};

/// A recall that any graph promises, given enough effort.
const RECALL_EASY: f32 = 0.98;

/// If fewer than one row in so many passes, the base of an extension is unlikely to be walked.
const ONWARD_ONE_IN: u64 = 32;

impl Question {
    /// The live rows of a segment that may be found. A plan needs them [as they are compared](Self::compared).
    pub fn passing(&self, segment: &SegmentView) -> Result<Passing> {
        if !segment.has_vectors(self.column) {
            return Ok(Passing::default());
        }
        let passing = match &self.filter {
            Some(filter) => filter.passing(segment, &self.cancel)?,
            None => Passing::live(segment),
        };
        Ok(self.comparable(segment, passing))
    }

    /// Turns the live rows that may be found in each segment into those that are compared, and gives them their
    /// partial indexes.
    pub fn compared(&self, view: &View, passing: &mut [impl BorrowMut<Passing>]) {
        view.pass_to_proxies(passing);
        self.add_partial_indexes(view, passing);
    }

    /// The second half of [`compared`](Self::compared).
    pub fn add_partial_indexes(&self, view: &View, passing: &mut [impl BorrowMut<Passing>]) {
        for (segment, passing) in view.segments.iter().zip(passing) {
            self.add_partial_index(segment, passing.borrow_mut());
        }
    }

    fn add_partial_index(&self, segment: &SegmentView, passing: &mut Passing) {
        let (SegmentView::Sealed(sealed), Some(found)) = (segment, &passing.found) else { return };
        let partial = sealed.index(self.column).and_then(|built| built.partial.get(found));
        let Some(partial) = partial.filter(|partial| partial.suits(sealed)) else { return };
        let mut beside = None;
        if sealed.proxy_count() > 0 {
            let Some(lacking) = passing.rows.as_ref().and_then(|rows| partial.lacking(rows)) else {
                return;
            };
            beside = Some(lacking).filter(|rows| rows.count() > 0);
        }
        let count = passing.count - beside.as_ref().map_or(0, |rows| rows.count() as u64);
        if self.is_promised(&partial, segment, count) {
            passing.partial = Some(partial);
            passing.beside_partial = beside.map(Arc::new);
        }
    }

    /// Every way through a segment, given the rows that are [compared](Self::compared).
    pub fn candidates(&self, segment: &SegmentView, passing: &Passing) -> Candidates {
        if let Some(partial) = &passing.partial {
            return self.partial_ways(
                segment,
                passing.indexed_count(),
                partial.indexed(&partial.auditor.verdicts()),
            );
        }
        let first_k = || self.first_k(EffortUnit::Lists(0));
        if let Some(ways) = segment.far().and_then(|far| {
            self.far_facts(far, passing.count, first_k(), |facts| {
                facts.ways(self.effort, first_k())
            })
        }) {
            return ways;
        }
        let verdicts;
        let graph = self.memory_of(segment).and_then(|memory| memory.graph(self.column));
        // A graph also has the rows that a tenant's view masks.
        let masked = self.memory_of(segment).and_then(|memory| memory.masked).unwrap_or(0);
        let rows = segment.searched_count() + masked;
        let index = match (graph, segment) {
            (Some(graph), _) => {
                verdicts = graph.auditor.verdicts();
                let all = self.memory_of(segment).map_or(0, |memory| memory.row_count);
                Some(graph.indexed(&verdicts, rows, all))
            }
            (None, SegmentView::Sealed(sealed)) => match sealed.index(self.column) {
                Some(built) => {
                    verdicts = built.auditor.verdicts();
                    Some(file_indexed(sealed, built, &verdicts))
                }
                None => None,
            },
            (None, SegmentView::Memory(_)) => None,
        };
        let k = index.as_ref().map_or(self.k, |index| self.first_k(index.unit()));
        let is_coded = self.is_coded(segment);
        let passing = passing.density;
        let row = match segment {
            SegmentView::Sealed(sealed) => self.cost_in(sealed),
            SegmentView::Memory(_) => self.cost,
        };
        let mut ways = self.ways(k, Segment { rows, passing, index, row, is_coded });
        let goes_onward = graph.is_some_and(|graph| self.may_go_onward(graph))
            && passing.count * ONWARD_ONE_IN >= rows;
        if let Some(index) = index.filter(|_| goes_onward) {
            ways = ways.going_onward(k, &index, row);
        }
        match self.memory_of(segment).zip(graph) {
            Some((memory, graph)) => {
                let unlinked = self.unlinked(memory, graph.inserted(), passing.count);
                ways.with_unlinked(unlinked, self.cost)
            }
            None => ways,
        }
    }

    /// What a plan of a far segment takes from the store for one query. None if the column is near.
    pub fn forecast(&self, segment: &SegmentView, part: &SegmentPlan) -> Option<FarForecast> {
        let k = self.first_k(EffortUnit::Lists(0));
        self.far_facts(segment.far()?, part.passing.count, k, |facts| facts.forecast(part.plan))
    }

    /// Describes a far segment to the planner, for a search of `k` rows. None if the column is near.
    pub(super) fn far_facts<T>(
        &self,
        far: &FarColumns,
        passing: u64,
        k: usize,
        ask: impl FnOnce(&FarSegment<'_>) -> T,
    ) -> Option<T> {
        let of = far.vectors(self.column)?;
        let reach = |effort| {
            let reach =
                |lists: &FarLists| (lists.probed(effort, passing), lists.compared(k, effort));
            of.lists.as_ref().map_or((0, 0), reach)
        };
        let lists = of.lists.as_ref().map(|lists| FarListFacts {
            count: lists.list_count().into(),
            code_bytes: far.pack.bytes_of(of.starts[0]..of.piece_of(0)),
            curves: &of.curves,
            reach: &reach,
        });
        let (rows, piece_rows) = (of.order.places.len() as u64, of.piece_rows.into());
        Some(ask(&FarSegment { rows, passing, piece_rows, row: self.cost, lists }))
    }

    /// Whether a partial index can promise the requested recall. For a very high target, the
    /// segment's own index may be better measured.
    fn is_promised(&self, partial: &PartialIndex, segment: &SegmentView, passing: u64) -> bool {
        if !matches!(self.effort, Effort::MinRecall(recall) if recall > RECALL_EASY) {
            return true;
        }
        let ways =
            self.partial_ways(segment, passing, partial.indexed(&partial.auditor.verdicts()));
        ways.all().iter().any(|way| way.way == Way::PartialIndex && way.predicted.is_some())
    }

    /// The ways to search rows that have a partial index.
    pub(super) fn partial_ways(
        &self,
        segment: &SegmentView,
        passing: u64,
        indexed: Indexed<'_>,
    ) -> Candidates {
        let k = self.first_k(indexed.unit());
        let rows = segment.searched_count();
        let (passing, index) = (Density::strewn(passing, rows), Some(indexed));
        self.ways(k, Segment { rows, passing, index, row: self.cost, is_coded: false })
            .by_partial_index()
    }

    /// Whether a partial index pays off, after searches have taken `spent` in total.
    pub fn pays_partial_index(&self, sealed: &SealedView, part: &SegmentPlan, spent: u64) -> bool {
        // Only a graph can pass on its knowledge of these rows to a partial index.
        let is_graph =
            |built: &&BuiltIndex| !built.is_interim && built.index().params().has_records();
        let Some(built) = sealed.index(self.column).filter(is_graph) else { return false };
        let verdicts = built.auditor.verdicts();
        let indexed = file_indexed(sealed, built, &verdicts);
        let (asked, index) = ((self.effort, self.k), (&indexed, part.passing.count));
        let after = partial_index_after(asked, part.nanos, index, (self.vector, self.cost));
        after.is_some_and(|after| spent >= after)
    }

    /// The cost of comparing with a row of a sealed segment, and of reading its index.
    pub(super) fn cost_in(&self, sealed: &SealedView) -> RowCost {
        let rows = sealed.file.rows.vectors_at_hand(self.column);
        let index = sealed.index(self.column).map_or(0.0, BuiltIndex::part_on_disk);
        let rows = rows.map_or(0.0, |part| part.vectors.on_disk().part());
        let (rows, index, wanted) = (rows.into(), index.into(), self.k as f64);
        let disk = DiskReads { rows, index, wanted, ..self.cost.disk };
        RowCost { disk, ..self.cost }
    }

    /// Whether codes rule out rows of a segment that is scanned.
    pub(super) fn is_coded(&self, segment: &SegmentView) -> bool {
        match segment {
            SegmentView::Sealed(sealed) => {
                let part = sealed.file.rows.vectors_at_hand(self.column);
                part.is_some_and(|part| part.has_useful_codes())
            }
            SegmentView::Memory(memory) => {
                let mut parts = memory.stretches(self.column, 0..memory.row_count);
                !memory.is_sparse() && parts.any(|some| some.part.has_useful_codes())
            }
        }
    }

    /// Every way to find the `k` nearest passing rows of a segment. The rows may have codes.
    pub(super) fn ways(&self, k: usize, mut segment: Segment<'_>) -> Candidates {
        // A scan is exact too, and rows that are too near do not use up its slots.
        let is_near = self.keys.least > f32::NEG_INFINITY;
        segment.index.take_if(|index| index.unit() == EffortUnit::Nothing && is_near);
        plan_search(self.effort, k, &segment)
    }

    /// Replans a segment with an index for `k` rows, which is more than first planned.
    pub(super) fn choose(
        &self,
        indexed: &Indexed<'_>,
        passing: u64,
        k: usize,
        row: RowCost,
    ) -> Prediction {
        let (rows, index) = (indexed.rows, Some(*indexed));
        let passing = Density::strewn(passing, rows);
        let found = self.ways(k, Segment { rows, passing, index, row, is_coded: false }).best();
        if found.climb.is_none() {
            self.shortfall.went_farther(found.recall);
        }
        found
    }
}

/// Describes a sealed segment's index for the planner.
pub(super) fn file_indexed<'a>(
    sealed: &SealedView,
    built: &'a BuiltIndex,
    verdicts: &'a Verdicts,
) -> Indexed<'a> {
    let index = built.index();
    Indexed {
        deleted: u64::from(sealed.file.rows.len()) - sealed.searched_count(),
        has_lists: index.has_lists(),
        shared_bits: index.shared_bits(),
        calibration: built.curves.first().map(Calibration::of),
        verdicts: Some(verdicts),
        ..Indexed::new(index.params(), sealed.searched_count())
    }
}
