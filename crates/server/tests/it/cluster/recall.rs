//! Each replica keeps the recall for queries that are unlike its rows, also within a tenant and in the
//! vector stage of a hybrid search. The rows are chunks of documents, and the queries are new documents.

use super::{TestCluster, eventually};
use crate::serving::{TestServer, filter, insert, ints, nearest, packed, worded_docs};
use crate::tenants::rows_of;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::query::Kind;
use vicinal_api::v1::search_params::EffortKind;

const DIM: u32 = 96;
const ROWS: i64 = 12_000;
const CHUNKS: i64 = 40;
const QUERIES: i64 = 120;
const K: u32 = 10;

#[derive(Clone, Copy, Debug)]
enum Form {
    Plain,
    Tenant,
    Hybrid,
}

fn around(centre: &[f32], spread: f32, seed: i64) -> Vec<f32> {
    let mut random = SmallRng::seed_from_u64(seed.cast_unsigned());
    centre.iter().map(|value| value + random.random_range(-spread..spread)).collect()
}

fn document(number: i64) -> Vec<f32> {
    let topic = around(&[0.0; DIM as usize], 1.0, -1 - number % 12);
    around(&topic, 0.7, ROWS + number)
}

/// Tenant 1 has four documents in five.
async fn loaded() -> TestCluster {
    let cluster = TestCluster::start(3).await;
    let scaling = Some(v1::Scaling { shard_key: "year".into(), ..Default::default() });
    let mut spec = v1::CollectionSpec { shards: 1, replicas: 3, scaling, ..worded_docs() };
    spec.vectors[0].dimension = DIM;
    spec.vectors[0].metric = v1::Metric::Cosine.into();
    spec.vectors[0].index =
        Some(v1::IndexSpec { kind: v1::IndexKind::Hnsw.into(), ..Default::default() });
    let request = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
    cluster.node(0).collections().create_collection(request).await.expect("a collection");
    cluster.until_whole().await;
    let names = Vec::from_iter((0..ROWS).map(|id| ((id / CHUNKS % 5).min(1), id)));
    let vectors = Vec::from_iter((0..ROWS).flat_map(|id| around(&document(id / CHUNKS), 0.2, id)));
    let mut rows = rows_of(&names).expect("rows");
    rows.columns[0].values = Some(Values::Vectors(packed(&vectors)));
    cluster.node(0).rows().insert(insert(rows)).await.expect("inserted");
    let flush =
        v1::FlushRequest { collection: "docs".into(), wait_indexed: true, ..Default::default() };
    cluster.node(0).rows().flush(flush).await.expect("indexed");
    cluster
}

/// A search that this very node answers. The text of a hybrid one finds nothing.
async fn search(
    node: &TestServer,
    form: Form,
    query: &[f32],
    effort: EffortKind,
) -> v1::SearchResponse {
    let vector = Some(packed(query));
    let params = Some(v1::SearchParams { effort_kind: Some(effort), ..Default::default() });
    let options = Some(v1::ReadOptions { placed: true, ..Default::default() });
    let plain = v1::SearchRequest { vector: vector.clone(), params, options, ..nearest(0.0, K) };
    let stage = |kind, inputs| v1::Query { kind: Some(kind), inputs, ..Default::default() };
    let request = match form {
        Form::Plain => plain,
        Form::Tenant => v1::SearchRequest { filter: filter("year = 1"), ..plain },
        Form::Hybrid => {
            let words = Kind::Text(v1::Text { text: "absent".into(), ..Default::default() });
            let near = Kind::Nearest(v1::Nearest { vector, ..Default::default() });
            let inputs =
                [words, near].map(|kind| v1::Query { depth: K, ..stage(kind, Vec::new()) });
            let query = Some(stage(Kind::Fuse(v1::Fuse::default()), inputs.into()));
            v1::SearchRequest { query, vector: None, ..plain }
        }
    };
    node.search().search(request).await.expect("hits").into_inner()
}

async fn grounds(node: &TestServer, query: &[f32]) -> v1::RecallGrounds {
    let answer = search(node, Form::Plain, query, EffortKind::MinRecall(0.95)).await;
    answer.report.and_then(|report| report.recall).expect("a recall").grounds()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_replica_finds_what_is_asked_for_new_documents() {
    let cluster = loaded().await;
    for (at, form) in [Form::Plain, Form::Tenant, Form::Hybrid].into_iter().enumerate() {
        let node = cluster.node(at);
        let like_a_row = around(&document(1), 0.2, -100);
        let has_ledger = async || grounds(node, &like_a_row).await == v1::RecallGrounds::Rows;
        eventually("the replica has the audits of the build", has_ledger).await;
        let mut recalls = Vec::new();
        for query in (ROWS..ROWS + QUERIES).map(document) {
            let ids =
                async |effort| ints(search(node, form, &query, effort).await.hits.unwrap().ids);
            let truth = ids(EffortKind::Exact(true)).await;
            let found = ids(EffortKind::MinRecall(0.95)).await;
            recalls
                .push(found.iter().filter(|id| truth.contains(id)).count() as f64 / f64::from(K));
        }
        let mean = recalls.iter().sum::<f64>() / QUERIES as f64;
        let squares: f64 = recalls.iter().map(|recall| (recall - mean).powi(2)).sum();
        // When audits are booked depends on the threads, so four standard errors are allowed.
        let error = squares.sqrt() / QUERIES as f64;
        assert!(mean + 4.0 * error >= 0.95, "{form:?}: {mean} ± {error}");
    }
}
