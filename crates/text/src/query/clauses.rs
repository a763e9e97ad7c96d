//! Analyses the items of a query, and makes conditions of them.

use super::guesses::Guesses;
use super::syntax::{Body, Item, Sign};
use super::{Condition, QueryError, QueryWord, Reading, Rules};
use crate::analyser::Spelling;
use crate::lexicon::Synonyms;
use crate::pattern::{Leeway, Pattern, edits_of};
use crate::phrase::Phrase;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::limits::PHRASE_SLOP_MAX;

/// What a typo or a completion counts, and what a synonym does, if some row has the typed word itself.
const GUESS_SHARE: f64 = 0.25;
const SYNONYM_SHARE: f64 = 0.75;

/// The bytes of the keys of words with synonyms, counted at each use. They are shared, but each use is compared,
/// and this keeps the reading of a query to some tens of milliseconds.
pub(super) const EXPANDED_BYTES_MAX: usize = 64 << 20;

/// Writing a synonym into a new key takes as long as comparing so many bytes for each of its words.
const SYNONYM_WORD_BYTES: usize = 128;

pub(super) struct Builder<'a> {
    pub(super) rules: &'a Rules<'a>,
    pub(super) text: &'a str,
    /// The words that get no typos, because rows have them.
    pub(super) found: BTreeSet<TypedWord>,
    guesses: Guesses<'a>,
    pub(super) words: BTreeMap<Arc<str>, QueryWord>,
    pub(super) patterns: BTreeMap<Arc<str>, Pattern>,
    pub(super) typed: BTreeMap<Arc<str>, (Arc<str>, f64)>,
    pub(super) marks: Vec<Condition>,
    /// The keys of the words with synonyms so far.
    expanded: BTreeMap<Expansion, Arc<str>>,
    expanded_bytes: usize,
}

/// A word of the text, as its analyser gives it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TypedWord {
    pub(super) text: String,
    pub(super) is_prefix: bool,
}

/// All that the key of a word with synonyms depends on.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Expansion {
    /// The numbers of the terms that it is a part of.
    terms: Vec<usize>,
    spellings: Vec<Spelling>,
    leeway: Leeway,
    joined: BTreeSet<Arc<Phrase>>,
}

/// What an item takes over from those around it.
#[derive(Clone, Copy)]
pub(super) struct How {
    pub(super) reading: Reading,
    /// False under a minus.
    pub(super) is_scored: bool,
    pub(super) column: Option<usize>,
}

/// The items of one level.
#[derive(Default)]
pub(super) struct Clause {
    units: Vec<Condition>,
    /// The stop words, which are units if there are no others.
    stopped: Vec<Condition>,
    required: Vec<Condition>,
    excluded: Vec<Condition>,
}

/// A word of the query's text.
struct Token<'a> {
    spellings: Vec<Spelling>,
    position: u32,
    /// If it is a whole name: its parts.
    parts: usize,
    is_extra: bool,
    leeway: Leeway,
    /// Whether rows have it, so that it is no typo.
    is_found: bool,
    is_stop_word: bool,
    /// Whether it has synonyms as it is typed.
    is_term: bool,
    synonyms: Vec<&'a Synonyms>,
    /// What it makes with its neighbours.
    joined: BTreeSet<Arc<Phrase>>,
}

impl<'a> Token<'a> {
    fn add_synonyms(&mut self, more: &'a Synonyms) {
        if let Err(at) = self.synonyms.binary_search_by_key(&more.number, |known| known.number) {
            self.synonyms.insert(at, more);
        }
    }
}

impl Clause {
    /// Its units, and what is required and excluded.
    pub(super) fn settled(
        self,
        marks: &mut Vec<Condition>,
    ) -> (Vec<Condition>, Vec<Condition>, Vec<Condition>) {
        if self.units.is_empty() {
            marks.extend(self.stopped.iter().cloned());
            return (self.stopped, self.required, self.excluded);
        }
        (self.units, self.required, self.excluded)
    }
}

impl<'a> Builder<'a> {
    pub(super) fn new(rules: &'a Rules<'a>, text: &'a str) -> Self {
        let (words, patterns, typed, marks) = Default::default();
        Self {
            rules,
            text,
            found: BTreeSet::new(),
            guesses: Guesses::default(),
            words,
            patterns,
            typed,
            marks,
            expanded: BTreeMap::new(),
            expanded_bytes: 0,
        }
    }

