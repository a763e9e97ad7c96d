//! The stop words and synonyms of an index, in the form that queries use.

use crate::analyser::Analyser;
use crate::phrase::Phrase;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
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
    synonyms: HashMap<Vec<String>, BTreeSet<Phrase>>,
    /// The numbers of words that terms have.
    lengths: BTreeSet<usize>,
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
            let all = all
                .map(|text| Ok((text, terms(analyser, text)?)))
                .collect::<Result<BTreeMap<_, _>, String>>()?;
            for text in &synonym.words {
                for term in &all[text] {
                    let known = lexicon
                        .synonyms
                        .entry(term.keys().map(str::to_owned).collect())
                        .or_default();
                    known.extend(
                        all.iter()
                            .filter(|(other, _)| **other != text)
                            .flat_map(|(_, terms)| terms)
                            .cloned(),
                    );
                    if known.len() > 2 * SYNONYMS_MAX {
                        return Err(format!("gives {text:?} more than {SYNONYMS_MAX} synonyms"));
                    }
                    lexicon.lengths.insert(term.words.len());
                }
            }
        }
        Ok(lexicon)
    }

    pub(crate) fn is_stop_word(&self, analyser: &Analyser, folded: &str) -> bool {
        self.stop_words.contains(&*analyser.unaccented(folded.into()))
    }

    /// The terms that some words begin with: the number of their words, and their synonyms.
    pub(crate) fn synonyms<'a>(
        &'a self,
        words: &'a [String],
    ) -> impl Iterator<Item = (usize, &'a BTreeSet<Phrase>)> {
        self.lengths
            .iter()
            .filter_map(|length| Some((*length, self.synonyms.get(words.get(..*length)?)?)))
    }
}

fn usual_stop_words(language: &str) -> Result<&'static [&'static str], String> {
    if language.is_empty() {
        return Ok(&[]);
    }
    let known = || STOP_LANGUAGES.split(' ').filter_map(|both| both.split_once(':'));
    let code = known().find(|(name, code)| [*name, *code].contains(&language));
    code.and_then(|(_, code)| stop_words::lookup(code)).ok_or_else(|| {
        let names = Vec::from_iter(known().map(|(name, _)| name)).join(", ");
        format!("has the stop words of an unknown language; give a list, or one of {names}")
    })
}

/// The words of a synonym, as they are written and with their last spellings, which have no accents.
fn terms(analyser: Analyser, text: &str) -> Result<BTreeSet<Phrase>, String> {
    let mut both = [Vec::new(), Vec::new()];
    analyser.each_word(text, &mut |word| {
        if !word.is_extra {
            both[0].push((word.text.to_owned(), word.position));
            both[1].push((word.forms().last().unwrap_or_default().to_owned(), word.position));
        }
    });
    if !(1..=TERM_WORDS_MAX).contains(&both[0].len()) {
        let start = String::from_iter(text.chars().take(40));
        return Err(format!(
            "has the synonym {start:?}, which has not 1 to {TERM_WORDS_MAX} words"
        ));
    }
    Ok(both.map(Phrase::new).into())
}
