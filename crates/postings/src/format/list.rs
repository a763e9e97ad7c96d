//! The list of one key. With fewer than 128 rows it is one block, and nothing else.
//!
//! | bytes      | field of a longer list                                     |
//! |-----------:|------------------------------------------------------------|
//! |         16 | the bound of all its rows                                  |
//! | 16 a block | the block's bound                                          |
//! |  4 a block | its last row                                               |
//! |  4 a block | its offset among the blocks                                |
//! |  4 a block | its offset among the list's positions                      |
//! |            | the blocks                                                 |

use super::block::{BLOCK_ROWS, Block, LAST, Plain, plain};
use crate::bound::Bound;
use vicinal_distance::prefetch;

const BOUND_BYTES: usize = 16;

/// About the bytes of a block, and of its positions.
const PREFETCHED_BYTES: usize = 256;

/// The bytes of a list.
#[derive(Clone, Copy, Default)]
pub(crate) struct List<'a> {
    pub(crate) row_count: usize,
    bounds: &'a [[u8; BOUND_BYTES]],
    last_rows: &'a [[u8; 4]],
    offsets: &'a [[u8; 4]],
    blocks: &'a [u8],
    positions: &'a [u8],
}

/// What a long list knows of a block without reading it.
pub(super) struct Skip {
    pub(super) bound: Bound,
    pub(super) last_row: u32,
    pub(super) offset: u32,
    pub(super) positions_offset: u32,
}

/// Appends what stands before the blocks of a long list.
pub(super) fn put_skips(bytes: &mut Vec<u8>, whole: Bound, skips: &[Skip]) {
    let fields = (whole.0.into_iter().chain(skips.iter().flat_map(|skip| skip.bound.0)))
        .chain(skips.iter().map(|skip| skip.last_row))
        .chain(skips.iter().map(|skip| skip.offset))
        .chain(skips.iter().map(|skip| skip.positions_offset));
    bytes.extend(fields.flat_map(u32::to_le_bytes));
}

impl<'a> List<'a> {
    #[inline]
    pub(super) fn decode(row_count: u32, bytes: &'a [u8], positions: &'a [u8]) -> Option<Self> {
        let mut list =
            Self { row_count: row_count as usize, blocks: bytes, positions, ..Self::default() };
        if list.row_count >= BLOCK_ROWS {
            let count = list.block_count();
            list.bounds = list.blocks.split_off(..BOUND_BYTES * (count + 1))?.as_chunks().0;
            list.last_rows = list.blocks.split_off(..4 * count)?.as_chunks().0;
            list.offsets = list.blocks.split_off(..8 * count)?.as_chunks().0;
        }
        Some(list)
    }

    #[inline]
    pub(crate) fn block_count(&self) -> usize {
        self.row_count.div_ceil(BLOCK_ROWS)
    }

    /// The last row of a block. A short list does not know it, and takes the last possible one.
    #[inline]
    pub(crate) fn last_row(&self, block: usize) -> u32 {
        self.last_rows.get(block).map_or(LAST, |row| u32::from_le_bytes(*row))
    }

    /// The first block from `from` on that may have this row or a later one.
    #[inline]
    pub(crate) fn block_of(&self, row: u32, from: usize) -> usize {
        let is_before = |last: &[u8; 4]| u32::from_le_bytes(*last) < row;
        let (rest, mut reach) = (self.last_rows.get(from..).unwrap_or_default(), 1);
        while rest.get(reach - 1).is_some_and(is_before) {
            reach *= 4;
        }
        from + rest[..rest.len().min(reach - 1)].partition_point(is_before)
    }

    /// The bound of a block, or of the whole list. A short list has none.
    #[inline]
    pub(crate) fn bound(&self, block: Option<usize>) -> Option<Bound> {
        let fields = self.bounds.get(block.map_or(0, |block| block + 1))?.as_chunks().0;
        Some(Bound(std::array::from_fn(|at| u32::from_le_bytes(fields[at]))))
    }

    /// None behind the last block, or if its bytes are wrong.
    #[inline]
    pub(crate) fn block(&self, block: usize) -> Option<Block<'a>> {
        let left = self.row_count.checked_sub(block * BLOCK_ROWS).filter(|left| *left > 0)?;
        let after = block.checked_sub(1).map(|before| self.last_row(before));
        Block::decode(self.blocks.get(self.offset(block)..)?, left.min(BLOCK_ROWS), after)
    }

    /// A block, if it is plain.
    #[inline]
    pub(crate) fn plain(&self, block: usize) -> Option<Plain<'a>> {
        let is_full = block < self.row_count / BLOCK_ROWS;
        is_full.then(|| plain(self.blocks.get(self.offset(block)..)?)).flatten()
    }

    pub(crate) fn positions(&self, block: usize) -> &'a [u8] {
        self.positions.get(self.offset(self.block_count() + block)..).unwrap_or_default()
    }

    /// Prefetches what a search reads first.
    pub(crate) fn prefetch(&self) {
        prefetch(self.bounds.get(..1).unwrap_or_default());
        prefetch(self.last_rows);
        prefetch(self.offsets);
        prefetch(self.blocks);
    }

    #[inline]
    pub(crate) fn prefetch_block(&self, block: usize) {
        prefetch_start(self.blocks.get(self.offset(block)..).unwrap_or_default());
    }

    #[inline]
    pub(crate) fn prefetch_positions(&self, block: usize) {
        prefetch_start(self.positions(block));
    }

    /// Some if all blocks can be read, and their rows ascend below `row_count`.
    pub(super) fn check(&self, row_count: u32, rows: &mut [u32; BLOCK_ROWS]) -> Option<()> {
        (0..self.block_count().max(1)).try_for_each(|at| {
            let block = self.block(at)?;
            block.rows(rows);
            let last = rows[block.row_count - 1];
            (last < row_count
                && block.is_in_order(rows)
                && (self.last_rows.is_empty() || last == self.last_row(at)))
            .then_some(())
        })
    }

    #[inline]
    fn offset(&self, at: usize) -> usize {
        self.offsets.get(at).map_or(0, |offset| u32::from_le_bytes(*offset) as usize)
    }
}

#[inline]
pub(super) fn prefetch_start(bytes: &[u8]) {
    prefetch(&bytes[..bytes.len().min(PREFETCHED_BYTES)]);
}
