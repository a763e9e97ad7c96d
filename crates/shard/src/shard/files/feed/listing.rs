//! The changes of a stretch of the log, in an order that all replicas share.
//!
//! Within a write they go by the version of the row that is written or deleted. The ordinals of a delete
//! by filter would not do, since they follow the segments that a replica had at the time.

use crate::erased::ErasedRows;
use crate::shard::files::manifest::PastErasure;
use crate::shard::write::WriteNote;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use vicinal_segment::{MemoryBudget, MemoryView, Rows, SegmentFile, Source, Tombstone};
use vicinal_types::{Result, SlotRange, TenantKey, Version};

/// A place in the changes of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedMark {
    /// A log index.
    pub index: u64,
    /// The time of the last write up to there, which tells one history from another. 0 if it is not known.
    pub micros: u64,
    /// If it lies inside the write at that index: the row of the last change before it.
    pub row: Option<Version>,
}

/// All changes of some consecutive writes. Their rows stay readable while it lives.
pub struct Listing {
    /// Its writes lie behind the start, up to and with the end.
    indexes: Range<u64>,
    slots: SlotRange,
    blocks: Vec<Option<Block>>,
    changes: Vec<ListedChange>,
    /// The time at its start, and the index and time of each write.
    times: (u64, Vec<(u64, u64)>),
    /// The erasures whose changes it lacks, since this node no longer has the names of their rows.
    gaps: Vec<PastErasure>,
}

/// What a write did to one name. It has at least one of the rows.
#[derive(Clone, Copy, Debug)]
pub struct ListedChange {
    /// The write.
    pub index: u64,
    row: Version,
    earlier: Option<Place>,
    later: Option<Place>,
}

pub(super) enum Block {
    File(Arc<SegmentFile>),
    Memory(MemoryView),
    Erased(Arc<ErasedRows>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    block: u32,
    row: u32,
}

/// The making or the end of a row. A row ends with the version of the one that replaces it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Event {
    version: Version,
    is_end: bool,
    place: Place,
}

/// A listing while it is made. Its end comes closer whenever it has too many rows.
pub(super) struct Gathering {
    indexes: Range<u64>,
    rows_max: usize,
    cut_at: usize,
    blocks: Vec<Block>,
    events: Vec<Event>,
    /// The first write behind the start, and the time of the one before it.
    first: (u64, u64),
    times: Vec<(u64, u64)>,
    gaps: Vec<PastErasure>,
}

impl FeedMark {
    /// The index up to which all changes lie before it.
    pub fn last_whole(self) -> u64 {
        self.index.saturating_sub(self.row.is_some().into())
    }
}

impl Listing {
    /// Whether a mark is of this history.
    pub fn knows(&self, mark: FeedMark) -> bool {
        let micros = self.micros_at(mark.index);
        mark.index <= self.indexes.end && (micros == mark.micros || micros.min(mark.micros) == 0)
    }

    /// Its changes behind a mark.
    pub fn behind(&self, mark: FeedMark) -> &[ListedChange] {
        let is_before =
            |of: &ListedChange| (of.index, of.row) <= (mark.index, mark.row.unwrap_or(of.row));
        &self.changes[self.changes.partition_point(is_before)..]
    }

    /// The mark behind so many of these changes. That is all of them, or at least one.
    pub fn advance(&self, mark: FeedMark, count: usize) -> FeedMark {
        let (passed, rest) = self.behind(mark).split_at(count);
        let (index, row) = match passed.last().zip(rest.first()) {
            Some((last, next)) => (last.index, (next.index == last.index).then_some(last.row)),
            None => (self.indexes.end, None),
        };
        FeedMark { index, micros: self.micros_at(index), row }
    }

    /// The time of the last write up to an index.
    pub fn micros_at(&self, index: u64) -> u64 {
        let (start, times) = &self.times;
        times[..times.partition_point(|of| of.0 <= index)].last().map_or(*start, |of| of.1)
    }

