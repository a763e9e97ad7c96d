//! What the catalogue remembers for erasures: the past ones for the feed, and where restored rows came from.

use super::{CatalogueOutcome, State};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use vicinal_shard::ErasureScope;
use vicinal_shard::command::NeededLevel;
use vicinal_types::CollectionId;
use xxhash_rust::xxh3::xxh3_64;

pub(crate) const ERASURES: NeededLevel = NeededLevel { level: 18, feature: "notes of erasures" };

/// The length of each list. In that of erasures, every hash counts too.
const ENTRIES_MAX: usize = 4_096;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ErasureCommand {
    /// Rows of a collection that exists are erased, and all of some dropped collections.
    Begun {
        live: Option<CollectionId>,
        scope: ErasureScope,
        dropped: Vec<ErasedDrop>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        families: Vec<ErasedFamily>,
    },
    /// A tenant of a snapshot is written into a collection.
    Restored(Origins),
}

/// An erasure in a collection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasureNote {
    /// The collection.
    pub collection: CollectionId,
    /// When it began. Each has a later time than the one before.
    pub micros: u64,
    /// Whose deleted rows it took.
    pub scope: ErasureScope,
}

/// A collection that was dropped and erased.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasedDrop {
    /// Its number.
    pub id: CollectionId,
    /// Tells it from a collection that had this number before writes were lost.
    pub name_check: u16,
}

/// The family of an erased drop, so that a repeated erasure names the same clones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ErasedFamily {
    family: CollectionId,
    /// Stands for the drop's database and name.
    name_check: u32,
}

/// A family that has had rows of a snapshot, or of a primary.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origins {
    pub(crate) family: CollectionId,
    /// Like the name of a restore's staged folder, it has the marks of that snapshot.
    pub(crate) staged: String,
}

/// The lists have their oldest entries first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Erasures {
    notes: VecDeque<ErasureNote>,
    /// The time of each collection's last erasure that has left that list.
    forgotten: BTreeMap<CollectionId, u64>,
    /// Collections that were dropped and erased.
    pub(crate) dropped: VecDeque<ErasedDrop>,
    /// Those that the entries of collections do not tell.
    pub(crate) origins: VecDeque<Origins>,
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    families: VecDeque<ErasedFamily>,
}

impl Origins {
    /// Links a family with a mark of 16 hex digits.
    pub(crate) fn new(family: CollectionId, mark: &str) -> Self {
        Self { family, staged: "0".repeat(mark.len()) + mark }
    }
}

impl ErasedFamily {
    pub(crate) fn new(family: CollectionId, full_name: &str) -> Self {
        let [a, b, c, d, ..] = xxh3_64(full_name.as_bytes()).to_le_bytes();
        Self { family, name_check: u32::from_le_bytes([a, b, c, d]) }
    }
}

impl ErasedDrop {
    pub(crate) fn new(id: CollectionId, name: &str) -> Self {
        let [low, high, ..] = xxh3_64(format!("{name:.100}").as_bytes()).to_le_bytes();
        Self { id, name_check: u16::from_le_bytes([low, high]) }
    }
}

impl Erasures {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The families of the erased drops of `DATABASE/NAME`.
    pub(crate) fn families_of(&self, full_name: &str) -> Vec<CollectionId> {
        let named =
            self.families.iter().filter(|of| **of == ErasedFamily::new(of.family, full_name));
        named.map(|of| of.family).collect()
    }

    /// Those of a collection after a time. One of all rows stands for those that are forgotten.
    pub(crate) fn after(&self, collection: CollectionId, micros: u64) -> Vec<ErasureNote> {
        let forgotten = self.forgotten.get(&collection).copied().filter(|last| *last > micros);
        let forgotten = forgotten.map(|micros| ErasureNote {
            collection,
            micros,
            scope: ErasureScope::default(),
        });
        let later =
            self.notes.iter().filter(|of| of.collection == collection && of.micros > micros);
        forgotten.into_iter().chain(later.cloned()).collect()
    }

