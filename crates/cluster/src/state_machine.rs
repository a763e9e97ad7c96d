//! The state machine that a group feeds with committed commands.

use crate::ProposeError;
use bytes::Bytes;
use vicinal_storage::LogPosition;
use vicinal_types::GroupId;

/// The state that a group's commands build, the same on every replica.
///
/// All methods are called on the node's `apply` thread, one group at a time. They may call
/// [`Node::propose`](crate::Node::propose), [`Node::add_group`](crate::Node::add_group),
/// [`Node::remove_group`](crate::Node::remove_group) and [`Node::purge`](crate::Node::purge), which
/// never block. They must not wait for an outcome or for a group to catch up, because both need
/// this thread.
pub trait StateMachine: Send + 'static {
    /// The result of a command. It goes to the caller that proposed the command on this node.
    type Outcome: Send + 'static;

    /// Checks that this version can apply a command, which a later version may have written. If
    /// not, the group stops before the command and reports why. Its state is unchanged.
    ///
    /// # Errors
    /// The reason, and how to fix it.
    fn check(&self, _command: &Committed) -> Result<(), String> {
        Ok(())
    }

    /// Applies commands of the group in log order and returns one outcome each.
    ///
    /// On entry, every earlier command has been applied, either by earlier calls or in the state
    /// that [`GroupStart::applied`] was read from. On return, all effects are visible to readers.
    /// The call is total and deterministic: results must not depend on how commands are split into
    /// calls. A panic or a wrong number of outcomes stops the group.
    fn apply(&mut self, commands: &[Committed]) -> Vec<Self::Outcome>;

    /// Reports that all entries up to `position` are applied, including entries without a command.
    /// Called after [`apply`](Self::apply) and before the outcomes are sent. Positions only grow.
    fn applied(&mut self, position: LogPosition);
}

/// A command whose place in the group's history is final.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Committed {
    /// Its index in the group's log.
    pub index: u64,
    /// The term of the leader that proposed it.
    pub term: u64,
    /// The bytes that were proposed.
    pub data: Bytes,
}

/// The callback for a proposal's outcome. It is called exactly once and must not block. It runs on
/// the `apply` or the `raft-log` thread, or on the caller's thread if the proposal is refused at
/// once.
pub type Done<O> = Box<dyn FnOnce(Result<O, ProposeError>) + Send>;

/// A group to run, and the position that its state machine has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupStart {
    /// The group.
    pub group: GroupId,
    /// The last position whose effects the state machine holds durably; entries
    /// up to it are not applied again. (0, 0) for a new group.
    pub applied: LogPosition,
    /// The position of the data that the group was restored from. Its own history begins after
    /// that. A log that does not know the group treats it as the purged position. (0, 0) for a
    /// group that began empty.
    pub begins_at: LogPosition,
}

impl GroupStart {
    /// A group whose state machine holds nothing yet.
    pub fn empty(group: GroupId) -> Self {
        Self { group, applied: LogPosition::default(), begins_at: LogPosition::default() }
    }
}
