//! Clients that write and read on any node. A write is repeated until it is acknowledged.

use super::history::{Read, Written};
use super::host::BOUNDED;
use super::network::Millis;
use super::run::Setting;
use super::tenants::{get_all, ids_of_one_tenant, of_one_tenant, of_tenant};
use super::world::World;
use crate::crash::change::{Change, Filter};
use crate::crash::step::Step;
use crate::crash::world::{Collection, World as Shape, counts};
use crate::fixture::{NAME, range};
use crate::sim::draw::IDS;
use crate::sim::events::of_step;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;
use vicinal_engine::{Consistency, Count, Done, WriteOutcome};
use vicinal_types::{Cancel, Error, ErrorKind, NodeId, RequestId, Result, ShardId};

#[rustfmt::skip]
pub(super) const EVENTS: &[&str] = &[
    "insert", "upsert", "conditional upsert", "delete", "delete by filter", "update",
    "conditional update", "update by filter",
    "write on a node without a replica", "write retried", "write answered twice",
    "update meets the drop of its column",
    "dropped key meets a node that still has it", "rights checked",
    "strong read", "session read", "bounded read", "eventual read", "old state read",
];

/// Writes that may be without an outcome at once.
const OPEN_MAX: usize = 6;

/// A client waits this long before it sends its write to another node.
const PATIENCE: Millis = 2_000;

/// The time in which a node that has started hears from the others.
const FIRST_REPORTS: Millis = 300;

/// Rows that no read may find. The filters of clients leave negative ids alone.
pub(super) const EXPIRED: i64 = -1;
pub(super) const WRITTEN_TO_A_COPY: i64 = -2;

pub(super) struct Clients {
    /// The version of the rights after the last change that was acknowledged.
    pub(super) rights: u64,
    /// The nodes on which a request waits for the check of its rights.
    admitting: BTreeSet<NodeId>,
    requests: Vec<Request>,
    /// The places of the requests that have no outcome yet.
    pub(super) open: Vec<usize>,
    /// The voters of each shard, as of its creation or the last write that most of them had.
    pub(super) voters: BTreeMap<ShardId, u32>,
    /// The writes from this place on began when every node knew of `sync_strict`.
    pub(super) first_strict: usize,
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
    /// The positions of its answers that came before a majority had it.
    early: Vec<(ShardId, u64)>,
}

enum Answer {
    Write(usize, Result<WriteOutcome>),
    Fresh(Asked, Result<Vec<(ShardId, u64)>>),
    /// A node may check a request's rights. It began after the change to that version.
    Admitted(NodeId, u64, Result<()>),
    /// The outcome of an update of the expired row.
    Revived(Result<WriteOutcome>),
}

/// A read that waits for its replica.
struct Asked {
    node: NodeId,
    shard: ShardId,
    level: &'static str,
    /// The position of each shard that its level promises.
    promised: Vec<(ShardId, u64)>,
    /// The version of the rights that it promises.
    rights: u64,
    began: Millis,
}

impl Default for Clients {
    fn default() -> Self {
        let (sender, answers) = mpsc::channel();
        let (requests, open, admitting) = (Vec::new(), Vec::new(), BTreeSet::new());
        let voters = BTreeMap::new();
        Self { rights: 0, admitting, requests, open, voters, first_strict: 0, sender, answers }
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
        self.watch_splits();
        if !self.is_strict_everywhere() {
            self.clients.first_strict = usize::MAX;
        } else if self.clients.first_strict == usize::MAX {
            self.clients.first_strict = self.clients.requests.len();
        }
        while let Ok(answer) = self.clients.answers.try_recv() {
            match answer {
                Answer::Write(at, Ok(outcome)) => self.acknowledge(at, outcome),
                Answer::Write(at, Err(error)) => self.refuse(at, &error),
                Answer::Fresh(asked, Ok(positions)) => self.read(&asked, positions[0].1),
                Answer::Fresh(_, Err(error)) => check_cause(&error),
                Answer::Revived(outcome) => {
                    assert!(!outcome.is_ok_and(|it| it.replaced > 0), "an expired row is updated");
                }
                Answer::Admitted(node, rights, outcome) => {
                    self.clients.admitting.remove(&node);
                    match outcome {
                        Ok(()) => self.check_rights(node, rights),
                        Err(error) => check_cause(&error),
                    }
                }
            }
        }
        if self.now < self.calm_at && !self.history.slots.is_empty() {
            if self.clients.open.len() < OPEN_MAX && self.draw.one_in(self.write_one_in) {
                self.draw_write();
            }
            if self.draw.one_in(8)
                && let Some((node, _)) = self.any_serving()
            {
                self.ask(node);
            }
            self.try_dropped_keys();
        }
        for at in self.clients.open.clone() {
            if self.clients.requests[at].next_attempt.is_none_or(|next| next <= self.now) {
                self.attempt(at);
            }
        }
    }

