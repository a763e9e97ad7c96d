//! A block of up to 128 rows of a list, and their positions.
//!
//! | bytes  | field of a block                                           |
//! |-------:|------------------------------------------------------------|
//! |      1 | width of the gaps                                          |
//! |      1 | width of the values                                        |
//! |      1 | shift: the zeros that all values end in                    |
//! | varint | base: the least value, shifted                             |
//! |        | for each row, the rows that are left out before it         |
//! |        | for each row, its shifted value less the base              |
//!
//! A full block is packed by `BitPacker4x`, and a shorter one as `bits::pack` does.
//!
//! A full block of sparse values whose rows lie close is *plain*. It has the byte 255, then the
//! lower two bytes of each row, then the four bytes of each value.
//!
//! | bytes | field of its positions                                      |
//! |------:|-------------------------------------------------------------|
//! |     1 | width of the counts, or 255 if the values are the counts    |
//! |     1 | width of the steps, at least 1                              |
//! |       | for each row, the count of its positions                    |
//! |       | for each position, the step from the row's last one or 0    |

use super::bits::{pack, packed_bytes, put_varint, take_varint, unpack, unpack_of_four, width_of};
use crate::unpacked::Unpacked;
use bitpacking::{BitPacker, BitPacker4x};
use std::ops::Range;
use vicinal_types::limits::SEGMENT_ROWS_MAX;

pub(crate) const BLOCK_ROWS: usize = BitPacker4x::BLOCK_LEN;

/// The row behind all rows.
pub(crate) const END: u32 = u32::MAX;

/// The greatest number that is a row.
pub(crate) const LAST: u32 = END - 1;

/// The rows of a block then ascend without overflow.
const GAP_WIDTH_MAX: u8 = 24;
const _: () = assert!(SEGMENT_ROWS_MAX <= 1 << GAP_WIDTH_MAX);

const COUNTS_ARE_VALUES: u8 = 255;

/// It stands in place of the width of the gaps.
const PLAIN: u8 = 255;

/// The rows of a plain block are among so many after the block before.
pub(crate) const PLAIN_SPAN: u32 = 28_672;

/// The lower halves of the rows of a plain block, and its values.
pub(crate) type Plain<'a> = (&'a [[u8; 2]; BLOCK_ROWS], &'a [[u8; 4]; BLOCK_ROWS]);

/// The full block that these bytes begin with, if it is plain.
#[inline]
pub(super) fn plain(bytes: &[u8]) -> Option<Plain<'_>> {
    let [PLAIN, rest @ ..] = bytes else { return None };
    let (rows, values) = rest.split_at_checked(2 * BLOCK_ROWS)?;
    Some((rows.as_chunks().0.first_chunk()?, values.as_chunks().0.first_chunk()?))
}

/// A block whose fields fit its bytes.
#[derive(Clone, Copy, Default)]
pub(crate) struct Block<'a> {
    pub(crate) row_count: usize,
    /// The last row of the block before.
    after: Option<u32>,
    gaps: &'a [u8],
    gap_width: u8,
    values: &'a [u8],
    value_width: u8,
    shift: u8,
    base: u32,
}

impl<'a> Block<'a> {
    #[inline]
    pub(super) fn decode(bytes: &'a [u8], row_count: usize, after: Option<u32>) -> Option<Self> {
        if let [PLAIN, gaps @ ..] = bytes {
            let values =
                gaps.get(2 * BLOCK_ROWS..6 * BLOCK_ROWS).filter(|_| row_count == BLOCK_ROWS)?;
            // At their full width, packed values lie one after another.
            return Some(Self {
                row_count,
                after,
                gaps,
                gap_width: PLAIN,
                values,
                value_width: 32,
                shift: 0,
                base: 0,
            });
        }
        let (&[gap_width, value_width, shift], mut gaps) = bytes.split_first_chunk()?;
        let base = take_varint(&mut gaps)?;
        let values = gaps.get(packed_bytes(row_count, gap_width)..)?;
        let fits = values.len() >= packed_bytes(row_count, value_width);
        (fits && gap_width <= GAP_WIDTH_MAX && value_width <= 32 && shift < 32).then_some(Self {
            row_count,
            after,
            gaps,
            gap_width,
            values,
            value_width,
            shift,
            base,
        })
    }

