//! The engine's part in access control: it stores the server's records and meters keys.

use crate::catalogue::{AccessEdits, AccessRecords, CatalogueCommand, Secrets};
use crate::engine::Engine;
use crate::handle::terms::KeyQuota;
use vicinal_types::{Quota, Result};

impl Engine {
    /// Returns the stored users, keys and roles.
    pub fn access_records(&self) -> AccessRecords {
        self.catalogue().names().access.clone()
    }

    /// Returns their version. This takes no lock.
    pub fn access_version(&self) -> u64 {
        self.catalogue().access_version()
    }

    /// Replaces and removes records, waits until that is durable, and returns the new version.
    ///
    /// # Errors
    /// `Conflict` if the records are no longer at `version`, and those of a write.
    pub fn change_access(&self, version: u64, edits: AccessEdits) -> Result<u64> {
        self.change(CatalogueCommand::Access { version, edits }, None).map(|_| version + 1)
    }

    /// Returns the secrets that sign cookies. None while the feature level in force has none.
    pub fn session_secrets(&self) -> Option<Secrets> {
        self.catalogue().names().sessions.clone()
    }

    /// Replaces them, and waits until that is durable.
    ///
    /// # Errors
    /// `Conflict` if they are no longer at that version, `Invalid` for the level, and those of a write.
    pub fn set_session_secrets(&self, secrets: Secrets) -> Result<()> {
        self.change(CatalogueCommand::Sessions(secrets), None).map(drop)
    }

    /// Starts to meter the rates of a key.
    pub fn key_quota(&self, name: &str, limits: Quota) -> KeyQuota {
        KeyQuota::new(self.resources(), name, limits)
    }
}
