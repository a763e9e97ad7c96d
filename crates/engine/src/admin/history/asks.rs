//! What one node asks of another for history. It travels as JSON, and the answer `null` means: ask again.

use crate::branches::Dropping;
use crate::catalogue::{LiveCollection, Names, declaration};
use crate::request::notes::CatalogueNotes;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_filter::Value;
use vicinal_shard::{ErasureScope, Moment};
use vicinal_types::{CollectionId, CollectionSpec, GroupId, SegmentId, SlotRange, TenantKey};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Ask {
    /// Begins to seal every acknowledged write. The answer is the index of a [`Sealed`].
    Seal(GroupId),
    /// The figures of the past, and the listed writes or those of some times.
    Describe {
        group: GroupId,
        times: Option<BTreeSet<u64>>,
    },
    Verify(GroupId),
    /// Keeps a branch of a shard that is about to be dropped.
    Keep {
        shard: Sealed,
        drop: Dropping,
    },
    Drops,
    /// Stages a shard for a clone, under a lease.
    Stage {
        folder: String,
        from: Original,
        at: Option<Moment>,
    },
    /// Finds the steps of an undo, and keeps them under a lease.
    Plan {
        folder: String,
        shard: Sealed,
        writes: Writes,
        filter: Option<SentFilter>,
    },
    /// Makes one write of some of them.
    Step {
        folder: String,
        first: usize,
    },
    Renew {
        folder: String,
    },
    /// Ends the leases of a prefix, and removes the staged files that no collection has taken.
    Release {
        prefix: String,
    },
    /// The segments that still have deleted rows. The leaders write the `due` ones anew.
    Rewrite {
        of: Erasing,
        due: BTreeSet<(GroupId, SegmentId)>,
    },
    /// Ends the past and the drops. It answers false if a segment has deleted rows again.
    ErasePast(Erasing),
    EraseLog(Erasing),
    EraseCaches,
    /// Whether a shard has rows that have expired and are not deleted. Nodes up to 0.35.0 refuse it.
    Expired {
        group: GroupId,
        by: Expiry,
    },
    /// The families of which the node is writing a snapshot. Those nodes refuse it too.
    Snapshotting,
    /// The names of the packs that the collection and the drops of an erasure have. They refuse this as well.
    Packs(Erasing),
    /// Answers once all changes have ended that the node let in under earlier roles. From feature level 18 on.
    Settle {
        generation: u64,
        /// Only those of the syncs of tables.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        of_tables: bool,
    },
}

/// The rows that have expired by a time, or those of a tenant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Expiry {
    pub(super) micros: u64,
    pub(super) key: Option<TenantKey>,
}

/// A shard, once its files hold the log up to an index.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Sealed {
    pub(super) group: GroupId,
    pub(super) slots: SlotRange,
    pub(super) index: u64,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Original {
    Live(Sealed),
    Dropped { drop: u64, group: GroupId },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Writes {
    At(BTreeSet<u64>),
    Since(Moment),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct SentFilter {
    pub(super) text: String,
    pub(super) parameters: BTreeMap<String, Value>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Erasing {
    /// The collections whose drops go.
    pub(super) collections: Vec<CollectionId>,
    /// That one of them which exists, and its shards.
    pub(super) live: Option<CollectionId>,
    pub(super) shards: Vec<Sealed>,
    pub(super) key: Option<TenantKey>,
    /// Narrows it further. A node that does not know this field erases more.
    #[serde(default, skip_serializing_if = "ErasureScope::is_all")]
    pub(super) only: ErasureScope,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) stores_names: bool,
}

/// What the catalogue has of a collection. It is the field `declared` in the label of a drop's branch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Declared {
    pub(super) id: CollectionId,
    pub(super) family: CollectionId,
    #[serde(with = "declaration")]
    pub(super) spec: CollectionSpec,
    pub(super) schema_version: u32,
    pub(super) next_column: u32,
    #[serde(default, skip_serializing_if = "CatalogueNotes::is_unset")]
    pub(super) notes: CatalogueNotes,
    pub(super) aliases: Vec<String>,
}

impl Ask {
    /// The groups whose acknowledged entries the node must have applied first.
    pub(super) fn awaited(&self) -> Vec<GroupId> {
        match self {
            Self::Seal(group) | Self::Describe { group, .. } | Self::Expired { group, .. } => {
                vec![GroupId::CATALOGUE, *group]
            }
            Self::Release { .. } | Self::Rewrite { .. } | Self::ErasePast(_) => {
                vec![GroupId::CATALOGUE]
            }
            Self::Verify(_)
            | Self::Keep { .. }
            | Self::Drops
            | Self::Stage { .. }
            | Self::Plan { .. }
            | Self::Step { .. }
            | Self::Renew { .. }
            | Self::EraseLog(_)
            | Self::EraseCaches
            | Self::Packs(_)
            | Self::Settle { .. }
            | Self::Snapshotting => Vec::new(),
        }
    }
}

impl Erasing {
    pub(super) fn scope(&self) -> ErasureScope {
        if self.only.is_all() {
            ErasureScope::of_tenant(self.key.as_ref())
        } else {
            self.only.clone()
        }
    }

    /// The collections that go as a whole.
    pub(super) fn dropped(&self) -> impl Iterator<Item = CollectionId> {
        self.collections.iter().copied().filter(|id| Some(*id) != self.live)
    }
}

impl Declared {
    pub(super) fn of(live: &LiveCollection, names: &Names) -> Self {
        let (id, (spec, schema_version, next_column)) = (live.info.id, live.entry.declaration());
        let (family, notes, aliases) =
            (live.entry.family(id), live.info.notes.clone(), names.aliases_of(id));
        Self { id, family, spec, schema_version, next_column, notes, aliases }
    }
}

#[cfg(test)]
mod tests;
