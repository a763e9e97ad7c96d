//! Merges postings without reading their rows again.

use crate::error::BuildError;
use crate::format::{BLOCK_ROWS, END, Entries, Kind, LAST, List, Sections, Writer};
use crate::postings::Postings;
use crate::reader::PositionReader;
use crate::unpacked::Unpacked;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::ops::Range;
use vicinal_types::{Bitmap, Cancel};

/// One input of a merge.
#[derive(Clone, Copy)]
pub struct Part<'a> {
    /// Its postings.
    pub postings: &'a Postings,
    /// For each of its rows, the row that it becomes, or [`GONE`](Self::GONE).
    pub new_rows: &'a [u32],
}

impl Part<'_> {
    /// Marks a row that is left out.
    pub const GONE: u32 = END;

    /// The rows from its first kept one to its last.
    fn span(&self) -> Range<u32> {
        let first = self.kept().next().map_or(0, |(old, _)| old);
        first..self.kept().last().map_or(0, |(old, _)| old + 1)
    }

    fn kept(&self) -> impl Iterator<Item = (u32, u32)> {
        (0..).zip(self.new_rows.iter().copied()).filter(|(_, new)| *new != Self::GONE)
    }
}

/// The result so far, and the rows that wait for their block to fill.
struct Output {
    writer: Writer,
    block: Unpacked,
    positions: Vec<u32>,
    /// The whole open list, if its rows do not come in order.
    unsorted: Option<Unsorted>,
}

/// Rows with their values, and the places of their positions.
#[derive(Default)]
struct Unsorted {
    rows: Vec<(u32, u32, Range<usize>)>,
    positions: Vec<u32>,
}

impl Output {
    fn copy(
        &mut self,
        list: List<'_>,
        (new_rows, span): (&[u32], &Range<u32>),
    ) -> Result<(), BuildError> {
        let (mut reader, mut next) = (PositionReader::new(list), span.start);
        while let Some(row) = Some(reader.seek(next)).filter(|row| *row < span.end) {
            if let new @ ..=LAST = new_rows[row as usize] {
                self.positions.clear();
                self.positions.extend(reader.positions());
                if let Some(Unsorted { rows, positions }) = &mut self.unsorted {
                    let first = positions.len();
                    positions.extend_from_slice(&self.positions);
                    rows.push((new, reader.rows.value(), first..positions.len()));
                } else {
                    self.block.push(new, reader.rows.value(), &self.positions);
                    if self.block.rows.len() == BLOCK_ROWS {
                        self.end_block()?;
                    }
                }
            }
            next = row + 1;
        }
        Ok(())
    }

    fn end_list(&mut self, key: &[u8]) -> Result<(), BuildError> {
        if let Some(Unsorted { rows, positions }) = &mut self.unsorted {
            rows.sort_by_key(|(row, ..)| *row);
            for (row, value, places) in rows.drain(..) {
                self.block.push(row, value, &positions[places]);
            }
            positions.clear();
        }
        self.end_block()?;
        self.writer.end_list(key);
        Ok(())
    }

    fn end_block(&mut self) -> Result<(), BuildError> {
        self.writer.push(&self.block)?;
        self.block.clear();
        Ok(())
    }
}

impl Postings {
    /// The memory for a [merge](Self::merge) of postings with so many bytes and rows, and for its
    /// `new_rows`. The result is held twice while it is cut to its size.
    pub fn merge_bytes(bytes: u64, row_count: u64) -> u64 {
        5 * bytes / 2 + 12 * row_count
    }

    /// Merges parts of one kind. Beside its result it holds the lengths and one unpacked block.
    /// If rows change their order, it holds one unpacked list.
    ///
    /// # Errors
    /// See [`BuildError`].
    ///
    /// # Panics
    /// Unless the new rows are the numbers from 0 on, each once.
    pub fn merge(kind: &Kind, parts: &[Part<'_>], cancel: &Cancel) -> Result<Self, BuildError> {
        let (writer, (block, positions)) = (writer_for(kind, parts)?, Default::default());
        let is_sorted = parts.iter().flat_map(Part::kept).map(|(_, new)| new).is_sorted();
        let unsorted = (!is_sorted).then(Unsorted::default);
        let mut output = Output { writer, block, positions, unsorted };
        let mut inputs: Vec<(Entries<'_>, List<'_>)> = parts
            .iter()
            .map(|part| (part.postings.dictionary().entries(), List::default()))
            .collect();
        // Each part begins at an empty key without rows.
        let mut next: BinaryHeap<_> =
            (0..parts.len()).map(|at| Reverse((Vec::new(), at))).collect();
        let (mut key, spans) = (Vec::new(), Vec::from_iter(parts.iter().map(Part::span)));
        while let Some(Reverse((least, _))) = next.peek() {
            cancel.check()?;
            key.clone_from(least);
            while let Some(mut top) = next.peek_mut().filter(|top| top.0.0 == key) {
                let (part, (entries, list)) = (parts[top.0.1], &mut inputs[top.0.1]);
                output.copy(*list, (part.new_rows, &spans[top.0.1]))?;
                if let Some(following) = entries.advance() {
                    *list = following;
                    entries.key().clone_into(&mut top.0.0);
                } else {
                    PeekMut::pop(top);
                }
            }
            output.end_list(&key)?;
        }
        Ok(Self::written(output.writer))
    }
}

fn writer_for(kind: &Kind, parts: &[Part<'_>]) -> Result<Writer, BuildError> {
    let row_count = parts.iter().flat_map(Part::kept).count();
    let mut lengths = vec![0; if *kind == Kind::Sparse { 0 } else { row_count }];
    let mut taken = Bitmap::new(row_count);
    for part in parts {
        if part.postings.kind() != kind {
            return Err(BuildError::Unlike);
        }
        assert_eq!(part.new_rows.len(), part.postings.row_count() as usize, "one for each row");
        assert!(part.kept().all(|(_, new)| taken.insert(new)), "new rows are different");
        if let Some(known) = part.postings.lengths() {
            part.kept().for_each(|(old, new)| lengths[new as usize] = known.of(old));
        }
    }
    let mut writer = Writer::new(kind.clone(), row_count, lengths)?;
    // Joined lists have wider gaps, and more of them have skips.
    let room = |of: fn(&Sections) -> usize| {
        parts.iter().map(|part| of(part.postings.sections())).sum::<usize>() * 5 / 4
    };
    writer.reserve([room(|of| of.lists.len()), room(|of| of.positions.len())]);
    Ok(writer)
}
