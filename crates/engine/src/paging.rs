//! The parts that searches, scrolls and aggregates share to put rows in order and cut them into
//! pages.

pub(crate) mod cursor;
pub(crate) mod marks;
pub(crate) mod scalar_column;
pub(crate) mod top_n;
