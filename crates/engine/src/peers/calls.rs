//! The ways to other nodes, and the settings of a cluster.

use super::Contact;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::Transport;
use vicinal_shard::Reply;
use vicinal_types::{Error, NodeId};

/// Carries requests to [`Engine::answer`](crate::Engine::answer) of other nodes, and their answers
/// back. The receiver must know for certain which node asks.
pub trait Calls: Send + Sync {
    /// Sends a request and returns at once. `done` is called exactly once, within the timeout.
    ///
    /// It gets `Unavailable` or `Deadline` without an answer, and the request may then have arrived
    /// or not. It gets `Denied` only if the other node says that this one was removed.
    fn call(
        &self,
        to: NodeId,
        lane: CallLane,
        request: Bytes,
        timeout: Duration,
        done: Reply<Bytes>,
    );

    /// Fetches [`Engine::whereabouts`](crate::Engine::whereabouts) from whichever node of this cluster
    /// is at an address. It returns at once, and `done` is called exactly once.
    ///
    /// The default suits a network that finds nodes by their numbers alone.
    fn ask_whereabouts(&self, address: &str, done: Reply<Bytes>) {
        done(Err(Error::unavailable(format!("this network has no way to the address {address}"))));
    }
}

/// The kind of a call. A large call must not delay a small one of another lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallLane {
    /// Small and urgent calls, such as reports.
    Beat,
    /// Commands on their way to a leader.
    Entries,
    /// Chunks of files.
    Files,
}

/// How an engine takes part in a cluster.
#[derive(Clone)]
pub struct ClusterOptions {
    /// Carries Raft's frames.
    pub transport: Arc<dyn Transport>,
    /// Carries everything else.
    pub calls: Arc<dyn Calls>,
    /// How others reach this node.
    pub contact: Contact,
    /// Addresses at which to ask for nodes that are not at their known ones.
    pub join: Vec<String>,
    /// After its start, a node waits this long for groups without a leader before it is ready.
    pub ready_wait: Duration,
    /// A follower stands for election after one to two times this long without a leader.
    pub election: Duration,
    /// The replicas of a node that is silent for this long are made again on other nodes.
    pub replace_after: Duration,
    /// How old the state of a bounded read may be.
    pub bounded: Duration,
    /// The rate at which this node fetches files; 0 for no limit.
    pub files_bytes_per_second: u64,
}

impl ClusterOptions {
    /// The defaults for a node.
    pub fn new(transport: Arc<dyn Transport>, calls: Arc<dyn Calls>, contact: Contact) -> Self {
        Self {
            transport,
            calls,
            contact,
            join: Vec::new(),
            ready_wait: Duration::from_secs(10),
            election: Duration::from_millis(600),
            replace_after: Duration::from_secs(900),
            bounded: Duration::from_secs(1),
            files_bytes_per_second: 0,
        }
    }
}
