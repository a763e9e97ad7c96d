//! Every bound of the system, in one place, with the reason for its number.
//!
//! A limit that a request can hit is named in the error that it causes.

/// Dimensions of a vector: the largest embeddings in use have 16,384.
pub const DIM_MAX: u32 = 32_768;

/// Columns of a collection.
pub const COLUMNS_MAX: usize = 256;

/// Nullable vector columns of a collection. Rows are kept in separate segments by the vectors
/// they have, so six such columns can already make 64 segments out of one.
pub const NULLABLE_VECTORS_MAX: usize = 6;

/// Exports that a server runs at once for one caller. Each keeps replaced segments in memory and on disk.
pub const EXPORTS_MAX: usize = 16;

/// Seconds for which an export waits for its reader, or for room in the server, before it gives
/// its segments back. It is long enough for a slow pipe.
pub const EXPORT_IDLE_S_MAX: u64 = 600;

/// Bytes of a database, collection, alias or column name.
pub const NAME_BYTES_MAX: usize = 128;

/// Bytes of a string primary id.
pub const ID_BYTES_MAX: usize = 512;

/// Bytes of a string or JSON value: a whole book. A page or a batch still holds several.
pub const STRING_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Bytes of a string or JSON value that every feature level allows. Defaults keep to it, since the
/// catalogue holds them.
pub const SHORT_STRING_BYTES_MAX: usize = 64 * 1024;

/// Levels of nesting in a JSON value.
pub const JSON_DEPTH_MAX: usize = 64;

/// Levels of messages within a protobuf message. This is the limit of prost, which decodes by
/// recursion. The deepest valid request has 88.
pub const MESSAGE_DEPTH_MAX: usize = 100;

/// Items of an array. This is enough for all tags of a document. It is also small enough that a
/// page of full arrays is limited by its bytes, not by its item count.
pub const ARRAY_ITEMS_MAX: usize = 4_096;

/// Collections of a node, over all databases.
pub const COLLECTIONS_MAX: usize = 4_096;

/// Shards of a collection. Each still has sixteen slots, so it can be halved four times.
pub const SHARDS_MAX: u32 = 1_024;

/// Shards of a node, over all collections. A shard costs as much as a collection of one shard: a
/// Raft group, a folder and a growing segment.
pub const NODE_SHARDS_MAX: usize = COLLECTIONS_MAX;

/// Aliases of a node, over all databases.
pub const ALIASES_MAX: usize = 16_384;

/// Rows of one write request.
pub const WRITE_ROWS_MAX: usize = 65_536;

/// Bytes of one write command in the log; a larger request is split by the
/// client. Must fit a gRPC message and a log record.
pub const COMMAND_BYTES_MAX: usize = 48 * 1024 * 1024;

/// Bytes of rows that one update may rewrite, counting both supplied and copied values. The shard's
/// other writes wait meanwhile. This is far below the two GiB that string offsets in one array can
/// address.
pub const UPDATED_BYTES_MAX: usize = 4 * COMMAND_BYTES_MAX;

/// Bytes of a gRPC message in either direction.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Bytes of a word before it is stemmed. Longer runs of letters are cut, and found by their start.
pub const WORD_BYTES_MAX: usize = 64;

/// Bytes of a query's text: some twenty pages.
pub const QUERY_TEXT_BYTES_MAX: usize = 64 * 1024;

/// Different words of a query. Each has a list that is read in every segment.
pub const QUERY_WORDS_MAX: usize = 1_024;

/// Those of them that may have typos. Each goes through the dictionary of every segment, and may get
/// a list of all its rows.
pub const QUERY_TYPO_WORDS_MAX: usize = 128;

/// Other words that may stand within a phrase: a paragraph.
pub const PHRASE_SLOP_MAX: u32 = 100;

/// Levels of brackets in a query. Deeper ones count as spaces.
pub const QUERY_BRACKETS_MAX: usize = 8;

/// Signs that a text index takes for letters.
pub const SYMBOLS_MAX: usize = 16;

/// Bytes of the stop words and synonyms of a text index. They are a part of its declaration.
pub const WORD_LISTS_BYTES_MAX: usize = 256 << 10;

/// Synonyms of one word. A search joins the lists of all of them.
pub const SYNONYMS_MAX: usize = 64;

/// Facets of a search, and the keys of its order. Each reads a value of every match.
pub const FACETS_MAX: usize = 32;

/// Bounds of the ranges of one facet.
pub const RANGE_BOUNDS_MAX: usize = 1_024;

/// Bytes of a string that count in the order of a search. Each hit carries them between nodes.
pub const ORDER_TEXT_BYTES_MAX: usize = 1_024;

/// Characters of a snippet.
pub const SNIPPET_CHARACTERS_MAX: usize = 65_536;

/// Rows that a model ranks in one stage. Providers take about so many in a call.
pub const RERANKED_ROWS_MAX: usize = 1_024;

