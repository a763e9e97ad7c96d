//! The commands that a leader has put into its log, until each has the answer that it asked for.

use super::answer::{Answer, Halves, acked};
use super::reply::Reply;
use super::shared::Ticket;
use crate::replica::{Replica, Tally};
use crate::{Ack, Acked, ProposeError};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_storage::{Bug, LogPosition};
use vicinal_types::GroupId;

/// A command and the reply to its proposer.
pub(super) struct Proposal<O> {
    pub(super) data: Bytes,
    pub(super) ack: Ack,
    /// When it was made, for [`Ack::All`]. The others spare the look at the clock.
    pub(super) began: Option<Instant>,
    pub(super) reply: Reply<Acked<O>>,
}

/// The proposals of one group that are in its log. Each list is in the order of the indexes.
pub(super) struct Proposals<O> {
    group: GroupId,
    is_barrier: fn(&[u8]) -> bool,
    /// The term that the replica leads. All open and counted proposals are of this term.
    led_term: Option<u64>,
    /// The entries behind this index are of that term, and none is a barrier.
    clear_after: u64,
    tally: Tally,
    /// Not yet committed.
    open: VecDeque<Open<O>>,
    /// The open ones that may be answered after the sync: their indexes and bytes.
    unsynced: Vec<(u64, usize)>,
    /// The number and the bytes of the open ones that are answered.
    early: (usize, usize),
    /// Committed, and not yet handed to the state machine.
    committed: VecDeque<(u64, Answer<O>)>,
    /// Committed, and waiting for more copies.
    counted: VecDeque<(Patience, Arc<Halves<O>>)>,
}

struct Open<O> {
    index: u64,
    caller: Caller<O>,
}

enum Caller<O> {
    Waits(Reply<Acked<O>>, Option<Patience>),
    Answered { ticket: Ticket, bytes: usize },
}

/// How long a command waits for all copies.
#[derive(Clone, Copy)]
struct Patience {
    began: Instant,
    wait: Duration,
}

impl<O> Proposals<O> {
    pub(super) fn new(group: GroupId, is_barrier: fn(&[u8]) -> bool) -> Self {
        Self {
            group,
            is_barrier,
            led_term: None,
            clear_after: 0,
            tally: Tally::default(),
            open: VecDeque::new(),
            unsynced: Vec::new(),
            early: (0, 0),
            committed: VecDeque::new(),
            counted: VecDeque::new(),
        }
    }

