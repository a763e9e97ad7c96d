//! A leader's care of its group: it changes the members to match the catalogue, and hands over
//! when its node should not lead.
//!
//! Its catalogue may be behind. That is harmless: a removed replica can never be added again, and a
//! replica becomes a voter only if it answers.

use super::Cluster;
use crate::catalogue::{Copies, Duty, Place, ReplicaEntry};
use std::sync::atomic::Ordering;
use vicinal_cluster::{GroupStatus, MemberChange, ProposeError};
use vicinal_planner::catalogue_voters;
use vicinal_storage::{Member, Members};
use vicinal_types::{GroupId, NodeId, ReplicaId};

/// The members that a group should have.
struct Wanted {
    voters: Vec<Member>,
    learners: Vec<Member>,
    /// The highest number that the wish knows.
    last: ReplicaId,
}

impl Cluster {
    /// Takes the next step in each group that this node leads.
    pub(super) fn keep_members(&self) {
        let led = |group| self.node.status(group).filter(|it| it.is_leader && it.stopped.is_none());
        if let Some(status) = led(GroupId::CATALOGUE) {
            self.keep(GroupId::CATALOGUE, &status, self.wanted_of_catalogue(&status.members));
        }
        for place in self.catalogue.names().all().flat_map(|live| live.places()) {
            if let Some(status) = led(place.group) {
                let mut wanted = wanted_of_shard(&place.copies);
                wanted.learners.extend(self.lingering_readers(place, &status.members));
                self.keep(place.group, &status, wanted);
            }
        }
    }

    /// Hands over every leadership that another voter could take, and says whether there were any.
    pub(crate) fn hand_over_all(&self) -> bool {
        let hosted = self.catalogue.hosted();
        let hand_over = |group: &GroupId| {
            let status =
                self.node.status(*group).filter(|it| it.is_leader && it.stopped.is_none())?;
            self.successor(*group, &status).map(|to| self.node.hand_over(*group, to))
        };
        hosted.keys().chain([&GroupId::CATALOGUE]).filter_map(hand_over).count() > 0
    }

    pub(super) fn hand_over_to(&self, group: GroupId, to: NodeId) {
        let voters =
            self.node.status(group).map(|status| status.members.voters).unwrap_or_default();
        if let Some(voter) = voters.iter().find(|voter| voter.node == to) {
            self.node.hand_over(group, voter.replica);
        }
    }

    pub(super) fn should_not_lead(&self, group: GroupId) -> bool {
        let hosted = self.catalogue.hosted();
        self.is_short_of_room()
            || self.is_slow.load(Ordering::Relaxed)
            || self.is_out_of_service()
            || self.peers.board.report(self.peers.own()).is_some_and(|own| own.is_poorly_linked)
            || self.peers.clocks.check().is_err()
            || self.peers.roster().is_draining(self.peers.own())
            || hosted.get(&group).is_some_and(|hosted| self.problem_of(group, hosted).is_some())
    }

    /// The voter that is fit to lead and has applied the most. Groups differ in which of equals
    /// they take, so that the leaders spread.
    pub(super) fn successor(&self, group: GroupId, status: &GroupStatus) -> Option<ReplicaId> {
        let roster = self.peers.roster();
        let applied = |voter: &Member| {
            let report = self.peers.board.live_report(voter.node).filter(|it| it.is_fit())?;
            let of_group = report.replicas.get(&group).filter(|it| it.replica == voter.replica)?;
            let is_willing = voter.node != self.peers.own() && !roster.is_draining(voter.node);
            let turn = (group.0 + voter.node.0) % status.members.voters.len() as u64;
            (is_willing && of_group.is_serving).then_some((of_group.applied, turn, voter.replica))
        };
        status.members.voters.iter().filter_map(applied).max().map(|(.., replica)| replica)
    }

    fn keep(&self, group: GroupId, status: &GroupStatus, wanted: Wanted) {
        if self.should_not_lead(group)
            && let Some(successor) = self.successor(group, status)
        {
            // A voter that gets no entries would never catch up.
            let is_stuck =
                status.members.get(successor).is_some_and(|it| self.links.is_stuck(it.node));
            return if is_stuck {
                self.node.give_way(group)
            } else {
                self.node.hand_over(group, successor)
            };
        }
        let Some(change) = next_change(&status.members, wanted) else { return };
        let roster = self.peers.roster();
        let note = move |outcome: Result<Members, ProposeError>| match outcome {
            Ok(members) => {
                let voters = roster.describe(members.voters.iter().map(|voter| voter.node));
                let learners = roster.describe(members.learners.iter().map(|learner| learner.node));
                tracing::info!(%group, "a group has new members: voters are on {voters}, and learners on {learners}");
            }
            // Most often a learner has not caught up yet. The next round tries again.
            Err(error) => tracing::debug!(%group, "{error}"),
        };
        self.node.change_members(group, change, Box::new(note));
    }

    /// The leaving readers, for as long as a new one is on its way.
    fn lingering_readers(&self, place: &Place, members: &Members) -> Vec<Member> {
        let with = |duty: Duty| {
            let living = place.copies.running().filter(|it| self.peers.board.is_alive(it.node));
            living.filter(move |it| it.duty == duty)
        };
        let serves =
            |it: &&ReplicaEntry| self.report_of(place.group, it).is_some_and(|it| it.is_serving);
        if with(Duty::Reads).all(|it| serves(&it)) {
            return Vec::new();
        }
        let leaving = with(Duty::Leaves).filter(serves).map(ReplicaEntry::member);
        leaving.filter(|it| members.learners.contains(it)).collect()
    }

    /// Every node has a replica of the catalogue, with the node's own number.
    fn wanted_of_catalogue(&self, members: &Members) -> Wanted {
        let roster = self.peers.roster();
        let now: Vec<_> = members.voters.iter().map(|voter| voter.node).collect();
        let voters = catalogue_voters(&self.node_facts(), &now, self.peers.own());
        let member = |node: &NodeId| Member { replica: ReplicaId(node.0), node: *node };
        let learners = roster.nodes.keys().filter(|node| !voters.contains(node)).map(member);
        Wanted {
            learners: learners.collect(),
            voters: voters.iter().map(member).collect(),
            last: ReplicaId(roster.last.0),
        }
    }
}

fn wanted_of_shard(copies: &Copies) -> Wanted {
    let with =
        |duty| copies.all.iter().filter(|it| it.duty == duty).map(|it| it.member()).collect();
    Wanted { voters: with(Duty::Votes), learners: with(Duty::Reads), last: copies.last }
}

/// First the learners are set right, with the future voters among them. Then the voters change.
fn next_change(now: &Members, wanted: Wanted) -> Option<MemberChange> {
    if now.is_joint() || now.replica_max > wanted.last {
        return None;
    }
    let is_same =
        |a: &[Member], b: &[Member]| a.len() == b.len() && a.iter().all(|it| b.contains(it));
    let is_member = |member: &Member| now.get(member.replica).is_some();
    let may_be = |member: &Member| is_member(member) || member.replica > now.replica_max;
    let all = wanted.voters.iter().chain(&wanted.learners).copied().filter(may_be);
    let learners: Vec<_> = all.filter(|member| !now.voters.contains(member)).collect();
    if !is_same(&learners, &now.learners) {
        return Some(MemberChange { after: now.index, voters: now.voters.clone(), learners });
    }
    let Wanted { voters, mut learners, .. } = wanted;
    learners.retain(is_member);
    let is_due = !is_same(&voters, &now.voters) && voters.iter().all(is_member);
    is_due.then_some(MemberChange { after: now.index, voters, learners })
}
