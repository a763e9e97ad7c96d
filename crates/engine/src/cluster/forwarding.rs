//! Takes a command to its group's leader, and to the next leader if that one fails.
//!
//! The command has a request id, so it does one thing however often it arrives. It is sent again as
//! soon as another node leads, because a leader whose disk hangs never answers. It goes through a third
//! node if only that one reaches the leader.

use super::leading::{Applied, Verdict};
use super::{Cluster, named, title};
use crate::journal::Journal;
use crate::peers::format::{Call, from_json};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_shard::Reply;
use vicinal_shard::command::format;
use vicinal_types::{Cancel, CollectionId, Error, ErrorKind, GroupId, NodeId, Result};

/// A living leader gets this long to apply a command. A delete by filter may read a large shard.
const ANSWER_MAX: Duration = Duration::from_secs(120);

/// A node without a majority keeps a command for this many election times. The other nodes have
/// new leaders by then, and many clients go there only after a refusal.
const CUT_OFF_ELECTIONS: u32 = 3;

/// A command follows this many hints at once. After that it waits for the keeper's next round.
const HINTS_MAX: usize = 3;

/// The commands on their way.
pub(super) struct Forwarded {
    bytes_max: usize,
    /// Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    last: u64,
    bytes: usize,
    all: BTreeMap<u64, Pending>,
    is_closed: bool,
}

struct Pending {
    collection: CollectionId,
    group: GroupId,
    command: Bytes,
    done: Reply<Applied>,
    began: Instant,
    attempts: usize,
    /// The node of the last attempt, until it answers.
    asked: Option<NodeId>,
    /// Attempts that may be applied, though they have given no outcome.
    unknown: usize,
    last_failure: Option<Error>,
    journal: Option<Arc<Journal>>,
    cancel: Option<Cancel>,
    /// It has come from another node, and takes no second way round.
    is_relayed: bool,
}

impl Forwarded {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { bytes_max, state: Mutex::default() }
    }

    fn add(&self, pending: Pending) -> Option<u64> {
        let mut state = self.state.lock();
        let (bytes, max) = (state.bytes, self.bytes_max);
        let refusal = if state.is_closed {
            Error::unavailable("this node is stopping; ask another one")
        } else if bytes > 0 && bytes + pending.command.len() > max {
            Error::exhausted(format!(
                "{bytes} bytes of writes wait for their leaders in this node, the limit is {max}; retry later"
            ))
        } else {
            (state.last, state.bytes) = (state.last + 1, bytes + pending.command.len());
            let id = state.last;
            state.all.insert(id, pending);
            return Some(id);
        };
        drop(state);
        (pending.done)(Err(refusal));
        None
    }

    fn take(&self, id: u64) -> Option<Pending> {
        let mut state = self.state.lock();
        let pending = state.all.remove(&id)?;
        state.bytes -= pending.command.len();
        Some(pending)
    }

    fn with<T>(&self, id: u64, work: impl FnOnce(&mut Pending) -> T) -> Option<T> {
        self.state.lock().all.get_mut(&id).map(work)
    }

    /// Whether a command has been on its way for so long.
    pub(super) fn has_waited(&self, time: Duration, now: Instant) -> bool {
        self.state.lock().all.values().next().is_some_and(|oldest| now >= oldest.began + time)
    }

    /// Ends all commands, and takes no more.
    pub(super) fn close(&self) {
        let closed = State { is_closed: true, ..State::default() };
        let before = std::mem::replace(&mut *self.state.lock(), closed);
        for pending in before.all.into_values() {
            pending.fail(Error::unavailable("this node stopped before the write was done"));
        }
    }
}

impl Pending {
    fn fail(self, error: Error) {
        (self.done)(Err(match self.unknown {
            0 => error,
            _ => Error::unavailable(format!(
                "{error}; the write may still happen, so repeat it with the same request id"
            ))
            .because(error.reason())
            .in_doubt(),
        }));
    }
}

impl Cluster {
    /// Has a command applied by its group's leader, wherever that is. The catalogue's commands name
    /// the default collection.
    pub(crate) fn submit(
        self: &Arc<Self>,
        place: (CollectionId, GroupId),
        command: Bytes,
        done: Reply<Applied>,
    ) {
        self.submit_for(place, command, (None, None), done);
    }

