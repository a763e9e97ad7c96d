//! The working set of an index's searches, and the time and memory of its build.

use vicinal_types::{
    ElementType, FaissParams, FlatCodes, HnswCodes, IndexParams, IvfCodes, IvfParams, VectorType,
};

/// Rows per block of a list. The last block is half empty on average.
const BLOCK_ROWS: u64 = 32;

/// A row's number and factors beside its code.
const FACTS_BYTES: u64 = 16;

/// Training rows per list.
const LEARNT_ROWS_PER_LIST: u64 = 256;

/// How many times larger the links of `hnsw_rs` are than ours. They are reference-counted pointers.
const FOREIGN_LINKS: u64 = 6;

/// The working set of searches in bytes: the index, plus the rows if searches compare them
/// directly. The few rows reranked at the end are not included.
pub(crate) fn memory_bytes(rows: u64, vector: VectorType, params: &IndexParams) -> u64 {
    let (dim, row) = (vector.dim() as u64, vector.row_bytes() as u64);
    let links = |m: u32| 8 * u64::from(m) + 8;
    let bytes = match params {
        IndexParams::Truncated(of) => {
            // Whoever reads the beginnings of all rows keeps their pages in use.
            let reads_rows = of.inner() == IndexParams::Flat
                || matches!(of.inner(), IndexParams::Hnsw(of) if codes_bytes(of.codes, vector) == row);
            let vector = if reads_rows { vector } else { vector.truncated(of.dimensions) };
            return memory_bytes(rows, vector, &of.inner());
        }
        IndexParams::Flat | IndexParams::Faiss(FaissParams::Flat) => row,
        IndexParams::FlatCodes(FlatCodes::Sq8) => dim + FACTS_BYTES,
        IndexParams::FlatCodes(FlatCodes::Rabitq) => dim / 8 + FACTS_BYTES,
        // Codes of two and four bits with their terms, links, and the maps between rows and vertices.
        IndexParams::Graph(of) if params.is_compact() => {
            dim.next_multiple_of(64) * 6 / 8 + 4 * u64::from(2 * of.m).next_multiple_of(32) + 24
        }
        IndexParams::Graph(params) => inlined_row_bytes(vector, params.m),
        IndexParams::Hnsw(params) => links(params.m) + codes_bytes(params.codes, vector),
        // Links and rows are on disk.
        IndexParams::Paged(params) => codes_bytes(params.codes, vector),
        IndexParams::Ivf(params) => return lists_bytes(rows, vector, params),
        IndexParams::HnswRs(params) => 4 * dim + FOREIGN_LINKS * links(params.m),
        IndexParams::Faiss(FaissParams::Hnsw(params)) => 4 * dim + links(params.m),
        IndexParams::Faiss(FaissParams::IvfPq(params)) => {
            u64::from(params.subvectors * params.bits) / 8 + FACTS_BYTES
        }
    };
    rows.saturating_mul(bytes)
}

/// A record with short terms, the row's number, and its 1-bit code for filters.
fn inlined_row_bytes(vector: VectorType, m: u32) -> u64 {
    let (dim, blocks) = (vector.dim() as u64, u64::from(2 * m).div_ceil(32));
    let (rotated, bits) = (dim.next_multiple_of(64).max(128), dim.next_multiple_of(64) / 8 + 12);
    let own = (rotated + 8).min(2 * dim).min(vector.row_bytes() as u64);
    let bits = bits.next_power_of_two().min(bits.next_multiple_of(64));
    (own + 228 * blocks).next_multiple_of(16) + 4 * rotated * blocks + 4 + bits
}

/// Bytes of an index's file, roughly.
pub fn estimate_file_bytes(rows: u64, vector: VectorType, params: &IndexParams) -> u64 {
    let kept = match params {
        IndexParams::Flat => return 0,
        IndexParams::Truncated(of) => {
            return estimate_file_bytes(rows, vector.truncated(of.dimensions), &of.inner());
        }
        // It compares the rows, and stores only its links.
        IndexParams::Hnsw(of) if codes_bytes(of.codes, vector) == vector.row_bytes() as u64 => {
            return rows.saturating_mul(8 * u64::from(of.m) + 16);
        }
        IndexParams::Paged(params) => vector.row_bytes() as u64 + 8 * u64::from(params.m) + 8,
        IndexParams::FlatCodes(_)
        | IndexParams::Graph(_)
        | IndexParams::Hnsw(_)
        | IndexParams::Ivf(_)
        | IndexParams::HnswRs(_)
        | IndexParams::Faiss(_) => 0,
    };
    memory_bytes(rows, vector, params).saturating_add(rows.saturating_mul(kept))
}

/// Bytes per code of a graph. Without codes, or with rows of 8-bit integers, the rows themselves
/// are compared.
fn codes_bytes(codes: HnswCodes, vector: VectorType) -> u64 {
    let dim = vector.dim() as u64;
    let is_bytes = matches!(vector.element(), ElementType::U8 | ElementType::I8);
    match codes {
        HnswCodes::None => vector.row_bytes() as u64,
        HnswCodes::Sq8 if is_bytes => vector.row_bytes() as u64,
        HnswCodes::Sq8 => dim,
        HnswCodes::Sq4 => dim / 2,
        HnswCodes::Rabitq1 => dim / 8 + FACTS_BYTES,
    }
}

