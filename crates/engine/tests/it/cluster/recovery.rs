//! Survivors go on after the loss of a majority.

use super::rig::{Cluster, until};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, flush, insert, range, sharded};
use std::path::Path;
use std::sync::Arc;
use vicinal_engine::{Fate, Recovery, Standing, Survey, give_up_damaged, verify};
use vicinal_storage::Disk;
use vicinal_types::{CollectionSpec, Column, ColumnId, ErrorKind, NodeId, Result, ScalarType};

fn disk(cluster: &Cluster, node: u64) -> Arc<dyn Disk> {
    Arc::new(cluster.disk(node).clone())
}

fn survey(cluster: &Cluster, node: u64) -> Result<Survey> {
    Survey::of(&disk(cluster, node), Path::new("data"))
}

fn plan(cluster: &Cluster, nodes: &[u64]) -> Result<Recovery> {
    Recovery::plan(nodes.iter().map(|node| survey(cluster, *node)).collect::<Result<_>>()?)
}

fn apply(cluster: &Cluster, recovery: &Recovery, node: u64) -> Result<()> {
    recovery.apply(&disk(cluster, node), Path::new("data"))
}

fn fates(recovery: &Recovery) -> Vec<Fate> {
    recovery.groups.iter().map(|group| group.fate).collect()
}

fn forms(ids: std::ops::Range<i64>) -> Vec<(i64, i64)> {
    ids.map(|id| (id, 0)).collect()
}

/// Inserts rows, also if the node is still electing.
fn write(cluster: &Cluster, node: u64, ids: std::ops::Range<i64>) {
    until("a write is taken", || insert(&cluster.node(node), &range(ids.clone()), 0).is_ok());
}

/// A cluster with 60 rows in two shards, of which every node has replicas. Half are in files.
fn filled(nodes: u64) -> Cluster {
    let cluster = Cluster::of(nodes);
    let replicas = Some(nodes.try_into().expect("few"));
    let spec = CollectionSpec { replicas, ..sharded(2) };
    cluster.node(1).create_collection("", spec, None).expect("a right declaration");
    write(&cluster, 1, 0..30);
    cluster.wait_rows(1, &forms(0..30));
    flush(&cluster.node(1));
    write(&cluster, 1, 30..60);
    (1..=nodes).for_each(|node| cluster.wait_rows(node, &forms(0..60)));
    cluster
}

#[test]
fn one_survivor_goes_on_refuses_the_others_and_grows_again() {
    let mut cluster = filled(3);
    assert_eq!(survey(&cluster, 3).expect_err("it runs").kind(), ErrorKind::Unavailable);
    cluster.crash(3);
    write(&cluster, 1, 60..70);
    [1, 2].into_iter().for_each(|node| cluster.crash(node));
    let recovery = plan(&cluster, &[3]).expect("a plan");
    assert_eq!(recovery.lost_nodes, [NodeId(1), NodeId(2)]);
    assert_eq!(fates(&recovery), [Fate::CutBack; 3]);
    assert!(recovery.groups[1].loss().starts_with("any writes after entry"));
    apply(&cluster, &recovery, 3).expect("recovered");
    assert!(verify(&disk(&cluster, 3), Path::new("data")).expect("stopped").is_sound());
    cluster.start(3);
    cluster.wait_rows(3, &forms(0..60));
    write(&cluster, 3, 100..110);
    let expected = [forms(0..60), forms(100..110)].concat();

    let back = cluster.start(1);
    until("a lost node learns that it is removed", || back.standing() == Standing::Removed);
    drop(back);
    cluster.stop(1);
    assert_eq!(cluster.node(3).known_nodes().len(), 1);
    for node in [cluster.add(), cluster.add()] {
        cluster.wait_rows(node, &expected);
    }
    cluster.wait_whole();
    cluster.stop(3);
    let stale = apply(&cluster, &recovery, 3).expect_err("it has run since");
    assert!(stale.to_string().contains("survey all survivors again"), "{stale}");
    write(&cluster, 101, 110..120);
}

#[test]
fn several_survivors_go_on_from_the_newest_replica() {
    let cluster = filled(5);
    cluster.crash(1);
    let late = Column::scalar(ColumnId(0), "late", ScalarType::Int64, true);
    until("a column is added", || cluster.node(4).add_column("", NAME, late.clone(), None).is_ok());
    write(&cluster, 4, 60..70);
    cluster.wait_rows(4, &forms(0..70));
    (2..=5).for_each(|node| cluster.crash(node));
    assert_eq!(fates(&plan(&cluster, &[1, 2, 4]).expect("a plan")), [Fate::Intact; 3]);
    assert!(plan(&cluster, &[4, 4]).expect_err("twice").to_string().contains("named twice"));
    let recovery = plan(&cluster, &[1, 4]).expect("a plan");
    assert_eq!(fates(&recovery), [Fate::CutBack; 3]);
    assert!(recovery.groups.iter().all(|group| group.replicas[0].node == NodeId(4)));
    apply(&cluster, &recovery, 2).expect_err("no survivor");
    for node in [1, 4, 4] {
        apply(&cluster, &recovery, node).expect("recovered");
    }
    assert!(plan(&cluster, &[2, 4]).expect_err("given up").to_string().contains("was removed"));
    [1, 4].into_iter().for_each(|node| drop(cluster.start(node)));
    write(&cluster, 1, 70..80);
    [1, 4].into_iter().for_each(|node| cluster.wait_rows(node, &forms(0..80)));
    assert!(
        cluster.node(1).collection("", NAME).expect("there").spec.schema.column("late").is_some()
    );
}

