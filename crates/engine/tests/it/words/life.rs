//! Text indexes come and go, and their files are lost.

use crate::fixture::filter;
use std::path::PathBuf;
use std::sync::Arc;

use arrow_array::StringArray;
use vicinal_engine::{ApplyMode, Selection, TextChange, Update, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, IdType, Ids, RowBatch, ScalarType, ScalarValue,
    Schema, TextIndex,
};

use super::corpus;
use super::rig::{NAMES, Rig, best, found, open, search, text};

fn files(disk: &SimDisk) -> Vec<PathBuf> {
    disk.paths()
        .into_iter()
        .filter(|path| path.extension().is_some_and(|of| of == "postings"))
        .collect()
}

fn answer(rig: &Rig, name: &str) -> Vec<(i64, f32)> {
    found(&rig.named(name), &best(text("w1 w9 w200"), 30))
}

#[test]
fn an_index_is_dropped_and_added_while_rows_are_there() {
    let rig = Rig::filled();
    rig.flush();
    let (expected, file_count) = (answer(&rig, "one"), files(&rig.disk).len());
    let change = |change: TextChange| {
        NAMES.map(|name| rig.engine.change_text("", name, change.clone(), None).unwrap())
    };
    assert!(
        rig.engine
            .drop_column("", "one", "body", None)
            .unwrap_err()
            .message()
            .contains("drop the index first")
    );
    change(TextChange::Drop("text".into()));
    assert!(
        search(&rig.named("one"), &best(text("w1"), 1))
            .unwrap_err()
            .message()
            .contains("has no text index")
    );
    rig.flush();
    let segments = NAMES.into_iter().flat_map(|name| rig.named(name).describe().unwrap().segments);
    let sealed_count =
        segments.filter(|of| of.state == vicinal_engine::SegmentState::Sealed).count();
    assert_eq!(files(&rig.disk).len(), file_count - sealed_count, "those of other columns stay");
    change(TextChange::Add(corpus::index()));
    assert_eq!(answer(&rig, "three"), expected, "at once");
    rig.flush();
    assert_eq!(files(&rig.disk).len(), file_count);
    assert!(NAMES.iter().all(|name| answer(&rig, name) == expected));
}

#[test]
fn damaged_files_are_built_again() {
    let rig = Rig::filled();
    let (expected, damaged) = (answer(&rig, "one"), files(&rig.disk));
    let rig =
        rig.restart(|disk| damaged.iter().for_each(|path| disk.flip(path, 4_096, 1).unwrap()));
    assert_eq!(answer(&rig, "three"), expected);
    rig.flush();
    let rig = rig.restart(|_| ());
    assert!(NAMES.iter().all(|name| answer(&rig, name) == expected));
    assert!(!damaged.is_empty() && files(&rig.disk).iter().all(|path| !damaged.contains(path)));
}

#[test]
fn a_crash_in_a_flush_or_a_merge_changes_no_score() {
    let mut rig = Rig::new(2, None);
    rig.upsert(60);
    rig.flush();
    rig.upsert(60);
    rig.delete(400);
    NAMES[1..]
        .iter()
        .for_each(|name| rig.engine.drop_collection("", name, None).map(drop).unwrap());
    let (expected, before) = (answer(&rig, "one"), rig.disk.fork(0));
    for call in 0.. {
        rig.disk = before.fork(call);
        rig.disk.crash();
        rig = rig.restart(|_| ());
        rig.disk.crash_at(call);
        let outcome = rig
            .named("one")
            .flush(false, &Cancel::never())
            .and_then(|_| rig.named("one").compact(&Cancel::never()));
        if outcome.is_ok() && !rig.disk.is_off() {
            assert!(call > 20, "the work has {call} calls");
            break;
        }
        rig = rig.restart(|disk| assert!(disk.restart()));
        assert_eq!(answer(&rig, "one"), expected, "after call {call}");
    }
}

