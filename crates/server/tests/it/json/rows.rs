//! Declarations and rows as plain objects.

use super::{Web, ids};
use crate::serving::TestServer;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use std::io::Read as _;

const LARGEST: &str = "9223372036854775807";

/// Each column with its type, and a value as answers write it.
fn values() -> Vec<(&'static str, &'static str, Value)> {
    vec![
        ("b", "bool", json!(true)),
        ("i8", "int8", json!(-128)),
        ("i32", "int32", json!(2_147_483_647)),
        ("i64", "int64", json!("-9223372036854775808")),
        ("f32", "float32", json!(0.1)),
        ("f64", "float64", json!(1e-300)),
        ("s", "string", json!("<b>\"ü\"\n\u{0}😀")),
        ("t", "timestamp", json!("2027-01-05T10:30:00.000001Z")),
        ("j", "json", json!({ "a": [18_446_744_073_709_551_615_u64, null, "x"] })),
        ("ab", "array<bool>", json!([false, true])),
        ("a64", "array<int64>", json!([LARGEST])),
        ("a16", "array<int16>", json!([])),
        ("af", "array<float32>", json!([0.3])),
        ("as", "array<string>", json!(["", "é"])),
        ("at", "array<timestamp>", json!(["1969-12-31T23:59:59Z"])),
        ("vf32", "f32", json!([0.1, -2.0, 0.0, 0.0, 0.0, 0.0, 0.0, 1e-30])),
        ("vf16", "f16", json!([0.5, -2.0, 0.0, 0.0, 0.0, 0.0, 0.0, 1.0])),
        ("vbf16", "bf16", json!([0.5, -2.0, 0.0, 0.0, 0.0, 0.0, 0.0, 1.0])),
        ("vi8", "i8", json!([-128, 127, 0, 0, 0, 0, 0, 1])),
        ("vu8", "u8", json!([255, 0, 0, 0, 0, 0, 0, 1])),
        ("vbinary", "binary", json!([129])),
        ("vsparse", "sparse", json!({ "indices": [7, 4_294_967_295_u32], "values": [0.5, -1.0] })),
    ]
}

/// Declares `all`, and returns a full row and one of nulls.
async fn all_types(web: &Web) -> [Value; 2] {
    let (mut vectors, mut columns) = (Vec::new(), Vec::new());
    let (mut full, mut empty) = (json!({ "id": LARGEST }), json!({ "id": "-1" }));
    for (name, kind, value) in values() {
        let metric = if kind == "binary" { "hamming" } else { "l2" };
        match (name.starts_with('v'), kind) {
            (true, "sparse") => {
                vectors.push(json!({ "name": name, "sparse": true, "nullable": true }))
            }
            (true, _) => vectors.push(json!({
                "name": name, "dimension": 8, "element": kind, "metric": metric, "nullable": true,
            })),
            (false, _) => columns.push(json!({ "name": name, "type": kind, "nullable": true })),
        }
        (full[name], empty[name]) = (value, Value::Null);
    }
    web.declare("all", json!({ "vectors": vectors, "columns": columns })).await;
    [full, empty]
}

