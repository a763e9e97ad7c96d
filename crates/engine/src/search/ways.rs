//! The ways through a segment, as the planner sees it.

use super::{Asked, Part};
use arc_swap::Guard;
use vicinal_index::KeyRange;
use vicinal_planner::{
    Calibration, Candidates, DiskReads, EffortUnit, Indexed, RowCost, SearchPlan, Segment,
    plan_search,
};
use vicinal_segment::{
    AskedCurve, BuiltIndex, GrowingGraph, LearnedCurves, Passing, Recalls, SealedView, SegmentView,
    Worth,
};
use vicinal_types::{Density, Effort, IndexParams};

/// What users' queries taught about the index of a segment.
pub(super) struct Taught {
    curves: LearnedCurves,
    /// The same of searches by the filter at hand.
    filtered: AskedCurve,
}

impl Asked {
    /// Counts the search, and keeps a query now and then, to be asked again when there is
    /// time: of those for a recall among all rows.
    pub(super) fn keep_sample(&self) {
        if let Ok(shard) = self.live.shard() {
            let queries = self.query_count() as u64;
            shard.count_queries(queries, self.k, self.search.effort, self.search.filter.is_some());
        }
        if self.filter.is_none()
            && self.is_plain()
            && let Ok(shard) = self.live.shard()
        {
            let asked = (self.column, self.k, None);
            shard.record(asked, Worth::Sample, &self.queries, self.kind.row_bytes());
        }
    }

    /// Whether it is one of those that are asked again when there is time: for a recall, among
    /// all rows but for a filter.
    fn is_plain(&self) -> bool {
        self.grouping.is_none()
            && self.paging.is_none()
            && self.keys == KeyRange::ALL
            && matches!(self.search.effort, Effort::MinRecall(_))
    }

    /// Keeps a query now and then of those by a filter that is often searched by.
    pub(super) fn keep_filtered_sample(&self, parts: &[Part]) {
        let large = parts.iter().filter(|part| part.passing.count >= Recalls::ROWS_MIN.into());
        let found = large.filter_map(|part| part.passing.found.as_ref());
        if let Some(filter) = &self.filter
            && self.is_plain()
            && let Some(worth @ (Worth::Sample | Worth::Everything)) =
                found.map(|found| found.count()).max()
            && let Ok(shard) = self.live.shard()
        {
            let asked = (self.column, self.k, Some(filter));
            shard.record(asked, worth, &self.queries, self.kind.row_bytes());
        }
    }

    /// Every way through a segment of which these rows pass.
    pub(super) fn candidates(&self, segment: &SegmentView, passing: &Passing) -> Candidates {
        if let Some(partial) = &passing.partial {
            let asked = partial.asked_curve();
            return self.partial_ways(segment.live_count(), passing.count, partial.indexed(&asked));
        }
        let (taught, asked);
        let graph = self.memory_of(segment).and_then(|memory| memory.graph(self.column));
        let index = match (graph, segment) {
            (Some(graph), _) => {
                asked = graph.asked_curve();
                Some(memory_indexed(graph, &asked, segment.live_count()))
            }
            (None, SegmentView::Sealed(sealed)) => {
                taught = self.taught_of(sealed, passing);
                self.file_indexed(sealed, &taught)
            }
            (None, SegmentView::Memory(_)) => None,
        };
        let k = index.as_ref().map_or(self.k, |index| self.first_k(index.unit()));
        let is_coded = self.is_coded(segment);
        let counts = (segment.live_count(), passing.density);
        let row = match segment {
            SegmentView::Sealed(sealed) => self.cost_in(sealed),
            SegmentView::Memory(_) => self.cost,
        };
        self.ways(counts, index, (k, is_coded), row)
    }

