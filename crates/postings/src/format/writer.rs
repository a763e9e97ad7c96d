//! Writes the sections, one key after the other.

use super::block::{BLOCK_ROWS, put_block, put_positions, put_sparse_block};
use super::dictionary::{DictionaryWriter, Place};
use super::list::{Skip, put_skips};
use super::{Head, Kind, Lengths, Sections};
use crate::bound::Bound;
use crate::error::BuildError;
use crate::unpacked::Unpacked;
use std::ops::Range;
use vicinal_types::limits::SEGMENT_ROWS_MAX;

pub(crate) struct Writer {
    kind: Kind,
    row_count: u32,
    /// Empty for sparse vectors.
    lengths: Vec<u32>,
    mean_length: f64,
    dictionary: DictionaryWriter,
    lists: Vec<u8>,
    positions: Vec<u8>,
    /// Those of one list, which wait for its skips.
    blocks: Vec<u8>,
}

impl Writer {
    pub(crate) fn new(kind: Kind, row_count: usize, lengths: Vec<u32>) -> Result<Self, BuildError> {
        if row_count > SEGMENT_ROWS_MAX {
            return Err(BuildError::TooLarge);
        }
        let sum: u64 = lengths.iter().copied().map(u64::from).sum();
        let (row_count, mean_length) = (narrow(row_count)?, sum as f64 / row_count.max(1) as f64);
        let (dictionary, lists, positions, blocks) = Default::default();
        Ok(Self { kind, row_count, lengths, mean_length, dictionary, lists, positions, blocks })
    }

    /// Adds a key that is greater than all before it, unless it has no rows.
    pub(crate) fn push(&mut self, key: &[u8], list: &Unpacked) -> Result<(), BuildError> {
        let (row_count, mut skips) = (list.rows.len(), Vec::new());
        let (list_start, positions_start) = (self.lists.len(), self.positions.len());
        for first in (0..row_count).step_by(BLOCK_ROWS) {
            let range = first..row_count.min(first + BLOCK_ROWS);
            if row_count >= BLOCK_ROWS {
                skips.push(Skip {
                    bound: self.bound(list, range.clone()),
                    last_row: list.rows[range.end - 1],
                    offset: narrow(self.blocks.len())?,
                    positions_offset: narrow(self.positions.len() - positions_start)?,
                });
            }
            let put = if self.kind == Kind::Sparse { put_sparse_block } else { put_block };
            put(&mut self.blocks, list, range.clone());
            if self.kind.has_positions() {
                put_positions(&mut self.positions, list, range);
            }
        }
        if !skips.is_empty() {
            let whole = self.bound(list, 0..row_count);
            put_skips(&mut self.lists, whole, &skips);
        }
        self.lists.append(&mut self.blocks);
        if row_count > 0 {
            let (list, positions) =
                (list_start..self.lists.len(), positions_start..self.positions.len());
            self.dictionary.push(key, &Place { row_count, list, positions });
        }
        Ok(())
    }

    pub(crate) fn finish(self) -> (Head, Sections) {
        let Self { kind, row_count, dictionary, .. } = self;
        let head = Head { kind, row_count, key_count: dictionary.key_count };
        let exact = |bytes: Vec<u8>| bytes.into_boxed_slice().into();
        let sections = Sections {
            head: exact(head.encode()),
            dictionary: exact(dictionary.finish()),
            lists: exact(self.lists),
            positions: exact(self.positions),
            lengths: exact(Lengths::encode(&self.lengths)),
        };
        (head, sections)
    }

    fn bound(&self, list: &Unpacked, range: Range<usize>) -> Bound {
        let pair = |at: usize| (list.values[at], self.lengths[list.rows[at] as usize]);
        match self.kind {
            Kind::Sparse => Bound::of_values(&list.values[range]),
            Kind::Text { .. } => Bound::of_words(range.map(pair), self.mean_length),
        }
    }
}

fn narrow(number: usize) -> Result<u32, BuildError> {
    number.try_into().map_err(|_| BuildError::TooLarge)
}
