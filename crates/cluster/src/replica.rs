//! One replica of one group, without sockets, threads or a clock.
//!
//! A replica is deterministic. Its driver feeds it ticks, messages and commands, and then runs a
//! round: [`Replica::write`] gathers records in the log, the driver syncs the log, and
//! [`Replica::synced`] goes on from there. Nothing may be fed in between. After each call the
//! driver empties the replica's [`Output`].

mod acks;
mod entries;
mod lanes;
mod log_view;
mod logger;
mod members;
mod messages;
mod round;
mod seeding;
mod staging;
mod start;

pub(crate) use acks::{Copies, LATELY_TICKS, Tally};
pub(crate) use entries::is_command;
pub(crate) use log_view::SharedLog;
pub(crate) use start::ReplicaOptions;

use crate::planted::Planted;
use crate::{Body, Message, Seed};
use bytes::Bytes;
use log_view::LogView;
use raft::StateRole;
use raft::prelude::{Entry, Message as RaftMessage, MessageType, RawNode, Ready};
use std::collections::BTreeMap;
use vicinal_storage::{Bug, LogEntry, LogError, LogPosition, Member, Members, VoteState};
use vicinal_types::{GroupId, NodeId, ReplicaId};

/// Minimum number of ticks without a heartbeat before a follower starts an election. The timeout is
/// between one and two times this value.
pub(crate) const ELECTION_TICKS: usize = 12;

/// The longest election timeout. A replica that was silent for longer counts as away.
const SILENCE_TICKS: u64 = 2 * ELECTION_TICKS as u64;

/// Why a replica could not be created, or cannot go on.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReplicaError {
    /// The log has already purged entries that the state machine needs.
    #[error(
        "the state holds group {group} up to index {applied}, but the log was purged up to {purged}; if no other node has the group, restore it from a snapshot"
    )]
    Gap { group: GroupId, applied: u64, purged: u64 },
    /// The state machine is ahead of the log.
    #[error(
        "the state holds group {group} up to index {applied}, but the log ends at {last}; the log directory is not the one this state was made with"
    )]
    Ahead { group: GroupId, applied: u64, last: u64 },
    /// The log has a different entry at the state machine's position.
    #[error(
        "the state holds group {group} up to index {index} of term {applied_term}, the log has term {log_term:?} there; the log directory is not the one this state was made with"
    )]
    OtherHistory { group: GroupId, index: u64, applied_term: u64, log_term: Option<u64> },
    /// The leader has an acknowledgement for entries that the log lacks.
    #[error(
        "this node had acknowledged group {group} up to index {acknowledged}, but its log ends at {last}; the data directory was put back from an older copy"
    )]
    LostEntries { group: GroupId, acknowledged: u64, last: u64 },
    /// The members that the replica was given, or that its log holds, cannot be right.
    #[error("the members of group {group} are wrong: {reason}")]
    Members { group: GroupId, reason: String },
    /// Reading the log failed. Other groups may be able to go on.
    #[error(transparent)]
    Read(LogError),
    /// Writing the log failed, which concerns all groups.
    #[error(transparent)]
    Write(#[from] LogError),
    /// Raft refused.
    #[error("raft refused: {0}")]
    Raft(#[from] raft::Error),
}

/// The things that a replica leaves to its driver.
#[derive(Default)]
pub(crate) struct Output {
    /// The log has records that must be durable before the round goes on.
    pub(crate) must_sync: bool,
    /// Messages that may leave now.
    pub(crate) messages: Vec<(NodeId, Message)>,
    /// Requests to the state machine. They come before the committed entries.
    pub(crate) tasks: Vec<SeedTask>,
    /// Entries to apply, in order.
    pub(crate) committed: Vec<LogEntry>,
    /// Answers to [`Replica::ask_read`].
    pub(crate) reads: Vec<ReadIndex>,
    /// The replica no longer belongs to its group, and the others can do without it.
    pub(crate) is_removed: bool,
}

/// A request to the state machine that concerns a seed.
pub(crate) enum SeedTask {
    Make { index_min: u64 },
    Stage(Seed),
    Adopt(LogPosition),
}

/// How far the log must be applied for the strong reads of one request.
#[derive(Clone, Copy)]
pub(crate) struct ReadIndex {
    pub(crate) id: u64,
    pub(crate) index: u64,
}

/// Whether the state machine can take more entries. Without room they wait in the log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ApplyRoom {
    Free,
    Full,
}

