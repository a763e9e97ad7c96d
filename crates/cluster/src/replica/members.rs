//! Changes of a group's members: proposing them, putting them in force, and leaving the group.
//!
//! New voters take two entries. The first makes the members joint, so that the old and the new
//! voters both need a majority. The second drops the old ones. Every leader proposes the second if
//! it finds joint members, because raft's automatic way loses it when the leader changes.

use super::entries::KIND_MEMBERS;
use super::{Replica, ReplicaError, SILENCE_TICKS};
use crate::{Body, MemberChange};
use raft::prelude::{
    ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, Entry, EntryType,
};
use vicinal_storage::{LogEntry, LogPosition, Member, Members, Membership};
use vicinal_types::ReplicaId;

/// A learner may vote once it lacks at most so many entries. Until it has them, commits that need
/// its vote would wait.
const PROMOTION_LAG_MAX: u64 = 1_000;

impl Replica {
    /// Proposes a change as the leader, and returns the position of its first entry.
    ///
    /// # Errors
    /// The rule that it breaks, or why it has to wait.
    pub(crate) fn propose_members(&mut self, change: MemberChange) -> Result<LogPosition, String> {
        if !self.may_change_members() {
            return Err("an earlier change or an election is not finished; retry".to_owned());
        }
        let next = change.next(&self.members)?;
        if next.is_joint() {
            self.check_new_voters(&next.voters)?;
        }
        self.log.lock().allow_members().map_err(|error| error.to_string())?;
        self.append_members(next).ok_or("too many writes wait for a majority; retry".to_owned())
    }

    /// Finishes a change of voters, if this replica leads one. A leader that is to be removed hands
    /// over instead, so that the group is not left without one.
    pub(super) fn leave_joint(&mut self) {
        if !self.members.is_joint() || !self.may_change_members() {
            return;
        }
        if self.members.voters.contains(&self.own) {
            // If there is no room for the entry, the next tick tries again.
            self.append_members(Members { outgoing: Vec::new(), ..self.members.clone() });
            return;
        }
        let voters = self.members.voters.iter().map(|voter| voter.replica);
        let alive = voters.filter(|voter| self.was_heard(*voter, SILENCE_TICKS));
        if let Some(successor) = alive.max_by_key(|voter| self.matched(*voter)) {
            self.hand_over(successor);
        }
    }

    /// A replica that hears from no leader asks the voters whether it was removed.
    pub(super) fn tick_members(&mut self) {
        if self.is_leader() {
            self.leader_heard_tick = self.ticks;
            return self.leave_joint();
        }
        let silence = self.ticks - self.leader_heard_tick;
        if silence > 0 && silence.is_multiple_of(SILENCE_TICKS) {
            for voter in self.members.voters.clone() {
                if voter != self.own {
                    self.send(voter.replica, Body::Inquiry);
                }
            }
        }
    }

    /// Tells a replica if it was removed. It must not go earlier, even if its own log says so: the
    /// others may still be joint and need its vote. A voter that has committed the new members can
    /// tell them in any election. One that only knows them from a seed cannot.
    pub(super) fn answer_inquiry(&mut self, from: ReplicaId) {
        let was_removed = from <= self.members.replica_max && self.members.get(from).is_none();
        let can_tell =
            self.members.voters.contains(&self.own) && self.commit() >= self.members.index;
        if was_removed && can_tell {
            self.send(from, Body::Removed);
        }
    }

    /// Writes the members of the last of these committed entries that has any. Says whether it did.
    pub(super) fn write_members(&mut self, entries: &[LogEntry]) -> Result<bool, ReplicaError> {
        let Some(entry) = entries.iter().rfind(|entry| self.is_new_members(entry)) else {
            return Ok(false);
        };
        let membership = Membership { own: self.own.replica, members: self.members_of(entry)? };
        self.log.lock().set_membership(self.group, membership)?;
        self.is_alone = false;
        Ok(true)
    }

    /// Lets the members of a committed entry count. Their record is durable.
    pub(super) fn put_in_force(&mut self, entry: &LogEntry) -> Result<(), ReplicaError> {
        if !self.is_new_members(entry) {
            return Ok(());
        }
        let next = self.members_of(entry)?;
        // An older seed would not name a new learner, which would refuse it.
        self.withdraw_offer();
        for change in raft_changes(&self.members, &next) {
            self.raw.apply_conf_change(&change)?;
        }
        self.set_members(next);
        // Raft lets a leader without a vote go on, and confirm reads that the voters know nothing of.
        let Members { voters, outgoing, .. } = &self.members;
        if self.is_leader() && !voters.contains(&self.own) && !outgoing.contains(&self.own) {
            let term = self.term();
            self.raw.raft.become_follower(term, raft::INVALID_ID);
        }
        Ok(())
    }

