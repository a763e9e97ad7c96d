//! Takes the rows of one shard out of a checked write.

use super::{CheckedRows, CheckedUpdate};
use arrow_array::ArrayRef;
use vicinal_segment::columns;
use vicinal_segment::vectors::Encoded;
use vicinal_types::ColumnId;

impl CheckedRows {
    /// The rows at some places of the batch.
    #[must_use]
    pub fn take(&self, places: &[u32]) -> Self {
        Self {
            ids: self.ids.take(places),
            vectors: vectors(&self.vectors, places, self.ids.len()),
            scalars: scalars(&self.scalars, places),
        }
    }
}

impl CheckedUpdate {
    /// The new values at some places of an update of `len` ids.
    #[must_use]
    pub fn take(&self, places: &[u32], len: usize) -> Self {
        Self {
            rows_max: self.rows_max,
            vectors: vectors(&self.vectors, places, len),
            scalars: scalars(&self.scalars, places),
            copied_bytes: self.copied_bytes / len as u64 * places.len() as u64,
        }
    }
}

fn vectors(all: &[(ColumnId, Encoded)], places: &[u32], len: usize) -> Vec<(ColumnId, Encoded)> {
    all.iter().map(|(column, encoded)| (*column, encoded.take(places, len))).collect()
}

fn scalars(all: &[(ColumnId, ArrayRef)], places: &[u32]) -> Vec<(ColumnId, ArrayRef)> {
    all.iter().map(|(column, array)| (*column, columns::take(array, places))).collect()
}
