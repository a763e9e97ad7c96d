//! One node's database: collections, segments, writes and searches.
//!
//! A write is validated, put through the Raft logs of its shards, applied to the growing
//! segment and then acknowledged; a full segment is sealed into a file, and gets
//! its index in the background. A search takes a view of the segments, plans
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
//! assert_eq!(points.write_blocking(Write::Insert(rows), None)?.inserted, 2);
//!
//! let search = Search::new(VectorInput::Floats(vec![3.0, 3.0]), 1);
//! let (sender, receiver) = mpsc::channel();
//! let done = Box::new(move |answer| sender.send(answer).expect("the receiver waits"));
//! points.search(search, Cancel::never(), done);
//! let found = receiver.recv().expect("an answer")?;
//! assert_eq!(found.results[0].rows.ids, Ids::Int(vec![8]));
//! engine.close();
//! # Ok::<(), vicinal_types::Error>(())
//! ```

mod admin;
mod admissions;
mod branches;
mod catalogue;
mod cluster;
mod engine;
mod handle;
mod journal;
mod offline;
mod options;
mod paging;
mod peers;
mod reads;
#[cfg(test)]
mod released_texts;
mod request;
mod resources;
mod search;
mod start;
mod trees;
mod upkeep;
mod writes;

pub use admin::activity::Activity;
pub use admin::cluster_status::{
    ClusterStatus, MoveStatus, NodeState, NodeStatus, ReplicaRole, ReplicaStatus, ShardStatus,
    Shortage,
};
pub use admin::columns::ColumnChange;
pub use admin::history::{
    Cloned, Drops, Erased, Erasure, History, HistoryFigures, Kept, KeptDrop, PastWrite, Slip, Undo,
    UndoOutcome, VerifiedReplica,
};
pub use admin::levels::Level;
pub use admin::restarts::Obstacle;
pub use admin::snapshot::{
    Descent, Pinned, PinnedFile, RestoreAs, SnapshotCollection, StagedFile, Staging, TenantRestore,
};
pub use admin::store::{DamagedObject, NodeWarmed, StoreVerification};
pub use admin::trial::{Trial, TrialFigures, TrialReport, TrialRequest, TrialState};
pub use admissions::Admitted;
pub use branches::SnapshotNotice;
pub use catalogue::{
    AccessRecords, ErasedDrop, ErasureNote, Following, NotesChange, Secrets, Standby, StandbyCopy,
    StandbyProgress, StandbyStep, TableReport, TableSync, TextChange,
};
pub use engine::{Engine, EngineThread};
pub use handle::CollectionHandle;
pub use handle::terms::{KeyQuota, Terms};
pub use journal::{CommandNote, Journal, NOTES_MAX, Notes, SegmentNote};
pub use offline::forking::fork;
pub use offline::recovery::{Fate, GroupRecovery, Recovery, ReplicaSurvey, Survey};
pub use offline::signs::evidence_of;
pub use offline::verify::{Verification, give_up_damaged, verify};
pub use options::{Compaction, EngineOptions, HistoryOptions};
pub use paging::marks::MergedPage;
pub use peers::{
    Applicant, BrokenLink, CallLane, Calls, ClusterOptions, Contact, KnownNode, LinkFault,
    Standing, Welcome,
};
pub use reads::aggregate::{Aggregate, Aggregated, Figure, Function, Group};
pub use reads::export::{Export, ExportPage, ExportPlace};
pub use reads::feed::{Changed, Changes, ChangesPage, FeedStart, FeedVersions, RowChange};
pub use reads::feed_cursor::FeedCursor;
pub use reads::routes::{Consistency, ShardRoute};
pub use reads::tenants::{ListTenants, Tenant, TenantPage};
pub use request::explanation::{
    Analysis, Explain, ExplainedSegment, Explanation, Placement, SegmentAnalysis, WayRun,
};
pub use request::groups::{GroupColumn, GroupOrder};
pub use request::notes::CatalogueNotes;
pub use request::page::{Facet, FacetCounts, FacetValue, Matches, ResultPage};
pub use request::trees::{
    Example, FuseMethod, Highlight, Recommend, RecommendMethod, Rerank, Stage, StageKind,
    StagePlan, StageScores, StageSegment, TreeAnswer, TreeExplain, TreeSearch, Verdict, WordPlan,
};
pub use request::{
    Applied, ApplyMode, Change, Collection, CollectionStats, Count, Database, Description,
    Direction, Done, Get, GroupHits, HitGroup, LogFigures, OrderBy, Page, QueryHits, Scroll,
    Search, SearchAnswer, SearchReport, SegmentDescription, SegmentIndexDescription, SegmentState,
    ShardDescription, Stats, Summary, ValueSpread,
};
pub use resources::profile::{calibrate, machine_figures, measure_machine};
pub use search::{PartHits, merge_hits, merge_pages};
pub use start::joining::{identity_of, join};
pub use trees::Rounds;
pub use vicinal_cluster::{Incarnation, Lane, NodeCounts, Transport};
pub use vicinal_exec::{
    AdmissionStats, Ahead, NodeStats, OVERLOADED, Pace, Topology, memory_limit,
};
pub use vicinal_filter::RowFilter;
pub use vicinal_index::{DeviceState, Work};
pub use vicinal_machine::Measured;
pub use vicinal_planner::advice;
pub use vicinal_planner::{
    Candidate, Cost, FarForecast, Grounds, IndexForecast, Prediction, QueryMix, Recall, SearchPlan,
    Way,
};
pub use vicinal_postings::SparseVector;
pub use vicinal_segment::Recipe;
pub use vicinal_segment::columns::IdRef;
pub use vicinal_segment::columns::{multi, sparse};
pub use vicinal_segment::key_ref;
pub use vicinal_segment::{
    AnswerMemory, Cohort, MemoryOptions, NameRef, Pressure, RowName, RowNames, SearchMemory,
};
pub use vicinal_shard::command::format::FEATURE_LEVEL;
pub use vicinal_shard::document::{Feature, check_document, encode_document};
pub use vicinal_shard::{
    Copies, DeviceFigures, DeviceOptions, ErasureScope, FileRole, JobKind, Jobs, Missing,
    RecallDrift, Selection, Space, Update, UpsertCondition, VerifiedFile, Write, WriteOutcome,
    is_reused_id,
};
pub use vicinal_storage::taken_bytes;
pub use vicinal_text::{Analyser, Language, Lexicon, Reading};
pub use vicinal_tier::{
    CodecFigures, FarWork, LevelCounters, LevelFigures, StoredPack, TierFigures, TierOptions,
    UnreadablePack, Warmed,
};
