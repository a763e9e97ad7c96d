//! Graphs over segments in memory: searched while rows are inserted, and after the
//! segment was sealed until its file has an index of its own.

use super::MemoryView;
use crate::auditor::{Auditor, Find, Setting, keys, reruns, spot};
use crate::rows::Stretch;
use vicinal_index::{
    Attempt, Gauge, GrowingHnsw, GrowingRecords, GrowingRows, Guide, HnswParams, IndexError,
    Scratch, Search, SearchError, TopK, Vectors, Work, scan,
};
use vicinal_planner::{Audit, Calibration, Indexed, Rivalry, Verdicts};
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

/// Rows that are audited each time the graph doubles. That costs a twentieth of the inserts.
const AUDITED_ROWS: u32 = 256;

/// Searches learn of so many of these audits at a time.
const PUBLISHED_TOGETHER: u32 = 16;

/// A graph over a vector column of a segment in memory.
#[derive(Debug)]
pub struct GrowingGraph {
    /// The vector column.
    pub column: ColumnId,
    params: IndexParams,
    graph: Kind,
    pub(crate) gauge: Gauge,
    pub(crate) auditor: Auditor,
}

/// The first rows of a view, all of which are in its graph.
#[derive(Clone, Copy)]
pub(crate) struct Linked<'a> {
    pub(crate) view: &'a MemoryView,
    pub(crate) visible: u32,
}

#[derive(Debug)]
enum Kind {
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
        Ok(Self { column, params, graph, gauge: Gauge::new(&sample), auditor: Auditor::default() })
    }

    /// The number of rows, counted from row 0, that the graph covers.
    pub fn inserted(&self) -> u32 {
        match &self.graph {
            Kind::Records(graph) => graph.inserted(),
            Kind::Hnsw(graph) => graph.inserted(),
        }
    }

    /// The graph's kind and parameters.
    pub fn params(&self) -> IndexParams {
        self.params
    }

    /// The graph of records, or `None` for binary vectors.
    pub fn records(&self) -> Option<&GrowingRecords> {
        match &self.graph {
            Kind::Records(graph) => Some(graph),
            Kind::Hnsw(_) => None,
        }
    }

    /// Describes it for the planner, if `rows` of its segment's `all` rows are not deleted.
    pub(crate) fn indexed<'a>(&self, verdicts: &'a Verdicts, rows: u64, all: u32) -> Indexed<'a> {
        Indexed {
            deleted: u64::from(all).saturating_sub(rows),
            has_codes: false,
            calibration: self.records().map(|_| OF_RECORDS),
            verdicts: Some(verdicts),
            ..Indexed::new(self.params, rows)
        }
    }

    /// Audits the next row to be inserted, if it is one of the sample. It is a fair query, because the
    /// graph was not built around it.
    ///
    /// # Errors
    /// If `cancel` says to stop.
    pub fn audit_next(
        &self,
        view: &MemoryView,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<(), SearchError> {
        let rows = self.inserted();
        let step = (1 << rows.max(Auditor::ROWS_MIN).ilog2()) / AUDITED_ROWS;
        if rows < Auditor::ROWS_MIN || !rows.is_multiple_of(step) {
            return Ok(());
        }
        if rows.is_power_of_two() {
            self.auditor.amend(|ledger| *ledger = std::mem::take(ledger).grown(2.0));
        }
        let ladder = Indexed::new(self.params, rows.into()).ladder(1, rows.into());
        let setting = Setting { ladder, allowed: None, rows };
        let query = vector(view, self.column, rows);
        let audit = self.audit(view, query, &setting, Rivalry::NONE, scratch, cancel)?;
        self.auditor.book_row(&Audit { is_row: true, ..audit });
        if rows.is_multiple_of(step * PUBLISHED_TOGETHER) {
            self.auditor.publish();
        }
        Ok(())
    }

    /// Searches for a query exactly, and then at each rung.
    pub(crate) fn audit(
        &self,
        view: &MemoryView,
        query: &[u8],
        Setting { ladder, allowed, rows }: &Setting,
        rivalry: Rivalry,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Audit, SearchError> {
        let allowed = allowed.as_deref();
        // A mask does not cover the rows that have come since.
        let visible = allowed.map_or(self.inserted(), |_| *rows).min(view.row_count);
        let mut top = TopK::new(ladder.group.wanted());
        for Stretch { part, first_row, rows } in view.stretches(self.column, 0..visible) {
            // The range starts at row 0, so each stretch starts at the start of its part.
            scan(
                &part.some(rows),
                query,
                allowed,
                first_row,
                &mut top,
                &mut Work::default(),
                cancel,
            )?;
        }
        let truth = top.into_sorted();
        let find: Find<'_> = &|effort, guide, scratch| {
            let search = Search { allowed, ..Search::new(ladder.group.wanted(), effort) };
            Ok(self.search(Linked { view, visible }, query, &search, guide, scratch, cancel)?)
        };
        let visits = |work: &Work| self.records().map_or(work.distances, |_| work.expanded);
        let reruns = reruns(ladder, &truth, find, visits, scratch)?;
        let sorter = ladder.sorter(self.gauge.bearing(query, scratch), rivalry);
        let spot = spot(truth.iter().map(|near| near.row));
        Ok(Audit { sorter, is_row: false, spot, truth: keys(&truth), reruns })
    }

    /// Rows of the view that could be inserted but are not.
    pub fn missing(&self, view: &MemoryView) -> u32 {
        self.end(view).saturating_sub(self.inserted())
    }

    /// Bytes used by the inserted rows. The rest of the allocation was never touched.
    pub fn bytes(&self) -> usize {
        match &self.graph {
            Kind::Records(graph) => graph.bytes(),
            Kind::Hnsw(graph) => {
                graph.bytes() / graph.capacity().max(1) as usize * graph.inserted() as usize
            }
        }
    }

    /// Inserts the next row of the view; one caller at a time.
    ///
    /// # Errors
    /// [`IndexError::NoMemory`] if the system is out of memory.
    pub fn insert_next(&self, view: &MemoryView) -> Result<(), IndexError> {
        let row = |row| vector(view, self.column, row);
        match &self.graph {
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
        Linked { view, visible }: Linked<'_>,
        query: &[u8],
        search: &Search<'_>,
        guide: Guide<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        let row = |row| vector(view, self.column, row);
        let found = match (&self.graph, guide) {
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
        let capacity = match &self.graph {
            Kind::Records(graph) => graph.capacity(),
            Kind::Hnsw(graph) => graph.capacity(),
        };
        end.min(capacity)
    }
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
