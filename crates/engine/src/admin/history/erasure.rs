//! Removes what is deleted from every node and from the store.
//!
//! All nodes finish a step before any begins the next, because each step ends what would bring the rows
//! back into a later place: segments, the past and the drops, the log, the store, the caches.

use super::asking::{PAUSE_MAX, first_answers};
use super::asks::{Ask, Erasing};
use super::drops::{Drops, KeptDrop};
use super::lost_packs::is_listed;
use crate::admin::snapshot::Kin;
use crate::catalogue::{
    CatalogueCommand, ErasedDrop, ErasedFamily, ErasureCommand, Names, database_name,
};
use crate::cluster::{names_of, without_lasting_refusal};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::peers::format::StoreAsk;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use vicinal_shard::{ErasureScope, Reply, Shard, ShardErasure};
use vicinal_tier::{NodeNames, pack_object};
use vicinal_types::{
    Cancel, CollectionId, Error, ErrorKind, GroupId, NodeId, Result, SegmentId, TenantKey,
};

/// How long the nodes are asked for their packs while a replica is behind, or cannot tell yet.
const NAMING_TIME: Duration = Duration::from_secs(60);

/// A replica, and the index up to which its deleted rows go.
type ErasedShard = (Arc<Shard>, u64);

pub(super) type Segments = BTreeSet<(GroupId, SegmentId)>;

/// What is to be erased.
#[derive(Clone, Debug, Default)]
pub struct Erasure {
    /// The database.
    pub database: String,
    /// The name of a collection that exists or was dropped. An alias does not do.
    pub name: String,
    /// If only the deleted rows of this tenant have to go.
    pub key: Option<TenantKey>,
    /// If only those of some tenants or rows have to. With a key, they must all have that.
    pub only: ErasureScope,
    /// Whether a collection that exists is left alone. The name may then be unknown.
    pub only_dropped: bool,
    /// Whether the drops of a database that was dropped are left alone.
    pub spares_orphans: bool,
}

/// What an erasure has done.
#[derive(Clone, Debug, Default)]
pub struct Erased {
    /// Segments that were written anew.
    pub segments: u64,
    /// Drops that are gone.
    pub drops: u64,
    /// Drops of that name that were left alone as orphans.
    pub spared: usize,
    /// Objects that were removed from the store.
    pub objects: u64,
    /// Packs that were to be removed, and that the store did not have. They may lie on a disk that is away.
    pub lost_packs: BTreeSet<String>,
    /// The database and the name of each clone, restored copy or original that may still have the rows.
    pub clones: BTreeSet<(String, String)>,
    /// The [families](crate::SnapshotCollection::family) whose snapshots may.
    pub families: Vec<CollectionId>,
    /// So may the snapshots with one of these [marks](crate::Descent::marks).
    pub marks: BTreeSet<String>,
    /// The nodes that are writing such a snapshot, or do not tell.
    pub snapshotting: Vec<NodeId>,
    /// Whether the ids and shard keys of the rows stay on the disk, for the feed.
    pub stores_names: bool,
    /// Whether the feed tells of it, which needs a feature level.
    pub is_noted: bool,
}

impl Erasure {
    fn full_name(&self) -> String {
        format!("{}/{}", database_name(&self.database), self.name)
    }

    fn spares(&self, drop: &KeptDrop) -> bool {
        self.spares_orphans && drop.is_orphan && drop.is_of(&self.database, Some(&self.name))
    }
}

