//! The messages between replicas, and the frames that carry them.
//!
//! They are our own types, with our own encoding. Raft's messages are made from them, so raft never
//! parses bytes from the network and never sees a kind of message that is meant to stay local.

mod format;

pub(crate) use format::FrameWriter;

use crate::{Incarnation, Lane, ReceiveError};
use bytes::Bytes;
use vicinal_storage::{LogEntry, LogPosition, Members};
use vicinal_types::{GroupId, ReplicaId};

/// The messages of one round from one node to another, for all groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// Its sender and receiver.
    pub address: Address,
    /// The messages, in the order in which they were made.
    pub messages: Vec<Message>,
}

/// The two ends of a frame, as its sender knows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Address {
    /// The cluster of both.
    pub cluster: [u8; 16],
    /// The sender's incarnation.
    pub from: Incarnation,
    /// The receiver's incarnation.
    pub to: Incarnation,
    /// The lane.
    pub lane: Lane,
}

/// A message from one replica of a group to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The group.
    pub group: GroupId,
    /// The sender.
    pub from: ReplicaId,
    /// The receiver. Another replica of the group on the same node ignores the message.
    pub to: ReplicaId,
    /// The sender's term. A trial ballot has the term that it is about.
    pub term: u64,
    /// The contents.
    pub body: Body,
}

/// The contents of a message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant's sentence names its fields")]
pub enum Body {
    /// The leader's `entries` that follow `previous`, and its `commit` index.
    Append { previous: LogPosition, commit: u64, entries: Vec<LogEntry> },
    /// The follower's disk holds the leader's log up to `index`. `commit` is its own commit index.
    Appended { index: u64, commit: u64 },
    /// The follower lacks the entry at `index`. The logs may agree at `hint`.
    Rejected { index: u64, hint: LogPosition, commit: u64 },
    /// The follower is new, and takes no entries before it has a seed.
    SeedWanted,
    /// The leader lives. `read` marks the newest strong read that waits for a majority, or is 0.
    Beat { commit: u64, read: u128 },
    /// The answer to a beat, with its `read`.
    BeatAnswer { commit: u64, read: u128 },
    /// A replica whose log ends at `last` asks for a vote.
    VoteRequest { ballot: Ballot, last: LogPosition, commit: LogPosition },
    /// The answer. A refusal tells the `commit` position, which may free the candidate from old
    /// members.
    Vote { ballot: Ballot, is_granted: bool, commit: LogPosition },
    /// The leader asks a follower to take over.
    TakeOver,
    /// A follower asks how far it must have applied the log for its strong reads.
    ReadRequest { id: u64 },
    /// The leader's answer, after a majority has confirmed that it still leads.
    ReadAnswer { id: u64, index: u64 },
    /// The group's state at `position`, for a follower whose next entries are purged.
    Seed { position: LogPosition, members: Members, data: Bytes },
    /// The follower still fetches the files of the seed at `index`.
    Staging { index: u64 },
    /// A replica that hears from no leader asks whether it still belongs to the group.
    Inquiry,
    /// It does not, and the sender has that on disk.
    Removed,
}

/// The kind of an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ballot {
    /// Asks whether the replica could win, and changes no term.
    Trial,
    /// The election itself.
    Real,
    /// An election that the leader asked for. Voters do not wait for the leader to fall silent.
    Handover,
}

impl Frame {
    /// Reads a frame. Entries and seeds share the memory of `bytes`.
    ///
    /// # Errors
    /// [`ReceiveError::Damaged`] or [`ReceiveError::UnknownVersion`].
    pub fn decode(bytes: Bytes) -> Result<Self, ReceiveError> {
        format::decode(bytes)
    }
}

impl Body {
    /// An append without entries stays in line with the others, so that it does not overtake them.
    pub(crate) fn lane(&self) -> Lane {
        if matches!(self, Self::Append { .. } | Self::Seed { .. }) {
            Lane::Entries
        } else {
            Lane::Beat
        }
    }
}
