//! The rules by which a text becomes words, and the normal forms of a word.

use crate::folding::without_accents;
use crate::language::{Language, UnknownLanguage};
use crate::letters::Symbols;
use std::borrow::Cow;
use std::ops::Range;
use vicinal_types::{ANALYSIS_VERSION, TextIndex};

/// The rules by which a text becomes words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Analyser {
    /// Whose stems are taken.
    pub language: Language,
    /// Where words end.
    pub split: Split,
    /// What becomes of accents.
    pub accents: Accents,
    /// Signs that count as letters.
    pub symbols: Symbols,
    /// From 1 to [`ANALYSIS_VERSION`]. An index keeps its own until it is built anew.
    pub version: u32,
}

/// Where words end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Split {
    /// A word is a run of letters, marks and digits.
    #[default]
    Words,
    /// `camelCase` and `snake_case` give their parts, and the whole name beside them.
    Code,
    /// `MT-1023` and `16GB` give their parts, and the joined name beside them. `3.14` is one word.
    Products,
}

/// What becomes of accents, and of other marks that people often leave out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Accents {
    /// They are dropped after stemming.
    #[default]
    Fold,
    /// They tell words apart.
    Keep,
}

/// A word of a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Word<'a> {
    /// Its normal form, which is never empty.
    pub text: &'a str,
    /// The same with its ending and its accents.
    pub folded: &'a str,
    /// Its other spellings: that without accents if its stem differs, and the parts around an
    /// apostrophe. They share its position, and do not count in a row's length.
    pub spellings: &'a [Spelling],
    /// Its number in the text. A pair or a whole name has that of its first part.
    pub position: u32,
    /// If it is a whole name: the parts that came before it. Otherwise 0.
    pub parts: u32,
    /// The bytes of the text that it came from.
    pub bytes: Range<usize>,
    /// Whether other words cover it: a character of a pair, or a name that has parts.
    pub is_extra: bool,
}

/// One way to write a word.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Spelling {
    /// Its normal form.
    pub text: String,
    /// The same with its ending.
    pub folded: String,
}

impl Default for Analyser {
    fn default() -> Self {
        let (language, split, accents, symbols) = Default::default();
        Self { language, split, accents, symbols, version: ANALYSIS_VERSION }
    }
}

impl Analyser {
    /// That of a text index.
    ///
    /// # Errors
    /// If this program does not know its language.
    pub fn of(index: &TextIndex) -> Result<Self, UnknownLanguage> {
        let split = match (index.splits_code, index.splits_products) {
            (true, _) => Split::Code,
            (false, true) => Split::Products,
            (false, false) => Split::Words,
        };
        Ok(Self {
            language: index.language.parse()?,
            split,
            accents: if index.keeps_accents { Accents::Keep } else { Accents::Fold },
            symbols: Symbols::of(&index.symbols),
            version: index.analysis.min(ANALYSIS_VERSION),
        })
    }

    /// Names these rules and their version. Postings with another label have other words.
    pub fn label(self) -> String {
        let split = match self.split {
            Split::Words => "words",
            Split::Code => "code",
            Split::Products => "products",
        };
        let accents = match self.accents {
            Accents::Fold => "fold",
            Accents::Keep => "keep",
        };
        let version = self.version.to_string();
        let mut label = [version.as_str(), self.language.name(), split, accents].join(" ");
        label.extend(self.symbols.iter());
        label
    }

    /// Whether it has the first version. That has no other spellings, and its queries no operators.
    #[inline]
    pub fn is_first(self) -> bool {
        self.version == 1
    }

    /// The normal form of a word in lower case.
    #[inline]
    pub(crate) fn normal<'a>(&self, folded: &'a str) -> Cow<'a, str> {
        self.unaccented(self.language.stem(folded))
    }

    /// A word without its accents, unless they are kept.
    #[inline]
    pub(crate) fn unaccented<'a>(&self, word: Cow<'a, str>) -> Cow<'a, str> {
        let is_bare = |letter: char| letter.is_ascii() || ('а'..='я').contains(&letter);
        let is_plain =
            self.accents == Accents::Keep || word.is_ascii() || word.chars().all(is_bare);
        if is_plain { word } else { without_accents(&word, self.is_first()).into() }
    }
}

impl Word<'_> {
    /// Its normal form, and those of its other spellings.
    pub fn forms(&self) -> impl Iterator<Item = &str> {
        [self.text].into_iter().chain(self.spellings.iter().map(|of| of.text.as_str()))
    }
}
