//! The gauges of a node with a peer port: other nodes, leaders, lag, moves and lanes.

use std::fmt::Display;
use vicinal_engine::{ClusterStatus, NodeState, ShardStatus};
use vicinal_observe::Scrape;
use vicinal_transport::Peers;
use vicinal_types::node_name;

/// The cluster as this node sees it. Only its own replicas get series, so that the number of
/// series does not grow with the shards of other nodes.
pub(super) fn cluster(scrape: &mut Scrape, status: &ClusterStatus) {
    scrape.count("vicinal_node", &[], status.node.0);
    for (name, state) in [
        ("up", NodeState::Up),
        ("away", NodeState::Away),
        ("draining", NodeState::Draining),
        ("drained", NodeState::Drained),
    ] {
        let count = status.nodes.iter().filter(|node| node.state == state).count();
        scrape.count("vicinal_cluster_nodes", &[("state", &name)], count as u64);
    }
    for node in &status.nodes {
        let name = node_name(&node.contact.peer_address);
        let is_away = node.state == NodeState::Away;
        scrape.count(
            "vicinal_node_away",
            &[("peer", &node.node), ("peer_name", &name)],
            is_away.into(),
        );
    }
    let shards =
        |is_meant: fn(&&ShardStatus) -> bool| status.shards.iter().filter(is_meant).count() as u64;
    scrape.count("vicinal_cluster_whole", &[], status.is_whole.into());
    scrape.count("vicinal_cluster_moves", &[], status.moves.len() as u64);
    scrape.count("vicinal_shards_without_leader", &[], shards(|shard| shard.leader.is_none()));
    scrape.count("vicinal_shards_without_majority", &[], shards(|shard| !shard.has_majority));
    scrape.count("vicinal_shards_short_of_copies", &[], status.shortages.len() as u64);
    for shard in &status.shards {
        let Some(own) = shard.replicas.iter().find(|replica| replica.node == status.node) else {
            continue;
        };
        let labels: [(_, &dyn Display); 3] = [
            ("database", &shard.database),
            ("collection", &shard.collection),
            ("shard", &shard.shard.0),
        ];
        scrape.count("vicinal_replica_leads", &labels, (shard.leader == Some(status.node)).into());
        scrape.count("vicinal_replica_lag_entries", &labels, own.lag);
    }
}

pub(super) fn connections(scrape: &mut Scrape, peers: &Peers) {
    for (node, is_connected) in peers.connected() {
        scrape.count("vicinal_peer_connected", &[("peer", &node.0)], is_connected.into());
    }
    for lane in peers.lanes() {
        let labels: [(_, &dyn Display); 2] = [("peer", &lane.node.0), ("lane", &lane.lane)];
        scrape.count("vicinal_lane_waiting_bytes", &labels, lane.waiting_bytes);
        scrape.count("vicinal_lane_sent_bytes_total", &labels, lane.sent_bytes);
        scrape.count("vicinal_lane_refused_total", &labels, lane.refused);
    }
    if let Some(left) = peers.certificate_left() {
        scrape.count("vicinal_peer_certificate_left_seconds", &[], left.as_secs());
    }
}
