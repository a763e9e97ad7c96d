//! Segments: rows in memory while they grow, in a mapped file once sealed.

mod chunk;
mod codes;
mod format;
mod graph;
mod lessons;
mod memory;
mod on_disk;
mod recalls;
mod rows;
mod scalar_indexes;
mod sealed;
mod sizes;
mod stored_index;
mod tombstones;

pub(crate) use chunk::Chunk;
pub(crate) use codes::Stretch;
pub(crate) use format::{Dropped, Part, dropped, write_segment};
pub(crate) use graph::{GrowingGraph, Interim};
pub(crate) use lessons::LearnedCurves;
pub(crate) use memory::{MemorySegment, MemoryView, PlacedChunk};
pub(crate) use recalls::{AskedCurve, Recalls};
pub(crate) use rows::{Rows, VectorPart, Versions};
pub(crate) use scalar_indexes::ScalarIndexes;
pub(crate) use sealed::{BuiltIndex, ColumnChoice, IndexRef, Sealed, SealedView};
pub(crate) use sizes::ColumnSizes;
pub(crate) use stored_index::StoredIndex;
pub(crate) use tombstones::{Tombstone, read_tombstones, write_tombstones};
