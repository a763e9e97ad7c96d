//! Finds the nearest rows of every row on a device, for building a graph.

/// For every row some of the nearest others, in no order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NearRows {
    /// The end offset of each row's neighbours.
    ends: Vec<usize>,
    rows: Vec<u32>,
}

impl NearRows {
    /// Adds the next row's neighbours.
    pub fn push(&mut self, near: &[u32]) {
        self.rows.extend_from_slice(near);
        self.ends.push(self.rows.len());
    }

    /// The number of rows whose neighbours were added.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether no row was added.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// The neighbours of a row, which may include the row itself.
    pub fn of(&self, row: u32) -> &[u32] {
        let row = row as usize;
        let start = row.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.rows[start..self.ends[row]]
    }
}
