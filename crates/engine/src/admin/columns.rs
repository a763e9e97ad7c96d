//! Adds and drops single columns and text indexes.

use super::declarations::other_request;
use super::history::Kept;
use crate::catalogue::{
    AddedIndex, CatalogueCommand, CatalogueOutcome, NotesChange, TextChange, check_some_engines,
};
use crate::engine::Engine;
use vicinal_types::{Column, ColumnId, IndexSpec, RequestId, Result};

/// One change of a collection's schema.
#[derive(Clone, Debug)]
pub enum ColumnChange {
    /// Adds a column, and sets the index if it is a vector column.
    Add(Box<Column>, Option<IndexSpec>),
    /// Drops the column of that name.
    Drop(String),
    /// Adds or drops a text index.
    Text(TextChange),
}

impl Engine {
    /// Adds a column; its number is chosen, and rows that are there answer
    /// its default, or null.
    ///
    /// # Errors
    /// `NotFound` for the collection, `AlreadyExists` for the column's name,
    /// `Invalid` for a column that is neither nullable nor has a default.
    pub fn add_column(
        &self,
        database: &str,
        collection: &str,
        column: Column,
        request: Option<RequestId>,
    ) -> Result<ColumnId> {
        self.add_indexed_column(database, collection, column, None, request)
    }

    /// Adds a column, and sets the index if it is a vector column.
    ///
    /// # Errors
    /// Those of [`add_column`](Self::add_column), and `Invalid` for the index.
    pub fn add_indexed_column(
        &self,
        database: &str,
        collection: &str,
        column: Column,
        index: Option<IndexSpec>,
        request: Option<RequestId>,
    ) -> Result<ColumnId> {
        let change = ColumnChange::Add(Box::new(column), index);
        let (added, _) = self.change_columns(database, collection, change, request)?;
        Ok(added.expect("the outcome was checked to be that of an added column"))
    }

    /// Drops a column. Reads and writes can no longer use it.
    ///
    /// # Errors
    /// `NotFound` for the collection or the column, `Invalid` for the last vector
    /// column.
    pub fn drop_column(
        &self,
        database: &str,
        collection: &str,
        column: &str,
        request: Option<RequestId>,
    ) -> Result<Kept> {
        let change = ColumnChange::Drop(column.to_owned());
        self.change_columns(database, collection, change, request).map(|(_, kept)| kept)
    }

    /// Adds or drops a text index. A new one can be searched at once.
    ///
    /// # Errors
    /// `NotFound` or `AlreadyExists` for a name, `Invalid` for an index that does not fit.
    pub fn change_text(
        &self,
        database: &str,
        collection: &str,
        change: TextChange,
        request: Option<RequestId>,
    ) -> Result<()> {
        self.change_columns(database, collection, ColumnChange::Text(change), request).map(drop)
    }

    /// Makes any of these changes. Returns the number of an added column, and what is kept of a dropped one.
    ///
    /// # Errors
    /// Those of the change's own method.
    pub fn change_columns(
        &self,
        database: &str,
        collection: &str,
        change: ColumnChange,
        request: Option<RequestId>,
    ) -> Result<(Option<ColumnId>, Kept)> {
        let info = self.collection(database, collection)?;
        self.propose_columns(change.command(&info.database, &info.spec.name)?, request)
    }

    /// Replaces a collection's notes. The same command makes the change of columns, if there is one.
    ///
    /// # Errors
    /// `Conflict` if the collection is not as the notes have seen it, `Invalid` or `Exhausted` for
    /// their size, and those of the change.
    pub fn set_notes(
        &self,
        notes: NotesChange,
        change: Option<ColumnChange>,
        request: Option<RequestId>,
    ) -> Result<()> {
        let command = match change {
            Some(of) => of.command(notes.database(), notes.collection())?.with_notes(Some(notes)),
            None => CatalogueCommand::of_notes(notes),
        };
        self.propose_columns(command, request).map(drop)
    }

    fn propose_columns(
        &self,
        command: CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<(Option<ColumnId>, Kept)> {
        let adds = matches!(command.bare(), CatalogueCommand::AddColumn { .. });
        let drops = matches!(command.bare(), CatalogueCommand::DropColumn { .. });
        let kept = self.keep_before(&command, request)?;
        match (self.change(command, request)?, adds, drops) {
            (CatalogueOutcome::ColumnAdded(id), true, _) => Ok((Some(id), kept)),
            (CatalogueOutcome::ColumnDropped, _, true)
            | (CatalogueOutcome::Altered, false, false) => Ok((None, kept)),
            (other, ..) => Err(other_request(&other)),
        }
    }
}

impl ColumnChange {
    fn command(self, database: &str, collection: &str) -> Result<CatalogueCommand> {
        let (database, collection) = (database.to_owned(), collection.to_owned());
        Ok(match self {
            Self::Add(column, index) => {
                check_some_engines(index.iter().map(|index| (&column.name, index)))?;
                let (column, index) = (*column, index.map(AddedIndex));
                CatalogueCommand::AddColumn { database, collection, column, index }
            }
            Self::Drop(column) => CatalogueCommand::DropColumn { database, collection, column },
            Self::Text(change) => CatalogueCommand::ChangeText { database, collection, change },
        })
    }
}
