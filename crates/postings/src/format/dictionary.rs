//! The keys in the order of their bytes, in runs of 16.
//!
//! | bytes   | field                                                                    |
//! |--------:|--------------------------------------------------------------------------|
//! | 8 a run | the first bytes of its first key, filled with zeros                      |
//! | 8 a run | its offset among the runs                                                |
//! |         | the runs                                                                 |
//!
//! A run begins with the offsets of its first list and of its first positions. Each key then has
//! the bytes that it shares with the key before, the count of its other bytes, those bytes, its
//! rows, and the bytes of its list and of its positions. All these numbers are varints.

use super::Sections;
use super::bits::{put_varint, take_varint};
use super::list::List;
use std::cmp::Ordering;
use std::ops::Range;

const RUN_KEYS: usize = 16;

#[derive(Clone, Copy)]
pub(crate) struct Dictionary<'a> {
    key_count: usize,
    prefixes: &'a [[u8; 8]],
    offsets: &'a [[u8; 8]],
    runs: &'a [u8],
    sections: &'a Sections,
}

/// Reads keys in their order.
pub(crate) struct Entries<'a> {
    dictionary: Dictionary<'a>,
    next: usize,
    key: Vec<u8>,
    /// What follows the last key, its list and its positions.
    run: &'a [u8],
    lists: &'a [u8],
    positions: &'a [u8],
}

#[derive(Default)]
pub(super) struct DictionaryWriter {
    pub(super) key_count: usize,
    prefixes: Vec<u8>,
    offsets: Vec<u8>,
    runs: Vec<u8>,
    last_key: Vec<u8>,
}

/// Where a key's list lies.
pub(super) struct Place {
    pub(super) row_count: usize,
    pub(super) list: Range<usize>,
    pub(super) positions: Range<usize>,
}

impl<'a> Dictionary<'a> {
    pub(crate) fn new(sections: &'a Sections, key_count: usize) -> Option<Self> {
        let (mut runs, bytes) = (&sections.dictionary[..], 8 * key_count.div_ceil(RUN_KEYS));
        let prefixes = runs.split_off(..bytes)?.as_chunks().0;
        let offsets = runs.split_off(..bytes)?.as_chunks().0;
        Some(Self { key_count, prefixes, offsets, runs, sections })
    }

    pub(crate) fn entries(self) -> Entries<'a> {
        let key = Vec::with_capacity(64);
        Entries { dictionary: self, next: 0, key, run: &[], lists: &[], positions: &[] }
    }

    pub(crate) fn find(self, key: &[u8]) -> Option<List<'a>> {
        let number = |bytes: [u8; 8]| u64::from_le_bytes(bytes).swap_bytes();
        let (wanted, mut entries) = (number(prefix(key)), self.entries());
        // The runs before `low` begin with no later key, and those from `high` on with a later one.
        let mut high = self.prefixes.partition_point(|of| number(*of) <= wanted);
        let mut low = high;
        if number(*self.prefixes[..high].last()?) == wanted {
            low = self.prefixes[..high].partition_point(|of| number(*of) < wanted);
        }
        while low < high {
            let middle = low.midpoint(high);
            entries.next = middle * RUN_KEYS;
            entries.advance()?;
            if entries.key() <= key { low = middle + 1 } else { high = middle }
        }
        entries.next = low.checked_sub(1)? * RUN_KEYS;
        loop {
            let list = entries.advance()?;
            // Keys differ early, so a loop is quicker than a call.
            match entries.key().iter().cmp(key) {
                Ordering::Less => {}
                Ordering::Equal => return Some(list),
                Ordering::Greater => return None,
            }
        }
    }
}

impl<'a> Entries<'a> {
    /// Goes to the next key, and returns its list. None at the end, or if the bytes are wrong.
    #[inline]
    pub(crate) fn advance(&mut self) -> Option<List<'a>> {
        let Dictionary { key_count, offsets, runs, sections, .. } = self.dictionary;
        if self.next >= key_count {
            return None;
        }
        if self.next.is_multiple_of(RUN_KEYS) {
            self.run =
                runs.get(u64::from_le_bytes(offsets[self.next / RUN_KEYS]).try_into().ok()?..)?;
            self.lists = sections.lists.get(take_varint(&mut self.run)?..)?;
            self.positions = sections.positions.get(take_varint(&mut self.run)?..)?;
            self.key.clear();
        }
        self.next += 1;
        self.key.truncate(take_varint(&mut self.run)?);
        let own: usize = take_varint(&mut self.run)?;
        self.key.extend_from_slice(self.run.split_off(..own)?);
        let row_count = take_varint(&mut self.run)?;
        let list = self.lists.split_off(..take_varint::<usize>(&mut self.run)?)?;
        let positions = self.positions.split_off(..take_varint::<usize>(&mut self.run)?)?;
        List::decode(row_count, list, positions)
    }

    pub(crate) fn key(&self) -> &[u8] {
        &self.key
    }
}

impl DictionaryWriter {
    /// Adds a key that is greater than all before it.
    pub(super) fn push(&mut self, key: &[u8], place: &Place) {
        let put = |runs: &mut Vec<u8>, numbers: &[usize]| {
            numbers.iter().for_each(|number| put_varint(runs, *number as u64));
        };
        if self.key_count.is_multiple_of(RUN_KEYS) {
            self.prefixes.extend(prefix(key));
            self.offsets.extend((self.runs.len() as u64).to_le_bytes());
            put(&mut self.runs, &[place.list.start, place.positions.start]);
            self.last_key.clear();
        }
        let shared = key.iter().zip(&self.last_key).take_while(|(a, b)| a == b).count();
        put(&mut self.runs, &[shared, key.len() - shared]);
        self.runs.extend(&key[shared..]);
        put(&mut self.runs, &[place.row_count, place.list.len(), place.positions.len()]);
        key.clone_into(&mut self.last_key);
        self.key_count += 1;
    }

    pub(super) fn finish(self) -> Vec<u8> {
        [self.prefixes, self.offsets, self.runs].concat()
    }
}

fn prefix(key: &[u8]) -> [u8; 8] {
    std::array::from_fn(|at| key.get(at).copied().unwrap_or(0))
}
