//! A search's view: all segments of a shard at one moment, or those of several shards.

use crate::memory::MemoryView;
use crate::pack::FarColumns;
use crate::postings::{Recipe, Shelf};
use crate::rows::Rows;
use crate::sealed::SealedView;
use crate::succession::Succession;
use std::cmp::Ordering;
use vicinal_types::{Bitmap, ColumnId, Error, Result, SegmentId, ShardId};

/// The advice given when a segment is damaged. Its files are left in place, so the next start tries
/// them again, or a good copy that replaced them.
pub const WAY_OUT: &str = "reads with partial_ok answer without these rows and name them; to have them back, put undamaged files in their place and restart, or restore a snapshot; to go on without them, stop the server and run `vicinal verify --give-up-damaged`";

/// The segments of a shard after some write; it never changes. The view of a collection has those
/// of all its shards, one shard after another.
#[derive(Debug, Default)]
pub struct View {
    /// Grows with every change.
    pub number: u64,
    /// Sealed ones first, then those in memory, oldest first.
    pub segments: Vec<SegmentView>,
    /// Segments whose files cannot be read, with the reason.
    pub damaged: Vec<String>,
    /// The splits of a single shard whose other halves it no longer has.
    pub splits: u32,
    /// How far each of its shards was. The view of some tenants has that only for an export.
    pub ends: Vec<ViewEnd>,
}

/// The place in a shard's log up to which a view has all writes.
#[derive(Clone, Copy, Debug)]
pub struct ViewEnd {
    /// The shard.
    pub shard: ShardId,
    /// The log index.
    pub index: u64,
    /// The wall clock of the last write up to there. 0 if it is not known.
    pub written_micros: u64,
}

/// One segment of a view.
#[derive(Clone, Debug)]
pub enum SegmentView {
    /// A growing or frozen segment.
    Memory(MemoryView),
    /// A segment in a file.
    Sealed(SealedView),
}

impl View {
    /// Rows that are not deleted.
    #[inline]
    pub fn live_count(&self) -> u64 {
        self.segments.iter().map(SegmentView::live_count).sum()
    }

    /// The segments of a shard that take rows. There is one, unless rows differ in their vector columns.
    pub fn growing(&self) -> impl Iterator<Item = &MemoryView> {
        self.segments.iter().rev().map_while(|segment| match segment {
            SegmentView::Memory(memory) => (!memory.is_frozen).then_some(memory),
            SegmentView::Sealed(_) => None,
        })
    }

    /// Segments that wait for their files. Siblings count as one.
    pub fn frozen_count(&self) -> usize {
        let is_frozen = |segment: &&SegmentView| match segment {
            SegmentView::Memory(memory) => memory.is_frozen && !memory.is_sibling,
            SegmentView::Sealed(_) => false,
        };
        self.segments.iter().filter(is_frozen).count()
    }

    /// Segments in files.
    pub fn sealed_count(&self) -> usize {
        let is_sealed = |segment: &&SegmentView| matches!(segment, SegmentView::Sealed(_));
        self.segments.iter().filter(is_sealed).count()
    }

    /// The sealed segments.
    pub fn sealed(&self) -> impl Iterator<Item = &SealedView> {
        self.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed),
            SegmentView::Memory(_) => None,
        })
    }

    /// Whether the values of some segment are in the store.
    #[inline]
    pub fn has_far(&self) -> bool {
        self.segments.iter().any(|segment| segment.far().is_some())
    }

    /// Why some rows are missing, if some are.
    pub fn damage(&self) -> Option<String> {
        (!self.damaged.is_empty()).then(|| self.damaged.join("; "))
    }

    /// Refuses to answer with rows missing.
    ///
    /// # Errors
    /// `Corrupt` naming every damaged segment.
    pub fn check_whole(&self) -> Result<()> {
        self.damage().map_or(Ok(()), |reason| Err(Error::corrupt(format!("{reason}; {WAY_OUT}"))))
    }
}

impl SegmentView {
    /// Whether its rows have vectors in a column.
    pub fn has_vectors(&self, column: ColumnId) -> bool {
        match self {
            Self::Memory(memory) => memory.has_vectors(column),
            Self::Sealed(sealed) => sealed.file.rows.has_vectors(column),
        }
    }

    /// Its columns in the store, if it is far.
    #[inline]
    pub fn far(&self) -> Option<&FarColumns> {
        match self {
            Self::Memory(_) => None,
            Self::Sealed(sealed) => sealed.file.rows.far.as_deref(),
        }
    }

