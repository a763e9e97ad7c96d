//! Notes of collections, and blocks of ids.

use super::documents::document;
use super::levels::restarted;
use crate::fixture::{NAME, engine, insert, open, range, spec};
use crate::segments::power::fail_power;
use crate::segments::snapshot::{named, restore, take};
use serde_json::json;
use vicinal_engine::{ApplyMode, CatalogueNotes, ColumnChange, Engine, NotesChange};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Clock as _, CollectionSpec, Column, ColumnId, ErrorKind, Metric, RequestId, Result, ScalarType,
    SystemClock,
};

/// A change of the fixture's notes as they are now.
pub(crate) fn change(engine: &Engine, notes: &[u8]) -> NotesChange {
    NotesChange::new(&engine.collection("", NAME).expect("it is there"), notes.to_vec())
}

pub(crate) fn notes(engine: &Engine, name: &str) -> (u64, Vec<u8>) {
    let found = engine.collection("", name).expect("it is there");
    (found.notes.version(), found.notes.bytes().to_vec())
}

#[track_caller]
pub(super) fn fails<T>(outcome: Result<T>, kind: ErrorKind, expected: &str) {
    let error = outcome.map(drop).expect_err(expected);
    assert!(error.kind() == kind && error.to_string().contains(expected), "{error:?}");
}

fn column(name: &str) -> Column {
    Column::scalar(ColumnId(0), name, ScalarType::Bool, true)
}

fn add(name: &str) -> Option<ColumnChange> {
    Some(ColumnChange::Add(Box::new(column(name)), None))
}

fn has(engine: &Engine, column: &str) -> bool {
    engine.collection("", NAME).expect("it is there").spec.schema.column(column).is_some()
}

#[test]
fn notes_change_with_their_command_or_not_at_all() {
    let (disk, engine) = engine();
    assert_eq!(notes(&engine, NAME), (0, vec![]));
    assert_eq!(document(&disk, 0).get("needs"), None);
    engine.set_notes(change(&engine, b"\xff\0a"), add("a"), None).expect("both are right");
    fails(engine.set_notes(change(&engine, b"b"), add("a"), None), ErrorKind::AlreadyExists, "`a`");
    let large = vec![0; CatalogueNotes::COLLECTION_BYTES_MAX + 1];
    fails(engine.set_notes(change(&engine, &large), add("b"), None), ErrorKind::Invalid, "1048577");
    assert_eq!((notes(&engine, NAME), has(&engine, "b")), ((1, b"\xff\0a".to_vec()), false));
    assert_eq!(document(&disk, 0)["needs"][0]["feature"], "notes and reserved ids");

    let mode = ApplyMode { dry_run: true, drop_columns: true };
    engine.apply_with_notes(spec(Metric::L2), change(&engine, b"c"), mode, None).expect("dry");
    assert_eq!(notes(&engine, NAME).0, 1);
    let mode = ApplyMode { dry_run: false, ..mode };
    for (version, changes) in [(2, 1), (3, 0)] {
        let applied = engine.apply_with_notes(spec(Metric::L2), change(&engine, b"c"), mode, None);
        assert_eq!(applied.expect("a right declaration").changes.len(), changes);
        assert_eq!((notes(&engine, NAME), has(&engine, "a")), ((version, b"c".to_vec()), false));
    }
    let (again, id) = (change(&engine, b"d"), Some(RequestId([1; 16])));
    for _ in 0..2 {
        engine.set_notes(again.clone(), None, id).expect("a retry gets the first outcome");
    }
    assert_eq!(notes(&engine, NAME), (4, b"d".to_vec()));
    engine.close();
}

#[test]
fn notes_for_an_earlier_state_of_the_collection_are_a_conflict() {
    let others: [fn(&Engine) -> Result<()>; 5] = [
        |engine| engine.set_notes(change(engine, b"first"), None, None),
        |engine| engine.add_column("", NAME, column("late"), None).map(drop),
        |engine| engine.rename_collection(("", NAME), ("", "other"), None),
        |engine| engine.drop_collection("", NAME, None).map(drop),
        |engine| {
            engine.drop_collection("", NAME, None)?;
            engine.create_collection("", spec(Metric::L2), None).map(drop)
        },
    ];
    for other in others {
        let (_, engine) = engine();
        let late = change(&engine, b"late");
        other(&engine).expect("it comes first");
        let applied =
            engine.apply_with_notes(spec(Metric::L2), late.clone(), ApplyMode::default(), None);
        fails(applied, ErrorKind::Conflict, "changed meanwhile");
        fails(engine.set_notes(late.clone(), add("a"), None), ErrorKind::Conflict, "meanwhile");
        fails(engine.set_notes(late, None, None), ErrorKind::Conflict, "meanwhile");
        assert!(engine.collections("").iter().all(|of| of.notes.bytes() != b"late"));
        engine.close();
    }
}

