//! Graphs over segments in memory: searched while rows are inserted, and after the
//! segment was sealed until its file has an index of its own.
//!
//! Such a graph extends that of a sealed segment if one is suitable. Otherwise it stands alone.

mod audits;
mod passing_over;

use super::MemoryView;
use crate::auditor::Auditor;
use crate::index_forms::IndexForms;
use crate::rows::Stretch;
use parking_lot::Mutex;
use passing_over::Passed;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use vicinal_index::{
    Attempt, Extension, ExtensionSearch, Gauge, GrowingHnsw, GrowingRecords, GrowingRows, Guide,
    HnswParams, Index, IndexError, Judge, Scratch, Search, Vectors, Vicinity,
};
use vicinal_planner::{Calibration, Indexed, Verdicts};
use vicinal_types::{Cancel, ColumnId, ElementType, GraphParams, IndexParams, Stopped, VectorType};

/// The recall assumed for a graph of records at a named effort. It is that of word vectors,
/// which are hard. Other data needs less than half the effort.
const OF_RECORDS: Calibration<'_> = Calibration {
    k: 10,
    samples: 0,
    points: &[(16, 0.85), (32, 0.92), (64, 0.955), (128, 0.975), (256, 0.99), (512, 0.995)],
    visits: &[],
};

/// Rows sampled for a graph to learn the distribution of the data.
const SAMPLE_ROWS: u32 = 4_096;

/// A graph over a vector column of a segment in memory.
#[derive(Debug)]
pub struct GrowingGraph {
    /// The vector column.
    pub column: ColumnId,
    params: IndexParams,
    graph: Kind,
    pub(crate) gauge: Gauge,
    pub(crate) auditor: Auditor,
    /// Whether a search has lately walked it from the start.
    is_walked: AtomicBool,
    /// Rank: a leaf.
    passed: Mutex<Passed>,
    /// How many rows it has left out.
    left_out: AtomicU32,
}

/// What became of a row in a graph.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Insertion {
    /// Its neighbours were searched for.
    Linked,
    /// It is a successor, or shares the vertex of its earlier version.
    Passed,
}

/// The first rows of a view, all of which are in its graph.
#[derive(Clone, Copy)]
pub(crate) struct Linked<'a> {
    pub(crate) view: &'a MemoryView,
    pub(crate) visible: u32,
    /// For an extension, where the walk over its base has ended.
    pub(crate) vicinity: Option<&'a Vicinity>,
}

#[derive(Debug)]
enum Kind {
    /// Beside a compact graph. It finds nothing once that is gone.
    Extension { fresh: Box<Extension>, base: Weak<IndexForms> },
    /// For all vectors except binary ones.
    Records(Box<GrowingRecords>),
    /// For binary vectors.
    Hnsw(Box<GrowingHnsw>),
}

impl GrowingGraph {
    /// An empty graph with room for `capacity` rows, which learns from those of the view.
    ///
    /// # Errors
    /// [`IndexError`] for a parameter out of its bounds.
    pub fn new(
        column: ColumnId,
        params: HnswParams,
        kind: VectorType,
        view: &MemoryView,
        capacity: u32,
    ) -> Result<Self, IndexError> {
        let sample = sample(view, column, kind)?;
        let (graph, params) = if kind.element() == ElementType::Binary {
            let graph = Kind::Hnsw(Box::new(GrowingHnsw::new(params, kind, capacity)?));
            (graph, IndexParams::Hnsw(params))
        } else {
            let HnswParams { m, ef_construction, seed, codes: _ } = params;
            let params = GraphParams::inlined(m, ef_construction, seed);
            let graph = Kind::Records(Box::new(GrowingRecords::new(params, &sample, capacity)?));
            (graph, IndexParams::Graph(params))
        };
        Ok(Self::of(column, params, graph, &sample))
    }

    /// An empty extension of a sealed graph. The view has rows with the column.
    pub(crate) fn extending(
        column: ColumnId,
        base: &Arc<IndexForms>,
        view: &MemoryView,
        capacity: u32,
    ) -> Result<Self, IndexError> {
        let first = view.stretches(column, 0..view.row_count).next().expect("there are rows");
        let sample = sample(view, column, first.part.vectors.vector_type())?;
        let fresh = Box::new(Extension::new(&base.mapped, &sample, capacity)?);
        let graph = Kind::Extension { fresh, base: Arc::downgrade(base) };
        Ok(Self::of(column, base.mapped.params(), graph, &sample))
    }

