//! The text of a query as words and phrases, and the places of its words in another text.

use crate::analyser::{Analyser, Word};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use vicinal_types::limits::{PHRASE_SLOP_MAX, QUERY_TEXT_BYTES_MAX, QUERY_WORDS_MAX};

/// Word processors and phones replace the plain one.
const QUOTES: [char; 7] = ['"', '“', '”', '„', '«', '»', '＂'];

/// What a text asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    analyser: Analyser,
    words: BTreeMap<String, QueryWord>,
    required: BTreeSet<Phrase>,
    excluded: BTreeSet<Phrase>,
}

/// How a word stands in a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueryWord {
    /// How often. It counts so often in a score.
    pub count: u32,
    /// Whether it is [extra](crate::Word::is_extra) each time.
    pub is_extra: bool,
}

/// Words that must stand in their order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Phrase {
    words: Vec<(String, u32)>,
    slop: u32,
}

/// A query that is past a limit. No character makes an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// Too many bytes.
    #[error("the query's text has {0} bytes, and may have {QUERY_TEXT_BYTES_MAX}; shorten it")]
    Bytes(usize),
    /// Too many different words.
    #[error("the query has {0} different words, and may have {QUERY_WORDS_MAX}; shorten it")]
    Words(usize),
    /// Too much room within a phrase.
    #[error(
        "a phrase has a slop of {0}, and may have {PHRASE_SLOP_MAX}; ask for all words instead"
    )]
    Slop(u32),
}

impl Query {
    /// Reads a text in which no character has a meaning of its own.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn plain(analyser: Analyser, text: &str) -> Result<Self, QueryError> {
        let mut query = Self::empty(analyser, text)?;
        query.add_words(text);
        query.checked()
    }

    /// Reads a text as one required phrase, within which `slop` other words may stand in all.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn phrase(analyser: Analyser, text: &str, slop: u32) -> Result<Self, QueryError> {
        if slop > PHRASE_SLOP_MAX {
            return Err(QueryError::Slop(slop));
        }
        let mut query = Self::empty(analyser, text)?;
        query.add_phrase(text, slop);
        query.checked()
    }

    /// Reads a text with `"a phrase"`, `+must` and `-not`. A phrase is required, unless it has a
    /// minus. Stray signs count as spaces.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn with_syntax(analyser: Analyser, text: &str) -> Result<Self, QueryError> {
        let (mut query, mut rest) = (Self::empty(analyser, text)?, text.trim_start());
        let mut may_have_sign = true;
        while !rest.is_empty() {
            let is_item = |it: char| it.is_alphanumeric() || it == '_' || QUOTES.contains(&it);
            let signed =
                rest.strip_prefix(['+', '-']).filter(|it| may_have_sign && it.starts_with(is_item));
            let item = signed.unwrap_or(rest);
            let quoted = item.strip_prefix(QUOTES).and_then(|within| within.split_once(QUOTES));
            let (words, after) = quoted.unwrap_or_else(|| split_bare(item));
            if signed.is_some() && rest.starts_with('-') {
                query.excluded.extend(Phrase::of(analyser, (words, 0), |_| ()));
            } else if signed.is_some() || quoted.is_some() {
                query.add_phrase(words, 0);
            } else {
                query.add_words(words);
            }
            (may_have_sign, rest) = (after.starts_with(char::is_whitespace), after.trim_start());
        }
        query.checked()
    }

    /// The different words that count in a score, in the order of their bytes.
    pub fn words(&self) -> impl ExactSizeIterator<Item = (&str, QueryWord)> {
        self.words.iter().map(|(text, word)| (text.as_str(), *word))
    }

    /// The phrases that a row must have. Their words are among [`words`](Self::words).
    pub fn required(&self) -> impl Iterator<Item = &Phrase> {
        self.required.iter()
    }

    /// The phrases that a row must not have.
    pub fn excluded(&self) -> impl Iterator<Item = &Phrase> {
        self.excluded.iter()
    }

    /// The bytes of a text that count in its score. They ascend, and neither overlap nor touch.
    pub fn highlights(&self, text: &str) -> Vec<Range<usize>> {
        let mut found: Vec<Range<usize>> = Vec::new();
        self.analyser.each_word(text, &mut |word| {
            if self.words.contains_key(word.text) {
                let mut bytes = word.bytes;
                while let Some(last) = found.pop_if(|last| last.end >= bytes.start) {
                    bytes = bytes.start.min(last.start)..bytes.end.max(last.end);
                }
                found.push(bytes);
            }
        });
        found
    }

    fn empty(analyser: Analyser, text: &str) -> Result<Self, QueryError> {
        if text.len() > QUERY_TEXT_BYTES_MAX {
            return Err(QueryError::Bytes(text.len()));
        }
        let (words, required, excluded) = Default::default();
        Ok(Self { analyser, words, required, excluded })
    }

    fn add_words(&mut self, text: &str) {
        self.analyser.each_word(text, &mut |word| count(&mut self.words, &word));
    }

    fn add_phrase(&mut self, text: &str, slop: u32) {
        let phrase = Phrase::of(self.analyser, (text, slop), |word| count(&mut self.words, word));
        self.required.extend(phrase);
    }

    fn checked(self) -> Result<Self, QueryError> {
        let excluded = self.excluded().flat_map(Phrase::words).map(|(word, _)| word);
        let others: BTreeSet<_> = excluded.filter(|word| !self.words.contains_key(*word)).collect();
        match self.words.len() + others.len() {
            ..=QUERY_WORDS_MAX => Ok(self),
            count => Err(QueryError::Words(count)),
        }
    }
}

impl Phrase {
    /// Its words with their positions, which ascend. There is at least one.
    pub fn words(&self) -> impl ExactSizeIterator<Item = (&str, u32)> {
        self.words.iter().map(|(text, position)| (text.as_str(), *position))
    }

    /// How many other words may stand between its first word and its last.
    pub fn slop(&self) -> u32 {
        self.slop
    }

    /// Calls `visit` for all words of the text, also the extra ones.
    fn of(
        analyser: Analyser,
        (text, slop): (&str, u32),
        mut visit: impl FnMut(&Word<'_>),
    ) -> Option<Self> {
        let mut words = Vec::new();
        analyser.each_word(text, &mut |word| {
            visit(&word);
            words.extend((!word.is_extra).then(|| (word.text.to_owned(), word.position)));
        });
        (!words.is_empty()).then_some(Self { words, slop })
    }
}

fn count(words: &mut BTreeMap<String, QueryWord>, word: &Word<'_>) {
    let known = words.entry(word.text.to_owned()).or_insert(QueryWord { count: 0, is_extra: true });
    known.count += 1;
    known.is_extra &= word.is_extra;
}

/// Cuts off at least one character, and what follows it up to a space or a quote.
fn split_bare(text: &str) -> (&str, &str) {
    let is_end = |(_, letter): &(usize, char)| letter.is_whitespace() || QUOTES.contains(letter);
    text.split_at(text.char_indices().skip(1).find(is_end).map_or(text.len(), |(at, _)| at))
}
