//! Where a collection's shards can be read, and how fresh this node's replicas are.

use crate::catalogue::{Duty, Place};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::peers::ReplicaReport;
use crate::request::Done;
use std::time::Duration;
use vicinal_cluster::Freshness;
use vicinal_types::{Error, GroupId, NodeId, Result, ShardId, SlotRange};

/// How fresh the state of a read must be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// It has every write that was acknowledged before the read began.
    Strong,
    /// It has the writes at these positions.
    Session(Vec<(ShardId, u64)>),
    /// It has every write that was acknowledged longer ago than the cluster's bound.
    Bounded,
    /// It is whatever the replica has.
    Eventual,
}

/// The nodes that can answer for a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardRoute {
    /// The shard.
    pub shard: ShardId,
    /// Its slots.
    pub slots: SlotRange,
    /// The index of the split that made it, or else 0. Its positions go on from its parent's there.
    pub split_at: u64,
    /// Its leader, as far as this node knows.
    pub leader: Option<NodeId>,
    /// The nodes whose replicas can answer. This node may be one of them.
    pub nodes: Vec<NodeId>,
    /// The nodes whose replicas cannot.
    pub away: Vec<NodeId>,
    /// Its rows, as last reported. None if no replica with rows has reported to this node.
    pub rows: Option<u64>,
}

impl CollectionHandle {
    /// The route to each shard, in the order of slots. It asks no other node.
    ///
    /// # Errors
    /// `NotFound` if the collection was dropped.
    pub fn routes(&self) -> Result<Vec<ShardRoute>> {
        Ok(self.live()?.places().iter().map(|place| self.engine.route(place)).collect())
    }

    /// Waits until this node's replicas of some shards are fresh enough. A strong read also waits
    /// for the catalogue. `done` gets a position of each shard that is at or after everything
    /// visible now. It may run on the `apply` thread, so it should only pass the result on.
    pub fn fresh(
        &self,
        shards: &[ShardId],
        consistency: Consistency,
        timeout: Duration,
        done: Done<Vec<(ShardId, u64)>>,
    ) {
        let (engine, cluster) = (self.engine.clone(), self.engine.cluster());
        if let Err(error) = cluster.check_clock(self.id).and_then(|()| engine.positions(shards)) {
            return done(Err(error));
        }
        let of_shard = |shard: &ShardId| match &consistency {
            _ if !cluster.peers.is_in_cluster() => None,
            Consistency::Strong => Some((*shard, Freshness::Latest)),
            Consistency::Session(positions) => {
                let own = positions.iter().filter(|(of, _)| of == shard);
                let index = own.map(|(_, index)| *index).max()?;
                let applied = engine.node().status(*shard).map_or(0, |status| status.applied);
                (index > applied).then_some((*shard, Freshness::After(index)))
            }
            Consistency::Bounded => {
                Some((*shard, Freshness::Within(cluster.setting(|it| it.bounded))))
            }
            Consistency::Eventual => None,
        };
        let mut groups: Vec<_> = shards.iter().filter_map(of_shard).collect();
        let needs_catalogue =
            || consistency == Consistency::Strong || self.knows_more(&consistency);
        if cluster.peers.is_in_cluster() && needs_catalogue() {
            groups.push((GroupId::CATALOGUE, Freshness::Latest));
        }
        let (shards, collection) = (shards.to_vec(), self.id);
        let reply = move |fresh: Result<()>| {
            // A node that has just started learns of its wrong clock during the wait.
            let fresh = fresh.and_then(|()| engine.cluster().check_clock(collection));
            done(fresh.and_then(|()| engine.positions(&shards)));
        };
        if consistency != Consistency::Bounded || groups.is_empty() {
            return cluster.await_fresh(groups, timeout, Box::new(reply));
        }
        let (engine, asked) = (self.engine.clone(), Vec::from_iter(groups.iter().map(|of| of.0)));
        let then = move |fresh: Result<()>| match fresh {
            Ok(()) => engine.await_ends_of_splits(&asked, timeout, Box::new(reply)),
            failed => reply(failed),
        };
        cluster.await_fresh(groups, timeout, Box::new(then));
    }

