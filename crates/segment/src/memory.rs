//! A segment in memory: growing, or frozen and on its way to its file.
//!
//! Rows are appended as chunks that never change, so searches read them while
//! the next write is applied. Small chunks are put together as they come, like
//! the digits of a binary counter: a row is copied a logarithmic number of times
//! and there are few chunks to scan.

mod chunk;
mod graph;
mod retained;

pub use chunk::Chunk;
pub(crate) use chunk::ChunkIndexes;
pub(crate) use graph::Linked;
pub use graph::{GrowingGraph, Insertion};
pub use retained::Retained;

use crate::names::Sought;
use crate::rows::{ColumnSizes, Stretch};
use crate::succession::{Proxy, ProxyTable, Succession};
use crate::tombstones::Tombstone;
use hashbrown::HashTable;
use std::ops::Range;
use std::sync::Arc;
use vicinal_storage::LogPosition;
use vicinal_types::{Bitmap, ColumnId, SegmentId, ShardId, Version};

/// Chunks above this many rows are no longer merged. The size is large enough to scan at memory
/// speed, and small enough to copy between two writes.
const CHUNK_ROWS_MAX: u32 = 8_192;

/// If fewer than one row in so many is searched, they are scanned without codes, which are read for all rows.
const SPARSE_ONE_IN: u64 = 8;

/// Sets of rows grow in steps of so many.
const RESERVED_ROWS: usize = 65_536;

/// A search's view of a segment in memory.
#[derive(Clone, Debug)]
pub struct MemoryView {
    /// The segment's shard.
    pub shard: ShardId,
    /// The segment's number in its shard.
    pub id: SegmentId,
    /// Whether it has stopped taking rows.
    pub is_frozen: bool,
    /// Whether it grows beside the segment before it, for rows with other vector columns.
    /// Siblings are frozen and sealed together.
    pub is_sibling: bool,
    /// By ascending first row.
    pub chunks: Vec<PlacedChunk>,
    /// Its rows, deleted ones included.
    pub row_count: u32,
    /// The rows that are not deleted, or `None` if no row is deleted. The bitmap may be longer than
    /// the segment.
    pub live: Option<Arc<Bitmap>>,
    /// The number of deleted rows.
    pub deleted_count: u32,
    /// Graphs over the vector columns, once the segment is large enough.
    pub graphs: Vec<Arc<GrowingGraph>>,
    /// Set in the view of some tenants, where all other rows count as deleted. It has the number of
    /// those that live in its graphs.
    pub masked: Option<u64>,
    /// Its successors, if it has had any. Its graphs leave them out.
    pub succession: Option<Arc<Succession>>,
}

/// A chunk and where in its segment it begins.
#[derive(Clone, Debug)]
pub struct PlacedChunk {
    /// The number of its first row in the segment.
    pub first_row: u32,
    /// The rows.
    pub chunk: Arc<Chunk>,
}

/// A segment in memory with the map from ids to rows; one owner writes it.
#[derive(Debug)]
pub struct MemorySegment {
    /// The part that searches see.
    pub view: MemoryView,
    ids: HashTable<IdEntry>,
    /// Where it was frozen: it holds every row written up to here.
    pub frozen_at: Option<LogPosition>,
    /// Bytes of the commands applied while it grew: the log holds them until it
    /// is sealed.
    pub command_bytes: u64,
    /// Bytes of rows that commands copied from existing rows instead of carrying them.
    pub copied_bytes: u64,
    /// The column sizes of all rows.
    pub sizes: ColumnSizes,
    /// Deletions before it was frozen. These rows are not sealed, and go to the past.
    pub early_tombstones: Vec<Tombstone>,
    /// Deletions since.
    pub late_tombstones: Vec<Tombstone>,
}

#[derive(Debug)]
struct IdEntry {
    hash: u64,
    row: u32,
}

impl IdEntry {
    #[inline]
    fn is(&self, sought: &Sought<'_>, view: &MemoryView) -> bool {
        self.hash == sought.hash() && {
            let (chunk, row) = view.locate(self.row);
            chunk.rows.name(row) == sought.name
        }
    }
}

impl MemoryView {
    /// Whether its rows have vectors in a column.
    pub fn has_vectors(&self, column: ColumnId) -> bool {
        self.chunks.first().is_some_and(|placed| placed.chunk.rows.has_vectors(column))
    }

