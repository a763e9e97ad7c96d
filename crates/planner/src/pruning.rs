//! Pruned search of sparse vectors: which lists it leaves out, and what it then finds.
//!
//! Stored rows would be poor queries for its curve. They have many times the indexes of a real one,
//! and other weights. So only the queries of users are measured.

use std::collections::VecDeque;

use crate::postings::PostingsWay;
use crate::search::recall::{Grounds, Recall};

/// The efforts, least first: the share of a query's reach that is left out, and the rows beyond k that
/// are scored again if k is 10. With BM25 weights, a recall of 0.97 takes about the second step for a
/// few words, the fourth for a question, and the sixth for a paragraph.
const STEPS: [(f64, f64); 8] = [
    (0.4, 20.0),
    (0.3, 40.0),
    (0.25, 70.0),
    (0.2, 100.0),
    (0.15, 130.0),
    (0.1, 160.0),
    (0.06, 120.0),
    (0.03, 80.0),
];

/// Nanoseconds to keep a row as a candidate, read it and score it.
const RESCORE_NANOS: f64 = 300.0;

/// To add a row of a list, and to take a list past a row that it lacks.
const LISTED_NANOS: f64 = 1.2;
const PASSED_NANOS: f64 = 0.025;

/// Pruning must take no more than this share of the exact search's time.
const TIME_SHARE_MAX: f64 = 0.9;

/// A step needs so many queries before its recall counts.
const QUERIES_MIN: u32 = 16;

/// A curve rests on the latest queries, up to so many.
const QUERIES_MAX: usize = 512;

/// The list of one index of a query.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct QueryList {
    /// The index and its weight in the query.
    pub pair: (u32, f32),
    /// Its length.
    pub rows: usize,
    /// The most that it adds to a score or takes off.
    pub reach: f64,
}

/// The lists of a query in one segment. Long ones that reach little come first.
#[derive(Clone, Debug)]
pub struct Pruning {
    lists: Vec<QueryList>,
    passing: u64,
    k: usize,
}

/// One way to prune a query.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pruned<'a> {
    /// The lists that are read.
    pub kept: &'a [QueryList],
    /// The most that the others add to a score.
    pub left_out: f64,
    /// The rows that they should find, to be scored again.
    pub candidates: usize,
    /// The way through them.
    pub way: PostingsWay,
    /// The time of all that.
    pub nanos: f64,
}

/// For each step, the share of a query's best rows that it missed. None where it saves no time.
pub type Misses = [Option<f32>; Pruning::STEPS];

/// What the steps have missed for searches that are alike.
#[derive(Clone, Debug, Default)]
pub struct PruningCurve {
    /// The oldest first.
    queries: VecDeque<Misses>,
    /// For each step, its queries and the mean of their misses.
    means: [(u32, f32); Pruning::STEPS],
}

impl Pruning {
    /// The number of efforts.
    pub const STEPS: usize = STEPS.len();

    /// For a search for `k` of the rows that pass.
    pub fn new(mut lists: Vec<QueryList>, passing: u64, k: usize) -> Self {
        let worth = |list: &QueryList| list.reach / list.rows as f64;
        lists.retain(|list| list.rows > 0);
        lists.sort_by(|a, b| worth(a).total_cmp(&worth(b)));
        Self { lists, passing, k }
    }

    /// The search at one step. None unless it is cheaper than an exact one.
    pub fn at(&self, step: usize) -> Option<Pruned<'_>> {
        let (share, spare) = STEPS[step];
        let most = share * self.lists.iter().map(|list| list.reach).sum::<f64>();
        let (mut kept, mut left_out) = (&self.lists[..], 0.0);
        while let [first, rest @ ..] = kept
            && left_out + first.reach < most
        {
            (kept, left_out) = (rest, left_out + first.reach);
        }
        let cheapest = |lists: &[QueryList], k| {
            let lengths = Vec::from_iter(lists.iter().map(|list| list.rows));
            PostingsWay::cheapest(PostingsWay::costs(&lengths, self.passing, k))
        };
        // The spare rows grow by the power of three quarters.
        let tens = self.k as f64 / 10.0;
        #[expect(clippy::cast_possible_truncation, reason = "k is limited")]
        let candidates = self.k + (spare * (tens * tens.sqrt()).sqrt()) as usize;
        // The costs of the ways count on skipping, but sparse lists are mostly added up whole.
        let added = |lists: &[QueryList]| -> f64 {
            let passed = PASSED_NANOS * self.passing as f64;
            lists.iter().map(|list| LISTED_NANOS * list.rows as f64 + passed).sum()
        };
        let time_share = (added(kept) + RESCORE_NANOS * candidates as f64) / added(&self.lists);
        let (exact_way, exact_nanos) = cheapest(&self.lists, self.k);
        (exact_way != PostingsWay::Survivors && time_share <= TIME_SHARE_MAX).then(|| {
            let (way, nanos) = (cheapest(kept, candidates).0, time_share * exact_nanos);
            Pruned { kept, left_out, candidates, way, nanos }
        })
    }
}

