//! This node's work in a cluster: it sends commands to leaders, answers other nodes, reports its
//! state, and keeps groups as the catalogue wishes.

mod answers;
mod condition;
mod facts;
mod forwarding;
mod keeper;
mod leading;
mod links;
mod members;
mod poll;
mod reception;
mod renewal;
mod reporting;
mod splitter;
mod steward;
mod store;
mod sweeps;
mod waits;
mod whereabouts;

pub(crate) use facts::{Overview, ShardOverview};
pub(crate) use keeper::Keeper;
pub(crate) use leading::Applied;
pub(crate) use splitter::{Outdated, start_splitter};
pub(crate) use store::{Answers, LostRows, unanimous};
pub(crate) use sweeps::{names_of, without_lasting_refusal};

use crate::catalogue::{Catalogue, CatalogueCommand, Group};
use crate::options::EngineOptions;
use crate::peers::{ClusterOptions, Peers};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use vicinal_cluster::Node;
use vicinal_shard::Background;
use vicinal_shard::command::{self, CommandClock, Header};
use vicinal_types::{Clock, CollectionId, DatabaseId, GroupId, NodeId, RequestId};

/// A request waits this many election times for a leader. That is enough for a split vote and a
/// second round, and a node that is cut off still refuses within seconds.
const PATIENCE_ELECTIONS: u32 = 8;

pub(crate) struct Cluster {
    pub(crate) peers: Arc<Peers>,
    pub(crate) catalogue: Arc<Catalogue>,
    pub(crate) node: Node<Group>,
    pub(crate) background: Arc<Background>,
    clock: Arc<dyn Clock>,
    /// Gives all commands of this node their times.
    pub(crate) times: Arc<CommandClock>,
    forwarded: forwarding::Forwarded,
    links: links::Links,
    splits: splitter::Splits,
    poll: poll::Poll,
    waits: waits::Waits,
    condition: condition::Condition,
    store_jobs: store::Jobs,
    sweeps: sweeps::Sweeps,
    /// The log has made no progress for a while, so this node's replicas fall behind.
    is_stalled: AtomicBool,
    /// The log's syncs have been slow lately.
    is_slow: AtomicBool,
    is_stopping: AtomicBool,
    /// The two halves of the next request id. The first differs from start to start.
    requests: (u64, AtomicU64),
}

impl Cluster {
    pub(crate) fn new(
        options: &EngineOptions,
        catalogue: Arc<Catalogue>,
        node: Node<Group>,
        background: Arc<Background>,
    ) -> Self {
        let peers = Arc::clone(catalogue.peers());
        let start = [options.entropy, peers.identity.incarnation].concat();
        let random_seed = options.random_seed ^ options.clock.unix_micros();
        Self {
            requests: (
                xxhash_rust::xxh3::xxh3_64_with_seed(&start, random_seed),
                AtomicU64::new(0),
            ),
            peers,
            catalogue,
            node,
            background,
            clock: Arc::clone(&options.clock),
            times: Arc::new(CommandClock::new(Arc::clone(&options.clock))),
            forwarded: forwarding::Forwarded::new(options.write_bytes_waiting_max),
            splits: splitter::Splits::new(options.write_bytes_waiting_max),
            links: links::Links::default(),
            poll: poll::Poll::default(),
            waits: waits::Waits::default(),
            condition: condition::Condition::new(options),
            store_jobs: store::Jobs::default(),
            sweeps: sweeps::Sweeps::default(),
            is_stalled: AtomicBool::new(false),
            is_slow: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
        }
    }

    /// An id for a request that came without one, so that it can be sent to a second leader.
    pub(crate) fn new_request_id(&self) -> RequestId {
        let count = self.requests.1.fetch_add(1, Ordering::Relaxed);
        RequestId((u128::from(self.requests.0) << 64 | u128::from(count)).to_le_bytes())
    }

    /// How long a request waits for a group without a leader.
    pub(crate) fn patience(&self) -> Duration {
        self.setting(|options| options.election) * PATIENCE_ELECTIONS
    }

    pub(crate) fn setting(&self, of: impl Fn(&ClusterOptions) -> Duration) -> Duration {
        self.peers.options.as_ref().map(of).unwrap_or_default()
    }

    /// The node that leads a group, by the newest term that this node has heard of.
    pub(crate) fn leader_of(&self, group: GroupId, nodes: &[NodeId]) -> Option<NodeId> {
        let own = self.peers.own();
        let others: Vec<_> = nodes.iter().copied().filter(|node| *node != own).collect();
        let reported = self.peers.board.leader(group, &others);
        let is_following = !self.is_stalled.load(Ordering::Relaxed);
        let status = self.node.status(group).filter(|it| is_following && it.stopped.is_none());
        match (status, reported) {
            (Some(status), Some((term, _))) if status.term > term => status.leader,
            (_, Some((_, node))) => Some(node),
            (status, None) => status?.leader,
        }
    }

    /// Encodes a change of the catalogue for proposing.
    pub(crate) fn encode(&self, command: &CatalogueCommand, request: Option<RequestId>) -> Bytes {
        let header = Header {
            database: DatabaseId::default(),
            collection: CollectionId::default(),
            schema_version: 0,
            request,
            time: self.times.next(self.catalogue.applied_micros()),
        };
        let text = serde_json::to_string(command).expect("names and numbers are always JSON");
        command::encode_text(&header, command.need().level, text)
    }

    /// From now on this node gives its leaderships away, and others stop sending it reads.
    pub(crate) fn begin_to_stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    fn is_short_of_room(&self) -> bool {
        self.background.disk_room().check_write().is_err()
            || self.background.budget().check_write().is_err()
    }

    fn is_out_of_service(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
            || self.is_stopping.load(Ordering::Relaxed)
            || self.node.failure().is_some()
    }
}

/// Numbers in a sentence: `node 2`, or `nodes 2, 3`.
pub(crate) fn named(nodes: &[NodeId]) -> String {
    let numbers: Vec<_> = nodes.iter().map(NodeId::to_string).collect();
    format!("node{} {}", if nodes.len() == 1 { "" } else { "s" }, numbers.join(", "))
}

/// A group in a sentence.
pub(crate) fn title(group: GroupId) -> String {
    if group == GroupId::CATALOGUE { "the catalogue".to_owned() } else { format!("shard {group}") }
}

#[cfg(test)]
mod tests;
