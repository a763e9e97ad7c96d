//! When a command is answered, and what the answer says.

use std::time::Duration;
use vicinal_types::limits;

/// The moment at which [`Node::propose_with`](crate::Node::propose_with) answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ack {
    /// When a majority has synced the entry, and this node has applied it.
    Quorum,
    /// As `Quorum`, and when every voter has synced the entry. A leader that steps down or stops
    /// after the commit answers with the copies that it knows.
    All {
        /// So long after the proposal, the copies that there are will do. It is looked at once a
        /// tick. A voter that has been silent for longer is not waited for.
        wait: Duration,
    },
    /// When the leader has synced the entry, without an outcome. A fail-over loses the command
    /// unless the next leader has it, which is certain once a majority has.
    ///
    /// It is answered as `Quorum` instead
    /// - if the leader is the only voter, or the voters are changing;
    /// - if no majority has answered it for half an election time, or it has lately stood still
    ///   for as long;
    /// - if it hands over, or has lately tried to;
    /// - beyond [`OWN_ENTRIES_MAX`](Self::OWN_ENTRIES_MAX) or
    ///   [`OWN_BYTES_MAX`](Self::OWN_BYTES_MAX), or beyond half of a limit on waiting commands;
    /// - if an entry between `checked_at` and this one is a
    ///   [barrier](crate::StateMachine::is_barrier) or of an earlier term.
    Own {
        /// The applied index at which the caller has checked that the command will not be refused.
        checked_at: u64,
    },
}

impl Ack {
    /// Commands of one group that may be answered and not yet committed. No more can be lost with a
    /// leader. It leaves a follower 100 ms for its sync at 10,000 writes a second.
    pub const OWN_ENTRIES_MAX: usize = 1_024;

    /// Their bytes. It is half of what may be on its way to a follower.
    pub const OWN_BYTES_MAX: usize = 16 * 1024 * 1024;
}

const _: () = assert!(
    2 * Ack::OWN_ENTRIES_MAX <= limits::PROPOSALS_WAITING_MAX
        && 2 * Ack::OWN_BYTES_MAX <= limits::PROPOSAL_BYTES_WAITING_MAX,
    "writers are slowed down before they are refused"
);

/// The answer to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acked<O> {
    /// The state machine's outcome. `None` if [`Ack::Own`] answers before the commit.
    pub outcome: Option<O>,
    /// The index of the command's entry. If the command is lost, another entry gets that index.
    pub index: u64,
    /// The voters that are known to have synced the entry. More may have it.
    pub copies: u32,
    /// The number of voters. While they change, both numbers are about the new ones, unless the
    /// outgoing ones have committed the entry and have more copies.
    pub voters: u32,
}
