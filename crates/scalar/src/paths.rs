//! An index of all paths of a JSON column.
//!
//! The paths form a tree, so a key is stored once however many paths lead through it. Each path has
//! its distinct values as ascending terms, and each term its rows. So a range of values is one stretch
//! of rows, as in a sorted index. Nothing depends on how many documents share a key.

mod build;
mod dictionary;
mod format;

use crate::cumulative::{Cumulative, Places};
use crate::error::OpenError;
use crate::words;
use arrow_array::StringArray;
use arrow_buffer::ScalarBuffer;
use bytes::Bytes;
use dictionary::Dictionary;
use std::fmt;
use std::ops::Range;
use vicinal_filter::{ITEMS, Looked, Lookup, Terms, UNLISTED, path_text};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Terms that are tested between two deadline checks.
const TERMS_PER_CHECK: usize = 4_096;

/// The index of a JSON column. Path 0 is the root.
#[derive(Clone)]
pub struct PathIndex {
    row_count: usize,
    /// The names that lead from each path, and the path that each name leads to. That is a later one.
    names: Dictionary,
    children: ScalarBuffer<u32>,
    /// The terms of each path.
    terms: Dictionary,
    /// Where the rows of each term begin, and their end.
    row_starts: ScalarBuffer<u32>,
    rows: ScalarBuffer<u32>,
    /// The checkpoints of the paths that many rows have, by ascending path.
    cumulatives: Vec<(u32, Cumulative)>,
}

/// What an index of paths holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathSummary {
    /// The paths that end with a key and have values.
    pub path_count: usize,
    /// Those of them that most rows have, as filters write them.
    pub common: Vec<String>,
    /// Documents that are not indexed, so that every filter reads them.
    pub unlisted: usize,
}

/// Omits the parts, which may have millions of entries.
impl fmt::Debug for PathIndex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "index of the paths of {} documents", self.row_count)
    }
}

