//! Storage quotas with many writes in flight at once.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, delete, insert, options, range, rows, sharded, upsert};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use vicinal_engine::{Engine, Write, WriteOutcome};
use vicinal_storage::SimDisk;
use vicinal_types::{ErrorKind, Ids, Quota, Quotas, Result};

const ROWS_MAX: u64 = 100;

/// An engine whose collection may have [`ROWS_MAX`] rows.
fn limited() -> Engine {
    limited_with(1)
}

fn limited_with(shards: u32) -> Engine {
    let quota = Quota { rows: Some(ROWS_MAX), ..Quota::default() };
    let mut options = options(Arc::new(SimDisk::new(1)));
    options.quotas = Quotas { collections: [(NAME.to_owned(), quota)].into(), ..Quotas::default() };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", sharded(shards), None).expect("a right declaration");
    engine
}

/// Submits all writes while none can be applied, and returns their outcomes.
fn at_once(engine: &Engine, writes: Vec<Write>) -> Vec<Result<WriteOutcome>> {
    let collection = engine.collection("", NAME).expect("it is there");
    let (is_held, held) = mpsc::channel();
    let (go_on, may_go_on) = mpsc::channel::<()>();
    // Callbacks run on the apply thread, so this one blocks it.
    let hold = move |_| {
        is_held.send(()).expect("the test waits");
        may_go_on.recv().expect("the test goes on");
    };
    collection.write(Write::Delete(Ids::Int(vec![-1])), None, Box::new(hold));
    held.recv().expect("the delete is applied");
    let outcomes = writes.into_iter().map(|write| {
        let (sender, receiver) = mpsc::channel();
        let done = move |outcome| sender.send(outcome).expect("the test waits");
        collection.write(write, None, Box::new(done));
        receiver
    });
    let outcomes: Vec<_> = outcomes.collect();
    go_on.send(()).expect("the first write waits");
    outcomes.into_iter().map(|outcome| outcome.recv().expect("an outcome")).collect()
}

#[test]
fn writes_on_their_way_count_against_the_quota() {
    [1, 3].into_iter().for_each(check_writes_on_their_way);
}

fn check_writes_on_their_way(shards: u32) {
    let engine = limited_with(shards);
    insert(&engine, &range(0..60), 0).expect("below the quota");
    let batch = |at: i64| Write::Insert(rows(&range(100 + 15 * at..115 + 15 * at), 0));
    let outcomes = at_once(&engine, (0..5).map(batch).collect());
    let taken: Vec<_> = outcomes.iter().map(Result::is_ok).collect();
    assert_eq!((contents(&engine).len(), taken), (90, vec![true, true, false, false, false]));
    for error in outcomes.into_iter().filter_map(Result::err) {
        assert_eq!(error.kind(), ErrorKind::Exhausted);
    }
    insert(&engine, &range(1_000..1_010), 0).expect("refused writes left their room");
    insert(&engine, &[2_000], 0).expect_err("there is no more");
    upsert(&engine, &range(0..60), 1).expect("rows that replace others need no room");
    engine.close();
}

#[test]
fn rows_come_back_by_an_upsert_behind_their_deletion() {
    let engine = limited();
    insert(&engine, &range(0..100), 0).expect("as many as allowed");
    let writes = vec![Write::Delete(Ids::Int(range(0..50))), Write::Upsert(rows(&range(0..50), 1))];
    assert!(at_once(&engine, writes).iter().all(Result::is_ok));
    assert_eq!(contents(&engine).len(), 100);
    engine.close();
}

#[test]
fn writers_together_never_exceed_the_quota_by_a_row() {
    let engine = limited();
    let is_over = AtomicBool::new(false);
    std::thread::scope(|threads| {
        let write = |seed: i64| {
            let engine = &engine;
            move || {
                let mut taken = 0;
                for round in 0..300 {
                    // A third of all ids are shared with another writer.
                    let first = (seed * 31 + round * 17) % 140;
                    let ids = range(first..first + 1 + (round + seed) % 9);
                    let outcome = match (round + seed) % 4 {
                        0 => delete(engine, &ids),
                        1 => insert(engine, &ids, round),
                        _ => upsert(engine, &ids, round),
                    };
                    match outcome {
                        Ok(_) => taken += 1,
                        Err(error) => assert_eq!(error.kind(), ErrorKind::Exhausted, "{error}"),
                    }
                }
                taken
            }
        };
        let writers: Vec<_> = (0..6).map(|seed| threads.spawn(write(seed))).collect();
        let watcher = threads.spawn(|| {
            while !is_over.load(Ordering::Acquire) {
                let count = engine.count("", NAME).expect("a count");
                assert!(count <= ROWS_MAX, "{count} rows");
            }
        });
        let taken: i32 = writers.into_iter().map(|writer| writer.join().expect("writes")).sum();
        is_over.store(true, Ordering::Release);
        watcher.join().expect("never beyond the quota");
        assert!(taken > 500, "{taken} writes had room");
    });
    let (first, _) = contents(&engine)[0];
    delete(&engine, &[first]).expect("a delete");
    let there = contents(&engine).len() as i64;
    insert(&engine, &range(1_000..1_100 - there), 0).expect("all shares were given back");
    insert(&engine, &[2_000], 0).expect_err("there is no more");
    engine.close();
}
