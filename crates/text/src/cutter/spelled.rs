//! Hands out a word in its normal form, with its other spellings.

use crate::analyser::{Analyser, Spelling, Word};
use crate::letters::NFKC;
use std::ops::Range;
use vicinal_types::limits::WORD_BYTES_MAX;

/// In a run it stands for an apostrophe of any shape.
pub(super) const APOSTROPHE: char = '\'';

/// In a run it stands before raised digits.
pub(super) const RAISED: char = '^';

/// Letters that follow each other.
#[derive(Default)]
pub(super) struct Run {
    pub(super) text: String,
    pub(super) bytes: Range<usize>,
    pub(super) position: u32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Main,
    /// One of a pair.
    Character,
    /// It has so many parts.
    Name(u32),
}

pub(super) struct Out<'a> {
    analyser: &'a Analyser,
    form: String,
    spellings: Vec<Spelling>,
    visit: &'a mut dyn FnMut(Word<'_>),
}

impl Run {
    #[inline]
    pub(super) fn push(&mut self, letter: char, bytes: &Range<usize>, position: u32) {
        if self.text.is_empty() {
            (self.bytes.start, self.position) = (bytes.start, position);
        }
        self.text.push(letter);
        self.bytes.end = bytes.end;
    }
}

impl<'a> Out<'a> {
    pub(super) fn new(analyser: &'a Analyser, visit: &'a mut dyn FnMut(Word<'_>)) -> Self {
        Self { analyser, form: String::new(), spellings: Vec::new(), visit }
    }

    /// Gives a word that has only letters and digits of ASCII.
    #[inline]
    pub(super) fn give_plain(&mut self, raw: &str, position: u32, bytes: Range<usize>) {
        self.fold(raw);
        self.give_form(&[], Role::Main, position, bytes);
    }

    pub(super) fn give(&mut self, run: &Run, role: Role) {
        self.fold(&run.text);
        let mut parts = Vec::new();
        if !self.analyser.is_first() && self.form.contains([APOSTROPHE, RAISED, ',']) {
            let base = self.form.split(RAISED).next().unwrap_or_default();
            if role == Role::Main {
                parts = self.parts_of(base);
            }
            self.form.retain(|letter| letter != APOSTROPHE && letter != RAISED);
            if !self.analyser.symbols.iter().any(|sign| sign == ',') {
                self.form = without_commas(&self.form);
            }
        }
        self.give_form(&parts, role, run.position, run.bytes.clone());
    }

    #[inline]
    fn fold(&mut self, raw: &str) {
        let (language, form) = (self.analyser.language, &mut self.form);
        form.clear();
        if raw.is_ascii() && !language.has_dotless_i() {
            form.push_str(raw);
            form.make_ascii_lowercase();
        } else {
            form.push_str(&NFKC.normalize(&language.fold_case(raw)));
        }
    }

    /// The word without its footnote, and its parts between apostrophes.
    fn parts_of(&self, base: &str) -> Vec<String> {
        let base = cut(base);
        let (count, language) = (base.split(APOSTROPHE).count(), self.analyser.language);
        let is_kept =
            |(at, part): &(usize, &str)| language.keeps_part(part, [*at == 0, at + 1 == count]);
        let parts =
            base.split(APOSTROPHE).enumerate().filter(is_kept).map(|(_, part)| part.to_owned());
        parts.chain((count > 1).then(|| base.replace(APOSTROPHE, ""))).collect()
    }

    #[inline]
    fn give_form(&mut self, others: &[String], role: Role, position: u32, bytes: Range<usize>) {
        let (analyser, folded) = (self.analyser, cut(&self.form));
        let (text, spellings) = (&analyser.normal(folded), &mut self.spellings);
        spellings.clear();
        let mut add = |folded: &str| {
            let other = analyser.normal(folded);
            if other != *text && spellings.iter().all(|known| known.text != other) {
                spellings.push(Spelling { text: other.into_owned(), folded: folded.to_owned() });
            }
        };
        others.iter().for_each(|other| add(other));
        // A stemmer cuts a word elsewhere if it lacks its accents.
        if !folded.is_ascii() && !analyser.is_first() && analyser.language != Default::default() {
            for accented in [folded].into_iter().chain(others.iter().map(String::as_str)) {
                let plain = analyser.unaccented(accented.into());
                if plain != accented {
                    add(&plain);
                }
            }
        }
        let parts = if let Role::Name(parts) = role { parts } else { 0 };
        (self.visit)(Word {
            text,
            folded,
            spellings,
            position,
            parts,
            bytes,
            is_extra: role != Role::Main,
        });
    }
}

#[inline]
fn cut(word: &str) -> &str {
    &word[..word.floor_char_boundary(WORD_BYTES_MAX)]
}

/// A comma before exactly three digits parts thousands. Any other is a decimal point.
fn without_commas(word: &str) -> String {
    let mut parts = word.split(',');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |all, part| {
        let digits = part.chars().take(4).take_while(|letter| letter.is_numeric()).count();
        all + if digits == 3 { "" } else { "." } + part
    })
}
