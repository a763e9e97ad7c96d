//! Snapshots go from a cluster to one node and back.

use super::rig::{Cluster, until};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, delete, engine, flush, insert, open, range, sharded, upsert};
use crate::segments::snapshot::{keep, restore, take};
use std::path::Path;
use vicinal_engine::{Engine, NodeState, RestoreAs};
use vicinal_storage::{Disk as _, SimDisk};
use vicinal_types::{Cancel, CollectionSpec, ErrorKind, NodeId, Replication, Scaling};

/// Writes through any node, and returns the rows that result.
fn fill(engine: &Engine) -> Vec<(i64, i64)> {
    insert(engine, &range(0..60), 0).expect("rows");
    upsert(engine, &range(50..70), 1).expect("rows");
    delete(engine, &range(0..10)).expect("a delete");
    (10..70).map(|id| (id, i64::from(id >= 50))).collect()
}

fn digests(engine: &Engine) -> Vec<u64> {
    let described = engine.describe("", NAME).expect("a collection");
    described.segments.iter().filter_map(|segment| segment.digest).collect()
}

fn alone() -> (SimDisk, Engine) {
    let disk = SimDisk::new(9);
    let engine = open(&disk).expect("an empty disk");
    (disk, engine)
}

#[test]
fn three_nodes_go_into_one_and_back_with_equal_digests() {
    let cluster = Cluster::of(3);
    let spec = CollectionSpec { replicas: Some(3), ..sharded(2) };
    cluster.node(1).create_collection("", spec, None).expect("a right declaration");
    let mut expected = fill(&cluster.node(1));
    let kept = take(&cluster.node(3));
    let original = digests(&cluster.node(3));
    assert!(original.len() >= 2, "each shard has a segment");
    assert_eq!(serde_json::json!(kept.collection.needs())["feature"], "nodes and replicas");

    let (disk, single) = alone();
    restore(&single, &kept, &RestoreAs::default()).expect("a restore");
    assert_eq!((contents(&single), digests(&single)), (expected.clone(), original.clone()));
    upsert(&single, &[70], 2).expect("it needs no peers to write");
    expected.push((70, 2));
    flush(&single);
    single.close();
    drop(single);
    let single = open(&disk).expect("a restart");
    let kept = take(&single);
    single.close();

    cluster.node(2).drop_collection("", NAME, None).expect("it is there");
    restore(&cluster.node(2), &kept, &RestoreAs::default()).expect("a restore");
    for node in 1..=3 {
        cluster.wait_rows(node, &expected);
        let found = digests(&cluster.node(node));
        assert!(original.iter().all(|digest| found.contains(digest)), "node {node}: {found:?}");
    }
}

#[test]
fn a_snapshot_of_one_node_gets_copies_in_a_cluster() {
    let (_, single) = engine();
    let mut expected = fill(&single);
    let kept = take(&single);
    single.close();
    let cluster = Cluster::of(3);
    restore(&cluster.node(3), &kept, &RestoreAs::default()).expect("a restore");
    upsert(&cluster.node(1), &[70], 2).expect("a write while it is copied");
    expected.push((70, 2));
    (1..=3).for_each(|node| cluster.wait_rows(node, &expected));
}

#[test]
fn a_strict_collection_that_is_restored_answers_no_write_from_one_copy() {
    let (_, single) = alone();
    let scaling =
        Scaling { replication: Replication::Sync, sync_strict: true, ..Scaling::default() };
    single
        .create_collection("", CollectionSpec { scaling, ..sharded(1) }, None)
        .expect("a declaration");
    fill(&single);
    let kept = take(&single);
    single.close();
    let cluster = Cluster::of(3);
    restore(&cluster.node(3), &kept, &RestoreAs::default()).expect("a restore");
    until("a write is answered", || {
        let copies = upsert(&cluster.node(3), &[70], 2).ok().and_then(|outcome| outcome.copies);
        copies.inspect(|copies| assert_eq!((copies.synced, copies.voters), (3, 3))).is_some()
    });
}

#[test]
fn shards_of_other_nodes_are_fetched() {
    let cluster = Cluster::of(3);
    let spec = CollectionSpec { replicas: Some(1), ..sharded(3) };
    let first = cluster.node(1);
    first.create_collection("", spec, None).expect("a right declaration");
    let expected = fill(&first);
    let pin = || first.collection("", NAME)?.pin(&Cancel::never());
    let pinned = pin().expect("all nodes are there");
    // Later writes replace the files of the pin.
    upsert(&first, &range(10..70), 3).expect("rows");
    let later = pin().expect("all nodes are there");
    let before = cluster.file_bytes();
    let kept = keep(pinned).expect("its files stay");
    assert!(cluster.file_bytes() > before + 4_096, "some files lie elsewhere");
    assert_eq!(cluster.disk(1).list(Path::new("data/staging")).expect("a folder"), [""; 0]);
    let (_, single) = alone();
    restore(&single, &kept, &RestoreAs::default()).expect("a restore");
    assert_eq!((contents(&single), kept.collection.rows), (expected, 60));
    single.close();

    cluster.crash(3);
    let routes = || first.collection("", NAME).and_then(|it| it.routes()).expect("a collection");
    until("node 3 is away", || routes().iter().any(|route| route.nodes.is_empty()));
    let errors = std::thread::scope(|scope| {
        let reading = scope.spawn(|| keep(later).err());
        [pin().err(), reading.join().expect("no panic")]
    });
    for error in errors.map(|error| error.expect("a shard is missing")) {
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        assert!(error.to_string().contains("node 3"), "{error}");
    }
}

#[test]
fn staged_files_stay_until_the_catalogue_has_caught_up() {
    let cluster = Cluster::of(3);
    let staged = Path::new("data/staging/0000000000000001");
    cluster.stop(3);
    cluster.disk(3).create_dir_all(staged).expect("a folder");
    cluster.cut_off(3);
    cluster.start(3);
    let is_there = || cluster.disk(3).exists(staged).expect("a disk");
    assert!(is_there(), "its restore may be committed");
    cluster.heal();
    until("the folder is removed", || !is_there());
}

#[test]
fn a_node_that_is_removed_during_a_snapshot_is_unavailable() {
    let cluster = Cluster::of(2);
    let (first, second) = (cluster.node(1), cluster.node(2));
    first.drain(NodeId(2), true).expect("nothing needs it");
    until("it is drained", || first.cluster_status().nodes[1].state == NodeState::Drained);
    let spec = CollectionSpec { replicas: Some(1), ..sharded(1) };
    first.create_collection("", spec, None).expect("a right declaration");
    fill(&first);
    let pinned = second.collection("", NAME).and_then(|it| it.pin(&Cancel::never()));
    first.remove_node(NodeId(2), false).expect("it is drained");
    let error = keep(pinned.expect("it was a member")).err().expect("it gets no files");
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    assert!(error.to_string().contains("was removed"), "{error}");
}
