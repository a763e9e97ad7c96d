//! Measures a graph's recall with queries that are not part of it. Used for growing graphs, and for
//! filtered searches of other graphs.
//!
//! Users' queries are rerun, exactly and with increasing effort. Occasionally a row that is about
//! to be inserted is also run as a query, against the rows before it. The same number of rows is
//! sampled each time the graph doubles, so at any size this costs about a twentieth of the insert
//! time.

use crate::steadiness::{KEPT_QUERIES, Steadiness};
use arc_swap::{ArcSwapOption, Guard};
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_index::Neighbor;
use vicinal_types::{Among, RecallCurve};

/// The measured recall curve. Empty until there were enough queries.
pub type AskedCurve = Guard<Option<Arc<RecallCurve>>>;

/// Recall by effort.
#[derive(Debug)]
pub struct Recalls {
    /// Neighbours that are asked for.
    k: u32,
    /// The efforts tried in turn, until all neighbours are found.
    efforts: Vec<u32>,
    /// At this many queries, their weight is halved.
    queries_max: f32,
    /// Rank: a leaf.
    tally: Mutex<Tally>,
    curve: ArcSwapOption<RecallCurve>,
    /// It has enough queries at half of `queries_max`.
    pub steadiness: Steadiness,
}

/// Counts missed neighbours, giving more weight to recent queries.
#[derive(Debug, Default)]
struct Tally {
    queries: f32,
    /// How many of the queries were rows.
    rows: f32,
    /// For each effort, the sum of the shares (0 to 1) of neighbours that the queries missed.
    missed: Vec<f32>,
}

/// The efforts for ten neighbours. More neighbours multiply them, and fewer add the smaller ones.
const SMALL_EFFORTS: [u32; 5] = [1, 2, 3, 5, 7];
const EFFORTS: [u32; 12] = [10, 14, 20, 28, 40, 56, 80, 112, 160, 224, 320, 512];

/// The efforts below `k` that more than ten neighbours multiply too.
const EASY_EFFORTS: [u32; 2] = [4, 7];

/// Rows sampled as queries each time the row count doubles.
const ROWS_ASKED: u32 = 256;

/// Minimum number of queries for a curve.
const QUERIES_MIN: f32 = 128.0;

/// At this many queries, their weight is halved. The graph has grown since, and recall falls as it
/// grows.
const QUERIES_MAX: f32 = 512.0;

impl Default for Recalls {
    fn default() -> Self {
        Self::new(Self::K, QUERIES_MAX)
    }
}

impl Recalls {
    /// Neighbours that are asked for, unless another number is given.
    pub const K: u32 = 10;

    /// No queries are run below this row count, because results on few rows are soon out of date.
    pub const ROWS_MIN: u32 = 1_024;

    /// Measures the recall of `k` neighbours, by up to `queries_max` recent queries.
    pub(crate) fn new(k: u32, queries_max: f32) -> Self {
        let fewer = SMALL_EFFORTS.into_iter().filter(|effort| *effort >= k);
        let easy = EASY_EFFORTS.into_iter().filter(|_| k > Self::K);
        let scaled = easy.chain(EFFORTS).map(|effort| (effort * k.max(Self::K)).div_ceil(Self::K));
        let efforts: Vec<_> = fewer.chain(scaled).collect();
        let tally = Mutex::new(Tally { missed: vec![0.0; efforts.len()], ..Tally::default() });
        let (curve, steadiness) = Default::default();
        Self { k, efforts, queries_max, tally, curve, steadiness }
    }

    /// For the rows that pass one filter. They do not change, so older queries stay true.
    pub(crate) fn of_filter() -> Self {
        Self::new(Self::K, 2.0 * QUERIES_MAX)
    }

    /// Goes on from a curve that it has had before. One of other efforts is of no use.
    pub(crate) fn resume(&self, curve: &RecallCurve) {
        if curve.points.iter().map(|(effort, _)| effort).eq(&self.efforts) {
            let queries = curve.queries as f32;
            let missed = curve.points.iter().map(|(_, recall)| (1.0 - recall) * queries).collect();
            let tally = Tally { queries, rows: 0.0, missed };
            self.publish(&tally);
            *self.tally.lock() = tally;
        }
    }

    fn publish(&self, tally: &Tally) {
        if tally.queries >= QUERIES_MIN {
            self.curve.store(Some(Arc::new(tally.curve(self.k, &self.efforts))));
        }
    }

