//! Snapshots and exports of several shards.

use super::{check_sound, ids_of, three_shards};
use crate::fixture::{NAME, contents, delete, engine, flush, forms, insert, open, range, upsert};
use crate::segments::export::{begin, pages};
use crate::segments::power::fail_power;
use crate::segments::snapshot::{Kept, restore, take};
use serde_json::json;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_engine::RestoreAs;
use vicinal_storage::{Disk as _, SimDisk};
use vicinal_types::ErrorKind;

/// A snapshot whose shards are at different positions, and its rows.
fn snapshot() -> (Kept, Vec<(i64, i64)>) {
    let (_, engine) = three_shards();
    insert(&engine, &range(0..40), 0).expect("rows");
    flush(&engine);
    for id in ids_of(&engine, 2, &range(0..20)) {
        upsert(&engine, &[id], 1).expect("a row");
    }
    let found = (take(&engine), contents(&engine));
    engine.close();
    found
}

#[test]
fn each_restored_shard_goes_on_behind_its_own_position() {
    let (kept, mut expected) = snapshot();
    assert_eq!(kept.collection.rows, 40);
    let disk = SimDisk::new(2);
    let engine = open(&disk).expect("an empty disk");
    restore(&engine, &kept, &RestoreAs::default()).expect("a restore");
    delete(&engine, &range(0..12)).expect("a delete");
    flush(&engine);
    delete(&engine, &range(12..24)).expect("a delete that only the log holds");
    expected.drain(..24);
    engine.close();
    drop(engine);
    check_sound(&disk);
    assert_eq!(disk.list(Path::new("data/staging")).expect("a directory"), [""; 0]);
    let engine = open(&disk).expect("a restart");
    assert_eq!(contents(&engine), expected);
    engine.close();
}

#[test]
fn a_power_failure_leaves_all_shards_of_a_restore_or_none() {
    let (kept, expected) = snapshot();
    let script = |engine: &_| restore(engine, &kept, &RestoreAs::default()).map(drop);
    fail_power(open, script, |engine, is_acknowledged| {
        let is_there = engine.collection("", NAME).is_ok();
        let is_right = if is_there { contents(engine) == expected } else { !is_acknowledged };
        if is_right { Ok(is_there) } else { Err("rows are missing".to_owned()) }
    });
}

#[test]
fn only_a_snapshot_of_several_shards_has_the_new_form() {
    let (_, engine) = engine();
    let plain = take(&engine).collection;
    let stored = serde_json::to_value(&plain).expect("JSON");
    assert!(plain.needs().is_none() && !stored.to_string().contains("shards"), "{stored}");
    let (mut kept, _) = snapshot();
    assert_eq!(json!(kept.collection.needs())["feature"], "collections with several shards");
    let stored = serde_json::to_value(&kept.collection).expect("JSON");
    assert_eq!(stored["shards"][2]["slots"], json!([10_922, 16_383]));
    engine.drop_collection("", NAME, None).expect("it is there");
    for (place, value, expected) in [
        ("/shards/2/slots/0", 10_923, "do not have each slot once"),
        ("/spec/shards", 2, "declares 2 shards and has the files of 3"),
    ] {
        let mut wrong = stored.clone();
        *wrong.pointer_mut(place).expect(place) = json!(value);
        kept.collection = serde_json::from_value(wrong).expect("it has the form");
        let error = restore(&engine, &kept, &RestoreAs::default()).expect_err(place);
        assert!(
            error.kind() == ErrorKind::Corrupt && error.to_string().contains(expected),
            "{error}"
        );
    }
    engine.close();
}

/// A writer gives a row of each shard the next form, one shard after another.
#[test]
fn an_export_never_has_a_write_without_those_before_it() {
    let (_, engine) = three_shards();
    let ids = [1, 2, 3].map(|shard| ids_of(&engine, shard, &range(0..30))[0]);
    insert(&engine, &ids, 0).expect("rows");
    let is_done = AtomicBool::new(false);
    let mut seen = Vec::new();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for (form, id) in (1..100).flat_map(|form| ids.map(|id| (form, id))) {
                upsert(&engine, &[id], form).expect("a row");
            }
            is_done.store(true, Ordering::Release);
        });
        while !is_done.load(Ordering::Acquire) {
            seen.push(
                pages(&begin(&engine, None)).flat_map(|rows| forms(&rows)).collect::<Vec<_>>(),
            );
        }
    });
    for rows in seen {
        let [(_, first), (_, second), (_, third)] = rows[..] else { panic!("{rows:?}") };
        assert!(first >= second && second >= third && first <= third + 1, "{rows:?}");
    }
    engine.close();
}
