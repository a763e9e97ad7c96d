//! The members of groups: a row is one in each combination of its values.
//!
//! A few rows with arrays make millions of members. So they are made column by column and depth first, in
//! pieces of at most [`BATCH_ROWS`]. They come in the order of their rows, on which a sum of floats depends.

use super::BATCH_ROWS;
use super::keys::KeyColumn;
use vicinal_segment::{GroupTexts, Rows};
use vicinal_types::{Cancel, Result};

/// The value numbers that the rows of a batch have in one column.
pub(super) struct Numbered {
    numbers: Vec<u32>,
    /// Where the numbers of each row begin, and where the last end. Empty if each row has one.
    starts: Vec<usize>,
}

/// Some members of the groups of the first columns.
#[derive(Default)]
pub(super) struct Members {
    /// The position of each one's row in the batch.
    pub(super) positions: Vec<u32>,
    pub(super) groups: Vec<u32>,
}

impl Numbered {
    /// Numbers a batch in each column. A row without a value in one column is in no group, so its later
    /// values count against no limit.
    pub(super) fn all(
        columns: &mut [KeyColumn<'_>],
        rows: &Rows,
        batch: &[u32],
        held: &GroupTexts,
        cancel: &Cancel,
    ) -> Result<Vec<Self>> {
        let mut positions: Vec<u32> = (0..).take(batch.len()).collect();
        let mut left = batch.to_vec();
        let mut all = Vec::with_capacity(columns.len());
        for column in columns {
            let mut numbers = Vec::with_capacity(left.len());
            match column.assign(rows, &left, held, &mut numbers)? {
                None if left.len() == batch.len() => {
                    all.push(Self { numbers, starts: Vec::new() });
                    continue;
                }
                None => {}
                Some(owners) => {
                    cancel.check()?;
                    positions = owners.iter().map(|owner| positions[*owner as usize]).collect();
                }
            }
            let mut starts = Vec::with_capacity(batch.len() + 1);
            for (at, position) in positions.iter().enumerate() {
                starts.resize(*position as usize + 1, at);
            }
            starts.resize(batch.len() + 1, numbers.len());
            all.push(Self { numbers, starts });
            positions.dedup();
            left = positions.iter().map(|position| batch[*position as usize]).collect();
        }
        Ok(all)
    }

    /// Repeats each member for each value of its row. `take` gets them in pieces, with the values' numbers.
    pub(super) fn spread(
        &self,
        members: Members,
        cancel: &Cancel,
        mut take: impl FnMut(Members, Vec<u32>) -> Result<()>,
    ) -> Result<()> {
        if self.starts.is_empty() {
            let numbers = members.positions.iter().map(|at| self.numbers[*at as usize]).collect();
            return take(members, numbers);
        }
        let mut piece = Members::default();
        let mut numbers = Vec::new();
        for (&position, &group) in members.positions.iter().zip(&members.groups) {
            let at = position as usize;
            for &number in &self.numbers[self.starts[at]..self.starts[at + 1]] {
                if numbers.len() == BATCH_ROWS {
                    take(std::mem::take(&mut piece), std::mem::take(&mut numbers))?;
                    cancel.check()?;
                }
                piece.positions.push(position);
                piece.groups.push(group);
                numbers.push(number);
            }
        }
        take(piece, numbers)
    }
}
