//! The engine's request and answer types.

pub(crate) mod explanation;
pub(crate) mod groups;
pub(crate) mod notes;
pub(crate) mod page;
pub(crate) mod trees;

use notes::CatalogueNotes;
use vicinal_exec::{AdmissionStats, NodeStats};
use vicinal_filter::RowFilter;
use vicinal_index::ScratchStats;
use vicinal_planner::{IndexForecast, QueryMix, Recall};
use vicinal_segment::AnswerMemory;
use vicinal_shard::{DeviceFigures, RecallDrift, Space};
use vicinal_types::{
    CollectionId, CollectionSpec, DatabaseId, Effort, Ids, Nearer, Result, RowBatch, ScalarValue,
    SegmentId, ShardId, SlotRange, VectorInput, VectorProfile,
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
    /// Number of rows, or groups of rows, wanted per query.
    pub k: usize,
    /// Number of nearest rows, or groups, to skip.
    pub offset: usize,
    /// How to group the rows found. `None` means no grouping.
    pub group_by: Option<GroupHits>,
    /// With `group_by`: for each query, the keys of the only groups that may be found. A key of
    /// `None` is null. If there are no lists, all groups may be found.
    pub only_groups: Vec<Vec<Option<ScalarValue>>>,
    /// The outer score bound, exclusive. Rows this far or farther are left out. `None` means no
    /// bound.
    pub radius: Option<f32>,
    /// The inner score bound, inclusive. Nearer rows are left out. `None` means no bound.
    pub inner_radius: Option<f32>,
    /// How hard to try.
    pub effort: Effort,
    /// Names of columns wanted with each hit; `*` all scalars, `**` everything.
    pub columns: Vec<String>,
    /// Whether a partial answer is allowed: one without the rows of damaged segments, or one with
    /// the rows found by the deadline.
    pub partial_ok: bool,
    /// Which rows may be found; none: all.
    pub filter: Option<RowFilter>,
    /// Pages through the nearest rows, `k` at a time, ordered by score and then by id. Pass the
    /// previous page's cursor, or an empty one for the first page. `None` means no paging.
    pub cursor: Option<Vec<u8>>,
}

/// Groups rows that have the same value in a column, including null.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupHits {
    /// The column's name. It must hold bools, integers, timestamps or strings.
    pub column: String,
    /// Rows wanted of each group.
    pub size: usize,
}

/// The result of a search.
#[derive(Debug)]
pub struct SearchAnswer {
    /// One for each query, in their order.
    pub results: Vec<QueryHits>,
    /// Whether smaller or larger scores are nearer.
    pub nearer: Nearer,
    /// Statistics of the search.
    pub report: SearchReport,
    /// With `partial_ok`, one line for each segment that the deadline cut short.
    pub missing: Vec<String>,
    /// The memory reserved for this answer. Keep it until the answer is sent.
    pub memory: AnswerMemory,
}

/// The rows found for one query, nearest first; if they are grouped, group after group.
#[derive(Clone, Debug)]
pub struct QueryHits {
    /// Ids and the columns asked for.
    pub rows: RowBatch,
    /// The tenant of each row, if the collection has a shard key that the request does not fix.
    pub keys: Option<Ids>,
    /// The metric's own scores.
    pub scores: Vec<f32>,
    /// The groups, ordered by their nearest row. Empty if the search does not group rows.
    pub groups: Vec<HitGroup>,
    /// When paging, the cursor of the next page. `None` after the last page.
    pub next: Option<Vec<u8>>,
}

/// One group of the rows found. Its rows follow those of the previous group.
#[derive(Clone, Debug, PartialEq)]
pub struct HitGroup {
    /// The value that the group's rows share. `None` means null.
    pub key: Option<ScalarValue>,
    /// The number of rows in the group.
    pub rows: usize,
}

