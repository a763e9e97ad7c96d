//! Rivals: a query's results from other segments of its collection.
//!
//! Segments are searched one after another for the same query. On its own, each walk runs until it
//! has the `effort` nearest of its segment, so n segments cost n times as much as one graph of all
//! rows. With rivals, a walk ends when no candidate beats the `effort` nearest found in any
//! segment, as it would in one graph.
//!
//! The first walk has no rivals and runs as it would alone. Later walks must first find some
//! results of their own, because a walk starts far from its goal and may be stuck in a small
//! neighbourhood. With three eighths of the effort, four segments of records match the recall of
//! one graph at that effort within half a percent (wordnet384, GloVe). A growing graph needs twice
//! as many, because it lacks estimates, of which a walk sees several per vertex. A small segment
//! needs fewer, since its misses are a small share of the answer. If it does hold the nearest rows,
//! no rival ends its walk.
//!
//! A hard query multiplies the effort of walks over records. The rivals grow by the same factor, or
//! they would end these walks as early as before.

use crate::neighbors::{Neighbor, Ranked};
use vicinal_distance::Kernels;

/// The minimum number of own results before rivals may end a walk: in general, and in a small
/// segment.
const OWN_MIN: usize = 16;
const OWN_OF_FEW_MIN: usize = 6;

/// A segment is small if it has less than this part of all rows searched so far.
const FEW: f64 = 0.25;

/// The largest factor by which a hard query multiplies its effort.
pub(crate) const TIMES_MAX: f32 = 4.0;

/// A multiple of an effort.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "not negative, and saturates"
)]
pub(crate) fn multiplied(effort: usize, times: f32) -> usize {
    (effort as f64 * f64::from(times)) as usize
}

/// The own results that a walk must find, in eighths of its effort.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Own {
    /// For a graph of records.
    Records = 3,
    /// For a growing graph.
    Growing = 6,
}

/// The nearest keys found so far in any segment, and those of the walk under way.
#[derive(Debug, Default)]
pub(crate) struct Rivals {
    /// The effort of the walk under way, as it was asked for and as it was multiplied.
    asked: usize,
    effort: usize,
    /// The smallest factor on the effort that any walk so far ended with.
    times: Option<f32>,
    /// Whether anything was found before the walk under way.
    has_others: bool,
    /// The number of own results that the current walk must find.
    own_max: usize,
    /// The own results in eighths of the effort, and the part of them that a small segment needs.
    own_share: (usize, f64),
    /// Rows of the segments searched so far.
    searched: u64,
    /// Rows found so far, counting only those that may be in the answer.
    rows: usize,
    /// The nearest, in order, enough for the largest effort. Their numbers mean nothing.
    near: Vec<Ranked>,
    /// The nearest results of the current walk.
    own: Vec<Ranked>,
    /// The exact keys of the best rows that graphs have answered with, ascending.
    answer: Vec<f32>,
}

impl Rivals {
    /// Resets for a new query.
    pub(crate) fn forget(&mut self) {
        self.near.clear();
        self.answer.clear();
        (self.rows, self.searched, self.times) = (0, 0, None);
    }

    /// Starts a walk that keeps `effort` candidates in a segment of `rows` rows.
    pub(crate) fn begin(&mut self, effort: usize, own: Own, rows: u32) {
        self.asked = effort.max(1);
        self.has_others = !self.near.is_empty();
        self.own.clear();
        self.searched += u64::from(rows);
        let part = f64::from(rows) / self.searched.max(1) as f64;
        self.own_share = (own as usize, (part / FEW).min(1.0));
        self.multiply(1.0);
    }

