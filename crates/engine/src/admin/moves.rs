//! An admin's changes of one shard: moving a replica, cancelling a move, and giving the shard up.

use crate::admin::cluster_status::{ShardStatus, of_shard};
use crate::catalogue::{CatalogueCommand, ClusterCommand, Duty};
use crate::cluster::{Overview, ShardOverview, named};
use crate::engine::Engine;
use vicinal_planner::{Placement, ShardFacts, Wish};
use vicinal_types::{Error, GroupId, NodeId, Result, ShardId};

impl Engine {
    /// Moves a shard's replica from one node to another. It returns when the move has begun.
    ///
    /// # Errors
    /// `NotFound` for the shard or a node, `Invalid` if the move is impossible, and those of a write.
    pub fn move_replica(&self, shard: ShardId, from: NodeId, to: NodeId) -> Result<()> {
        let overview = self.fresh_overview()?;
        let found = find(&overview, shard)?;
        self.check_node(to)?;
        let has = |node| found.place.copies.on(node).is_some_and(|it| it.duty != Duty::Leaves);
        let obstacle = if !has(from) {
            format!("node {from} has no replica of it")
        } else if has(to) {
            format!("node {to} has a replica of it already")
        } else if !self.cluster().peers.board.is_alive(to) {
            format!("node {to} is away")
        } else if self.cluster().peers.roster().is_draining(to) {
            format!("node {to} is draining")
        } else {
            let reason = "an admin asked for it".to_owned();
            return self.wish(found, found.facts().moved(from, to, reason));
        };
        Err(Error::invalid(format!("shard {shard} cannot be moved: {obstacle}; name other nodes")))
    }

    /// Lets a shard's replicas stay where they were before a move, and returns their nodes.
    ///
    /// # Errors
    /// `NotFound` for the shard. `Invalid` if nothing moves, if it is too late, or if the steward
    /// would begin the move again. Those of a write.
    pub fn cancel_move(&self, shard: ShardId) -> Result<Vec<NodeId>> {
        let overview = self.fresh_overview()?;
        let found = find(&overview, shard)?;
        let now = found.facts();
        let refused =
            |why: &str| Error::invalid(format!("the move of shard {shard} goes on, since {why}"));
        let Some(wish) = found.wish_before_move() else {
            let is_leaving = found.place.copies.all.iter().any(|it| it.duty == Duty::Leaves);
            let is_coming = found.replicas.iter().any(|it| found.is_coming(it));
            return Err(match (is_leaving, is_coming) {
                (false, false) => Error::invalid(format!(
                    "shard {shard} is not moving; `vicinal cluster status` lists the moves"
                )),
                (false, true) => refused("it only adds a replica; declare fewer to end that"),
                (true, _) => refused("the old replica cannot be kept; wait until it is done"),
            });
        };
        let mut nodes = [&wish.voters[..], &wish.readers[..]].concat();
        let (voters, readers) = (wish.voters.clone(), wish.readers.clone());
        let after = ShardFacts { voters, readers, is_settled: true, ..now.clone() };
        let mut shards = overview.shard_facts();
        shards.iter_mut().filter(|it| it.group == shard).for_each(|it| it.clone_from(&after));
        let is_target = |node: &NodeId| {
            !nodes.contains(node) && (now.voters.contains(node) || now.readers.contains(node))
        };
        let repairs = Placement::new(&overview.nodes, &shards).repairs();
        let again = repairs.iter().find(|(group, next)| {
            *group == shard && next.voters.iter().chain(&next.readers).any(is_target)
        });
        if let Some((_, Wish { reason, .. })) = again {
            return Err(refused(&format!("{reason}; the cluster would begin it again at once")));
        }
        nodes.sort_unstable();
        self.wish(found, wish).map(|()| nodes)
    }

    /// Describes a shard that can be given up.
    ///
    /// # Errors
    /// `NotFound` for the shard, and `Invalid` if a node that answers may have its rows.
    pub fn lost_shard(&self, shard: ShardId) -> Result<ShardStatus> {
        let overview = self.fresh_overview()?;
        let found = find(&overview, shard)?;
        self.check_lost(found).map(|()| of_shard(self.cluster(), found))
    }

