//! A word of a query that stands for several: a prefix, a word that may have typos, or one with
//! other spellings or synonyms.

use crate::analyser::{Analyser, Spelling};
use crate::endings::endings;
use crate::language::Language;
use crate::letters::is_unspaced;
use crate::near::{Near, Verdict};
use crate::phrase::Phrase;
use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

/// The letters from which a word allows one edit, and two.
const LETTERS_MIN: [usize; 2] = [5, 9];

/// An edit farther from the end of a word changes its stem, but not where that is cut.
const ENDING_LETTERS: usize = 10;

/// One among the first letters does, because stemmers count their syllables from there.
const START_LETTERS: usize = 6;

/// The letters that may be missing in an ending, beside those of the word itself.
const ALPHABETS: [(char, char); 4] = [('a', 'z'), ('α', 'ω'), ('а', 'я'), ('ء', 'ي')];

/// No ending has it, so a stemmer changes only the spelling of what stands before it.
const NO_ENDING: &str = "qq";

/// About the memory of a synonym among the forms, and of the forms that one letter of a prefix or a typo gives.
const SYNONYM_BYTES: usize = 96;
const OPEN_LETTER_BYTES: usize = 384;

/// A word that stands for several. It depends on no rows.
#[derive(Clone, Debug)]
pub struct Pattern {
    analyser: Analyser,
    /// As it was typed, and then its other spellings.
    spellings: Vec<Spelling>,
    pub(crate) edits: usize,
    is_prefix: bool,
    /// Its synonyms, and what it makes with a neighbour if the space between them is a typo.
    others: BTreeSet<Arc<Phrase>>,
    pub(crate) is_in_phrase: bool,
    /// They take hundreds of stems, so only a search works them out.
    forms: OnceLock<Forms>,
}

/// How far a word of an index may be from that of a query.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Leeway {
    pub(crate) is_prefix: bool,
    pub(crate) has_typos: bool,
}

/// The words of an index that a pattern stands for. A word may be among several of them.
#[derive(Clone, Debug, Default)]
pub struct Forms {
    /// These words.
    pub whole: BTreeSet<String>,
    /// All that begin with one of these.
    pub starts: BTreeSet<String>,
    /// All that are near one of these.
    pub near: BTreeSet<Near>,
    /// These too. They mostly stand where another form does, so their counts do not add up.
    pub spellings: BTreeSet<String>,
    /// And these words in their order.
    pub phrases: BTreeSet<Arc<Phrase>>,
}

impl Pattern {
    /// None if the word stands only for itself. Scripts without spaces are found by any part anyway.
    pub(crate) fn of(
        analyser: &Analyser,
        spellings: &[Spelling],
        leeway: Leeway,
        others: BTreeSet<Arc<Phrase>>,
    ) -> Option<Self> {
        let is_spaced = !spellings[0].text.starts_with(is_unspaced);
        let edits = if leeway.has_typos && is_spaced {
            edits_of(typed(analyser, &spellings[0]))
        } else {
            0
        };
        let is_prefix = leeway.is_prefix && is_spaced;
        (is_prefix || edits > 0 || spellings.len() > 1 || !others.is_empty()).then(|| Self {
            analyser: *analyser,
            spellings: spellings.to_vec(),
            edits,
            is_prefix,
            others,
            is_in_phrase: false,
            forms: OnceLock::new(),
        })
    }

    /// What the analyser makes of the typed word.
    pub(crate) fn word(&self) -> &str {
        &self.spellings[0].text
    }

    /// Whether it stands for the words that it begins.
    pub(crate) fn is_prefix(&self) -> bool {
        self.is_prefix
    }

    /// Whether it stands for more than the spellings of the typed word.
    pub(crate) fn is_loose(&self) -> bool {
        self.is_prefix || self.edits > 0 || !self.others.is_empty()
    }

    /// Whether its words are found by a walk through a dictionary.
    pub fn is_open(&self) -> bool {
        self.is_prefix || self.edits > 0
    }

    /// Whether a phrase asks where its words stand.
    pub fn is_in_phrase(&self) -> bool {
        self.is_in_phrase
    }

    /// The words that it stands for.
    pub fn forms(&self) -> &Forms {
        self.forms.get_or_init(|| {
            let mut forms = Forms::default();
            for (at, spelling) in self.spellings.iter().enumerate() {
                let typed = typed(&self.analyser, spelling);
                let edits = self.edits.min(edits_of(typed));
                if self.is_prefix {
                    self.add_prefix(typed, edits, &mut forms);
                }
                match edits.min(edits_of(&spelling.text)) {
                    0 if at > 0 => _ = forms.spellings.insert(spelling.text.clone()),
                    edits => forms.add(spelling.text.clone(), edits),
                }
                if edits > 0 && self.analyser.language != Language::default() {
                    self.add_respelled(spelling, edits, &mut forms);
                }
            }
            if self.edits > 0 && !self.analyser.is_first() {
                self.add_parted(&mut forms);
            }
            for other in &self.others {
                match &other.words[..] {
                    [(word, _)] => forms.add(word.to_string(), 0),
                    _ => _ = forms.phrases.insert(Arc::clone(other)),
                }
            }
            forms
        })
    }

    /// About its memory, once a search has worked out its forms.
    pub(crate) fn memory_bytes(&self) -> usize {
        let letter_bytes = if self.is_open() { OPEN_LETTER_BYTES } else { 4 };
        let letters: usize = self.spellings.iter().map(|spelling| spelling.folded.len()).sum();
        // The nodes of a tree are half empty.
        4 * size_of::<Self>() + letters * letter_bytes + self.others.len() * SYNONYM_BYTES
    }