    /// Lets the walk under way go on with a multiple of the effort that it began with.
    pub(crate) fn multiply(&mut self, times: f32) {
        self.effort = multiplied(self.asked, times);
        let (eighths, part) = self.own_share;
        let all = (self.effort.saturating_mul(eighths) / 8).max(OWN_MIN);
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "at most what it is a part of"
        )]
        let of_few = (all as f64 * part) as usize;
        self.own_max = of_few.max(OWN_OF_FEW_MIN).min(self.effort);
    }

    /// Keeps the factor on the effort that a walk ended with, if it judged the query.
    pub(crate) fn remember(&mut self, times: Option<f32>) {
        self.times = times.or(self.times);
    }

    /// The factor of the segment that suited the query best so far.
    pub(crate) fn times(&self) -> Option<f32> {
        self.times
    }

    /// The bound beyond which candidates cannot be in the answer. `None` until it is known.
    #[inline]
    pub(crate) fn end(&self) -> Option<Ranked> {
        if !self.has_others || self.rows < self.effort {
            return None;
        }
        let (near, own) = (self.near.get(self.effort - 1)?, self.own.get(self.own_max - 1)?);
        Some(*near.max(own))
    }

    /// The farthest of the `count` nearest in all segments, once there are as many.
    pub(crate) fn last_of(&self, count: usize) -> Option<Ranked> {
        self.near.get(count.checked_sub(1)?).copied()
    }

    /// Adds a result of the current walk.
    #[inline]
    pub(crate) fn add(&mut self, kernels: &Kernels, found: Ranked) {
        self.rows += 1;
        insert(kernels, &mut self.near, found, multiplied(self.asked, TIMES_MAX));
        insert(kernels, &mut self.own, found, self.own_max);
    }

    /// Adds the answer of a graph that was asked for `k` rows.
    pub(crate) fn add_answer(&mut self, found: &[Neighbor], k: usize) {
        self.answer.extend(found.iter().map(|found| found.key));
        self.answer.sort_unstable_by(f32::total_cmp);
        self.answer.truncate(k);
    }

    pub(crate) fn answer(&self) -> &[f32] {
        &self.answer
    }

    /// Adds results of a search that ignored rivals.
    pub(crate) fn add_found(&mut self, found: &[Neighbor]) {
        self.rows += found.len();
        self.near.extend(found.iter().map(|found| Ranked::new(found.key, found.row)));
        self.near.sort_unstable();
    }
}

/// Keeps the `count` nearest, in order.
#[inline]
fn insert(kernels: &Kernels, nearest: &mut Vec<Ranked>, found: Ranked, count: usize) {
    if nearest.len() >= count {
        if nearest[count - 1] <= found {
            return;
        }
        nearest.truncate(count - 1);
    }
    nearest.push(Ranked::FARTHEST);
    kernels.insert_sorted(Ranked::numbers(nearest), found.number());
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_distance::kernels;

    /// For each segment, the bound at which a walk ends after finding the given keys.
    fn ends(effort: usize, segments: &[&[f32]]) -> Vec<Option<f32>> {
        let mut rivals = Rivals::default();
        let walk = |keys: &&[f32]| {
            rivals.begin(effort, Own::Records, 1_000);
            for (row, key) in (0..).zip(*keys) {
                rivals.add(kernels(), Ranked::new(*key, row));
            }
            rivals.end().map(Ranked::key)
        };
        segments.iter().map(walk).collect()
    }

    fn keys(from: u8, count: u8) -> Vec<f32> {
        (from..from + count).rev().map(f32::from).collect()
    }

    #[test]
    fn a_walk_ends_at_the_nearest_of_all_segments_but_not_before_some_of_its_own() {
        // With effort 64 a walk finds 24 of its own: the 24th is at 123, 23, 223.
        let (first, nearer, farther) = (keys(100, 80), keys(0, 80), keys(200, 40));
        let found = ends(64, &[&first, &nearer, &farther]);
        assert_eq!(found, [None, Some(63.0), Some(223.0)], "the first is as if alone");
        let few = ends(64, &[&keys(0, 20), &keys(100, 30)]);
        assert_eq!(few, [None; 2], "not as many as the effort");
        assert_eq!(ends(64, &[&first, &keys(0, 23)])[1], None, "too few of its own");
        assert_eq!(ends(64, &[&first, &keys(0, 24)])[1], Some(139.0));
        let few = ends(4, &[&first, &keys(0, 9)]);
        assert_eq!(few[1], Some(3.0), "few are enough for a small effort");
    }

    #[test]
    fn a_small_segment_has_fewer_of_its_own() {
        let mut rivals = Rivals::default();
        let mut own = |own, rows| {
            rivals.begin(64, own, rows);
            rivals.own_max
        };
        assert_eq!(own(Own::Records, 900), 24);
        assert_eq!(own(Own::Records, 300), 24, "a quarter of all");
        assert_eq!(own(Own::Growing, 300), 38, "a fifth of all");
        assert_eq!(own(Own::Growing, 100), 12);
        assert_eq!(own(Own::Records, 1), 6);
    }

    #[test]
    fn what_was_found_otherwise_counts() {
        let mut rivals = Rivals::default();
        let found: Vec<_> = (0..70).map(|row| Neighbor { row, key: row as f32 }).collect();
        rivals.add_found(&found);
        rivals.begin(64, Own::Records, 1_000);
        keys(200, 24).iter().for_each(|key| rivals.add(kernels(), Ranked::new(*key, 0)));
        assert_eq!(rivals.end().map(Ranked::key), Some(223.0));
        rivals.forget();
        rivals.begin(64, Own::Records, 1_000);
        assert_eq!(rivals.end(), None);
    }
}
