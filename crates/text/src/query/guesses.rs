//! The words with synonyms that a prefix or a mistyped word may stand for.

use crate::analyser::{Analyser, Spelling};
use crate::lexicon::Lexicon;
use crate::pattern::{Leeway, Pattern};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use vicinal_types::limits::{QUERY_TYPO_WORDS_MAX, QUERY_WORDS_MAX};

/// A shorter prefix stands for so many words that their synonyms would match most rows.
const PREFIX_LETTERS_MIN: usize = 3;

/// The guesses for each word of a query so far. Their forms take long to work out.
#[derive(Default)]
pub(super) struct Guesses<'a> {
    by_key: BTreeMap<String, BTreeSet<&'a Arc<str>>>,
    with_typos: usize,
}

impl<'a> Guesses<'a> {
    /// The words of the lexicon that a typed word stands for.
    pub(super) fn of(
        &mut self,
        lexicon: &'a Lexicon,
        analyser: &Analyser,
        spellings: &[Spelling],
        leeway: Leeway,
    ) -> Vec<&'a Arc<str>> {
        let is_long = spellings[0].folded.chars().count() >= PREFIX_LETTERS_MIN;
        let pattern = Pattern::of(analyser, spellings, leeway, BTreeSet::new());
        let Some(pattern) = pattern.filter(|pattern| is_long && pattern.is_open()) else {
            return Vec::new();
        };
        // A query with more such words is refused once it is read.
        if self.with_typos > QUERY_TYPO_WORDS_MAX || self.by_key.len() > 4 * (QUERY_WORDS_MAX + 1) {
            return Vec::new();
        }
        let words = self.by_key.entry(pattern.key()).or_insert_with(|| {
            self.with_typos += usize::from(pattern.edits > 0);
            lexicon.words_among(pattern.forms())
        });
        words.iter().copied().collect()
    }
}
