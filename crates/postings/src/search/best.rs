//! The best rows so far, and the score that a further one needs.

#![expect(clippy::cast_possible_truncation, reason = "a score is its sum, rounded to f32")]

use super::{Scored, Search};
use std::cmp::Ordering;

pub(super) struct Best<'a> {
    search: Search<'a>,
    /// In no order. The worst are dropped from time to time, which is cheaper than a heap.
    hits: Vec<Scored>,
    score_min: f32,
    /// No lower sum is rounded to `score_min`.
    pub(super) floor: f64,
}

impl<'a> Best<'a> {
    pub(super) fn new(search: Search<'a>) -> Self {
        let (hits, score_min) = (Vec::with_capacity(2 * search.k.min(128)), search.score_min);
        Self { search, hits, score_min, floor: score_min.next_down().into() }
    }

    /// Notes that k rows reach this sum. Rows that tie with it are still wanted.
    pub(super) fn raise(&mut self, sum: f64) {
        self.score_min = self.score_min.max(sum as f32);
        self.floor = self.score_min.next_down().into();
    }

    #[inline]
    pub(super) fn offer(&mut self, row: u32, sum: f64) {
        // Adding 0 takes the sign off a zero, which would otherwise decide a tie.
        let hit = Scored { row, score: sum as f32 + 0.0 };
        if hit.score >= self.score_min && self.search.is_later.is_none_or(|is_later| is_later(hit))
        {
            self.hits.push(hit);
            if self.hits.len() / 2 >= self.search.k {
                self.settle();
            }
        }
    }

    /// Drops the worst and raises the floor, if enough rows have come to make that worth it.
    pub(super) fn settle(&mut self) {
        let Search { k, tie, .. } = self.search;
        if self.hits.len().saturating_sub(k) > k / 4 {
            let last = *self.hits.select_nth_unstable_by(k - 1, |a, b| order(tie, a, b)).1;
            self.hits.truncate(k);
            self.raise(last.score.into());
        }
    }

    pub(super) fn take_hits(&mut self) -> Vec<Scored> {
        self.hits.sort_unstable_by(|a, b| order(self.search.tie, a, b));
        self.hits.truncate(self.search.k);
        std::mem::take(&mut self.hits)
    }
}

#[inline]
fn order(tie: &dyn Fn(u32, u32) -> Ordering, a: &Scored, b: &Scored) -> Ordering {
    b.score.total_cmp(&a.score).then_with(|| tie(a.row, b.row))
}