impl PruningCurve {
    /// The queries that it rests on.
    pub fn query_count(&self) -> usize {
        self.queries.len()
    }

    /// Whether a further query takes the place of the oldest.
    pub fn is_full(&self) -> bool {
        self.queries.len() == QUERIES_MAX
    }

    /// Adds a query.
    pub fn learn(&mut self, misses: Misses) {
        if self.is_full() {
            self.queries.pop_front();
        }
        self.queries.push_back(misses);
        self.means = std::array::from_fn(|step| {
            let each = self.queries.iter().filter_map(|misses| misses[step]);
            let (count, sum) =
                each.fold((0, 0.0), |(count, sum), missed| (count + 1, sum + missed));
            (count, sum / count.max(1) as f32)
        });
    }

    /// The least step that surely has this mean recall for `k` rows, and its recall.
    pub fn step_for(&self, min_recall: f32, k: usize) -> Option<(usize, Recall)> {
        let known = self.means.iter().enumerate().filter(|(_, (count, _))| *count >= QUERIES_MIN);
        let mut recalls = known.map(|(step, &(count, missed))| (step, recall_of(missed, count, k)));
        recalls.find(|(_, recall)| recall.at_least >= min_recall)
    }
}

/// The recall of queries like `count` that have missed a share of their `k` rows, with a bound at a
/// confidence of 95 %. The rows of one query tend to be missed together, so every 2 · k^¼ of them count
/// as one observation. The first few dozen queries may also be unlike later ones.
fn recall_of(missed: f32, count: u32, k: usize) -> Recall {
    let trials = (count as f32 * (k as f32).powf(0.75) / 2.0).max(1.0);
    let luck = ((missed * (1.0 - missed)).max(1.0 / trials) / trials).sqrt();
    let unlike = 0.4 * missed * 64.0 / (64.0 + count as f32);
    let at_least = (1.0 - missed - 1.645 * unlike.hypot(luck)).max(0.0);
    Recall { expected: 1.0 - missed, at_least, grounds: Grounds::Queries(count) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_light_lists_are_left_out_if_that_saves_time() {
        let pruning = |rows: [usize; 3], passing| {
            let list = |(index, (rows, reach))| QueryList { pair: (index, 1.0), rows, reach };
            let lists = (0..).zip(rows.into_iter().zip([1.0, 9.0, 2.0])).map(list);
            Pruning::new(lists.collect(), passing, 10)
        };
        let long = pruning([900_000, 500, 400_000], 1_000_000);
        let pruned = long.at(0).expect("it is cheaper");
        assert_eq!((pruned.kept.len(), pruned.kept[0].pair.0, pruned.left_out), (1, 1, 3.0));
        assert_eq!(long.at(Pruning::STEPS - 1), None, "nothing is light enough");
        assert_eq!(pruning([90, 5, 40], 100).at(0), None);
    }

    #[test]
    fn a_step_is_taken_once_its_bound_reaches_the_recall_and_given_up_when_queries_change() {
        let misses =
            |first| std::array::from_fn(|step| [Some(first), None, Some(0.0)][step.min(2)]);
        let (mut curve, mut steps) = (PruningCurve::default(), Vec::new());
        for (count, missed) in [(15, 0.02), (500, 0.02), (200, 0.3)] {
            (0..count).for_each(|_| curve.learn(misses(missed)));
            steps.push([0.95, 0.99, 1.0].map(|recall| curve.step_for(recall, 10).map(|of| of.0)));
        }
        assert_eq!(steps, [[None; 3], [Some(0), Some(2), None], [Some(2), Some(2), None]]);
    }
}
