//! JSON as vector databases and scripts export it.

use crate::outcome::{import, refused, text};
use std::io::Cursor;
use std::path::Path;
use vicinal_files::{Choices, ReadOptions, Source};

const ROW: &str = r#"{"id": ID, "title": TITLE, "embedding": VECTOR}"#;
const POINT: &str =
    r#"{"id": ID, "payload": {"id": 1, "title": TITLE}, "vector": VECTOR, "shard_key": null}"#;

/// Two rows of one form, as `A` and `B` of a document.
fn document(frame: &str, row: &str) -> String {
    let fill = |[id, title, vector]: [&str; 3]| {
        row.replace("ID", id).replace("TITLE", title).replace("VECTOR", vector)
    };
    frame
        .replace('A', &fill(["7", r#""\u00e9\"]""#, "[0.5, -1]"]))
        .replace('B', &fill(["9", "null", "[2, 3e0]"]))
}

#[test]
fn exports_of_all_databases_give_the_same_rows_from_files_and_pipes() {
    let hit = r#"{"_id": ID, "_source": {"title": TITLE, "v": VECTOR}}"#;
    let bulk = "{\"index\": {\"_id\": ID}}\n{\"title\": TITLE, \"embedding\": VECTOR}";
    let chroma = r#"{"ids": [7, 9], "embeddings": [[0.5, -1], [2, 3]], "uris": null, "title": ["é\"]", null], "included": ["x"]}"#;
    for (frame, row) in [
        ("A\nB\n", ROW),
        ("\u{feff}// rows\r\nA,\r\n\r\nB,", ROW),
        ("```json\n[\nA,\nB,\n]\n```", ROW),
        ("A\nB", &ROW.replace(", ", ",\n  ")),
        (r#"{"rows": [A, B]}"#, ROW),
        ("A\nB", POINT),
        ("A\nB", &POINT.replace("VECTOR", r#"{"title": VECTOR}"#)),
        (
            r#"{"result": {"points": [A], "next": 9}, "time": 0.1} {"result": {"points": [B]}}"#,
            POINT,
        ),
        (r#"{"took": 1, "hits": {"total": {"value": 2}, "hits": [A, B]}}"#, hit),
        ("A\nB\n", bulk),
        (
            r#"{"objects": [A, B]}"#,
            r#"{"id": ID, "properties": {"title": TITLE}, "vectors": {"default": VECTOR}}"#,
        ),
        (
            r#"{"data": {"Get": {"Thing": [A, B]}}}"#,
            r#"{"title": TITLE, "_additional": {"id": ID, "vector": VECTOR}}"#,
        ),
        (chroma, ""),
    ] {
        let json = document(frame, row);
        let pipe = Source::of_stream(
            Path::new("pipe"),
            Box::new(Cursor::new(json.clone())),
            ReadOptions::default(),
        );
        for outcome in [text(&json), import(pipe.unwrap(), &Choices::default()).unwrap()] {
            assert_eq!(
                (&*outcome.ids(), outcome.numbers()),
                ("7 9", vec![0.5, -1.0, 2.0, 3.0]),
                "{json}"
            );
            assert_eq!(outcome.column("title"), "string: é\"]|null", "{json}");
        }
    }
    for lists in ["[[1, 2], [3, 4]]", "[1, 2]\n[3, 4]"] {
        assert_eq!(text(lists).numbers(), [1.0, 2.0, 3.0, 4.0]);
    }
}

#[test]
fn values_keep_their_types_and_documents_their_text() {
    let outcome = text(concat!(
        r#"{"vector": [1, 2], "code": "12", "score": NaN, "data": [{"b": 1.50, "a": 2}]}"#,
        "\n",
        r#"{"vector": [3, 4], "code": "13", "score": 0.5, "late": true}"#,
    ));
    assert_eq!(outcome.column("code"), "string: 12|13");
    assert_eq!(outcome.column("score"), "float64: null|0.5");
    assert_eq!(outcome.column("data"), r#"json: [{"b": 1.50, "a": 2}]|null"#);
    assert_eq!(outcome.column("late"), "bool: null|true");
}

#[test]
fn issue_90_json_columns_of_our_export_stay_whole() {
    let chunks = r#"[{"embedding":[1,2]},{"embedding":[3,4]}]"#;
    for name in ["fields", "payload", "properties", "entity", "embedded", "meta"] {
        for value in [r#"{"a":1}"#, r#"{"vector":[1,2,3]}"#, r#"["a"]"#, "[1,2,3]", chunks, "null"]
        {
            let row = |id: i64| format!("{{\"id\":{id},\"{name}\" :{value},\"v\":[0.5,1]}}\n");
            assert_eq!(text(row(1)).column(name), format!("json: {value}"), "{name}");
            let outcome = text(row(1) + &row(2));
            assert_eq!(outcome.column(name), format!("json: {value}|{value}"), "{name}");
            assert_eq!(outcome.layout.scalars.len(), 1, "{outcome:?}");
        }
    }
}

#[test]
fn a_note_says_how_an_unmarked_json_column_stays_whole_90() {
    let check = |row: &str, expected: usize| {
        let notes = text(format!("{row}\n{}\n", row.replace('7', "8"))).notes;
        assert_eq!(notes.matches("--type fields=json").count(), expected, "{row}: {notes}");
    };
    check(r#"{"id":7,"fields":{"a":1},"vector":[1,2]}"#, 1);
    check(r#"{"id":7,"fields" :{"a":1},"vector":[1,2]}"#, 0);
    check(r#"{"id": 7, "fields": {"a": 1}, "vector": [1, 2]}"#, 0);
}

#[test]
fn rows_of_other_programs_are_taken_out_of_fields() {
    for row in [
        r#"{"id":"id:shop:item::1","fields":{"title":"lamp","embedding":[1,2]}}"#,
        r#"{"id":1,"fields":{"title":"lamp"},"vector":[1,2]}"#,
        r#"{"id" : 1,"fields" : {"title" : "lamp"},"vector" : [1,2]}"#,
        r#"{"id" :1,"fields" :{"title" :"lamp"},"vector" :[1,2]}"#,
        r#"{"id": 1, "fields" :{"title": "lamp"}, "vector": [1, 2]}"#,
    ] {
        assert_eq!(text(row).column("title"), "string: lamp", "{row}");
    }
}

#[test]
fn broken_json_is_named_with_its_line() {
    let outcome = text(document("A\n{\"id\": 8, \"embedding\": [1,\nB", ROW));
    assert_eq!(outcome.ids(), "7 9");
    assert!(outcome.bad[0].contains("row 1 (line 2): its JSON is cut off"), "{outcome:?}");
    refused(document("[A, B", ROW), "is the file whole?");
    refused(document("{\"rows\": [A]}\n{\"error\": 1}", ROW), "line 2 has no list `rows`");
    refused("{'id': 1, 'vector': [1, 2]}", "a key in double quotes");
    refused(r#"{"id": 1, "id": 2, "vector": [1, 2]}"#, "the key `id` twice");
    refused(r#"{"id": {"0": 7}, "title": {"0": "lamp"}}"#, "orient=\"records\"");
    refused(r#"{"ids": [1, 2], "embeddings": [[1, 2]]}"#, "shorter than the others");
    refused(r#"{"id": 1, "vector": null}"#, "export the rows with their vectors");
}
