//! Shards that split on one node, with its own threads. The simulation has the faults.

use super::check_sound;
use crate::blocking::Blocking as _;
use crate::blocking::until;
use crate::catalogue::documents::document;
use crate::crash::scheduler::JOBS;
use crate::fixture::{
    NAME, contents, delete, engine, flush, insert, nearest, open, options, range, rows, sharded,
    upsert,
};
use crate::segments::snapshot::{restore, take};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_engine::EngineThread::{Apply, Job, Log, Ticker};
use vicinal_engine::{ApplyMode, Engine, RestoreAs, Write};
use vicinal_storage::{Disk as _, SimDisk};
use vicinal_types::{Cancel, CollectionSpec, ErrorKind, RequestId, Result, Scaling, Schema};

fn declare(engine: &Engine, spec: CollectionSpec) -> Result<Vec<String>> {
    let applied = engine.apply_collection("", spec, ApplyMode::default(), None)?;
    Ok(applied
        .changes
        .into_iter()
        .map(|of| format!("{} {} {}", of.field, of.from, of.to))
        .collect())
}

fn shard_count(engine: &Engine) -> usize {
    engine.collection("", NAME).expect("it is there").shard_count
}

fn split(engine: &Engine, shards: u32) {
    declare(engine, sharded(shards)).expect("more shards");
    until("the shards have split", || shard_count(engine) == shards as usize);
}

/// Gives every thread of an engine without threads one step, and says whether any had work.
fn step(engine: &Engine) -> bool {
    let threads = [Log, Apply].into_iter().chain(JOBS.map(Job));
    threads.filter(|thread| engine.step(*thread)).count() > 0
}

fn by_hand() -> Engine {
    let options = options(std::sync::Arc::new(SimDisk::new(1)));
    Engine::open_by_hand(options, |engine| _ = step(engine)).expect("an empty disk")
}

/// Runs a round of the splitter, and all that follows from it.
fn look_for_splits(engine: &Engine) {
    assert!(engine.step(Ticker));
    while step(engine) {}
}

fn by_size() -> Scaling {
    Scaling { auto_split: true, split_above_bytes: 1 << 20, ..Scaling::default() }
}

#[test]
fn one_shard_becomes_six_under_writes_and_the_other_halves_are_merged_away() {
    let (disk, engine) = engine();
    insert(&engine, &range(0..3_000), 0).expect("rows");
    flush(&engine);
    let is_done = AtomicBool::new(false);
    let last_form = std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let write = |form: &i64| {
                let outcome = upsert(&engine, &range(0..50), form % 100).expect("no error");
                assert_eq!((outcome.inserted, outcome.replaced), (0, 50));
                is_done.load(Ordering::Relaxed)
            };
            (1..).find(write).expect("it ends") % 100
        });
        assert_eq!(declare(&engine, sharded(6)).expect("more shards"), ["shards 1 6"]);
        until("the shards have split", || shard_count(&engine) == 6 || writer.is_finished());
        is_done.store(true, Ordering::Relaxed);
        writer.join().expect("every write is counted once")
    });
    let expected = Vec::from_iter((0..3_000).map(|id| (id, if id < 50 { last_form } else { 0 })));
    assert_eq!(contents(&engine), expected);
    assert_eq!(nearest(&engine, 777, 0, 1), [777]);
    engine.compact("", NAME, &Cancel::never()).expect("merges");
    let described = engine.describe("", NAME).expect("it is there");
    assert!(described.shards.iter().all(|of| (2_730..=2_731).contains(&of.slots.count())));
    let stored: u64 = described.segments.iter().map(|of| of.rows).sum();
    assert!(stored < 3_750, "{stored} rows are in files");
    engine.close();
    drop(engine);
    check_sound(&disk);
    assert_eq!(
        disk.list(Path::new("data/groups")).expect("a directory").len(),
        7,
        "no fork is left"
    );
    let needs = document(&disk, 0)["needs"].to_string();
    assert!(needs.contains("0.21.0"), "{needs}");
    assert_eq!(contents(&open(&disk).expect("a restart")), expected);
}

/// A replica that forks late may bring later files of the parent into the child.
#[test]
fn a_child_gives_no_file_a_number_that_its_parent_will_give() {
    let (disk, engine) = engine();
    insert(&engine, &range(0..60), 0).expect("rows");
    split(&engine, 2);
    let numbers = |group: u64| -> BTreeSet<u64> {
        let names = disk.list(Path::new(&format!("data/groups/{group}"))).expect("a directory");
        names.iter().filter_map(|name| name.split('.').next()?.parse().ok()).collect()
    };
    let inherited = numbers(2);
    insert(&engine, &range(60..120), 0).expect("rows");
    flush(&engine);
    let first_own = numbers(2).difference(&inherited).copied().next().expect("a new file");
    let parents_last = numbers(1).pop_last().expect("a file");
    assert!(first_own > parents_last + 100_000_000, "{first_own} follows {parents_last}");
}

