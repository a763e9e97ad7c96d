//! Builds an index of paths in one pass over the documents.

use super::PathIndex;
use super::dictionary::{Draft, number};
use crate::cumulative::{Cumulative, Places};
use arrow_array::StringArray;
use vicinal_filter::{Pieces, UNLISTED};
use vicinal_types::{Cancel, Stopped};

/// Once an index has so many distinct keys and values, further documents are not indexed. It bounds
/// the memory of a build to about 50 bytes for each, and their texts.
pub(super) const ENTRIES_MAX: usize = 1 << 24;

/// A path gets checkpoints if it has a value for one in so many rows. They take 2 bytes for each row.
const ROWS_PER_VALUE: usize = 8;

/// Bytes of documents between two deadline checks.
const BYTES_PER_CHECK: usize = 1 << 20;

/// No row has this number.
const NO_ROW: u32 = u32::MAX;

#[derive(Default)]
struct Builder {
    /// Name n leads to path n + 1.
    names: Draft,
    terms: Draft,
    /// The last row that had each name, and each term.
    name_rows: Vec<u32>,
    term_rows: Vec<u32>,
    /// The terms of one row after the other, and how many each row has.
    found: Vec<u32>,
    counts: Vec<u32>,
    /// The path of each place of a document.
    paths: Vec<u32>,
}

pub(super) fn build(
    column: &StringArray,
    entries_max: usize,
    cancel: &Cancel,
) -> Result<PathIndex, Stopped> {
    let (mut builder, mut pieces, mut unchecked) = (Builder::default(), Pieces::default(), 0);
    for (row, document) in (0..).zip(column) {
        let before = builder.found.len();
        if let Some(document) = document {
            let has_room = builder.names.len() + builder.terms.len() < entries_max;
            if has_room && pieces.split(document) && builder.find_paths(&pieces, row) {
                pieces
                    .terms()
                    .for_each(|(place, term)| builder.add(builder.paths[place], term, row));
            } else {
                builder.add(0, UNLISTED, row);
            }
            unchecked += document.len();
        }
        builder.counts.push(number(builder.found.len() - before));
        if unchecked >= BYTES_PER_CHECK {
            cancel.check()?;
            unchecked = 0;
        }
    }
    Ok(builder.finish())
}

impl Builder {
    /// Finds the path of each place. Fails if an object has a key twice, since only the last counts.
    fn find_paths(&mut self, pieces: &Pieces, row: u32) -> bool {
        self.paths.clear();
        self.paths.push(0);
        pieces.names().all(|(from, name)| {
            let name = self.names.number_of(self.paths[from], name);
            self.paths.push(name + 1);
            is_first(&mut self.name_rows, name, row)
        })
    }

    fn add(&mut self, path: u32, term: &[u8], row: u32) {
        let term = self.terms.number_of(path, term);
        if is_first(&mut self.term_rows, term, row) {
            self.found.push(term);
        }
    }

    fn finish(self) -> PathIndex {
        let Self { names, terms, term_rows: mut next, found, counts, .. } = self;
        let (path_count, row_count) = (names.len() + 1, counts.len());
        let ((names, of_names), (terms, of_terms)) =
            (names.finish(path_count), terms.finish(path_count));
        // First the number of each term's rows, then the place of its next row.
        next.fill(0);
        found.iter().for_each(|term| next[*term as usize] += 1);
        let mut row_starts = vec![0];
        for term in of_terms {
            let start = row_starts[row_starts.len() - 1];
            row_starts.push(start + std::mem::replace(&mut next[term as usize], start));
        }
        let mut rows = vec![0; found.len()];
        let of_found =
            (0..).zip(counts).flat_map(|(row, count)| std::iter::repeat_n(row, count as usize));
        for (term, row) in found.into_iter().zip(of_found) {
            rows[next[term as usize] as usize] = row;
            next[term as usize] += 1;
        }
        let mut index = PathIndex {
            row_count,
            names,
            children: of_names.into_iter().map(|name| name + 1).collect(),
            terms,
            row_starts: row_starts.into(),
            rows: rows.into(),
            cumulatives: Vec::new(),
        };
        let common =
            (0..path_count).filter(|path| index.places(*path).len() * ROWS_PER_VALUE >= row_count);
        let of_path =
            |path| (number(path), Cumulative::build(Places::Rows(index.places(path)), row_count));
        let cumulatives = common.map(of_path).filter(|(_, of)| !of.places.is_empty()).collect();
        index.cumulatives = cumulatives;
        index
    }
}

/// Notes that a row has an entry, and says whether that is new.
fn is_first(last_rows: &mut Vec<u32>, entry: u32, row: u32) -> bool {
    if entry as usize == last_rows.len() {
        last_rows.push(NO_ROW);
    }
    std::mem::replace(&mut last_rows[entry as usize], row) != row
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_beyond_the_limit_are_left_to_the_filter() {
        let documents =
            StringArray::from_iter_values((0..100).map(|row| format!(r#"{{"key{row}": 1}}"#)));
        let summary = build(&documents, 41, &Cancel::never()).expect("nobody cancels").summary(1);
        assert_eq!((summary.path_count, summary.unlisted), (20, 80));
    }
}
