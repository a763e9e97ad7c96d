//! One node's database: collections, segments, writes and searches.
//!
//! A write is validated, put through the Raft logs of its shards, applied to the growing
//! segment and then acknowledged; a full segment is sealed into a file, and gets
//! its index in the background. A search takes a snapshot of the segments, plans
//! each, and merges what they find.
//!
//! It is not a server: it knows no sockets and no protobuf, and nothing in it is
//! async. Answers that take time come through a callback.
//!
//! The crate `vicinal_shard` applies the writes and owns the files. The crate `vicinal_segment`
//! searches and reads one segment. This crate adds names, quotas, and requests over all segments.
//!
//! # Example
//! ```
//! use std::sync::{Arc, mpsc};
//! use vicinal_engine::{Engine, EngineOptions, Search, Write};
//! use vicinal_storage::SimDisk;
//! use vicinal_types::*;
//!
//! let options = EngineOptions::new(Arc::new(SimDisk::new(1)), "data".into(), Arc::new(SystemClock));
//! let engine = Engine::open(options)?;
//! let kind = VectorType::new(2, ElementType::F32, Metric::L2)?;
//! let column = Column::vector(ColumnId(1), "v", kind);
//! let schema = Schema::new(IdType::Int64, vec![column])?;
//! engine.create_collection("", CollectionSpec::new("points", schema), None)?;
//!
//! let vectors = vec![(ColumnId(1), VectorInput::Floats(vec![0.0, 0.0, 3.0, 4.0]))];
//! let rows = RowBatch { ids: Ids::Int(vec![7, 8]), vectors, null_vectors: vec![], scalars: vec![] };
//! let points = engine.collection("", "points")?;
//! let (sender, receiver) = mpsc::channel();
//! let done = Box::new(move |outcome| sender.send(outcome).expect("the receiver waits"));
//! points.write(Write::Insert(rows), None, done);
//! assert_eq!(receiver.recv().expect("an outcome")?.inserted, 2);
//!
//! let search = Search::new(VectorInput::Floats(vec![3.0, 3.0]), 1);
//! let found = engine.search_blocking("", "points", search, Cancel::never())?;
//! assert_eq!(found.results[0].rows.ids, Ids::Int(vec![8]));
//! engine.close();
//! # Ok::<(), vicinal_types::Error>(())
//! ```

mod access;
mod aggregate;
mod blocking;
mod catalogue;
mod changes;
mod cluster;
mod cluster_status;
mod cursor;
mod declarations;
mod descriptions;
mod engine;
mod explanation;
mod export;
mod forking;
mod handle;
mod joining;
mod levels;
mod marks;
mod membership;
mod moves;
mod opening;
mod options;
mod outdated;
mod peers;
mod periodic;
mod profile;
mod queues;
mod quotas;
mod readiness;
mod reads;
mod recovery;
mod release;
mod request;
mod resources;
mod restarts;
mod routes;
mod row_rule;
mod rows;
mod scalar_column;
mod search;
mod settling;
mod snapshot;
mod terms;
mod top_n;
mod trial;
mod upkeep;
mod verify;
mod writes;

pub use aggregate::{Aggregate, Aggregated, Figure, Function, Group, GroupColumn, GroupOrder};
pub use catalogue::AccessRecords;
pub use cluster_status::{
    ClusterStatus, MoveStatus, NodeState, NodeStatus, ReplicaRole, ReplicaStatus, ShardStatus,
    Shortage,
};
pub use engine::{Engine, EngineThread};
pub use explanation::{
    Analysis, Explain, ExplainedSegment, Explanation, Placement, SegmentAnalysis, WayRun,
};
pub use export::{Export, ExportPage, ExportPlace};
pub use forking::fork;
pub use handle::CollectionHandle;
pub use joining::{identity_of, join};
pub use levels::Level;
pub use marks::MergedPage;
pub use options::{Compaction, EngineOptions};
pub use peers::{
    Applicant, CallLane, Calls, ClusterOptions, Contact, KnownNode, Standing, Welcome,
};
pub use profile::{calibrate, machine_figures};
pub use recovery::{Fate, GroupRecovery, Recovery, ReplicaSurvey, Survey};
pub use request::{
    Applied, ApplyMode, Change, Collection, CollectionStats, Count, Description, Direction, Done,
    Get, GroupHits, HitGroup, LogFigures, OrderBy, Page, QueryHits, Scroll, Search, SearchAnswer,
    SearchReport, SegmentDescription, SegmentIndexDescription, SegmentState, ShardDescription,
    Stats, Summary, ValueSpread,
};
pub use restarts::Obstacle;
pub use routes::{Consistency, ShardRoute};
pub use search::{MergedHits, PartHits, Window, merge_hits, merge_pages};
pub use snapshot::{Pinned, PinnedFile, RestoreAs, SnapshotCollection, StagedFile, Staging};
pub use terms::{KeyQuota, Terms};
pub use trial::{Trial, TrialFigures, TrialReport, TrialRequest, TrialState};
pub use verify::{Verification, give_up_damaged, verify};
pub use vicinal_cluster::{Incarnation, Lane, Transport};
pub use vicinal_exec::{AdmissionStats, NodeStats, Topology};
pub use vicinal_filter::RowFilter;
pub use vicinal_index::{DeviceState, Work};
pub use vicinal_machine::Measured;
pub use vicinal_planner::{
    Candidate, Cost, Grounds, IndexForecast, Prediction, QueryMix, Recall, SearchPlan, Way,
};
pub use vicinal_segment::columns::IdRef;
pub use vicinal_segment::{AnswerMemory, MemoryOptions, Pressure};
pub use vicinal_shard::command::format::FEATURE_LEVEL;
pub use vicinal_shard::document::{Feature, check_document, encode_document};
pub use vicinal_shard::{
    DeviceFigures, DeviceOptions, FileRole, JobKind, Missing, RecallDrift, Selection, Space,
    Update, UpsertCondition, VerifiedFile, Write, WriteOutcome,
};
