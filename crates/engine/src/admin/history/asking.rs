//! Asks the nodes that have a collection's files, and waits for their answers.

use super::asks::{Ask, Sealed};
use crate::catalogue::Restored;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::peers::format::{Call, from_json, to_json};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::Duration;
use vicinal_shard::Reply;
use vicinal_storage::LogPosition;
use vicinal_types::{Cancel, Error, GroupId, NodeId, Result, SlotRange};

/// Asks that are under way at once. Each may hold a few megabytes.
const AT_ONCE_MAX: usize = 16;

/// The longest pause before a node is asked again. The first is a millisecond.
pub(super) const PAUSE_MAX: Duration = Duration::from_millis(50);

/// A node that keeps answering "ask again" is given up after this time.
const UNREADY_MAX: Duration = Duration::from_secs(600);

/// The longest time for one answer. Checking a large shard takes hours.
const ANSWER_MAX: Duration = Duration::from_secs(24 * 3_600);

/// A shard on one node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Replica {
    pub(super) node: NodeId,
    pub(super) group: GroupId,
    pub(super) slots: SlotRange,
}

/// The leases of one clone or undo, on all nodes. They end with this.
pub(super) struct Leases<'a> {
    engine: &'a Engine,
    pub(super) prefix: String,
    /// A command may yet come for their files, so they are left to run out.
    pub(super) are_left: bool,
}

impl Leases<'_> {
    /// The name of a shard's lease and of its staged folder.
    pub(super) fn folder(&self, slots: SlotRange) -> String {
        Restored::new(self.prefix.clone(), &[(slots, LogPosition::default())]).folder(slots)
    }
}

impl Drop for Leases<'_> {
    fn drop(&mut self) {
        let (engine, ask) = (self.engine, Ask::Release { prefix: self.prefix.clone() });
        let cancel = engine.cluster().within(UNREADY_MAX);
        // If this is lost, they end by themselves.
        for node in engine
            .cluster()
            .all_nodes()
            .into_iter()
            .filter(|_| !self.are_left && !std::thread::panicking())
        {
            engine.send_ask(node, &ask, &cancel);
        }
    }
}

impl Engine {
    pub(super) fn leases(&self) -> Leases<'_> {
        let time = self.command_time(self.catalogue().applied_micros()).order_micros;
        Leases { engine: self, prefix: format!("{time:016x}.{}", self.node_id()), are_left: false }
    }

    /// Asks each node until it has an answer or fails.
    pub(super) fn ask_each<T: DeserializeOwned>(
        &self,
        asks: &[(NodeId, Ask)],
        cancel: &Cancel,
    ) -> Vec<Result<T>> {
        let mut answers = Vec::from_iter(asks.iter().map(|_| None));
        let (patience, mut pause) = (self.cluster().within(UNREADY_MAX), Duration::from_millis(1));
        // This node works on this thread, so the others begin first.
        let mut open = Vec::from_iter(0..asks.len());
        loop {
            let is_last = patience.check().is_err();
            for some in open.chunks_mut(AT_ONCE_MAX) {
                some.sort_by_key(|at| asks[*at].0 == self.node_id());
                let sent = Vec::from_iter(
                    some.iter().map(|at| self.send_ask(asks[*at].0, &asks[*at].1, cancel)),
                );
                for (at, receiver) in some.iter().zip(sent) {
                    let answer = self.await_answer(asks[*at].0, &receiver, cancel);
                    answers[*at] =
                        answer.and_then(|bytes| from_json::<Option<T>>(&bytes)).transpose();
                }
            }
            open.retain(|at| answers[*at].is_none());
            if open.is_empty() || is_last {
                let unready = || {
                    Err(Error::unavailable(
                        "a flush, a split, a new replica or a reader of old files has taken ten minutes; try again",
                    ))
                };
                return answers.into_iter().map(|answer| answer.unwrap_or_else(unready)).collect();
            }
            self.background().pause(pause);
            pause = PAUSE_MAX.min(pause + pause / 2);
        }
    }

    /// The answer of every node of the cluster.
    pub(super) fn ask_all<T: DeserializeOwned>(
        &self,
        ask: &Ask,
        cancel: &Cancel,
    ) -> Vec<(NodeId, Result<T>)> {
        let asks =
            Vec::from_iter(self.cluster().all_nodes().into_iter().map(|node| (node, ask.clone())));
        asks.iter().map(|(node, _)| *node).zip(self.ask_each(&asks, cancel)).collect()
    }

    /// Waits until all changes have ended that were let in under earlier roles. Returns the nodes that
    /// cannot tell, each with the reason.
    ///
    /// # Errors
    /// `Unavailable` if the time is over.
    pub fn settle_roles(&self, cancel: &Cancel) -> Result<Vec<String>> {
        let generation = self.catalogue().read(|state| state.roles.generation);
        self.settle_changes(&Ask::Settle { generation, of_tables: false }, cancel)
    }

    /// The same for the writes of the earlier syncs of tables.
    ///
    /// # Errors
    /// The same.
    pub fn settle_table_syncs(&self, cancel: &Cancel) -> Result<Vec<String>> {
        let generation = self.catalogue().read(|state| state.roles.generation);
        self.settle_changes(&Ask::Settle { generation, of_tables: true }, cancel)
    }

    fn settle_changes(&self, ask: &Ask, cancel: &Cancel) -> Result<Vec<String>> {
        let answers = self.ask_all::<bool>(ask, cancel).into_iter();
        let silent =
            answers.filter_map(|(node, answer)| Some(format!("node {node}: {}", answer.err()?)));
        let silent = Vec::from_iter(silent);
        if !silent.is_empty() && cancel.check().is_err() {
            return Err(Error::unavailable(
                "earlier writes, an undo or a restore are still at work",
            ));
        }
        Ok(silent)
    }

    /// Has the replicas seal their rows, and then asks each.
    pub(super) fn ask_sealed<T: DeserializeOwned>(
        &self,
        replicas: &[Replica],
        ask: &dyn Fn(Sealed) -> Ask,
        cancel: &Cancel,
    ) -> Vec<Result<T>> {
        let sealed = self.seal(replicas, cancel);
        let asks = replicas
            .iter()
            .zip(&sealed)
            .filter_map(|(of, sealed)| Some((of.node, ask(*sealed.as_ref().ok()?))));
        let mut answers = self.ask_each(&Vec::from_iter(asks), cancel).into_iter();
        sealed
            .into_iter()
            .map(|sealed| sealed.and_then(|_| answers.next().expect("it was asked")))
            .collect()
    }

    pub(super) fn seal(&self, replicas: &[Replica], cancel: &Cancel) -> Vec<Result<Sealed>> {
        let asks = Vec::from_iter(replicas.iter().map(|of| (of.node, Ask::Seal(of.group))));
        let answers = replicas.iter().zip(self.ask_each(&asks, cancel));
        answers
            .map(|(of, index)| {
                index.map(|index| Sealed { group: of.group, slots: of.slots, index })
            })
            .collect()
    }

    fn send_ask(&self, node: NodeId, ask: &Ask, cancel: &Cancel) -> Receiver<Result<Bytes>> {
        let ((sender, receiver), waiter) = (channel(), std::thread::current());
        let done: Reply<Bytes> = Box::new(move |answer| {
            if sender.send(answer).is_ok() && waiter.id() != std::thread::current().id() {
                waiter.unpark();
            }
        });
        let within = cancel.time_left().min(ANSWER_MAX);
        match self.check_awaited(node, cancel) {
            Ok(()) if node == self.node_id() => {
                match self.wait_for(|done| self.await_groups(&ask.awaited(), done)) {
                    Ok(()) => self.carry_out(ask.clone(), cancel, done),
                    Err(error) => done(Err(error)),
                }
            }
            Ok(()) => self.cluster().peers.call(
                node,
                &Call::History { within, request: to_json(ask) },
                within,
                done,
            ),
            Err(error) => done(Err(error)),
        }
        receiver
    }

    fn await_answer(
        &self,
        node: NodeId,
        receiver: &Receiver<Result<Bytes>>,
        cancel: &Cancel,
    ) -> Result<Bytes> {
        loop {
            match receiver.try_recv() {
                Ok(answer) => return answer,
                Err(TryRecvError::Disconnected) => {
                    return Err(Error::unavailable("the node is stopping, or its log has failed"));
                }
                Err(TryRecvError::Empty) => self.check_awaited(node, cancel)?,
            }
            self.background().pause(PAUSE_MAX);
        }
    }

    /// Whether it still makes sense to wait for a node.
    pub(super) fn check_awaited(&self, node: NodeId, cancel: &Cancel) -> Result<()> {
        if self.is_closed() {
            return Err(Error::unavailable("the node is stopping"));
        }
        // A node that has just started has not heard of the others yet.
        let (board, election) =
            (&self.cluster().peers.board, self.cluster().setting(|it| it.election));
        if !board.is_alive(node) && board.silence(node) > 2 * election {
            return Err(Error::unavailable(format!(
                "node {node} is away; see `vicinal cluster status`"
            )));
        }
        Ok(cancel.check()?)
    }
}

