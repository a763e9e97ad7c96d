//! Tenants answer alike on any node.

use super::TestCluster;
use crate::serving::{TestServer, filter, nearest, packed};
use crate::tenants::{change, fill, listed, scrolled, searched};
use vicinal_api::v1;
use vicinal_api::v1::query::Kind;

async fn answers(server: &TestServer) -> Vec<String> {
    let mut all = vec![
        format!("{:?}", listed(server).await),
        format!("{:?}", scrolled(server).await),
        format!("{:?}", searched(server).await),
    ];
    let stage = |kind, inputs| v1::Query { kind: Some(kind), inputs, ..Default::default() };
    let words = Kind::Text(v1::Text { text: "word 2".into(), ..Default::default() });
    let vector = Some(packed(&[2.2, 0.0, 0.0, 0.0]));
    let near = Kind::Nearest(v1::Nearest { vector, ..Default::default() });
    let [text, dense] = [words.clone(), near].map(|kind| stage(kind, Vec::new()));
    let fused = stage(Kind::Fuse(v1::Fuse::default()), vec![text.clone(), dense.clone()]);
    for tree in [text, dense, fused.clone(), stage(words, vec![fused])] {
        for filter in [None, filter("year = 9"), filter("year in [3, 4, 5, 11] and id > 0")] {
            let (query, columns) = (Some(tree.clone()), vec!["**".into()]);
            let plain =
                v1::SearchRequest { query, vector: None, filter, columns, ..nearest(0.0, 9) };
            let grouped =
                v1::SearchRequest { group_by: "word".into(), group_size: 3, ..plain.clone() };
            for request in [plain, grouped] {
                let hits = server.search().search(request).await.expect("hits").into_inner().hits;
                assert!(hits.as_ref().is_some_and(|hits| hits.scores.len() >= 3));
                all.push(format!("{hits:?}"));
            }
        }
    }
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenants_on_three_nodes_answer_like_one_shard() {
    let lone = TestServer::start().await;
    fill(&lone, "docs", 1, 1).await;
    change(&lone).await;
    let expected = answers(&lone).await;
    for replicas in [1, 3] {
        let cluster = TestCluster::start(3).await;
        fill(cluster.node(0), "docs", 3, replicas).await;
        cluster.until_whole().await;
        change(cluster.node(1)).await;
        assert_eq!(answers(cluster.node(2)).await, expected);
        let collection = "docs".into();
        let flush = v1::FlushRequest { collection, wait_indexed: true, ..Default::default() };
        cluster.node(0).rows().flush(flush).await.expect("sealed");
        assert_eq!(answers(cluster.node(0)).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_needs_no_node_but_its_own() {
    let mut cluster = TestCluster::start(3).await;
    fill(cluster.node(0), "docs", 3, 1).await;
    cluster.until_whole().await;
    let list = v1::ListTenantsRequest { collection: "docs".into(), ..Default::default() };
    let tenants = cluster.node(0).rows().list_tenants(list).await.expect("a page").into_inner();
    cluster.stop(2).await;
    let mut whole = std::collections::BTreeMap::new();
    for (key, tenant) in tenants.tenants.iter().enumerate() {
        if whole.contains_key(&tenant.shard) {
            continue;
        }
        let filter = filter(&format!("year = {key}"));
        let options = Some(v1::ReadOptions { partial_ok: true, ..Default::default() });
        let count =
            v1::CountRequest { collection: "docs".into(), filter, options, ..Default::default() };
        let answer = cluster.node(0).rows().count(count).await;
        let is_whole = answer.is_ok_and(|answer| {
            let answer = answer.into_inner();
            assert_eq!(answer.missing_rows.is_empty(), answer.rows == tenant.rows);
            answer.missing_rows.is_empty()
        });
        whole.insert(tenant.shard, is_whole);
    }
    assert_eq!((whole.len(), whole.values().filter(|is_whole| **is_whole).count()), (3, 2));
}
