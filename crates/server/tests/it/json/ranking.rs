//! Formulas, diversity, examples, typos, lists of vectors and models, by the short paths.

use super::searches::notes;
use super::{Web, ids};
use crate::serving::TestServer;
use serde_json::{Value, json};

async fn found(web: &Web, name: &str, body: Value) -> Vec<String> {
    let hits = web.ok(&format!("{name}/search"), body).await["hits"].take();
    ids(&hits).into_iter().map(String::from).collect()
}

#[tokio::test]
async fn keys_and_stages_rank_by_examples_formulas_and_diversity() {
    let server = TestServer::start().await;
    let web = server.web();
    notes(&web, 3).await;
    web.ok("notes/update", json!({ "rows": [{ "id": "n5", "v": [0, 5] }] })).await;
    let parameters = json!({ "w": 2, "b": "wind" });
    let formula = json!({ "formula": "near * {w}", "params": { "w": 1 }, "inputs": [{ "id": "n0", "name": "near" }] });
    for (mut body, expected) in [
        (json!({ "like": "n0" }), ["n1", "n2"]),
        (json!({ "like": ["n2"], "unlike": [[0.4, 0]] }), ["n4", "n3"]),
        (
            json!({ "like": ["n0", [4, 0], "x"], "like_method": "BEST", "skip_missing": true }),
            ["n4", "n1"],
        ),
        (json!({ "id": "n0", "formula": "score", "depth": 3 }), ["n2", "n1"]),
        (
            json!({ "id": "n0", "formula": "score * {w}", "filter": "body != {b}", "parameters": parameters, "depth": 4 }),
            ["n4", "n2"],
        ),
        (
            json!({ "id": "n0", "text": "wind", "formula": "vector_score * if(text_score > 0, 1, 0)" }),
            ["n3", "n2"],
        ),
        (json!({ "id": "n1", "diverse": 0.9, "filter": "id != 'n0'" }), ["n1", "n5"]),
        (json!({ "id": "n1", "diverse": false }), ["n1", "n0"]),
        (json!({ "text": "winnd", "typos": true }), ["n3", "n2"]),
        (json!({ "text": "s", "prefix": true }), ["n0", "n4"]),
        (
            json!({ "query": { "diverse": { "column": "v", "diversity": 0 }, "inputs": [formula] } }),
            ["n5", "n4"],
        ),
    ] {
        body["k"] = 2.into();
        assert_eq!(found(&web, "notes", body.clone()).await, expected, "{body}");
    }
    let batch = json!({ "vectors": [[0, 0], [0, 5]], "formula": "score", "k": 1 });
    let batch = web.ok("notes/search_batch", batch).await;
    assert_eq!([0, 1].map(|at| ids(&batch["results"][at]["hits"])), [["n5"], ["n4"]]);
    for (body, status, reason) in [
        (json!({ "like": "x" }), 404, "x"),
        (json!({ "like": ["n0", [1]] }), 400, "like[1]: it has 1 numbers"),
        (json!({ "like": "n0", "id": "n1" }), 400, "give one of"),
        (json!({ "id": "n0", "skip_missing": true }), 400, "need `like`"),
        (json!({ "id": "n0", "diverse": "yes" }), 400, "diverse: "),
        (json!({ "id": "n0", "formula": "1", "parameters": { "w": 1 } }), 400, "no condition"),
        (json!({ "query": { "id": "n0" }, "diverse": true }), 400, "are stages"),
    ] {
        web.ask("notes/search", body).await.fails(status, reason);
    }
    let long = json!({ "texts": vec![""; 16_000], "formula": " ".repeat(60_000) });
    web.ask("notes/search_batch", long).await.fails(400, "send fewer");
}

#[tokio::test]
async fn lists_of_vectors_come_and_go_as_numbers_and_base64() {
    let server = TestServer::start_with(|config| config.mcp.enabled = true).await;
    let web = server.web();
    let column = json!({ "name": "m", "dimension": 2, "element": "f16", "metric": "ip", "multi": true, "nullable": true });
    web.declare("lists", json!({ "vectors": [column] })).await;
    let (lists, east) = (json!([[[1.0, 0.0], [0.0, 2.0]], null, [], [[0.5, 4.0]]]), "AACAPwAAAAA=");
    let rows = Value::from_iter((0..4).map(|id| json!({ "id": id.to_string(), "m": lists[id] })));
    web.ok("lists/insert", json!({ "rows": rows })).await;
    let got = web.ok("lists/get", json!({ "ids": [0, 1, 2, 3], "columns": ["**"] })).await;
    assert_eq!((&got["rows"], &got["types"]["m"]), (&rows, &json!("multi<f16>")));
    let got =
        web.ok("lists/get", json!({ "ids": [0], "columns": ["m"], "encoding": "base64" })).await;
    assert_eq!(got["rows"][0]["m"][0], east);
    assert_eq!(found(&web, "lists", json!({ "vector": [east] })).await, ["0", "3"]);
    assert_eq!(found(&web, "lists", json!({ "id": 0 })).await, ["3", "0"]);
    let batch =
        web.ok("lists/search_batch", json!({ "vectors": [[[1, 0]], [[1, 0], [0, 1]]] })).await;
    assert_eq!([0, 1].map(|at| &batch["results"][at]["hits"][0]["score"]), [1.0, 4.5]);
    for (list, reason) in [
        (json!([1, 0]), "no list of vectors"),
        (json!([[1, 0], [1]]), "rows[0].m: vector 1: it has 1"),
    ] {
        web.ask("lists/upsert", json!({ "rows": [{ "id": 0, "m": list }] }))
            .await
            .fails(400, reason);
    }
    let shown = web
        .tool("search", json!({ "collection": "lists", "like": [0], "columns": ["**"] }))
        .await
        .unwrap();
    assert_eq!((ids(&shown["hits"]), &shown["hits"][0]["row"]), (vec!["3"], &json!({})));
}
