//! Opens and closes this node's replicas to match the documents.
//!
//! In a cluster a start replays only the commands that this node knew to be committed, so its
//! documents could go back. A replica that was dropped would then begin again under its number, and
//! vote twice. Therefore a replica is made or dropped only once the documents that say so are saved.

use super::groups::{Group, shard_log};
use super::names::{LiveCollection, Names};
use super::replicas::Fellows;
use super::shards::{Member, OpenedShard, Shards};
use super::state::{Birth, Entry, Place, SharedEntry, State};
use super::{Catalogue, available};
use crate::request::Collection;
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_cluster::{GroupStart, Origin};
use vicinal_shard::{Replicas, Settings, Shard, ShardOptions, install};
use vicinal_storage::LogPosition;
use vicinal_types::{
    CollectionId, CollectionSpec, ColumnId, Error, ErrorKind, GroupId, IndexSpec, ReplicaId,
    Result, SlotRange,
};

/// The attempts to remove a folder. A job that has not yet seen its shard stop may add a few files.
const REMOVALS_MAX: usize = 8;

/// A replica on this node.
#[derive(Clone)]
pub(crate) struct Hosted {
    pub(crate) collection: CollectionId,
    pub(crate) fellows: Arc<Fellows>,
    pub(crate) opened: OpenedShard,
}

pub(crate) type AllHosted = BTreeMap<GroupId, Hosted>;

impl Hosted {
    /// Its shard, if that holds the group's state.
    pub(crate) fn seeded(&self) -> Option<&Arc<Shard>> {
        self.opened.as_ref().ok().filter(|_| !self.fellows.awaits_seed.load(Ordering::Acquire))
    }

    /// The shard as requests see it.
    fn shown(&self) -> OpenedShard {
        let waits =
            || (ErrorKind::Unavailable, "its replica here is still being copied".to_owned());
        self.opened.clone().and_then(|_| self.seeded().cloned().ok_or_else(waits))
    }
}

/// The name of a replica's folder. A shard may leave a node and return as another replica.
pub(crate) fn folder_of(group: GroupId, replica: ReplicaId) -> String {
    if replica == ReplicaId::FIRST { group.to_string() } else { format!("{group}.{replica}") }
}

impl Catalogue {
    /// Opens declared shards, drops undeclared ones, passes on settings, and publishes the names.
    /// The order matters: writes are checked against the published columns, so the shard must know
    /// them first.
    pub(super) fn reconcile(&self) {
        if !self.is_replayed.load(Ordering::Acquire) {
            return;
        }
        let state = self.state.read();
        let mut hosted = self.shards.write();
        let declared: BTreeMap<_, _> = state.replicas_on(self.peers.own()).collect();
        let is_gone = |group: &GroupId, it: &mut Hosted| {
            let has_moved = declared.get(group) != Some(&it.fellows.replica);
            state.entry(it.collection).is_err() || (has_moved && self.is_settled())
        };
        for (group, gone) in hosted.extract_if(.., is_gone) {
            if declared.contains_key(&group) {
                tracing::info!(
                    shard = group.0,
                    "this node's replica is made anew from the other nodes; nothing needs doing"
                );
            }
            self.close(&gone);
        }
        // There are many collections and few changes, so unchanged entries are reused.
        let mut names = Names::clone(&self.names.load());
        // A renamed collection leaves before any other can take its old name.
        names.retain(|info| {
            let entry = state.entry(info.id);
            entry.is_ok_and(|it| it.database == info.database && it.spec.name == info.spec.name)
        });
        names.set_databases(state.databases());
        for (id, entry) in state.collections() {
            let is_shown = |member: &Member| match (&member.opened, hosted.get(&member.group)) {
                (Ok(own), Some(it)) => it.seeded().is_some_and(|shard| Arc::ptr_eq(own, shard)),
                (Err(own), Some(it)) => it.shown().is_err_and(|reason| *own == reason),
                (own, None) => own.is_err() && !declared.contains_key(&member.group),
            };
            let is_current = |live: &Arc<LiveCollection>| {
                live.entry.is(entry) && live.shards.members().iter().all(is_shown)
            };
            if !names.numbered(id).is_some_and(is_current) {
                names.add(self.make_live(&state, (id, entry), &mut hosted));
            }
        }
        names.access = state.access.clone();
        names.next_group = GroupId(state.next_group);
        names.secrets = state.secrets.clone();
        names.sessions = state.sessions_in_force();
        names.roles = Arc::new(state.roles.clone());
        names.clear_aliases();
        for (database, alias, collection) in state.aliases() {
            names.add_alias(database, alias, collection);
        }
        if self.peers.options.is_some() {
            self.hosted.store(Arc::new(hosted.clone()));
        }
        self.names.store(Arc::new(names));
        // Last, because the server begins to answer once the node is a member.
        self.peers.follow_catalogue(&state.roster);
    }

