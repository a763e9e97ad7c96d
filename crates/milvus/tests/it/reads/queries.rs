//! `Query`, the fields of its answer, and `RunAnalyzer`.

use super::table::{self, NAME, ROW_COUNT, Row, keys, names, queried, query, rows};
use crate::rig::Rig;
use serde_json::json;
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::DataType;

#[tokio::test(flavor = "multi_thread")]
async fn queries_give_the_fields_that_are_asked_for_in_the_order_of_the_keys() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 3).await;
    assert_eq!(
        queried(&client, query("pk >= 0", &["*"], &[])).await,
        Vec::from_iter(rows().map(Row::whole))
    );
    assert_eq!(
        queried(&client, query("pk in [7, 4, 7]", &["*", "n"], &[])).await,
        [4, 7].map(|key| Row(key).whole())
    );
    assert_eq!(queried(&client, query("pk == 1", &[], &[])).await, [json!({"pk": 1})]);

    let some: QueryResults =
        client.ok("Query", query("pk in [1, 3]", &["color", " id "], &[])).await;
    assert_eq!(some.output_fields, ["id", "pk", "color"]);
    assert!(some.session_ts > 0 && some.fields_data[2].is_dynamic);
    let row = |key, dynamic| json!({"pk": key, "id": format!("row {key}"), "$meta": dynamic});
    assert_eq!(
        table::values(&some.fields_data),
        [row(1, json!({"color": "green"})), row(3, json!({}))]
    );

    let none: QueryResults =
        client.ok("Query", query("pk < 0", &["n", "tags", "turned"], &[])).await;
    let types = Vec::from_iter(none.fields_data.iter().map(|field| field.r#type()));
    assert_eq!(types, [DataType::Int32, DataType::Array, DataType::FloatVector, DataType::Int64]);
    assert!(table::values(&none.fields_data).is_empty());

    let zone = ("timezone", "America/St_Johns");
    let local =
        queried(&client, query("at == ISO '2025-01-27T08:30:00' and pk < 9", &["at"], &[zone]))
            .await;
    assert_eq!(local, [json!({"pk": 0, "at": "2025-01-27T08:30:00-03:30"})]);
    let parts =
        queried(&client, query("pk == 0", &["at"], &[zone, ("time_fields", "year, minute")])).await;
    assert_eq!(parts[0]["at"], json!([2025, 30]));
}

#[tokio::test(flavor = "multi_thread")]
async fn windows_partitions_and_counts_choose_the_rows() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 2).await;
    let window = [("limit", "3"), ("offset", "2")];
    assert_eq!(keys(&client, query("", &[], &window)).await, [2, 3, 4]);
    assert_eq!(keys(&client, query("pk in [9, 8, 1, 2, 999]", &[], &window)).await, [8, 9]);
    assert_eq!(keys(&client, query("pk > 238", &[], &window)).await, [0; 0]);
    let within =
        |partition, request| QueryRequest { partition_names: names(&[partition]), ..request };
    assert_eq!(keys(&client, within("odd", query("pk in [1, 2, 3]", &[], &[]))).await, [1, 3]);
    assert_eq!(keys(&client, within("_default", query("", &[], &window))).await, [4, 6, 8]);
    let count = |filter| query(filter, &["COUNT(*)"], &[]);
    assert_eq!(queried(&client, count("")).await, [json!({"count(*)": ROW_COUNT})]);
    assert_eq!(
        queried(&client, within("odd", count("flag == true"))).await,
        [json!({"count(*)": ROW_COUNT / 6})]
    );

    let refused = [
        (query(" ", &[], &[]), "empty expression should be used with limit"),
        (query("", &["count(*)"], &window), "count entities with pagination is not allowed"),
        (query("", &[], &[("limit", "0")]), "limit [0] is invalid, should be greater than 0"),
        (query("", &[], &[("limit", "1"), ("offset", "-1")]), "offset [-1] is invalid"),
        (
            query("", &[], &[("limit", "16384"), ("offset", "1")]),
            "should be in range [1, 16384], but got 16385",
        ),
        (query("pk == 1", &["bm25"], &[]), "not allowed to retrieve raw data of field bm25"),
        (query("pk == 1", &["a b"], &[]), "parse output field name failed: a b"),
        (query("pk == 1", &[], &[("collection_id", "999")]), "is not consistent"),
        (query("pk == 1", &[], &[("timezone", "Mars")]), "invalid IANA Time Zone ID: Mars"),
    ];
    for (request, words) in refused {
        client.fails("Query", request, 1100, words).await;
    }
    client.fails("Query", within("even", count("")), 200, "partition name even not found").await;
    let release = ReleaseCollectionRequest { collection_name: NAME.into(), ..Default::default() };
    client.done("ReleaseCollection", release).await;
    client.fails("Query", count(""), 101, "collection not loaded").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_is_refused_when_it_outgrows_a_message() {
    let rig = Rig::start_with(|config| config.milvus.message_bytes = 1024 * 1024).await;
    let client = rig.milvus();
    table::create(&client, 1).await;
    let queries = vec![table::dense(&[0.0; 4]); 100];
    let grouped = [("group_by_field", "rank"), ("topk", "100")];
    let request = SearchRequest {
        output_fields: names(&["*"]),
        ..table::search("vector", queries, &grouped)
    };
    client.fails("Search", request, 1100, "exceed the limit size of 1048576 bytes").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn analyzers_give_the_words_of_their_indexes() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 1).await;
    let request = RunAnalyzerRequest {
        placeholder: vec!["Two dogs".into(), "".into()],
        ..Default::default()
    };
    let english = r#"{"type": "english"}"#.into();
    let detailed = RunAnalyzerRequest {
        analyzer_params: english,
        with_detail: true,
        with_hash: true,
        ..request.clone()
    };
    let results = client.ok::<_, RunAnalyzerResponse>("RunAnalyzer", detailed).await.results;
    let dog = AnalyzerToken {
        token: "dog".into(),
        start_offset: 4,
        end_offset: 8,
        position: 1,
        position_length: 1,
        hash: 2_167_159_165,
    };
    assert_eq!((&results[0].tokens[1], results[1].tokens.len()), (&dog, 0));
    let analysed = |field: &str| RunAnalyzerRequest {
        collection_name: NAME.into(),
        field_name: field.into(),
        ..request.clone()
    };
    let results =
        client.ok::<_, RunAnalyzerResponse>("RunAnalyzer", analysed("text")).await.results;
    assert_eq!(Vec::from_iter(results[0].tokens.iter().map(|token| &token.token)), ["two", "dogs"]);
    client.fails("RunAnalyzer", analysed("word"), 1100, "analyzer not exist").await;
}
