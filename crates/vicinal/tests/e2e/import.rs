//! Imports Parquet files. Existing collections keep their types, and new ones take the file's.
//! Nothing is skipped silently.

mod ids;
mod texts;

use crate::process::{Server, Setup, write_file};
use arrow_array::{
    Array as _, ArrayRef, BinaryArray, BooleanArray, Float32Array, Float64Array, Int32Array,
    Int64Array, ListArray, RecordBatch, StringArray, TimestampMillisecondArray, UInt16Array,
};
use arrow_buffer::{NullBuffer, OffsetBuffer};
use arrow_schema::Field;
use parquet::arrow::ArrowWriter;
use serde_json::{Value as Json, json};
use std::sync::Arc;
use tempfile::TempDir;

/// Nearly every type, each different from the type in the file.
const DECLARED: &str = "\
collection: things
vectors:
  - { name: v, dimension: 2, metric: l2 }
columns:
  - { name: flag, type: bool, nullable: true }
  - { name: small, type: int8, nullable: true }
  - { name: wide, type: int64, nullable: true }
  - { name: single, type: float32, nullable: true }
  - { name: double, type: float64, nullable: true }
  - { name: price, type: float64, nullable: true }
  - { name: meta, type: json, nullable: true }
  - { name: at, type: timestamp, nullable: true }
  - { name: flags, type: array<bool>, nullable: true }
  - { name: shorts, type: array<int16>, nullable: true }
  - { name: place, type: array<float32>, nullable: true }
  - { name: doubles, type: array<float64>, nullable: true }
  - { name: tags, type: array<string>, nullable: true }
  - { name: times, type: array<timestamp>, nullable: true }
";

struct Desk {
    directory: TempDir,
    server: Server,
}

impl Desk {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let server = Setup::new(directory.path()).start();
        Self { directory, server }
    }

    fn file(&self, name: &str, bytes: impl AsRef<[u8]>) -> String {
        let path = self.directory.path().join(name);
        write_file(&path, bytes);
        path.display().to_string()
    }

    fn declare(&self) {
        let file = self.file("things.yaml", DECLARED);
        self.server.run(&["apply", "-f", &file]);
    }

    /// Imports a file and returns the command's standard error.
    #[track_caller]
    fn import(&self, name: &str, file: &str) -> String {
        let output = self.server.command(&["import", "-c", name, file]).output().expect("it runs");
        let said = String::from_utf8(output.stderr).expect("UTF-8");
        assert!(output.status.success(), "{said}");
        said
    }

    /// Lines of JSON that a command prints.
    #[track_caller]
    fn json(&self, arguments: &[&str]) -> Vec<Json> {
        let text = self.server.run(&[arguments, &["--json"]].concat());
        text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }
}

fn parquet(columns: Vec<(&str, ArrayRef)>) -> Vec<u8> {
    let batch = RecordBatch::try_from_iter(columns).expect("columns of one length");
    let mut bytes = Vec::new();
    let mut writer = ArrowWriter::try_new(&mut bytes, batch.schema(), None).expect("a writer");
    writer.write(&batch).expect("written");
    writer.close().expect("closed");
    bytes
}

/// Lists of these lengths. The second is null if `has_null` is set.
fn lists(items: ArrayRef, lengths: [usize; 3], has_null: bool) -> ArrayRef {
    let field = Arc::new(Field::new_list_field(items.data_type().clone(), true));
    let nulls = has_null.then(|| NullBuffer::from(vec![true, false, true]));
    Arc::new(ListArray::new(field, OffsetBuffer::from_lengths(lengths), items, nulls))
}

/// Two items, null, and no item.
fn two(items: ArrayRef) -> ArrayRef {
    lists(items, [2, 0, 0], true)
}

fn array(values: impl arrow_array::Array + 'static) -> ArrayRef {
    Arc::new(values)
}

fn vectors() -> ArrayRef {
    lists(array(Float32Array::from(vec![0.0, 1.0, 0.0, 2.0, 0.0, 3.0])), [2; 3], false)
}

