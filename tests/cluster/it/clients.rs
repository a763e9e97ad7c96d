//! Clients that write and read on any node, and retry their writes until they are answered.

use crate::check::{Answered, Sent};
use crate::copies::Proposed;
use crate::registers::{Change, KEYS, Outcome, Write};
use crate::time::{MILLI, millis};
use crate::world::{Event, World};
use rand::RngExt as _;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::{Ack, Acked, Freshness, ProposeError};
use vicinal_types::{GroupId, NodeId};

pub(crate) const EVENTS: &[&str] = &[
    "write: acknowledged",
    "write: a retry gets the first outcome",
    "write: not the leader",
    "write: its leader is deposed",
    "write: a burst",
    "read: latest, on the leader",
    "read: latest, on a follower",
    "read: within a bound",
    "read: after a position",
    "read: not fresh in time",
];

/// How long a client waits for one attempt.
const PATIENCE: Duration = Duration::from_millis(600);

pub(crate) struct Client {
    group: GroupId,
    /// The node that it believes to lead.
    leader: NodeId,
    /// The write that it repeats until it is answered.
    pub(crate) writing: Option<(Write, Sent)>,
    requests: u64,
    /// The highest index that it has seen.
    session: u64,
    /// Counts its turns. A turn comes by an answer or by a timeout, and the later of them is void.
    turn: u64,
}

/// The answer to one attempt.
pub(crate) struct Reply {
    client: usize,
    turn: u64,
    sent: Sent,
    /// The attempt, if it was a write.
    write: Option<Write>,
    /// How that was proposed and answered, if it was.
    acked: Option<(Proposed, Acked<Outcome>)>,
    event: &'static str,
    outcome: Result<Answered, ProposeError>,
}

impl Client {
    pub(crate) fn new(group: GroupId) -> Self {
        Self { group, leader: NodeId(1), writing: None, requests: 0, session: 0, turn: 0 }
    }
}