    /// Like [`submit`](Self::submit), for a request. Its journal gets the attempts, and its `Cancel`
    /// ends the trial of a filter. Another node learns only the deadline.
    pub(crate) fn submit_for(
        self: &Arc<Self>,
        place: (CollectionId, GroupId),
        command: Bytes,
        (journal, cancel): (Option<Arc<Journal>>, Option<Cancel>),
        done: Reply<Applied>,
    ) {
        self.send_off(Pending { journal, cancel, ..self.pending(place, command, done) });
    }

    /// Takes the command of a node that does not reach the leader.
    pub(super) fn relay(
        self: &Arc<Self>,
        group: GroupId,
        command: Bytes,
        cancel: Option<Cancel>,
        done: impl FnOnce(Verdict) + Send + 'static,
    ) {
        let collection = format::decode(&command).ok().map(|(envelope, _)| envelope.collection);
        let Some(collection) = collection.filter(|it| self.nodes_of(*it, group).is_some()) else {
            return self.lead(group, command, cancel, done);
        };
        let done = |applied: Result<Applied>| {
            done(match applied {
                Ok(applied) => Verdict::Applied(applied),
                Err(error) if error.kind() == ErrorKind::Unavailable => {
                    Verdict::Unknown(error.into())
                }
                Err(error) => Verdict::Refused(error.into()),
            });
        };
        let pending = self.pending((collection, group), command, Box::new(done));
        self.send_off(Pending { cancel, is_relayed: true, ..pending });
    }

    fn pending(
        &self,
        (collection, group): (CollectionId, GroupId),
        command: Bytes,
        done: Reply<Applied>,
    ) -> Pending {
        Pending {
            collection,
            group,
            command,
            done,
            began: self.clock.now(),
            attempts: 0,
            asked: None,
            unknown: 0,
            last_failure: None,
            journal: None,
            cancel: None,
            is_relayed: false,
        }
    }

    fn send_off(self: &Arc<Self>, pending: Pending) {
        if let Some(id) = self.forwarded.add(pending) {
            self.push_on(id, None);
        }
    }

    /// Repeats or ends the commands that are waiting. Call this every few tens of milliseconds.
    pub(super) fn forward_again(self: &Arc<Self>) {
        let ids: Vec<_> = self.forwarded.state.lock().all.keys().copied().collect();
        ids.into_iter().for_each(|id| self.push_on(id, None));
    }

    /// The nodes that have a replica of a group. None if its collection was dropped.
    fn nodes_of(&self, collection: CollectionId, group: GroupId) -> Option<Vec<NodeId>> {
        if group == GroupId::CATALOGUE {
            return Some(self.peers.roster().nodes.keys().copied().collect());
        }
        let names = self.catalogue.names();
        let place = names.numbered(collection)?.places().iter().find(|it| it.group == group)?;
        Some(place.copies.nodes())
    }

    fn push_on(self: &Arc<Self>, id: u64, hint: Option<NodeId>) {
        let facts = |it: &mut Pending| {
            (it.collection, it.group, it.began, it.attempts, it.asked, it.is_relayed)
        };
        let Some((collection, group, began, attempts, asked, is_relayed)) =
            self.forwarded.with(id, facts)
        else {
            return;
        };
        let Some(nodes) = self.nodes_of(collection, group) else {
            let dropped = match self.catalogue.names().numbered(collection) {
                Some(_) => Error::unavailable(format!("shard {group} was given up; retry")),
                None => Error::not_found("the collection was dropped before the write was done"),
            };
            return self.forwarded.take(id).map_or((), |it| {
                (it.done)(Err(if it.unknown > 0 { dropped.in_doubt() } else { dropped }))
            });
        };
        // Before each attempt, because a node that has just started knows no other clock yet.
        if group != GroupId::CATALOGUE
            && let Err(error) = self.check_clock(collection)
        {
            return self.forwarded.take(id).map_or((), |it| it.fail(error));
        }
        let leader = hint.or_else(|| self.leader_of(group, &nodes));
        let is_apart = !is_relayed && leader.is_none_or(|leader| !self.reaches(leader));
        let relay = is_apart
            .then(|| self.way_round(leader.as_ref().map_or(&nodes, slice::from_ref)))
            .flatten();
        let leader = relay.or(leader);
        let waited = self.clock.now().saturating_duration_since(began);
        let is_with_leader = asked.is_some() && asked == leader;
        let limit = if is_with_leader { ANSWER_MAX } else { self.patience() };
        if waited >= limit || self.waits_in_vain(waited, leader) {
            return self.give_up(id, &nodes);
        }
        // Without a known leader the replicas are asked in turn. They may know it.
        let any = || nodes.get(attempts % nodes.len().max(1)).copied().filter(|_| asked.is_none());
        if let Some(to) = leader.or_else(any).filter(|_| !is_with_leader) {
            self.attempt((id, attempts), to, relay.is_some());
        }
    }