    /// The row that a name had before a change, and the one that it has afterwards.
    pub fn rows(&self, change: &ListedChange) -> [Option<Source<'_>>; 2] {
        let source = |of: Place| {
            self.blocks[of.block as usize].as_ref().expect("it is in use").source(of.row)
        };
        [change.earlier.map(source), change.later.map(source)]
    }

    /// Which of these two rows are erased, and have only their names.
    pub fn erased(&self, change: &ListedChange) -> [bool; 2] {
        let is_erased =
            |of: Place| matches!(self.blocks[of.block as usize], Some(Block::Erased(_)));
        [change.earlier.is_some_and(is_erased), change.later.is_some_and(is_erased)]
    }

    /// The time of an erasure, if it lacks deletes that a reader of these tenants needs after a mark.
    pub fn gap_micros(&self, mark: FeedMark, keys: Option<&[TenantKey]>) -> Option<u64> {
        let gap =
            self.gaps.iter().rfind(|gap| gap.last > mark.last_whole() && gap.scope.meets(keys));
        gap.map(|gap| gap.micros)
    }

    pub(super) fn serves(&self, after: u64, slots: SlotRange) -> bool {
        self.slots == slots && self.indexes.contains(&after)
    }
}

impl Block {
    fn source(&self, row: u32) -> Source<'_> {
        match self {
            Self::File(file) => (&file.rows, row),
            Self::Erased(erased) => (&erased.names, row),
            Self::Memory(memory) => {
                let (chunk, row) = memory.locate(row);
                (&chunk.rows, row)
            }
        }
    }

    /// Its parts that may have rows from behind an index, each with its first row.
    fn parts(&self, after: u64) -> Vec<(u32, &Rows)> {
        match self {
            Self::File(file) => vec![(0, &file.rows)],
            Self::Erased(erased) => vec![(0, &erased.names)],
            Self::Memory(memory) => {
                let all = memory.chunks.iter().map(|of| (of.first_row, &of.chunk.rows));
                all.filter(|(_, rows)| {
                    rows.versions.runs.last().is_some_and(|run| run.first.index > after)
                })
                .collect()
            }
        }
    }
}

impl Place {
    fn new(block: usize, row: u32) -> Self {
        Self { block: u32::try_from(block).expect("segments are few"), row }
    }
}

impl Gathering {
    pub(super) fn new(indexes: Range<u64>, rows_max: usize) -> Self {
        let (blocks, events, times) = Default::default();
        Self {
            indexes,
            rows_max,
            cut_at: 2 * rows_max,
            blocks,
            events,
            first: (u64::MAX, 0),
            times,
            gaps: Vec::new(),
        }
    }

    /// Whether it has one of these writes.
    pub(super) fn meets(&self, writes: RangeInclusive<u64>) -> bool {
        *writes.end() > self.indexes.start && *writes.start() <= self.indexes.end
    }

    pub(super) fn block_count(&self) -> usize {
        self.blocks.len()
    }

    pub(super) fn add_block(&mut self, block: Block) {
        self.blocks.push(block);
    }

    pub(super) fn add_made(&mut self, block: usize) {
        let blocks = std::mem::take(&mut self.blocks);
        for (offset, rows) in blocks[block].parts(self.indexes.start) {
            let runs = &rows.versions.runs;
            for (at, run) in runs.iter().enumerate() {
                let Version { index, ordinal } = run.first;
                if self.meets(index..=index) {
                    let rows =
                        run.first_row..runs.get(at + 1).map_or(rows.len(), |next| next.first_row);
                    self.add(rows.zip(ordinal..).map(|(row, ordinal)| Event {
                        version: Version { index, ordinal },
                        is_end: false,
                        place: Place::new(block, offset + row),
                    }));
                }
            }
        }
        self.blocks = blocks;
    }

