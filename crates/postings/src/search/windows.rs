//! MaxScore, for queries in which any key makes a hit.
//!
//! Rows are taken in windows. In each, the lists whose bounds stay below the k-th score together
//! cannot make a hit alone, and are only probed. The others are read, one list at a time.

use super::Way;
use super::candidates::{Sums, WINDOW_ROWS};
use super::run::{Probes, Run};
use super::term::Term;
use crate::format::END;
use crate::reader::next_of;
use std::ops::Range;
use vicinal_types::Stopped;

/// Up to so many lists are merged, and need no array.
const MERGED_MAX: usize = 4;

/// A window of merged lists is widened until it has about so many of their rows.
const MERGED_ROWS: usize = 256;

/// Where few rows pass, it is up to so many times as wide. Wider ones gained nothing.
const WIDENING_MAX: usize = 4;

/// A candidate costs as much as reading so many rows of a list.
const CANDIDATE_COST: usize = 8;

/// The factor by which the share of probed lists changes from one window to the next.
const SHARE_STEP: f64 = 1.1;

/// The share of all rows of the query's lists that is read twice, for a first k-th score.
const PRIMED_ONE_IN: usize = 16;

/// A sum of products differs by less than this share when they are added in another order.
const ROUNDING: f64 = 1e-10;

/// The lists of one window.
#[derive(Default)]
struct Window {
    rows: Range<u32>,
    /// The terms that are read, with the most that each adds.
    read: Vec<(usize, f64)>,
    probes: Probes,
    /// Where lists are added up in an array, the probed ones may add this share of the k-th score.
    /// Near 1, so many rows stay candidates that probing for them costs more than reading.
    probed_share: f64,
}

impl Window {
    fn has_array(&self) -> bool {
        self.read.len() > 1 && self.rows.start / WINDOW_ROWS == (self.rows.end - 1) / WINDOW_ROWS
    }
}