#[test]
fn shards_without_a_survivor_begin_again_empty() {
    let cluster = Cluster::of(3);
    let spec = CollectionSpec { replicas: Some(1), ..sharded(3) };
    cluster.node(1).create_collection("", spec, None).expect("a right declaration");
    write(&cluster, 1, 0..60);
    let kept = cluster.node(2).describe("", NAME).expect("one shard is here").rows;
    (1..=3).for_each(|node| cluster.crash(node));
    let recovery = plan(&cluster, &[2]).expect("a plan");
    let count = |fate| fates(&recovery)[1..].iter().filter(|of| **of == fate).count();
    assert_eq!((count(Fate::Intact), count(Fate::Emptied)), (1, 2));
    apply(&cluster, &recovery, 2).expect("recovered");
    assert_eq!(contents(&cluster.start(2)).len() as u64, kept);
    write(&cluster, 2, 0..60);
    cluster.wait_rows(2, &forms(0..60));
}

#[test]
fn a_catalogue_behind_its_shards_takes_their_columns_and_loses_later_collections() {
    let cluster = filled(3);
    let as_json = |cluster: &Cluster| {
        serde_json::to_value(survey(cluster, 3).expect("a survey")).expect("JSON")
    };
    cluster.stop(3);
    let earlier = as_json(&cluster);
    cluster.start(3);
    let late = Column::scalar(ColumnId(0), "late", ScalarType::Int64, true);
    until("a column is added", || cluster.node(3).add_column("", NAME, late.clone(), None).is_ok());
    let later = CollectionSpec { name: "later".into(), replicas: Some(3), ..sharded(1) };
    cluster.node(3).create_collection("", later, None).expect("a right declaration");
    write(&cluster, 3, 60..90);
    cluster.wait_rows(3, &forms(0..90));
    cluster.wait_whole();
    (1..=3).rev().for_each(|node| cluster.stop(node));
    // As if the node's replica of the catalogue had missed both changes.
    let mut behind = as_json(&cluster);
    behind["catalogue"] = earlier["catalogue"].clone();
    let recovery = Recovery::plan(vec![serde_json::from_value(behind).expect("a survey")]);
    let recovery = recovery.expect("a plan");
    assert_eq!(fates(&recovery).last(), Some(&Fate::Unknown));
    apply(&cluster, &recovery, 3).expect("recovered");
    let engine = cluster.start(3);
    assert!(engine.collection("", NAME).expect("there").spec.schema.column("late").is_some());
    assert!(engine.collection("", "later").is_err());
    write(&cluster, 3, 90..100);
    cluster.wait_rows(3, &forms(0..100));
}

#[test]
fn a_recovery_that_loses_power_can_be_repeated() {
    let mut cluster = filled(3);
    (1..=3).for_each(|node| cluster.crash(node));
    let (recovery, data) = (plan(&cluster, &[2]).expect("a plan"), Path::new("data"));
    let original = cluster.disk(2).clone();
    for call in 1.. {
        let copy = original.fork(call);
        let disk: Arc<dyn Disk> = Arc::new(copy.clone());
        copy.crash_at(call);
        let is_done = recovery.apply(&disk, data).is_ok();
        copy.restart();
        // With the survey from before, or with a new one.
        let anew =
            Recovery::plan(vec![Survey::of(&disk, data).expect("a survey")]).expect("a plan");
        (if call % 2 == 0 { &recovery } else { &anew }).apply(&disk, data).expect("recovered");
        assert!(verify(&disk, data).expect("stopped").is_sound(), "call {call}");
        let after = Recovery::plan(vec![Survey::of(&disk, data).expect("a survey")]);
        assert_eq!(fates(&after.expect("a plan")), [Fate::Intact; 3], "call {call}");
        // A start waits for elections, so only some of the disks get one.
        if is_done || call % 40 == 0 {
            cluster.replace_disk(2, copy);
            cluster.start(2);
            write(&cluster, 2, 60..61);
            cluster.wait_rows(2, &forms(0..61));
            cluster.stop(2);
        }
        if is_done {
            break;
        }
    }
}

#[test]
fn damage_is_not_given_up_where_other_replicas_have_the_data() {
    let cluster = filled(3);
    cluster.stop(1);
    for (ending, reason) in [("rows", "has replicas on other nodes"), ("log", "holds its votes")] {
        let copy = cluster.disk(1).fork(1);
        let paths = copy.paths();
        let file = paths.iter().find(|path| path.extension().is_some_and(|of| of == ending));
        copy.flip(file.expect("such a file"), 200, 1).expect("a byte of it");
        let (disk, mut told): (Arc<dyn Disk>, _) = (Arc::new(copy.clone()), Vec::new());
        let refused = give_up_damaged(&disk, Path::new("data"), &mut |line| told.push(line));
        let error = refused.expect_err("a refusal");
        assert!(error.to_string().contains(reason), "{error}");
        assert_eq!((told, copy.paths()), (Vec::new(), paths));
    }
}
