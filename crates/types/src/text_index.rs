//! The declaration of a text index.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};
use crate::ids::ColumnId;
use crate::limits::{TEXT_WEIGHT_MAX, TEXTS_MAX};

/// An index of the words in some columns. Only `k1`, `b` and `is_default` can change.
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
        }
    }

    /// Whether it reads the column of this name.
    pub fn reads(&self, column: &str) -> bool {
        self.columns.iter().any(|of| of.name == column)
    }

    /// Whether both find the same words in a row.
    pub fn has_words_of(&self, other: &Self) -> bool {
        let rules =
            |of: &Self| (of.splits_code, of.keeps_accents, of.has_positions, of.columns.len());
        self.language == other.language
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
            (self.keeps_accents, "accents keep"),
            (!self.has_positions, "no positions"),
        ];
        options.iter().filter(|(is_set, _)| *is_set).try_for_each(|(_, text)| write!(f, ", {text}"))
    }
}
