//! The work and time of an index search, as a function of its effort.
//!
//! The figures are of runs of `vicinal bench ann` on 5,000 to 80,000 rows of sift1m,
//! wordnet384 and GloVe-50 (docs/internals/measurements.md), on a machine whose
//! kernels take `REFERENCE_NANOS` for a dimension; others are taken to be as much faster
//! or slower as theirs are, in walks less so. What waits for memory is reckoned by the
//! machine's own figures. What walks visit is from the board of vectors (docs/internals/vectors.md).

use super::reads::Reads;
use super::unit::rounded_up;
use crate::RowCost;
use crate::machine::share_beyond_caches;
use vicinal_types::{
    FaissParams, FlatCodes, HnswCodes, IndexParams, IvfCodes, IvfParams, TruncatedParams,
};

/// The approximate number of rows that an index with codes reranks per result.
const COMPARED_AGAIN: f64 = 1.25;

impl RowCost {
    /// The time per row in a sequential scan of `rows` rows.
    pub(crate) fn scanned(&self, rows: f64) -> f64 {
        let waited = share_beyond_caches(rows * self.bytes as f64);
        self.computed_nanos + waited * (self.scanned_nanos - self.computed_nanos)
    }

    /// The cost per query of scanning `rows` rows, with the reads shared between queries.
    pub(crate) fn scan(&self, rows: f64) -> Steps {
        let bytes = rows * self.bytes as f64 / self.queries;
        let waited = self.scanned(rows) - self.computed_nanos;
        let nanos = rows * (self.computed_nanos + waited / self.queries);
        Steps { nanos, bytes, touched: 0.0, reads: Reads::in_order(bytes, self.disk.rows) }
    }

    /// The cost of comparing with the first dimensions of a row.
    fn truncated(&self, dimensions: u32) -> Self {
        let dim = f64::from(dimensions);
        let (part, bytes) = (dim / self.dim, whole(self.bytes as f64 * dim / self.dim) as u64);
        let computed_nanos = self.computed_nanos * part;
        Self {
            scanned_nanos: self.scanned_nanos * part,
            scattered_nanos: computed_nanos.max(self.scattered.nanos(bytes as f64)),
            computed_nanos,
            dim,
            bytes,
            ..*self
        }
    }

    /// The reads of the rows that are compared again.
    fn compared_again(&self) -> Reads {
        Reads::scattered(COMPARED_AGAIN * self.disk.wanted, self.bytes as f64, self.disk.rows)
    }
}

/// How far a search goes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reach {
    pub(crate) effort: f64,
    /// The vertices or rows that it visits, if they were counted.
    pub(crate) visits: Option<f64>,
}

/// The work of one search in an index.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Steps {
    pub(crate) nanos: f64,
    pub(crate) bytes: f64,
    /// Pages of a file that are touched for the first time, whether in memory or not.
    pub(crate) touched: f64,
    pub(crate) reads: Reads,
}

/// The number of rows that a walk compares is this factor times the effort raised to
/// [`WALK_EXPONENT`]. Towards the end of a walk, fewer rows are new.
const COMPARED: f64 = 60.0;
/// The factor for walks on 1-bit codes, which order rows only roughly.
const COMPARED_BY_BITS: f64 = 84.0;
/// See [`COMPARED`].
pub(crate) const WALK_EXPONENT: f64 = 0.7;
/// The row count at which the factors of walks hold. They grow with a small power of the row count.
const WALKED_ROWS: f64 = 20_000.0;
const ROWS_EXPONENT: f64 = 0.08;

/// The overhead per row compared in a walk, besides reading it: links, candidates and the seen set.
const ROW_NANOS: f64 = 30.0;
/// The overhead per code compared in a walk whose best results are reranked.
const CODE_NANOS: f64 = 38.0;
const BITS_NANOS: f64 = 42.0;
/// The time to compare one cached byte.
const BYTE_NANOS: f64 = 0.03;

/// The number of records that a walk over inlined codes reads is this factor times the effort
/// raised to `WALK_EXPONENT`.
const RECORDS: f64 = 5.8;
/// Bits of a neighbour's code in a record, at least.
const CODE_BITS_MIN: f64 = 128.0;
/// The time to process a cached record.
const RECORD_NANOS: f64 = 300.0;
/// The wait for a record, as a multiple of the time for the same bytes prefetched far ahead.
const RECORD_WAITS: f64 = 1.4;

