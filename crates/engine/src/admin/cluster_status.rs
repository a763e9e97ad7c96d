//! The state of a cluster, as one node sees it.

use crate::catalogue::{Duty, ReplicaEntry};
use crate::cluster::{Cluster, Overview, ShardOverview};
use crate::engine::Engine;
use crate::peers::{BrokenLink, Contact, KnownNode, MembersReport, ReplicaReport};
use std::time::Duration;
use vicinal_planner::{Placement, catalogue_voters};
use vicinal_types::{GroupId, NodeId, ReplicaId, ShardId, SlotRange};

/// Nodes, shards and moves. Figures of other nodes are those of their latest reports.
#[derive(Clone, Debug)]
pub struct ClusterStatus {
    /// The node that tells.
    pub node: NodeId,
    /// The id of its cluster.
    pub cluster_id: [u8; 16],
    /// All nodes, by number.
    pub nodes: Vec<NodeStatus>,
    /// The catalogue's group, and then all shards.
    pub shards: Vec<ShardStatus>,
    /// The replicas that are coming or going.
    pub moves: Vec<MoveStatus>,
    /// The shards with fewer copies than declared. A whole cluster with too few nodes has some.
    pub shortages: Vec<Shortage>,
    /// The faults between nodes that run, as each of them tells.
    pub broken_links: Vec<BrokenLink>,
    /// Every node is up and reaches the others, and every group has a leader and all the replicas that the nodes allow.
    pub is_whole: bool,
    /// Why the last sweep of the store was skipped, if it was. Garbage stays until one succeeds.
    pub skipped_sweep: Option<String>,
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
    /// Its clock is far from those of the other nodes.
    pub has_wrong_clock: bool,
    /// Indexes that it has built since its start.
    pub index_builds: u64,
    /// The CPU time of these builds.
    pub build_cpu: Duration,
    /// Indexes that it has fetched instead.
    pub indexes_fetched: u64,
    /// The later node that answers at its address, while it is silent itself.
    pub successor: Option<NodeId>,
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
    /// Its rows, as last reported. None if no replica with rows has reported to this node.
    pub rows: Option<u64>,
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
    /// Bytes of files that have reached the new replica.
    pub bytes_copied: u64,
    /// Bytes of files that it needs in all; 0 until it has begun to fetch them.
    pub bytes_total: u64,
}

/// A shard with fewer copies than declared. Broken replicas and those of lost nodes do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shortage {
    /// The shard.
    pub shard: ShardId,
    /// Its copies that vote.
    pub voters: u32,
    /// The declared number of them, or the default for this many nodes.
    pub voters_declared: u32,
    /// Its other copies.
    pub readers: u32,
    /// The declared number of them.
    pub readers_declared: u32,
}

impl Engine {
    /// Describes the cluster. It asks no other node, so it works without a majority.
    pub fn cluster_status(&self) -> ClusterStatus {
        let cluster = self.cluster();
        cluster.post_report();
        let overview = cluster.overview();
        let (catalogue, is_settled) = of_catalogue(cluster, &self.known_nodes());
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
        let broken_links = cluster.peers.board.broken_links();
        let is_whole = broken_links.is_empty()
            && nodes.iter().all(|it| matches!(it.state, NodeState::Up | NodeState::Drained))
            && shards.iter().all(|it| it.leader.is_some() && it.replicas.iter().all(is_in_place))
            && (overview.nodes.is_empty()
                || (is_settled
                    && wanted.len() == voters.len()
                    && facts.iter().all(|shard| shard.is_settled)
                    && Placement::new(&overview.nodes, &facts).repairs().is_empty()));
        let moves = overview.shards.iter().flat_map(moves_of).collect();
        let shortage = |shard| shortage_of(cluster, &overview, shard);
        let shortages = overview.shards.iter().filter_map(shortage).collect();
        let (node, cluster_id) = (self.node_id(), cluster.peers.identity.cluster_id);
        let of_steward =
            |it: &KnownNode| cluster.peers.board.live_report(it.node)?.skipped_sweep.clone();
        let skipped_sweep = known.iter().find_map(of_steward);
        ClusterStatus {
            node,
            cluster_id,
            nodes,
            shards,
            moves,
            shortages,
            broken_links,
            is_whole,
            skipped_sweep,
        }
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
        has_wrong_clock: report.is_some_and(|it| it.has_wrong_clock),
        index_builds: report.map_or(0, |it| it.index_builds),
        build_cpu: report.map(|it| it.build_cpu).unwrap_or_default(),
        indexes_fetched: report.map_or(0, |it| it.indexes_fetched),
        successor: cluster.successor_of(node),
    }
}

