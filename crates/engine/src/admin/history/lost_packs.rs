//! Finds the packs that an erasure cannot remove, because the store does not list them.
//!
//! A folder whose disk is not mounted looks like an empty one. Only the manifests know what it should
//! have, and an erasure ends them. So the two are compared first.

use super::asks::{Ask, Erasing};
use crate::engine::Engine;
use std::collections::BTreeSet;
use vicinal_tier::pack_object;
use vicinal_types::Cancel;

impl Engine {
    /// The names of the packs of some collections and their drops that the store does not show.
    pub(super) fn unseen_packs(&self, of: &Erasing, cancel: &Cancel) -> BTreeSet<String> {
        let tiers = self.background().tiers();
        if !tiers.has_store() {
            return BTreeSet::new();
        }
        let mut unseen = self.needed_packs(of, cancel);
        // If the store is away, the local disks are still erased. The list of step 4 then decides, or fails.
        if !unseen.is_empty()
            && let Ok(listed) = tiers.list(cancel)
        {
            unseen.retain(|name| !is_listed(name, &listed));
        }
        if unseen.is_empty() {
            return unseen;
        }
        // Another erasure may have removed some in between.
        &unseen & &self.needed_packs(of, cancel)
    }

    /// Nodes up to 0.35.0 do not tell. A node that is away fails the erasure at its next step.
    fn needed_packs(&self, of: &Erasing, cancel: &Cancel) -> BTreeSet<String> {
        let answers = self.ask_all::<Vec<String>>(&Ask::Packs(of.clone()), cancel);
        answers.into_iter().flat_map(|(_, names)| names.unwrap_or_default()).collect()
    }

    /// This node's part of that. Uploads that have not ended are left out.
    pub(super) fn own_packs(&self, of: &Erasing) -> Vec<String> {
        let mut names = self.branches().dropped_packs(&of.collections);
        let shards = self.catalogue().shards();
        for shard in shards.iter().filter(|shard| Some(shard.collection()) == of.live) {
            names.extend(shard.stored_pack_names());
        }
        names
    }
}

/// `listed` has sorted names of objects.
pub(super) fn is_listed(pack: &str, listed: &[String]) -> bool {
    listed.binary_search(&pack_object(pack)).is_ok()
}