/// The voter that should lead next.
#[derive(Clone, Copy)]
pub(crate) enum Successor {
    /// This one, once it has all entries.
    CaughtUp(ReplicaId),
    /// The one with the most entries, at once.
    Foremost,
}

/// One group's Raft state on this node.
pub(crate) struct Replica {
    pub(crate) output: Output,
    raw: RawNode<LogView>,
    log: SharedLog,
    group: GroupId,
    own: Member,
    options: ReplicaOptions,
    planted: Planted,
    /// The members in force. Empty until a joiner is seeded.
    members: Members,
    /// The log has no members, because the group has always been this replica alone.
    is_alone: bool,
    /// The term in which the group began, before its first election.
    first_term: u64,
    /// Ticks since the start.
    ticks: u64,
    /// Where and when other replicas were last heard. Some are not yet members as known here.
    heard: BTreeMap<ReplicaId, Heard>,
    leader_heard_tick: u64,
    /// Counts the strong reads that this replica has confirmed as leader.
    read_rounds: u64,

    /// The vote and commit index that the log has.
    written: VoteState,
    /// The term that the log had at its last sync.
    synced_term: u64,
    /// Taken by `write`, given back by `synced`.
    ready: Option<Ready>,
    /// Messages that promise something which the next sync makes durable.
    promises: Vec<RaftMessage>,
    /// The last committed index that is in `held` or was handed out.
    taken: u64,
    /// Committed entries that wait for a sync, because one of them changes the members.
    held: Vec<LogEntry>,

    /// The entries that are on their way to each follower.
    sent: BTreeMap<ReplicaId, lanes::Sent>,
    acks: acks::Acks,
    seeding: seeding::Seeding,
    incoming: Option<staging::Incoming>,
}

#[derive(Clone, Copy)]
struct Heard {
    node: NodeId,
    tick: u64,
    /// Its last message was of this replica's term, and showed no doubt about the leader.
    is_in_term: bool,
}

impl Replica {
    /// One tick of the logical clock.
    pub(crate) fn tick(&mut self) {
        if self.is_alone {
            return;
        }
        self.ticks += 1;
        if self.is_leader() || self.released() >= self.commit() {
            self.seed_election_timeout();
            self.raw.tick();
        } else {
            // Before it stands, raft would read all entries that wait into memory. The time must
            // pass anyway, or this replica would never vote for another.
            self.raw.raft.election_elapsed += 1;
        }
        self.stand_without_timeout();
        self.tick_acks();
        self.tick_members();
        self.tick_seeding();
        self.tick_staging();
    }

    /// Appends commands to the group's log, all or none, and returns the position of the first.
    /// Appends none while too many bytes are uncommitted or the leadership is being handed over.
    pub(crate) fn propose(&mut self, commands: Vec<Bytes>) -> Option<LogPosition> {
        if !self.is_leader() {
            return None;
        }
        let first = self.next_position();
        let mut message = RaftMessage::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = self.raw.raft.id;
        let entries = commands.into_iter().map(|data| Entry { data, ..Entry::default() });
        message.set_entries(entries.collect::<Vec<_>>().into());
        match self.raw.step(message) {
            Ok(()) => Some(first),
            Err(raft::Error::ProposalDropped) => None,
            Err(error) => {
                tracing::error!(group = %self.group, %error, "raft refused a proposal");
                None
            }
        }
    }

    /// Asks how far the log is committed, with a majority's confirmation. The answer comes in
    /// [`Output::reads`]. The request can get lost, and may be repeated with the same id.
    pub(crate) fn ask_read(&mut self, id: u64) {
        let is_unasked = match self.is_leader() {
            true => self.planted.is(Bug::DeposedLeaderReads),
            false => self.planted.is(Bug::ReadWithoutQuorum),
        };
        if is_unasked {
            return self.output.reads.push(ReadIndex { id, index: self.commit() });
        }
        let request = self.read_request(id);
        self.step(request);
    }

    /// Looks at a message before raft does. The commit index of a heartbeat is never beyond what its
    /// receiver has acknowledged, and raft panics if the log ends before it.
    pub(crate) fn check_acknowledged(&self, message: &Message) -> Result<(), ReplicaError> {
        let Body::Beat { commit, .. } = message.body else { return Ok(()) };
        let last = self.last_index();
        if commit <= last || message.to != self.own.replica || message.term < self.term() {
            return Ok(());
        }
        Err(ReplicaError::LostEntries { group: self.group, acknowledged: commit, last })
    }