    /// Adds tombstones that are in the order of their writes.
    pub(super) fn add_ended(
        &mut self,
        block: usize,
        ended: &[Tombstone],
        budget: &MemoryBudget,
    ) -> Result<()> {
        let Range { start, end } = &mut self.indexes;
        let ended = &ended[ended.partition_point(|of| of.version.index <= *start)..];
        *end = ended.get(self.rows_max).map_or(*end, |last| last.version.index.min(*end));
        let ended = &ended[..ended.partition_point(|of| of.version.index <= *end)];
        // Only a delete by filter has no limit.
        let bytes =
            (self.events.len() + ended.len()) * (size_of::<Event>() + size_of::<ListedChange>());
        if ended.len() > 2 * self.rows_max {
            budget.check_job("listing the rows that have changed", bytes as u64)?;
        }
        self.add(ended.iter().map(|of| Event {
            version: of.version,
            is_end: true,
            place: Place::new(block, of.row),
        }));
        Ok(())
    }

    /// Adds the rows of an erasure, or notes that they are missing.
    pub(super) fn add_erased(
        &mut self,
        erasure: &PastErasure,
        blocks: Option<Vec<Arc<ErasedRows>>>,
        budget: &MemoryBudget,
    ) -> Result<()> {
        self.gaps.extend(blocks.is_none().then(|| erasure.clone()));
        for rows in blocks.into_iter().flatten() {
            let block = self.block_count();
            self.add_block(Block::Erased(Arc::clone(&rows)));
            self.add_ended(block, &rows.ended, budget)?;
            self.add_made(block);
        }
        Ok(())
    }

    /// Adds consecutive writes, with the time of the one before them.
    pub(super) fn add_notes(&mut self, previous_micros: u64, notes: &[WriteNote]) {
        let (before, notes) =
            notes.split_at(notes.partition_point(|of| of.index <= self.indexes.start));
        let first = notes.first().map_or(u64::MAX, |of| of.index);
        if first <= self.first.0 {
            self.first = (first, before.last().map_or(previous_micros, |of| of.micros));
        }
        self.times.extend(
            notes
                .iter()
                .take_while(|of| of.index <= self.indexes.end)
                .map(|of| (of.index, of.micros)),
        );
    }

    fn add(&mut self, events: impl Iterator<Item = Event>) {
        self.events.extend(events);
        if self.events.len() > self.cut_at {
            let last =
                self.events.select_nth_unstable_by_key(self.rows_max, |of| of.version.index).1;
            self.indexes.end = self.indexes.end.min(last.version.index);
            self.events.retain(|of| of.version.index <= self.indexes.end);
            self.cut_at = 2 * self.events.len().max(self.rows_max);
        }
    }

    /// Up to its last split a shard also had other slots. The tombstones of a split are all in those.
    pub(super) fn finish(self, slots: SlotRange, last_split: u64) -> Listing {
        let Self { indexes, blocks, mut events, first, mut times, gaps, .. } = self;
        let source = |of: Place| blocks[of.block as usize].source(of.row);
        let is_own = |(rows, row): Source<'_>| slots.contains(rows.name(row).slot());
        events.retain(|of| {
            of.version.index <= indexes.end
                && (of.version.index > last_split || is_own(source(of.place)))
        });
        events.sort();
        let mut changes = Vec::new();
        for same in events.chunk_by(|a, b| a.version == b.version) {
            let Event { version, is_end, place } = same[0];
            let (index, mut ended) =
                (version.index, same.iter().filter(|of| of.is_end).map(|of| of.place));
            if is_end {
                changes.extend(ended.map(|place| {
                    let (rows, at) = source(place);
                    ListedChange {
                        index,
                        row: rows.versions.get(at),
                        earlier: Some(place),
                        later: None,
                    }
                }));
            } else {
                changes.push(ListedChange {
                    index,
                    row: version,
                    earlier: ended.next(),
                    later: Some(place),
                });
            }
        }
        changes.sort_by_key(|of| (of.index, of.row));
        changes.dedup_by_key(|of| (of.index, of.row));
        times.sort();
        let mut is_used = vec![false; blocks.len()];
        events.iter().for_each(|of| is_used[of.place.block as usize] = true);
        let blocks =
            blocks.into_iter().zip(is_used).map(|(block, is_used)| is_used.then_some(block));
        Listing { indexes, slots, blocks: blocks.collect(), changes, times: (first.1, times), gaps }
    }
}