    pub(super) fn clause(&mut self, items: &[Item], outer: How) -> Result<Clause, QueryError> {
        let mut clause = Clause::default();
        let has_columns = self.rules.has_positions && self.rules.columns.len() > 1;
        for Item { sign, column, body } in items {
            let mut how = How { column: column.filter(|_| has_columns).or(outer.column), ..outer };
            if *sign == Sign::Minus || matches!(body, Body::Quoted(..)) {
                how.reading = Reading { has_typos: false, ends_in_prefix: false, ..how.reading };
                how.is_scored &= *sign != Sign::Minus;
            }
            let (whole, units) = match body {
                Body::Words(bytes) if *sign == Sign::None => {
                    self.add_words(bytes, how, &mut clause)?;
                    continue;
                }
                Body::Quoted(_, slop) if *slop > PHRASE_SLOP_MAX => {
                    return Err(QueryError::Slop(*slop));
                }
                Body::Words(bytes) => self.phrase(bytes, 0, how),
                Body::Quoted(bytes, slop) => self.phrase(bytes, *slop, how),
                Body::Either(all) => {
                    let each =
                        all.iter().map(|item| self.condition(std::slice::from_ref(item), how));
                    let any =
                        Vec::from_iter(each.collect::<Result<Vec<_>, _>>()?.into_iter().flatten());
                    let any = (!any.is_empty()).then_some(Condition::Any(any));
                    (any.clone(), Vec::from_iter(any))
                }
                Body::Brackets(all) => {
                    let whole = self.condition(all, how)?;
                    (whole.clone(), Vec::from_iter(whole))
                }
            };
            match sign {
                Sign::Minus => clause.excluded.extend(whole),
                Sign::Plus => clause.required.extend(whole),
                Sign::None => {}
            }
            clause.units.extend(units.into_iter().filter(|_| *sign != Sign::Minus));
        }
        Ok(clause)
    }

    /// What some items ask of a row together. None if they have no word that it should have.
    fn condition(&mut self, items: &[Item], how: How) -> Result<Option<Condition>, QueryError> {
        let mut unshown = Vec::new();
        let clause = self.clause(items, how)?;
        let (units, mut all, none) =
            clause.settled(if how.is_scored { &mut self.marks } else { &mut unshown });
        if units.is_empty() {
            return Ok(None);
        } else if how.reading.needs_all {
            all.extend(units);
        } else if all.is_empty() {
            all.push(Condition::Any(units));
        }
        all.sort_unstable();
        all.dedup();
        Ok(Some(Condition::All(all, none)))
    }

    fn add_words(
        &mut self,
        bytes: &Range<usize>,
        how: How,
        clause: &mut Clause,
    ) -> Result<(), QueryError> {
        let mut tokens = self.tokens(bytes, how.reading);
        self.look_up(&mut tokens);
        self.join_neighbours(&mut tokens);
        tokens.iter_mut().for_each(|token| token.leeway.has_typos &= !token.is_found);
        if how.reading.guesses_synonyms {
            self.guess_synonyms(&mut tokens)?;
        }
        for token in &tokens {
            let key = self.key_of(token, how, how.column.is_some());
            if self.expanded_bytes > EXPANDED_BYTES_MAX {
                return Err(QueryError::Synonyms);
            }
            let word = match how.column {
                // Only the keys of phrases are known without a score.
                None if how.is_scored => Condition::Word(key),
                column => Condition::Phrase(Phrase { column, ..Phrase::new(vec![(key, 0)]) }),
            };
            if token.is_stop_word {
                clause.stopped.push(word);
            } else if token.parts > 0 || !token.is_extra {
                self.marks.extend(how.is_scored.then(|| word.clone()));
                add_unit(&mut clause.units, word, token.parts);
            }
        }
        Ok(())
    }

    /// Some words in their order, and their units.
    fn phrase(
        &mut self,
        bytes: &Range<usize>,
        slop: u32,
        how: How,
    ) -> (Option<Condition>, Vec<Condition>) {
        let mut tokens = self.tokens(bytes, how.reading);
        let count = tokens.iter().filter(|token| !token.is_extra).count();
        tokens.iter_mut().for_each(|token| token.leeway.has_typos &= count == 1 && !token.is_found);
        let (mut phrase, mut units) =
            (Phrase { slop, column: how.column, ..Phrase::new(Vec::new()) }, Vec::new());
        for token in
            tokens.iter().filter(|token| how.is_scored || token.parts > 0 || !token.is_extra)
        {
            let (key, end) =
                (self.key_of(token, how, count > 1 || how.column.is_some()), phrase.words.len());
            match token.parts {
                0 if token.is_extra => continue,
                0 => phrase.words.push((key.clone(), token.position)),
                parts => phrase.names.push((key.clone(), [end - parts, end])),
            }
            add_unit(&mut units, Condition::Word(key), token.parts);
        }
        let phrase = (count > 0).then_some(Condition::Phrase(phrase));
        self.marks.extend(phrase.clone().filter(|_| how.is_scored));
        (phrase, units)
    }

