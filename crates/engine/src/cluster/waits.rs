//! Reads that wait for replicas to be fresh enough.
//!
//! The Raft node ends a late read itself, but not while its log hangs. So the keeper ends those.

use super::{Cluster, named, title};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_cluster::{Freshness, ProposeError};
use vicinal_shard::Reply;
use vicinal_types::{Error, GroupId};

/// Their number is bounded by the Raft node, which limits the reads of each group.
#[derive(Default)]
pub(super) struct Waits {
    /// Guards the last number and the reads. Rank: a leaf.
    state: Mutex<(u64, BTreeMap<u64, Wait>)>,
}

struct Wait {
    /// The groups that have not answered.
    awaited: usize,
    /// It waits for rows, so a weaker consistency is a way out.
    is_for_rows: bool,
    done: Reply<()>,
}

impl Cluster {
    /// Waits until this node's replicas of some groups are as fresh as asked.
    pub(crate) fn await_fresh(
        self: &Arc<Self>,
        groups: Vec<(GroupId, Freshness)>,
        timeout: Duration,
        done: Reply<()>,
    ) {
        if groups.is_empty() {
            return done(Ok(()));
        }
        if self.is_stalled.load(Ordering::Relaxed) {
            return done(Err(self.stalled()));
        }
        let id = {
            let (last, all) = &mut *self.waits.state.lock();
            *last += 1;
            let is_for_rows = groups.iter().any(|(group, _)| *group != GroupId::CATALOGUE);
            all.insert(*last, Wait { awaited: groups.len(), is_for_rows, done });
            *last
        };
        for (group, freshness) in groups {
            let cluster = Arc::clone(self);
            let reply = move |read: Result<u64, ProposeError>| cluster.end_wait(id, read.map(drop));
            self.node.read(group, freshness, timeout, Box::new(reply));
            if let Freshness::After(index) = freshness {
                self.check_position(id, (group, index), timeout);
            }
        }
    }

    /// Whether this node's replica of a group runs and knows a leader that is alive.
    pub(crate) fn follows_leader(&self, group: GroupId) -> bool {
        let status = self.node.status(group).filter(|status| status.stopped.is_none());
        let leader = status.and_then(|status| status.leader);
        !self.is_stalled.load(Ordering::Relaxed)
            && leader.is_some_and(|leader| self.peers.board.is_alive(leader))
    }

    /// Ends a wait for a position that the shard never had. A true one was committed before the read
    /// began, so the leader's latest state covers it. It is asked only if the log here ends earlier.
    fn check_position(
        self: &Arc<Self>,
        id: u64,
        (group, index): (GroupId, u64),
        timeout: Duration,
    ) {
        if group == GroupId::CATALOGUE || self.node.status(group).is_none_or(|it| index <= it.last)
        {
            return;
        }
        let cluster = Arc::clone(self);
        // If the leader does not answer, the wait itself fails and says why.
        let reply = move |latest: Result<u64, ProposeError>| {
            let Some(latest) = latest.ok().filter(|latest| *latest < index) else { return };
            let Some(wait) = cluster.waits.state.lock().1.remove(&id) else { return };
            (wait.done)(Err(Error::invalid(format!(
                "shard {group} has no position {index}, its log is at {latest}; the session is of another cluster or older than a recovery, so begin a new one"
            ))));
        };
        self.node.read(group, Freshness::Latest, timeout, Box::new(reply));
    }

    /// Ends all waits, because the log hangs.
    pub(super) fn end_waits(&self) {
        let all = std::mem::take(&mut self.waits.state.lock().1);
        all.into_values().for_each(|wait| (wait.done)(Err(self.stalled())));
    }

    fn end_wait(&self, id: u64, read: Result<(), ProposeError>) {
        let ended = {
            let all = &mut self.waits.state.lock().1;
            let Some(wait) = all.get_mut(&id) else { return };
            wait.awaited -= 1;
            if wait.awaited > 0 && read.is_ok() {
                return;
            }
            all.remove(&id)
        };
        if let Some(wait) = ended {
            let read = read.map_err(|error| self.explained(error, &wait));
            (wait.done)(read);
        }
    }

    fn explained(&self, error: ProposeError, wait: &Wait) -> Error {
        let own = self.peers.own();
        if let ProposeError::UnknownGroup { group } = error {
            return Error::unavailable(format!("shard {group} has left node {own}; retry"));
        }
        let ProposeError::NotFresh { group } = error else { return error.into() };
        let voters =
            self.node.status(group).map(|status| status.members.voters).unwrap_or_default();
        let nodes = voters.iter().map(|voter| voter.node);
        let away: Vec<_> = nodes.filter(|node| !self.peers.board.is_alive(*node)).collect();
        let why = match away[..] {
            [] => "is behind or has no leader".to_owned(),
            _ => format!("is not known to be up to date, and hears nothing from {}", named(&away)),
        };
        let way_out = match wait.is_for_rows {
            true => "accept an older state with the consistency `eventual`",
            false => "bring a majority back",
        };
        Error::unavailable(format!(
            "the replica of {} on node {own} {why}; ask another node, or {way_out}",
            title(group)
        ))
    }

    fn stalled(&self) -> Error {
        let own = self.peers.own();
        Error::unavailable(format!("the disk of node {own} is full or hangs; ask another node"))
    }
}
