//! What an admin asks of the store: its first use, a claim, a check of its packs, and warm-up.
//!
//! These calls block, some of them for minutes.

use crate::catalogue::CatalogueCommand;
use crate::cluster::{Answers, LostRows, unanimous};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::peers::format::{StoreAsk, from_json};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_tier::{Owner, StoredPack, TierFigures, Warmed, pack_object};
use vicinal_types::{Cancel, CollectionId, Error, ErrorKind, NodeId, Result, RowId, TenantKey};

/// The bytes of the names of lost rows that one verification lists.
const NAMES_BYTES_MAX: usize = 2 << 20;

/// The outcome of reading packs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreVerification {
    /// The packs that were looked at, whole or not.
    pub packs: u64,
    /// Their size, as the manifests give it.
    pub bytes: u64,
    /// Those that are damaged or missing, by name.
    pub damaged: Vec<DamagedObject>,
}

/// A pack that is damaged, missing, archived or silent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedObject {
    /// Its name in the store.
    pub object: String,
    /// The database of its collection.
    pub database: String,
    /// Its collection.
    pub collection: String,
    /// What is wrong with it.
    pub problem: String,
    /// The rows that cannot be read whole. None if no node tells.
    pub lost_rows: Option<u64>,
    /// The ids and tenants of the first of them.
    pub lost: Vec<(RowId, Option<TenantKey>)>,
}

/// The outcome of warming a collection on one node.
#[derive(Debug)]
pub struct NodeWarmed {
    /// The node.
    pub node: NodeId,
    /// What its caches hold now, or why they were not filled.
    pub warmed: Result<Warmed>,
}

impl Engine {
    /// The state and the work of this node's caches and store. None if it has no store.
    pub fn tier_figures(&self) -> Option<TierFigures> {
        let tiers = self.background().tiers();
        tiers.has_store().then(|| tiers.figures())
    }

    /// Makes sure that the store is this cluster's, and that every node sees it. The first use
    /// writes the marker. From then on older releases refuse the data directory.
    ///
    /// # Errors
    /// `Invalid` without a store or below its feature level. `Unavailable` naming a node that does
    /// not see the marker.
    pub fn use_store(&self, cancel: &Cancel) -> Result<()> {
        self.check_store()?;
        self.catch_up()?;
        // The claim comes before the other nodes are asked. A node that was given another place by
        // mistake must not write a second marker there.
        if self.owner_number() == 0 {
            let tiers = self.background().tiers();
            let command = CatalogueCommand::OwnStore { previous: 0, owner: tiers.next_owner(0) };
            let claimed = self
                .check_change(&command, None)
                .and_then(|_| tiers.mark(cancel))
                .and_then(|()| self.change(command, None));
            // A conflict means that another declaration was the first.
            if let Some(error) = claimed.err().filter(|error| error.kind() != ErrorKind::Conflict) {
                return Err(error);
            }
        }
        let answers = self.ask_nodes(self.cluster().all_nodes(), StoreAsk::Marker, cancel)?;
        unanimous(answers, "cannot use the store, which `tier: far` needs on every node").map(drop)
    }

    /// Makes the store this cluster's, and ends a conflict with a copy. Returns the new owner
    /// number. Sweeps will remove all packs that this cluster does not name.
    ///
    /// # Errors
    /// `Invalid` without a store, or if it has no marker and a node names packs. `Conflict` if
    /// another claim came first. `Unavailable` if the store is away.
    pub fn claim_store(&self, cancel: &Cancel) -> Result<u64> {
        self.check_store()?;
        self.catch_up()?;
        let tiers = self.background().tiers();
        let (last, is_marked) = tiers.last_owner(cancel)?;
        if !is_marked && let Some((_, pack)) = self.named_packs(None, cancel)?.first() {
            return Err(Error::invalid(format!(
                "the store lacks its marker while segments need objects such as {}, so it is probably not mounted; check tiering.store, or drop the far collections if the store is lost",
                pack_object(&pack.name)
            )));
        }
        let previous = self.owner_number();
        let owner = tiers.next_owner(last.max(previous));
        self.change(CatalogueCommand::OwnStore { previous, owner: owner.clone() }, None)?;
        tiers.take_over(&owner, cancel)?;
        tiers.forget_sweeps(cancel).map(|()| owner.number)
    }

