//! What the engine is asked and what it answers.

use vicinal_exec::{AdmissionStats, NodeStats};
use vicinal_filter::RowFilter;
use vicinal_index::ScratchStats;
use vicinal_planner::{IndexForecast, QueryMix, Recall};
use vicinal_segment::AnswerMemory;
use vicinal_shard::{DeviceFigures, RecallDrift, Space};
use vicinal_types::{
    CollectionId, CollectionSpec, Effort, Ids, Nearer, Result, RowBatch, ScalarValue, SegmentId,
    ShardId, VectorInput, VectorProfile,
};

/// Called once with the outcome, on whatever thread has it; must not block.
pub type Done<T> = Box<dyn FnOnce(Result<T>) + Send>;

/// A search of one collection for one or many queries.
#[derive(Clone, Debug)]
pub struct Search {
    /// Name of the vector column; empty: the default.
    pub vector_column: String,
    /// The query vectors, one after another.
    pub queries: VectorInput,
    /// Rows wanted for each, or groups of rows.
    pub k: usize,
    /// Nearest rows, or groups, that are passed over first.
    pub offset: usize,
    /// What groups rows; none: nothing.
    pub group_by: Option<GroupHits>,
    /// Where scores end, itself excluded: rows this far are too far; none: nowhere.
    pub radius: Option<f32>,
    /// Where scores begin, itself included: rows nearer are too near; none: nowhere.
    pub inner_radius: Option<f32>,
    /// How hard to try.
    pub effort: Effort,
    /// Names of columns wanted with each hit; `*` all scalars, `**` everything.
    pub columns: Vec<String>,
    /// Whether an answer without the rows of damaged segments is welcome, or at the
    /// deadline one with what was found until then.
    pub partial_ok: bool,
    /// Which rows may be found; none: all.
    pub filter: Option<RowFilter>,
    /// Makes the answer a page of `k` rows of a walk over the nearest, by score and then by
    /// id: where it begins, as the last page said; empty: at the nearest. None: no walk.
    pub cursor: Option<Vec<u8>>,
}

/// Makes rows with the same value in a column one group, null included.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupHits {
    /// The column: of bools, integers, timestamps or strings.
    pub column: String,
    /// Rows wanted of each group.
    pub size: usize,
}

/// What a search found.
#[derive(Debug)]
pub struct SearchAnswer {
    /// One for each query, in their order.
    pub results: Vec<QueryHits>,
    /// Which way scores point.
    pub nearer: Nearer,
    /// What it took.
    pub report: SearchReport,
    /// With `partial_ok`: what the deadline left out, a line for each segment.
    pub missing: Vec<String>,
    /// What it takes, to be kept until it is sent.
    pub memory: AnswerMemory,
}

/// The rows found for one query, nearest first; if they are grouped, group after group.
#[derive(Clone, Debug)]
pub struct QueryHits {
    /// Ids and the columns asked for.
    pub rows: RowBatch,
    /// The metric's own scores.
    pub scores: Vec<f32>,
    /// The groups, that of the nearest row first; empty if nothing groups rows.
    pub groups: Vec<HitGroup>,
    /// Of a walk: where the next page begins; none: this was the last.
    pub next: Option<Vec<u8>>,
}

/// Rows found that are of one group; they follow those of the group before.
#[derive(Clone, Debug, PartialEq)]
pub struct HitGroup {
    /// What they have in common; none: null.
    pub key: Option<ScalarValue>,
    /// How many they are.
    pub rows: usize,
}

/// What a search took.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct SearchReport {
    /// Segments looked at.
    pub segments: u32,
    /// Of those, searched by an exact scan.
    pub scanned_segments: u32,
    /// Distances computed over all segments and queries.
    pub distances: u64,
    /// Rows that could be found: those that pass the filter, or all.
    pub passing_rows: u64,
    /// What searches like this one find of the rows wanted, of a page of all up to it; not
    /// known where the deadline left something out or a segment is damaged.
    pub recall: Option<Recall>,
}

/// A read of rows by id.
#[derive(Clone, Debug)]
pub struct Get {
    /// The ids; those that have no row are left out.
    pub ids: Ids,
    /// Names of columns wanted; `*` all scalars, `**` everything.
    pub columns: Vec<String>,
    /// Whether an answer without the rows of damaged segments is welcome.
    pub partial_ok: bool,
}

