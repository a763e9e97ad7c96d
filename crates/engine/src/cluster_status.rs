//! The state of a cluster, as one node sees it.

use crate::catalogue::{Duty, ReplicaEntry};
use crate::cluster::{Cluster, ShardOverview};
use crate::engine::Engine;
use crate::peers::{Contact, KnownNode, MembersReport, ReplicaReport};
use std::time::Duration;
use vicinal_planner::{Placement, catalogue_voters};
use vicinal_types::{GroupId, NodeId, ReplicaId, ShardId, SlotRange};

/// Nodes, shards and moves. Figures of other nodes are those of their latest reports.
#[derive(Clone, Debug)]
pub struct ClusterStatus {
    /// The node that tells.
    pub node: NodeId,
    /// All nodes, by number.
    pub nodes: Vec<NodeStatus>,
    /// The catalogue's group, and then all shards.
    pub shards: Vec<ShardStatus>,
    /// The replicas that are coming or going.
    pub moves: Vec<MoveStatus>,
    /// Every node is up, and every group has a leader and all the replicas that the nodes allow.
    pub is_whole: bool,
}

/// One node.
#[derive(Clone, Debug)]
pub struct NodeStatus {
    /// Its number.
    pub node: NodeId,
    /// Where it can be reached.
    pub contact: Contact,
    /// The release that it runs.
    pub version: String,
    /// The highest feature level of that release.
    pub level: u32,
    /// Its state.
    pub state: NodeState,
    /// The time since its last report.
    pub silent: Duration,
    /// Its replicas of shards.
    pub replicas: u32,
    /// The shards that it leads.
    pub leads: u32,
    /// The size of its replicas.
    pub disk_bytes: u64,
    /// Its disk or memory is too full for writes.
    pub is_short_of_room: bool,
    /// Indexes that it has built since its start.
    pub index_builds: u64,
    /// The CPU time of these builds.
    pub build_cpu: Duration,
    /// Indexes that it has fetched instead.
    pub indexes_fetched: u64,
}

/// The state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// It reports.
    Up,
    /// It has been silent for some seconds.
    Away,
    /// Its replicas are being moved to other nodes.
    Draining,
    /// It holds nothing that the cluster needs, and can be removed.
    Drained,
}

/// One group.
#[derive(Clone, Debug)]
pub struct ShardStatus {
    /// Its number; 0 for the catalogue.
    pub shard: ShardId,
    /// Empty for the catalogue.
    pub database: String,
    /// Empty for the catalogue.
    pub collection: String,
    /// Its slots.
    pub slots: SlotRange,
    /// The node that leads it.
    pub leader: Option<NodeId>,
    /// Its rows.
    pub rows: u64,
    /// Whether most of its voters are up.
    pub has_majority: bool,
    /// Its replicas, by number.
    pub replicas: Vec<ReplicaStatus>,
}

/// One replica.
#[derive(Clone, Debug)]
pub struct ReplicaStatus {
    /// Its number within the group.
    pub replica: ReplicaId,
    /// Its node.
    pub node: NodeId,
    /// Its role.
    pub role: ReplicaRole,
    /// Whether it counts for majorities now. A leaving replica may still.
    pub votes: bool,
    /// The last entry that it has applied.
    pub applied: u64,
    /// How many entries it is behind the foremost replica.
    pub lag: u64,
    /// Why it cannot answer.
    pub problem: Option<String>,
}

/// The role of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaRole {
    /// It votes and may lead.
    Voter,
    /// It follows and answers reads.
    Reader,
    /// It is catching up, or waits for its role.
    Joining,
    /// It goes once the others are in place.
    Leaving,
}

/// A replica that comes, goes, or takes the place of another.
#[derive(Clone, Debug)]
pub struct MoveStatus {
    /// Its shard.
    pub shard: ShardId,
    /// The node that loses a replica.
    pub from: Option<NodeId>,
    /// The node that gets one.
    pub to: Option<NodeId>,
    /// Why.
    pub reason: String,
}