    /// Its name among the words of a query. No word has these signs.
    pub(crate) fn key(&self) -> String {
        let star = if self.is_prefix { "*" } else { "" };
        let edits = if self.edits > 0 { format!("~{}", self.edits) } else { String::new() };
        let own = self.spellings.iter().map(|spelling| match self.is_open() {
            true => format!("{}{star}{edits}", typed(&self.analyser, spelling)),
            false => spelling.text.clone(),
        });
        let others = self.others.iter().map(|other| format!("\"{other}\""));
        Vec::from_iter(own.chain(others)).join("|")
    }

    /// A missing space is one edit.
    fn add_parted(&self, forms: &mut Forms) {
        let word = &self.spellings[0].folded;
        for (at, _) in word.char_indices().skip(2).take(word.chars().count().saturating_sub(3)) {
            let (first, second) = word.split_at(at);
            if !first.ends_with(char::is_numeric) || !second.starts_with(char::is_numeric) {
                let words =
                    [first, second].map(|part| Arc::<str>::from(self.analyser.normal(part)));
                forms.phrases.insert(Arc::new(Phrase::new(words.into_iter().zip(0..).collect())));
            }
        }
    }

    fn add_prefix(&self, typed: &str, edits: usize, forms: &mut Forms) {
        let analyser = &self.analyser;
        let start = analyser.unaccented(typed.into()).into_owned();
        if edits > 0 {
            forms.near.extend(Near::new(&start, edits, true));
        }
        forms.starts.insert(start);
        if analyser.language == Language::default() {
            return;
        }
        // German stems have no umlauts, and Arabic ones no article.
        let spelled = analyser.normal(&format!("{typed}{NO_ENDING}")).into_owned();
        let spelled = spelled.strip_suffix(NO_ENDING).filter(|start| !start.is_empty());
        forms.starts.extend(spelled.map(str::to_owned));
        // The stem of `running` does not begin with `runni`.
        for ending in endings(analyser.language) {
            for (at, _) in ending.char_indices().filter(|(at, _)| typed.ends_with(&ending[..*at])) {
                forms.add(analyser.normal(&format!("{typed}{}", &ending[at..])).into_owned(), 0);
            }
        }
    }

    /// A typo in an ending keeps the stemmer from cutting it off, so each mended spelling is stemmed.
    fn add_respelled(&self, typed: &Spelling, edits: usize, forms: &mut Forms) {
        let start = self.analyser.unaccented(typed.folded.as_str().into());
        each_respelling(&typed.folded, |spelling| {
            let stem = self.analyser.normal(spelling);
            // If the edit was in the ending, another may be in the stem.
            let is_cut = stem.len() < typed.text.len() && start.starts_with(&*stem);
            let edits = if is_cut { (edits - 1).min(edits_of(&stem)) } else { 0 };
            forms.add(stem.into_owned(), edits);
        });
    }
}

impl Forms {
    /// Whether a word of an index is among them.
    pub fn has(&self, word: &str) -> bool {
        let mut ends = word.char_indices().map(|(at, letter)| at + letter.len_utf8());
        self.whole.contains(word)
            || self.spellings.contains(word)
            || ends.any(|end| self.starts.contains(&word[..end]))
            || self.near.iter().any(|near| near.judge(word) == Verdict::Match)
    }

    pub(crate) fn add_all(&mut self, more: &Self) {
        self.whole.extend(more.whole.iter().cloned());
        self.spellings.extend(more.spellings.iter().cloned());
        self.starts.extend(more.starts.iter().cloned());
        self.near.extend(more.near.iter().cloned());
    }

    fn add(&mut self, word: String, edits: usize) {
        if let Some(near) = (edits > 0).then(|| Near::new(&word, edits, false)).flatten() {
            self.near.insert(near);
        } else if !self.has(&word) {
            self.whole.insert(word);
        }
    }
}

/// A spelling as prefixes and typos take it.
fn typed<'a>(analyser: &Analyser, spelling: &'a Spelling) -> &'a str {
    if analyser.language == Language::default() { &spelling.text } else { &spelling.folded }
}

/// The edits that a word allows. Digits do not count.
pub(crate) fn edits_of(word: &str) -> usize {
    let letters = word.chars().filter(|letter| letter.is_alphabetic()).count();
    LETTERS_MIN.iter().filter(|least| letters >= **least).count()
}

/// Calls `visit` for the spellings that differ by one edit near the start or the end.
fn each_respelling(word: &str, mut visit: impl FnMut(&str)) {
    let is_used = |(first, last): &(char, char)| word.contains(|it| (*first..=*last).contains(&it));
    let alphabets = ALPHABETS.into_iter().filter(is_used).flat_map(|(first, last)| first..=last);
    let alphabet = BTreeSet::from_iter(alphabets.chain(word.chars()));
    let (letters, mut spelling) = (Vec::from_iter(word.chars()), String::new());
    for at in
        (0..=letters.len()).filter(|at| *at < START_LETTERS || at + ENDING_LETTERS >= letters.len())
    {
        let mut replace = |count: usize, new: &[char]| {
            if let Some(rest) = letters.get(at + count..)
                && !letters[at..at + count].iter().chain(new).any(char::is_ascii_digit)
            {
                spelling.clear();
                spelling.extend(letters[..at].iter().chain(new).chain(rest));
                visit(&spelling);
            }
        };
        replace(1, &[]);
        if let [first, second, ..] = letters[at..] {
            replace(2, &[second, first]);
        }
        for letter in &alphabet {
            replace(0, &[*letter]);
            replace(1, &[*letter]);
        }
    }
}
