//! Kernel arguments, laid out like the structures of the same names in the kernel sources. All
//! addresses are device addresses.

use zerocopy::{Immutable, IntoBytes};

/// Arguments of `flat_scan` and `flat_tiles`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct FlatArgs {
    /// Contiguous rows, each padded with zeros to `words` four-byte words.
    pub rows: u64,
    /// Queries, laid out like the rows.
    pub queries: u64,
    /// A bitmap of the allowed rows, or 0 if all are allowed.
    pub allowed: u64,
    /// Squares of the rows' lengths; only tiles of squared distances read them.
    pub row_norms: u64,
    /// Squared lengths of the queries.
    pub query_norms: u64,
    /// Room for `capacity` rows for each query and block.
    pub lists: u64,
    /// The number of rows in each of the `lists`.
    pub counts: u64,
    /// One threshold per query, set to all ones before the first block runs.
    pub thresholds: u64,
    /// Total number of rows.
    pub row_count: u32,
    /// Total number of queries.
    pub query_count: u32,
    /// Words of a vector, a multiple of eight.
    pub words: u32,
    /// Rows that a list keeps.
    pub k: u32,
    /// Rows that a list has room for, a power of two.
    pub capacity: u32,
    /// Number of lists that can be sorted at once in shared memory.
    pub places: u32,
}

/// Arguments of `row_norms`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct NormsArgs {
    /// Vectors.
    pub rows: u64,
    /// The vectors' squared lengths, as floats or ints.
    pub norms: u64,
    /// Number of vectors.
    pub row_count: u32,
    /// Words per vector.
    pub words: u32,
}

/// Arguments of `select_topk`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct SelectArgs {
    /// Lists as [`FlatArgs`] has them.
    pub lists: u64,
    /// The lengths of the lists.
    pub counts: u64,
    /// The `k` nearest rows of each query, padded with all ones.
    pub out: u64,
    /// Lists per query.
    pub list_count: u32,
    /// Capacity of a list.
    pub capacity: u32,
    /// Rows wanted.
    pub k: u32,
    /// Unused.
    pub padding: u32,
}

/// Arguments of `rerank`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct RerankArgs {
    /// Rows.
    pub rows: u64,
    /// Queries.
    pub queries: u64,
    /// `count` candidates for each query.
    pub candidates: u64,
    /// The `k` nearest candidates.
    pub out: u64,
    /// Words of a vector.
    pub words: u32,
    /// Candidates of a query.
    pub count: u32,
    /// Rows wanted.
    pub k: u32,
    /// Unused.
    pub padding: u32,
}

/// Arguments of `kmeans_assign`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct AssignArgs {
    /// Floats, row after row.
    pub rows: u64,
    /// Floats, centroid after centroid.
    pub centroids: u64,
    /// The nearest centroid of each row, its key in the upper half.
    pub nearest: u64,
    /// Rows.
    pub row_count: u32,
    /// Centroids.
    pub centroid_count: u32,
    /// Floats per vector.
    pub dim: u32,
    /// Unused.
    pub padding: u32,
}

/// Arguments of `kmeans_means`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct MeansArgs {
    /// Floats, row after row.
    pub rows: u64,
    /// Rows, cluster after cluster.
    pub members: u64,
    /// The start offset of each cluster's members, followed by the end offset.
    pub starts: u64,
    /// The centroids as floats; the kernel moves them to the means.
    pub centroids: u64,
    /// Floats per vector.
    pub dim: u32,
    /// Unused.
    pub padding: u32,
}

/// Arguments of `ivf_rows`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct IvfRowsArgs {
    /// Row after row, as [`FlatArgs`] has them.
    pub rows: u64,
    /// Queries, laid out like the rows.
    pub queries: u64,
    /// A bitmap of the allowed rows, or 0 if all are allowed.
    pub allowed: u64,
    /// Lists of each query, ranked by the keys of their centroids.
    pub probes: u64,
    /// The start offset of each list's members, followed by the end offset.
    pub starts: u64,
    /// Rows, list after list.
    pub members: u64,
    /// Room for `capacity` rows for each query and block.
    pub lists: u64,
    /// The number of rows in each of the `lists`.
    pub counts: u64,
    /// One threshold per query, set to all ones before the first block runs.
    pub thresholds: u64,
    /// Words of a vector.
    pub words: u32,
    /// Total number of queries.
    pub query_count: u32,
    /// Lists of a query that are searched.
    pub probe_count: u32,
    /// Slots per query in `probes`.
    pub stride: u32,
    /// Rows that are kept.
    pub k: u32,
    /// Capacity in rows, a power of two.
    pub capacity: u32,
}

/// Arguments of `ivf_codes`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct IvfCodesArgs {
    /// Blocks of 32 rows, as [`vicinal_index::ListCodes`] has them.
    pub blocks: u64,
    /// For each dimension its value in the 16 codewords.
    pub codebook: u64,
    /// Rotated queries, floats.
    pub queries: u64,
    /// A bitmap of the allowed rows, or 0 if all are allowed.
    pub allowed: u64,
    /// Lists of each query, ranked by the keys of their centroids.
    pub probes: u64,
    /// The first block of each list, and the end.
    pub starts: u64,
    /// Rows of each list.
    pub row_counts: u64,
    /// Squares of the centroids' lengths where rows have length one, else 0.
    pub list_norms: u64,
    /// Squared lengths of the queries.
    pub query_norms: u64,
    /// Room for `capacity` rows for each query and block.
    pub lists: u64,
    /// The number of rows in each of the `lists`.
    pub counts: u64,
    /// One threshold per query, set to all ones before the first block runs.
    pub thresholds: u64,
    /// Floats of a query.
    pub dim: u32,
    /// Groups of dimensions.
    pub groups: u32,
    /// Numbers of 4 bits that a group has.
    pub planes: u32,
    /// Words of a block.
    pub block_words: u32,
    /// Total number of queries.
    pub query_count: u32,
    /// Lists of a query that are searched.
    pub probe_count: u32,
    /// Slots per query in `probes`.
    pub stride: u32,
    /// Rows that are kept.
    pub k: u32,
    /// Capacity in rows, a power of two.
    pub capacity: u32,
    /// Unused.
    pub padding: u32,
}

/// Arguments of `read_all`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct ReadArgs {
    /// Memory in pieces of 16 bytes.
    pub quads: u64,
    /// A word for each thread.
    pub out: u64,
    /// Number of 16-byte pieces.
    pub count: u64,
}

/// Arguments of `multiply`.
#[derive(Clone, Copy, Debug, IntoBytes, Immutable)]
#[repr(C)]
pub struct MultiplyArgs {
    /// A word of elements.
    pub operand: u64,
    /// A word for each thread.
    pub out: u64,
    /// Rounds of products.
    pub rounds: u32,
    /// Unused.
    pub padding: u32,
}
