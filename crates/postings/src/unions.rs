//! The one list of all words that a pattern stands for.
//!
//! A row's count in it is the sum of the words' counts, or that of another spelling if it is higher. That depends on the row alone, so no list of
//! words travels between segments, and none needs a limit.

use crate::error::BuildError;
use crate::format::{BLOCK_ROWS, Block, END, List, Positions, Union};
use crate::phrases::PhraseTest;
use crate::postings::Postings;
use std::collections::BTreeMap;
use vicinal_text::{Forms, Near, Pattern, Verdict, is_marker};
use vicinal_types::{Cancel, Stopped};

/// The rows of the lists are sorted if the postings have so many times as many. Otherwise they are
/// added up in an array.
const SORTED_ONE_IN: usize = 32;

/// Words between two looks at the deadline.
const STRIDE: usize = 4_096;

/// No UTF-8 has this byte, so it sorts behind all ways to go on.
const BEHIND_ALL: u8 = 0xff;

/// Ascending rows, and the count of each.
type Counted = (Vec<u32>, Vec<u32>);

impl Postings {
    /// Joins the lists of all words that a pattern stands for.
    ///
    /// # Errors
    /// See [`BuildError`].
    ///
    /// # Panics
    /// If these are no postings of texts.
    pub fn union(&self, pattern: &Pattern, cancel: &Cancel) -> Result<Union, BuildError> {
        let (forms, dictionary) = (pattern.forms(), self.dictionary());
        let mut lists = self.lists_of(forms, cancel)?;
        let spelled =
            forms.spellings.iter().map(String::as_bytes).filter(|word| !lists.contains_key(*word));
        let spelled =
            Vec::from_iter(spelled.filter_map(|word| Some((word, dictionary.find(word)?))));
        let mut of_phrases = self.places_of_phrases(forms, cancel)?;
        if lists.len() + spelled.len() == 1 && of_phrases.is_empty() {
            return Ok(Union::of_word(
                lists.pop_first().map_or_else(|| spelled[0].0.to_vec(), |(word, _)| word),
            ));
        }
        let mut lists = Vec::from_iter(lists.into_values());
        let mut counted = self.added(&lists, cancel)?;
        for (_, list) in spelled {
            counted = merged(counted, self.added(&[list], cancel)?, u32::max);
            lists.push(list);
        }
        let count = |of: &[(u32, u32)]| (of[0].0, u32::try_from(of.len()).unwrap_or(u32::MAX));
        let (rows, counts) =
            merged(counted, of_phrases.chunk_by(|a, b| a.0 == b.0).map(count).unzip(), add);
        let has_places = pattern.is_in_phrase() && self.kind().has_positions();
        let places =
            has_places.then(|| places_of(&lists, cancel)).transpose()?.map(|mut places| {
                places.append(&mut of_phrases);
                places.sort();
                places.dedup();
                places
            });
        let lengths = self.lengths().expect("postings of texts");
        let mean_length = self.totals.1 as f64 / f64::from(self.row_count().max(1));
        Union::packed((&rows, &counts), places.as_deref(), (lengths, mean_length))
    }

    /// The rows and first positions of the phrases among some forms, ascending.
    fn places_of_phrases(
        &self,
        forms: &Forms,
        cancel: &Cancel,
    ) -> Result<Vec<(u32, u32)>, Stopped> {
        let mut places = Vec::new();
        for phrase in
            forms.phrases.iter().filter(|phrase| phrase.keys().all(|word| self.word_rows(word) > 0))
        {
            let mut test = PhraseTest::new(self, phrase, |word| self.list(word), cancel);
            let mut row = test.next(0, None)?;
            while row != END {
                // Without positions it counts once.
                places.extend(
                    test.found
                        .iter()
                        .map(|of| (row, of.first))
                        .chain(test.found.is_empty().then_some((row, 0))),
                );
                row = test.next(row + 1, None)?;
            }
        }
        places.sort();
        places.dedup();
        Ok(places)
    }

