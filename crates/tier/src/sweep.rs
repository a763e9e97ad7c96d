//! Removes the objects that no node has named for several sweeps in a row.
//!
//! A replica that is behind in its log may yet come to name a pack that the others have left. So a
//! sweep counts only if every replica has reached what the foremost had applied at the sweep before.

use crate::names::{FOLDER, of_object};
use crate::ownership::away;
use crate::tiers::Tiers;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::{Cancel, Error, Result};

/// The object in which one sweep leaves its counts to the next.
const COUNTS: &str = "SWEEP";

/// What one node needs of the store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeNames {
    /// The names of packs, and the [prefixes](crate::name_prefix) of open merges.
    pub names: BTreeSet<String>,
    /// The applied index of each of its replicas, by group. It is read before the names.
    pub applied: BTreeMap<u64, u64>,
}

/// The outcome of a sweep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Swept {
    /// Objects that have no name, and stay for now.
    pub unnamed: u64,
    /// Objects that were removed.
    pub removed: u64,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Counts {
    /// The highest applied index of each group.
    reached: BTreeMap<u64, u64>,
    /// The sweeps in a row in which an object had no name.
    unnamed: BTreeMap<String, u64>,
}

impl Tiers {
    /// The objects that a sweep looks at. List them before the nodes are asked.
    ///
    /// # Errors
    /// `Unavailable` if the store is away.
    pub fn list(&self, cancel: &Cancel) -> Result<Vec<String>> {
        let objects = self.store.call(cancel, |store| store.list(FOLDER, cancel)).map_err(away)?;
        Ok(objects.into_iter().map(|(name, _)| name).collect())
    }

    /// Counts the listed objects that no node names, and removes those whose time has come.
    ///
    /// # Errors
    /// `Unavailable` if a replica is behind, or the store is away or not this cluster's.
    pub fn sweep(&self, listed: &[String], nodes: &[NodeNames], cancel: &Cancel) -> Result<Swept> {
        self.check_owner(cancel)?;
        let text = self.text(COUNTS, cancel)?;
        // Counts that cannot be read begin again, which only delays removals.
        let before: Counts =
            text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
        let mut counts = Counts::default();
        for (group, applied) in nodes.iter().flat_map(|node| &node.applied) {
            if before.reached.get(group).is_some_and(|reached| applied < reached) {
                return Err(Error::unavailable(format!(
                    "a replica of shard {group} is behind the last sweep; if that stays so after a recovery, run `vicinal store claim`"
                )));
            }
            let reached = counts.reached.entry(*group).or_default();
            *reached = (*reached).max(*applied);
        }
        for object in listed {
            if is_unnamed(object, nodes) {
                counts.unnamed.insert(object.clone(), before.unnamed.get(object).unwrap_or(&0) + 1);
            }
        }
        // These are saved first. A later sweep must not go on from counts that this one has reset.
        let text = serde_json::to_string(&counts).expect("names and numbers are always JSON");
        self.put_text(COUNTS, &text, cancel)?;
        let (keep, sweep) = (self.options.keep.as_millis(), self.options.sweep.as_millis().max(1));
        let sweeps = keep.div_ceil(sweep).max(2);
        let mut swept = Swept { unnamed: counts.unnamed.len() as u64, removed: 0 };
        for (object, _) in counts.unnamed.iter().filter(|(_, count)| u128::from(**count) >= sweeps)
        {
            self.remove(object, cancel)?;
            swept = Swept { unnamed: swept.unnamed - 1, removed: swept.removed + 1 };
        }
        Ok(swept)
    }

    /// Removes the listed objects that no node names, at once. Those of the `spared` groups stay. Returns
    /// how many went. `nodes` must have two rounds of answers, the second by replicas that had caught up
    /// with the first.
    ///
    /// # Errors
    /// `Unavailable` if the store is away or not this cluster's.
    pub fn erase_unnamed(
        &self,
        listed: &[String],
        nodes: &[NodeNames],
        spared: &BTreeSet<u64>,
        cancel: &Cancel,
    ) -> Result<u64> {
        self.check_owner(cancel)?;
        let is_spared = |object: &str| {
            let group =
                of_object(object).and_then(|(name, _)| name.split('-').next()?.parse().ok());
            group.is_some_and(|group| spared.contains(&group))
        };
        let mut removed = 0;
        for object in listed.iter().filter(|it| is_unnamed(it, nodes) && !is_spared(it)) {
            self.remove(object, cancel)?;
            removed += 1;
        }
        Ok(removed)
    }

    fn remove(&self, object: &str, cancel: &Cancel) -> Result<()> {
        self.store.call(cancel, |store| store.remove(object, cancel)).map_err(away)?;
        self.counted.lock().removed_objects += 1;
        Ok(())
    }

    /// Forgets the counts, because another cluster or another copy has made them.
    ///
    /// # Errors
    /// `Unavailable` if the store is away.
    pub fn forget_sweeps(&self, cancel: &Cancel) -> Result<()> {
        self.store.call(cancel, |store| store.remove(COUNTS, cancel)).map_err(away)
    }
}

fn is_unnamed(object: &str, nodes: &[NodeNames]) -> bool {
    let is_named = |name: &str| nodes.iter().any(|node| node.names.contains(name));
    of_object(object).is_some_and(|(name, prefix)| !is_named(name) && !is_named(prefix))
}
