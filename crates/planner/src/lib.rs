//! Pure functions from statistics to plans: which index a segment gets, how a search
//! goes through it, which segments are merged, where replicas lie, which parameters are tried next, and
//! what the doctor advises.
//!
//! The crate does no IO, keeps no state and starts no work. The engine calls it and acts on the
//! answer.
//!
//! # Example
//! ```
//! use vicinal_planner::{
//!     Calibration, Indexed, MachineProfile, SearchPlan, Segment, Way, plan_search,
//! };
//! use vicinal_types::{
//!     Effort, ElementType, GraphParams, IndexParams, Metric, Density, VectorType,
//! };
//!
//! let points = &[(32, 0.90), (64, 0.97), (128, 0.99)];
//! let calibration =
//!     Some(Calibration { k: 10, samples: 256, points, visits: &[] });
//! let params = IndexParams::Graph(GraphParams::inlined(16, 128, 0));
//! let (rows, vector) = (250_000, VectorType::new(128, ElementType::F32, Metric::L2)?);
//! let index = Some(Indexed { calibration, ..Indexed::new(params, rows) });
//! let row = MachineProfile::TYPICAL.row_cost(vector);
//! let passing = Density::strewn(rows, rows);
//! let segment = Segment { rows, passing, index, row, is_coded: false };
//! let ways = plan_search(Effort::MinRecall(0.95), 10, &segment);
//! assert!(matches!(ways.best().plan, SearchPlan::Index { effort: 65..=136 }));
//! assert_eq!(ways.all().last().map(|rejected| rejected.way), Some(Way::Scan));
//!
//! let ways = plan_search(Effort::MinRecall(1.0), 10, &segment);
//! assert_eq!(ways.best().plan, SearchPlan::Scan);
//! # Ok::<(), vicinal_types::Error>(())
//! ```

pub mod advice;
mod figures;
mod index;
mod load;
mod machine;
mod merge;
mod placement;
mod postings;
mod pruning;
mod recalls;
mod search;
mod sizing;
mod target;
mod tenants;
mod tuner;

pub use figures::{Figures, Wishes, front};
pub use index::choice::{IndexChoice, choose_index, choose_instead, shortfall, weigh_indexes};
pub use index::declaration::{
    GROWING_GRAPH_ROWS_MIN, INTERIM_ROWS_MIN, are_equal, choose_growing, choose_interim,
    extends_graph,
};
pub use index::facts::{Hardness, SegmentFacts};
pub use index::forecast::IndexForecast;
pub use index::hardness::SAMPLE_ROWS;
pub use index::partial_index::partial_index_after;
pub use index::queries::QueryMix;
pub use index::size::{estimate_build_bytes, estimate_file_bytes};
pub use load::{LOAD_ROWS_MIN, Load, Traffic};
pub use machine::{
    DiskReads, DiskTimes, Gpu, KERNELS, KernelTime, Line, MachineProfile, MemoryTimes, RowCost,
};
pub use merge::{
    DELETED_ONE_IN, DROPPED_ONE_IN, Merge, MergeReason, SegmentFigures, SegmentTarget, Writes,
    choose_loaded, choose_merge, choose_move, with_successors,
};
pub use placement::{Health, NodeFacts, Placement, ShardFacts, Wish, catalogue_voters};
pub use postings::PostingsWay;
pub use pruning::{Misses, Pruned, Pruning, PruningCurve, QueryList};
pub use recalls::{BadAnswers, Recalls};
pub use search::calibration::Calibration;
pub use search::class::{Class, Group, Lead, Rivalry, Route, Sorter};
pub use search::climb::{Climb, Climber, Need, Step};
pub use search::cost::Cost;
pub use search::drift::Learned;
pub use search::effort::Indexed;
pub use search::far::{FarForecast, FarListFacts, FarSegment};
pub use search::ladder::{Ladder, RUNGS};
pub use search::ledger::{Audit, Cell, Ledger, Rerun, Tally};
pub use search::multi::{MultiPlan, MultiSegment};
pub use search::plan::{
    Candidate, Candidates, Prediction, SearchPlan, Segment, Unlinked, Way, codes_suffice,
    plan_search,
};
pub use search::recall::{Grounds, Recall};
pub use search::unit::EffortUnit;
pub use search::verdicts::Verdicts;
pub use sizing::Sizing;
pub use target::{BUILD_PART, FAR_TARGET, INDEX_MEMORY_PERCENT, near_target};
pub use tenants::{LARGE_TENANTS_MAX, LargeTenants, choose_tenant};
pub use tuner::{Budget, OnlyWith, Parameter, Point, Strategy, Tuner};