/// A walk has many small steps, so its time scales only with this power of the kernel time. On a
/// machine whose kernels take 0.44 of the time, cached walks took 0.7 (docs/internals/measurements.md).
const WALK_SPEED_POWER: f64 = 0.4;

/// The slowdown of walks in a paged graph.
const PAGED_FACTOR: f64 = 1.3;
/// Distinct pages that a walk in a paged graph reads per candidate.
const PAGES_PER_CANDIDATE: f64 = 0.9;

/// How much longer foreign engines take than ours without codes.
const HNSW_RS_FACTOR: f64 = 3.0;
const FAISS_HNSW_FACTOR: f64 = 1.2;
/// The time per product code in faiss.
const FAISS_PQ_NANOS: f64 = 0.3;

/// The time to find the nearest lists, per list and dimension.
const CENTROID_NANOS: f64 = 0.035;
/// The minimum time per list for finding the nearest lists, however few the dimensions.
const CENTROID_NANOS_MIN: f64 = 4.0;
/// The overhead of comparing the beginning of a row on its own. It is that of any single row.
const PREFIX_NANOS: f64 = 12.0;

/// The time to move to the next list.
const LIST_NANOS: f64 = 60.0;
/// The overhead per row of a list, besides comparing it.
const LISTED_NANOS: f64 = 5.0;

/// The times of a code scan: per query, per subvector when preparing product codes, per code, and
/// per code byte. The time per query includes reranking the best.
struct CodeTime {
    query_nanos: f64,
    subvector_nanos: f64,
    nanos: f64,
    byte_nanos: f64,
}

impl CodeTime {
    const fn new(query_nanos: f64, subvector_nanos: f64, nanos: f64, byte_nanos: f64) -> Self {
        Self { query_nanos, subvector_nanos, nanos, byte_nanos }
    }
}

const LIST_SQ8: CodeTime = CodeTime::new(2_000.0, 0.0, 2.5, 0.07);
const LIST_PQ4: CodeTime = CodeTime::new(2_500.0, 35.0, 2.0, 0.075);
const LIST_PQ8: CodeTime = CodeTime::new(2_500.0, 130.0, 3.0, 0.75);
const LIST_RABITQ1: CodeTime = CodeTime::new(4_000.0, 0.0, 4.0, 0.2);
const LIST_RABITQ: CodeTime = CodeTime::new(4_000.0, 0.0, 5.0, 0.1);
const FLAT_SQ8: CodeTime = CodeTime::new(0.0, 0.0, 4.0, 0.025);
const FLAT_RABITQ: CodeTime = CodeTime::new(0.0, 0.0, 4.0, 0.22);

impl CodeTime {
    fn steps(self, rows: f64, bytes: f64, subvectors: f64, row: &RowCost) -> Steps {
        let query = self.query_nanos + self.subvector_nanos * subvectors;
        let nanos = (query + rows * (self.nanos + self.byte_nanos * bytes)) * row.speed;
        let reads = Reads::in_order(rows * bytes, row.disk.index) + row.compared_again();
        Steps { nanos, bytes: rows * bytes, touched: 0.0, reads }
    }
}

