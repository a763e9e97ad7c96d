//! The counts that BM25 rests on.

use crate::format::{END, List, sparse_key};
use crate::postings::Postings;
use crate::reader::{Reader, next_of};
use vicinal_text::Query;
use vicinal_types::Bitmap;

/// Exact counts over some rows, for one query. Those of segments and shards add up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// The rows that have any word at all.
    pub row_count: u64,
    /// The sum of their lengths.
    pub length_sum: u64,
    /// For each of the query's words, the rows that have it.
    pub word_rows: Vec<u64>,
}

impl Statistics {
    /// Adds those of other rows.
    pub fn add(&mut self, more: &Self) {
        self.row_count += more.row_count;
        self.length_sum += more.length_sum;
        self.word_rows.resize(self.word_rows.len().max(more.word_rows.len()), 0);
        self.word_rows.iter_mut().zip(&more.word_rows).for_each(|(sum, rows)| *sum += rows);
    }

    /// The inverse document frequency of each word.
    pub fn idfs(&self) -> impl Iterator<Item = f64> {
        self.word_rows.iter().map(|with| {
            libm::log1p((self.row_count.saturating_sub(*with) as f64 + 0.5) / (*with as f64 + 0.5))
        })
    }
}

impl Postings {
    /// How many rows have a word.
    pub fn word_rows(&self, word: &str) -> usize {
        self.list(word).row_count
    }

    /// How many rows have an index of sparse vectors.
    pub fn index_rows(&self, index: u32) -> usize {
        self.list(sparse_key(index)).row_count
    }

    /// Counts over the rows in `scope`. Without one it takes all rows, and reads no list.
    ///
    /// # Panics
    /// If the scope ranges over other rows than the postings.
    pub fn statistics(&self, query: &Query, scope: Option<&Bitmap>) -> Statistics {
        assert!(scope.is_none_or(|set| set.len() == self.row_count() as usize), "the same rows");
        let (row_count, length_sum) = scope.map_or(self.totals, |set| self.totals_of(set.iter()));
        let rows = |list: List<'_>| scope.map_or(list.row_count, |set| count_in(list, set)) as u64;
        let word_rows = query.words().map(|(word, _)| rows(self.list(word))).collect();
        Statistics { row_count, length_sum, word_rows }
    }
}

/// It reads only the blocks that may have a row of the set.
pub(crate) fn count_in(list: List<'_>, set: &Bitmap) -> usize {
    let (mut reader, mut next, mut count) = (Reader::new(list), 0, 0);
    while reader.seek(next_of(Some(set), next)) != END {
        let rows = reader.rows();
        count += rows.iter().filter(|row| set.contains(**row)).count();
        next = rows[rows.len() - 1] + 1;
    }
    count
}
