//! Other work that meets a split.

use super::network::Millis;
use super::run::Run;
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, insert, range};
use vicinal_engine::{ApplyMode, JobKind};
use vicinal_types::{Cancel, CollectionSpec};

pub(super) const ROWS: i64 = 400;

impl Run {
    /// Three nodes with rows in files and in the log.
    pub(super) fn filled(shards: u32) -> Self {
        let run = Self::joined_first(|spec| {
            spec.shards = shards;
            (spec.segments.max_rows, spec.segments.max_interval_s) = (1_000, 1_000_000);
        });
        insert(&run.engine(1), &range(0..ROWS / 2), 0).expect("rows");
        run.engine(1).flush("", NAME, true, &Cancel::never()).expect("files");
        insert(&run.engine(1), &range(ROWS / 2..ROWS), 0).expect("rows");
        run.pass(500);
        run
    }

    pub(super) fn declare_shards(&self, shards: u32) {
        let spec = CollectionSpec { shards, ..self.0.lock().spec.clone() };
        self.engine(1).apply_collection("", spec, ApplyMode::default(), None).expect("more shards");
    }

    /// Whether a node knows of so many shards, and serves them all.
    pub(super) fn has_shards(&self, node: u64, shards: usize) -> bool {
        let engine = self.engine(node);
        let has_all = engine
            .collection("", NAME)
            .is_ok_and(|it| it.shard_count == shards && !it.is_splitting());
        has_all && engine.count("", NAME).is_ok()
    }

    pub(super) fn wait_for_shards(&self, node: u64, shards: usize) {
        let until = self.0.lock().now + 20_000;
        while !self.has_shards(node, shards) {
            let mut world = self.0.lock();
            assert!(world.now < until, "node {node} lacks shards: {}", world.describe());
            world.tick();
        }
    }

    fn applied(&self) -> Vec<u64> {
        self.engine(1).cluster_status().shards.iter().map(|of| of.replicas[0].applied).collect()
    }
}

#[test]
fn a_snapshot_amid_splits_takes_seconds() {
    for delay in [0, 300, 600, 900] {
        let run = Run::filled(2);
        run.declare_shards(12);
        run.pass(delay);
        let began: Millis = run.0.lock().now;
        let collection = run.engine(2).collection("", NAME).expect("it is there");
        let pinned = collection.pin(&Cancel::never()).expect("a snapshot");
        assert_eq!(pinned.collection.rows, ROWS.cast_unsigned());
        assert!(run.0.lock().now < began + 15_000, "after {delay} ms");
    }
}

#[test]
fn a_file_of_several_shards_counts_once() {
    let run = Run::filled(1);
    run.engine(1).flush("", NAME, true, &Cancel::never()).expect("files");
    let bytes = || run.engine(1).cluster_status().nodes[0].disk_bytes;
    let before = bytes();
    for host in run.0.lock().hosts.values_mut() {
        host.paces.retain(|(kind, _)| *kind != JobKind::Merge);
    }
    run.declare_shards(4);
    run.wait_for_shards(1, 4);
    assert!(bytes().abs_diff(before) < before / 10, "{before} became {}", bytes());
}

#[test]
fn after_rounds_of_splits_every_shard_merges_by_itself_and_falls_silent() {
    let run = Run::filled(1);
    run.declare_shards(8);
    run.wait_for_shards(1, 8);
    run.pass(30_000);
    let applied = run.applied();
    run.pass(3_000);
    assert_eq!(run.applied(), applied);
    let segments = run.engine(1).describe("", NAME).expect("it is there").segments;
    assert_eq!(segments.iter().map(|of| of.rows).sum::<u64>(), ROWS.cast_unsigned());
}
