//! The indexes of a chunk's scalar columns. Each is built when a read first filters by its column.

use crate::column_index::{BuiltScalar, has_paths};
use crate::rows::Rows;
use arrow_array::cast::AsArray as _;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use vicinal_filter::ColumnRef;
use vicinal_scalar::{Kind, PathIndex, ScalarIndex};
use vicinal_types::{Cancel, ColumnIndex, ScalarType};

/// Fewer values, and fewer documents, are read in a few microseconds.
const VALUES_MIN: usize = 512;
const DOCUMENTS_MIN: usize = 16;

/// The indexes that were built so far.
#[derive(Debug, Default)]
pub(crate) struct ChunkIndexes {
    /// Of the ids, then of each scalar column of the rows.
    built: OnceLock<Box<[OnceLock<Option<BuiltScalar>>]>>,
    bytes: AtomicUsize,
}

impl ChunkIndexes {
    /// The index of a column, if it was built.
    pub(crate) fn get(&self, rows: &Rows, column: ColumnRef) -> Option<&BuiltScalar> {
        self.built.get()?[place(rows, column)?].get()?.as_ref()
    }

    /// Whether a column of these rows gets an index.
    pub(crate) fn is_due(rows: &Rows, scalar: ScalarType, declared: ColumnIndex) -> bool {
        let count = rows.len() as usize;
        if has_paths(declared, scalar) {
            return count >= DOCUMENTS_MIN;
        }
        count >= VALUES_MIN && declared != ColumnIndex::None && scalar != ScalarType::Bool
    }

    /// The index of a column, built now if it is due. Others who need it wait.
    pub(crate) fn build(
        &self,
        rows: &Rows,
        (column, scalar): (ColumnRef, ScalarType),
        declared: ColumnIndex,
    ) -> Option<&BuiltScalar> {
        let at = place(rows, column).filter(|_| Self::is_due(rows, scalar, declared))?;
        let all =
            self.built.get_or_init(|| (0..=rows.scalars.len()).map(|_| OnceLock::new()).collect());
        let array = at.checked_sub(1).map_or(&rows.ids, |at| &rows.scalars[at].1);
        let build = || {
            // A chunk is small, and a build that began again for each deadline might never end.
            let (built, bytes) = if scalar == ScalarType::Json {
                let index = PathIndex::build(array.as_string_opt()?, &Cancel::never()).ok()?;
                let bytes = index.bytes();
                (BuiltScalar::Paths(index), bytes)
            } else {
                let kind = if scalar.item().is_some() { Kind::Inverted } else { Kind::Sorted };
                // Without an index the filter reads the column, and reports what is wrong with it.
                let index = ScalarIndex::build(kind, scalar, array).ok()?;
                let bytes = index.to_bytes().len();
                (BuiltScalar::Values(index), bytes)
            };
            self.bytes.fetch_add(bytes, Ordering::Relaxed);
            Some(built)
        };
        all[at].get_or_init(build).as_ref()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }
}

fn place(rows: &Rows, column: ColumnRef) -> Option<usize> {
    match column {
        ColumnRef::Id => Some(0),
        ColumnRef::Words(_) => None,
        ColumnRef::Column(id) => Some(1 + rows.scalars.iter().position(|(own, _)| *own == id)?),
    }
}
