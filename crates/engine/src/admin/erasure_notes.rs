//! Notes erasures in the catalogue, so that the feed and a standby hear of them.

use crate::catalogue::{CatalogueCommand, ERASURES, ErasureCommand, ErasureNote};
use crate::engine::Engine;
use vicinal_types::{CollectionId, Result};

impl Engine {
    /// The erasures in a collection that have begun after a time, oldest first.
    pub fn erasures_after(&self, collection: CollectionId, micros: u64) -> Vec<ErasureNote> {
        self.catalogue().read(|state| state.erasures.after(collection, micros))
    }

    /// The last collections that were dropped and erased.
    pub fn erased_drops(&self) -> Vec<CollectionId> {
        self.catalogue().read(|state| state.erasures.dropped.iter().copied().collect())
    }

    /// False if the feature level in force has no such notes.
    pub(super) fn note_erasure(&self, command: ErasureCommand) -> Result<bool> {
        if self.catalogue().level_in_force() < ERASURES.level {
            return Ok(false);
        }
        self.change(CatalogueCommand::Erasure(command), None).map(|_| true)
    }
}