    /// Returns the write's place among all.
    pub(super) fn begin_write(&mut self, change: Change) -> usize {
        let change =
            if self.spec.schema.shard_key().is_some() { of_one_tenant(change) } else { change };
        let columns = self.columns.live.keys().cloned().collect();
        let seen = |shard| (shard, self.history.seen_by(self.now, shard));
        let after = self.history.shards().into_iter().map(seen).collect();
        let at = self.clients.requests.len();
        self.note(format_args!("write {at}: {change:?}"));
        self.clients.open.push(at);
        let request = Request {
            change,
            columns,
            after,
            next_attempt: None,
            outcome: None,
            early: Vec::new(),
        };
        self.clients.requests.push(request);
        at
    }

    /// Notes all rows of a node's replica, with its position. None if it has none that can answer.
    pub(super) fn read_replica(&mut self, node: NodeId, shard: ShardId) -> Option<u64> {
        let part = self.collection(node)?.part(&[shard]);
        let fresh = |done| part.fresh(&[shard], Consistency::Eventual, Duration::ZERO, done);
        let index = at_once(fresh).ok()?[0].1;
        let slots = part.routes().ok()?.iter().find(|route| route.shard == shard)?.slots;
        let count = at_once(|done| part.count(&Count::default(), Cancel::never(), done));
        let may_split = self.asked_shards().max(part.spec.shards) as usize > self.settled_shards;
        let (batches, count) = match get_all(&part, range(0..IDS)).and_then(|all| Ok((all, count?)))
        {
            Ok(both) => both,
            Err(_) if self.hosts[&node].is_troubled => return None,
            // The replica and its catalogue take the last step of a split one after the other.
            Err(error) if may_split && error.retry_hint().is_some() => return None,
            Err(error) if self.store.as_ref().is_some_and(|it| it.excuses(&error, self.now)) => {
                return None;
            }
            Err(error) => panic!("node {node} cannot read shard {shard}: {error}"),
        };
        let rows = batches.iter().flat_map(|batch| self.columns.rows(batch, &part.spec.schema));
        let rows = BTreeMap::from_iter(rows);
        if count != rows.len() as u64 {
            let found = get_all(&part, vec![WRITTEN_TO_A_COPY, EXPIRED]).expect("it was just read");
            assert!(
                found.iter().all(|of| of.ids.is_empty()),
                "node {node} has {found:?}: expired, or written to a copy"
            );
        }
        assert_eq!(count, rows.len() as u64, "an id has two rows in shard {shard} on node {node}");
        let place = format!("node {node} at {} ms", self.now);
        self.history.reads.push(Read { place, shard, slots, index, rows });
        self.history.see(self.now, (shard, index));
        Some(index)
    }

    /// Sends a node an update of the row that has expired. It must not find that row.
    pub(super) fn try_to_revive(&mut self, node: NodeId) {
        let Some(engine) = self.hosts[&node].serving(self.now) else { return };
        let write =
            Change::Update(vec![EXPIRED], 0, None).write(engine, NAME).expect("it is there");
        let collection = engine.collection("", NAME).expect("it is there");
        of_tenant(collection, &[EXPIRED]).write(write, None, self.clients.done(Answer::Revived));
    }

    /// Repeats the writes that were only acknowledged early, to learn their outcomes.
    pub(super) fn repeat_early_writes(&mut self) {
        for (at, request) in self.clients.requests.iter_mut().enumerate() {
            if !request.early.is_empty()
                && request.outcome.is_none()
                && !self.clients.open.contains(&at)
            {
                request.next_attempt = None;
                self.clients.open.push(at);
            }
        }
    }

    /// Repeats one of the last writes, as a client does that has waited long for its answer.
    pub(super) fn repeat_a_write(&mut self) {
        let count = self.clients.requests.len() as u64;
        let at = usize::try_from(self.draw.within(count.saturating_sub(30)..count)).expect("few");
        if self.clients.requests[at].outcome.is_some() {
            self.attempt(at);
        }
    }

