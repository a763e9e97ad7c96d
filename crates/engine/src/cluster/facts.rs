//! The cluster as this node sees it: the catalogue's wishes beside the nodes' reports.

use super::{Cluster, named};
use crate::catalogue::{Duty, LiveCollection, Place, ReplicaEntry};
use crate::peers::{MembersReport, NodeEntry, ReplicaReport};
use std::sync::Arc;
use vicinal_planner::{Health, NodeFacts, Placement, ShardFacts, Wish};
use vicinal_types::{Error, GroupId, NodeId, ReplicaId, Result};

/// The reason of the wish that cancels a move. It keeps the steward from balancing that shard.
const CANCELLED: &str = "an admin cancelled a move";

pub(crate) struct Overview {
    pub(crate) nodes: Vec<NodeFacts>,
    pub(crate) shards: Vec<ShardOverview>,
}

pub(crate) struct ShardOverview {
    pub(crate) live: Arc<LiveCollection>,
    pub(crate) place: Place,
    pub(crate) leader: Option<NodeId>,
    /// The newest members that any replica has reported.
    pub(crate) members: MembersReport,
    /// The wished replicas with their latest reports, however old.
    pub(crate) replicas: Vec<(ReplicaEntry, Option<ReplicaReport>)>,
}

impl Cluster {
    pub(crate) fn overview(&self) -> Overview {
        let names = self.catalogue.names();
        let of_live = |live: &Arc<LiveCollection>| {
            live.places().iter().map(|place| self.shard_overview(live, place)).collect::<Vec<_>>()
        };
        Overview { nodes: self.node_facts(), shards: names.all().flat_map(of_live).collect() }
    }

    pub(crate) fn node_facts(&self) -> Vec<NodeFacts> {
        let (board, replace_after) = (&self.peers.board, self.setting(|it| it.replace_after));
        let of_node = |(node, entry): (&NodeId, &NodeEntry)| {
            let health = match board.live_report(*node) {
                Some(it) if it.is_fit() && it.serves_catalogue() => Health::Fit,
                Some(it) if it.is_short_of_disk && it.is_sound() && it.serves_catalogue() => {
                    Health::Full
                }
                None if board.heard_by(*node).is_some() => Health::Unfit,
                None if board.silence(*node) > replace_after => Health::Lost,
                None if self.successor_of(*node).is_some() => Health::Lost,
                Some(_) | None => Health::Unfit,
            };
            let zone = entry.applicant.contact.zone.clone();
            NodeFacts { node: *node, zone, health, is_draining: entry.is_draining }
        };
        self.peers.roster().nodes.iter().map(of_node).collect()
    }

    /// The later node that answers at the address of a silent one. That is a machine which was
    /// emptied and has joined again, so nobody need wait for its old number.
    pub(crate) fn successor_of(&self, node: NodeId) -> Option<NodeId> {
        let (board, roster) = (&self.peers.board, self.peers.roster());
        let address = &roster.nodes.get(&node)?.applicant.contact.peer_address;
        let is_heard = board.is_alive(node) || board.heard_by(node).is_some();
        if address.is_empty() || is_heard || board.silence(node) < self.patience() {
            return None;
        }
        let is_there = |other: &NodeId| {
            board
                .live_report(*other)
                .is_some_and(|it| it.applicant.contact.peer_address == *address)
        };
        roster.nodes.keys().copied().filter(|other| *other > node).find(is_there)
    }

    /// The first voters of some new shards.
    ///
    /// # Errors
    /// `Invalid` if most of them would be on lost nodes.
    pub(crate) fn founders(&self, replicas: Option<u32>, count: u32) -> Result<Vec<Vec<NodeId>>> {
        let overview = self.overview();
        let shards = overview.shard_facts();
        let mut placement = Placement::new(&overview.nodes, &shards);
        let found = |_| {
            let voters = placement.found(replicas);
            let lost: Vec<_> = voters.iter().copied().filter(|it| overview.is_lost(*it)).collect();
            if 2 * lost.len() > voters.len() {
                let (count, lost) = (voters.len(), named(&lost));
                return Err(Error::invalid(format!(
                    "a shard with {count} voting replicas would have no majority without {lost}; bring them back, remove them, or declare fewer `replicas`"
                )));
            }
            Ok(if voters.is_empty() { vec![self.peers.own()] } else { voters })
        };
        (0..count).map(found).collect()
    }

    /// The latest report of a replica, however old.
    pub(crate) fn report_of(&self, group: GroupId, entry: &ReplicaEntry) -> Option<ReplicaReport> {
        let report = self.peers.board.report(entry.node)?;
        report.replicas.get(&group).filter(|it| it.replica == entry.replica).cloned()
    }

