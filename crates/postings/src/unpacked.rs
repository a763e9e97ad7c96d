//! Rows of one key's list, on their way into postings.

use std::ops::Range;

/// Rows with their values and positions.
#[derive(Default)]
pub(crate) struct Unpacked {
    pub(crate) rows: Vec<u32>,
    /// A word's weighted count, or the bits of a sparse value.
    pub(crate) values: Vec<u32>,
    /// Where the steps of each row begin.
    starts: Vec<usize>,
    /// For each position, the step from its row's last one or 0.
    steps: Vec<u32>,
}

impl Unpacked {
    pub(crate) fn clear(&mut self) {
        self.rows.clear();
        self.values.clear();
        self.starts.clear();
        self.steps.clear();
    }

    /// Adds a row with its ascending positions.
    #[inline]
    pub(crate) fn push(&mut self, row: u32, value: u32, positions: &[u32]) {
        self.rows.push(row);
        self.values.push(value);
        self.starts.push(self.steps.len());
        let mut last = 0;
        self.steps.extend(positions.iter().map(|at| at - std::mem::replace(&mut last, *at)));
    }

    /// The steps of the rows at these places.
    #[inline]
    pub(crate) fn steps_of(&self, places: Range<usize>) -> &[u32] {
        let end = self.starts.get(places.end).copied().unwrap_or(self.steps.len());
        &self.steps[self.starts[places.start]..end]
    }
}
