//! The gauges of a node with a peer port: other nodes, leaders, lag, moves and lanes.

use super::{Text, escape};
use crate::peers::{LaneFigures, Peers};
use vicinal_engine::{ClusterStatus, NodeState, ShardStatus};

/// The cluster as this node sees it. Only its own replicas get series, so that the number of
/// series does not grow with the square of the nodes.
pub(super) fn cluster(text: &mut Text, status: &ClusterStatus) {
    text.one("vicinal_node", "The number of this node.", status.node.0);
    text.family("vicinal_cluster_nodes", "Nodes by state.");
    let states = [
        ("up", NodeState::Up),
        ("away", NodeState::Away),
        ("draining", NodeState::Draining),
        ("drained", NodeState::Drained),
    ];
    for (name, state) in states {
        let count = status.nodes.iter().filter(|node| node.state == state).count();
        text.sample(format_args!("state=\"{name}\""), count);
    }
    let shards =
        |is_meant: fn(&&ShardStatus) -> bool| status.shards.iter().filter(is_meant).count();
    let (whole, moves) = (u8::from(status.is_whole), status.moves.len());
    text.one("vicinal_cluster_whole", "1 if all shards have a leader and all replicas.", whole);
    text.one("vicinal_cluster_moves", "Replicas that are being added, removed or moved.", moves);
    let leaderless = shards(|shard| shard.leader.is_none());
    text.one("vicinal_shards_without_leader", "Shards that no node leads.", leaderless);
    let stuck = shards(|shard| !shard.has_majority);
    text.one("vicinal_shards_without_majority", "Shards with too few live voters.", stuck);
    let short = status.shortages.len();
    text.one("vicinal_shards_short_of_copies", "Shards with fewer copies than declared.", short);

    let own = status.shards.iter().filter_map(|shard| {
        let replica = shard.replicas.iter().find(|replica| replica.node == status.node)?;
        let (database, collection) = (escape(&shard.database), escape(&shard.collection));
        let number = shard.shard.0;
        let labels =
            format!("database=\"{database}\",collection=\"{collection}\",shard=\"{number}\"");
        Some((labels, shard.leader == Some(status.node), replica.lag))
    });
    let own: Vec<_> = own.collect();
    text.family("vicinal_replica_leads", "1 if this node's replica leads its shard.");
    for (labels, leads, _) in &own {
        text.sample(labels, u8::from(*leads));
    }
    text.family("vicinal_replica_lag_entries", "Log entries that this node's replica is behind.");
    for (labels, _, lag) in &own {
        text.sample(labels, lag);
    }
}

pub(super) fn connections(text: &mut Text, peers: &Peers) {
    text.family("vicinal_peer_connected", "1 if this node's heartbeats reach that node.");
    for (node, is_connected) in peers.connected() {
        text.sample(format_args!("peer=\"{}\"", node.0), u8::from(is_connected));
    }
    type Value = fn(&LaneFigures) -> u64;
    let families: [(&'static str, &str, Value); 3] = [
        ("vicinal_lane_waiting_bytes", "Queued frames and open calls.", |of| of.waiting_bytes),
        ("vicinal_lane_sent_bytes_total", "Bytes of frames and calls.", |of| of.sent_bytes),
        ("vicinal_lane_refused_total", "Frames and calls that were not sent.", |of| of.refused),
    ];
    let lanes = peers.lanes();
    for (name, help, value) in families {
        text.family(name, help);
        for of in &lanes {
            text.sample(format_args!("peer=\"{}\",lane=\"{}\"", of.node.0, of.lane), value(of));
        }
    }
    if let Some(left) = peers.certificate_left() {
        let help = "Time until this node's certificate for other nodes expires.";
        text.one("vicinal_peer_certificate_left_seconds", help, left.as_secs());
    }
}
