//! What a past remembers of the rows that were erased from it.

use crate::erased::ErasureScope;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use vicinal_segment::{NameRef, Sought};

/// The past lacks the rows of a scope that were ended by the writes from `first` to `last`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct PastErasure {
    /// It differs between erasures, shards and replicas.
    pub(crate) id: u64,
    pub(crate) scope: ErasureScope,
    pub(crate) first: u64,
    pub(crate) last: u64,
    /// When they were erased.
    pub(crate) micros: u64,
    /// The files with their names. Without any, only the node's memory may have these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) stored: Vec<NamesPlace>,
}

/// A row file that has only ids and shard keys, and a tombstone for each of its rows.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct NamesPlace {
    pub(crate) file: u64,
    pub(crate) tombstones: u64,
    pub(crate) bytes: u64,
}

/// For each name, the last write whose ended row may be erased.
#[derive(Default)]
pub(crate) struct ErasedUpTo {
    tenants: BTreeMap<u64, u64>,
    rows: BTreeMap<u64, u64>,
}

impl PastErasure {
    /// The entries that it adds to the manifest.
    pub(super) fn weight(&self) -> usize {
        1 + self.scope.hash_count() + self.stored.len()
    }
}

impl ErasedUpTo {
    /// An erasure of all rows needs no entry, since no undo reaches back beyond it.
    pub(crate) fn of(erasures: &[PastErasure]) -> Self {
        let mut ascending = Vec::from_iter(erasures);
        ascending.sort_by_key(|erasure| erasure.last);
        let mut all = Self::default();
        for PastErasure { scope, last, .. } in ascending {
            all.tenants.extend(scope.tenants.iter().map(|hash| (*hash, *last)));
            all.rows.extend(scope.rows.iter().map(|hash| (*hash, *last)));
        }
        all
    }

    /// 0 if the past has all rows of that name.
    pub(crate) fn index_of(&self, name: NameRef<'_>) -> u64 {
        let of_tenant = name.key.and_then(|key| self.tenants.get(&key.hash()));
        of_tenant.max(self.rows.get(&Sought::from(name).hash())).copied().unwrap_or(0)
    }
}
