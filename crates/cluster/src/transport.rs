//! The way from one node to the others.

use bytes::Bytes;
use std::fmt;
use std::sync::Arc;
use vicinal_types::NodeId;

/// Carries frames to other nodes, where [`Node::receive`](crate::Node::receive) takes them.
///
/// A frame may be lost, delayed, repeated or overtaken; Raft copes with all of that. A frame that
/// arrives damaged is refused by its checksum. The receiver must know for certain which node sent
/// it.
pub trait Transport: Send + Sync {
    /// Queues a frame and returns at once. `false` means that it was dropped, because the node is
    /// unknown or the lane is full. A full lane must not hold up the other lane or other nodes.
    fn send(&self, to: NodeId, lane: Lane, frame: Bytes) -> bool;
}

/// One of the queues to a node. They are separate, so that a large write cannot delay a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Heartbeats, votes, acknowledgements and the requests of strong reads.
    Beat,
    /// Log entries and seeds.
    Entries,
}

/// Sixteen random bytes that are made with a data directory. They tell a node that lost its disk
/// from the one that had its number before.
pub type Incarnation = [u8; 16];

/// How a node appears to the other nodes of its cluster.
#[derive(Clone)]
pub struct Peering {
    /// The cluster's id. Frames of other clusters are refused.
    pub cluster: [u8; 16],
    /// This node's incarnation.
    pub incarnation: Incarnation,
    /// The way out.
    pub transport: Arc<dyn Transport>,
}

impl fmt::Debug for Peering {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut peering = f.debug_struct("Peering");
        peering.field("cluster", &self.cluster).field("incarnation", &self.incarnation);
        peering.finish_non_exhaustive()
    }
}