impl Run<'_> {
    /// The terms that have rows. Long lists that add little come first.
    pub(super) fn by_worth(&self) -> Vec<usize> {
        let worth = |at: &usize| self.terms[*at].most / self.terms[*at].row_count() as f64;
        let mut order: Vec<_> =
            (0..self.terms.len()).filter(|at| self.terms[*at].row_count() > 0).collect();
        order.sort_unstable_by(|a, b| worth(a).total_cmp(&worth(b)));
        order
    }

    /// Searches the rows from `start` on.
    pub(super) fn by_windows(&mut self, start: u32) -> Result<(), Stopped> {
        let order = self.by_worth();
        if start == 0 {
            self.prime(&order);
        }
        let (mut window, mut sums) =
            (Window { probed_share: 0.4, rows: start..start, ..Window::default() }, None);
        while let Some(rows) = self.next_rows(&order, window.rows.end) {
            window.rows = rows;
            self.divide(&order, &mut window);
            self.gather(&window, &mut sums);
            self.balance(&mut window);
            self.judge(&window.probes)?;
        }
        Ok(())
    }

    /// The sum below which lists are not read.
    pub(super) fn floor(&self) -> f64 {
        if self.search.way == Way::AllLists { f64::NEG_INFINITY } else { self.best.floor }
    }

    /// Finds a first k-th score in the shortest lists. Without it, the longest would be read until
    /// k good rows have come by.
    fn prime(&mut self, order: &[usize]) {
        let is_skipping = self.search.way == Way::MaxScore && self.search.is_later.is_none();
        if !is_skipping || !self.phrases.is_empty() || self.terms.iter().any(|term| term.can_lower)
        {
            return;
        }
        let mut left = self.terms.iter().map(Term::row_count).sum::<usize>() / PRIMED_ONE_IN;
        let Self { candidates, room, search, .. } = self;
        for term in order.iter().rev().take(MERGED_MAX).map(|at| &self.terms[*at]) {
            if term.row_count() > left || candidates.rows.len() / 4 >= search.k {
                break;
            }
            left -= term.row_count();
            let middle = candidates.rows.len();
            let mut again =
                Term { only: term.only, ..Term::new(term.reader.list, term.scorer, term.weight) };
            again.read((&(0..END), 0.0), room, |rows, sums| candidates.extend(rows, sums));
            candidates.merge_at(middle, &mut self.spare);
            if let Some(passing) = search.passing {
                candidates.retain(|row, _| passing.contains(row));
            }
        }
        if let Some(at) = candidates.sums.len().checked_sub(search.k) {
            self.best.raise(
                *candidates.sums.select_nth_unstable_by(at, f64::total_cmp).1 * (1.0 - ROUNDING),
            );
        }
        candidates.clear();
    }

    /// The next window. It begins at a row of a list that a hit needs.
    fn next_rows(&mut self, order: &[usize], from: u32) -> Option<Range<u32>> {
        let (floor, mut most) = (self.floor(), 0.0);
        let first = order.iter().position(|at| {
            most += self.terms[*at].most;
            most >= floor
        })?;
        let (leading, from) = (&order[first..], next_of(self.search.passing, from));
        let mut next = |at: &usize| self.terms[*at].reader.peek(from).unwrap_or(from);
        let start = leading.iter().map(&mut next).min().filter(|start| *start < self.row_count)?;
        let listed: usize = leading.iter().map(|at| self.terms[*at].row_count()).sum();
        let wide = if leading.len() > MERGED_MAX {
            0
        } else {
            MERGED_ROWS * self.passing_one_in.min(WIDENING_MAX) * self.row_count as usize / listed
        };
        let width = u32::try_from(wide).unwrap_or(END).max(WINDOW_ROWS);
        Some(start..(start.saturating_add(width) / WINDOW_ROWS * WINDOW_ROWS).min(self.row_count))
    }

    /// Decides which lists are read.
    fn divide(&mut self, order: &[usize], window: &mut Window) {
        let (floor, Window { rows, read, probes, .. }) = (self.floor(), &mut *window);
        read.clear();
        probes.0.clear();
        for at in order {
            match self.terms[*at].most_in(rows) {
                Some(most) if probes.most() + most < floor => probes.push(*at, most),
                Some(most) => read.push((*at, most)),
                None => {}
            }
        }
        if window.has_array() {
            let Window { read, probes, probed_share, .. } = window;
            while let Some((at, most)) = probes.0.pop_if(|(_, most)| *most > *probed_share * floor)
            {
                read.push((at, most - probes.most()));
            }
        }
    }

    /// Lowers the share if the first probed list would have been cheaper to read, or else raises it.
    fn balance(&self, window: &mut Window) {
        if window.has_array() {
            let is_dear = window.probes.0.last().is_some_and(|(at, _)| {
                let listed =
                    self.terms[*at].row_count() * window.rows.len() / self.row_count as usize;
                CANDIDATE_COST * self.candidates.rows.len() > listed
            });
            let factor = if is_dear { SHARE_STEP.recip() } else { SHARE_STEP };
            window.probed_share = (window.probed_share * factor).clamp(0.05, 1.0);
        }
    }

    /// Reads those lists, and makes candidates of their rows.
    fn gather(&mut self, window: &Window, sums: &mut Option<Box<Sums>>) {
        let Window { rows, read, probes, .. } = window;
        let all = probes.most() + read.iter().map(|(_, most)| most).sum::<f64>();
        let lacking = self.floor() - all * (1.0 + ROUNDING);
        let (needed, Self { candidates, room, terms, .. }) =
            (self.best.floor - probes.most(), &mut *self);
        if window.has_array() {
            let sums = sums.get_or_insert_with(Sums::new);
            for (at, most) in read {
                terms[*at].read((rows, lacking + most), room, |found, summands| {
                    sums.add(found, summands, needed)
                });
            }
            return sums.take(rows.start, candidates);
        }
        for (at, most) in read.iter().rev() {
            let middle = self.candidates.rows.len();
            self.terms[*at].read((rows, lacking + most), &mut self.room, |found, summands| {
                self.candidates.extend(found, summands)
            });
            self.candidates.merge_at(middle, &mut self.spare);
        }
    }
}
