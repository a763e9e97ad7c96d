//! Tests filling a disk with writes, and freeing space on it.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, delete, insert, open, options, range, spec};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Compaction, Engine, EngineOptions};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, Clock as _, ErrorKind, Metric, SystemClock};

/// Fills a disk, deletes some quarters of the rows, and waits until writes are taken again.
fn check_room_comes_back(reserve: u64, capacity: u64, is_deleted: fn(i64, i64) -> bool) {
    const BATCH: i64 = 1_000;
    let disk = SimDisk::new(2);
    disk.set_capacity(Some(capacity));
    let engine = Engine::open(EngineOptions {
        disk_reserve_bytes: reserve,
        compaction: Compaction::Automatic,
        log_waits_for_room: true,
        ..options(Arc::new(disk.clone()))
    });
    let engine = engine.expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    let end = SystemClock.now() + Duration::from_secs(120);
    let (mut next, mut refusals) = (0, 0);
    // The first refused writes succeed once the log has freed space.
    while refusals < 100 {
        assert!(SystemClock.now() < end, "the disk is never full: {next} rows");
        match insert(&engine, &range(next..next + BATCH), 0) {
            Ok(_) => (next, refusals) = (next + BATCH, 0),
            Err(error) => {
                assert_eq!(error.kind(), ErrorKind::Exhausted, "{error}");
                refusals += 1;
                std::thread::park_timeout(Duration::from_millis(20));
            }
        }
    }
    assert_eq!(engine.failure(), None);
    let ids = Vec::from_iter((0..next).filter(|id| is_deleted(*id, next)));
    for ids in ids.chunks(1_000) {
        delete(&engine, ids).expect("deletes go on");
    }
    let sized = |path: PathBuf| Some((disk.contents(&path).ok()?.len(), path));
    let files = || Vec::from_iter(disk.paths().into_iter().filter_map(sized));
    // One batch may fit what the log has freed. A fifth of the rows needs the room of a merge.
    for first in (next..next + next / 5).step_by(1_000) {
        while let Err(error) = insert(&engine, &range(first..first + BATCH), 0) {
            assert!(SystemClock.now() < end, "at row {first} of {next}: {error}; {:?}", files());
            std::thread::park_timeout(Duration::from_millis(20));
        }
    }
    engine.close();
}

#[test]
fn a_disk_that_writes_filled_has_room_again_when_rows_are_deleted() {
    check_room_comes_back(5_000_000, 16_000_000, |id, rows| id < rows / 4 * 3);
}

#[test]
fn deleting_every_other_row_makes_room_at_any_reserve() {
    for reserve in [20_000, 1_000_000] {
        check_room_comes_back(reserve, 6_000_000, |id, _| id % 2 == 0);
    }
}

#[test]
fn a_burst_of_writes_leaves_room_to_seal_its_rows() {
    let disk = SimDisk::new(3);
    let options = EngineOptions { disk_reserve_bytes: 300_000, ..options(Arc::new(disk.clone())) };
    // The engine looks at the disk when it starts, and then only four times a second.
    disk.set_capacity(Some(1_500_000));
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    let batches = (0..).map(|first| insert(&engine, &range(first * 500..(first + 1) * 500), 0));
    let (accepted, refusal) =
        batches.enumerate().find_map(|(at, of)| Some((at, of.err()?))).expect("no end");
    assert!(refusal.to_string().contains("writes need"), "{refusal}");
    assert!(accepted > 2, "{refusal}");
    let end = SystemClock.now() + Duration::from_secs(120);
    let cancel = Cancel::new(Arc::new(SystemClock), Some(end));
    engine.flush("", NAME, false, &cancel).expect("the rows fit, if not their index");
    assert_eq!((contents(&engine).len(), engine.failure()), (accepted * 500, None));
    engine.close();
}

#[test]
fn a_log_without_room_waits_for_some_and_reads_go_on() {
    let disk = SimDisk::new(4);
    let engine =
        Engine::open(EngineOptions { log_waits_for_room: true, ..options(Arc::new(disk.clone())) });
    let engine = engine.expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    insert(&engine, &range(0..100), 0).expect("room");
    // Another program fills the rest of the disk, to the last byte.
    disk.set_capacity(Some(disk.used_bytes()));
    std::thread::scope(|scope| {
        let deleted = scope.spawn(|| delete(&engine, &range(0..50)));
        std::thread::park_timeout(Duration::from_millis(300));
        assert!(!deleted.is_finished(), "nothing is acknowledged");
        assert_eq!((contents(&engine).len(), engine.failure()), (100, None));
        disk.set_capacity(None);
        deleted.join().expect("no panic").expect("there is room again");
    });
    insert(&engine, &range(100..110), 0).expect("writes go on");
    engine.close();
    drop(engine);
    let engine = open(&disk).expect("a restart");
    assert_eq!(contents(&engine).len(), 60);
    engine.close();
}
