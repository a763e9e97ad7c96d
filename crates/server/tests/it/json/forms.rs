//! Requests are taken in the forms that people, files and models bring.

use super::{Web, ids};
use crate::serving::TestServer;
use serde_json::{Value, json};
use std::io::Write as _;

const LARGE: &str = "9007199254740993";
const INSERT: &str = "POST /v1/collections/c/insert";

async fn filled() -> (TestServer, Web) {
    let server = TestServer::start_with(|config| {
        (config.mcp.enabled, config.mcp.writes) = (true, true);
        config.limits.message_bytes = 1 << 20;
    })
    .await;
    let web = server.web();
    let kinds = [
        ("t", "string"),
        ("n", "int64"),
        ("ns", "array<int64>"),
        ("j", "json"),
        ("at", "timestamp"),
    ];
    let columns = kinds.map(|(name, kind)| json!({ "name": name, "type": kind, "nullable": true }));
    let mut declaration =
        json!({ "columns": columns, "texts": [{ "name": "text", "columns": ["t"] }] });
    web.declare("c", declaration.clone()).await;
    declaration["id"] = "string".into();
    web.declare("named", declaration).await;
    let large = json!({
        "id": LARGE, "t": LARGE, "n": LARGE, "ns": [LARGE], "j": { "a": LARGE },
        "at": "timestamp(900000000000000000)",
    });
    web.ok("named/insert", json!({ "rows": [large] })).await;
    web.ok("c/insert", json!({ "rows": [large, { "id": 1, "t": "rain", "n": 1_i64 << 53 }] }))
        .await;
    (server, web)
}

#[tokio::test]
async fn parameters_are_taken_as_answers_spell_them() {
    let (_server, web) = filled().await;
    let (one, list) = (json!(LARGE), json!([LARGE]));
    for (filter, p) in [
        ("id = {p}", &one),
        ("id in {p}", &list),
        ("n in [5, {p}]", &one),
        ("n between {p} and {p} + 1", &one),
        ("contains(ns, {p}) and item(ns, 0) = {p}", &one),
        ("ns = {p}", &list),
        ("any_item(ns, t, t = {p})", &one),
        ("coalesce(n, 0) >= {p}", &one),
        ("`at` = {p}", &json!("timestamp(900000000000000000)")),
        // These stay texts.
        ("t = {p} and n > 0", &one),
        ("json_get(j, '$.a') in [1, {p}]", &one),
        ("n > length({p}) and t != 'rain'", &one),
    ] {
        for verb in ["c/scroll", "named/scroll"] {
            let page = web.ok(verb, json!({ "filter": filter, "parameters": { "p": p } })).await;
            assert_eq!(ids(&page["rows"]), [LARGE], "{verb}: {filter}");
        }
    }
    let (given, filter) = (json!({ "p": LARGE }), "id != {p}");
    for (verb, mut body, place) in [
        ("c/search", json!({ "text": "rain", "formula": "if(id != {p}, 1, 0)" }), "/hits/0/score"),
        (
            "c/search",
            json!({ "text": "rain", "facets": [{ "column": "t", "filter": filter }] }),
            "/total",
        ),
        ("c/update", json!({ "values": { "n": 2 }, "filter": filter }), "/updated"),
        ("c/upsert", json!({ "rows": [{ "id": 1 }], "condition": filter }), "/replaced"),
        ("c/delete", json!({ "filter": filter }), "/deleted"),
    ] {
        body["parameters"] = given.clone();
        assert_eq!(web.ok(verb, body).await.pointer(place).unwrap().as_f64(), Some(1.0), "{place}");
    }
    let tree = json!({ "query": { "text": LARGE, "filter": "id = {p}", "parameters": given } });
    assert_eq!(ids(&web.ok("c/search", tree).await["hits"]), [LARGE]);
    let wrong = json!({ "filter": filter, "parameters": { "p": "x" } });
    web.ask("c/count", wrong).await.fails(400, "which is a string");
}

