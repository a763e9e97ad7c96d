//! Writes that only some shards apply, and shards that are damaged or not open.

use super::{check_sound, ids_of, three_shards};
use crate::blocking::Blocking as _;
use crate::catalogue::documents::{document, newer, replace};
use crate::fixture::{
    NAME, contents, delete, filter, flush, forms, insert, open, options, range, rows, sharded,
    upsert, vector,
};
use arrow_array::Int64Array;
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use vicinal_engine::{
    Count, Engine, EngineOptions, Get, Search, Selection, Update, Write, WriteOutcome,
    give_up_damaged,
};
use vicinal_storage::{Disk, Failure, SimDisk, Survivors};
use vicinal_types::{
    Cancel, Clock as _, ColumnId, ErrorKind, Ids, RequestId, Result, SystemClock, VectorInput,
};

const REQUEST: Option<RequestId> = Some(RequestId([7; 16]));

/// Inserts the ids below 900, of which every tenth is there already.
fn insert_once(engine: &Engine) -> Result<WriteOutcome> {
    engine.write_blocking("", NAME, Write::Insert(rows(&range(0..900), 1)), REQUEST)
}

fn every_tenth() -> Vec<i64> {
    (0..900).step_by(10).collect()
}

/// Repeats [`insert_once`], and checks that it has happened exactly once in every shard.
fn check_completed(engine: &Engine) {
    let outcome = insert_once(engine).expect("a retry");
    let left_out: Vec<_> = outcome.left_out.iter().map(|place| i64::from(*place)).collect();
    assert_eq!((outcome.inserted, left_out, outcome.positions.len()), (810, every_tenth(), 3));
    assert_eq!(insert_once(engine).expect("another retry"), outcome);
    let all = engine.get("", NAME, &Ids::Int(range(0..900)), &["**".into()], &Cancel::never());
    let expected: Vec<_> = (0..900).map(|id| (id, i64::from(id % 10 != 0))).collect();
    assert_eq!(forms(&all.expect("rows")), expected);
}

#[test]
fn a_retry_completes_a_write_that_a_crash_has_cut_between_its_parts() {
    let (disk, engine) = three_shards();
    insert(&engine, &every_tenth(), 0).expect("rows");
    let owned = [1, 2, 3].map(|shard| ids_of(&engine, shard, &range(0..900)));
    disk.record(Arc::new(AtomicU64::new(0)));
    insert_once(&engine).expect("a write");
    engine.close();
    let mut halves = 0;
    for image in disk.take_images() {
        for seed in 0..24 {
            let disk = image.disk(seed);
            disk.crash_leaving(Survivors::Torn);
            let engine = open(&disk).expect("it recovers");
            let shards = engine.describe("", NAME).expect("there").shards;
            let mut applied = 0;
            for (shard, ids) in shards.iter().zip(&owned) {
                let before = ids.iter().filter(|id| *id % 10 == 0).count() as u64;
                assert!([before, ids.len() as u64].contains(&shard.rows), "all or nothing");
                applied += u32::from(shard.rows > before);
            }
            halves += u32::from(applied == 1 || applied == 2);
            check_completed(&engine);
            engine.close();
        }
    }
    assert!(halves > 0, "no crash came between the parts");
}

#[test]
fn a_write_that_one_shard_has_no_room_for_says_so_and_is_completed_by_a_retry() {
    let disk = SimDisk::new(1);
    let options = EngineOptions { writes_waiting_max: 1, ..options(Arc::new(disk.clone())) };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", sharded(3), None).expect("a right declaration");
    insert(&engine, &every_tenth(), 0).expect("rows");
    let collection = engine.collection("", NAME).expect("there");
    let (sender, receiver) = mpsc::channel();
    let start = |write, request| {
        let sender = sender.clone();
        collection.write(write, request, Box::new(move |outcome| drop(sender.send(outcome))));
    };
    disk.hold_syncs(true);
    start(Write::Delete(Ids::Int(ids_of(&engine, 2, &range(1_000..1_020)))), None);
    start(Write::Insert(rows(&range(0..900), 1)), REQUEST);
    disk.hold_syncs(false);
    let error = receiver.iter().take(2).filter_map(Result::err).last().expect("shard 2 is full");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    let expected = "the write failed in shard 2 and was applied in shards 1, 3, where a retry";
    assert!(error.to_string().starts_with(expected), "{error}");
    assert!(error.may_be_applied());
    check_completed(&engine);
    engine.close();
}