/// Text indexes of a collection, and columns of one. Each index has a file in every segment.
pub const TEXTS_MAX: usize = 16;

/// Tests for words in one filter. Each holds a bit for every row of a segment.
pub const FILTER_WORD_TESTS_MAX: usize = 256;

/// Stages of a tree.
pub const STAGES_MAX: usize = 16;

/// Stages on the longest way down a tree. In a cluster each may cost a round.
pub const STAGE_LEVELS_MAX: usize = 4;

/// Rows among which diverse ones are chosen. The time grows with their square.
pub const DIVERSE_ROWS_MAX: usize = 1_024;

/// Examples of one recommendation. Each may cost a search.
pub const EXAMPLES_MAX: usize = 256;

/// Bytes of the vectors that one round of a search carries. As base64 they must fit a message.
pub const ROUND_VECTOR_BYTES_MAX: usize = MESSAGE_BYTES_MAX / 2;

/// How often a column's words may count in a text index.
pub const TEXT_WEIGHT_MAX: u8 = 16;

/// Values of a sparse vector. Learned models give some hundred.
pub const SPARSE_VALUES_MAX: usize = 16_384;

/// Vectors of a row or a query that has several. The image of a page gives about a thousand.
pub const MULTI_VECTORS_MAX: usize = 4_096;

/// Bytes of these vectors together, in their column's element type: as many as a string has.
pub const MULTI_BYTES_MAX: usize = STRING_BYTES_MAX;

/// Nearest rows asked for by one query.
pub const K_MAX: usize = 16_384;

/// Candidates that an index search may keep.
pub const EFFORT_MAX: usize = 65_536;

/// Links of a graph's vertex above the ground layer: beyond this, graphs only
/// get slower.
pub const GRAPH_M_MAX: u32 = 256;

/// Candidates kept while a graph's vertex is linked: beyond this, builds take
/// hours and graphs get no better.
pub const EF_CONSTRUCTION_MAX: u32 = 4_096;

/// Bits per dimension of IVF_RABITQ.
pub const RABITQ_BITS_MAX: u32 = 8;

/// Lists of an IVF index: sixteen times the square root of a segment's rows.
pub const LISTS_MAX: u32 = 65_536;

/// Queries of one batched search.
pub const QUERIES_MAX: usize = 16_384;

/// Queries × k of one batched search: bounds the answer's memory.
pub const HITS_MAX: usize = 1_048_576;

/// Rows fetched by one get or scroll page.
pub const FETCH_ROWS_MAX: usize = 16_384;

/// Groups of an aggregation, including those cut off by its limit. All stay in memory until the
/// last row has been read.
pub const GROUPS_MAX: usize = 65_536;

/// Columns that rows are grouped by.
pub const GROUP_COLUMNS_MAX: usize = 8;

/// Aggregates per group.
pub const FIGURES_MAX: usize = 32;

/// Bytes of the strings in group keys and aggregates: enough for [`GROUPS_MAX`] words.
pub const GROUP_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Bytes of a filter's text: programs write long ones, and longer lists go into
/// parameters.
pub const FILTER_BYTES_MAX: usize = 256 * 1024;

/// Words, values and symbols of a filter's text.
pub const FILTER_TOKENS_MAX: usize = 65_536;

/// Levels of a filter's tree. Traversals may recurse, and protobuf decodes up to a hundred levels.
pub const FILTER_DEPTH_MAX: usize = 64;

/// Values of a list in a filter, written or given as a parameter.
pub const FILTER_LIST_MAX: usize = 65_536;

/// Levels of lists within a list of a filter. The log's JSON must still be able to hold them.
pub const FILTER_LIST_DEPTH_MAX: usize = 16;

/// Regular expressions in a filter.
pub const FILTER_PATTERNS_MAX: usize = 64;

/// Bytes of a compiled regular expression, and of its search cache.
pub const FILTER_PATTERN_BYTES_MAX: usize = 1024 * 1024;

/// Rows of one segment: row offsets are 32 bits and tombstone maps are dense.
pub const SEGMENT_ROWS_MAX: usize = 16_777_216;

/// Bytes of one column of texts or arrays in a segment: offsets in Arrow's arrays have
/// 31 bits.
pub const COLUMN_BYTES_MAX: usize = i32::MAX as usize;

/// A retry is recognised by its request id within this many log entries of a shard. At 10,000
/// writes per second that is 52 seconds. A client's attempt may take 30 seconds, and its waits
/// between attempts add up to three. Each remembered request takes about a hundred bytes.
pub const REQUEST_IDS_KEPT: u64 = 524_288;

/// Skipped rows that are remembered for retries, over all remembered writes. They are stored one by
/// one, and take 64 MiB.
pub const REQUEST_PLACES_KEPT: u64 = 16 * 1024 * 1024;

/// Writes waiting for one group's log: beyond this, writers get RESOURCE_EXHAUSTED.
pub const PROPOSALS_WAITING_MAX: usize = 4_096;

