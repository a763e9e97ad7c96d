//! The kinds of scalar indexes.

use std::fmt;
use vicinal_types::{ColumnIndex, ScalarType};

/// The kind of a scalar index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Kind {
    /// The rows of each value.
    Bitmap,
    /// The rows in the order of their values.
    Sorted,
    /// The rows of each item of arrays.
    Inverted,
    /// The rows of each sequence of three bytes in strings.
    Trigram,
}

impl Kind {
    /// The declaration that names it.
    pub fn declared(self) -> ColumnIndex {
        match self {
            Self::Bitmap => ColumnIndex::Bitmap,
            Self::Sorted => ColumnIndex::Sorted,
            Self::Inverted => ColumnIndex::Inverted,
            Self::Trigram => ColumnIndex::Trigram,
        }
    }

    /// Whether columns of that type can have it.
    pub fn takes(self, scalar: ScalarType) -> bool {
        self.declared().takes(scalar)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.declared().name())
    }
}