#[test]
fn columns_go_into_those_that_are_declared() {
    let desk = Desk::new();
    desk.declare();
    let place = Float64Array::from(vec![0.5, 1.0, 2.0, 3.0, 4.0, 5.0]);
    let file = parquet(vec![
        ("id", array(Int32Array::from(vec![1, 2, 3]))),
        ("v", vectors()),
        ("flag", array(BooleanArray::from(vec![Some(true), None, Some(false)]))),
        ("small", array(Int64Array::from(vec![Some(-128), None, Some(127)]))),
        ("wide", array(UInt16Array::from(vec![Some(65_535), None, Some(0)]))),
        ("single", array(Float64Array::from(vec![Some(0.5), None, Some(-1.0)]))),
        ("double", array(Float32Array::from(vec![Some(0.5), None, Some(-1.0)]))),
        ("price", array(Int64Array::from(vec![Some(3), None, Some(4)]))),
        ("meta", array(StringArray::from(vec![Some(r#"{"a": [1]}"#), None, Some("7")]))),
        ("at", array(TimestampMillisecondArray::from(vec![Some(5), None, Some(0)]))),
        ("flags", two(array(BooleanArray::from(vec![true, false])))),
        ("shorts", two(array(Int64Array::from(vec![1, -32_768])))),
        // Without a declaration this column would be a vector.
        ("place", lists(array(place), [2; 3], false)),
        ("doubles", two(array(Float32Array::from(vec![0.5, 1.5])))),
        ("tags", two(array(StringArray::from(vec!["a", ""])))),
        ("times", two(array(TimestampMillisecondArray::from(vec![1, 2])))),
    ]);
    let said = desk.import("things", &desk.file("things.parquet", file));
    assert_eq!(said, "", "nothing is left out");
    let rows = desk.json(&["get", "-c", "things", "1", "2", "3", "--columns", "**"]);
    let first = json!({
        "id": 1, "v": [0.0, 1.0], "flag": true, "small": -128, "wide": 65_535, "single": 0.5,
        "double": 0.5, "price": 3.0, "meta": {"a": [1]}, "at": 5_000, "flags": [true, false],
        "shorts": [1, -32_768], "place": [0.5, 1.0], "doubles": [0.5, 1.5], "tags": ["a", ""],
        "times": [1_000, 2_000],
    });
    assert_eq!(rows[0], first);
    let columns = first.as_object().expect("an object").keys();
    for name in columns.filter(|name| !["id", "v", "place"].contains(&name.as_str())) {
        assert_eq!(rows[1][name], Json::Null, "{name}");
    }
    assert_eq!((&rows[2]["tags"], &rows[2]["meta"]), (&json!([]), &json!(7)));
}

#[test]
fn what_does_not_go_into_a_declared_column_is_refused_by_name() {
    let desk = Desk::new();
    desk.declare();
    let refused = |name: &str, values: ArrayRef, expected: &str| {
        let file = desk.file("wrong.parquet", parquet(vec![("v", vectors()), (name, values)]));
        let error = desk.server.fails(&["import", "-c", "things", &file]);
        assert!(error.contains(expected), "{error} does not say {expected:?}");
    };
    let texts = || array(StringArray::from(vec!["a", "b", "c"]));
    refused("small", texts(), "row 0, id 0: column `small`: `a` is not a number");
    refused("tags", texts(), "column `tags`: `a` is not a list");
    let far = array(Int64Array::from(vec![1, 300, 2]));
    refused("small", far, "row 1, id 1: column `small`: 300 is not between -128 and 127");
    let holes = two(array(StringArray::from(vec![Some("a"), None])));
    refused("tags", holes, "row 0, id 0: column `tags`: an item is null");
    let uneven = lists(array(Float32Array::from(vec![1.0, 2.0, 3.0, 4.0, 5.0])), [2, 1, 2], false);
    let file = desk.file("uneven.parquet", parquet(vec![("v", uneven)]));
    let error = desk.server.fails(&["import", "-c", "things", &file]);
    assert!(error.contains("row 1, id 1: column `v`: the vector has 1 numbers"), "{error}");
    assert_eq!(desk.server.run(&["count", "-c", "things"]).trim(), "0");
}

#[test]
fn a_new_collection_has_arrays_and_what_is_left_out_is_said() {
    let desk = Desk::new();
    let ragged = || lists(array(Float32Array::from(vec![1.0, 2.0, 3.0])), [1, 0, 2], false);
    let file = parquet(vec![
        ("vector", vectors()),
        ("scores", ragged()),
        ("tags", two(array(StringArray::from(vec!["a", "b"])))),
        ("counts", lists(array(Int32Array::from(vec![1, 2, 3])), [1; 3], false)),
        ("blob", array(BinaryArray::from(vec![&b"\xff"[..], b"y", b"z"]))),
    ]);
    let file = desk.file("new.parquet", file);
    let said = desk.import("new", &file);
    let said: Vec<_> = said.lines().collect();
    assert_eq!(said[0], "column `blob` of the file is left out: it holds bytes that are not text");
    assert!(said[1].starts_with("arrays, not vectors to search by: `scores`"));
    assert!(said.len() == 3 && said[2].starts_with("ids are row numbers, from 0"));
    let described = desk.json(&["describe", "-c", "new"]).remove(0);
    let named = |key: &str| -> Vec<_> {
        let columns = described[key].as_array().expect("a list").iter();
        columns.map(|column| column["name"].as_str().expect("a name").to_owned()).collect()
    };
    assert_eq!(named("vectors"), ["vector"]);
    assert_eq!(named("columns"), ["scores", "tags", "counts"]);
    let row = desk.json(&["get", "-c", "new", "0"]).remove(0);
    assert_eq!(row, json!({ "id": 0, "scores": [1.0], "tags": ["a", "b"], "counts": [1] }));

    desk.declare();
    let said = desk.import("things", &file);
    let left_out =
        "left out, as collection `things` has no such column: `blob`, `counts`, `scores`";
    assert!(said.contains(left_out), "{said}");
    let holes = two(array(StringArray::from(vec![Some("a"), None])));
    let file = desk.file("holes.parquet", parquet(vec![("v", vectors()), ("tags", holes)]));
    desk.import("whole", &file);
    assert_eq!(desk.json(&["get", "-c", "whole", "0"])[0]["tags"], json!(["a", null]));
    desk.server.run(&["import", "-c", "holes", "--leave-out", "tags", &file]);
    assert!(desk.json(&["get", "-c", "holes", "0"])[0].get("tags").is_none());
    let error = desk.server.fails(&["import", "-c", "holes", "--leave-out", "tag", &file]);
    assert!(error.contains("no column `tag`"), "{error}");

    let file = desk.file("ragged.parquet", parquet(vec![("scores", ragged())]));
    let error = desk.server.fails(&["import", "-c", "none", &file]);
    assert!(error.contains("some rows of `scores` have fewer numbers"), "{error}");
}
