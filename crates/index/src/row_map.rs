//! Where the rows of an index go in a new one.

const NO_ROW: u32 = u32::MAX;

/// The new number of each row that stays.
#[derive(Clone, Debug, Default)]
pub struct RowMap {
    /// By the former row, up to the last one that stays.
    new_rows: Vec<u32>,
    count: usize,
}

impl RowMap {
    /// The rows `kept` become consecutive ones from `first_row` on.
    pub fn consecutive(kept: &[u32], first_row: u32) -> Self {
        let mut map = Self::default();
        kept.iter().zip(first_row..).for_each(|(row, new_row)| map.insert(*row, new_row));
        map
    }

    /// Gives a row its new number, in place of any other.
    pub fn insert(&mut self, row: u32, new_row: u32) {
        assert_ne!(new_row, NO_ROW, "a row's number is below the number of rows");
        if self.new_rows.len() <= row as usize {
            self.new_rows.resize(row as usize + 1, NO_ROW);
        }
        let former = std::mem::replace(&mut self.new_rows[row as usize], new_row);
        self.count += usize::from(former == NO_ROW);
    }

    /// The new number of a row, if it stays.
    #[inline]
    pub fn get(&self, row: u32) -> Option<u32> {
        self.new_rows.get(row as usize).copied().filter(|new_row| *new_row != NO_ROW)
    }

    /// How many rows stay.
    pub fn count(&self) -> usize {
        self.count
    }

    /// How many of the rows below `end` stay.
    pub(crate) fn count_below(&self, end: u32) -> usize {
        self.new_rows.iter().take(end as usize).filter(|new_row| **new_row != NO_ROW).count()
    }

    /// The least number of rows that the new index has.
    pub(crate) fn end(&self) -> usize {
        let taken = self.new_rows.iter().filter(|new_row| **new_row != NO_ROW);
        taken.max().map_or(0, |last| *last as usize + 1)
    }

    /// The same as a permutation, if it gives each of so many rows the number of one of them.
    pub(crate) fn permutation(&self, rows: u32) -> Option<Permutation<'_>> {
        if self.new_rows.len() != rows as usize {
            return None;
        }
        let mut former_rows = vec![NO_ROW; rows as usize];
        for (row, new_row) in (0..).zip(&self.new_rows) {
            let place = former_rows.get_mut(*new_row as usize).filter(|of| **of == NO_ROW)?;
            *place = row;
        }
        Some(Permutation { new_rows: &self.new_rows, former_rows })
    }
}

/// Another order of the same rows.
pub(crate) struct Permutation<'a> {
    /// By the former row.
    pub(crate) new_rows: &'a [u32],
    /// By the new row.
    pub(crate) former_rows: Vec<u32>,
}
