//! Declarations, and writes of texts.

use super::*;
use prost::Message as _;
use vicinal_milvus::proto::milvus::{InsertRequest, MutationResult};
use vicinal_milvus::proto::schema::scalar_field::Data;
use vicinal_milvus::proto::schema::{FieldData, LongArray, ScalarField, StringArray, field_data};

#[tokio::test]
async fn rows_get_the_vectors_that_they_lack_and_keep_those_that_they_bring() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    for (name, element, nullable) in [("a", "f32", true), ("b", "f16", false), ("c", "bf16", true)]
    {
        let mut declared = declaration();
        declared["shards"] = json!(3);
        declared["vectors"][0]["element"] = json!(element);
        declared["vectors"][0]["nullable"] = json!(nullable);
        web.declare(name, declared).await;
        let mixed = json!([
            { "id": 0, "body": "dog" },
            { "id": 1, "body": "cat", "v": [1, 2, 3, 4] },
            { "id": 2, "body": "\"犬\"\n", "v": null },
            { "id": 3, "body": "dog" },
            { "id": 4, "v": [5, 6, 7, 8] },
        ]);
        web.ok(&format!("{name}/insert"), json!({ "rows": mixed })).await;
        assert_eq!(mock.texts(), ["\"犬\"\n", "dog"]);
        let stored = Value::from_iter(web.all(name).await.iter().map(|row| row["v"].clone()));
        let (dog, own) = (vector("dog"), [[1.0, 2.0, 3.0, 4.0], [5.0, 6.0, 7.0, 8.0]]);
        assert_eq!(stored, json!([dog, own[0], vector("\"犬\"\n"), dog, own[1]]), "{name}");
    }
    let blank =
        json!({ "rows": [{ "id": 5, "body": "x" }, { "id": 6, "body": " \n" }, { "id": 7 }] });
    web.ask("b/insert", blank.clone())
        .await
        .fails(400, "row 1 has neither a vector in `v` nor a text");
    web.ok("docs/insert", blank).await;
    web.ok("docs/upsert", rows(8, [""])).await;
    assert_eq!((web.check_vectors("docs", "v").await, mock.texts()), (1, vec!["x".to_owned()]));
}

#[tokio::test]
async fn a_new_text_is_embedded_again_and_no_other_change_is() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    web.ok("docs/insert", rows(0, ["a", "b", "c", "d", "e"])).await;
    mock.take();
    web.ok("docs/update", json!({ "rows": [{ "id": 0, "year": 1 }] })).await;
    assert_eq!(mock.count(), 0);
    web.ok("docs/update", rows(0, ["f", ""])).await;
    web.ok("docs/update", json!({ "rows": [{ "id": 2, "body": null }] })).await;
    web.ok("docs/update", json!({ "filter": "id >= 3", "values": { "body": "g" } })).await;
    web.ok("docs/upsert", rows(4, ["h"])).await;
    assert_eq!(mock.texts(), ["f", "g", "h"]);
    assert_eq!(web.check_vectors("docs", "v").await, 3);
    web.ok("docs/update", json!({ "rows": [{ "id": 0, "body": "i", "v": [1, 1, 1, 1] }] })).await;
    web.ok("docs/update", json!({ "rows": [{ "id": 3, "v": null }] })).await;
    let all = web.all("docs").await;
    assert_eq!((&all[0]["v"][0], &all[3]["v"], mock.count()), (&json!(1.0), &Value::Null, 0));
}

#[tokio::test]
async fn a_wrong_write_calls_no_model_and_a_repeated_one_counts_once() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    let twice = json!({ "rows": [{ "id": 1, "body": "a" }, { "id": 1, "body": "b" }] });
    web.ask("docs/insert", twice).await.fails(400, "each id may come once");
    let unknown = json!({ "filter": "nothing = 1", "values": { "body": "a" } });
    web.ask("docs/update", unknown).await.fails(400, "nothing");
    let mut wide = declaration();
    wide["vectors"][0]["dimension"] = json!(32_768);
    web.declare("wide", wide).await;
    web.ask("wide/insert", rows(0, ["a"; 513])).await.fails(400, "send fewer at once");
    assert_eq!(mock.count(), 0);

    let insert = json!({
        "collection": "docs",
        "rows": {
            "ids": { "ints": { "values": [1] } },
            "columns": [{ "name": "body", "strings": { "values": ["a"] } }],
        },
        "options": { "request_id": "AAAAAAAAAAAAAAAAAAAAAQ==" },
    });
    let first = web.call("Rows/Insert", insert.clone()).await.ok();
    web.ok("docs/delete", json!({ "ids": [1] })).await;
    assert_eq!(web.call("Rows/Insert", insert).await.ok(), first);
    assert_eq!((first["inserted"].as_str(), web.all("docs").await.len()), (Some("1"), 0));
}