impl Engine {
    /// Removes the rows that were deleted, replaced or expired before the call, the dropped columns and the drops.
    ///
    /// # Errors
    /// `NotFound` for the name, `Unavailable` naming a node that is away or fails, `Exhausted` if a segment
    /// or the log cannot be written anew for lack of room. The call can be repeated.
    pub fn erase(&self, erasure: &Erasure, cancel: &Cancel) -> Result<Erased> {
        let Erasure { database, name, key, only, only_dropped, .. } = erasure;
        let mut kept = self.drops_of_all_nodes(cancel)?;
        let spared = kept.extract_if(.., |drop| erasure.spares(drop)).count();
        let names = self.catalogue().names();
        let live = names
            .get(database_name(database), name)
            .ok()
            .filter(|of| !only_dropped && of.info.spec.name == *name);
        let (drops, others): (Vec<_>, Vec<_>) = kept.iter().partition(|of| {
            of.is_of(database, Some(name))
                && (live.is_some() || names.numbered(of.collection).is_none())
        });
        if live.is_none() && drops.is_empty() && spared > 0 {
            return Err(Error::denied(format!(
                "the drops of `{name}` are of a database that was dropped, so erasing them needs the right `admin` on `*`"
            )));
        }
        if live.is_none() && drops.is_empty() && !only_dropped {
            return Err(Error::not_found(format!(
                "there is no collection `{name}` and no drop of it; to erase what may be left of an earlier one, ask for `dropped`"
            )));
        }
        live.zip(key.as_ref()).map(|(live, key)| live.info.filter_of_tenant(key)).transpose()?;
        let own = live.map(|of| (of.info.id, of.entry.family(of.info.id)));
        let (collections, families): (Vec<_>, Vec<_>) =
            drops.iter().map(|of| (of.collection, of.family)).chain(own).unzip();
        let erasing = Erasing {
            collections,
            live: own.map(|of| of.0),
            shards: Vec::new(),
            key: key.clone(),
            only: only.clone(),
            stores_names: own.is_some() && self.options().history.stores_erased_ids,
        };
        let kin = self.kin_of(erasure, &families, own.is_some());
        let mut clones = copies(&kin, &names, &others, erasing.live);
        let handle = live.map(|live| self.handle_of(live));
        // It would keep the files that are about to be replaced.
        drop(names);
        let done = self.erase_everywhere(handle.as_ref(), erasing, erasure, families, cancel);
        let done = done.map_err(Error::in_doubt)?;
        let own = own.map(|of| of.0);
        let later = self.present_copies(erasure, &done.families, own, cancel);
        clones.extend(later.map_err(Error::in_doubt)?);
        let snapshotting = self.snapshotting(&kin, cancel);
        let drops = drops.len() as u64;
        Ok(Erased { drops, spared, clones, marks: kin.marks, snapshotting, ..done })
    }

    fn drops_of_all_nodes(&self, cancel: &Cancel) -> Result<Vec<KeptDrop>> {
        let Drops { kept, mut silent } = self.drops(cancel)?;
        silent.pop().map_or(Ok(kept), |(node, error)| Err(failed_on(node, &error)))
    }

    /// The [copies] after an erasure. It has waited for the clones that were being made.
    fn present_copies(
        &self,
        erasure: &Erasure,
        families: &[CollectionId],
        own: Option<CollectionId>,
        cancel: &Cancel,
    ) -> Result<BTreeSet<(String, String)>> {
        let kept = self.drops_of_all_nodes(cancel)?;
        let drops = Vec::from_iter(kept.iter().filter(|drop| !erasure.spares(drop)));
        let kin = self.kin_of(erasure, families, own.is_some());
        Ok(copies(&kin, &self.catalogue().names(), &drops, own))
    }

    /// Without a live collection, the drops that an earlier run has erased count too.
    fn kin_of(&self, erasure: &Erasure, families: &[CollectionId], is_live: bool) -> Kin {
        self.catalogue().read(|state| {
            let mut all = families.to_vec();
            if !is_live {
                all.extend(state.erasures.families_of(&erasure.full_name()));
            }
            Kin::new(self.identity().cluster_id, &all, state)
        })
    }

    fn erase_everywhere(
        &self,
        handle: Option<&CollectionHandle>,
        erasing: Erasing,
        erasure: &Erasure,
        families: Vec<CollectionId>,
        cancel: &Cancel,
    ) -> Result<Erased> {
        let Erasing { live, stores_names, .. } = erasing;
        if let Some(handle) = handle {
            handle.delete_expired(erasing.key.as_ref(), cancel)?;
        }
        let unseen = self.unseen_packs(&erasing, cancel);
        // It comes first, since a repeat after a failure may no longer find the drops.
        let dropped = erasing.dropped().map(|id| ErasedDrop::new(id, &erasure.name)).collect();
        let of_drops =
            families.iter().zip(&erasing.collections).filter(|(_, id)| Some(**id) != live);
        let full_name = erasure.full_name();
        let is_noted = self.note_erasure(ErasureCommand::Begun {
            live,
            scope: erasing.scope(),
            dropped,
            families: of_drops.map(|(family, _)| ErasedFamily::new(*family, &full_name)).collect(),
        })?;
        let segments = self.erase_disks(handle, erasing, cancel)?;
        let in_store = self.erase_objects(&families, unseen, cancel)?;
        self.on_every_node::<bool>(&Ask::EraseCaches, cancel)?;
        Ok(Erased { segments, families, stores_names, is_noted, ..in_store })
    }

    /// Ask before the snapshots are listed, so that one which ends in between is not missed.
    fn snapshotting(&self, kin: &Kin, cancel: &Cancel) -> Vec<NodeId> {
        let mut answers = self.ask_all::<Vec<CollectionId>>(&Ask::Snapshotting, cancel);
        answers.retain(|(_, answer)| match answer {
            Ok(families) => families.iter().any(|family| kin.has(*family)),
            Err(_) => true,
        });
        answers.into_iter().map(|(node, _)| node).collect()
    }