#[test]
fn a_write_with_one_wrong_row_reaches_no_shard() {
    let (_, engine) = three_shards();
    let mut batch = rows(&range(0..30), 0);
    let VectorInput::Floats(floats) = &mut batch.vectors[0].1 else { panic!("floats") };
    floats[29 * 4] = f32::NAN;
    let error = engine.write_blocking("", NAME, Write::Insert(batch), None).expect_err("NaN");
    assert!(error.to_string().starts_with("vector 29 of `v`"), "{error}");
    assert_eq!(contents(&engine), []);
    engine.close();
}

#[test]
fn a_request_id_of_a_larger_write_is_refused_if_its_outcome_does_not_fit() {
    let (_, engine) = three_shards();
    insert(&engine, &every_tenth(), 0).expect("rows");
    insert_once(&engine).expect("a write");
    let error = engine.write_blocking("", NAME, Write::Insert(rows(&[1], 0)), REQUEST);
    let error = error.expect_err("it left out rows that this write does not have");
    assert!(error.to_string().contains("used for another write before"), "{error}");
    engine.close();
}

#[test]
fn an_update_by_filter_names_the_shard_that_refused() {
    let (_, engine) = three_shards();
    let many = ids_of(&engine, 2, &range(0..12_000));
    insert(&engine, &many, 0).expect("rows");
    insert(&engine, &ids_of(&engine, 3, &range(0..30)), 0).expect("rows");
    // With a word of 64 KiB, one update may write about 3,000 rows.
    let word = arrow_array::StringArray::from(vec!["x".repeat(65_536)]);
    let update = Update {
        rows: Selection::Where(filter("id >= 0")),
        vectors: Vec::new(),
        null_vectors: Vec::new(),
        scalars: vec![
            (ColumnId(2), Arc::new(word)),
            (ColumnId(3), Arc::new(Int64Array::from(vec![-1]))),
        ],
    };
    let error = engine.write_blocking("", NAME, Write::Update(update), None).expect_err("too many");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    let expected = format!("shard 2 says: {} rows pass the filter of an update", many.len());
    assert!(error.to_string().contains(&expected), "{error}");
    let updated = engine.count_where("", NAME, &filter("number = -1"), &Cancel::never());
    assert_eq!(updated.expect("a count"), ids_of(&engine, 3, &range(0..30)).len() as u64);
    engine.close();
}

/// A stopped engine's disk with the ids below 90 in sealed segments.
fn sealed() -> SimDisk {
    let (disk, engine) = three_shards();
    insert(&engine, &range(0..90), 0).expect("rows");
    flush(&engine);
    engine.close();
    disk
}

/// Checks that everything works that does not need the rows of shard 2, and nothing else.
fn check_without_the_second(engine: &Engine, kind: ErrorKind, named: &str) {
    let collection = engine.collection("", NAME).expect("there");
    let lost = ids_of(engine, 2, &range(0..90));
    let others: Vec<_> = (0..90).filter(|id| !lost.contains(id)).collect();
    let get = |ids: &[i64], partial_ok| {
        let get = Get { ids: Ids::Int(ids.to_vec()), columns: Vec::new(), partial_ok };
        collection.get(&get, &Cancel::never()).map(|page| page.rows.ids)
    };
    let search = Search::new(VectorInput::Floats(vector(1, 0).to_vec()), 100);
    for error in [
        engine.count("", NAME).err(),
        engine.search_blocking("", NAME, search.clone(), Cancel::never()).err(),
        get(&range(0..90), false).err(),
        upsert(engine, &range(0..90), 1).err(),
        collection.write_blocking(Write::DeleteWhere(filter("id >= 0")), None).err(),
        collection.flush(false, &Cancel::never()).err(),
        collection.pin(&Cancel::never()).err(),
    ] {
        let error = error.expect("it needs shard 2");
        assert!(error.kind() == kind && error.to_string().contains("shard 2"), "{error}");
    }
    let count = Count { filter: Some(filter("number % 10 = 0")), partial_ok: true };
    let count = engine.count_rows("", NAME, &count, &Cancel::never());
    assert_eq!(count.expect("a partial count"), others.len() as u64, "and nothing was written");
    let search = Search { partial_ok: true, ..search };
    let found =
        engine.search_blocking("", NAME, search, Cancel::never()).expect("a partial answer");
    assert_eq!((found.results[0].scores.len(), found.report.recall), (others.len(), None));
    assert_eq!(get(&range(0..90), true).expect("a partial answer"), Ids::Int(others.clone()));
    assert_eq!(get(&others, false).expect("their shards are whole"), Ids::Int(others.clone()));
    assert_eq!(upsert(engine, &others, 1).expect("a write").replaced, others.len() as u64);
    let missing = collection.missing_rows().expect("there");
    assert!(missing.len() == 1 && missing[0].starts_with(named), "{missing:?}");
    let described = collection.describe().expect("the others can be described");
    let problems: Vec<_> = described.shards.iter().map(|of| of.problem.is_some()).collect();
    assert_eq!((described.rows, problems), (others.len() as u64, vec![false, true, false]));
}