    fn tokens(&self, bytes: &Range<usize>, reading: Reading) -> Vec<Token<'a>> {
        let (text, mut tokens) = (&self.text[bytes.clone()], Vec::new());
        self.rules.analyser.each_word(text, &mut |word| {
            let after = &text[word.bytes.end..];
            // The star of `2*3` is a stray one.
            let has_star =
                after.strip_prefix('*').is_some_and(|it| !it.starts_with(char::is_alphanumeric));
            let is_last = bytes.start + word.bytes.end == self.text.len();
            let is_prefix = reading.has_syntax && has_star || reading.ends_in_prefix && is_last;
            let own = Spelling { text: word.text.to_owned(), folded: word.folded.to_owned() };
            let is_found = !self.found.is_empty()
                && self.found.contains(&TypedWord { text: own.text.clone(), is_prefix });
            tokens.push(Token {
                spellings: [own].into_iter().chain(word.spellings.iter().cloned()).collect(),
                position: word.position,
                parts: word.parts as usize,
                is_extra: word.is_extra,
                leeway: Leeway { is_prefix, has_typos: reading.has_typos },
                is_found,
                is_stop_word: false,
                is_term: false,
                synonyms: Vec::new(),
                joined: BTreeSet::new(),
            });
        });
        tokens
    }

    /// Finds the stop words and the synonyms. Each word of a term gets all synonyms of that term.
    fn look_up(&self, tokens: &mut [Token<'a>]) {
        let Some(lexicon) = self.rules.lexicon else { return };
        let main = Vec::from_iter((0..tokens.len()).filter(|at| !tokens[*at].is_extra));
        let words =
            Vec::from_iter(main.iter().map(|at| Arc::<str>::from(&*tokens[*at].spellings[0].text)));
        for first in 0..main.len() {
            for (count, synonyms) in lexicon.synonyms(&words[first..]) {
                main[first..first + count].iter().for_each(|at| tokens[*at].add_synonyms(synonyms));
            }
        }
        let mut parts_left = 0_usize;
        for token in tokens.iter_mut().rev() {
            for at in usize::from(token.parts == 0)..token.spellings.len() {
                let other = [Arc::<str>::from(&*token.spellings[at].text)];
                for (_, synonyms) in lexicon.synonyms(&other) {
                    token.add_synonyms(synonyms);
                }
            }
            let is_alone = parts_left == 0 && !token.is_extra && !token.leeway.is_prefix;
            parts_left = token.parts.max(parts_left.saturating_sub(1));
            token.is_term = !token.synonyms.is_empty();
            token.is_stop_word = is_alone
                && !token.is_term
                && lexicon.is_stop_word(&self.rules.analyser, &token.spellings[0].folded);
            token.leeway.has_typos &= !token.is_stop_word;
        }
    }

    /// Adds the synonyms of the terms that some words make if one of them is completed or mended.
    fn guess_synonyms(&mut self, tokens: &mut [Token<'a>]) -> Result<(), QueryError> {
        let Some(lexicon) = self.rules.lexicon.filter(|of| of.longest_term() > 0) else {
            return Ok(());
        };
        let main = Vec::from_iter((0..tokens.len()).filter(|at| !tokens[*at].is_extra));
        let mut words =
            Vec::from_iter(main.iter().map(|at| Arc::<str>::from(&*tokens[*at].spellings[0].text)));
        for (nth, at) in main.iter().enumerate() {
            let Token { spellings, leeway, .. } = &tokens[*at];
            let guesses = self.guesses.of(lexicon, &self.rules.analyser, spellings, *leeway);
            self.expanded_bytes += SYNONYM_WORD_BYTES * guesses.len();
            if self.expanded_bytes > EXPANDED_BYTES_MAX {
                return Err(QueryError::Synonyms);
            }
            for guess in guesses {
                let typed = std::mem::replace(&mut words[nth], Arc::clone(guess));
                for first in (nth + 1).saturating_sub(lexicon.longest_term())..=nth {
                    let terms = lexicon.synonyms(&words[first..]);
                    for (count, synonyms) in terms.filter(|(count, _)| first + count > nth) {
                        let members = &main[first..first + count];
                        members.iter().for_each(|at| tokens[*at].add_synonyms(synonyms));
                    }
                }
                words[nth] = typed;
            }
        }
        Ok(())
    }

    /// A space too many is one edit.
    fn join_neighbours(&self, tokens: &mut [Token<'_>]) {
        let may_join = |token: &Token<'_>| {
            token.leeway.has_typos
                && !token.is_extra
                && token.spellings[0].folded.chars().all(char::is_alphabetic)
        };
        for at in (1..tokens.len()).filter(|_| !self.rules.analyser.is_first()) {
            let both = &mut tokens[at - 1..=at];
            if !both.iter().all(may_join) || both.iter().all(|token| token.is_found) {
                continue;
            }
            let joined =
                String::from_iter(both.iter().map(|token| token.spellings[0].folded.as_str()));
            if edits_of(&joined) > 0 {
                let word =
                    Arc::new(Phrase::new(vec![(self.rules.analyser.normal(&joined).into(), 0)]));
                both.iter_mut().for_each(|token| _ = token.joined.insert(word.clone()));
            }
        }
    }

    /// The key of a word, which is noted with its pattern and counted.
    fn key_of(&mut self, token: &Token<'_>, how: How, is_in_phrase: bool) -> Arc<str> {
        let analyser = &self.rules.analyser;
        let mut is_loose = true;
        let key = if token.synonyms.is_empty() {
            let pattern =
                Pattern::of(analyser, &token.spellings, token.leeway, token.joined.clone());
            is_loose = pattern.as_ref().is_some_and(Pattern::is_loose);
            self.note(pattern, token, is_in_phrase)
        } else {
            self.note_with_synonyms(token, is_in_phrase)
        };
        if !how.is_scored {
            return key;
        }
        let known = self.words.entry(key.clone()).or_insert(QueryWord { count: 0, is_extra: true });
        (known.count, known.is_extra) = (known.count + 1, known.is_extra && token.is_extra);
        if is_loose && !analyser.is_first() {
            let strict =
                Pattern::of(analyser, &token.spellings, Leeway::default(), BTreeSet::new());
            let typed = self.note(strict, token, false);
            self.words.entry(typed.clone()).or_insert(QueryWord { count: 0, is_extra: true });
            let share = if token.is_term { SYNONYM_SHARE } else { GUESS_SHARE };
            self.typed.insert(key.clone(), (typed, share));
        }
        key
    }

    /// A word that comes again shares the key and the pattern of its first use.
    fn note_with_synonyms(&mut self, token: &Token<'_>, is_in_phrase: bool) -> Arc<str> {
        let expansion = Expansion {
            terms: token.synonyms.iter().map(|synonyms| synonyms.number).collect(),
            spellings: token.spellings.clone(),
            leeway: token.leeway,
            joined: token.joined.clone(),
        };
        if let Some(key) = self.expanded.get(&expansion) {
            self.expanded_bytes += key.len();
            self.patterns.get_mut(key).expect("its first use has noted it").is_in_phrase |=
                is_in_phrase;
            return Arc::clone(key);
        }
        let synonyms = || token.synonyms.iter().flat_map(|synonyms| synonyms.phrases());
        let word_count: usize = synonyms().map(|phrase| phrase.words.len()).sum();
        let others = synonyms().chain(&token.joined).cloned().collect();
        let pattern = Pattern::of(&self.rules.analyser, &token.spellings, token.leeway, others);
        let key = self.note(pattern, token, is_in_phrase);
        self.expanded_bytes += key.len() + SYNONYM_WORD_BYTES * word_count;
        self.expanded.insert(expansion, Arc::clone(&key));
        key
    }

    fn note(
        &mut self,
        pattern: Option<Pattern>,
        token: &Token<'_>,
        is_in_phrase: bool,
    ) -> Arc<str> {
        let Some(pattern) = pattern else { return token.spellings[0].text.as_str().into() };
        let key = Arc::<str>::from(pattern.key());
        self.patterns.entry(key.clone()).or_insert(pattern).is_in_phrase |= is_in_phrase;
        key
    }
}

/// A whole name takes the place of its parts, and is met by itself or by all of them.
fn add_unit(units: &mut Vec<Condition>, word: Condition, parts: usize) {
    let parts = units.split_off(units.len() - parts);
    units.push(if parts.is_empty() {
        word
    } else {
        Condition::Any(vec![Condition::All(parts, Vec::new()), word])
    });
}
