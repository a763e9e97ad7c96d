//! Tracks the sizes of columns, because offsets within a column have only 31 bits.

use super::Rows;
use crate::columns;
use arrow_array::{Array as _, ArrayRef};
use std::collections::BTreeMap;
use vicinal_types::{Column, ColumnId, ScalarType};

/// Bytes of the ids and of every scalar column of some rows.
#[derive(Clone, Debug, Default)]
pub struct ColumnSizes {
    row_count: u64,
    id_bytes: u64,
    scalars: BTreeMap<ColumnId, ColumnSize>,
}

#[derive(Clone, Copy, Debug, Default)]
struct ColumnSize {
    /// The rows that have the column; the others are older.
    row_count: u64,
    bytes: u64,
}

impl ColumnSizes {
    /// The column sizes of some rows.
    pub fn of(rows: &Rows) -> Self {
        let mut sizes = Self::default();
        sizes.add(rows);
        sizes
    }

    /// Adds the column sizes of more rows.
    pub fn add(&mut self, rows: &Rows) {
        let bytes = |array: &ArrayRef| columns::values_bytes(array, 0..array.len()) as u64;
        let row_count = u64::from(rows.len());
        self.row_count += row_count;
        self.id_bytes += bytes(&rows.ids);
        for (column, array) in &rows.scalars {
            let size = self.scalars.entry(*column).or_default();
            size.row_count += row_count;
            size.bytes += bytes(array);
        }
        for far in rows.far.iter().flat_map(|far| &far.scalars) {
            let size = self.scalars.entry(far.column).or_default();
            size.row_count += row_count;
            size.bytes += far.sizes.iter().copied().map(u64::from).sum::<u64>();
        }
    }

    /// Bytes of the largest column in a file of all these rows. Rows older than a column count with
    /// its default. `columns` lists the current columns and any dropped ones that the file may
    /// need.
    pub fn largest<'a>(
        parts: &[&Self],
        columns: impl Iterator<Item = (&'a Column, ScalarType)>,
    ) -> u64 {
        let sum = |of: &dyn Fn(&Self) -> u64| parts.iter().map(|part| of(part)).sum::<u64>();
        let size = |part: &Self, id| part.scalars.get(&id).copied().unwrap_or_default();
        let held = parts.iter().flat_map(|part| part.scalars.keys());
        let held = held.map(|id| sum(&|part| size(part, *id).bytes)).max().unwrap_or(0);
        let of_column = |(column, scalar): (&Column, ScalarType)| {
            let lacking = sum(&|part| part.row_count - size(part, column.id).row_count);
            if lacking == 0 {
                return 0;
            }
            let bytes = sum(&|part| size(part, column.id).bytes);
            let default = columns::constant(scalar, column.default.as_ref(), 1);
            bytes.saturating_add(lacking.saturating_mul(columns::value_bytes(&default, 0) as u64))
        };
        let defaulted = columns.map(of_column).max().unwrap_or(0);
        held.max(defaulted).max(sum(&|part| part.id_bytes))
    }
}