#[test]
fn a_damaged_shard_is_named_and_the_others_go_on() {
    let disk = sealed();
    let is_it = |path: &&std::path::PathBuf| {
        path.starts_with("data/groups/2") && path.extension().is_some_and(|of| of == "rows")
    };
    disk.flip(disk.paths().iter().find(is_it).expect("a segment"), 70, 1).expect("a byte");
    let engine = open(&disk).expect("the other shards are fine");
    check_without_the_second(&engine, ErrorKind::Corrupt, "shard 2: ");
    let lost = ids_of(&engine, 2, &range(0..90)).len();
    engine.close();
    drop(engine);
    let (shared, mut told): (Arc<dyn Disk>, _) = (Arc::new(disk.clone()), Vec::new());
    give_up_damaged(&shared, Path::new("data"), &mut |line| told.push(line)).expect("given up");
    assert!(told.len() == 1 && told[0].starts_with("collection `points`, shard 2: "), "{told:?}");
    let engine = open(&disk).expect("a restart");
    assert_eq!(contents(&engine).len(), 90 - lost);
    engine.close();
}

#[test]
fn a_shard_that_is_not_open_is_named_with_its_slots_and_the_others_go_on() {
    let disk = sealed();
    let ours = document(&disk, 2);
    replace(&disk, 2, &newer(&ours));
    let engine = open(&disk).expect("the other shards are fine");
    let named = "shard 2 of collection `points`, with slots 5461 to 10921, could not be opened";
    check_without_the_second(&engine, ErrorKind::Invalid, named);
    engine.close();
    drop(engine);
    replace(&disk, 2, &ours);
    let engine = open(&disk).expect("ours");
    assert_eq!(contents(&engine).len(), 90);
    engine.close();
    drop(engine);
    check_sound(&disk);
}

#[test]
fn a_shard_that_opens_late_joins_the_others_with_all_its_rows() {
    let disk = sealed();
    let engine = open(&disk).expect("a restart");
    upsert(&engine, &range(60..120), 1).expect("rows that only the log holds");
    delete(&engine, &range(0..9)).expect("a delete");
    let expected = contents(&engine);
    engine.close();
    drop(engine);
    let with_a_closed_shard = |at| {
        let disk = disk.fork(1);
        disk.fail_at(disk.calls() + at, Failure::Io);
        let engine = open(&disk).ok()?;
        let collection = engine.collection("", NAME).expect("there");
        let number = collection.view_number().expect("some shards are open");
        let missing = collection.missing_rows().expect("there");
        missing.concat().ends_with("tried again every second").then_some((engine, number))
    };
    let (engine, number) = (1..300).find_map(with_a_closed_shard).expect("a call of the opening");
    let end = SystemClock.now() + Duration::from_secs(600);
    while let Err(error) = engine.count("", NAME) {
        assert!(SystemClock.now() < end, "still closed: {error}");
        std::thread::park_timeout(Duration::from_millis(20));
    }
    assert_eq!(contents(&engine), expected);
    let collection = engine.collection("", NAME).expect("there");
    assert!(collection.view_number().expect("open") > number);
    engine.close();
}
