//! Adding and dropping single columns.

use super::{CatalogueOutcome, State};
use crate::catalogue::declaration::AddedIndex;
use crate::catalogue::schemas::{with_column, without_column};
use vicinal_types::{CollectionSpec, Column, Error, Result};

impl State {
    pub(super) fn add_column(
        &mut self,
        database: &str,
        collection: &str,
        column: Column,
        index: Option<AddedIndex>,
    ) -> Result<CatalogueOutcome> {
        let entry = self.existing_entry(database, collection)?;
        let id = entry.next_column();
        let mut spec = CollectionSpec::clone(&entry.spec);
        spec.indexes.extend(index.map(|AddedIndex(index)| (column.name.clone(), index)));
        spec.schema = with_column(&spec.schema, Column { id, ..column })?;
        if index.is_some() {
            spec.check()?;
        }
        entry.set_schema(spec.schema);
        entry.spec.indexes = spec.indexes;
        Ok(CatalogueOutcome::ColumnAdded(id))
    }

    pub(super) fn drop_column(
        &mut self,
        database: &str,
        collection: &str,
        column: &str,
    ) -> Result<CatalogueOutcome> {
        let entry = self.existing_entry(database, collection)?;
        if entry.spec.ttl.as_ref().is_some_and(|ttl| ttl.column == column) {
            return Err(Error::invalid(format!(
                "column `{column}` says until when rows of collection `{collection}` live and cannot be dropped; apply a declaration without ttl first (`vicinal apply`)"
            )));
        }
        entry.set_schema(without_column(&entry.spec.schema, column)?);
        entry.spec.indexes.remove(column);
        Ok(CatalogueOutcome::ColumnDropped)
    }
}
