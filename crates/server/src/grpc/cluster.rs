//! The nodes of the cluster, and its feature level.

use super::{Api, Node};
use crate::call::Call;
use crate::status::status;
use tonic::{Request, Response, Status};
use vicinal_api::v1;
use vicinal_api::v1::cluster_server::Cluster;
use vicinal_engine::{Engine, Level};
use vicinal_types::Result;

impl Node {
    fn status(&self) -> v1::StatusResponse {
        let (node_id, level) = (self.engine.node_id().0, self.engine.level());
        let version = env!("CARGO_PKG_VERSION").to_owned();
        let nodes = vec![v1::ClusterNode {
            node_id,
            version,
            program_level: level.program,
            ..Default::default()
        }];
        v1::StatusResponse { node_id, nodes, level: Some(level_out(level)), ..Default::default() }
    }

    async fn hold(&self, request: Request<v1::HoldLevelRequest>) -> Result<v1::HoldLevelResponse> {
        let (call, request) = Call::open(request)?;
        let before = self.engine.level();
        let wanted = if request.level == 0 { before.in_force } else { request.level };
        call.record().facts.lock().detail = Some(format!("level {wanted}"));
        let cancel = self.cancel(&call, 0);
        let level = self.changing(&call, &cancel, move |engine| engine.hold_level(wanted)).await?;
        Ok(v1::HoldLevelResponse { level: Some(level_out(level)) })
    }

    async fn upgrade(&self, request: Request<v1::UpgradeRequest>) -> Result<v1::UpgradeResponse> {
        let (call, _) = Call::open(request)?;
        let (previous, context) = (self.engine.level().in_force, call.place());
        let raise = move |engine: &Engine| {
            let level = engine.raise_level()?;
            let detail = format!("level {previous} to {}", level.in_force);
            context.record.facts.lock().detail = Some(detail);
            Ok(level)
        };
        let level = self.changing(&call, &self.cancel(&call, 0), raise).await?;
        Ok(v1::UpgradeResponse { level: Some(level_out(level)), previous })
    }
}

fn level_out(level: Level) -> v1::FeatureLevel {
    v1::FeatureLevel { in_force: level.in_force, is_held: level.held.is_some() }
}

#[tonic::async_trait]
impl Cluster for Api {
    async fn status(
        &self,
        request: Request<v1::StatusRequest>,
    ) -> Result<Response<v1::StatusResponse>, Status> {
        Call::open(request).map(|_| Response::new(self.0.status())).map_err(|error| status(&error))
    }

    async fn route(
        &self,
        _: Request<v1::RouteRequest>,
    ) -> Result<Response<v1::RouteResponse>, Status> {
        Err(Status::unimplemented("this server has no peers"))
    }

    async fn invite(
        &self,
        _: Request<v1::InviteRequest>,
    ) -> Result<Response<v1::InviteResponse>, Status> {
        Err(Status::unimplemented("this server has no peers"))
    }

    async fn drain(
        &self,
        _: Request<v1::DrainRequest>,
    ) -> Result<Response<v1::DrainResponse>, Status> {
        Err(Status::unimplemented("this server has no peers"))
    }

    async fn remove(
        &self,
        _: Request<v1::RemoveRequest>,
    ) -> Result<Response<v1::RemoveResponse>, Status> {
        Err(Status::unimplemented("this server has no peers"))
    }

    async fn r#move(
        &self,
        _: Request<v1::MoveRequest>,
    ) -> Result<Response<v1::MoveResponse>, Status> {
        Err(Status::unimplemented("this server has no peers"))
    }

    async fn restart_check(
        &self,
        _: Request<v1::RestartCheckRequest>,
    ) -> Result<Response<v1::RestartCheckResponse>, Status> {
        Err(Status::unimplemented("this server has no peers"))
    }

    async fn hold_level(
        &self,
        request: Request<v1::HoldLevelRequest>,
    ) -> Result<Response<v1::HoldLevelResponse>, Status> {
        self.0.hold(request).await.map(Response::new).map_err(|error| status(&error))
    }

    async fn upgrade(
        &self,
        request: Request<v1::UpgradeRequest>,
    ) -> Result<Response<v1::UpgradeResponse>, Status> {
        self.0.upgrade(request).await.map(Response::new).map_err(|error| status(&error))
    }
}