impl PathIndex {
    /// Indexes the documents of a column.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    pub fn build(column: &StringArray, cancel: &Cancel) -> Result<Self, Stopped> {
        build::build(column, build::ENTRIES_MAX, cancel)
    }

    /// The index as bytes that [`open`](Self::open) reads.
    pub fn to_bytes(&self) -> Vec<u8> {
        format::encode(self)
    }

    /// Opens the index of `row_count` documents, reading its parts in place.
    ///
    /// # Errors
    /// [`OpenError`] naming what is wrong.
    pub fn open(bytes: &Bytes, row_count: usize) -> Result<Self, OpenError> {
        format::decode(bytes, row_count)
    }

    /// The bytes of its parts.
    pub fn bytes(&self) -> usize {
        let numbers = self.children.len() + self.row_starts.len() + self.rows.len();
        let bits: usize = self.cumulatives.iter().map(|(_, of)| of.words.len()).sum();
        self.names.bytes() + self.terms.bytes() + 4 * numbers + 8 * bits
    }

    /// The rows of a lookup. `None` if `cancel` has ended a test of many terms.
    pub fn answer(&self, lookup: &Lookup, cancel: &Cancel) -> Option<Looked> {
        let rows_of = |terms: &Terms| self.rows_of(terms, cancel).ok();
        let (first, others) = lookup.found.split_first()?;
        let mut rows = rows_of(first)?;
        for terms in others {
            if rows.count_up_to(0).is_some() {
                break;
            }
            rows.intersect(&rows_of(terms)?);
        }
        if lookup.is_negated {
            rows = rows.inverted();
            if let Some(known) = &lookup.known {
                rows.intersect(&rows_of(known)?);
            }
        }
        let mut unsure: Option<Bitmap> = None;
        for terms in lookup.unsure.iter().filter(|terms| self.row_count_of(terms) > 0) {
            let mut more = rows_of(terms)?;
            unsure.inspect(|unsure| more.unite(unsure));
            unsure = Some(more);
        }
        unsure.as_ref().inspect(|unsure| rows.subtract(unsure));
        Some(Looked { rows, unsure })
    }

    /// About how many values a lookup must look at one by one: documents, and terms to be tested.
    pub fn values_read(&self, lookup: &Lookup) -> usize {
        let tested = lookup.found.iter().filter(|terms| terms.test.is_some());
        let terms = tested.flat_map(|terms| self.spans(self.path(&terms.path), terms));
        let documents: usize = lookup.unsure.iter().map(|terms| self.row_count_of(terms)).sum();
        // A term needs no parsing.
        documents + terms.map(|span| span.len()).sum::<usize>() / 4
    }

    /// Counts the paths, and names up to `most` of them.
    pub fn summary(&self, most: usize) -> PathSummary {
        let is_key = |name: &usize| self.names.get(*name).starts_with(b".");
        let with_rows = |name: usize| (self.places(self.children[name] as usize).len(), name);
        let keys = (0..self.children.len()).filter(is_key).map(with_rows);
        let mut keys: Vec<_> = keys.filter(|(rows, _)| *rows > 0).collect();
        keys.sort_unstable_by_key(|(rows, name)| (std::cmp::Reverse(*rows), *name));
        let unlisted =
            self.terms.find(0, UNLISTED).map_or(0, |term| self.stretch(term..term + 1).len());
        let common = keys.iter().take(most).map(|(_, name)| self.text_of(*name)).collect();
        PathSummary { path_count: keys.len(), common, unlisted }
    }

    /// The path that ends with a name.
    fn text_of(&self, name: usize) -> String {
        let before = |name: &usize| {
            let parent = self.names.owner_of(*name);
            self.children.iter().position(|child| *child as usize == parent)
        };
        let names: Vec<_> = std::iter::successors(Some(name), before).collect();
        path_text(names.iter().rev().map(|name| self.names.get(*name)))
    }

    /// The path that some names lead to, if any document has it.
    fn path(&self, names: &[Vec<u8>]) -> Option<usize> {
        names
            .iter()
            .try_fold(0, |path, name| Some(self.children[self.names.find(path, name)?] as usize))
    }

    /// The numbers of the terms in each range.
    fn spans(&self, path: Option<usize>, terms: &Terms) -> impl Iterator<Item = Range<usize>> {
        let of_path =
            move |path| terms.ranges.iter().map(move |range| self.terms.span(path, range));
        path.into_iter().flat_map(of_path).filter(|span| !span.is_empty())
    }

    /// Where the rows of some terms stand.
    fn stretch(&self, terms: Range<usize>) -> Range<usize> {
        self.row_starts[terms.start] as usize..self.row_starts[terms.end] as usize
    }

    /// The rows of a path, by ascending term.
    fn places(&self, path: usize) -> &[u32] {
        &self.rows[self.stretch(self.terms.of(path))]
    }

    fn row_count_of(&self, terms: &Terms) -> usize {
        self.spans(self.path(&terms.path), terms).map(|span| self.stretch(span).len()).sum()
    }

    fn rows_of(&self, terms: &Terms, cancel: &Cancel) -> Result<Bitmap, Stopped> {
        let nothing = || Bitmap::new(self.row_count).into_words();
        let (mut words, path) = (nothing(), self.path(&terms.path));
        let Some(path) = path else { return Ok(Bitmap::from_words(words, self.row_count)) };
        let are_items = terms.path.last().is_some_and(|name| name == ITEMS);
        for span in self.passing(path, terms, cancel)? {
            if !are_items {
                self.flip(path, span, &mut words);
                continue;
            }
            // A row may have several of these terms, and a second flip would take it out again.
            for term in span {
                let rows = &self.rows[self.stretch(term..term + 1)];
                if rows.len() <= 2 * words.len() {
                    rows.iter().for_each(|row| words::set(&mut words, *row));
                } else {
                    let mut more = nothing();
                    self.flip(path, term..term + 1, &mut more);
                    words.iter_mut().zip(more).for_each(|(word, more)| *word |= more);
                }
            }
        }
        Ok(Bitmap::from_words(words, self.row_count))
    }

    /// The numbers of the terms that are in the ranges and pass the test. Neighbours are joined.
    fn passing(
        &self,
        path: usize,
        terms: &Terms,
        cancel: &Cancel,
    ) -> Result<Vec<Range<usize>>, Stopped> {
        let mut joined: Vec<Range<usize>> = Vec::new();
        let mut add = |span: Range<usize>| match joined.last_mut() {
            Some(last) if last.end == span.start => last.end = span.end,
            Some(_) | None => joined.push(span),
        };
        for span in self.spans(Some(path), terms) {
            let Some(test) = &terms.test else {
                add(span);
                continue;
            };
            for (tested, term) in (1_usize..).zip(span) {
                if tested.is_multiple_of(TERMS_PER_CHECK) {
                    cancel.check()?;
                }
                if test.passes(self.terms.get(term)) {
                    add(term..term + 1);
                }
            }
        }
        Ok(joined)
    }

    /// Flips the bits of the rows of some terms of a path.
    fn flip(&self, path: usize, terms: Range<usize>, words: &mut [u64]) {
        let stretch = self.stretch(terms);
        match self.cumulatives.binary_search_by_key(&path, |(path, _)| *path as usize) {
            Ok(at) => {
                let first = self.stretch(self.terms.of(path)).start;
                let places = stretch.start - first..stretch.end - first;
                self.cumulatives[at].1.flip(Places::Rows(self.places(path)), places, words);
            }
            Err(_) => self.rows[stretch].iter().for_each(|row| words::flip(words, *row)),
        }
    }
}