    /// Gives the slots of a lost shard to a new, empty one. Returns the lost one and the new number.
    ///
    /// # Errors
    /// As [`lost_shard`](Self::lost_shard), `Invalid` below feature level 8, and those of a write.
    pub fn give_up_shard(&self, shard: ShardId) -> Result<(ShardStatus, ShardId)> {
        let overview = self.fresh_overview()?;
        let found = find(&overview, shard)?;
        self.check_lost(found)?;
        let (lost, info) = (of_shard(self.cluster(), found), &found.live.info);
        let command = CatalogueCommand::Cluster(ClusterCommand::GiveUp {
            collection: info.id,
            group: shard,
            version: found.place.copies.version,
            founders: self.cluster().founders(info.spec.replicas, 1)?.concat(),
        });
        self.check_upgradable(command.need().level)?;
        self.change(command, None)?;
        let names = self.catalogue().names();
        let places = names.numbered(info.id).map(|live| live.places()).unwrap_or_default();
        let new = places.iter().find(|it| it.slots == lost.slots).ok_or_else(|| {
            Error::not_found(format!("collection `{}` was dropped meanwhile", info.spec.name))
        })?;
        let (collection, new_shard) = (&info.spec.name, new.group);
        tracing::warn!(collection, %shard, %new_shard, "a shard was given up, with all its rows");
        Ok((lost, new_shard))
    }

    /// Refuses a shard while a replica with rows may be at hand.
    fn check_lost(&self, shard: &ShardOverview) -> Result<()> {
        let (cluster, group) = (self.cluster(), shard.place.group);
        let (board, roster) = (&cluster.peers.board, cluster.peers.roster());
        let mut silent_briefly = None;
        for (entry, report) in shard.replicas.iter().filter(|it| !roster.was_removed(it.0.node)) {
            let awaits_seed = report.as_ref().is_some_and(|it| it.awaits_seed);
            let node = entry.node;
            if board.is_alive(node) && !awaits_seed {
                return Err(Error::invalid(format!(
                    "shard {group} is not lost, since node {node} answers and has a replica; without a majority, `vicinal cluster recover` goes on from that one"
                )));
            }
            if let Some(other) = board.heard_by(node).filter(|_| !board.is_alive(node)) {
                return Err(Error::invalid(format!(
                    "shard {group} is not lost, since node {node} has a replica and node {other} hears it; mend the link that `vicinal cluster status` names"
                )));
            }
            if !board.is_alive(node) && board.silence(node) < cluster.patience() {
                silent_briefly = Some(node);
            }
        }
        silent_briefly.map_or(Ok(()), |node| {
            Err(Error::invalid(format!(
                "shard {group} is not known to be lost, since node {node} has been silent for only a moment; try again in some seconds"
            )))
        })
    }

    /// The usual advice to raise the level would be wrong if a silent node holds it down.
    fn check_upgradable(&self, level: u32) -> Result<()> {
        let (board, roster) = (&self.cluster().peers.board, self.cluster().peers.roster());
        let old = roster.nodes.iter().filter(|(_, entry)| entry.applicant.level < level);
        let old: Vec<_> = old.map(|(node, _)| *node).filter(|it| !board.is_alive(*it)).collect();
        if old.is_empty() || self.level().in_force >= level {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "giving up a shard needs feature level {level}, which the release on the silent {} lacks; remove such nodes and run `vicinal cluster upgrade`, or see `vicinal cluster recover`",
            named(&old)
        )))
    }

    fn fresh_overview(&self) -> Result<Overview> {
        self.catch_up()?;
        self.cluster().post_report();
        Ok(self.cluster().overview())
    }

    fn wish(&self, shard: &ShardOverview, wish: Wish) -> Result<()> {
        self.change_cluster(ClusterCommand::Replicas(vec![shard.change(wish.into())])).map(drop)
    }
}

fn find(overview: &Overview, shard: ShardId) -> Result<&ShardOverview> {
    if shard == GroupId::CATALOGUE {
        return Err(Error::invalid(
            "shard 0 is no shard of a collection: the catalogue is on every node; name another shard",
        ));
    }
    overview.shards.iter().find(|it| it.place.group == shard).ok_or_else(|| {
        Error::not_found(format!("there is no shard {shard}; `vicinal cluster status` lists them"))
    })
}