impl Engine {
    /// Describes the cluster. It asks no other node, so it works without a majority.
    pub fn cluster_status(&self) -> ClusterStatus {
        let cluster = self.cluster();
        cluster.post_report();
        let overview = cluster.overview();
        let catalogue = of_catalogue(cluster, &self.known_nodes());
        let voters: Vec<_> =
            catalogue.replicas.iter().filter(|it| it.votes).map(|it| it.node).collect();
        let wanted =
            catalogue_voters(&overview.nodes, &voters, catalogue.leader.unwrap_or_default());
        let of_shards = overview.shards.iter().map(|shard| of_shard(cluster, shard));
        let shards: Vec<_> = [catalogue].into_iter().chain(of_shards).collect();
        let known = self.known_nodes();
        let nodes: Vec<_> = known.iter().map(|known| of_node(cluster, known, &shards)).collect();
        let is_in_place = |it: &ReplicaStatus| {
            it.problem.is_none() && matches!(it.role, ReplicaRole::Voter | ReplicaRole::Reader)
        };
        let facts = overview.shard_facts();
        let is_whole = nodes
            .iter()
            .all(|it| matches!(it.state, NodeState::Up | NodeState::Drained))
            && shards.iter().all(|it| it.leader.is_some() && it.replicas.iter().all(is_in_place))
            && (overview.nodes.is_empty()
                || (wanted.len() == voters.len()
                    && facts.iter().all(|shard| shard.is_settled)
                    && Placement::new(&overview.nodes, &facts).repairs().is_empty()));
        let moves = overview.shards.iter().flat_map(moves_of).collect();
        ClusterStatus { node: self.node_id(), nodes, shards, moves, is_whole }
    }
}

fn of_node(cluster: &Cluster, known: &KnownNode, shards: &[ShardStatus]) -> NodeStatus {
    let (node, board, roster) = (known.node, &cluster.peers.board, cluster.peers.roster());
    let report = board.report(node);
    let stored = roster.nodes.get(&node).map(|entry| &entry.applicant);
    let applicant = report.as_ref().map(|report| &report.applicant).or(stored);
    let count = |has: &dyn Fn(&ShardStatus) -> bool| {
        u32::try_from(shards[1..].iter().filter(|shard| has(shard)).count()).unwrap_or(u32::MAX)
    };
    let replicas = count(&|shard| shard.replicas.iter().any(|it| it.node == node));
    let votes = shards[0].replicas.iter().any(|it| it.node == node && it.votes);
    let state = match roster.is_draining(node) {
        _ if !board.is_alive(node) => NodeState::Away,
        true if replicas == 0 && !votes => NodeState::Drained,
        true => NodeState::Draining,
        false => NodeState::Up,
    };
    let report = report.as_deref();
    NodeStatus {
        node,
        contact: known.contact.clone(),
        version: applicant.map(|it| it.version.clone()).unwrap_or_default(),
        level: applicant.map_or(0, |it| it.level),
        state,
        silent: board.silence(node),
        replicas,
        leads: count(&|shard| shard.leader == Some(node)),
        disk_bytes: report.map_or(0, |it| it.replicas.values().map(|it| it.disk_bytes).sum()),
        is_short_of_room: report.is_some_and(|it| it.is_short_of_room),
        index_builds: report.map_or(0, |it| it.index_builds),
        build_cpu: report.map(|it| it.build_cpu).unwrap_or_default(),
        indexes_fetched: report.map_or(0, |it| it.indexes_fetched),
    }
}

