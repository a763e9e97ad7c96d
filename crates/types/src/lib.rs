//! The vocabulary of Vicinal: plain data checked at construction.
//!
//! It has no behaviour: nothing here reads files, opens sockets, starts threads or knows protobuf.
//! Every other crate uses these types.
//!
//! # Glossary
//! Where the field has another term for a word of this code, it stands in brackets.
//!
//! ## Data
//! * **database**: a namespace of collections; `default` exists from the start.
//! * **collection**: rows of one [`Schema`], cut into shards.
//! * **declaration** (schema and options, DDL): all that a user says about a collection, see [`CollectionSpec`].
//! * **catalogue**: the databases, collections, aliases, users and nodes. It is Raft group 0.
//! * **row**: a primary id, its vectors and its scalar columns.
//! * **name** (primary key): a row's id, together with its tenant if there is a shard key.
//! * **version**: where a write stands in its shard's history, see [`Version`].
//! * **row rule** (row-level security policy): a filter in a role, which limits the rows that its callers see and change.
//! * **slot**: one of 16,384 equal parts of the id hash, see [`SlotRange`].
//! * **shard**: the rows of a collection in one range of slots; one Raft group each.
//! * **segment**: a part of a shard's rows, *growing* in memory or *sealed* in a file that never
//!   changes.
//! * **sibling**: a further growing segment, for rows that have other nullable vector columns.
//! * **frozen** (immutable memtable): a segment in memory that takes no more rows and waits for its file.
//! * **flush**: writing a frozen segment to its file, which seals it.
//! * **retained**: a sealed segment that also stays in memory until its file has an index.
//! * **tombstone**: the mark that a row of a segment was deleted or replaced.
//! * **successor**: a row that was written anew with the same vectors. Its deleted earlier version is
//!   its **proxy** in the index of a sealed segment, the **host**.
//! * **merge** (compaction): copying the live rows of sealed segments into one that replaces them.
//! * **view** (read snapshot): all segments of a shard, or of a collection, as a read finds them. It never changes.
//!   Its number grows with each change of the shard.
//! * **manifest**: the document that names a group's files, and how much of its log they hold.
//! * **leftover** (orphan file): a file that no manifest names. A start removes it.
//! * **pin**: a hold on a shard's files, which keeps them readable while they are copied. A *lease*
//!   is a pin for another node, and ends unless it is renewed.
//! * **past** (retained history): the deleted and replaced rows that have left a shard's segments, and
//!   the times of its writes.
//! * **horizon** (start of the retention): the first log index whose rows a shard can still tell.
//! * **branch**: a folder with links to a shard's files, for a clone, a drop or an undo.
//! * **snapshot**: a copy of collections in a directory or a bucket. A **backup** is a snapshot that
//!   the schedule takes.
//! * **staged**: files of a seed or of a restore that are on disk, and not in use yet.
//!
//! ## Object storage
//! * **far** (tiered, remote): a segment whose vectors are in the store. A **near** one has them on
//!   the node's disk.
//! * **store** (object storage): the bucket or directory that holds what is far.
//! * **pack** (blob): the object that holds the vectors and far columns of one segment.
//! * **piece** (block): the part of a pack that is read and cached as a whole.
//! * **L1**, **L2**: the caches of pieces in memory and on the local disk.
//! * **sweep** (garbage collection): removing the objects that no replica names.
//!
//! ## History and the feed
//! * **feed** (change data capture): the rows that were written and deleted after a cursor.
//! * **listing**: all changes of some consecutive writes of one shard, from which pages of the feed
//!   are cut. A *mark* is a position in it.
//! * **behind**: in the log and the feed, *after* a position. Said of a replica or a node, *lagging*.
//! * **slip**: the writes that an undo takes back. Its **reversal** has one *step* for each row.
//! * **clone** (point-in-time copy): a new collection that shares the files of another.
//! * **erasure** (purge): removing deleted rows from the past and from all files.
//! * **standby** (asynchronous replica site): a second server or cluster that `sync` keeps equal.
//!
//! ## Writes
//! * **command**: a write or a change of the catalogue, as an entry of a Raft log.
//! * **apply**: carrying out a committed command. It always gives an *outcome*.
//! * **guard** (precondition): the conditions on existing rows that a write checks when it is applied.
//! * **request id** (idempotency key): a client's name for a write. A retry with it gets the first outcome.
//! * **feature level** (cluster version): a number that says which commands a program can apply. The
//!   catalogue may *hold* it below the program's own, so that a node can go back a release.
//! * **fence**: a command that brings a schema into the log of a replicated shard.
//! * **layout**: which segments a shard has, and their rows. The log of a replicated shard decides
//!   it.
//! * **digest**: a hash over the ids and versions of a segment's rows. Replicas compare it.
//!
//! ## Searches and indexes
//! * **recall**: the fraction of the true nearest rows that a search finds.
//! * **effort**: how many candidates an approximate index keeps while it searches (`ef` of HNSW),
//!   or how many lists it probes (`nprobe` of IVF): more effort, more recall, more time.
//! * **curve**: the measured recall of an index at each effort.
//! * **rung**: one of the efforts at which a search for a recall may end. It **climbs** them.
//! * **audit**: a search that is repeated at each rung, and compared with the exact answer.
//! * **ledger**: what the audits of an index have missed, by rung and by **class** of searches.
//! * **drift**: how much more the queries of users miss than the curve says.
//! * **way** (access path): one means to search a segment, such as its index or a scan. The cheapest is the
//!   *plan*.
//! * **scan** (brute force): comparing a query with every row that passes.
//! * **walk** (graph traversal): a search along the links of a graph.
//! * **extension**: the graph of fresh rows that are linked to a sealed compact graph, their **base**.
//! * **vicinity**: the vertices at which a walk over a base has ended. An **onward** walk enters the
//!   extension from there.
//! * **gathering**: finding the passing rows around the end of an unfiltered walk.
//! * **gleaning** (re-ranking of near misses): a closer look, after a walk, at vertices whose
//!   estimate was just too far.
//! * **handicap** (hubness correction): a penalty for hubs that steers a walk, and changes no score.
//! * **landmark** (entry point): a vertex at which a walk may start. Some graphs call it a *seed*.
//! * **codes** (quantized vectors): short forms of vectors, from which distances are estimated.
//! * **lists**: the rows of an IVF index, grouped by their nearest centroid.
//! * **passing rows** (matches): the live rows for which a filter holds. A *passing* failure is a
//!   transient one.
//! * **rivals**: rows found in other segments, which let a walk stop early.
//! * **unit**: some rows of some segments for some queries, which one thread searches.
//! * **scratch**: the buffers that a thread keeps from one search to the next.
//! * **home**: the NUMA node whose threads search a segment.
//! * **bid**: a GPU's forecast of when it would have searched a segment.
//! * **cursor**: where the next page begins. A *mark* is the cursor behind one row, and that row's
//!   size.
//! * **choice**: the index that a segment's column should have, by the planner's *forecasts*.
//! * **interim index**: a quickly built index that serves until the chosen one is ready.
//! * **partial index**: an index of only the rows that pass a frequent filter.
//! * **trial**: a comparison of another index with the live one, by recent queries. That other
//!   index is a *shadow*, which no search of a user sees.
//! * **offer**: a replica's answer to one that lacks a segment's indexes: it has them, builds them,
//!   or could.
//! * **patience**: how long a node waits for others before it fails or acts alone. For an index
//!   build, it is the time that the replica ahead gets to begin.
//!
//! ## Words
//! * **analyser** (analyzer, tokenizer): the rules that cut a text into *words*, and give each its normal form.
//! * **postings** (inverted index): for each *key*, the list of the rows that have it. A key is a
//!   word, or an index of sparse vectors.
//! * **summand**: what one key adds to the score of a row.
//! * **statistics**: the counts of rows and words that BM25 rests on. They count the rows in *scope*.
//! * **slice**: the postings of consecutive rows. A sealed segment has one in the end.
//! * **stage**: one step of a search: it finds rows, scores those of its *inputs*, or *fuses* them.
//!   The stages of a search form a *tree*, and the trees of a batch a *forest*.
//! * **tick** (selected facet value): a value of a facet that a user has chosen, as a filter.
//!
//! ## Nodes and replicas
//! * **node**: one server with its data directory. The other nodes of its cluster are its *peers*.
//! * **incarnation**: random bytes that are made with a data directory. They tell a node that lost
//!   its disk from the one that had its number before.
//! * **group**: the replicas that share one Raft log: those of the catalogue, or of a shard.
//! * **replica**: one node's copy of a group. A *voter* counts for majorities, a *learner* only
//!   follows. A *reader* is a learner that is declared to stay one.
//! * **members**: the voters and learners that a group's own log names. They are *joint* during a
//!   change, when old and new voters both need a majority.
//! * **wish** (desired placement): the replicas that the catalogue names for a shard. The leader
//!   makes the members match it.
//! * **founder**, **joiner**: a replica that begins with its group, and one that is added later.
//! * **seed**: a group's state at one position of its log, from which another replica begins. Raft
//!   calls it a snapshot. The start of a series of random numbers is a *random seed*. Indexes, the
//!   tuner, benchmarks and tests shorten that to "seed".
//! * **frame**: the Raft messages of one round for one node.
//! * **lane**: one of the queues to another node. Heartbeats have their own, so that large writes
//!   cannot delay them. In kernels and codes the word has its usual SIMD sense.
//! * **report** (node heartbeat): a node's word on its state, which it sends to all others. Each
//!   answers with a *receipt*.
//! * **election time**: `cluster.election_ms`, in which most waits of a cluster are counted.
//! * **away**: a node that does not answer. It is *lost* once its replicas are to be replaced.
//! * **drain**: moving all replicas off a node, so that it can be removed.
//! * **outdated**: a data directory that is older than what its node has acknowledged.
//! * **steward** (placement driver): the work of the catalogue's leader that places replicas, by
//!   changing wishes.
//! * **keeper**: a node's thread for the periodic work of a cluster. It never touches the disk.
//! * **ticker**: a node's thread that counts memory, and queues flushes, builds and merges.
//!
//! ## Requests
//! * **door** (protocol front end): gRPC, HTTP with MCP, or the protocol of Milvus, in front of the
//!   handlers.
//! * **gate** (middleware, admission control): what every request passes: its record, the check of
//!   its caller, its deadline, and its place among the requests in flight.
//! * **call**: one request inside the gate.
//! * **handler**: a function that takes a call and a message. It knows no protocol.
//! * **inquiry**: a search for one or many queries, or the question for its plan.
//! * **entrance**: the requests `Init` and `Join`, by which a node gets into a cluster.
//! * **share**: the part of a read that one node answers.
//! * **hedge**: a second attempt of a slow search, on another node. The first answer wins.
//!
//! ## Tests
//! * **by hand**: an engine or node without threads, which takes one step when a test says so.
//! * **planted bug**: a deliberate fault that a simulation must find.
//! * **mishap**: a mistake of an operator in a simulated cluster.
//!
//! # Example
//! ```
//! use vicinal_types::{ElementType, Metric, VectorType};
//!
//! let words = VectorType::new(384, ElementType::F16, Metric::Cosine)?;
//! assert_eq!(words.row_bytes(), 768);
//! assert!(VectorType::new(0, ElementType::F32, Metric::L2).is_err());
//! # Ok::<(), vicinal_types::Error>(())
//! ```

