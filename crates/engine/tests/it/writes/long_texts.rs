//! Texts of up to 4 MiB, which need a feature level.

use crate::blocking::Blocking as _;
use crate::catalogue::documents::document;
use crate::fixture::{NAME, engine, flush, insert, open, range, refused, rows, spec};
use crate::segments::snapshot::{named, restore, take};
use arrow_array::cast::AsArray as _;
use arrow_array::{ArrayRef, StringArray};
use serde_json::json;
use std::sync::Arc;
use vicinal_engine::{Engine, Selection, Update, Write, WriteOutcome};
use vicinal_types::limits::{SHORT_STRING_BYTES_MAX, STRING_BYTES_MAX};
use vicinal_types::{
    Cancel, Column, ColumnId, IdType, Ids, Metric, Result, ScalarType, ScalarValue, Schema,
};

const HELD: &str = "texts of more than 64 KiB need feature level 9, but the level is held at 8";

fn word(bytes: usize) -> ArrayRef {
    Arc::new(StringArray::from(vec!["x".repeat(bytes)]))
}

fn upsert(engine: &Engine, id: i64, bytes: usize) -> Result<WriteOutcome> {
    let mut batch = rows(&[id], 0);
    batch.scalars[0].1 = word(bytes);
    engine.write_blocking("", NAME, Write::Upsert(batch), None)
}

#[test]
fn pages_of_the_longest_texts_are_cut_by_their_bytes() {
    let (_, engine) = engine();
    for id in 0..14 {
        upsert(&engine, id, STRING_BYTES_MAX).expect("within the limit");
        if id == 6 {
            flush(&engine);
        }
    }
    let (mut cursor, mut pages) = (Some(Vec::new()), Vec::new());
    while let Some(from) = cursor {
        let page = engine.scroll("", NAME, &from, 100, &["word".to_owned()], &Cancel::never());
        let page = page.expect("a page");
        let words = page.rows.scalars[0].1.as_string::<i32>();
        assert!(words.iter().all(|word| word.map(str::len) == Some(STRING_BYTES_MAX)));
        pages.push(page.rows.ids.len());
        cursor = page.next;
    }
    assert_eq!(pages, [11, 3]);
    engine.close();
}

#[test]
fn a_held_level_refuses_long_texts_in_rows_updates_and_snapshots() {
    let (_, source) = engine();
    upsert(&source, 1, SHORT_STRING_BYTES_MAX).expect("a short text");
    assert_eq!(take(&source).collection.needs(), None);
    upsert(&source, 1, SHORT_STRING_BYTES_MAX + 1).expect("no level is held");
    let snapshot = take(&source);
    assert_eq!(json!(snapshot.collection.needs())["since"], "0.13.0");
    let (_, engine) = engine();
    upsert(&engine, 1, SHORT_STRING_BYTES_MAX).expect("a short text");
    engine.hold_level(8).expect("nothing needs more");
    refused(upsert(&engine, 1, SHORT_STRING_BYTES_MAX + 1), HELD);
    let update = Update {
        rows: Selection::Ids(Ids::Int(vec![1])),
        vectors: Vec::new(),
        null_vectors: Vec::new(),
        scalars: vec![(ColumnId(2), word(70_000))],
    };
    refused(engine.write_blocking("", NAME, Write::Update(update), None), HELD);
    refused(restore(&engine, &snapshot, &named("copy")), HELD);
    engine.raise_level().expect("the only node has it");
    restore(&engine, &snapshot, &named("copy")).expect("the level is raised");
    engine.close();
    source.close();
}

#[test]
fn a_shard_remembers_its_long_texts_for_holds_and_for_older_releases() {
    const SENTENCE: &str = "cannot be held at 8, since texts of more than 64 KiB need level 9";
    let (disk, mut engine) = engine();
    insert(&engine, &range(0..10), 0).expect("rows");
    flush(&engine);
    assert_eq!(document(&disk, 1).get("needs"), None);
    upsert(&engine, 1, 70_000).expect("no level is held");
    for _ in 0..3 {
        refused(engine.hold_level(8), SENTENCE);
        engine.close();
        drop(engine);
        engine = open(&disk).expect("a restart");
        refused(engine.hold_level(8), SENTENCE);
        upsert(&engine, 2, 10).expect("a short text");
        flush(&engine);
        let needs = json!([{ "feature": "texts of more than 64 KiB", "since": "0.13.0" }]);
        assert_eq!(document(&disk, 1)["needs"], needs);
    }
    engine.close();
}

#[test]
fn a_default_stays_short() {
    let default = Some(ScalarValue::Text("x".repeat(SHORT_STRING_BYTES_MAX + 1)));
    let long = Column { default, ..Column::scalar(ColumnId(9), "long", ScalarType::String, false) };
    let columns = [spec(Metric::L2).schema.columns(), &[long]].concat();
    refused(Schema::new(IdType::Int64, columns), "at most 65536 bytes there, this one has 65537");
}
