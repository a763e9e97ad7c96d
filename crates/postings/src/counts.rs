//! Statistics over a scope that changes little from one query to the next.

use std::collections::HashMap;
use std::sync::Arc;

use vicinal_text::Query;
use vicinal_types::Bitmap;

use crate::postings::Postings;
use crate::reader::Reader;
use crate::statistics::{Statistics, count_in};

/// Shorter lists are counted as fast as they are looked up here.
const LISTED_MIN: usize = 256;

/// The words that are remembered, and about the bytes of each.
const WORDS_MAX: usize = 16_384;
const WORD_BYTES: usize = 64;

/// A probe for one row takes as long as counting so many.
const PROBE_ROWS: usize = 64;

/// Remembers the counts of words in one scope of one [`Postings`]. When the scope changes, they are
/// corrected by the rows that have come or gone.
#[derive(Debug, Default)]
pub struct Counts {
    scope: Option<Arc<Bitmap>>,
    totals: (u64, u64),
    /// Rows in the order of their changes, with 1 for one that came and -1 for one that went.
    changes: Vec<(u32, i8)>,
    /// The older changes, which are forgotten.
    forgotten: usize,
    /// The rows of each word, and how many of all changes that includes.
    words: HashMap<Box<str>, (u64, usize)>,
}

impl Counts {
    /// The same as [`Postings::statistics`].
    ///
    /// # Panics
    /// If the scope ranges over other rows than the postings.
    pub fn statistics(
        &mut self,
        postings: &Postings,
        query: &Query,
        scope: &Arc<Bitmap>,
    ) -> Statistics {
        assert_eq!(scope.len(), postings.row_count() as usize, "the same rows");
        self.follow(postings, scope);
        let word_rows = query.words().map(|(word, _)| self.count(postings, word, scope)).collect();
        Statistics { row_count: self.totals.0, length_sum: self.totals.1, word_rows }
    }

    /// About its memory.
    pub fn bytes(&self) -> usize {
        let scope = self.scope.as_ref().map_or(0, |scope| scope.len() / 8);
        scope + size_of_val(&self.changes[..]) + WORD_BYTES * self.words.len()
    }

    fn follow(&mut self, postings: &Postings, scope: &Arc<Bitmap>) {
        let known = self.scope.replace(Arc::clone(scope));
        if known.as_ref().is_some_and(|known| Arc::ptr_eq(known, scope)) {
            return;
        }
        let most = scope.len() / PROBE_ROWS;
        let Some(changed) = known.and_then(|known| changed(&known, scope, most)) else {
            self.totals = postings.totals_of(scope.iter());
            self.changes.clear();
            self.words.clear();
            return;
        };
        // No list is so long that more changes would be worth their probes.
        if self.changes.len() > 2 * most {
            self.forgotten += self.changes.drain(..self.changes.len() - most).len();
        }
        for row in changed {
            let ((rows, sum), (one, length)) = (self.totals, postings.totals_of([row].into_iter()));
            let has_come = scope.contains(row);
            self.totals =
                if has_come { (rows + one, sum + length) } else { (rows - one, sum - length) };
            self.changes.push((row, if has_come { 1 } else { -1 }));
        }
    }

    fn count(&mut self, postings: &Postings, word: &str, scope: &Bitmap) -> u64 {
        let (known, now) = (self.words.get(word).copied(), self.forgotten + self.changes.len());
        if let Some((count, _)) = known.filter(|(_, included)| *included == now) {
            return count;
        }
        let list = postings.list(word);
        let count = match known {
            Some((count, included)) if (now - included) * PROBE_ROWS < list.row_count => {
                let (mut later, mut reader) =
                    (self.changes[included - self.forgotten..].to_vec(), Reader::new(list));
                // Those of each scope ascend already, which this sort makes use of.
                later.sort_by_key(|(row, _)| *row);
                let listed = later.iter().filter(|(row, _)| reader.seek(*row) == *row);
                count.wrapping_add_signed(listed.map(|(_, change)| i64::from(*change)).sum())
            }
            Some(_) | None => count_in(list, scope) as u64,
        };
        if list.row_count >= LISTED_MIN {
            if self.words.len() == WORDS_MAX {
                self.words.clear();
            }
            self.words.insert(word.into(), (count, now));
        }
        count
    }
}

/// The rows that only one of two sets has, unless they are more than `most`.
fn changed(was: &Bitmap, is: &Bitmap, most: usize) -> Option<Vec<u32>> {
    let mut rows = Vec::new();
    for (first, (was, is)) in (0..).step_by(64).zip(was.words().iter().zip(is.words())) {
        let mut bits = was ^ is;
        while bits != 0 {
            if rows.len() == most {
                return None;
            }
            rows.push(first + bits.trailing_zeros());
            bits &= bits - 1;
        }
    }
    Some(rows)
}
