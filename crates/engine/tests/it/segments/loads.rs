//! A load builds its index once.

use crate::blocking::Blocking as _;
use crate::crash::scheduler::work;
use crate::fixture::{NAME, delete, flush, insert, nearest, options, range, spec};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use vicinal_engine::EngineThread::Ticker;
use vicinal_engine::{Compaction, Engine, EngineOptions};
use vicinal_storage::{DiskCall, SimDisk};
use vicinal_types::{IndexKind, IndexSpec, Metric, TestClock};

const BATCH_ROWS: i64 = 10_000;
const BATCHES: i64 = 17;

/// A node without threads.
struct Node {
    engine: Engine,
    disk: SimDisk,
    clock: Arc<TestClock>,
    /// Index files that were written.
    builds: Arc<AtomicU64>,
}

impl Node {
    fn open(disk: SimDisk) -> Self {
        let (clock, compaction) = (Arc::new(TestClock::default()), Compaction::Automatic);
        let options =
            EngineOptions { clock: clock.clone(), compaction, ..options(Arc::new(disk.clone())) };
        let engine = Engine::open_by_hand(options, work).expect("a whole disk");
        engine.step(Ticker);
        let builds = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&builds);
        disk.watch(move |call, path| {
            let is_built = call == DiskCall::Create && path.to_string_lossy().contains(".index");
            counted.fetch_add(is_built.into(), Relaxed);
        });
        Self { engine, disk, clock, builds }
    }

    /// Has two sealed segments without an index, and a batch of growing rows.
    fn loading() -> Self {
        let (node, mut spec) = (Self::open(SimDisk::new(1)), spec(Metric::L2));
        spec.segments.max_rows = 80_000;
        let index = IndexSpec { kind: IndexKind::IvfFlat, lists: 64, ..IndexSpec::default() };
        spec.indexes.insert("v".into(), index);
        node.engine.create_collection("", spec, None).expect("a collection");
        for first in (0..BATCHES).map(|batch| batch * BATCH_ROWS) {
            node.pass(1);
            insert(&node.engine, &range(first..first + BATCH_ROWS), 0).expect("rows");
        }
        node.pass(4);
        assert_eq!(node.standing(), (vec![80_000, 80_000, 10_000], false));
        assert_eq!(node.builds.load(Relaxed), 0);
        node
    }

    /// Rounds of the ticker, four a second.
    fn pass(&self, rounds: u64) {
        for _ in 0..rounds {
            self.clock.advance(Duration::from_millis(250));
            self.engine.step(Ticker);
            work(&self.engine);
        }
    }

    /// The rows of each segment, and whether all are indexed.
    fn standing(&self) -> (Vec<u64>, bool) {
        let described = self.engine.describe("", NAME).expect("it is there");
        (described.segments.iter().map(|of| of.rows).collect(), described.fully_indexed)
    }
}

#[test]
fn a_load_is_searched_meanwhile_and_ends_as_one_segment() {
    let node = Node::loading();
    assert_eq!(nearest(&node.engine, 99_999, 0, 1), [99_999]);
    delete(&node.engine, &[5]).expect("a delete");
    node.pass(44);
    assert_eq!(node.standing(), (vec![169_999], true));
    assert_eq!(node.builds.load(Relaxed), 1);
}

#[test]
fn waiting_for_the_indexes_ends_a_load() {
    let node = Node::loading();
    assert_eq!(flush(&node.engine), 1);
    assert_eq!(node.standing(), (vec![170_000], true));
    assert_eq!(node.builds.load(Relaxed), 1);
}

#[test]
fn a_load_is_merged_after_a_restart() {
    let Node { engine, disk, .. } = Node::loading();
    drop(engine);
    let node = Node::open(disk);
    node.pass(4);
    assert_eq!(node.standing().0, [160_000, 10_000]);
}