/// Statistics of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct SearchReport {
    /// Segments looked at.
    pub segments: u32,
    /// Segments searched by an exact scan.
    pub scanned_segments: u32,
    /// Distances computed over all segments and queries.
    pub distances: u64,
    /// Rows that could be found: those that pass the filter, or all.
    pub passing_rows: u64,
    /// The share of the wanted rows that searches like this one find. For a page, it covers all
    /// pages up to this one. Unknown if the deadline left something out or a segment is damaged.
    pub recall: Option<Recall>,
    /// The reading of far values, if the collection has far segments.
    pub far: Option<vicinal_tier::FarWork>,
}

/// A read of rows by id.
#[derive(Clone, Debug)]
pub struct Get {
    /// The ids; those that have no row are left out.
    pub ids: Ids,
    /// Names of columns wanted; `*` all scalars, `**` everything.
    pub columns: Vec<String>,
    /// Whether the answer may leave out the rows of damaged segments.
    pub partial_ok: bool,
}

/// Rows to be counted.
#[derive(Clone, Debug, Default)]
pub struct Count {
    /// Selects the rows. `None` selects all.
    pub filter: Option<RowFilter>,
    /// Whether the count may leave out the rows of damaged segments.
    pub partial_ok: bool,
}

/// The next page of a walk over all rows.
#[derive(Clone, Debug, Default)]
pub struct Scroll {
    /// The cursor returned with the previous page. Empty for the first page.
    pub cursor: Vec<u8>,
    /// Maximum rows of the page. It has fewer if more would not fit into an answer.
    pub limit: usize,
    /// Bytes of the answer, if the caller takes fewer than
    /// [`EngineOptions::answer_bytes_max`](crate::options::EngineOptions::answer_bytes_max).
    pub bytes_max: Option<usize>,
    /// Names of columns wanted; `*` all scalars, `**` everything.
    pub columns: Vec<String>,
    /// Selects the rows. `None` selects all.
    pub filter: Option<RowFilter>,
    /// The order of the rows. `None` gives a stable order that writes do not change.
    pub order_by: Option<OrderBy>,
    /// Whether the page may leave out the rows of damaged segments.
    pub partial_ok: bool,
}

/// Orders rows by id or by a column's values. Nulls come last, and ties are ordered by id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderBy {
    /// The name of a column of bools, numbers, timestamps or strings, or `id`.
    pub column: String,
    /// Which values come first.
    pub direction: Direction,
}

/// Which values come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The least value first.
    Ascending,
    /// The greatest value first.
    Descending,
}

/// A page of a walk over all rows.
#[derive(Debug)]
pub struct Page {
    /// The rows of the page.
    pub rows: RowBatch,
    /// The tenant of each row, if the collection has a shard key that the request does not fix.
    pub keys: Option<Ids>,
    /// The version of each row of a get. A scroll has none.
    pub versions: Vec<vicinal_types::Version>,
    /// The cursor of the next page. `None` after the last page.
    pub next: Option<Vec<u8>>,
    /// The far segments that a partial answer has left out, one line each.
    pub missing: Vec<String>,
    /// The memory reserved for this answer. Keep it until the answer is sent.
    pub memory: AnswerMemory,
}

/// Options for applying a declaration to a collection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ApplyMode {
    /// Only say what would change.
    pub dry_run: bool,
    /// Drop columns that the declaration does not have; else they are an error.
    pub drop_columns: bool,
}

/// The changes that declaring a collection made, or would make.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Applied {
    /// The collection did not exist.
    pub created: bool,
    /// The differences found.
    pub changes: Vec<Change>,
    /// Sealed segments that get a new index.
    pub segments_to_reindex: u64,
}

/// One difference between a collection and a declaration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// For example `vectors.embedding.index.m`.
    pub field: String,
    /// The current value.
    pub from: String,
    /// The declared value.
    pub to: String,
}

