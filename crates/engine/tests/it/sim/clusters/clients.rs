//! Clients that write and read on any node. A write is repeated until it is acknowledged.

use super::history::{Read, Written};
use super::host::BOUNDED;
use super::network::Millis;
use super::world::World;
use crate::crash::change::Change;
use crate::crash::step::Step;
use crate::crash::world::{Collection, World as Shape};
use crate::fixture::{NAME, range};
use crate::sim::draw::IDS;
use crate::sim::events::of_step;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;
use vicinal_engine::{Consistency, Count, Done, Get, WriteOutcome};
use vicinal_types::{Cancel, Error, ErrorKind, Ids, NodeId, RequestId, Result, ShardId};

#[rustfmt::skip]
pub(super) const EVENTS: &[&str] = &[
    "insert", "upsert", "conditional upsert", "delete", "delete by filter", "update",
    "conditional update", "update by filter",
    "write on a node without a replica", "write retried", "write answered twice",
    "update meets the drop of its column",
    "strong read", "session read", "bounded read", "eventual read", "old state read",
];

/// Writes that may be without an outcome at once.
const OPEN_MAX: usize = 6;

/// A client waits this long before it sends its write to another node.
const PATIENCE: Millis = 2_000;

pub(super) struct Clients {
    requests: Vec<Request>,
    /// The places of the requests that have no outcome yet.
    pub(super) open: Vec<usize>,
    sender: Sender<Answer>,
    answers: Receiver<Answer>,
}

struct Request {
    change: Change,
    columns: Vec<String>,
    /// The latest position of each shard that clients had seen when it began.
    after: Vec<(ShardId, u64)>,
    next_attempt: Option<Millis>,
    outcome: Option<WriteOutcome>,
}

enum Answer {
    Write(usize, Result<WriteOutcome>),
    Fresh(Asked, Result<Vec<(ShardId, u64)>>),
}

/// A read that waits for its replica.
struct Asked {
    node: NodeId,
    shard: ShardId,
    level: &'static str,
    /// The position that its level promises.
    promised: u64,
}

impl Default for Clients {
    fn default() -> Self {
        let (sender, answers) = mpsc::channel();
        Self { requests: Vec::new(), open: Vec::new(), sender, answers }
    }
}

impl Clients {
    /// A callback that passes its result on to the next tick.
    fn done<T>(&self, wrap: impl FnOnce(Result<T>) -> Answer + Send + 'static) -> Done<T> {
        let sender = self.sender.clone();
        // The receiver is gone when the run ends.
        Box::new(move |result| drop(sender.send(wrap(result))))
    }
}

impl World {
    pub(super) fn tick_clients(&mut self) {
        while let Ok(answer) = self.clients.answers.try_recv() {
            match answer {
                Answer::Write(at, Ok(outcome)) => self.acknowledge(at, outcome),
                Answer::Write(at, Err(error)) => self.refuse(at, &error),
                Answer::Fresh(asked, Ok(positions)) => self.read(&asked, positions[0].1),
                Answer::Fresh(_, Err(error)) => check_cause(&error),
            }
        }
        if self.now < self.calm_at && !self.history.owners.is_empty() {
            if self.clients.open.len() < OPEN_MAX && self.draw.one_in(4) {
                self.draw_write();
            }
            if self.draw.one_in(8) {
                self.ask();
            }
        }
        for at in self.clients.open.clone() {
            if self.clients.requests[at].next_attempt.is_none_or(|next| next <= self.now) {
                self.attempt(at);
            }
        }
    }

    pub(super) fn begin_write(&mut self, change: Change) {
        let columns = self.columns.live.keys().cloned().collect();
        let seen = |shard| (shard, self.history.seen_by(self.now, shard));
        let after = self.history.shards().into_iter().map(seen).collect();
        let at = self.clients.requests.len();
        self.note(format_args!("write {at}: {change:?}"));
        self.clients.open.push(at);
        let request = Request { change, columns, after, next_attempt: None, outcome: None };
        self.clients.requests.push(request);
    }

    /// Notes all rows of a node's replica, with its position. None if it has none that can answer.
    pub(super) fn read_replica(&mut self, node: NodeId, shard: ShardId) -> Option<u64> {
        let part = self.collection(node)?.part(&[shard]);
        let fresh = |done| part.fresh(&[shard], Consistency::Eventual, Duration::ZERO, done);
        let index = at_once(fresh).ok()?[0].1;
        let (ids, columns) = (Ids::Int(range(0..IDS)), vec!["**".to_owned()]);
        let batch = part.get(&Get { ids, columns, partial_ok: false }, &Cancel::never());
        let count = at_once(|done| part.count(&Count::default(), Cancel::never(), done));
        let (batch, count) = match batch.and_then(|batch| Ok((batch.rows, count?))) {
            Ok(both) => both,
            Err(_) if self.hosts[&node].is_troubled => return None,
            Err(error) => panic!("node {node} cannot read shard {shard}: {error}"),
        };
        let rows = self.columns.rows(&batch, &part.spec.schema);
        assert_eq!(count, rows.len() as u64, "an id has two rows in shard {shard} on node {node}");
        let place = format!("node {node} at {} ms", self.now);
        self.history.reads.push(Read { place, shard, index, rows });
        self.history.see(self.now, (shard, index));
        Some(index)
    }

