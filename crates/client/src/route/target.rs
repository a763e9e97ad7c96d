//! A collection's route, and the nodes that suit a request.

use super::balance::{self, Choice};
use crate::proto;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use tokio::time::Instant;
use vicinal_balance::{HedgeBudget, SearchTimes};

/// A collection that the client has used.
pub(crate) struct Routed {
    pub(super) request: proto::RouteRequest,
    /// This lock guards all of the state, and is held for a few instructions.
    state: Mutex<State>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) route: Option<Arc<proto::RouteResponse>>,
    pub(super) asked_at: Option<Instant>,
    pub(super) times: SearchTimes,
    pub(super) hedges: HedgeBudget,
    /// Counts the questions for the route, so that each goes to another node.
    pub(super) questions: usize,
    pub(super) shard_key: Option<String>,
    /// The first shard of the route for which the key was asked. An alias that moves changes it.
    pub(super) described_shard: Option<u64>,
    reads: usize,
}

/// The collection of a request, and its kind.
#[derive(Clone)]
pub(crate) struct Target {
    pub(super) routed: Arc<Routed>,
    pub(crate) work: Work,
}

/// The kind of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Work {
    /// It suits the leader of its first row's slot. That node passes the other rows on.
    Write { slot: u16 },
    /// It suits the replicas. It is placed if the client can reach all of them.
    Read { choice: Choice, is_placed: bool, is_hedged: bool },
}

impl Target {
    /// A write of a client that has one address.
    pub(crate) fn unrouted_write() -> Self {
        static NONE: LazyLock<Arc<Routed>> = LazyLock::new(|| Routed::new(Default::default()));
        Self { routed: Arc::clone(&NONE), work: Work::Write { slot: 0 } }
    }
}

impl Routed {
    pub(super) fn new(request: proto::RouteRequest) -> Arc<Self> {
        Arc::new(Self { request, state: Mutex::default() })
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn route(&self) -> Option<Arc<proto::RouteResponse>> {
        self.state().route.clone()
    }

    /// Takes a turn among the replicas, by the request's policy or else by the cluster's.
    pub(super) fn choice(&self, balance: proto::Balance, filter: Option<&proto::Filter>) -> Choice {
        let mut state = self.state();
        state.reads = state.reads.wrapping_add(1);
        let (turn, route) = (state.reads, state.route.as_ref());
        let balance = route
            .filter(|_| balance == proto::Balance::Unspecified)
            .map_or(balance, |route| route.balance());
        drop(state);
        match balance {
            proto::Balance::Unspecified | proto::Balance::Least => Choice::Least { turn },
            proto::Balance::RoundRobin => Choice::RoundRobin { turn },
            proto::Balance::Hash => {
                Choice::Hash { key: balance::hash_key(&self.request.collection, filter) }
            }
        }
    }
}

impl Work {
    /// The nodes that can do this work without a further step.
    pub(super) fn best_nodes(self, route: &proto::RouteResponse) -> Vec<u64> {
        match self {
            Self::Write { slot } => {
                let slot = u32::from(slot);
                let mut shards = route.shards.iter();
                let shard = shards.find(|of| (of.first_slot..=of.last_slot).contains(&slot));
                shard.map(|shard| shard.leader).filter(|leader| *leader != 0).into_iter().collect()
            }
            Self::Read { .. } => complete_nodes(route),
        }
    }
}

/// The nodes that have every shard, by number.
pub(super) fn complete_nodes(route: &proto::RouteResponse) -> Vec<u64> {
    let mut nodes = route.shards.first().map(|shard| shard.nodes.clone()).unwrap_or_default();
    nodes.retain(|node| route.shards.iter().all(|shard| shard.nodes.contains(node)));
    nodes.sort_unstable();
    nodes
}

/// Says whether a node has a live replica of any shard.
pub(super) fn has_replica(route: &proto::RouteResponse, node: u64) -> bool {
    route.shards.iter().any(|shard| shard.leader == node || shard.nodes.contains(&node))
}
