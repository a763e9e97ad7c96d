//! Several servers in this process, joined over real connections.

mod identity;
mod joining;
mod multi;
mod names;
mod ranking;
mod reads;
mod recall;
mod secret;
mod snapshots;
mod tenants;
mod words;

use crate::serving::{TestServer, config, connect};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;
use tempfile::TempDir;
use tonic::transport::Channel;
use vicinal_api::v1;
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_config::Config;
use vicinal_server::Server;
use vicinal_storage::{FileDisk, replace_file};
use vicinal_types::{Clock, SystemClock};

/// How long a test waits for a condition. It is far more than an idle machine needs.
const PATIENCE: Duration = Duration::from_secs(90);

/// An open cluster, built with invitations. The node at index `i` has the number `i + 1`.
pub(crate) struct TestCluster {
    nodes: Vec<Place>,
    change: Box<dyn Fn(&mut Config) + Send + Sync>,
    clock: Arc<dyn Clock>,
}

/// A node, which runs or has left its directory.
struct Place {
    config: Config,
    server: Option<TestServer>,
    directory: Option<TempDir>,
}

impl TestCluster {
    /// Starts the nodes, and waits until the cluster is whole.
    pub(crate) async fn start(nodes: usize) -> Self {
        Self::start_with(nodes, |_| {}).await
    }

    /// Like [`start`](Self::start), with the settings of every node modified by `change`.
    pub(crate) async fn start_with(
        nodes: usize,
        change: impl Fn(&mut Config) + Send + Sync + 'static,
    ) -> Self {
        Self::start_on(Arc::new(SystemClock), nodes, change).await
    }

    pub(crate) async fn start_on(
        clock: Arc<dyn Clock>,
        nodes: usize,
        change: impl Fn(&mut Config) + Send + Sync + 'static,
    ) -> Self {
        let mut cluster = Self { nodes: Vec::new(), change: Box::new(change), clock };
        for _ in 0..nodes {
            cluster.add().await;
        }
        cluster.until_whole().await;
        cluster
    }

    /// A node that runs.
    pub(crate) fn node(&self, at: usize) -> &TestServer {
        self.nodes[at].server.as_ref().expect("a running node")
    }

    /// The service `Cluster` of a node.
    pub(crate) fn manage(&self, at: usize) -> ClusterClient<Channel> {
        ClusterClient::new(self.node(at).channel.clone())
    }

    pub(crate) async fn status(&self, at: usize) -> v1::StatusResponse {
        self.manage(at).status(v1::StatusRequest {}).await.expect("a status").into_inner()
    }

    /// Starts one more node, and returns its index. The first one founds the cluster.
    pub(crate) async fn add(&mut self) -> usize {
        let directory = tempfile::tempdir().expect("a directory");
        let mut config = node_config(&directory);
        (self.change)(&mut config);
        let host = self.running().next();
        if let Some(host) = host {
            config.cluster.join = vec![self.node(host).running.grpc_addr().to_string()];
            config.cluster.token_file = file(&directory, "token", &self.invite(host).await);
        }
        self.nodes.push(Place { config, server: None, directory: Some(directory) });
        self.restart(self.nodes.len() - 1).await;
        self.nodes.len() - 1
    }

    pub(crate) async fn invite(&self, at: usize) -> String {
        self.manage(at).invite(v1::InviteRequest {}).await.expect("a token").into_inner().token
    }

    /// Stops a node as SIGTERM does.
    pub(crate) async fn stop(&mut self, at: usize) {
        let server = self.nodes[at].server.take().expect("a running node");
        drop(server.channel);
        server.running.shutdown().await;
        self.nodes[at].directory = Some(server.directory);
    }

    /// Starts a node on its directory and its ports. It is stopped first if it runs.
    pub(crate) async fn restart(&mut self, at: usize) {
        if self.nodes[at].server.is_some() {
            self.stop(at).await;
        }
        let place = &mut self.nodes[at];
        let starting = Server::start(place.config.clone(), Arc::clone(&self.clock));
        let started = tokio::time::timeout(PATIENCE, starting).await;
        let running = started.expect("a start in time").expect("a server");
        let (channel, directory) = (connect(running.grpc_addr()), place.directory.take());
        let directory = directory.expect("a stopped node has its directory");
        place.server = Some(TestServer { running, channel, directory });
    }

    /// Waits until every running node says that the cluster is whole, and knows all the others.
    pub(crate) async fn until_whole(&self) {
        let count = self.running().count();
        for at in self.running() {
            let is_whole = async || {
                let status = self.status(at).await;
                status.is_whole && status.nodes.len() >= count
            };
            if !becomes_true(is_whole).await {
                panic!("the cluster is not whole: {:#?}", self.status(at).await);
            }
        }
    }

    fn running(&self) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|at| self.nodes[*at].server.is_some())
    }
}

/// Waits until `holds` says yes.
pub(crate) async fn eventually(what: &str, holds: impl AsyncFnMut() -> bool) {
    assert!(becomes_true(holds).await, "waited in vain until {what}");
}

async fn becomes_true(mut holds: impl AsyncFnMut() -> bool) -> bool {
    let waiting = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    };
    tokio::time::timeout(PATIENCE, waiting).await.is_ok()
}

/// The settings of tests, with a peer port and with addresses that a restart keeps.
fn node_config(directory: &TempDir) -> Config {
    let mut config = config(directory);
    config.server.address = own_address();
    config.http.address = own_address();
    config.cluster.address = own_address().to_string();
    config
}

/// An address that no other test takes, even while its node is stopped. All of 127/8 is loopback,
/// so each process has an IP address of its own.
fn own_address() -> SocketAddr {
    static NEXT_PORT: AtomicU16 = AtomicU16::new(20_000);
    let [low, middle, high, _] = std::process::id().to_le_bytes();
    let ip = Ipv4Addr::new(127, high + 1, middle, low);
    SocketAddr::from((ip, NEXT_PORT.fetch_add(1, Ordering::Relaxed)))
}

fn file(directory: &TempDir, name: &str, text: &str) -> PathBuf {
    let path = directory.path().join(name);
    replace_file(&FileDisk, &path, text.as_bytes()).expect("written");
    path
}
