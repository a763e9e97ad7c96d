//! The declaration of a text index.

use std::any::Any;
use std::fmt;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};
use crate::ids::ColumnId;
use crate::limits::{SYMBOLS_MAX, TEXT_WEIGHT_MAX, TEXTS_MAX, WORD_LISTS_BYTES_MAX};

/// The analysis of new text indexes. It rises whenever some text gets other words, as after a change
/// of Unicode or of a stemmer.
pub const ANALYSIS_VERSION: u32 = 2;

/// These have a meaning in queries, or within the analyser.
const NO_SYMBOLS: &str = "\"'()*:^|~";

/// An index of the words in some columns. A user can change only `k1`, `b`, `lists` and `is_default`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TextIndex {
    /// Its number, which no column and no other index of the collection ever has.
    pub id: ColumnId,
    /// Its name among the text indexes. A column may have the same.
    pub name: String,
    /// Its columns.
    pub columns: Vec<TextColumn>,
    /// The name of the language whose stems it takes, or `none`.
    pub language: String,
    /// Whether the names in source code are cut into their parts.
    pub splits_code: bool,
    /// Whether the codes of products are cut into their parts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub splits_products: bool,
    /// Signs that count as letters, ascending.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub symbols: String,
    /// Whether accents tell words apart.
    pub keeps_accents: bool,
    /// Whether it can find phrases.
    pub has_positions: bool,
    /// How much the repeats of a word count in BM25.
    pub k1: f32,
    /// How much a row's length counts.
    pub b: f32,
    /// Whether it is declared as the index of searches that name none.
    pub is_default: bool,
    /// What queries make of some words.
    #[serde(default, skip_serializing_if = "WordLists::is_empty")]
    #[serde(serialize_with = "WordLists::serialize", deserialize_with = "shared_lists")]
    pub lists: Arc<WordLists>,
    /// The version of the analysis that its postings have.
    #[serde(default = "first_analysis", skip_serializing_if = "is_first_analysis")]
    pub analysis: u32,
    /// The number under which its postings are being built with [`ANALYSIS_VERSION`], to take its place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub successor: Option<ColumnId>,
}

/// The stop words and synonyms of a text index. Its postings do not depend on them.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct WordLists {
    /// The language whose usual stop words it has. Empty for none.
    pub stop_language: String,
    /// Further stop words.
    pub stop_words: Vec<String>,
    /// Its synonyms.
    pub synonyms: Vec<Synonym>,
    /// The form that queries use, which the first of them makes.
    #[serde(skip)]
    pub analysed: OnceLock<Arc<dyn Any + Send + Sync>>,
}

/// Words or phrases that stand for each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Synonym {
    /// Each finds the others.
    pub words: Vec<String>,
    /// They find these too, but these do not find them.
    pub also: Vec<String>,
}

fn shared_lists<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Arc<WordLists>, D::Error> {
    WordLists::deserialize(from).map(Arc::new)
}

fn first_analysis() -> u32 {
    1
}

fn is_first_analysis(version: &u32) -> bool {
    *version == 1
}

impl WordLists {
    /// Whether it changes no query.
    pub fn is_empty(&self) -> bool {
        self.stop_language.is_empty() && self.stop_words.is_empty() && self.synonyms.is_empty()
    }

    /// Refuses lists that are too long.
    ///
    /// # Errors
    /// What follows the index's name in a message.
    pub fn check(&self) -> Result<(), String> {
        let synonyms = self.synonyms.iter().flat_map(|of| of.words.iter().chain(&of.also));
        let bytes = synonyms.chain(&self.stop_words).map(|word| word.len() + 1).sum::<usize>();
        if bytes + self.synonyms.len() > WORD_LISTS_BYTES_MAX {
            return Err(format!(
                "has {bytes} bytes of stop words and synonyms, the limit is {WORD_LISTS_BYTES_MAX}"
            ));
        }
        Ok(())
    }
}

impl PartialEq for WordLists {
    fn eq(&self, other: &Self) -> bool {
        (&self.stop_language, &self.stop_words, &self.synonyms)
            == (&other.stop_language, &other.stop_words, &other.synonyms)
    }
}

/// The copy may be for another analyser.
impl Clone for WordLists {
    fn clone(&self) -> Self {
        Self {
            stop_language: self.stop_language.clone(),
            stop_words: self.stop_words.clone(),
            synonyms: self.synonyms.clone(),
            analysed: OnceLock::new(),
        }
    }
}

/// How much it has: `english and 2 more stop words, 5 synonyms`.
impl fmt::Display for WordLists {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.stop_language.as_str(), self.stop_words.len()) {
            ("", count) => write!(f, "{count}"),
            (language, 0) => write!(f, "{language}"),
            (language, count) => write!(f, "{language} and {count} more"),
        }?;
        write!(f, " stop words, {} synonyms", self.synonyms.len())
    }
}

