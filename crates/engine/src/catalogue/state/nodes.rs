//! The commands that change a cluster's nodes, and the places of its replicas.

use super::copies::{Copies, CopiesChange};
use super::{CatalogueCommand, CatalogueOutcome, State};
use crate::peers::{Applicant, NodeEntry};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_shard::document::Later;
use vicinal_types::{CollectionId, Error, GroupId, NodeId, Result, limits};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ClusterCommand {
    /// Gives a node its number. The first one admits itself.
    Admit(Applicant),
    /// Notes a node's new addresses or release.
    Describe {
        node: NodeId,
        applicant: Applicant,
    },
    Drain {
        node: NodeId,
        is_draining: bool,
    },
    Remove {
        node: NodeId,
    },
    /// Replaces the server's secrets, if they are still at that version.
    Secrets {
        version: u64,
        text: String,
    },
    /// Creates or restores a collection, with the nodes of each shard's first voters.
    Placed {
        founders: Vec<Vec<NodeId>>,
        command: Box<CatalogueCommand>,
    },
    /// Changes the replicas of shards, all or none.
    Replicas(Vec<ShardChange>),
    /// Gives the slots of a lost shard to a new, empty one with these first voters.
    GiveUp {
        collection: CollectionId,
        group: GroupId,
        /// The version of the replicas that were found to be lost.
        version: u64,
        founders: Vec<NodeId>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ShardChange {
    pub(crate) collection: CollectionId,
    pub(crate) group: GroupId,
    /// The version of the shard's replicas that the change was planned for.
    pub(crate) version: u64,
    pub(crate) change: CopiesChange,
}

/// A text that only the server understands.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Secrets {
    /// The number of changes so far.
    pub version: u64,
    /// It is empty before the first.
    pub text: String,
}

impl Secrets {
    pub(super) fn is_unset(&self) -> bool {
        self.version == 0
    }

    /// Takes the text of `next`, which has the version that it was made from.
    pub(super) fn replace(&mut self, next: Self) -> Result<()> {
        if next.version != self.version {
            return Err(Error::conflict("the cluster's secrets changed meanwhile; try again"));
        }
        *self = Self { version: next.version + 1, text: next.text };
        Ok(())
    }
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Secrets").field("version", &self.version).finish_non_exhaustive()
    }
}

impl State {
    pub(super) fn change_cluster(&mut self, command: ClusterCommand) -> Result<CatalogueOutcome> {
        match command {
            ClusterCommand::Admit(applicant) => return self.admit(applicant),
            ClusterCommand::Placed { founders, command } => return self.place(founders, *command),
            ClusterCommand::Describe { node, applicant } => {
                self.edit_node(node, |entry| entry.applicant = applicant)?;
            }
            ClusterCommand::Drain { node, is_draining } => {
                self.edit_node(node, |entry| entry.is_draining = is_draining)?;
            }
            ClusterCommand::Remove { node } => {
                self.edit_node(node, |_| {})?;
                self.roster.nodes.remove(&node);
            }
            ClusterCommand::Secrets { version, text } => {
                self.secrets.replace(Secrets { version, text })?;
            }
            ClusterCommand::Replicas(changes) => self.change_replicas(changes)?,
            ClusterCommand::GiveUp { collection, group, version, founders } => {
                self.check_copies(collection, group, version)?;
                self.check_nodes(&founders)?;
                self.found_anew(group, founders);
            }
        }
        Ok(CatalogueOutcome::ClusterChanged)
    }

    fn admit(&mut self, applicant: Applicant) -> Result<CatalogueOutcome> {
        let is_it = |entry: &NodeEntry| entry.applicant.incarnation == applicant.incarnation;
        if let Some((node, _)) = self.roster.nodes.iter().find(|(_, entry)| is_it(entry)) {
            return Ok(CatalogueOutcome::Admitted(*node));
        }
        // A cluster's level is always held, so that it cannot rise before every node is upgraded.
        let held = self.level.unwrap_or(applicant.level);
        if applicant.level < held {
            let Applicant { version, level, .. } = applicant;
            return Err(Error::invalid(format!(
                "the cluster writes feature level {held}, and release {version} has only {level}; join with a later release"
            )));
        }
        let max = limits::NODES_MAX;
        if self.roster.nodes.len() >= max {
            return Err(Error::exhausted(format!(
                "the cluster has {max} nodes, which is the limit; remove one first"
            )));
        }
        self.level = Some(held);
        let roster = &mut self.roster;
        (roster.version, roster.last) = (roster.version + 1, NodeId(roster.last.0 + 1));
        let entry = NodeEntry { applicant, is_draining: false, later: Later::new() };
        roster.nodes.insert(roster.last, entry);
        Ok(CatalogueOutcome::Admitted(roster.last))
    }

    fn edit_node(&mut self, node: NodeId, edit: impl FnOnce(&mut NodeEntry)) -> Result<()> {
        self.check_nodes(&[node])?;
        self.roster.nodes.get_mut(&node).map(edit);
        self.roster.version += 1;
        Ok(())
    }

    fn check_nodes(&self, nodes: &[NodeId]) -> Result<()> {
        match nodes.iter().find(|node| !self.roster.nodes.contains_key(node)) {
            None => Ok(()),
            Some(node) => Err(Error::not_found(format!(
                "the cluster has no node {node}; `vicinal cluster status` lists its nodes"
            ))),
        }
    }

    fn place(
        &mut self,
        founders: Vec<Vec<NodeId>>,
        command: CatalogueCommand,
    ) -> Result<CatalogueOutcome> {
        founders.iter().try_for_each(|nodes| self.check_nodes(nodes))?;
        let outcome = self.change(command)?;
        if let CatalogueOutcome::Created(id) = outcome
            && let Some(shared) = self.collections.get_mut(&id)
        {
            let places = Arc::make_mut(&mut shared.0).places.iter_mut();
            places.zip(founders).for_each(|(place, nodes)| place.copies = Copies::founded(nodes));
        }
        Ok(outcome)
    }

    fn check_copies(&self, collection: CollectionId, group: GroupId, version: u64) -> Result<()> {
        let mut places = self.entry(collection)?.places.iter();
        if places.any(|place| place.group == group && place.copies.version == version) {
            return Ok(());
        }
        Err(Error::conflict(format!("the replicas of shard {group} changed meanwhile; try again")))
    }

    fn change_replicas(&mut self, changes: Vec<ShardChange>) -> Result<()> {
        changes.iter().try_for_each(|it| self.check_copies(it.collection, it.group, it.version))?;
        for ShardChange { collection, group, change, .. } in changes {
            let shared = self.collections.get_mut(&collection).expect("it was just found");
            let mut places = Arc::make_mut(&mut shared.0).places.iter_mut();
            places.find(|place| place.group == group).expect("it too").copies.change(change);
        }
        Ok(())
    }
}
