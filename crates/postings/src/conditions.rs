//! Which rows meet the conditions of a query.

use crate::format::END;
use crate::phrases::PhraseTest;
use crate::postings::Postings;
use crate::reader::{Reader, next_of};
use vicinal_text::{Condition, Phrase, Query};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Finds sets of rows in some postings.
#[derive(Clone, Copy)]
pub(crate) struct Sets<'a> {
    pub(crate) postings: &'a Postings,
    pub(crate) cancel: &'a Cancel,
}

impl Postings {
    /// The rows that a search for a query can find: those with `words_min` of its units, or with all if it has
    /// fewer, which meet its conditions. A query without words finds no row.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn rows_matching(
        &self,
        query: &Query,
        words_min: usize,
        cancel: &Cancel,
    ) -> Result<Bitmap, Stopped> {
        let (sets, mut rows) = (Sets { postings: self, cancel }, None);
        for phrase in query.required() {
            rows = Some(sets.with_phrase(phrase, rows.as_ref())?);
        }
        // A required phrase is made of units.
        if rows.is_none() || words_min > 1 {
            rows = Some(sets.with_units(query, words_min, rows.as_ref())?);
        }
        Ok(sets.with_the_rest(query, rows)?.expect("one of both has made a set"))
    }
}

impl Sets<'_> {
    /// Those of some rows that have enough units. None stands for all rows.
    pub(crate) fn with_units(
        self,
        query: &Query,
        words_min: usize,
        within: Option<&Bitmap>,
    ) -> Result<Bitmap, Stopped> {
        let (units, mut found) = (query.units(), self.empty());
        if words_min <= 1 || units.len() <= 1 {
            units.into_iter().try_for_each(|unit| self.add(unit, within, &mut found))?;
        } else if words_min >= units.len() {
            return self.with_all(units, within);
        } else {
            let mut counts = vec![0_u16; found.len()];
            for unit in units {
                for row in self.with_all([unit].into_iter(), within)?.iter() {
                    counts[row as usize] += 1;
                    if usize::from(counts[row as usize]) == words_min {
                        found.insert(row);
                    }
                }
            }
        }
        Ok(found)
    }

    /// Those of some rows that have no excluded phrase, and meet the compound conditions.
    pub(crate) fn with_the_rest(
        self,
        query: &Query,
        mut rows: Option<Bitmap>,
    ) -> Result<Option<Bitmap>, Stopped> {
        if query.compound().next().is_some() {
            rows = Some(self.with_all(query.compound(), rows.as_ref())?);
        }
        for phrase in query.excluded() {
            let unwanted = self.with_phrase(phrase, rows.as_ref())?;
            rows.get_or_insert_with(|| Bitmap::full(unwanted.len())).subtract(&unwanted);
        }
        Ok(rows)
    }

    /// Those of some rows that meet all of at least one condition. The rarest is asked first.
    pub(crate) fn with_all<'c>(
        self,
        all: impl Iterator<Item = &'c Condition>,
        within: Option<&Bitmap>,
    ) -> Result<Bitmap, Stopped> {
        let (mut all, mut rows) = (Vec::from_iter(all), None);
        all.sort_by_cached_key(|condition| self.rows_at_most(condition));
        for condition in all {
            let mut found = self.empty();
            self.add(condition, rows.as_ref().or(within), &mut found)?;
            rows = Some(found);
        }
        Ok(rows.unwrap_or_else(|| self.empty()))
    }

    fn with_phrase(self, phrase: &Phrase, within: Option<&Bitmap>) -> Result<Bitmap, Stopped> {
        let mut found = self.empty();
        self.add_phrase(phrase, within, &mut found).map(|()| found)
    }

    fn empty(self) -> Bitmap {
        Bitmap::new(self.postings.row_count() as usize)
    }

    fn rows_at_most(self, condition: &Condition) -> usize {
        match condition {
            Condition::Word(key) => self.postings.word_rows(key),
            Condition::Phrase(phrase) => {
                phrase.keys().map(|key| self.postings.word_rows(key)).min().unwrap_or(0)
            }
            Condition::Any(any) => any.iter().map(|one| self.rows_at_most(one)).sum(),
            Condition::All(all, _) => {
                all.iter().map(|one| self.rows_at_most(one)).min().unwrap_or(0)
            }
        }
    }

    /// Adds those of some rows that meet a condition.
    fn add(
        self,
        condition: &Condition,
        within: Option<&Bitmap>,
        found: &mut Bitmap,
    ) -> Result<(), Stopped> {
        self.cancel.check()?;
        match condition {
            Condition::Word(key) => {
                add_list(Reader::new(self.postings.list(key.as_bytes())), within, found)
            }
            Condition::Phrase(phrase) => self.add_phrase(phrase, within, found)?,
            Condition::Any(any) => any.iter().try_for_each(|one| self.add(one, within, found))?,
            Condition::All(all, none) => {
                let (mut rows, mut unwanted) = (self.with_all(all.iter(), within)?, self.empty());
                none.iter().try_for_each(|one| self.add(one, Some(&rows), &mut unwanted))?;
                rows.subtract(&unwanted);
                found.unite(&rows);
            }
        }
        Ok(())
    }

    fn add_phrase(
        self,
        phrase: &Phrase,
        within: Option<&Bitmap>,
        found: &mut Bitmap,
    ) -> Result<(), Stopped> {
        self.cancel.check()?;
        let mut test =
            PhraseTest::new(self.postings, phrase, |word| self.postings.list(word), self.cancel);
        let mut row = test.next(0, within)?;
        while row != END {
            found.insert(row);
            row = test.next(row + 1, within)?;
        }
        Ok(())
    }
}

/// It reads only the blocks that may have a row of the set.
fn add_list(mut reader: Reader<'_>, within: Option<&Bitmap>, found: &mut Bitmap) {
    let (len, mut next) = (found.len(), 0);
    let mut bits = std::mem::replace(found, Bitmap::new(0)).into_words();
    while let from = next_of(within, next)
        && from != END
        && reader.seek(from) != END
    {
        let rows = reader.rows();
        for row in rows {
            let at = *row as usize / 64;
            bits[at] |= 1 << (row % 64) & within.map_or(u64::MAX, |set| set.words()[at]);
        }
        next = rows[rows.len() - 1] + 1;
    }
    *found = Bitmap::from_words(bits, len);
}
