//! The indexes of a sealed segment's scalar columns: one file for all of them.

mod format;

use crate::rows::Rows;
use std::path::Path;
use std::sync::Arc;
use vicinal_scalar::{BuildError, Profile, ScalarIndex, choose};
use vicinal_storage::{Disk, SectionFile};
use vicinal_types::{Cancel, Column, ColumnId, ColumnIndex, Error, Result, ScalarType, Schema};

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
    index: ScalarIndex,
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
            let built = match (values, format::read_index(&file, column)?) {
                (Some(((_, scalar, _), array)), Some(bytes)) => {
                    let index = ScalarIndex::open(&bytes, scalar, array).map_err(|error| {
                        let path = path.display();
                        let what = format!("the index of column number {column} in {path}");
                        Error::corrupt(format!("{what} cannot be used")).caused_by(error)
                    })?;
                    Some(Built { index, bytes: bytes.len() as u64 })
                }
                (None, _) | (_, None) => None,
            };
            columns.push(Indexed { column, declared, built });
        }
        Ok(Self { columns, file_bytes: file.bytes_len() })
    }

    /// The index of a column, if it has one.
    #[inline]
    pub fn index(&self, column: ColumnId) -> Option<&ScalarIndex> {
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
        indexed.is_some_and(|indexed| indexed.declared == column.index)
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
            let known = self.index(column.id).filter(|_| is_there);
            let bytes = match known {
                Some(index) => Ok(Some(index.to_bytes())),
                None if is_there => Ok(None),
                None => build(column.index, scalar, array),
            };
            match bytes {
                Ok(Some(bytes)) => indexes.push((column.id, bytes)),
                Ok(None) => {}
                // It is not tried again: the values will not change.
                Err(error) => {
                    tracing::warn!("column `{}` of {}: {error}", column.name, path.display());
                }
            }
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
    !column.is_far && choose(column.index, scalar, &profile).is_some()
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
