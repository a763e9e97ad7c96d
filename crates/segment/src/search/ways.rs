//! The ways through a segment, as the planner sees it.

use super::{Question, SegmentPlan};
use crate::filters::Passing;
use crate::memory::GrowingGraph;
use crate::pack::FarColumns;
use crate::recalls::{AskedCurve, Recalls};
use crate::sealed::{AlikeSearches, BuiltIndex, LearnedCurves, Likeness, PartialIndex, SealedView};
use crate::view::SegmentView;
use arc_swap::Guard;
use std::sync::Arc;
use vicinal_index::{FarLists, KeyRange};
use vicinal_planner::{
    Calibration, Candidates, DiskReads, EffortUnit, FarForecast, FarListFacts, FarSegment, Indexed,
    RowCost, SearchPlan, Segment, Way, partial_index_after, plan_search,
};
use vicinal_types::{Density, Effort, Result};

/// A recall that any graph promises, given enough effort.
const RECALL_EASY: f32 = 0.98;

/// Searches are learned from if so many rows pass for each neighbour. Otherwise a scan is near.
const ROWS_PER_NEIGHBOR: u64 = 32;

/// The recall learned from users' queries on a segment's index.
pub(super) struct Taught {
    curves: LearnedCurves,
    /// The recall learned from searches with the current filter.
    filtered: AskedCurve,
    /// The recall learned from searches that are like this one.
    alike: AskedCurve,
}

impl Question {
    /// The rows of a segment that may be found, and their partial index, if any.
    pub fn passing(&self, segment: &SegmentView) -> Result<Passing> {
        if !segment.has_vectors(self.column) {
            return Ok(Passing::default());
        }
        let passing = match &self.filter {
            Some(filter) => filter.passing(segment, &self.cancel)?,
            None => Passing::live(segment),
        };
        let mut passing = self.comparable(segment, passing);
        if let (SegmentView::Sealed(sealed), Some(found)) = (segment, &passing.found) {
            let partial = sealed.index(self.column).and_then(|built| built.partial.get(found));
            let partial = partial.filter(|partial| partial.suits(sealed));

            passing.partial =
                partial.filter(|partial| self.is_promised(partial, segment, passing.count));
        }
        if let (SegmentView::Sealed(sealed), None) = (segment, &passing.partial) {
            passing.alike = self.alike(sealed, passing.count);
        }
        Ok(passing)
    }

    /// The searches of a segment's graph that are like this one. None for the search that its first
    /// curve is for, and for a repeated filter: those learn by themselves.
    fn alike(&self, sealed: &SealedView, passing: u64) -> Option<Arc<AlikeSearches>> {
        let is_plain = self.keys == KeyRange::ALL && self.passed_over.is_none();
        let are_many = passing >= (ROWS_PER_NEIGHBOR * self.k as u64).max(Recalls::ROWS_MIN.into());
        if !is_plain || !are_many || !matches!(self.effort, Effort::MinRecall(_)) {
            return None;
        }
        let (built, k) = (sealed.index(self.column)?, u32::try_from(self.k).ok()?);
        let measured = built.measured().filter(|_| !built.is_interim)?;
        let filter = match self.filter.as_ref().filter(|_| passing < sealed.live_count()) {
            Some(filter) => Some((filter.form_if_new()?, (sealed.live_count() / passing).ilog2())),
            None if k == measured.k => return None,
            None => None,
        };
        let is_graph = EffortUnit::of(&built.index().params()) == EffortUnit::Candidates;
        built.alike.of(is_graph.then_some(Likeness { k, filter })?)
    }