    /// The chunk that holds a row, and the row's place in it.
    #[inline]
    pub fn locate(&self, row: u32) -> (&Chunk, u32) {
        let after = self.chunks.partition_point(|placed| placed.first_row <= row);
        let placed = &self.chunks[after - 1];
        (&placed.chunk, row - placed.first_row)
    }

    /// Whether the row was not deleted.
    #[inline]
    pub fn is_live(&self, row: u32) -> bool {
        self.live.as_ref().is_none_or(|live| live.contains(row))
    }

    /// Rows that are not deleted.
    #[inline]
    pub fn live_count(&self) -> u64 {
        u64::from(self.row_count - self.deleted_count)
    }

    /// The rows that are not deleted, in a set that is as long as the segment.
    pub(crate) fn live_rows(&self) -> Bitmap {
        let all = || Bitmap::full(self.row_count as usize);
        self.live.as_ref().map_or_else(all, |live| live.cut(0, self.row_count))
    }

    /// The rows that a search for vectors compares: the live ones without the successors. `None` means all.
    pub fn searched(&self) -> Option<&Arc<Bitmap>> {
        self.succession.as_ref().map(|of| of.searched()).or(self.live.as_ref())
    }

    /// Their number.
    #[inline]
    pub fn searched_count(&self) -> u64 {
        self.live_count() - self.succession.as_ref().map_or(0, |of| of.successor_count().into())
    }

    /// The proxy of a row, deleted or not.
    pub fn proxy_of(&self, row: u32) -> Option<Proxy> {
        self.succession.as_ref()?.table().get(row)
    }

    /// How many of some rows need a place in a graph, or else are scanned. Deleted rows count unless the
    /// segment has successors.
    pub fn own_count(&self, rows: Range<u32>) -> u32 {
        let len = rows.end.min(self.row_count).saturating_sub(rows.start);
        let Some(succession) = &self.succession else { return len };
        let count = succession.searched().cut(rows.start, len).count();
        u32::try_from(count).expect("rows have 32-bit offsets")
    }

    /// Whether few of its rows are searched, since the others are successors or belong to other tenants.
    #[inline]
    pub fn is_sparse(&self) -> bool {
        (self.masked.is_some() || self.succession.is_some())
            && self.searched_count() * SPARSE_ONE_IN < u64::from(self.row_count)
    }

    /// Bytes of the rows alone.
    pub fn row_bytes(&self) -> usize {
        self.chunks.iter().map(|placed| placed.chunk.bytes()).sum()
    }

    /// Bytes of the rows, their indexes and the deletion bitmap.
    pub fn bytes(&self) -> usize {
        let graphs: usize = self.graphs.iter().map(|graph| graph.bytes()).sum();
        let scalars: usize = self
            .chunks
            .iter()
            .map(|placed| placed.chunk.index_bytes() + placed.chunk.postings.memory_bytes())
            .sum();
        let sets = self.live.as_ref().map_or(0, |live| live.len() / 8)
            + self.succession.as_ref().map_or(0, |of| of.bytes());
        self.row_bytes() + graphs + scalars + sets
    }

    /// The stretches that hold a column's vectors for a range of rows. Rows written after the
    /// column was dropped are skipped.
    pub fn stretches(
        &self,
        column: ColumnId,
        rows: Range<u32>,
    ) -> impl Iterator<Item = Stretch<'_>> {
        self.chunks.iter().filter_map(move |placed| {
            let (part, first_row) = (placed.chunk.rows.vectors(column)?, placed.first_row);
            let at = |row: u32| row.saturating_sub(first_row).min(part.vectors.len());
            let rows = at(rows.start)..at(rows.end);
            (!rows.is_empty()).then_some(Stretch { part, first_row, rows })
        })
    }

    /// The graph over a column, if there is one.
    pub fn graph(&self, column: ColumnId) -> Option<&GrowingGraph> {
        self.graphs.iter().find(|graph| graph.column == column).map(Arc::as_ref)
    }
}

impl MemorySegment {
    /// An empty growing segment.
    pub fn new(shard: ShardId, id: SegmentId) -> Self {
        let view = MemoryView {
            shard,
            id,
            is_frozen: false,
            is_sibling: false,
            chunks: Vec::new(),
            row_count: 0,
            live: None,
            deleted_count: 0,
            graphs: Vec::new(),
            masked: None,
            succession: None,
        };
        Self {
            view,
            ids: HashTable::new(),
            frozen_at: None,
            command_bytes: 0,
            copied_bytes: 0,
            sizes: ColumnSizes::default(),
            early_tombstones: Vec::new(),
            late_tombstones: Vec::new(),
        }
    }

