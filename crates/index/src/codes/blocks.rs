//! Rows in blocks of 32: their codes, then a column for each fact about them.
//!
//! A block is the unit read from memory: `code_bytes` of codes, then 32 words each of
//!
//! | column | word                                                          |
//! |-------:|---------------------------------------------------------------|
//! |      0 | the row                                                       |
//! |      1 | `bias`, a float, where the codes are not the rows themselves  |
//! |      2 | `error`, a float, likewise                                    |
//! |      3 | `scale`, a float, where it differs from row to row            |
//!
//! The last block of a list is filled up with row 0 and zeros, never looked at.

use crate::IndexError;
use crate::format::damaged;
use crate::hot::Hot;
use crate::words::{LINE_WORDS, Words};
use vicinal_types::Bitmap;
use zerocopy::{FromBytes, IntoBytes, transmute_ref};

/// Rows of a block.
pub(crate) const LANES: usize = 32;

const ROW: usize = 0;
const BIAS: usize = 1;
const ERROR: usize = 2;
const SCALE: usize = 3;

/// The layout of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Layout {
    /// Bytes of the codes of a block; whole words.
    pub(crate) code_bytes: usize,
    /// Columns after the codes: 1, 3 or 4.
    pub(crate) columns: usize,
}

/// Contiguous blocks.
#[derive(Clone, Debug)]
pub(crate) struct Blocks {
    words: Words,
    layout: Layout,
}

/// One block.
#[derive(Clone, Copy)]
pub(crate) struct Block<'a> {
    pub(crate) codes: &'a [u8],
    columns: &'a [[u32; LANES]],
}

/// One block while it is filled.
pub(crate) struct BlockMut<'a> {
    pub(crate) codes: &'a mut [u8],
    columns: &'a mut [[u32; LANES]],
}

/// Correction factors for a row's code. Its key is about `list's term + bias + scale · sum`, and
/// the uncertainty scales with `error`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Factors {
    pub(crate) bias: f32,
    pub(crate) scale: f32,
    pub(crate) error: f32,
}

impl Layout {
    /// Words of a block.
    pub(crate) fn words(self) -> usize {
        self.code_bytes / size_of::<u32>() + self.columns * LANES
    }
}

/// The number of blocks needed for `rows` rows.
pub(crate) fn block_count(rows: usize) -> usize {
    rows.div_ceil(LANES)
}

impl Blocks {
    /// Takes whole blocks.
    pub(crate) fn new(words: Words, layout: Layout) -> Option<Self> {
        words.get().len().is_multiple_of(layout.words()).then_some(Self { words, layout })
    }

    /// The number of blocks.
    pub(crate) fn len(&self) -> usize {
        self.words.get().len() / self.layout.words()
    }

    pub(crate) fn words(&self) -> &Words {
        &self.words
    }

    /// Words per block.
    pub(crate) fn block_words(&self) -> usize {
        self.layout.words()
    }

    /// The words of a block.
    #[inline]
    pub(crate) fn words_of(&self, block: usize) -> &[u32] {
        let words = self.layout.words();
        &self.words.get()[block * words..(block + 1) * words]
    }

    /// The bytes of a range of blocks.
    pub(crate) fn bytes_of(&self, blocks: std::ops::Range<usize>) -> &[u8] {
        let words = self.layout.words();
        self.words.get()[blocks.start * words..blocks.end * words].as_bytes()
    }

    /// The same blocks in memory of their own, in large pages where the system has
    /// them.
    pub(crate) fn hot_copy(&self, copied: &dyn Fn(bytes::Bytes)) -> Option<Self> {
        Self::new(Words::new(Hot::copy(self.words.bytes(), copied)?)?, self.layout)
    }

    /// A copy with new numbers for the rows. Each list starts a new block, and `counts` has their rows.
    pub(crate) fn renumbered(&self, counts: &[u32], new_rows: &[u32]) -> Self {
        let words = Words::at_multiple(self.words.get().len(), LINE_WORDS, |words| {
            words.copy_from_slice(self.words.get());
            let mut blocks = BlockMut::all(words, self.layout);
            for count in counts.iter().map(|count| *count as usize) {
                for (first, block) in (0..count).step_by(LANES).zip(&mut blocks) {
                    let rows = block.columns[ROW].iter_mut().take(count - first);
                    rows.for_each(|row| *row = new_rows[*row as usize]);
                }
            }
        });
        Self { words, layout: self.layout }
    }