    fn on_every_node<T: DeserializeOwned>(&self, ask: &Ask, cancel: &Cancel) -> Result<Vec<T>> {
        let answers = self.ask_all(ask, cancel).into_iter();
        answers.map(|(node, answer)| answer.map_err(|error| failed_on(node, &error))).collect()
    }

    /// Returns the number of segments that were written anew. It begins again if shards have split or moved.
    fn erase_disks(
        &self,
        handle: Option<&CollectionHandle>,
        mut of: Erasing,
        cancel: &Cancel,
    ) -> Result<u64> {
        let places = || -> Result<Vec<(GroupId, u64)>> {
            let live =
                self.catch_up().and_then(|()| handle.map(CollectionHandle::live).transpose())?;
            Ok(live
                .iter()
                .flat_map(|live| live.places())
                .map(|of| (of.group, of.copies.version))
                .collect())
        };
        let mut rewritten = Segments::new();
        loop {
            let (before, shards) = (places()?, handle.map(CollectionHandle::replicas).transpose()?);
            let outcome =
                first_answers(&shards.unwrap_or_default(), |turn| self.seal(turn, cancel))
                    .and_then(|sealed| {
                        of.shards = sealed.into_iter().map(|(_, sealed)| sealed).collect();
                        self.erase_once(&of, &mut rewritten, cancel)
                    });
            if places()? == before {
                return outcome.map(|()| rewritten.len() as u64);
            }
        }
    }

    fn erase_once(&self, of: &Erasing, rewritten: &mut Segments, cancel: &Cancel) -> Result<()> {
        let mut due = Segments::new();
        loop {
            let answers =
                self.on_every_node::<Segments>(&Ask::Rewrite { of: of.clone(), due }, cancel)?;
            due = answers.into_iter().flatten().collect();
            rewritten.extend(&due);
            if due.is_empty()
                && !self.on_every_node(&Ask::ErasePast(of.clone()), cancel)?.contains(&false)
            {
                return self.on_every_node::<bool>(&Ask::EraseLog(of.clone()), cancel).map(drop);
            }
            self.background().pause(PAUSE_MAX);
        }
    }

    /// Sweeps the store at once. The garbage of collections from other families keeps its time.
    /// Returns the objects and the lost packs.
    fn erase_objects(
        &self,
        families: &[CollectionId],
        mut unseen: BTreeSet<String>,
        cancel: &Cancel,
    ) -> Result<Erased> {
        let (tiers, owner) =
            (self.background().tiers(), || self.catalogue().read(|state| state.owner().cloned()));
        let Some(last) = owner().filter(|_| tiers.has_store()) else {
            return Ok(Erased::default());
        };
        tiers.fence(&last, cancel)?;
        let claim = CatalogueCommand::OwnStore {
            previous: last.number,
            owner: tiers.next_owner(last.number),
        };
        // A conflict means that a sweep has just made a claim.
        if let Some(error) =
            self.change(claim, None).err().filter(|of| of.kind() != ErrorKind::Conflict)
        {
            return Err(error);
        }
        tiers.fence(&self.catch_up().map(|()| owner().unwrap_or(last))?, cancel)?;
        let listed = tiers.list(cancel)?;
        let first = self.pack_names(&[], cancel)?;
        let both = [self.pack_names(&first, cancel)?, first].concat();
        let spared = self.catalogue().read(|state| {
            let others =
                state.collections().filter(|(id, entry)| !families.contains(&entry.family(*id)));
            others.flat_map(|(_, entry)| entry.places.iter()).map(|place| place.group.0).collect()
        });
        let objects = tiers.erase_unnamed(&listed, &both, &spared, cancel)?;
        let is_named = |name: &String| both.iter().any(|node| node.names.contains(name));
        unseen.retain(|name| !is_listed(name, &listed) && !is_named(name));
        let lost_packs = unseen.iter().map(|name| pack_object(name)).collect();
        Ok(Erased { objects, lost_packs, ..Erased::default() })
    }

    /// What all nodes need of the store, once every replica has applied as much as any had `before`.
    fn pack_names(&self, before: &[NodeNames], cancel: &Cancel) -> Result<Vec<NodeNames>> {
        let is_behind = |(group, applied): (&u64, &u64)| {
            before.iter().any(|node| node.applied.get(group) > Some(applied))
        };
        let mut failure = Error::unavailable("a replica is far behind its leader; try again");
        let patience = self.cluster().within(NAMING_TIME);
        while patience.check().is_ok() {
            let (index, groups) = self.cluster().declared_shards();
            let nodes = self.cluster().all_nodes();
            nodes.iter().try_for_each(|node| self.check_awaited(*node, cancel))?;
            let answers = self.ask_nodes(nodes, StoreAsk::Names { index }, cancel)?;
            match names_of(without_lasting_refusal(answers)?, &groups) {
                Ok(all) if all.iter().flat_map(|node| &node.applied).any(is_behind) => {}
                Ok(all) => return Ok(all),
                Err(error) => failure = error,
            }
            self.background().pause(PAUSE_MAX);
        }
        Err(failure)
    }