    fn draw_write(&mut self) {
        let extras = self.columns.scalar_names().map(|name| (name.clone(), 0)).collect();
        let collections =
            [(NAME.to_owned(), Collection { extras, ..Collection::default() })].into();
        let step = self.draw.write(&Shape { collections, ..Shape::default() }, NAME);
        self.trace.count(of_step(&step));
        let Step::Write { change, .. } = step else { panic!("{step:?} is no write") };
        self.begin_write(change);
    }

    fn attempt(&mut self, at: usize) {
        // An update of a dropped column cannot be repeated. Nobody can see whether it happened.
        if let Change::UpdateWhere(_, name, _) = &self.clients.requests[at].change
            && !self.columns.live.contains_key(name)
        {
            self.history.unknown.insert(name.clone());
            self.trace.count("update meets the drop of its column");
            return self.clients.open.retain(|open| *open != at);
        }
        let Some((node, engine)) = self.any_serving() else { return };
        let request = &mut self.clients.requests[at];
        let Some(write) = self.columns.write(&engine, &request.change, &request.columns) else {
            return;
        };
        if request.next_attempt.replace(self.now + PATIENCE).is_some() {
            self.trace.count("write retried");
        }
        self.note(format_args!("write {at} goes to node {node}"));
        let collection = engine.collection("", NAME).expect("the write was made for it");
        let routes = collection.routes().expect("it is not dropped");
        if routes.iter().all(|it| !it.nodes.contains(&node) && !it.away.contains(&node)) {
            self.trace.count("write on a node without a replica");
        }
        let id = RequestId((at as u128).to_le_bytes());
        collection.write(write, Some(id), self.clients.done(move |it| Answer::Write(at, it)));
    }

    fn refuse(&mut self, at: usize, error: &Error) {
        self.note(format_args!("write {at} fails: {error}"));
        let next = self.now + self.draw.within(20..400);
        let request = &mut self.clients.requests[at];
        request.next_attempt = Some(next);
        let has_lost_column = matches!(&request.change, Change::UpdateWhere(_, name, _)
            if !self.columns.live.contains_key(name));
        if !has_lost_column {
            check_cause(error);
        }
    }

    fn acknowledge(&mut self, at: usize, outcome: WriteOutcome) {
        self.note(format_args!("write {at} is done: {outcome:?}"));
        let request = &mut self.clients.requests[at];
        if let Some(first) = &request.outcome {
            assert_eq!(outcome, *first, "write {at} has two outcomes");
            return self.trace.count("write answered twice");
        }
        for (shard, index) in &outcome.positions {
            let is_later = request.after.iter().all(|(of, seen)| of != shard || seen < index);
            assert!(is_later, "write {at} is at {index} of shard {shard}, before an older answer");
            self.history.see(self.now, (*shard, *index));
        }
        request.outcome = Some(outcome.clone());
        let (change, columns) = (request.change.clone(), request.columns.clone());
        self.history.writes.push(Written { change, columns, outcome });
        self.clients.open.retain(|open| *open != at);
        // A client may also repeat a write whose answer it has missed.
        if self.now < self.calm_at && self.draw.one_in(10) {
            self.attempt(at);
        }
    }

    /// Begins a read at any level, on any replica.
    fn ask(&mut self) {
        let Some((node, _)) = self.any_serving() else { return };
        let Some(collection) = self.collection(node) else { return };
        let shard = self.draw.pick(&self.history.shards());
        let latest = self.history.seen_by(self.now, shard);
        let bounded = self.history.seen_by(self.now.saturating_sub(BOUNDED + 1), shard);
        let (level, consistency, promised) = self.draw.pick(&[
            ("strong read", Consistency::Strong, latest),
            ("session read", Consistency::Session(vec![(shard, latest)]), latest),
            ("bounded read", Consistency::Bounded, bounded),
            ("eventual read", Consistency::Eventual, 0),
        ]);
        let asked = Asked { node, shard, level, promised };
        let done = self.clients.done(move |fresh| Answer::Fresh(asked, fresh));
        collection.fresh(&[shard], consistency, Duration::from_secs(3), done);
    }

    fn read(&mut self, &Asked { node, shard, level, promised }: &Asked, fresh: u64) {
        assert!(fresh >= promised, "{level} of shard {shard} on node {node}: {fresh} < {promised}");
        self.note(format_args!("node {node}: {level} of shard {shard} at {fresh}"));
        let latest = self.history.seen_by(self.now, shard);
        if let Some(index) = self.read_replica(node, shard) {
            self.trace.count(level);
            if index < latest {
                self.trace.count("old state read");
            }
        }
    }
}

/// Panics unless a later attempt could succeed.
pub(super) fn check_cause(error: &Error) {
    let passing = [ErrorKind::Unavailable, ErrorKind::Exhausted, ErrorKind::Deadline];
    assert!(passing.contains(&error.kind()), "{:?}: {error}", error.kind());
}

/// The result of a call that an engine without threads answers before it returns.
fn at_once<T: Send + 'static>(call: impl FnOnce(Done<T>)) -> Result<T> {
    let (sender, receiver) = mpsc::channel();
    call(Box::new(move |result| drop(sender.send(result))));
    receiver.try_recv().expect("an answer at once")
}
