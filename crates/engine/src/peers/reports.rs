//! Reports, in which every node tells all others of its state a few times a second.
//!
//! They guide routing, placement and the status. Nothing that is stored depends on their being
//! right, and they never count as heartbeats.

use super::{Applicant, BrokenLink, LinkFault, Roster};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_storage::{Member, Members};
use vicinal_types::{Clock, GroupId, NodeId, ReplicaId};

/// A node that has been silent for this long is away. It is three times the longest pause between
/// two reports.
const AWAY_AFTER: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Report {
    pub(crate) applicant: Applicant,
    /// Drawn at the start of the process that sends it.
    #[serde(default)]
    pub(crate) process: u64,
    pub(crate) roster_version: u64,
    /// Sent along to a node that may have an older one.
    pub(crate) roster: Option<Roster>,
    /// Its disk or memory is too full for writes.
    pub(crate) is_short_of_room: bool,
    /// Its disk is too full.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_short_of_disk: bool,
    /// The other nodes that it hears, unless its release does not tell.
    #[serde(default)]
    pub(crate) heard: Option<Vec<NodeId>>,
    /// The faults on its ways to other nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) broken_links: Vec<(NodeId, LinkFault)>,
    /// Another node has fewer broken links.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_poorly_linked: bool,
    /// Its disk has been slow lately.
    pub(crate) is_slow: bool,
    /// Its wall clock is far from those of the others.
    #[serde(default)]
    pub(crate) has_wrong_clock: bool,
    /// Its log makes no progress, or it is about to stop.
    pub(crate) is_out_of_service: bool,
    pub(crate) index_builds: u64,
    pub(crate) build_cpu: Duration,
    pub(crate) indexes_fetched: u64,
    /// Why its last sweep was skipped. Only the steward sweeps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) skipped_sweep: Option<String>,
    pub(crate) replicas: BTreeMap<GroupId, ReplicaReport>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ReplicaReport {
    pub(crate) replica: ReplicaId,
    pub(crate) term: u64,
    pub(crate) is_leader: bool,
    /// It has its group's state and answers reads.
    pub(crate) is_serving: bool,
    pub(crate) applied: u64,
    /// The last index in its log, once it has read that.
    #[serde(default)]
    pub(crate) last: Option<u64>,
    pub(crate) members: MembersReport,
    pub(crate) rows: u64,
    pub(crate) memory_bytes: u64,
    pub(crate) disk_bytes: u64,
    /// The size of its packs, which count for quotas and take no room on its node.
    #[serde(default, skip_serializing_if = "vicinal_shard::document::is_zero")]
    pub(crate) far_bytes: u64,
    /// It is open, and has never had its group's state.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) awaits_seed: bool,
    /// The bytes of a seed that it has fetched, and those that it needs in all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seed_bytes: Option<(u64, u64)>,
    /// The child for which it has a fork, while their split waits for its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fork: Option<GroupId>,
    /// The version of the schema, once it has built the successors of that one's text indexes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renewed: Option<u32>,
    /// Why it cannot go on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) problem: Option<String>,
}

/// The members that a replica has in force.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MembersReport {
    pub(crate) index: u64,
    pub(crate) replica_max: ReplicaId,
    pub(crate) voters: Vec<ReplicaId>,
    pub(crate) outgoing: Vec<ReplicaId>,
    pub(crate) learners: Vec<ReplicaId>,
}

impl ReplicaReport {
    /// Its rows. A replica that is not open reports none, whatever it has.
    pub(crate) fn known_rows(&self) -> Option<u64> {
        (self.is_serving || self.rows > 0).then_some(self.rows)
    }
}

impl MembersReport {
    pub(crate) fn of(members: &Members) -> Self {
        let numbers = |list: &[Member]| list.iter().map(|member| member.replica).collect();
        Self {
            index: members.index,
            replica_max: members.replica_max,
            voters: numbers(&members.voters),
            outgoing: numbers(&members.outgoing),
            learners: numbers(&members.learners),
        }
    }

    pub(crate) fn votes(&self, replica: ReplicaId) -> bool {
        self.voters.contains(&replica) || self.outgoing.contains(&replica)
    }

    pub(crate) fn has(&self, replica: ReplicaId) -> bool {
        self.votes(replica) || self.learners.contains(&replica)
    }
}

impl Report {
    /// Whether the node should be given leaderships.
    pub(crate) fn is_fit(&self) -> bool {
        !self.is_short_of_room && self.is_sound()
    }

    /// Whether it lacks nothing, or only room.
    pub(crate) fn is_sound(&self) -> bool {
        !self.is_slow && !self.has_wrong_clock && !self.is_out_of_service && !self.is_poorly_linked
    }