    /// This node's replicas. None while one is being copied or opened.
    fn erased_shards(&self, of: &Erasing) -> Result<Option<Vec<ErasedShard>>> {
        let Some(collection) = of.live else { return Ok(Some(Vec::new())) };
        let Ok(replicas) = self.cluster().replicas(Some(collection)) else { return Ok(None) };
        let with_index =
            |(_, shard): (_, Arc<Shard>)| match of.shards.iter().find(|it| it.group == shard.group)
            {
                Some(sealed) => Ok((shard, sealed.index)),
                None => Err(Error::unavailable("a shard has split meanwhile")),
            };
        replicas.into_iter().map(with_index).collect::<Result<_>>().map(Some)
    }

    pub(super) fn unerased(&self, of: &Erasing, due: &Segments) -> Result<Option<Segments>> {
        let Some(shards) = self.erased_shards(of)? else { return Ok(None) };
        // An undo keeps the files that it reads.
        self.branches().shorten_leases(&of.collections);
        let names = self.catalogue().names();
        of.live.and_then(|id| names.numbered(id)).inspect(|live| live.shards.tidy());
        let mut all = Some(Segments::new());
        let scope = &of.scope();
        for (shard, index) in shards {
            let erasure = ShardErasure { index, scope, stores_names: of.stores_names };
            let due = Vec::from_iter(
                due.iter().filter(|(group, _)| *group == shard.group).map(|of| of.1),
            );
            all = all.zip(shard.unerased(erasure, of.key.as_ref(), &due)?).map(|(mut all, own)| {
                all.extend(own.into_iter().map(|segment| (shard.group, segment)));
                all
            });
        }
        Ok(all)
    }

    pub(super) fn erase_past(&self, of: &Erasing) -> Result<Option<bool>> {
        let is_read = |id: &CollectionId| {
            Some(*id) != of.live && !self.background().tiers().packs_of(*id).is_empty()
        };
        if self.branches().shorten_leases(&of.collections)
            || self.catalogue().has_old_stages()
            || of.collections.iter().any(is_read)
            || !self.catalogue().remove_stray_folders()?
        {
            return Ok(None);
        }
        let shards = self.erased_shards(of)?;
        let Some((shards, due)) = shards.zip(self.unerased(of, &Segments::new())?) else {
            return Ok(None);
        };
        if due.is_empty() {
            let scope = &of.scope();
            for (shard, index) in shards {
                shard.erase_past(ShardErasure { index, scope, stores_names: of.stores_names })?;
            }
            of.dropped().for_each(|id| self.background().erased_names.forget(id));
            self.branches().remove_dropped(|drop| of.collections.contains(&drop.collection))?;
            self.catalogue().remove_stray_forks();
            // A clone or an undo may have taken the files since the first look.
            if self.branches().shorten_leases(&of.collections) {
                return Ok(None);
            }
        }
        Ok(Some(due.is_empty()))
    }

    pub(super) fn erase_log(&self, of: &Erasing, done: Reply<Option<bool>>) {
        let bytes = self.catalogue().shards().iter().map(|shard| shard.log_bytes()).sum();
        let room = self.background().disk_room().check_job("writing the log anew", bytes, u64::MAX);
        match room.and_then(|()| self.erased_shards(of)) {
            Ok(Some(shards)) => {
                let awaited = shards.iter().map(|(shard, index)| (shard.group, *index)).collect();
                self.node().erase_purged(
                    awaited,
                    Box::new(|it| done(it.map(|is_done| is_done.then_some(true)))),
                );
            }
            other => done(other.map(|_| None)),
        }
    }
}

/// The databases and names of the other collections and drops that may have the rows.
fn copies(
    kin: &Kin,
    names: &Names,
    drops: &[&KeptDrop],
    own: Option<CollectionId>,
) -> BTreeSet<(String, String)> {
    let living =
        names.all().filter(|of| Some(of.info.id) != own && kin.has(of.entry.family(of.info.id)));
    let living = living.map(|of| (of.info.database.clone(), of.info.spec.name.clone()));
    let dropped = drops.iter().filter(|of| kin.has(of.family));
    living.chain(dropped.map(|of| (of.database.clone(), of.name.clone()))).collect()
}

fn failed_on(node: NodeId, error: &Error) -> Error {
    Error::new(
        error.kind(),
        format!("not all is erased on node {node}, so erase again later: {error}"),
    )
}