    fn of(column: ColumnId, params: IndexParams, graph: Kind, sample: &Vectors) -> Self {
        let gauge = Gauge::new(sample);
        Self {
            column,
            params,
            graph,
            gauge,
            auditor: Auditor::default(),
            is_walked: AtomicBool::new(false),
            passed: Mutex::default(),
            left_out: AtomicU32::new(0),
        }
    }

    /// The keeper of its ledger.
    pub fn auditor(&self) -> &Auditor {
        &self.auditor
    }

    /// Whether it extends a sealed graph.
    pub fn is_extension(&self) -> bool {
        matches!(self.graph, Kind::Extension { .. })
    }

    pub(crate) fn extends(&self, index: &Arc<IndexForms>) -> bool {
        matches!(&self.graph, Kind::Extension { base, .. } if base.as_ptr() == Arc::as_ptr(index))
    }

    /// The extension and its base, if it is one and that still exists.
    pub fn with_base(&self) -> Option<(&Extension, Index)> {
        let Kind::Extension { fresh, base } = &self.graph else { return None };
        Some((fresh, base.upgrade()?.index().clone()))
    }

    /// Takes the vicinity of the present query in its base, if that was walked.
    pub(crate) fn take_vicinity(&self, scratch: &mut Scratch) -> Option<Vicinity> {
        let Kind::Extension { fresh, .. } = &self.graph else { return None };
        scratch.take_vicinity(fresh)
    }

    /// Notes that a search for a recall walks it from the start.
    pub(crate) fn note_walk(&self) {
        if !self.is_walked.load(Ordering::Relaxed) {
            self.is_walked.store(true, Ordering::Relaxed);
        }
    }

    /// The number of rows, counted from row 0, that the graph covers.
    pub fn inserted(&self) -> u32 {
        match &self.graph {
            Kind::Extension { fresh, .. } => fresh.inserted(),
            Kind::Records(graph) => graph.inserted(),
            Kind::Hnsw(graph) => graph.inserted(),
        }
    }

    /// The graph's kind and parameters.
    pub fn params(&self) -> IndexParams {
        self.params
    }

    /// The graph of records, if it stands alone and the vectors are not binary.
    pub fn records(&self) -> Option<&GrowingRecords> {
        match &self.graph {
            Kind::Records(graph) => Some(graph),
            Kind::Extension { .. } | Kind::Hnsw(_) => None,
        }
    }