    /// This node's replicas. It takes no lock on a node with a peer port.
    pub(crate) fn hosted(&self) -> Arc<AllHosted> {
        match self.peers.options {
            Some(_) => self.hosted.load_full(),
            None => Arc::new(self.shards.read().clone()),
        }
    }

    /// A local replica, and the options with which it would be opened now. None if it is gone.
    pub(super) fn shard_options(&self, group: GroupId) -> Option<(Hosted, ShardOptions)> {
        let (state, hosted) = (self.state.read(), self.shards.read().get(&group)?.clone());
        let entry = state.entry(hosted.collection).ok()?;
        let place = entry.places.iter().find(|place| place.group == group)?;
        let options = self.options_of(&hosted, entry, place);
        Some((hosted, options))
    }

    /// Shows a shard that a replica has opened anew from a seed. The catalogue is applied meanwhile,
    /// so the replica may be gone, and another may have its group.
    pub(super) fn replace_shard(&self, replica: &Hosted, shard: Arc<Shard>) {
        let mut all = self.shards.write();
        match all.get_mut(&shard.group).filter(|it| Arc::ptr_eq(&it.fellows, &replica.fellows)) {
            Some(hosted) => {
                hosted.opened = Ok(shard);
                hosted.fellows.awaits_seed.store(false, Ordering::Release);
            }
            None => {
                shard.stop();
                self.remove_folder(&folder_of(shard.group, replica.fellows.replica));
            }
        }
        drop(all);
        self.reconcile();
    }

    /// Opens the shards of a new collection, or passes on the settings of a changed one.
    fn make_live(
        &self,
        state: &State,
        (id, entry): (CollectionId, &SharedEntry),
        all: &mut AllHosted,
    ) -> LiveCollection {
        let member = |place: &Place| {
            let Place { group, slots, splits, .. } = *place;
            let Some(own) = place.copies.on(self.peers.own()) else {
                let reason = "it has no replica on this node".to_owned();
                return Member {
                    group,
                    slots,
                    splits,
                    opened: Err((ErrorKind::Unavailable, reason)),
                };
            };
            let parent = parent_of(place, all);
            let host = || self.host((id, entry, place), own.replica, parent.as_ref());
            let hosted = all.entry(group).or_insert_with(host);
            hosted.fellows.is_shared.store(place.copies.all.len() > 1, Ordering::Release);
            Member { group, slots, splits, opened: hosted.shown() }
        };
        let members = Vec::from_iter(entry.places.iter().map(member));
        // The parent of a split serves both halves until its child is open.
        for place in entry.places.iter() {
            let settings = settings_of(entry, place.slots);
            if let Some(Hosted { opened: Ok(shard), .. }) = all.get(&place.group)
                && *shard.declared() != settings
            {
                shard.set_settings(settings);
                // The ticker does it later, and the catalogue must not wait for a long write.
                if !shard.is_busy() {
                    shard.indexes().request_builds();
                }
            }
        }
        let info = Arc::new(Collection {
            shard_count: members.len(),
            id,
            database: entry.database.clone(),
            schema_version: entry.schema_version,
            spec: CollectionSpec::clone(&entry.spec),
            notes: entry.notes.clone(),
        });
        LiveCollection {
            shards: Shards::new(Arc::clone(&info), members),
            info,
            database: state.database(&entry.database),
            entry: entry.clone(),
        }
    }

