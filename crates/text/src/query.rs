//! The text of a query as the words of a score, and as conditions on rows.

mod clauses;
mod fingerprint;
mod guesses;
mod highlights;
mod syntax;

use crate::analyser::Analyser;
use crate::lexicon::Lexicon;
use crate::pattern::{Forms, Pattern};
use crate::phrase::{Phrase, column_key, end_key};
use clauses::{Builder, EXPANDED_BYTES_MAX, How, TypedWord};
pub use highlights::joined;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, OnceLock};
use syntax::{Body, Item, Sign};
use vicinal_types::limits::{
    PHRASE_SLOP_MAX, QUERY_TEXT_BYTES_MAX, QUERY_TYPO_WORDS_MAX, QUERY_WORDS_MAX,
};

/// About the memory of a short key and its place in a list.
const KEY_BYTES: usize = 64;

/// What a text asks for. A row needs some of its units, and must meet all its conditions.
///
/// Its lists ascend and have no repeats. As trees, each would take most of a kilobyte.
#[derive(Clone)]
pub struct Query {
    analyser: Analyser,
    has_positions: bool,
    words: Vec<(Arc<str>, QueryWord)>,
    /// The different words as a person counts them, without stop words.
    units: Vec<Condition>,
    required: Vec<Phrase>,
    excluded: Vec<Phrase>,
    /// The other conditions, which have `OR` or brackets.
    compound: Vec<Condition>,
    /// Those of its words and of its phrases' words that stand for several.
    patterns: BTreeMap<Arc<str>, Pattern>,
    /// For a pattern: the key of the typed word alone, and the share of its weight that the pattern keeps.
    typed: BTreeMap<Arc<str>, (Arc<str>, f64)>,
    /// The words and phrases that highlights show.
    marks: Vec<Condition>,
    /// The forms of the patterns among those words.
    highlighted: OnceLock<Forms>,
}

/// What a query must know of its index.
#[derive(Clone, Copy)]
pub struct Rules<'a> {
    /// Its analyser.
    pub analyser: Analyser,
    /// Its stop words and synonyms.
    pub lexicon: Option<&'a Lexicon>,
    /// The names of its columns.
    pub columns: &'a [&'a str],
    /// Without positions, a phrase only needs all its words.
    pub has_positions: bool,
}

/// How the text of a query is read. By default, each word stands for itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reading {
    /// Whether it may have `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, operators and brackets.
    pub has_syntax: bool,
    /// Whether words may have typos. Those in phrases, in quotes or after a minus never do.
    pub has_typos: bool,
    /// Whether a word at its very end is a prefix, unless it has a minus.
    pub ends_in_prefix: bool,
    /// Whether brackets need all their words, and not one.
    pub needs_all: bool,
    /// Whether a prefix or a word with typos has the synonyms of the words that it stands for.
    pub guesses_synonyms: bool,
}

/// How a word stands in a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueryWord {
    /// How often. It counts so often in a score. 0 for a typed word that stands only within its pattern.
    pub count: u32,
    /// Whether it is [extra](crate::Word::is_extra) each time.
    pub is_extra: bool,
}

/// What a row has or has not.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Condition {
    /// The word or the pattern with this key.
    Word(Arc<str>),
    /// A phrase.
    Phrase(Phrase),
    /// At least one of these.
    Any(Vec<Condition>),
    /// All of the first, of which there is at least one, and none of the second.
    All(Vec<Condition>, Vec<Condition>),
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
    /// Too many words that may have typos.
    #[error(
        "the query has {0} different words that may have typos, and may have {QUERY_TYPO_WORDS_MAX}; shorten it, or search without typos"
    )]
    TypoWords(usize),
    /// Too much room within a phrase.
    #[error(
        "a phrase has a slop of {0}, and may have {PHRASE_SLOP_MAX}; ask for all words instead"
    )]
    Slop(u32),
    /// Too many words with too many synonyms.
    #[error(
        "the query takes more than {EXPANDED_BYTES_MAX} bytes with the synonyms of each word; shorten it"
    )]
    Synonyms,
}

impl From<Analyser> for Rules<'_> {
    fn from(analyser: Analyser) -> Self {
        Self { analyser, lexicon: None, columns: &[], has_positions: true }
    }
}

