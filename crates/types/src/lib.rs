//! The vocabulary of Vicinal: plain data checked at construction.
//!
//! It has no behaviour: nothing here reads files, opens sockets, starts threads or knows protobuf.
//! Every other crate uses these types.
//!
//! # Glossary
//! * **database**: a namespace of collections; `default` exists from the start.
//! * **collection**: rows of one [`Schema`], cut into shards.
//! * **slot**: one of 16,384 equal parts of the id hash, see [`SlotRange`].
//! * **shard**: the rows of a collection in one range of slots; one Raft group each.
//! * **replica**: one node's copy of a Raft group. A *voter* counts for majorities, a *learner* only
//!   follows.
//! * **seed**: a group's state at one position of its log, from which another replica begins.
//! * **segment**: a part of a shard's rows, *growing* in memory or *sealed* in a
//!   file that never changes.
//! * **frozen**: a full segment in memory that waits for its file.
//! * **retained**: a sealed segment that also stays in memory until its file has an index.
//! * **view**: all segments of a shard, or of a collection, as a read finds them. It never changes.
//! * **row**: a primary id, its vectors and its scalar columns.
//! * **tombstone**: the mark that a row of a segment was deleted or replaced.
//! * **version**: where a write stands in its shard's history, see [`Version`].
//! * **effort**: how many candidates an approximate index keeps while it
//!   searches (`ef` of HNSW), or how many lists it probes (`nprobe` of IVF): more
//!   effort, more recall, more time.
//! * **curve**: the measured recall of an index at each effort.
//! * **interim index**: a quickly built index that serves until the chosen one is ready.
//! * **partial index**: an index of only the rows that pass a frequent filter.
//! * **landmark**: a vertex at which a walk through a graph may start.
//! * **rivals**: rows found in other segments, which let a walk stop early.
//! * **home**: the NUMA node whose threads search a segment.
//! * **lane**: one of several queues side by side, such as that of one GPU.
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
mod ids;
mod ids_from;
mod index;
mod json;
pub mod limits;
mod profile;
mod query;
mod quota;
mod recall;
mod rows;
mod scalar;
mod schema;
mod slots;
mod stopwatch;
mod threads;
mod vector;

pub use bitmap::{Bitmap, Density};
pub use cancel::{Cancel, Stopped};
pub use clock::{Clock, SystemClock, TestClock};
pub use collection::{CollectionSpec, SegmentLimits, Ttl, check_object_name};
pub use column_index::ColumnIndex;
pub use error::{Error, ErrorKind, Result};
pub use ids::{
    CollectionId, ColumnId, DatabaseId, GroupId, NodeId, ReplicaId, RequestId, RowId, SegmentId,
    ShardId, Version,
};
pub use index::{
    FaissIvfPq, FaissParams, ForeignGraph, GraphParams, HnswCodes, HnswParams, IndexCodes,
    IndexEngine, IndexKind, IndexLayout, IndexObjective, IndexParams, IndexSpec,
};
pub use index::{FlatCodes, IvfCodes, IvfParams};
pub use json::{JsonError, check_json};
pub use profile::{CodeErrors, Neighborhood, Spread, VectorProfile};
pub use query::{Consistency, Effort, Hit, Nearer};
pub use quota::{Quota, Quotas};
pub use recall::{Among, RecallCurve, RecallTarget};
pub use rows::{Ids, RowBatch, VectorInput};
pub use scalar::{ArrayItem, ScalarType, ScalarValue, ValueError};
pub use schema::{Column, ColumnType, IdType, Schema, VectorOptions};
pub use slots::SlotRange;
pub use stopwatch::{Phase, Stopwatch};
pub use threads::Threads;
pub use vector::{ElementType, Metric, VectorType};
