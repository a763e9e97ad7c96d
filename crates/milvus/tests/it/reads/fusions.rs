//! `HybridSearch`, against sums over the lists of its searches.

use super::searches::{QUERIES, grouped};
use super::table::{
    self, Hits, NAME, Row, assert_close, by_products, by_words, dense, nearest, ordered, search,
    sparse,
};
use crate::rig::{Client, Rig, pairs};
use serde_json::json;
use std::collections::BTreeMap;
use std::f32::consts::PI;
use vicinal_api::v1::{self, column_values::Values};
use vicinal_milvus::proto::milvus::{HybridSearchRequest, SearchRequest, SearchResults};
use vicinal_milvus::proto::schema::{FunctionSchema, FunctionScore, FunctionType};
use vicinal_types::{Ids, ScalarType};

const DEPTH: (&str, &str) = ("topk", "20");

/// Adds up what each hit is worth, by its list, its rank and its score.
fn sums(lists: &[Hits], worth: impl Fn(usize, f32, f32) -> f32) -> Hits {
    let mut sums = BTreeMap::new();
    for (at, list) in lists.iter().enumerate() {
        for (rank, (key, score)) in (1u8..).zip(&list[..20]) {
            *sums.entry(*key).or_default() += worth(at, rank.into(), *score);
        }
    }
    sums.into_iter().collect()
}

fn hybrid(requests: Vec<SearchRequest>, params: &[(&str, &str)]) -> HybridSearchRequest {
    let rank_params = pairs(&[params, &[("limit", "12"), ("offset", "2")]].concat());
    HybridSearchRequest {
        collection_name: NAME.into(),
        requests,
        rank_params,
        ..Default::default()
    }
}

fn distances(query: usize) -> SearchRequest {
    search("vector", vec![dense(&QUERIES[query])], &[DEPTH])
}

fn three_ways(params: &[(&str, &str)]) -> HybridSearchRequest {
    let products = search("sparse", vec![sparse(&[(1, 1.0)])], &[DEPTH]);
    let searches = vec![
        SearchRequest { dsl: "flag == true".into(), ..distances(0) },
        products,
        search("bm25", vec!["dog".into()], &[DEPTH]),
    ];
    hybrid(searches, params)
}

fn three_lists() -> [Hits; 3] {
    [nearest(QUERIES[0], Row::flag), by_products(), by_words()]
}

/// Gives a request its ranker as a function.
fn by(params: &[(&str, &str)], request: HybridSearchRequest) -> HybridSearchRequest {
    let function = FunctionSchema {
        r#type: FunctionType::Rerank.into(),
        params: pairs(params),
        ..Default::default()
    };
    let function_score = Some(FunctionScore { functions: vec![function], params: Vec::new() });
    HybridSearchRequest { function_score, ..request }
}

async fn check(client: &Client, request: HybridSearchRequest, wanted: &[(i64, f32)]) {
    let request = HybridSearchRequest { output_fields: table::names(&["*"]), ..request };
    let found = table::results(client, "HybridSearch", request).await;
    assert_close(&table::hits(&found)[0], wanted);
    assert_eq!(
        table::values(&found.fields_data),
        Vec::from_iter(wanted.iter().map(|hit| Row(hit.0).whole()))
    );
}