impl Query {
    /// Reads a text in which no character has a meaning of its own.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn plain<'a>(rules: impl Into<Rules<'a>>, text: &str) -> Result<Self, QueryError> {
        Self::read(rules, text, Reading::default())
    }

    /// Reads a text as one required phrase, within which `slop` other words may stand in all.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn phrase<'a>(
        rules: impl Into<Rules<'a>>,
        text: &str,
        slop: u32,
    ) -> Result<Self, QueryError> {
        let item = Item { sign: Sign::Plus, column: None, body: Body::Quoted(0..text.len(), slop) };
        Self::of(Builder::new(&rules.into(), text), Reading::default(), || vec![item])
    }

    /// Reads a text with [syntax](Reading::has_syntax). A phrase is required, unless it has a minus.
    /// Stray signs count as spaces.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn with_syntax<'a>(rules: impl Into<Rules<'a>>, text: &str) -> Result<Self, QueryError> {
        Self::read(rules, text, Reading { has_syntax: true, ..Reading::default() })
    }

    /// Reads a text in any way.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn read<'a>(
        rules: impl Into<Rules<'a>>,
        text: &str,
        reading: Reading,
    ) -> Result<Self, QueryError> {
        Self::built(Builder::new(&rules.into(), text), reading)
    }

    /// Reads a text, and allows no typos in the words that rows have. `is_found` says that for each of the
    /// [words](Self::words) of the same text without typos.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn read_sparing<'a>(
        rules: impl Into<Rules<'a>>,
        text: &str,
        reading: Reading,
        is_found: &[bool],
    ) -> Result<Self, QueryError> {
        let rules = rules.into();
        let exact = Self::read(rules, text, Reading { has_typos: false, ..reading })?;
        let mut builder = Builder::new(&rules, text);
        for ((key, _), _) in exact.words().zip(is_found).filter(|(_, is_found)| **is_found) {
            let pattern = exact.patterns.get(key);
            builder.found.insert(TypedWord {
                text: pattern.map_or(key, Pattern::word).to_owned(),
                is_prefix: pattern.is_some_and(Pattern::is_prefix),
            });
        }
        Self::built(builder, reading)
    }

    fn built(builder: Builder<'_>, reading: Reading) -> Result<Self, QueryError> {
        let Builder { rules, text, .. } = builder;
        Self::of(builder, reading, || match reading.has_syntax {
            true => syntax::parse(text, rules.columns, !rules.analyser.is_first()),
            false => {
                vec![Item { sign: Sign::None, column: None, body: Body::Words(0..text.len()) }]
            }
        })
    }

    fn of(
        mut builder: Builder<'_>,
        reading: Reading,
        items: impl FnOnce() -> Vec<Item>,
    ) -> Result<Self, QueryError> {
        let Builder { rules, text, .. } = builder;
        if text.len() > QUERY_TEXT_BYTES_MAX {
            return Err(QueryError::Bytes(text.len()));
        }
        let clause = builder.clause(&items(), How { reading, is_scored: true, column: None })?;
        let Builder { words, patterns, typed, mut marks, .. } = builder;
        let (units, required, excluded) = clause.settled(&mut marks);
        let (mut phrases, mut others) = ([Vec::new(), Vec::new()], [Vec::new(), Vec::new()]);
        for (side, conditions) in [required, excluded].into_iter().enumerate() {
            for condition in conditions {
                match condition {
                    Condition::Phrase(phrase) => phrases[side].push(phrase),
                    Condition::Word(_) | Condition::Any(_) | Condition::All(..) => {
                        others[side].push(condition)
                    }
                }
            }
        }
        let ([required, excluded], [mut compound, none]) = (phrases.map(distinct), others);
        if !none.is_empty() {
            compound.push(Condition::All(vec![Condition::Any(units.clone())], none));
        }
        let [units, compound, marks] = [units, compound, marks].map(distinct);
        let query = Self {
            analyser: rules.analyser,
            has_positions: rules.has_positions,
            words: words.into_iter().collect(),
            units,
            required,
            excluded,
            compound,
            patterns,
            typed,
            marks,
            highlighted: OnceLock::new(),
        };
        query.check()?;
        Ok(query)
    }

    /// The different words that count in a score, in the order of their bytes. A pattern stands here
    /// by its key, such as `dog*` or `runing~1`.
    pub fn words(&self) -> impl ExactSizeIterator<Item = (&str, QueryWord)> {
        self.words.iter().map(|(text, word)| (&**text, *word))
    }

    /// How much each of those counts, given the rows that have each. A pattern leaves a part of its
    /// weight to the typed word, if some row has that.
    pub fn weights(&self, word_rows: &[u64]) -> Vec<f64> {
        let mut weights = Vec::from_iter(self.words().map(|(_, word)| f64::from(word.count)));
        for (key, (typed, share)) in &self.typed {
            let [own, typed] =
                [key, typed].map(|key| self.words.partition_point(|(other, _)| other < key));
            if word_rows[typed] > 0 {
                weights[typed] += (1.0 - share) * weights[own];
                weights[own] *= share;
            }
        }
        weights
    }

    /// Its different words as a person counts them. A name with its parts is one, and so are words with `OR`
    /// between them. Stop words are none, unless it has nothing else.
    pub fn units(&self) -> impl ExactSizeIterator<Item = &Condition> + Clone {
        self.units.iter()
    }

    /// Whether a row has a unit as soon as it has one of the [words](Self::words).
    pub fn is_met_by_any_word(&self) -> bool {
        let units = || {
            self.units
                .iter()
                .filter_map(|unit| if let Condition::Word(key) = unit { Some(key) } else { None })
        };
        units().eq(self.words.iter().filter(|(_, word)| word.count > 0).map(|(key, _)| key))
    }

    /// The phrases that a row must have. Their words are among [`words`](Self::words).
    pub fn required(&self) -> impl Iterator<Item = &Phrase> {
        self.required.iter()
    }

    /// The phrases that a row must not have.
    pub fn excluded(&self) -> impl Iterator<Item = &Phrase> {
        self.excluded.iter()
    }

    /// What else a row must meet.
    pub fn compound(&self) -> impl Iterator<Item = &Condition> {
        self.compound.iter()
    }

    /// The words that stand for several, by their ascending keys. Some may be only in excluded phrases.
    pub fn patterns(&self) -> impl ExactSizeIterator<Item = (&str, &Pattern)> {
        self.patterns.iter().map(|(key, pattern)| (&**key, pattern))
    }

    /// The keys of all lists that it reads, with those of markers. A pattern has only its own.
    pub fn keys(&self) -> BTreeSet<String> {
        let mut keys = BTreeSet::from_iter(self.words().map(|(key, _)| key.to_owned()));
        for phrase in self.phrases() {
            keys.extend(phrase.keys().flat_map(|key| [key.to_owned(), end_key(key)]));
            keys.extend(phrase.column.iter().flat_map(|at| [*at, at + 1].map(column_key)));
        }
        keys
    }

    /// About its memory, with all that a search adds to it.
    pub fn memory_bytes(&self) -> usize {
        let words = self.words.iter().map(|(key, _)| KEY_BYTES + key.len());
        let patterns =
            self.patterns.iter().map(|(key, pattern)| key.len() + pattern.memory_bytes());
        let phrases = self.required.iter().chain(&self.excluded).map(phrase_bytes);
        let conditions =
            [&self.units, &self.compound, &self.marks].map(|all| conditions_bytes(all));
        size_of::<Self>() + words.chain(patterns).chain(phrases).chain(conditions).sum::<usize>()
    }

    fn phrases(&self) -> Vec<&Phrase> {
        let mut phrases = Vec::from_iter(self.required.iter().chain(&self.excluded));
        let mut waiting = Vec::from_iter(self.units.iter().chain(&self.compound));
        while let Some(condition) = waiting.pop() {
            match condition {
                Condition::Word(_) => {}
                Condition::Phrase(phrase) => phrases.push(phrase),
                Condition::Any(any) => waiting.extend(any),
                Condition::All(all, none) => waiting.extend(all.iter().chain(none)),
            }
        }
        phrases
    }

    /// A pattern counts as its word, so a star never takes a text past the limit.
    fn check(&self) -> Result<(), QueryError> {
        let keys = self
            .words
            .iter()
            .map(|(key, _)| &**key)
            .chain(self.phrases().into_iter().flat_map(Phrase::keys));
        if keys.clone().count() <= QUERY_TYPO_WORDS_MAX {
            return Ok(());
        }
        let words = keys.map(|key| self.patterns.get(key).map_or(key, Pattern::word));
        let with_typos = self.patterns.values().filter(|pattern| pattern.edits > 0).count();
        match BTreeSet::from_iter(words).len().max(self.patterns.len() / 4) {
            count if count > QUERY_WORDS_MAX => Err(QueryError::Words(count)),
            _ if with_typos > QUERY_TYPO_WORDS_MAX => Err(QueryError::TypoWords(with_typos)),
            _ => Ok(()),
        }
    }
}

fn phrase_bytes(phrase: &Phrase) -> usize {
    size_of::<Phrase>() + KEY_BYTES * phrase.keys().count()
}

fn conditions_bytes(conditions: &[Condition]) -> usize {
    // A list that has grown by itself has room for four.
    let within = |inner: &[Condition]| 3 * size_of::<Condition>() + conditions_bytes(inner);
    let inner = conditions.iter().map(|condition| match condition {
        Condition::Word(_) => KEY_BYTES,
        Condition::Phrase(phrase) => phrase_bytes(phrase),
        Condition::Any(any) => within(any),
        Condition::All(all, none) => within(all) + conditions_bytes(none),
    });
    size_of_val(conditions) + inner.sum::<usize>()
}

fn distinct<T: Ord>(mut all: Vec<T>) -> Vec<T> {
    all.sort_unstable();
    all.dedup();
    all.shrink_to_fit();
    all
}

impl fmt::Debug for Query {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.fingerprint())
    }
}
