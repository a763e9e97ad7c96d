//! A request looks up a collection's name once. Later changes to the name do not affect which rows
//! it reads and writes.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, engine, insert, range, rows, spec, vector};
use std::sync::mpsc;
use vicinal_engine::{Count, Done, Engine, Get, Search, Write};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, ErrorKind, Ids, Metric, Result, ScalarType,
    VectorInput,
};

fn other() -> CollectionSpec {
    CollectionSpec { name: "other".into(), ..spec(Metric::L2) }
}

/// A search for the row of id 1.
fn search() -> Search {
    Search::new(VectorInput::Floats(vector(1, 0).to_vec()), 1)
}

fn answer_of<T: Send + 'static>(start: impl FnOnce(Done<T>)) -> Result<T> {
    let (sender, receiver) = mpsc::channel();
    start(Box::new(move |answer| sender.send(answer).expect("the test waits")));
    receiver.recv().expect("an answer")
}

/// Two collections with the same columns, and an alias of the first.
fn aliased() -> Engine {
    let (_, engine) = engine();
    engine.create_collection("", other(), None).expect("another collection");
    engine.set_alias("", "p", NAME, None).expect("an alias");
    insert(&engine, &range(0..3), 0).expect("an insert");
    engine
}

#[test]
fn a_write_stays_in_its_collection_when_the_alias_moves() {
    let engine = aliased();
    let found = engine.collection("", "p").expect("the alias");
    engine.set_alias("", "p", "other", None).expect("moved");
    found.write_blocking(Write::Insert(rows(&[7], 0)), None).expect("an insert");
    assert_eq!(contents(&engine), [(0, 0), (1, 0), (2, 0), (7, 0)]);
    assert_eq!(engine.count("", "other").expect("a count"), 0);
    engine.close();
}

#[test]
fn a_read_stays_in_its_collection_when_the_alias_moves() {
    let engine = aliased();
    let found = engine.collection("", "p").expect("the alias");
    engine.set_alias("", "p", "other", None).expect("moved");
    let answer = answer_of(|done| found.search(search(), Cancel::never(), done));
    assert_eq!(answer.expect("a search").results[0].rows.ids, Ids::Int(vec![1]));
    let get = Get { ids: Ids::Int(vec![1]), columns: Vec::new(), partial_ok: false };
    assert_eq!(found.get(&get, &Cancel::never()).expect("rows").rows.ids, Ids::Int(vec![1]));
    let count = answer_of(|done| found.count(&Count::default(), Cancel::never(), done));
    assert_eq!(count.expect("a count"), 3);
    assert_eq!(found.describe().expect("it is there").collection.spec.name, NAME);
    engine.close();
}

#[test]
fn a_dropped_collection_is_not_found_though_another_has_its_name() {
    let engine = aliased();
    let found = engine.collection("", NAME).expect("it is there");
    engine.drop_collection("", NAME, None).expect("dropped");
    engine.create_collection("", spec(Metric::L2), None).expect("the name is free");
    let cancel = Cancel::never();
    let outcomes = [
        found.write_blocking(Write::Insert(rows(&[7], 0)), None).err(),
        found.write_blocking(Write::Delete(Ids::Int(vec![7])), None).err(),
        answer_of(|done| found.search(search(), cancel.clone(), done)).err(),
        answer_of(|done| found.count(&Count::default(), cancel.clone(), done)).err(),
        found.describe().err(),
        found.missing_rows().err(),
        found.view_number().err(),
        found.flush(false, &cancel).err(),
        found.compact(&cancel).err(),
        found.pin(&cancel).err(),
    ];
    for error in outcomes {
        assert_eq!(error.expect("it is gone").kind(), ErrorKind::NotFound);
    }
    assert_eq!(contents(&engine), []);
    engine.close();
}

#[test]
fn columns_that_come_and_go_do_not_disturb_a_request() {
    let engine = aliased();
    let found = engine.collection("", NAME).expect("it is there");
    let added = Column::scalar(ColumnId(0), "added", ScalarType::Int64, true);
    engine.add_column("", NAME, added, None).expect("a new column");
    found.write_blocking(Write::Insert(rows(&[7], 0)), None).expect("an insert");
    assert_eq!(contents(&engine).len(), 4);
    engine.drop_column("", NAME, "word", None).expect("dropped");
    let error =
        found.write_blocking(Write::Insert(rows(&[8], 0)), None).expect_err("a lost column");
    assert_eq!(error.kind(), ErrorKind::Invalid);
    let answer = answer_of(|done| found.search(search(), Cancel::never(), done));
    assert_eq!(answer.expect("a search").results[0].rows.ids, Ids::Int(vec![1]));
    engine.close();
}
