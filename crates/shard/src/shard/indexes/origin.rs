//! The graphs that rows were in before they were sealed or merged. A new index starts from them.

use std::borrow::Cow;
use vicinal_index::{Extension, Former, GrowingRecords, Index};
use vicinal_segment::{BuiltIndex, IndexRef, SealedView};
use vicinal_types::ColumnId;

/// A graph over a segment, some of whose rows go into a new segment.
pub(crate) struct Origin<'a> {
    graph: Graph<'a>,
    /// The graph's rows that are kept, ascending.
    kept: Cow<'a, [u32]>,
    /// The number of the first kept row in the new segment.
    first_row: u32,
    /// The built index, or `None` for a growing graph.
    built: Option<&'a BuiltIndex>,
    /// The rows of its segment, deleted ones included.
    pub(crate) rows: usize,
}

enum Graph<'a> {
    Built(IndexRef<'a>),
    Growing(&'a GrowingRecords),
    Extension { fresh: &'a Extension, base: Index },
}

impl<'a> Origin<'a> {
    /// The graph over the rows `kept`, ascending, of a sealed segment. It is the segment's index,
    /// or its in-memory graph until that is built.
    pub(crate) fn new(
        view: &'a SealedView,
        column: ColumnId,
        kept: &'a [u32],
        first_row: u32,
    ) -> Option<Self> {
        let rows = view.file.rows.len() as usize;
        let built = view.index(column).filter(|built| !built.is_interim);
        if let Some(index) = built.map(BuiltIndex::index) {
            return Some(Self {
                graph: Graph::Built(index),
                kept: kept.into(),
                first_row,
                built,
                rows,
            });
        }
        let retained = view.retained.as_ref()?;
        let growing = retained.memory.graph(column)?;
        let graph = match growing.with_base() {
            Some((fresh, base)) => Graph::Extension { fresh, base },
            None => Graph::Growing(growing.records()?),
        };
        Some(Self { graph, kept: retained.rows_of(kept).into(), first_row, built: None, rows })
    }

    /// The number of its rows in the new segment.
    pub(crate) fn kept_count(&self) -> usize {
        self.kept.len()
    }

    /// This graph, if it was measured and the new graph is walked in the same way.
    pub(crate) fn measured(&self, new: &Index) -> Option<&'a BuiltIndex> {
        let built = self.built.filter(|built| built.measured().is_some())?;
        let (former, params) = (built.index(), new.params());
        let is_alike = former.params().with_seed(0) == params.with_seed(0)
            && params.has_records()
            && former.has_handicap() == new.has_handicap()
            && former.has_lists() == new.has_lists();
        is_alike.then_some(built)
    }

    /// The graph in the form that the index library needs, or `None` if the index is not a suitable
    /// graph.
    pub(crate) fn former(&self) -> Option<Former<'_>> {
        match &self.graph {
            Graph::Built(index) => Former::of(index, &self.kept, self.first_row),
            Graph::Growing(graph) => Some(Former::growing(graph, &self.kept, self.first_row)),
            Graph::Extension { fresh, base } => {
                Some(fresh.former(base, &self.kept, self.first_row))
            }
        }
    }
}