/// A removed node stays in the list for as long as its vote counts.
fn of_catalogue(cluster: &Cluster, known: &[KnownNode]) -> ShardStatus {
    let group = GroupId::CATALOGUE;
    let with_report = |node: NodeId| {
        let entry = ReplicaEntry { replica: ReplicaId(node.0), node, duty: Duty::Reads };
        (entry, cluster.report_of(group, &entry))
    };
    let mut nodes: Vec<_> = known.iter().map(|known| known.node).collect();
    let reports = nodes.iter().filter_map(|node| with_report(*node).1);
    let members = reports.map(|it| it.members).max_by_key(|it| (it.index, it.replica_max));
    let members = members.unwrap_or_default();
    nodes.extend(members.voters.iter().map(|replica| NodeId(replica.0)));
    nodes.sort_unstable();
    nodes.dedup();
    let replicas: Vec<_> = nodes.iter().map(|node| with_report(*node)).collect();
    let role = |(entry, report): &(ReplicaEntry, Option<ReplicaReport>)| match report {
        _ if members.voters.contains(&entry.replica) => ReplicaRole::Voter,
        Some(report) if report.is_serving => ReplicaRole::Reader,
        Some(_) | None => ReplicaRole::Joining,
    };
    let replicas = of_replicas(cluster, &members, &replicas, role);
    ShardStatus {
        shard: group,
        database: String::new(),
        collection: String::new(),
        slots: SlotRange::ALL,
        leader: cluster.peers.board.leader(group, &nodes).map(|(_, node)| node),
        rows: 0,
        has_majority: has_majority(&replicas),
        replicas,
    }
}

fn of_shard(cluster: &Cluster, shard: &ShardOverview) -> ShardStatus {
    let role = |replica: &(ReplicaEntry, Option<ReplicaReport>)| match replica.0.duty {
        Duty::Leaves => ReplicaRole::Leaving,
        Duty::Votes | Duty::Reads if shard.is_coming(replica) => ReplicaRole::Joining,
        Duty::Votes => ReplicaRole::Voter,
        Duty::Reads => ReplicaRole::Reader,
    };
    let replicas = of_replicas(cluster, &shard.members, &shard.replicas, role);
    ShardStatus {
        shard: shard.place.group,
        database: shard.live.info.database.clone(),
        collection: shard.live.info.spec.name.clone(),
        slots: shard.place.slots,
        leader: shard.leader,
        rows: shard.reports().max_by_key(|it| it.applied).map_or(0, |it| it.rows),
        has_majority: has_majority(&replicas),
        replicas,
    }
}

fn of_replicas(
    cluster: &Cluster,
    members: &MembersReport,
    replicas: &[(ReplicaEntry, Option<ReplicaReport>)],
    role: impl Fn(&(ReplicaEntry, Option<ReplicaReport>)) -> ReplicaRole,
) -> Vec<ReplicaStatus> {
    let applied = |report: &Option<ReplicaReport>| report.as_ref().map_or(0, |it| it.applied);
    let foremost = replicas.iter().map(|(_, report)| applied(report)).max().unwrap_or(0);
    let of_replica = |replica @ (entry, report): &(ReplicaEntry, Option<ReplicaReport>)| {
        let problem = match cluster.peers.board.live_report(entry.node) {
            None if cluster.peers.roster().was_removed(entry.node) => {
                Some("its node was removed".into())
            }
            None => Some("its node is away".into()),
            Some(node) if node.is_out_of_service => {
                Some("its node is stopping, or its disk hangs".into())
            }
            Some(_) => match report {
                Some(report) => report.problem.clone(),
                None => Some("its node has not opened it".into()),
            },
        };
        ReplicaStatus {
            replica: entry.replica,
            node: entry.node,
            role: role(replica),
            votes: members.votes(entry.replica),
            applied: applied(report),
            lag: foremost - applied(report),
            problem,
        }
    };
    replicas.iter().map(of_replica).collect()
}

fn has_majority(replicas: &[ReplicaStatus]) -> bool {
    let voters = || replicas.iter().filter(|replica| replica.votes);
    2 * voters().filter(|voter| voter.problem.is_none()).count() > voters().count()
}

fn moves_of(shard: &ShardOverview) -> Vec<MoveStatus> {
    let copies = &shard.place.copies;
    let mut leaving = copies.all.iter().filter(|it| it.duty == Duty::Leaves).map(|it| it.node);
    let mut coming = shard.replicas.iter().filter(|it| shard.is_coming(it)).map(|(it, _)| it.node);
    let next = || match (leaving.next(), coming.next()) {
        (None, None) => None,
        (from, to) => {
            Some(MoveStatus { shard: shard.place.group, from, to, reason: copies.reason.clone() })
        }
    };
    std::iter::from_fn(next).collect()
}
