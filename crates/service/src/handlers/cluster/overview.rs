//! Turns the engine's view of the cluster into its message.

use std::time::Duration;
use vicinal_api::v1;
use vicinal_engine::{
    BrokenLink, ClusterStatus, MoveStatus, NodeState, NodeStatus, ReplicaRole, ReplicaStatus,
    ShardStatus, Shortage,
};
use vicinal_types::NodeId;

/// Converts everything but the feature level and the store's failure, which the status does not have.
pub(super) fn status_out(status: ClusterStatus) -> v1::StatusResponse {
    v1::StatusResponse {
        node_id: status.node.0,
        nodes: status.nodes.into_iter().map(node_out).collect(),
        level: None,
        shards: status.shards.into_iter().map(shard_out).collect(),
        moves: status.moves.into_iter().map(move_out).collect(),
        is_whole: status.is_whole,
        cluster_id: status.cluster_id.to_vec(),
        shortages: status.shortages.into_iter().map(shortage_out).collect(),
        skipped_sweep: status.skipped_sweep.unwrap_or_default(),
        store_failure: String::new(),
        broken_links: status.broken_links.into_iter().map(link_out).collect(),
    }
}

fn link_out(link: BrokenLink) -> v1::BrokenLink {
    let lane = link.fault.lane().unwrap_or_default().to_owned();
    v1::BrokenLink { from_node: link.from.0, to_node: link.to.0, lane, text: link.to_string() }
}

fn node_out(node: NodeStatus) -> v1::ClusterNode {
    let state = match node.state {
        NodeState::Up => v1::NodeState::Up,
        NodeState::Away => v1::NodeState::Away,
        NodeState::Draining => v1::NodeState::Draining,
        NodeState::Drained => v1::NodeState::Drained,
    };
    v1::ClusterNode {
        node_id: node.node.0,
        version: node.version,
        program_level: node.level,
        peer_address: node.contact.peer_address,
        client_address: node.contact.client_address,
        zone: node.contact.zone,
        state: state.into(),
        silent_ms: ms(node.silent),
        replicas: node.replicas,
        leads: node.leads,
        disk_bytes: node.disk_bytes,
        is_short_of_room: node.is_short_of_room,
        has_wrong_clock: node.has_wrong_clock,
        index_builds: node.index_builds,
        build_cpu_ms: ms(node.build_cpu),
        indexes_fetched: node.indexes_fetched,
        successor: number(node.successor),
    }
}

pub(super) fn shard_out(shard: ShardStatus) -> v1::ShardStatus {
    v1::ShardStatus {
        shard: shard.shard.0,
        database: shard.database,
        collection: shard.collection,
        first_slot: shard.slots.first().into(),
        last_slot: shard.slots.last().into(),
        leader: number(shard.leader),
        rows: shard.rows.unwrap_or(0),
        are_rows_unknown: shard.rows.is_none(),
        has_majority: shard.has_majority,
        replicas: shard.replicas.into_iter().map(replica_out).collect(),
    }
}

fn replica_out(replica: ReplicaStatus) -> v1::ReplicaStatus {
    let role = match replica.role {
        ReplicaRole::Voter => v1::ReplicaRole::Voter,
        ReplicaRole::Reader => v1::ReplicaRole::Reader,
        ReplicaRole::Joining => v1::ReplicaRole::Joining,
        ReplicaRole::Leaving => v1::ReplicaRole::Leaving,
    };
    v1::ReplicaStatus {
        replica: replica.replica.0,
        node_id: replica.node.0,
        role: role.into(),
        applied: replica.applied,
        lag: replica.lag,
        problem: replica.problem.unwrap_or_default(),
    }
}

fn move_out(step: MoveStatus) -> v1::MoveStatus {
    let MoveStatus { shard, from, to, reason, bytes_copied, bytes_total } = step;
    let (from_node, to_node) = (number(from), number(to));
    v1::MoveStatus { shard: shard.0, from_node, to_node, reason, bytes_copied, bytes_total }
}

fn shortage_out(shortage: Shortage) -> v1::Shortage {
    let Shortage { shard, voters, voters_declared, readers, readers_declared } = shortage;
    v1::Shortage { shard: shard.0, voters, voters_declared, readers, readers_declared }
}

fn number(node: Option<NodeId>) -> u64 {
    node.map_or(0, |node| node.0)
}

fn ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
