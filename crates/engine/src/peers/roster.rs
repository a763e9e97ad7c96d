//! The list of a cluster's nodes, and the messages by which a node gets onto it.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use vicinal_cluster::Incarnation;
use vicinal_shard::command::format::FEATURE_LEVEL;
use vicinal_shard::document::Later;
use vicinal_types::{NodeId, node_name};

/// Where a node can be reached.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    /// The address for other nodes.
    pub peer_address: String,
    /// The address for clients.
    pub client_address: String,
    /// Nodes of one zone may fail together. Empty for a node that shares its fate with no other.
    pub zone: String,
}

/// A node's description of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applicant {
    /// Random, and made with its data directory.
    pub incarnation: Incarnation,
    /// Where it can be reached.
    pub contact: Contact,
    /// The highest feature level that its program has.
    pub level: u32,
    /// The release that it runs.
    pub version: String,
}

impl Applicant {
    /// A node that runs this program.
    pub fn new(incarnation: Incarnation, contact: Contact) -> Self {
        let version = vicinal_types::release().to_owned();
        Self { incarnation, contact, level: FEATURE_LEVEL, version }
    }
}

/// The answer to a node that was admitted. It needs no more to start.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Welcome {
    /// The cluster's id.
    pub cluster: [u8; 16],
    /// The new node's number.
    pub node: NodeId,
    /// The new node's incarnation.
    pub incarnation: Incarnation,
    /// All nodes, with the new one.
    pub nodes: Vec<KnownNode>,
    pub(crate) roster: Roster,
}

/// A node of this cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownNode {
    /// Its number.
    pub node: NodeId,
    /// Random, and made with its data directory.
    pub incarnation: Incarnation,
    /// Where it can be reached.
    pub contact: Contact,
}

/// A node's relation to a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has never had a peer or invited one.
    Alone,
    /// It was admitted and has no catalogue yet. It knows no users, so it must serve nothing.
    Joining,
    /// It belongs to a cluster.
    Member,
    /// Its cluster has removed it, for good.
    Removed,
}

/// The nodes of a cluster. It is empty on a node that is alone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Roster {
    /// Counts the changes.
    pub(crate) version: u64,
    /// The highest number that was given. Numbers are never given twice.
    pub(crate) last: NodeId,
    pub(crate) nodes: BTreeMap<NodeId, NodeEntry>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct NodeEntry {
    pub(crate) applicant: Applicant,
    /// Its replicas are being moved away.
    #[serde(default)]
    pub(crate) is_draining: bool,
    #[serde(flatten)]
    pub(crate) later: Later,
}

impl Roster {
    pub(crate) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    /// A higher number than the last may belong to a node that this list does not know yet.
    pub(crate) fn was_removed(&self, node: NodeId) -> bool {
        node <= self.last && !self.nodes.contains_key(&node)
    }

    /// Lists nodes for the log, each with its name unless it was removed.
    pub(crate) fn describe(&self, nodes: impl Iterator<Item = NodeId>) -> String {
        let described = Vec::from_iter(nodes.map(|node| match self.nodes.get(&node) {
            Some(entry) => {
                format!("node {node} ({})", node_name(&entry.applicant.contact.peer_address))
            }
            None => format!("node {node}"),
        }));
        if described.is_empty() { "no node".to_owned() } else { described.join(", ") }
    }

    pub(crate) fn is_draining(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|entry| entry.is_draining)
    }
}
