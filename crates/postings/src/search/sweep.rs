//! Adds up whole lists of sparse vectors, for as long as little could be skipped.
//!
//! Plainly: `sums[row] += weight * value`. Tricks: (1) plain blocks are read where they lie. (2) All
//! windows use the same sums, which stay in the first cache. A ring that takes each block whole was
//! slower. (3) No addition tests its sum. The window is looked through afterwards.

use std::ops::Range;

use vicinal_distance::{Kernels, SUMS_AT_ONCE, WINDOW_SUMS, kernels};
use vicinal_types::Stopped;

use super::candidates::{Candidates, WINDOW_ROWS};
use super::run::{Probes, Run, UNTOUCHED};
use super::term::Term;
use crate::format::PLAIN_SPAN;
use crate::reader::Reader;
use crate::score::Summands;

const _: () = assert!(WINDOW_ROWS as usize == WINDOW_SUMS && WINDOW_ROWS + PLAIN_SPAN <= 1 << 16);

/// A row of a list costs MaxScore as much as so many rows here.
const MAX_SCORE_COST: usize = 8;

/// The share of the k-th score that MaxScore leaves to the lists which it only probes.
const PROBED_SHARE: f64 = 0.5;

#[repr(align(64))]
struct Window {
    sums: [f64; WINDOW_SUMS],
    kernels: &'static Kernels,
}

/// How far a list has been added.
#[derive(Clone, Copy, Default)]
struct Place {
    /// The list has no row left below this one.
    row: u32,
    block: usize,
    /// The place within a plain block.
    at: usize,
}

impl Run<'_> {
    /// Searches the first rows. Returns the row from which MaxScore is cheaper.
    pub(super) fn by_sweep(&mut self) -> Result<u32, Stopped> {
        let (order, mut window, mut start) = (self.by_worth(), None, 0);
        let mut places = vec![Place::default(); self.terms.len()];
        while start < self.row_count && self.is_sweep_cheaper(&order) {
            let (window, rows) =
                (window.get_or_insert_with(Window::new), start..start + WINDOW_ROWS);
            for &at in &order {
                window.add(&mut self.terms[at], &mut places[at], &rows, &mut self.room);
            }
            window.take(start, self.best.floor, &mut self.candidates);
            self.judge(&Probes::default())?;
            start = rows.end;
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
        listed + (self.row_count + WINDOW_ROWS) as usize / 2 < MAX_SCORE_COST * read
    }
}

impl Window {
    fn new() -> Box<Self> {
        Box::new(Self { sums: [UNTOUCHED; _], kernels: kernels() })
    }

    /// Adds the summands of a term to these rows.
    #[inline]
    fn add(
        &mut self,
        term: &mut Term<'_>,
        place: &mut Place,
        window: &Range<u32>,
        room: &mut Summands,
    ) {
        while place.row < window.end {
            let (list, block) = (&term.reader.list, place.block);
            let after = list.last_row(block) + 1;
            if let Some((rows, values)) = list.plain(block) {
                let is_within = |half: &[u8; 2]| {
                    u32::from(u16::from_le_bytes(*half)).wrapping_sub(window.start) & 0xffff
                        < WINDOW_ROWS
                };
                let (rows, values) = (&rows[place.at..], &values[place.at..]);
                if after > window.end {
                    let count = rows.partition_point(is_within);
                    let part = (&rows[..count], &values[..count]);
                    self.kernels.add_products(&mut self.sums, part, term.weight);
                    (place.row, place.at) = (window.end, place.at + count);
                    return;
                }
                self.kernels.add_products(&mut self.sums, (rows, values), term.weight);
                term.reader.blocks_read += 1;
            } else {
                term.read((&(place.row..after.min(window.end)), 0.0), room, |rows, summands| {
                    for (row, summand) in rows.iter().zip(summands) {
                        self.sums[(row % WINDOW_ROWS) as usize] += summand;
                    }
                });
                if after > window.end {
                    place.row = term.reader.seek(window.end);
                    return;
                }
            }
            *place = Place { row: after, block: block + 1, at: 0 };
        }
    }

    /// Hands over the rows that reach `floor`, and clears the sums.
    fn take(&mut self, start: u32, floor: f64, into: &mut Candidates) {
        let mut groups = self.sums.as_chunks_mut::<SUMS_AT_ONCE>().0;
        let mut firsts = (start..).step_by(SUMS_AT_ONCE);
        while let low = self.kernels.clear_below(groups, floor)
            && let (Some(first), [group, rest @ ..]) = (firsts.nth(low), &mut groups[low..])
        {
            for (row, sum) in (first..).zip(std::mem::replace(group, [UNTOUCHED; _])) {
                if sum >= floor && sum.to_bits() != UNTOUCHED.to_bits() {
                    into.push(row, sum);
                }
            }
            groups = rest;
        }
    }
}
