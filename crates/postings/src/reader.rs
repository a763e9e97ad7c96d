//! Reads a list forwards, and unpacks only the blocks that are asked for.

use crate::format::{BLOCK_ROWS, Block, END, List, Positions};
use vicinal_distance::{SOUGHT_MAX, Sought, kernels};
use vicinal_types::Bitmap;

/// More values of a block are unpacked faster all at once.
const SINGLE_VALUES_MAX: u32 = 8;

/// A place in a list. The rows that it is asked for never fall.
pub(crate) struct Reader<'a> {
    pub(crate) list: List<'a>,
    /// The number of the block that it has come to.
    number: usize,
    /// The unpacked block answers for the rows below this one.
    end: u32,
    block: Block<'a>,
    /// The place in the block that `seek` has found.
    at: usize,
    rows: [u32; BLOCK_ROWS],
    values: [u32; BLOCK_ROWS],
    has_values: bool,
    pub(crate) blocks_read: u64,
}

/// The rows that a probe has found.
pub(crate) struct Probed {
    /// Where each stands among those that were asked for.
    pub(crate) places: [u8; BLOCK_ROWS],
    pub(crate) rows: [u32; BLOCK_ROWS],
    pub(crate) values: [u32; BLOCK_ROWS],
}

impl Default for Probed {
    fn default() -> Self {
        Self { places: [0; _], rows: [0; _], values: [0; _] }
    }
}

impl<'a> Reader<'a> {
    #[inline]
    pub(crate) fn new(list: List<'a>) -> Self {
        Self {
            list,
            number: 0,
            end: 0,
            block: Block::default(),
            at: 0,
            rows: [END; _],
            values: [0; _],
            has_values: false,
            blocks_read: 0,
        }
    }

    /// Goes to the block that has this row or the next one, without unpacking it. Returns its number.
    #[inline]
    pub(crate) fn skip_to(&mut self, row: u32) -> usize {
        if row >= self.end {
            self.number = self.list.block_of(row, self.number);
        }
        self.number
    }

    /// Goes to the first row from `row` on, and returns it. That is [`END`] behind the last.
    #[inline]
    pub(crate) fn seek(&mut self, row: u32) -> u32 {
        if row >= self.end {
            self.unpack(row);
        }
        if self.rows[self.at % BLOCK_ROWS] < row {
            self.at = self.place_of(row);
        }
        self.rows[self.at % BLOCK_ROWS]
    }

    /// Like `seek`, if that needs no further block.
    #[inline]
    pub(crate) fn peek(&mut self, row: u32) -> Option<u32> {
        (row < self.end).then(|| self.seek(row))
    }

    /// The rows of this block, from the one that `seek` has found.
    #[inline]
    pub(crate) fn rows(&self) -> &[u32] {
        &self.rows[self.at..self.block.row_count]
    }

    /// Those of them that are below `end`, with their values.
    #[inline]
    pub(crate) fn rows_below(&mut self, end: u32) -> (&[u32], &[u32]) {
        self.unpack_values();
        let until = if end >= self.end { self.block.row_count } else { self.place_of(end) };
        (&self.rows[self.at..until], &self.values[self.at..until])
    }

    /// The value of the row that `seek` has found.
    pub(crate) fn value(&mut self) -> u32 {
        self.unpack_values();
        self.values[self.at]
    }

    /// Prefetches the positions of its block.
    #[inline]
    pub(crate) fn prefetch_positions(&self) {
        self.list.prefetch_positions(self.number);
    }