#[test]
fn notes_outlive_other_changes_a_restart_and_a_restore() {
    let (disk, engine) = engine();
    insert(&engine, &range(0..5), 0).expect("rows");
    engine.set_notes(change(&engine, b"kept"), None, None).expect("the first");
    engine.add_column("", NAME, column("a"), None).expect("a new column");
    let mode = ApplyMode { drop_columns: true, ..ApplyMode::default() };
    engine.apply_collection("", spec(Metric::L2), mode, None).expect("it goes again");
    let engine = restarted(&disk, engine);
    assert_eq!(notes(&engine, NAME), (1, b"kept".to_vec()));
    let mut kept = take(&engine);
    assert_eq!(json!(kept.collection.needs())["feature"], "notes and reserved ids");
    kept.collection = serde_json::from_value(json!(kept.collection)).expect("its own form");
    restore(&engine, &kept, &named("copy")).expect("a restore");
    assert_eq!(notes(&engine, "copy"), (1, b"kept".to_vec()));
    fails(engine.hold_level(12), ErrorKind::Invalid, "need level 13");
    engine.close();

    let held = open(&SimDisk::new(2)).expect("an empty disk");
    held.hold_level(12).expect("nothing is written");
    fails(restore(&held, &kept, &named("copy")), ErrorKind::Invalid, "need feature level 13");
    held.close();
}

#[test]
fn a_held_level_refuses_notes_ids_databases_and_new_names() {
    let (_, engine) = engine();
    engine.create_collection("old", spec(Metric::L2), None).expect("another database");
    engine.drop_collection("old", NAME, None).expect("it is there");
    engine.hold_level(12).expect("nothing needs more");
    for outcome in [
        engine.set_notes(change(&engine, b"a"), None, None),
        engine.create_with_notes("new", spec(Metric::L2), Some(b"a"), None).map(drop),
        engine.reserve_ids(1).map(drop),
        engine.create_database("new", None, None),
        engine.drop_database("old", None),
        engine.rename_collection(("", NAME), ("", "other"), None),
    ] {
        fails(outcome, ErrorKind::Invalid, "need feature level 13, but the level is held at 12");
    }
    engine.create_collection("new", spec(Metric::L2), None).expect("as in earlier releases");
    engine.close();
}

#[test]
fn all_notes_together_are_bounded() {
    let (_, engine) = engine();
    let largest = vec![7; CatalogueNotes::COLLECTION_BYTES_MAX];
    for number in 0..CatalogueNotes::TOTAL_BYTES_MAX / largest.len() {
        let spec = CollectionSpec { name: format!("c{number}"), ..spec(Metric::L2) };
        engine.create_with_notes("", spec, Some(&largest), None).expect("within the limit");
    }
    fails(engine.set_notes(change(&engine, b"a"), None, None), ErrorKind::Exhausted, "16777217");
    let shorter = NotesChange::new(&engine.collection("", "c0").expect("there"), vec![7]);
    engine.set_notes(shorter, None, None).expect("it makes room");
    engine.set_notes(change(&engine, b"a"), None, None).expect("there is room now");
    engine.close();
}

#[test]
fn a_power_loss_leaves_a_collection_with_its_notes_or_none() {
    let script = |engine: &Engine| {
        engine.create_with_notes("", spec(Metric::L2), Some(b"a"), None).map(drop)
    };
    fail_power(open, script, |engine, is_acknowledged| match engine.collection("", NAME) {
        Ok(found) if found.notes.bytes() == b"a" => Ok(true),
        Err(_) if !is_acknowledged => Ok(false),
        found => Err(format!("{:?}", found.map(|found| found.notes.clone()))),
    });
}

#[test]
fn blocks_of_ids_begin_at_the_clock_and_never_overlap() {
    let (disk, engine) = engine();
    let of_clock = i64::try_from(SystemClock.unix_micros() / 1_000).expect("today") << 18;
    // This block is worth 16 s of the clock, so only the counter can keep the next one apart.
    let first = engine.reserve_ids(u32::MAX).expect("a block");
    assert!(first.start >= of_clock && first.end - first.start == i64::from(u32::MAX));
    let engine = restarted(&disk, engine);
    let second = engine.reserve_ids(3).expect("a block");
    assert!(second.start >= first.end && second.end == second.start + 3, "{first:?} {second:?}");
    engine.close();
}
