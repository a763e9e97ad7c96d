//! Keeps a collection as it is before a drop, and lists what was kept.
//!
//! The branches are made before the command is proposed. So a drop counts only once the catalogue lacks
//! its collection or its columns.

use super::asking::Replica;
use super::asks::{Ask, Sealed};
use crate::branches::{DroppedShard, Dropping};
use crate::catalogue::{CatalogueCommand, database_name};
use crate::engine::Engine;
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_types::{Cancel, CollectionId, Error, NodeId, Reason, RequestId, Result, SlotRange};

/// A drop waits so long for its rows to be sealed, and as long again for what is in files without that.
const KEEPING_MAX: Duration = Duration::from_secs(10);

/// A drain or a removal waits so long to hear of drops. Its node may be gone for good.
const LISTING_MAX: Duration = Duration::from_secs(2);

/// What a drop has kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Kept {
    /// The number by which it is brought back.
    pub id: Option<u64>,
    /// What is missing, and why.
    pub lacking: Option<String>,
}

/// The drops that the nodes keep.
#[derive(Debug, Default)]
pub struct Drops {
    /// The latest first.
    pub kept: Vec<KeptDrop>,
    /// The nodes that did not tell, and why.
    pub silent: Vec<(NodeId, Error)>,
}

/// A drop that is kept.
#[derive(Clone, Debug)]
pub struct KeptDrop {
    /// Its number.
    pub id: u64,
    /// Its time.
    pub micros: u64,
    /// The database that its collection has, or had last. Rights go by it.
    pub database: String,
    /// The same for the name.
    pub name: String,
    /// Whether that database was dropped too. A later one of its name may belong to somebody else.
    pub is_orphan: bool,
    /// The dropped columns. None if the collection was dropped.
    pub columns: Vec<String>,
    /// Its live rows.
    pub rows: u64,
    /// The size of its files.
    pub bytes: u64,
    /// Whether every shard is on a node that has answered.
    pub is_whole: bool,
    pub(super) collection: CollectionId,
    pub(super) family: CollectionId,
    /// The nodes that have each shard, the most recent copies first.
    pub(super) shards: Vec<Vec<Replica>>,
}

impl KeptDrop {
    /// Whether it is of a database, and has this name or any.
    pub fn is_of(&self, database: &str, name: Option<&str>) -> bool {
        self.database == database_name(database) && name.is_none_or(|name| self.name == name)
    }

    /// Whether no other nodes than these have one of its shards.
    pub fn needs_one_of(&self, nodes: &[NodeId]) -> bool {
        self.shards.iter().any(|copies| copies.iter().all(|copy| nodes.contains(&copy.node)))
    }

    fn new(mut copies: Vec<(NodeId, DroppedShard)>, own: NodeId) -> Self {
        copies.sort_by_key(|(node, of)| {
            (of.slots.first(), std::cmp::Reverse(of.index), *node != own)
        });
        let shards = Vec::from_iter(copies.chunk_by(|a, b| a.1.group == b.1.group));
        let sum = |figure: fn(&DroppedShard) -> u64| shards.iter().map(|of| figure(&of[0].1)).sum();
        let replica = |(node, of): &(NodeId, DroppedShard)| Replica {
            node: *node,
            group: of.group,
            slots: of.slots,
        };
        let Dropping { id, micros, collection, family, database, name, columns, .. } =
            copies[0].1.drop.clone();
        Self {
            id,
            micros,
            database,
            name,
            is_orphan: false,
            collection,
            family,
            columns: columns.into_iter().map(|(_, name)| name).collect(),
            rows: sum(|of| of.rows),
            bytes: sum(|of| of.bytes),
            is_whole: sum(|of| of.slots.count().into()) == u64::from(SlotRange::ALL.count()),
            shards: shards.iter().map(|of| of.iter().map(replica).collect()).collect(),
        }
    }
}

