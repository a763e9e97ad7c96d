//! Rows as columns, in memory or mapped: the form that searches and reads see.

mod codes;
mod forms;
mod sizes;

pub(crate) use codes::CodedRows;
pub use codes::{Codes, Stretch};
pub use sizes::ColumnSizes;

use crate::columns;
use crate::pack::FarColumns;
use arrow_array::{Array, ArrayRef};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;
use vicinal_index::Vectors;
use vicinal_types::{ColumnId, ScalarType, Schema, Version};

/// Rows of one segment, or a part of them; all columns have one length.
#[derive(Clone, Debug)]
pub struct Rows {
    /// Primary ids.
    pub ids: ArrayRef,
    /// When each row was written.
    pub versions: Versions,
    /// The vector columns that these rows have. Each row has a vector in each of them.
    pub vectors: Vec<(ColumnId, VectorPart)>,
    /// The scalar columns that existed when the rows were written. A column added since is missing,
    /// and every row has its default or null. A column dropped since is still here, for replayed
    /// deletes by filter.
    pub scalars: Vec<(ColumnId, ArrayRef)>,
    /// The columns whose values are in the store. They are missing from the two lists above.
    pub far: Option<Arc<FarColumns>>,
    /// The shard key, if the collection has one. It is among the scalar columns.
    pub key: Option<ColumnId>,
}

/// The vectors of one column.
#[derive(Clone, Debug)]
pub struct VectorPart {
    /// The vectors as they are compared. Under cosine they have length 1.
    pub vectors: Vectors,
    /// Under cosine, the original length of each vector.
    pub norms: Option<Arc<[f32]>>,
    /// The codes used to scan the vectors.
    pub codes: Codes,
    forms: forms::Forms,
}

/// The versions of consecutive rows, as runs of consecutive ordinals.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Versions {
    /// By ascending first row; the first starts at row 0.
    pub runs: Vec<Run>,
}

/// Rows of one command whose ordinals follow each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run {
    /// The number of its first row in the segment.
    pub first_row: u32,
    /// The version of the first row.
    pub first: Version,
}

impl Rows {
    /// How many rows there are.
    #[inline]
    pub fn len(&self) -> u32 {
        u32::try_from(self.ids.len()).expect("a segment's rows have 32-bit offsets")
    }

    /// Whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The type of the ids.
    pub(crate) fn id_type(&self) -> ScalarType {
        if self.ids.data_type().is_integer() { ScalarType::Int64 } else { ScalarType::String }
    }

    /// The vectors of a column. There are none if it is null in all these rows, was dropped
    /// before they were written, or [is far](Self::is_far).
    ///
    /// A [search id](vicinal_types::Column::search_id) gives them in the form of its metric.
    #[inline]
    pub fn vectors(&self, column: ColumnId) -> Option<&VectorPart> {
        Some(self.stored_vectors(column)?.form(column.form()))
    }

    /// Like [`vectors`](Self::vectors), but none while their form is still to be made. It never takes long.
    #[inline]
    pub fn vectors_at_hand(&self, column: ColumnId) -> Option<&VectorPart> {
        self.stored_vectors(column)?.form_at_hand(column.form())
    }

    /// The vectors of a column as they are stored, whichever metric its number names.
    #[inline]
    pub fn stored_vectors(&self, column: ColumnId) -> Option<&VectorPart> {
        self.vectors.iter().find(|(id, _)| *id == column.stored()).map(|(_, part)| part)
    }

    /// The values of a scalar column; none if the rows are older than the column:
    /// all of them have its [default](columns::constant) then.
    #[inline]
    pub fn scalars(&self, column: ColumnId) -> Option<&ArrayRef> {
        self.scalars.iter().find(|(id, _)| *id == column).map(|(_, array)| array)
    }

    /// Whether the rows have vectors in a column, near or far.
    #[inline]
    pub fn has_vectors(&self, column: ColumnId) -> bool {
        self.stored_vectors(column).is_some() || self.is_far(column)
    }

    /// Whether the values of a column are in the store.
    #[inline]
    pub fn is_far(&self, column: ColumnId) -> bool {
        self.far.as_ref().is_some_and(|far| far.has(column))
    }

    /// The columns whose values are in the store.
    pub fn far_columns(&self) -> impl Iterator<Item = ColumnId> {
        self.far.iter().flat_map(|far| {
            far.vectors.iter().map(|of| of.column).chain(far.scalars.iter().map(|of| of.column))
        })
    }