/// Rows to be counted.
#[derive(Clone, Debug, Default)]
pub struct Count {
    /// Which rows; none: all.
    pub filter: Option<RowFilter>,
    /// Whether a count without the rows of damaged segments is welcome.
    pub partial_ok: bool,
}

/// The next page of a walk over all rows.
#[derive(Clone, Debug, Default)]
pub struct Scroll {
    /// Where it begins, as the last page said; empty: at the start.
    pub cursor: Vec<u8>,
    /// Rows of the page, at most: it has fewer where more would not fit into an answer.
    pub limit: usize,
    /// Bytes of the answer, if the caller takes fewer than
    /// [`EngineOptions::answer_bytes_max`](crate::options::EngineOptions::answer_bytes_max).
    pub bytes_max: Option<usize>,
    /// Names of columns wanted; `*` all scalars, `**` everything.
    pub columns: Vec<String>,
    /// Which rows; none: all.
    pub filter: Option<RowFilter>,
    /// In which order; none: one that stays the same whatever is written.
    pub order_by: Option<OrderBy>,
    /// Whether a page without the rows of damaged segments is welcome.
    pub partial_ok: bool,
}

/// The order of rows by a column's values, nulls last, rows of the same value by id; or
/// by their ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderBy {
    /// The column: of bools, numbers, timestamps or strings; or `id`.
    pub column: String,
    /// Which values come first.
    pub direction: Direction,
}

/// Which values come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The least.
    Ascending,
    /// The greatest.
    Descending,
}

/// A page of a walk over all rows.
#[derive(Debug)]
pub struct Page {
    /// The rows of the page.
    pub rows: RowBatch,
    /// Where the next page begins; none: this was the last.
    pub next: Option<Vec<u8>>,
    /// What it takes, to be kept until it is sent.
    pub memory: AnswerMemory,
}

/// How a collection is made to be as declared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ApplyMode {
    /// Only say what would change.
    pub dry_run: bool,
    /// Drop columns that the declaration does not have; else they are an error.
    pub drop_columns: bool,
}

/// What declaring a collection changed, or would change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Applied {
    /// The collection did not exist.
    pub created: bool,
    /// What differed.
    pub changes: Vec<Change>,
    /// Sealed segments that get a new index.
    pub segments_to_reindex: u64,
}

/// One difference between what is and what was declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// For example `vectors.embedding.index.m`.
    pub field: String,
    /// What it is.
    pub from: String,
    /// What was declared.
    pub to: String,
}

/// A collection as names resolve to it now.
#[derive(Clone, Debug)]
pub struct Collection {
    /// Its number.
    pub id: CollectionId,
    /// Its database's name.
    pub database: String,
    /// Grows with every column that comes or goes.
    pub schema_version: u32,
    /// Its declaration; `spec.name` is the name behind an alias.
    pub spec: CollectionSpec,
}

/// A collection in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Its name.
    pub name: String,
    /// Its number.
    pub id: CollectionId,
    /// Its rows.
    pub rows: u64,
}

/// A collection, its segments and how far they are.
#[derive(Clone, Debug)]
pub struct Description {
    /// The collection.
    pub collection: Collection,
    /// Rows that a search can find.
    pub rows: u64,
    /// Its segments, shard by shard, oldest first.
    pub segments: Vec<SegmentDescription>,
    /// Aliases that point at it.
    pub aliases: Vec<String>,
    /// Whether every sealed segment has the index it should have and nothing
    /// waits to be sealed.
    pub fully_indexed: bool,
    /// Bytes of the log that its shards still need.
    pub log_bytes: u64,
    /// What it was asked for, as indexes are chosen by it.
    pub queries: QueryMix,
}

/// Where a segment stands in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SegmentState {
    /// Takes rows.
    Growing,
    /// Full; being written to its file.
    Frozen,
    /// In its file.
    Sealed,
}

/// A segment as others see it.
#[derive(Clone, Debug)]
pub struct SegmentDescription {
    /// Its shard.
    pub shard: ShardId,
    /// Its number in the shard.
    pub segment: SegmentId,
    /// Where it stands.
    pub state: SegmentState,
    /// Rows, deleted ones included.
    pub rows: u64,
    /// Deleted rows.
    pub deleted_rows: u64,
    /// Bytes of its files, or in memory.
    pub bytes: u64,
    /// One for each vector column, and for each scalar column that has one.
    pub indexes: Vec<SegmentIndexDescription>,
}

