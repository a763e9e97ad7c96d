//! The proxies of a segment's rows, by the row and by the proxy.
//!
//! The table consists of blocks that never change, so views share them. Small blocks are put together as
//! they come, like the chunks of a growing segment.

use super::number;
use std::sync::{Arc, OnceLock};
use vicinal_types::{Bitmap, SegmentId};

/// The rows of a block at most. The first search that needs a block sorts it, in about a millisecond.
const BLOCK_ROWS_MAX: u32 = 1 << 15;

/// A deleted row of a sealed segment, its *host*, that has the name and the vectors of a later row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proxy {
    /// The host.
    pub segment: SegmentId,
    /// The row in it.
    pub row: u32,
}

/// The proxies of some rows.
#[derive(Clone, Debug, Default)]
pub struct ProxyTable {
    hosts: Vec<SegmentId>,
    /// By ascending rows, which do not overlap.
    blocks: Vec<Arc<Block>>,
}

/// A proxy with the position of its host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry {
    pub(super) host: u32,
    row: u32,
}

#[derive(Debug)]
struct Block {
    first_row: u32,
    /// One for each row.
    entries: Vec<Entry>,
    /// The positions of the entries that are set, in the order of the entries and then of the rows.
    sorted: OnceLock<Box<[u16]>>,
}

const _: () = assert!(BLOCK_ROWS_MAX <= 1 << u16::BITS, "positions in a block have 16 bits");

impl Entry {
    const NONE: Self = Self { host: u32::MAX, row: u32::MAX };
}

impl FromIterator<Option<Proxy>> for ProxyTable {
    /// Takes the proxy of each row, from row 0 on.
    fn from_iter<I: IntoIterator<Item = Option<Proxy>>>(proxies: I) -> Self {
        let mut table = Self::default();
        table.push(0, proxies.into_iter());
        table
    }
}

impl ProxyTable {
    /// Whether no row has a proxy.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// The segments of the proxies.
    pub fn hosts(&self) -> &[SegmentId] {
        &self.hosts
    }

    /// The proxy of a row, if it has one.
    pub fn get(&self, row: u32) -> Option<Proxy> {
        self.entry(row).map(|entry| self.proxy(entry))
    }

    /// The rows that have a proxy, ascending.
    pub fn iter(&self) -> impl Iterator<Item = (u32, Proxy)> {
        self.entries().map(|(row, entry)| (row, self.proxy(entry)))
    }

    /// The same rows with other proxies, or without.
    #[must_use]
    pub fn changed(&self, change: impl Fn(Proxy) -> Option<Proxy>) -> Self {
        let mut table = Self::default();
        for block in &self.blocks {
            let entries = block.entries.iter().map(|of| Some(*of).filter(|of| *of != Entry::NONE));
            table.push(block.first_row, entries.map(|entry| change(self.proxy(entry?))));
        }
        table
    }

    /// Adds the proxies of consecutive rows behind all others.
    pub(super) fn push(
        &mut self,
        mut first_row: u32,
        proxies: impl Iterator<Item = Option<Proxy>>,
    ) {
        let mut proxies = proxies.peekable();
        while proxies.peek().is_some() {
            let some = proxies.by_ref().take(BLOCK_ROWS_MAX as usize);
            let entries =
                Vec::from_iter(some.map(|of| of.map_or(Entry::NONE, |of| self.enter(of))));
            let block = Block { first_row, entries, sorted: OnceLock::new() };
            first_row = block.end();
            if block.entries.iter().any(|entry| *entry != Entry::NONE) {
                self.blocks.push(Arc::new(block));
                self.merge_tail();
            }
        }
    }

    fn enter(&mut self, Proxy { segment, row }: Proxy) -> Entry {
        let host = self.host_at(segment).unwrap_or_else(|| {
            self.hosts.push(segment);
            number(self.hosts.len() - 1)
        });
        Entry { host, row }
    }

    fn merge_tail(&mut self) {
        while let [.., left, right] = &self.blocks[..] {
            let added = right.end() - left.end();
            if right.end() - left.first_row > BLOCK_ROWS_MAX
                || number(left.entries.len()) > 2 * added
            {
                break;
            }
            let mut entries = Vec::with_capacity((right.end() - left.first_row) as usize);
            entries.extend_from_slice(&left.entries);
            entries.resize((right.first_row - left.first_row) as usize, Entry::NONE);
            entries.extend_from_slice(&right.entries);
            let block = Block { first_row: left.first_row, entries, sorted: OnceLock::new() };
            self.blocks.truncate(self.blocks.len() - 2);
            self.blocks.push(Arc::new(block));
        }
    }

