//! The places of a query's words in a text.

use super::{Condition, Query};
use crate::analyser::Word;
use crate::pattern::Forms;
use crate::phrase::{Phrase, Places, PlacesOf};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use vicinal_types::{Cancel, Stopped};

/// Where one word of the phrases stands in the text.
#[derive(Default)]
struct Seen {
    places: Places,
    bytes: Vec<Range<usize>>,
}

/// The same for each key of one phrase.
struct Row<'a>(Vec<&'a Seen>, &'a Cancel);

impl PlacesOf for Row<'_> {
    fn places(&mut self, key: usize, _: usize) -> Result<&Places, Stopped> {
        self.1.check().map(|()| &self.0[key].places)
    }
}

impl Query {
    /// The bytes of a text in the index's first column that have matched. They ascend, and neither overlap
    /// nor touch.
    pub fn highlights(&self, text: &str) -> Vec<Range<usize>> {
        self.highlights_in(0, text, &Cancel::never()).expect("nothing stops it")
    }

    /// The same for the column of this number. A phrase is marked only where it stands.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn highlights_in(
        &self,
        column: usize,
        text: &str,
        cancel: &Cancel,
    ) -> Result<Vec<Range<usize>>, Stopped> {
        let (words, phrases) = self.marks_in(column);
        let mut seen = BTreeMap::from_iter(
            phrases.iter().flat_map(|of| of.keys()).map(|key| (key, Seen::default())),
        );
        let loose = Vec::from_iter(
            seen.keys().filter_map(|key| Some((*key, self.patterns.get(*key)?.forms()))),
        );
        let forms = self.highlighted.get_or_init(|| {
            let mut all = Forms::default();
            words
                .iter()
                .filter_map(|key| self.patterns.get(*key))
                .for_each(|of| all.add_all(of.forms()));
            all
        });
        // Edits are slow to count, and a long text repeats its words.
        let (mut judged, mut found) = (HashMap::new(), Vec::new());
        self.analyser.each_word(text, &mut |word| {
            for form in word.forms() {
                if !self.patterns.is_empty() && !judged.contains_key(form) {
                    let keys =
                        loose.iter().filter(|(_, forms)| forms.has(form)).map(|(key, _)| *key);
                    judged.insert(form.to_owned(), (forms.has(form), Vec::from_iter(keys)));
                }
                let (is_form, keys) =
                    judged.get(form).map_or((false, &[][..]), |(is, keys)| (*is, keys));
                found.extend((is_form || words.contains(form)).then(|| word.bytes.clone()));
                for key in keys.iter().copied().chain([form]) {
                    seen.get_mut(key).into_iter().for_each(|seen| seen.add(&word));
                }
            }
        });
        for phrase in phrases {
            let before = found.len();
            mark_phrase(
                phrase,
                Row(phrase.keys().map(|key| &seen[key]).collect(), cancel),
                &mut found,
            )?;
            if found.len() > before {
                found = joined(found);
            }
        }
        Ok(joined(found))
    }

    /// The words that are marked anywhere, and the phrases for a column.
    fn marks_in(&self, column: usize) -> (BTreeSet<&str>, Vec<&Phrase>) {
        let (mut words, mut phrases) = (BTreeSet::new(), Vec::new());
        for mark in &self.marks {
            match mark {
                Condition::Word(key) => _ = words.insert(&**key),
                Condition::Phrase(phrase) if !self.has_positions || !phrase.has_order() => {
                    words.extend(phrase.keys())
                }
                Condition::Phrase(phrase) if phrase.column.is_none_or(|own| own == column) => {
                    phrases.push(phrase)
                }
                Condition::Phrase(_) | Condition::Any(_) | Condition::All(..) => {}
            }
        }
        let keys = words.iter().copied().chain(phrases.iter().flat_map(|phrase| phrase.keys()));
        let of_patterns =
            keys.filter_map(|key| self.patterns.get(key)).flat_map(|of| &of.forms().phrases);
        let of_patterns = BTreeSet::from_iter(of_patterns.map(|phrase| &**phrase));
        phrases.extend(of_patterns);
        (words, phrases)
    }
}

impl Seen {
    fn add(&mut self, word: &Word<'_>) {
        // A whole name comes after its parts, and a pattern may stand for both.
        let at = self.places.starts.partition_point(|start| *start <= word.position);
        self.places.starts.insert(at, word.position);
        self.bytes.insert(at, word.bytes.clone());
        self.places.ends.extend((word.parts > 1).then(|| word.position + word.parts - 1));
    }
}

fn mark_phrase(
    phrase: &Phrase,
    mut row: Row<'_>,
    found: &mut Vec<Range<usize>>,
) -> Result<(), Stopped> {
    let mut matches = Vec::new();
    phrase.find(&mut row, &mut matches)?;
    for Seen { places, bytes } in row.0 {
        row.1.check()?;
        let mut done = 0;
        for found_at in &matches {
            let start = places.starts.partition_point(|start| *start < found_at.first).max(done);
            done = places.starts.partition_point(|start| *start <= found_at.last).max(start);
            found.extend_from_slice(&bytes[start..done]);
        }
    }
    Ok(())
}

/// The same bytes in ranges that ascend and do not touch.
pub fn joined(mut ranges: Vec<Range<usize>>) -> Vec<Range<usize>> {
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        last.end = if touches { last.end.max(next.end) } else { last.end };
        touches
    });
    ranges
}
