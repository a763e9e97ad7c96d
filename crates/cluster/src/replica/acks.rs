//! What a leader knows of the copies of its entries, and what follows from an early answer.
//!
//! A command that was answered before its commit lies behind raft's read index. Strong reads then
//! wait at the leader until it is committed. The leader cannot just name the higher index, because a
//! follower takes a read index as committed.

use super::{ELECTION_TICKS, ReadIndex, Replica, SILENCE_TICKS};
use crate::Body;
use std::collections::BTreeMap;
use std::time::Duration;
use vicinal_storage::{Bug, LogPosition, Member};
use vicinal_types::{ReplicaId, limits};

/// A follower that has answered within so many ticks is still there. They are three heartbeats, and
/// half of the time after which it would vote for another.
pub(crate) const LATELY_TICKS: u32 = 6;
const _: () = assert!(2 * LATELY_TICKS as usize == ELECTION_TICKS, "the doc above says so");

/// A leader's state for the answers other than by a majority.
#[derive(Default)]
pub(super) struct Acks {
    /// The last entry that was answered before its commit.
    early: Option<LogPosition>,
    /// The confirmed read of each replica that waits for the commit of its index.
    reads: BTreeMap<ReplicaId, ReadIndex>,
    /// Before this tick, another replica may be taking over.
    sure_tick: u64,
    /// The last tick in which it did not lead. Followers do not hear from each other.
    followed_tick: u64,
}

/// How far each voter is known to have synced a leader's log.
#[derive(Clone, Copy, Default)]
pub(crate) struct Tally {
    synced: [u64; limits::VOTERS_MAX],
    voters: u32,
}

/// How many of the voters have an entry.
#[derive(Clone, Copy)]
pub(crate) struct Copies {
    pub(crate) count: u32,
    pub(crate) voters: u32,
}

impl Tally {
    pub(crate) fn copies(&self, index: u64) -> Copies {
        let synced = self.synced.iter().take(self.voters as usize);
        Copies { count: synced.map(|at| u32::from(*at >= index)).sum(), voters: self.voters }
    }
}

impl Replica {
    /// A leader's knowledge of the voters' disks. Of joint members the new voters count: a commit
    /// needs their majority too, and the one that is replaced is often dead.
    pub(crate) fn tally(&self) -> Tally {
        self.tally_of(&self.members.voters)
    }

    /// The copies of an entry that is committed. One that came right behind a change of voters may be
    /// committed by the outgoing ones alone. These then count, if they have more.
    pub(crate) fn committed_copies(&self, tally: &Tally, index: u64) -> Copies {
        let new = tally.copies(index);
        if 2 * new.count > new.voters {
            return new;
        }
        let outgoing = self.tally_of(&self.members.outgoing).copies(index);
        if outgoing.count > new.count { outgoing } else { new }
    }

    fn tally_of(&self, voters: &[Member]) -> Tally {
        let mut tally = Tally::default();
        for (synced, voter) in tally.synced.iter_mut().zip(voters) {
            *synced = self.synced_on(voter.replica);
            tally.voters += 1;
        }
        tally
    }

    /// Whether a voter lacks an entry, and has not been silent for longer than `wait`.
    pub(crate) fn awaits_copy(&self, index: u64, wait: Duration) -> bool {
        let ticks = self.ticks_of(wait).max(LATELY_TICKS.into());
        let is_new_leader = self.ticks - self.acks.followed_tick <= ticks;
        self.members.voters.iter().any(|voter| {
            self.synced_on(voter.replica) < index
                && (is_new_leader || self.was_heard(voter.replica, ticks))
        })
    }

    /// Whether this leader can expect that an entry on its disk will be committed soon.
    pub(crate) fn may_answer_early(&self) -> bool {
        let follows = |voter: &&Member| {
            let heard = self.heard.get(&voter.replica);
            heard.is_some_and(|it| it.is_in_term && self.ticks - it.tick <= LATELY_TICKS.into())
        };
        let voters = &self.members.voters;
        voters.len() > 1
            && !self.members.is_joint()
            && self.raw.raft.lead_transferee.is_none()
            && self.ticks >= self.acks.sure_tick
            && 2 * (1 + voters.iter().filter(follows).count()) > voters.len()
    }

    /// Notes that a command is answered before its commit.
    pub(crate) fn note_early(&mut self, position: LogPosition) {
        if !self.planted.is(Bug::ReadSkipsEarlyAnswers) {
            self.acks.early = Some(position);
        }
    }

    /// Notes that the node stood still, so its ticks do not tell how old its news is.
    pub(crate) fn note_stall(&mut self) {
        self.acks.sure_tick = self.acks.sure_tick.max(self.ticks + ELECTION_TICKS as u64);
    }

    /// The last index on this node's disk.
    pub(crate) fn persisted(&self) -> u64 {
        match self.planted.is(Bug::EarlyAnswerBeforeSync) {
            true => self.last_index(),
            false => self.raw.raft.raft_log.persisted,
        }
    }

    pub(super) fn tick_acks(&mut self) {
        if !self.is_leader() {
            self.acks.followed_tick = self.ticks;
            self.acks.sure_tick = 0;
        } else if self.raw.raft.lead_transferee.is_some() {
            // Raft gives a handover up, but the successor may still get the message and stand.
            self.acks.sure_tick = self.ticks + SILENCE_TICKS;
        }
    }

    /// Keeps the answer to a read back if it would miss an early answer, and says whether it did.
    pub(super) fn holds_read(&mut self, from: ReplicaId, read: ReadIndex) -> bool {
        let Some(LogPosition { index, .. }) = self.acks.early.filter(|it| it.index > read.index)
        else {
            return false;
        };
        // A repeated request keeps its index, or steady writes would put it off for ever.
        if self.acks.reads.get(&from).is_none_or(|held| held.id != read.id) {
            self.acks.reads.insert(from, ReadIndex { index, ..read });
        }
        true
    }

    /// Answers the reads whose index is now committed. A replica that no longer leads drops them,
    /// and their requests are repeated to its successor.
    pub(super) fn release_reads(&mut self) {
        let Some(early) = self.acks.early else { return };
        if self.led_term() != Some(early.term) {
            self.acks.early = None;
            return self.acks.reads.clear();
        }
        for (to, read @ ReadIndex { id, index }) in std::mem::take(&mut self.acks.reads) {
            if index > self.commit() {
                self.acks.reads.insert(to, read);
            } else if to == self.own.replica {
                self.output.reads.push(read);
            } else {
                self.send(to, Body::ReadAnswer { id, index });
            }
        }
    }

    fn synced_on(&self, replica: ReplicaId) -> u64 {
        let progress = self.raw.raft.prs().get(replica.0);
        progress.map_or(0, |progress| match self.planted.is(Bug::SentCountsAsCopy) {
            true => progress.next_idx - 1,
            false => progress.matched,
        })
    }
}
