//! The workload of a shard.

use serde::{Deserialize, Serialize};

/// Minimum number of searches before their averages count as typical.
const SEARCHES_MIN: u64 = 1_000;

/// Searches and rows beyond which older ones fade.
const SEARCHES_MAX: u64 = 1 << 20;
const WRITTEN_MAX: u64 = 1 << 26;

/// The number of neighbours assumed until enough searches were seen.
const USUAL_K: usize = 10;

/// Sums over the searches and writes of a shard, of which older ones fade.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct QueryMix {
    /// Queries.
    pub searches: u64,
    /// Queries with a filter.
    pub filtered: u64,
    /// The total number of neighbours requested.
    pub neighbors: u64,
    /// Queries with a recall target.
    pub for_recall: u64,
    /// The sum of the recall targets, in millionths.
    pub recall_millionths: u64,
    /// Rows written.
    pub written: u64,
    /// Rows that writes deleted or replaced.
    pub replaced: u64,
}

impl QueryMix {
    fn is_known(&self) -> bool {
        self.searches >= SEARCHES_MIN
    }

    /// The mean number of neighbours per query.
    pub fn k(&self) -> usize {
        let mean = usize::try_from(self.neighbors / self.searches.max(1)).unwrap_or(USUAL_K);
        if self.is_known() { mean.max(1) } else { USUAL_K }
    }

    /// The part of the queries that have a filter.
    pub fn filtered_share(&self) -> f64 {
        if self.is_known() { self.filtered as f64 / self.searches as f64 } else { 0.0 }
    }

    /// The mean recall target, if enough queries had one.
    pub fn recall(&self) -> Option<f32> {
        let mean = self.recall_millionths as f64 / 1e6 / self.for_recall.max(1) as f64;
        #[expect(clippy::cast_possible_truncation, reason = "a recall is between 0 and 1")]
        (self.for_recall >= SEARCHES_MIN).then_some(mean as f32)
    }

    /// Queries per replaced row, which tells how long the work of indexing a row stays useful.
    /// `None` if no rows are replaced or too little is known.
    pub(crate) fn reads_per_replacement(&self) -> Option<f64> {
        let is_known = self.is_known() && self.replaced > 0;
        is_known.then(|| self.searches as f64 / self.replaced as f64)
    }

    /// Adds counts. Once the sums are large they are all halved, so recent activity weighs more.
    pub fn add(&mut self, more: &Self) {
        let part = if self.searches > SEARCHES_MAX || self.written > WRITTEN_MAX { 2 } else { 1 };
        let add = |sum: &mut u64, more: u64| *sum = (*sum / part).saturating_add(more);
        add(&mut self.searches, more.searches);
        add(&mut self.filtered, more.filtered);
        add(&mut self.neighbors, more.neighbors);
        add(&mut self.for_recall, more.for_recall);
        add(&mut self.recall_millionths, more.recall_millionths);
        add(&mut self.written, more.written);
        add(&mut self.replaced, more.replaced);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn little_says_nothing_and_what_is_old_fades() {
        let search = QueryMix {
            searches: 100,
            filtered: 25,
            neighbors: 3_000,
            for_recall: 100,
            recall_millionths: 99_000_000,
            written: 10,
            replaced: 5,
        };
        let mut mix = search;
        assert_eq!((mix.k(), mix.filtered_share(), mix.recall()), (USUAL_K, 0.0, None));
        assert_eq!(mix.reads_per_replacement(), None);
        (1..10).for_each(|_| mix.add(&search));
        assert_eq!((mix.k(), mix.filtered_share(), mix.recall()), (30, 0.25, Some(0.99)));
        assert_eq!(mix.reads_per_replacement(), Some(20.0));
        assert_eq!(QueryMix { written: 0, replaced: 0, ..mix }.reads_per_replacement(), None);
        let other = QueryMix { filtered: 100, ..search };
        (0..50_000).for_each(|_| mix.add(&other));
        assert!(mix.filtered_share() > 0.99 && mix.searches < 2 * SEARCHES_MAX, "{mix:?}");
    }
}
