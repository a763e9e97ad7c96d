//! Tells clients which nodes have the shards of a collection.

use super::Service;
use crate::convert;
use crate::route::Name;
use vicinal_api::v1;
use vicinal_engine::{KnownNode, ShardRoute};
use vicinal_gate::Call;
use vicinal_types::Result;

impl Service {
    /// Answers from this node's knowledge. Only an unknown name waits for other nodes.
    pub(crate) async fn route(
        &self,
        call: &Call,
        request: v1::RouteRequest,
    ) -> Result<v1::RouteResponse> {
        let (engine, router) = (&self.local.engine, &self.router);
        let name = Name { database: &request.database, name: &request.collection };
        let routes = router.find(call, &self.local.cancel(call, 0), name).await?.routes()?;
        let has_replica = |known: &&KnownNode| {
            let mut nodes = routes.iter().flat_map(|route| route.nodes.iter().chain(&route.away));
            !router.is_alone() && nodes.any(|node| *node == known.node)
        };
        Ok(v1::RouteResponse {
            node_id: engine.node_id().0,
            nodes: engine.known_nodes().iter().filter(has_replica).map(node_out).collect(),
            shards: routes.iter().map(shard_out).collect(),
            balance: convert::balance_out(router.balance).into(),
            hedge_percent: router.hedge_percent,
            cluster_id: engine.identity().cluster_id.to_vec(),
        })
    }
}

fn node_out(known: &KnownNode) -> v1::RouteNode {
    let (address, zone) = (known.contact.client_address.clone(), known.contact.zone.clone());
    v1::RouteNode { node_id: known.node.0, address, zone }
}

fn shard_out(route: &ShardRoute) -> v1::ShardRoute {
    v1::ShardRoute {
        shard: route.shard.0,
        first_slot: route.slots.first().into(),
        last_slot: route.slots.last().into(),
        leader: route.leader.map_or(0, |leader| leader.0),
        nodes: route.nodes.iter().map(|node| node.0).collect(),
    }
}