    /// Whether this node reaches neither the leader nor a majority, and the command has had its time.
    fn waits_in_vain(&self, waited: Duration, leader: Option<NodeId>) -> bool {
        waited >= self.setting(|options| options.election) * CUT_OFF_ELECTIONS
            && leader.is_none_or(|leader| !self.reaches(leader))
            && self.check_reaches_majority().is_err()
    }

    fn attempt(self: &Arc<Self>, (id, attempts): (u64, usize), to: NodeId, is_relayed: bool) {
        let begin = |it: &mut Pending| {
            // Another thread may have made this attempt meanwhile.
            (it.attempts == attempts).then(|| {
                (it.attempts, it.asked, it.unknown) = (attempts + 1, Some(to), it.unknown + 1);
                (it.group, it.command.clone(), it.journal.clone(), it.cancel.clone())
            })
        };
        let Some((group, command, journal, cancel)) = self.forwarded.with(id, begin).flatten()
        else {
            return;
        };
        journal.inspect(|journal| journal.note_attempt(group, to));
        let cluster = Arc::clone(self);
        let settle = move |verdict| cluster.settle(id, attempts + 1, verdict);
        if to == self.peers.own() {
            return self.lead(group, command, cancel, settle);
        }
        metrics::counter!("vicinal_writes_forwarded_total").increment(1);
        let cluster = Arc::clone(self);
        let reply = move |answer: Result<Bytes>| {
            answer.iter().for_each(|_| cluster.links.note_answer(to));
            let verdict = answer.and_then(|bytes| from_json(&bytes));
            settle(verdict.unwrap_or_else(|error| Verdict::Unknown(error.into())));
        };
        let within = cancel.filter(|it| it.deadline().is_some()).map(|it| it.time_left());
        let call = Call::Propose { group, within, is_relayed, command };
        self.peers.call(to, &call, ANSWER_MAX, Box::new(reply));
    }

    fn settle(self: &Arc<Self>, id: u64, attempt: usize, verdict: Verdict) {
        if !matches!(verdict, Verdict::Unknown(_)) {
            self.forwarded.with(id, |it| it.unknown -= 1);
        }
        let take = || self.forwarded.take(id);
        let (failure, hint) = match verdict {
            Verdict::Applied(applied) => return take().map_or((), |it| (it.done)(Ok(applied))),
            Verdict::Failed(failure) => {
                return take().map_or((), |it| (it.done)(Err(failure.into())));
            }
            Verdict::Refused(failure) => return take().map_or((), |it| it.fail(failure.into())),
            Verdict::Later(failure, hint) => (failure, hint),
            Verdict::Unknown(failure) => (failure, None),
        };
        let note = |it: &mut Pending| {
            it.last_failure = Some(failure.into());
            it.asked.take_if(|_| it.attempts == attempt).is_some()
        };
        let was_last = self.forwarded.with(id, note) == Some(true);
        if was_last && hint.is_some() && attempt <= HINTS_MAX {
            self.push_on(id, hint);
        }
    }

    fn give_up(&self, id: u64, nodes: &[NodeId]) {
        let Some(mut pending) = self.forwarded.take(id) else { return };
        let away: Vec<_> =
            nodes.iter().copied().filter(|it| !self.peers.board.is_alive(*it)).collect();
        let (title, own) = (title(pending.group), self.peers.own());
        let error = match (pending.last_failure.take(), self.leader_of(pending.group, nodes)) {
            (Some(error), Some(leader)) if !away.contains(&leader) => error,
            _ if away.is_empty() => {
                Error::unavailable(format!("{title} has no leader that answers; retry"))
            }
            _ => Error::unavailable(format!(
                "{title} has no leader that node {own} can reach, and it hears nothing from {}; bring a majority back, or ask a node that reaches one",
                named(&away)
            )),
        };
        pending.fail(error);
    }
}
