//! Whether a node may take requests, and whether it should be sent any.

use crate::engine::Engine;
use bytes::Bytes;
use vicinal_types::Result;

impl Engine {
    /// Checks that this node may take requests. It takes no lock.
    ///
    /// # Errors
    /// `Unavailable` if the node was removed, runs twice, is [outdated](Self::is_outdated), or has a
    /// catalogue that has stopped.
    pub fn check_serving(&self) -> Result<()> {
        self.cluster().check_serving()
    }

    /// Checks that this node should be sent requests. The failure of other nodes does not change that.
    ///
    /// # Errors
    /// Those of [`check_serving`](Self::check_serving). `Unavailable` too if the node's clock is
    /// wrong, or if it has not caught up since its start.
    pub fn check_ready(&self) -> Result<()> {
        self.cluster().check_ready()
    }

    /// Checks that this node reaches the majority which every write needs.
    ///
    /// # Errors
    /// `Unavailable`, naming the nodes that it does not reach.
    pub fn check_reaches_majority(&self) -> Result<()> {
        self.cluster().check_reaches_majority()
    }

    /// Whether the data directory is known to lack entries that this node had acknowledged.
    pub fn is_outdated(&self) -> bool {
        self.cluster().peers.processes.is_outdated()
    }

    /// The answer to another node's [`Calls::ask_whereabouts`](crate::Calls::ask_whereabouts).
    ///
    /// # Errors
    /// `Unavailable` if this process does not speak for its node.
    pub fn whereabouts(&self) -> Result<Bytes> {
        self.cluster().whereabouts()
    }
}
