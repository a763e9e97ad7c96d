//! The steward, which runs on the catalogue's leader. It compares wishes with reports, and proposes
//! the next changes of the wishes.
//!
//! It remembers nothing that matters. The next leader goes on from the documents.

use super::Cluster;
use super::facts::{Overview, ShardOverview};
use crate::catalogue::{CatalogueCommand, ClusterCommand, CopiesChange, Duty, ShardChange};
use crate::peers::format::Call;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_planner::{Placement, Wish};
use vicinal_types::GroupId;

/// Bytes are balanced once nothing has needed repair for this long, or for `replace_after` if that
/// is shorter. A rolling restart then moves nothing.
const BALANCE_AFTER: Duration = Duration::from_secs(60);

/// Leaders are balanced sooner, since that copies nothing.
const LEADERS_AFTER: Duration = Duration::from_secs(5);

pub(super) struct Steward {
    /// The last time that this node did not lead, a node was away, or a shard needed repair.
    disturbed: Instant,
    is_proposing: Arc<AtomicBool>,
}

impl Steward {
    pub(super) fn new(now: Instant) -> Self {
        Self { disturbed: now, is_proposing: Arc::default() }
    }

    pub(super) fn round(&mut self, cluster: &Arc<Cluster>, now: Instant) {
        let status = cluster.node.status(GroupId::CATALOGUE);
        if !status.is_some_and(|status| status.is_leader) {
            self.disturbed = now;
            return;
        }
        if self.is_proposing.load(Ordering::Acquire) {
            return;
        }
        let Some(command) = described_anew(cluster).or_else(|| self.plan(cluster, now)) else {
            return;
        };
        self.is_proposing.store(true, Ordering::Release);
        let is_proposing = Arc::clone(&self.is_proposing);
        let command = cluster.encode(&CatalogueCommand::Cluster(command), None);
        cluster.lead(GroupId::CATALOGUE, command, None, move |verdict| {
            // After a failure the next round plans anew.
            tracing::debug!(?verdict, "the steward's change ended");
            is_proposing.store(false, Ordering::Release);
        });
    }

    fn plan(&mut self, cluster: &Cluster, now: Instant) -> Option<ClusterCommand> {
        let overview = cluster.overview();
        let forgotten: Vec<_> = overview.shards.iter().filter_map(forgotten).collect();
        if !forgotten.is_empty() {
            return Some(ClusterCommand::Replicas(forgotten));
        }
        let shards = overview.shard_facts();
        let mut placement = Placement::new(&overview.nodes, &shards);
        let repairs = placement.repairs();
        if !repairs.is_empty() || !placement.are_nodes_calm() {
            self.disturbed = now;
            return wished(cluster, &overview, repairs);
        }
        let calm = now.saturating_duration_since(self.disturbed);
        let has_waited = |wait: Duration| calm >= wait.min(cluster.setting(|it| it.replace_after));
        let may_move = placement.are_shards_settled() && has_waited(BALANCE_AFTER);
        if let Some(step) = placement.balancing_move().filter(|_| may_move) {
            return wished(cluster, &overview, vec![step]);
        }
        if !has_waited(LEADERS_AFTER) {
            return None;
        }
        for (group, from, to) in placement.leader_moves() {
            if from == cluster.peers.own() {
                cluster.hand_over_to(group, to);
            } else {
                // If the call is lost, the next round finds the same.
                cluster.peers.ask(from, &Call::HandOver { group, to }, Box::new(drop));
            }
        }
        None
    }
}

/// A node that reports other addresses or another release than the catalogue has.
fn described_anew(cluster: &Cluster) -> Option<ClusterCommand> {
    cluster.peers.roster().nodes.iter().find_map(|(node, entry)| {
        let applicant = cluster.peers.board.live_report(*node)?.applicant.clone();
        (applicant != entry.applicant)
            .then_some(ClusterCommand::Describe { node: *node, applicant })
    })
}

/// The leaving replicas that may drop their data.
fn forgotten(shard: &ShardOverview) -> Option<ShardChange> {
    let members = &shard.members;
    let leaving =
        shard.replicas.iter().map(|(entry, _)| entry).filter(|it| it.duty == Duty::Leaves);
    // One that the group never had is out as well, once the others are in place.
    let mut staying = shard.replicas.iter().filter(|(entry, _)| entry.duty != Duty::Leaves);
    let is_complete = staying.all(|replica| shard.has_arrived(replica));
    let out = leaving.filter(|it| shard.is_out(it) || (is_complete && !members.has(it.replica)));
    let out: Vec<_> = out.map(|entry| entry.replica).collect();
    (shard.are_members_known() && !out.is_empty()).then(|| shard.change(CopiesChange::Forget(out)))
}

fn wished(
    cluster: &Cluster,
    overview: &Overview,
    wishes: Vec<(GroupId, Wish)>,
) -> Option<ClusterCommand> {
    let change = |(group, wish): (GroupId, Wish)| {
        let roster = cluster.peers.roster();
        let voters = roster.describe(wish.voters.iter().copied());
        let readers = roster.describe(wish.readers.iter().copied());
        tracing::info!(shard = %group, "replicas move: {}; voters will be on {voters}, and readers on {readers}", wish.reason);
        let shard = overview.shards.iter().find(|shard| shard.place.group == group)?;
        Some(shard.change(wish.into()))
    };
    let changes: Vec<_> = wishes.into_iter().filter_map(change).collect();
    (!changes.is_empty()).then_some(ClusterCommand::Replicas(changes))
}

impl ShardOverview {
    pub(crate) fn change(&self, change: CopiesChange) -> ShardChange {
        let (collection, group) = (self.live.info.id, self.place.group);
        ShardChange { collection, group, version: self.place.copies.version, change }
    }
}
