//! Which rows have some words, or a phrase.

use crate::format::{END, LAST, List};
use crate::postings::Postings;
use crate::reader::Reader;
use vicinal_text::{Phrase, Query};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Rows or positions between two looks at the deadline.
const STRIDE: usize = 16_384;

impl Postings {
    /// The rows with `words_min` of the query's different words, or with all if it has fewer. Extra
    /// words and phrases do not count. A query without words finds no row.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn rows_with_words(
        &self,
        query: &Query,
        words_min: usize,
        cancel: &Cancel,
    ) -> Result<Bitmap, Stopped> {
        let words = query.words().filter(|(_, word)| !word.is_extra);
        let mut readers: Vec<_> = words.map(|(text, _)| Reader::new(self.list(text))).collect();
        let needed = words_min.min(readers.len()).max(1);
        let (mut found, mut counts) = (Bitmap::new(self.row_count() as usize), vec![0_u16; STRIDE]);
        let stride = u32::try_from(STRIDE).expect("a small number");
        let mut end = 0;
        while let Some(start @ ..=LAST) = readers.iter_mut().map(|reader| reader.seek(end)).min() {
            cancel.check()?;
            end = start + stride;
            for reader in &mut readers {
                let mut next = start;
                while reader.seek(next) < end {
                    for row in reader.rows().iter().take_while(|row| **row < end) {
                        let count = &mut counts[(row - start) as usize];
                        *count += 1;
                        if usize::from(*count) == needed {
                            found.insert(*row);
                        }
                        next = row + 1;
                    }
                }
            }
            counts.fill(0);
        }
        Ok(found)
    }

    /// The rows that have a phrase within one of their texts.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn rows_with_phrase(&self, phrase: &Phrase, cancel: &Cancel) -> Result<Bitmap, Stopped> {
        let mut test = PhraseTest::new(self, phrase, |word| self.list(word));
        let (mut found, mut row) = (Bitmap::new(self.row_count() as usize), 0);
        while row != END {
            if test.holds(row, cancel)? {
                found.insert(row);
            }
            row = test.words.iter_mut().fold(row + 1, |row, word| word.reader.seek(row));
        }
        Ok(found)
    }
}

/// Tests ascending rows for a phrase.
pub(crate) struct PhraseTest<'a> {
    /// Its different words.
    words: Vec<PhraseWord<'a>>,
    /// Each word in turn, by its place in `words`, with its position in the phrase. Empty if the
    /// order is unknown or does not matter.
    order: Vec<(usize, u32)>,
    slop: u32,
    /// The position that each begun match has come to, and the slop that it has left.
    begun: Vec<(u32, u32)>,
    /// Steps since the last look at the deadline.
    steps: usize,
}

struct PhraseWord<'a> {
    reader: Reader<'a>,
    positions: Vec<u32>,
}

impl<'a> PhraseTest<'a> {
    pub(crate) fn new(
        postings: &Postings,
        phrase: &Phrase,
        list: impl Fn(&str) -> List<'a>,
    ) -> Self {
        let mut texts: Vec<_> = phrase.words().map(|(text, _)| text).collect();
        texts.sort_unstable();
        texts.dedup();
        let has_order = postings.kind().has_positions() && phrase.words().len() > 1;
        let placed = |(text, position)| (texts.partition_point(|other| *other < text), position);
        let order = phrase.words().filter(|_| has_order).map(placed).collect();
        let word = |text| PhraseWord { reader: Reader::new(list(text)), positions: Vec::new() };
        let words = texts.into_iter().map(word).collect();
        Self { words, order, slop: phrase.slop(), begun: Vec::new(), steps: 0 }
    }

    pub(crate) fn holds(&mut self, row: u32, cancel: &Cancel) -> Result<bool, Stopped> {
        self.count_steps(self.words.len(), cancel)?;
        if !self.words.iter_mut().all(|word| word.reader.seek(row) == row) {
            return Ok(false);
        }
        let Some(&(first, _)) = self.order.first() else { return Ok(true) };
        for word in &mut self.words {
            word.positions.clear();
            word.reader.positions(&mut word.positions);
        }
        self.begun.clear();
        self.begun
            .extend(self.words[first].positions.iter().map(|position| (*position, self.slop)));
        for at in 1..self.order.len() {
            let (word, distance) = (self.order[at].0, self.order[at].1 - self.order[at - 1].1);
            self.count_steps(self.begun.len() + self.words[word].positions.len(), cancel)?;
            // The earliest position that fits leaves the most slop for the words after it.
            let mut positions = self.words[word].positions.iter().peekable();
            self.begun.retain_mut(|(reached, slop)| {
                let due = reached.saturating_add(distance);
                while positions.next_if(|position| **position < due).is_some() {}
                let fitting = positions.peek().filter(|position| ***position - due <= *slop);
                fitting
                    .map(|position| (*reached, *slop) = (**position, *slop - (**position - due)))
                    .is_some()
            });
            if self.begun.is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn count_steps(&mut self, steps: usize, cancel: &Cancel) -> Result<(), Stopped> {
        self.steps += steps;
        if self.steps >= STRIDE {
            self.steps = 0;
            cancel.check()?;
        }
        Ok(())
    }
}
