//! Rows that never change, with the indexes that a filter can ask about them.

use super::ids;
use crate::column_index::BuiltScalar;
use crate::memory::{Chunk, ChunkIndexes};
use crate::postings::{Made, Recipe, Shelf};
use crate::rows::Rows;
use crate::sealed::SealedView;
use std::sync::Arc;
use vicinal_filter::{ColumnRef, Leaf, Looked, Lookup};
use vicinal_postings::Asked;
use vicinal_types::{Bitmap, Cancel, Column, ColumnIndex, Result, ScalarType};

/// A sealed segment, or a chunk of one in memory.
#[derive(Clone, Copy)]
pub(super) enum IndexedRows<'a> {
    Sealed(&'a SealedView),
    /// With the columns whose indexes may be built now. None for a write, which filters only once.
    Chunk(&'a Chunk, Option<&'a [Column]>),
}

impl<'a> IndexedRows<'a> {
    pub(super) fn rows(self) -> &'a Rows {
        match self {
            Self::Sealed(sealed) => &sealed.file.rows,
            Self::Chunk(chunk, _) => &chunk.rows,
        }
    }

    /// The postings that it reads, and all rows of these.
    pub(super) fn shelf(self) -> (&'a Shelf, &'a Rows) {
        match self {
            Self::Sealed(sealed) => (&sealed.file.whole().postings, &sealed.file.whole().rows),
            Self::Chunk(chunk, _) => (&chunk.postings, &chunk.rows),
        }
    }

    /// Postings of all its rows that have at least what is asked.
    pub(super) fn postings(self, of: (&Recipe, Asked<'_>), cancel: &Cancel) -> Result<Arc<Made>> {
        match self {
            Self::Sealed(sealed) => sealed.file.postings_for(of, cancel),
            Self::Chunk(chunk, _) => chunk.postings.complete(of.0, &chunk.rows, cancel),
        }
    }

    /// Whether an index that is there finds the rows of a test without looking at many values.
    pub(super) fn is_answered(self, leaf: &Leaf) -> bool {
        if let (Self::Sealed(sealed), ColumnRef::Id) = (self, leaf.column) {
            return ids::is_answered(&sealed.file, &leaf.test)
                || sealed.file.id_order().is_some_and(|order| order.answers_quickly(leaf));
        }
        let index = self.index(leaf.column).and_then(BuiltScalar::values);
        matches!(leaf.column, ColumnRef::Words(_))
            || index.is_some_and(|index| index.answers_quickly(leaf))
    }

    /// The values that an index that is there leaves to be read one by one.
    pub(super) fn values_read(self, lookup: &Lookup) -> Option<usize> {
        Some(self.index(lookup.column)?.paths()?.values_read(lookup))
    }

    /// Whether a lookup has an index, or would get one.
    pub(super) fn looks_up(self, lookup: &Lookup) -> bool {
        let is_due = |declared| ChunkIndexes::is_due(self.rows(), ScalarType::Json, declared);
        self.index(lookup.column).is_some() || self.declared(lookup.column).is_some_and(is_due)
    }

    pub(super) fn answer(self, leaf: &Leaf) -> Option<Bitmap> {
        if let (Self::Sealed(sealed), ColumnRef::Id) = (self, leaf.column) {
            let by_order = || sealed.file.id_order()?.answer(leaf);
            return ids::answer(&sealed.file, &leaf.test).or_else(by_order);
        }
        self.build(leaf.column, leaf.scalar)?.values()?.answer(leaf)
    }

    pub(super) fn look_up(self, lookup: &Lookup, cancel: &Cancel) -> Option<Looked> {
        self.build(lookup.column, ScalarType::Json)?.paths()?.answer(lookup, cancel)
    }

    fn index(self, column: ColumnRef) -> Option<&'a BuiltScalar> {
        match (self, column) {
            (Self::Sealed(_), ColumnRef::Id | ColumnRef::Words(_)) => None,
            (Self::Sealed(sealed), ColumnRef::Column(id)) => sealed.scalar_indexes.built(id),
            (Self::Chunk(chunk, _), _) => chunk.indexes.get(&chunk.rows, column),
        }
    }

    /// The index of a column. That of a chunk is built if it is missing.
    pub(super) fn build(self, column: ColumnRef, scalar: ScalarType) -> Option<&'a BuiltScalar> {
        match (self, self.declared(column)) {
            (Self::Chunk(chunk, _), Some(declared)) => {
                chunk.indexes.build(&chunk.rows, (column, scalar), declared)
            }
            (Self::Sealed(_) | Self::Chunk(..), _) => self.index(column),
        }
    }

    /// How a column is declared, if its index may be built now.
    fn declared(self, column: ColumnRef) -> Option<ColumnIndex> {
        let Self::Chunk(_, Some(columns)) = self else { return None };
        match column {
            ColumnRef::Id => Some(ColumnIndex::Auto),
            ColumnRef::Words(_) => None,
            ColumnRef::Column(id) => columns.iter().find(|of| of.id == id).map(|of| of.index),
        }
    }
}
