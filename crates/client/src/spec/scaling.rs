//! Declaring the shard key, the splits and the replication.
//!
//! What is not declared has its default in a new collection, and stays as it is in an existing one.

use super::CollectionSpec;
use crate::{convert, proto};
use vicinal_api::v1;
use vicinal_types::Replication;

impl CollectionSpec {
    /// Makes a column name each row's tenant. It holds strings or integers, without nulls or a
    /// default. Each [tenant](crate::Collection::tenant) then has its own ids, and lies in one
    /// shard. It is fixed when the collection is made.
    #[must_use]
    pub fn shard_key(self, column: impl Into<String>) -> Self {
        self.scaled(|scaling| scaling.shard_key = column.into())
    }

    /// Says whether a shard splits by itself when it grows too large. Default: it does not.
    #[must_use]
    pub fn auto_split(self, splits: bool) -> Self {
        self.scaled(|scaling| scaling.auto_split = Some(splits))
    }

    /// Sets the size from which it does; at least 1 MiB. Default: 64 GiB.
    #[must_use]
    pub fn split_above_bytes(self, bytes: u64) -> Self {
        self.scaled(|scaling| scaling.split_above_bytes = bytes)
    }

    /// Says when a write is acknowledged. Default: [`Replication::Quorum`].
    #[must_use]
    pub fn replication(self, mode: Replication) -> Self {
        self.scaled(|scaling| scaling.set_replication(mode.into()))
    }

    /// Sets how long a write of [`Replication::Sync`] waits for the last voters; 1 to 60,000.
    /// Default: 1,000.
    #[must_use]
    pub fn sync_wait_ms(self, millis: u32) -> Self {
        self.scaled(|scaling| scaling.sync_wait_ms = millis)
    }

    /// Says whether such a write fails if a voter lacks it by then. Default: it does not.
    #[must_use]
    pub fn sync_strict(self, is_strict: bool) -> Self {
        self.scaled(|scaling| scaling.sync_strict = Some(is_strict))
    }

    pub(crate) fn with_scaling(self, described: &proto::Scaling) -> Self {
        self.scaled(|scaling| *scaling = convert::current(described))
    }

    /// Whether a server that ignores these settings would behave differently.
    pub(super) fn has_scaling(&self) -> bool {
        self.message.scaling.as_ref().is_some_and(|scaling| {
            let is_quorum = matches!(
                scaling.replication(),
                v1::Replication::Unspecified | v1::Replication::Quorum
            );
            !scaling.shard_key.is_empty() || scaling.auto_split() || !is_quorum
        })
    }

    fn scaled(mut self, set: impl FnOnce(&mut v1::Scaling)) -> Self {
        set(self.message.scaling.get_or_insert_default());
        self
    }
}
