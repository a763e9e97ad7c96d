//! Writes whose filters take seconds: on their way into the log, and at a start that finds one there.

use crate::blocking::Blocking as _;
use crate::cluster::rig::until;
use crate::fixture::{NAME, engine, open, options, rows, spec};
use arrow_array::StringArray;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use vicinal_engine::{Engine, EngineOptions, RowFilter, Write};
use vicinal_filter::Expression;
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock as _, CollectionSpec, Error, ErrorKind, Metric, SystemClock, TestClock,
};

/// A delete of the row 2. Each letter of a random text takes it thousands of steps.
fn slow_delete() -> Write {
    let filter = Expression::parse("word matches r'a[ab]{5000}[^ab]|^word'").expect("a filter");
    Write::DeleteWhere(RowFilter::new(filter))
}

/// Two rows, of which the first has so many letters.
fn long_rows(letters: usize) -> Write {
    let mut random = SmallRng::seed_from_u64(1);
    let text = String::from_iter((0..letters).map(|_| if random.random() { 'a' } else { 'b' }));
    let mut batch = rows(&[1, 2], 0);
    batch.scalars[0].1 = Arc::new(StringArray::from(vec![&*text, "word"]));
    Write::Insert(batch)
}

/// The disk of an engine that crashed behind a slow delete. Its clock stood still, so the delete
/// passed its trial.
fn crashed_behind_a_slow_delete(letters: usize) -> SimDisk {
    let disk = SimDisk::new(1);
    let clock = Arc::new(TestClock::default());
    let engine = Engine::open(EngineOptions { clock, ..options(Arc::new(disk.clone())) });
    let engine = engine.expect("an empty disk");
    for name in [NAME, "other"] {
        let spec = CollectionSpec { name: name.into(), ..spec(Metric::L2) };
        engine.create_collection("", spec, None).expect("a collection");
    }
    engine.write_blocking("", NAME, long_rows(letters), None).expect("rows");
    assert_eq!(engine.write_blocking("", NAME, slow_delete(), None).expect("a delete").deleted, 1);
    disk.power_off();
    engine.close();
    drop(engine);
    disk.restart();
    disk
}

#[test]
fn a_trial_sees_the_rows_that_are_on_their_way_through_the_log() {
    let (disk, engine) = engine();
    let (sender, outcomes) = mpsc::channel();
    let write = |write, time| {
        let cancel = Cancel::new(Arc::new(SystemClock), Some(SystemClock.now() + time));
        let collection = engine.collection("", NAME).expect("it is there").writing_until(cancel);
        let sender = sender.clone();
        collection.write(write, None, Box::new(move |it| sender.send(it).expect("it waits")));
    };
    let next = || outcomes.recv().expect("an outcome");
    disk.hold_syncs(true);
    write(long_rows(1 << 20), Duration::from_secs(600));
    write(slow_delete(), Duration::from_secs(1));
    // One thread makes all trials, so the end of this one tells of the end of the first.
    write(slow_delete(), Duration::ZERO);
    assert_eq!(next().expect_err("no time").kind(), ErrorKind::Deadline);
    disk.hold_syncs(false);
    let errors = Vec::from_iter([next(), next()].into_iter().filter_map(Result::err));
    assert_eq!(Vec::from_iter(errors.iter().map(Error::kind)), [ErrorKind::Deadline]);
    assert_eq!(engine.count("", NAME).expect("a count"), 2, "the delete is not in the log");
    engine.close();
}

#[test]
fn a_start_serves_the_other_collections_while_one_replays_a_long_write() {
    // The text grows until this machine needs longer for it than a start waits.
    for letters in (12..=22).map(|power| 1 << power) {
        let disk = crashed_behind_a_slow_delete(letters);
        let began = SystemClock.now();
        let engine = open(&disk).expect("it starts");
        let took = SystemClock.now().saturating_duration_since(began);
        let early = engine.count("", NAME);
        engine.write_blocking("", "other", Write::Insert(rows(&[1], 0)), None).expect("a write");
        until("the slow delete is applied", || engine.count("", NAME).ok() == Some(1));
        match early {
            Ok(rows) => assert!(rows == 1 && took < Duration::from_secs(30), "{rows} in {took:?}"),
            Err(error) => {
                assert!(error.to_string().contains("still applies a long write"), "{error}");
                return assert_eq!(error.kind(), ErrorKind::Unavailable);
            }
        }
    }
    panic!("every start waited for the delete");
}
