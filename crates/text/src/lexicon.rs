//! The stop words and synonyms of an index, in the form that queries use.

use crate::analyser::Analyser;
use crate::near::Verdict;
use crate::pattern::Forms;
use crate::phrase::Phrase;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::WordLists;
use vicinal_types::limits::SYNONYMS_MAX;

/// The words of one synonym.
const TERM_WORDS_MAX: usize = 16;

/// The languages that have usual stop words, with their ISO 639 codes.
const STOP_LANGUAGES: &str = "albanian:sq arabic:ar azerbaijani:az basque:eu belarusian:be bengali:bn catalan:ca \
    chinese:zh danish:da dutch:nl english:en finnish:fi french:fr german:de greek:el hebrew:he hungarian:hu \
    indonesian:id italian:it kazakh:kk nepali:ne norwegian:no portuguese:pt romanian:ro russian:ru slovenian:sl \
    spanish:es swedish:sv tajik:tg tamil:ta turkish:tr uzbek:uz";

/// Analysed stop words and synonyms.
#[derive(Debug, Default)]
pub struct Lexicon {
    /// In lower case, and with their endings: the stem of `willing` is a stop word.
    stop_words: HashSet<String>,
    /// What each term finds beside itself, by the term's words.
    synonyms: HashMap<Vec<Arc<str>>, Synonyms>,
    /// The numbers of words that terms have.
    lengths: BTreeSet<usize>,
    /// The words of all terms, ascending.
    words: Vec<Arc<str>>,
}

/// What one term finds beside itself.
#[derive(Debug)]
pub(crate) struct Synonyms {
    /// Tells the term from the others of its lexicon.
    pub(crate) number: usize,
    /// All terms of a group share this list. A term of several groups has its own, of the same phrases.
    group: Arc<[Arc<Phrase>]>,
    /// The places of the term itself in that list.
    own: Range<usize>,
}

impl Synonyms {
    /// A phrase may come twice.
    pub(crate) fn phrases(&self) -> impl Iterator<Item = &Arc<Phrase>> {
        self.group[..self.own.start].iter().chain(&self.group[self.own.end..])
    }

    fn join(&mut self, more: &Self) {
        let all = BTreeSet::from_iter(self.phrases().chain(more.phrases()).cloned());
        self.group = all.into_iter().collect();
        self.own = 0..0;
    }
}

impl Lexicon {
    /// That of some lists, which keep it for later calls. They must always come with the same analyser.
    ///
    /// # Errors
    /// What is wrong with the lists, as it follows the name of their index in a message.
    pub fn of(analyser: Analyser, lists: &WordLists) -> Result<Arc<Self>, String> {
        let kept = lists.analysed.get().and_then(|kept| Arc::clone(kept).downcast().ok());
        if let Some(kept) = kept {
            return Ok(kept);
        }
        let made = Arc::new(Self::new(analyser, lists)?);
        lists.analysed.get_or_init(|| made.clone());
        Ok(made)
    }

    /// Analyses some lists.
    ///
    /// # Errors
    /// As [`of`](Self::of).
    pub fn new(analyser: Analyser, lists: &WordLists) -> Result<Self, String> {
        let (mut lexicon, usual) = (Self::default(), usual_stop_words(&lists.stop_language)?);
        for text in usual.iter().copied().chain(lists.stop_words.iter().map(String::as_str)) {
            analyser.each_word(text, &mut |word| {
                lexicon.stop_words.extend(
                    (!word.is_extra).then(|| analyser.unaccented(word.folded.into()).into_owned()),
                );
            });
        }
        for synonym in &lists.synonyms {
            let all = synonym.words.iter().chain(&synonym.also);
            if synonym.words.is_empty() || !(2..=SYNONYMS_MAX).contains(&all.clone().count()) {
                return Err(format!(
                    "has a synonym without 2 to {SYNONYMS_MAX} words; write [tv, television] or {{nyc: [new york]}}"
                ));
            }
            let mut group = Vec::new();
            let mut places = BTreeMap::new();
            for text in all {
                if let Entry::Vacant(place) = places.entry(text) {
                    let start = group.len();
                    group.extend(terms(analyser, text)?.into_iter().map(Arc::new));
                    place.insert(start..group.len());
                }
            }
            let group: Arc<[Arc<Phrase>]> = group.into();
            for text in &synonym.words {
                lexicon.add_member(text, &group, &places[text])?;
            }
        }
        let words = BTreeSet::from_iter(lexicon.synonyms.keys().flatten().cloned());
        lexicon.words = words.into_iter().collect();
        Ok(lexicon)
    }

