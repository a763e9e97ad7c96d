//! A data directory of feature level 18: a standby whose past has an erasure with stored ids, and an undo.

use super::golden::copy;
use crate::serving::{TestServer, config, connect};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::Arc;
use tempfile::TempDir;
use vicinal_server::Server;
use vicinal_types::TestClock;

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-18");

/// On the test clock its past never expires.
async fn start(directory: TempDir) -> TestServer {
    let mut config = config(&directory);
    config.history.store_erased_ids = true;
    let running = Server::start(config, Arc::new(TestClock::default())).await.unwrap();
    TestServer { channel: connect(running.grpc_addr()), running, directory }
}

async fn call(server: &TestServer, rpc: &str, body: Value) -> Value {
    server.web().send(&format!("POST /vicinal.v1.{rpc}"), body.to_string()).await.ok()
}

async fn generate(golden: &Path) {
    let server = start(tempfile::tempdir().unwrap()).await;
    server.create("docs").await;
    server.insert(1..=4).await;
    let web = server.web();
    let update = |year| json!({ "values": { "year": year }, "filter": "id = 1" });
    let first = web.ok("docs/update", update(1)).await;
    let second = web.ok("docs/update", update(2)).await;
    call(
        &server,
        "History/Undo",
        json!({ "collection": "docs", "positions": second["positions"] }),
    )
    .await;
    web.ok("docs/delete", json!({ "ids": [2, 3] })).await;
    let ids = json!({ "ints": { "values": [2] } });
    call(&server, "History/Erase", json!({ "collection": "docs", "ids": ids })).await;
    server.create("gone").await;
    call(&server, "History/CloneCollection", json!({ "collection": "gone", "into": "twin" })).await;
    call(&server, "Collections/DropCollection", json!({ "collection": "gone" })).await;
    call(&server, "History/Erase", json!({ "collection": "gone" })).await;
    let cursor = web.ok("docs/changes", json!({})).await["cursor"].clone();
    let copied = json!({ "sourceId": 5, "collectionId": 1, "name": "default/docs", "cursor": "c", "inStepUs": 7, "hasCaughtUp": true, "lineage": 4 });
    let progress = json!({ "copies": [copied], "listedUs": 8 });
    let role =
        json!({ "token": 9, "sourceId": "ab", "source": "primary:7878", "progress": progress });
    let report = json!({ "collection": "docs", "token": 6, "state": "of a table" });
    call(&server, "Standby/ReportTableSync", report).await;
    call(&server, "Standby/Follow", role).await;
    server.running.shutdown().await;
    copy(&server.directory.path().join("data"), &golden.join("data"));
    let kept = json!({ "cursor": cursor, "positions": first["positions"] });
    super::write_file(&golden.join("kept.json"), &format!("{kept}\n"));
}

#[tokio::test]
async fn what_level_18_stores_opens_whole() {
    let golden = Path::new(GOLDEN);
    if std::env::var_os("UPDATE").is_some() && !golden.exists() {
        generate(golden).await;
    }
    let directory = tempfile::tempdir().unwrap();
    copy(&golden.join("data"), &directory.path().join("data"));
    let server = start(directory).await;
    let kept: Value =
        serde_json::from_slice(&std::fs::read(golden.join("kept.json")).unwrap()).unwrap();
    let web = server.web();
    let described = call(&server, "Standby/DescribeStandby", json!({})).await;
    let role = &described["roles"][0];
    assert_eq!(
        json!([role["source"], role["isWhole"], role["inStepUs"]]),
        json!(["primary:7878", true, "7"])
    );
    assert_eq!(described["erasedCollections"][0]["collectionId"], 2);
    assert_eq!(described["lineages"][0], json!({ "collectionId": 1, "mark": "4" }));
    let table = call(&server, "Standby/DescribeTableSync", json!({ "collection": "docs" })).await;
    assert_eq!(json!([table["state"], table["reports"]]), json!(["of a table", "1"]));

    let page = web.ok("docs/changes", json!({ "ago_ms": 3_600_000 })).await;
    assert!(!page.to_string().contains("word 2") && page.to_string().contains("word 4"), "{page}");
    assert_eq!(
        page["changes"].as_array().unwrap().last().unwrap()["rows"],
        json!([{ "id": "2" }, { "id": "3" }])
    );
    assert_eq!(page["erasures"].as_array().map(Vec::len), Some(1));
    let later = web.ok("docs/changes", json!({ "cursor": kept["cursor"] })).await;
    assert_eq!(json!([later["changes"], later["erasures"]]), json!([[], null]));

    let undo = json!({ "collection": "docs", "positions": kept["positions"] });
    assert!(
        web.send("POST /vicinal.v1.History/Undo", undo.to_string())
            .await
            .text()
            .contains("STANDBY")
    );
    call(&server, "Standby/Promote", json!({ "token": 9 })).await;
    assert_eq!(call(&server, "History/Undo", undo).await["restored"], "1");
    let early = json!({ "collection": "docs", "sinceUs": "1000000000000000" }).to_string();
    let refusal = web.send("POST /vicinal.v1.History/Undo", early).await.text();
    assert!(refusal.contains("a sync has copied"), "{refusal}");
    let again = json!({ "collection": "gone", "dropped": true });
    assert_eq!(call(&server, "History/Erase", again).await["clones"], json!(["default/twin"]));
}
