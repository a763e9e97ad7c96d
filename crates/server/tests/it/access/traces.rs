//! The figures of indexes tell a plain reader nothing about the values of deleted rows.

use super::{Guarded, on};
use crate::json::Web;
use serde_json::{Value, json};
use std::sync::Arc;
use vicinal_client::proto::Right;
use vicinal_types::SystemClock;

/// The first rows have secrets. They are too few to start a merge when they are deleted.
const SECRET_COUNT: usize = 20;

struct Callers {
    admin: Web,
    reader: Web,
    historian: Web,
    _guarded: Guarded,
}

async fn with_sealed_secrets() -> Callers {
    let guarded = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    let admin = guarded.web("boss", on(Right::Admin, "*")).await;
    let reader = guarded.web("plain", on(Right::Read, "c")).await;
    let historian = guarded.web("historian", on(Right::Read, "c")).await;
    let grant = json!({ "right": "RIGHT_READ", "scope": "c" });
    let request = json!({ "role": "historian", "grant": grant, "history": true });
    admin.rpc("Access/GrantRight", request).await.ok();
    let declaration = json!({
        "vectors": [
            { "name": "v", "dimension": 1, "metric": "l2", "index": { "kind": "FLAT" } },
            { "name": "s", "sparse": true },
        ],
        "columns": [{ "name": "t", "type": "string" }, { "name": "j", "type": "json" }],
        "texts": [{ "name": "text", "columns": ["t"] }],
    });
    admin.declare("c", declaration).await;
    let row = |id: usize| {
        let (word, index) = if id < SECRET_COUNT { ("xylomark", 777) } else { ("rain", 1) };
        let sparse = json!({ "indices": [index], "values": [1] });
        json!({ "id": id, "v": [id], "s": sparse, "t": word, "j": { word: 1 } })
    };
    admin.ok("c/insert", json!({ "rows": Vec::from_iter((0..5_000).map(row)) })).await;
    admin.ok("c/flush", json!({ "wait_indexed": true })).await;
    Callers { admin, reader, historian, _guarded: guarded }
}

async fn delete_secrets(admin: &Web) {
    admin.ok("c/delete", json!({ "ids": Vec::from_iter(0..SECRET_COUNT) })).await;
}

/// A plan without its measured times, and without the words that it repeats from the request.
async fn figures(caller: &Web, search: &str) -> Value {
    let mut plan = caller.send("POST /v1/collections/c/explain", search).await.ok();
    plan["analysis"]["total_us"].take();
    for stage in plan["stages"].as_array_mut().unwrap() {
        stage["us"].take();
        for word in stage["words"].as_array_mut().unwrap() {
            word["word"].take();
        }
    }
    plan
}

#[tokio::test]
async fn a_right_guess_at_a_deleted_value_has_the_plan_of_a_wrong_one_90() {
    let callers = with_sealed_secrets().await;
    delete_secrets(&callers.admin).await;
    for right in [
        r#"{"text": "xylomark"}"#,
        r#"{"text": "rain xyl*", "syntax": true, "analyze": true}"#,
        r#"{"text": "xylomerk", "typos": true, "analyze": true}"#,
        r#"{"vector": {"777": 1}, "vector_column": "s", "exact": true, "analyze": true}"#,
        r#"{"vector": [0], "filter": "has_words(text, 'xylomark')"}"#,
    ] {
        let wrong = &right.replace("xyl", "xqq").replace("777", "778");
        let Callers { reader, historian, .. } = &callers;
        assert_ne!(figures(historian, right).await, figures(historian, wrong).await, "{right}");
        assert_eq!(figures(reader, right).await, figures(reader, wrong).await, "{right}");
    }
    let by_words = callers.reader.ok("c/explain", json!({ "text": "rain" })).await;
    assert_eq!(by_words["stages"][0]["words"][0]["rows"], 4_980);
    assert_eq!(by_words["stages"][0]["segments"][0]["passing_rows"], 4_980);
    assert_eq!(by_words["placement"], "PLACEMENT_UNSPECIFIED");
    let by_vector = callers.reader.ok("c/explain", json!({ "vector": [0] })).await;
    assert!(by_vector["predicted_latency_us"].as_f64() > Some(0.0), "{by_vector}");
}

#[tokio::test]
async fn a_description_names_no_json_path_of_a_deleted_row_90() {
    let callers = with_sealed_secrets().await;
    let paths = async |caller: &Web| {
        let description = caller.send("GET /v1/collections/c", "").await.ok();
        let mut indexes = description["segments"][0]["indexes"].as_array().unwrap().iter();
        indexes.find(|index| index["column"] == "j").unwrap().to_string()
    };
    assert!(paths(&callers.reader).await.contains("xylomark"));
    delete_secrets(&callers.admin).await;
    assert!(paths(&callers.historian).await.contains("xylomark"));
    let concealed = paths(&callers.reader).await;
    assert!(concealed.contains("left out") && !concealed.contains("xylomark"), "{concealed}");
}