#[test]
fn only_the_numbers_of_an_index_can_change() {
    let rig = Rig::filled();
    let apply = |index| {
        let spec = corpus::spec("one", 1, false);
        let schema =
            Schema::with_texts(IdType::Int64, spec.schema.columns().to_vec(), vec![index]).unwrap();
        rig.engine.apply_collection(
            "",
            CollectionSpec { schema, ..spec },
            ApplyMode::default(),
            None,
        )
    };
    let (expected, mut turned) = (answer(&rig, "one"), corpus::index());
    turned.columns.reverse();
    assert_eq!(apply(turned).unwrap().changes, []);
    assert!(
        apply(TextIndex { language: "german".into(), ..corpus::index() })
            .unwrap_err()
            .message()
            .contains("under another name")
    );
    let applied = apply(TextIndex { b: 0.0, ..corpus::index() }).unwrap();
    assert_eq!(
        (applied.changes[0].field.as_str(), applied.segments_to_reindex),
        ("texts.text.b", 0)
    );
    assert_ne!(answer(&rig, "one"), expected);
    assert_eq!(
        apply(TextIndex { name: "other".into(), ..corpus::index() }).unwrap().segments_to_reindex,
        1
    );
    assert_eq!(answer(&rig, "one"), expected);
}

#[test]
fn a_collection_without_vectors_takes_every_write_and_defaults_are_text() {
    let engine = open(&SimDisk::new(1), &vicinal_storage::SimObjects::new(1));
    let column = |id, name| Column::scalar(ColumnId(id), name, ScalarType::String, false);
    let schema = Schema::with_texts(
        IdType::Int64,
        vec![column(1, "text")],
        vec![TextIndex::new(ColumnId(2), "text", &["text"])],
    );
    engine.create_collection("", CollectionSpec::new("c", schema.unwrap()), None).unwrap();
    let notes = engine.collection("", "c").unwrap();
    let scalars =
        |texts: &[&str]| vec![(ColumnId(1), Arc::new(StringArray::from(texts.to_vec())) as _)];
    let (ids, rows) = (Ids::Int(vec![1, 2, 3]), Selection::Ids(Ids::Int(vec![2])));
    for write in [
        Write::Insert(RowBatch {
            ids,
            scalars: scalars(&["a cat", "a dog", "cat"]),
            vectors: vec![],
            null_vectors: vec![],
        }),
        Write::Update(Update {
            rows,
            scalars: scalars(&["no cat at all"]),
            vectors: vec![],
            null_vectors: vec![],
        }),
        Write::DeleteWhere(filter("text = 'cat'")),
    ] {
        notes.write_blocking(write, None).unwrap();
        notes.flush(true, &Cancel::never()).unwrap();
    }
    notes.compact(&Cancel::never()).unwrap();
    let ids =
        |words| Vec::from_iter(found(&notes, &best(text(words), 9)).into_iter().map(|hit| hit.0));
    assert_eq!((ids("cat"), ids("dog")), (vec![1, 2], vec![]));
    let drop_index = || engine.change_text("", "c", TextChange::Drop("text".into()), None);
    assert!(drop_index().unwrap_err().message().contains("at least one"));
    engine
        .add_column(
            "",
            "c",
            Column { default: Some(ScalarValue::Text("a bird".into())), ..column(0, "kind") },
            None,
        )
        .unwrap();
    engine
        .change_text(
            "",
            "c",
            TextChange::Add(TextIndex::new(ColumnId(0), "kinds", &["kind"])),
            None,
        )
        .unwrap();
    drop_index().unwrap();
    assert_eq!(ids("bird"), [1, 2]);
}

#[test]
fn postings_need_their_feature_level() {
    let (_, engine) = crate::fixture::engine();
    engine.hold_level(10).unwrap();
    let index = TextChange::Add(TextIndex::new(ColumnId(0), "text", &["word"]));
    let sparse = Column::sparse(ColumnId(0), "terms", vicinal_types::ElementType::F32, true);
    let (mut spec, plain) =
        (corpus::spec("c", 1, false), TextIndex { lists: Default::default(), ..corpus::index() });
    let columns = spec.schema.columns().iter().filter(|of| of.multi.is_none()).cloned().collect();
    spec.schema = Schema::with_texts(IdType::Int64, columns, vec![plain]).unwrap();
    for refused in [
        engine.change_text("", crate::fixture::NAME, index, None),
        engine.add_column("", crate::fixture::NAME, sparse, None).map(drop),
        engine.create_collection("", spec, None).map(drop),
    ] {
        assert!(refused.unwrap_err().message().contains("need feature level 11"));
    }
}