fn lists_bytes(rows: u64, vector: VectorType, params: &IvfParams) -> u64 {
    let (dim, lists) = (vector.dim() as u64, u64::from(params.lists));
    let code = match params.codes {
        IvfCodes::None => vector.row_bytes() as u64,
        IvfCodes::Sq8 => dim,
        IvfCodes::Pq { bits, subvectors } => u64::from(bits * subvectors) / 8,
        IvfCodes::Rabitq { bits } => u64::from(bits) * dim / 8,
        IvfCodes::Scann { subvectors } => u64::from(subvectors) / 2,
    };
    let places = rows.saturating_add(lists * BLOCK_ROWS / 2);
    places.saturating_mul(code + FACTS_BYTES).saturating_add(lists * 4 * dim)
}

/// The build time on one thread; `speed` as in [`RowCost`](crate::RowCost). The costs per row and
/// per dimension were fitted by `benches/indexes/vectors/fit.py`. Those of product codes and foreign
/// engines come from `vicinal bench ann` on 50,000 rows of 128 and 384 dimensions.
pub(crate) fn build_nanos(rows: u64, vector: VectorType, params: &IndexParams, speed: f64) -> f64 {
    let (row, dimension) = match params {
        IndexParams::Truncated(of) => {
            return build_nanos(rows, vector.truncated(of.dimensions), &of.inner(), speed);
        }
        IndexParams::Flat | IndexParams::Faiss(FaissParams::Flat) => (0.0, 0.0),
        IndexParams::FlatCodes(_) => (0.0, 5.0),
        IndexParams::Graph(_) => (71e3, 310.0),
        IndexParams::Hnsw(params) | IndexParams::Paged(params) => match params.codes {
            HnswCodes::None => (45e3, 480.0),
            HnswCodes::Sq8 | HnswCodes::Sq4 | HnswCodes::Rabitq1 => (97e3, 100.0),
        },
        IndexParams::Ivf(params) => match params.codes {
            IvfCodes::None | IvfCodes::Sq8 | IvfCodes::Rabitq { .. } => (27e3, 110.0),
            IvfCodes::Pq { .. } => (36e3, 150.0),
            IvfCodes::Scann { .. } => (34e3, 290.0),
        },
        IndexParams::HnswRs(_) => (1e6, 2_700.0),
        IndexParams::Faiss(FaissParams::Hnsw(_)) => (400e3, 1_100.0),
        IndexParams::Faiss(FaissParams::IvfPq(_)) => (30e3, 340.0),
    };
    rows as f64 * (row + dimension * vector.dim() as f64) * speed
}

/// The approximate memory that a build needs besides the rows: per-row data and the training rows
/// for codes.
pub fn estimate_build_bytes(rows: u64, vector: VectorType, params: &IndexParams) -> u64 {
    let dim = vector.dim() as u64;
    let floats = dim * 4;
    let graph = |m: u32| u64::from(m) * 2 * 4 + 16;
    let (row_bytes, learnt_rows) = match params {
        IndexParams::Flat => (0, 0),
        IndexParams::Truncated(of) => {
            let short = vector.truncated(of.dimensions);
            let copy = rows.saturating_mul(short.row_bytes() as u64);
            return estimate_build_bytes(rows, short, &of.inner()).saturating_add(copy);
        }
        IndexParams::Hnsw(params) => (graph(params.m) + hnsw_code_bytes(params.codes, dim), 0),
        IndexParams::Graph(of) => {
            let links = u64::from(2 * of.m).next_multiple_of(32);
            // A byte a dimension beside links both ways, and later beside plain links and the records.
            let coded = if params.is_compact() { 0 } else { inlined_row_bytes(vector, of.m) };
            (dim + (19 * links).max(coded + 4 * links + 24), 0)
        }
        IndexParams::Paged(params) => {
            let code = hnsw_code_bytes(params.codes, dim);
            (2 * graph(params.m) + code + vector.row_bytes() as u64, 0)
        }
        IndexParams::FlatCodes(FlatCodes::Sq8) => (dim, 0),
        IndexParams::FlatCodes(FlatCodes::Rabitq) => (dim / 8 + FACTS_BYTES, 0),
        IndexParams::Ivf(params) => {
            let row_bytes = ivf_row_bytes(params.codes, vector) + FACTS_BYTES;
            (row_bytes, u64::from(params.lists) * LEARNT_ROWS_PER_LIST)
        }
        IndexParams::HnswRs(params) => (floats + graph(params.m) * FOREIGN_LINKS, 0),
        IndexParams::Faiss(FaissParams::Flat) => (floats, 0),
        IndexParams::Faiss(FaissParams::Hnsw(params)) => (floats + graph(params.m), 0),
        IndexParams::Faiss(FaissParams::IvfPq(params)) => {
            let code = u64::from(params.subvectors * params.bits) / 8;
            (floats + code, u64::from(params.lists) * LEARNT_ROWS_PER_LIST)
        }
    };
    let learnt = learnt_rows.min(rows).saturating_mul(floats);
    rows.saturating_mul(row_bytes).saturating_add(learnt)
}

fn hnsw_code_bytes(codes: HnswCodes, dim: u64) -> u64 {
    match codes {
        HnswCodes::None => 0,
        HnswCodes::Sq8 => dim,
        HnswCodes::Sq4 => dim / 2,
        HnswCodes::Rabitq1 => dim / 8 + FACTS_BYTES,
    }
}

fn ivf_row_bytes(codes: IvfCodes, vector: VectorType) -> u64 {
    let dim = vector.dim() as u64;
    match codes {
        IvfCodes::None => vector.row_bytes() as u64,
        IvfCodes::Sq8 => dim,
        IvfCodes::Pq { bits, subvectors } => u64::from(bits * subvectors) / 8,
        IvfCodes::Rabitq { bits } => u64::from(bits) * dim / 8,
        IvfCodes::Scann { subvectors } => u64::from(subvectors) / 2,
    }
}
