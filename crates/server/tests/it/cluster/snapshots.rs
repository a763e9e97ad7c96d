//! A snapshot of shards on three servers, in a plain directory.

use super::TestCluster;
use crate::serving::{TestServer, docs};
use vicinal_api::v1;
use vicinal_api::v1::snapshots_client::SnapshotsClient;
use vicinal_server::Config;

async fn create(server: &TestServer) -> String {
    let mut client = SnapshotsClient::new(server.channel.clone());
    let begun = client.create_snapshot(v1::CreateSnapshotRequest::default()).await;
    let mut answers = begun.expect("it begins").into_inner();
    loop {
        let answer = answers.message().await.expect("no failure").expect("a last answer");
        if let Some(snapshot) = answer.snapshot {
            return snapshot.id;
        }
    }
}

/// Restores `docs` as `copy`, and counts its rows.
async fn restore(server: &TestServer, snapshot: &str) -> u64 {
    let request = v1::RestoreSnapshotRequest {
        snapshot: snapshot.to_owned(),
        collection: "docs".to_owned(),
        into_collection: "copy".to_owned(),
        ..Default::default()
    };
    let mut client = SnapshotsClient::new(server.channel.clone());
    let mut answers = client.restore_snapshot(request).await.expect("it begins").into_inner();
    while answers.message().await.expect("no failure").is_some() {}
    let count = v1::CountRequest { collection: "copy".to_owned(), ..Default::default() };
    server.rows().count(count).await.expect("a count").into_inner().rows
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_stores_the_shards_of_all_and_a_single_server_restores_them() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = directory.path().display().to_string();
    let with_store = move |config: &mut Config| config.snapshots.store.clone_from(&store);
    let cluster = TestCluster::start_with(3, with_store.clone()).await;
    let spec = Some(v1::CollectionSpec { shards: 3, replicas: 1, ..docs("docs") });
    let request = v1::CreateCollectionRequest { spec, ..Default::default() };
    cluster.node(0).collections().create_collection(request).await.expect("a new collection");
    cluster.node(0).insert(0..90).await;
    let snapshot = create(cluster.node(1)).await;
    assert_eq!(restore(&TestServer::start_with(with_store).await, &snapshot).await, 90);
    assert_eq!(restore(cluster.node(2), &snapshot).await, 90);
}
