//! Why an index cannot be built or opened.

use crate::kind::Kind;
use vicinal_types::ScalarType;

/// Why an index cannot be built.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BuildError {
    /// The index kind does not support the column's type.
    #[error("a column of type {scalar} has no {kind} index")]
    Kind {
        /// The index.
        kind: Kind,
        /// The column's type.
        scalar: ScalarType,
    },
    /// The array's type differs from the column's.
    #[error("a column of type {scalar} is held as an array of {found}")]
    Column {
        /// The column's type.
        scalar: ScalarType,
        /// The array's type.
        found: String,
    },
    /// The column has more values than the index can address.
    #[error("the column has too many values for an index; choose none, or smaller segments")]
    TooLarge,
}

/// Why stored bytes are not a valid index of a column.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// Fewer bytes than the header says.
    #[error("the index has {len} bytes instead of {needed}")]
    Short {
        /// Bytes that are there.
        len: usize,
        /// Bytes that should be there.
        needed: usize,
    },
    /// An unsupported version.
    #[error("the index has version {found}, this program reads {supported}")]
    Version {
        /// The version found.
        found: u8,
        /// The version that is read.
        supported: u8,
    },
    /// The bytes are invalid for this column.
    #[error("the index's {0} is wrong")]
    Wrong(&'static str),
}
