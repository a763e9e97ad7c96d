//! Tests rows for a phrase.

use crate::format::{END, List};
use crate::postings::Postings;
use crate::reader::{PositionReader, next_of};
use vicinal_text::{Match, Phrase, Places, PlacesOf, column_key, end_key};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Rows or positions between two looks at the deadline.
const STRIDE: usize = 16_384;

/// Tests ascending rows for a phrase.
pub(crate) struct PhraseTest<'a> {
    phrase: &'a Phrase,
    words: Words<'a>,
    /// False if the order is unknown or does not matter.
    has_order: bool,
    /// The markers of the start of its column, and of the next one.
    column: Option<Box<[PositionReader<'a>; 2]>>,
    /// Its places in the row that was tested last, if they are known.
    pub(crate) found: Vec<Match>,
}

/// The different words of a phrase, at one row.
struct Words<'a> {
    all: Vec<Word<'a>>,
    /// For each key of the phrase, its place in `all`.
    of_keys: Vec<usize>,
    row: u32,
    /// Steps since the last look at the deadline.
    steps: usize,
    cancel: &'a Cancel,
}

struct Word<'a> {
    reader: PositionReader<'a>,
    /// The markers of its ends, if it is a whole name anywhere.
    ends: Option<Box<PositionReader<'a>>>,
    /// Whether each row with the phrase has it.
    is_needed: bool,
    places: Places,
    /// The row that the places are of.
    row: u32,
}

impl<'a> PhraseTest<'a> {
    pub(crate) fn new(
        postings: &'a Postings,
        phrase: &'a Phrase,
        list: impl Fn(&str) -> List<'a>,
        cancel: &'a Cancel,
    ) -> Self {
        let mut texts = Vec::from_iter(phrase.keys());
        texts.sort_unstable();
        texts.dedup();
        let of_keys =
            Vec::from_iter(phrase.keys().map(|key| texts.partition_point(|other| *other < key)));
        let has_order = postings.kind().has_positions() && phrase.has_order();
        let word = |text: &str| {
            let ends = (has_order && postings.has_names).then(|| postings.list(end_key(text)));
            let ends = ends
                .filter(|list| list.row_count > 0)
                .map(|list| Box::new(PositionReader::new(list)));
            Word {
                reader: PositionReader::new(list(text)),
                ends,
                is_needed: false,
                places: Places::default(),
                row: END,
            }
        };
        let mut all = Vec::from_iter(texts.into_iter().map(word));
        of_keys.iter().for_each(|at| all[*at].is_needed = phrase.names().next().is_none());
        if phrase.names().next().is_some() {
            of_keys
                .iter()
                .enumerate()
                .for_each(|(key, at)| all[*at].is_needed |= phrase.needs(key));
        }
        let markers = |at| {
            Box::new([at, at + 1].map(|at| PositionReader::new(postings.list(column_key(at)))))
        };
        let column = phrase.column().filter(|_| has_order).map(markers);
        let words = Words { all, of_keys, row: 0, steps: 0, cancel };
        Self { phrase, words, has_order, column, found: Vec::new() }
    }

    /// The next row of a set that has it, from `row` on. [`END`] if there is none.
    pub(crate) fn next(&mut self, mut row: u32, within: Option<&Bitmap>) -> Result<u32, Stopped> {
        loop {
            let (Words { all, of_keys, .. }, from) = (&mut self.words, next_of(within, row));
            row = from;
            for word in all.iter_mut().filter(|word| word.is_needed && from != END) {
                row = if row == END { END } else { word.reader.seek(row) };
            }
            for (name, parts) in self.phrase.names().filter(|_| from != END) {
                let mut seek =
                    |key: usize| if row == END { END } else { all[of_keys[key]].reader.seek(row) };
                row = seek(name).min(seek(parts.start));
            }
            if row == END || row == from && self.holds(row)? {
                return Ok(row);
            }
            self.words.spend(self.words.of_keys.len())?;
            row += u32::from(row == from);
        }
    }

    pub(crate) fn holds(&mut self, row: u32) -> Result<bool, Stopped> {
        let Self { phrase, words, found, .. } = self;
        words.spend(words.all.len())?;
        words.row = row;
        if !words.all.iter_mut().all(|word| !word.is_needed || word.reader.seek(row) == row) {
            return Ok(false);
        }
        if !self.has_order {
            let mut has = |key: usize| words.all[words.of_keys[key]].reader.seek(row) == row;
            return Ok(phrase.names().all(|(name, mut parts)| has(name) || parts.all(&mut has)));
        }
        phrase.find(words, found)?;
        if let Some(markers) = self.column.as_mut().filter(|_| !found.is_empty()) {
            let [start, end] = markers.each_mut().map(|reader| {
                let mut positions = Vec::new();
                read(reader, row, &mut positions);
                positions.pop()
            });
            found.retain(|of| (start.unwrap_or(0)..end.unwrap_or(u32::MAX)).contains(&of.first));
        }
        Ok(!found.is_empty())
    }
}

impl Words<'_> {
    #[inline]
    fn spend(&mut self, steps: usize) -> Result<(), Stopped> {
        self.steps += steps;
        if self.steps >= STRIDE {
            self.steps = 0;
            self.cancel.check()?;
        }
        Ok(())
    }
}

impl PlacesOf for Words<'_> {
    #[inline]
    fn places(&mut self, key: usize, steps: usize) -> Result<&Places, Stopped> {
        let (at, row) = (self.of_keys[key], self.row);
        let word = &mut self.all[at];
        if std::mem::replace(&mut word.row, row) != row {
            read(&mut word.reader, row, &mut word.places.starts);
            word.ends.iter_mut().for_each(|ends| read(ends, row, &mut word.places.ends));
        }
        let steps = steps + word.places.starts.len();
        self.spend(steps).map(|()| &self.all[at].places)
    }
}

/// The positions of a list in one row.
#[inline]
fn read(reader: &mut PositionReader<'_>, row: u32, positions: &mut Vec<u32>) {
    positions.clear();
    if reader.seek(row) == row {
        positions.extend(reader.positions());
    }
}
