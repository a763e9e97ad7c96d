//! The languages that have stems.

use frostem::{Algorithm, Stemmer};
use icu_casemap::CaseMapper;
use std::borrow::Cow;
use std::str::FromStr;

/// The language whose stems an analyser takes. The default, `none`, leaves words whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Language(Option<Algorithm>);

/// A name that is no language with stems.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "there are no stems for `{name}`; `none` suits any language, also Chinese, Japanese and Korean; the choices are {}",
    Vec::from_iter(Language::all().map(Language::name)).join(", ")
)]
pub struct UnknownLanguage {
    name: String,
}

impl Language {
    /// All languages, `none` first.
    pub fn all() -> impl Iterator<Item = Self> {
        [None].into_iter().chain(Algorithm::all().iter().copied().map(Some)).map(Self)
    }

    /// Its English name in lower case.
    pub fn name(self) -> &'static str {
        self.0.map_or("none", Algorithm::name)
    }

    /// Whether `I` is the capital of `ı`.
    pub(crate) fn has_dotless_i(self) -> bool {
        self.0 == Some(Algorithm::Turkish)
    }

    /// Whether a part of a word with apostrophes is a word too. An article or a suffix is none.
    pub(crate) fn keeps_part(self, part: &str, [is_first, is_last]: [bool; 2]) -> bool {
        let letters = part.chars().count();
        letters > 1
            && match self.name() {
                "french" | "italian" | "catalan" => is_last,
                "english" => is_first || letters > 2,
                "turkish" => is_first,
                _ => true,
            }
    }

    pub(crate) fn fold_case(self, word: &str) -> Cow<'_, str> {
        let cases = CaseMapper::new();
        if self.has_dotless_i() { cases.fold_turkic_string(word) } else { cases.fold_string(word) }
    }

    /// The stem of a word in lower case. A word that is nothing but an ending stays whole.
    pub(crate) fn stem(self, word: &str) -> Cow<'_, str> {
        let stem = self.0.map(|algorithm| Stemmer::new(algorithm).stem(word));
        stem.filter(|stem| !stem.is_empty()).unwrap_or(Cow::Borrowed(word))
    }
}

impl FromStr for Language {
    type Err = UnknownLanguage;

    /// Reads a name or an ISO 639 code, in any letter case.
    fn from_str(name: &str) -> Result<Self, UnknownLanguage> {
        match Algorithm::from_name(name.trim()) {
            Ok(algorithm) => Ok(Self(Some(algorithm))),
            Err(_) if name.trim().eq_ignore_ascii_case("none") => Ok(Self(None)),
            Err(_) => Err(UnknownLanguage { name: name.to_owned() }),
        }
    }
}
