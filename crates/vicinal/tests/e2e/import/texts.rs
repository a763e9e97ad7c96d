//! Text files through the whole command: several at once, bad rows, updates, typed values.

use super::*;
use parquet::file::metadata::KeyValue;

impl Desk {
    /// Runs a command whose arguments have no spaces, and then the others.
    #[track_caller]
    fn ask(&self, command: &str, more: &[&str]) -> Vec<Json> {
        self.json(&[&command.split(' ').collect::<Vec<_>>(), more].concat())
    }
}

#[test]
fn rows_are_numbered_through_all_files_and_appended_behind() {
    let desk = Desk::new();
    let first = desk.file("a.csv", "word,vector\na,[1 0]\nb,\nc,[3 0]\n");
    let second = desk.file("b.jsonl", r#"{"word": "d", "vector": [4, 0]}"#);
    let error = desk.server.fails(&["import", "-c", "c", &first, &second]);
    assert!(
        error.contains("a.csv: row 1 (line 3), id 1: column `vector`")
            && error.contains("--skip-bad"),
        "{error}"
    );
    assert!(desk.json(&["list"]).is_empty());
    let error =
        desk.server.fails(&["import", "-c", "c", "--skip-bad", "--bad-rows", &first, &first]);
    assert!(error.contains("among the files to read"), "{error}");
    let report = desk.file("bad.jsonl", "");
    let loaded = desk.ask("import -c c --skip-bad --bad-rows", &[&report, &first, &second]);
    assert_eq!((&loaded[0]["rows"], &loaded[0]["bad_rows"]), (&json!(3), &json!(1)));
    let bad: Json = serde_json::from_slice(&std::fs::read(report).unwrap()).unwrap();
    assert_eq!(
        (&bad["file"], &bad["line"], &bad["content"]),
        (&json!(first), &json!(3), &json!("b,"))
    );
    assert!(desk.server.fails(&["import", "-c", "c", &second]).contains("--append"));
    desk.ask("import -c c --append", &[&second]);
    assert_eq!(desk.ask("import -c c --first-id 4", &[&second])[0]["already_there"], 1);
    let words: Vec<_> =
        desk.ask("get -c c 0,2, 3 4", &[]).iter().map(|row| row["word"].clone()).collect();
    assert_eq!(words, ["a", "c", "d", "d"]);
    assert_eq!(desk.ask("search -c c -k 1 --row 2 --file", &[&first])[0]["id"], 2);
    assert_eq!(desk.ask("search -c c -k 1 --vector", &["[2.9, 0.1]"])[0]["id"], 2);
    assert_eq!(
        desk.ask("inspect", &[&second])[0]["columns"][2],
        json!({ "name": "word", "type": "string" })
    );
}

#[test]
fn text_takes_the_declared_types_and_an_update_sets_only_its_columns() {
    let desk = Desk::new();
    desk.declare();
    let csv = "ID;Small;Preis;at;tags;meta;emb\n1;007;1,5;31.01.2024;['a'];{'k': 1};[1, 2]\n2;8;2;;;;[3, 4]\n";
    desk.ask(
        "import -c things --metric Euclidean --rename Preis=price",
        &[&desk.file("rows.csv", csv)],
    );
    let changes = "{\"id\": 1, \"small\": null, \"new\": [5, 6]}\n{\"id\": 2, \"price\": 9}\n{\"id\": 3, \"price\": 0}";
    let changes = desk.file("changes.jsonl", changes);
    let loaded = desk.ask("import -c things --update --vector new=v", &[&changes]);
    assert_eq!((&loaded[0]["updated"], &loaded[0]["left_out"]), (&json!(2), &json!(1)));
    let rows =
        desk.ask("scroll -c things --order-by id --columns", &["v, small, price, tags, meta"]);
    let first = json!({ "id": 1, "v": [5.0, 6.0], "small": null, "price": 1.5, "tags": ["a"], "meta": {"k": 1} });
    let second =
        json!({ "id": 2, "v": [3.0, 4.0], "small": 8, "price": 9.0, "tags": null, "meta": null });
    assert_eq!(rows, [first, second]);
    assert_eq!(desk.ask("import -c things --update --if price>5", &[&changes])[0]["updated"], 1);
    for filter in ["at = date '2024-01-31'", "at = ‘31.01.2024’", "contains(tags, „a“)"] {
        assert_eq!(desk.ask("scroll -c things --filter", &[filter]).len(), 1, "{filter}");
    }
    let unnamed = desk.file("unnamed.csv", "id,embedding\n1,[7 8]\n");
    assert!(
        desk.server
            .fails(&["import", "-c", "things", "--update", &unnamed])
            .contains("--vector COLUMN=NAME")
    );
    let no_ids = desk.file("no-ids.csv", "price\n1\n");
    assert!(
        desk.server
            .fails(&["import", "-c", "things", "--update", &no_ids])
            .contains("needs the ids")
    );
    assert!(
        desk.server
            .fails(&["update", "-c", "things", ",", "--filter", "id>0", "--set", "small=1"])
            .contains("not an int64")
    );
}

#[test]
fn a_file_with_a_declaration_makes_that_collection_even_without_rows() {
    let desk = Desk::new();
    let batch = RecordBatch::try_from_iter([("v", vectors())]).unwrap();
    for (name, rows) in [("full", 3), ("empty", 0)] {
        let mut writer = ArrowWriter::try_new(Vec::new(), batch.schema(), None).unwrap();
        writer.append_key_value_metadata(KeyValue::new(
            "vicinal.declaration".into(),
            DECLARED.replace("l2", "ip"),
        ));
        writer.write(&batch.slice(0, rows)).unwrap();
        let file = desk.file("export.parquet", writer.into_inner().unwrap());
        assert_eq!(desk.ask("import -c", &[name, &file])[0]["rows"], rows);
        assert_eq!(desk.ask("describe -c", &[name])[0]["vectors"][0]["metric"], "ip");
    }
}

#[test]
fn an_export_of_no_rows_imports_as_none_38() {
    let desk = Desk::new();
    desk.ask("import -c c", &[&desk.file("a.csv", "id,word,vector\na,x,[1 0]\n")]);
    for name in ["none.jsonl", "none.csv", "none.parquet"] {
        let file = desk.directory.path().join(name).display().to_string();
        desk.server.run(&["export", "-c", "c", "--filter", "false", &file]);
        for command in ["import -c c", "import -c c --update"] {
            assert_eq!(desk.ask(command, &[&file])[0]["rows"], 0, "{name}");
        }
    }
    let error = desk.server.fails(&["import", "-c", "new", &desk.file("empty.jsonl", "")]);
    assert!(error.contains("it is empty, so it has no rows"), "{error}");
}

#[test]
fn the_longest_texts_come_back_from_every_export_38() {
    let desk = Desk::new();
    let (long, json) = ("é, \"x\"\n".repeat(1 << 19), json!({ "a": "x".repeat((4 << 20) - 8) }));
    let row = |id: i32| json!({ "id": id, "text": long, "meta": json, "vector": [id, 0] });
    let rows: String = (0..3).map(|id| format!("{}\n", row(id))).collect();
    desk.ask("import -c c", &[&desk.file("long.jsonl", rows)]);
    for name in ["jsonl", "csv", "parquet"] {
        let file = desk.directory.path().join(format!("out.{name}")).display().to_string();
        desk.server.run(&["export", "-c", "c", &file]);
        assert_eq!(desk.ask("import -c", &[name, &file])[0]["rows"], 3);
        let found = &desk.ask("search -k 1 --vector 2,0 -c", &[name])[0];
        assert!(found["text"] == long && found["meta"] == json, "{name}");
    }
}

#[test]
fn the_name_of_a_file_cannot_steer_the_terminal_38() {
    let desk = Desk::new();
    let file = desk.file("a\x1b[2J\u{202e}.csv", "id,vector\n1,[1 0]\n2,\n");
    let error = desk.server.fails(&["import", "-c", "c", &file]);
    assert!(error.contains("a\\u001b[2J\\u202e.csv: row 1"), "{error:?}");
}

#[test]
fn an_alias_is_set_moved_listed_and_dropped() {
    let desk = Desk::new();
    desk.ask("import -c one", &[&desk.file("a.csv", "vector\n[1 0]\n")]);
    desk.ask("import -c two", &[&desk.file("b.csv", "vector\n[1 0]\n[2 0]\n")]);
    assert_eq!(desk.ask("alias set live one", &[])[0]["previous"], Json::Null);
    let moved = desk.server.run(&["alias", "set", "live", "two"]);
    assert_eq!(moved.trim(), "`live` means `two`, no longer `one`");
    assert_eq!(desk.server.run(&["count", "-c", "live"]).trim(), "2");
    assert_eq!(desk.ask("alias list", &[]), [json!({ "alias": "live", "collection": "two" })]);
    assert!(desk.server.fails(&["alias", "set", "live", "three"]).contains("`three`"));
    desk.server.run(&["alias", "drop", "live"]);
    assert!(desk.ask("aliases list", &[]).is_empty());
    assert!(desk.server.fails(&["alias", "drop", "live"]).contains("`live`"));
}
