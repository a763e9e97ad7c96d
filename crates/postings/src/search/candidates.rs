//! Rows that may still become hits, with their sums so far.

use crate::score::greater;

/// The rows of a window whose lists are added up in an array. Its sums fit the first cache.
pub(super) const WINDOW_ROWS: u32 = 4_096;

/// Ascending rows with their sums.
#[derive(Default)]
pub(super) struct Candidates {
    pub(super) rows: Vec<u32>,
    pub(super) sums: Vec<f64>,
}

impl Candidates {
    pub(super) fn clear(&mut self) {
        self.rows.clear();
        self.sums.clear();
    }

    #[inline]
    pub(super) fn push(&mut self, row: u32, sum: f64) {
        self.rows.push(row);
        self.sums.push(sum);
    }

    #[inline]
    pub(super) fn extend(&mut self, rows: &[u32], sums: &[f64]) {
        self.rows.extend_from_slice(rows);
        self.sums.extend_from_slice(sums);
    }

    /// It takes no branch on the outcome, which could not be predicted.
    #[inline]
    pub(super) fn retain(&mut self, is_kept: impl Fn(u32, f64) -> bool) {
        let (sums, rows, mut count) = (&mut self.sums[..self.rows.len()], &mut self.rows[..], 0);
        for at in 0..rows.len() {
            let (row, sum) = (rows[at], sums[at]);
            (rows[count], sums[count]) = (row, sum);
            count += usize::from(is_kept(row, sum));
        }
        self.rows.truncate(count);
        self.sums.truncate(count);
    }

    /// Merges the rows from `middle` on with those before, and adds the sums of equal ones.
    pub(super) fn merge_at(&mut self, middle: usize, spare: &mut Self) {
        let (mut a, mut b, end) = (0, middle, self.rows.len());
        if middle == 0 || middle == end {
            return;
        }
        spare.clear();
        while a < middle && b < end {
            let row = self.rows[a].min(self.rows[b]);
            let (is_a, is_b) = (self.rows[a] == row, self.rows[b] == row);
            let part = |sum: f64, is_taken| {
                f64::from_bits(sum.to_bits() & u64::from(is_taken).wrapping_neg())
            };
            spare.push(row, part(self.sums[a], is_a) + part(self.sums[b], is_b));
            (a, b) = (a + usize::from(is_a), b + usize::from(is_b));
        }
        let rest = if a < middle { a..middle } else { b..end };
        spare.extend(&self.rows[rest.clone()], &self.sums[rest]);
        std::mem::swap(self, spare);
    }
}

/// A sum for each row of a window, which ends at a multiple of its length or before.
pub(super) struct Sums {
    all: [f64; WINDOW_ROWS as usize],
    /// A bit for each row whose sum has been high enough.
    marks: [u64; WINDOW_ROWS as usize / 64],
}

impl Sums {
    pub(super) fn new() -> Box<Self> {
        Box::new(Self { all: [0.0; _], marks: [0; _] })
    }

    /// Adds summands to rows of the window, and marks those that reach `needed`. Few do, so eight
    /// rows share one branch.
    #[inline(never)]
    pub(super) fn add(&mut self, rows: &[u32], summands: &[f64], needed: f64) {
        let ((rows, last_rows), (summands, last)) =
            (rows.as_chunks::<8>(), summands.as_chunks::<8>());
        rows.iter().zip(summands).for_each(|(rows, summands)| self.add_few(rows, summands, needed));
        self.add_few(last_rows, last, needed);
    }

    #[inline(always)]
    fn add_few(&mut self, rows: &[u32], summands: &[f64], needed: f64) {
        let (places, mut most) =
            (rows.iter().map(|row| (row % WINDOW_ROWS) as usize), f64::NEG_INFINITY);
        for (at, summand) in places.clone().zip(summands) {
            self.all[at] += summand;
            most = greater(most, self.all[at]);
        }
        if most >= needed {
            places.for_each(|at| {
                self.marks[at / 64] |= u64::from(self.all[at] >= needed) << (at % 64)
            });
        }
    }

    /// Hands over the marked rows, and begins anew.
    pub(super) fn take(&mut self, start: u32, into: &mut Candidates) {
        for (first, marks) in (0..WINDOW_ROWS).step_by(64).zip(&mut self.marks) {
            while *marks != 0 {
                let at = first + marks.trailing_zeros();
                into.push(start - start % WINDOW_ROWS + at, self.all[at as usize]);
                *marks &= *marks - 1;
            }
        }
        self.all.fill(0.0);
    }
}
