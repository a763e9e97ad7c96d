//! Nodes that start together with one secret file.

use super::{eventually, file, node_config};
use crate::serving::{connect, http, refused};
use std::os::unix::fs::PermissionsExt as _;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::task::JoinHandle;
use tonic::{Code, Request, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use vicinal_api::v1;
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_config::Config;
use vicinal_milvus::Undecoded;
use vicinal_server::{InitOptions, Running, Server, init_cluster, new_cluster_secret};
use vicinal_transport::{Pass, Purpose, channel_over, connect as dial};
use vicinal_types::{Clock, ErrorKind, SystemClock};

/// Three nodes' settings, which differ only in addresses and directories.
struct Trio {
    configs: Vec<Config>,
    directory: TempDir,
}

impl Trio {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let secret_file = file(&directory, "secret", &new_cluster_secret().expect("a secret"));
        let mut configs: Vec<_> = (0..3).map(|_| node_config(&directory)).collect();
        let mut join: Vec<_> = configs.iter().map(|one| one.server.address.to_string()).collect();
        join[2].clone_from(&configs[2].cluster.address);
        for (at, config) in configs.iter_mut().enumerate() {
            config.storage.directory = directory.path().join(at.to_string());
            (config.cluster.join, config.cluster.secret_file) = (join.clone(), secret_file.clone());
        }
        Self { configs, directory }
    }

    /// Starts a node, and returns once its ports are open.
    async fn spawn(&self, at: usize) -> JoinHandle<Running> {
        let config = self.configs[at].clone();
        let port = config.http.address;
        let start = async { Server::start(config, Arc::new(SystemClock)).await.expect("a server") };
        let starting = tokio::spawn(start);
        eventually("it listens", async || TcpStream::connect(port).await.is_ok()).await;
        starting
    }

    async fn spawn_waiting(&self, at: usize) -> JoinHandle<Running> {
        let (starting, port) = (self.spawn(at).await, self.configs[at].http.address);
        let waits = async || http(port, "GET", "/readyz").await.1.contains("vicinal cluster init");
        eventually("it waits", waits).await;
        starting
    }

    fn init(&self, at: usize, key_file: &str, wait_s: u64) -> InitOptions {
        InitOptions {
            addresses: vec![self.configs[at].server.address.to_string()],
            secret_file: self.configs[at].cluster.secret_file.clone(),
            key_file: self.directory.path().join(key_file),
            wait: Duration::from_secs(wait_s),
        }
    }

    async fn status(&self, at: usize, key: &str) -> Result<v1::StatusResponse, Status> {
        let mut request = Request::new(v1::StatusRequest {});
        if !key.is_empty() {
            let header = format!("Bearer {}", key.trim()).parse().expect("a header");
            request.metadata_mut().insert("authorization", header);
        }
        let mut client = ClusterClient::new(connect(self.configs[at].server.address));
        client.status(request).await.map(tonic::Response::into_inner)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_node_answers_only_health_and_the_right_secret() {
    let trio = Trio::new();
    let _waiting = trio.spawn_waiting(0).await;
    let Config { server, http: observer, .. } = &trio.configs[0];
    assert_eq!(http(observer.address, "GET", "/healthz").await.0, 200);
    assert_eq!(http(observer.address, "GET", "/readyz").await.0, 503);
    assert_eq!(http(observer.address, "GET", "/nothing").await.0, 404);
    let mut health = HealthClient::new(connect(server.address));
    let health = health.check(HealthCheckRequest::default()).await.expect("health").into_inner();
    assert_eq!(health.status(), ServingStatus::NotServing);
    refused(trio.status(0, "").await, Code::Unavailable, "vicinal cluster init");

    let other = file(&trio.directory, "other", &new_cluster_secret().expect("a secret"));
    let wrong = InitOptions { secret_file: other, ..trio.init(0, "key", 60) };
    let error = init_cluster(&wrong).await.expect_err("another secret");
    assert_eq!(error.kind(), ErrorKind::Denied, "{error}");
    assert!(error.message().contains("does not have this secret") && !wrong.key_file.exists());

    // A node that is silent may have a cluster.
    let error = init_cluster(&trio.init(0, "key", 0)).await.expect_err("two are silent");
    assert!(error.message().contains(&trio.configs[1].server.address.to_string()), "{error}");
    assert!(!trio.configs[0].storage.directory.join("IDENTITY").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn deeply_nested_calls_between_nodes_are_refused_89() {
    let trio = Trio::new();
    let _waiting = trio.spawn_waiting(0).await;
    let Config { server, cluster, .. } = &trio.configs[0];
    let pass = Pass::read_secret(&cluster.secret_file).expect("a secret");
    let tls = pass.tls(&(Arc::new(SystemClock) as Arc<dyn Clock>));
    for address in [server.address.to_string(), cluster.address.clone()] {
        for method in ["Init", "Join", "Belonging"] {
            let stream = dial(&address, pass.name(), &tls, Purpose::Entrance).await;
            let channel = channel_over(stream.expect("a connection"), Duration::from_secs(60));
            let mut grpc = tonic::client::Grpc::new(channel);
            grpc.ready().await.expect("a channel");
            let path = format!("/vicinal.peer.v1.Cluster/{method}").parse().expect("a path");
            // Each byte opens a group in the unknown field 15.
            let answer = grpc.unary(Request::new(vec![0x7b; 3_000]), path, Undecoded).await;
            let status = answer.expect_err("it is refused");
            assert!(status.message().contains("recursion limit"), "{method}: {status}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn init_founds_one_cluster_however_often_it_runs() {
    let trio = Trio::new();
    let starting = [trio.spawn(0).await, trio.spawn(1).await, trio.spawn(2).await];
    let (first, second) = (trio.init(0, "first", 90), trio.init(1, "second", 90));
    let (one, other) = tokio::join!(init_cluster(&first), init_cluster(&second));
    let (one, other) = (one.expect("a cluster"), other.expect("a cluster"));
    assert!(one.is_new != other.is_new, "{one:?} {other:?}");
    let (winner, loser) = if one.is_new { (first, second) } else { (second, first) };
    assert!(!loser.key_file.exists());
    assert_eq!(winner.key_file.metadata().expect("a key").permissions().mode() & 0o777, 0o600);
    let key = std::fs::read_to_string(&winner.key_file).expect("a key");
    let again = init_cluster(&winner).await.expect("the same cluster");
    assert!(again.has_key && !again.is_new, "{again:?}");

    let mut nodes = Vec::new();
    for (at, starting) in starting.into_iter().enumerate() {
        nodes.push(starting.await.expect("a start"));
        let status = async || trio.status(at, &key).await;
        eventually("it is whole", async || {
            status().await.is_ok_and(|it| it.is_whole && it.nodes.len() == 3)
        })
        .await;
        refused(trio.status(at, "").await, Code::Unauthenticated, "");
    }

    // A node loses its disk, and the job that runs `init` meets it first.
    nodes.remove(0).shutdown().await;
    std::fs::remove_dir_all(&trio.configs[0].storage.directory).expect("emptied");
    let (starting, late) = (trio.spawn(0).await, trio.init(0, "late", 90));
    let late = init_cluster(&late).await.expect("the same cluster");
    assert_eq!((late.node, late.is_new, late.has_key), (4, false, false));
    nodes.push(starting.await.expect("a start"));
    assert_eq!(trio.status(0, &key).await.expect("the old key works").node_id, 4);
    for node in nodes {
        node.shutdown().await;
    }
}
