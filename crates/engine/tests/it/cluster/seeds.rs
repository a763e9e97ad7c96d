//! Replicas that are new, far behind or damaged get their state as files.

use super::rig::{Cluster, until};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, delete, flush, insert, range, rows, spec, upsert};
use std::path::PathBuf;
use vicinal_engine::Write;
use vicinal_types::{CollectionSpec, IndexKind, IndexSpec, Metric, RequestId};

fn with_graph() -> CollectionSpec {
    let mut spec = spec(Metric::L2);
    let index = IndexSpec { kind: IndexKind::Hnsw, flat_below_rows: 0, ..IndexSpec::default() };
    spec.indexes.insert("v".into(), index);
    spec
}

/// The files of a node's shards that have an ending.
pub(super) fn files(cluster: &Cluster, node: u64, ending: &str) -> Vec<PathBuf> {
    let mut paths = cluster.disk(node).paths();
    paths.retain(|path| path.extension().is_some_and(|found| found == ending));
    paths
}

fn names(paths: &[PathBuf]) -> Vec<&std::ffi::OsStr> {
    paths.iter().filter_map(|path| path.file_name()).collect()
}

#[test]
fn new_nodes_get_rows_indexes_and_request_ids() {
    let mut cluster = Cluster::of(1);
    cluster.node(1).create_collection("", with_graph(), None).expect("a right declaration");
    let first = |engine: vicinal_engine::Engine| {
        let write = Write::Insert(rows(&range(0..100), 0));
        engine.write_blocking("", NAME, write, Some(RequestId([7; 16]))).expect("rows").inserted
    };
    first(cluster.node(1));
    flush(&cluster.node(1));
    delete(&cluster.node(1), &range(0..10)).expect("a delete");
    let (expected, indexes) = (contents(&cluster.node(1)), files(&cluster, 1, "index"));
    assert_eq!(indexes.len(), 1);
    for node in [cluster.add(), cluster.add()] {
        cluster.wait_rows(node, &expected);
        assert_eq!(names(&files(&cluster, node, "index")), names(&indexes), "none is built again");
    }
    cluster.wait_whole();
    cluster.crash(1);
    assert_eq!(first(cluster.node(2)), 100, "the first outcome");
    cluster.wait_rows(3, &expected);
}

#[test]
fn a_replica_behind_a_purged_log_keeps_its_segments() {
    // Such a leader keeps no entries for its followers.
    let cluster = Cluster::with(3, |options| options.log_max_bytes = 1);
    cluster.node(1).create_collection("", spec(Metric::L2), None).expect("a right declaration");
    insert(&cluster.node(1), &range(0..100), 0).expect("rows");
    for node in 1..=3 {
        cluster.wait_rows(node, &contents(&cluster.node(1)));
        flush(&cluster.node(node));
    }
    cluster.crash(3);
    let own = files(&cluster, 3, "rows");
    upsert(&cluster.node(1), &range(90..120), 1).expect("rows");
    until("node 1 has the write", || cluster.node(1).count("", NAME).is_ok_and(|rows| rows == 120));
    let expected = contents(&cluster.node(1));
    for node in 1..=2 {
        cluster.wait_rows(node, &expected);
        flush(&cluster.node(node));
    }
    let before = cluster.file_bytes();
    cluster.start(3);
    cluster.wait_rows(3, &expected);
    assert!(cluster.file_bytes() > before, "it was seeded");
    assert!(!own.is_empty() && own.iter().all(|path| files(&cluster, 3, "rows").contains(path)));
    cluster.crash(3);
    cluster.start(3);
    cluster.wait_rows(3, &expected);
}

#[test]
fn a_damaged_replica_is_replaced() {
    let cluster = Cluster::of(3);
    cluster.node(1).create_collection("", spec(Metric::L2), None).expect("a right declaration");
    insert(&cluster.node(3), &range(0..50), 0).expect("rows");
    let mut expected: Vec<_> = (0..50).map(|id| (id, 0)).collect();
    cluster.wait_rows(3, &expected);
    flush(&cluster.node(3));
    cluster.stop(3);
    let damaged = files(&cluster, 3, "rows").remove(0);
    cluster.disk(3).flip(&damaged, 4_096, 1).expect("it has a section");
    delete(&cluster.node(1), &range(0..5)).expect("a delete");
    cluster.start(3);
    cluster.wait_rows(3, expected.split_off(5).as_slice());
    cluster.wait_whole();
    assert!(!files(&cluster, 3, "rows").contains(&damaged));
}
