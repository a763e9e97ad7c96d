//! Requests to the `raft-log` thread, in order of arrival.

use super::shared::{GroupShared, Ticket};
use crate::{Done, GroupStart, ProposeError, StateMachine};
use bytes::Bytes;
use parking_lot::{Condvar, Mutex};
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::LogPosition;
use vicinal_types::GroupId;

/// One request to the `raft-log` thread.
pub(super) enum Command<S: StateMachine> {
    Add {
        start: GroupStart,
        group: Arc<GroupShared>,
        machine: Box<S>,
    },
    Remove {
        group: GroupId,
    },
    Propose {
        group: GroupId,
        proposal: Proposal<S::Outcome>,
    },
    Purge {
        group: GroupId,
        up_to: LogPosition,
    },
    /// The log is too long, and these groups will not be purged soon.
    Shorten {
        kept: Vec<GroupId>,
    },
    /// The group's state machine failed, so its pending proposals must be answered.
    Halt {
        group: GroupId,
    },
    Stop,
}

/// A command and the reply to its proposer.
pub(super) struct Proposal<O> {
    pub(super) data: Bytes,
    pub(super) reply: Reply<O>,
}

/// Answers a proposal exactly once. Dropping an unsent reply answers with
/// [`ProposeError::Stopping`].
pub(super) struct Reply<O> {
    done: Option<Done<O>>,
    ticket: Option<Ticket>,
}

impl<S: StateMachine> Command<S> {
    pub(super) fn propose(
        group: GroupId,
        data: Bytes,
        ticket: Ticket,
        done: Done<S::Outcome>,
    ) -> Self {
        let reply = Reply { done: Some(done), ticket: Some(ticket) };
        Self::Propose { group, proposal: Proposal { data, reply } }
    }
}

impl<O> Reply<O> {
    /// Frees the proposal's place in the queue, then tells its owner.
    pub(super) fn send(mut self, outcome: Result<O, ProposeError>) {
        self.answer(outcome);
    }

    fn answer(&mut self, outcome: Result<O, ProposeError>) {
        drop(self.ticket.take());
        let Some(done) = self.done.take() else {
            return;
        };
        let call = std::panic::AssertUnwindSafe(move || done(outcome));
        if std::panic::catch_unwind(call).is_err() {
            tracing::error!("the receiver of a proposal's outcome panicked");
        }
    }
}

impl<O> Drop for Reply<O> {
    fn drop(&mut self) {
        if self.done.is_some() {
            self.answer(Err(ProposeError::Stopping));
        }
    }
}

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

/// The input queue of the `raft-log` thread. Proposals in it are bounded by their tickets. Other
/// commands arrive only once per group and event.
pub(super) struct Inbox<S: StateMachine> {
    /// Guards the commands. Rank: a leaf, nothing is called while it is held.
    state: Mutex<State<S>>,
    arrived: Condvar,
}

struct State<S: StateMachine> {
    commands: Vec<Command<S>>,
    is_nudged: bool,
    /// The reader is gone. Pushed commands are dropped, which answers them.
    is_closed: bool,
}

impl<S: StateMachine> Inbox<S> {
    pub(super) fn new() -> Self {
        let state = State { commands: Vec::new(), is_nudged: false, is_closed: false };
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
        std::mem::take(&mut state.commands)
    }

    /// Closes the inbox and returns the unread commands.
    pub(super) fn close(&self) -> Vec<Command<S>> {
        let mut state = self.state.lock();
        state.is_closed = true;
        std::mem::take(&mut state.commands)
    }
}