    /// The words that are among some forms, with their lists.
    pub(crate) fn lists_of(
        &self,
        forms: &Forms,
        cancel: &Cancel,
    ) -> Result<BTreeMap<Vec<u8>, List<'_>>, Stopped> {
        cancel.check()?;
        let (dictionary, mut lists) = (self.dictionary(), BTreeMap::new());
        for word in forms.whole.iter().map(String::as_bytes) {
            lists.extend(dictionary.find(word).map(|list| (word.to_vec(), list)));
        }
        for start in forms.starts.iter().map(String::as_bytes) {
            let mut entries = dictionary.entries();
            let mut next = entries.advance_to(start);
            while let Some(list) = next.filter(|_| entries.key().starts_with(start)) {
                lists.insert(entries.key().to_vec(), list);
                if lists.len().is_multiple_of(STRIDE) {
                    cancel.check()?;
                }
                next = entries.advance();
            }
        }
        forms.near.iter().try_for_each(|near| self.add_near(near, &mut lists, cancel))?;
        Ok(lists)
    }

    /// Goes through the dictionary, and skips all words whose start is too far off.
    fn add_near<'a>(
        &'a self,
        near: &Near,
        lists: &mut BTreeMap<Vec<u8>, List<'a>>,
        cancel: &Cancel,
    ) -> Result<(), Stopped> {
        let (mut entries, mut wanted) = (self.dictionary().entries(), Vec::new());
        for step in 0_usize.. {
            let Some(list) = entries.advance_to(&wanted) else { break };
            if step.is_multiple_of(STRIDE) {
                cancel.check()?;
            }
            wanted.clear();
            match str::from_utf8(entries.key()).map_or(Verdict::Short, |word| near.judge(word)) {
                Verdict::Match if is_marker(entries.key()) => {}
                Verdict::Match => _ = lists.insert(entries.key().to_vec(), list),
                Verdict::Short => {}
                Verdict::Astray { shared, next } => {
                    wanted.extend(&entries.key()[..shared]);
                    match next {
                        Some(letter) => wanted.extend(letter.encode_utf8(&mut [0; 4]).bytes()),
                        None => wanted.push(BEHIND_ALL),
                    }
                }
            }
        }
        Ok(())
    }

    /// The rows of some lists, ascending, and the sum of each one's counts.
    fn added(&self, lists: &[List<'_>], cancel: &Cancel) -> Result<Counted, Stopped> {
        let listed: usize = lists.iter().map(|list| list.row_count).sum();
        if SORTED_ONE_IN * listed < self.row_count() as usize {
            let mut all = Vec::with_capacity(listed);
            each_block(lists, cancel, |_, rows, counts| {
                all.extend(rows.iter().copied().zip(counts.iter().copied()));
            })?;
            // This sort makes use of the ascending runs.
            all.sort_by_key(|(row, _)| *row);
            let sum =
                |of: &[(u32, u32)]| (of[0].0, of.iter().map(|(_, count)| *count).fold(0, add));
            return Ok(all.chunk_by(|a, b| a.0 == b.0).map(sum).unzip());
        }
        let mut sums = vec![0; self.row_count() as usize];
        each_block(lists, cancel, |_, rows, counts| {
            for (row, count) in rows.iter().zip(counts) {
                sums[*row as usize] = add(sums[*row as usize], *count);
            }
        })?;
        // No branch asks whether a row has a word, which could not be predicted.
        let (mut rows, mut count) = (vec![0; listed.min(sums.len()) + 1], 0);
        for row in 0..self.row_count() {
            (rows[count], sums[count]) = (row, sums[row as usize]);
            count += usize::from(sums[count] > 0);
        }
        rows.truncate(count);
        sums.truncate(count);
        Ok((rows, sums))
    }
}

/// As a word's own count, a sum stays within 31 bits.
#[inline]
fn add(sum: u32, count: u32) -> u32 {
    sum.saturating_add(count).min(i32::MAX.cast_unsigned())
}

/// The rows of both, with `join` of their counts where both have one.
fn merged(first: Counted, second: Counted, join: fn(u32, u32) -> u32) -> Counted {
    if second.0.is_empty() {
        return first;
    }
    let mut all = Vec::from_iter(
        [first, second].into_iter().flat_map(|(rows, counts)| rows.into_iter().zip(counts)),
    );
    all.sort_by_key(|(row, _)| *row);
    all.chunk_by(|a, b| a.0 == b.0)
        .map(|of| (of[0].0, of.iter().map(|(_, count)| *count).fold(0, join)))
        .unzip()
}

/// The rows and positions of the words of some lists.
fn places_of(lists: &[List<'_>], cancel: &Cancel) -> Result<Vec<(u32, u32)>, Stopped> {
    let (mut places, mut own) = (Vec::new(), Positions::default());
    each_block(lists, cancel, |(packed, block), rows, _| {
        own.decode(packed, block);
        for (at, row) in rows.iter().enumerate() {
            places.extend(own.of(at).map(|position| (*row, position)));
        }
    })?;
    Ok(places)
}

/// Calls `visit` with the packed positions and the block, the rows and the counts of each block.
fn each_block<'a>(
    lists: &[List<'a>],
    cancel: &Cancel,
    mut visit: impl FnMut((&'a [u8], &Block<'a>), &[u32], &[u32]),
) -> Result<(), Stopped> {
    let (mut rows, mut counts) = ([0; BLOCK_ROWS], [0; BLOCK_ROWS]);
    let blocks = lists.iter().flat_map(|list| {
        (0..list.block_count()).filter_map(|at| Some((list.positions(at), list.block(at)?)))
    });
    for (step, (positions, block)) in blocks.enumerate() {
        if step.is_multiple_of(STRIDE / 8) {
            cancel.check()?;
        }
        block.rows(&mut rows);
        block.values(&mut counts);
        visit((positions, &block), &rows[..block.row_count], &counts[..block.row_count]);
    }
    Ok(())
}
