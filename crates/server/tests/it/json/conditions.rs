//! Writes that must not be answered with "done" and then be missing.

use crate::serving::TestServer;
use serde_json::{Value, json};

fn row(id: i64, year: i64) -> Value {
    json!({ "id": id, "v": [1, 0, 0, 0], "year": year })
}

#[tokio::test]
async fn a_retry_key_answers_only_for_its_own_request() {
    let server = TestServer::with_docs().await;
    let (web, rows) =
        (server.web().with("idempotency-key", "load"), |id| json!({ "rows": [row(id, 1)] }));
    for _ in 0..2 {
        assert_eq!(web.ok("docs/insert", rows(100)).await["inserted"], 1);
    }
    web.ask("docs/insert", rows(101)).await.fails(400, "another");
    server.web().ok("docs/flush", json!({})).await;
    web.ask("docs/insert", rows(101)).await.fails(400, "another");
    assert_eq!(web.ok("docs/delete", json!({ "ids": [100] })).await["deleted"], 1);

    for name in ["first", "second"] {
        server.create(name).await;
    }
    for name in ["first", "second"] {
        let request = json!({ "collection": name }).to_string();
        web.send("POST /vicinal.v1.Collections/DropCollection", request).await.ok();
        web.ask(&format!("{name}/count"), json!({})).await.fails(404, name);
    }
}

#[tokio::test]
async fn a_write_with_a_version_takes_only_the_row_that_was_read() {
    let server = TestServer::with_docs().await;
    let web = server.web();
    let versions = async || {
        web.ok("docs/get", json!({ "ids": [100, 101], "with_versions": true })).await["versions"]
            .take()
    };
    let both = |year, versions: &Value| json!({ "rows": [row(100, year), row(101, year)], "versions": versions });
    assert_eq!(web.ok("docs/upsert", both(1, &json!(["", ""]))).await["inserted"], 2);
    assert_eq!(web.ok("docs/upsert", both(2, &json!(["", ""]))).await["left_out"], json!([0, 1]));
    let read = versions().await;
    web.ok("docs/flush", json!({})).await;
    assert_eq!(versions().await, read, "a flush is no write");

    web.ok("docs/update", json!({ "rows": [{ "id": 101, "year": 3 }] })).await;
    assert_eq!(web.ok("docs/update", both(4, &read)).await["missing"], json!([1]));
    let stale = json!({ "ids": [100, 101], "versions": [read[0], versions().await[1]] });
    assert_eq!(web.ok("docs/delete", stale).await["left_out"], json!([0]));
    let left = web.ok("docs/get", json!({ "ids": [100, 101], "columns": ["year"] })).await;
    assert_eq!(left["rows"], json!([{ "id": "100", "year": "4" }]));
    web.ask("docs/update", both(5, &json!([read[0]]))).await.fails(400, "version");
    web.ask("docs/update", both(5, &json!(["x", "y"]))).await.fails(400, "version 0 is none");
}