impl Steps {
    /// The work of searching an index of `rows` rows. `effort` is the candidates kept in a graph,
    /// or the lists probed. Uses the counted visits if given, otherwise typical values.
    pub(crate) fn of(
        params: &IndexParams,
        reach @ Reach { effort, visits }: Reach,
        rows: f64,
        row: &RowCost,
    ) -> Self {
        match params {
            IndexParams::Flat => row.scan(rows),
            IndexParams::Truncated(params) => Self::truncated(*params, reach, rows, row),
            IndexParams::Faiss(FaissParams::Flat) => {
                let (nanos, bytes) = (rows * row.scanned(rows), rows * row.bytes as f64);
                Self { nanos, bytes, touched: 0.0, reads: row.compared_again() }
            }
            IndexParams::FlatCodes(FlatCodes::Sq8) => FLAT_SQ8.steps(rows, row.dim, 0.0, row),
            IndexParams::FlatCodes(FlatCodes::Rabitq) => {
                FLAT_RABITQ.steps(rows, row.dim / 8.0, 0.0, row)
            }
            IndexParams::Graph(params) => {
                let records = visits.unwrap_or(RECORDS * effort.powf(WALK_EXPONENT)).min(rows);
                let links = f64::from((2 * params.m).next_multiple_of(32));
                let record = 2.0 * row.dim + links * (row.dim.max(CODE_BITS_MIN) / 8.0 + 12.0);
                let waited = share_beyond_caches(rows * record) * row.scattered.nanos(record);
                let computed = RECORD_NANOS * row.speed.powf(WALK_SPEED_POWER);
                let nanos = records * (computed + RECORD_WAITS * waited);
                let reads = Reads::scattered(records, record, row.disk.index);
                let reads = reads + row.compared_again();
                Self { nanos, bytes: records * record, touched: 0.0, reads }
            }
            IndexParams::Hnsw(params) => Self::walk(reach, rows, params.codes, row),
            IndexParams::Paged(params) => {
                let walk = Self::walk(reach, rows, params.codes, row);
                let touched = (effort * PAGES_PER_CANDIDATE).min(rows);
                let reads = Reads::scattered(touched, 0.0, row.disk.index);
                Self { nanos: walk.nanos * PAGED_FACTOR, touched, reads, ..walk }
            }
            IndexParams::HnswRs(_) => {
                Self::walk(reach, rows, HnswCodes::None, row).longer(HNSW_RS_FACTOR, row)
            }
            IndexParams::Faiss(FaissParams::Hnsw(_)) => {
                Self::walk(Reach { effort, visits: None }, rows, HnswCodes::None, row)
                    .longer(FAISS_HNSW_FACTOR, row)
            }
            IndexParams::Ivf(params) => Self::lists(params, reach, rows, row),
            IndexParams::Faiss(FaissParams::IvfPq(params)) => {
                let codes = f64::from(params.subvectors);
                let time = CodeTime::new(2_500.0, 130.0, 2.0, FAISS_PQ_NANOS);
                Self::probe(Reach { effort, visits: None }, f64::from(params.lists), rows, row)
                    .and(|listed| time.steps(listed, codes, codes, row))
            }
        }
    }

    /// The search of the index inside, and comparing its candidates by their whole vectors.
    fn truncated(params: TruncatedParams, reach: Reach, rows: f64, row: &RowCost) -> Self {
        let (short, bytes) = (row.truncated(params.dimensions), row.bytes as f64);
        let inner = if params.inner() == IndexParams::Flat {
            // The beginnings of rows lie apart, and on disk they take whole pages.
            let waited = share_beyond_caches(rows * short.bytes as f64) * short.scattered_nanos;
            let nanos = rows * (PREFIX_NANOS * row.speed + 2.0 * short.computed_nanos).max(waited);
            let reads = Reads::in_order(rows * bytes, row.disk.rows);
            Self { nanos, bytes: rows * short.bytes as f64, touched: 0.0, reads }
        } else {
            Self::of(&params.inner(), reach, rows, &short)
        };
        let compared = params.candidates(whole(reach.effort), whole(row.disk.wanted));
        let compared = (compared as f64).min(rows);
        Self {
            nanos: inner.nanos + compared * row.scattered_nanos,
            bytes: inner.bytes + compared * bytes,
            touched: inner.touched,
            reads: inner.reads + Reads::scattered(compared, bytes, row.disk.rows),
        }
    }

