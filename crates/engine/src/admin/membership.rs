//! The engine's part in a cluster: the calls of other nodes, and changes of the list of nodes.

use crate::admin::cluster_status::NodeState;
use crate::catalogue::{CatalogueCommand, CatalogueOutcome, ClusterCommand};
use crate::cluster::{Overview, ShardOverview};
use crate::engine::Engine;
use crate::peers::format::encode_answer;
use crate::peers::{Applicant, KnownNode, Standing, Welcome};
use crate::request::Done;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use vicinal_storage::Identity;
use vicinal_types::{Error, NodeId, Result};

/// Pause between two looks at the leaderships that are being handed over.
const HAND_OVER_PAUSE: Duration = Duration::from_millis(20);

impl Engine {
    /// The cluster and node that the data directory belongs to.
    pub fn identity(&self) -> Identity {
        self.cluster().peers.identity
    }

    /// This node's relation to a cluster. It takes no lock.
    pub fn standing(&self) -> Standing {
        self.cluster().peers.standing()
    }

    /// All nodes by number, with this one. Their addresses are those that they last reported.
    pub fn known_nodes(&self) -> Arc<[KnownNode]> {
        self.cluster().peers.known()
    }

    /// Whether a node was removed. An unknown node that was not may have joined a moment ago.
    pub fn was_removed(&self, node: NodeId) -> bool {
        self.cluster().peers.roster().was_removed(node)
    }

    /// Takes a frame that another node's [`Transport`](crate::Transport) was given.
    ///
    /// # Errors
    /// Why it was dropped. Raft repeats all that matters, so the error is only for people.
    pub fn receive_frame(&self, from: NodeId, frame: Bytes) -> Result<()> {
        self.node().receive(from, frame).map_err(|error| Error::unavailable(error.to_string()))
    }

    /// Answers a request that another node's [`Calls`](crate::Calls) was given. It never waits.
    /// Errors travel inside the answer.
    pub fn answer(&self, from: NodeId, request: Bytes, done: Done<Bytes>) {
        let done = Box::new(|answer| done(Ok(encode_answer(answer))));
        self.cluster().answer(from, request, done, |ask, cancel, done| {
            self.answer_history(ask, cancel, done)
        });
    }

    /// Gives a node its number, or the same one again. The node passes the answer to
    /// [`join`](crate::join).
    ///
    /// # Errors
    /// `Invalid` if its release is too old, `Exhausted` if the cluster is full, and those of a write.
    pub fn admit(&self, applicant: Applicant) -> Result<Welcome> {
        self.found()?;
        let incarnation = applicant.incarnation;
        let outcome = self.change_cluster(ClusterCommand::Admit(applicant))?;
        let roster = self.catalogue().read(|state| state.roster.clone());
        let CatalogueOutcome::Admitted(node) = outcome else {
            return Err(Error::internal(format!("an admission came to {outcome:?}")));
        };
        let (cluster, nodes) = (self.identity().cluster_id, self.known_nodes().to_vec());
        Ok(Welcome { cluster, node, incarnation, nodes, roster })
    }

    /// The server's secrets, and their version. The engine only keeps them on all nodes.
    pub fn cluster_secrets(&self) -> (u64, String) {
        let secrets = &self.catalogue().names().secrets;
        (secrets.version, secrets.text.clone())
    }

    /// Replaces the server's secrets.
    ///
    /// # Errors
    /// `Conflict` if they are no longer at `version`, and those of a write.
    pub fn set_cluster_secrets(&self, version: u64, text: String) -> Result<()> {
        self.found()?;
        self.change_cluster(ClusterCommand::Secrets { version, text }).map(drop)
    }

