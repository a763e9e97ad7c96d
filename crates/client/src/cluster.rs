//! The nodes of the cluster, the places of its shards, and its feature level.

use crate::collection::Collection;
use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::proto;
use vicinal_api::v1;

/// Whether a node that still has replicas may be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removal {
    /// Only after it has been drained.
    Drained,
    /// Also with replicas. They are made anew from the other replicas.
    Forced,
}

impl Client {
    /// Returns the id of the cluster that answers, in hexadecimal digits. It needs no right.
    ///
    /// # Errors
    /// Only the errors common to all calls.
    pub async fn cluster_id(&self) -> Result<String> {
        let check = |link: Link, _| async { link.check_health().await.map(tonic::Response::new) };
        let headers = self.call((), check).await?;
        let id = headers.get(crate::route::CLUSTER_HEADER).and_then(|id| id.to_str().ok());
        id.map(String::from).ok_or_else(|| self.answer_error("it names no cluster"))
    }

    /// Describes the nodes, the shards, the moves under way and the feature level. A server without
    /// peers is a cluster of one node.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn cluster_status(&self) -> Result<proto::StatusResponse> {
        let send = |link: Link, request| async move { link.cluster().status(request).await };
        self.call(proto::StatusRequest {}, send).await
    }

    /// Makes a token with which one node can join.
    ///
    /// # Errors
    /// A refusal if the node has no peer port. `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn invite(&self) -> Result<proto::InviteResponse> {
        let send = |link: Link, request| async move { link.cluster().invite(request).await };
        self.call(proto::InviteRequest {}, send).await
    }

    /// Begins to move all replicas off a node.
    ///
    /// # Errors
    /// `NOT_FOUND` for the node. `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn drain(&self, node_id: u64) -> Result<()> {
        self.drain_with_warnings(node_id).await.map(drop)
    }

    /// Like [`drain`](Self::drain), and names the drops that would be lost with the node.
    ///
    /// # Errors
    /// The same.
    pub async fn drain_with_warnings(&self, node_id: u64) -> Result<Vec<String>> {
        let message = proto::DrainRequest { node_id, undo: false };
        let send = |link: Link, sent| link.unary("/vicinal.v1.Cluster/Drain", sent);
        let v1::DrainResponse { warnings } = self.call(message, send).await?;
        Ok(warnings)
    }

    /// Lets a drained node hold replicas again.
    ///
    /// # Errors
    /// As [`drain`](Self::drain).
    pub async fn undrain(&self, node_id: u64) -> Result<()> {
        let send = |link: Link, request| async move { link.cluster().drain(request).await };
        self.call(proto::DrainRequest { node_id, undo: true }, send).await.map(drop)
    }

    /// Takes a node out of the cluster for good. The call is sent once.
    ///
    /// # Errors
    /// As [`drain`](Self::drain), and a refusal if a shard would lose its majority.
    pub async fn remove_node(&self, node_id: u64, removal: Removal) -> Result<()> {
        self.remove_node_with_warnings(node_id, removal).await.map(drop)
    }

    /// Like [`remove_node`](Self::remove_node), and names the drops that were lost with the node.
    ///
    /// # Errors
    /// The same.
    pub async fn remove_node_with_warnings(
        &self,
        node_id: u64,
        removal: Removal,
    ) -> Result<Vec<String>> {
        let request = proto::RemoveRequest { node_id, force: removal == Removal::Forced };
        let sent =
            self.live_link().await?.unary("/vicinal.v1.Cluster/Remove", self.request(request));
        let v1::RemoveResponse { warnings } = self.answer(sent.await)?;
        Ok(warnings)
    }

    /// Begins to move a shard's replica to another node. The call is sent once.
    ///
    /// # Errors
    /// A refusal that names the shard or node that does not fit. `PERMISSION_DENIED` unless the
    /// caller is an admin.
    pub async fn move_replica(&self, request: proto::MoveRequest) -> Result<()> {
        self.answer(self.live_link().await?.cluster().r#move(self.request(request)).await).map(drop)
    }

    /// Lets a shard's replicas stay where they were before the move that is under way, and returns
    /// their nodes. The call is sent once.
    ///
    /// # Errors
    /// A refusal if nothing moves, if the old replica is gone, or if the cluster would begin the
    /// move again. `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn cancel_move(&self, shard: u64) -> Result<Vec<u64>> {
        let request = self.request(proto::CancelMoveRequest { shard });
        Ok(self.answer(self.live_link().await?.cluster().cancel_move(request).await)?.nodes)
    }

    /// Says what [`give_up_shard`](Self::give_up_shard) would lose, and changes nothing.
    ///
    /// # Errors
    /// A refusal if a node that answers has a replica of the shard. `PERMISSION_DENIED` unless the
    /// caller is an admin.
    pub async fn lost_shard(&self, shard: u64) -> Result<proto::ShardStatus> {
        let send = |link: Link, request| async move { link.cluster().give_up_shard(request).await };
        let shown =
            self.call(proto::GiveUpShardRequest { shard, accept_loss: false }, send).await?;
        shown.lost.ok_or_else(|| self.answer_error("it has no shard"))
    }

    /// Replaces a shard whose nodes are all silent by an empty one. Its rows are lost for good. The
    /// call is sent once.
    ///
    /// # Errors
    /// As [`lost_shard`](Self::lost_shard), and a refusal below feature level 8.
    pub async fn give_up_shard(&self, shard: u64) -> Result<proto::GiveUpShardResponse> {
        let request = self.request(proto::GiveUpShardRequest { shard, accept_loss: true });
        self.answer(self.live_link().await?.cluster().give_up_shard(request).await)
    }

    /// Lists the reasons why a node should not stop now. `None` checks the node that answers.
    ///
    /// # Errors
    /// As [`drain`](Self::drain).
    pub async fn restart_check(&self, node_id: Option<u64>) -> Result<proto::RestartCheckResponse> {
        let send = |link: Link, request| async move { link.cluster().restart_check(request).await };
        self.call(proto::RestartCheckRequest { node_id: node_id.unwrap_or(0) }, send).await
    }

    /// Holds the feature level, so that a release with that level can still open the data. `None`
    /// holds the level that is in force.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the data may need a higher level already, or if a node does not have
    /// this one. `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn hold_level(&self, level: Option<u32>) -> Result<proto::FeatureLevel> {
        let send = |link: Link, request| async move { link.cluster().hold_level(request).await };
        let held = self.call(proto::HoldLevelRequest { level: level.unwrap_or(0) }, send).await?;
        held.level.ok_or_else(|| self.answer_error("it has no level"))
    }

    /// Raises a held level to the highest one that all nodes have. This cannot be undone.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn upgrade_cluster(&self) -> Result<proto::UpgradeResponse> {
        let send = |link: Link, request| async move { link.cluster().upgrade(request).await };
        self.call(proto::UpgradeRequest {}, send).await
    }
}

impl Collection {
    /// Says which nodes have the collection's shards, and which lead them.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such collection.
    pub async fn route(&self) -> Result<proto::RouteResponse> {
        let send = |link: Link, request| async move { link.cluster().route(request).await };
        self.client().call(self.client().route_request(self.name()), send).await
    }
}