/// One answer for each shard. Its replicas are asked in turn, and the first one's error stands for all.
pub(super) fn first_answers<T>(
    shards: &[Vec<Replica>],
    ask: impl Fn(&[Replica]) -> Vec<Result<T>>,
) -> Result<Vec<(Replica, T)>> {
    let mut answers: Vec<Option<Result<_>>> = shards.iter().map(|_| None).collect();
    for turn in 0..shards.iter().map(Vec::len).max().unwrap_or(0) {
        let open = (0..shards.len()).filter(|at| !matches!(answers[*at], Some(Ok(_))));
        let (open, asked): (Vec<_>, Vec<_>) =
            open.filter_map(|at| Some((at, *shards[at].get(turn)?))).unzip();
        for ((at, replica), answer) in open.into_iter().zip(&asked).zip(ask(&asked)) {
            if answer.is_ok() || turn == 0 {
                answers[at] = Some(answer.map(|answer| (*replica, answer)));
            }
        }
    }
    answers
        .into_iter()
        .map(|answer| answer.unwrap_or_else(|| Err(Error::unavailable("a shard has no replica"))))
        .collect()
}

impl CollectionHandle {
    /// The replicas of each shard. This node's comes first, and those that are away last.
    pub(super) fn replicas(&self) -> Result<Vec<Vec<Replica>>> {
        let mut routes = self.routes()?;
        routes
            .iter_mut()
            .for_each(|route| route.nodes.sort_by_key(|node| *node != self.engine.node_id()));
        let shards = routes.iter().map(|route| {
            let nodes = route.nodes.iter().chain(&route.away);
            nodes
                .map(|node| Replica { node: *node, group: route.shard, slots: route.slots })
                .collect()
        });
        Ok(shards.collect())
    }

    /// Does work on all shards, and again if it has failed while one has split.
    pub(super) fn across_splits<T>(
        &self,
        work: impl Fn(&[Vec<Replica>]) -> Result<T>,
    ) -> Result<T> {
        loop {
            let shards = self.replicas()?;
            let outcome = work(&shards);
            self.engine.catalogue().await_names();
            if outcome.is_ok()
                || self.engine.catch_up().is_err()
                || self.live()?.info.shard_count == shards.len()
            {
                return outcome;
            }
        }
    }
}
