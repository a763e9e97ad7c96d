//! Why a node did not start, a request has no outcome, a group is behind, or a frame is refused.

use vicinal_types::{Error, GroupId, NodeId};

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The node id is 0, which Raft uses for "no node".
    #[error("node id 0 is reserved; number nodes from 1")]
    NodeIdZero,
    /// An option that must have a value above zero is zero.
    #[error("option {option} of the node is 0; it must be at least 1")]
    OptionZero {
        /// The option.
        option: &'static str,
    },
    /// The operating system could not start a thread.
    #[error("thread `{name}` could not be started: {source}; check the process's thread limit")]
    Thread {
        /// The thread.
        name: &'static str,
        /// The operating system's error.
        source: std::io::Error,
    },
}

/// Why a command, a read or a change of members has no outcome.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Too many commands wait in the group.
    #[error(
        "{waiting} writes wait for group {group}, the limit is {limit}; retry later or send larger batches"
    )]
    Full {
        /// The group.
        group: GroupId,
        /// Commands waiting.
        waiting: usize,
        /// The limit.
        limit: usize,
    },
    /// Too many bytes of commands wait in the node.
    #[error(
        "{waiting_bytes} bytes of writes wait in this node, the limit is {limit_bytes}; retry later"
    )]
    FullBytes {
        /// Bytes waiting, this command not included.
        waiting_bytes: usize,
        /// The limit.
        limit_bytes: usize,
    },
    /// The command is larger than a log record may be.
    #[error("a command has {bytes} bytes, the limit is {limit_bytes}; split the batch")]
    TooLarge {
        /// Bytes of the command.
        bytes: usize,
        /// The size limit, in bytes.
        limit_bytes: usize,
    },
    /// The command has no bytes; Raft uses such entries itself.
    #[error("a command for group {group} is empty; commands have at least one byte")]
    Empty {
        /// The group.
        group: GroupId,
    },
    /// No such group runs on this node.
    #[error("group {group} does not run on this node; its collection may have been dropped")]
    UnknownGroup {
        /// The group.
        group: GroupId,
    },
    /// The group was removed while the command waited.
    #[error("group {group} was removed while the write waited; it was not applied")]
    GroupRemoved {
        /// The group.
        group: GroupId,
    },
    /// The group stopped because applying a command failed.
    #[error("group {group} has stopped and takes no writes until the node restarts: {reason}")]
    GroupStopped {
        /// The group.
        group: GroupId,
        /// Why the group stopped.
        reason: String,
    },
    /// Another node leads the group, or it has no leader yet. Nothing was applied.
    #[error(
        "this node does not lead group {group}; {}",
        leader.map_or("retry".to_owned(), |node| format!("ask node {node}"))
    )]
    NotLeader {
        /// The group.
        group: GroupId,
        /// The node that leads it, if that is known here.
        leader: Option<NodeId>,
    },
    /// This node stopped leading while the request was in its log. The next leader may apply it.
    #[error(
        "this node stopped leading group {group}, so the outcome is unknown; retry with the same request id"
    )]
    Deposed {
        /// The group.
        group: GroupId,
    },
    /// Too many reads wait in the group.
    #[error("{limit} reads wait for group {group}, which is the limit; retry later")]
    ReadsFull {
        /// The group.
        group: GroupId,
        /// The limit.
        limit: usize,
    },
    /// The replica was not known to be fresh enough before the read's deadline.
    #[error(
        "this node's replica of group {group} is behind or reaches no majority; ask another node, or accept an older state"
    )]
    NotFresh {
        /// The group.
        group: GroupId,
    },
    /// A change of members breaks a rule, or cannot be made now. Nothing changed.
    #[error("the members of group {group} cannot be changed: {reason}")]
    ChangeRefused {
        /// The group.
        group: GroupId,
        /// The rule or the obstacle.
        reason: String,
    },
    /// The log could not be written or synced; the outcome is unknown.
    #[error("the log of this node failed and takes no writes until the node restarts: {reason}")]
    LogFailed {
        /// The first failure.
        reason: String,
    },
    /// The node is stopping.
    #[error("this node is stopping; retry when it is back")]
    Stopping,
}

/// Why a group is not caught up.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CatchUpError {
    /// The state machine waits for the inputs of a command.
    #[error("group {group} waits for the inputs of a command in its log")]
    Paused {
        /// The group.
        group: GroupId,
    },
    /// No such group runs on this node.
    #[error("group {group} does not run on this node")]
    UnknownGroup {
        /// The group.
        group: GroupId,
    },
    /// The group, the log or the node stopped before the group caught up.
    #[error("group {group} stopped before it caught up with its log: {reason}")]
    Stopped {
        /// The group.
        group: GroupId,
        /// Why the group stopped.
        reason: String,
    },
    /// Time ran out.
    #[error("group {group} has applied its log up to index {applied} of {target}; wait longer")]
    TimedOut {
        /// The group.
        group: GroupId,
        /// The last index applied.
        applied: u64,
        /// The last index that was in the log at start.
        target: u64,
    },
}

/// Why a frame from another node was dropped.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReceiveError {
    /// The bytes are no frame.
    #[error("a frame is damaged: {reason}")]
    Damaged {
        /// The first thing that is wrong.
        reason: &'static str,
    },
    /// The frame has a form that this program does not read.
    #[error(
        "a frame has version {found}, this program reads version {supported}; upgrade this node"
    )]
    UnknownVersion {
        /// The version of the frame.
        found: u16,
        /// The version of this program.
        supported: u16,
    },
    /// The sender is not one of this node's peers.
    #[error("node {node} is no member of this cluster; let it join first")]
    Stranger {
        /// The sender.
        node: NodeId,
    },
    /// The sender or this node has lost the data directory that it had under its number. It has
    /// forgotten its votes and could give them twice.
    #[error(
        "node {node} has another data directory than the cluster knows; remove it and let it join under a new number"
    )]
    LostDisk {
        /// The node that lost its directory.
        node: NodeId,
    },
    /// Too many frames of this lane wait already.
    #[error("this node is behind with its messages; they will be sent again")]
    Full,
}

impl From<ProposeError> for Error {
    fn from(error: ProposeError) -> Self {
        let message = error.to_string();
        match error {
            ProposeError::Full { .. }
            | ProposeError::FullBytes { .. }
            | ProposeError::ReadsFull { .. } => Self::exhausted(message),
            ProposeError::TooLarge { .. } | ProposeError::ChangeRefused { .. } => {
                Self::invalid(message)
            }
            ProposeError::Empty { .. } => Self::internal(message),
            ProposeError::UnknownGroup { .. } => Self::not_found(message),
            ProposeError::NotLeader { .. } | ProposeError::NotFresh { .. } => {
                Self::unavailable(message)
            }
            // The command may be in the log, from which the next leader or the next start applies it.
            ProposeError::GroupRemoved { .. }
            | ProposeError::GroupStopped { .. }
            | ProposeError::Deposed { .. }
            | ProposeError::LogFailed { .. }
            | ProposeError::Stopping => Self::unavailable(message).in_doubt(),
        }
    }
}

impl From<CatchUpError> for Error {
    fn from(error: CatchUpError) -> Self {
        Self::unavailable(error.to_string())
    }
}
