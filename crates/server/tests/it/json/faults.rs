//! Wrong requests get a 4xx that names the place.

use super::Answer;
use crate::serving::TestServer;
use serde_json::json;
use tokio::io::AsyncWriteExt as _;

/// A verb of `docs`, its body, and what the refusal says.
const WRONG: &[(&str, &str, &str)] = &[
    ("insert", "{\"rows\": [\n{\"id\": 1,}]}", "line 2, column"),
    ("insert", r#"{"rows": []} x"#, "trailing characters"),
    ("insert", "[]", "expected an object"),
    ("insert", "", "missing field `rows`"),
    ("insert", r#"{"row": []}"#, "did you mean `rows`"),
    ("insert", r#"{"rows": {}}"#, "rows: "),
    ("insert", r#"{"rows": [{"v": [1, 2, 3, 4]}]}"#, "rows[0]: it has no `id`"),
    (
        "insert",
        r#"{"rows": [{"id": 1, "v": [1, 2, 3]}]}"#,
        "rows[0].v: it has 3 numbers, the column takes 4",
    ),
    ("insert", r#"{"rows": [{"id": 1, "v": [1, "2", 3, 4]}]}"#, "rows[0].v: item 1"),
    ("insert", r#"{"rows": [{"id": 1, "v": [1, 2, 1e39, 4]}]}"#, "rows[0].v: item 2"),
    ("insert", r#"{"rows": [{"id": 1, "v": [1, NaN, 3, 4]}]}"#, "column 30"),
    ("insert", r#"{"rows": [{"id": 1, "v": "AAAA"}]}"#, "its base64 has 3 bytes"),
    ("insert", r#"{"rows": [{"id": 1, "Year": 1}]}"#, "did you mean `year`"),
    ("insert", r#"{"rows": [{"id": 1, "year": 1.5}]}"#, "rows[0].year"),
    ("insert", r#"{"rows": [{"id": 1, "year": 1, "year": 2}]}"#, "twice"),
    ("insert", r#"{"rows": [{"id": 1, "year": null}]}"#, "not nullable"),
    (
        "insert",
        r#"{"rows": [{"id": 1, "word": "\ud800"}]}"#,
        "rows[0].word: a text has half of a surrogate pair",
    ),
    ("insert", r#"{"rows": [{"id": 1, "year": 1}, {"id": 2}]}"#, "rows[1]: it lacks `year`"),
    ("get", r#"{"ids": [1, 9223372036854775808]}"#, "ids[1]: 9223372036854775808 is outside"),
    ("get", r#"{"ids": ["0b5f-41"]}"#, r#"`"id": "string"`"#),
    ("search", r#"{"top_k": 1}"#, "it is called `k`"),
    ("search", r#"{"limit": 1}"#, "it is called `k`"),
    ("scroll", r#"{"n_results": 1}"#, "it is called `limit`"),
    ("count", r#"{"where": "a"}"#, "it is called `filter`"),
    ("count", r#"{"filter": {"a": 1}}"#, "not an object; a filter is a text, such as"),
    ("scroll", r#"{"columns": 1}"#, "columns: expected an array, not 1"),
    ("get", r#"{"ids": [1], "session": [{"shard": -1, "index": 1}]}"#, "session[0]"),
    ("update", r#"{"values": {"year": 1}}"#, "`values` and `filter`"),
    ("delete", "{}", "`ids` or `filter`"),
    ("delete", r#"{"filter": ""}"#, "filter"),
    ("count", r#"{"filter": "yeer = 1"}"#, "did you mean `year`"),
    ("count", r#"{"filter": "year = {y}", "parameters": {"y": null}}"#, "parameters.y"),
    ("scroll", r#"{"cursor": "?"}"#, "cursor"),
    ("scroll", r#"{"limit": -1}"#, "limit: "),
    ("aggregate", r#"{"figures": ["mean(year)"]}"#, "avg(price)"),
    ("search", "{}", "give one of `vector`"),
    ("search", r#"{"vector": [1, 2, 3, 4], "k": "3"}"#, "k: expected an integer"),
    ("search", r#"{"vector": [1, 2, 3, 4], "exact": true, "effort": 9}"#, "only one of"),
    ("search", r#"{"vector": [1, 2, 3, 4], "fuse": "rrf"}"#, "need both"),
    ("search", r#"{"text": "x"}"#, "text index"),
    (
        "search",
        r#"{"query": {"fuse": "rrf", "inputs": [{"id": 1}, {"vector": [1]}]}}"#,
        "query.inputs[1]: vector",
    ),
    ("search", r#"{"query": {"inputs": [{"txt": "x"}]}}"#, "query.inputs[0].txt"),
    ("search_batch", r#"{"vectors": [[1, 2, 3, 4], [1]]}"#, "vectors[1]"),
    ("count?db=x", "{}", "`database`"),
];

#[tokio::test]
async fn faults_are_told_with_their_place() {
    let server = TestServer::with_docs().await;
    let web = server.web();
    for (verb, body, expected) in WRONG {
        web.send(&format!("POST /v1/collections/docs/{verb}"), body).await.fails(400, expected);
    }
    let (insert, call) = ("POST /v1/collections/docs/insert", "POST /vicinal.v1.Search/Search");
    web.send(insert, b"{\"rows\": [{\"id\": 1, \"word\": \"\xfc\"}]}")
        .await
        .fails(400, "line 1, column");
    web.send(insert, b"\xff\xfe{\0}\0").await.fails(400, "UTF-16");
    web.send(call, r#"{"params": {"effort": "x"}}"#).await.fails(400, "params.effort");
    web.send(call, r#"{"collection": "docs", "kk": 1}"#).await.fails(400, "kk");
    let vectors = json!({ "vectors": [{ "name": "v", "dimension": 2, "metric": "l2", "index": { "m": "x" } }] });
    web.send("PUT /v1/collections/new", vectors.to_string())
        .await
        .fails(400, "vectors[0].index: m");
    web.ask("docs/search", json!({ "id": 5 })).await.fails(404, "no row with the id 5");
    web.ask("doc/count", json!({})).await.fails(404, "doc");
    web.ask("/count", json!({})).await.fails(404, "name is empty");
    web.ask("docs/serach", json!({})).await.fails(404, "did you mean `search`");
    web.send("POST /vicinal.v1.Rows/New", "{}").await.fails(404, "/openapi.json");
    web.send("POST /mcp", "{}").await.fails(404, "mcp.enabled");
    let wrong_method = web.send("GET /v1/collections/docs/count", "").await;
    assert_eq!((wrong_method.status, wrong_method.header("allow")), (405, Some("POST")));
    web.with("content-encoding", "br").send(insert, "{}").await.fails(415, "compressed");
    web.with("connect-timeout-ms", "soon")
        .send(insert, "{}")
        .await
        .fails(400, "Connect-Timeout-Ms");
    web.with("connect-timeout-ms", "0")
        .ask("docs/search", json!({ "vector": [1, 2, 3, 4] }))
        .await
        .fails(504, "");
    assert_eq!(web.ok("docs/count", json!({})).await["count"], 0);
}

#[tokio::test]
async fn deep_and_huge_bodies_are_refused() {
    let server = TestServer::start_with(|config| config.limits.message_bytes = 16 << 20).await;
    server.create("docs").await;
    let (web, search) = (server.web(), "POST /v1/collections/docs/search");
    let nested =
        |open: &str, close: &str, depth| format!("{}{}", open.repeat(depth), close.repeat(depth));
    for depth in [40, 63, 200, 100_000] {
        let tree = format!(
            r#"{{"collection": "docs", "k": 1, "query": {}}}"#,
            nested(r#"{"inputs": ["#, "]}", depth)
        );
        web.send("POST /vicinal.v1.Search/Search", &tree).await.fails(400, "");
        let tree = format!(
            r#"{{"query": {}}}"#,
            nested(r#"{"vector": [1, 2, 3, 4], "inputs": ["#, "]}", depth)
        );
        web.send(search, &tree).await.fails(400, "");
    }
    for (depth, cause) in [(1 << 17, "vector: item 0"), (1 << 20, "objects and lists")] {
        let body = format!(r#"{{"vector": {}}}"#, nested("[", "]", depth));
        web.send(search, body).await.fails(400, cause);
    }
    let rows = format!(r#"{{"rows": [{}{{}}]}}"#, "{},".repeat(65_536));
    web.send("POST /v1/collections/docs/insert", rows).await.fails(400, "65536");
    let ids = format!(r#"{{"ids": {{"ints": {{"values": [{}1]}}}}}}"#, "1,".repeat(5 << 20));
    web.send("POST /vicinal.v1.Rows/Get", ids).await.fails(400, "more than the limit");
    // This client reads only when it has sent all.
    web.send(search, vec![b' '; 17 << 20]).await.fails(413, "limits.message_bytes");
    let mut stream = web.connect().await;
    stream.write_all(web.head(search, 1 << 40).as_bytes()).await.unwrap();
    Answer::read(&mut stream).await.fails(413, "limits.message_bytes");
}

#[tokio::test]
async fn a_body_that_does_not_come_ends_its_request() {
    let server = TestServer::start_with(|config| config.limits.receive_timeout_ms = 100).await;
    let web = server.web();
    let mut stream = web.connect().await;
    stream.write_all(web.head("POST /v1/collections/docs/count", 2).as_bytes()).await.unwrap();
    Answer::read(&mut stream).await.fails(408, "limits.receive_timeout_ms");
}
