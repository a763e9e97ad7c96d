//! Far segments in a cluster: one pack for all replicas.

use super::twins::{ROWS, assert_same_rows, renumber, rows, spec, tiers_of};
use crate::blocking::Blocking;
use crate::catalogue::store::packs;
use crate::cluster::rig::{Cluster, until};
use crate::fixture::filter;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{ApplyMode, Write};
use vicinal_storage::{SimObjects, StoreFaults};
use vicinal_types::{Cancel, CollectionSpec, Metric, Tier};

fn start() -> (Cluster, SimObjects) {
    let store = SimObjects::new(1);
    let objects = store.clone();
    let cluster = Cluster::with(3, move |options| {
        options.tiering.objects = Some(Arc::new(objects.clone()));
        options.history.keep = Duration::ZERO;
        (options.tiering.sweep, options.tiering.keep) =
            (Duration::from_millis(500), Duration::ZERO);
    });
    for (name, tier) in [("far", Tier::Far), ("near", Tier::Near)] {
        cluster
            .any()
            .create_collection("", spec(name, Metric::L2, tier), None)
            .expect("a healthy cluster");
    }
    (cluster, store)
}

fn write(cluster: &Cluster, write: &Write) {
    for name in ["far", "near"] {
        cluster.any().write_blocking("", name, write.clone(), None).expect("a healthy cluster");
    }
}

fn settle(cluster: &Cluster, node: u64, segments: (usize, usize)) {
    let engine = cluster.node(node);
    for name in ["far", "near"] {
        until("a flush", || engine.flush("", name, true, &Cancel::never()).is_ok());
    }
    assert_eq!(tiers_of(&engine), segments, "node {node}");
    assert_same_rows(&engine);
}

#[test]
fn replicas_share_one_pack_and_each_fetches_the_values_of_updates() {
    let (cluster, store) = start();
    write(&cluster, &Write::Insert(rows(0..1_000)));
    (1..=3).for_each(|node| settle(&cluster, node, (1, 0)));
    assert_eq!(packs(&store).len(), 1);
    (0..9).for_each(|number| write(&cluster, &renumber(&format!("number == {number}"), 200)));
    write(&cluster, &Write::DeleteWhere(filter("number == 50")));
    (1..=3).for_each(|node| settle(&cluster, node, (2, 0)));

    cluster
        .any()
        .apply_collection("", spec("far", Metric::L2, Tier::Near), ApplyMode::default(), None)
        .unwrap();
    for node in 1..=3 {
        until("the segments are near", || tiers_of(&cluster.node(node)).0 == 0);
        assert_same_rows(&cluster.node(node));
    }
    until("the packs are swept", || packs(&store).is_empty());
}

#[test]
fn a_leader_that_dies_while_it_packs_leaves_only_garbage() {
    let (cluster, store) = start();
    write(&cluster, &Write::Insert(rows(0..ROWS)));
    let leader =
        cluster.any().collection("", "far").unwrap().routes().unwrap()[0].leader.unwrap().0;
    let soon = || {
        let clock = Arc::new(vicinal_types::SystemClock);
        Cancel::new(
            clock.clone(),
            Some(vicinal_types::Clock::now(&*clock) + Duration::from_millis(5)),
        )
    };
    until("the pack is uploaded", || {
        let _late = cluster.node(leader).flush("", "far", true, &soon());
        !packs(&store).is_empty()
    });
    store.set_faults(StoreFaults { one_in: 10, ..StoreFaults::default() });
    cluster.crash(leader);
    (1..=3).filter(|node| *node != leader).for_each(|node| settle(&cluster, node, (1, 0)));
    store.set_faults(StoreFaults::default());
    drop(cluster.start(leader));
    settle(&cluster, leader, (1, 0));
    until("the segment has one pack", || packs(&store).len() == 1);
    (1..=3).for_each(|node| assert_same_rows(&cluster.node(node)));
}

#[test]
fn a_new_reader_copies_no_far_values() {
    let (mut cluster, store) = start();
    write(&cluster, &Write::Insert(rows(0..ROWS)));
    (1..=3).for_each(|node| settle(&cluster, node, (1, 0)));
    let node = cluster.add();
    let before = cluster.file_bytes();
    let declared = CollectionSpec { readers: 1, ..spec("far", Metric::L2, Tier::Far) };
    cluster.any().apply_collection("", declared, ApplyMode::default(), None).unwrap();
    until("the reader has the rows", || {
        cluster.node(node).count("", "far").is_ok_and(|rows| rows == ROWS.cast_unsigned())
    });
    assert_eq!((tiers_of(&cluster.node(node)), packs(&store).len()), ((1, 0), 1));
    assert!(cluster.file_bytes() - before < ROWS.cast_unsigned() * 256 / 2);
}
