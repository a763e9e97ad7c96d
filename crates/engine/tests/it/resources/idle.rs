//! Idle shards are left out of the ticker's rounds, until something wakes them.

use crate::blocking::Blocking as _;
use crate::crash::scheduler::work;
use crate::fixture::{NAME, delete, flush, insert, nearest, options, range, spec};
use crate::searches::explain::filtered;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_engine::EngineThread::{Job, Ticker};
use vicinal_engine::{ApplyMode, Compaction, Engine, EngineOptions, JobKind, MemoryOptions};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, CollectionSpec, Ids, IndexKind, IndexSpec, Metric, TestClock};

const MEMORY_BYTES: u64 = 1 << 30;
const INTERVAL_S: u64 = 33;

/// The rounds of the ticker in a second.
const SECOND: u64 = 4;

/// A node without threads, whose collection has 50 sealed rows.
struct Node {
    engine: Engine,
    disk: SimDisk,
    clock: Arc<TestClock>,
    /// Memory that something outside the engine holds.
    ballast: Arc<AtomicU64>,
}

fn declared(kind: IndexKind) -> CollectionSpec {
    let mut spec = spec(Metric::L2);
    spec.segments.max_interval_s = INTERVAL_S;
    spec.indexes.insert("v".into(), IndexSpec { kind, ..IndexSpec::default() });
    spec
}

impl Node {
    fn idle() -> Self {
        let (disk, clock) = (SimDisk::new(1), Arc::new(TestClock::default()));
        let options = EngineOptions {
            clock: clock.clone(),
            compaction: Compaction::Automatic,
            disk_reserve_bytes: 1 << 20,
            memory: MemoryOptions { limit_bytes: MEMORY_BYTES, ..MemoryOptions::default() },
            ..options(Arc::new(disk.clone()))
        };
        let engine = Engine::open_by_hand(options, work).expect("an empty disk");
        let ballast = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&ballast);
        engine.count_memory("ballast", move || counted.load(Ordering::Relaxed));
        engine.create_collection("", declared(IndexKind::Flat), None).expect("a collection");
        insert(&engine, &range(0..50), 0).expect("rows");
        flush(&engine);
        let node = Self { engine, disk, clock, ballast };
        node.rest();
        node
    }

    /// Rounds of the ticker, in which no job runs.
    fn tick(&self, rounds: u64) {
        for _ in 0..rounds {
            self.clock.advance(Duration::from_millis(250));
            self.engine.step(Ticker);
        }
    }

    fn pass(&self, rounds: u64) {
        for _ in 0..rounds {
            self.tick(1);
            work(&self.engine);
        }
    }

    fn rest(&self) {
        self.pass(3 * SECOND);
        assert!(self.is_idle());
    }

    fn is_idle(&self) -> bool {
        self.engine.stats().idle_shards == 1
    }

    fn sealed(&self) -> u64 {
        self.engine.stats().collections[0].sealed_segments
    }

    fn copied_bytes(&self) -> u64 {
        let memory = self.engine.stats().memory;
        memory.iter().find(|(name, _)| name.starts_with("index copies")).expect("a component").1
    }

    fn declare(&self, kind: IndexKind) {
        let applied = self.engine.apply_collection("", declared(kind), ApplyMode::default(), None);
        applied.expect("a right declaration");
    }
}

#[test]
fn an_idle_shard_stays_idle_and_stays_counted() {
    let node = Node::idle();
    insert(&node.engine, &range(50..5_000), 0).expect("rows");
    node.rest();
    for _ in 0..20 * SECOND {
        node.pass(1);
        let stats = node.engine.stats();
        assert_eq!(stats.idle_shards, 1);
        assert_eq!(stats.memory_used, stats.memory.iter().map(|(_, bytes)| bytes).sum::<u64>());
    }
}

