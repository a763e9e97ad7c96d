//! The short paths that search, held against the same searches over gRPC.

use super::{Web, ids};
use crate::serving::{TestServer, ints, nearest};
use serde_json::{Value, json};
use vicinal_api::v1;

/// Declares `notes`, whose row `n` lies at (n, 0).
pub(super) async fn notes(web: &Web, shards: u32) {
    let declaration = json!({
        "id": "string",
        "shards": shards,
        "vectors": [{ "name": "v", "dimension": 2, "metric": "l2" }],
        "columns": [{ "name": "body", "type": "string" }, { "name": "odd", "type": "bool" }],
        "texts": [{ "name": "text", "columns": "body", "language": "English" }],
    });
    web.declare("notes", declaration).await;
    let bodies = ["sun", "über rain", "rains and wind", "wind", "snow", "rain rain"];
    let row =
        |(n, body)| json!({ "id": format!("n{n}"), "v": [n, 0], "body": body, "odd": n % 2 == 1 });
    web.ok("notes/insert", json!({ "rows": Value::from_iter((0..).zip(bodies).map(row)) })).await;
}

#[tokio::test]
async fn options_give_the_hits_of_grpc() {
    let server = TestServer::with_docs().await;
    server.insert(0..50).await;
    let (web, plain) = (server.web(), nearest(7.2, 10));
    let filter =
        v1::Filter { form: Some(v1::filter::Form::Text("year > 8".into())), ..Default::default() };
    for (mut body, request) in [
        (json!({}), plain.clone()),
        (
            json!({ "k": 3, "offset": 2, "exact": true }),
            v1::SearchRequest { k: 3, offset: 2, ..plain.clone() },
        ),
        (
            json!({ "filter": "year > {y}", "parameters": { "y": 8 } }),
            v1::SearchRequest { filter: Some(filter), ..plain.clone() },
        ),
        (
            json!({ "radius": 9, "inner_radius": 1 }),
            v1::SearchRequest { radius: Some(9.0), inner_radius: Some(1.0), ..plain.clone() },
        ),
        (
            json!({ "group_by": "word", "group_size": 2 }),
            v1::SearchRequest { group_by: "word".into(), group_size: 2, ..plain.clone() },
        ),
    ] {
        let hits = server.search().search(request).await.unwrap().into_inner().hits.unwrap();
        let expected: Vec<_> = ints(hits.ids).iter().map(i64::to_string).zip(hits.scores).collect();
        let pairs = |hits: &Value| {
            let pair =
                |hit: &Value| serde_json::from_value(json!([hit["id"], hit["score"]])).unwrap();
            hits.as_array().unwrap().iter().map(pair).collect::<Vec<(String, f32)>>()
        };
        let mut batch = body.clone();
        (body["vector"], batch["vectors"]) =
            (json!([7.2, 0, 0, 0]), json!([[0, 0, 0, 0], [7.2, 0, 0, 0]]));
        assert_eq!(pairs(&web.ok("docs/search", body.clone()).await["hits"]), expected, "{body}");
        assert_eq!(
            pairs(&web.ok("docs/search_batch", batch).await["results"][1]["hits"]),
            expected
        );
    }
    let grouped = web.ok("docs/search", json!({ "id": 7, "group_by": "word", "k": 2 })).await;
    assert_eq!(grouped["hits"][0], json!({ "id": "7", "score": 0.0, "row": {}, "group": null }));
    assert_eq!(
        (&grouped["hits"][1]["group"], &grouped["nearer"]),
        (&json!("word 6"), &json!("lower"))
    );
    let first = web.ok("docs/search", json!({ "id": 0, "k": 2, "cursor": "" })).await;
    let second = web.ok("docs/search", json!({ "id": 0, "k": 2, "cursor": first["next"] })).await;
    assert_eq!(ids(&second["hits"]), ["2", "3"]);
}

#[tokio::test]
async fn words_are_searched_fused_and_explained() {
    let server = TestServer::start().await;
    let web = server.web();
    notes(&web, 1).await;
    let found = web.ok("notes/search", json!({ "text": "raining", "highlight": true })).await;
    assert_eq!(ids(&found["hits"]), ["n5", "n1", "n2"]);
    assert_eq!(found["hits"][1]["row"], json!({ "body": "über rain" }));
    assert_eq!(
        found["hits"][1]["highlights"],
        json!([{ "column": "body", "item": 0, "ranges": [[6, 10]] }])
    );

    let fused =
        json!({ "text": "wind", "id": "n0", "fuse": "min_max", "text_weight": 3, "depth": 4 });
    let fused = web.ok("notes/search", fused).await["hits"].take();
    let inputs = json!([{ "vector": [0, 0] }, { "text": "wind", "weight": 3 }]);
    let tree = json!({ "fuse": "min_max", "depth": 4, "inputs": inputs });
    assert_eq!(web.ok("notes/search", json!({ "query": tree })).await["hits"], fused);
    assert_eq!(ids(&fused)[0], "n3");
    assert_eq!(
        (&fused[0]["stages"]["v"]["rank"], &fused[0]["stages"]["text"]["rank"]),
        (&json!(4), &json!(1))
    );
    let odd = json!({ "text": "rain", "filter": "odd = {o}", "scope": "body != {b}", "parameters": { "o": true, "b": "" } });
    let rescored = json!({ "id": "n0", "inputs": [odd] });
    let batch = web
        .ok("notes/search_batch", json!({ "queries": [rescored, { "id": "n4" }], "k": 2 }))
        .await;
    assert_eq!([0, 1].map(|at| ids(&batch["results"][at]["hits"])), [["n1", "n5"], ["n4", "n3"]]);
    let both = json!({ "texts": ["snow", "sun"], "vectors": [[4, 0], [0, 0]], "k": 1 });
    let batch = web.ok("notes/search_batch", both).await;
    assert_eq!([0, 1].map(|at| ids(&batch["results"][at]["hits"])), [["n4"], ["n0"]]);

    let plan = web.ok("notes/explain", json!({ "text": "rain", "why": "n0" })).await;
    assert_eq!(
        (&plan["stages"][0]["words"][0]["rows"], &plan["stages"][0]["why"]["rank"]),
        (&json!(3), &json!(0))
    );
    assert_eq!(
        web.ok("notes/analyze", json!({ "text": "Rains" })).await["words"][0]["word"],
        "rain"
    );
}
