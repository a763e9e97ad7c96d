//! The nodes of the cluster, the places of its shards, and its feature level.

mod leaving;
mod overview;

use super::Service;
use vicinal_api::v1;
use vicinal_engine::{Engine, Level};
use vicinal_gate::Call;
use vicinal_transport::TOKEN_LIFE;
use vicinal_types::{Error, GroupId, NodeId, Result};

impl Service {
    pub(crate) async fn cluster_status(
        &self,
        call: &Call,
        _: v1::StatusRequest,
    ) -> Result<v1::StatusResponse> {
        let look = |engine: &Engine, _: &_| Ok(engine.cluster_status());
        let seen = self.local.blocking(call, &self.local.cancel(call, 0), look).await?;
        let level = Some(level_out(self.local.engine.level()));
        let failure = self.local.engine.tier_figures().and_then(|figures| figures.failure);
        let store_failure = failure.unwrap_or_default();
        self.local.fits(v1::StatusResponse { level, store_failure, ..overview::status_out(seen) })
    }

    pub(crate) async fn invite(
        &self,
        call: &Call,
        _: v1::InviteRequest,
    ) -> Result<v1::InviteResponse> {
        let peers = self.peers.clone().ok_or_else(|| {
            Error::invalid(
                "this server has no peer port, so no node can join it; start it with --cluster-address IP:PORT (cluster.address)",
            )
        })?;
        let token =
            self.changing(call, &self.local.cancel(call, 0), move |_| peers.invite()).await?;
        let nodes = self.local.engine.known_nodes();
        Ok(v1::InviteResponse {
            token: token.expose().to_owned(),
            valid_s: TOKEN_LIFE.as_secs(),
            join: nodes.iter().map(|known| known.contact.peer_address.clone()).collect(),
        })
    }

    pub(crate) async fn drain_node(
        &self,
        call: &Call,
        request: v1::DrainRequest,
    ) -> Result<v1::DrainResponse> {
        let v1::DrainRequest { node_id, undo } = request;
        let detail = format!("node {node_id}{}", if undo { ", undone" } else { "" });
        let node = NodeId(node_id);
        let drain = move |engine: &Engine| {
            engine.drain(node, !undo)?;
            Ok(if undo {
                Vec::new()
            } else {
                leaving::at_stake(&engine.drops_at_stake(node)?, node)
            })
        };
        Ok(v1::DrainResponse { warnings: self.manage(call, detail, drain).await? })
    }

    pub(crate) async fn remove_node(
        &self,
        call: &Call,
        request: v1::RemoveRequest,
    ) -> Result<v1::RemoveResponse> {
        let v1::RemoveRequest { node_id, force } = request;
        let detail = format!("node {node_id}{}", if force { ", forced" } else { "" });
        let node = NodeId(node_id);
        let remove = move |engine: &Engine| {
            let drops = engine.drops_at_stake(node)?;
            engine.remove_node(node, force).map(|()| leaving::lost(&drops, node))
        };
        Ok(v1::RemoveResponse { warnings: self.manage(call, detail, remove).await? })
    }

    pub(crate) async fn move_replica(
        &self,
        call: &Call,
        request: v1::MoveRequest,
    ) -> Result<v1::MoveResponse> {
        let v1::MoveRequest { shard, from_node, to_node } = request;
        let detail = format!("shard {shard} from node {from_node} to node {to_node}");
        let (from, to) = (NodeId(from_node), NodeId(to_node));
        self.manage(call, detail, move |engine| engine.move_replica(GroupId(shard), from, to))
            .await?;
        Ok(v1::MoveResponse {})
    }

    pub(crate) async fn cancel_move(
        &self,
        call: &Call,
        request: v1::CancelMoveRequest,
    ) -> Result<v1::CancelMoveResponse> {
        let v1::CancelMoveRequest { shard } = request;
        let cancel = move |engine: &Engine| engine.cancel_move(GroupId(shard));
        let nodes = self.manage(call, format!("shard {shard}"), cancel).await?;
        Ok(v1::CancelMoveResponse { nodes: nodes.iter().map(|node| node.0).collect() })
    }

    pub(crate) async fn give_up_shard(
        &self,
        call: &Call,
        request: v1::GiveUpShardRequest,
    ) -> Result<v1::GiveUpShardResponse> {
        let v1::GiveUpShardRequest { shard, accept_loss } = request;
        let detail = format!("shard {shard}{}", if accept_loss { "" } else { ", only shown" });
        let give_up = move |engine: &Engine| {
            if accept_loss {
                engine.give_up_shard(GroupId(shard)).map(|(lost, new)| (lost, new.0))
            } else {
                engine.lost_shard(GroupId(shard)).map(|lost| (lost, 0))
            }
        };
        let (lost, new_shard) = self.manage(call, detail, give_up).await?;
        Ok(v1::GiveUpShardResponse { lost: Some(overview::shard_out(lost)), new_shard })
    }

    pub(crate) async fn restart_check(
        &self,
        call: &Call,
        request: v1::RestartCheckRequest,
    ) -> Result<v1::RestartCheckResponse> {
        let node = if request.node_id == 0 {
            self.local.engine.node_id()
        } else {
            NodeId(request.node_id)
        };
        let check = move |engine: &Engine, _: &_| engine.restart_obstacles(node);
        let obstacles = self.local.blocking(call, &self.local.cancel(call, 0), check).await?;
        let outages =
            obstacles.iter().filter(|it| it.is_lasting).map(|it| it.text.clone()).collect();
        let obstacles = obstacles.into_iter().map(|it| it.text).collect();
        Ok(v1::RestartCheckResponse { node_id: node.0, obstacles, outages })
    }

    /// Runs a change, with its description for the audit log.
    async fn manage<T: Send + 'static>(
        &self,
        call: &Call,
        detail: String,
        change: impl FnOnce(&Engine) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        call.record().facts.lock().detail = Some(detail);
        self.changing(call, &self.local.cancel(call, 0), change).await
    }

    pub(crate) async fn hold_level(
        &self,
        call: &Call,
        request: v1::HoldLevelRequest,
    ) -> Result<v1::HoldLevelResponse> {
        let before = self.local.engine.level();
        let wanted = if request.level == 0 { before.in_force } else { request.level };
        call.record().facts.lock().detail = Some(format!("level {wanted}"));
        let cancel = self.local.cancel(call, 0);
        let level = self.changing(call, &cancel, move |engine| engine.hold_level(wanted)).await?;
        Ok(v1::HoldLevelResponse { level: Some(level_out(level)) })
    }

    pub(crate) async fn upgrade(
        &self,
        call: &Call,
        _: v1::UpgradeRequest,
    ) -> Result<v1::UpgradeResponse> {
        let (previous, context) = (self.local.engine.level().in_force, call.place());
        let raise = move |engine: &Engine| {
            let level = engine.raise_level()?;
            let detail = format!("level {previous} to {}", level.in_force);
            context.record.facts.lock().detail = Some(detail);
            Ok(level)
        };
        let level = self.changing(call, &self.local.cancel(call, 0), raise).await?;
        Ok(v1::UpgradeResponse { level: Some(level_out(level)), previous })
    }
}

fn level_out(level: Level) -> v1::FeatureLevel {
    v1::FeatureLevel { in_force: level.in_force, is_held: level.held.is_some() }
}
