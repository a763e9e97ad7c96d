//! The commands that the `raft-log` thread takes from its inbox.

use super::LogThread;
use crate::node::group::Group;
use crate::node::inbox::{Command, Request};
use crate::node::reads::Reads;
use crate::node::shared::{GroupShared, panic_text};
use crate::node::work::{Machine, Work};
use crate::replica::{Replica, ReplicaError, ReplicaOptions, mix};
use crate::{GroupStart, Message, ProposeError, StateMachine};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::LogError;
use vicinal_types::{GroupId, NodeId, ReplicaId, Threads};

/// How long a stop waits for the commit of commands that were answered early: four election times.
/// A leader without a majority steps down after two, which ends the wait too.
const STOP_TICKS: u32 = 48;

impl<S: StateMachine> LogThread<S> {
    pub(super) fn obey(&mut self, command: Command<S>) {
        if self.has_failed() {
            return self.refuse(command);
        }
        match command {
            Command::Add { start, group, machine } => self.add(&start, group, *machine),
            Command::Remove { group } => self.remove(group),
            Command::Request { group, request } => self.enqueue(group, request),
            Command::Frame { from, messages } => self.deliver(from, messages),
            Command::HandOver { group, to } => {
                if let Some(group) = self.wake(group) {
                    group.successor = Some(to);
                }
            }
            Command::SeedMade { group, replica, seed } => {
                if let Some(replica) = self.wake_replica(group, replica) {
                    replica.seed_made(seed);
                }
            }
            Command::SeedStaged { group, replica, staging } => {
                if let Some(replica) = self.wake_replica(group, replica) {
                    replica.seed_staged(staging);
                }
            }
            Command::Purge { group, up_to } => self.purge(group, up_to),
            Command::Shorten { kept } => self.shorten(&kept),
            Command::ErasePurged { awaited, done } => done(self.erase_purged(&awaited)),
            Command::Halt { group, shared } => {
                // The group may have been removed and added again since.
                if self.groups.get(&group).is_some_and(|it| Arc::ptr_eq(&it.shared, &shared)) {
                    self.halt(group);
                }
            }
            Command::Stop => self.begin_stop(),
        }
    }

    /// Answers a command that comes too late: after a failure or at the end.
    pub(super) fn refuse(&mut self, command: Command<S>) {
        match command {
            Command::Request { request, .. } => {
                let failed = self.shared.failure().map(|reason| ProposeError::LogFailed { reason });
                request.refuse(failed.unwrap_or(ProposeError::Stopping));
            }
            Command::Add { group, .. } => {
                group.stop(
                    self.shared.failure().unwrap_or_else(|| ProposeError::Stopping.to_string()),
                );
            }
            Command::Stop => self.begin_stop(),
            Command::Remove { group } => self.queue.push(group, Work::Remove),
            Command::Frame { .. }
            | Command::HandOver { .. }
            | Command::SeedMade { .. }
            | Command::SeedStaged { .. }
            | Command::Purge { .. }
            | Command::Shorten { .. }
            | Command::ErasePurged { .. }
            | Command::Halt { .. } => {}
        }
    }

    /// By hand, no frame arrives during a stop, so there is nothing to wait for.
    fn begin_stop(&mut self) {
        let patience = match self.options.threads {
            Threads::Own => self.options.tick * STOP_TICKS,
            Threads::ByHand => Duration::ZERO,
        };
        self.stop_by.get_or_insert(self.now + patience);
    }

    /// Stops a group whose state machine is gone.
    pub(super) fn halt(&mut self, id: GroupId) {
        let Some(group) = self.groups.remove(&id) else {
            return;
        };
        self.stand_in.post(id, None);
        let reason =
            group.shared.stopped().unwrap_or_else(|| "its state machine failed".to_owned());
        group.answer_all(&ProposeError::GroupStopped { group: id, reason });
    }

    fn add(&mut self, start: &GroupStart, shared: Arc<GroupShared>, machine: S) {
        let id = start.group;
        let options = ReplicaOptions {
            node: self.options.node,
            tick: self.options.tick,
            random_seed: self.options.random_seed,
            commit_bytes_max: self.options.commit_bytes_max as u64,
        };
        let log = Arc::clone(&self.log);
        let reason = match catch_unwind(AssertUnwindSafe(|| Replica::new(start, options, log))) {
            Ok(Ok(replica)) => {
                let machine = Machine { state: machine, shared: Arc::clone(&shared) };
                self.queue.push(id, Work::Add(Box::new(machine)));
                let log = self.log.lock();
                let (first, last) = (log.first_index(id), log.last_index(id));
                drop(log);
                // A start returns once the target is reached. A replica that is alone must count as
                // leader by then.
                shared.set_log_side(&replica, first..=last);
                // Later entries of a group with other members need a majority, which may need this
                // node to be up.
                shared.set_target(if replica.is_only_member() { last } else { replica.commit() });
                let first_read =
                    mix(self.options.random_seed ^ mix(self.shared.clock().unix_micros()));
                let group = Group::new(id, replica, shared, Reads::new(first_read), S::is_barrier);
                self.groups.insert(id, group);
                self.active.insert(id);
                return;
            }
            Ok(Err(ReplicaError::Write(error))) if !matches!(error, LogError::Full { .. }) => {
                self.fail(&error.to_string());
                error.to_string()
            }
            Ok(Err(error)) => error.to_string(),
            Err(panic) => panic_text(&*panic),
        };
        tracing::error!(group = %id, reason, "a group did not start");
        shared.stop(reason);
    }

    fn remove(&mut self, id: GroupId) {
        if let Some(group) = self.groups.remove(&id) {
            self.stand_in.post(id, None);
            group.answer_all(&ProposeError::GroupRemoved { group: id });
        }
        self.queue.push(id, Work::Remove);
        let forgotten = self.log.lock().forget(id);
        match forgotten {
            Ok(()) | Err(LogError::Full { .. }) => self.must_sync = true,
            Err(error) => self.fail(&error.to_string()),
        }
    }

    fn enqueue(&mut self, id: GroupId, request: Request<S::Outcome>) {
        if let Some(group) = self.wake(id) {
            return group.enqueue(request);
        }
        // Admitted, and then the group stopped or was removed.
        let stopped = self.shared.group(id).and_then(|group| group.stopped());
        request.refuse(match stopped {
            Some(reason) => ProposeError::GroupStopped { group: id, reason },
            None => ProposeError::GroupRemoved { group: id },
        });
    }

    /// A message for a group that does not run here is dropped. It never makes a replica.
    fn deliver(&mut self, from: NodeId, messages: Vec<Message>) {
        let shared = Arc::clone(&self.shared);
        for message in messages {
            let id = message.group;
            if self.wake(id).is_some() {
                let room = self.queue.room(id);
                self.drive(id, |group| {
                    group.replica.check_acknowledged(&message).inspect_err(|error| {
                        shared.lost_entries.get_or_init(|| error.to_string());
                    })?;
                    group.replica.receive(from, message, group.room(room));
                    Ok(())
                });
            }
        }
    }

    /// The group, which then takes part in the next round.
    fn wake(&mut self, id: GroupId) -> Option<&mut Group<S::Outcome>> {
        let group = self.groups.get_mut(&id)?;
        self.active.insert(id);
        Some(group)
    }

    fn wake_replica(&mut self, id: GroupId, number: ReplicaId) -> Option<&mut Replica> {
        let replica = self.wake(id).map(|group| &mut group.replica);
        replica.filter(|replica| replica.own().replica == number)
    }
}
