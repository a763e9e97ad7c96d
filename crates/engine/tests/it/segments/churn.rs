//! The work of merges while rows are replaced without a pause.

use crate::blocking::Blocking as _;
use crate::crash::scheduler::JOBS;
use crate::fixture::{NAME, contents, insert, options, range, spec, upsert, vector};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::Relaxed};
use std::time::Duration;
use vicinal_engine::EngineThread::{Apply, Job, Log, Ticker};
use vicinal_engine::{Compaction, Engine, EngineOptions, JobKind, SegmentDescription};
use vicinal_storage::{DiskCall, SimDisk};
use vicinal_types::{Cancel, IndexKind, IndexSpec, Metric, TestClock};

const ROWS: i64 = 4_000;

/// A node without threads, whose merges run only when a test says so.
struct Node {
    engine: Engine,
    disk: SimDisk,
    clock: Arc<TestClock>,
    form: AtomicI64,
}

fn work_without_merges(engine: &Engine) {
    let jobs = || JOBS.into_iter().filter(|kind| *kind != JobKind::Merge).map(Job);
    while [Log, Apply].into_iter().chain(jobs()).any(|thread| engine.step(thread)) {}
}

impl Node {
    fn indexed(compaction: Compaction) -> Self {
        let disk = SimDisk::new(1);
        let clock = Arc::new(TestClock::default());
        let options =
            EngineOptions { clock: clock.clone(), compaction, ..options(Arc::new(disk.clone())) };
        let engine = Engine::open_by_hand(options, work_without_merges).expect("an empty disk");
        let mut spec = spec(Metric::L2);
        let index = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
        spec.indexes.insert("v".into(), index);
        engine.create_collection("", spec, None).expect("a collection");
        insert(&engine, &range(0..ROWS), 0).expect("rows");
        engine.flush("", NAME, true, &Cancel::never()).expect("a flush");
        Self { engine, disk, clock, form: AtomicI64::new(0) }
    }

    /// Replaces between a fifth and a quarter of the rows, which are others each time.
    fn replace(&self) {
        let form = self.form.fetch_add(1, Relaxed) + 1;
        let ids = Vec::from_iter((0..ROWS).filter(|id| vector(*id, form)[0] < 4.15));
        upsert(&self.engine, &ids, form).expect("a write");
    }

    /// Rounds of the ticker, four a second.
    fn pass(&self, rounds: u64) {
        for _ in 0..rounds {
            self.clock.advance(Duration::from_millis(250));
            self.engine.step(Ticker);
            work_without_merges(&self.engine);
        }
    }

    fn seal(&self) {
        self.engine.flush("", NAME, false, &Cancel::never()).expect("a flush");
    }

    fn segments(&self) -> Vec<SegmentDescription> {
        self.engine.describe("", NAME).expect("it is there").segments
    }
}

#[test]
fn ten_rewrites_measure_at_most_two_profiles_and_one_curve() {
    let node = Node::indexed(Compaction::Automatic);
    let first = node.segments().remove(0).indexes.remove(0);
    assert!(first.profile.is_some() && !first.calibration.is_empty());
    let mut profiles = vec![first.profile];
    let mut curves = vec![first.calibration];
    for _ in 0..10 {
        node.replace();
        node.pass(3);
        let [_, small] = &node.segments()[..] else { panic!("{:#?}", node.segments()) };
        assert_eq!(small.indexes[0].profile, None, "the rewrite takes it along");
        assert!(node.engine.step(Job(JobKind::Merge)));
        let [merged] = &node.segments()[..] else { panic!("{:#?}", node.segments()) };
        profiles.push(merged.indexes[0].profile);
        curves.push(merged.indexes[0].calibration.clone());
    }
    profiles.dedup();
    curves.dedup();
    assert!((2..=3).contains(&profiles.len()), "{} profiles with the first", profiles.len());
    assert!(curves.len() <= 2, "with the first: {curves:?}");
}

#[test]
fn new_rows_get_their_index_if_the_due_rewrite_never_comes() {
    let node = Node::indexed(Compaction::OnRequest);
    node.replace();
    node.seal();
    node.pass(4);
    assert!(node.engine.describe("", NAME).expect("it is there").fully_indexed);
}

/// Runs merges while each loses over a fifth of its rows. Returns the numbers of those that were stopped.
fn stopped_merges(node: Node, count: u32) -> Vec<u32> {
    let node = Arc::new(node);
    let is_merging = Arc::new(AtomicBool::new(false));
    let watched = Arc::downgrade(&node);
    let is_armed = Arc::clone(&is_merging);
    node.disk.watch(move |call, _| {
        if call == DiskCall::Create && is_armed.swap(false, Relaxed) {
            let node = watched.upgrade().expect("its merge runs");
            node.replace();
            node.pass(1);
        }
    });
    node.replace();
    let mut stopped = Vec::new();
    for merge in 0..count {
        node.pass(3);
        let before = node.segments();
        assert!(before.len() <= 4, "{} segments before merge {merge}", before.len());
        is_merging.store(true, Relaxed);
        assert!(node.engine.step(Job(JobKind::Merge)));
        assert!(!is_merging.load(Relaxed), "rows were replaced meanwhile");
        let after = node.segments();
        if before.iter().all(|old| after.iter().any(|new| new.segment == old.segment)) {
            stopped.push(merge);
        }
        // A small segment may have a rewrite of its own, which is too short to lose any rows.
        while node.engine.step(Job(JobKind::Merge)) {}
    }
    assert_eq!(contents(&node.engine).len() as i64, ROWS);
    stopped
}

#[test]
fn merges_end_although_each_loses_over_a_fifth_of_its_rows() {
    assert_eq!(stopped_merges(Node::indexed(Compaction::Automatic), 12), [0]);
}

#[test]
fn under_steady_changes_not_even_the_first_merge_is_stopped() {
    let node = Node::indexed(Compaction::Automatic);
    for round in 0..20 {
        upsert(&node.engine, &range(20 * round..20 * (round + 1)), 0).expect("a write");
        node.pass(1);
    }
    assert!(stopped_merges(node, 1).is_empty());
}
