//! Reads on a node that lacks replicas, and reads under a row rule.

use super::iterators::{Generation, pages};
use super::searches::{QUERIES, by_distance};
use super::table::{
    self, NAME, ROW_COUNT, Row, dense, keys, nearest, queried, query, rows, searched,
};
use crate::rig::{Client, Rig, eventually};
use serde_json::json;
use vicinal_api::v1;
use vicinal_api::v1::access_client::AccessClient;
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_api::v1::collections_client::CollectionsClient;
use vicinal_milvus::proto::milvus::search_request::SearchInput;
use vicinal_milvus::proto::milvus::{HybridSearchRequest, SearchRequest};
use vicinal_milvus::proto::schema::{IDs, LongArray, i_ds::IdField};

#[tokio::test(flavor = "multi_thread")]
async fn every_node_answers_for_shards_that_it_lacks() {
    let nodes = Rig::three().await;
    let clients = Vec::from_iter(nodes.iter().map(Rig::milvus));
    table::create(&clients[0], 2).await;
    let mut collections = CollectionsClient::new(nodes[0].native());
    let described = v1::DescribeCollectionRequest { collection: NAME.into(), ..Default::default() };
    let spec = collections.describe_collection(described).await.unwrap().into_inner().spec.unwrap();
    let request = v1::ApplyCollectionRequest {
        spec: Some(v1::CollectionSpec { replicas: 1, ..spec }),
        ..Default::default()
    };
    collections.apply_collection(request).await.unwrap();
    eventually("each shard has one replica", async || {
        let request = v1::RouteRequest { collection: NAME.into(), ..Default::default() };
        let route = ClusterClient::new(nodes[0].native()).route(request).await;
        route.is_ok_and(|route| route.get_ref().shards.iter().all(|shard| shard.nodes.len() == 1))
    })
    .await;
    for client in &clients {
        assert_eq!(
            queried(client, query("pk >= 0", &["*"], &[])).await,
            Vec::from_iter(rows().map(Row::whole))
        );
        assert_eq!(keys(client, query("pk in [5, 2, 8]", &[], &[])).await, [2, 5, 8]);
        assert_eq!(
            keys(client, query("tags[0] == 1", &[], &[("limit", "2"), ("offset", "1")])).await,
            [6, 11]
        );
        assert_eq!(
            queried(client, query("", &["count(*)"], &[])).await,
            [json!({"count(*)": ROW_COUNT})]
        );
        assert_eq!(
            searched(client, by_distance(&[])).await,
            QUERIES.map(|query| nearest(query, |_| true)[..10].to_vec())
        );
        super::fusions::check_ranks(client).await;
    }
    for generation in [Generation::Old, Generation::New] {
        let pages = pages(
            &clients,
            "vector",
            &dense(&QUERIES[0]),
            &[("search_iter_batch_size", "25")],
            generation,
        )
        .await;
        assert_eq!(pages.concat(), nearest(QUERIES[0], |_| true));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_rule_holds_for_every_read() {
    let rig = Rig::guarded().await;
    table::create(&rig.milvus().with_token(&rig.admin_key), 1).await;
    let client = reader_of_flagged(&rig).await;
    assert_eq!(keys(&client, query("pk in [2, 3]", &[], &[])).await, [3]);
    assert_eq!(keys(&client, query("pk < 7 or flag == false", &[], &[])).await, [0, 3, 6]);
    assert_eq!(
        queried(&client, query("", &["count(*)"], &[])).await,
        [json!({"count(*)": ROW_COUNT / 3})]
    );
    let own = QUERIES.map(|query| nearest(query, Row::flag)[..10].to_vec());
    assert_eq!(searched(&client, by_distance(&[])).await, own);
    let hybrid = HybridSearchRequest {
        collection_name: NAME.into(),
        requests: vec![by_distance(&[])],
        rank_params: crate::rig::pairs(&[("limit", "99")]),
        ..Default::default()
    };
    let fused = table::hits(&table::results(&client, "HybridSearch", hybrid).await);
    assert!(fused.concat().iter().map(|hit| hit.0).eq(own.concat().iter().map(|hit| hit.0)));
    let hidden =
        SearchInput::Ids(IDs { id_field: Some(IdField::IntId(LongArray { data: vec![2] })) });
    client
        .fails(
            "Search",
            SearchRequest { search_input: Some(hidden), ..by_distance(&[]) },
            1100,
            "do not exist",
        )
        .await;
    let pages = pages(
        &[client],
        "vector",
        &dense(&QUERIES[0]),
        &[("search_iter_batch_size", "30")],
        Generation::Old,
    )
    .await;
    assert_eq!(pages.concat(), nearest(QUERIES[0], Row::flag));
}

/// A client that may read only the rows with the flag.
async fn reader_of_flagged(rig: &Rig) -> Client {
    let header = format!("Bearer {}", rig.admin_key);
    let mut access =
        AccessClient::with_interceptor(rig.native(), |mut request: tonic::Request<()>| {
            request.metadata_mut().insert("authorization", header.parse().unwrap());
            Ok(request)
        });
    let grant = v1::Grant {
        right: v1::Right::Read.into(),
        scope: format!("default/{NAME}"),
        rows: Some("flag".into()),
    };
    access
        .grant_right(v1::GrantRightRequest {
            role: "flagged".into(),
            grant: Some(grant),
            history: false,
        })
        .await
        .unwrap();
    let key = v1::CreateKeyRequest {
        name: "reader".into(),
        roles: vec!["flagged".into()],
        ..Default::default()
    };
    rig.milvus().with_token(&access.create_key(key).await.unwrap().into_inner().secret)
}
