//! The nodes of the cluster, and its feature level.

use crate::connect::Client;
use crate::error::Result;
use vicinal_api::v1 as proto;

impl Client {
    /// Describes the nodes and the feature level. A server without peers is a cluster of one node.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn cluster_status(&self) -> Result<proto::StatusResponse> {
        let send = |request| async { self.cluster_stub().status(request).await };
        self.call(proto::StatusRequest {}, send).await
    }

    /// Holds the feature level, so that a release with that level can still open the data. `None`
    /// holds the level that is in force.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the data may need a higher level already, or if a node does not have
    /// this one. `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn hold_level(&self, level: Option<u32>) -> Result<proto::FeatureLevel> {
        let send = |request| async { self.cluster_stub().hold_level(request).await };
        let held = self.call(proto::HoldLevelRequest { level: level.unwrap_or(0) }, send).await?;
        held.level.ok_or_else(|| self.answer_error("it has no level"))
    }

    /// Raises a held level to the highest one that all nodes have. This cannot be undone.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn upgrade_cluster(&self) -> Result<proto::UpgradeResponse> {
        let send = |request| async { self.cluster_stub().upgrade(request).await };
        self.call(proto::UpgradeRequest {}, send).await
    }
}