#[tokio::test]
async fn rows_come_as_lines_and_compressed() {
    let (_server, web) = filled().await;
    let lines = web.with("content-type", "application/x-ndjson");
    let text = "\u{feff}{\"id\": 2}\r\n\r\n{\"id\": 3}";
    assert_eq!(lines.send(INSERT, text).await.ok()["inserted"], 2);
    assert_eq!(lines.send(INSERT, "").await.ok()["inserted"], 0);
    lines.send(INSERT, "{\"id\": 4}\n], \"a\": [").await.fails(400, "line 2");
    lines.send("POST /v1/collections/c/count", text).await.fails(415, "only insert");
    web.send(INSERT, text).await.fails(400, "application/x-ndjson");
    lines.send(INSERT, r#"{"id": 4, "j": ["\ud83d"]}"#).await.fails(400, "surrogate pair");
    for coding in ["GZIP", "zstd"] {
        let pack = |text: &[u8]| {
            let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
            gzip.write_all(text).unwrap();
            if coding == "zstd" { zstd::encode_all(text, 1) } else { gzip.finish() }.unwrap()
        };
        let (packing, body) = (lines.with("content-encoding", coding), pack(text.as_bytes()));
        assert_eq!(packing.send(INSERT, &body).await.ok()["already_exists"], json!([0, 1]));
        packing.send(INSERT, &body[..body.len() - 2]).await.fails(400, "cannot be decompressed");
        packing.send(INSERT, pack(&vec![b' '; 2 << 20])).await.fails(413, "limits.message_bytes");
        lines.send(INSERT, &body).await.fails(400, "content-encoding");
    }
}

#[tokio::test]
async fn nothing_is_no_fault() {
    let (_server, web) = filled().await;
    for (verb, key, said, expected) in [
        ("insert", "rows", "inserted", json!(0)),
        ("upsert", "rows", "replaced", json!(0)),
        ("update", "rows", "updated", json!(0)),
        ("delete", "ids", "deleted", json!(0)),
        ("get", "ids", "rows", json!([])),
    ] {
        assert_eq!(web.ok(&format!("c/{verb}"), json!({ key: [] })).await[said], expected);
        web.ask(&format!("absent/{verb}"), json!({ key: [] })).await.fails(404, "absent");
    }
    web.ask("c/upsert", json!({ "rows": [], "replace": "true" })).await.fails(400, "use `delete`");
    let listed = web.with("content-type", "text/plain").send("GET /v1/collections", "").await.ok();
    assert_eq!(listed["collections"][0]["rows"], 2);
}

#[tokio::test]
async fn a_described_declaration_makes_the_same_collection() {
    let server = TestServer::start().await;
    let web = server.web();
    let given = r#"{
        "id": "string", "shards": 2, "shard_key": "z", "ttl": {"column": "at"}, "default_vector": "v",
        "segments": {"max_rows": 77}, "replication": "sync",
        "vectors": [
            {"name": "v", "dimension": 8, "metric": "ip", "index": {"kind": "IVF_PQ", "min_recall": 0.9}},
            {"name": "s", "sparse": true}, {"name": "m", "multi": true, "dimension": 8, "metric": "cosine"}],
        "columns": [
            {"name": "z", "type": "string"}, {"name": "a", "type": "string", "index": "trigram", "default": ""},
            {"name": "j", "type": "json", "default": {"a": 1}}, {"name": "ns", "type": "array<int64>", "default": [1]},
            {"name": "at", "type": "timestamp", "default": "2999-01-01"}],
        "texts": [{"name": "text", "columns": {"z": 2, "a": 1}, "stop_words": {"english": ["etc"]},
            "synonyms": [["tv", "telly"], {"nyc": ["new york"]}]}]}"#;
    web.send("PUT /v1/collections/c", given).await.ok();
    let answer = web.send("GET /v1/collections/c", "").await;
    let keys: std::collections::HashMap<&str, &serde_json::value::RawValue> =
        serde_json::from_slice(&answer.bytes).unwrap();
    let declaration = keys["declaration"].get();
    assert_eq!(web.send("PUT /v1/collections/c", declaration).await.ok()["changes"], json!([]));
    web.send("PUT /v1/collections/d", declaration).await.ok();
    let mut copy = web.send("GET /v1/collections/d", "").await.ok();
    copy["spec"]["name"] = "c".into();
    assert_eq!(copy["spec"], answer.ok()["spec"]);
}

#[tokio::test]
async fn tools_take_what_models_send() {
    let (_server, web) = filled().await;
    for mut arguments in [
        json!({ "filter": "", "about": " ", "like": [], "parameters": "{}", "key": "", "facets": "" }),
        json!({ "k": 5.0, "offset": "0", "typos": "False", "columns": "t" }),
        json!({ "k": "5", "columns": "[\"t\"]", "filter": "id = {p}", "parameters": "{\"p\": \"1\"}" }),
    ] {
        (arguments["collection"], arguments["text"]) = ("c".into(), "rain".into());
        assert_eq!(web.tool("search", arguments).await.unwrap()["hits"][0]["row"]["t"], "rain");
    }
    let all = json!({ "collection": "c", "text": "", "order_by": ["-n"] });
    assert_eq!(ids(&web.tool("search", all).await.unwrap()["hits"]), [LARGE, "1"]);
    let half = web.tool("scroll", json!({ "collection": "c", "limit": 5.5 })).await.unwrap_err();
    assert_eq!(half, "limit: give an integer from 1 to 100");
    for name in ["c", "named"] {
        let row = json!({ "t": "[1]", "j": "{\"type\": \"test\"}", "ns": "[1]" });
        let given = json!({ "collection": name, "rows": [row, { "id": 7, "j": "[a]" }, row] });
        let done = web.tool("upsert", given).await.unwrap();
        assert!(done["inserted"] == 3 && done["note"].as_str().unwrap().contains("`j`"), "{done}");
        let got = web.ok(&format!("{name}/get"), json!({ "ids": done["new_ids"] })).await;
        let stored = Value::from_iter(["t", "j", "ns"].map(|key| got["rows"][1][key].clone()));
        assert_eq!(stored, json!(["[1]", { "type": "test" }, ["1"]]));
    }
}
