//! Searches by trees of stages: their requests, answers and plans.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use vicinal_filter::RowFilter;
use vicinal_postings::SparseVector;
use vicinal_segment::{RowName, SegmentView};
use vicinal_text::Reading;
use vicinal_types::{Effort, RowId, SegmentId, ShardId, TenantKey, VectorInput};

use super::explanation::Placement;
use super::page::{Matches, ResultPage};
use super::{Search, SearchAnswer};

/// A search for one or many trees.
#[derive(Clone, Debug)]
pub struct TreeSearch {
    /// The top stage of each.
    pub trees: Vec<Stage>,
    /// What holds for all of them. Its vector column, queries and effort are not used.
    pub common: Search,
    /// Whether hits say where the words stand.
    pub highlight: bool,
    /// What else each tree gives.
    pub page: ResultPage,
    /// Whether the answer has the plans in place of columns.
    pub explain: Option<TreeExplain>,
}

/// How much of a tree is explained.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TreeExplain {
    /// Words are counted and ways are chosen, but nothing is searched.
    Plan,
    /// The search is run and measured.
    Analyze,
    /// The same, and each stage says how it treats this row.
    Why(RowId),
}

/// A stage with its inputs.
#[derive(Clone, Debug)]
pub struct Stage {
    /// What it does.
    pub kind: StageKind,
    /// With inputs, it scores only their rows.
    pub inputs: Vec<Stage>,
    /// Holds for it and its inputs.
    pub filter: Option<RowFilter>,
    /// The rows that it hands up; 0 for the default. That of the top is the default.
    pub depth: usize,
    /// Empty for the name of its column or index.
    pub name: String,
    /// Its weight in a fusion.
    pub weight: f32,
    /// Rows with this score or a worse one are left out.
    pub radius: Option<f32>,
}

/// What a stage does. An empty name of a column or an index means the default.
#[derive(Clone, Debug)]
pub enum StageKind {
    /// Searches a column for a dense vector.
    Dense(String, VectorInput, Effort),
    /// Searches a column for a sparse vector. Only a `MinRecall` lets it be approximate.
    Sparse(String, SparseVector, Effort),
    /// Searches a column for a list of vectors, by MaxSim.
    Multi(String, VectorInput, Effort),
    /// Ranks by BM25.
    Text {
        /// The text index.
        index: String,
        /// The query.
        text: String,
        /// What its signs and its words stand for.
        reading: Reading,
        /// How many of its words a row needs.
        words_min: usize,
        /// The same in hundredths, if that is more.
        percent_min: usize,
        /// The only rows that are counted and found.
        scope: Option<RowFilter>,
    },
    /// Adds up its inputs.
    Fuse(FuseMethod),
    /// Computes a number from the scores of the stages below it, and from columns.
    Formula(RowFilter),
    /// Orders its input so that rows differ in a dense column. The number is how much that counts.
    Diverse(String, f32),
    /// Searches a column by examples.
    Recommend(Box<Recommend>),
    /// Gives the rows of its input the scores of a model. Its depth is their number.
    Rerank(Rerank),
}

/// The engine calls no model. A search without scores finds the rows to score, and is then repeated with them.
#[derive(Clone, Debug, Default)]
pub struct Rerank {
    /// The columns that the model reads. Empty for those of the search's text index.
    pub columns: Vec<String>,
    /// The rows with their scores. Others are left out.
    pub scored: Option<Vec<(RowName, f32)>>,
}

/// A search for rows that are like some examples and unlike others.
#[derive(Clone, Debug)]
pub struct Recommend {
    /// Empty for the default dense column.
    pub column: String,
    /// What the rows should be like.
    pub positive: Vec<Example>,
    /// What they should not be like.
    pub negative: Vec<Example>,
    /// How these become a search.
    pub method: RecommendMethod,
    /// The tenant of the ids, unless the search fixes it.
    pub key: Option<TenantKey>,
    /// Whether a row that is missing, or has no vector, is left out. Otherwise it is an error.
    pub skips_missing: bool,
    /// Of each search.
    pub effort: Effort,
}

/// One example of a recommendation.
#[derive(Clone, Debug)]
pub enum Example {
    /// The vector of this row. The tree does not find the row.
    Row(RowId),
    /// A vector for a dense column, or a list for one with several vectors a row.
    Dense(VectorInput),
    /// For a sparse column.
    Sparse(SparseVector),
}

/// How examples become a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecommendMethod {
    /// It is for the mean of the positives, plus its difference from the mean of the negatives.
    Average,
    /// A row has its best score with a positive, and is left out if it is nearer to a negative.
    Best,
    /// It ranks by the sum of the scores with the positives, less that with the negatives.
    Sum,
}

/// How the scores of an input are made comparable.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum FuseMethod {
    /// One over the sum of this constant and the rank.
    Rrf(f32),
    /// The least score becomes 0, and the greatest 1.
    MinMax,
    /// The same for their mean ± 3 standard deviations.
    Dbsf,
    /// Each score is mapped to 0..1 by itself.
    Arctan,
}

