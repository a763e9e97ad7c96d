//! Tests filling a disk with writes, and freeing space on it.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, delete, insert, open, options, range, spec};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Compaction, Engine, EngineOptions};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, Clock as _, ErrorKind, Metric, SystemClock};

#[test]
fn a_disk_that_writes_filled_has_room_again_when_rows_are_deleted() {
    const BATCH: i64 = 1_000;
    let disk = SimDisk::new(2);
    let engine = Engine::open(EngineOptions {
        // With rows this small, deletes take a large share of the space.
        disk_reserve_bytes: 5_000_000,
        compaction: Compaction::Automatic,
        log_file_bytes: 500_000,
        log_waits_for_room: true,
        ..options(Arc::new(disk.clone()))
    });
    let engine = engine.expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    disk.set_capacity(Some(16_000_000));
    let end = SystemClock.now() + Duration::from_secs(600);
    let mut next = 0;
    let mut refusals = 0;
    // The first refused writes succeed once the log has freed space.
    while refusals < 100 {
        assert!(SystemClock.now() < end, "the disk is never full: {next} rows");
        match insert(&engine, &range(next..next + BATCH), 0) {
            Ok(_) => {
                (next, refusals) = (next + BATCH, 0);
                // The background work must keep up. Deletes are never refused, so they can take
                // the room of rows that are still in memory.
                std::thread::park_timeout(Duration::from_millis(25));
            }
            Err(error) => {
                assert_eq!(error.kind(), ErrorKind::Exhausted, "{error}");
                refusals += 1;
                std::thread::park_timeout(Duration::from_millis(20));
            }
        }
    }
    assert_eq!(engine.failure(), None);
    for first in (0..next / 4 * 3).step_by(1_000) {
        delete(&engine, &range(first..first + 1_000)).expect("deletes go on");
    }
    let refused = loop {
        match insert(&engine, &range(next..next + BATCH), 0) {
            Ok(_) => break None,
            Err(error) if SystemClock.now() > end => break Some(error.to_string()),
            Err(_) => std::thread::park_timeout(Duration::from_millis(20)),
        }
    };
    assert_eq!(refused, None, "the deleted rows have given their room back");
    engine.close();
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
