//! Moves that are watched and cancelled, shards that are given up, and stops that cost a shard.

use super::copies::{declared, first_shard, slow_third};
use super::rig::{Cluster, until};
use super::steward::{loaded, wait_places};
use crate::fixture::{NAME, insert, range, refused};
use vicinal_engine::{ApplyMode, NodeState};
use vicinal_types::{Cancel, CollectionSpec, GroupId, Ids, NodeId};

#[test]
fn a_move_shows_its_progress_and_can_be_cancelled() {
    let mut cluster = Cluster::with(1, slow_third);
    let rows = loaded(&cluster, declared(1, 0));
    (0..2).for_each(|_| _ = cluster.add());
    let (engine, shard) = (cluster.node(2), GroupId(1));
    refused(engine.cancel_move(shard).map(drop), "is not moving");
    engine.move_replica(shard, NodeId(1), NodeId(3)).expect("a move");
    until("a part is copied", || {
        let moves = engine.cluster_status().moves;
        moves.iter().any(|it| 0 < it.bytes_copied && it.bytes_copied < it.bytes_total)
    });
    assert_eq!(engine.cancel_move(shard).expect("it moves"), [NodeId(1)]);
    wait_places(&cluster, 1, &[1], &[]);
    assert_eq!(first_shard(&cluster).replicas[0].replica.0, 1, "nothing was copied back");
    cluster.wait_rows(1, &rows);
}

#[test]
fn a_move_that_the_cluster_needs_is_not_cancelled() {
    let mut cluster = Cluster::with(1, |options| {
        options.cluster.as_mut().expect("a peer port").files_bytes_per_second = 1;
    });
    loaded(&cluster, declared(1, 0));
    cluster.add();
    let (engine, shard) = (cluster.any(), GroupId(1));
    engine.drain(NodeId(1), true).expect("there is room");
    until("it moves", || engine.cluster_status().moves.iter().any(|it| it.bytes_total > 0));
    refused(engine.cancel_move(shard).map(drop), "node 1 is draining");
    engine.drain(NodeId(1), false).expect("a node");
    engine.cancel_move(shard).expect("nothing needs it now");
    wait_places(&cluster, 1, &[1], &[]);
}

#[test]
fn a_lost_shard_is_given_up_and_the_others_keep_their_rows() {
    let mut cluster = Cluster::of(1);
    cluster.any().hold_level(7).expect("nothing needs more");
    (0..2).for_each(|_| _ = cluster.add());
    cluster.wait_whole();
    let mut rows = loaded(&cluster, CollectionSpec { shards: 3, ..declared(1, 0) });
    let engine = cluster.node(1);
    let on_third = || {
        let mut shards = engine.cluster_status().shards.into_iter().skip(1);
        shards.find(|it| it.replicas[0].node == NodeId(3))
    };
    let shard = on_third().expect("each node has a shard").shard;
    let collection = engine.collection("", NAME).expect("a collection");
    let owners = collection.shards_of(&Ids::Int(range(0..50))).expect("ids");
    let lost: Vec<_> = (0..).zip(owners).filter(|it| it.1 == shard).map(|it| it.0).collect();
    until("its rows are reported", || on_third().and_then(|it| it.rows) == Some(lost.len() as u64));
    refused(engine.give_up_shard(shard).map(drop), "node 3 answers");

    let part = cluster.node(3).collection("", NAME).expect("a collection").part(&[shard]);
    part.flush(false, &Cancel::never()).expect("its rows are in files");
    drop(part);
    cluster.crash(3);
    until("it is lost", || engine.lost_shard(shard).is_ok());
    refused(engine.remove_node(NodeId(3), true), "vicinal cluster give-up");
    refused(engine.give_up_shard(shard).map(drop), "need feature level 8");
    engine.raise_level().expect("all nodes have it");
    let (before, new) = engine.give_up_shard(shard).expect("it is lost");
    assert_eq!((before.rows, new), (Some(lost.len() as u64), GroupId(4)));
    assert_eq!(insert(&cluster.node(2), &lost, 1).expect("a write").inserted, lost.len() as u64);

    // The old replica does not come back with its node.
    let folder = format!("data/groups/{shard}");
    let has_folder = || cluster.disk(3).paths().iter().any(|it| it.starts_with(&folder));
    assert!(has_folder());
    let back = cluster.start(3);
    until("it is dropped", || {
        !has_folder() && back.cluster_status().shards.iter().all(|it| it.shard != shard)
    });
    let copied = CollectionSpec { shards: 3, ..declared(3, 0) };
    engine.apply_collection("", copied, ApplyMode::default(), None).expect("more replicas");
    rows.iter_mut().for_each(|(id, form)| *form = i64::from(lost.contains(id)));
    cluster.wait_rows(3, &rows);
}

#[test]
fn a_shard_is_not_lost_while_a_reader_has_it_but_with_half_a_copy() {
    let mut cluster = Cluster::with(1, slow_third);
    loaded(&cluster, declared(1, 1));
    (0..2).for_each(|_| _ = cluster.add());
    wait_places(&cluster, 1, &[1], &[2]);
    cluster.add();
    cluster.add();
    wait_places(&cluster, 0, &[1, 2, 3, 4, 5], &[]);
    let (engine, shard) = (cluster.node(4), GroupId(1));
    engine.move_replica(shard, NodeId(1), NodeId(3)).expect("a move");
    cluster.crash(1);
    until("node 1 is away", || {
        engine.catch_up().is_ok() && engine.cluster_status().nodes[0].state == NodeState::Away
    });
    refused(engine.lost_shard(shard).map(drop), "node 2 answers");
    cluster.crash(2);
    until("it is lost", || engine.lost_shard(shard).is_ok());
}

#[test]
fn a_node_that_never_heard_of_a_lost_shard_does_not_say_that_it_is_empty() {
    let mut cluster = Cluster::of(3);
    loaded(&cluster, declared(1, 0));
    cluster.crash(first_shard(&cluster).replicas[0].node.0);
    let late = cluster.add();
    let engine = cluster.node(late);
    assert_eq!(engine.cluster_status().shards[1].rows, None);
    let routes = engine.collection("", NAME).and_then(|it| it.routes()).expect("a collection");
    assert_eq!(routes[0].rows, None);
}

#[test]
fn an_only_voter_is_a_lasting_obstacle_unless_others_are_to_come() {
    let mut cluster = Cluster::with(1, slow_third);
    loaded(&cluster, declared(1, 0));
    let lasting = |cluster: &Cluster| {
        let obstacles = cluster.any().restart_obstacles(NodeId(1)).expect("a node");
        obstacles.iter().map(|it| it.is_lasting).collect::<Vec<_>>()
    };
    assert_eq!(lasting(&cluster), [true, true]);
    (0..2).for_each(|_| _ = cluster.add());
    until("the catalogue has three voters", || lasting(&cluster) == [true]);
    cluster.any().apply_collection("", declared(3, 0), ApplyMode::default(), None).expect("more");
    assert_eq!(lasting(&cluster), [false]);
}