    /// Whether this row is sampled as a query.
    pub(crate) fn wants(row: u32) -> bool {
        row >= Self::ROWS_MIN && row.is_multiple_of((1 << row.ilog2()) / ROWS_ASKED)
    }

    /// The recall measured so far.
    pub fn curve(&self) -> AskedCurve {
        self.curve.load()
    }

    /// The number of recent queries.
    pub fn queries(&self) -> f32 {
        self.tally.lock().queries
    }

    /// Notes that the next query is a row, not a user's.
    pub(crate) fn count_row(&self) {
        self.tally.lock().rows += 1.0;
    }

    /// Records the recall of a query whose true neighbours are `truth`. `search` returns its
    /// results for a given effort.
    pub fn ask<E>(
        &self,
        truth: &[Neighbor],
        mut search: impl FnMut(usize) -> Result<Vec<Neighbor>, E>,
    ) -> Result<(), E> {
        let Some(last) = truth.last() else { return Ok(()) };
        let mut missed = vec![0.0; self.efforts.len()];
        for (missed, effort) in missed.iter_mut().zip(&self.efforts) {
            let found = search(*effort as usize)?;
            // Any of several equally near rows counts as right.
            let right = found.iter().filter(|found| found.key <= last.key).count();
            *missed = 1.0 - right.min(truth.len()) as f32 / truth.len() as f32;
            if *missed == 0.0 {
                break;
            }
        }
        let mut tally = self.tally.lock();
        let (queries, all_missed) =
            ((tally.queries, self.queries_max / 2.0), tally.missed.iter().sum());
        if self.steadiness.add(missed.iter().sum(), all_missed, queries) {
            tally.count_as(KEPT_QUERIES);
        }
        tally.add(&missed, self.queries_max);
        self.publish(&tally);
        Ok(())
    }
}

impl Tally {
    /// Gives all queries so far the weight of so many.
    fn count_as(&mut self, queries: f32) {
        let part = queries / self.queries;
        (self.queries, self.rows) = (queries, self.rows * part);
        self.missed.iter_mut().for_each(|missed| *missed *= part);
    }

    fn add(&mut self, missed: &[f32], queries_max: f32) {
        if self.queries >= queries_max {
            self.count_as(self.queries / 2.0);
        }
        self.queries += 1.0;
        self.missed.iter_mut().zip(missed).for_each(|(sum, missed)| *sum += missed);
    }

    fn curve(&self, k: u32, efforts: &[u32]) -> RecallCurve {
        let points = efforts.iter().zip(&self.missed);
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "some hundred")]
        let (queries, live) = (self.queries as u32, (self.queries - self.rows) as u32);
        RecallCurve {
            k,
            among: Among::All,
            queries,
            live,
            points: points.map(|(&effort, missed)| (effort, 1.0 - missed / self.queries)).collect(),
            visits: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::Stopped;

    #[test]
    fn as_many_rows_are_asked_for_while_their_number_doubles() {
        let wanted = |rows: std::ops::Range<u32>| rows.filter(|row| Recalls::wants(*row)).count();
        assert_eq!(wanted(0..1_024), 0);
        assert_eq!([1_024..2_048, 4_096..8_192, 65_536..131_072].map(wanted), [256; 3]);
    }

    #[test]
    fn later_queries_count_more_and_few_make_no_curve() {
        let recalls = Recalls::default();
        let truth = [0.0, 1.0].map(|key| Neighbor { row: 0, key });
        // The search finds nothing below the effort `from`, and the true neighbours from there on.
        let ask = |from: usize, count: usize| {
            for _ in 0..count {
                let search = |effort| Ok(if effort < from { Vec::new() } else { truth.to_vec() });
                recalls.ask::<Stopped>(&truth, search).expect("nobody cancels");
            }
        };
        ask(20, 127);
        assert!(recalls.curve().is_none());
        ask(20, 1);
        let points = |at: usize| recalls.curve().as_ref().expect("a curve").points[at];
        assert_eq!([0, 1, 2, 11].map(points), [(10, 0.0), (14, 0.0), (20, 1.0), (512, 1.0)]);
        ask(14, 384 + 256);
        assert_eq!(points(0), (10, 0.0));
        // Halving alone would leave 0.87. The change is noticed, so earlier queries count less.
        assert!((0.9..0.95).contains(&points(1).1), "{:?}", points(1));
    }
}
