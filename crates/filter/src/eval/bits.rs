//! A bit for each row of a block.

use arrow_buffer::NullBuffer;
use arrow_buffer::bit_chunk_iterator::BitChunks;

/// Rows per block. Their bits and a few columns' values fit in the L1 cache.
pub(super) const BLOCK_ROWS: usize = 4_096;

/// One bit per row, lowest first. Bits past the end of a block are zero.
pub(super) type Bits = [u64; BLOCK_ROWS / 64];

/// A run of consecutive rows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Block {
    /// The first row; a multiple of [`BLOCK_ROWS`].
    pub(super) start: usize,
    /// The row count. Only the last block has fewer than [`BLOCK_ROWS`].
    pub(super) len: usize,
}

impl Block {
    /// All rows of the block.
    pub(super) fn full(self) -> Bits {
        let mut bits = [0; _];
        let (words, rest) = (self.len / 64, self.len % 64);
        bits[..words].fill(u64::MAX);
        if rest > 0 {
            bits[words] = (1 << rest) - 1;
        }
        bits
    }

    /// The block's part of a column's values.
    pub(super) fn of<T>(self, values: &[T]) -> &[T] {
        &values[self.start..self.start + self.len]
    }
}

pub(super) fn is_empty(bits: &Bits) -> bool {
    bits.iter().fold(0, |any, word| any | word) == 0
}

/// Whether enough bits are set that the whole block may as well be evaluated.
pub(super) fn is_dense(bits: &Bits, block: Block) -> bool {
    bits.iter().map(|word| word.count_ones() as usize).sum::<usize>() > block.len / 8
}

/// Whether so few bits are set that even the cheapest test should look only at their rows.
pub(super) fn is_sparse(bits: &Bits) -> bool {
    bits.iter().filter(|word| **word != 0).count() <= bits.len() / 4
}

/// Copies the bits of a block from a buffer of bits.
pub(super) fn load(buffer: &[u8], offset: usize, block: Block, out: &mut Bits) {
    *out = [0; _];
    let chunks = BitChunks::new(buffer, offset + block.start, block.len);
    out.iter_mut().zip(chunks.iter_padded()).for_each(|(word, chunk)| *word = chunk);
}

/// Takes out the rows that are null.
pub(super) fn keep_valid(bits: &mut Bits, nulls: Option<&NullBuffer>, block: Block) {
    if let Some(nulls) = nulls {
        let mut valid = [0; _];
        load(nulls.validity(), nulls.offset(), block, &mut valid);
        bits.iter_mut().zip(&valid).for_each(|(word, valid)| *word &= valid);
    }
}

/// Intersects `bits` with `found`, or with its complement if `is_negated`.
pub(super) fn resolve(bits: &mut Bits, found: &Bits, is_negated: bool) {
    let flip = if is_negated { u64::MAX } else { 0 };
    bits.iter_mut().zip(found).for_each(|(word, found)| *word &= found ^ flip);
}

/// Sets the bits of the rows in `mask` that pass; `row` counts from the block's start.
pub(super) fn each(mask: &Bits, out: &mut Bits, mut passes: impl FnMut(usize) -> bool) {
    for (at, (mask, out)) in mask.iter().zip(out).enumerate() {
        let (mut rest, mut found) = (*mask, 0);
        while rest != 0 {
            let bit = rest.trailing_zeros();
            rest &= rest - 1;
            found |= u64::from(passes(at * 64 + bit as usize)) << bit;
        }
        *out = found;
    }
}

/// Sets a bit for each value that passes.
///
/// Equivalent to `out[i / 64] |= passes(values[i]) << (i % 64)`. It has no branches, and packs each
/// eight values into a separate byte to avoid a dependency chain of 64 shifts and ors.
#[inline]
pub(super) fn pack<T: Copy>(values: &[T], out: &mut Bits, passes: impl Fn(T) -> bool) {
    let (chunks, tail) = values.as_chunks::<64>();
    for (chunk, word) in chunks.iter().zip(out.iter_mut()) {
        let mut bytes = [0_u64; 8];
        for (byte, eight) in bytes.iter_mut().zip(chunk.as_chunks::<8>().0) {
            for (bit, value) in eight.iter().enumerate() {
                *byte |= u64::from(passes(*value)) << bit;
            }
        }
        *word = bytes.iter().rev().fold(0, |word, byte| word << 8 | byte);
    }
    if let Some(word) = out.get_mut(chunks.len()) {
        *word = 0;
        for (bit, value) in tail.iter().enumerate() {
            *word |= u64::from(passes(*value)) << bit;
        }
    }
}

/// Sets a bit for each pair of values that passes; as [`pack`].
pub(super) fn pack_pairs<T: Copy>(
    left: &[T],
    right: &[T],
    out: &mut Bits,
    passes: impl Fn(T, T) -> bool,
) {
    for ((left, right), word) in left.chunks(64).zip(right.chunks(64)).zip(out) {
        *word = 0;
        for (bit, (left, right)) in left.iter().zip(right).enumerate() {
            *word |= u64::from(passes(*left, *right)) << bit;
        }
    }
}