#[tokio::test]
async fn every_type_comes_back_as_it_was_sent_by_every_way() {
    let server = TestServer::start().await;
    let web = server.web();
    let [full, empty] = all_types(&web).await;
    web.ok("all/insert", json!({ "rows": [{ "id": -1 }, full] })).await;
    let (get, expected) =
        (json!({ "ids": [LARGEST, -1], "columns": ["**"] }), json!([full, empty]));
    for _ in 0..2 {
        assert_eq!(web.ok("all/get", get.clone()).await["rows"], expected);
        web.ok("all/flush", json!({})).await;
    }
    for encoding in ["numbers", "base64"] {
        let exported = web.ask("all/export", json!({ "encoding": encoding })).await.text();
        let lines: Vec<Value> =
            exported.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(
            (&lines[0]["count"], &lines[0]["types"]["vf16"]),
            (&json!(2), &json!("vector<f16>"))
        );
        assert_eq!(web.ok("all/delete", json!({ "filter": "true" })).await["deleted"], 2);
        web.ok("all/upsert", lines[1].clone()).await;
        assert_eq!(web.ok("all/get", get.clone()).await["rows"], expected, "{encoding}");
    }
    for (name, _, value) in values().into_iter().filter(|(name, ..)| name.starts_with('v')) {
        for sought in [json!({ "vector": value }), json!({ "id": LARGEST })] {
            let mut body = sought;
            body["vector_column"] = name.into();
            assert_eq!(ids(&web.ok("all/search", body).await["hits"]), [LARGEST], "{name}");
        }
        let nothing = web.ask("all/search", json!({ "id": -1, "vector_column": name })).await;
        nothing.fails(400, "has no vector");
    }
}

#[tokio::test]
async fn other_spellings_mean_the_same() {
    let server = TestServer::start().await;
    let web = server.web();
    all_types(&web).await;
    let floats: Vec<u8> = [1.0_f32; 8].iter().flat_map(|float| float.to_le_bytes()).collect();
    let row = json!({
        "id": 5.0, "i64": 7, "i8": "3", "f64": 2, "t": "2027-01-05 11:30+01:00", "vsparse": { "7": 1 },
        "vf16": STANDARD.encode(floats).trim_end_matches('='),
    });
    let body = format!("\u{feff}{:#}\r\n", json!({ "rows": [row], "timeout_ms": null }));
    let windows = web.with("content-type", "Application/JSON; charset=utf-8");
    windows.send("POST /v1/collections/%61ll/insert/?database=default", body).await.ok();
    let columns = ["i64", "i8", "f64", "t", "vsparse", "vf16"];
    let got = web
        .ok("all/get", json!({ "ids": ["5"], "columns": columns, "consistency": "STRONG" }))
        .await;
    let expected = json!({
        "id": "5", "i64": "7", "i8": 3, "f64": 2.0, "t": "2027-01-05T10:30:00Z",
        "vsparse": { "indices": [7], "values": [1.0] }, "vf16": vec![1.0; 8],
    });
    assert_eq!(got["rows"][0], expected);
}

#[tokio::test]
async fn the_example_file_of_a_collection_is_a_declaration() {
    let file = include_str!("../../../../../configs/collection.yaml");
    let mut declaration: Value = vicinal_config::parse_yaml(file).unwrap();
    let server = TestServer::start().await;
    let (web, create) = (server.web(), declaration.to_string());
    web.send("POST /v1/collections", &create).await.ok();
    web.send("POST /v1/collections", &create).await.fails(409, "words");
    web.send("PUT /v1/collections/other", &create).await.fails(400, "the address says \"other\"");
    declaration["vectors"][0]["metric"] = "COSINE".into();
    declaration["vectors"][0]["index"]["kind"] = "auto".into();
    assert_eq!(web.declare("words", declaration.clone()).await["changes"], json!([]));
    let spec = web.send("GET /v1/collections/words", "").await.ok()["spec"].take();
    assert_eq!(spec["texts"]["indexes"][0]["columns"][1], json!({ "name": "word", "weight": 2 }));
    assert_eq!(spec["vectors"][0]["element"], "ELEMENT_TYPE_F16");
    assert_eq!(spec["ttl"]["column"], "expires_at");

    declaration["columns"].as_array_mut().unwrap().remove(3);
    web.send("PUT /v1/collections/words", declaration.to_string()).await.fails(400, "relations");
    for (query, is_kept) in [("?drop_columns=true&dry_run", true), ("?drop_columns=TRUE", false)] {
        let applied = web.declare(&format!("words{query}"), declaration.clone()).await;
        assert_eq!(applied["changes"][0]["field"], "columns.relations");
        let types = web.send("GET /v1/collections/words", "").await.ok()["types"].take();
        assert_eq!(types.get("relations").is_some(), is_kept);
    }
    web.send("DELETE /v1/collections/words", "").await.ok();
    assert_eq!(web.send("GET /v1/collections", "").await.ok(), json!({ "collections": [] }));
}

