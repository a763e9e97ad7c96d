//! The follower's side of seeds.
//!
//! 1. The state machine stages the seed beside its state. A crash here leaves only garbage.
//! 2. Raft decides whether it still wants the seed.
//! 3. One record moves the log to the seed's position and members. This is the point of no return.
//! 4. The state machine adopts the seed. A start repeats this step if it finds the log at the
//!    position of a staged seed.

use super::log_view::snapshot;
use super::{Replica, SeedTask};
use crate::{Body, Seed, Staging};
use raft::prelude::{Message as RaftMessage, MessageType};
use vicinal_storage::{LogError, LogPosition, Members, Membership};
use vicinal_types::ReplicaId;

/// The seed that a follower is working on. There is one at a time.
pub(super) struct Incoming {
    from: ReplicaId,
    term: u64,
    members: Members,
    seed: Seed,
    step: Step,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    /// The state machine is asked again at the next tick.
    Waiting,
    Asked,
    Staged,
    /// Raft has taken it, and the log follows in this round.
    Taken,
}

impl Replica {
    /// Takes the state machine's answer to [`SeedTask::Stage`].
    pub(crate) fn seed_staged(&mut self, staging: Staging) {
        if let Some(incoming) = self.incoming.as_mut().filter(|it| it.step == Step::Asked) {
            incoming.step = match staging {
                Staging::Later => Step::Waiting,
                Staging::Done => Step::Staged,
            };
        }
    }

    pub(super) fn receive_seed(
        &mut self,
        from: ReplicaId,
        term: u64,
        members: Members,
        seed: Seed,
    ) {
        let new = Incoming { from, term, members, seed, step: Step::Waiting };
        if !self.needs(&new) {
            // Raft only answers with its position.
            return self.step(new.message());
        }
        match &mut self.incoming {
            Some(known) if known.seed.position == new.seed.position => {
                *known = Incoming { step: known.step, ..new };
            }
            // The leader sends the new one again.
            Some(Incoming { step: Step::Asked | Step::Taken, .. }) => {}
            Some(_) | None => {
                self.incoming = Some(new);
                self.tick_staging();
            }
        }
    }

    pub(super) fn tick_staging(&mut self) {
        let Some(mut incoming) = self.incoming.take() else {
            return;
        };
        if incoming.step == Step::Waiting {
            if !self.needs(&incoming) {
                return;
            }
            incoming.step = Step::Asked;
            self.output.tasks.push(SeedTask::Stage(incoming.seed.clone()));
        }
        self.send(incoming.from, Body::Staging { index: incoming.seed.position.index });
        self.incoming = Some(incoming);
    }

    pub(super) fn has_staged(&self) -> bool {
        self.incoming.as_ref().is_some_and(|incoming| incoming.step == Step::Staged)
    }

    /// Gives a staged seed to raft, once no earlier members wait to be put in force.
    pub(super) fn offer_staged(&mut self) {
        let is_due = self.has_staged() && self.held.is_empty();
        if let Some(incoming) = self.incoming.take_if(|_| is_due) {
            self.step(incoming.message());
            self.incoming = self.raw.snap().map(|_| Incoming { step: Step::Taken, ..incoming });
        }
    }

    pub(super) fn write_seed(&mut self) -> Result<(), LogError> {
        let incoming = self.incoming.as_ref().expect("raft restores only a seed that is staged");
        let membership = Membership { own: self.own.replica, members: incoming.members.clone() };
        self.output.must_sync = true;
        self.log.lock().adopt(self.group, incoming.seed.position, membership)
    }

    /// Lets the state machine follow the log, which is now durably at the seed's position.
    pub(super) fn adopt_seed(&mut self) {
        let Some(Incoming { members, seed, .. }) =
            self.incoming.take_if(|it| it.step == Step::Taken)
        else {
            return;
        };
        self.set_members(members);
        self.taken = seed.position.index;
        self.raw.advance_apply_to(self.taken);
        self.output.tasks.push(SeedTask::Adopt(seed.position));
    }

    /// Whether raft would replace its log with the seed.
    fn needs(&self, incoming: &Incoming) -> bool {
        let LogPosition { index, term } = incoming.seed.position;
        let is_held = index <= self.commit() || self.raw.raft.raft_log.match_term(index, term);
        incoming.term >= self.term() && !is_held
    }
}

impl Incoming {
    fn message(&self) -> RaftMessage {
        let mut message = RaftMessage { from: self.from.0, term: self.term, ..Default::default() };
        message.set_msg_type(MessageType::MsgSnapshot);
        message.set_snapshot(snapshot(self.seed.position, &self.members));
        message
    }
}