#[test]
fn every_write_and_read_wakes_an_idle_shard() {
    let (node, never) = (Node::idle(), Cancel::never());
    let engine = &node.engine;
    let calls: [(&str, &dyn Fn()); 5] = [
        ("search", &|| drop(nearest(engine, 1, 0, 1))),
        ("get", &|| drop(engine.get("", NAME, &Ids::Int(vec![1]), &[], &never).expect("a row"))),
        ("scroll", &|| drop(engine.scroll("", NAME, &[], 7, &[], &never).expect("a page"))),
        ("insert", &|| drop(insert(engine, &[50], 0).expect("a row"))),
        ("delete", &|| drop(delete(engine, &[50]).expect("a delete"))),
    ];
    for (name, call) in calls {
        call();
        node.pass(SECOND);
        assert!(!node.is_idle(), "{name}");
        node.rest();
    }
}

#[test]
fn an_idle_shard_is_sealed_in_the_round_of_its_deadline() {
    let node = Node::idle();
    insert(&node.engine, &[50], 0).expect("a row");
    node.pass(INTERVAL_S * SECOND - 1);
    assert!(node.is_idle() && node.sealed() == 1);
    node.pass(1);
    assert!(!node.is_idle() && node.sealed() == 2);
}

#[test]
fn a_declaration_wakes_a_shard_and_it_is_not_idle_before_its_jobs_are_done() {
    let node = Node::idle();
    // The declaration runs the jobs that have room.
    node.ballast.store(MEMORY_BYTES / 100 * 79, Ordering::Relaxed);
    node.tick(1);
    node.declare(IndexKind::Hnsw);
    node.ballast.store(0, Ordering::Relaxed);
    node.tick(60 * SECOND);
    assert!(!node.is_idle(), "its index is not copied yet");
    node.rest();
    assert!(node.engine.describe("", NAME).expect("it is there").fully_indexed);
}

#[test]
fn a_shard_is_not_idle_while_a_merge_waits_for_a_quiet_time() {
    let node = Node::idle();
    insert(&node.engine, &range(50..100), 0).expect("rows");
    flush(&node.engine);
    node.pass(19 * SECOND);
    assert!(!node.is_idle() && node.sealed() == 2);
    node.pass(2 * SECOND);
    assert_eq!(node.sealed(), 1);
    node.rest();
}

#[test]
fn a_shortage_of_memory_or_disk_wakes_idle_shards() {
    let node = Node::idle();
    node.ballast.store(MEMORY_BYTES, Ordering::Relaxed);
    node.pass(2);
    assert!(!node.is_idle(), "memory");
    node.ballast.store(0, Ordering::Relaxed);
    node.rest();
    node.disk.set_capacity(Some(node.disk.used_bytes() + 1_000));
    node.pass(2);
    assert!(!node.is_idle(), "disk");
    node.disk.set_capacity(None);
    node.rest();
}

/// Nothing tells a shard that memory below the first mark has become free.
#[test]
fn work_that_wakes_nobody_waits_for_the_next_visit_of_an_idle_shard() {
    let node = Node::idle();
    let first_mark = MEMORY_BYTES / 100 * MemoryOptions::default().slow_percent;
    node.ballast.store(first_mark / 100 * 95, Ordering::Relaxed);
    node.pass(1);
    node.declare(IndexKind::Hnsw);
    node.rest();
    node.ballast.store(0, Ordering::Relaxed);
    node.tick(8 * SECOND);
    assert!(!node.engine.step(Job(JobKind::Flush)), "the shard is left out");
    assert_eq!(node.copied_bytes(), 0);
    node.pass(2 * SECOND);
    assert!(node.copied_bytes() > 0);
}

#[test]
fn the_filter_cache_counts_its_look_ups() {
    let Node { engine, .. } = Node::idle();
    let search = || {
        let answer =
            engine.search_blocking("", NAME, filtered(1, "number % 3 = 1"), Cancel::never());
        answer.expect("a search");
        engine.stats().filter_cache
    };
    // A quick filter is kept when it comes again.
    let (_, first, second) = (search(), search(), search());
    assert_eq!((first.misses, second.misses), (2, 2));
    assert!(second.hits > first.hits && second.time > first.time, "{first:?}, {second:?}");
    assert_eq!(second.bytes, second.hits * 50_u64.div_ceil(8));
}
