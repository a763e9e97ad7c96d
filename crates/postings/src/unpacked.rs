//! The list of one key, on its way into postings.

/// Rows with their values and positions.
#[derive(Default)]
pub(crate) struct Unpacked {
    pub(crate) rows: Vec<u32>,
    /// A word's weighted count, or the bits of a sparse value.
    pub(crate) values: Vec<u32>,
    /// Where the positions of each row begin.
    starts: Vec<usize>,
    /// Those that are pushed here belong to the last row.
    pub(crate) positions: Vec<u32>,
}

impl Unpacked {
    pub(crate) fn clear(&mut self) {
        self.rows.clear();
        self.values.clear();
        self.starts.clear();
        self.positions.clear();
    }

    pub(crate) fn push(&mut self, row: u32, value: u32) {
        self.rows.push(row);
        self.values.push(value);
        self.starts.push(self.positions.len());
    }

    /// Adds a position of the last row, in its order.
    pub(crate) fn insert_position(&mut self, position: u32) {
        let of_row = self.positions_at(self.rows.len() - 1);
        let later = of_row.iter().rev().take_while(|known| **known > position).count();
        self.positions.insert(self.positions.len() - later, position);
    }

    pub(crate) fn positions_at(&self, at: usize) -> &[u32] {
        let end = self.starts.get(at + 1).copied().unwrap_or(self.positions.len());
        &self.positions[self.starts[at]..end]
    }

    /// Brings the rows into their order.
    pub(crate) fn sort(&mut self) {
        if self.rows.is_sorted() {
            return;
        }
        let (mut order, old) = (Vec::from_iter(0..self.rows.len()), std::mem::take(self));
        order.sort_unstable_by_key(|at| old.rows[*at]);
        for at in order {
            self.push(old.rows[at], old.values[at]);
            self.positions.extend(old.positions_at(at));
        }
    }
}
