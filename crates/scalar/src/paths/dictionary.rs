//! Byte strings that each belong to an owner, sorted by owner and bytes.

use arrow_buffer::ScalarBuffer;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The entries are numbered in their order.
#[derive(Clone, Debug)]
pub(super) struct Dictionary {
    /// The first entry of each owner, and their end.
    pub(super) firsts: ScalarBuffer<u32>,
    /// Where the bytes of each entry begin, and their end.
    pub(super) starts: ScalarBuffer<u32>,
    pub(super) bytes: ScalarBuffer<u8>,
}

/// A dictionary being made. Its entries are numbered as they come.
#[derive(Debug, Default)]
pub(super) struct Draft {
    table: HashTable<u32>,
    entries: Entries,
}

#[derive(Debug, Default)]
struct Entries {
    /// The owner of each, and the end of its bytes.
    ends: Vec<(u32, u32)>,
    bytes: Vec<u8>,
}

impl Dictionary {
    pub(super) fn get(&self, entry: usize) -> &[u8] {
        &self.bytes[self.starts[entry] as usize..self.starts[entry + 1] as usize]
    }

    /// The entries of an owner.
    pub(super) fn of(&self, owner: usize) -> Range<usize> {
        self.firsts[owner] as usize..self.firsts[owner + 1] as usize
    }

    pub(super) fn owner_of(&self, entry: usize) -> usize {
        self.firsts.partition_point(|first| *first as usize <= entry) - 1
    }

    pub(super) fn find(&self, owner: usize, bytes: &[u8]) -> Option<usize> {
        let entries = self.of(owner);
        let entry = self.first_not_below(entries.clone(), bytes);
        (entry < entries.end && self.get(entry) == bytes).then_some(entry)
    }

    /// The entries of an owner whose bytes are in a range.
    pub(super) fn span(&self, owner: usize, range: &Range<Vec<u8>>) -> Range<usize> {
        let entries = self.of(owner);
        let start = self.first_not_below(entries.clone(), &range.start);
        // Most ranges hold one entry or none.
        let is_beyond = |entry: &usize| *entry >= entries.end || self.get(*entry) >= &range.end[..];
        let near = [start, start + 1].into_iter().find(is_beyond);
        start..near.unwrap_or_else(|| self.first_not_below(start + 2..entries.end, &range.end))
    }

    fn first_not_below(&self, Range { mut start, mut end }: Range<usize>, bytes: &[u8]) -> usize {
        while start < end {
            let middle = start.midpoint(end);
            if self.get(middle) < bytes {
                start = middle + 1;
            } else {
                end = middle;
            }
        }
        start
    }

    pub(super) fn bytes(&self) -> usize {
        4 * (self.firsts.len() + self.starts.len()) + self.bytes.len()
    }

    /// Whether it has so many owners and entries, and every read is in bounds.
    pub(super) fn is_whole(&self, owners: usize, entries: usize) -> bool {
        divides(&self.firsts, owners, entries) && divides(&self.starts, entries, self.bytes.len())
    }
}

/// Whether `starts` cut `len` things into `parts` stretches.
pub(super) fn divides(starts: &[u32], parts: usize, len: usize) -> bool {
    starts.len() == parts + 1
        && starts[0] == 0
        && starts[parts] as usize == len
        && starts.is_sorted()
}

/// A count or position. Columns have less than 2 GiB, and the entries of a build are limited.
pub(super) fn number(count: usize) -> u32 {
    u32::try_from(count).expect("an index of paths has 32-bit positions")
}

impl Draft {
    pub(super) fn len(&self) -> usize {
        self.entries.ends.len()
    }

    /// The number of an entry. It is added if it is new.
    pub(super) fn number_of(&mut self, owner: u32, bytes: &[u8]) -> u32 {
        let hash = |(owner, bytes): (u32, &[u8])| xxh3_64_with_seed(bytes, owner.into());
        let entries = &self.entries;
        let is_it = |entry: &u32| entries.get(*entry) == (owner, bytes);
        match self.table.entry(hash((owner, bytes)), is_it, |entry| hash(entries.get(*entry))) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(free) => {
                let entry = *free.insert(number(self.entries.ends.len())).get();
                self.entries.bytes.extend_from_slice(bytes);
                self.entries.ends.push((owner, number(self.entries.bytes.len())));
                entry
            }
        }
    }

    /// The dictionary, and the number that each of its entries had in the draft.
    pub(super) fn finish(self, owners: usize) -> (Dictionary, Vec<u32>) {
        let Self { table, entries } = self;
        drop(table);
        let mut order: Vec<u32> = (0..number(entries.ends.len())).collect();
        order.sort_unstable_by_key(|entry| entries.get(*entry));
        let (mut firsts, mut starts) = (Vec::with_capacity(owners + 1), vec![0]);
        let mut all = Vec::with_capacity(entries.bytes.len());
        for (at, (owner, bytes)) in (0..).zip(order.iter().map(|entry| entries.get(*entry))) {
            firsts.resize(owner as usize + 1, at);
            all.extend_from_slice(bytes);
            starts.push(number(all.len()));
        }
        firsts.resize(owners + 1, number(order.len()));
        (Dictionary { firsts: firsts.into(), starts: starts.into(), bytes: all.into() }, order)
    }
}

impl Entries {
    fn get(&self, entry: u32) -> (u32, &[u8]) {
        let start = entry.checked_sub(1).map_or(0, |before| self.ends[before as usize].1);
        let (owner, end) = self.ends[entry as usize];
        (owner, &self.bytes[start as usize..end as usize])
    }
}