/// The result of a search by trees, or of one round of it.
#[derive(Debug)]
pub struct TreeAnswer {
    /// The hits of each tree. A round has them only if it fetches columns.
    pub found: SearchAnswer,
    /// For each tree, the scores of its stages.
    pub stages: Vec<Vec<StageScores>>,
    /// For each tree, the highlights of its hits.
    pub highlights: Vec<Vec<Highlight>>,
    /// For each tree, its matches if they were counted.
    pub matches: Vec<Option<Matches>>,
    /// For each tree, whether it has too few hits because a stage has reached its depth.
    pub ended_by_depth: Vec<bool>,
    /// The stages of an explained tree, inputs first.
    pub plans: Vec<StagePlan>,
    /// Where it ran.
    pub placement: Placement,
    /// A part's reply to a round.
    pub reply: Vec<u8>,
}

/// What one stage made of the hits.
#[derive(Clone, Debug, PartialEq)]
pub struct StageScores {
    /// The stage.
    pub name: String,
    /// For each hit its rank from 1 and its score, if the stage handed it up.
    pub hits: Vec<Option<(u32, f32)>>,
}

/// Where the words of a search stand in one text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Highlight {
    /// The place of the hit.
    pub hit: u32,
    /// The column of the text.
    pub column: String,
    /// Its place in an array.
    pub item: u32,
    /// They ascend, and do not touch.
    pub bytes: Vec<Range<usize>>,
    /// The part of the text that they are in, if snippets were asked for.
    pub snippet: String,
}

/// How one stage is run.
#[derive(Clone, Debug, Default)]
pub struct StagePlan {
    /// Its name.
    pub name: String,
    /// `nearest`, `sparse`, `multi`, `text`, `recommend`, `fuse`, `formula`, `diverse`, `rerank` or `order`.
    pub kind: &'static str,
    /// Its column, index, method or formula.
    pub target: String,
    /// The names of its inputs.
    pub inputs: Vec<String>,
    /// The most rows that it hands up.
    pub depth: usize,
    /// Its weight.
    pub weight: f32,
    /// The rows in scope.
    pub scope_rows: u64,
    /// The sum of their lengths.
    pub length_sum: u64,
    /// The words of its text.
    pub words: Vec<WordPlan>,
    /// The segments in which rows pass.
    pub segments: Vec<StageSegment>,
    /// Its time on the slowest node.
    pub nanos: u64,
    /// The rows that it handed up.
    pub found: usize,
    /// How it treats the row that was asked about.
    pub verdict: Option<Verdict>,
}

/// A word of a query.
#[derive(Clone, Debug)]
pub struct WordPlan {
    /// Its normal form.
    pub word: String,
    /// The rows in scope that have it.
    pub rows: u64,
    /// Its inverse document frequency.
    pub idf: f64,
    /// Its count and its summand in the row that was asked about.
    pub summand: (u32, f64),
}

/// How a stage goes through one segment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StageSegment {
    /// Its shard.
    pub shard: ShardId,
    /// Its number there.
    pub segment: SegmentId,
    /// Rows that are not deleted.
    pub rows: u64,
    /// Those that pass.
    pub passing: u64,
    /// The ways with their predicted nanoseconds, the chosen one first.
    pub ways: Vec<(String, f64)>,
    /// The blocks of lists that were read, and those that were skipped.
    pub blocks: (u64, u64),
    /// If the way is approximate: the rows that are scored, and the expected recall.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub candidates: Option<(u64, f32)>,
}

/// How a stage treats one row.
#[derive(Clone, Debug, PartialEq)]
pub struct Verdict {
    /// Its score, if it can have one.
    pub score: Option<f32>,
    /// Its rank from 1, or why it was not handed up.
    pub rank: Result<u32, String>,
    /// What its score is made of. None is null.
    pub terms: Vec<(String, Option<f64>)>,
}

impl Stage {
    /// A stage with all defaults.
    pub fn new(kind: StageKind, inputs: Vec<Self>) -> Self {
        Self {
            kind,
            inputs,
            filter: None,
            depth: 0,
            name: String::new(),
            weight: 1.0,
            radius: None,
        }
    }
}

impl StageSegment {
    pub(crate) fn new(
        of: &SegmentView,
        passing: u64,
        ways: impl Iterator<Item = (&'static str, f64)>,
    ) -> Self {
        let mut ways = Vec::from_iter(ways.map(|(name, nanos)| (name.to_owned(), nanos)));
        ways.sort_by(|a, b| a.1.total_cmp(&b.1));
        Self {
            shard: of.shard(),
            segment: of.id(),
            rows: of.live_count(),
            passing,
            ways,
            blocks: (0, 0),
            candidates: None,
        }
    }
}
