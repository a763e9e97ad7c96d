//! Collections with several shards, and the feature level that they need.

use crate::serving::{TestServer, batch, docs, ids, ints, nearest, refused};
use tonic::{Code, Status};
use vicinal_api::v1;
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_engine::FEATURE_LEVEL;

impl TestServer {
    async fn declare(&self, shards: u32) -> Result<v1::ApplyCollectionResponse, Status> {
        let spec = Some(v1::CollectionSpec { shards, ..docs("docs") });
        let request = v1::ApplyCollectionRequest { spec, ..Default::default() };
        self.collections().apply_collection(request).await.map(tonic::Response::into_inner)
    }

    async fn described(&self) -> v1::DescribeCollectionResponse {
        let request =
            v1::DescribeCollectionRequest { collection: "docs".into(), ..Default::default() };
        self.collections().describe_collection(request).await.expect("there").into_inner()
    }
}

async fn three_shards() -> TestServer {
    let server = TestServer::start().await;
    assert!(server.declare(3).await.expect("a collection").created);
    server
}

#[tokio::test]
async fn descriptions_stats_and_metrics_add_up_over_shards() {
    let server = three_shards().await;
    server.insert(0..90).await;
    let flush = v1::FlushRequest { collection: "docs".into(), ..Default::default() };
    assert_eq!(server.rows().flush(flush).await.expect("sealed").into_inner().sealed_segments, 3);
    let described = server.described().await;
    assert_eq!(described.spec.expect("a declaration").shards, 3);
    let slots: Vec<_> = described.shards.iter().map(|of| (of.first_slot, of.last_slot)).collect();
    assert_eq!(slots, [(0, 5_460), (5_461, 10_921), (10_922, 16_383)]);
    for shard in &described.shards {
        let own = described.segments.iter().filter(|segment| segment.shard == shard.shard);
        assert_eq!(own.map(|segment| segment.rows).sum::<u64>(), shard.rows);
        assert!(shard.rows > 0 && shard.segments == 1 && shard.problem.is_empty(), "{shard:?}");
    }
    let stats = server.admin().stats(v1::StatsRequest {}).await.expect("stats").into_inner();
    let [of] = &stats.collections[..] else { panic!("{stats:?} has not one collection") };
    assert_eq!(of.shards.iter().map(|shard| shard.rows).sum::<u64>(), 90);
    assert_eq!(of.shards.iter().map(|shard| shard.file_bytes).sum::<u64>(), of.file_bytes);
    let (metrics, labels) =
        (server.http("/metrics").await.1, "database=\"default\",collection=\"docs\"");
    for sample in [
        format!("vicinal_rows{{{labels}}} 90"),
        format!("vicinal_shards{{{labels}}} 3"),
        format!("vicinal_segments{{{labels},state=\"sealed\"}} 3"),
        format!("vicinal_feature_level {FEATURE_LEVEL}"),
    ] {
        assert_eq!(
            metrics.lines().filter(|line| *line == sample).count(),
            1,
            "{sample}: {metrics}"
        );
    }
}

#[tokio::test]
async fn a_write_has_a_position_in_each_shard_that_it_touches() {
    let server = three_shards().await;
    let shards: Vec<_> = server.described().await.shards.iter().map(|of| of.shard).collect();
    assert_eq!(server.insert([7]).await.positions.len(), 1);
    let options = Some(v1::WriteOptions { request_id: vec![1; 16], timeout_ms: 0 });
    let insert = v1::InsertRequest {
        collection: "docs".into(),
        rows: Some(batch(0..30)),
        options,
        ..Default::default()
    };
    let first = server.rows().insert(insert.clone()).await.expect("rows").into_inner();
    assert_eq!((first.inserted, &first.already_exists[..]), (29, &[7][..]));
    assert_eq!(first.positions.iter().map(|position| position.shard).collect::<Vec<_>>(), shards);
    assert_eq!(server.rows().insert(insert).await.expect("a retry").into_inner(), first);
    let delete =
        v1::DeleteRequest { collection: "docs".into(), ids: ids([11]), ..Default::default() };
    let deleted = server.rows().delete(delete).await.expect("deleted").into_inner();
    let session = v1::ReadOptions {
        consistency: v1::Consistency::Session.into(),
        session: [first.positions, deleted.positions].concat(),
        ..Default::default()
    };
    let search = v1::SearchRequest { options: Some(session), ..nearest(10.2, 4) };
    let hits = server.search().search(search).await.expect("hits").into_inner().hits;
    assert_eq!(ints(hits.expect("hits").ids), [10, 9, 12, 8]);
}

#[tokio::test]
async fn the_number_of_shards_may_be_left_out_later_but_not_lowered() {
    let server = three_shards().await;
    for same in [3, 0] {
        assert_eq!(server.declare(same).await.expect("no change").changes, []);
    }
    refused(server.declare(1).await, Code::InvalidArgument, "shards");
    refused(server.declare(1_025).await, Code::InvalidArgument, "between 1 and 1024");
    assert_eq!(server.described().await.shards.len(), 3);
}

#[tokio::test]
async fn a_held_level_refuses_shards_until_it_is_raised() {
    let server = TestServer::start().await;
    let cluster = || ClusterClient::new(server.channel.clone());
    let level = |in_force, is_held| Some(v1::FeatureLevel { in_force, is_held });
    let hold = async |level| cluster().hold_level(v1::HoldLevelRequest { level }).await;
    let status = cluster().status(v1::StatusRequest {}).await.expect("a status").into_inner();
    let version = vicinal_types::release().to_owned();
    let nodes =
        status.nodes.into_iter().map(|node| (node.node_id, node.version, node.program_level));
    assert_eq!(nodes.collect::<Vec<_>>(), [(status.node_id, version, FEATURE_LEVEL)]);
    assert_eq!(status.level, level(FEATURE_LEVEL, false));
    refused(hold(FEATURE_LEVEL + 1).await, Code::InvalidArgument, "level");
    assert_eq!(hold(5).await.expect("held").into_inner().level, level(5, true));
    assert_eq!(hold(0).await.expect("held where it is").into_inner().level, level(5, true));
    refused(server.declare(3).await, Code::InvalidArgument, "`vicinal cluster upgrade`");
    server.create("others").await;
    let raised = cluster().upgrade(v1::UpgradeRequest {}).await.expect("raised").into_inner();
    assert_eq!((raised.previous, raised.level), (5, level(FEATURE_LEVEL, true)));
    assert!(server.declare(3).await.expect("allowed now").created);
    refused(hold(5).await, Code::InvalidArgument, "level");
}
