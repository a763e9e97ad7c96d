//! The faults of links between two nodes that both run.

use serde::{Deserialize, Serialize};
use vicinal_types::NodeId;

/// A fault that one node sees on its way to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokenLink {
    /// The node that tells.
    pub from: NodeId,
    /// The other end.
    pub to: NodeId,
    /// What does not arrive.
    pub fault: LinkFault,
}

/// What does not arrive over a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkFault {
    /// Not even reports do.
    Cut,
    /// Large messages on the lane of entries and forwarded writes.
    Entries,
    /// Large messages on the lane of files.
    Files,
}

impl BrokenLink {
    /// Whether it lies between two nodes, in either direction.
    pub fn joins(&self, one: NodeId, other: NodeId) -> bool {
        [(one, other), (other, one)].contains(&(self.from, self.to))
    }
}

impl LinkFault {
    /// The lane that is stuck. None if all are.
    pub fn lane(self) -> Option<&'static str> {
        match self {
            Self::Cut => None,
            Self::Entries => Some("entries"),
            Self::Files => Some("files"),
        }
    }
}

impl std::fmt::Display for BrokenLink {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { from, to, fault } = self;
        match fault.lane() {
            None => write!(f, "node {from} does not reach node {to}, although another node does"),
            Some(lane) => write!(
                f,
                "large messages from node {from} do not reach node {to} on the lane `{lane}`, although small ones do"
            ),
        }
    }
}