    /// Whether it says that it hears a node.
    fn hears(&self, node: NodeId) -> bool {
        self.heard.as_ref().is_some_and(|heard| heard.contains(&node))
    }

    /// Whether it says that its writes arrive at a node.
    pub(crate) fn reaches(&self, node: NodeId) -> bool {
        self.hears(node) && !self.broken_links.contains(&(node, LinkFault::Entries))
    }

    /// Whether the node has finished joining.
    pub(crate) fn serves_catalogue(&self) -> bool {
        self.replicas.get(&GroupId::CATALOGUE).is_some_and(|it| it.is_serving)
    }
}

/// The latest report of each node, with this node's own.
pub(crate) struct Board {
    own: NodeId,
    clock: Arc<dyn Clock>,
    /// A node that has never reported has been silent since then.
    opened: Instant,
    /// Rank: a leaf.
    posts: RwLock<BTreeMap<NodeId, Post>>,
}

#[derive(Clone)]
struct Post {
    report: Option<Arc<Report>>,
    at: Instant,
    /// The last call to it failed. A killed process is noticed this way at once.
    is_unreachable: bool,
}

impl Board {
    pub(super) fn new(own: NodeId, clock: Arc<dyn Clock>) -> Self {
        Self { own, opened: clock.now(), clock, posts: RwLock::default() }
    }

    pub(crate) fn post(&self, node: NodeId, report: Report) {
        let (report, at) = (Some(Arc::new(report)), self.clock.now());
        let mut posts = self.posts.write();
        let is_unreachable = posts.get(&node).is_some_and(|post| post.is_unreachable);
        posts.insert(node, Post { report, at, is_unreachable });
    }

    /// Notes whether a call reached a node. The first one begins the count of its silence.
    pub(crate) fn note_call(&self, node: NodeId, was_answered: bool) {
        let first = Post { report: None, at: self.clock.now(), is_unreachable: false };
        self.posts.write().entry(node).or_insert(first).is_unreachable = !was_answered;
    }

    pub(super) fn keep_only(&self, stays: impl Fn(NodeId) -> bool) {
        self.posts.write().retain(|node, _| stays(*node));
    }

    /// A node's latest report, however old.
    pub(crate) fn report(&self, node: NodeId) -> Option<Arc<Report>> {
        self.posts.read().get(&node)?.report.clone()
    }

    /// A node's latest report, unless the node is away.
    pub(crate) fn live_report(&self, node: NodeId) -> Option<Arc<Report>> {
        let post = self.posts.read().get(&node)?.clone();
        let is_recent = || self.clock.now().saturating_duration_since(post.at) < AWAY_AFTER;
        post.report.filter(|_| node == self.own || (!post.is_unreachable && is_recent()))
    }

    pub(crate) fn is_alive(&self, node: NodeId) -> bool {
        node == self.own || self.live_report(node).is_some()
    }

    /// Another living node that hears a node.
    pub(crate) fn heard_by(&self, node: NodeId) -> Option<NodeId> {
        let mut reports = self.live_reports().into_iter();
        reports.find(|(of, report)| *of != self.own && report.hears(node)).map(|(of, _)| of)
    }

    /// The faults that the living nodes tell of.
    pub(crate) fn broken_links(&self) -> Vec<BrokenLink> {
        let mut links = Vec::new();
        for (from, report) in self.live_reports() {
            links.extend(report.broken_links.iter().map(|&(to, fault)| BrokenLink {
                from,
                to,
                fault,
            }));
        }
        links
    }

    /// Whether neither of two nodes doubts that its writes arrive at the other.
    pub(crate) fn are_linked(&self, one: NodeId, other: NodeId) -> bool {
        let reaches =
            |from, to| self.report(from).is_none_or(|it| it.heard.is_none() || it.reaches(to));
        one == other || (reaches(one, other) && reaches(other, one))
    }

    fn live_reports(&self) -> Vec<(NodeId, Arc<Report>)> {
        let nodes = Vec::from_iter(self.posts.read().keys().copied());
        nodes.into_iter().filter_map(|node| Some((node, self.live_report(node)?))).collect()
    }

    pub(crate) fn silence(&self, node: NodeId) -> Duration {
        let at = self.posts.read().get(&node).map_or(self.opened, |post| post.at);
        if node == self.own {
            Duration::ZERO
        } else {
            self.clock.now().saturating_duration_since(at)
        }
    }

    /// The living node that claims to lead a group in the highest term, and that term.
    pub(crate) fn leader(&self, group: GroupId, among: &[NodeId]) -> Option<(u64, NodeId)> {
        let claim = |node: &NodeId| {
            let report = self.live_report(*node)?;
            report.replicas.get(&group).filter(|it| it.is_leader).map(|it| (it.term, *node))
        };
        among.iter().filter_map(claim).max()
    }
}
