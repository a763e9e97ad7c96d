//! The rows of a page in one piece of memory.
//!
//! A page is larger than the processor's cache. The library's rows have two allocations each, and keep
//! the connection's buffers from being used again, so reading them later waits for memory at every value.

use tokio_postgres::Row;
use tokio_postgres::types::{FromSql, Type};

/// What a value takes beside its bytes.
pub(super) const VALUE_BYTES: usize = size_of::<usize>() + size_of::<bool>();

/// Rows with the same number of values, in their binary forms.
#[derive(Default)]
pub(super) struct Packed {
    count: usize,
    /// The values of each row.
    width: usize,
    bytes: Vec<u8>,
    /// Where each value ends.
    ends: Vec<usize>,
    are_null: Vec<bool>,
    /// In the order of the rows.
    gaps: Vec<Gap>,
}

/// A value that Postgres cannot give. Its row has a null for it.
struct Gap {
    row: usize,
    field: usize,
    reason: String,
}

struct Raw<'a>(&'a [u8]);

impl<'a> FromSql<'a> for Raw<'a> {
    fn from_sql(
        _: &Type,
        bytes: &'a [u8],
    ) -> Result<Self, Box<dyn std::error::Error + Sync + Send>> {
        Ok(Self(bytes))
    }

    fn accepts(_: &Type) -> bool {
        true
    }
}

/// A value of a row in its binary form. None for a null.
pub(super) fn raw(row: &Row, field: usize) -> Option<&[u8]> {
    row.get::<_, Option<Raw<'_>>>(field).map(|Raw(bytes)| bytes)
}

impl Packed {
    /// Makes room for values of so many bytes, with those that it has.
    pub(super) fn reserve_total(&mut self, bytes: usize) {
        self.bytes.reserve_exact(bytes.saturating_sub(self.bytes.len()));
    }

    pub(super) fn len(&self) -> usize {
        self.count
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub(super) fn width(&self) -> usize {
        self.width
    }

    /// The bytes of all values.
    pub(super) fn bytes(&self) -> usize {
        self.bytes.len()
    }

    pub(super) fn push(&mut self, row: &Row) {
        self.push_values((0..row.len()).map(|field| raw(row, field)));
    }

    fn push_values<'a>(&mut self, values: impl ExactSizeIterator<Item = Option<&'a [u8]>>) {
        assert!(self.is_empty() || self.width == values.len(), "the rows are of one statement");
        self.width = values.len();
        self.count += 1;
        for value in values {
            self.bytes.extend_from_slice(value.unwrap_or_default());
            self.ends.push(self.bytes.len());
            self.are_null.push(value.is_none());
        }
    }

    pub(super) fn append(&mut self, other: &Self) {
        let first = self.count;
        for row in 0..other.count {
            self.push_values((0..other.width).map(|field| other.value(row, field)));
        }
        let moved = |gap: &Gap| Gap { row: first + gap.row, reason: gap.reason.clone(), ..*gap };
        self.gaps.extend(other.gaps.iter().map(moved));
    }

    /// Names a value that its last row lacks. It does nothing without a row.
    pub(super) fn add_gap(&mut self, field: usize, reason: String) {
        self.gaps.extend(self.count.checked_sub(1).map(|row| Gap { row, field, reason }));
    }

    /// None for a null.
    pub(super) fn value(&self, row: usize, field: usize) -> Option<&[u8]> {
        assert!(field < self.width, "the statement has selected it");
        let at = row * self.width + field;
        let start = at.checked_sub(1).map_or(0, |before| self.ends[before]);
        (!self.are_null[at]).then(|| &self.bytes[start..self.ends[at]])
    }

    /// Why a value is missing, if Postgres could not give it.
    pub(super) fn gap(&self, row: usize, field: usize) -> Option<&str> {
        let from_row = &self.gaps[self.gaps.partition_point(|gap| gap.row < row)..];
        let mut of_row = from_row.iter().take_while(|gap| gap.row == row);
        of_row.find(|gap| gap.field == field).map(|gap| &*gap.reason)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packed(rows: &[[Option<&[u8]>; 2]]) -> Packed {
        let mut packed = Packed::default();
        rows.iter().for_each(|row| packed.push_values(row.iter().copied()));
        packed
    }

    #[test]
    fn values_nulls_and_gaps_keep_their_rows_when_pages_are_joined() {
        let rows: [[Option<&[u8]>; 2]; 3] =
            [[None, Some(b"ab")], [Some(b""), Some(b"c")], [Some(b"def"), None]];
        let mut first = packed(&rows[..1]);
        first.add_gap(0, "first".into());
        let mut rest = packed(&rows[1..]);
        rest.add_gap(1, "last".into());
        let mut all = Packed::default();
        all.add_gap(1, "of no row".into());
        [first, Packed::default(), rest].iter().for_each(|part| all.append(part));
        assert_eq!([all.len(), all.width(), all.bytes()], [3, 2, 6]);
        assert_eq!([0, 1, 2].map(|row| [0, 1].map(|field| all.value(row, field))), rows);
        let gaps = [0, 1, 2].map(|row| [0, 1].map(|field| all.gap(row, field)));
        assert_eq!(gaps, [[Some("first"), None], [None, None], [None, Some("last")]]);
    }
}