    /// Reads every pack that a manifest of any node names, past the caches, and compares its hash.
    /// With a collection it reads only that one's packs.
    ///
    /// # Errors
    /// `Invalid` without a store. `Unavailable` if the store or a node is away. Those of `cancel`.
    pub fn verify_store(
        &self,
        collection: Option<CollectionId>,
        cancel: &Cancel,
    ) -> Result<StoreVerification> {
        self.check_store()?;
        self.catch_up()?;
        let (tiers, packs) = (self.background().tiers(), self.named_packs(collection, cancel)?);
        // A merge may replace a pack meanwhile, and a sweep must not make it look lost.
        let _holds: Vec<_> = packs.iter().map(|(_, pack)| tiers.hold(&pack.name)).collect();
        let (mut verification, mut room) = (StoreVerification::default(), NAMES_BYTES_MAX);
        for (id, pack) in &packs {
            let Some(live) = self.catalogue().names().numbered(*id).cloned() else { continue };
            let read = tiers.stream(pack, cancel).try_for_each(|part| match self.is_closed() {
                true => Err(Error::unavailable("this node is stopping; ask another one")),
                false => part.and_then(|_| Ok(cancel.check()?)),
            });
            if read.as_ref().is_err_and(|error| error.kind() != ErrorKind::Corrupt) {
                cancel.check()?;
                // It is this pack's fault only if the store gives its marker.
                tiers.check_marker(cancel)?;
                if self.is_closed() {
                    return read.map(|()| verification);
                }
            }
            tiers.note_verified(&pack.name, read.as_ref().err());
            if let Err(error) = read {
                let rows = self.lost_rows(*id, pack, cancel)?;
                let lost_rows = rows.as_ref().map(|rows| rows.values().map(|of| of.0).sum());
                let fits = |(id, key): &(RowId, Option<TenantKey>)| {
                    let bytes =
                        id.to_string().len() + key.as_ref().map_or(0, |of| of.to_string().len());
                    room = room.saturating_sub(bytes + 4);
                    room > 0
                };
                let names = rows.into_iter().flat_map(LostRows::into_values).flat_map(|of| of.1);
                verification.damaged.push(DamagedObject {
                    object: pack_object(&pack.name),
                    database: live.info.database.clone(),
                    collection: live.info.spec.name.clone(),
                    problem: error.to_string(),
                    lost_rows,
                    lost: names.take_while(fits).collect(),
                });
            }
            verification.packs += 1;
            verification.bytes += pack.bytes;
        }
        Ok(verification)
    }

    /// The rows that are lost with a pack. None unless some node that has it tells.
    fn lost_rows(
        &self,
        collection: CollectionId,
        pack: &StoredPack,
        cancel: &Cancel,
    ) -> Result<Option<LostRows>> {
        let ask =
            StoreAsk::Lost { collection, pack: xxhash_rust::xxh3::xxh3_64(pack.name.as_bytes()) };
        let mut all = LostRows::new();
        for (node, answer) in self.ask_nodes(self.nodes_of(collection), ask, cancel)? {
            match answer.and_then(|bytes| from_json::<LostRows>(&bytes)) {
                Ok(rows) => all.extend(rows),
                Err(error) => tracing::warn!("node {node} does not tell its lost rows: {error}"),
            }
        }
        Ok(Some(all).filter(|all| !all.is_empty()))
    }