    pub(super) fn set_members(&mut self, members: Members) {
        let leader = ReplicaId(self.raw.raft.leader_id);
        self.heard.retain(|replica, _| *replica == leader || members.get(*replica).is_some());
        self.sent.retain(|replica, _| members.get(*replica).is_some());
        self.members = members;
    }

    /// Entries up to the members' own index come again after a restart.
    fn is_new_members(&self, entry: &LogEntry) -> bool {
        entry.kind == KIND_MEMBERS && entry.index > self.members.index
    }

    fn members_of(&self, entry: &LogEntry) -> Result<Members, ReplicaError> {
        let members = Members::from_bytes(&entry.data).filter(|it| it.index == entry.index);
        members.ok_or_else(|| ReplicaError::Members {
            group: self.group,
            reason: format!("entry {} should name them and cannot be read", entry.index),
        })
    }

    fn may_change_members(&self) -> bool {
        let raft = &self.raw.raft;
        self.is_leader()
            && raft.commit_to_current_term()
            && !raft.has_pending_conf()
            && raft.lead_transferee.is_none()
    }

    /// Checks that the group could go on with these voters.
    fn check_new_voters(&self, voters: &[Member]) -> Result<(), String> {
        let is_alive = |voter: &Member| self.was_heard(voter.replica, SILENCE_TICKS);
        let index_min = self.commit().saturating_sub(PROMOTION_LAG_MAX).max(1);
        let mut promoted = voters.iter().filter(|voter| !self.members.voters.contains(voter));
        let is_behind = |it: &&Member| !is_alive(it) || self.matched(it.replica) < Some(index_min);
        if let Some(Member { replica, node }) = promoted.find(is_behind) {
            return Err(format!("replica {replica} on node {node} has not caught up; retry later"));
        }
        let alive = voters.iter().filter(|voter| is_alive(voter)).count();
        if 2 * alive <= voters.len() {
            let count = voters.len();
            return Err(format!("only {alive} of the {count} voters answer, which is no majority"));
        }
        Ok(())
    }

    /// Appends the entry without raft's own way to propose, which would parse it as protobuf.
    fn append_members(&mut self, next: Members) -> Option<LogPosition> {
        let position = self.next_position();
        let data = Members { index: position.index, ..next }.to_bytes().into();
        let mut entry = Entry { data, ..Entry::default() };
        entry.set_entry_type(EntryType::EntryConfChangeV2);
        let raft = &mut self.raw.raft;
        raft.append_entry(&mut [entry]).then(|| {
            raft.pending_conf_index = position.index;
            raft.bcast_append();
            position
        })
    }
}

/// The steps that take raft from some members to the next.
fn raft_changes(now: &Members, next: &Members) -> Vec<ConfChangeV2> {
    let step = |kind, member: Member| {
        let mut single = ConfChangeSingle { node_id: member.replica.0, ..Default::default() };
        single.set_change_type(kind);
        single
    };
    let change = |transition, singles: Vec<ConfChangeSingle>| {
        let mut change = ConfChangeV2::default();
        change.set_transition(transition);
        change.set_changes(singles.into());
        change
    };
    if now.is_joint() {
        return vec![change(ConfChangeTransition::Auto, Vec::new())];
    }
    let removed = now.all().filter(|it| !next.voters.contains(it) && !next.learners.contains(it));
    let promoted = next.voters.iter().filter(|it| !now.voters.contains(it));
    let added = next.learners.iter().filter(|it| !now.learners.contains(it));
    let singles = (promoted.map(|it| step(ConfChangeType::AddNode, *it)))
        .chain(added.map(|it| step(ConfChangeType::AddLearnerNode, *it)))
        .chain(removed.map(|it| step(ConfChangeType::RemoveNode, it)));
    if next.is_joint() {
        return vec![change(ConfChangeTransition::Explicit, singles.collect())];
    }
    singles.map(|single| change(ConfChangeTransition::Auto, vec![single])).collect()
}