    /// What reading the answer's columns from the disk takes: a page for each value, as long as
    /// the columns have so many.
    pub(super) fn columns_nanos(&self) -> u64 {
        let (mut part, mut pages) = (0.0_f32, 0);
        for segment in &self.view.segments {
            if let SegmentView::Sealed(sealed) = segment
                && let Some(rows) = sealed.file.rows.vectors(self.column)
                && rows.vectors.on_disk().part() > 0.0
            {
                part = part.max(rows.vectors.on_disk().part());
                let vectors = sealed.file.rows.vectors.iter();
                let vectors: usize = vectors.map(|(_, part)| part.vectors.bytes().len()).sum();
                pages += sealed.file.file_bytes.saturating_sub(vectors as u64) / 4_096;
            }
        }
        if pages == 0 {
            return 0;
        }
        let names = &self.search.columns;
        let are_all = names.iter().any(|name| name.starts_with('*'));
        let columns =
            if are_all { self.live.info.spec.schema.columns().len() } else { names.len() };
        let values = (self.query_count() * self.search.k * (1 + columns)) as f64;
        let read = values.min(pages as f64) * f64::from(part);
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let nanos = (read * self.cost.disk.together_page_nanos) as u64;
        nanos
    }

    /// What comparing with a row of a segment in a file takes, and reading its index.
    pub(super) fn cost_in(&self, sealed: &SealedView) -> RowCost {
        let rows = sealed.file.rows.vectors(self.column);
        let index = sealed.index(self.column).map_or(0.0, BuiltIndex::part_on_disk);
        let rows = rows.map_or(0.0, |part| part.vectors.on_disk().part());
        let (rows, index, wanted) = (rows.into(), index.into(), self.k as f64);
        let disk = DiskReads { rows, index, wanted, ..self.cost.disk };
        RowCost { disk, ..self.cost }
    }

    /// Whether codes rule out rows of a segment that is scanned.
    fn is_coded(&self, segment: &SegmentView) -> bool {
        match segment {
            SegmentView::Sealed(sealed) => {
                let part = sealed.file.rows.vectors(self.column);
                part.is_some_and(|part| part.has_useful_codes())
            }
            SegmentView::Memory(memory) => {
                let mut parts = memory.stretches(self.column, 0..memory.row_count);
                parts.any(|some| some.part.has_useful_codes())
            }
        }
    }

    /// Every way to the nearest `k` of those of a segment's rows that pass, which may have
    /// codes.
    pub(super) fn ways(
        &self,
        (rows, passing): (u64, Density),
        index: Option<Indexed<'_>>,
        (k, is_coded): (usize, bool),
        row: RowCost,
    ) -> Candidates {
        // Exact as well, and rows that are too near take no room.
        let is_near = self.keys.least > f32::NEG_INFINITY;
        let index = index.filter(|index| index.unit() != EffortUnit::Nothing || !is_near);
        let segment = Segment { rows, passing, index, row, is_coded };
        plan_search(self.search.effort, k, &segment)
    }

    /// How `k` rows of a segment with an index are found, that are more than was planned for.
    pub(super) fn choose(
        &self,
        indexed: &Indexed<'_>,
        passing: u64,
        k: usize,
        row: RowCost,
    ) -> SearchPlan {
        let counts = (indexed.rows, Density::strewn(passing, indexed.rows));
        let found = self.ways(counts, Some(*indexed), (k, false), row).best();
        self.went_farther(found.recall);
        found.plan
    }

    /// What the planner looks at of a sealed segment with an index.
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
        let has_codes = matches!(params, IndexParams::Graph(_));
        let filtered = taught.filtered.as_deref().map(Calibration::of);
        Some(Indexed { rows, params, has_codes, calibration, curves, filtered })
    }

    /// What users' queries taught about a segment's index, of which these rows pass.
    pub(super) fn taught_of(&self, sealed: &SealedView, passing: &Passing) -> Taught {
        let built = sealed.index(self.column);
        let filtered = passing.found.as_ref().zip(built);
        let filtered =
            filtered.map(|(found, built)| found.curve(self.column, built.index().params()));
        Taught {
            curves: built.map(BuiltIndex::learned_curves),
            filtered: filtered.unwrap_or_else(|| Guard::from_inner(None)),
        }
    }
}

/// What the planner looks at of a segment in memory with a graph, of so many rows that
/// live.
pub(super) fn memory_indexed<'a>(
    graph: &GrowingGraph,
    asked: &'a AskedCurve,
    rows: u64,
) -> Indexed<'a> {
    let (params, calibration) = (graph.params(), graph.calibration(asked));
    Indexed { rows, params, has_codes: false, calibration, curves: &[], filtered: None }
}