    /// Whether both have the same columns, in the same order.
    pub(crate) fn has_columns_of(&self, other: &Self) -> bool {
        let vectors = |rows: &Self| rows.vectors.iter().map(|(id, _)| *id).collect::<Vec<_>>();
        let scalars = |rows: &Self| rows.scalars.iter().map(|(id, _)| *id).collect::<Vec<_>>();
        vectors(self) == vectors(other) && scalars(self) == scalars(other)
    }

    /// Whether both lack the same nullable vector columns. Only then may they share a segment.
    pub fn has_vectors_of(&self, other: &Self, schema: &Schema) -> bool {
        schema.nullable_vectors().all(|id| self.has_vectors(id) == other.has_vectors(id))
    }

    /// Bytes that the columns take.
    pub fn bytes(&self) -> usize {
        let vectors = self.vectors.iter().map(|(_, part)| {
            let norms = part.norms.as_ref().map_or(0, |norms| norms.len() * 4);
            part.vectors.bytes().len() + norms + part.made_bytes()
        });
        let scalars = self.scalars.iter().map(|(_, array)| array.get_buffer_memory_size());
        self.ids.get_buffer_memory_size() + vectors.sum::<usize>() + scalars.sum::<usize>()
    }

    /// Some of the rows, in the order given.
    ///
    /// # Panics
    /// If they have far columns.
    pub fn take(&self, rows: &[u32]) -> Self {
        assert!(self.far.is_none(), "far values are brought, not taken");
        self.take_near(rows, &|_| true)
    }

    /// Some of the rows, with the wanted ones of the near columns.
    pub fn take_near(&self, rows: &[u32], is_wanted: &dyn Fn(ColumnId) -> bool) -> Self {
        let vectors = self.vectors.iter().filter(|(column, _)| is_wanted(*column));
        let scalars = self.scalars.iter().filter(|(id, _)| is_wanted(*id) || self.key == Some(*id));
        Self {
            ids: columns::take(&self.ids, rows),
            versions: self.versions.take(rows),
            vectors: vectors.map(|(column, part)| (*column, part.take(rows))).collect(),
            scalars: scalars.map(|(column, array)| (*column, columns::take(array, rows))).collect(),
            far: None,
            key: self.key,
        }
    }

    /// A range of the rows, for reads. It shares their values, and has no true versions.
    pub(crate) fn window(&self, rows: Range<u32>) -> Self {
        let (first, len) = (rows.start as usize, rows.len());
        let vectors =
            self.vectors.iter().map(|(column, part)| (*column, part.window(rows.clone())));
        Self {
            ids: self.ids.slice(first, len),
            versions: Versions::of_command(0, rows.end - rows.start),
            vectors: vectors.collect(),
            scalars: self
                .scalars
                .iter()
                .map(|(id, array)| (*id, array.slice(first, len)))
                .collect(),
            far: self.far.as_ref().map(|far| Arc::new(far.window(rows.clone()))),
            key: self.key,
        }
    }

    /// All rows of the parts, one after another; they have the same columns in
    /// the same order.
    pub(crate) fn concat(parts: &[&Self]) -> Self {
        let first = parts[0];
        let vectors = first.vectors.iter().enumerate().map(|(at, (column, _))| {
            let blocks: Vec<_> = parts.iter().map(|part| &part.vectors[at].1).collect();
            (*column, VectorPart::concat(&blocks))
        });
        let scalars = first.scalars.iter().enumerate().map(|(at, (column, _))| {
            let arrays: Vec<_> = parts.iter().map(|part| &part.scalars[at].1).collect();
            (*column, columns::concat(&arrays))
        });
        let ids: Vec<_> = parts.iter().map(|part| &part.ids).collect();
        Self {
            versions: Versions::concat(parts.iter().map(|part| (&part.versions, part.len()))),
            vectors: vectors.collect(),
            scalars: scalars.collect(),
            ids: columns::concat(&ids),
            far: None,
            key: first.key,
        }
    }
}

impl VectorPart {
    /// Vectors with their original lengths, if the metric needs them.
    pub fn new(vectors: Vectors, norms: Option<Arc<[f32]>>) -> Self {
        Self { vectors, norms, codes: Codes::default(), forms: forms::Forms::default() }
    }

