//! Keeps a leader from sending entries again that are still on their way.
//!
//! Raft takes each answer to a heartbeat as a sign that its appends were lost. Heartbeats have their
//! own lane, so they are answered however full the lane of entries is. Instead of repeating entries,
//! the leader sends an append without any, which names the last one that it has sent. That waits in
//! line behind them, and the follower rejects it if they never came.

use super::Replica;
use crate::{Body, Message};
use raft::ProgressState;
use raft::prelude::Message as RaftMessage;
use vicinal_storage::{LogEntry, LogPosition};
use vicinal_types::ReplicaId;

/// The entries that the transport has taken for one follower, without a gap.
pub(super) struct Sent {
    /// The term in which they were sent.
    term: u64,
    /// The index before the first of them.
    after: u64,
    last: LogPosition,
    /// When the follower was last asked whether it has them.
    asked_tick: u64,
}

impl Sent {
    fn reaches(&self, term: u64, index: u64) -> bool {
        term == self.term && (self.after..=self.last.index).contains(&index)
    }
}

impl Replica {
    /// Tells raft that the transport dropped a message of the lane of entries.
    pub(crate) fn report_dropped(&mut self, message: &Message) {
        if let Body::Append { previous, entries, .. } = &message.body
            && let Some(sent) = self.sent.get_mut(&message.to)
            && entries.first().is_some_and(|first| first.index <= sent.last.index)
        {
            sent.last = *previous;
        }
        self.raw.report_unreachable(message.to.0);
    }

    /// Takes the entries out of an append that were sent before.
    pub(super) fn leave_out_sent(&mut self, to: ReplicaId, term: u64, body: &mut Body) {
        let Body::Append { previous, entries, .. } = body else { return };
        let position = |entry: &LogEntry| LogPosition { index: entry.index, term: entry.term };
        let Some(last) = entries.last().map(position) else { return };
        let Some(sent) = self.sent.get_mut(&to).filter(|it| it.reaches(term, previous.index))
        else {
            let sent = Sent { term, after: previous.index, last, asked_tick: self.ticks };
            self.sent.insert(to, sent);
            return;
        };
        let repeated = entries.partition_point(|entry| entry.index <= sent.last.index);
        *previous = entries.drain(..repeated).next_back().as_ref().map_or(*previous, position);
        sent.last = sent.last.max(last);
    }

    /// Forgets the entries that a follower has not taken, so that they are sent again.
    pub(super) fn note_refusal(&mut self, from: ReplicaId, term: u64, body: &Body) {
        let is_lost = |sent: &Sent| {
            matches!(body, Body::Rejected { index, .. } if sent.reaches(term, *index))
                || matches!(body, Body::SeedWanted)
        };
        if self.sent.get(&from).is_some_and(is_lost) {
            self.sent.remove(&from);
        }
    }

    /// Hands raft the answer to a heartbeat. A follower whose probe or full window is still on its
    /// way gets no more entries for that.
    pub(super) fn step_beat_answer(&mut self, answer: RaftMessage) {
        let (from, term, tick) = (ReplicaId(answer.from), self.term(), self.ticks);
        let is_current = self.is_leader() && answer.term == term;
        let sent = self.sent.get_mut(&from).filter(|sent| is_current && sent.term == term);
        let progress = self.raw.raft.mut_prs().get_mut(from.0);
        let Some((sent, progress)) = sent.zip(progress).filter(|(sent, it)| {
            it.is_paused() && it.state != ProgressState::Snapshot && it.matched < sent.last.index
        }) else {
            return self.step(answer);
        };
        // Each strong read brings an answer, and one question a tick is enough.
        let (previous, is_due) = (sent.last, std::mem::replace(&mut sent.asked_tick, tick) < tick);
        // This is the only state in which raft counts the answer and sends nothing.
        let before = (progress.state, progress.paused);
        progress.state = ProgressState::Snapshot;
        self.step(answer);
        if let Some(progress) = self.raw.raft.mut_prs().get_mut(from.0) {
            (progress.state, progress.paused) = before;
        }
        if is_due {
            self.send(from, Body::Append { previous, commit: self.commit(), entries: Vec::new() });
        }
    }
}
