//! How postings are made from the columns of rows.

use std::ops::Range;
use std::sync::Arc;

use arrow_array::ArrayRef;
use arrow_array::cast::AsArray as _;
use arrow_buffer::ScalarBuffer;
use vicinal_postings::{BuildError, Kind, Postings, SparseBuilder, SparseVector, TextBuilder};
use vicinal_text::{Analyser, Lexicon, Query, QueryError, Rules};
use vicinal_types::{
    Cancel, Column, ColumnId, Error, Result, ScalarType, Schema, TextIndex, WordLists,
};

use crate::columns::{self, sparse};
use crate::rows::Rows;

/// The values of one slice. They take about a tenth of a second, in which nothing is cancelled.
const SLICE_BYTES: usize = 4 << 20;

/// A text index or a sparse column, with all that its postings depend on.
#[derive(Clone, Debug)]
pub struct Recipe {
    /// The number of the index or the column.
    pub id: ColumnId,
    /// Its name.
    pub name: String,
    /// The rules of a text index.
    pub analyser: Analyser,
    lists: Arc<WordLists>,
    pub(super) kind: Kind,
    /// With their types and weights.
    columns: Vec<(Column, ScalarType, u8)>,
}

/// The values of one column in some rows.
pub(crate) struct Values {
    array: ArrayRef,
    places: Places,
}

/// Where the value of a row is.
enum Places {
    InOrder,
    /// The rows are older than the column, and share its default.
    First,
    Listed(ScalarBuffer<u32>),
}

impl Values {
    fn place(&self, row: u32) -> usize {
        match &self.places {
            Places::InOrder => row as usize,
            Places::First => 0,
            Places::Listed(places) => places[row as usize] as usize,
        }
    }
}

impl Recipe {
    /// About the time to make the postings of one byte.
    pub const BYTE_NANOS: u64 = 25;

    /// That of a text index of the schema.
    ///
    /// # Errors
    /// `Invalid` if this program does not know its language.
    pub fn of_text(schema: &Schema, index: &TextIndex) -> Result<Self> {
        let unknown = |error| Error::invalid(format!("text index `{}`: {error}", index.name));
        let analyser = Analyser::of(index).map_err(unknown)?;
        let columns = schema.scalars().filter_map(|(column, scalar, _)| {
            let read = index.columns.iter().find(|of| of.name == column.name)?;
            Some((
                column.clone(),
                scalar,
                u8::try_from(read.weight).expect("the schema is checked"),
            ))
        });
        let kind = Kind::Text { analyser: analyser.label(), has_positions: index.has_positions };
        Ok(Self {
            id: index.id,
            name: index.name.clone(),
            analyser,
            lists: Arc::clone(&index.lists),
            kind,
            columns: columns.collect(),
        })
    }

    /// That of a sparse column of the schema.
    pub fn of_sparse(schema: &Schema, column: &Column) -> Self {
        let own = schema.scalars().filter(|(of, ..)| of.id == column.id);
        let columns = own.map(|(of, scalar, _)| (of.clone(), scalar, 1)).collect();
        Self {
            id: column.id,
            name: column.name.clone(),
            analyser: Analyser::default(),
            lists: Arc::default(),
            kind: Kind::Sparse,
            columns,
        }
    }

    /// All that searches of a schema use. One in an unknown language is left out, and its searches say so.
    pub fn all(schema: &Schema) -> Vec<Self> {
        let texts = schema.texts().iter().filter_map(|index| Self::of_text(schema, index).ok());
        texts.chain(schema.sparse_columns().map(|column| Self::of_sparse(schema, column))).collect()
    }

    /// Those that are built to take the place of some.
    pub fn successors(schema: &Schema) -> impl Iterator<Item = Self> {
        schema.texts().iter().filter_map(|index| Self::of_text(schema, &index.renewed()?).ok())
    }