    /// The vectors of consecutive rows.
    pub fn some(&self, rows: Range<u32>) -> Cow<'_, Vectors> {
        if rows == (0..self.vectors.len()) {
            return Cow::Borrowed(&self.vectors);
        }
        Cow::Owned(self.vectors.some(rows))
    }

    /// Some of the vectors, in the order given.
    pub fn take(&self, rows: &[u32]) -> Self {
        let mut bytes = Vec::with_capacity(rows.len() * self.vectors.vector_type().row_bytes());
        for &row in rows {
            bytes.extend_from_slice(self.vectors.row(row));
        }
        let norms = self.norms.as_ref();
        let norms = norms.map(|norms| rows.iter().map(|&row| norms[row as usize]).collect());
        Self::new(self.with_bytes(bytes), norms)
    }

    /// Vectors of one column from several parts: (part, row) pairs in the order wanted.
    pub fn interleave(parts: &[&Self], places: &[(usize, usize)]) -> Self {
        let row_bytes = parts[0].vectors.vector_type().row_bytes();
        let mut bytes = Vec::with_capacity(places.len() * row_bytes);
        for &(part, row) in places {
            let at = row * row_bytes;
            bytes.extend_from_slice(&parts[part].vectors.bytes()[at..at + row_bytes]);
        }
        let norms = places.iter().map(|&(part, row)| Some(parts[part].norms.as_ref()?[row]));
        Self::new(parts[0].with_bytes(bytes), norms.collect())
    }

    fn concat(parts: &[&Self]) -> Self {
        let blocks: Vec<&[u8]> = parts.iter().map(|part| part.vectors.bytes().as_ref()).collect();
        let norms = parts.iter().map(|part| part.norms.as_deref()).collect::<Option<Vec<_>>>();
        let (vectors, norms) =
            (parts[0].with_bytes(blocks.concat()), norms.map(|of| of.concat().into()));
        Self { codes: Codes::concat(parts), ..Self::new(vectors, norms) }
    }

    fn with_bytes(&self, bytes: Vec<u8>) -> Vectors {
        Vectors::new(self.vectors.vector_type(), bytes.into())
            .expect("whole vectors put together are whole vectors")
    }
}

impl Versions {
    /// The versions of all rows of one command.
    pub fn of_command(index: u64, rows: u32) -> Self {
        let first = Version { index, ordinal: 0 };
        let run = Run { first_row: 0, first };
        Self { runs: if rows == 0 { Vec::new() } else { vec![run] } }
    }

    /// The version of a row.
    #[inline]
    pub fn get(&self, row: u32) -> Version {
        let after = self.runs.partition_point(|run| run.first_row <= row);
        let run = self.runs[after - 1];
        let ordinal = run.first.ordinal + (row - run.first_row);
        Version { index: run.first.index, ordinal }
    }

    fn push(&mut self, row: u32, version: Version) {
        let follows = self.runs.last().is_some_and(|run| {
            run.first.index == version.index
                && run.first.ordinal + (row - run.first_row) == version.ordinal
        });
        if !follows {
            self.runs.push(Run { first_row: row, first: version });
        }
    }

    /// The versions of the given rows, in the order given.
    pub fn take(&self, rows: &[u32]) -> Self {
        let mut taken = Self::default();
        for (to, &row) in (0..).zip(rows) {
            taken.push(to, self.get(row));
        }
        taken
    }

    pub(crate) fn concat<'a>(parts: impl Iterator<Item = (&'a Self, u32)>) -> Self {
        let mut all = Self::default();
        let mut base = 0;
        for (part, rows) in parts {
            for run in &part.runs {
                all.push(base + run.first_row, run.first);
            }
            base += rows;
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(index: u64, ordinal: u32) -> Version {
        Version { index, ordinal }
    }

    #[test]
    fn versions_are_runs_and_survive_take_and_concat() {
        let a = Versions::of_command(5, 4);
        let kept = a.take(&[0, 1, 3]);
        assert_eq!(kept.runs.len(), 2);
        let b = Versions::of_command(6, 2);
        let all = Versions::concat([(&kept, 3), (&b, 2)].into_iter());
        let seen: Vec<_> = (0..5).map(|row| all.get(row)).collect();
        assert_eq!(
            seen,
            [version(5, 0), version(5, 1), version(5, 3), version(6, 0), version(6, 1)]
        );
    }
}