    /// The row of a name, deleted or not; the latest if it was written again.
    #[inline]
    pub fn find(&self, sought: &Sought<'_>) -> Option<u32> {
        let is_it = |entry: &IdEntry| entry.is(sought, &self.view);
        self.ids.find(sought.hash(), is_it).map(|entry| entry.row)
    }

    /// Appends rows; live rows of the same ids must have been deleted before. `proxies` has that of each row,
    /// or is empty if none has one.
    pub fn push(&mut self, chunk: Chunk, proxies: &[Option<Proxy>]) {
        let first_row = self.view.row_count;
        self.view.row_count += chunk.len();
        self.sizes.add(&chunk.rows);
        self.reserve_live();
        if !proxies.is_empty() {
            let succession = self.view.succession.take();
            let succession =
                succession.unwrap_or_else(|| Arc::new(self.succession_of(ProxyTable::default())));
            Arc::make_mut(self.view.succession.insert(succession))
                .add_successors(first_row, proxies);
        }
        let chunk = Arc::new(chunk);
        self.view.chunks.push(PlacedChunk { first_row, chunk: Arc::clone(&chunk) });
        for (row, &hash) in (first_row..).zip(&chunk.hashes) {
            let sought = Sought::new(chunk.rows.name(row - first_row), hash);
            let (view, hash) = (&self.view, sought.hash());
            let is_it = |entry: &IdEntry| entry.is(&sought, view);
            match self.ids.find_mut(hash, is_it) {
                Some(entry) => entry.row = row,
                None => {
                    self.ids.insert_unique(hash, IdEntry { hash, row }, |entry| entry.hash);
                }
            }
        }
        self.merge_tail();
    }

    /// Gives its rows the proxies of a table, in place of their former ones.
    pub fn set_proxies(&mut self, table: ProxyTable) {
        self.view.succession = (!table.is_empty()).then(|| Arc::new(self.succession_of(table)));
    }

    fn succession_of(&self, table: ProxyTable) -> Succession {
        let all = || Bitmap::full((self.view.row_count as usize).next_multiple_of(RESERVED_ROWS));
        Succession::new(table, self.view.live.as_deref().cloned().unwrap_or_else(all))
    }

    /// Deletes a live row. Returns its proxy, which the caller must free, if it had one.
    pub fn delete(&mut self, row: u32, version: Version) -> Option<Proxy> {
        let view = &mut self.view;
        let capacity = (view.row_count as usize).next_multiple_of(RESERVED_ROWS);
        let live = view.live.get_or_insert_with(|| Arc::new(Bitmap::full(capacity)));
        let was_live = Arc::make_mut(live).remove(row);
        assert!(was_live, "row {row} of segment {} is deleted twice", view.id);
        view.deleted_count += 1;
        if self.frozen_at.is_some() {
            self.late_tombstones.push(Tombstone { row, version });
        } else {
            self.early_tombstones.push(Tombstone { row, version });
        }
        Arc::make_mut(view.succession.as_mut()?).delete(row)
    }

    /// Takes no more rows from here on.
    pub fn freeze(&mut self, at: LogPosition) {
        self.frozen_at = Some(at);
        self.view.is_frozen = true;
    }

    /// Bytes of the map from ids to rows.
    pub fn id_map_bytes(&self) -> usize {
        self.ids.capacity() * (size_of::<IdEntry>() + 1)
    }

    fn reserve_live(&mut self) {
        let rows = self.view.row_count as usize;
        if let Some(live) = &mut self.view.live
            && live.len() < rows
        {
            Arc::make_mut(live).extend_full(rows.next_multiple_of(RESERVED_ROWS));
        }
        if let Some(succession) = &mut self.view.succession
            && succession.searched().len() < rows
        {
            Arc::make_mut(succession).reserve(rows.next_multiple_of(RESERVED_ROWS));
        }
    }

    fn merge_tail(&mut self) {
        let chunks = &mut self.view.chunks;
        while let [.., a, b] = chunks.as_slice() {
            let (left, right) = (a.chunk.len(), b.chunk.len());
            if left + right > CHUNK_ROWS_MAX || left > 2 * right {
                break;
            }
            // A column was added or dropped between the two chunks.
            if !a.chunk.rows.has_columns_of(&b.chunk.rows) {
                break;
            }
            let first_row = a.first_row;
            let chunk = Arc::new(Chunk::concat(&a.chunk, &b.chunk));
            chunks.truncate(chunks.len() - 2);
            chunks.push(PlacedChunk { first_row, chunk });
        }
    }
}
