//! The feature level that may be written: held, raised, and left alone.

use super::documents::{document, replace};
use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, engine, insert, open, range, refused, rows, sharded};
use crate::segments::power::fail_power;
use crate::segments::snapshot::{named, restore, take};
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use vicinal_engine::{
    ApplyMode, Engine, FEATURE_LEVEL, Level, Missing, RowFilter, UpsertCondition, Write,
};
use vicinal_filter::Expression;
use vicinal_storage::{Disk, LogInspection, SimDisk};
use vicinal_types::{CollectionSpec, GroupId};

fn held(level: u32) -> Level {
    Level { in_force: level, held: Some(level), program: FEATURE_LEVEL }
}

fn several() -> CollectionSpec {
    CollectionSpec { name: "several".into(), ..sharded(3) }
}

pub(super) fn restarted(disk: &SimDisk, engine: Engine) -> Engine {
    engine.close();
    drop(engine);
    open(disk).expect("a restart")
}

#[test]
fn a_node_without_a_held_level_writes_at_its_own_and_stores_none() {
    let (disk, engine) = engine();
    let free = Level { in_force: FEATURE_LEVEL, held: None, program: FEATURE_LEVEL };
    assert_eq!((engine.level(), engine.raise_level().expect("nothing to do")), (free, free));
    engine.create_collection("", several(), None).expect("the program's level");
    assert_eq!(document(&disk, 0).get("level"), None);
    engine.close();
}

#[test]
fn a_held_level_refuses_what_needs_more_until_it_is_raised() {
    const SENTENCE: &str = "collections with several shards need feature level 6, but the level is held at 5; raise it with `vicinal cluster upgrade`";
    let (_, source) = engine();
    source.drop_collection("", NAME, None).expect("it is there");
    source.create_collection("", sharded(3), None).expect("a right declaration");
    let snapshot = take(&source);
    let (disk, engine) = engine();
    assert_eq!(engine.hold_level(5).expect("nothing needs more"), held(5));
    let engine = restarted(&disk, engine);
    assert_eq!(engine.level(), held(5));
    let entries = engine.stats().log.entries;
    refused(engine.create_collection("", several(), None), SENTENCE);
    let dry_run = ApplyMode { dry_run: true, ..ApplyMode::default() };
    refused(engine.apply_collection("", several(), dry_run, None), SENTENCE);
    refused(restore(&engine, &snapshot, &named("several")), SENTENCE);
    refused(engine.apply_collection("", sharded(3), dry_run, None), "splits of shards need");
    assert_eq!(engine.stats().log.entries, entries, "nothing was proposed");
    insert(&engine, &range(0..10), 0).expect("an ordinary write");
    assert_eq!(engine.raise_level().expect("all nodes can"), held(FEATURE_LEVEL));
    engine.create_collection("", several(), None).expect("the level is raised");
    let engine = restarted(&disk, engine);
    assert_eq!(engine.level(), held(FEATURE_LEVEL));
    engine.close();
}

#[test]
fn writes_to_shards_ask_for_the_level_too() {
    for shards in [1, 3] {
        let disk = SimDisk::new(1);
        let engine = open(&disk).expect("an empty disk");
        engine.create_collection("", sharded(shards), None).expect("a right declaration");
        engine.close();
        drop(engine);
        // No command holds a level this low once there is a collection.
        let mut stored = document(&disk, 0);
        stored["level"] = json!(1);
        replace(&disk, 0, &stored);
        let engine = open(&disk).expect("a restart");
        insert(&engine, &range(0..10), 0).expect("the first level");
        let write = |write| engine.write_blocking("", NAME, write, None);
        let all = RowFilter::new(Expression::parse("id >= 0").expect("a filter"));
        refused(write(Write::DeleteWhere(all.clone())), "deletes by filter need feature level 2");
        engine.hold_level(3).expect("a higher level");
        let condition = UpsertCondition { filter: None, missing: Missing::LeaveOut };
        let upsert = Write::UpsertIf(rows(&range(0..10), 1), condition);
        refused(write(upsert), "or a ttl need feature level 4, but the level is held at 3");
        assert_eq!(contents(&engine), (0..10).map(|id| (id, 0)).collect::<Vec<_>>());
        assert_eq!(write(Write::DeleteWhere(all)).expect("the level is raised").deleted, 10);
        engine.close();
    }
}

#[test]
fn a_level_is_not_held_below_what_may_be_written_nor_beyond_the_nodes() {
    let (_, engine) = engine();
    for level in [0, FEATURE_LEVEL + 1] {
        refused(
            engine.hold_level(level),
            &format!("is not between 1 and {FEATURE_LEVEL}, the highest that all nodes"),
        );
    }
    refused(engine.hold_level(4), "the writes that collections may have had need level 5");
    engine.create_collection("", several(), None).expect("a right declaration");
    refused(engine.hold_level(5), "collections with several shards need level 6");
    for name in [NAME, "several"] {
        engine.drop_collection("", name, None).expect("it is there");
    }
    let user = |text: Option<&str>| [("user".to_owned(), text.map(str::to_owned))].into();
    engine.change_access(0, user(Some("a user"))).expect("a record");
    refused(engine.hold_level(4), "users, keys and roles need level 5");
    engine.change_access(1, user(None)).expect("it is removed");
    assert_eq!(engine.hold_level(4).expect("nothing is left"), held(4));
    refused(engine.change_access(2, user(Some("a user"))), "roles need feature level 5");
    assert_eq!(engine.hold_level(4).expect("again"), held(4));
    refused(engine.hold_level(3), "the level is held at 4 and cannot go down to 3");
    engine.close();
}

