//! What a client asks of the node itself.

use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::proto::common::{ServerInfo, StateCode};
use crate::proto::milvus::*;
use jiff::Timestamp;
use serde_json::{Value, json};
use vicinal_api::v1;

/// Clients choose features by the start, which is the release of Milvus that they may expect.
/// It must be a version for both semver and Python. Later releases of 2.6 differ in what `!=` finds.
fn milvus_version() -> String {
    format!("2.6.18+vicinal.{}", vicinal_types::release())
}

/// The parts of Milvus that tools look for.
const ROLES: [&str; 6] = ["proxy", "rootcoord", "querycoord", "datacoord", "querynode", "datanode"];

pub(crate) async fn connect(cx: &Context, _: ConnectRequest) -> Outcome<ConnectResponse> {
    if !cx.header_database.is_empty() && cx.find_database("").is_err() {
        cx.native.try_to_catch_up().await?;
        // A caller without a right in it learns nothing here, and may go on to another database.
        match cx.find_database("") {
            Err(failure) if failure.kind().is_none() => return Err(failure),
            Ok(_) | Err(_) => {}
        }
    }
    Ok(ConnectResponse {
        server_info: Some(server_info(cx)),
        identifier: cx.timestamp().cast_signed(),
        ..Default::default()
    })
}

pub(crate) async fn version(_: &Context, _: GetVersionRequest) -> Outcome<GetVersionResponse> {
    Ok(GetVersionResponse { version: milvus_version(), ..Default::default() })
}

/// The gate has let the request in, so this node serves. It is healthy if it reaches a majority.
pub(crate) async fn health(cx: &Context, _: CheckHealthRequest) -> Outcome<CheckHealthResponse> {
    let problem = cx.native.catch_up().await.err();
    let reasons = Vec::from_iter(problem.map(|error| error.message().to_owned()));
    Ok(CheckHealthResponse { is_healthy: reasons.is_empty(), reasons, ..Default::default() })
}

pub(crate) async fn timestamp(
    cx: &Context,
    _: AllocTimestampRequest,
) -> Outcome<AllocTimestampResponse> {
    Ok(AllocTimestampResponse { timestamp: cx.timestamp(), ..Default::default() })
}

pub(crate) async fn component_states(
    cx: &Context,
    _: GetComponentStatesRequest,
) -> Outcome<ComponentStates> {
    let is_healthy = cx.native.catch_up().await.is_ok();
    let state = ComponentInfo {
        node_id: node_id(cx),
        role: "proxy".to_owned(),
        state_code: if is_healthy { StateCode::Healthy } else { StateCode::Abnormal }.into(),
    };
    Ok(ComponentStates { state: Some(state), ..Default::default() })
}

/// Answers `system_info` with this node in each role. Our figures are those of `/metrics`.
pub(crate) async fn metrics(
    cx: &Context,
    request: GetMetricsRequest,
) -> Outcome<GetMetricsResponse> {
    let asked = vicinal_types::parse_json(&request.request)
        .map_err(|error| Failure::invalid(format!("failed to decode the request: {error}")))?;
    if asked["metric_type"] != "system_info" {
        return Err(Failure::unimplemented(format!("the metric type {}", asked["metric_type"])));
    }
    let (id, info) = (node_id(cx), server_info(cx));
    let stats = cx.native.stats(v1::StatsRequest {}).await?;
    let started = Timestamp::from_second(
        (cx.unix_micros() / 1_000_000).saturating_sub(stats.uptime_s).cast_signed(),
    );
    let started = started.map_err(Failure::invalid)?.strftime("%F %T.0 +0000 UTC").to_string();
    let hardware = hardware(stats);
    let system = json!({ "build_version": info.build_tags, "deploy_mode": info.deploy_mode });
    let node = |role: &str| {
        let infos = json!({
            "id": id, "name": format!("{role}{id}"), "type": role, "has_error": false,
            "created_time": started, "updated_time": started,
            "system_info": system, "hardware_infos": hardware,
        });
        json!({ "identifier": id, "connected": [], "infos": infos })
    };
    let response = json!({ "nodes_info": ROLES.map(node) }).to_string();
    Ok(GetMetricsResponse { response, component_name: format!("proxy{id}"), status: None })
}

/// The use of the cores is in percent, and the mean since the start.
fn hardware(stats: v1::StatsResponse) -> Value {
    let cores = stats.numa_nodes.iter().map(|node| node.cores.len()).sum::<usize>().max(1);
    let usage = stats.cpu_us as f64 / 1e4 / (stats.uptime_s + 1) as f64 / cores as f64;
    let memory = stats.memory.unwrap_or_default();
    json!({
        "cpu_core_count": cores, "cpu_core_usage": usage,
        "memory": memory.limit_bytes, "memory_usage": memory.used_bytes,
    })
}

pub(super) fn node_id(cx: &Context) -> i64 {
    cx.native.service().engine().node_id().0.cast_signed()
}

fn server_info(cx: &Context) -> ServerInfo {
    let mode = if cx.native.is_alone() { "STANDALONE" } else { "DISTRIBUTED" };
    ServerInfo { build_tags: milvus_version(), deploy_mode: mode.to_owned(), ..Default::default() }
}