/// A collection as names resolve to it now.
#[derive(Clone, Debug)]
pub struct Collection {
    /// Its number.
    pub id: CollectionId,
    /// Its database's name.
    pub database: String,
    /// Increases whenever a column is added or dropped.
    pub schema_version: u32,
    /// The shards that it has. While some split, that is less than declared.
    pub shard_count: usize,
    /// The declaration. `spec.name` is the collection's own name, even if it was found by an alias.
    pub spec: CollectionSpec,
    /// What a protocol keeps with it.
    pub notes: CatalogueNotes,
}

impl Collection {
    /// Whether some of its shards are splitting.
    pub fn is_splitting(&self) -> bool {
        self.shard_count < self.spec.shards as usize
    }
}

/// A database. It exists from its creation, or from its first collection, until it is dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Database {
    /// Its number.
    pub id: DatabaseId,
    /// Its name.
    pub name: String,
    /// What a protocol keeps with it.
    pub notes: CatalogueNotes,
}

/// A collection in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Its name.
    pub name: String,
    /// Its number.
    pub id: CollectionId,
    /// Its row count.
    pub rows: u64,
}

/// A collection and the state of its segments.
#[derive(Clone, Debug)]
pub struct Description {
    /// The collection.
    pub collection: Collection,
    /// Rows that a search can find.
    pub rows: u64,
    /// Its shards, in the order of their slots.
    pub shards: Vec<ShardDescription>,
    /// Its segments, shard by shard, oldest first.
    pub segments: Vec<SegmentDescription>,
    /// Aliases that point at it.
    pub aliases: Vec<String>,
    /// Whether every sealed segment has the index it should have and nothing
    /// waits to be sealed.
    pub fully_indexed: bool,
    /// Bytes of the log that its shards still need.
    pub log_bytes: u64,
    /// The mix of queries that the collection has received, used to choose indexes.
    pub queries: QueryMix,
}

/// A shard's part of a collection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardDescription {
    /// The shard.
    pub shard: ShardId,
    /// The slots of its ids.
    pub slots: SlotRange,
    /// While it splits, the shard that takes its upper slots.
    pub splits_into: Option<ShardId>,
    /// Rows that a search can find.
    pub rows: u64,
    /// Its segments, without an empty growing one.
    pub segments: u64,
    /// Bytes of segment and index files.
    pub file_bytes: u64,
    /// Bytes of memory, counted as in [`CollectionStats`].
    pub memory_bytes: u64,
    /// Bytes of writes that only the log holds.
    pub log_bytes: u64,
    /// Whether all its rows are in files with the indexes that they should have.
    pub fully_indexed: bool,
    /// Why it is not open, or which of its segments are damaged. The figures lack those rows.
    pub problem: Option<String>,
}

/// The stage of a segment's life cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SegmentState {
    /// Takes rows.
    Growing,
    /// Full; being written to its file.
    Frozen,
    /// In its file.
    Sealed,
}

/// The description of a segment.
#[derive(Clone, Debug)]
pub struct SegmentDescription {
    /// Its shard.
    pub shard: ShardId,
    /// Its number in the shard.
    pub segment: SegmentId,
    /// The segment's state.
    pub state: SegmentState,
    /// Rows, deleted ones included.
    pub rows: u64,
    /// Deleted rows.
    pub deleted_rows: u64,
    /// Bytes of its files, or in memory.
    pub bytes: u64,
    /// Bytes of its pack in the store.
    pub far_bytes: u64,
    /// A hash over the ids and versions of its rows, equal on all replicas. Only sealed segments of
    /// replicated shards have one.
    pub digest: Option<u64>,
    /// One entry for each vector column, and for each scalar column that has an index.
    pub indexes: Vec<SegmentIndexDescription>,
}

