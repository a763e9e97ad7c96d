//! Three engines have the same segments, and build each index once.

use super::rig::{Cluster, until};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, delete, flush, insert, nearest, range, spec};
use vicinal_engine::{Engine, SegmentState};
use vicinal_types::{Cancel, IndexKind, IndexSpec, Metric};

const ROWS: i64 = 1_000;

/// Loads three segments and merges them. Each call goes to another node than the write before it.
fn load(nodes: u64) -> Cluster {
    let (cluster, mut spec) = (Cluster::of(nodes), spec(Metric::L2));
    let index = IndexSpec { kind: IndexKind::Hnsw, flat_below_rows: 0, ..IndexSpec::default() };
    spec.indexes.insert("v".into(), index);
    cluster.node(1).create_collection("", spec, None).expect("a right declaration");
    cluster.wait_whole();
    let node = |turn: i64| cluster.node(turn.cast_unsigned() % nodes + 1);
    for turn in 0..3 {
        insert(&node(turn), &range(turn * ROWS..(turn + 1) * ROWS), 0).expect("rows");
        assert_eq!(flush(&node(turn + 1)), turn.cast_unsigned() + 1);
        assert!(node(turn + 1).describe("", NAME).expect("it is there").fully_indexed);
    }
    delete(&node(0), &range(0..10)).expect("a delete");
    // A merge leaves out only the deletions that the leader's files hold when it decides.
    (0..3).for_each(|turn| assert_eq!(flush(&node(turn)), 3));
    for turn in [1, 2, 0] {
        assert_eq!(node(turn).compact("", NAME, &Cancel::never()).expect("merges"), 1);
    }
    cluster
}

fn segments(engine: &Engine) -> Vec<(u64, u64, Option<u64>)> {
    let described = engine.describe("", NAME).expect("it is there").segments;
    assert!(described.iter().all(|of| of.state == SegmentState::Sealed));
    described.iter().map(|of| (of.segment.0, of.rows, of.digest)).collect()
}

#[test]
fn any_node_flushes_and_compacts_for_all_and_no_index_is_built_twice() {
    let cluster = load(3);
    let first = segments(&cluster.node(1));
    assert!(matches!(first[..], [(_, 2_990, Some(_))]), "{first:?}");
    for node in 1..=3 {
        assert_eq!(segments(&cluster.node(node)), first);
        assert_eq!(nearest(&cluster.node(node), 1_234, 0, 1), [1_234]);
    }
    let nodes = || cluster.node(1).cluster_status().nodes;
    until("the builds are reported", || {
        let fetched: u64 = nodes().iter().map(|node| node.indexes_fetched).sum();
        fetched >= 4 && nodes().iter().map(|node| node.index_builds).sum::<u64>() >= 4
    });
    assert_eq!(nodes().iter().map(|node| node.index_builds).sum::<u64>(), 4);
    assert!(nodes().iter().all(|node| node.index_builds == 0 || !node.build_cpu.is_zero()));
}

#[test]
fn a_node_that_is_alone_stores_no_layout() {
    let cluster = load(1);
    assert!(matches!(segments(&cluster.node(1))[..], [(_, 2_990, None)]));
    for path in
        cluster.disk(1).paths().iter().filter(|of| of.to_string_lossy().contains("MANIFEST"))
    {
        let Ok(bytes) = cluster.disk(1).contents(path) else { continue };
        let text = String::from_utf8_lossy(&bytes);
        assert!(!text.contains("last_merge") && !text.contains("digest"), "{text}");
    }
}
