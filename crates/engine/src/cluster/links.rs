//! Finds the links between two living nodes that are cut, or that lose large messages.
//!
//! Reports show a cut: another node hears the one that this node does not. Reports and heartbeats are
//! small, so the other lanes get a probe that needs several packets.

use super::Cluster;
use crate::peers::format::Call;
use crate::peers::{BrokenLink, LinkFault};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Error, ErrorKind, GroupId, NodeId, Result};

/// The time between two probes of a lane: while all is well, and while something waits.
const CALM_PERIOD: Duration = Duration::from_secs(10);
const DOUBT_PERIOD: Duration = Duration::from_millis(400);

const PROBE_TIMEOUT: Duration = Duration::from_millis(1_200);

/// A lane is stuck after so many probes in a row without an answer.
const FAILURES_MIN: u32 = 2;

/// A fault counts once it has lasted this long. The nodes notice a start or an end at different times.
const LASTING: Duration = Duration::from_secs(1);

/// What this node knows of its own links.
#[derive(Default)]
pub(super) struct Links {
    /// Guards the probes in a row that got no answer, for each lane. Rank: a leaf.
    failures: Mutex<BTreeMap<(NodeId, LinkFault), u32>>,
    /// Guards the faults that have lasted. Rank: a leaf.
    lasting: Mutex<Vec<(NodeId, LinkFault)>>,
}

/// The keeper's part.
pub(super) struct Prober {
    probed_at: Instant,
    since: BTreeMap<(NodeId, LinkFault), Instant>,
    /// The commit index of each led group that had entries beyond it in the last round.
    uncommitted: BTreeMap<GroupId, u64>,
}

impl Links {
    pub(super) fn lasting(&self) -> Vec<(NodeId, LinkFault)> {
        self.lasting.lock().clone()
    }

    /// Notes that a node has answered on the lane of entries.
    pub(super) fn note_answer(&self, node: NodeId) {
        self.failures.lock().remove(&(node, LinkFault::Entries));
    }

    pub(super) fn is_stuck(&self, node: NodeId) -> bool {
        self.lasting.lock().contains(&(node, LinkFault::Entries))
    }
}

impl Prober {
    pub(super) fn new(now: Instant) -> Self {
        Self { probed_at: now, since: BTreeMap::new(), uncommitted: BTreeMap::new() }
    }

    /// Call this before each report.
    pub(super) fn round(&mut self, cluster: &Arc<Cluster>, now: Instant) {
        let (board, roster) = (&cluster.peers.board, cluster.peers.roster());
        let others = roster.nodes.keys().copied().filter(|node| *node != cluster.peers.own());
        let (living, silent): (Vec<_>, Vec<_>) = others.partition(|node| board.is_alive(*node));
        let mut failures = cluster.links.failures.lock();
        failures.retain(|(node, _), _| living.contains(node));
        let stuck = failures.iter().filter(|(_, count)| **count >= FAILURES_MIN);
        let mut faults = Vec::from_iter(stuck.map(|(lane, _)| *lane));
        let has_failed = !failures.is_empty();
        drop(failures);
        let cut = silent.into_iter().filter(|node| board.heard_by(*node).is_some());
        faults.extend(cut.map(|node| (node, LinkFault::Cut)));
        self.note(cluster, faults, now);

        let waits = self.is_commit_late(cluster) | cluster.forwarded.has_waited(DOUBT_PERIOD, now);
        let period = if waits || has_failed { DOUBT_PERIOD } else { CALM_PERIOD };
        if now >= self.probed_at + period {
            self.probed_at = now;
            for node in living {
                [LinkFault::Entries, LinkFault::Files]
                    .into_iter()
                    .for_each(|it| cluster.probe(node, it));
            }
        }
    }

    fn note(&mut self, cluster: &Cluster, mut faults: Vec<(NodeId, LinkFault)>, now: Instant) {
        self.since.retain(|fault, _| faults.contains(fault));
        faults.retain(|fault| now >= *self.since.entry(*fault).or_insert(now) + LASTING);
        let before = std::mem::replace(&mut *cluster.links.lasting.lock(), faults.clone());
        for (to, fault) in faults.into_iter().filter(|fault| !before.contains(fault)) {
            tracing::warn!("{}", BrokenLink { from: cluster.peers.own(), to, fault });
        }
    }

