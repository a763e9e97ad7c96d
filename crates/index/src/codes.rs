//! Vectors as codes: smaller, and faster to compare.
//!
//! A code decodes to a vector near the true one. Information about the error is stored with the
//! code, so a search knows how far to trust it and when to compare the row itself.

pub(crate) mod blocks;
pub(crate) mod coded;
mod codewords;
pub(crate) mod encode;
pub(crate) mod floats;
pub(crate) mod product;
pub(crate) mod rabitq;
pub(crate) mod rotation;
pub(crate) mod scalar;
pub(crate) mod tables;

#[cfg(test)]
mod tests;