    /// Has `read` make a query by the rules of its text index.
    ///
    /// # Errors
    /// What is wrong with the query.
    pub fn query(
        &self,
        read: impl FnOnce(Rules<'_>) -> Result<Query, QueryError>,
    ) -> Result<Query, String> {
        let lexicon =
            (!self.lists.is_empty()).then(|| Lexicon::of(self.analyser, &self.lists)).transpose();
        let lexicon = lexicon.map_err(|what| format!("text index `{}` {what}", self.name))?;
        let columns = &Vec::from_iter(self.columns().map(|column| column.name.as_str()));
        let has_positions = matches!(self.kind, Kind::Text { has_positions: true, .. });
        let rules =
            Rules { analyser: self.analyser, lexicon: lexicon.as_deref(), columns, has_positions };
        read(rules).map_err(|error| error.to_string())
    }

    /// Whether it is that of a sparse column.
    pub fn is_sparse(&self) -> bool {
        self.kind == Kind::Sparse
    }

    /// The columns that it reads.
    pub fn columns(&self) -> impl Iterator<Item = &Column> {
        self.columns.iter().map(|(column, ..)| column)
    }

    /// Whether some of its values are in the store.
    pub fn is_far(&self, rows: &Rows) -> bool {
        self.columns().any(|column| rows.is_far(column.id))
    }

    /// About the bytes of its values. Its postings are seldom larger.
    pub fn value_bytes(&self, rows: &Rows) -> u64 {
        let near = self.columns().filter_map(|column| rows.scalars(column.id));
        let near: usize = near.map(|array| columns::values_bytes(array, 0..array.len())).sum();
        let far =
            rows.far.as_ref().filter(|_| self.is_far(rows)).map_or(0, |far| far.scalar_bytes());
        u64::from(rows.len()) + near as u64 + far
    }

    /// The texts at one place of a column: a string, or the items of an array.
    pub fn texts(array: &ArrayRef, at: usize) -> impl Iterator<Item = &str> {
        let (texts, places) = match array.as_list_opt::<i32>() {
            None => (array, at..at + 1),
            Some(lists) => {
                let start = |at: usize| lists.value_offsets()[at].cast_unsigned() as usize;
                (lists.values(), start(at)..start(at + 1))
            }
        };
        let (texts, is_valid) = (texts.as_string::<i32>(), array.is_valid(at));
        places.filter(move |_| is_valid).map(|at| texts.value(at))
    }

    /// The values of its columns. Far ones must be among `downloaded`.
    pub(crate) fn values(
        &self,
        rows: &Rows,
        downloaded: &[(ColumnId, ArrayRef, ScalarBuffer<u32>)],
    ) -> Result<Vec<Values>> {
        let of_column = |(column, scalar, _): &(Column, ScalarType, u8)| {
            let far = downloaded.iter().find(|(id, ..)| *id == column.id);
            let (array, places) = match (rows.scalars(column.id), far) {
                (Some(array), _) => (array.clone(), Places::InOrder),
                (None, Some((_, array, places))) => (array.clone(), Places::Listed(places.clone())),
                (None, None) if rows.is_far(column.id) => {
                    return Err(Error::unavailable(format!(
                        "text index `{}` is being built from the far column `{}`; try again, or wait for it with a flush",
                        self.name, column.name
                    )));
                }
                (None, None) => {
                    (columns::constant(*scalar, column.default.as_ref(), 1), Places::First)
                }
            };
            Ok(Values { array, places })
        };
        self.columns.iter().map(of_column).collect()
    }

    /// The postings of the first of some rows, as many as make a slice.
    pub(super) fn make_first(&self, values: &[Values], rows: Range<u32>) -> Result<Postings> {
        let mut bytes = 0;
        let rows = rows.take_while(|row| {
            let has_room = bytes < SLICE_BYTES;
            bytes += values
                .iter()
                .map(|of| columns::value_bytes(&of.array, of.place(*row)))
                .sum::<usize>();
            has_room
        });
        let Kind::Text { has_positions, .. } = self.kind else {
            let mut builder = SparseBuilder::default();
            for row in rows {
                let vector = SparseVector::new(
                    sparse::pairs(&values[0].array, values[0].place(row)).collect(),
                );
                builder.push(
                    &vector.map_err(|error| {
                        Error::corrupt(format!("column `{}`: {error}", self.name))
                    })?,
                );
            }
            return builder.finish(&Cancel::never()).map_err(|error| self.unmade(error));
        };
        let mut builder = if has_positions {
            TextBuilder::new(self.analyser)
        } else {
            TextBuilder::without_positions(self.analyser)
        };
        for row in rows {
            builder.push_columns(values.iter().zip(&self.columns).map(|(of, (.., weight))| {
                Self::texts(&of.array, of.place(row)).map(|text| (text, *weight))
            }));
        }
        builder.finish(&Cancel::never()).map_err(|error| self.unmade(error))
    }

    pub(crate) fn unmade(&self, error: BuildError) -> Error {
        match error {
            BuildError::Stopped(stopped) => stopped.into(),
            BuildError::TooLarge | BuildError::Unlike => {
                Error::exhausted(format!("the postings of `{}`: {error}", self.name))
            }
        }
    }
}