/// A schema has no NaN.
impl Eq for TextIndex {}

/// A column of a text index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TextColumn {
    /// Its name.
    pub name: String,
    /// How often each of its words counts.
    pub weight: u32,
}

impl TextIndex {
    /// An index with all defaults.
    pub fn new(id: ColumnId, name: impl Into<String>, columns: &[&str]) -> Self {
        let column = |name: &&str| TextColumn { name: (*name).to_owned(), weight: 1 };
        Self {
            id,
            name: name.into(),
            columns: columns.iter().map(column).collect(),
            language: "none".to_owned(),
            splits_code: false,
            keeps_accents: false,
            has_positions: true,
            k1: 1.2,
            b: 0.75,
            is_default: false,
            splits_products: false,
            symbols: String::new(),
            lists: Arc::default(),
            analysis: ANALYSIS_VERSION,
            successor: None,
        }
    }

    /// Whether it has a setting that came with the second analysis.
    pub fn has_later_settings(&self) -> bool {
        self.splits_products || !self.symbols.is_empty() || !self.lists.is_empty()
    }

    /// The index that is being built to take its place.
    pub fn renewed(&self) -> Option<Self> {
        let (id, lists) = (self.successor?, Arc::new(WordLists::clone(&self.lists)));
        Some(Self { id, lists, analysis: ANALYSIS_VERSION, successor: None, ..self.clone() })
    }

    /// Whether it reads the column of this name.
    pub fn reads(&self, column: &str) -> bool {
        self.columns.iter().any(|of| of.name == column)
    }

    /// Whether both find the same words in a row.
    pub fn has_words_of(&self, other: &Self) -> bool {
        let rules =
            |of: &Self| (of.splits_code, of.keeps_accents, of.has_positions, of.columns.len());
        (&self.language, &self.symbols) == (&other.language, &other.symbols)
            && self.splits_products == other.splits_products
            && rules(self) == rules(other)
            && self.columns.iter().all(|column| other.columns.contains(column))
    }

    /// Refuses a phrase if the index cannot find one.
    ///
    /// # Errors
    /// [`Invalid`](crate::ErrorKind::Invalid) with the way out.
    pub fn check_phrases(&self) -> Result<()> {
        if self.has_positions {
            return Ok(());
        }
        Err(self.wrong("has `positions: false` and finds no phrases; ask for all words, or add an index with positions"))
    }

    /// Checks all that does not depend on the collection.
    pub(crate) fn check(&self) -> Result<()> {
        let (count, Self { k1, b, .. }) = (self.columns.len(), self);
        if !(1..=TEXTS_MAX).contains(&count) {
            return Err(self.wrong(format!("has {count} columns; name 1 to {TEXTS_MAX}")));
        }
        if !(0.0..=100.0).contains(k1) || !(0.0..=1.0).contains(b) {
            return Err(self.wrong(format!("has k1 {k1} and b {b}; k1 is 0 to 100, and b 0 to 1")));
        }
        let is_wrong =
            |sign: char| sign.is_alphanumeric() || sign <= ' ' || NO_SYMBOLS.contains(sign);
        if self.symbols.contains(is_wrong) || self.symbols.chars().count() > SYMBOLS_MAX {
            return Err(self.wrong(format!(
                "has wrong `symbols`; give up to {SYMBOLS_MAX} signs such as \"+#\", without letters, spaces and {NO_SYMBOLS}"
            )));
        }
        self.lists.check().map_err(|what| self.wrong(what))?;
        for (at, TextColumn { name, weight }) in self.columns.iter().enumerate() {
            if !(1..=TEXT_WEIGHT_MAX.into()).contains(weight) {
                return Err(self.wrong(format!(
                    "gives `{name}` the weight {weight}; weights are 1 to {TEXT_WEIGHT_MAX}"
                )));
            }
            if self.columns[..at].iter().any(|other| other.name == *name) {
                return Err(self.wrong(format!("names `{name}` twice; give it a weight")));
            }
        }
        Ok(())
    }

    pub(crate) fn wrong(&self, what: impl fmt::Display) -> Error {
        Error::invalid(format!("text index `{}` {what}", self.name))
    }
}

/// What cannot change: `title × 2, body; language english`.
impl fmt::Display for TextIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns = self.columns.iter().map(|TextColumn { name, weight }| match weight {
            1 => name.clone(),
            _ => format!("{name} × {weight}"),
        });
        write!(f, "{}; language {}", Vec::from_iter(columns).join(", "), self.language)?;
        let options = [
            (self.splits_code, "split code"),
            (self.splits_products, "split products"),
            (!self.symbols.is_empty(), &format!("symbols {}", self.symbols)),
            (self.keeps_accents, "accents keep"),
            (!self.has_positions, "no positions"),
        ];
        options.iter().filter(|(is_set, _)| *is_set).try_for_each(|(_, text)| write!(f, ", {text}"))
    }
}
