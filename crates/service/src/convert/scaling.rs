//! The shard key, the splits and the replication of a declaration.

use vicinal_api::{or, v1};
use vicinal_types::{CollectionSpec, Result, Scaling};

/// Parses all but the shard key, which belongs to the schema.
pub(super) fn scaling_in(given: &v1::Scaling) -> Result<Scaling> {
    let default = Scaling::default();
    Ok(Scaling {
        auto_split: given.auto_split.unwrap_or(default.auto_split),
        split_above_bytes: or(given.split_above_bytes, default.split_above_bytes),
        replication: v1::Replication::read(given.replication)?.unwrap_or_default(),
        sync_wait_ms: or(given.sync_wait_ms, default.sync_wait_ms),
        sync_strict: given.sync_strict.unwrap_or(default.sync_strict),
    })
}

/// The settings as a message, with every field set.
pub(super) fn scaling_out(CollectionSpec { schema, scaling, .. }: &CollectionSpec) -> v1::Scaling {
    v1::Scaling {
        shard_key: schema.shard_key().map(|key| key.name.clone()).unwrap_or_default(),
        auto_split: Some(scaling.auto_split),
        split_above_bytes: scaling.split_above_bytes,
        replication: v1::Replication::from(scaling.replication).into(),
        sync_wait_ms: scaling.sync_wait_ms,
        sync_strict: Some(scaling.sync_strict),
    }
}

/// Gives the fields that are not set the values that a collection has.
pub(super) fn keep_scaling(given: v1::Scaling, existing: &CollectionSpec) -> v1::Scaling {
    let has = scaling_out(existing);
    v1::Scaling {
        shard_key: if given.shard_key.is_empty() { has.shard_key } else { given.shard_key },
        auto_split: given.auto_split.or(has.auto_split),
        split_above_bytes: or(given.split_above_bytes, has.split_above_bytes),
        replication: or(given.replication, has.replication),
        sync_wait_ms: or(given.sync_wait_ms, has.sync_wait_ms),
        sync_strict: given.sync_strict.or(has.sync_strict),
    }
}