    /// Describes it for the planner, if `rows` of its segment's `all` rows are not deleted.
    pub(crate) fn indexed<'a>(&self, verdicts: &'a Verdicts, rows: u64, all: u32) -> Indexed<'a> {
        Indexed {
            deleted: u64::from(all.saturating_sub(self.left_out())).saturating_sub(rows),
            has_codes: false,
            calibration: self.params.has_records().then_some(OF_RECORDS),
            verdicts: Some(verdicts),
            ..Indexed::new(self.params, rows)
        }
    }

    /// Rows of the view that could be inserted but are not.
    pub fn missing(&self, view: &MemoryView) -> u32 {
        self.end(view).saturating_sub(self.inserted())
    }

    /// Bytes used by the inserted rows. The rest of the allocation was never touched.
    pub fn bytes(&self) -> usize {
        let of_graph = match &self.graph {
            Kind::Extension { fresh, .. } => fresh.bytes(),
            Kind::Records(graph) => graph.bytes(),
            Kind::Hnsw(graph) => {
                graph.bytes() / graph.capacity().max(1) as usize * graph.inserted() as usize
            }
        };
        of_graph + self.passed.lock().bytes()
    }

    /// Inserts the next row of the view; one caller at a time. An extension whose base is gone takes none.
    ///
    /// # Errors
    /// [`IndexError::NoMemory`] if the system is out of memory.
    pub fn insert_next(&self, view: &MemoryView) -> Result<Insertion, IndexError> {
        if self.pass_over_next(view) {
            return Ok(Insertion::Passed);
        }
        let new = self.inserted();
        self.link_next(view)?;
        self.note_link(view, new);
        Ok(Insertion::Linked)
    }

    fn link_next(&self, view: &MemoryView) -> Result<(), IndexError> {
        let row = |row| vector(view, self.column, row);
        match &self.graph {
            Kind::Extension { fresh, base } => {
                if let Some(base) = base.upgrade() {
                    fresh.insert_next(&base.index(), row, view.searched().map(|rows| &**rows));
                }
                Ok(())
            }
            Kind::Records(graph) => graph.insert_next(row),
            Kind::Hnsw(graph) => {
                graph.insert(row, graph.inserted());
                Ok(())
            }
        }
    }

    /// Finds the nearest rows. A growing graph has no codes or lists to be guided to.
    pub(crate) fn search(
        &self,
        Linked { view, visible, vicinity }: Linked<'_>,
        query: &[u8],
        search: &Search<'_>,
        guide: Guide<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        let row = |row| vector(view, self.column, row);
        let found = match (&self.graph, guide) {
            (Kind::Extension { fresh, base }, _) => {
                let Some(base) = base.upgrade() else { return Ok(Attempt::default()) };
                let (judge, effort): (Judge<'_>, _) = match guide {
                    Guide::Walk(judge) => (judge, search.effort),
                    Guide::Own | Guide::Gather(_) | Guide::Codes | Guide::Lists => {
                        (&|_| None, named_beam(search, visible, vicinity))
                    }
                };
                let rows = GrowingRows { row, visible };
                let search = Search { effort, ..*search };
                let task = ExtensionSearch { rows, query, search, judge, vicinity };
                return fresh.attempt(&base.index(), &task, scratch, cancel);
            }
            (Kind::Records(graph), Guide::Walk(judge)) => {
                return graph.attempt(
                    GrowingRows { row, visible },
                    query,
                    search,
                    judge,
                    scratch,
                    cancel,
                );
            }
            (Kind::Records(graph), _) => graph.search(row, visible, query, search, scratch, cancel),
            (Kind::Hnsw(graph), _) => graph.search(row, visible, query, search, scratch, cancel),
        };
        found.map(Attempt::from)
    }

    /// The number of rows that fit in the graph and have the column. Rows written after the column
    /// was dropped lack it.
    fn end(&self, view: &MemoryView) -> u32 {
        let without = |placed: &&super::PlacedChunk| !placed.chunk.rows.has_vectors(self.column);
        let end = view.chunks.iter().find(without).map_or(view.row_count, |of| of.first_row);
        end.min(self.capacity())
    }

    /// Rows that it has room for.
    pub fn capacity(&self) -> u32 {
        match &self.graph {
            Kind::Extension { fresh, .. } => fresh.capacity(),
            Kind::Records(graph) => graph.capacity(),
            Kind::Hnsw(graph) => graph.capacity(),
        }
    }
}

/// The beam with which an extension finds about as much as other graphs do at a named effort. Rows that
/// pass a filter have fewer links to each other, and need a wider one.
fn named_beam(search: &Search<'_>, visible: u32, vicinity: Option<&Vicinity>) -> usize {
    if let Some(vicinity) = vicinity {
        return vicinity.beam().max(search.k);
    }
    let rows = visible as usize;
    let passing = search.allowed.map_or(rows, |allowed| allowed.count_below(rows));
    search.effort.max(search.k).saturating_mul((4 * rows / passing.max(1)).isqrt()).min(rows.max(1))
}

/// Some of the rows, evenly spread over all.
fn sample(view: &MemoryView, column: ColumnId, kind: VectorType) -> Result<Vectors, IndexError> {
    let step = (view.row_count / SAMPLE_ROWS).max(1);
    let mut bytes = Vec::new();
    for Stretch { part, rows, .. } in view.stretches(column, 0..view.row_count) {
        let rows = rows.step_by(step as usize);
        rows.for_each(|row| bytes.extend_from_slice(part.vectors.row(row)));
    }
    Vectors::new(kind, bytes.into())
}

/// The stored vector of a row.
fn vector(view: &MemoryView, column: ColumnId, row: u32) -> &[u8] {
    let (chunk, row) = view.locate(row);
    let part = chunk.rows.vectors(column).expect("rows of a graph have its column");
    part.vectors.row(row)
}