/// Bytes of commands waiting in all groups of a node.
pub const PROPOSAL_BYTES_WAITING_MAX: usize = 256 * 1024 * 1024;

/// Reads waiting for one replica to be fresh enough. They are small, and share their round trips.
pub const READS_WAITING_MAX: usize = 65_536;

/// Voters of one group. Seven survive three failures, and more only slow every write down.
pub const VOTERS_MAX: usize = 7;

/// Nodes of a cluster, and so the replicas of one group. Every node connects to every other.
pub const NODES_MAX: usize = 64;

/// Bytes of a frame with heartbeats, votes and acknowledgements. It must arrive well within a
/// heartbeat, also on a slow link.
pub const BEAT_FRAME_BYTES_MAX: usize = 64 * 1024;

/// Bytes of a frame with log entries: the largest command, and room for its headers.
pub const FRAME_BYTES_MAX: usize = 64 * 1024 * 1024;

const _: () = assert!(COMMAND_BYTES_MAX < FRAME_BYTES_MAX, "a command travels in one frame");
const _: () = assert!(COMMAND_BYTES_MAX < MESSAGE_BYTES_MAX, "a command came in one message");
const _: () = assert!(COMMAND_BYTES_MAX < PROPOSAL_BYTES_WAITING_MAX, "one command must fit");
const _: () = assert!(8 * STRING_BYTES_MAX < COMMAND_BYTES_MAX, "a row may have several");
const _: () = assert!(UPDATED_BYTES_MAX < COLUMN_BYTES_MAX / 2, "and it must fit");
const _: () = assert!(SEGMENT_ROWS_MAX <= u32::MAX as usize, "offsets are 32 bits");
const _: () = assert!(FILTER_DEPTH_MAX < 90, "room for the messages around a tree");
const _: () = assert!(K_MAX <= EFFORT_MAX, "effort must reach k");

/// Users of a server, and likewise keys and roles. All are in the catalogue, which is saved as
/// a whole. Tokens have no such limit.
pub const ACCESS_RECORDS_MAX: usize = 10_000;

/// Bytes of one stored user, key or role: some hundred grants, or some thousand values in claims.
pub const ACCESS_RECORD_BYTES_MAX: usize = 64 * 1024;

/// Bytes of the shortest password. Shorter ones can be guessed from a stolen hash.
pub const PASSWORD_BYTES_MIN: usize = 8;

/// Bytes of the longest password. It has to fit into a request's headers.
pub const PASSWORD_BYTES_MAX: usize = 512;

/// Requests that wait for their password to be checked: as many as one connection has in flight.
pub const SIGN_INS_WAITING_MAX: usize = 1_024;

/// Right passwords that are remembered, and likewise tokens and throttled addresses.
pub const SIGN_INS_KEPT: usize = 16_384;

/// Audit lines of reads, writes and refusals that wait for the disk: a few megabytes.
pub const AUDIT_LINES_WAITING_MAX: usize = 8_192;

/// Audit lines of refused requests in a second. Further ones are only counted, so that a flood
/// cannot quickly push older files out.
pub const AUDIT_REFUSALS_PER_S_MAX: u32 = 100;

/// How far the clock of the node that takes a write may be ahead of the leader's, if rows expire.
/// The write counts rows as expired by its own clock. Synchronised clocks differ by far less.
pub const CLOCK_AHEAD_MAX: std::time::Duration = std::time::Duration::from_secs(5);

/// The default percent of the memory limit at which caches shrink and writes slow down.
pub const MEMORY_SLOW_PERCENT: u64 = 80;

/// The default percent of it from which writes are refused. The rest is for work under way.
pub const MEMORY_REFUSE_PERCENT: u64 = 90;
const _: () = assert!(MEMORY_SLOW_PERCENT < MEMORY_REFUSE_PERCENT, "writes slow down first");

/// The default microseconds that the first query of a device's batch waits for others.
pub const DEVICE_GATHER_US: u64 = 100;

/// The default queries of a device's batch.
pub const DEVICE_BATCH_QUERIES: usize = 1_024;

/// Bytes of a model's own name, and of each prefix. Instructions for queries have some hundred.
pub const MODEL_TEXT_BYTES_MAX: usize = 4_096;

/// Texts whose tokens one request counts. A large document has about so many sentences.
pub const COUNTED_TEXTS_MAX: usize = 16_384;

/// Bytes of the vectors that a model makes for one column of a request, as `f32`. Short texts would
/// otherwise grow a thousandfold. It is the default size of a message.
pub const EMBEDDED_BYTES_MAX: usize = 64 << 20;

/// The same for all requests that wait for a model on one node: eight of the largest.
pub const EMBEDDED_BYTES_WAITING_MAX: usize = 8 * EMBEDDED_BYTES_MAX;

/// Bytes of a model's answer for each element of a vector: a double in JSON on an indented line.
pub const MODEL_ELEMENT_BYTES_MAX: usize = 64;
