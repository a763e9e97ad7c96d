//! Which rows an erasure is about, and the names of erased rows that the feed still needs.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use vicinal_segment::{NameRef, Rows, Sought, Tombstone};
use vicinal_types::{CollectionId, TenantKey};

/// The memory for the names of erased rows on one node. That is about two million rows.
pub(crate) const NAMES_BYTES_MAX: usize = 128 << 20;

/// Some tenants and rows, or all if it names none. It has only hashes, since it outlasts the erasure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureScope {
    /// The hashes of shard keys.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub tenants: BTreeSet<u64>,
    /// The hashes of ids together with their shard keys.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub rows: BTreeSet<u64>,
}

/// Erased rows of one file, without their values.
pub(crate) struct ErasedRows {
    pub(crate) names: Rows,
    /// In the order of their writes.
    pub(crate) ended: Vec<Tombstone>,
}

/// The names of erased rows on a node. No shard owns them, since both halves of a split need them.
#[derive(Default)]
pub struct ErasedNames {
    /// Oldest first. Rank: a leaf.
    kept: Mutex<VecDeque<KeptNames>>,
}

/// Those of one erasure in one shard.
pub(crate) struct KeptNames {
    /// The manifest has it too.
    pub(crate) id: u64,
    pub(crate) collection: CollectionId,
    pub(crate) micros: u64,
    pub(crate) bytes: usize,
    pub(crate) blocks: Vec<Arc<ErasedRows>>,
}

impl ErasureScope {
    /// All rows of a tenant, or all rows.
    pub fn of_tenant(key: Option<&TenantKey>) -> Self {
        Self { tenants: key.map(TenantKey::hash).into_iter().collect(), rows: BTreeSet::new() }
    }

    /// The rows with these names. There must be some.
    pub fn of_rows<'a>(names: impl Iterator<Item = NameRef<'a>>) -> Self {
        let rows = BTreeSet::from_iter(names.map(|name| Sought::from(name).hash()));
        assert!(!rows.is_empty(), "an empty scope would erase everything");
        Self { tenants: BTreeSet::new(), rows }
    }

    /// Whether it has all rows.
    pub fn is_all(&self) -> bool {
        self.hash_count() == 0
    }

    /// How many tenants and rows it names.
    pub fn hash_count(&self) -> usize {
        self.tenants.len() + self.rows.len()
    }

    /// Whether it may have rows of these tenants. None stands for all tenants.
    pub fn meets(&self, keys: Option<&[TenantKey]>) -> bool {
        let is_named = |key: &TenantKey| self.tenants.contains(&key.hash());
        self.is_all() || !self.rows.is_empty() || keys.is_none_or(|keys| keys.iter().any(is_named))
    }

    pub(crate) fn has(&self, name: NameRef<'_>) -> bool {
        self.is_all()
            || name.key.is_some_and(|key| self.tenants.contains(&key.hash()))
            || !self.rows.is_empty() && self.rows.contains(&Sought::from(name).hash())
    }
}

impl ErasedRows {
    pub(crate) fn bytes(&self) -> usize {
        let arrays = self.names.keys().into_iter().chain([&self.names.ids]);
        let values: usize = arrays.map(|array| array.get_array_memory_size()).sum();
        values + size_of_val(&self.names.versions.runs[..]) + size_of_val(&self.ended[..])
    }
}

impl ErasedNames {
    /// The oldest ones make room.
    pub(crate) fn keep(&self, names: KeptNames) {
        let mut kept = self.kept.lock();
        kept.push_back(names);
        let mut bytes: usize = kept.iter().map(|names| names.bytes).sum();
        while bytes > NAMES_BYTES_MAX {
            bytes -= kept.pop_front().expect("some have bytes").bytes;
        }
    }

    pub(crate) fn get(&self, id: u64) -> Option<Vec<Arc<ErasedRows>>> {
        self.kept.lock().iter().rfind(|names| names.id == id).map(|names| names.blocks.clone())
    }

    /// Forgets those that were erased up to a time.
    pub fn expire(&self, micros: u64) {
        self.kept.lock().retain(|names| names.micros > micros);
    }

    /// Forgets those of a collection that has no feed any more.
    pub fn forget(&self, collection: CollectionId) {
        self.kept.lock().retain(|names| names.collection != collection);
    }
}