    fn shard_overview(&self, live: &Arc<LiveCollection>, place: &Place) -> ShardOverview {
        let with_report = |entry: &ReplicaEntry| (*entry, self.report_of(place.group, entry));
        let replicas: Vec<_> = place.copies.all.iter().map(with_report).collect();
        let members = replicas.iter().filter_map(|(_, report)| Some(&report.as_ref()?.members));
        let newest = members.max_by_key(|members| (members.index, members.replica_max));
        ShardOverview {
            live: Arc::clone(live),
            place: place.clone(),
            leader: self
                .peers
                .board
                .leader(place.group, &place.copies.nodes())
                .map(|(_, node)| node),
            members: newest.cloned().unwrap_or_default(),
            replicas,
        }
    }
}

impl Overview {
    pub(crate) fn is_lost(&self, node: NodeId) -> bool {
        self.nodes.iter().any(|it| it.node == node && it.health == Health::Lost)
    }

    pub(crate) fn shard_facts(&self) -> Vec<ShardFacts> {
        self.shards.iter().map(ShardOverview::facts).collect()
    }
}

impl ShardOverview {
    pub(crate) fn reports(&self) -> impl Iterator<Item = &ReplicaReport> {
        self.replicas.iter().filter_map(|(_, report)| report.as_ref())
    }

    /// Whether a replica has its state and the role that it should have.
    pub(crate) fn has_arrived(
        &self,
        (entry, report): &(ReplicaEntry, Option<ReplicaReport>),
    ) -> bool {
        let list = match entry.duty {
            Duty::Votes => &self.members.voters,
            Duty::Reads => &self.members.learners,
            Duty::Leaves => return false,
        };
        // A voter that has not reported since this node's start is away, and not on its way.
        let has_state = report.as_ref().map_or(entry.duty == Duty::Votes, |it| it.is_serving);
        list.contains(&entry.replica) && has_state
    }

    /// Whether a replica was wished after the shard's creation, and has not arrived.
    pub(crate) fn is_coming(&self, replica: &(ReplicaEntry, Option<ReplicaReport>)) -> bool {
        self.place.copies.version > 0
            && replica.0.duty != Duty::Leaves
            && !self.has_arrived(replica)
    }

    /// Whether the group has had this replica's number and does without it.
    pub(crate) fn is_out(&self, entry: &ReplicaEntry) -> bool {
        entry.replica <= self.members.replica_max && !self.members.has(entry.replica)
    }

    /// Whether most voters have the newest members. Until then a voter that is still joint could
    /// need the vote of a replica that is out.
    pub(crate) fn are_members_known(&self) -> bool {
        let members = &self.members;
        let knows = |replica: &&ReplicaId| {
            self.reports().any(|it| it.replica == **replica && it.members.index == members.index)
        };
        2 * members.voters.iter().filter(knows).count() > members.voters.len()
    }

    /// The wish for the replicas from before a move. None if one of them is gone, or if the
    /// numbers of replicas change.
    pub(crate) fn wish_before_move(&self) -> Option<Wish> {
        let (now, members) = (self.facts(), &self.members);
        let running = || self.place.copies.running();
        let voters = running().filter(|it| members.voters.contains(&it.replica));
        let voters: Vec<_> = voters.map(|it| it.node).collect();
        // The oldest learners are those that were there before.
        let readers =
            running().filter(|it| it.duty != Duty::Votes && members.learners.contains(&it.replica));
        let readers: Vec<_> = readers.map(|it| it.node).take(now.readers.len()).collect();
        let is_as_many = (voters.len(), readers.len()) == (now.voters.len(), now.readers.len());
        let is_other = voters != now.voters || readers != now.readers;
        let reason = CANCELLED.to_owned();
        (is_as_many && is_other).then_some(Wish { voters, readers, renewed: Vec::new(), reason })
    }

    pub(crate) fn facts(&self) -> ShardFacts {
        let staying = || self.replicas.iter().filter(|(entry, _)| entry.duty != Duty::Leaves);
        let with =
            |duty| staying().filter(|(it, _)| it.duty == duty).map(|(it, _)| it.node).collect();
        let is_broken = |(entry, report): &&(ReplicaEntry, Option<ReplicaReport>)| {
            self.is_out(entry) || report.as_ref().is_some_and(|it| it.problem.is_some())
        };
        let has_state =
            |report: &Option<ReplicaReport>| report.as_ref().is_some_and(|it| it.is_serving);
        let spec = &self.live.info.spec;
        ShardFacts {
            group: self.place.group,
            bytes: self.reports().map(|report| report.disk_bytes).max().unwrap_or(0),
            replicas_declared: spec.replicas,
            readers_declared: spec.readers,
            voters: with(Duty::Votes),
            readers: with(Duty::Reads),
            broken: staying().filter(is_broken).map(|(entry, _)| entry.node).collect(),
            dropped: staying()
                .filter(|(entry, _)| self.is_out(entry) && self.are_members_known())
                .map(|(entry, _)| entry.node)
                .collect(),
            incoming: staying().filter(|(_, it)| !has_state(it)).map(|(it, _)| it.node).collect(),
            is_settled: self.members.outgoing.is_empty()
                && self.replicas.iter().all(|replica| self.has_arrived(replica)),
            is_pinned: self.place.copies.reason == CANCELLED,
            leader: self.leader,
        }
    }
}
