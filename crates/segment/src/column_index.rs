//! The index of one scalar column, whatever its type.

use arrow_array::ArrayRef;
use bytes::Bytes;
use vicinal_scalar::{OpenError, PathIndex, ScalarIndex};
use vicinal_types::{ColumnIndex, ScalarType};

/// A JSON column has an index of paths, and any other one an index of values.
#[derive(Debug)]
pub(crate) enum BuiltScalar {
    Values(ScalarIndex),
    Paths(PathIndex),
}

/// Whether a column is declared so that its paths are indexed.
pub(crate) fn has_paths(declared: ColumnIndex, scalar: ScalarType) -> bool {
    scalar == ScalarType::Json && declared == ColumnIndex::Auto
}

impl BuiltScalar {
    pub(crate) fn open(
        bytes: &Bytes,
        scalar: ScalarType,
        column: &ArrayRef,
    ) -> Result<Self, OpenError> {
        if scalar == ScalarType::Json {
            PathIndex::open(bytes, column.len()).map(Self::Paths)
        } else {
            ScalarIndex::open(bytes, scalar, column).map(Self::Values)
        }
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Values(index) => index.to_bytes(),
            Self::Paths(index) => index.to_bytes(),
        }
    }

    pub(crate) fn values(&self) -> Option<&ScalarIndex> {
        if let Self::Values(index) = self { Some(index) } else { None }
    }

    pub(crate) fn paths(&self) -> Option<&PathIndex> {
        if let Self::Paths(index) = self { Some(index) } else { None }
    }
}
