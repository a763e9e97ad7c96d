//! Restores collections from a snapshot, and provides the declaration for making one.

use super::{CatalogueOutcome, Entry, SharedEntry, State};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_storage::LogPosition;
use vicinal_types::{CollectionId, CollectionSpec, Error, Result, SlotRange};

/// The data that a collection was restored from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Restored {
    /// The name of the folder below the staging directory that had its files. With several shards
    /// each had a folder, and this begins their names.
    pub(crate) staged: String,
    /// The [family](Entry::family) of a clone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) family: Option<CollectionId>,
    #[serde(flatten)]
    origin: Origin,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
enum Origin {
    Whole { applied_index: u64, applied_term: u64 },
    Cut { shards: Vec<ShardOrigin> },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ShardOrigin {
    slots: SlotRange,
    applied_index: u64,
    applied_term: u64,
}

impl Restored {
    /// The files of each shard hold every write to its slots up to a position.
    pub(crate) fn new(staged: String, shards: &[(SlotRange, LogPosition)]) -> Self {
        let of_shard = |&(slots, at): &(SlotRange, LogPosition)| ShardOrigin {
            slots,
            applied_index: at.index,
            applied_term: at.term,
        };
        let origin = match shards {
            [(SlotRange::ALL, at)] => {
                Origin::Whole { applied_index: at.index, applied_term: at.term }
            }
            _ => Origin::Cut { shards: shards.iter().map(of_shard).collect() },
        };
        Self { staged, family: None, origin }
    }

    /// The folder below the staging directory with the files of one shard.
    pub(crate) fn folder(&self, slots: SlotRange) -> String {
        match self.origin {
            Origin::Whole { .. } => self.staged.clone(),
            Origin::Cut { .. } => format!("{}-{}", self.staged, slots.first()),
        }
    }

    /// The slots of each shard, and the position after which its own history begins.
    pub(crate) fn shards(&self) -> Vec<(SlotRange, LogPosition)> {
        let at = |index, term| LogPosition { index, term };
        match &self.origin {
            Origin::Whole { applied_index, applied_term } => {
                vec![(SlotRange::ALL, at(*applied_index, *applied_term))]
            }
            Origin::Cut { shards } => {
                shards.iter().map(|of| (of.slots, at(of.applied_index, of.applied_term))).collect()
            }
        }
    }
}

impl Entry {
    /// The collection from which it comes by any number of clones. That is its own number if it is no clone.
    pub(crate) fn family(&self, own: CollectionId) -> CollectionId {
        self.restored.as_ref().and_then(|restored| restored.family).unwrap_or(own)
    }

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
        spec.check()?;
        let slots: Vec<_> = restored.shards().into_iter().map(|(slots, _)| slots).collect();
        if slots.len() != spec.shards as usize {
            let (declared, found) = (spec.shards, slots.len());
            return Err(Error::corrupt(format!(
                "the snapshot declares {declared} shards and has the files of {found}"
            )));
        }
        let outcome = self.create_with(database, spec, slots)?;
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
