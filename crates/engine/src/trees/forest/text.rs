//! The text of a stage, and which of its words get typos.
//!
//! A typo only ranks low among the best rows. But in a total, a facet or an order it counts in full. So there
//! a word that the caller's rows have gets none. The leader finds out which these are, and tells the parts.

use std::sync::OnceLock;

use vicinal_postings::Bm25;
use vicinal_segment::{Recipe, SearchMemory};
use vicinal_text::{Query, Reading};
use vicinal_types::{Error, Result};

use crate::trees::format;

pub(in crate::trees) struct Text {
    /// With all typos that the request allows.
    pub(super) asked: Query,
    /// What is read again, if words may have typos.
    pub(super) typed: Option<Typed>,
    pub(in crate::trees) bm25: Bm25,
    pub(in crate::trees) words_min: usize,
    /// The number of the filter for the rows that count.
    pub(in crate::trees) scope: usize,
    pub(in crate::trees) role: Role,
}

pub(super) struct Typed {
    text: String,
    reading: Reading,
    spared: OnceLock<Spared>,
}

/// The query without typos in the words that are found.
struct Spared {
    is_found: Vec<bool>,
    query: Query,
}

/// What a text does for its tree.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::trees) enum Role {
    Ranks,
    /// An order reads its matches and its scores, so it only counts its words.
    IsOrdered,
    /// The same for a blank text.
    MatchesAll,
}

impl Typed {
    /// None unless some word of the query has typos.
    pub(super) fn new(text: String, reading: Reading, query: &Query) -> Option<Self> {
        let has_typos = reading.has_typos && query.patterns().len() > 0;
        has_typos.then(|| Self { text, reading, spared: OnceLock::new() })
    }
}

impl Text {
    /// What is searched for.
    pub(in crate::trees) fn query(&self) -> &Query {
        self.spared().map_or(&self.asked, |spared| &spared.query)
    }

    pub(in crate::trees) fn has_typos(&self) -> bool {
        self.typed.is_some()
    }

    /// The query without any typos.
    pub(in crate::trees) fn exact_query(&self, recipe: &Recipe) -> Result<Query> {
        let Typed { text, reading, .. } = self.typed.as_ref().ok_or_else(format::unfit)?;
        let reading = Reading { has_typos: false, ..*reading };
        recipe.query(|rules| Query::read(rules, text, reading)).map_err(Error::invalid)
    }

    /// Takes the typos off those words of the [exact query](Self::exact_query) that are found. Only the first
    /// call has an effect.
    pub(in crate::trees) fn spare(
        &self,
        recipe: &Recipe,
        is_found: &[bool],
        memory: &SearchMemory,
    ) -> Result<()> {
        let Typed { text, reading, spared } = self.typed.as_ref().ok_or_else(format::unfit)?;
        if spared.get().is_none() {
            let read = recipe.query(|rules| Query::read_sparing(rules, text, *reading, is_found));
            let query = read.map_err(Error::invalid)?;
            memory.take(query.memory_bytes() + is_found.len())?;
            spared.get_or_init(|| Spared { is_found: is_found.to_vec(), query });
        }
        Ok(())
    }

    /// What it was [spared](Self::spare) by.
    pub(in crate::trees) fn found_words(&self) -> Option<&[bool]> {
        self.spared().map(|spared| &spared.is_found[..])
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.asked.memory_bytes() + self.typed.as_ref().map_or(0, |typed| typed.text.len())
    }

    fn spared(&self) -> Option<&Spared> {
        self.typed.as_ref()?.spared.get()
    }
}
