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
            all.insert(*last, Wait { awaited: groups.len(), done });
            *last
        };
        for (group, freshness) in groups {
            let cluster = Arc::clone(self);
            let reply = move |read: Result<u64, ProposeError>| cluster.end_wait(id, read.map(drop));
            self.node.read(group, freshness, timeout, Box::new(reply));
        }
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
            (wait.done)(read.map_err(|error| self.explained(error)));
        }
    }

    fn explained(&self, error: ProposeError) -> Error {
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
        Error::unavailable(format!(
            "the replica of {} on node {own} {why}; ask another node, or accept an older state with the consistency `eventual`",
            title(group)
        ))
    }

    fn stalled(&self) -> Error {
        let own = self.peers.own();
        Error::unavailable(format!("the disk of node {own} is full or hangs; ask another node"))
    }
}