    /// The segment's shard.
    pub fn shard(&self) -> ShardId {
        match self {
            Self::Memory(memory) => memory.shard,
            Self::Sealed(sealed) => sealed.file.shard,
        }
    }

    /// The segment's number in its shard.
    pub fn id(&self) -> SegmentId {
        match self {
            Self::Memory(memory) => memory.id,
            Self::Sealed(sealed) => sealed.file.id,
        }
    }

    /// Its rows, deleted ones included.
    pub fn row_count(&self) -> u32 {
        match self {
            Self::Memory(memory) => memory.row_count,
            Self::Sealed(sealed) => sealed.file.rows.len(),
        }
    }

    /// The block that holds a row, and the row's position in it.
    #[inline]
    pub(crate) fn locate(&self, row: u32) -> (&Rows, u32) {
        match self {
            Self::Sealed(sealed) => (&sealed.file.rows, row),
            Self::Memory(memory) => {
                let (chunk, row) = memory.locate(row);
                (&chunk.rows, row)
            }
        }
    }

    /// Its blocks of rows, each with its first row and its postings.
    pub fn shelves(&self) -> impl Iterator<Item = (u32, &Shelf, &Rows)> {
        let (file, chunks) = match self {
            Self::Sealed(sealed) => (Some(&sealed.file), &[][..]),
            Self::Memory(memory) => (None, &memory.chunks[..]),
        };
        let chunks = chunks.iter().map(|of| (of.first_row, &of.chunk.postings, &of.chunk.rows));
        file.map(|file| (0, &file.postings, &file.rows)).into_iter().chain(chunks)
    }

    /// About the bytes of the values that must be analysed before its postings can be read.
    pub fn waiting_bytes(&self, recipe: &Recipe) -> u64 {
        if let Self::Sealed(sealed) = self {
            let file = sealed.file.whole();
            return file.postings.waiting_bytes(recipe, &file.rows);
        }
        self.shelves().map(|(_, shelf, rows)| shelf.waiting_bytes(recipe, rows)).sum()
    }

    /// The order of two rows by their names, which decides between equally near rows.
    pub fn id_order(&self, a: u32, b: u32) -> Ordering {
        let name = |row| {
            let (rows, row) = self.locate(row);
            rows.name(row)
        };
        name(a).cmp(&name(b))
    }

    /// Rows that are not deleted.
    #[inline]
    pub fn live_count(&self) -> u64 {
        match self {
            Self::Memory(memory) => memory.live_count(),
            Self::Sealed(sealed) => sealed.live_count(),
        }
    }

    /// Whether the row was not deleted.
    #[inline]
    pub fn is_live(&self, row: u32) -> bool {
        match self {
            Self::Memory(memory) => memory.is_live(row),
            Self::Sealed(sealed) => sealed.is_live(row),
        }
    }

    /// The rows that are not deleted, in a set that is as long as the segment.
    pub fn live_rows(&self) -> Bitmap {
        match self {
            Self::Memory(memory) => memory.live_rows(),
            Self::Sealed(sealed) => sealed.live_rows(),
        }
    }

    /// Its successors and proxies, if it has had any.
    #[inline]
    pub fn succession(&self) -> Option<&Succession> {
        match self {
            Self::Memory(memory) => memory.succession.as_deref(),
            Self::Sealed(sealed) => sealed.succession.as_deref(),
        }
    }

    /// Whether it has successors or proxies now.
    #[inline]
    pub fn is_in_succession(&self) -> bool {
        self.succession().is_some_and(|of| of.successor_count() > 0 || of.proxy_count() > 0)
    }

    /// How many of its deleted rows stand for live rows of other segments.
    #[inline]
    pub fn proxy_count(&self) -> u32 {
        self.succession().map_or(0, Succession::proxy_count)
    }

    /// The rows that a search for vectors compares: the live ones without the successors, and the proxies.
    #[inline]
    pub fn searched_count(&self) -> u64 {
        match self {
            Self::Memory(memory) => memory.searched_count(),
            Self::Sealed(sealed) => sealed.searched_count(),
        }
    }

    /// The live rows that have a proxy.
    pub(crate) fn successors(&self) -> Bitmap {
        let Some(succession) = self.succession() else { return self.no_rows() };
        let mut rows = self.live_rows();
        rows.subtract(succession.searched());
        rows
    }

    /// The deleted rows that stand for live ones.
    pub(crate) fn proxies(&self) -> Bitmap {
        let Some(succession) = self.succession() else { return self.no_rows() };
        let mut rows = self.live_rows().inverted();
        rows.intersect(succession.searched());
        rows
    }

    fn no_rows(&self) -> Bitmap {
        Bitmap::new(self.row_count() as usize)
    }
}
