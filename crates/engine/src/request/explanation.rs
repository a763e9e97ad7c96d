//! The explanation of a search.

use crate::request::SegmentState;
use vicinal_index::Work;
use vicinal_planner::{Candidate, Cost, Recall};
use vicinal_types::{Effort, SegmentId, ShardId};

/// How much of a search is explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Explain {
    /// Shows the plan without running the search.
    Plan,
    /// Shows the plan for each query in a batch of this size, whose queries read rows together.
    Batch(usize),
    /// Runs the search and also reports its measured cost.
    Analyze,
    /// Like `Analyze`, but also runs every way through every segment this many times, as far as one
    /// second allows. Each way runs at least once.
    Compare(usize),
}

/// The plan of a search, and its measurements if it was run.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// The vector column.
    pub vector_column: String,
    /// Rows that each segment is asked for.
    pub k: usize,
    /// The search effort.
    pub effort: Effort,
    /// Its segments, shard by shard, oldest first.
    pub segments: Vec<ExplainedSegment>,
    /// The total predicted cost of the chosen ways.
    pub predicted: Cost,
    /// Predicted time from start to answer, with threads sharing the work.
    pub latency_nanos: u64,
    /// Predicted time to evaluate the filter. Cached results cost nothing.
    pub filter_nanos: u64,
    /// Where it runs.
    pub placement: Placement,
    /// What it finds of the nearest rows; as of a [`SearchReport`](crate::request::SearchReport).
    pub recall: Option<Recall>,
    /// What it takes from the store if the caches are empty. None if all segments are near.
    pub far: Option<vicinal_planner::FarForecast>,
    /// The measurements, if the search was run.
    pub analysis: Option<Analysis>,
}

/// Where a search runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// On the calling thread.
    Inline,
    /// On a thread of the search pool.
    Pool,
    /// On this many threads of the search pool.
    Spread(usize),
}

/// How a search goes through one segment.
#[derive(Clone, Debug)]
pub struct ExplainedSegment {
    /// Its shard.
    pub shard: ShardId,
    /// Its number in the shard.
    pub segment: SegmentId,
    /// The segment's state.
    pub state: SegmentState,
    /// Rows that are not deleted.
    pub rows: u64,
    /// The exact number of live rows that pass the filter.
    pub passing: u64,
    /// Whether the rows that pass were remembered from an earlier search.
    pub filter_remembered: bool,
    /// The JSON paths of the filter whose rows come from indexes, like `meta $.year`.
    pub indexed_paths: Vec<String>,
    /// Its index, as `describe` names it.
    pub index: String,
    /// All ways to search the segment.
    pub ways: Vec<Candidate>,
    /// The position of the chosen way in `ways`.
    pub chosen: usize,
    /// The measurements of each way, if ways were compared and that way can satisfy the request.
    pub runs: Vec<Option<WayRun>>,
    /// The measurements of searching this segment. `None` if the search was not run, or if it
    /// groups rows and so visits segments several times.
    pub analysis: Option<SegmentAnalysis>,
}

/// Measurements from running one way through a segment several times.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct WayRun {
    /// The median time.
    pub nanos: u64,
    /// How often it was run.
    pub rounds: usize,
    /// The share of the segment's nearest rows that it found.
    pub recall: f32,
}

/// Measurements from searching one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentAnalysis {
    /// Elapsed time.
    pub nanos: u64,
    /// The work done.
    pub work: Work,
    /// Pages of 4 KiB read from the disk.
    pub pages: u64,
    /// Rows that it found.
    pub found: u64,
    /// The thread's name, `search-NODE-THREAD` with the NUMA node. If several threads shared the
    /// rows, their number.
    pub thread: String,
}

/// The time of each phase of a search. In a spread search, the phases of different segments
/// overlap.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Analysis {
    /// Evaluating the filter.
    pub filter_nanos: u64,
    /// Estimating the cost of all ways through all segments.
    pub plan_nanos: u64,
    /// Searching the segments.
    pub search_nanos: u64,
    /// Merging the segments' results.
    pub merge_nanos: u64,
    /// Reading the ids and columns of the rows found.
    pub columns_nanos: u64,
    /// Total time, including the time between phases.
    pub total_nanos: u64,
    /// Rows of the answer.
    pub hits: u64,
    /// Distances computed.
    pub distances: u64,
    /// The reading of far values, if the collection has far segments.
    pub far: Option<vicinal_tier::FarWork>,
}
