//! The writer's state of a shard's segments.

use super::deletions::Deletions;
use super::notes::WriteNote;
use super::requests::RequestWindow;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Instant;

use vicinal_segment::{
    Chunk, CompiledFilter, MemorySegment, SealedView, SegmentView, Sought, Source, Tombstone, View,
    ViewEnd,
};
use vicinal_storage::LogPosition;
use vicinal_types::{ColumnId, Schema, SegmentId, SegmentLimits, ShardId, SlotRange, Version};

/// From this size on, growing segments are sealed once most of their rows are replaced or deleted.
/// Only that frees their memory.
const MOSTLY_DEAD_BYTES_MIN: u64 = 8 << 20;

/// The state built by all applied writes.
#[derive(Debug)]
pub(crate) struct State {
    /// Sealed segments, oldest first.
    pub(crate) sealed: Vec<SealedState>,
    /// Frozen segments, oldest first, then the growing ones.
    pub(crate) memory: Vec<MemorySegment>,
    /// Segments whose files cannot be read, with the reason.
    pub(crate) damaged: Vec<String>,
    /// Outcomes of writes with request ids.
    pub(crate) requests: RequestWindow,
    /// The writes that the manifest's files lack, oldest first.
    pub(crate) notes: Vec<WriteNote>,
    /// The wall clock of the last write before them. 0 if it is not known.
    pub(crate) flushed_write_micros: u64,
    /// The last applied entry.
    pub(crate) applied: LogPosition,
    /// The manifest's files hold every write up to this Raft index. After a crash, later writes are
    /// replayed from the log.
    pub(crate) durable: u64,
    /// The index of the last write that needed each of the levels of the log.
    pub(crate) last_extended: [u64; 4],
    /// The index of the last update that copied values which a merge may take to the store, without
    /// carrying them.
    pub(crate) last_uncarried: u64,
    /// Whether an update since the last freeze was too large to carry its values.
    pub(crate) is_freeze_due: bool,
    /// When the first write since the last freeze was applied.
    pub(crate) first_change: Option<Instant>,
    /// For each column, the last write whose effect depends on its values.
    last_read: BTreeMap<ColumnId, u64>,
    /// Counts rows that are deleted and not replaced.
    pub(crate) deletions: Deletions,
    /// The splits that its slots have been through, oldest first.
    pub(crate) splits: Vec<PastSplit>,
    /// Whether it still has the rows that the last split gives away.
    pub(crate) has_both_halves: bool,
    /// The rows that have got a proxy when they were written, since the shard was opened.
    pub(crate) successors_written: u64,
    /// Views published so far.
    pub(crate) published: u64,
    next_segment: SegmentId,
    shard: ShardId,
    /// The bug that a test planted.
    pub(crate) bug: Option<vicinal_storage::Bug>,
}

/// A sealed segment with the tombstones that its next file must hold.
#[derive(Debug)]
pub(crate) struct SealedState {
    pub(crate) view: SealedView,
    /// All deletions of its rows, in order.
    pub(crate) tombstones: Vec<Tombstone>,
    /// The digest of its rows. Only replicated shards compute it.
    pub(crate) digest: Option<u64>,
    /// The runs of tenants that have moved to other segments. They count as deleted, without tombstones.
    pub(crate) moved: Vec<Range<u32>>,
}

/// A split that a shard, or a parent of it, has applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct PastSplit {
    /// The index of its command.
    pub(crate) index: u64,
    /// The slots before it.
    pub(crate) slots: SlotRange,
    /// The child's first slot, for a recovery whose catalogue lacks the split. Not all manifests have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) slot: Option<u16>,
}

/// Where a live row is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LiveRow {
    /// The segment's position among those in memory, and the row.
    Memory(usize, u32),
    /// The segment's position among the sealed ones, and the row.
    Sealed(usize, u32),
}

impl SealedState {
    /// The tombstones of writes up to a Raft index.
    pub(crate) fn tombstones_up_to(&self, index: u64) -> &[Tombstone] {
        let end = self.tombstones.partition_point(|tombstone| tombstone.version.index <= index);
        &self.tombstones[..end]
    }
}