mod bitmap;
mod cancel;
mod clock;
mod collection;
mod column_index;
mod error;
pub mod frozen;
mod ids;
mod ids_from;
mod index;
mod json;
pub mod limits;
mod masked_search;
mod node_name;
mod plain_json;
mod profile;
mod query;
mod quota;
mod recall;
mod release;
mod rows;
mod scalar;
mod scaling;
mod schema;
mod slots;
mod stopwatch;
mod tenant;
mod text_index;
mod threads;
mod tiering;
mod vector;

pub use bitmap::{Bitmap, Density};
pub use cancel::{Cancel, Stopped};
pub use clock::{Clock, SystemClock, TestClock};
pub use collection::{CollectionSpec, SegmentLimits, Ttl, check_object_name};
pub use column_index::ColumnIndex;
pub use error::{Error, ErrorFacts, ErrorKind, Reason, Result};
pub use ids::{
    CollectionId, ColumnId, DatabaseId, GroupId, NodeId, ReplicaId, RequestId, RowId, SegmentId,
    ShardId, Version,
};
pub use index::{
    FaissIvfPq, FaissParams, ForeignGraph, GraphCodes, GraphParams, HnswCodes, HnswParams,
    IndexCodes, IndexEngine, IndexKind, IndexLayout, IndexObjective, IndexParams, IndexSpec,
};
pub use index::{FlatCodes, IvfCodes, IvfParams, TruncatedParams};
pub use json::{JsonError, check_json};
pub use masked_search::MaskedSearch;
pub use node_name::node_name;
pub use plain_json::{PlainJson, parse_json};
pub use profile::{CodeErrors, Neighborhood, Spread, VectorProfile};
pub use query::{Consistency, Effort, Hit, Nearer};
pub use quota::{Quota, Quotas};
pub use recall::{Among, Bearing, RecallCurve, RecallTarget, Standing};
pub use release::{declare_release, release};
pub use rows::{Ids, RowBatch, VectorInput};
pub use scalar::{ArrayItem, ScalarType, ScalarValue, ValueError};
pub use scaling::{Replication, Scaling};
pub use schema::{Column, ColumnType, Embedding, IdType, Schema, VectorForm, VectorOptions};
pub use slots::SlotRange;
pub use stopwatch::{Phase, Stopwatch};
pub use tenant::TenantKey;
pub use text_index::{ANALYSIS_VERSION, Synonym, TextColumn, TextIndex, WordLists};
pub use threads::Threads;
pub use tiering::{Compression, Eviction, Tier, Tiering, WarmUp};
pub use vector::{ElementType, Metric, VectorType};
