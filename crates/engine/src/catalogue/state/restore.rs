//! Restores collections from a snapshot, and provides the declaration for making one.

use super::{CatalogueOutcome, Entry, SharedEntry, State};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_storage::LogPosition;
use vicinal_types::{CollectionId, CollectionSpec, Error, Result};

/// The data that a collection was restored from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Restored {
    /// The folder below the staging directory that had its files.
    pub(crate) staged: String,
    applied_index: u64,
    applied_term: u64,
}

impl Restored {
    /// Files in a folder that hold every write up to a position.
    pub(crate) fn new(staged: String, applied: LogPosition) -> Self {
        Self { staged, applied_index: applied.index, applied_term: applied.term }
    }

    /// The position after which the collection's own history begins.
    pub(crate) fn applied(&self) -> LogPosition {
        LogPosition { index: self.applied_index, term: self.applied_term }
    }
}

impl Entry {
    /// The declaration, the version of its schema and the number of its next
    /// column.
    pub(crate) fn declaration(&self) -> (CollectionSpec, u32, u32) {
        (CollectionSpec::clone(&self.spec), self.schema_version, self.next_column().0)
    }
}

impl State {
    /// A collection.
    ///
    /// # Errors
    /// `NotFound` if it was dropped.
    pub(crate) fn entry(&self, id: CollectionId) -> Result<&SharedEntry> {
        let gone = || Error::not_found(format!("collection {id} was dropped meanwhile"));
        self.collections.get(&id).ok_or_else(gone)
    }

    /// Recreates a collection. Column numbering continues where it left off.
    pub(super) fn restore(
        &mut self,
        database: String,
        spec: CollectionSpec,
        schema_version: u32,
        next_column: u32,
        restored: Restored,
    ) -> Result<CatalogueOutcome> {
        let outcome = self.create(database, spec)?;
        if let CatalogueOutcome::Created(id) = outcome
            && let Some(shared) = self.collections.get_mut(&id)
        {
            let entry = Arc::make_mut(&mut shared.0);
            entry.schema_version = schema_version;
            entry.next_column = next_column;
            entry.restored = Some(restored);
        }
        Ok(outcome)
    }
}
