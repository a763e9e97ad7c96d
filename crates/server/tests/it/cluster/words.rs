//! Searches by words and trees give the same bits on any node.

use super::TestCluster;
use crate::serving::{TestServer, ids, packed, worded_docs};
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::query::Kind;
use vicinal_api::v1::{self, vectors::Data};

fn sparse(rows: impl Iterator<Item = u16>) -> v1::Vectors {
    let mut all = v1::SparseVectors::default();
    for row in rows {
        all.lengths.push((row % 4).into());
        all.indexes.extend((0..row % 4).map(|nth| u32::from((row + 3 * nth) % 10)));
        all.values.extend((0..row % 4).map(|nth| f32::from(row % 13 + nth) / 7.0));
    }
    v1::Vectors { data: Some(Data::Sparse(all)), element: 0 }
}

pub(super) fn stage(kind: Kind, inputs: Vec<v1::Query>) -> v1::Query {
    v1::Query { kind: Some(kind), inputs, ..Default::default() }
}

fn trees() -> [v1::Query; 5] {
    let words = Kind::Text(v1::Text { text: "the playing dog".into(), ..Default::default() });
    let near = |vector| Kind::Nearest(v1::Nearest { vector: Some(vector), ..Default::default() });
    let [text, dense, terms] =
        [words.clone(), near(packed(&[40.2, 0.0, 0.0, 0.0])), near(sparse(7..8))]
            .map(|kind| stage(kind, Vec::new()));
    let fused =
        stage(Kind::Fuse(v1::Fuse::default()), vec![text.clone(), dense.clone(), terms.clone()]);
    [dense, text, terms, fused.clone(), stage(words, vec![fused])]
}

async fn fill(server: &TestServer, shards: u32, replicas: u32) {
    let spec = Some(v1::CollectionSpec { shards, replicas, ..worded_docs() });
    server
        .collections()
        .create_collection(v1::CreateCollectionRequest { spec, ..Default::default() })
        .await
        .expect("a collection");
    server.insert(0..300).await;
    let text = |id: usize| {
        "Dogs ".repeat(id % 3) + &"play. ".repeat(id % 5 / 3) + &"the end ".repeat(id % 7)
    };
    let words = Values::Strings(v1::StringValues { values: (0..280).map(text).collect() });
    let columns = [("word", words), ("terms", Values::Vectors(sparse(0..280)))];
    let columns = columns.map(|(name, values)| v1::ColumnValues {
        name: name.into(),
        values: Some(values),
        nulls: Vec::new(),
    });
    let update = v1::UpdateRequest {
        collection: "docs".into(),
        ids: ids(0..280),
        columns: columns.into(),
        ..Default::default()
    };
    server.rows().update(update).await.expect("new values");
}

async fn answers(server: &TestServer) -> Vec<String> {
    let (mut all, mut search, collection) = (Vec::new(), server.search(), || "docs".to_owned());
    for tree in trees() {
        let (columns, params) =
            (vec!["**".into()], Some(v1::SearchParams { effort_kind: None, allow_cached: true }));
        let plain = v1::SearchRequest {
            collection: collection(),
            query: Some(tree.clone()),
            k: 7,
            highlight: true,
            columns,
            params,
            ..Default::default()
        };
        let grouped = v1::SearchRequest {
            group_by: "word".into(),
            group_size: 3,
            offset: 1,
            ..plain.clone()
        };
        for request in [plain.clone(), grouped] {
            let hits = search.search(request).await.expect("hits").into_inner().hits.expect("hits");
            assert!(hits.scores.len() >= 7 && hits.columns.len() == 4);
            all.push(format!("{hits:?}"));
        }
        let mut cursor = Some(Vec::new());
        for _ in (0..2).filter(|_| tree.inputs.is_empty()) {
            let page = search
                .search(v1::SearchRequest { cursor, ..plain.clone() })
                .await
                .expect("a page")
                .into_inner();
            all.push(format!("{:?}", page.hits));
            cursor = Some(page.next);
        }
        let explain =
            v1::ExplainRequest { search: Some(plain), why: ids([38]), ..Default::default() };
        let stages = search.explain(explain).await.expect("a plan").into_inner().stages;
        all.extend(
            stages.into_iter().map(|of| format!("{:?}", (of.name, of.words, of.found, of.why))),
        );
    }
    let batch = v1::SearchBatchRequest {
        collection: collection(),
        queries: trees()[1..].into(),
        k: 4,
        highlight: true,
        ..Default::default()
    };
    let results = search.search_batch(batch).await.expect("hits").into_inner().results;
    assert_eq!(
        Vec::from_iter(results.iter().map(|of| (of.stages.len(), of.highlights.is_empty()))),
        [(0, false), (0, true), (3, false), (4, false)]
    );
    all.push(format!("{results:?}"));
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn trees_on_three_nodes_answer_like_one_shard() {
    let lone = TestServer::start().await;
    fill(&lone, 1, 1).await;
    let expected = answers(&lone).await;
    for replicas in [1, 3] {
        let mut cluster =
            TestCluster::start_with(3, |config| config.cache.result_bytes = 1 << 20).await;
        fill(cluster.node(0), 3, replicas).await;
        cluster.until_whole().await;
        assert_eq!(answers(cluster.node(1)).await, expected);
        let flush = v1::FlushRequest {
            collection: "docs".into(),
            wait_indexed: true,
            ..Default::default()
        };
        cluster.node(0).rows().flush(flush).await.expect("sealed");
        assert_eq!(answers(cluster.node(2)).await, expected);
        // New replicas get the postings with their seeds.
        let spec = Some(v1::CollectionSpec { replicas: 3, ..worded_docs() });
        cluster
            .node(0)
            .collections()
            .apply_collection(v1::ApplyCollectionRequest { spec, ..Default::default() })
            .await
            .expect("more replicas");
        cluster.until_whole().await;
        cluster.stop(0).await;
        assert_eq!(answers(cluster.node(1)).await, expected);
    }
}
