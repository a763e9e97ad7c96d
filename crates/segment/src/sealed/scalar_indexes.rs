//! The indexes of a sealed segment's scalar columns: one file for all of them.

mod format;

use crate::column_index::{BuiltScalar, has_paths};
use crate::rows::Rows;
use arrow_array::cast::AsArray as _;
use std::path::Path;
use std::sync::Arc;
use vicinal_scalar::{BuildError, PathIndex, Profile, ScalarIndex, choose};
use vicinal_storage::{Disk, SectionFile};
use vicinal_types::{Cancel, Column, ColumnId, ColumnIndex, Error, Result, ScalarType, Schema};

/// Fewer documents are parsed in the time of a search.
const PATHS_ROWS_MIN: usize = 256;

/// The contents of a segment's scalar index file. Empty if there is no file.
#[derive(Debug, Default)]
pub struct ScalarIndexes {
    columns: Vec<Indexed>,
    /// The size of the file.
    pub file_bytes: u64,
}

/// A column for which an index was declared when the file was written.
#[derive(Debug)]
pub(crate) struct Indexed {
    column: ColumnId,
    declared: ColumnIndex,
    built: Option<Built>,
}

/// A built index and its size. A column has none if no index was chosen.
#[derive(Debug)]
struct Built {
    index: BuiltScalar,
    bytes: u64,
}

impl ScalarIndexes {
    /// Maps a file over the rows that it was built for. A column that was dropped since
    /// has no index.
    ///
    /// # Errors
    /// `Corrupt` naming what is wrong with it.
    pub fn open(
        disk: &dyn Disk,
        path: &Path,
        file: u64,
        rows: &Rows,
        schema: &Schema,
    ) -> Result<Self> {
        let file = SectionFile::open(disk, path, file)?;
        let mut columns = Vec::new();
        for (column, declared) in format::read_table(&file)? {
            let living = schema.scalars().find(|(living, ..)| living.id == column);
            let values = living.zip(rows.scalars(column));
            let mut built = None;
            if let Some(((_, scalar, _), array)) = values
                && let Some(bytes) = format::read_index(&file, column, scalar)?
            {
                let index = BuiltScalar::open(&bytes, scalar, array).map_err(|error| {
                    let what = format!("the index of column number {column} in {}", path.display());
                    Error::corrupt(format!("{what} cannot be used")).caused_by(error)
                })?;
                built = Some(Built { index, bytes: bytes.len() as u64 });
            }
            columns.push(Indexed { column, declared, built });
        }
        Ok(Self { columns, file_bytes: file.bytes_len() })
    }

    /// The index of a column's values, if it has one.
    pub fn index(&self, column: ColumnId) -> Option<&ScalarIndex> {
        self.built(column)?.values()
    }

    /// The index of a JSON column, if it has one.
    pub fn paths(&self, column: ColumnId) -> Option<&PathIndex> {
        self.built(column)?.paths()
    }

    #[inline]
    pub(crate) fn built(&self, column: ColumnId) -> Option<&BuiltScalar> {
        let indexed = self.columns.iter().find(|indexed| indexed.column == column);
        indexed?.built.as_ref().map(|built| &built.index)
    }

    /// Bytes of a column's index.
    pub fn bytes(&self, column: ColumnId) -> u64 {
        let indexed = self.columns.iter().find(|indexed| indexed.column == column);
        indexed.and_then(|indexed| indexed.built.as_ref()).map_or(0, |built| built.bytes)
    }

    /// Whether a column has its declared index, or has none if it cannot have one.
    pub fn is_as_declared(&self, column: &Column, scalar: ScalarType, rows: &Rows) -> bool {
        let indexed = self.columns.iter().find(|indexed| indexed.column == column.id);
        if rows.scalars(column.id).is_none() || !may_have(column, scalar, rows) {
            return indexed.is_none_or(|indexed| indexed.built.is_none());
        }
        let is_whole = |indexed: &Indexed| scalar != ScalarType::Json || indexed.built.is_some();
        indexed.is_some_and(|indexed| indexed.declared == column.index && is_whole(indexed))
    }

    /// Whether all columns of a schema have their declared indexes, and no other column has one.
    pub fn are_as_declared(&self, schema: &Schema, rows: &Rows) -> bool {
        let living =
            |indexed: &Indexed| schema.scalars().any(|(column, ..)| column.id == indexed.column);
        self.columns.iter().all(living)
            && schema.scalars().all(|(column, scalar, _)| self.is_as_declared(column, scalar, rows))
    }

    /// Writes a durable file with the declared indexes of these rows. Indexes that already match
    /// are copied. Returns whether there was anything to write.
    ///
    /// # Errors
    /// Disk errors, or `Deadline` or `Cancelled` if it is cancelled.
    pub fn write(
        &self,
        disk: &Arc<dyn Disk>,
        path: &Path,
        file: u64,
        rows: &Rows,
        schema: &Schema,
        cancel: &Cancel,
    ) -> Result<bool> {
        let mut table = Vec::new();
        let mut indexes = Vec::new();
        for (column, scalar, _) in schema.scalars() {
            let Some(array) = rows.scalars(column.id) else { continue };
            if !may_have(column, scalar, rows) {
                continue;
            }
            cancel.check()?;
            table.push((column.id, column.index));
            let is_there = self.is_as_declared(column, scalar, rows);
            let bytes = match self.built(column.id) {
                known if is_there => known.map(BuiltScalar::to_bytes),
                _ if scalar == ScalarType::Json => {
                    Some(PathIndex::build(array.as_string(), cancel)?.to_bytes())
                }
                // It is not tried again: the values will not change.
                _ => build(column.index, scalar, array).unwrap_or_else(|error| {
                    tracing::warn!("column `{}` of {}: {error}", column.name, path.display());
                    None
                }),
            };
            indexes.extend(bytes.map(|bytes| (column.id, scalar, bytes)));
        }
        if table.is_empty() {
            return Ok(false);
        }
        format::write(disk, path, file, &table, &indexes)?;
        Ok(true)
    }
}

/// Whether a segment of this size can have an index on the column at all.
fn may_have(column: &Column, scalar: ScalarType, rows: &Rows) -> bool {
    let profile = Profile { rows: rows.len() as usize, nulls: 0, distinct: 0 };
    let is_chosen = choose(column.index, scalar, &profile).is_some();
    !column.is_far
        && (is_chosen || has_paths(column.index, scalar) && profile.rows >= PATHS_ROWS_MIN)
}

fn build(
    declared: ColumnIndex,
    scalar: ScalarType,
    array: &arrow_array::ArrayRef,
) -> Result<Option<Vec<u8>>, BuildError> {
    let profile = Profile::of(scalar, array)?;
    let Some(kind) = choose(declared, scalar, &profile) else { return Ok(None) };
    ScalarIndex::build(kind, scalar, array).map(|index| Some(index.to_bytes()))
}