    /// This node's replicas that are not open, or wait at an update, each with the reason.
    pub fn closed_shards(&self) -> Vec<(CollectionId, String)> {
        let late = self.catalogue().late_shards();
        let reason = |group, hosted: &crate::catalogue::Hosted| match &hosted.opened {
            Ok(shard) => shard.stall(),
            Err((_, reason)) => {
                let stall = late.iter().find(|of| of.group == group).and_then(|of| of.stall());
                Some(
                    stall.unwrap_or_else(|| format!("shard {group} could not be opened: {reason}")),
                )
            }
        };
        let all = self.catalogue().all_hosted().into_iter();
        all.filter_map(|(group, of)| Some((of.collection, reason(group, &of)?))).collect()
    }

    /// Refuses what needs a store, if this node has none.
    pub(crate) fn check_store(&self) -> Result<()> {
        if self.background().tiers().has_store() {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "node {} has no store, so nothing can be far; set tiering.store on all nodes and restart them",
            self.node_id()
        )))
    }

    /// The number of the catalogue's claim, or 0.
    fn owner_number(&self) -> u64 {
        self.catalogue().read(|state| state.owner().map_or(0, |Owner { number, .. }| *number))
    }

    /// The packs in the manifests of all nodes, each once, by name.
    fn named_packs(
        &self,
        collection: Option<CollectionId>,
        cancel: &Cancel,
    ) -> Result<Vec<(CollectionId, StoredPack)>> {
        let index = self.catalogue().read(|state| state.applied().index);
        let nodes = collection.map_or_else(|| self.cluster().all_nodes(), |id| self.nodes_of(id));
        let answers = self.ask_nodes(nodes, StoreAsk::Packs { index, collection }, cancel)?;
        let mut packs = BTreeMap::new();
        for answer in unanimous(answers, "does not tell which packs it has")? {
            for named in from_json::<Vec<(CollectionId, StoredPack)>>(&answer)? {
                packs.insert(named.1.name.clone(), named);
            }
        }
        Ok(packs.into_values().collect())
    }

    /// The nodes that have a replica of a collection.
    fn nodes_of(&self, collection: CollectionId) -> Vec<NodeId> {
        let mut nodes = BTreeSet::new();
        self.catalogue().read(|state| {
            let places = state.entry(collection).into_iter().flat_map(|entry| entry.places.iter());
            nodes.extend(places.flat_map(|place| &place.copies.all).map(|replica| replica.node));
        });
        self.cluster().all_nodes().into_iter().filter(|node| nodes.contains(node)).collect()
    }

    pub(super) fn ask_nodes(
        &self,
        nodes: Vec<NodeId>,
        ask: StoreAsk,
        cancel: &Cancel,
    ) -> Result<Answers> {
        self.wait_for(|done| self.cluster().ask_store(nodes, ask, cancel, done))
    }
}

impl CollectionHandle {
    /// Loads the collection's packs into the caches of every node that has a replica. Codes come
    /// first, and the rest as far as there is room. Other nodes go on until the deadline of `cancel`.
    ///
    /// # Errors
    /// `Invalid` if the collection is near and has no far segment, `NotFound` if it was dropped.
    pub fn warm(&self, cancel: &Cancel) -> Result<Vec<NodeWarmed>> {
        let (engine, live) = (&self.engine, self.live()?);
        let mut outcomes = Vec::new();
        if engine.owner_number() > 0 {
            let ask = StoreAsk::Warm { collection: self.id };
            for (node, answer) in engine.ask_nodes(engine.nodes_of(self.id), ask, cancel)? {
                outcomes.push(NodeWarmed { node, warmed: answer.and_then(|it| from_json(&it)) });
            }
        }
        let has_none = |node: &NodeWarmed| node.warmed.as_ref().is_ok_and(|it| it.far_bytes == 0);
        if !live.info.spec.tiering.is_far() && outcomes.iter().all(has_none) {
            return Err(Error::invalid(format!(
                "collection `{}` is near, so it has nothing to load from the store; only one with `tier: far` can be warmed",
                live.info.spec.name
            )));
        }
        Ok(outcomes)
    }
}