impl State {
    /// The state that a manifest describes; the log's tail is applied to it.
    pub(crate) fn new(
        shard: ShardId,
        sealed: Vec<SealedState>,
        damaged: Vec<String>,
        requests: RequestWindow,
        applied: LogPosition,
        next_segment: SegmentId,
    ) -> Self {
        let mut state = Self {
            sealed,
            memory: Vec::new(),
            damaged,
            requests,
            applied,
            notes: Vec::new(),
            flushed_write_micros: 0,
            durable: applied.index,
            last_extended: [0; _],
            last_uncarried: 0,
            is_freeze_due: false,
            first_change: None,
            last_read: BTreeMap::new(),
            deletions: Deletions::default(),
            splits: Vec::new(),
            has_both_halves: false,
            successors_written: 0,
            published: 0,
            next_segment,
            shard,
            bug: None,
        };
        state.add_growing();
        state
    }

    /// The live row of a name.
    pub(crate) fn find(&self, sought: &Sought<'_>) -> Option<LiveRow> {
        for (at, segment) in self.memory.iter().enumerate().rev() {
            if let Some(row) = segment.find(sought).filter(|row| segment.view.is_live(*row)) {
                return Some(LiveRow::Memory(at, row));
            }
        }
        for (at, segment) in self.sealed.iter().enumerate().rev() {
            let row = segment.view.file.find(sought);
            if let Some(row) = row.filter(|row| segment.view.is_live(*row)) {
                return Some(LiveRow::Sealed(at, row));
            }
        }
        None
    }

