//! One group on the `raft-log` thread: its replica and the requests that wait for it.

use super::inbox::Request;
use super::proposals::{Proposal, Proposals};
use super::reads::Reads;
use super::reply::Reply;
use super::shared::GroupShared;
use super::stand_in::Post;
use crate::replica::{ApplyRoom, Replica, ReplicaError, Successor};
use crate::{MemberChange, ProposeError};
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Instant;
use vicinal_storage::{LogPosition, Members};
use vicinal_types::GroupId;

/// This thread's state for one group.
pub(super) struct Group<O> {
    id: GroupId,
    pub(super) replica: Replica,
    pub(super) shared: Arc<GroupShared>,
    /// Not yet in the log, oldest first.
    waiting: VecDeque<Proposal<O>>,
    pub(super) proposed: Proposals<O>,
    /// Changes of members that are not yet in the log.
    changes: Vec<(MemberChange, Reply<Members>)>,
    /// The change of members that is under way, and its first entry.
    changing: Option<(LogPosition, Reply<Members>)>,
    /// The voter that should take over the leadership.
    pub(super) successor: Option<Successor>,
    pub(super) reads: Reads,
    /// The position to purge up to, once the entries are applied and followers have them.
    pub(super) purge_later: Option<LogPosition>,
    /// Bytes of entries that are kept only for followers.
    pub(super) follower_bytes: u64,
    /// The term, the lead and the index of the members in the post that the stand-in has.
    posted: Option<(u64, bool, u64)>,
}

/// The conditions of one round.
#[derive(Clone, Copy)]
pub(super) struct Turn {
    pub(super) now: Instant,
    pub(super) room: ApplyRoom,
    /// The group's share of the round's commands.
    pub(super) bytes_max: usize,
}

impl<O> Group<O> {
    pub(super) fn new(
        id: GroupId,
        replica: Replica,
        shared: Arc<GroupShared>,
        reads: Reads,
        is_barrier: fn(&[u8]) -> bool,
    ) -> Self {
        Self {
            id,
            replica,
            shared,
            waiting: VecDeque::new(),
            proposed: Proposals::new(id, is_barrier),
            changes: Vec::new(),
            changing: None,
            successor: None,
            reads,
            purge_later: None,
            follower_bytes: 0,
            posted: None,
        }
    }

    /// Keeps a request for the next round.
    pub(super) fn enqueue(&mut self, request: Request<O>) {
        match request {
            Request::Propose(proposal) => self.waiting.push_back(proposal),
            Request::Read(read) => self.reads.add(read),
            Request::Change(change, reply) => self.changes.push((change, reply)),
        }
    }

    /// The deferred purge, if its entries are now applied.
    pub(super) fn due_purge(&self) -> Option<LogPosition> {
        self.purge_later.filter(|up_to| up_to.index <= self.shared.applied())
    }

    /// Whether the stand-in needs a new [`post`](Self::post). It is then taken to have it.
    pub(super) fn takes_new_post(&mut self) -> bool {
        let replica = &self.replica;
        let facts = |term| (term, replica.is_leader(), replica.members().index);
        let facts = replica.durable_term().filter(|_| !replica.is_alone()).map(facts);
        std::mem::replace(&mut self.posted, facts) != facts
    }

    /// What the stand-in may say for this replica. It says nothing in a term that is not durable.
    pub(super) fn post(&self) -> Option<Post> {
        let ((term, is_leader, _), own) = (self.posted?, self.replica.own());
        let others = self.replica.members().all().filter(|member| is_leader && *member != own);
        let followers = Vec::from_iter(others.collect::<BTreeSet<_>>());
        Some(Post { own: own.replica, term, followers })
    }

    /// Whether a later round has something to do.
    pub(super) fn has_work(&self) -> bool {
        !self.waiting.is_empty() || self.reads.must_ask() || self.replica.has_work(ApplyRoom::Free)
    }

    /// The room for its entries, given that in the queue. A paused group has none.
    pub(super) fn room(&self, in_queue: ApplyRoom) -> ApplyRoom {
        if self.shared.is_paused() { ApplyRoom::Full } else { in_queue }
    }