/// The index of one column in one segment.
#[derive(Clone, Debug, Default)]
pub struct SegmentIndexDescription {
    /// The column's name.
    pub column: String,
    /// The index that searches currently use.
    pub index: String,
    /// The index being built, and its progress (0 to 1).
    pub building: Option<(String, f64)>,
    /// Bytes of the index.
    pub bytes: u64,
    /// Why it was chosen.
    pub reason: String,
    /// The predictions made when a vector column's index was chosen, for that index and the
    /// alternatives, best first.
    pub forecasts: Vec<IndexForecast>,
    /// The characteristics of the vectors.
    pub profile: Option<VectorProfile>,
    /// The number of distinct values or array items of a scalar column, if its index knows it.
    pub distinct_values: Option<u64>,
    /// How the values of a scalar column are spread.
    pub spread: Option<ValueSpread>,
    /// Recall@10 by effort, measured when it was built.
    pub calibration: Vec<(u32, f32)>,
    /// The number of users' queries that were rerun as exact searches.
    pub live_queries: u32,
    /// Recall by effort, combining the rerun queries with the build-time measurement. Empty if no
    /// query was rerun.
    pub live_calibration: Vec<(u32, f32)>,
}

/// How the values of a scalar column are spread over a segment's rows, including deleted ones.
/// Values are given as text, and long ones are truncated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ValueSpread {
    /// Rows without a value.
    pub nulls: u64,
    /// The minimum, the three quartiles and the maximum. Empty if the index keeps no order.
    pub quarters: Vec<String>,
    /// The most common values and their row counts, if the index knows them.
    pub common: Vec<(String, u64)>,
}

/// The node's resource usage.
#[derive(Clone, Debug, Default)]
pub struct Stats {
    /// Per collection.
    pub collections: Vec<CollectionStats>,
    /// Accounted memory by component.
    pub memory: Vec<(&'static str, u64)>,
    /// The memory limit in bytes.
    pub memory_limit: u64,
    /// Bytes of memory in use, as counted against [`memory_limit`](Self::memory_limit) for writes.
    pub memory_used: u64,
    /// Buffers of searches, over all threads.
    pub scratch: ScratchStats,
    /// The look-ups in the filter cache.
    pub filter_cache: vicinal_tier::LevelFigures,
    /// Shards that the ticker leaves out of its rounds.
    pub idle_shards: u64,
    /// Rows for which a build or a graph in memory has looked for a place.
    pub index_inserts: u64,
    /// The log.
    pub log: LogFigures,
    /// Searches that wait or run on the search pools.
    pub admission: AdmissionStats,
    /// For each NUMA node, the data on it and from where that data is searched.
    pub nodes: Vec<NodeStats>,
    /// Devices that take part in searches.
    pub devices: Vec<DeviceFigures>,
}

/// A collection's resource usage.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CollectionStats {
    /// Its database.
    pub database: String,
    /// Its name.
    pub collection: String,
    /// Rows that a search can find.
    pub rows: u64,
    /// Segments that take new rows.
    pub growing_segments: u64,
    /// Segments being written.
    pub frozen_segments: u64,
    /// Segments in files.
    pub sealed_segments: u64,
    /// Sealed segments with the index they should have.
    pub indexed_segments: u64,
    /// Bytes of segment and index files.
    pub file_bytes: u64,
    /// Bytes of its segments' packs in the store.
    pub far_bytes: u64,
    /// Bytes of the files' vectors, lists and graphs (of records or in pages) that are not in
    /// memory, estimated by sampling.
    pub cold_bytes: u64,
    /// Bytes of memory: growing segments, maps of ids, tombstones, index builds and
    /// copies of indexes.
    pub memory_bytes: u64,
    /// Bytes of writes that only the log holds: the flushes' backlog.
    pub log_bytes: u64,
    /// How much file space is in use, and how much can be reclaimed.
    pub space: Space,
    /// The recall drift of each index that has had enough queries.
    pub drifts: Vec<RecallDrift>,
    /// Its shards, in the order of their slots.
    pub shards: Vec<ShardDescription>,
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
            only_groups: Vec::new(),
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
