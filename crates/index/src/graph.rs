//! The three graphs that `HNSW` stands for, and the codes of rows that they share.
//!
//! The inlined and the layered graph each have a variant that grows row by row.

pub(crate) mod codes;
pub(crate) mod inlined;
pub(crate) mod layered;
pub(crate) mod paged;
pub(crate) mod reach;
pub(crate) mod rows;