    /// The first half of a round. Returns how many commands it proposed, or `None` if it had
    /// nothing to write.
    pub(super) fn write(&mut self, turn: Turn) -> Result<Option<usize>, ReplicaError> {
        let turn = Turn { room: self.room(turn.room), ..turn };
        self.proposed.follow_term(&self.replica);
        self.propose_changes();
        match self.successor.take() {
            Some(Successor::CaughtUp(voter)) => self.replica.hand_over(voter),
            Some(Successor::Foremost) => self.replica.give_way(),
            None => {}
        }
        self.reads.ask(&mut self.replica, turn.now);
        // Writes pause until the state machine has caught up. Messages go on.
        let proposed = match turn.room {
            ApplyRoom::Free => self.propose_waiting(turn.bytes_max),
            ApplyRoom::Full if self.replica.is_alone() => return Ok(None),
            ApplyRoom::Full => 0,
        };
        if proposed == 0 && !self.replica.has_work(turn.room) {
            return Ok(None);
        }
        self.replica.write(turn.room).map(|()| Some(proposed))
    }

    /// Answers a change of members that is complete, or whose leader has stepped down.
    pub(super) fn settle(&mut self) {
        self.proposed.pass(self.replica.released());
        let is_lost = |position: &LogPosition| Some(position.term) != self.replica.led_term();
        let members = self.replica.members();
        let is_done =
            |position: &LogPosition| members.index >= position.index && !members.is_joint();
        if let Some((position, reply)) = self.changing.take_if(|(at, _)| is_lost(at) || is_done(at))
        {
            let deposed = ProposeError::Deposed { group: self.id };
            reply.send(if is_lost(&position) { Err(deposed) } else { Ok(members.clone()) });
        }
    }

    pub(super) fn answer_all(mut self, error: &ProposeError) {
        self.proposed.fail_all(error);
        self.waiting.into_iter().for_each(|proposal| proposal.reply.send(Err(error.clone())));
        let changing = self.changing.map(|(_, reply)| reply);
        let changes = self.changes.into_iter().map(|(_, reply)| reply);
        changes.chain(changing).for_each(|reply| reply.send(Err(error.clone())));
        self.reads.answer_if(|_| true, error);
    }

    /// Whether no proposal waits that needs no other node.
    pub(super) fn is_quiet(&self) -> bool {
        !self.replica.is_only_member() || (self.waiting.is_empty() && self.proposed.is_empty())
    }

    fn not_leader(&self) -> ProposeError {
        ProposeError::NotLeader { group: self.id, leader: self.replica.leader() }
    }

    fn propose_changes(&mut self) {
        while let Some((change, reply)) = self.changes.pop() {
            if !self.replica.is_leader() {
                reply.send(Err(self.not_leader()));
                continue;
            }
            match self.replica.propose_members(change) {
                Ok(position) => self.changing = Some((position, reply)),
                Err(reason) => {
                    reply.send(Err(ProposeError::ChangeRefused { group: self.id, reason }))
                }
            }
        }
    }

    /// Moves waiting commands into the log and returns how many. Takes as many as the round and
    /// raft allow, but at least one.
    fn propose_waiting(&mut self, bytes_max: usize) -> usize {
        if self.waiting.is_empty() {
            return 0;
        }
        if !self.replica.is_leader() {
            let error = self.not_leader();
            self.waiting.drain(..).for_each(|proposal| proposal.reply.send(Err(error.clone())));
            return 0;
        }
        let (mut count, mut bytes) = (0, 0);
        for proposal in &self.waiting {
            let with_this = bytes + proposal.data.len();
            if count > 0 && with_this > bytes_max {
                break;
            }
            (count, bytes) = (count + 1, with_this);
        }
        let commands = self.waiting.iter().take(count);
        let commands = commands.map(|proposal| proposal.data.clone()).collect();
        let Some(first) = self.replica.propose(commands) else {
            return 0;
        };
        for (index, proposal) in (first.index..).zip(self.waiting.drain(..count)) {
            self.proposed.push(index, proposal, &self.replica);
        }
        count
    }
}