    fn host(
        &self,
        (id, entry, place): (CollectionId, &Entry, &Place),
        replica: ReplicaId,
        parent: Option<&Hosted>,
    ) -> Hosted {
        let fellows = Arc::new(Fellows {
            group: place.group,
            replica,
            began_shared: place.copies.origin(replica) != Origin::Alone,
            is_shared: AtomicBool::new(place.copies.all.len() > 1),
            awaits_seed: AtomicBool::new(false),
            node: self.node.clone(),
            peers: Arc::clone(&self.peers),
        });
        let unopened = Err((ErrorKind::Unavailable, String::new()));
        let mut hosted = Hosted { collection: id, fellows, opened: unopened };
        // The ticker opens the shard once the documents are saved, and its fork is written.
        // A failure to save has its own line.
        let is_due = self.is_settled() && place.birth.is_none();
        hosted.opened =
            self.open_shard(&hosted, (entry, place), parent).inspect_err(|(kind, reason)| {
                let (collection, shard) = (&entry.spec.name, place.group.0);
                if is_due || *kind != ErrorKind::Unavailable {
                    tracing::error!(collection, shard, "the collection cannot be opened: {reason}");
                } else {
                    tracing::debug!(collection, shard, "the shard is opened later: {reason}");
                }
            });
        hosted
    }

    pub(super) fn open_shard(
        &self,
        hosted: &Hosted,
        (entry, place): (&Entry, &Place),
        parent: Option<&Hosted>,
    ) -> OpenedShard {
        if !self.is_settled() {
            return Err((ErrorKind::Unavailable, "the catalogue is not saved yet".to_owned()));
        }
        let options = self.options_of(hosted, entry, place);
        let origin = place.copies.origin(hosted.fellows.replica);
        let mut start = GroupStart { origin, ..GroupStart::empty(place.group) };
        let birth = place.birth.filter(|_| !matches!(start.origin, Origin::Joiner(_)));
        if let Some(birth) = birth {
            self.take_fork(&options, (birth, &start.origin), parent)
                .map_err(|error| (error.kind(), error.to_string()))?;
        } else if let Some(restored) =
            entry.restored.as_ref().filter(|_| start.origin == Origin::Alone)
        {
            // A shard keeps its first slot when it splits.
            let is_it = |(slots, _): &(SlotRange, _)| slots.first() == place.slots.first();
            let origin = restored.shards().into_iter().find(is_it);
            let unknown = || (ErrorKind::Corrupt, "its snapshot had no such shard".to_owned());
            start.begins_at = origin.ok_or_else(unknown)?.1;
            let staged = self.staging_dir().join(restored.folder(place.slots));
            install(&self.disk, &staged, &options.dir, hosted.collection)
                .map_err(|error| (error.kind(), error.to_string()))?;
        }
        let opened = Shard::open(options).map_err(|error| (error.kind(), error.to_string()));
        let (shard, applied) = opened?;
        (start.applied, start.staged) = (applied, shard.staged_seed());
        match birth {
            Some(_) if applied.index == 0 => start.origin = Origin::Joiner(hosted.fellows.replica),
            Some(Birth { index, term, .. }) => start.begins_at = LogPosition { index, term },
            None => {}
        }
        let awaits_seed = matches!(start.origin, Origin::Joiner(_)) && applied.index == 0;
        hosted.fellows.awaits_seed.store(awaits_seed, Ordering::Release);
        self.node.add_group(start, Group::Shard(Arc::clone(&shard), self.own.clone()));
        Ok(shard)
    }

    fn options_of(&self, hosted: &Hosted, entry: &Entry, place: &Place) -> ShardOptions {
        let replicas = || Arc::clone(&hosted.fellows) as Arc<dyn Replicas>;
        ShardOptions {
            group: place.group,
            collection: hosted.collection,
            settings: settings_of(entry, place.slots),
            disk: Arc::clone(&self.disk),
            dir: self.dir.join(folder_of(place.group, hosted.fellows.replica)),
            clock: Arc::clone(&self.clock),
            background: Arc::downgrade(&self.background),
            log: shard_log(self.node.clone(), place.group),
            replicas: self.peers.options.is_some().then(replicas),
        }
    }