pub(crate) async fn check_ranks(client: &Client) {
    let ranks = ordered(sums(&three_lists(), |_, rank, _| 1.0 / (60.0 + rank)), -1.0);
    check(client, three_ways(&[]), &ranks[2..14]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rankers_give_milvus_scores() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 2).await;
    check_ranks(&client).await;
    let (weights, turned) = ([0.5, 0.25, 1.0], |distance: f32| 1.0 - 2.0 * distance.atan() / PI);
    let normed = |at: usize, _, score: f32| {
        weights[at] * [turned(score), 0.5 + score.atan() / PI, 2.0 * score.atan() / PI][at]
    };
    let params = [
        ("strategy", "weighted"),
        ("params", r#"{"weights": [0.5, 0.25, 1], "norm_score": true}"#),
    ];
    check(&client, three_ways(&params), &ordered(sums(&three_lists(), normed), -1.0)[2..14]).await;

    let raw = |at: usize, _, score| weights[at] * if at == 0 { turned(score) } else { score };
    let request = by(
        &[("reranker", "weighted"), ("weights", "[0.5, 0.25, 1]"), ("norm_score", "False")],
        three_ways(&[]),
    );
    check(&client, request, &ordered(sums(&three_lists(), raw), -1.0)[2..14]).await;
    let lists = QUERIES.map(|query| nearest(query, |_| true));
    let request = by(
        &[("reranker", "weighted"), ("weights", "[0.5, 0.25]")],
        hybrid(vec![distances(0), distances(1)], &[]),
    );
    check(&client, request, &ordered(sums(&lists, |at, _, score| weights[at] * score), 1.0)[2..14])
        .await;

    let weighted = |params| three_ways(&[("strategy", "weighted"), ("params", params)]);
    let refused = [
        (weighted(r#"{"weights": [1, 1]}"#), "the length of weights param mismatch"),
        (weighted(r#"{"weights": [1, 1, 2]}"#), "weight should be in range [0, 1]"),
        (
            three_ways(&[("strategy", "rrf"), ("params", r#"{"k": 0}"#)]),
            "k should be in range (0, 16384)",
        ),
        (three_ways(&[("limit", "16383")]), "invalid max query result window"),
        (
            hybrid(vec![distances(0), super::searches::by_distance(&[])], &[]),
            "nq should be the same",
        ),
        (hybrid(vec![distances(0); 1025], &[]), "maximum of ann search requests is 1024"),
    ];
    for (request, words) in refused {
        client.fails("HybridSearch", request, 1100, words).await;
    }
    let decay = client
        .call::<_, SearchResults>("HybridSearch", by(&[("reranker", "decay")], three_ways(&[])))
        .await;
    assert_eq!(decay.unwrap_err().code(), tonic::Code::Unimplemented);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_query_and_each_group_is_ranked_by_itself() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 1).await;
    let both =
        |order: [usize; 2]| search("vector", order.map(|at| dense(&QUERIES[at])).into(), &[DEPTH]);
    let found =
        table::results(&client, "HybridSearch", hybrid(vec![both([0, 1]), both([0, 0])], &[]))
            .await;
    let lists = QUERIES.map(|query| nearest(query, |_| true));
    for (found, own) in table::hits(&found).iter().zip(&lists) {
        let ranks = sums(&[own.clone(), lists[0].clone()], |_, rank, _| 1.0 / (60.0 + rank));
        assert_close(found, &ordered(ranks, -1.0)[2..14]);
    }

    // Each search gives its nearest groups, here 10 of 2 rows.
    let key = |row: Row| json!(row.n());
    let lists = lists.map(|list| grouped(list, key, 2).concat());
    let mut groups = grouped(ordered(sums(&lists, |_, rank, _| 1.0 / (60.0 + rank)), -1.0), key, 2);
    let sum = |group: &Hits| group.iter().map(|hit| hit.1).sum::<f32>();
    groups.sort_by(|a, b| sum(b).total_cmp(&sum(a)).then(a[0].0.cmp(&b[0].0)));
    let params = [
        ("group_by_field", "n"),
        ("group_size", "2"),
        ("rank_group_scorer", "sum"),
        ("limit", "3"),
    ];
    let searches = QUERIES.map(|query| search("vector", vec![dense(&query)], &[]));
    check(&client, hybrid(searches.into(), &params), &groups[2..5].concat()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_hits_get_their_columns_each_from_its_tenant() {
    // The texts of all 40 candidates would not fit into a message.
    let rig = Rig::start_with(|config| config.limits.message_bytes = 1 << 20).await;
    let text = |id: i64, org: i64| format!("{id} of {org} {}", "x".repeat(50_000));
    let column = |name: &str, kind| v1::ScalarColumn::new(name.into(), kind);
    let spec = v1::CollectionSpec {
        name: NAME.into(),
        vectors: vec![v1::VectorColumn {
            name: "vector".into(),
            dimension: 1,
            metric: v1::Metric::L2.into(),
            ..Default::default()
        }],
        columns: vec![column("org", ScalarType::Int64), column("text", ScalarType::String)],
        scaling: Some(v1::Scaling { shard_key: "org".into(), ..Default::default() }),
        ..Default::default()
    };
    let request = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
    v1::collections_client::CollectionsClient::new(rig.native())
        .create_collection(request)
        .await
        .unwrap();
    for (id, org) in (0..10u8).flat_map(|id| [(id, 2), (id, 1)]) {
        let data = Some(v1::vectors::Data::Floats(v1::FloatValues {
            values: vec![f32::from(2 * id + 2 - org)],
        }));
        let columns = [
            ("vector", Values::Vectors(v1::Vectors { data, element: 0 })),
            ("org", Values::Ints(v1::IntValues { values: vec![org.into()] })),
            (
                "text",
                Values::Strings(v1::StringValues { values: vec![text(id.into(), org.into())] }),
            ),
        ];
        let columns = columns.map(|(name, values)| v1::ColumnValues {
            name: name.into(),
            values: Some(values),
            nulls: Vec::new(),
        });
        let rows = Some(v1::RowBatch {
            ids: Some(Ids::Int(vec![id.into()]).into()),
            columns: columns.into(),
        });
        let request = v1::InsertRequest { collection: NAME.into(), rows, ..Default::default() };
        v1::rows_client::RowsClient::new(rig.native()).insert(request).await.unwrap();
    }
    let searches = vec![search("vector", vec![dense(&[0.0])], &[DEPTH]); 2];
    let request =
        HybridSearchRequest { output_fields: table::names(&["text"]), ..hybrid(searches, &[]) };
    let found = table::results(&rig.milvus(), "HybridSearch", request).await;
    let wanted = (2..14).map(|rank| json!({ "text": text(rank / 2, 2 - rank % 2) }));
    assert!(table::values(&found.fields_data).into_iter().eq(wanted));
}
