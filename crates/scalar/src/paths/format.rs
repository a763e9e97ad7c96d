//! The bytes of an index of paths.
//!
//! | offset | bytes | field                                   |
//! |-------:|------:|-----------------------------------------|
//! |      0 |     8 | version, 1                              |
//! |      8 |     8 | rows of the column                      |
//! |     16 |     8 | names, one fewer than paths             |
//! |     24 |     8 | bytes of names                          |
//! |     32 |     8 | terms                                   |
//! |     40 |     8 | bytes of terms                          |
//! |     48 |     8 | listed rows                             |
//! |     56 |     8 | paths with checkpoints                  |
//!
//! The parts follow, each at a multiple of 64 bytes:
//! 1. The names: the first of each path, where the bytes of each begin, and the bytes.
//! 2. The path that each name leads to.
//! 3. The terms, like the names.
//! 4. Where the rows of each term begin, and the rows.
//! 5. For each path with checkpoints, its number and theirs.
//! 6. For each of these paths, the places of its checkpoints, and their bits in words of 64.
//!
//! A list of beginnings also has the end. Other integers have 32 bits. All are little-endian.

use super::PathIndex;
use super::dictionary::{Dictionary, divides, number};
use crate::cumulative::Cumulative;
use crate::error::OpenError;
use crate::format::{Rest, put};
use crate::words;
use bytes::Bytes;

const VERSION: u8 = 1;
const HEADER_BYTES: usize = 64;

pub(super) fn encode(index: &PathIndex) -> Vec<u8> {
    let PathIndex { row_count, names, children, terms, row_starts, rows, cumulatives } = index;
    let mut bytes = Vec::with_capacity(index.bytes() + (12 + 3 * cumulatives.len()) * HEADER_BYTES);
    let term_count = row_starts.len() - 1;
    let sizes = [children.len(), names.bytes.len(), term_count, terms.bytes.len(), rows.len()];
    for field in [VERSION.into(), *row_count].into_iter().chain(sizes).chain([cumulatives.len()]) {
        bytes.extend_from_slice(&(field as u64).to_le_bytes());
    }
    put_dictionary(&mut bytes, names);
    put_numbers(&mut bytes, children);
    put_dictionary(&mut bytes, terms);
    put_numbers(&mut bytes, row_starts);
    put_numbers(&mut bytes, rows);
    let table = cumulatives.iter().flat_map(|(path, of)| [*path, number(of.places.len())]);
    put_numbers(&mut bytes, &table.collect::<Vec<_>>());
    for (_, Cumulative { places, words }) in cumulatives {
        put_numbers(&mut bytes, places);
        put(&mut bytes, words, |word, out| out.extend_from_slice(&word.to_le_bytes()));
    }
    bytes
}

fn put_numbers(bytes: &mut Vec<u8>, numbers: &[u32]) {
    put(bytes, numbers, |number, out| out.extend_from_slice(&number.to_le_bytes()));
}

fn put_dictionary(bytes: &mut Vec<u8>, dictionary: &Dictionary) {
    put_numbers(bytes, &dictionary.firsts);
    put_numbers(bytes, &dictionary.starts);
    put(bytes, &dictionary.bytes, |byte, out| out.push(byte));
}

/// Reads the output of [`encode`] without copying, and checks that no answer can panic.
pub(super) fn decode(bytes: &Bytes, row_count: usize) -> Result<PathIndex, OpenError> {
    let short = OpenError::Short { len: bytes.len(), needed: HEADER_BYTES };
    let header = bytes.get(..HEADER_BYTES).ok_or(short)?;
    if header[0] != VERSION {
        return Err(OpenError::Version { found: header[0], supported: VERSION });
    }
    let mut fields = [0; 8];
    for (field, bytes) in fields.iter_mut().zip(header.as_chunks().0) {
        let value = u32::try_from(u64::from_le_bytes(*bytes));
        *field = value.map_err(|_| OpenError::Wrong("header"))? as usize;
    }
    let [version, rows, names, name_bytes, terms, term_bytes, listed, marked] = fields;
    need(version == usize::from(VERSION), "header")?;
    need(rows == row_count, "row count")?;
    let mut rest = Rest { bytes, at: HEADER_BYTES };
    let mut index = PathIndex {
        row_count,
        names: take_dictionary(&mut rest, names + 1, (names, name_bytes))?,
        children: rest.take(names)?,
        terms: take_dictionary(&mut rest, names + 1, (terms, term_bytes))?,
        row_starts: rest.take(terms + 1)?,
        rows: rest.take(listed)?,
        cumulatives: Vec::new(),
    };
    let leads_on = |path| {
        index.children[index.names.of(path)]
            .iter()
            .all(|to| (path + 1..=names).contains(&(*to as usize)))
    };
    need((0..=names).all(leads_on), "tree of paths")?;
    need(divides(&index.row_starts, terms, listed), "list of terms")?;
    need(index.rows.iter().max().is_none_or(|last| (*last as usize) < row_count), "set of rows")?;
    for &[path, steps] in rest.take::<u32>(2 * marked)?.as_chunks().0 {
        let places = rest.take::<u32>(steps as usize)?;
        let words = rest.take(places.len() * words::word_count(row_count))?;
        let is_next = index.cumulatives.last().is_none_or(|(last, _)| *last < path);
        let len = (path as usize <= names).then(|| number(index.places(path as usize).len()));
        let is_whole = len.is_some() && places.last().copied() == len && places.is_sorted();
        need(is_next && is_whole, "list of cumulative bits")?;
        index.cumulatives.push((path, Cumulative { places, words }));
    }
    need(rest.at == bytes.len(), "length")?;
    Ok(index)
}

fn take_dictionary(
    rest: &mut Rest<'_>,
    owners: usize,
    (entries, bytes): (usize, usize),
) -> Result<Dictionary, OpenError> {
    let (firsts, starts) = (rest.take(owners + 1)?, rest.take(entries + 1)?);
    let dictionary = Dictionary { firsts, starts, bytes: rest.take(bytes)? };
    need(dictionary.is_whole(owners, entries), "dictionary")?;
    Ok(dictionary)
}

fn need(holds: bool, part: &'static str) -> Result<(), OpenError> {
    if holds { Ok(()) } else { Err(OpenError::Wrong(part)) }
}
