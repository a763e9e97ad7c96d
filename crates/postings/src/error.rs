//! Why postings cannot be built or opened.

use vicinal_types::Stopped;

/// Why postings cannot be built or merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BuildError {
    /// More rows than a segment has, or 4 GiB for one key.
    #[error("the rows are too many or too long for one index; choose smaller segments")]
    TooLarge,
    /// The parts of a merge are not of one [`Kind`](crate::Kind).
    #[error("the postings were made by different rules; build them again from their rows")]
    Unlike,
    /// The work was cancelled.
    #[error(transparent)]
    Stopped(#[from] Stopped),
}

/// Why stored bytes are no postings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// A version that this program does not read.
    #[error("the postings have version {0}, which this program does not read")]
    Version(u8),
    /// A section is invalid, or does not fit the others.
    #[error("the section `{0}` of the postings is wrong")]
    Wrong(&'static str),
}