    /// Begins an update of a column that is about to be dropped. By chance they would rarely meet.
    pub(super) fn race_with_drop(&mut self, column: &str) {
        if self.columns.scalar_names().any(|name| name == column) {
            let filter = Filter { ids: 0..50, is_odd: true };
            let at = self.begin_write(Change::UpdateWhere(filter, column.to_owned(), 1));
            self.attempt(at);
        }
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
        if routes.iter().any(|it| it.leader == Some(node)) {
            self.endanger_early_write(node);
        }
        let id = RequestId((at as u128).to_le_bytes());
        let ids = ids_of_one_tenant(&self.clients.requests[at].change);
        of_tenant(collection, ids).write(
            write,
            Some(id),
            self.clients.done(move |it| Answer::Write(at, it)),
        );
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
        self.check_copies(&outcome, at >= self.clients.first_strict);
        let request = &mut self.clients.requests[at];
        if outcome.copies.is_some_and(|copies| copies.is_pending) {
            request.early.extend(outcome.positions);
            self.trace.count("write acknowledged early");
            return self.clients.open.retain(|open| *open != at);
        }
        if let Some(first) = &request.outcome {
            let indexes =
                |of: &WriteOutcome| BTreeSet::from_iter(of.positions.iter().map(|of| of.1));
            assert_eq!(
                (counts(&outcome), indexes(&outcome)),
                (counts(first), indexes(first)),
                "write {at} has two outcomes"
            );
            if outcome.positions != first.positions {
                self.trace.count("write answered before and after a split");
            }
            return self.trace.count("write answered twice");
        }
        for (shard, index) in &outcome.positions {
            let is_later = request.after.iter().all(|(of, seen)| of != shard || seen < index);
            assert!(is_later, "write {at} is at {index} of shard {shard}, before an older answer");
            self.history.see(self.now, (*shard, *index));
        }
        // A retry tells the position of the first attempt, unless that was lost.
        let is_kept = |(_, index): &(_, u64)| request.early.iter().any(|(_, early)| index <= early);
        if !request.early.is_empty() && !outcome.positions.iter().any(is_kept) {
            assert!(!matches!(self.setting, Setting::Calm), "write {at} is lost without a fault");
            self.trace.count("early write lost");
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

    /// Sends a request to each node that has not heard of the last change of rights. As in the
    /// server, the node refreshes its catalogue before it checks them.
    fn try_dropped_keys(&mut self) {
        let rights = self.clients.rights;
        for (node, host) in &self.hosts {
            let engine = host.serving(self.now).filter(|it| it.access_version() < rights);
            if let Some(engine) = engine.filter(|_| self.clients.admitting.insert(*node)) {
                self.trace.count("dropped key meets a node that still has it");
                let node = *node;
                let done = self.clients.done(move |it| Answer::Admitted(node, rights, it));
                engine.fresh_catalogue(Duration::from_secs(3), done);
            }
        }
    }

    fn check_rights(&mut self, node: NodeId, promised: u64) {
        let Some(engine) = self.hosts[&node].serving(self.now).filter(|_| promised > 0) else {
            return;
        };
        let has = engine.access_version();
        assert!(has >= promised, "node {node} takes a dropped key: rights {has} < {promised}");
        self.trace.count("rights checked");
    }

    /// Begins a read at any level, on a node's replica.
    pub(super) fn ask(&mut self, node: NodeId) {
        let Some(collection) = self.collection(node) else { return };
        let shard = self.draw.pick(&self.history.shards());
        let seen = |time| {
            let shards = self.history.shards().into_iter();
            Vec::from_iter(shards.map(|shard| (shard, self.history.seen_by(time, shard))))
        };
        let (latest, bounded) = (seen(self.now), seen(self.now.saturating_sub(BOUNDED + 1)));
        let session = latest.iter().copied().filter(|(_, index)| *index > 0).collect();
        let (level, consistency, promised) = self.draw.pick(&[
            ("strong read", Consistency::Strong, latest.clone()),
            ("session read", Consistency::Session(session), latest),
            ("bounded read", Consistency::Bounded, bounded),
            ("eventual read", Consistency::Eventual, Vec::new()),
        ]);
        let rights = if consistency == Consistency::Strong { self.clients.rights } else { 0 };
        let asked = Asked { node, shard, level, promised, rights, began: self.now };
        let done = self.clients.done(move |fresh| Answer::Fresh(asked, fresh));
        collection.fresh(&[shard], consistency, Duration::from_secs(3), done);
    }

    fn read(&mut self, asked: &Asked, fresh: u64) {
        let &Asked { node, shard, level, promised: ref all, rights, began } = asked;
        let promised = all.iter().find(|(of, _)| *of == shard).map_or(0, |(_, index)| *index);
        assert!(fresh >= promised, "{level} of shard {shard} on node {node}: {fresh} < {promised}");
        self.note(format_args!("node {node}: {level} of shard {shard} at {fresh}"));
        self.check_rights(node, rights);
        let host = &self.hosts[&node];
        // A node knows nothing of its clock before it has heard another, and a strong read needs one.
        let is_unwarned = level != "strong read" && began < host.started_at + FIRST_REPORTS;
        if self.spec.ttl.is_some()
            && host.has_wrong_clock()
            && (began <= host.clock_set_at || is_unwarned)
        {
            return;
        }
        let latest = self.history.seen_by(self.now, shard);
        if let Some(index) = self.read_replica(node, shard) {
            self.history.check_children(self.history.reads.last().expect("it was just read"), all);
            self.trace.count(level);
            self.follow_feed(node, shard);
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
pub(super) fn at_once<T: Send + 'static>(call: impl FnOnce(Done<T>)) -> Result<T> {
    let (sender, receiver) = mpsc::channel();
    call(Box::new(move |result| drop(sender.send(result))));
    receiver.try_recv().expect("an answer at once")
}