    fn add(&mut self, collection: CollectionId, scope: ErasureScope, now_micros: u64) {
        let times = self.notes.back().map(|last| &last.micros).into_iter();
        let last = times.chain(self.forgotten.values()).max();
        let micros = last.map_or(now_micros, |last| now_micros.max(last + 1));
        self.notes.push_back(ErasureNote { collection, micros, scope });
        let weight = |note: &ErasureNote| 1 + note.scope.hash_count();
        let mut total: usize = self.notes.iter().map(weight).sum();
        while total > ENTRIES_MAX {
            let oldest = self.notes.pop_front().expect("they have a weight");
            total -= weight(&oldest);
            self.forgotten.insert(oldest.collection, oldest.micros);
        }
    }
}

impl State {
    pub(super) fn note_erasure(&mut self, command: ErasureCommand) -> CatalogueOutcome {
        let Self { erasures, collections, applied_micros, .. } = self;
        match command {
            ErasureCommand::Begun { live, scope, dropped, families } => {
                if let Some(collection) = live {
                    erasures.add(collection, scope, *applied_micros);
                }
                dropped.into_iter().for_each(|drop| remember(&mut erasures.dropped, drop));
                families.into_iter().for_each(|family| remember(&mut erasures.families, family));
                let gone = erasures.forgotten.keys().filter(|id| !collections.contains_key(id));
                for id in Vec::from_iter(gone.rev().skip(ENTRIES_MAX).copied()) {
                    erasures.forgotten.remove(&id);
                }
            }
            ErasureCommand::Restored(origins) => remember(&mut erasures.origins, origins),
        }
        CatalogueOutcome::Altered
    }

    /// The time of the last erasure in each collection that was dropped since.
    pub(crate) fn erasures_before_drops(&self) -> BTreeMap<CollectionId, u64> {
        let mut last = self.erasures.forgotten.clone();
        last.extend(self.erasures.notes.iter().map(|note| (note.collection, note.micros)));
        last.retain(|id, _| !self.collections.contains_key(id));
        last
    }

    /// Keeps the origins of a collection that is about to be dropped, for its drop and its clones.
    pub(super) fn note_origin_of(&mut self, id: CollectionId) {
        let restored = self.collections[&id].restored.as_ref().filter(|of| of.family.is_none());
        if let Some(restored) = restored.filter(|_| self.level_in_force() >= ERASURES.level) {
            let origins = Origins { family: id, staged: restored.staged.clone() };
            remember(&mut self.erasures.origins, origins);
        }
        self.note_lineage_of(id);
    }

    /// Keeps the lineage of a copy whose entry is about to lose it.
    pub(super) fn note_lineage_of(&mut self, id: CollectionId) {
        let entry = &self.collections[&id];
        if entry.copied.lineage != 0 {
            let origins = Origins::new(entry.family(id), &format!("{:016x}", entry.copied.lineage));
            remember(&mut self.erasures.origins, origins);
        }
    }
}

fn remember<T: PartialEq>(list: &mut VecDeque<T>, entry: T) {
    list.retain(|known| *known != entry);
    list.push_back(entry);
    list.drain(..list.len().saturating_sub(ENTRIES_MAX));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_erasure_of_all_rows_stands_for_those_that_are_forgotten() {
        let mut all = Erasures::default();
        for _ in 0..3 {
            let scope = ErasureScope { rows: (0..2_000).collect(), ..ErasureScope::default() };
            all.add(CollectionId(1), scope, 10);
        }
        let told = |id, micros| {
            let notes = all.after(CollectionId(id), micros);
            Vec::from_iter(notes.iter().map(|note| (note.micros, note.scope.is_all())))
        };
        assert_eq!(told(1, 0), [(10, true), (11, false), (12, false)]);
        assert_eq!(told(1, 10), [(11, false), (12, false)]);
        assert_eq!(told(2, 0), []);
    }
}
