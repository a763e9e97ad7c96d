//! The rows of a write that have no vector in some column.

use super::format::{self, CommandError, Part, PartKind};
use std::collections::BTreeMap;
use vicinal_segment::Rows;
use vicinal_types::{Bitmap, ColumnId, Schema};

/// For each column with null vectors, their places in the command.
pub(crate) struct NullVectors(Vec<(ColumnId, Bitmap)>);

impl NullVectors {
    /// Reads them from a command of `len` rows. Columns that were dropped since are left out.
    pub(crate) fn decode(
        parts: &[Part],
        schema: &Schema,
        len: usize,
    ) -> Result<Self, CommandError> {
        let is_wanted = |part: &&Part| {
            part.kind == PartKind::NullVectors
                && schema.nullable_vectors().any(|id| id == part.column)
        };
        let decode = |part: &Part| Ok((part.column, format::decode_bitmap(&part.bytes, len)?));
        parts.iter().filter(is_wanted).map(decode).collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a row's vector in a column is null.
    pub(crate) fn contains(&self, column: ColumnId, row: u32) -> bool {
        self.0.iter().any(|(id, nulls)| *id == column && nulls.contains(row))
    }

    /// Sorts the `kept` rows into blocks whose rows have the same vector columns.
    pub(crate) fn split(&self, rows: &Rows, kept: Vec<u32>) -> impl Iterator<Item = Rows> {
        // The key has a bit for each column that is null.
        let mut blocks: BTreeMap<u64, Vec<u32>> = BTreeMap::new();
        for row in kept {
            let key =
                self.0.iter().fold(0, |key, (_, nulls)| key << 1 | u64::from(nulls.contains(row)));
            blocks.entry(key).or_default().push(row);
        }
        blocks.into_values().map(|members| {
            let mut block = rows.take(&members);
            block.vectors.retain(|(id, _)| !self.contains(*id, members[0]));
            block
        })
    }
}
