//! Replicas follow declarations and nodes by themselves, and commands that would cost a majority
//! are refused.

use super::rig::{Cluster, until};
use crate::fixture::{insert, range, refused, sharded};
use std::time::Duration;
use vicinal_engine::{ApplyMode, EngineOptions, NodeState, ReplicaRole, Standing};
use vicinal_types::{CollectionSpec, NodeId};

pub(super) fn impatient(options: &mut EngineOptions) {
    options.cluster.as_mut().expect("a peer port").replace_after = Duration::from_secs(4);
}

pub(super) fn loaded(cluster: &Cluster, spec: CollectionSpec) -> Vec<(i64, i64)> {
    cluster.any().create_collection("", spec, None).expect("a collection");
    insert(&cluster.any(), &range(0..50), 0).expect("a write");
    (0..50).map(|id| (id, 0)).collect()
}

/// Waits until a group has exactly these voters and readers. Group 0 is the catalogue.
#[track_caller]
pub(super) fn wait_places(cluster: &Cluster, group: usize, voters: &[u64], readers: &[u64]) {
    until(&format!("group {group} has the voters {voters:?} and the readers {readers:?}"), || {
        let replicas = cluster.any().cluster_status().shards.swap_remove(group).replicas;
        let with = |role| {
            let of_role = replicas.iter().filter(|replica| replica.role == role);
            let mut nodes: Vec<_> = of_role.map(|replica| replica.node.0).collect();
            nodes.sort_unstable();
            nodes
        };
        replicas.len() == voters.len() + readers.len()
            && with(ReplicaRole::Voter) == voters
            && with(ReplicaRole::Reader) == readers
    });
}

#[test]
fn a_node_with_rows_grows_to_three_and_shrinks_to_another_one() {
    let mut cluster = Cluster::of(1);
    let rows = loaded(&cluster, sharded(1));
    cluster.add();
    (0..2).for_each(|group| wait_places(&cluster, group, &[1], &[2]));
    cluster.add();
    (0..2).for_each(|group| wait_places(&cluster, group, &[1, 2, 3], &[]));
    (1..=3).for_each(|node| cluster.wait_rows(node, &rows));

    let last = cluster.node(3);
    refused(last.drain(NodeId(1), true), "declare fewer `replicas`");
    refused(last.remove_node(NodeId(1), false), "drain 1");
    let one = CollectionSpec { replicas: Some(1), ..sharded(1) };
    last.apply_collection("", one, ApplyMode::default(), None).expect("fewer replicas");
    until("one replica is left", || last.cluster_status().shards[1].replicas.len() == 1);
    for node in [1, 2] {
        last.drain(NodeId(node), true).expect("there is room");
        until("it is drained", || last.cluster_status().nodes[0].state == NodeState::Drained);
        last.remove_node(NodeId(node), false).expect("nothing needs it");
        until("it knows", || cluster.node(node).standing() == Standing::Removed);
        cluster.stop(node);
    }
    refused(last.drain(NodeId(3), true), "the last one");
    (0..2).for_each(|group| wait_places(&cluster, group, &[3], &[]));
    cluster.wait_rows(3, &rows);
    insert(&last, &[50], 0).expect("it works alone");
}

#[test]
fn a_lost_node_is_replaced_and_drops_its_replica_when_it_returns() {
    let mut cluster = Cluster::with(3, impatient);
    let rows = loaded(&cluster, sharded(1));
    cluster.wait_whole();
    assert_eq!(cluster.any().restart_check(NodeId(2)).expect("a node"), [""; 0]);
    cluster.crash(3);
    until("node 2 is needed", || {
        cluster.any().restart_check(NodeId(2)).expect("a node").len() == 2
    });
    refused(cluster.any().remove_node(NodeId(2), true), "only 1 of the 3 voters");

    // Node 3 never hears of node 4 before it returns.
    cluster.add();
    (0..2).for_each(|group| wait_places(&cluster, group, &[1, 2, 4], &[3][group..]));
    cluster.wait_rows(4, &rows);
    let back = cluster.start(3);
    until("its replica is gone", || back.cluster_status().nodes[2].replicas == 0);
    assert_eq!(back.known_nodes().len(), 4);

    let shard = back.cluster_status().shards[1].shard;
    refused(back.move_replica(shard, NodeId(1), NodeId(2)), "already");
    back.move_replica(shard, NodeId(1), NodeId(3)).expect("a move");
    wait_places(&cluster, 1, &[2, 3, 4], &[]);
    cluster.wait_rows(3, &rows);
}

#[test]
fn a_new_node_takes_replicas_of_one_whose_disk_is_full() {
    let mut cluster = Cluster::with(3, |options| {
        impatient(options);
        options.disk_reserve_bytes = if options.random_seed == 3 { 64 << 20 } else { 0 };
    });
    loaded(&cluster, sharded(4));
    cluster.disk(3).set_capacity(Some(cluster.disk(3).used_bytes() + (32 << 20)));
    until("node 3 is short", || cluster.any().cluster_status().nodes[2].is_short_of_room);
    cluster.add();
    until("it has given two replicas away", || {
        let status = cluster.any().cluster_status();
        status.nodes[2].replicas == 2 && status.nodes[3].replicas >= 2
    });
}

#[test]
fn a_new_node_gets_its_share_of_replicas_and_leaders() {
    let mut cluster = Cluster::with(3, impatient);
    loaded(&cluster, sharded(4));
    cluster.add();
    until("every node has three replicas and leads one", || {
        let status = cluster.any().cluster_status();
        status.is_whole && status.nodes.iter().all(|node| (node.replicas, node.leads) == (3, 1))
    });
}
