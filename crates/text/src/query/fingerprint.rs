//! Spells a query for the hash in a cursor. Nodes of all releases must spell it alike.

use super::{Condition, Query};
use crate::analyser::{Accents, Analyser, Split};
use crate::language::Language;
use crate::phrase::Phrase;
use std::fmt::{self, Formatter};
use vicinal_types::frozen::{optional, quoted, set};

impl Query {
    /// Its rules, words and conditions in a spelling that never changes. The keys of the words say
    /// all about patterns.
    pub fn fingerprint(&self) -> String {
        fmt::from_fn(|out| self.write_fingerprint(out)).to_string()
    }

    /// Writes the same in pieces. It repeats a shared key at each use, so it may be far larger than the query.
    ///
    /// # Errors
    /// Those of `out`.
    pub fn write_fingerprint(&self, out: &mut Formatter<'_>) -> fmt::Result {
        let words = self.words().map(|(key, word)| {
            let key = quoted(key);
            format!("{key}: QueryWord {{ count: {}, is_extra: {} }}", word.count, word.is_extra)
        });
        write!(out, "Query {{ analyser: {}, words: {}", spell_analyser(self.analyser), set(words))?;
        out.write_str(", required: {")?;
        spell_all(out, self.required(), spell_phrase)?;
        out.write_str("}, excluded: {")?;
        spell_all(out, self.excluded(), spell_phrase)?;
        if !self.analyser.is_first() {
            out.write_str("}, units: {")?;
            spell_all(out, self.units(), spell_condition)?;
            out.write_str("}, compound: {")?;
            spell_all(out, self.compound(), spell_condition)?;
        }
        out.write_str("} }")
    }
}

fn spell_analyser(analyser: Analyser) -> String {
    let capitalised = |part: &str| part[..1].to_ascii_uppercase() + &part[1..];
    let name = String::from_iter(analyser.language.name().split('_').map(capitalised));
    let language = optional((analyser.language != Language::default()).then_some(name));
    let split = match analyser.split {
        Split::Words => "Words",
        Split::Code => "Code",
        Split::Products => "Products",
    };
    let accents = match analyser.accents {
        Accents::Fold => "Fold",
        Accents::Keep => "Keep",
    };
    format!("Analyser {{ language: Language({language}), split: {split}, accents: {accents} }}")
}

/// The whole names are left out, since they follow from the words.
fn spell_phrase(out: &mut Formatter<'_>, phrase: &Phrase) -> fmt::Result {
    out.write_str("Phrase { words: [")?;
    spell_all(out, phrase.words(), |out, (word, position)| {
        write!(out, "({}, {position})", quoted(word))
    })?;
    let column = phrase.column().map(|column| format!(", column: {column}")).unwrap_or_default();
    write!(out, "], slop: {}{column} }}", phrase.slop)
}

fn spell_condition(out: &mut Formatter<'_>, condition: &Condition) -> fmt::Result {
    match condition {
        Condition::Word(key) => write!(out, "Word({})", quoted(key)),
        Condition::Phrase(phrase) => {
            out.write_str("Phrase(")?;
            spell_phrase(out, phrase)?;
            out.write_str(")")
        }
        Condition::Any(any) => {
            out.write_str("Any([")?;
            spell_all(out, any.iter(), spell_condition)?;
            out.write_str("])")
        }
        Condition::All(all, none) => {
            out.write_str("All([")?;
            spell_all(out, all.iter(), spell_condition)?;
            out.write_str("], [")?;
            spell_all(out, none.iter(), spell_condition)?;
            out.write_str("])")
        }
    }
}

fn spell_all<T>(
    out: &mut Formatter<'_>,
    items: impl Iterator<Item = T>,
    spell: impl Fn(&mut Formatter<'_>, T) -> fmt::Result,
) -> fmt::Result {
    for (at, item) in items.enumerate() {
        if at > 0 {
            out.write_str(", ")?;
        }
        spell(out, item)?;
    }
    Ok(())
}
