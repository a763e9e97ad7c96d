//! Words that must stand in their order, and the search for them among the places of words.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use vicinal_types::Stopped;

/// The keys of markers begin with these. No word does.
const END: char = '\u{1}';
const COLUMN: char = '\u{2}';

/// Words that must stand in their order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Phrase {
    /// With their positions, which ascend. There is at least one.
    pub(crate) words: Vec<(Arc<str>, u32)>,
    pub(crate) slop: u32,
    /// Whole names, each of which may stand for a range of the words. They ascend.
    pub(crate) names: Vec<(Arc<str>, [usize; 2])>,
    /// The number of the index's column that it must be in.
    pub(crate) column: Option<usize>,
}

/// Where a word stands in one row.
#[derive(Debug, Default)]
pub struct Places {
    /// Its positions, ascending.
    pub starts: Vec<u32>,
    /// Where it is a whole name: the position of its last part.
    pub ends: Vec<u32>,
}

/// Knows the places of a phrase's words in one row.
pub trait PlacesOf {
    /// Those of the key at this place among [`Phrase::keys`]. `steps` is the work since the last call.
    ///
    /// # Errors
    /// If the search is stopped.
    fn places(&mut self, key: usize, steps: usize) -> Result<&Places, Stopped>;
}

/// One place of a phrase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Match {
    /// The position of its last word.
    pub last: u32,
    /// That of its first.
    pub first: u32,
    slop_left: u32,
}

/// The key of the marker that stands at the last part of each whole name with this word.
pub fn end_key(word: &str) -> String {
    format!("{END}{word}")
}

/// The key of the marker that stands at the start of each column of an index but the first.
pub fn column_key(column: usize) -> String {
    format!("{COLUMN}{column}")
}

/// Whether a key of an index is that of a marker, and no word.
pub fn is_marker(key: &[u8]) -> bool {
    key.first().is_some_and(|first| [END, COLUMN].contains(&char::from(*first)))
}

impl Phrase {
    pub(crate) fn new(words: Vec<(Arc<str>, u32)>) -> Self {
        Self { words, slop: 0, names: Vec::new(), column: None }
    }

    /// Its words with their positions, which ascend. There is at least one.
    pub fn words(&self) -> impl ExactSizeIterator<Item = (&str, u32)> {
        self.words.iter().map(|(text, position)| (&**text, *position))
    }

    /// Its words, and then the whole names that may stand for some of them.
    pub fn keys(&self) -> impl Iterator<Item = &str> + Clone {
        self.words.iter().map(|(text, _)| &**text).chain(self.names.iter().map(|(text, _)| &**text))
    }

    /// For each whole name, its key's place and those of its parts.
    pub fn names(&self) -> impl Iterator<Item = (usize, Range<usize>)> {
        (self.words.len()..).zip(self.names.iter().map(|(_, [start, end])| *start..*end))
    }

    /// Whether every row that has it has the key at this place.
    pub fn needs(&self, key: usize) -> bool {
        key < self.words.len() && self.names().all(|(_, parts)| !parts.contains(&key))
    }

    /// The number of the index's column that it must be in.
    pub fn column(&self) -> Option<usize> {
        self.column
    }

    /// Whether it asks where its words stand.
    pub fn has_order(&self) -> bool {
        self.words.len() > 1 || self.column.is_some()
    }

    /// Finds all its places in one row, whatever their column.
    ///
    /// # Errors
    /// If `row` stops it.
    pub fn find(&self, row: &mut impl PlacesOf, found: &mut Vec<Match>) -> Result<(), Stopped> {
        let (mut names, mut at) = (self.names().peekable(), 0);
        found.clear();
        while at < self.words.len() && (at == 0 || !found.is_empty()) {
            let Some((key, parts)) = names.next_if(|(_, parts)| parts.start == at) else {
                self.advance(found, at, row.places(at, found.len())?);
                at += 1;
                continue;
            };
            let mut by_name = found.clone();
            self.advance(&mut by_name, at, row.places(key, found.len())?);
            for part in parts.clone() {
                self.advance(found, part, row.places(part, found.len())?);
            }
            found.append(&mut by_name);
            found.sort_unstable();
            found.dedup();
            at = parts.end;
        }
        Ok(())
    }

    /// Takes the matches on by the word at a place of the phrase.
    #[inline]
    fn advance(&self, found: &mut Vec<Match>, word: usize, places: &Places) {
        let Some(before) = word.checked_sub(1) else {
            let begin = |(at, first): (usize, &u32)| Match {
                last: places.last_of(at),
                first: *first,
                slop_left: self.slop,
            };
            return found.extend(places.starts.iter().enumerate().map(begin));
        };
        let (distance, mut at) = (self.words[word].1 - self.words[before].1, 0);
        // The earliest position that fits leaves the most slop for the words after it.
        found.retain_mut(|begun| {
            let due = begun.last.saturating_add(distance);
            while places.starts.get(at).is_some_and(|start| *start < due) {
                at += 1;
            }
            let left =
                places.starts.get(at).and_then(|start| begun.slop_left.checked_sub(start - due));
            left.map(|left| (begun.last, begun.slop_left) = (places.last_of(at), left)).is_some()
        });
    }
}

impl Places {
    /// The last position that the word covers at one of its places.
    #[inline]
    fn last_of(&self, at: usize) -> u32 {
        let start = self.starts[at];
        let end = self.ends.get(self.ends.partition_point(|end| *end <= start));
        end.filter(|end| self.starts.get(at + 1).is_none_or(|next| next > end))
            .map_or(start, |end| *end)
    }
}

/// The names follow from the words.
impl fmt::Debug for Phrase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut out = out.debug_struct("Phrase");
        out.field("words", &self.words).field("slop", &self.slop);
        self.column.iter().fold(&mut out, |out, column| out.field("column", column)).finish()
    }
}

/// Its words as a part of a pattern's key.
impl fmt::Display for Phrase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, (word, position)) in self.words.iter().enumerate() {
            let gap = at.checked_sub(1).map_or(0, |before| position - self.words[before].1);
            write!(out, "{}{word}", " ".repeat(gap as usize))?;
        }
        Ok(())
    }
}
