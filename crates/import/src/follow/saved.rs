//! What a sync keeps between two runs. It has no id, no value and no password.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_sources::postgres::Fact;
use vicinal_types::{Clock as _, SystemClock};
use xxhash_rust::xxh3::xxh3_64;

/// The state of a sync.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Saved {
    pub(super) slot: String,
    /// The database of Postgres that has the slot.
    pub(super) origin: String,
    /// The names of the table and the collection.
    pub(super) pair: String,
    /// The cluster and the number of the collection that it may write.
    pub(super) owned: String,
    /// The columns of that collection that come from the table.
    pub(super) columns: Vec<String>,
    /// In a state without the fields below: a hash of both sides, as they were when all rows were compared.
    pub(super) shape: Option<String>,
    /// The collection has all changes before this place in the log. The slot never gets ahead of it.
    pub(super) position: u64,
    /// The publication that the slot has always had.
    pub(super) publication: String,
    /// The number of the table.
    pub(super) table: u32,
    pub(super) origins: Vec<Origin>,
    /// The numbers of the columns that `--leave-out` names.
    pub(super) withheld: BTreeMap<String, i16>,
    /// The hashes of all that the rows depend on, beside their values.
    pub(super) facts: BTreeSet<u64>,
    /// Set while all rows must be compared. Each new cause gives another number.
    pub(super) comparison: Option<u64>,
    /// A hash of what has decided between the next two.
    pub(super) policy: u64,
    pub(super) left_out: Marks,
    pub(super) incomplete: Marks,
}

/// Where a column of the collection comes from.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Origin {
    pub(super) column: String,
    /// The name that the table's column had at first, and that flags use.
    pub(super) name: String,
    pub(super) number: i16,
    /// The type that a new collection would give it.
    pub(super) kind: String,
    /// Whether the sync is to add it to the collection.
    pub(super) is_awaited: bool,
}

/// Some rows.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Marks {
    /// The hashes of their keys.
    pub(super) hashes: BTreeSet<u64>,
    /// How many they were, when there was no room for all hashes.
    pub(super) counted: usize,
}

impl Saved {
    /// Whether it has a slot that was followed.
    pub(super) fn is_established(&self) -> bool {
        !self.slot.is_empty() && (self.shape.is_some() || self.position > 0)
    }

    pub(super) fn ask_comparison(&mut self) {
        self.comparison = Some(SystemClock.unix_micros());
    }

    /// Returns whether rows may have changed with them.
    pub(super) fn replace_facts(&mut self, facts: &[Fact]) -> bool {
        let hash = |fact: &Fact| xxh3_64(fact.text.as_bytes());
        let before = std::mem::replace(&mut self.facts, facts.iter().map(hash).collect());
        !before.is_subset(&self.facts)
            || facts.iter().any(|fact| !fact.comes_quietly && !before.contains(&hash(fact)))
    }
}

impl Marks {
    pub(super) fn count(&self) -> usize {
        self.hashes.len().max(self.counted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_state_keeps_its_spelling() {
        let text = concat!(
            r#"{"slot":"s","origin":"o","pair":"p","owned":"c/1","columns":["a"],"shape":null,"position":9,"#,
            r#""publication":"1 2","table":3,"origins":[{"column":"a","name":"A","number":2,"kind":"int64","#,
            r#""is_awaited":false}],"withheld":{"b":4},"facts":[16629034431890738719],"comparison":5,"policy":6,"#,
            r#""left_out":{"hashes":[7],"counted":0},"incomplete":{"hashes":[],"counted":8}}"#
        );
        let mut saved: Saved = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&saved).unwrap(), text);
        let fact = |text: &str| Fact { text: text.to_owned(), comes_quietly: text == "label" };
        assert!(!saved.replace_facts(&[fact("a"), fact("label")]));
        assert!(saved.replace_facts(&[fact("a")]));
        assert!(saved.replace_facts(&[fact("a"), fact("b")]));
    }
}