    /// Whether a group that this node leads has had entries since the last round, and committed none.
    fn is_commit_late(&mut self, cluster: &Cluster) -> bool {
        let hosted = cluster.catalogue.hosted();
        let uncommitted = |group: &GroupId| {
            let status =
                cluster.node.status(*group).filter(|it| it.is_leader && it.commit < it.last);
            Some((*group, status?.commit))
        };
        let now = hosted.keys().chain([&GroupId::CATALOGUE]).filter_map(uncommitted).collect();
        let before = std::mem::replace(&mut self.uncommitted, now);
        before.iter().any(|(group, commit)| self.uncommitted.get(group) == Some(commit))
    }
}

impl Cluster {
    /// Whether the writes of this node arrive at another.
    pub(super) fn reaches(&self, node: NodeId) -> bool {
        self.peers.board.is_alive(node) && !self.links.is_stuck(node)
    }

    /// A node that this one reaches, and that reaches one of these which this one does not.
    pub(super) fn way_round(&self, nodes: &[NodeId]) -> Option<NodeId> {
        let unreached = Vec::from_iter(nodes.iter().filter(|node| !self.reaches(**node)));
        if unreached.is_empty() {
            return None;
        }
        let reached_by = |node: &NodeId| {
            let is_other = *node != self.peers.own() && self.reaches(*node);
            let report = self.peers.board.live_report(*node).filter(|_| is_other)?;
            let count = unreached.iter().filter(|to| report.reaches(***to)).count();
            (count > 0).then_some((count, *node))
        };
        self.peers.roster().nodes.keys().filter_map(reached_by).max().map(|(_, node)| node)
    }

    /// Whether another node has fewer broken links than this one, and so should lead in its place.
    pub(super) fn is_poorly_linked(&self) -> bool {
        let mut links = self.peers.board.broken_links();
        links.retain(|link| link.fault != LinkFault::Files);
        if links.is_empty() {
            return false;
        }
        let nodes = Vec::from_iter(self.peers.roster().nodes.keys().copied());
        let count = |node: NodeId| {
            let is_broken = |other: &&NodeId| links.iter().any(|link| link.joins(node, **other));
            nodes.iter().filter(is_broken).count()
        };
        let own = count(self.peers.own());
        nodes.iter().any(|node| self.peers.board.is_alive(*node) && count(*node) < own)
    }

    /// Checks that this node can get a write committed. Each one needs most voters of the catalogue.
    pub(crate) fn check_reaches_majority(&self) -> Result<()> {
        let status = self.node.status(GroupId::CATALOGUE).filter(|_| self.peers.is_in_cluster());
        let voters = status.map(|status| status.members.voters).unwrap_or_default();
        let nodes = || voters.iter().map(|voter| voter.node);
        let unreached = Vec::from_iter(nodes().filter(|node| !self.reaches(*node)));
        let heard = nodes().filter(|node| self.peers.board.is_alive(*node)).count();
        let is_choked = 2 * unreached.len() >= voters.len() && self.way_round(&unreached).is_none();
        if unreached.is_empty() || (2 * heard > voters.len() && !is_choked) {
            return Ok(());
        }
        Err(Error::unavailable(format!(
            "node {} does not reach {}, and so no majority",
            self.peers.own(),
            super::named(&unreached)
        )))
    }

    fn probe(self: &Arc<Self>, node: NodeId, lane: LinkFault) {
        let cluster = Arc::clone(self);
        // A release without probes answers that it cannot read them.
        let note = move |answer: Result<Bytes>| {
            let mut failures = cluster.links.failures.lock();
            match answer.err().map(|error| error.kind()) {
                Some(ErrorKind::Unavailable | ErrorKind::Deadline) => {
                    *failures.entry((node, lane)).or_default() += 1;
                }
                Some(_) | None => drop(failures.remove(&(node, lane))),
            }
        };
        let call = Call::Probe { is_bulk: lane == LinkFault::Files };
        self.peers.call(node, &call, PROBE_TIMEOUT, Box::new(note));
    }
}
