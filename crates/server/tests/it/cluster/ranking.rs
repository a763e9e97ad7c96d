//! Formulas, diversity and examples, through the API and on any node.

use super::TestCluster;
use super::words::stage;
use crate::serving::{TestServer, filter, ids, ints, nearest, packed, refused};
use crate::tenants::{fill, key};
use tonic::Code;
use vicinal_api::v1;
use vicinal_api::v1::query::Kind;

/// Among the rows of tenant 9. The examples are rows of tenant 11, whose vectors are their ids.
fn request(top: v1::Query) -> v1::SearchRequest {
    let params = Some(v1::SearchParams { effort_kind: None, allow_cached: true });
    let (query, filter, columns) = (Some(top), filter("year = 9"), vec!["word".into()]);
    v1::SearchRequest { query, vector: None, filter, columns, params, ..nearest(0.0, 3) }
}

fn like(method: v1::RecommendMethod, id: i64) -> v1::Query {
    let asked = v1::Recommend {
        positive: Some(v1::Examples {
            ids: ids([id]),
            vectors: Some(packed(&[2.0, 0.0, 0.0, 0.0])),
        }),
        negative: Some(v1::Examples { ids: ids([4]), vectors: None }),
        method: method.into(),
        key: key(11),
        ..Default::default()
    };
    stage(Kind::Recommend(asked), Vec::new())
}

fn formula(text: &str) -> v1::Query {
    let input = like(v1::RecommendMethod::Best, 11);
    stage(Kind::Formula(v1::Formula { expression: filter(text) }), vec![input])
}

async fn check(server: &TestServer) {
    let diverse = Kind::Diverse(v1::Diverse::default());
    for (top, expected) in [
        (like(v1::RecommendMethod::Unspecified, 11), [9, 8, 7]),
        (like(v1::RecommendMethod::Sum, 5), [3, 2, 4]),
        (like(v1::RecommendMethod::Best, 11), [2, 1, 3]),
        (formula("id * year - score"), [9, 8, 3]),
        (stage(diverse, vec![like(v1::RecommendMethod::Best, 11)]), [2, 0, 1]),
    ] {
        let answer = server.search().search(request(top.clone())).await.expect("hits");
        let hits = answer.into_inner().hits.expect("hits");
        assert_eq!((ints(hits.ids), hits.columns.len()), (expected.into(), 1), "{top:?}");
    }
    let missing = server.search().search(request(like(v1::RecommendMethod::Best, 12))).await;
    refused(missing, Code::NotFound, "the example 12 of tenant 11 does not exist");

    let search = Some(request(formula("id * year - score")));
    let explain = v1::ExplainRequest { search, why: ids([8]), ..Default::default() };
    let stages = server.search().explain(explain).await.expect("a plan").into_inner().stages;
    let kinds = Vec::from_iter(stages.iter().map(|of| (&of.kind[..], &of.target[..], of.found)));
    assert_eq!(kinds, [("recommend", "v", 6), ("formula", "id * year - score", 3)]);
    let why = stages[1].why.as_ref().expect("a verdict");
    let terms = Vec::from_iter(why.terms.iter().map(|of| (&of.name[..], of.value)));
    assert_eq!((why.rank, terms), (2, vec![("score", Some(9.0)), ("year", Some(9.0))]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn examples_formulas_and_diversity_work_across_nodes() {
    let cluster = TestCluster::start_with(3, |config| config.cache.result_bytes = 1 << 20).await;
    fill(cluster.node(0), "docs", 3, 1).await;
    cluster.until_whole().await;
    for node in 0..3 {
        check(cluster.node(node)).await;
    }
}

#[tokio::test]
async fn a_formula_is_cached_unless_it_reads_the_time() {
    let server = TestServer::start_with(|config| config.cache.result_bytes = 1 << 20).await;
    fill(&server, "docs", 1, 1).await;
    check(&server).await;
    let timed = "decay(timestamp'2020-01-01', now(), interval'9000 days')";
    for (text, expected) in [("-score", [false, true]), (timed, [false, false])] {
        for is_cached in expected {
            let answer = server.search().search(request(formula(text))).await.expect("hits");
            assert_eq!(answer.into_inner().report.expect("a report").from_cache, is_cached);
        }
    }
    let ragged = v1::Examples { ids: None, vectors: Some(packed(&[1.0; 6])) };
    let asked = |positive, method| v1::Recommend { positive, method, ..Default::default() };
    for (kind, reason) in [
        (Kind::Formula(v1::Formula::default()), "a formula is empty"),
        (Kind::Recommend(asked(None, 0)), "no examples"),
        (Kind::Recommend(asked(None, 9)), "no RecommendMethod"),
        (Kind::Recommend(asked(Some(ragged), 0)), "6 elements"),
    ] {
        let answer = server.search().search(request(stage(kind, Vec::new()))).await;
        refused(answer, Code::InvalidArgument, reason);
    }
}