#[tokio::test]
async fn calls_keep_to_the_settings_and_a_column_records_its_model() {
    let Rig { web, mock, server: _server } = Rig::start_with(|model| {
        (model.query_prefix, model.row_prefix) = ("q: ".into(), "r: ".into());
        (model.batch_texts, model.batch_bytes, model.cut_bytes) = (3, 30, 16);
        model.fields.insert("dimensions".into(), 4.into());
        model.row_fields.insert("task".into(), "row".into());
        model.query_fields.insert("task".into(), "query".into());
    })
    .await;
    let long = format!("x{}", "ä".repeat(20));
    web.ok("docs/insert", rows(0, ["a", "b", "c", "d", &long, "0123456789"])).await;
    let mut calls = Vec::from_iter(mock.take().iter().map(mock::Seen::texts));
    calls.sort();
    let expected = json!([["r: 0123456789"], ["r: a", "r: b", "r: c"], ["r: d", "r: xäääääää"]]);
    assert_eq!(json!(calls), expected);
    web.ok("docs/search", json!({ "about": "a" })).await;
    let [seen] = &mock.take()[..] else { panic!("one call") };
    mock.restart();
    let body = json!({ "model": "Mini", "input": ["q: a"], "dimensions": 4, "task": "query" });
    assert_eq!(seen.body, body);
    assert!(seen.head.starts_with("POST /v1/embeddings ") && !seen.head.contains("authorization"));

    let mut declared = declaration();
    declared["vectors"][0].as_object_mut().unwrap().remove("dimension");
    declared["vectors"][0]["embed"]["query_prefix"] = json!("");
    web.declare("asked", declared.clone()).await;
    assert_eq!(web.declare("asked", declared).await["changes"], json!([]));
    assert_eq!(mock.take().len(), 1, "only a new column asks for its dimension");
    let described = web.call("Collections/DescribeCollection", json!({ "collection": "asked" }));
    let column = described.await.ok()["spec"]["vectors"][0].take();
    let embed = Value::from_iter(column["embed"].as_object().unwrap().values().cloned());
    assert_eq!(column["dimension"], 4);
    assert!(
        ["Mini", "r: ", ""].iter().all(|of| embed.as_array().unwrap().contains(&json!(of))),
        "{embed}"
    );
}

#[tokio::test]
async fn a_declaration_cannot_mix_models_or_lose_its_texts() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    for (name, pointer, value, expected) in [
        ("new", "/embed/model", json!("other"), "has no model \"other\""),
        ("new", "/embed/from", json!("year"), "no column of strings; there are `body`"),
        ("new", "/element", json!("i8"), "needs one dense vector of f32"),
        ("new", "/embed/own_name", json!("Maxi"), "own_name says another"),
        ("docs", "/embed/own_name", json!("Maxi"), "add another column"),
        ("docs", "/embed/row_prefix", json!("r: "), "add another column"),
    ] {
        let mut declared = declaration();
        *pointer.split('/').skip(1).fold(&mut declared["vectors"][0], |of, key| &mut of[key]) =
            value;
        web.try_to_declare(name, &declared).await.fails(400, expected);
    }
    let drop_body =
        || web.call("Collections/DropColumn", json!({ "collection": "docs", "column": "body" }));
    drop_body().await.fails(400, "`v` is embedded from column `body`");
    let mut declared = declaration();
    declared["vectors"][0]["embed"] = json!("none");
    assert_eq!(web.declare("docs", declared).await["changes"][0]["field"], "vectors.v.embed");
    web.ok("docs/insert", rows(0, ["a"])).await;
    web.ask("docs/search", json!({ "about": "a" }))
        .await
        .fails(400, "no column of the collection has a model");
    drop_body().await.ok();
    assert_eq!(mock.count(), 0);
}

#[tokio::test]
async fn a_client_of_milvus_may_leave_the_vectors_out() {
    let Rig { web, server, .. } = Rig::start().await;
    let mut declared = declaration();
    declared["vectors"][0]["nullable"] = json!(false);
    web.declare("c", declared).await;
    let field = |name: &str, data| FieldData {
        field_name: name.into(),
        field: Some(field_data::Field::Scalars(ScalarField {
            data: Some(data),
            ..Default::default()
        })),
        ..Default::default()
    };
    let fields_data = vec![
        field("id", Data::LongData(LongArray { data: vec![1, 2] })),
        field("body", Data::StringData(StringArray { data: vec!["a".into(), "b".into()] })),
    ];
    let insert = InsertRequest {
        collection_name: "c".into(),
        num_rows: 2,
        fields_data,
        ..Default::default()
    };
    let mut grpc = tonic::client::Grpc::new(server.channel.clone());
    grpc.ready().await.unwrap();
    let path = "/milvus.proto.milvus.MilvusService/Insert".parse().unwrap();
    let answer =
        grpc.unary(tonic::Request::new(insert.encode_to_vec()), path, vicinal_milvus::Undecoded);
    let answer = MutationResult::decode(answer.await.unwrap().into_inner()).unwrap();
    assert_eq!((answer.insert_cnt, web.check_vectors("c", "v").await), (2, 2), "{answer:?}");
}
