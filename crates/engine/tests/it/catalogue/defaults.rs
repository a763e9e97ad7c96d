//! Long defaults. In the rows older than a column, the default adds up to more bytes than one array
//! can hold.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, engine, filter, flush, insert, open, range, rows};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{Count, Engine, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock as _, Column, ColumnId, ErrorKind, ScalarType, ScalarValue, SystemClock,
};

/// A default's length and a row count that together exceed 2 GiB.
const LONG: usize = 60_000;
const ROWS: i64 = 40_000;

/// Rows, and a column that came after them.
fn collection() -> (SimDisk, Engine) {
    let (disk, engine) = engine();
    insert(&engine, &range(0..ROWS), 0).expect("an insert");
    let default = Some(ScalarValue::Text("x".repeat(LONG)));
    let column = Column::scalar(ColumnId::default(), "long", ScalarType::String, false);
    engine.add_column("", NAME, Column { default, ..column }, None).expect("it has a default");
    (disk, engine)
}

fn count(engine: &Engine, text: &str) -> u64 {
    let asked = Count { filter: Some(filter(text)), partial_ok: false };
    engine.count_rows("", NAME, &asked, &Cancel::never()).expect("a count")
}

/// Deletes rows that have the default.
fn delete_below(engine: &Engine, id: i64) -> u64 {
    let filter =
        filter(&format!("long like 'x%' and length(long) > number - number and id < {id}"));
    engine.write_blocking("", NAME, Write::DeleteWhere(filter), None).expect("a delete").deleted
}

#[test]
fn a_long_default_is_one_value_however_many_rows_have_it() {
    let (disk, engine) = collection();
    assert_eq!(delete_below(&engine, 10), 10);
    engine.close();
    drop(engine);
    let engine = open(&disk).expect("the delete is applied again");
    assert_eq!(count(&engine, "long != 'x'"), ROWS.unsigned_abs() - 10);
    engine.close();
}

#[test]
fn rows_that_leave_a_long_default_out_are_refused_in_numbers() {
    let (_, engine) = collection();
    let error = insert(&engine, &range(ROWS..2 * ROWS), 0).expect_err("too many bytes");
    assert_eq!(error.kind(), ErrorKind::Exhausted);
    assert!(error.to_string().contains("`long`, whose default takes"), "{error}");
    insert(&engine, &[ROWS], 0).expect("one is fine");
    assert_eq!(count(&engine, &format!("id = {ROWS} and length(long) = {LONG}")), 1);
    engine.close();
}

#[test]
fn no_file_has_a_column_that_is_too_large() {
    let (disk, engine) = collection();
    // In one file with this row, the older rows would have the default written out.
    let long: arrow_array::ArrayRef = Arc::new(arrow_array::StringArray::from(vec!["short"]));
    let mut batch = rows(&[ROWS], 0);
    let schema = engine.collection("", NAME).expect("it is there").spec.schema.clone();
    batch.scalars.push((schema.column("long").expect("it was added").id, long));
    engine.write_blocking("", NAME, Write::Insert(batch), None).expect("an insert");
    assert_eq!(flush(&engine), 2);
    let end = SystemClock.now() + Duration::from_secs(600);
    let cancel = Cancel::new(Arc::new(SystemClock), Some(end));
    assert_eq!(engine.compact("", NAME, &cancel).expect("nothing fails"), 2, "nor is one made");
    assert_eq!(delete_below(&engine, 20), 20);
    engine.close();
    drop(engine);
    let engine = open(&disk).expect("a restart");
    assert_eq!(count(&engine, "long != 'short'"), ROWS.unsigned_abs() - 20);
    assert_eq!(count(&engine, "long = 'short'"), 1);
    engine.close();
}
