//! Invitations, removals and certificates.

use super::{TestCluster, eventually, file, node_config};
use crate::serving::{TestServer, refused};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;
use tonic::Code;
use vicinal_api::v1;
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_config::Config;
use vicinal_server::Server;
use vicinal_types::{Clock, SystemClock};

/// The system's clock, with a calendar that a test moves ahead.
#[derive(Default)]
struct Calendar(AtomicU64);

impl Calendar {
    fn skip_hours(&self, hours: u64) {
        self.0.fetch_add(hours * 3_600_000_000, Ordering::Relaxed);
    }
}

impl Clock for Calendar {
    fn now(&self) -> Instant {
        SystemClock.now()
    }

    fn unix_micros(&self) -> u64 {
        SystemClock.unix_micros() + self.0.load(Ordering::Relaxed)
    }
}

async fn start_error(config: Config) -> String {
    let started = Server::start(config, Arc::new(SystemClock)).await;
    started.err().expect("a refused start").to_string()
}

/// Tries to join with a token, and returns why that failed.
async fn join_error(address: impl ToString, token: &str) -> String {
    let directory = tempfile::tempdir().expect("a directory");
    let mut config = node_config(&directory);
    config.cluster.join = vec![address.to_string()];
    config.cluster.token_file = file(&directory, "token", token);
    let error = start_error(config).await;
    assert!(!directory.path().join("data/IDENTITY").exists(), "a node with --join never founds");
    assert!(!error.contains(token), "{error}");
    error
}

async fn gauge(server: &TestServer, series: &str) -> Option<u64> {
    let (_, text) = server.http("/metrics").await;
    text.lines().find_map(|line| line.strip_prefix(series)?.trim().parse().ok())
}

#[track_caller]
fn says(text: &str, expected: &str) {
    assert!(text.contains(expected), "{text:?} does not say {expected:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_share_a_catalogue_and_show_each_other() {
    let mut cluster = TestCluster::start(3).await;
    cluster.node(2).create("docs").await;
    cluster.node(1).insert(0..10).await;
    cluster.until_whole().await;
    let status = cluster.status(1).await;
    assert_eq!(status.node_id, 2);
    for (at, node) in status.nodes.iter().enumerate() {
        let running = &cluster.node(at).running;
        assert_eq!(node.client_address, running.grpc_addr().to_string());
        assert_eq!(node.peer_address, running.peer_addr().expect("a peer port").to_string());
    }
    assert_eq!(status.shards.iter().map(|shard| shard.replicas.len()).collect::<Vec<_>>(), [3, 3]);
    let check = cluster.manage(1).restart_check(v1::RestartCheckRequest::default()).await;
    let check = check.expect("a verdict").into_inner();
    assert_eq!((check.node_id, check.obstacles), (2, Vec::new()));
    let first = cluster.node(0);
    assert_eq!(gauge(first, "vicinal_cluster_nodes{state=\"up\"}").await, Some(3));
    let sent = gauge(first, "vicinal_lane_sent_bytes_total{peer=\"2\",lane=\"beat\"}").await;
    assert!(sent > Some(0), "{sent:?}");

    // A node that comes back at another address, and without its flags, is found there.
    cluster.stop(2).await;
    let connected = "vicinal_peer_connected{peer=\"3\"}";
    eventually("it is missed", async || gauge(cluster.node(0), connected).await == Some(0)).await;
    assert_eq!(cluster.node(0).http("/readyz").await.0, 200);
    cluster.nodes[2].config.cluster = vicinal_config::ClusterConfig::default();
    cluster.nodes[2].config.server.address.set_port(0);
    cluster.restart(2).await;
    eventually("it is found", async || gauge(cluster.node(0), connected).await == Some(1)).await;
    cluster.node(2).insert(10..20).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_lets_one_node_into_its_own_cluster_for_an_hour() {
    let calendar = Arc::new(Calendar::default());
    let cluster = TestCluster::start_on(calendar.clone(), 2, |_| {}).await;
    let peer_port = cluster.node(0).running.peer_addr().expect("a peer port");
    let used = std::fs::read_to_string(&cluster.nodes[1].config.cluster.token_file).expect("read");
    says(&join_error(peer_port, &used).await, "has let another node in");

    let (token, stranger) = (cluster.invite(1).await, TestCluster::start(1).await);
    says(
        &join_error(stranger.node(0).running.grpc_addr(), &token).await,
        "does not know the token",
    );
    let lone = TestServer::start().await;
    says(&join_error(lone.running.grpc_addr(), &token).await, "a server with a peer port");
    let invited = ClusterClient::new(lone.channel.clone()).invite(v1::InviteRequest {}).await;
    refused(invited, Code::InvalidArgument, "--cluster-address");

    let mut config = node_config(&lone.directory);
    lone.running.shutdown().await;
    config.cluster.join = vec![peer_port.to_string()];
    config.cluster.token_file = file(&lone.directory, "token", &token);
    says(&start_error(config).await, "holds a database of its own");

    calendar.skip_hours(1);
    says(&join_error(peer_port, &token).await, "has expired");
    assert_eq!(cluster.status(0).await.nodes.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_node_is_shut_out_and_comes_back_under_a_new_number() {
    let mut cluster = TestCluster::start(4).await;
    cluster.stop(3).await;
    let request = v1::RemoveRequest { node_id: 4, force: true };
    cluster.manage(0).remove(request).await.expect("removed");
    // It has missed its removal, and has a valid certificate.
    cluster.restart(3).await;
    let readiness = async || cluster.node(3).http("/readyz").await;
    eventually("it knows", async || readiness().await.1.contains("empty its data directory")).await;
    assert_eq!(readiness().await.0, 503);
    let listed =
        cluster.node(3).collections().list_collections(v1::ListCollectionsRequest::default()).await;
    refused(listed, Code::Unavailable, "was removed from its cluster");

    // Its keys stay behind, as they do when only a part of a disk is lost.
    cluster.stop(3).await;
    let (token, place) = (cluster.invite(1).await, &mut cluster.nodes[3]);
    let (data, directory) = (&place.config.storage.directory, place.directory.as_ref());
    let keys = std::fs::read_to_string(data.join("PEER")).expect("its keys");
    std::fs::remove_dir_all(data).expect("emptied");
    std::fs::create_dir(data).expect("made");
    file(directory.expect("a directory"), "data/PEER", &keys);
    file(directory.expect("a directory"), "token", &token);
    cluster.restart(3).await;
    cluster.until_whole().await;
    let numbers: Vec<_> = cluster.status(3).await.nodes.iter().map(|node| node.node_id).collect();
    assert_eq!(numbers, [1, 2, 3, 5]);
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_are_renewed_without_a_restart() {
    const DAY_S: u64 = 86_400;
    let calendar = Arc::new(Calendar::default());
    let mut cluster = TestCluster::start_on(calendar.clone(), 2, |_| {}).await;
    calendar.skip_hours(31 * 24);
    let left = async || gauge(cluster.node(0), "vicinal_peer_certificate_left_seconds").await;
    eventually("it is renewed", async || left().await > Some(29 * DAY_S)).await;
    // New connections need the new certificate.
    cluster.restart(1).await;
    cluster.node(1).create("docs").await;
}