    /// Has a node's replicas moved to other nodes, or ends that.
    ///
    /// # Errors
    /// `NotFound` for the node, `Invalid` if its replicas have nowhere to go, and those of a write.
    pub fn drain(&self, node: NodeId, is_draining: bool) -> Result<()> {
        self.catch_up()?;
        self.check_node(node)?;
        let set = |is_draining| self.change_cluster(ClusterCommand::Drain { node, is_draining });
        if !is_draining {
            return set(false).map(drop);
        }
        let before = self.cluster().overview();
        check_drain(&before, node, staying(&before, node))?;
        set(true)?;
        // Another drain may have passed the same check meanwhile. The later one sees both, and gives way.
        let checked = check_drain(&before, node, staying(&self.cluster().overview(), node));
        let was_draining = before.nodes.iter().any(|it| it.node == node && it.is_draining);
        if checked.is_ok() || was_draining {
            return Ok(());
        }
        set(false).and(checked)
    }

    /// Removes a node for good. Without `force` it must be drained or away.
    ///
    /// # Errors
    /// `NotFound` for the node, `Invalid` if a group would be left without a majority, and those of a
    /// write.
    pub fn remove_node(&self, node: NodeId, force: bool) -> Result<()> {
        self.catch_up()?;
        self.check_node(node)?;
        let status = self.cluster_status();
        let state = status.nodes.iter().find(|it| it.node == node).map(|it| it.state);
        let is_heard =
            state == Some(NodeState::Away) && self.cluster().peers.board.heard_by(node).is_some();
        if !force && (is_heard || matches!(state, Some(NodeState::Up | NodeState::Draining))) {
            return Err(Error::invalid(format!(
                "node {node} is running and has replicas; run `vicinal cluster drain {node} --wait` first, or remove it with --force"
            )));
        }
        if let Some(obstacle) = self.restart_check(node)?.first() {
            return Err(Error::invalid(format!(
                "node {node} cannot be removed: {obstacle}; bring the nodes back, or see `vicinal cluster give-up` and `vicinal cluster recover`"
            )));
        }
        self.change_cluster(ClusterCommand::Remove { node }).map(drop)
    }

    /// Gives away every leadership that another node can take, before a stop.
    pub fn hand_over_all(&self, within: Duration) {
        if self.standing() == Standing::Alone {
            return;
        }
        let (cluster, clock) = (self.cluster(), &self.options().clock);
        cluster.begin_to_stop();
        let until = clock.now() + within;
        while cluster.hand_over_all() && clock.now() < until {
            self.background().pause(HAND_OVER_PAUSE);
        }
    }

    /// Makes a node that is alone the first node of a cluster.
    fn found(&self) -> Result<()> {
        let peers = &self.cluster().peers;
        if peers.options.is_none() {
            return Err(Error::invalid(
                "this node has no peer port, so no other can join it; set cluster.address and restart it",
            ));
        }
        if !peers.is_in_cluster() {
            self.change_cluster(ClusterCommand::Admit(peers.applicant()))?;
        }
        Ok(())
    }

    pub(crate) fn check_node(&self, node: NodeId) -> Result<()> {
        if self.known_nodes().iter().any(|known| known.node == node) {
            return Ok(());
        }
        Err(Error::not_found(format!(
            "the cluster has no node {node}; `vicinal cluster status` lists its nodes"
        )))
    }

    pub(crate) fn change_cluster(&self, command: ClusterCommand) -> Result<CatalogueOutcome> {
        self.change(CatalogueCommand::Cluster(command), None)
    }
}

/// The other nodes that are not being drained.
fn staying(overview: &Overview, node: NodeId) -> usize {
    overview.nodes.iter().filter(|it| it.node != node && !it.is_draining).count()
}

/// Fails if a node's voters have nowhere to go among so many others.
fn check_drain(overview: &Overview, node: NodeId, others: usize) -> Result<()> {
    if others == 0 {
        return Err(Error::invalid(format!("node {node} is the last one; let another join first")));
    }
    let is_stuck = |shard: &&ShardOverview| {
        let voters = shard.facts().voters;
        voters.contains(&node) && voters.len() > others
    };
    let Some(shard) = overview.shards.iter().find(is_stuck) else { return Ok(()) };
    let (name, count) = (&shard.live.info.spec.name, shard.facts().voters.len());
    Err(Error::invalid(format!(
        "collection `{name}` has {count} voting replicas, and {others} nodes would stay; let another node join first, or declare fewer `replicas`"
    )))
}