impl Engine {
    /// The drops of all databases that can be taken back.
    ///
    /// # Errors
    /// `Unavailable` if the catalogue has no majority.
    pub fn drops(&self, cancel: &Cancel) -> Result<Drops> {
        let (mut drops, mut all) = (Drops::default(), BTreeMap::<_, Vec<_>>::new());
        for (node, answer) in self.ask_all::<Vec<DroppedShard>>(&Ask::Drops, cancel) {
            let shards =
                answer.map_err(|error| drops.silent.push((node, error))).unwrap_or_default();
            shards.into_iter().for_each(|of| {
                all.entry((of.drop.id, of.drop.collection)).or_default().push((node, of))
            });
        }
        self.catch_up()?;
        let names = self.catalogue().names();
        for copies in all.into_values().rev() {
            let Dropping { collection, columns, .. } = &copies[0].1.drop;
            let live = names.numbered(*collection).map(|live| &live.info);
            if live.is_some_and(|live| {
                columns
                    .iter()
                    .all(|(id, _)| live.spec.schema.columns().iter().any(|of| of.id == *id))
            }) {
                continue;
            }
            let database_id = copies.iter().find_map(|(_, copy)| copy.drop.database_id);
            let mut drop = KeptDrop::new(copies, self.node_id());
            let later = drops.kept.iter().find(|of| of.collection == drop.collection);
            drop.is_orphan = match later {
                _ if live.is_some() => false,
                Some(later) => later.is_orphan,
                None => !names.has_database(&drop.database, database_id),
            };
            let today = live
                .map(|of| (&of.database, &of.spec.name))
                .or(later.map(|of| (&of.database, &of.name)));
            if let Some((database, name)) = today {
                (drop.database, drop.name) = (database.clone(), name.clone());
            }
            // An earlier attempt at the same drop is of no use beside a whole one.
            if !later
                .is_some_and(|of| of.is_whole && of.columns.is_empty() && drop.columns.is_empty())
            {
                drops.kept.push(drop);
            }
        }
        Ok(drops)
    }

    /// The drops that are lost if a node goes, together with the nodes that are being drained.
    ///
    /// # Errors
    /// As [`drops`](Self::drops).
    pub fn drops_at_stake(&self, node: NodeId) -> Result<Drops> {
        let mut drops = self.drops(&self.cluster().within(LISTING_MAX))?;
        let overview = self.cluster().overview();
        let leaving = overview.nodes.iter().filter(|of| of.is_draining || of.node == node);
        let leaving = Vec::from_iter(leaving.map(|of| of.node));
        drops.kept.retain(|drop| {
            drop.needs_one_of(&leaving) && drop.shards.iter().flatten().any(|of| of.node == node)
        });
        Ok(drops)
    }

    /// Keeps what a command is about to drop. It fails only where the command would.
    #[expect(clippy::wildcard_enum_match_arm, reason = "three of the many commands drop values")]
    pub(crate) fn keep_before(
        &self,
        command: &CatalogueCommand,
        request: Option<RequestId>,
    ) -> Result<Kept> {
        let (database, name, stays): (_, _, &dyn Fn(&str) -> bool) = match command.bare() {
            _ if self.check_history().is_err() => return Ok(Kept::default()),
            CatalogueCommand::Drop { database, name } => (database, name, &|_| true),
            CatalogueCommand::DropColumn { database, collection, column } => {
                (database, collection, &move |name| name != column)
            }
            CatalogueCommand::Alter { database, spec, .. } => {
                (database, &spec.name, &move |name| spec.schema.column(name).is_some())
            }
            _ => return Ok(Kept::default()),
        };
        self.catch_up()?;
        let Ok(handle) = self.collection(database, name) else { return Ok(Kept::default()) };
        let columns = handle.spec.schema.columns().iter().filter(|of| !stays(&of.name));
        let columns = Vec::from_iter(columns.map(|of| (of.id, of.name.clone())));
        if columns.is_empty() && !matches!(command.bare(), CatalogueCommand::Drop { .. }) {
            return Ok(Kept::default());
        }
        self.check_change(command, request)?;
        let kept = handle.across_splits(|shards| {
            let time = self.command_time(self.catalogue().applied_micros());
            let drop = Dropping {
                id: time.order_micros,
                micros: time.wall_micros,
                collection: handle.id,
                family: handle.live()?.entry.family(handle.id),
                database: handle.database.clone(),
                database_id: Some(handle.live()?.database),
                name: handle.spec.name.clone(),
                columns: columns.clone(),
            };
            Ok(Kept { id: Some(drop.id), lacking: self.keep_shards(shards, &drop)? })
        });
        let kept = kept.unwrap_or_else(|error| Kept {
            id: None,
            lacking: Some(format!("nothing was kept: {error}")),
        });
        kept.lacking
            .iter()
            .for_each(|lacking| tracing::info!(collection = name, "of a drop, {lacking}"));
        Ok(kept)
    }

