//! Insert, Upsert and Delete.

use crate::rig::{Client, Rig, field, key, pairs, schema, vector};
use crate::written::*;
use vicinal_api::v1::{self, access_client::AccessClient, rows_client::RowsClient};
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::field_partial_update_op::OpType;
use vicinal_milvus::proto::schema::{scalar_field::Data, *};

const DYNAMIC: &str = "milvus.dynamic";

/// A server whose collection `c` has the key `pk`, the field `vector`, and some more.
async fn with(more: Vec<FieldSchema>) -> (Rig, Client) {
    let rig = Rig::start().await;
    let client = rig.milvus();
    client
        .create("c", [vec![key("pk", DataType::Int64), vector("vector", 2)], more].concat())
        .await;
    (rig, client)
}

fn nullable(field: FieldSchema) -> FieldSchema {
    FieldSchema { nullable: true, ..field }
}

fn tags() -> FieldSchema {
    let (element_type, type_params) = (DataType::Int64.into(), pairs(&[("max_capacity", "3")]));
    nullable(FieldSchema { element_type, type_params, ..field("tags", DataType::Array) })
}

fn automatic(data_type: DataType) -> Vec<FieldSchema> {
    let key = FieldSchema { auto_id: true, ..key("pk", data_type) };
    vec![key, vector("vector", 2), nullable(field("n", DataType::Int64))]
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_row_of_a_key_counts_and_nulls_get_defaults() {
    let default_value =
        Some(ValueField { data: Some(value_field::Data::StringData("none".into())) });
    let colour = nullable(FieldSchema { default_value, ..field("id", DataType::VarChar) });
    let (rig, client) = with(vec![colour, tags(), nullable(field("doc", DataType::Json))]).await;
    let fields = vec![
        longs("pk", [2, 1, 2, 3]),
        floats(&[0.0, 1.0, 2.0, 3.0, 4.0, 5.0, 0.0, 0.0]),
        valid(texts("id", &["old", "red"]), &[true, true, false, false]),
        valid(arrays("tags", &[&[1, 2], &[]]), &[false, false, true, true]),
        valid(documents("doc", &["7"]), &[false, true, false, false]),
    ];
    let answer: MutationResult = client.ok("Insert", insert(4, fields)).await;
    assert!(answer.insert_cnt == 4 && answer.timestamp > 0 && answer.succ_index == [0, 1, 2, 3]);
    assert_eq!(keys(answer), [2, 1, 2, 3]);
    assert_eq!(stored(&rig, "vector").await, "1=[2.0, 3.0] 2=[4.0, 5.0] 3=[0.0, 0.0]");
    assert_eq!(stored(&rig, "milvus.field.102").await, "1=red 2=none 3=none");
    assert_eq!(stored(&rig, "tags").await, "1=null 2=[1, 2] 3=[]");
    assert_eq!(stored(&rig, "doc").await, "1=7 2=null 3=null");
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_rows_are_refused_in_milvus_words() {
    let kinds = [("word", DataType::VarChar), ("tiny", DataType::Int8), ("doc", DataType::Json)];
    let mut more = Vec::from_iter(kinds.map(|(name, kind)| nullable(field(name, kind))));
    more.extend([tags(), nullable(field("sparse", DataType::SparseFloatVector))]);
    let (rig, client) = with(more).await;
    let sparse = |index: u32, value: f32| {
        let contents = vec![[index.to_le_bytes(), value.to_le_bytes()].concat().into()];
        vectors(
            "sparse",
            0,
            vector_field::Data::SparseFloatVector(SparseFloatArray { contents, dim: 0 }),
        )
    };
    let long = format!("\"{}\"", "a".repeat(65_535));
    let cases = [
        (
            texts("word", &[&"ü".repeat(33)]),
            "field word exceeds max length, row number: 0, length: 66",
        ),
        (
            scalars("tiny", Data::IntData(IntArray { data: vec![128] })),
            "(128) out of range: [-128, 127]",
        ),
        (longs("word", [1]), "array type mismatch"),
        (
            texts("word", &["a", "b"]),
            "the num_rows (2) of field (word) is not equal to passed num_rows (1)",
        ),
        (
            valid(texts("word", &["a"]), &[true, false]),
            "the length of valid_data of field(word) is wrong",
        ),
        (arrays("tags", &[&[1, 2, 3, 4]]), "the length (4) of 0th array exceeds max capacity (3)"),
        (documents("doc", &[&long]), "the length (65537) of json field (doc) exceeds max length"),
        (documents("doc", &["{"]), "JSON"),
        (documents("$meta", &["[]"]), "only json map is supported"),
        (documents("$meta", &[r#"{"word":1}"#]), "cannot include the static field name: word"),
        (sparse(u32::MAX, 1.0), "must be less than 2^32-1"),
        (sparse(1, -1.0), "negative value in sparse float vector"),
        (longs("pk", [2]), "duplicated field pk found"),
        (longs("other", [2]), "fieldName other not exist in collection schema"),
    ];
    for (wrong, words) in cases {
        client
            .fails("Insert", insert(1, vec![longs("pk", [1]), ones(1), wrong]), 1100, words)
            .await;
    }
    assert_eq!(stored(&rig, "word").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_vectors_and_wrong_requests_are_refused() {
    let (rig, client) = with(vec![nullable(field("word", DataType::VarChar))]).await;
    let cases = [
        (floats(&[1.0, 2.0, 3.0]), "the length(3) of float data should divide the dim(2)"),
        (floats(&[1.0, f32::NAN]), "value 'NaN' is not a number or infinity"),
        (valid(floats(&[]), &[false]), "field vector is not nullable"),
        (texts("word", &["a"]), "fieldSchema(vector) has no corresponding fieldData pass in"),
    ];
    for (wrong, words) in cases {
        client.fails("Insert", insert(1, vec![longs("pk", [1]), wrong]), 1100, words).await;
    }
    let row = || insert(1, vec![longs("pk", [1]), ones(1)]);
    client.fails("Insert", InsertRequest { num_rows: u32::MAX, ..row() }, 1100, "num_rows").await;
    client
        .fails(
            "Insert",
            InsertRequest { partition_name: "no".into(), ..row() },
            200,
            "partition not found",
        )
        .await;
    let outdated = client.refused("Insert", InsertRequest { schema_timestamp: 1, ..row() }).await;
    assert!(outdated.code == 109 && outdated.retriable, "{outdated:?}");
    let twice = upsert(2, vec![longs("pk", [1, 1]), ones(2)]);
    client
        .fails("Upsert", twice, 1100, "duplicate primary keys are not allowed in the same batch")
        .await;
    assert_eq!(stored(&rig, "word").await, "");

    let schema_timestamp = client.describe("c").await.update_timestamp;
    client.done("Insert", InsertRequest { schema_timestamp, ..row() }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partial_update_keeps_what_it_does_not_bring() {
    let (rig, client) = with(vec![field("word", DataType::VarChar)]).await;
    let meta = documents("$meta", &[r#"{"a":1,"b":12345678901234567890}"#, "{}"]);
    client
        .done(
            "Insert",
            insert(2, vec![longs("pk", [1, 2]), ones(2), texts("word", &["x", "y"]), meta]),
        )
        .await;
    let meta = documents("$meta", &[r#"{"c":3}"#, r#"{"a":null}"#]);
    client
        .done("Upsert", partial(2, vec![longs("pk", [2, 1]), texts("word", &["Y", "X"]), meta]))
        .await;
    assert_eq!(stored(&rig, DYNAMIC).await, r#"1={"a":null,"b":12345678901234567890} 2={"c":3}"#);

    let not_whole = partial(2, vec![longs("pk", [1, 3]), texts("word", &["lost", "lost"])]);
    client
        .fails("Upsert", not_whole, 1100, "fieldSchema(vector) has no corresponding fieldData")
        .await;
    assert_eq!(stored(&rig, "word").await, "1=X 2=Y");
    let whole = || vec![longs("pk", [1, 3]), texts("word", &["p", "q"]), ones(2)];
    client.done("Upsert", partial(2, whole())).await;
    assert_eq!(stored(&rig, "word").await, "1=p 2=Y 3=q");
    assert!(stored(&rig, DYNAMIC).await.starts_with(r#"1={"a":null"#));
    client.done("Upsert", upsert(2, whole())).await;
    assert_eq!(stored(&rig, DYNAMIC).await, r#"1=null 2={"c":3} 3=null"#);
}

#[tokio::test(flavor = "multi_thread")]
async fn arrays_are_appended_to_and_removed_from() {
    let (rig, client) = with(vec![tags()]).await;
    let first = valid(arrays("tags", &[&[1, 2], &[5]]), &[true, false, true]);
    client.done("Insert", insert(3, vec![longs("pk", 1..4), ones(3), first])).await;
    let change = |op: OpType, name: &str, field| UpsertRequest {
        field_ops: vec![FieldPartialUpdateOp {
            field_name: name.into(),
            op: op.into(),
            path: String::new(),
        }],
        ..partial(3, vec![longs("pk", 1..4), field])
    };
    let more = || valid(arrays("tags", &[&[1], &[7]]), &[true, true, false]);
    client.done("Upsert", change(OpType::ArrayAppend, "tags", more())).await;
    assert_eq!(stored(&rig, "tags").await, "1=[1, 2, 1] 2=[7] 3=[5]");
    client
        .fails(
            "Upsert",
            change(OpType::ArrayAppend, "tags", more()),
            1100,
            "array length 4 exceeds max_capacity 3",
        )
        .await;
    client
        .fails(
            "Upsert",
            change(OpType::ArrayAppend, "vector", ones(3)),
            1100,
            "requires Array field",
        )
        .await;
    client.done("Upsert", change(OpType::ArrayRemove, "tags", more())).await;
    assert_eq!(stored(&rig, "tags").await, "1=[2] 2=[] 3=[5]");
}

#[tokio::test(flavor = "multi_thread")]
async fn automatic_keys_are_new_after_an_upsert_and_stay_after_a_partial_one() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    client.create("c", automatic(DataType::Int64)).await;
    let first = keys(client.ok("Insert", insert(2, vec![ones(2), longs("n", [1, 2])])).await);
    client
        .fails("Insert", insert(1, vec![longs("pk", [1]), ones(1)]), 1100, "auto id enabled")
        .await;
    // The second key that it names is the one that the first new row is about to get.
    let named = longs("pk", [first[0], first[1] + 1]);
    let second =
        keys(client.ok("Upsert", upsert(2, vec![named, ones(2), longs("n", [3, 4])])).await);
    let fields = vec![longs("pk", [5, first[1]]), ones(2), longs("n", [5, 6])];
    let third = keys(client.ok("Upsert", partial(2, fields)).await);
    assert_eq!(third[1], first[1]);
    let expected = format!("{}=6 {}=3 {}=4 {}=5", first[1], second[0], second[1], third[0]);
    assert_eq!(stored(&rig, "n").await, expected);

    client.create("d", automatic(DataType::VarChar)).await;
    let request = InsertRequest { collection_name: "d".into(), ..insert(1, vec![ones(1)]) };
    let ids = client.ok::<_, MutationResult>("Insert", request).await.i_ds.unwrap().id_field;
    assert_eq!(
        ids,
        Some(i_ds::IdField::StrId(StringArray { data: vec![(third[0] + 1).to_string()] }))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn deletes_count_as_milvus_does_and_keep_to_their_partition() {
    let (rig, client) = with(vec![field("n", DataType::Int64)]).await;
    let partition_name = "odd".to_owned();
    let odd = CreatePartitionRequest {
        collection_name: "c".into(),
        partition_name: partition_name.clone(),
        ..Default::default()
    };
    client.done("CreatePartition", odd).await;
    let rows = |ids: [i64; 3]| insert(3, vec![longs("pk", ids), ones(3), longs("n", ids)]);
    client.done("Insert", rows([2, 4, 6])).await;
    client
        .done("Insert", InsertRequest { partition_name: partition_name.clone(), ..rows([1, 3, 5]) })
        .await;
    let cases = [
        (
            DeleteRequest { partition_name: partition_name.clone(), ..delete("pk in [1, 2]") },
            2,
            "2=2 3=3 4=4 5=5 6=6",
        ),
        (DeleteRequest { partition_name, ..delete("n > 3") }, 1, "2=2 3=3 4=4 6=6"),
        (delete("pk in [2, 2, 99]"), 3, "3=3 4=4 6=6"),
        (delete("pk in []"), 0, "3=3 4=4 6=6"),
        (delete("n < 5"), 2, "6=6"),
    ];
    for (request, count, left) in cases {
        let answer: MutationResult = client.ok("Delete", request).await;
        assert_eq!((answer.delete_cnt, answer.i_ds), (count, Some(IDs::default())));
        assert_eq!(stored(&rig, "n").await, left);
    }
    client.fails("Delete", delete(" "), 1100, "delete plan can't be empty").await;
    client
        .fails(
            "Delete",
            delete("n >"),
            1100,
            "failed to create delete plan: cannot parse expression",
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_batch_becomes_several_writes() {
    let (rig, client) = with(vec![nullable(field("doc", DataType::Json))]).await;
    let count = async || {
        let request = v1::CountRequest { collection: "c".into(), ..Default::default() };
        RowsClient::new(rig.native()).count(request).await.unwrap().into_inner().rows
    };
    let mut last = vec![false; 65_540];
    last[65_539] = true;
    let rows = |text| {
        insert(
            65_540,
            vec![longs("pk", 0..65_540), ones(65_540), valid(documents("doc", &[text]), &last)],
        )
    };
    client.fails("Insert", rows("{"), 1100, "65536 rows were written, then").await;
    assert_eq!(count().await, 65_536);
    assert_eq!(keys(client.ok("Insert", rows("{}")).await).len(), 65_540);
    assert_eq!(count().await, 65_540);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_get_their_end_from_the_collections_age() {
    let rig = Rig::start().await;
    let (client, fields) = (rig.milvus(), vec![key("pk", DataType::Int64), vector("vector", 2)]);
    let properties = pairs(&[("collection.ttl.seconds", "100")]);
    client
        .done(
            "CreateCollection",
            CreateCollectionRequest { properties, ..crate::rig::creation(&schema("c", fields)) },
        )
        .await;
    let answer: MutationResult =
        client.ok("Insert", insert(1, vec![longs("pk", [1]), ones(1)])).await;
    let request = v1::DescribeCollectionRequest { collection: "c".into(), ..Default::default() };
    let described = v1::collections_client::CollectionsClient::new(rig.native())
        .describe_collection(request)
        .await;
    let column = described.unwrap().into_inner().spec.unwrap().ttl.unwrap().column;
    let end_us: u64 = stored(&rig, &column).await.trim_start_matches("1=").parse().unwrap();
    let left_ms = end_us / 1_000 - (answer.timestamp >> 18);
    assert!((50_000..=100_000).contains(&left_ms), "{left_ms}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_rule_holds_for_writes_and_says_what_was_left_out() {
    let (rig, client) = with(vec![field("n", DataType::Int64)]).await;
    let row = |key, n| vec![longs("pk", [key]), ones(1), longs("n", [n])];
    client.done("Insert", insert(1, row(1, 1))).await;
    let grant =
        v1::Grant { right: v1::Right::Write.into(), scope: "c".into(), rows: Some("n = 2".into()) };
    let mut access = AccessClient::new(rig.native());
    access
        .grant_right(v1::GrantRightRequest {
            role: "second".into(),
            grant: Some(grant),
            history: false,
        })
        .await
        .unwrap();
    let create = |role: &str| v1::CreateKeyRequest {
        name: role.into(),
        roles: vec![role.into()],
        ..Default::default()
    };
    let admin_key = access.create_key(create("admin")).await.unwrap().into_inner().secret;
    let mut request = tonic::Request::new(create("second"));
    request.metadata_mut().insert("authorization", format!("Bearer {admin_key}").parse().unwrap());
    let tenant = client.with_token(&access.create_key(request).await.unwrap().into_inner().secret);

    tenant.done("Insert", insert(1, row(2, 2))).await;
    tenant.fails("Insert", insert(1, row(1, 2)), 65_535, "1 rows were left out").await;
    let foreign = tenant.status("Upsert", partial(1, row(2, 1))).await.unwrap_err();
    assert_eq!(foreign.code(), tonic::Code::PermissionDenied);
    for (deleter, count) in [(tenant, 1), (client.with_token(&admin_key), 1)] {
        assert_eq!(
            deleter.ok::<_, MutationResult>("Delete", delete("n > 0")).await.delete_cnt,
            count
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partial_update_finds_its_row_in_any_partition() {
    let (rig, client) = with(vec![nullable(field("word", DataType::VarChar))]).await;
    let (collection_name, partition_name) = ("c".to_owned(), "p".to_owned());
    let row = insert(1, vec![longs("pk", [1]), ones(1), texts("word", &["kept"])]);
    let row = InsertRequest { partition_name: partition_name.clone(), ..row };
    client
        .done(
            "CreatePartition",
            CreatePartitionRequest { collection_name, partition_name, ..Default::default() },
        )
        .await;
    client.done("Insert", row).await;
    client.done("Upsert", partial(1, vec![longs("pk", [1]), ones(1)])).await;
    client
        .done("Upsert", partial(1, vec![longs("pk", [1]), documents("$meta", &[r#"{"a":1}"#])]))
        .await;
    assert_eq!(stored(&rig, "word").await, "1=kept");
}

#[tokio::test(flavor = "multi_thread")]
async fn eight_writers_through_three_nodes_lose_no_partial_update() {
    const UPDATES: i64 = 2_000;
    const ROWS: i64 = 5;
    let nodes = Rig::three().await;
    nodes[0].milvus().create("c", vec![key("pk", DataType::Int64), vector("vector", 2)]).await;
    nodes[0].milvus().done("Insert", insert(5, vec![longs("pk", 0..ROWS), ones(5)])).await;
    let write = |(first, client): (i64, Client)| {
        tokio::spawn(async move {
            for nth in (first..UPDATES).step_by(8) {
                let meta = documents("$meta", &[&format!(r#"{{"k{nth}":0}}"#)]);
                client.done("Upsert", partial(1, vec![longs("pk", [nth / 8 % ROWS]), meta])).await;
            }
        })
    };
    for writer in Vec::from_iter((0..8).zip(nodes.iter().cycle().map(Rig::milvus)).map(write)) {
        writer.await.unwrap();
    }
    let all = stored(&nodes[0], DYNAMIC).await;
    let lost = Vec::from_iter((0..UPDATES).filter(|nth| !all.contains(&format!(r#""k{nth}":"#))));
    assert!(lost.is_empty(), "{lost:?}");
}