    /// The block of rows that holds a row, and the row's place in it.
    pub(crate) fn source(&self, place: LiveRow) -> Source<'_> {
        match place {
            LiveRow::Memory(at, row) => {
                let (chunk, row) = self.memory[at].view.locate(row);
                (&chunk.rows, row)
            }
            LiveRow::Sealed(at, row) => (&self.sealed[at].view.file.rows, row),
        }
    }

    /// Whether a row is sealed, or is about to be. Its segment may then get ahead of the log.
    pub(crate) fn is_settled(&self, place: LiveRow) -> bool {
        match place {
            LiveRow::Memory(at, _) => self.memory[at].frozen_at.is_some(),
            LiveRow::Sealed(..) => true,
        }
    }

    /// Deletes a live row that is not being replaced.
    pub(crate) fn remove(&mut self, place: LiveRow, version: Version) {
        self.deletions.count_one();
        self.delete(place, version);
    }

    /// Deletes a live row.
    pub(crate) fn delete(&mut self, place: LiveRow, version: Version) {
        let proxy = match place {
            LiveRow::Memory(at, row) => self.memory[at].delete(row, version),
            LiveRow::Sealed(at, row) => {
                self.sealed[at].tombstones.push(Tombstone { row, version });
                self.sealed[at].view.delete(row)
            }
        };
        proxy.into_iter().for_each(|proxy| self.free_proxy(proxy));
    }

    /// The segments that take rows, newest first: one for each combination of vector columns.
    pub(crate) fn all_growing(&mut self) -> impl Iterator<Item = &mut MemorySegment> {
        self.memory.iter_mut().rev().take_while(|segment| segment.frozen_at.is_none())
    }

    /// Adds rows to the growing segment with the same vector columns, or to a new one.
    pub(crate) fn append(&mut self, chunk: Chunk, schema: &Schema) {
        let proxies = self.take_proxies(&chunk, schema);
        let fits = |segment: &&mut MemorySegment| {
            let first = segment.view.chunks.first();
            first.is_none_or(|first| first.chunk.rows.has_vectors_of(&chunk.rows, schema))
        };
        if let Some(segment) = self.all_growing().find(fits) {
            return segment.push(chunk, &proxies);
        }
        self.add_growing();
        self.growing().view.is_sibling = true;
        self.growing().push(chunk, &proxies);
    }

    /// The newest growing segment.
    pub(crate) fn growing(&mut self) -> &mut MemorySegment {
        self.memory.last_mut().expect("there is always a growing segment")
    }

    fn still_growing(&self) -> impl Iterator<Item = &MemorySegment> {
        self.memory.iter().rev().take_while(|segment| segment.frozen_at.is_none())
    }

    /// The number of the oldest growing segment. It rises with every freeze.
    pub(crate) fn first_growing(&self) -> SegmentId {
        self.still_growing().last().expect("there is always a growing segment").view.id
    }

    /// Whether the growing segments together have reached a limit, or hold mostly replaced rows.
    pub(crate) fn is_full(&self, limits: SegmentLimits) -> bool {
        let (mut rows, mut dead, mut bytes) = (0, 0, 0);
        for growing in self.still_growing() {
            rows += u64::from(growing.view.row_count);
            dead += u64::from(growing.view.deleted_count);
            bytes += growing.command_bytes + growing.copied_bytes;
        }
        let is_mostly_dead = 2 * dead > rows && bytes >= MOSTLY_DEAD_BYTES_MIN;
        rows >= limits.max_rows || bytes >= limits.max_bytes || is_mostly_dead || self.is_freeze_due
    }

    /// The sealed segments that have a digest.
    pub(crate) fn digests(&self) -> impl Iterator<Item = (SegmentId, u64)> {
        self.sealed.iter().filter_map(|of| Some((of.view.file.id, of.digest?)))
    }

    /// Freezes the growing segments at the last applied entry and starts another.
    pub(crate) fn freeze(&mut self) {
        let at = self.applied;
        self.all_growing().for_each(|segment| segment.freeze(at));
        (self.first_change, self.is_freeze_due) = (None, false);
        self.add_growing();
    }

    fn add_growing(&mut self) {
        let id = self.take_segment();
        self.memory.push(MemorySegment::new(self.shard, id));
    }

    /// A number for a new segment.
    pub(crate) fn take_segment(&mut self) -> SegmentId {
        let id = self.next_segment;
        self.next_segment = SegmentId(id.0 + 1);
        id
    }

    /// The place of a sealed segment.
    pub(crate) fn sealed_at(&self, id: SegmentId) -> Option<usize> {
        self.sealed.iter().position(|segment| segment.view.file.id == id)
    }

    /// The splits that have been applied.
    pub(crate) fn split_count(&self) -> u32 {
        u32::try_from(self.splits.len()).expect("each split takes a slot")
    }

    /// A view of the state for searches.
    pub(crate) fn view(&self) -> View {
        let sealed = self.sealed.iter().map(|segment| SegmentView::Sealed(segment.view.clone()));
        let memory = self.memory.iter().map(|segment| SegmentView::Memory(segment.view.clone()));
        let written_micros = self.notes.last().map_or(self.flushed_write_micros, |of| of.micros);
        View {
            number: self.published,
            segments: sealed.chain(memory).collect(),
            damaged: self.damaged.clone(),
            splits: self.ended_split_count(),
            ends: vec![ViewEnd { shard: self.shard, index: self.shared_index(), written_micros }],
        }
    }

    /// The splits whose other halves it no longer has.
    pub(crate) fn ended_split_count(&self) -> u32 {
        self.split_count() - u32::from(self.has_both_halves)
    }

    /// The last applied index that means the same for all its rows. A child has its own log behind the split.
    pub(crate) fn shared_index(&self) -> u64 {
        self.splits
            .last()
            .filter(|_| self.has_both_halves)
            .map_or(self.applied.index, |of| of.index)
    }

    /// Notes that the write at `index` has filters.
    pub(crate) fn filtered<'a>(
        &mut self,
        index: u64,
        filters: impl Iterator<Item = &'a CompiledFilter>,
    ) {
        self.reads(index, filters.flat_map(CompiledFilter::reads));
    }

    /// Records that the effect of the write at `index` depends on these columns.
    pub(crate) fn reads(&mut self, index: u64, columns: impl Iterator<Item = ColumnId>) {
        self.last_read.extend(columns.map(|column| (column, index)));
    }

    /// Whether every write that reads a column that `schema` does not have is in
    /// the manifest's files.
    pub(crate) fn may_drop_columns(&self, schema: &Schema) -> bool {
        let is_there = |id: &ColumnId| schema.columns().iter().any(|column| column.id == *id);
        let mut dropped = self.last_read.iter().filter(|(id, _)| !is_there(id));
        dropped.all(|(_, index)| *index <= self.durable)
    }

    /// Bytes of commands that only the log holds.
    pub(crate) fn log_bytes(&self) -> u64 {
        self.memory.iter().map(|segment| segment.command_bytes).sum()
    }

    /// Bytes of the maps from ids to rows.
    pub(crate) fn id_map_bytes(&self) -> usize {
        self.memory.iter().map(MemorySegment::id_map_bytes).sum()
    }

    /// Bytes of tombstones, proxies, remembered requests and notes of writes.
    pub(crate) fn history_bytes(&self) -> usize {
        let of_segment = |segment: &SealedState| {
            let live = segment.view.live.as_ref().map_or(0, |live| live.len() / 8);
            let succession = segment.view.succession.as_ref().map_or(0, |of| of.bytes());
            segment.tombstones.capacity() * size_of::<Tombstone>() + live + succession
        };
        let early: usize = self.memory.iter().map(|of| size_of_val(&of.early_tombstones[..])).sum();
        self.sealed.iter().map(of_segment).sum::<usize>()
            + self.requests.bytes()
            + early
            + size_of_val(&self.notes[..])
    }
}