    /// Every way through a segment, given the rows that pass.
    pub fn candidates(&self, segment: &SegmentView, passing: &Passing) -> Candidates {
        if let Some(partial) = &passing.partial {
            let asked = partial.asked_curve();
            return self.partial_ways(segment, passing.count, partial.indexed(&asked));
        }
        let first_k = || self.first_k(EffortUnit::Lists(0));
        if let Some(ways) = segment.far().and_then(|far| {
            self.far_facts(far, passing.count, first_k(), |facts| {
                facts.ways(self.effort, first_k())
            })
        }) {
            return ways;
        }
        let (taught, asked);
        let graph = self.memory_of(segment).and_then(|memory| memory.graph(self.column));
        // A graph also has the rows that a tenant's view masks.
        let masked = self.memory_of(segment).and_then(|memory| memory.masked).unwrap_or(0);
        let rows = segment.live_count() + masked;
        let index = match (graph, segment) {
            (Some(graph), _) => {
                asked = graph.asked_curve();
                Some(memory_indexed(graph, &asked, rows))
            }
            (None, SegmentView::Sealed(sealed)) => {
                taught = self.taught_of(sealed, passing);
                self.file_indexed(sealed, &taught)
            }
            (None, SegmentView::Memory(_)) => None,
        };
        let k = index.as_ref().map_or(self.k, |index| self.first_k(index.unit()));
        let is_coded = self.is_coded(segment);
        let passing = passing.density;
        let row = match segment {
            SegmentView::Sealed(sealed) => self.cost_in(sealed),
            SegmentView::Memory(_) => self.cost,
        };
        let ways = self.ways(k, Segment { rows, passing, index, row, is_coded });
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
        let asked = partial.asked_curve();
        let ways = self.partial_ways(segment, passing, partial.indexed(&asked));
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
        let rows = segment.live_count();
        let (passing, index) = (Density::strewn(passing, rows), Some(indexed));
        self.ways(k, Segment { rows, passing, index, row: self.cost, is_coded: false })
            .by_partial_index()
    }

    /// Whether a partial index pays off, after searches have taken `spent` in total.
    pub fn pays_partial_index(&self, sealed: &SealedView, part: &SegmentPlan, spent: u64) -> bool {
        let taught = self.taught_of(sealed, &part.passing);
        // Only a graph can pass on its knowledge of these rows to a partial index.
        let is_graph =
            |built: &&BuiltIndex| !built.is_interim && built.index().params().has_records();
        let indexed = sealed.index(self.column).filter(is_graph);
        let Some(indexed) = indexed.and_then(|_| self.file_indexed(sealed, &taught)) else {
            return false;
        };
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
    ) -> SearchPlan {
        let (rows, index) = (indexed.rows, Some(*indexed));
        let passing = Density::strewn(passing, rows);
        let found = self.ways(k, Segment { rows, passing, index, row, is_coded: false }).best();
        self.shortfall.went_farther(found.recall);
        found.plan
    }

    /// Describes a sealed segment's index for the planner.
    pub(super) fn file_indexed<'a>(
        &self,
        sealed: &'a SealedView,
        taught: &'a Taught,
    ) -> Option<Indexed<'a>> {
        let built = sealed.index(self.column)?;
        let learned = taught.curves.as_ref().and_then(|learned| learned.as_deref());
        let curves = learned.unwrap_or(&built.curves);
        let calibration = curves.first().map(Calibration::of);
        let (rows, params) = (sealed.live_count(), built.index().params());
        let (has_codes, has_lists) = (params.has_records(), built.index().has_lists());
        let filtered = taught.filtered.as_deref().map(Calibration::of);
        let alike = taught.alike.as_deref().map(Calibration::of);
        Some(Indexed { rows, params, has_codes, has_lists, calibration, curves, filtered, alike })
    }

    /// The recall learned from users' queries on a segment's index, for these passing rows.
    pub(super) fn taught_of(&self, sealed: &SealedView, passing: &Passing) -> Taught {
        let built = sealed.index(self.column);
        let filtered = passing.found.as_ref().zip(built);
        let filtered =
            filtered.map(|(found, built)| found.curve(self.column, built.index().params()));
        Taught {
            curves: built.map(BuiltIndex::learned_curves),
            filtered: filtered.unwrap_or_else(|| Guard::from_inner(None)),
            alike: passing
                .alike
                .as_ref()
                .map_or_else(|| Guard::from_inner(None), |of| of.recalls.curve()),
        }
    }
}

/// Describes the graph of a segment in memory for the planner. `rows` is the number of live rows.
pub(super) fn memory_indexed<'a>(
    graph: &GrowingGraph,
    asked: &'a AskedCurve,
    rows: u64,
) -> Indexed<'a> {
    let (params, calibration) = (graph.params(), graph.calibration(asked));
    Indexed {
        rows,
        params,
        has_codes: false,
        has_lists: false,
        calibration,
        curves: &[],
        filtered: None,
        alike: None,
    }
}