#[test]
fn a_level_that_a_later_release_has_raised_stays_and_the_programs_own_is_in_force() {
    let (disk, engine) = engine();
    engine.close();
    drop(engine);
    let mut stored = document(&disk, 0);
    stored["level"] = json!(FEATURE_LEVEL + 1);
    replace(&disk, 0, &stored);
    let engine = open(&disk).expect("nothing in it needs that level");
    let expected = Level { held: Some(FEATURE_LEVEL + 1), ..held(FEATURE_LEVEL) };
    assert_eq!(engine.raise_level().expect("nothing to do"), expected);
    engine.close();
}

/// The release before reads a catalogue without `needs`, and replays commands up to its level.
#[test]
fn after_a_hold_the_release_before_finds_nothing_that_it_cannot_read() {
    let (disk, engine) = engine();
    engine.create_collection("", several(), None).expect("a right declaration");
    engine.drop_collection("", "several", None).expect("it is there");
    // A catalogue this large is not saved after every command.
    let record = [("large".to_owned(), Some("x".repeat(1 << 20)))].into();
    engine.change_access(0, record).expect("a record");
    engine.hold_level(5).expect("nothing needs more");
    disk.power_off();
    engine.close();
    drop(engine);
    disk.restart();
    let stored = document(&disk, 0);
    assert_eq!((&stored["level"], &stored["requests"]), (&json!(5), &json!([])));
    assert_eq!(stored["needs"], json!([{ "feature": "users, keys and roles", "since": "0.8.0" }]));
    let shared: Arc<dyn Disk> = Arc::new(disk);
    let log = LogInspection::open(&shared, Path::new("data/log")).expect("a log");
    let applied = stored["applied_index"].as_u64().expect("a number");
    assert_eq!(log.entries_after(GroupId::CATALOGUE, applied).count(), 0, "nothing to replay");
}

#[test]
fn a_hold_that_was_acknowledged_survives_a_power_failure() {
    let script = |engine: &Engine| engine.hold_level(5).map(drop);
    fail_power(open, script, |engine, is_acknowledged| match engine.level().held {
        None if is_acknowledged => Err("the level is not held".to_owned()),
        held => Ok(held.is_some()),
    });
}

#[test]
fn an_extended_filter_of_a_write_needs_its_level_until_the_next_flush() {
    let (disk, engine) = engine();
    insert(&engine, &range(0..10), 0).expect("rows");
    let odd = RowFilter::new(Expression::parse("bit_and(id, 1) = 1").expect("a filter"));
    let write = |engine: &Engine, write| engine.write_blocking("", NAME, write, None);
    assert_eq!(
        write(&engine, Write::DeleteWhere(odd.clone())).expect("no level is held").deleted,
        5
    );
    refused(engine.hold_level(12), "the filters of writes since the last flush need level 13");
    let engine = restarted(&disk, engine);
    assert_eq!(contents(&engine), [0, 2, 4, 6, 8].map(|id| (id, 0)));
    crate::fixture::flush(&engine);
    engine.hold_level(12).expect("the files have the delete");
    let condition = UpsertCondition { filter: Some(odd.clone()), missing: Missing::Insert };
    for later in [Write::DeleteWhere(odd.clone()), Write::UpsertIf(rows(&[1], 0), condition)] {
        refused(write(&engine, later), "arithmetic on JSON need feature level 13");
    }
    engine.close();
}

#[test]
fn functions_in_writes_and_row_rules_need_level_14() {
    let (disk, engine) = engine();
    insert(&engine, &range(0..10), 0).expect("rows");
    let delete = |engine: &Engine, text| {
        let filter = RowFilter::new(Expression::parse(text).expect("a filter"));
        engine.write_blocking("", NAME, Write::DeleteWhere(filter), None)
    };
    assert_eq!(delete(&engine, "abs(id - 5) < 3").expect("no level is held").deleted, 5);
    assert_eq!(delete(&engine, "bit_and(id, 1) = 1").expect("a lower level").deleted, 2);
    refused(engine.hold_level(13), "the filters of writes since the last flush need level 14");
    let engine = restarted(&disk, engine);
    assert_eq!(contents(&engine), [0, 2, 8].map(|id| (id, 0)));
    crate::fixture::flush(&engine);
    let store = |text: Option<&str>| {
        let edits = [("role/near".to_owned(), text.map(str::to_owned))];
        engine.change_access(engine.access_version(), edits.into())
    };
    let rule = Some(r#"{"rows":{"text":"abs(id) = 1","has_second_extension":true}}"#);
    store(rule).expect("no level is held");
    assert!(document(&disk, 0)["needs"].to_string().contains("second extension of filters"));
    refused(engine.hold_level(13), "places or letters need level 14");
    store(None).expect("it is removed");
    engine.hold_level(13).expect("nothing needs more");
    refused(store(rule), "need feature level 14");
    refused(delete(&engine, "abs(id) = 2"), "places or letters need feature level 14");
    delete(&engine, "bit_and(id, 1) = 1").expect("level 13 has it");
    engine.close();
}

#[test]
fn a_row_rule_with_an_extended_filter_needs_its_level_while_it_is_stored() {
    let (disk, engine) = engine();
    let store = |text: Option<&str>| {
        engine.change_access(
            engine.access_version(),
            [("role/odd".to_owned(), text.map(str::to_owned))].into(),
        )
    };
    let rule = Some(r#"{"rows":{"grammar":null,"text":"bit_and(id, 1) = 1","is_extended":true}}"#);
    let is_needed =
        || document(&disk, 0)["needs"].to_string().contains("row rules with extended filters");
    store(rule).expect("no level is held");
    assert!(is_needed());
    refused(engine.hold_level(12), "arithmetic on JSON need level 13");
    store(None).expect("it is removed");
    assert!(!is_needed());
    engine.hold_level(12).expect("nothing needs more");
    refused(store(rule), "need feature level 13");
    engine.close();
}
