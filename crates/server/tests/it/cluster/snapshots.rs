//! A snapshot of shards on three servers, in a plain directory.

use super::TestCluster;
use crate::serving::{TestServer, batch, docs, ints, nearest};
use vicinal_api::v1;
use vicinal_api::v1::snapshots_client::SnapshotsClient;
use vicinal_config::Config;
use vicinal_storage::{Disk as _, FileDisk};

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

#[tokio::test(flavor = "multi_thread")]
async fn the_packs_of_all_nodes_are_copied_and_restored_in_another_store() {
    let directory = tempfile::tempdir().expect("a directory");
    let folder = |name: &str| directory.path().join(name).display().to_string();
    let with_store = |name| {
        let (store, snapshots) = (folder(name), folder("snapshots"));
        move |config: &mut Config| {
            config.snapshots.store.clone_from(&snapshots);
            config.tiering.store.clone_from(&store);
            config.tiering.l2_bytes = 32 << 20;
        }
    };
    let cluster = TestCluster::start_with(3, with_store("first")).await;
    let tier = v1::Tier::Far.into();
    let spec = Some(v1::CollectionSpec { shards: 3, replicas: 1, tier, ..docs("docs") });
    let request = v1::CreateCollectionRequest { spec, ..Default::default() };
    cluster.node(0).collections().create_collection(request).await.expect("a new collection");
    cluster.node(0).insert(0..90).await;
    let flush =
        v1::FlushRequest { collection: "docs".into(), wait_indexed: true, ..Default::default() };
    cluster.node(0).rows().flush(flush).await.expect("it is packed");
    let snapshot = create(cluster.node(1)).await;
    let alone = TestServer::start_with(with_store("second")).await;
    for (server, store, packs) in [(&alone, "second", 3), (cluster.node(2), "first", 6)] {
        assert_eq!(restore(server, &snapshot).await, 90);
        let names = FileDisk.list(&directory.path().join(store).join("objects")).expect("objects");
        assert_eq!(names.iter().filter(|name| name.ends_with(".pack")).count(), packs);
        let search = v1::SearchRequest { collection: "copy".to_owned(), ..nearest(41.9, 2) };
        let found = server.search().search(search).await.expect("hits").into_inner();
        assert_eq!(ints(found.hits.and_then(|hits| hits.ids)), [42, 41]);
    }
}

/// Takes snapshots of all collections on one server, while another drops and creates some.
async fn snapshots_outlast_drops(taker: &TestServer, dropper: &TestServer) {
    dropper.create("docs").await;
    for round in 0..10 {
        for collection in ["a", "z"] {
            let spec = Some(v1::CollectionSpec { shards: 2, replicas: 1, ..docs(collection) });
            let request = v1::CreateCollectionRequest { spec, ..Default::default() };
            dropper.collections().create_collection(request).await.expect("a new collection");
            let (collection, rows) = (collection.to_owned(), Some(batch(0..20)));
            let request = v1::InsertRequest { collection, rows, ..Default::default() };
            dropper.rows().insert(request).await.expect("rows");
        }
        dropper.insert([round]).await;
        let drop_both = async {
            for collection in ["a", "z"].map(str::to_owned) {
                let request = v1::DropCollectionRequest { collection, ..Default::default() };
                dropper.collections().drop_collection(request).await.expect("it is there");
            }
        };
        let (snapshot, ()) = tokio::join!(create(taker), drop_both);
        if round == 9 {
            assert_eq!(restore(taker, &snapshot).await, 10);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_of_all_leaves_out_collections_that_are_dropped_meanwhile() {
    let alone = TestServer::start().await;
    snapshots_outlast_drops(&alone, &alone).await;
    let cluster = TestCluster::start(2).await;
    snapshots_outlast_drops(cluster.node(1), cluster.node(0)).await;
}