#[test]
fn a_retry_behind_two_splits_gets_the_first_outcome() {
    let (_, engine) = engine();
    insert(&engine, &[3, 17, 40], 0).expect("rows");
    let write = |id| {
        engine.write_blocking(
            "",
            NAME,
            Write::Insert(rows(&range(0..60), 1)),
            Some(RequestId([id; 16])),
        )
    };
    let first = write(1).expect("rows");
    split(&engine, 2);
    delete(&engine, &range(0..20)).expect("a delete");
    let second = write(2).expect("rows");
    split(&engine, 5);
    assert_eq!((first.inserted, &first.left_out[..], second.inserted), (57, &[3, 17, 40][..], 20));
    for (id, expected) in [(1, first), (2, second)] {
        let again = write(id).expect("a retry");
        assert_eq!((again.inserted, again.left_out), (expected.inserted, expected.left_out));
    }
    engine.close();
}

#[test]
fn a_snapshot_amid_splits_has_every_row_once_and_splits_again_where_it_is_restored() {
    let (_, engine) = engine();
    insert(&engine, &range(0..500), 0).expect("rows");
    let expected = contents(&engine);
    declare(&engine, sharded(4)).expect("more shards");
    let mut kept = vec![take(&engine)];
    while kept.last().is_some_and(|last| last.collection.spec.shards < 4) {
        let next = take(&engine);
        assert_eq!(next.collection.rows, 500);
        if kept.iter().all(|of| of.collection.spec.shards != next.collection.spec.shards) {
            kept.push(next);
        }
    }
    engine.close();
    for kept in kept {
        let disk = SimDisk::new(2);
        let engine = open(&disk).expect("an empty disk");
        restore(&engine, &kept, &RestoreAs::default()).expect("a restore");
        assert_eq!(upsert(&engine, &range(0..100), 0).expect("rows").replaced, 100);
        split(&engine, kept.collection.spec.shards + 1);
        engine.close();
        drop(engine);
        assert_eq!(contents(&open(&disk).expect("a restart")), expected);
    }
}

#[test]
fn a_shard_splits_by_its_size_only_if_that_is_declared() {
    let engine = by_hand();
    engine.create_collection("", sharded(1), None).expect("a declaration");
    insert(&engine, &range(0..40_000), 0).expect("rows");
    flush(&engine);
    declare(
        &engine,
        CollectionSpec { scaling: Scaling { auto_split: false, ..by_size() }, ..sharded(1) },
    )
    .expect("a size");
    look_for_splits(&engine);
    assert_eq!(engine.collection("", NAME).expect("it is there").spec.shards, 1);
    let declared = CollectionSpec { scaling: by_size(), ..sharded(1) };
    assert_eq!(
        declare(&engine, declared.clone()).expect("it may split"),
        ["auto_split false true"]
    );
    look_for_splits(&engine);
    assert_eq!(
        engine.collection("", NAME).expect("it is there").spec.shards,
        2,
        "one round is enough"
    );
    until("the splits are over", || {
        look_for_splits(&engine);
        shard_count(&engine) == 4
    });
    assert_eq!(declare(&engine, declared).expect("the same file again"), [""; 0]);
    let shards = engine.describe("", NAME).expect("it is there").shards;
    assert!(shards.iter().all(|of| of.rows.abs_diff(10_000) < 20), "{shards:?}");
    let error = declare(&engine, sharded(1)).expect_err("it has four now");
    assert!(error.to_string().contains("declare `shards: 4`"), "{error}");
    engine.close();
}

#[test]
fn a_large_tenant_stays_whole_and_does_not_split_its_shard_in_vain() {
    let engine = by_hand();
    let spec = CollectionSpec { scaling: by_size(), ..sharded(1) };
    let schema: Schema = spec.schema.clone().with_shard_key("number").expect("integers");
    engine.create_collection("", CollectionSpec { schema, ..spec }, None).expect("a declaration");
    let write = |ids, key| {
        let mut rows = rows(&range(ids), 0);
        rows.scalars[1].1 =
            std::sync::Arc::new(arrow_array::Int64Array::from_value(key, rows.ids.len()));
        engine.write_blocking("", NAME, Write::Insert(rows), None).expect("rows");
    };
    (1..20).for_each(|key| write(0..10, key));
    write(0..30_000, 0);
    flush(&engine);
    look_for_splits(&engine);
    assert_eq!(engine.collection("", NAME).expect("it is there").spec.shards, 1);
    engine.close();
}

#[test]
fn a_held_level_refuses_splits_and_a_split_keeps_the_level_up() {
    let (_, held) = engine();
    held.hold_level(11).expect("nothing needs more");
    let error = declare(&held, sharded(2)).expect_err("the level is too low");
    assert!(error.to_string().contains("splits of shards need feature level 12"), "{error}");
    held.close();
    let (_, engine) = engine();
    split(&engine, 2);
    assert_eq!(engine.hold_level(11).expect_err("it has split").kind(), ErrorKind::Invalid);
    engine.close();
}
