//! The steps of one node, and the look that follows each of them.

use super::{CALM_START, Event, World, place};
use crate::host::Process;
use crate::network::Way;
use crate::time::{CLOCK_PERCENT, MILLI, Micros, millis};
use bytes::Bytes;
use rand::RngExt as _;
use vicinal_cluster::{Ballot, Body, Frame, GroupStatus, NodeThread, ReceiveError};
use vicinal_storage::Members;
use vicinal_types::{GroupId, NodeId};

pub(crate) const EVENTS: &[&str] = &[
    "beat: sent or answered during a sync",
    "run: only slow syncs, and no election",
    "frame: refused as damaged",
    "frame: refused for a lost disk",
    "group: begins at a position",
    "group: a first voter lacks the state",
    "log: waits for room",
    "log: failed",
    "replica: hears that it is removed",
    "seed: a start finishes adopting it",
    "seed: replaces a longer log",
];

/// The tick of a node with the usual options.
const TICK: Micros = 50 * MILLI;

/// How long a node may speak during one sync, by the slowest clock.
const HELD_MAX: Micros = 20 * TICK * 100 / CLOCK_PERCENT.start + 1;

impl World<'_> {
    /// The node's process, for a call from outside. Its log thread wakes up.
    pub(crate) fn enter(&mut self, node: NodeId) -> Option<&Process> {
        self.wake(node, NodeThread::Log);
        let host = self.host(node);
        host.clock.set(self.agenda.now);
        host.process.as_ref()
    }

    /// Drops the process, which stops it as cleanly as its disk allows, and plans the next start.
    pub(crate) fn end_process(&mut self, node: NodeId) {
        let host = &mut self.hosts[place(node)];
        host.life += 1;
        let life = host.life;
        if let Some(process) = &host.process {
            // The round under way may give answers, which need the status right behind it.
            let running = process.node.clone();
            if running.awaits_sync() {
                running.step(NodeThread::Log);
                self.read_members(node);
            }
            // A node that stops still applies and answers the commands that are committed.
            running.stop();
            self.read_machines(node);
            self.read_members(node);
        }
        self.host_mut(node).process = None;
        let mut network = self.network.lock();
        network.take_sent(self.trace).iter().for_each(|(way, frame)| network.left(*way, frame));
        let away = if self.rng.random_bool(0.5) { 1..50 } else { 50..2_500 };
        self.agenda.after(millis(&mut self.rng, away), Event::Start { node, life });
    }

    pub(super) fn start(&mut self, node: NodeId) {
        let (host, now) = (&mut self.hosts[place(node)], self.agenda.now);
        host.clock.set(now);
        if let Err(error) = host.start(self.settings, &self.network, &mut self.rng, self.trace) {
            assert!(self.may_fail(node), "node {node} does not start: {error}");
            return self.cut_power(node);
        }
        self.trace.note(format_args!("{now} node {node} starts"));
        host.process.as_ref().unwrap().node.set_peers(self.peers.clone());
        self.timer(node);
    }

    pub(super) fn timer(&mut self, node: NodeId) {
        let host = &mut self.hosts[place(node)];
        host.take_up_duties(&mut self.rng);
        self.agenda.after(host.clock.true_time(TICK), Event::Timer { node, life: host.life });
        if host.process.as_ref().is_some_and(|process| process.node.awaits_sync()) {
            self.wake(node, NodeThread::Beat);
        }
        self.wake(node, NodeThread::Log);
    }

    pub(super) fn arrive(&mut self, way: Way, frame: Bytes) {
        self.network.lock().left(way, &frame);
        let has_lost_end = self.host(way.from).is_lost || self.host(way.to).is_lost;
        match self.enter(way.to).map(|process| process.node.receive(way.from, frame)) {
            None | Some(Ok(())) => {}
            Some(Err(ReceiveError::Damaged { .. })) => {
                self.trace.count("frame: refused as damaged")
            }
            Some(Err(ReceiveError::LostDisk { .. })) if has_lost_end => {
                self.trace.count("frame: refused for a lost disk");
            }
            Some(Err(error)) => panic!("{way:?}: {error}"),
        }
    }

    pub(super) fn step(&mut self, node: NodeId, thread: NodeThread) {
        let (host, now) = (&mut self.hosts[place(node)], self.agenda.now);
        if now < host.paused_until {
            let rest = (host.paused_until - now).min(500 * MILLI);
            return self.agenda.after(rest, Event::Step { node, life: host.life, thread });
        }
        host.clock.set(now);
        let process = host.process.as_mut().unwrap();
        process.is_scheduled[thread as usize] = false;
        let has_moved = process.node.step(thread);
        if thread == NodeThread::Beat {
            return self.stood_in(node, has_moved);
        }
        if thread == NodeThread::Log {
            process.held_since = None;
        }
        if !has_moved {
            if thread == NodeThread::Log && process.node.awaits_sync() {
                self.trace.count("log: waits for room");
            }
            // A step in which the log fails need not move. The disk may have room again at the next one.
            self.end_if_failed(node);
            return;
        }
        self.trace.absorb(&(now ^ node.0).to_le_bytes());
        let is_delicate = match thread == NodeThread::Log {
            true => self.send_frames(node, now) | self.read_members(node),
            false => self.read_machines(node),
        };
        self.wake(node, NodeThread::Log);
        if thread == NodeThread::Log {
            self.wake(node, NodeThread::Apply);
        }
        if !self.end_if_failed(node) && is_delicate {
            self.bad_moment(node);
        }
    }

    /// Cuts the power of a node that has failed, and says whether it did.
    fn end_if_failed(&mut self, node: NodeId) -> bool {
        let has_failed = self.has_failed(node);
        if has_failed {
            self.trace.count("log: failed");
            self.cut_power(node);
        }
        has_failed
    }

    /// Looks at a step of the stand-in. It must fall silent if the sync takes too long.
    fn stood_in(&mut self, node: NodeId, has_spoken: bool) {
        let (now, process) = (self.agenda.now, self.host_mut(node).process.as_mut().unwrap());
        let held = now - *process.held_since.get_or_insert(now);
        if has_spoken {
            assert!(held <= HELD_MAX, "node {node} sends heartbeats while its disk hangs");
            self.trace.count("beat: sent or answered during a sync");
            self.send_frames(node, now);
        }
    }

    /// Plans a thread's next step. A sync takes its time first.
    fn wake(&mut self, node: NodeId, thread: NodeThread) {
        let (host, now) = (&mut self.hosts[place(node)], self.agenda.now);
        let Some(process) = host.process.as_mut().filter(|it| !it.is_scheduled[thread as usize])
        else {
            return;
        };
        process.is_scheduled[thread as usize] = true;
        let delay = match thread {
            NodeThread::Log if !process.node.awaits_sync() => self.rng.random_range(0..200),
            NodeThread::Log if now < host.slow_disk_until => millis(&mut self.rng, 100..2_000),
            NodeThread::Log if now < host.sluggish_disk_until => millis(&mut self.rng, 300..700),
            NodeThread::Log => millis(&mut self.rng, 0..8),
            NodeThread::Apply if now < host.slow_apply_until => millis(&mut self.rng, 100..2_000),
            NodeThread::Apply | NodeThread::Beat => self.rng.random_range(0..500),
        };
        self.agenda.after(delay, Event::Step { node, life: host.life, thread });
    }

    /// Notes the promises in a node's frames and sends them off. Says whether one is a vote, or
    /// ends a change that demotes voters. One of those may then lead, and commit its own demotion.
    fn send_frames(&mut self, node: NodeId, now: Micros) -> bool {
        let (mut network, mut is_delicate) = (self.network.lock(), false);
        let host = &mut self.hosts[place(node)];
        for (way, frame) in network.take_sent(self.trace) {
            self.trace.absorb(&frame);
            for message in Frame::decode(frame.clone()).unwrap().messages {
                if self.trace.is_printed() {
                    self.trace.note(format_args!("{now} node {node} to {}: {message:?}", way.to));
                }
                is_delicate |= matches!(message.body, Body::Vote { ballot: Ballot::Real, .. })
                    || demotes(&message.body, self.groups[&message.group].ledger.members());
                let is_held =
                    host.duties.get(&message.group).is_some_and(|it| it.replica == message.from);
                if let Body::Appended { index, .. } = message.body {
                    let ledger = &mut self.groups.get_mut(&message.group).unwrap().ledger;
                    ledger.note_synced(message.from, message.term, index);
                }
                if is_held {
                    host.promises.entry(message.group).or_default().sent(&message);
                }
            }
            for (delay, copy) in network.fate((way, frame), now, &mut self.rng, self.trace) {
                self.agenda.after(delay, Event::Arrival(way, copy));
            }
        }
        is_delicate
    }

    /// Looks at the status of each replica. Says whether one has new members or a new seed.
    fn read_members(&mut self, node: NodeId) -> bool {
        let host = &mut self.hosts[place(node)];
        let process = host.process.as_mut().unwrap();
        let syncs = process.node.log_stats().syncs;
        // After a failed sync, the count may have grown by earlier ones.
        if std::mem::replace(&mut process.syncs, syncs) < syncs && process.node.failure().is_none()
        {
            host.promises.values_mut().for_each(|promises| promises.synced());
        }
        let (mut is_delicate, mut removed) = (false, Vec::new());
        for (&group, running) in &mut process.replicas {
            let status = process.node.status(group).unwrap();
            let must_stay = self.is_calm && self.agenda.now > CALM_START;
            let led_by = std::mem::replace(&mut running.leader, status.leader);
            assert!(
                !must_stay || led_by == status.leader,
                "a slow sync cost group {group} its leader"
            );
            self.groups.get_mut(&group).unwrap().ledger.observe(running.own, &status, self.trace);
            is_delicate |= host.promises.entry(group).or_default().observe(&status);
            let before = std::mem::replace(&mut running.entries, status.first..status.last + 1);
            // A log is ahead of its state only when it has just moved to a seed.
            if before.start > 0 && status.first > before.start.max(status.applied + 1) {
                assert_eq!(status.last + 1, status.first, "old entries stay behind a seed");
                if before.end > status.first {
                    self.trace.count("seed: replaces a longer log");
                }
                is_delicate = true;
            }
            let mut shown = running.shown.lock();
            shown.pins.retain(|pin| pin.strong_count() > 0);
            let seeds = shown.pins.iter().filter_map(|pin| pin.upgrade());
            check_seeds(&status, seeds.map(|position| position.index).min());
            removed.extend(status.is_removed.then_some(group));
        }
        removed.into_iter().for_each(|group| self.drop_removed(node, group));
        is_delicate
    }

    fn drop_removed(&mut self, node: NodeId, group: GroupId) {
        let replica = self.host(node).duties[&group].replica;
        let members = self.groups[&group].ledger.members();
        assert_eq!(members.get(replica), None, "a member believes that it was removed");
        self.trace.count("replica: hears that it is removed");
        self.host_mut(node).assign(group, None);
    }

    /// Holds the state machines against the ledger, and purges behind their flushes. Says whether
    /// one has staged a seed.
    fn read_machines(&mut self, node: NodeId) -> bool {
        let process = self.hosts[place(node)].process.as_mut().unwrap();
        let mut has_staged = false;
        let running = process.replicas.iter().map(|(group, running)| (*group, &running.shown));
        for (group, shown) in
            running.chain(process.leaving.iter().map(|(group, shown)| (*group, shown)))
        {
            let (shown, ledger) =
                (&mut *shown.lock(), &mut self.groups.get_mut(&group).unwrap().ledger);
            for (position, commands, state) in shown.steps.drain(..) {
                ledger.reached(position, commands, state);
            }
            has_staged |= shown.events.contains(&"seed: staged");
            shown.events.drain(..).for_each(|event| self.trace.count(event));
        }
        for (&group, running) in &process.replicas {
            let flushed = running.shown.lock().flushed.take();
            flushed.into_iter().for_each(|position| process.node.purge(group, position));
        }
        has_staged
    }

    /// Whether a node's disk may give an error now.
    fn may_fail(&self, node: NodeId) -> bool {
        let host = self.host(node);
        host.has_failing_disk || self.agenda.now <= host.full_disk_until
    }

    /// Whether the log or a group has stopped. Only a fault of the disk excuses that.
    fn has_failed(&self, node: NodeId) -> bool {
        let Process { node: running, replicas, .. } = self.host(node).process.as_ref().unwrap();
        let statuses = replicas.keys().filter_map(|group| running.status(*group));
        let stopped =
            statuses.filter(|status| !status.is_removed).find_map(|status| status.stopped);
        let reason = running.failure().or(stopped);
        reason
            .inspect(|reason| assert!(self.may_fail(node), "node {node} failed: {reason}"))
            .is_some()
    }
}

/// Whether a message has the entry that makes learners of some outgoing voters.
fn demotes(body: &Body, now: &Members) -> bool {
    let Body::Append { entries, .. } = body else { return false };
    let mut later = entries.iter().filter(|entry| entry.index > now.index);
    now.learners.iter().any(|learner| now.outgoing.contains(learner))
        && later.any(|entry| Members::from_bytes(&entry.data).is_some())
}

/// A seed is useless without the entries behind it.
fn check_seeds(status: &GroupStatus, oldest_seed: Option<u64>) {
    if let Some(index) = oldest_seed.filter(|_| status.is_leader) {
        assert!(status.first <= index + 1, "the log was purged behind the seed at {index}");
    }
}
