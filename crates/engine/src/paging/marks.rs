//! The marks with which pages of some shards are merged into a page of all.
//!
//! A part of a collection cannot know where the merged page will end. So it returns a mark for each
//! of its rows instead of one cursor. If more rows follow, the first of them gets a mark too.
//!
//! | bytes | field                                    |
//! |------:|------------------------------------------|
//! |     4 | rows of the part's page                  |
//! |       | then, for each mark:                     |
//! |     4 | the size of its row in an answer         |
//! |     4 | length of the next                       |
//! |   len | the cursor of a page that ends with it   |
//!
//! Integers are little-endian.

use std::cmp::Ordering;
use vicinal_types::{Error, Result};

/// A page that was merged from the pages of several parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedPage {
    /// Its rows in order, each as the index of a part and a row of that part's page.
    pub rows: Vec<(usize, usize)>,
    /// The cursor of the next page. `None` after the last page.
    pub next: Option<Vec<u8>>,
}

/// One row of a part.
pub(crate) struct Mark {
    pub(crate) row_bytes: usize,
    pub(crate) cursor: Vec<u8>,
}

/// The limits of a merged page. Its first row always fits.
pub(crate) struct PageLimits {
    pub(crate) rows: usize,
    pub(crate) bytes: usize,
}

/// A decoded mark.
struct Stop<'a, P> {
    place: P,
    cursor: &'a [u8],
    row_bytes: usize,
    /// The part and its row. `None` for the row that follows a part's page.
    row: Option<(usize, usize)>,
}

/// Encodes the marks of a page of `row_count` rows.
pub(crate) fn encode(row_count: usize, marks: impl IntoIterator<Item = Mark>) -> Vec<u8> {
    let number = |value: usize| u32::try_from(value).unwrap_or(u32::MAX).to_le_bytes();
    let mut bytes = number(row_count).to_vec();
    for Mark { row_bytes, cursor } in marks {
        bytes.extend_from_slice(&number(row_bytes));
        bytes.extend_from_slice(&number(cursor.len()));
        bytes.extend_from_slice(&cursor);
    }
    bytes
}

/// Takes the first rows of all parts. `place_of` decodes a cursor, and `order` compares two.
///
/// # Errors
/// `Internal` if the bytes of a part are no marks.
pub(crate) fn merge<P>(
    parts: &[&[u8]],
    limits: &PageLimits,
    place_of: impl Fn(&[u8]) -> Option<P>,
    order: impl Fn(&P, &P) -> Ordering,
) -> Result<MergedPage> {
    let mut stops = Vec::new();
    for (part, bytes) in parts.iter().enumerate() {
        decode(part, bytes, &place_of, &mut stops).ok_or_else(unreadable)?;
    }
    stops.sort_by(|a, b| order(&a.place, &b.place));
    let (mut rows, mut bytes) = (Vec::new(), 0_usize);
    for stop in stops.iter().take(limits.rows) {
        bytes = bytes.saturating_add(stop.row_bytes);
        match stop.row {
            Some(row) if rows.is_empty() || bytes <= limits.bytes => rows.push(row),
            Some(_) | None => break,
        }
    }
    let last = stops[..rows.len()].last().filter(|_| stops.len() > rows.len());
    Ok(MergedPage { next: last.map(|stop| stop.cursor.to_vec()), rows })
}

/// The error for a part's answer that cannot be merged.
pub(crate) fn unreadable() -> Error {
    Error::internal("the answer of another node cannot be merged; do all nodes run one version?")
}

fn decode<'a, P>(
    part: usize,
    mut bytes: &'a [u8],
    place_of: impl Fn(&[u8]) -> Option<P>,
    stops: &mut Vec<Stop<'a, P>>,
) -> Option<()> {
    let row_count = take_number(&mut bytes)?;
    let mut at = 0;
    while !bytes.is_empty() {
        let (row_bytes, len) = (take_number(&mut bytes)?, take_number(&mut bytes)?);
        let cursor = bytes.split_off(..len)?;
        let row = (at < row_count).then_some((part, at));
        stops.push(Stop { place: place_of(cursor)?, cursor, row_bytes, row });
        at += 1;
    }
    (at == row_count || (row_count > 0 && at == row_count + 1)).then_some(())
}

fn take_number(bytes: &mut &[u8]) -> Option<usize> {
    let (number, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    usize::try_from(u32::from_le_bytes(*number)).ok()
}