    /// Asks a voter to take over the leadership. Raft gives up after an election timeout.
    pub(crate) fn hand_over(&mut self, to: ReplicaId) {
        if self.is_leader() {
            self.raw.transfer_leader(to.0);
        }
    }

    /// Asks the voter with the most entries to stand. It can win without this replica's vote.
    pub(crate) fn give_way(&mut self) {
        let others = self.members.voters.iter().filter(|voter| **voter != self.own);
        let heard =
            others.map(|voter| voter.replica).filter(|it| self.was_heard(*it, SILENCE_TICKS));
        if let Some(voter) = heard.max_by_key(|it| self.matched(*it)).filter(|_| self.is_leader()) {
            self.send(voter, Body::TakeOver);
        }
    }

    /// This replica.
    pub(crate) fn own(&self) -> Member {
        self.own
    }

    /// The members in force.
    pub(crate) fn members(&self) -> &Members {
        &self.members
    }

    /// Whether the group has never had another member.
    pub(crate) fn is_alone(&self) -> bool {
        self.is_alone
    }

    /// Whether the group has no other member now. All entries in its log will then be committed.
    pub(crate) fn is_only_member(&self) -> bool {
        self.members.voters == [self.own] && self.members.all().count() == 1
    }

    /// The current term, if this replica leads it.
    pub(crate) fn led_term(&self) -> Option<u64> {
        self.is_leader().then(|| self.term())
    }

    /// The current term, if a crash would not forget it.
    pub(crate) fn durable_term(&self) -> Option<u64> {
        (self.term() == self.synced_term).then_some(self.synced_term)
    }

    /// The index of the last entry, durable or not.
    pub(crate) fn last_index(&self) -> u64 {
        self.raw.raft.raft_log.last_index()
    }

    /// Whether a test has planted this bug.
    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.planted.is(bug)
    }

    /// Whether this node may propose.
    pub(crate) fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    /// The node of the leader, if there is one that this replica knows.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.node_of(ReplicaId(self.raw.raft.leader_id))
    }

    /// The current term.
    pub(crate) fn term(&self) -> u64 {
        self.raw.raft.term
    }

    /// The last index known to be committed.
    pub(crate) fn commit(&self) -> u64 {
        self.raw.raft.raft_log.committed
    }

    /// The last index that was handed out to be applied. Raft counts it as applied, because raft
    /// only wants to know which changes of members are in force.
    pub(crate) fn released(&self) -> u64 {
        self.raw.raft.raft_log.applied
    }

    /// Why the log could not be read, which makes raft panic.
    pub(crate) fn read_failure(&self) -> Option<String> {
        self.raw.store().failure()
    }

    fn next_position(&self) -> LogPosition {
        LogPosition { index: self.last_index() + 1, term: self.term() }
    }

    fn node_of(&self, replica: ReplicaId) -> Option<NodeId> {
        let member = self.members.get(replica).map(|member| member.node);
        member.or_else(|| self.heard.get(&replica).map(|heard| heard.node))
    }

    /// Whether a replica is this one, or sent a message within so many ticks.
    fn was_heard(&self, replica: ReplicaId, ticks: u64) -> bool {
        let is_recent = |heard: &Heard| self.ticks - heard.tick <= ticks;
        replica == self.own.replica || self.heard.get(&replica).is_some_and(is_recent)
    }

    /// Up to which index a follower's log is known to equal this leader's.
    fn matched(&self, replica: ReplicaId) -> Option<u64> {
        self.raw.raft.prs().get(replica.0).map(|progress| progress.matched)
    }

    /// Raft refuses only messages that came too late, such as the answer of a removed replica.
    fn step(&mut self, message: RaftMessage) {
        if let Err(error) = self.raw.step(message) {
            tracing::debug!(group = %self.group, %error, "a message was ignored");
        }
    }

    /// Overrides the timeout that raft draws from the thread's random generator. The new timeout is
    /// a function of seed, replica, group and term.
    fn seed_election_timeout(&mut self) {
        let raft = &mut self.raw.raft;
        let own = mix(raft.id) ^ mix(self.group.0).rotate_left(1);
        let spread = mix(self.options.random_seed ^ own ^ raft.term) % ELECTION_TICKS as u64;
        let spread = usize::try_from(spread).expect("a remainder of a usize is one");
        raft.set_randomized_election_timeout(ELECTION_TICKS + spread);
    }
}

/// SplitMix64's finaliser: every bit of the input moves every bit of the output.
pub(crate) fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9E37_79B9_7F4A_7C15);
    let value = (value ^ (value >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    value ^ (value >> 31)
}

#[cfg(test)]
mod tests;