#[tokio::test]
async fn writes_say_what_they_did_and_a_key_applies_one_once() {
    let server = TestServer::with_docs().await;
    let (web, row) = (server.web(), |id: i64| json!({ "id": id, "v": [id, 0, 0, 0], "year": id }));
    let keyed = web.with("idempotency-key", "1");
    for _ in 0..2 {
        assert_eq!(
            keyed.ok("docs/insert", json!({ "rows": [row(1), row(2)] })).await["inserted"],
            2
        );
    }
    let again = web.ok("docs/insert", json!({ "rows": [row(3), row(1)] })).await;
    assert_eq!((&again["inserted"], &again["already_exists"]), (&json!(1), &json!([1])));
    let body =
        json!({ "rows": [row(1), row(2)], "condition": "year = {y}", "parameters": { "y": 2 } });
    assert_eq!(keyed.ok("docs/upsert", body).await["left_out"], json!([0]), "the key is new here");
    let body = json!({ "rows": [{ "id": 9, "word": "x" }, { "id": 1, "word": "x" }] });
    assert_eq!(web.ok("docs/update", body).await["missing"], json!([0]));
    let body = json!({ "values": { "word": "y" }, "filter": "word is null" });
    assert_eq!(web.ok("docs/update", body).await["updated"], 2);
    let body = json!({ "group_by": ["word"], "figures": ["count(*)", "SUM(year)", "avg(year)", "count(word)"] });
    let groups = web.ok("docs/aggregate", body).await["groups"].take();
    let first =
        json!({ "word": "y", "count(*)": 2, "SUM(year)": "5", "avg(year)": 2.5, "count(word)": 2 });
    assert_eq!(groups[0], first);
    let delete =
        json!({ "collection": "docs", "ids": { "ints": { "values": ["1", 2] } } }).to_string();
    for (caller, deleted) in [(&keyed, "2"), (&keyed, "2"), (&web, "0")] {
        assert_eq!(
            caller.send("POST /vicinal.v1.Rows/Delete", &delete).await.ok()["deleted"],
            deleted
        );
    }
}

#[tokio::test]
async fn pages_cover_all_rows_and_long_texts_come_compressed() {
    let server = TestServer::with_docs().await;
    server.insert(0..250).await;
    let (web, mut seen) = (server.web(), Vec::new());
    let mut body = json!({ "order_by": "year", "descending": true });
    while seen.is_empty() || !body["cursor"].is_null() {
        let mut page = web.ok("docs/scroll", body.clone()).await;
        seen.extend(ids(&page["rows"]).into_iter().map(|id| id.parse::<i64>().unwrap()));
        body["cursor"] = page["next"].take();
    }
    assert_eq!(seen, Vec::from_iter((0..250).rev()));
    let accepting = web.with("accept-encoding", "br, gzip");
    let (packed, mut text) = (accepting.ask("docs/scroll", json!({})).await, String::new());
    flate2::read::GzDecoder::new(&packed.bytes[..]).read_to_string(&mut text).unwrap();
    assert_eq!(text, web.ask("docs/scroll", json!({})).await.text());
    let with_vectors = accepting.ask("docs/scroll", json!({ "columns": ["**"] })).await;
    assert_eq!(with_vectors.header("content-encoding"), None);
    let stream = web.send("POST /vicinal.v1.Rows/Export", r#"{"collection": "docs"}"#).await;
    assert_eq!(stream.header("content-type"), Some("application/x-ndjson"));
    assert!(stream.text().lines().next().unwrap().contains(r#""rowCount":"250""#));
}
