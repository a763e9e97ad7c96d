//! Adds up whole lists of sparse vectors, for as long as little could be skipped.
//!
//! Plainly: `sums[row] += weight * value`. Tricks: (1) plain blocks are read where they lie. (2) The
//! sums are a ring that reaches beyond the window, so a block is added whole. (3) No addition tests
//! its sum. The window is looked through afterwards. (4) Blocks are prefetched, since the lists are more
//! than the CPU follows by itself.

use vicinal_types::Stopped;

use super::candidates::Candidates;
use super::run::{Probes, Run, UNTOUCHED};
use super::term::Term;
use crate::format::{PLAIN_SPAN, Plain};
use crate::reader::Reader;
use crate::score::Summands;

const RING_ROWS: u32 = 32_768;
const SWEPT_ROWS: u32 = RING_ROWS - PLAIN_SPAN;
const _: () = assert!(RING_ROWS.is_multiple_of(SWEPT_ROWS), "a window does not wrap");

/// A row of a list costs MaxScore as much as so many rows here, of a list or of the ring.
const MAX_SCORE_COST: usize = 6;

/// The share of the k-th score that MaxScore leaves to the lists which it only probes.
const PROBED_SHARE: f64 = 0.5;

struct Ring(Box<[f64; RING_ROWS as usize]>);

impl Run<'_> {
    /// Searches the first rows. Returns the row from which MaxScore is cheaper.
    pub(super) fn by_sweep(&mut self) -> Result<u32, Stopped> {
        let (order, mut ring, mut start) = (self.by_worth(), None, 0);
        let mut next_rows = vec![0; self.terms.len()];
        while start < self.row_count && self.is_sweep_cheaper(&order) {
            let ring = ring.get_or_insert_with(Ring::new);
            for (term, next) in self.terms.iter_mut().zip(&mut next_rows) {
                *next = ring.add(term, (*next, start + SWEPT_ROWS), &mut self.room);
            }
            ring.take(start, self.best.floor, &mut self.candidates);
            self.judge(&Probes::default())?;
            start += SWEPT_ROWS;
        }
        // Readers may be ahead of that row.
        for Term { reader, .. } in self.terms.iter_mut().filter(|_| start > 0) {
            let blocks_read = reader.blocks_read;
            *reader = Reader::new(reader.list);
            reader.blocks_read = blocks_read;
        }
        Ok(start)
    }

    fn is_sweep_cheaper(&self, order: &[usize]) -> bool {
        let (mut most, mut listed, mut read) = (0.0, 0, 0);
        for term in order.iter().map(|at| &self.terms[*at]) {
            (most, listed) = (most + term.most, listed + term.row_count());
            read += if most < PROBED_SHARE * self.floor() { 0 } else { term.row_count() };
        }
        listed + (self.row_count + RING_ROWS) as usize / 2 < MAX_SCORE_COST * read
    }
}

impl Ring {
    fn new() -> Self {
        Self(vec![UNTOUCHED; RING_ROWS as usize].try_into().expect("its length"))
    }

    /// Adds the rows of a term from `next` on, at least those below `end`. Returns the new `next`.
    fn add(
        &mut self,
        term: &mut Term<'_>,
        (mut next, end): (u32, u32),
        room: &mut Summands,
    ) -> u32 {
        while next < end {
            let (number, list) = (term.reader.skip_to(next), term.reader.list);
            let after = list.last_row(number) + 1;
            list.prefetch(number + 2);
            if let Some(block) = list.block(number).and_then(|block| block.plain()) {
                self.add_plain(block, term.weight.into());
                term.reader.blocks_read += 1;
                next = after;
                continue;
            }
            let until = after.min(end + PLAIN_SPAN);
            term.read((&(next..until), 0.0), room, |rows, summands| {
                rows.iter()
                    .zip(summands)
                    .for_each(|(row, summand)| self.0[(row % RING_ROWS) as usize] += summand);
            });
            next = until;
        }
        next
    }

    #[inline(never)]
    fn add_plain(&mut self, (rows, values): Plain<'_>, weight: f64) {
        let sums = &mut *self.0;
        for (rows, values) in rows.as_chunks::<8>().0.iter().zip(values.as_chunks::<8>().0) {
            let products = values.map(|value| weight * f64::from(f32::from_le_bytes(value)));
            for (row, product) in rows.iter().zip(products) {
                sums[usize::from(u16::from_le_bytes(*row)) % RING_ROWS as usize] += product;
            }
        }
    }

    /// Hands over the rows of a window that reach `floor`, and clears it.
    #[inline(never)]
    fn take(&mut self, start: u32, floor: f64, into: &mut Candidates) {
        let window = &mut self.0[(start % RING_ROWS) as usize..][..SWEPT_ROWS as usize];
        for (first, sums) in (start..).step_by(16).zip(window.as_chunks_mut::<16>().0) {
            // A difference has its sign unless the sum is high enough.
            if sums.iter().fold(u64::MAX, |signs, sum| signs & (sum - floor).to_bits()) >> 63 == 0 {
                let high = (first..)
                    .zip(&*sums)
                    .filter(|(_, sum)| **sum >= floor && sum.to_bits() != UNTOUCHED.to_bits());
                high.for_each(|(row, sum)| into.push(row, *sum));
            }
            sums.fill(UNTOUCHED);
        }
    }
}
