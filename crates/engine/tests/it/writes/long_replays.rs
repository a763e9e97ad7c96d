//! A start that finds a write in the log whose filter takes seconds.

use crate::blocking::Blocking as _;
use crate::cluster::rig::until;
use crate::fixture::{NAME, engine, open, rows, spec};
use arrow_array::StringArray;
use rand::rngs::SmallRng;
use rand::{Rng as _, SeedableRng as _};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use vicinal_engine::{RowFilter, Write};
use vicinal_filter::Expression;
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, Clock as _, CollectionSpec, ErrorKind, Metric, SystemClock};

/// A delete of the row 2. Each letter of a random text takes it thousands of steps.
fn slow_delete() -> Write {
    let filter = Expression::parse("word matches r'a[ab]{5000}[^ab]|^word'").expect("a filter");
    Write::DeleteWhere(RowFilter::new(filter))
}

/// The disk of an engine that crashed behind a slow delete, with so many letters in its rows.
///
/// The delete passes its trial, because the rows still wait for their sync then.
fn crashed_behind_a_slow_delete(letters: usize) -> SimDisk {
    let (disk, engine) = engine();
    let other = CollectionSpec::new("other", spec(Metric::L2).schema);
    engine.create_collection("", other, None).expect("a collection");
    let mut random = SmallRng::seed_from_u64(1);
    let text = String::from_iter((0..letters).map(|_| if random.random() { 'a' } else { 'b' }));
    let mut batch = rows(&[1, 2], 0);
    batch.scalars[0].1 = Arc::new(StringArray::from(vec![&*text, "word"]));

    let (sender, outcomes) = mpsc::channel();
    let write = |write, cancel| {
        let collection = engine.collection("", NAME).expect("it is there").writing_until(cancel);
        let sender = sender.clone();
        collection.write(write, None, Box::new(move |it| sender.send(it).expect("it waits")));
    };
    let next = || outcomes.recv().expect("an outcome");
    disk.hold_syncs(true);
    write(Write::Insert(batch), Cancel::never());
    write(slow_delete(), Cancel::never());
    // One thread makes all trials, so the end of this one tells of the end of the first.
    write(slow_delete(), Cancel::new(Arc::new(SystemClock), Some(SystemClock.now())));
    let refused = next();
    disk.hold_syncs(false);
    assert_eq!(refused.expect_err("no time").kind(), ErrorKind::Deadline);
    assert_eq!((next().expect("rows").inserted, next().expect("a delete").deleted), (2, 1));
    disk.power_off();
    engine.close();
    drop(engine);
    disk.restart();
    disk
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