/// A removed node stays in the list for as long as its vote counts. Also says whether every
/// node has ended the last change of voters. Until then it needs a majority of the former ones too.
fn of_catalogue(cluster: &Cluster, known: &[KnownNode]) -> (ShardStatus, bool) {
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
    let mut reports = replicas.iter().filter_map(|(_, report)| report.as_ref());
    let is_settled = reports.all(|it| it.members.outgoing.is_empty());
    let replicas = of_replicas(cluster, &members, &replicas, role);
    let status = ShardStatus {
        shard: group,
        database: String::new(),
        collection: String::new(),
        slots: SlotRange::ALL,
        leader: cluster.peers.board.leader(group, &nodes).map(|(_, node)| node),
        rows: Some(0),
        has_majority: has_majority(&replicas),
        replicas,
    };
    (status, is_settled)
}

pub(crate) fn of_shard(cluster: &Cluster, shard: &ShardOverview) -> ShardStatus {
    let role = |replica: &(ReplicaEntry, Option<ReplicaReport>)| match replica.0.duty {
        Duty::Leaves => ReplicaRole::Leaving,
        Duty::Votes | Duty::Reads if shard.is_coming(replica) => ReplicaRole::Joining,
        Duty::Votes => ReplicaRole::Voter,
        Duty::Reads => ReplicaRole::Reader,
    };
    let replicas = of_replicas(cluster, &shard.members, &shard.replicas, role);
    let counted = shard.reports().filter_map(|it| Some((it.applied, it.known_rows()?)));
    ShardStatus {
        shard: shard.place.group,
        database: shard.live.info.database.clone(),
        collection: shard.live.info.spec.name.clone(),
        slots: shard.place.slots,
        leader: shard.leader,
        rows: counted.max().map(|(_, rows)| rows),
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
    let mut coming = shard.replicas.iter().filter(|it| shard.is_coming(it));
    let next = || {
        let (from, to) = (leaving.next(), coming.next());
        let (bytes_copied, bytes_total) = match to.and_then(|(_, report)| report.as_ref()) {
            Some(report) if report.is_serving => (report.disk_bytes, report.disk_bytes),
            report => report.and_then(|it| it.seed_bytes).unwrap_or_default(),
        };
        (from.is_some() || to.is_some()).then(|| MoveStatus {
            shard: shard.place.group,
            from,
            to: to.map(|(entry, _)| entry.node),
            reason: copies.reason.clone(),
            bytes_copied,
            bytes_total,
        })
    };
    std::iter::from_fn(next).collect()
}

fn shortage_of(cluster: &Cluster, overview: &Overview, shard: &ShardOverview) -> Option<Shortage> {
    let (roster, members, facts) = (cluster.peers.roster(), &shard.members, shard.facts());
    let (mut voters, mut readers) = (0, 0);
    for replica @ (entry, report) in &shard.replicas {
        let is_gone = roster.was_removed(entry.node)
            || overview.is_lost(entry.node)
            || shard.is_out(entry)
            || shard.place.copies.on(entry.node) != Some(entry)
            || report.as_ref().is_some_and(|it| it.problem.is_some());
        let is_in_place = entry.duty != Duty::Leaves && !shard.is_coming(replica);
        if is_gone {
            continue;
        }
        if members.votes(entry.replica) || (is_in_place && entry.duty == Duty::Votes) {
            voters += 1;
        } else if report.as_ref().map_or(is_in_place, |it| it.is_serving) {
            readers += 1;
        }
    }
    let staying = overview.nodes.iter().filter(|it| !it.is_draining).count();
    let voters_declared = u32::try_from(facts.voters_promised(staying)).unwrap_or(u32::MAX);
    let (shard, readers_declared) = (facts.group, facts.readers_declared);
    let is_short =
        voters < voters_declared || voters + readers < voters_declared + readers_declared;
    is_short.then_some(Shortage { shard, voters, voters_declared, readers, readers_declared })
}
