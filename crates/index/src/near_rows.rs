//! The nearest rows of every row, by a device, for the build of a graph.

/// For every row some of the nearest others, in no order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NearRows {
    /// Where those of each row end.
    ends: Vec<usize>,
    rows: Vec<u32>,
}

impl NearRows {
    /// Adds the next row's.
    pub fn push(&mut self, near: &[u32]) {
        self.rows.extend_from_slice(near);
        self.ends.push(self.rows.len());
    }

    /// How many rows have theirs.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Whether no row has.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Those of a row, which may be among them.
    pub fn of(&self, row: u32) -> &[u32] {
        let row = row as usize;
        let start = row.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.rows[start..self.ends[row]]
    }
}
