//! Notes erasures in the catalogue, so that the feed and a standby hear of them.

use crate::catalogue::{CatalogueCommand, ERASURES, ErasedDrop, ErasureCommand, ErasureNote};
use crate::engine::Engine;
use std::collections::BTreeMap;
use vicinal_shard::command::NeededLevel;
use vicinal_types::{CollectionId, Result};

impl Engine {
    /// The erasures in a collection that have begun after a time, oldest first.
    pub fn erasures_after(&self, collection: CollectionId, micros: u64) -> Vec<ErasureNote> {
        self.catalogue().read(|state| state.erasures.after(collection, micros))
    }

    /// The last collections that were dropped and erased.
    pub fn erased_drops(&self) -> Vec<ErasedDrop> {
        self.catalogue().read(|state| state.erasures.dropped.iter().copied().collect())
    }

    /// The time of the last erasure in each collection that was dropped since.
    pub fn erasures_before_drops(&self) -> BTreeMap<CollectionId, u64> {
        self.catalogue().read(|state| state.erasures_before_drops())
    }

    /// Refuses to erase single rows while a node may have a release that would erase all.
    ///
    /// # Errors
    /// `Invalid` for the feature level.
    pub fn check_erasure_of_rows(&self) -> Result<()> {
        let need = NeededLevel { feature: "erasures by ids", ..ERASURES };
        need.check(self.catalogue().level_in_force())
    }

    /// False if the feature level in force has no such notes.
    pub(super) fn note_erasure(&self, command: ErasureCommand) -> Result<bool> {
        if self.catalogue().level_in_force() < ERASURES.level {
            return Ok(false);
        }
        self.change(CatalogueCommand::Erasure(command), None).map(|_| true)
    }
}