    /// Looks for up to 128 ascending rows, and returns how many it has.
    /// `notice` gets the rows that it has, as soon as their block is read.
    #[inline(never)]
    pub(crate) fn probe(
        &mut self,
        rows: &[u32],
        found: &mut Probed,
        notice: impl Fn(&Self, &[u32]),
    ) -> usize {
        let mut blocks = [0; BLOCK_ROWS];
        self.prefetch_blocks(rows, &mut blocks);
        let mut blocks = blocks.iter();
        let (mut place, mut count, mut places) = (0, 0, [0_u8; SOUGHT_MAX]);
        let kernels = kernels();
        while let Some(&first) = rows.get(place) {
            if first >= self.end {
                self.number = *blocks.next().expect("no more blocks than rows") as usize;
                self.unpack(first);
            }
            let (start, before) = (place, count);
            let Sought { count: sought, found: mut had } =
                kernels.find_sorted(&self.rows, &rows[start..], &mut places);
            assert!(sought > 0, "the block reaches as far as its list says");
            place += sought;
            if had == 0 {
                continue;
            }
            if had.count_ones() > SINGLE_VALUES_MAX {
                self.unpack_values();
            }
            while had != 0 {
                let bit = had.trailing_zeros() as usize;
                let (at, to) = (usize::from(places[bit]) % BLOCK_ROWS, count % BLOCK_ROWS);
                found.places[to] = (start + bit).to_le_bytes()[0];
                found.rows[to] = self.rows[at];
                found.values[to] =
                    if self.has_values { self.values[at] } else { self.block.value(at) };
                (count, had) = (count + 1, had & (had - 1));
            }
            notice(self, &found.rows[before..count]);
        }
        count
    }

    /// Prefetches the further blocks that some ascending rows lie in, and notes their numbers.
    #[inline]
    fn prefetch_blocks(&self, rows: &[u32], numbers: &mut [u32; BLOCK_ROWS]) {
        let (mut number, mut end, mut count) = (self.number, self.end, 0);
        for row in rows {
            if *row >= end {
                number = self.list.block_of(*row, number);
                end = self.list.last_row(number) + 1;
                self.list.prefetch_block(number);
                numbers[count] = u32::try_from(number).expect("no more blocks than rows");
                count += 1;
            }
        }
    }

    /// The place of the first row from `row` on, which the block must have. It takes no branch.
    #[inline]
    fn place_of(&self, row: u32) -> usize {
        let mut at = 0;
        for step in [32, 8, 2] {
            let is_before =
                |part: usize| usize::from(self.rows[(at + part * step - 1) % BLOCK_ROWS] < row);
            at += step * (is_before(1) + is_before(2) + is_before(3));
        }
        (at + usize::from(self.rows[at % BLOCK_ROWS] < row)) % BLOCK_ROWS
    }

    fn unpack(&mut self, row: u32) {
        let number = self.skip_to(row);
        // Blocks were checked, so there is none only behind the last.
        self.block = self.list.block(number).unwrap_or_default();
        self.block.rows(&mut self.rows);
        self.blocks_read += u64::from(self.block.row_count > 0);
        (self.end, self.at, self.has_values) = (self.list.last_row(number) + 1, 0, false);
    }

    #[inline]
    fn unpack_values(&mut self) {
        if !self.has_values {
            self.block.values(&mut self.values);
            self.has_values = true;
        }
    }
}

/// A reader that also reads positions.
pub(crate) struct PositionReader<'a> {
    pub(crate) rows: Reader<'a>,
    positions: Positions<'a>,
    /// The number of the block that they are of.
    number: Option<usize>,
}

impl<'a> PositionReader<'a> {
    #[inline]
    pub(crate) fn new(list: List<'a>) -> Self {
        Self { rows: Reader::new(list), positions: Positions::default(), number: None }
    }

    /// As [`Reader::seek`].
    #[inline]
    pub(crate) fn seek(&mut self, row: u32) -> u32 {
        self.rows.seek(row)
    }

    /// Those of the row that `seek` has found, ascending.
    #[inline]
    pub(crate) fn positions(&mut self) -> impl Iterator<Item = u32> {
        let Reader { list, number, block, at, .. } = &self.rows;
        if self.number.replace(*number) != Some(*number) {
            self.positions.decode(list.positions(*number), block);
        }
        self.positions.of(*at)
    }
}

/// The first row of a set from `row` on, or [`END`]. Without a set, all rows count.
#[inline]
pub(crate) fn next_of(set: Option<&Bitmap>, row: u32) -> u32 {
    let Some(set) = set else { return row };
    let (mut at, mut wanted) = (row / 64, u64::MAX << (row % 64));
    while let Some(word) = set.words().get(at as usize) {
        if word & wanted != 0 {
            return 64 * at + (word & wanted).trailing_zeros();
        }
        (at, wanted) = (at + 1, u64::MAX);
    }
    END
}