/// The index of one column in one segment.
#[derive(Clone, Debug)]
pub struct SegmentIndexDescription {
    /// The column's name.
    pub column: String,
    /// What is searched now.
    pub index: String,
    /// What is being built, and how far it is (0 to 1).
    pub building: Option<(String, f64)>,
    /// Bytes of the index.
    pub bytes: u64,
    /// Why it was chosen.
    pub reason: String,
    /// What was predicted when the index of a vector column was chosen: of it, and of the
    /// others that were weighed, best first.
    pub forecasts: Vec<IndexForecast>,
    /// What the vectors are like.
    pub profile: Option<VectorProfile>,
    /// Different values of a scalar column, or items of its arrays, where its index knows.
    pub distinct_values: Option<u64>,
    /// How the values of a scalar column are spread.
    pub spread: Option<ValueSpread>,
    /// Recall@10 by effort, measured when it was built.
    pub calibration: Vec<(u32, f32)>,
    /// Queries of users that were asked again, exactly.
    pub live_queries: u32,
    /// What these and the measurement say together; empty without them.
    pub live_calibration: Vec<(u32, f32)>,
}

/// How the values of a scalar column are spread over the rows of a segment, deleted ones
/// included; as texts, long ones cut.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValueSpread {
    /// Rows without a value.
    pub nulls: u64,
    /// The least, those that cut the rows into four equal parts, and the greatest; empty if the
    /// index keeps no order.
    pub quarters: Vec<String>,
    /// Those that most rows have, with the number of these, if the index knows.
    pub common: Vec<(String, u64)>,
}

/// What the node uses.
#[derive(Clone, Debug, Default)]
pub struct Stats {
    /// Per collection.
    pub collections: Vec<CollectionStats>,
    /// Accounted memory by component.
    pub memory: Vec<(&'static str, u64)>,
    /// Bytes of memory that there may be, and in use as writes see it.
    pub memory_limit: u64,
    /// See [`memory_limit`](Self::memory_limit).
    pub memory_used: u64,
    /// Buffers of searches, over all threads.
    pub scratch: ScratchStats,
    /// The log.
    pub log: LogFigures,
    /// Searches that wait or run on the search pools.
    pub admission: AdmissionStats,
    /// The NUMA nodes: what lies on each, and from where it is searched.
    pub nodes: Vec<NodeStats>,
    /// Devices that take a part in searches.
    pub devices: Vec<DeviceFigures>,
}

/// What a collection uses.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CollectionStats {
    /// Its database.
    pub database: String,
    /// Its name.
    pub collection: String,
    /// Rows that a search can find.
    pub rows: u64,
    /// Segments by state.
    pub growing_segments: u64,
    /// Segments being written.
    pub frozen_segments: u64,
    /// Segments in files.
    pub sealed_segments: u64,
    /// Sealed segments with the index they should have.
    pub indexed_segments: u64,
    /// Bytes of segment and index files.
    pub file_bytes: u64,
    /// Bytes of their vectors, lists and graphs of records or in pages that are not in memory,
    /// by a sample.
    pub cold_bytes: u64,
    /// Bytes of memory: growing segments, maps of ids, tombstones, index builds and
    /// copies of indexes.
    pub memory_bytes: u64,
    /// Bytes of writes that only the log holds: the flushes' backlog.
    pub log_bytes: u64,
    /// What of the files is of use, and what comes back.
    pub space: Space,
    /// Of each index that was asked enough.
    pub drifts: Vec<RecallDrift>,
}

/// The log's figures.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogFigures {
    /// Files.
    pub files: u64,
    /// Bytes of those files.
    pub bytes: u64,
    /// Entries still needed.
    pub entries: u64,
    /// fsyncs since start.
    pub syncs: u64,
    /// Why writes are refused until a restart, if they are.
    pub failure: Option<String>,
}

impl Search {
    /// A search of the only vector column, for ids and scores.
    pub fn new(queries: VectorInput, k: usize) -> Self {
        Self {
            vector_column: String::new(),
            queries,
            k,
            offset: 0,
            group_by: None,
            radius: None,
            inner_radius: None,
            effort: Effort::DEFAULT,
            columns: Vec::new(),
            partial_ok: false,
            filter: None,
            cursor: None,
        }
    }
}