    /// The directory that holds files until a command turns them into a collection.
    pub(crate) fn staging_dir(&self) -> PathBuf {
        self.dir.with_file_name("staging")
    }

    /// Removes the remains of replicas that were dropped just before the node stopped, and staged
    /// files that no collection needs.
    ///
    /// # Errors
    /// `Unavailable` if they cannot be listed or removed.
    pub(crate) fn remove_strays(&self) -> Result<()> {
        let hosted = self.shards.read().clone();
        let in_log = self.node.groups_in_log().iter().filter(|it| **it != GroupId::CATALOGUE);
        // Unsaved documents may not name a replica that the saved ones do.
        if self.is_settled() {
            in_log.filter(|it| !hosted.contains_key(it)).for_each(|it| self.node.remove_group(*it));
            self.stray_folders(&hosted)?.iter().for_each(|name| self.remove_folder(name));
        }
        self.remove_stray_stages()
    }

    /// Removes what is left of dropped replicas, and says whether nothing was left.
    ///
    /// # Errors
    /// `Unavailable` naming a folder that stays.
    pub(crate) fn remove_stray_folders(&self) -> Result<bool> {
        // No replica is made meanwhile.
        let hosted = self.shards.read();
        let strays = self.stray_folders(&hosted)?;
        for name in strays.iter().filter(|_| self.is_settled()) {
            self.try_to_remove(name).map_err(|error| {
                let dir = self.dir.join(name);
                Error::unavailable(format!("{} cannot be removed", dir.display())).caused_by(error)
            })?;
        }
        Ok(strays.is_empty())
    }

    /// The folders of replicas that this node does not have.
    fn stray_folders(&self, hosted: &AllHosted) -> Result<Vec<String>> {
        let mut names = self.disk.list(&self.dir).map_err(|error| {
            Error::unavailable(format!("{} cannot be listed", self.dir.display())).caused_by(error)
        })?;
        names.retain(|name| {
            let group = name.split('.').next().and_then(|group| group.parse().ok());
            group.map(GroupId).filter(|group| *group != GroupId::CATALOGUE).is_some_and(|group| {
                hosted.get(&group).is_none_or(|it| folder_of(group, it.fellows.replica) != *name)
            })
        });
        Ok(names)
    }

    pub(super) fn close(&self, Hosted { fellows, opened, .. }: &Hosted) {
        self.node.remove_group(fellows.group);
        if let Ok(shard) = opened {
            shard.stop();
        }
        self.remove_folder(&folder_of(fellows.group, fellows.replica));
    }

    /// Removes the folder of a dropped replica. If that fails, the next start or erasure removes it.
    pub(super) fn remove_folder(&self, name: &str) {
        if let Err(error) = self.try_to_remove(name) {
            let dir = self.dir.join(name);
            tracing::warn!("{} is left for the next start to remove: {error}", dir.display());
        }
    }

    fn try_to_remove(&self, name: &str) -> io::Result<()> {
        let dir = self.dir.join(name);
        if self.disk.exists(&dir)? {
            for attempt in 1.. {
                let Err(error) = self.disk.remove_dir_all(&dir) else { break };
                if error.kind() == io::ErrorKind::NotFound {
                    break;
                }
                if error.kind() != io::ErrorKind::DirectoryNotEmpty || attempt == REMOVALS_MAX {
                    return Err(error);
                }
            }
        }
        self.disk.sync_dir(&self.dir)
    }
}

/// The replica on this node of the shard that a shard was split from.
pub(super) fn parent_of(place: &Place, all: &AllHosted) -> Option<Hosted> {
    all.get(&place.birth?.parent).cloned()
}

fn settings_of(Entry { spec, dropped, schema_version, .. }: &Entry, slots: SlotRange) -> Settings {
    let indexes: BTreeMap<ColumnId, IndexSpec> = spec
        .schema
        .vectors()
        .map(|(column, _)| (column.search_id(), available(spec.index(&column.name))))
        .collect();
    let schema = Arc::new(spec.schema.clone());
    Settings {
        tiering: spec.tiering,
        schema,
        schema_version: *schema_version,
        dropped: dropped.clone(),
        segments: spec.segments,
        indexes,
        slots,
    }
}
