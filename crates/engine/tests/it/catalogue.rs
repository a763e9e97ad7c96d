//! The catalogue: collections, their names and their columns.

mod collections;
pub(crate) mod columns;
mod defaults;
mod documents;
mod names;
mod reopening;
mod vector_columns;
