//! Graphs that rows were in before they were sealed or merged: a new index begins with them.

use std::borrow::Cow;
use vicinal_index::{Former, GrowingRecords};
use vicinal_segment::{BuiltIndex, IndexRef, SealedView};
use vicinal_types::{ColumnId, IndexParams, RecallCurve};

/// A graph over rows of a segment, of which some go into a new one.
pub(crate) struct Origin<'a> {
    graph: Graph<'a>,
    /// Those rows of the graph, ascending.
    kept: Cow<'a, [u32]>,
    /// The row that the first of them is in the new segment.
    first_row: u32,
    /// The index, unless it grows.
    built: Option<&'a BuiltIndex>,
}

enum Graph<'a> {
    Built(IndexRef<'a>),
    Growing(&'a GrowingRecords),
}

impl<'a> Origin<'a> {
    /// The graph over the rows `kept`, ascending, of a sealed segment: its index, or what is
    /// there in memory until it has one.
    pub(crate) fn new(
        view: &'a SealedView,
        column: ColumnId,
        kept: &'a [u32],
        first_row: u32,
    ) -> Option<Self> {
        let built = view.index(column).filter(|built| !built.is_interim);
        if let Some(index) = built.map(BuiltIndex::index) {
            return Some(Self { graph: Graph::Built(index), kept: kept.into(), first_row, built });
        }
        let retained = view.retained.as_ref()?;
        let graph = Graph::Growing(retained.memory.graph(column)?.records()?);
        Some(Self { graph, kept: retained.rows_of(kept).into(), first_row, built: None })
    }

    /// What was measured of a graph like a new one that had its `rows`, and others that are gone
    /// since: among fewer rows searches find a little more.
    pub(crate) fn measured(&self, params: &IndexParams, rows: u32) -> Option<&'a [RecallCurve]> {
        let built = self.built.filter(|built| built.measured().is_some())?;
        let is_alike = built.index().params().with_seed(0) == params.with_seed(0);
        let is_alike = is_alike && matches!(params, IndexParams::Graph(_));
        (is_alike && self.kept.len() == rows as usize).then_some(&built.curves)
    }

    /// What the index library needs of it, unless the index is no such graph.
    pub(crate) fn former(&self) -> Option<Former<'_>> {
        match &self.graph {
            Graph::Built(index) => Former::of(index, &self.kept, self.first_row),
            Graph::Growing(graph) => Some(Former::growing(graph, &self.kept, self.first_row)),
        }
    }
}