    /// Whether its unpacked rows ascend and lie close enough. Only those of a plain block can fail to.
    pub(super) fn is_in_order(&self, rows: &[u32; BLOCK_ROWS]) -> bool {
        self.gap_width != PLAIN
            || rows.is_sorted_by(|a, b| a < b)
                && rows[BLOCK_ROWS - 1].wrapping_sub(self.after.unwrap_or(END)) <= PLAIN_SPAN
    }

    /// Unpacks the rows, and fills the rest with [`END`].
    #[inline]
    pub(crate) fn rows(&self, rows: &mut [u32; BLOCK_ROWS]) {
        if self.gap_width == PLAIN {
            let first = self.after.unwrap_or(END).wrapping_add(1);
            for (row, half) in rows.iter_mut().zip(self.gaps[..2 * BLOCK_ROWS].as_chunks().0) {
                *row = first.wrapping_add(
                    u32::from(u16::from_le_bytes(*half)).wrapping_sub(first) & 0xffff,
                );
            }
            return;
        }
        if self.row_count == BLOCK_ROWS {
            BitPacker4x::new().decompress_strictly_sorted(
                self.after,
                self.gaps,
                rows,
                self.gap_width,
            );
            return;
        }
        let mut last = self.after.unwrap_or(END);
        for (at, row) in rows[..self.row_count].iter_mut().enumerate() {
            last = last.wrapping_add(unpack(self.gaps, at, self.gap_width).wrapping_add(1));
            *row = last;
        }
        rows[self.row_count..].fill(END);
    }

    /// One value, without unpacking the others.
    #[inline]
    pub(crate) fn value(&self, at: usize) -> u32 {
        let rest = if self.row_count == BLOCK_ROWS {
            unpack_of_four(self.values, at, self.value_width)
        } else {
            unpack(self.values, at, self.value_width)
        };
        rest.wrapping_add(self.base).wrapping_shl(self.shift.into())
    }

    #[inline]
    pub(crate) fn values(&self, values: &mut [u32; BLOCK_ROWS]) {
        let values = &mut values[..self.row_count];
        if self.row_count == BLOCK_ROWS {
            BitPacker4x::new().decompress(self.values, values, self.value_width);
        } else {
            for (at, value) in values.iter_mut().enumerate() {
                *value = unpack(self.values, at, self.value_width);
            }
        }
        for value in values {
            *value = value.wrapping_add(self.base).wrapping_shl(self.shift.into());
        }
    }

    /// For each row, the sum of its value and those before.
    #[inline]
    fn sums_of_values(&self, sums: &mut [u32; BLOCK_ROWS]) {
        if self.row_count == BLOCK_ROWS && (self.base, self.shift) == (1, 0) {
            // Counts of words nearly always begin at 1, and then add up as the gaps of rows do.
            BitPacker4x::new().decompress_strictly_sorted(
                Some(0),
                self.values,
                sums,
                self.value_width,
            );
        } else {
            add_up(&mut sums[..self.row_count], |at| self.value(at));
        }
    }
}

/// Appends rows of a sparse list as a block, which is plain if it can be. None is below `first`.
pub(super) fn put_sparse_block(bytes: &mut Vec<u8>, first: u32, (rows, values): (&[u32], &[u32])) {
    if rows.len() < BLOCK_ROWS || rows[BLOCK_ROWS - 1] - first >= PLAIN_SPAN {
        return put_block(bytes, first, (rows, values));
    }
    bytes.push(PLAIN);
    rows.iter().for_each(|row| bytes.extend(&row.to_le_bytes()[..2]));
    bytes.extend(values.iter().flat_map(|value| value.to_le_bytes()));
}

