//! Whether a node can stop without costing a group its majority.

use crate::admin::cluster_status::{ReplicaStatus, ShardStatus};
use crate::catalogue::{Duty, ReplicaEntry};
use crate::cluster::title;
use crate::engine::Engine;
use std::collections::BTreeSet;
use vicinal_types::{GroupId, NodeId, ReplicaId, Result};

/// A voter that lacks more entries would hold up writes if they needed it.
const LAG_MAX: u64 = 1_000;

/// A reason why a node should not stop now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The reason, as a sentence.
    pub text: String,
    /// No waiting ends it: the node has a group's only voter, and no other is to come.
    pub is_lasting: bool,
}

impl Engine {
    /// Why a node should not be stopped now. Without any reason, every group keeps a majority.
    ///
    /// # Errors
    /// `NotFound` for the node.
    pub fn restart_obstacles(&self, node: NodeId) -> Result<Vec<Obstacle>> {
        self.check_node(node)?;
        let alone = self.groups_meant_for_only(node);
        let of_group = |shard: &ShardStatus| {
            let voters = || shard.replicas.iter().filter(|it| it.votes);
            let staying =
                || voters().filter(|it| is_sound(it) && it.node != node).map(|it| it.node);
            let (all, sound, others) =
                (voters().count(), staying().count(), self.most_linked(staying().collect()));
            // Any replica may have a vote that the reports do not show yet.
            let is_needed = shard.replicas.iter().any(|it| it.node == node) && 2 * others <= all;
            let is_only = match all {
                0 => shard.replicas.iter().all(|it| it.node == node),
                _ => voters().all(|it| it.node == node),
            };
            let name = match shard.collection.as_str() {
                "" => title(shard.shard),
                collection => format!("shard {} of collection `{collection}`", shard.shard),
            };
            let text = match all {
                _ if !is_needed && self.change_needs(shard, node) => {
                    format!("the voters of {name} are changing, and that needs node {node}")
                }
                _ if !is_needed => return None,
                _ if is_only => format!("node {node} has the only voter of {name}"),
                0 => format!("no voter of {name} has reported"),
                _ if 2 * sound > all => {
                    format!("the other voters of {name} do not reach each other")
                }
                _ => format!("only {others} of the {all} voters of {name} would be up to date"),
            };
            Some(Obstacle { text, is_lasting: is_only && alone.contains(&shard.shard) })
        };
        Ok(self.cluster_status().shards.iter().filter_map(of_group).collect())
    }

    /// The sentences of [`restart_obstacles`](Self::restart_obstacles).
    ///
    /// # Errors
    /// `NotFound` for the node.
    pub fn restart_check(&self, node: NodeId) -> Result<Vec<String>> {
        Ok(self.restart_obstacles(node)?.into_iter().map(|it| it.text).collect())
    }

    /// The most of these nodes that one of them is linked to, with itself.
    fn most_linked(&self, nodes: Vec<NodeId>) -> usize {
        let board = &self.cluster().peers.board;
        let linked = |one: &NodeId| nodes.iter().filter(|it| board.are_linked(*one, **it)).count();
        nodes.iter().map(linked).max().unwrap_or(0)
    }

    /// Whether a replica still goes by voters that have no majority without a node. While voters change,
    /// the former ones need a majority too, and each replica goes by what it has learned so far.
    fn change_needs(&self, shard: &ShardStatus, node: NodeId) -> bool {
        let sound = || shard.replicas.iter().filter(|it| is_sound(it));
        let needs = |voters: &[ReplicaId]| {
            let votes = |it: &&ReplicaStatus| voters.contains(&it.replica);
            let others = sound().filter(votes).map(|it| it.node).filter(|it| *it != node);
            let others = self.most_linked(others.collect());
            shard.replicas.iter().filter(votes).any(|it| it.node == node)
                && 2 * others <= voters.len()
        };
        let report = |it: &ReplicaStatus| {
            let entry = ReplicaEntry { replica: it.replica, node: it.node, duty: Duty::Reads };
            self.cluster().report_of(shard.shard, &entry)
        };
        sound()
            .filter_map(report)
            .any(|it| needs(&it.members.voters) || needs(&it.members.outgoing))
    }

    /// The groups that the cluster will give no voter on another node, if they have none now.
    fn groups_meant_for_only(&self, node: NodeId) -> BTreeSet<GroupId> {
        if self.cluster().peers.roster().is_draining(node) {
            return BTreeSet::new();
        }
        let overview = self.cluster().overview();
        let has_no_room = overview.nodes.iter().filter(|it| !it.is_draining).count() < 3;
        let shards = overview.shard_facts().into_iter();
        let alone =
            shards.filter(|it| it.voters == [node] && (has_no_room || it.voters_asked() == 1));
        alone.map(|it| it.group).chain(has_no_room.then_some(GroupId::CATALOGUE)).collect()
    }
}

fn is_sound(replica: &ReplicaStatus) -> bool {
    replica.problem.is_none() && replica.lag <= LAG_MAX
}
