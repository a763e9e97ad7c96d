//! Shards get and keep the copies that were declared.

use super::rig::{Cluster, until};
use super::steward::{impatient, loaded, wait_places};
use crate::fixture::{insert, refused, sharded};
use std::time::Duration;
use vicinal_engine::{Applicant, Contact, EngineOptions, ReplicaRole, ShardStatus};
use vicinal_types::{CollectionSpec, GroupId, NodeId};

pub(super) fn declared(replicas: u32, readers: u32) -> CollectionSpec {
    CollectionSpec { replicas: Some(replicas), readers, ..sharded(1) }
}

pub(super) fn first_shard(cluster: &Cluster) -> ShardStatus {
    cluster.any().cluster_status().shards.swap_remove(1)
}

/// Node 3 fetches the first bytes of a seed, and then takes hours.
pub(super) fn slow_third(options: &mut EngineOptions) {
    let rate = u64::from(options.random_seed == 3);
    options.cluster.as_mut().expect("a peer port").files_bytes_per_second = rate;
}

/// The voters and the readers of each shard that is short, each beside the declared number.
fn shortages(cluster: &Cluster) -> Vec<(u32, u32, u32, u32)> {
    let all = cluster.any().cluster_status().shortages;
    all.iter().map(|it| (it.voters, it.voters_declared, it.readers, it.readers_declared)).collect()
}

#[test]
fn the_status_names_a_shard_with_fewer_copies_than_declared() {
    let mut cluster = Cluster::of(1);
    let default = CollectionSpec { name: "default".into(), ..sharded(1) };
    cluster.any().create_collection("", default, None).expect("a collection");
    loaded(&cluster, declared(5, 2));
    assert_eq!(shortages(&cluster), [(1, 5, 0, 2)]);
    for expected in [(1, 5, 1, 2), (3, 5, 0, 2)] {
        cluster.add();
        until("the new node has its copies", || shortages(&cluster) == [expected]);
        cluster.wait_whole();
    }
}

#[test]
fn a_collection_that_would_have_no_majority_is_refused() {
    let cluster = Cluster::with(1, impatient);
    let engine = cluster.any();
    for number in [2, 3] {
        engine.admit(Applicant::new([number; 16], Contact::default())).expect("a number");
    }
    until("they are lost", || {
        engine.cluster_status().nodes[1..].iter().all(|it| it.silent > Duration::from_secs(4))
    });
    let created = engine.create_collection("", declared(3, 0), None);
    refused(created.map(drop), "no majority without nodes 2, 3");
    loaded(&cluster, declared(1, 0));
}

#[test]
fn three_replicas_never_acknowledge_a_write_on_one_disk() {
    let cluster = Cluster::with(3, impatient);
    cluster.crash(3);
    until("node 3 is lost", || {
        cluster.any().cluster_status().nodes[2].silent > Duration::from_secs(4)
    });
    loaded(&cluster, declared(3, 0));
    assert_eq!(shortages(&cluster), [(2, 3, 0, 0)]);
    cluster.crash(2);
    insert(&cluster.node(1), &[50], 0).expect_err("only one disk has it");
    cluster.start(3);
    until("the third voter makes a majority", || insert(&cluster.node(1), &[51], 0).is_ok());
}

#[test]
fn an_emptied_node_is_replaced_at_once_by_its_successor_at_the_address() {
    let mut cluster = Cluster::with(3, |options| {
        let contact = &mut options.cluster.as_mut().expect("a peer port").contact;
        contact.peer_address = contact.peer_address.replace('4', "3");
    });
    let rows = loaded(&cluster, sharded(1));
    cluster.wait_whole();
    cluster.crash(3);
    cluster.add();
    wait_places(&cluster, 1, &[1, 2, 4], &[]);
    cluster.wait_rows(4, &rows);
    until("the status names it", || {
        cluster.any().cluster_status().nodes[2].successor == Some(NodeId(4))
    });
    until("the old number goes", || cluster.any().remove_node(NodeId(3), false).is_ok());
    cluster.wait_whole();
}

#[test]
fn a_reader_that_moves_stays_until_the_new_one_is_complete() {
    let mut cluster = Cluster::with(2, slow_third);
    let mut rows = loaded(&cluster, declared(1, 1));
    wait_places(&cluster, 1, &[1], &[2]);
    cluster.add();
    let before = cluster.file_bytes();
    cluster.any().move_replica(GroupId(1), NodeId(2), NodeId(3)).expect("a move");
    until("the copy has begun", || cluster.file_bytes() > before);
    insert(&cluster.any(), &[50], 0).expect("a write");
    rows.push((50, 0));
    cluster.wait_rows(2, &rows);
    assert_eq!(shortages(&cluster), []);
    assert_eq!(cluster.any().cancel_move(GroupId(1)).expect("it moves"), [NodeId(1), NodeId(2)]);
    wait_places(&cluster, 1, &[1], &[2]);
}

#[test]
fn an_only_voter_that_is_moved_back_too_late_is_copied_anew() {
    let cluster = Cluster::of(2);
    let rows = loaded(&cluster, declared(1, 0));
    let (engine, shard) = (cluster.any(), GroupId(1));
    engine.move_replica(shard, NodeId(1), NodeId(2)).expect("a move");
    until("the old replica is out", || {
        let replicas = first_shard(&cluster).replicas;
        replicas.iter().all(|it| it.votes == (it.role == ReplicaRole::Voter))
    });
    until("it is moved back", || engine.move_replica(shard, NodeId(2), NodeId(1)).is_ok());
    wait_places(&cluster, 1, &[1], &[]);
    cluster.wait_rows(1, &rows);
}

#[test]
fn the_catalogue_cannot_be_moved() {
    let cluster = Cluster::of(2);
    let moved = cluster.any().move_replica(GroupId::CATALOGUE, NodeId(1), NodeId(2));
    refused(moved, "the catalogue is on every node");
}