    /// Has every replica keep its shard. Says what is missing, if one shard could not be sealed anywhere.
    fn keep_shards(&self, shards: &[Vec<Replica>], drop: &Dropping) -> Result<Option<String>> {
        let keep = |shard| Ask::Keep { shard, drop: drop.clone() };
        let mut answers = self
            .ask_sealed::<bool>(&shards.concat(), &keep, &self.cluster().within(KEEPING_MAX))
            .into_iter();
        let (mut lacking, cancel) = (None, self.cluster().within(KEEPING_MAX));
        for replicas in shards {
            let Some(Err(error)) = answers.by_ref().take(replicas.len()).reduce(|a, b| b.or(a))
            else {
                continue;
            };
            let unsealed = |of: &Replica| {
                (of.node, keep(Sealed { group: of.group, slots: of.slots, index: 0 }))
            };
            let answers =
                self.ask_each::<bool>(&Vec::from_iter(replicas.iter().map(unsealed)), &cancel);
            answers.into_iter().reduce(|a, b| b.or(a)).transpose()?;
            lacking = Some(format!("the writes since the last flush were not kept: {error}"));
        }
        Ok(lacking)
    }

    pub(super) fn keep_shard(&self, of: Sealed, drop: Dropping) -> Result<Option<bool>> {
        let (room, branches) = (self.background().disk_room(), self.branches());
        self.check_history()?;
        let check_room = |bytes: u64| match room.small_room() {
            Some(most) if bytes >= most => {
                Err(Error::exhausted("the disk is nearly full, and writes need the room")
                    .because(Reason::DiskFull))
            }
            Some(_) | None => Ok(()),
        };
        check_room(0)?;
        let dir = branches.dropped_dir(drop.id, of.group);
        // An earlier ask is at work, or its answer was lost.
        if self.options().disk.exists(&dir).is_ok_and(|is_there| is_there) {
            let is_kept =
                branches.dropped(|it| (it.drop.id, it.group)).contains(&(drop.id, of.group));
            return is_kept
                .then_some(Some(true))
                .ok_or_else(|| Error::unavailable("the disk is slow, or fails"));
        }
        let Some((mut branch, declared)) = self.branch(of, dir)? else { return Ok(None) };
        let (index, rows, bytes) = (branch.position().index, branch.live_count(), branch.bytes()?);
        let most = self.options().history.bytes;
        let others = branches.dropped(|it| it.bytes * u64::from(it.drop.id == drop.id));
        let all_bytes = bytes + others.iter().sum::<u64>();
        check_room(all_bytes)?;
        if most > 0 && all_bytes > most {
            return Err(Error::exhausted(format!(
                "it is larger than history.bytes, which is {most}"
            )));
        }
        let shard = DroppedShard { drop, group: of.group, slots: of.slots, index, rows, bytes };
        branch.keep(Some(serde_json::json!({ "shard": shard, "declared": declared })))?;
        branches.add_dropped(shard, &branch);
        room.add_past(bytes);
        Ok(Some(true))
    }
}
