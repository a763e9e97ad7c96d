//! Indexes, loading, partitions and segments.

use crate::collections::plain;
use crate::ours::{insert, row_count, spec};
use crate::rig::{Client, Rig, eventually, field, index, load, pairs, schema};
use vicinal_api::v1::{self, IndexKind, Metric};
use vicinal_milvus::proto::common::{CompactionState, LoadState};
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::DataType;

fn dropped(name: &str) -> DropIndexRequest {
    DropIndexRequest {
        collection_name: "docs".into(),
        index_name: name.into(),
        ..Default::default()
    }
}

fn all_indexes() -> DescribeIndexRequest {
    DescribeIndexRequest { collection_name: "docs".into(), ..Default::default() }
}

/// All RPCs about one partition have this form, and those about several have it for one.
fn partition(name: &str) -> CreatePartitionRequest {
    CreatePartitionRequest {
        collection_name: "docs".into(),
        partition_name: name.into(),
        ..Default::default()
    }
}

async fn state(client: &Client, partitions: &[&str]) -> LoadState {
    let partition_names = partitions.iter().map(|name| (*name).to_owned()).collect();
    let request = GetLoadStateRequest {
        collection_name: "docs".into(),
        partition_names,
        ..Default::default()
    };
    client.ok::<_, GetLoadStateResponse>("GetLoadState", request).await.state()
}

async fn partitions(client: &Client) -> ShowPartitionsResponse {
    client.ok("ShowPartitions", load("docs")).await
}