impl World<'_> {
    /// Lets a client make its next attempt.
    pub(crate) fn client_turn(&mut self, at: usize, turn: u64) {
        let client = &mut self.clients[at];
        if client.turn != turn || (self.is_healed && client.writing.is_none()) {
            return;
        }
        client.turn += 1;
        let patience = u64::try_from(PATIENCE.as_micros()).unwrap();
        self.agenda.after(patience, Event::Client { at, turn: turn + 1 });
        let group = client.group;
        if client.writing.is_some() {
            if self.rng.random_bool(0.3) {
                self.clients[at].leader = self.any_node();
            }
        } else if self.rng.random_bool(0.45) {
            return self.read(at);
        } else {
            client.requests += 1;
            let request = Some((u64::try_from(at).unwrap(), client.requests));
            let sent = self.groups[&group].history.send(self.agenda.now);
            self.clients[at].writing = Some((Write { request, ..self.draw_write() }, sent));
        }
        let Client { leader, writing, turn, .. } = self.clients[at];
        self.write(at, turn, leader, writing.unwrap());
    }

    /// Sends many writes at once, which nobody repeats. A leader that is cut off gets a long tail.
    pub(crate) fn burst(&mut self, group: GroupId, node: NodeId) {
        self.trace.count("write: a burst");
        let at = self.clients.iter().position(|client| client.group == group).unwrap();
        for _ in 0..self.rng.random_range(5..80) {
            let (write, sent) =
                (self.draw_write(), self.groups[&group].history.send(self.agenda.now));
            self.write(at, 0, node, (write, sent));
        }
    }

    /// Records an answer, and gives its client the next turn.
    pub(crate) fn take_reply(&mut self, reply: Reply) {
        let Reply { client: at, turn, sent, write, acked, event, outcome } = reply;
        if let Some((proposed, acked)) = acked {
            self.check_copies(self.clients[at].group, proposed, &acked);
        }
        let client = &mut self.clients[at];
        let history = &mut self.groups.get_mut(&client.group).unwrap().history;
        let request = client.writing.and_then(|(write, _)| write.request);
        let is_awaited = write.is_none_or(|it| it.request.is_none() || it.request == request);
        match outcome {
            Ok(answered) if is_awaited => {
                self.trace.count(event);
                self.trace.absorb(&answered.index().to_le_bytes());
                history.answer(sent, self.agenda.now, answered);
                if !matches!(answered, Answered::Early { .. }) {
                    client.session = client.session.max(answered.index());
                }
                client.writing.take_if(|_| write.is_some_and(|write| write.request == request));
            }
            Err(ProposeError::NotLeader { leader, .. }) => {
                self.trace.count("write: not the leader");
                history.refused.extend(write.map(|write| write.attempt));
                client.leader = leader.unwrap_or(client.leader);
            }
            Err(ProposeError::Deposed { .. }) => self.trace.count("write: its leader is deposed"),
            Err(ProposeError::NotFresh { .. }) => self.trace.count("read: not fresh in time"),
            Ok(_) | Err(_) => {}
        }
        if client.turn == turn && turn > 0 {
            client.turn += 1;
            self.agenda.after(millis(&mut self.rng, 5..200), Event::Client { at, turn: turn + 1 });
        }
    }

    fn draw_write(&mut self) -> Write {
        let value = self.rng.random_range(1..1_000_000);
        let changes =
            [Change::Put(value), Change::Add(value), Change::PutIfEmpty(value), Change::Delete];
        let (key, change) = (self.rng.random_range(0..KEYS), changes[self.rng.random_range(0..4)]);
        Write { attempt: 0, request: None, key, change }
    }

    fn write(&mut self, client: usize, turn: u64, to: NodeId, (write, sent): (Write, Sent)) {
        self.attempts += 1;
        let (write, group) =
            (Write { attempt: self.attempts, ..write }, self.clients[client].group);
        let (replies, applied) = (Arc::clone(&self.replies), self.groups[&group].ledger.applied);
        let (mode, wait) = (self.rng.random_range(0..3), millis(&mut self.rng, 0..700));
        let Some(process) = self.enter(to) else {
            return;
        };
        let status = process.node.status(group);
        let (checked_at, members) = status.map_or((0, 0), |it| (it.applied, it.members.index));
        let all = Ack::All { wait: Duration::from_micros(wait) };
        let ack = [Ack::Quorum, all, Ack::Own { checked_at }][mode];
        let proposed = Proposed { write, ack, node: to, members };
        let done = move |outcome: Result<Acked<_>, _>| {
            let acked = outcome.as_ref().ok().map(|acked| (proposed, *acked));
            let outcome = outcome.map(|Acked { outcome, index, .. }| match outcome {
                Some(outcome) => Answered::Write { write, outcome },
                None => Answered::Early { write, index },
            });
            let event = match outcome.as_ref().is_ok_and(|answered| answered.index() <= applied) {
                true => "write: a retry gets the first outcome",
                false => "write: acknowledged",
            };
            let write = Some(write);
            replies.lock().push(Reply { client, turn, sent, write, acked, event, outcome });
        };
        process.node.propose_with(group, write.to_bytes(), ack, Box::new(done));
    }

    /// Half of the reads go to a node that believes to lead, also if another leads by now.
    fn read(&mut self, client: usize) {
        let Client { group, session, turn, .. } = self.clients[client];
        let leader = self.any_leader(group).filter(|_| self.rng.random_bool(0.5));
        let to = leader.unwrap_or_else(|| self.any_node());
        let bound = Duration::from_micros(self.rng.random_range(10 * MILLI..1_000 * MILLI));
        let (freshness, event) = match self.rng.random_range(0..4) {
            0 => (Freshness::Within(bound), "read: within a bound"),
            1 => (Freshness::After(session), "read: after a position"),
            _ if leader.is_some() => (Freshness::Latest, "read: latest, on the leader"),
            _ => (Freshness::Latest, "read: latest, on a follower"),
        };
        let (replies, sent) =
            (Arc::clone(&self.replies), self.groups[&group].history.send(self.agenda.now));
        let Some(process) = self.enter(to) else {
            return;
        };
        let shown = process.replicas.get(&group).map(|replica| Arc::clone(&replica.shown));
        let done = move |outcome: Result<u64, _>| {
            let outcome = outcome.map(|index| Answered::Read {
                freshness,
                index,
                values: shown.unwrap().lock().state.values,
            });
            replies.lock().push(Reply {
                client,
                turn,
                sent,
                write: None,
                acked: None,
                event,
                outcome,
            });
        };
        process.node.read(group, freshness, PATIENCE, Box::new(done));
    }
}
