//! The cursor of the feed. It names ranges of slots and no shards, so it outlasts splits.
//!
//! | bytes | field                                                                             |
//! |------:|-----------------------------------------------------------------------------------|
//! |     1 | [`BY_CHANGE`]                                                                     |
//! |    16 | the cluster                                                                       |
//! | 3 × 4 | the collection's number, its schema's version, the highest number of its columns  |
//! | n × 32 | first and last slot (2, 2), index (8), time (8), a row's version or zeros (8, 4) |
//! | 0 or 8 | the time of the last erasure that its reader was told of, from feature level 18 on |
//! |     8 | XXH3 of all before                                                                |
//!
//! Integers are little-endian.

use crate::engine::Engine;
use crate::paging::cursor::BY_CHANGE;
use crate::request::Collection;
use bytes::{Buf as _, BufMut as _};
use vicinal_shard::FeedMark;
use vicinal_types::{CollectionId, ColumnId, Error, Result, SlotRange, Version};
use xxhash_rust::xxh3::xxh3_64;

const HEAD_BYTES: usize = 16 + 3 * 4;
const MARK_BYTES: usize = 32;

/// A place in the changes of a collection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FeedCursor {
    pub(crate) origin: ([u8; 16], CollectionId),
    pub(super) schema_version: u32,
    /// Numbers are never used again, so all higher ones were added later.
    pub(super) last_column: ColumnId,
    /// In the order of their slots. Under a filter on tenants, only their shards have one.
    marks: Vec<(SlotRange, FeedMark)>,
    /// Its reader has heard of the erasures up to this time.
    pub erased_micros: u64,
}

impl FeedCursor {
    pub(crate) fn new(
        engine: &Engine,
        of: &Collection,
        mut marks: Vec<(SlotRange, FeedMark)>,
    ) -> Self {
        let last_column = of.spec.schema.columns().iter().map(|of| of.id).max().unwrap_or_default();
        marks.sort_by_key(|(slots, _)| slots.first());
        Self {
            origin: (engine.identity().cluster_id, of.id),
            schema_version: of.schema_version,
            last_column,
            marks,
            erased_micros: 0,
        }
    }

    /// Reads what [`encode`](Self::encode) has written.
    ///
    /// # Errors
    /// `Invalid` for anything else.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        Self::decoded(bytes).ok_or_else(|| {
            Error::invalid("the cursor is damaged, or none of the feed; pass on that of a page of changes, an export or a snapshot as it is")
        })
    }

    fn decoded(bytes: &[u8]) -> Option<Self> {
        let (bytes, sum) = bytes.split_last_chunk()?;
        let bytes = bytes
            .strip_prefix(&[BY_CHANGE])
            .filter(|_| xxh3_64(bytes) == u64::from_le_bytes(*sum))?;
        let (mut head, marks) = bytes.split_at_checked(HEAD_BYTES)?;
        let (marks, rest) = marks.as_chunks::<MARK_BYTES>();
        let erased = if rest.is_empty() { [0; 8] } else { rest.try_into().ok()? };
        let mark = |mut bytes: &[u8]| {
            let slots = SlotRange::try_from([bytes.get_u16_le(), bytes.get_u16_le()]).ok()?;
            let (index, micros) = (bytes.get_u64_le(), bytes.get_u64_le());
            let row = Version { index: bytes.get_u64_le(), ordinal: bytes.get_u32_le() };
            Some((slots, FeedMark { index, micros, row: (row.index > 0).then_some(row) }))
        };
        Some(Self {
            origin: (head.get_u128_le().to_le_bytes(), CollectionId(head.get_u32_le())),
            schema_version: head.get_u32_le(),
            last_column: ColumnId(head.get_u32_le()),
            marks: marks.iter().map(|bytes| mark(bytes)).collect::<Option<_>>()?,
            erased_micros: u64::from_le_bytes(erased),
        })
    }

    /// Its bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = [&[BY_CHANGE], &self.origin.0[..]].concat();
        bytes.extend(
            [self.origin.1.0, self.schema_version, self.last_column.0]
                .into_iter()
                .flat_map(u32::to_le_bytes),
        );
        for (slots, FeedMark { index, micros, row }) in &self.marks {
            let row = row.unwrap_or_default();
            bytes.extend([slots.first(), slots.last()].into_iter().flat_map(u16::to_le_bytes));
            bytes.extend([*index, *micros, row.index].into_iter().flat_map(u64::to_le_bytes));
            bytes.put_u32_le(row.ordinal);
        }
        if self.erased_micros > 0 {
            bytes.put_u64_le(self.erased_micros);
        }
        bytes.put_u64_le(xxh3_64(&bytes));
        bytes
    }

    /// The cursor of two parts of a collection.
    ///
    /// # Errors
    /// `Unavailable` if they were read with different columns.
    pub fn join(mut self, other: Self) -> Result<Self> {
        if self.schema_version != other.schema_version {
            return Err(redeclared());
        }
        self.marks.extend(other.marks);
        self.marks.sort_by_key(|(slots, _)| slots.first());
        Ok(self)
    }

    /// The same, and ranges that it lacks stay where an earlier cursor has them.
    #[must_use]
    pub fn or(mut self, earlier: &Self, ranges: impl Iterator<Item = SlotRange>) -> Self {
        let mark = |slots| Some((slots, self.mark(slots).or_else(|| earlier.mark(slots))?));
        self.marks = ranges.filter_map(mark).collect();
        self
    }

    /// The mark of a shard's slots. Both halves of a split go on from that of the whole.
    pub fn mark(&self, slots: SlotRange) -> Option<FeedMark> {
        let (own, mark) =
            self.marks.get(self.marks.partition_point(|of| of.0.last() < slots.last()))?;
        own.contains(slots.first()).then_some(*mark)
    }
}

pub(super) fn redeclared() -> Error {
    Error::unavailable("the collection's columns changed during the read; try again")
        .retry_after(std::time::Duration::from_millis(10))
}
