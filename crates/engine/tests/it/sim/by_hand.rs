//! An engine without threads does nothing but the steps that it is told to take.

use crate::blocking::Blocking as _;
use crate::crash::driver::Driver;
use crate::fixture::{NAME, engine, options_without_past, range, rows};
use std::sync::{Arc, mpsc};
use vicinal_engine::EngineThread::{Apply, Job, Log, Ticker};
use vicinal_engine::{Engine, JobKind, SegmentState, Write};
use vicinal_storage::SimDisk;
use vicinal_types::ErrorKind;

/// An engine with one collection. Its calls wait by stepping only the log and apply.
pub(super) fn open(disk: &SimDisk) -> Engine {
    let engine = Engine::open_by_hand(options_without_past(Arc::new(disk.clone())), |engine| {
        assert!(engine.step(Log) | engine.step(Apply), "a call waits for another thread");
    });
    let engine = engine.expect("an empty disk");
    engine.create_collection("", Driver::default().spec, None).expect("a right declaration");
    engine
}

#[test]
fn a_write_is_synced_applied_and_sealed_one_step_at_a_time() {
    let disk = SimDisk::new(1);
    let engine = open(&disk);
    while engine.step(Log) | engine.step(Apply) {}
    let ((sender, receiver), syncs) = (mpsc::channel(), disk.syncs());
    let done = Box::new(move |outcome| sender.send(outcome).expect("the test waits"));
    let collection = engine.collection("", NAME).expect("it was created");
    collection.write(Write::Insert(rows(&range(0..50), 0)), None, done);
    assert!(!engine.step(Apply), "nothing is committed");
    assert!(engine.step(Log) && disk.syncs() == syncs, "the first step ends before the sync");
    assert!(engine.step(Log) && disk.syncs() > syncs);
    while engine.step(Log) {}
    assert!(receiver.try_recv().is_err() && engine.count("", NAME).expect("a count") == 0);
    assert!(engine.step(Apply));
    assert_eq!(receiver.try_recv().expect("an answer").expect("an insert").inserted, 50);
    let state = || collection.describe().expect("it is there").segments[0].state;
    assert!(engine.step(Ticker));
    assert_eq!(state(), SegmentState::Frozen);
    assert!(engine.step(Job(JobKind::Flush)));
    assert_eq!(state(), SegmentState::Sealed);
}

#[test]
fn an_engine_has_either_threads_or_steps() {
    let (_, with_threads) = engine();
    assert!(!with_threads.step(Ticker));
    let refused = open(&SimDisk::new(1)).profile_machine().expect_err("that needs a thread");
    assert_eq!(refused.kind(), ErrorKind::Invalid);
}