    pub(super) fn host_at(&self, segment: SegmentId) -> Option<u32> {
        self.hosts.iter().position(|host| *host == segment).map(number)
    }

    pub(super) fn proxy(&self, Entry { host, row }: Entry) -> Proxy {
        Proxy { segment: self.hosts[host as usize], row }
    }

    pub(super) fn entry(&self, row: u32) -> Option<Entry> {
        let after = self.blocks.partition_point(|block| block.first_row <= row);
        let block = &self.blocks[after.checked_sub(1)?];
        let entry = block.entries.get((row - block.first_row) as usize)?;
        Some(*entry).filter(|entry| *entry != Entry::NONE)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = (u32, Entry)> {
        let all =
            self.blocks.iter().flat_map(|of| (of.first_row..).zip(of.entries.iter().copied()));
        all.filter(|(_, entry)| *entry != Entry::NONE)
    }

    /// Visits the entries of some rows, all of which have one. Their set begins at `first_row`.
    #[inline]
    pub(super) fn each_of(
        &self,
        rows: &Bitmap,
        first_row: u32,
        mut visit: impl FnMut(u32, usize, u32),
    ) {
        for block in &self.blocks {
            let [start, end] =
                [block.first_row, block.end()].map(|of| of.saturating_sub(first_row));
            for row in rows.iter_in(start..end) {
                let entry = block.entries[(first_row + row - block.first_row) as usize];
                visit(row, entry.host as usize, entry.row);
            }
        }
    }

    /// The last row of each block that has a proxy, the latest block first.
    pub(super) fn latest_with(&self, proxy: Proxy) -> impl Iterator<Item = u32> {
        let sought = self.host_at(proxy.segment).map(|host| Entry { host, row: proxy.row });
        let blocks = if sought.is_some() { &self.blocks[..] } else { &[] };
        blocks.iter().rev().filter_map(move |block| block.last_with(sought?))
    }

    pub(super) fn bytes(&self) -> usize {
        let rows: usize = self.blocks.iter().map(|block| block.entries.len()).sum();
        rows * (size_of::<Entry>() + size_of::<u16>())
    }
}

impl Block {
    fn end(&self) -> u32 {
        self.first_row + number(self.entries.len())
    }

    fn last_with(&self, sought: Entry) -> Option<u32> {
        let entry = |at: &u16| self.entries[usize::from(*at)];
        let sorted = self.sorted.get_or_init(|| {
            let all = self.entries.iter().copied().zip(0..=u16::MAX);
            let mut set = Vec::from_iter(all.filter(|(entry, _)| *entry != Entry::NONE));
            set.sort_unstable();
            set.into_iter().map(|(_, at)| at).collect()
        });
        let at = sorted[..sorted.partition_point(|at| entry(at) <= sought)].last()?;
        (entry(at) == sought).then_some(self.first_row + u32::from(*at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_table_is_a_list_of_proxies(
            writes in prop::collection::vec((0..20_000_u32, 1..40_000_u32, 1..5_u32), 1..6),
        ) {
            let mut table = ProxyTable::default();
            let mut listed = Vec::new();
            for (gap, len, step) in writes {
                listed.resize(listed.len() + gap as usize, None);
                let first_row = number(listed.len());
                let proxy = |row: u32| Proxy { segment: SegmentId(u64::from(row % 3)), row: row % 1_000 };
                let new = (first_row..first_row + len).map(|row| (row % step == 0).then(|| proxy(row)));
                table.push(first_row, new.clone());
                listed.extend(new);
            }
            let expected = Vec::from_iter((0..).zip(&listed).filter_map(|(row, of)| Some((row, (*of)?))));
            prop_assert!(table.iter().eq(expected.iter().copied()));
            prop_assert!((0..).zip(&listed).all(|(row, proxy)| table.get(row) == *proxy));
            for (_, proxy) in expected.iter().step_by(4_999) {
                let last = expected.iter().rfind(|(_, other)| other == proxy).map(|(row, _)| *row);
                prop_assert_eq!(table.latest_with(*proxy).next(), last);
            }
            let even = table.changed(|proxy| (proxy.row % 2 == 0).then_some(proxy));
            prop_assert!(even.iter().eq(expected.iter().copied().filter(|(_, of)| of.row % 2 == 0)));
        }
    }
}
