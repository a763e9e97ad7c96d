//! Any node takes any request.

use super::ids;
use super::searches::notes;
use crate::cluster::TestCluster;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_go_round_the_nodes_as_behind_a_balancer() {
    let mut cluster = TestCluster::start_with(2, |config| config.mcp.enabled = true).await;
    notes(&cluster.node(0).web(), 3).await;
    cluster.add().await;
    let nodes = [0, 1, 2].map(|at| cluster.node(at).web());
    for (at, web) in nodes.iter().enumerate() {
        let (next, name) = (&nodes[(at + 1) % 3], format!("new{at}"));
        let fused = web
            .ok("notes/search", json!({ "id": "n0", "text": "wind", "k": 1, "highlight": true }))
            .await;
        assert_eq!(fused["hits"][0]["row"], json!({ "body": "wind" }));
        assert_eq!(
            ids(&web
                .tool("search", json!({ "collection": "notes", "id": "n5", "k": 2 }))
                .await
                .unwrap()["hits"]),
            ["n5", "n4"]
        );
        assert_eq!(web.ask("notes/export", json!({})).await.text().matches("\"body\":").count(), 7);

        // The next node knows the collection, and then its new column, at once.
        let mut declaration =
            json!({ "replicas": 1, "vectors": [{ "name": "v", "dimension": 1, "metric": "l2" }] });
        web.declare(&name, declaration.clone()).await;
        assert_eq!(next.ok(&format!("{name}/count"), json!({})).await["count"], 0);
        declaration["columns"] = json!([{ "name": "c", "type": "int8", "default": 1 }]);
        web.declare(&name, declaration).await;
        let (insert, rows) = (
            format!("{name}/insert"),
            json!({ "rows": [{ "id": 1, "v": [1] }, { "id": 2, "v": [2], "c": 5 }] }),
        );
        let written = next.with("idempotency-key", "a").ok(&insert, rows.clone()).await;
        assert_eq!(web.with("idempotency-key", "a").ok(&insert, rows).await["inserted"], 2);
        let get =
            json!({ "ids": [1, 2], "consistency": "session", "session": written["positions"] });
        let got = nodes[(at + 2) % 3].ok(&format!("{name}/get"), get).await;
        assert_eq!(got["rows"], json!([{ "id": "1", "c": 1 }, { "id": "2", "c": 5 }]));
        assert_eq!(got["read_at"][0]["shard"], written["positions"][0]["shard"]);
    }
    let key = json!({ "name": "root", "roles": ["admin"] }).to_string();
    let key = nodes[0].send("POST /vicinal.v1.Access/CreateKey", key).await.ok();
    let signed_in =
        nodes[1].key(key["secret"].as_str().unwrap()).send("POST /v1/session", "").await;
    let cookie = signed_in.header("set-cookie").unwrap().split(';').next().unwrap();
    for web in &nodes {
        assert_eq!(web.with("cookie", cookie).ok("new0/count", json!({})).await["count"], 2);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lenient_forms_keep_a_row_rule_on_every_node() {
    let cluster =
        TestCluster::start_with(2, |config| (config.mcp.enabled, config.mcp.writes) = (true, true))
            .await;
    let web = cluster.node(0).web();
    let columns = json!([{ "name": "team", "type": "int64" }, { "name": "t", "type": "string", "default": "" }]);
    let texts = json!([{ "name": "text", "columns": ["t"] }]);
    web.declare("c", json!({ "columns": columns, "texts": texts, "shards": 2, "replicas": 1 }))
        .await;
    web.ok("c/insert", json!({ "rows": [{ "id": 9, "team": 2 }] })).await;
    let new_key = "POST /vicinal.v1.Access/CreateKey";
    let key = web.send(new_key, r#"{"name": "root", "roles": ["admin"]}"#).await.ok();
    let admin = web.key(key["secret"].as_str().unwrap());
    let grant = json!({ "right": "RIGHT_WRITE", "scope": "default/c", "rows": "team = 1" });
    let grant = json!({ "role": "first", "grant": grant }).to_string();
    admin.send("POST /vicinal.v1.Access/GrantRight", grant).await.ok();
    let key = admin.send(new_key, r#"{"name": "ann", "roles": ["first"]}"#).await.ok();
    for at in 0..2 {
        let ann = cluster.node(at).web().key(key["secret"].as_str().unwrap());
        let lines =
            ann.with("content-type", "application/x-ndjson").with("content-encoding", "zstd");
        let packed = |team: u8| {
            zstd::encode_all(json!({ "id": at, "team": team }).to_string().as_bytes(), 1).unwrap()
        };
        let insert = "POST /v1/collections/c/insert";
        lines.send(insert, packed(2)).await.fails(403, "rule");
        assert_eq!(lines.send(insert, packed(1)).await.ok()["inserted"], 1);
        let new = |team: u8| json!({ "collection": "c", "rows": [{ "team": team }] });
        assert!(ann.tool("upsert", new(2)).await.unwrap_err().contains("rule"));
        let made = ann.tool("upsert", new(1)).await.unwrap();
        let texts = json!([at.to_string(), made["new_ids"][0], "9"]);
        let by_texts = json!({ "filter": "id in {p}", "parameters": { "p": texts } });
        assert_eq!(ann.ok("c/delete", by_texts).await["deleted"], 2);
    }
    assert_eq!(ids(&admin.ok("c/scroll", json!({})).await["rows"]), ["9"]);
}
