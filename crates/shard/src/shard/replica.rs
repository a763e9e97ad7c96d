//! A shard as one of several replicas: its view of the others, and the calls that it takes.

use super::Shard;
use bytes::Bytes;
use std::sync::Arc;
use vicinal_storage::Member;
use vicinal_types::{Error, NodeId, ReplicaId, Result};

/// Takes an answer. It is called exactly once, on any thread, and must not block.
pub type Reply<T> = Box<dyn FnOnce(Result<T>) + Send>;

/// The replicas of a shard's group, as one of them sees them. No method waits.
pub trait Replicas: Send + Sync {
    /// The number of this replica.
    fn own(&self) -> ReplicaId;

    /// Whether this replica began as one of several. It is the same at every start.
    fn began_shared(&self) -> bool;

    /// Whether the catalogue names more than one replica now.
    fn is_shared(&self) -> bool;

    /// The leader, as far as this replica knows.
    fn leader(&self) -> Option<Member>;

    /// The current term.
    fn term(&self) -> u64;

    /// The voters and learners by the log, and whether the node of each is alive.
    fn members(&self) -> Vec<(Member, bool)>;

    /// Proposes a command. It fails unless this replica leads.
    fn propose(&self, command: Bytes, done: Reply<()>);

    /// Sends a request to [`Shard::answer`] of the replica on another node. Requests for files are
    /// bulk, and travel apart from the others.
    fn ask(&self, to: NodeId, is_bulk: bool, request: Bytes, done: Reply<Bytes>);

    /// Says that this replica is damaged, or differs from the others. It stops leading and
    /// answering, and a new replica takes its place.
    fn give_up(&self, reason: String);
}

impl Shard {
    /// Answers the request of another replica. It never waits for the disk.
    pub fn answer(self: &Arc<Self>, from: NodeId, _request: Bytes, done: Reply<Bytes>) {
        done(Err(Error::invalid(format!("the request of node {from} is unknown here"))));
    }

    /// Does the periodic work of a replica. Call it about every 100 ms.
    pub fn tend(self: &Arc<Self>) {
        self.tend_fence();
    }
}
