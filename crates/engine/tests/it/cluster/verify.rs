//! A running node finds damage in its files, and mends what it can.

use super::rig::{Cluster, until};
use super::seeds::files;
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, delete, flush, insert, nearest, options, range, rows, sharded};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::EngineThread::{Apply, Job, Log, Ticker};
use vicinal_engine::{Engine, EngineOptions, JobKind, NodeState, Write};
use vicinal_shard::Verified;
use vicinal_storage::{Disk as _, SectionFile, SectionWriter, SimDisk};
use vicinal_types::{
    Cancel, ColumnId, ColumnIndex, ErrorKind, IdType, IndexKind, IndexLayout, RequestId, Schema,
    TestClock, TextIndex,
};

fn first_write(engine: &Engine) -> u64 {
    let write = Write::Insert(rows(&range(0..100), 0));
    engine.write_blocking("", NAME, write, Some(RequestId([7; 16]))).expect("rows").inserted
}

/// The ids from 10 to 99 in files of every kind, and a delete that only the log has.
fn filled(nodes: u64) -> Cluster {
    let (cluster, mut spec) = (Cluster::of(nodes), sharded(1));
    let mut columns = spec.schema.columns().to_vec();
    columns[2].index = ColumnIndex::Sorted;
    let text = TextIndex::new(ColumnId(4), "text", &["word"]);
    spec.schema = Schema::with_texts(IdType::Int64, columns, vec![text]).expect("a schema");
    let index = spec.indexes.get_mut("v").expect("an index");
    (index.kind, index.layout, index.flat_below_rows) = (IndexKind::Hnsw, IndexLayout::Paged, 0);
    cluster.node(1).create_collection("", spec, None).expect("a right declaration");
    first_write(&cluster.node(1));
    for first in [0, 5] {
        for node in 1..=nodes {
            wait_from(&cluster, node, first);
            flush(&cluster.node(node));
        }
        delete(&cluster.node(1), &range(first..first + 5)).expect("a delete");
    }
    cluster
}

fn wait_from(cluster: &Cluster, node: u64, first: i64) {
    cluster.wait_rows(node, &Vec::from_iter((first..100).map(|id| (id, 0))));
}

/// The results of the replicas that have problems.
fn verify(cluster: &Cluster) -> Vec<Verified> {
    // A node that has just started counts as away until it reports.
    until("all nodes are up", || {
        cluster.node(1).cluster_status().nodes.iter().all(|it| it.state == NodeState::Up)
    });
    let all = cluster.node(1).named("", NAME).and_then(|it| it.verify(&Cancel::never()));
    let all = all.expect("a verify").into_iter().map(|of| of.verified);
    all.filter(|verified| !verified.problems.is_empty()).collect()
}

/// Flips a bit in each kind of file of the last node, with the rows last.
fn flipped(node: u64) -> Cluster {
    let cluster = filled(node);
    let check = |kind: &str, expected: &str| {
        let (disk, rows) = (cluster.disk(node), files(&cluster, node, "rows").remove(0));
        let mut paths = disk.paths().into_iter().filter(|path| path.parent() == rows.parent());
        let path = paths.rfind(|path| path.to_string_lossy().contains(kind)).expect(kind);
        disk.flip(&path, if kind == "MANIFEST" { 99 } else { 4_096 }, 1).expect("a long file");
        let problems = Vec::from_iter(verify(&cluster).into_iter().flat_map(|of| of.problems));
        assert!(
            matches!(&problems[..], [it] if it.contains(kind) && it.contains(expected)),
            "{kind}: {problems:?}"
        );
        assert_eq!(cluster.node(node).damaged_files().len(), 1);
    };
    ["MANIFEST", ".tombstones", ".requests"].iter().for_each(|kind| check(kind, "from memory"));
    check(".writes", "the past");
    for kind in ["index", "scalars", "postings"] {
        check(kind, "made again");
        until("it is made", || {
            cluster.node(node).describe("", NAME).is_ok_and(|it| it.fully_indexed)
        });
        assert_eq!(files(&cluster, node, kind).len(), 1, "{kind}");
    }
    assert!(verify(&cluster).is_empty() && cluster.node(node).damaged_files().is_empty());
    cluster.crash(node);
    assert_eq!(first_write(&cluster.start(node)), 100, "the first outcome");
    wait_from(&cluster, node, 10);
    check(".rows", if node == 1 { "is missing" } else { "given up" });
    cluster
}

#[test]
fn one_node_mends_every_file_but_that_of_rows() {
    let cluster = flipped(1);
    let engine = cluster.node(1);
    let refused = [engine.count("", NAME).err(), insert(&engine, &[1], 0).err()];
    assert_eq!(refused.map(|error| Some(error?.kind())), [Some(ErrorKind::Corrupt); 2]);
    assert_eq!((verify(&cluster)[0].problems.len(), engine.missing_rows().len()), (1, 1));
    drop(engine);
    cluster.stop(1);
    cluster.disk(1).flip(&files(&cluster, 1, "rows")[0], 4_096, 1).expect("it is still there");
    cluster.start(1);
    wait_from(&cluster, 1, 10);
}

#[test]
fn a_replica_gives_up_only_for_its_rows() {
    let cluster = flipped(3);
    let rows = |node| cluster.disk(node).contents(files(&cluster, node, "rows").first()?).ok();
    until("it is replaced", || rows(3) == rows(1) || rows(3) == rows(2));
    wait_from(&cluster, 3, 10);
}

#[test]
fn a_graph_with_cut_links_is_built_again_and_not_fetched() {
    let cluster = filled(3);
    cluster.stop(3);
    let (disk, path) = (cluster.disk(3), files(&cluster, 3, "index").remove(0));
    let number = path.file_stem().and_then(|it| it.to_str()?.parse().ok()).expect("a number");
    let old = SectionFile::open(disk, &path, number).expect("an index");
    disk.remove(&path).expect("a file");
    let mut new = SectionWriter::create(Arc::new(disk.clone()), &path, number).expect("a file");
    for section in old.sections() {
        let mut bytes = old.section(section.kind).expect("a section").bytes.to_vec();
        if section.kind == vicinal_index::section::PAGED_RECORDS {
            bytes[..4].fill(0);
        }
        new.section(section.kind, section.version, &bytes).expect("room");
    }
    new.finish().expect("room");
    let engine = cluster.start(3);
    wait_from(&cluster, 3, 10);
    let found = verify(&cluster);
    assert!((89..=90).contains(&found[0].unreachable_rows), "all but the root: {found:?}");
    flush(&engine);
    assert!(verify(&cluster).is_empty() && !files(&cluster, 3, "index").contains(&path));
    assert_eq!(nearest(&engine, 50, 0, 1), [50]);
}

#[test]
fn a_node_that_restarts_daily_verifies_weekly_and_goes_on_where_it_was() {
    let (disk, clock) = (Arc::new(SimDisk::new(1)), Arc::new(TestClock::default()));
    let mut days = Vec::new();
    for day in 1..=16 {
        let options = EngineOptions { clock: clock.clone(), ..options(disk.clone()) };
        let engine = Engine::open_by_hand(options, |it| _ = it.step(Log) | it.step(Apply));
        let engine = engine.expect("a start");
        if day == 1 {
            engine.create_collection("", sharded(2), None).expect("a right declaration");
        }
        clock.advance(Duration::from_hours(24));
        // A day has time for one shard.
        days.extend((engine.step(Ticker) && engine.step(Job(JobKind::Store))).then_some(day));
        engine.step(Ticker);
        engine.close();
    }
    assert_eq!(days, [7, 8, 14, 15]);
}