    /// A walk that compares rows or their codes at scattered addresses.
    fn walk(Reach { effort, visits }: Reach, rows: f64, codes: HnswCodes, row: &RowCost) -> Self {
        let (compared, bytes, each) = match codes {
            HnswCodes::None => (COMPARED, row.bytes as f64, ROW_NANOS),
            HnswCodes::Sq8 => (COMPARED, row.dim, CODE_NANOS),
            HnswCodes::Sq4 => (COMPARED, row.dim / 2.0, CODE_NANOS),
            HnswCodes::Rabitq1 => (COMPARED_BY_BITS, row.dim / 8.0, BITS_NANOS),
        };
        let growth = (rows / WALKED_ROWS).powf(ROWS_EXPONENT);
        let usual = compared * effort.powf(WALK_EXPONENT) * growth;
        let compared = visits.unwrap_or(usual).min(rows);
        let waited = share_beyond_caches(rows * bytes) * row.scattered.nanos(bytes);
        let computed = (each + BYTE_NANOS * bytes) * row.speed.powf(WALK_SPEED_POWER);
        let reads = match codes {
            HnswCodes::None => Reads::scattered(compared, bytes, row.disk.rows),
            HnswCodes::Sq8 | HnswCodes::Sq4 | HnswCodes::Rabitq1 => row.compared_again(),
        };
        // The rougher the codes, the more of the candidates are compared by their rows.
        let again = match codes {
            HnswCodes::None => 0.0,
            HnswCodes::Sq8 => effort / 8.0,
            HnswCodes::Sq4 => effort / 2.0,
            HnswCodes::Rabitq1 => effort,
        };
        let nanos = compared * (computed + waited) + again * row.scattered_nanos;
        let bytes = compared * bytes;
        Self { nanos, bytes, touched: 0.0, reads }
    }

    fn lists(params: &IvfParams, reach: Reach, rows: f64, row: &RowCost) -> Self {
        let probed = Self::probe(reach, f64::from(params.lists), rows, row);
        probed.and(|listed| match params.codes {
            IvfCodes::None => Self {
                nanos: listed * (row.scanned(rows) + LISTED_NANOS * row.speed),
                bytes: listed * row.bytes as f64,
                touched: 0.0,
                reads: Reads::in_order(listed * row.bytes as f64, row.disk.index),
            },
            IvfCodes::Sq8 => LIST_SQ8.steps(listed, row.dim, 0.0, row),
            IvfCodes::Pq { bits: 8, subvectors } => {
                let codes = f64::from(subvectors);
                LIST_PQ8.steps(listed, codes, codes, row)
            }
            IvfCodes::Pq { subvectors, .. } | IvfCodes::Scann { subvectors } => {
                let codes = f64::from(subvectors);
                LIST_PQ4.steps(listed, codes / 2.0, codes, row)
            }
            IvfCodes::Rabitq { bits: 1 } => LIST_RABITQ1.steps(listed, row.dim / 8.0, 0.0, row),
            IvfCodes::Rabitq { bits } => {
                LIST_RABITQ.steps(listed, row.dim * f64::from(bits) / 8.0, 0.0, row)
            }
        })
    }

    /// The work of finding the nearest lists, and the number of rows in them.
    fn probe(Reach { effort, visits }: Reach, lists: f64, rows: f64, row: &RowCost) -> Probe {
        let lists = lists.max(1.0);
        let nanos = ((CENTROID_NANOS * row.dim).max(CENTROID_NANOS_MIN) * lists
            + LIST_NANOS * effort)
            * row.speed;
        let listed = visits.unwrap_or(effort / lists * rows).min(rows);
        // Each probed list starts with a scattered read.
        let reads = Reads::scattered(effort.min(lists), 0.0, row.disk.index);
        Probe { steps: Self { nanos, bytes: lists * row.dim, touched: 0.0, reads }, listed }
    }

    /// Multiplies all figures by `times`.
    pub(crate) fn times(self, times: f64) -> Self {
        let Self { nanos, bytes, touched, reads } = self;
        Self {
            nanos: nanos * times,
            bytes: bytes * times,
            touched: touched * times,
            reads: reads * times,
        }
    }

    /// Adjusts the work for a foreign engine, which keeps its own rows in memory.
    fn longer(self, factor: f64, row: &RowCost) -> Self {
        Self { nanos: self.nanos * factor, reads: row.compared_again(), ..self }
    }
}

fn whole(number: f64) -> usize {
    rounded_up(number) as usize
}

struct Probe {
    steps: Steps,
    listed: f64,
}

impl Probe {
    fn and(self, look: impl FnOnce(f64) -> Steps) -> Steps {
        let looked = look(self.listed);
        let (nanos, bytes) = (self.steps.nanos + looked.nanos, self.steps.bytes + looked.bytes);
        Steps { nanos, bytes, touched: 0.0, reads: self.steps.reads + looked.reads }
    }
}
