//! The graphs that rows were in before they were sealed or merged. A new index starts from them.

use std::borrow::Cow;
use vicinal_index::{Extension, Former, GrowingRecords, Index, RowMap};
use vicinal_segment::{BuiltIndex, IndexRef, SealedView};
use vicinal_types::{Bitmap, ColumnId};

/// A graph over a segment, some of whose rows go into a new segment.
pub(crate) struct Origin<'a> {
    graph: Graph<'a>,
    /// Where the graph's rows go.
    kept: Cow<'a, RowMap>,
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
    /// The graph over the rows of a sealed segment, some of which are `kept`. It is the segment's index,
    /// or its in-memory graph until that is built.
    pub(crate) fn new(view: &'a SealedView, column: ColumnId, kept: &'a RowMap) -> Option<Self> {
        let rows = view.file.rows.len() as usize;
        let built = view.index(column).filter(|built| !built.is_interim);
        if let Some(index) = built.map(BuiltIndex::index) {
            return Some(Self {
                graph: Graph::Built(index),
                kept: Cow::Borrowed(kept),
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
        let members = growing.members();
        let is_member = |row: u32| {
            members.as_ref().is_none_or(|of| row as usize >= of.len() || of.contains(row))
        };
        let mut of_memory = RowMap::default();
        for (sealed, row) in (0..).zip(retained.memory_rows()).filter(|(_, row)| is_member(**row)) {
            kept.get(sealed).inspect(|place| of_memory.insert(*row, *place));
        }
        Some(Self { graph, kept: Cow::Owned(of_memory), built: None, rows })
    }

    /// The number of its rows in the new segment.
    pub(crate) fn kept_count(&self) -> usize {
        self.kept.count()
    }

    /// Those of the new segment's `rows` that come from elsewhere, ascending.
    pub(crate) fn other_rows(&self, rows: u32) -> Vec<u32> {
        let mut others = Bitmap::full(rows as usize);
        let own = (0..).take(self.rows).filter_map(|row| self.kept.get(row));
        own.for_each(|row| _ = others.remove(row));
        others.iter().collect()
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
        let kept = RowMap::clone(&self.kept);
        match &self.graph {
            Graph::Built(index) => Former::of(index, kept),
            Graph::Growing(graph) => Some(Former::growing(graph, kept)),
            Graph::Extension { fresh, base } => Some(fresh.former(base, kept)),
        }
    }
}