#[tokio::test]
async fn index_names_the_metric_of_rows_that_are_there_and_lets_them_be_loaded() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    assert_eq!(state(&client, &[]).await, LoadState::NotExist);
    client.create_as(schema("docs", plain())).await;
    insert(&rig, "docs", 0..20, &[]).await;
    client.fails("LoadCollection", load("docs"), 700, "index not found[collection=docs]").await;
    client.fails("DescribeIndex", all_indexes(), 700, "index not found").await;
    let asked = [("index_type", "HNSW"), ("metric_type", "COSINE"), ("params", r#"{"M": 8}"#)];
    client.done("CreateIndex", index("docs", "v", &asked)).await;
    client.done("CreateIndex", index("docs", "v", &asked)).await;
    client
        .fails("CreateIndex", index("docs", "v", &[]), 65_535, "at most one distinct index")
        .await;
    let second = CreateIndexRequest { index_name: "second".into(), ..index("docs", "v", &asked) };
    client.fails("CreateIndex", second, 65_535, "multiple indexes on same field").await;
    let told = client
        .ok::<_, DescribeIndexResponse>("DescribeIndex", all_indexes())
        .await
        .index_descriptions;
    assert_eq!((told[0].index_name.as_str(), told[0].state, told[0].indexed_rows), ("v", 3, 20));
    assert_eq!(told[0].params, pairs(&asked));
    assert_eq!(spec(&rig, "docs").await.vectors[0].metric(), Metric::Cosine);

    assert_eq!(state(&client, &[]).await, LoadState::NotLoad);
    client.done("LoadCollection", load("docs")).await;
    assert_eq!(state(&client, &[]).await, LoadState::Loaded);
    client.fails("DropIndex", dropped("v"), 65_535, "release it first").await;
    client.done("ReleaseCollection", load("docs")).await;
    client.done("DropIndex", dropped("v")).await;
    client.done("DropIndex", dropped("v")).await;
    client.done("CreateIndex", index("docs", "v", &[("metric_type", "IP")])).await;
    assert_eq!(spec(&rig, "docs").await.vectors[0].metric(), Metric::InnerProduct);
    assert_eq!(row_count(&rig, "docs").await, 20);
}

#[tokio::test]
async fn types_and_parameters_become_ours() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    client.create_as(schema("docs", plain())).await;
    let asked = |kind, params| index("docs", "v", &[("index_type", kind), ("params", params)]);
    type Check = fn(&v1::IndexSpec) -> bool;
    let cases: [(_, _, _, Check); 6] = [
        ("HNSW", r#"{"M": "2048", "efConstruction": 1}"#, IndexKind::Hnsw, |index| {
            (index.m, index.ef_construction) == (256, 4)
        }),
        ("HNSW_SQ", "{}", IndexKind::Hnsw, |index| index.codes() == v1::IndexCodes::Sq8),
        ("DISKANN", "{}", IndexKind::Hnsw, |index| index.layout() == v1::IndexLayout::Paged),
        ("GPU_IVF_FLAT", r#"{"nlist": 7, "M": 0}"#, IndexKind::IvfFlat, |index| index.lists == 7),
        ("IVF_PQ", r#"{"m": 2, "nbits": 8}"#, IndexKind::IvfPq, |index| {
            (index.pq_subvectors, index.pq_bits) == (2, 8)
        }),
        ("FLAT", "null", IndexKind::Flat, |index| index.codes() == v1::IndexCodes::None),
    ];
    for (kind, params, ours, check) in cases {
        client.done("CreateIndex", asked(kind, params)).await;
        let declared = spec(&rig, "docs").await.vectors[0].index.unwrap();
        assert!(declared.kind() == ours && check(&declared), "{kind}: {declared:?}");
        client.done("DropIndex", dropped("")).await;
    }
    for (kind, params, words) in [
        ("TREE", "{}", "invalid index type: TREE"),
        ("BIN_FLAT", "{}", "data type FloatVector can't build with this index BIN_FLAT"),
        ("HNSW", r#"{"M": 1}"#, "param 'M' (1) should be in range [2, 2048]"),
        ("IVF_FLAT", r#"{"nlist": "x"}"#, "invalid integer value"),
        ("IVF_PQ", r#"{"m": 3}"#, "multiple of the number of subquantizers"),
        ("FLAT", r#"{"metric_type": "HAMMING"}"#, "metric type HAMMING not found or not supported"),
    ] {
        client.fails("CreateIndex", asked(kind, params), 1100, words).await;
    }
    client.fails("CreateIndex", index("docs", "w", &[]), 1100, "non-exist field: w").await;
}

#[tokio::test]
async fn scalars_and_paths_have_indexes_by_name() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    let scalars = vec![field("word", DataType::VarChar), field("meta", DataType::Json)];
    client.create("docs", [plain(), scalars].concat()).await;
    let path = |field, path| {
        index(
            "docs",
            field,
            &[("index_type", "INVERTED"), ("json_cast_type", "double"), ("json_path", path)],
        )
    };
    client
        .fails(
            "CreateIndex",
            index("docs", "pk", &[("index_type", "Trie")]),
            1100,
            "only supported on varchar",
        )
        .await;
    let trie = index("docs", "word", &[("index_type", "Trie")]);
    for request in
        [trie, path("meta", "meta['a'][0]"), path("meta", "meta[\"b\"]"), path("free", "free['c']")]
    {
        client.done("CreateIndex", request).await;
    }
    let told = client
        .ok::<_, DescribeIndexResponse>("DescribeIndex", all_indexes())
        .await
        .index_descriptions;
    let names = Vec::from_iter(
        told.iter().map(|index| format!("{}:{}", index.field_name, index.index_name)),
    );
    assert_eq!(names, ["v:v", "word:word", "meta:meta/a/0", "meta:meta/b", "free:$meta/free/c"]);
    assert_eq!(spec(&rig, "docs").await.columns[0].index(), v1::ColumnIndex::Sorted);
    client.fails("DropIndex", dropped(""), 702, "multiple indexes").await;
    client.done("DropIndex", dropped("word")).await;
    assert_eq!(spec(&rig, "docs").await.columns[0].index(), v1::ColumnIndex::Auto);

    let mapped = AlterIndexRequest {
        collection_name: "docs".into(),
        index_name: "v".into(),
        extra_params: pairs(&[("mmap.enabled", "True")]),
        ..Default::default()
    };
    client.fails("AlterIndex", mapped.clone(), 104, "release the collection first").await;
    client.done("ReleaseCollection", load("docs")).await;
    client.done("AlterIndex", mapped.clone()).await;
    let told = client
        .ok::<_, DescribeIndexResponse>("DescribeIndex", all_indexes())
        .await
        .index_descriptions;
    assert!(told[0].params.ends_with(&mapped.extra_params));
}

#[tokio::test]
async fn partition_is_loaded_by_itself_and_takes_its_rows_along() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    client.create("docs", plain()).await;
    insert(&rig, "docs", 0..3, &[]).await;
    for name in ["a", "a", "2-b"] {
        client.done("CreatePartition", partition(name)).await;
    }
    let listed = partitions(&client).await;
    assert_eq!(listed.partition_names, ["_default", "a", "2-b"]);
    insert(&rig, "docs", 3..8, &[("milvus.partition", listed.partition_i_ds[1] & 0xffff)]).await;
    for (name, rows) in [("_default", "3"), ("a", "5"), ("2-b", "0")] {
        let answer: GetPartitionStatisticsResponse =
            client.ok("GetPartitionStatistics", partition(name)).await;
        assert_eq!(answer.stats, pairs(&[("row_count", rows)]));
    }
    client.fails("DropPartition", partition("a"), 65_535, "release it first").await;
    client.done("ReleasePartitions", partition("a")).await;
    assert_eq!(
        [state(&client, &["a"]).await, state(&client, &[]).await],
        [LoadState::NotLoad, LoadState::Loaded]
    );
    client.done("DropPartition", partition("a")).await;
    client.done("DropPartition", partition("a")).await;
    assert_eq!(row_count(&rig, "docs").await, 3);
    assert!(!client.ok::<_, BoolResponse>("HasPartition", partition("a")).await.value);
    client.fails("LoadPartitions", partition("a"), 200, "partition not found").await;
    client.fails("DropPartition", partition("_default"), 65_535, "cannot be deleted").await;

    client.done("ReleaseCollection", load("docs")).await;
    client.done("LoadPartitions", partition("2-b")).await;
    client.done("CreatePartition", partition("a")).await;
    assert_eq!(partitions(&client).await.in_memory_percentages, [0, 100, 0]);
}

#[tokio::test]
async fn nodes_agree_on_changes_that_they_make_at_once() {
    let nodes = Rig::three().await;
    nodes[0].milvus().create("docs", plain()).await;
    let mut changes = tokio::task::JoinSet::new();
    for number in 0..9 {
        let client = nodes[number % 3].milvus();
        changes.spawn(async move {
            client.done("CreatePartition", partition(&format!("p{number}"))).await
        });
    }
    changes.join_all().await;
    insert(&nodes[1], "docs", 0..7, &[]).await;
    let flush = FlushRequest { collection_names: vec!["docs".into()], ..Default::default() };
    let flushed: FlushResponse = nodes[2].milvus().ok("Flush", flush).await;
    assert!(flushed.coll_seg_i_ds[0].value.is_some() && flushed.coll_flush_ts["docs"] > 0);
    let first = nodes[0].milvus().describe("docs").await;
    assert_eq!(first.num_partitions, 10);
    for node in &nodes {
        let client = node.milvus();
        assert_eq!(client.describe("docs").await, first);
        let request = GetPersistentSegmentInfoRequest {
            collection_name: "docs".into(),
            ..Default::default()
        };
        let segments: GetPersistentSegmentInfoResponse =
            client.ok("GetPersistentSegmentInfo", request).await;
        assert_eq!(segments.infos.iter().map(|info| info.num_rows).sum::<i64>(), 7);
    }
    let request =
        ManualCompactionRequest { collection_id: first.collection_id, ..Default::default() };
    let begun: ManualCompactionResponse = nodes[0].milvus().ok("ManualCompaction", request).await;
    eventually("another node knows the compaction as complete", async || {
        let request = GetCompactionStateRequest { compaction_id: begun.compaction_id };
        let told: GetCompactionStateResponse =
            nodes[2].milvus().ok("GetCompactionState", request).await;
        (told.state(), told.completed_plan_no) == (CompactionState::Completed, 1)
    })
    .await;
    let request = GetReplicasRequest { collection_id: first.collection_id, ..Default::default() };
    let answer: GetReplicasResponse = nodes[1].milvus().ok("GetReplicas", request).await;
    let mut places: Vec<_> =
        answer.replicas.into_iter().flat_map(|replica| replica.node_ids).collect();
    places.sort_unstable();
    assert_eq!(places, [1, 2, 3]);
}
