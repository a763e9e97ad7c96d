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
use super::list::{List, prefetch_start};
use std::cmp::Ordering;
use std::ops::Range;
use vicinal_distance::prefetch;

const RUN_KEYS: usize = 16;

/// The runs from one fence to the next. Their prefixes fill four cache lines.
const FENCE_RUNS: usize = 32;

#[derive(Clone, Copy)]
pub(crate) struct Dictionary<'a> {
    key_count: usize,
    prefixes: &'a [[u8; 8]],
    offsets: &'a [[u8; 8]],
    runs: &'a [u8],
    sections: &'a Sections,
    /// Its [fences](Self::fences), or none.
    fences: &'a [u64],
}

/// Reads keys in their order.
pub(crate) struct Entries<'a> {
    dictionary: Dictionary<'a>,
    next: usize,
    key: Vec<u8>,
    /// What follows the last key, and the offsets behind its list and its positions.
    run: &'a [u8],
    offsets: [usize; 2],
}

/// The fields of one key.
struct Entry<'a> {
    shared: usize,
    own: &'a [u8],
    row_count: u32,
    list_bytes: usize,
    positions_bytes: usize,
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
        Some(Self { key_count, prefixes, offsets, runs, sections, fences: &[] })
    }

    /// A sample of the prefixes that is small enough to stay in the cache. It is not stored.
    pub(crate) fn fences(self) -> impl Iterator<Item = u64> {
        self.prefixes.iter().step_by(FENCE_RUNS).skip(1).map(|prefix| first_bytes(prefix))
    }

    pub(crate) fn with_fences(self, fences: &'a [u64]) -> Self {
        Self { fences, ..self }
    }

    pub(crate) fn entries(self) -> Entries<'a> {
        let key = Vec::with_capacity(64);
        Entries { dictionary: self, next: 0, key, run: &[], offsets: [0; 2] }
    }

    pub(crate) fn find(self, key: &[u8]) -> Option<List<'a>> {
        let run = self.run_of(key)?;
        let (mut bytes, [mut list, mut positions]) = self.run(run)?;
        prefetch_start(bytes);
        // No key is put together. `matched` is what the key before shares with the wanted one.
        let mut matched = 0;
        for _ in 0..RUN_KEYS.min(self.key_count - run * RUN_KEYS) {
            let entry = Entry::take(&mut bytes)?;
            if entry.shared < matched {
                return None;
            }
            if entry.shared == matched {
                let wanted = &key[matched..];
                let same = entry.own.iter().zip(wanted).take_while(|(a, b)| a == b).count();
                match entry.own.get(same).cmp(&wanted.get(same)) {
                    Ordering::Less => matched += same,
                    Ordering::Equal => return entry.list(self.sections, [list, positions]),
                    Ordering::Greater => return None,
                }
            }
            list = list.checked_add(entry.list_bytes)?;
            positions = positions.checked_add(entry.positions_bytes)?;
        }
        None
    }

    /// The last run that begins with no later key.
    fn run_of(self, key: &[u8]) -> Option<usize> {
        let number = |bytes: [u8; 8]| u64::from_le_bytes(bytes).swap_bytes();
        let wanted = first_bytes(key);
        let fence = self.fences.partition_point(|of| *of <= wanted);
        let start = FENCE_RUNS * fence;
        let end = if fence < self.fences.len() { start + FENCE_RUNS } else { self.prefixes.len() };
        let near = &self.prefixes[start..end];
        prefetch(near);
        prefetch(&self.offsets[start..end]);
        // The runs before `low` begin with no later key, and those from `high` on with a later one.
        let mut high = start + near.partition_point(|of| number(*of) <= wanted);
        let mut low = high;
        if number(*self.prefixes[..high].last()?) == wanted {
            let from = if number(self.prefixes[start]) < wanted { start } else { 0 };
            low = from + self.prefixes[from..high].partition_point(|of| number(*of) < wanted);
        }
        while low < high {
            let middle = low.midpoint(high);
            let first = Entry::take(&mut self.run(middle)?.0)?;
            if first.own <= key { low = middle + 1 } else { high = middle }
        }
        low.checked_sub(1)
    }

    /// The entries of a run and all after it, and the offsets of its first list and positions.
    #[inline]
    fn run(self, run: usize) -> Option<(&'a [u8], [usize; 2])> {
        let mut bytes = self.runs.get(u64::from_le_bytes(self.offsets[run]).try_into().ok()?..)?;
        let offsets = [take_varint(&mut bytes)?, take_varint(&mut bytes)?];
        Some((bytes, offsets))
    }
}

impl<'a> Entry<'a> {
    #[inline(always)]
    fn take(bytes: &mut &'a [u8]) -> Option<Self> {
        let (shared, own): (_, usize) = (take_varint(bytes)?, take_varint(bytes)?);
        Some(Self {
            shared,
            own: bytes.split_off(..own)?,
            row_count: take_varint(bytes)?,
            list_bytes: take_varint(bytes)?,
            positions_bytes: take_varint(bytes)?,
        })
    }

    #[inline]
    fn list(&self, of: &'a Sections, [list, positions]: [usize; 2]) -> Option<List<'a>> {
        let positions = of.positions.get(positions..)?.get(..self.positions_bytes)?;
        List::decode(self.row_count, of.lists.get(list..)?.get(..self.list_bytes)?, positions)
    }
}

impl<'a> Entries<'a> {
    /// Goes to the next key, and returns its list. None at the end, or if the bytes are wrong.
    #[inline]
    pub(crate) fn advance(&mut self) -> Option<List<'a>> {
        if self.next >= self.dictionary.key_count {
            return None;
        }
        if self.next.is_multiple_of(RUN_KEYS) {
            (self.run, self.offsets) = self.dictionary.run(self.next / RUN_KEYS)?;
            self.key.clear();
        }
        self.next += 1;
        let entry = Entry::take(&mut self.run)?;
        self.key.truncate(entry.shared);
        self.key.extend_from_slice(entry.own);
        let list = entry.list(self.dictionary.sections, self.offsets)?;
        self.offsets[0] += entry.list_bytes;
        self.offsets[1] += entry.positions_bytes;
        Some(list)
    }

    /// Goes to the first later key that is not below `wanted`, and returns its list.
    pub(crate) fn advance_to(&mut self, wanted: &[u8]) -> Option<List<'a>> {
        let next_run = self.dictionary.prefixes.get(self.next / RUN_KEYS + 1);
        if next_run.is_some_and(|first| first_bytes(first) <= first_bytes(wanted)) {
            let run = self.dictionary.run_of(wanted).unwrap_or(0);
            self.next = self.next.max(run * RUN_KEYS);
        }
        loop {
            let list = self.advance()?;
            if self.key() >= wanted {
                return Some(list);
            }
        }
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

/// The first bytes of a key, as a number that sorts as they do.
pub(crate) fn first_bytes(key: &[u8]) -> u64 {
    u64::from_le_bytes(prefix(key)).swap_bytes()
}

fn prefix(key: &[u8]) -> [u8; 8] {
    std::array::from_fn(|at| key.get(at).copied().unwrap_or(0))
}