    /// Whether there are usual stop words for the language with this English name.
    pub fn knows_stop_words(language: &str) -> bool {
        known_stop_languages().any(|(name, _)| name == language)
    }

    /// Gives the terms of a text, which stand at `own` in a group, the rest of that group.
    fn add_member(
        &mut self,
        text: &str,
        group: &Arc<[Arc<Phrase>]>,
        own: &Range<usize>,
    ) -> Result<(), String> {
        if own.len() == group.len() {
            return Ok(());
        }
        for term in &group[own.clone()] {
            let more = Synonyms {
                number: self.synonyms.len(),
                group: Arc::clone(group),
                own: own.clone(),
            };
            let words = term.words.iter().map(|(word, _)| Arc::clone(word)).collect();
            let known =
                self.synonyms.entry(words).and_modify(|known| known.join(&more)).or_insert(more);
            if known.group.len() > 2 * SYNONYMS_MAX {
                return Err(format!("gives {text:?} more than {SYNONYMS_MAX} synonyms"));
            }
            self.lengths.insert(term.words.len());
        }
        Ok(())
    }

    pub(crate) fn is_stop_word(&self, analyser: &Analyser, folded: &str) -> bool {
        self.stop_words.contains(&*analyser.unaccented(folded.into()))
    }

    /// The most words that a term has.
    pub(crate) fn longest_term(&self) -> usize {
        self.lengths.last().copied().unwrap_or(0)
    }

    /// The words of terms that a prefix or a word with typos stands for.
    pub(crate) fn words_among(&self, forms: &Forms) -> BTreeSet<&Arc<str>> {
        let from = |start: &str| &self.words[self.words.partition_point(|word| **word < *start)..];
        let mut found = BTreeSet::new();
        for whole in forms.whole.iter().chain(&forms.spellings) {
            found.extend(from(whole).first().filter(|word| ***word == **whole));
        }
        for start in &forms.starts {
            found.extend(from(start).iter().take_while(|word| word.starts_with(start.as_str())));
        }
        for near in &forms.near {
            let mut rest = &self.words[..];
            while let Some(word) = rest.split_off_first() {
                match near.judge(word) {
                    Verdict::Match => _ = found.insert(word),
                    Verdict::Short => {}
                    Verdict::Astray { shared, next } => {
                        let is_astray = |later: &Arc<str>| {
                            later.strip_prefix(&word[..shared]).is_some_and(|end| {
                                next.is_none_or(|next| end.chars().next() < Some(next))
                            })
                        };
                        rest = &rest[rest.partition_point(is_astray)..];
                    }
                }
            }
        }
        found
    }

    /// The terms that some words begin with: the number of their words, and their synonyms.
    pub(crate) fn synonyms(&self, words: &[Arc<str>]) -> impl Iterator<Item = (usize, &Synonyms)> {
        self.lengths
            .iter()
            .filter_map(move |length| Some((*length, self.synonyms.get(words.get(..*length)?)?)))
    }
}

fn known_stop_languages() -> impl Iterator<Item = (&'static str, &'static str)> {
    STOP_LANGUAGES.split(' ').filter_map(|both| both.split_once(':'))
}

fn usual_stop_words(language: &str) -> Result<&'static [&'static str], String> {
    if language.is_empty() {
        return Ok(&[]);
    }
    let code = known_stop_languages().find(|(name, code)| [*name, *code].contains(&language));
    code.and_then(|(_, code)| stop_words::lookup(code)).ok_or_else(|| {
        let names = Vec::from_iter(known_stop_languages().map(|(name, _)| name)).join(", ");
        format!("has the stop words of an unknown language; give a list, or one of {names}")
    })
}

/// The words of a synonym, as they are written and with their last spellings, which have no accents.
fn terms(analyser: Analyser, text: &str) -> Result<BTreeSet<Phrase>, String> {
    let mut both = [Vec::new(), Vec::new()];
    analyser.each_word(text, &mut |word| {
        if !word.is_extra {
            both[0].push((Arc::<str>::from(word.text), word.position));
            both[1].push((word.forms().last().unwrap_or_default().into(), word.position));
        }
    });
    if !(1..=TERM_WORDS_MAX).contains(&both[0].len()) {
        let start = String::from_iter(text.chars().take(40));
        return Err(format!(
            "has the synonym {start:?}, which has not 1 to {TERM_WORDS_MAX} words"
        ));
    }
    both.iter_mut().for_each(Vec::shrink_to_fit);
    Ok(both.map(Phrase::new).into())
}