/// Appends rows of a list as a block. None is below `first`.
pub(super) fn put_block(bytes: &mut Vec<u8>, first: u32, (rows, values): (&[u32], &[u32])) {
    let (count, mut next) = (rows.len(), first);
    let shift = values.iter().fold(0, |all, value| all | value).trailing_zeros() % 32;
    let base = values.iter().min().map_or(0, |least| least >> shift);
    let (mut gaps, mut rests) = ([0; BLOCK_ROWS], [0; BLOCK_ROWS]);
    for (at, row) in rows.iter().enumerate() {
        (gaps[at], rests[at], next) = (row - next, (values[at] >> shift) - base, row + 1);
    }
    let fields = [&gaps[..count], &rests[..count]].map(|field| (field, width_of(field)));
    bytes.extend([fields[0].1, fields[1].1, shift.to_le_bytes()[0]]);
    put_varint(bytes, base.into());
    for (field, width) in fields {
        if count == BLOCK_ROWS {
            let start = bytes.len();
            bytes.resize(start + packed_bytes(count, width), 0);
            BitPacker4x::new().compress(field, &mut bytes[start..], width);
        } else {
            pack(bytes, field.iter().copied(), width);
        }
    }
}

/// Appends the positions of a block.
pub(super) fn put_positions(bytes: &mut Vec<u8>, list: &Unpacked, range: Range<usize>) {
    let count = |at| u32::try_from(list.steps_of(at..at + 1).len()).expect("fewer words than 2^32");
    let (counts, steps) = (range.clone().map(count), list.steps_of(range.clone()));
    let step_width = width_of(steps).max(1);
    if counts.clone().eq(list.values[range].iter().copied()) {
        bytes.extend([COUNTS_ARE_VALUES, step_width]);
    } else {
        let count_width = width_of(counts.clone().max().as_slice());
        bytes.extend([count_width, step_width]);
        pack(bytes, counts, count_width);
    }
    pack(bytes, steps.iter().copied(), step_width);
}

/// The positions of the rows of one block.
pub(crate) struct Positions<'a> {
    /// For each row, how many positions it and the rows before it have.
    ends: [u32; BLOCK_ROWS],
    /// Empty if the bytes are wrong.
    steps: &'a [u8],
    step_width: u8,
}

impl Default for Positions<'_> {
    #[inline]
    fn default() -> Self {
        Self { ends: [0; _], steps: &[], step_width: 1 }
    }
}

impl<'a> Positions<'a> {
    /// Goes on to another block. Wrong bytes have no positions.
    #[inline]
    pub(crate) fn decode(&mut self, bytes: &'a [u8], block: &Block<'_>) {
        self.steps = &[];
        let [count_width, step_width @ 1..=32, ref rest @ ..] = *bytes else { return };
        self.step_width = step_width;
        if count_width == COUNTS_ARE_VALUES {
            block.sums_of_values(&mut self.ends);
            self.steps = rest;
        } else if count_width <= 32 {
            add_up(&mut self.ends[..block.row_count], |at| unpack(rest, at, count_width));
            self.steps = rest.get(packed_bytes(block.row_count, count_width)..).unwrap_or_default();
        }
    }

    /// Those of the row at a place in the block, ascending.
    #[inline]
    pub(crate) fn of(&self, at: usize) -> impl Iterator<Item = u32> {
        let before = self.ends[at.wrapping_sub(1) % BLOCK_ROWS];
        let start = if at == 0 { 0 } else { before as usize };
        let end = self.ends[at % BLOCK_ROWS] as usize;
        let is_whole = packed_bytes(end, self.step_width) <= self.steps.len();
        let mut last = 0_u32;
        (start..if is_whole { end } else { 0 }).map(move |at| {
            last = last.saturating_add(unpack(self.steps, at, self.step_width));
            last
        })
    }
}

#[inline]
fn add_up(sums: &mut [u32], value: impl Fn(usize) -> u32) {
    let mut sum = 0_u32;
    for (at, so_far) in sums.iter_mut().enumerate() {
        sum = sum.wrapping_add(value(at));
        *so_far = sum;
    }
}