    /// Whether no command waits for its commit or for room at the state machine.
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.committed.is_empty()
    }

    /// The number of commands that are answered and not yet committed.
    pub(super) fn early_count(&self) -> usize {
        self.early.0
    }

    /// Notices a new term. A leader that stepped down answers its open commands at once, since it
    /// may not hear from its successor for long. The committed ones still get their outcomes.
    pub(super) fn follow_term(&mut self, replica: &Replica) {
        if replica.led_term() == self.led_term {
            return;
        }
        self.fail_open(&ProposeError::Deposed { group: self.group });
        self.end_counts(|_| true);
        self.led_term = replica.led_term();
        // A new leader's log ends with its first entry, which is empty.
        self.clear_after = replica.last_index().saturating_sub(1);
    }

    /// Takes a command that has just got its index.
    pub(super) fn push(&mut self, index: u64, proposal: Proposal<O>, replica: &Replica) {
        let Proposal { data, ack, began, reply } = proposal;
        let patience = match ack {
            Ack::Quorum => None,
            Ack::All { wait } => began.map(|began| Patience { began, wait }),
            Ack::Own { checked_at } => {
                if checked_at >= self.clear_after || replica.has_bug(Bug::EarlyAnswerPassesBarrier)
                {
                    self.unsynced.push((index, data.len()));
                }
                None
            }
        };
        // Alone, nothing is answered early, so no command is looked into.
        if replica.is_alone() || (self.is_barrier)(&data) {
            self.clear_after = index;
        }
        self.open.push_back(Open { index, caller: Caller::Waits(reply, patience) });
    }

    /// Gives the answers that the replica's last step allows.
    pub(super) fn advance(&mut self, replica: &mut Replica) {
        self.follow_term(replica);
        let is_committed = self.open.front().is_some_and(|open| open.index <= replica.commit());
        let is_synced = self.unsynced.last().is_some_and(|(at, _)| *at <= replica.persisted());
        if !is_committed && !is_synced && self.counted.is_empty() {
            return;
        }
        self.tally = replica.tally();
        while let Some(open) = self.open.pop_front_if(|open| open.index <= replica.commit()) {
            self.commit(open, replica);
        }
        if is_synced {
            self.answer_early(replica);
        }
        let is_over = |(patience, halves): &mut (Patience, Arc<Halves<O>>)| {
            !replica.awaits_copy(halves.index(), patience.wait)
        };
        while let Some((_, halves)) = self.counted.pop_front_if(is_over) {
            halves.count(self.tally.copies(halves.index()));
        }
    }

    /// Ends the waits for copies whose time is up.
    pub(super) fn tick(&mut self, now: Instant) {
        self.end_counts(|it| now.saturating_duration_since(it.began) >= it.wait);
    }

    /// The answer for a committed entry, if it was proposed on this node.
    pub(super) fn take_answer(&mut self, index: u64) -> Option<Answer<O>> {
        self.pass(index - 1);
        self.committed.pop_front_if(|(at, _)| *at == index).map(|(_, answer)| answer)
    }

    /// Gives up the commands up to an index. They came in a seed, which has no outcomes.
    pub(super) fn pass(&mut self, index: u64) {
        while let Some((_, answer)) = self.committed.pop_front_if(|(at, _)| *at <= index) {
            answer.fail(&ProposeError::Deposed { group: self.group });
        }
    }

    pub(super) fn fail_all(&mut self, error: &ProposeError) {
        self.committed.drain(..).for_each(|(_, answer)| answer.fail(error));
        self.fail_open(error);
    }

    fn fail_open(&mut self, error: &ProposeError) {
        self.unsynced.clear();
        self.early = (0, 0);
        for open in self.open.drain(..) {
            if let Caller::Waits(reply, _) = open.caller {
                reply.send(Err(error.clone()));
            }
        }
    }

    fn commit(&mut self, Open { index, caller }: Open<O>, replica: &Replica) {
        let answer = match caller {
            Caller::Answered { ticket, bytes } => {
                self.early = (self.early.0 - 1, self.early.1 - bytes);
                Answer::Given(ticket)
            }
            Caller::Waits(reply, Some(patience)) if replica.awaits_copy(index, patience.wait) => {
                let halves = Halves::new(index, reply);
                self.counted.push_back((patience, Arc::clone(&halves)));
                Answer::Shared(halves)
            }
            Caller::Waits(reply, Some(_)) => Answer::Due(reply, self.tally.copies(index)),
            Caller::Waits(reply, None) => {
                Answer::Due(reply, replica.committed_copies(&self.tally, index))
            }
        };
        self.committed.push_back((index, answer));
    }

    /// Answers the commands that are now on this node's disk. One that is passed over here waits for
    /// its commit.
    fn answer_early(&mut self, replica: &mut Replica) {
        if !replica.may_answer_early() {
            return self.unsynced.clear();
        }
        let first = self.open.partition_point(|open| open.index < self.unsynced[0].0);
        for Open { index, mut caller } in self.open.split_off(first) {
            let wish = self.unsynced.binary_search_by_key(&index, |(index, _)| *index);
            let fits = |bytes: &usize| {
                self.early.0 < Ack::OWN_ENTRIES_MAX && self.early.1 + bytes <= Ack::OWN_BYTES_MAX
            };
            if let Some(bytes) = wish.ok().map(|at| self.unsynced[at].1).filter(fits)
                && let Caller::Waits(reply, _) = caller
            {
                self.early = (self.early.0 + 1, self.early.1 + bytes);
                replica.note_early(LogPosition { index, term: replica.term() });
                let ticket = reply.send_early(acked(None, index, self.tally.copies(index)));
                caller = Caller::Answered { ticket, bytes };
            }
            self.open.push_back(Open { index, caller });
        }
        self.unsynced.clear();
    }

    fn end_counts(&mut self, is_over: impl Fn(&Patience) -> bool) {
        self.counted.retain(|(patience, halves)| {
            let is_over = is_over(patience);
            if is_over {
                halves.count(self.tally.copies(halves.index()));
            }
            !is_over
        });
    }
}

impl<O> Drop for Proposals<O> {
    /// Commands that are with the state machine still get their outcomes.
    fn drop(&mut self) {
        self.end_counts(|_| true);
    }
}
