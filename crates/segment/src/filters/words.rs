//! Answers a filter's tests for words from the postings.

use std::sync::Arc;

use arrow_array::{ArrayRef, BooleanArray};
use arrow_buffer::{BooleanBuffer, Buffer};
use vicinal_filter::{EvaluateError, WordTest, WordsWanted};
use vicinal_postings::Asked;
use vicinal_text::Query;
use vicinal_types::limits::QUERY_WORDS_MAX;
use vicinal_types::{Bitmap, Cancel, Error, Result, Schema};

use super::indexed::IndexedRows;
use crate::postings::Recipe;

/// Nanoseconds for a row of a list.
const LISTED_NANOS: u64 = 2;

/// The memory of all tests of one filter. The most tests with the most different words take 100 MiB, so
/// only synonyms and long phrases reach it.
const TESTS_BYTES_MAX: usize = 128 << 20;

/// Tests with less text and memory than this are analysed within some milliseconds. They get no look at the
/// deadline, so that a late search still reaches its partial answer.
const UNWATCHED_BYTES_MAX: usize = 32 << 10;

/// Nanoseconds for finding a word in a dictionary.
const LOOKUP_NANOS: u64 = 500;

/// A test whose words are analysed.
pub(super) struct Words {
    recipe: Recipe,
    query: Query,
    words_min: usize,
}

impl Words {
    /// Analyses the tests of a filter. Equal ones, such as those of one parameter, share their words.
    pub(super) fn of_tests(
        schema: &Schema,
        tests: &[WordTest],
        cancel: &Cancel,
    ) -> Result<Vec<Arc<Self>>> {
        let mut all: Vec<Arc<Self>> = Vec::with_capacity(tests.len());
        let mut bytes = 0;
        let mut text_bytes = 0;
        for test in tests {
            if bytes + text_bytes > UNWATCHED_BYTES_MAX {
                cancel.check()?;
            }
            text_bytes += test.text.len();
            let is_same = |known: &WordTest| {
                known.wanted == test.wanted && known.index == test.index && known.text == test.text
            };
            if let Some(at) = tests[..all.len()].iter().position(is_same) {
                all.push(Arc::clone(&all[at]));
                continue;
            }
            let words = Self::new(schema, test)?;
            bytes += words.memory_bytes();
            if bytes > TESTS_BYTES_MAX {
                return Err(Error::invalid(format!(
                    "the words of the filter take more than {TESTS_BYTES_MAX} bytes with their synonyms; test fewer"
                )));
            }
            all.push(Arc::new(words));
        }
        Ok(all)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.query.memory_bytes()
    }

    fn new(schema: &Schema, test: &WordTest) -> Result<Self> {
        let recipe = Recipe::of_text(schema, schema.text_index(&test.index)?)?;
        let query = recipe.query(|rules| match test.wanted {
            WordsWanted::All | WordsWanted::Any => Query::plain(rules, &test.text),
            WordsWanted::Phrase(slop) => Query::phrase(rules, &test.text, slop),
        });
        let query = query.map_err(|error| Error::invalid(format!("in the filter, {error}")))?;
        let words_min = if test.wanted == WordsWanted::All { usize::MAX } else { 1 };
        Ok(Self { recipe, query, words_min })
    }

    /// About the time of some tests. An estimate cannot be stopped, so it looks up no more words than one query has.
    #[inline]
    pub(super) fn nanos_of_all(tests: &[Arc<Self>], rows: IndexedRows<'_>) -> u64 {
        let mut word_count = 0;
        let nanos = |test: &Arc<Self>| {
            let own_count = test.query.words().len();
            word_count += own_count;
            if word_count <= QUERY_WORDS_MAX {
                return test.nanos(rows);
            }
            LOOKUP_NANOS * own_count as u64 + LISTED_NANOS * u64::from(rows.rows().len())
        };
        tests.iter().map(nanos).sum()
    }

    /// About the time of [`rows`](Self::rows).
    fn nanos(&self, of: IndexedRows<'_>) -> u64 {
        let (shelf, all) = of.shelf();
        let made = shelf.get(&self.recipe).unwrap_or_default();
        let lists = made.slices.iter().flat_map(|slice| {
            self.query.words().map(|(word, _)| slice.postings().word_rows(word) as u64)
        });
        LISTED_NANOS * lists.sum::<u64>() * u64::from(of.rows().len()) / u64::from(all.len().max(1))
            + Recipe::BYTE_NANOS * shelf.waiting_bytes(&self.recipe, all)
    }

    /// The rows for which it holds.
    pub(super) fn rows(
        &self,
        of: IndexedRows<'_>,
        cancel: &Cancel,
    ) -> Result<Bitmap, EvaluateError> {
        cancel.check()?;
        let unready = |error: Error| {
            cancel
                .check()
                .map_or_else(EvaluateError::from, |()| EvaluateError::Unready(error.to_string()))
        };
        let made =
            of.postings((&self.recipe, Asked::Words(&self.query)), cancel).map_err(unready)?;
        let mut all = Bitmap::new(of.rows().len() as usize);
        for slice in &made.slices {
            let found = slice
                .widened(&self.query, cancel)
                .map_err(|error| unready(self.recipe.unmade(error)))?;
            let found = found.postings().rows_matching(&self.query, self.words_min, cancel)?;
            all.insert_from(slice.first_row, &found);
        }
        Ok(all)
    }
}

/// The outcome of a test, as the column that a filter reads.
pub(super) fn as_column(rows: &Bitmap) -> ArrayRef {
    let bits = BooleanBuffer::new(Buffer::from_slice_ref(rows.words()), 0, rows.len());
    Arc::new(BooleanArray::new(bits, None))
}