    /// The blocks of a range.
    #[inline]
    pub(crate) fn range(&self, blocks: std::ops::Range<usize>) -> impl Iterator<Item = Block<'_>> {
        let (words, code_words) = (self.layout.words(), self.layout.code_bytes / 4);
        let all = &self.words.get()[blocks.start * words..blocks.end * words];
        all.chunks_exact(words).map(move |block| {
            let (codes, columns) = block.split_at(code_words);
            Block { codes: codes.as_bytes(), columns: columns.as_chunks().0 }
        })
    }
}

impl<'a> Block<'a> {
    #[inline]
    pub(crate) fn rows(&self) -> &'a [u32; LANES] {
        &self.columns[ROW]
    }

    #[inline]
    pub(crate) fn bias(&self) -> &'a [f32; LANES] {
        floats(&self.columns[BIAS])
    }

    #[inline]
    pub(crate) fn scale(&self) -> &'a [f32; LANES] {
        floats(&self.columns[SCALE])
    }

    #[inline]
    pub(crate) fn error(&self) -> &'a [f32; LANES] {
        floats(&self.columns[ERROR])
    }
}

#[inline]
fn floats(column: &[u32; LANES]) -> &[f32; LANES] {
    transmute_ref!(column)
}

impl<'a> BlockMut<'a> {
    /// The blocks of `words`, to be filled.
    pub(crate) fn all(
        words: &'a mut [u32],
        layout: Layout,
    ) -> impl Iterator<Item = BlockMut<'a>> + use<'a> {
        words.chunks_exact_mut(layout.words()).map(move |block| {
            let (codes, columns) = block.split_at_mut(layout.code_bytes / 4);
            let codes = <[u8]>::mut_from_bytes(codes.as_mut_bytes());
            let codes = codes.expect("bytes may lie anywhere");
            BlockMut { codes, columns: columns.as_chunks_mut().0 }
        })
    }

    pub(crate) fn set_row(&mut self, lane: usize, row: u32) {
        self.columns[ROW][lane] = row;
    }

    /// Writes the factors that the layout has columns for.
    pub(crate) fn set_factors(&mut self, lane: usize, factors: Factors) {
        let all = [(BIAS, factors.bias), (SCALE, factors.scale), (ERROR, factors.error)];
        for (column, value) in all {
            if let Some(column) = self.columns.get_mut(column) {
                column[lane] = value.to_bits();
            }
        }
    }

    /// Writes the 4-bit codes of a lane the way FastScan reads them.
    pub(crate) fn set_nibbles(&mut self, lane: usize, nibbles: impl Iterator<Item = u8>) {
        let (byte, shift) = (lane % 16, if lane < 16 { 0 } else { 4 });
        for (group, nibble) in self.codes.as_chunks_mut::<16>().0.iter_mut().zip(nibbles) {
            group[byte] |= nibble << shift;
        }
    }

    /// Writes the bytes of a lane contiguously.
    pub(crate) fn set_bytes(&mut self, lane: usize, bytes: &[u8]) {
        self.codes[lane * bytes.len()..][..bytes.len()].copy_from_slice(bytes);
    }
}

/// Checks that every row is in one of the blocks. Each list starts a new block.
pub(crate) fn check_rows(
    blocks: &Blocks,
    lists: impl Iterator<Item = u32>,
    rows: u32,
    section: u32,
) -> Result<(), IndexError> {
    let mut seen = Bitmap::new(rows as usize);
    let mut start = 0;
    for count in lists {
        let end = start + block_count(count as usize);
        let listed = blocks.range(start..end).flat_map(|block| block.rows());
        for &row in listed.take(count as usize) {
            if row >= rows || !seen.insert(row) {
                let reason = format!("row {row} of {rows} is in it twice, or there is none");
                return Err(damaged(section, reason));
            }
        }
        start = end;
    }
    Ok(())
}