    /// Whether a session has seen a shard that this node does not know yet. It may be a split's child.
    fn knows_more(&self, consistency: &Consistency) -> bool {
        let Consistency::Session(positions) = consistency else { return false };
        let next = self.engine.catalogue().names().next_group;
        let is_child = |group: ShardId| {
            let is_it = |place: &Place| place.splitting.is_some_and(|split| split.child == group);
            self.live().is_ok_and(|live| live.places().iter().any(is_it))
        };
        positions.iter().any(|(group, _)| *group >= next || is_child(*group))
    }
}

impl Engine {
    /// A splitting replica lacks the writes of its child, so the bound must hold for the catalogue too.
    fn await_ends_of_splits(&self, shards: &[ShardId], timeout: Duration, done: Done<()>) {
        let (cluster, hosted) = (self.cluster(), self.catalogue().hosted());
        let mut open = shards.iter().filter_map(|group| hosted.get(group)?.seeded());
        let within = (GroupId::CATALOGUE, Freshness::Within(cluster.setting(|it| it.bounded)));
        let groups = Vec::from_iter(open.any(|shard| shard.is_splitting()).then_some(within));
        cluster.await_fresh(groups, timeout, done);
    }

    fn route(&self, Place { group, slots, copies, birth, .. }: &Place) -> ShardRoute {
        let (cluster, peers) = (self.cluster(), &self.cluster().peers);
        let leader = cluster.leader_of(*group, &copies.nodes());
        let mut route = ShardRoute {
            shard: *group,
            slots: *slots,
            split_at: birth.map_or(0, |birth| birth.index),
            leader,
            nodes: vec![],
            away: vec![],
            rows: None,
        };
        // After this much silence, the others would have replaced it as a leader.
        let silence_max = 2 * cluster.setting(|options| options.election);
        let mut doubtful = Vec::new();
        for entry in copies.running() {
            let report = peers.board.report(entry.node);
            let of_group = report.as_ref().and_then(|it| it.replicas.get(group));
            let of_group = of_group.filter(|it| it.replica == entry.replica);
            route.rows = route.rows.max(of_group.and_then(ReplicaReport::known_rows));
            let can_answer = if entry.node == peers.own() {
                self.positions(&[*group]).is_ok()
            } else {
                // A founder serves from the start, before it has reported the new shard.
                let is_serving = of_group.map_or(copies.version == 0, |it| it.is_serving);
                is_serving && peers.board.is_alive(entry.node)
            };
            let is_unfit = report.is_some_and(|it| it.is_out_of_service || it.has_wrong_clock);
            // A node that is cut off closes no connection, and counts as alive for a while.
            let is_silent = peers.board.silence(entry.node) > silence_max;
            match can_answer {
                true if is_unfit || is_silent || entry.duty == Duty::Leaves => {
                    doubtful.push(entry.node)
                }
                true => route.nodes.push(entry.node),
                false => route.away.push(entry.node),
            }
        }
        // These may be behind, gone or about to go, so they are asked only if there are no others.
        if route.nodes.is_empty() { &mut route.nodes } else { &mut route.away }.extend(doubtful);
        route
    }

    /// The position of each local replica.
    pub(crate) fn positions(&self, shards: &[ShardId]) -> Result<Vec<(ShardId, u64)>> {
        let hosted = self.catalogue().hosted();
        let of_shard = |group: &ShardId| {
            let unusable = |why: &str| {
                let node = self.node_id();
                Error::unavailable(format!("shard {group} {why} on node {node}; ask another node"))
            };
            let hosted = hosted.get(group).ok_or_else(|| unusable("has no replica"))?;
            let shard = hosted.seeded().ok_or_else(|| unusable("is not open yet"))?;
            match self.cluster().peers.why_given_up(*group, hosted.fellows.replica) {
                Some(_) => Err(unusable("is being replaced")),
                None => Ok((*group, shard.applied_index())),
            }
        };
        shards.iter().map(of_shard).collect()
    }
}
