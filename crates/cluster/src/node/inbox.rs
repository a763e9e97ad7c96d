//! Requests to the `raft-log` thread, in order of arrival.

use super::proposals::Proposal;
use super::reads::Read;
use super::reply::Reply;
use super::shared::GroupShared;
use crate::replica::Successor;
use crate::{Body, Frame, GroupStart, Lane, MemberChange, Message, ProposeError, ReceiveError};
use crate::{Seed, Staging, StateMachine};
use parking_lot::{Condvar, Mutex};
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::{LogPosition, Members};
use vicinal_types::{GroupId, NodeId, ReplicaId, limits};

/// Hears whether the purged entries are gone.
pub(super) type Erased = Box<dyn FnOnce(vicinal_types::Result<bool>) + Send>;

/// One request to the `raft-log` thread.
pub(super) enum Command<S: StateMachine> {
    Add {
        start: Box<GroupStart>,
        group: Arc<GroupShared>,
        machine: Box<S>,
    },
    Remove {
        group: GroupId,
    },
    Request {
        group: GroupId,
        request: Request<S::Outcome>,
    },
    Frame {
        from: NodeId,
        messages: Vec<Message>,
    },
    HandOver {
        group: GroupId,
        to: Successor,
    },
    SeedMade {
        group: GroupId,
        replica: ReplicaId,
        seed: Option<Seed>,
    },
    SeedStaged {
        group: GroupId,
        replica: ReplicaId,
        staging: Staging,
    },
    Purge {
        group: GroupId,
        up_to: LogPosition,
    },
    /// The log is too long, and these groups will not be purged soon.
    Shorten {
        kept: Vec<GroupId>,
    },
    /// See [`Node::erase_purged`](crate::Node::erase_purged).
    ErasePurged {
        awaited: Vec<(GroupId, u64)>,
        done: Erased,
    },
    /// The group's state machine failed, so its pending requests must be answered.
    Halt {
        group: GroupId,
        shared: Arc<GroupShared>,
    },
    Stop,
}

/// A request to a group that its caller waits for.
pub(super) enum Request<O> {
    Propose(Proposal<O>),
    Read(Read),
    Change(MemberChange, Reply<Members>),
}

impl<S: StateMachine> Command<S> {
    pub(super) fn is_frame(&self) -> bool {
        matches!(self, Self::Frame { .. })
    }
}

impl<O> Request<O> {
    pub(super) fn refuse(self, error: ProposeError) {
        match self {
            Self::Propose(proposal) => proposal.reply.send(Err(error)),
            Self::Read(read) => read.reply.send(Err(error)),
            Self::Change(_, reply) => reply.send(Err(error)),
        }
    }
}

/// Bytes of heartbeats that may wait: a full frame from every node.
const BEAT_BYTES_MAX: usize = limits::NODES_MAX * limits::BEAT_FRAME_BYTES_MAX;

/// Bytes of entries from other nodes that may wait, as many as of this node's own commands.
const ENTRIES_BYTES_MAX: usize = limits::PROPOSAL_BYTES_WAITING_MAX;
const _: () = assert!(limits::FRAME_BYTES_MAX <= ENTRIES_BYTES_MAX, "the largest frame must fit");

/// A round with this many commands does not wait for more.
const GATHERED_MAX: usize = 64;

/// Commands that were just answered. Callers that propose sequentially are about to send their next
/// one. Waiting for a fraction of a sync's duration lets them share the next sync. Otherwise the
/// callers split into two sets that sync in turn, each waiting for the other.
#[derive(Clone, Copy, Default)]
pub(super) struct Returning {
    pub(super) count: usize,
    pub(super) grace: Duration,
}

/// The input queue of the `raft-log` thread. Requests in it are bounded by their tickets, and
/// frames by their bytes. Other commands arrive only once per group and event.
pub(super) struct Inbox<S: StateMachine> {
    /// Guards the commands. Rank: a leaf, nothing is called while it is held.
    state: Mutex<State<S>>,
    arrived: Condvar,
}

struct State<S: StateMachine> {
    commands: Vec<Command<S>>,
    /// Bytes of the frames among the commands, by lane.
    frame_bytes: [usize; 2],
    /// So many of the commands were searched for heartbeats.
    searched: usize,
    is_nudged: bool,
    /// The reader is gone. Pushed commands are dropped, which answers them.
    is_closed: bool,
}

impl<S: StateMachine> Inbox<S> {
    pub(super) fn new() -> Self {
        let state = State {
            commands: Vec::new(),
            frame_bytes: [0; 2],
            searched: 0,
            is_nudged: false,
            is_closed: false,
        };
        Self { state: Mutex::new(state), arrived: Condvar::new() }
    }

    pub(super) fn push(&self, command: Command<S>) {
        let mut state = self.state.lock();
        if state.is_closed {
            drop(state);
            drop(command);
            return;
        }
        state.commands.push(command);
        drop(state);
        self.arrived.notify_one();
    }

    /// Queues the messages of a frame that had so many bytes, if its lane has room.
    pub(super) fn push_frame(
        &self,
        from: NodeId,
        frame: Frame,
        bytes: usize,
    ) -> Result<(), ReceiveError> {
        let Frame { address, messages } = frame;
        let bytes_max = match address.lane {
            Lane::Beat => BEAT_BYTES_MAX,
            Lane::Entries => ENTRIES_BYTES_MAX,
        };
        let mut state = self.state.lock();
        let waiting = &mut state.frame_bytes[address.lane as usize];
        if *waiting + bytes > bytes_max {
            return Err(ReceiveError::Full);
        }
        *waiting += bytes;
        drop(state);
        self.push(Command::Frame { from, messages });
        Ok(())
    }

    /// Copies of the heartbeats that have come since the last call, and are not taken yet.
    pub(super) fn new_beats(&self) -> Vec<(NodeId, Message)> {
        let (state, mut beats) = (&mut *self.state.lock(), Vec::new());
        let searched = std::mem::replace(&mut state.searched, state.commands.len());
        for command in state.commands.iter().skip(searched) {
            if let Command::Frame { from, messages } = command {
                let found = messages.iter().filter(|it| matches!(it.body, Body::Beat { .. }));
                beats.extend(found.map(|beat| (*from, beat.clone())));
            }
        }
        beats
    }

    /// Wakes the thread without a command.
    pub(super) fn nudge(&self) {
        self.state.lock().is_nudged = true;
        self.arrived.notify_one();
    }

    /// Takes all commands. Waits up to `wait` for the first one, and briefly for returning callers.
    pub(super) fn take(&self, wait: Option<Duration>, returning: Returning) -> Vec<Command<S>> {
        let mut state = self.state.lock();
        let gathered = state.commands.len() + returning.count;
        if let Some(timeout) = wait
            && state.commands.is_empty()
            && !state.is_nudged
        {
            self.arrived.wait_for(&mut state, timeout);
        }
        if (1..GATHERED_MAX).contains(&state.commands.len()) {
            let is_short = |state: &mut State<S>| state.commands.len() < gathered.min(GATHERED_MAX);
            self.arrived.wait_while_for(&mut state, is_short, returning.grace);
        }
        state.is_nudged = false;
        (state.frame_bytes, state.searched) = ([0; 2], 0);
        std::mem::take(&mut state.commands)
    }

    /// Closes the inbox and returns the unread commands.
    pub(super) fn close(&self) -> Vec<Command<S>> {
        let mut state = self.state.lock();
        state.is_closed = true;
        std::mem::take(&mut state.commands)
    }
}
