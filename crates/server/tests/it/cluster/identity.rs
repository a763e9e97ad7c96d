//! Directories that are emptied, copied or put back, new addresses, wrong clocks, and readiness.

use super::{Place, TestCluster, eventually, node_config, own_address};
use crate::serving::{TestServer, batch, docs, refused};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Instant;
use tonic::{Code, Status};
use vicinal_api::v1::{self, Consistency};
use vicinal_client::Client;
use vicinal_types::{Clock, SystemClock};

/// The system's clock, with a wall time that is off by some hours.
struct Skewed(AtomicI64);

impl Clock for Skewed {
    fn now(&self) -> Instant {
        SystemClock.now()
    }

    fn unix_micros(&self) -> u64 {
        let hours = self.0.load(Ordering::Relaxed);
        SystemClock.unix_micros().saturating_add_signed(hours * 3_600_000_000)
    }
}

impl TestCluster {
    /// Three nodes with ten rows in `docs`.
    async fn with_ten_rows() -> Self {
        let cluster = Self::start(3).await;
        cluster.node(0).create("docs").await;
        cluster.node(0).insert(0..10).await;
        cluster.until_counted(0..3, 10).await;
        cluster
    }

    async fn until_counted(&self, places: std::ops::Range<usize>, rows: u64) {
        for at in places {
            let has = async || count(self.node(at), Consistency::Strong).await.ok() == Some(rows);
            eventually("a node has all rows", has).await;
        }
    }

    async fn until_not_ready(&self, at: usize, reason: &str) {
        let says = async || {
            let (status, text) = self.node(at).http("/readyz").await;
            status == 503 && text.contains(reason)
        };
        eventually(&format!("a node is not ready, and says {reason:?}"), says).await;
    }

    async fn until_ready(&self, at: usize) {
        eventually("a node is ready", async || self.node(at).http("/readyz").await.0 == 200).await;
    }

    async fn stop_three(&mut self) {
        for at in 0..3 {
            self.stop(at).await;
        }
    }

    async fn start_each(&mut self, places: std::ops::Range<usize>) {
        for at in places {
            self.restart(at).await;
        }
    }

    fn data(&self, at: usize) -> PathBuf {
        self.nodes[at].config.storage.directory.clone()
    }

    /// Adds a stopped node's copy, with addresses of its own. It is not started.
    fn add_copy(&mut self, of: usize) {
        let directory = tempfile::tempdir().expect("a directory");
        let config = node_config(&directory);
        copy(&self.data(of), &config.storage.directory);
        self.nodes.push(Place { config, server: None, directory: Some(directory) });
    }

    pub(super) fn addresses(&self, places: std::ops::Range<usize>) -> Vec<String> {
        places.map(|at| self.nodes[at].config.server.address.to_string()).collect()
    }
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("made");
    for entry in std::fs::read_dir(from).expect("a directory") {
        let entry = entry.expect("an entry");
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy(&from, &to);
        } else {
            std::fs::copy(from, to).expect("copied");
        }
    }
}

async fn count(server: &TestServer, level: Consistency) -> Result<u64, Status> {
    let options = Some(v1::ReadOptions { consistency: level.into(), ..Default::default() });
    let request = v1::CountRequest { collection: "docs".into(), options, ..Default::default() };
    Ok(server.rows().count(request).await?.into_inner().rows)
}

async fn insert(server: &TestServer, rows: v1::RowBatch) -> Result<(), Status> {
    let (collection, rows) = ("docs".to_owned(), Some(rows));
    let request = v1::InsertRequest { collection, rows, ..Default::default() };
    server.rows().insert(request).await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_leave_out_a_first_node_that_was_emptied() {
    let mut cluster = TestCluster::with_ten_rows().await;
    let addresses = cluster.addresses(0..3).join(",");
    let early = Client::connect(&addresses).await.expect("a client");
    cluster.stop(0).await;
    std::fs::remove_dir_all(cluster.data(0)).expect("emptied");
    cluster.restart(0).await;
    cluster.node(0).create("docs").await;
    for id in 0..6 {
        let late = Client::connect(&addresses).await.expect("a client");
        assert!(late.left_out().iter().all(|address| *address == cluster.addresses(0..1)[0]));
        let client = if id % 2 == 0 { &early } else { &late };
        assert_eq!(client.collection("docs").delete(vec![id]).await.expect("deleted").deleted, 1);
        assert_eq!(client.cluster_status().await.expect("a status").nodes.len(), 3);
    }

    let is_noticed = async || {
        early.cluster_status().await.expect("a status");
        early.left_out() == cluster.addresses(0..1)
    };
    eventually("the client says which address it leaves out", is_noticed).await;

    // One member counts for more than a server that has never had a peer.
    cluster.stop(1).await;
    let client = Client::connect(&addresses).await.expect("a client");
    assert_eq!(client.cluster_status().await.expect("a status").node_id, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_of_running_nodes_are_refused() {
    let mut cluster = TestCluster::with_ten_rows().await;
    cluster.stop_three().await;
    (0..3).for_each(|of| cluster.add_copy(of));
    cluster.start_each(0..3).await;
    cluster.until_whole().await;
    cluster.start_each(3..6).await;
    for at in 3..6 {
        cluster.until_not_ready(at, "runs twice").await;
        let counted = count(cluster.node(at), Consistency::Eventual).await;
        refused(counted, Code::Unavailable, "runs twice");
    }
    cluster.node(1).insert(10..20).await;

    // A copy does not take the place of its original while that restarts.
    cluster.stop(2).await;
    cluster.node(1).insert(20..30).await;
    cluster.restart(2).await;
    cluster.until_counted(0..3, 30).await;
    let status = cluster.status(0).await;
    let known: Vec<_> = status.nodes.into_iter().map(|node| node.client_address).collect();
    assert_eq!(known, cluster.addresses(0..3));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_is_put_back_from_an_older_copy_refuses_and_says_so() {
    let mut cluster = TestCluster::with_ten_rows().await;
    cluster.stop(2).await;
    cluster.add_copy(2);
    cluster.restart(2).await;
    cluster.node(0).insert(10..20).await;
    cluster.node(0).create("later").await;
    cluster.until_counted(2..3, 20).await;
    cluster.stop(2).await;
    std::fs::remove_dir_all(cluster.data(2)).expect("emptied");
    copy(&cluster.data(3), &cluster.data(2));
    cluster.restart(2).await;
    cluster.until_not_ready(2, "is older than").await;
    let counted = count(cluster.node(2), Consistency::Eventual).await;
    refused(counted, Code::Unavailable, "empty its data directory");
    let is_away = async || cluster.status(0).await.nodes[2].state() == v1::NodeState::Away;
    eventually("it counts as away", is_away).await;

    // It remembers this when no other node does.
    cluster.stop_three().await;
    cluster.start_each(0..3).await;
    cluster.until_not_ready(2, "is older than").await;
    cluster.until_counted(0..2, 20).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_all_have_new_addresses_find_each_other_by_the_list() {
    let mut cluster = TestCluster::with_ten_rows().await;
    cluster.stop_three().await;
    for place in &mut cluster.nodes {
        place.config.server.address = own_address();
        place.config.cluster.address = own_address().to_string();
    }
    // One address is enough, and a member needs no token.
    let list = cluster.addresses(0..1);
    cluster.nodes.iter_mut().for_each(|place| place.config.cluster.join.clone_from(&list));
    cluster.start_each(0..3).await;
    cluster.until_whole().await;
    cluster.until_counted(0..3, 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_exchange_their_addresses_find_each_other() {
    let mut cluster = TestCluster::with_ten_rows().await;
    cluster.stop_three().await;
    let before: Vec<_> = cluster.nodes.iter().map(|it| it.config.cluster.address.clone()).collect();
    for (at, place) in cluster.nodes.iter_mut().enumerate() {
        place.config.cluster = vicinal_config::ClusterConfig::default();
        place.config.cluster.address.clone_from(&before[(at + 1) % 3]);
    }
    cluster.start_each(0..3).await;
    cluster.until_whole().await;
    cluster.until_counted(0..3, 10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_wrong_clock_hides_no_rows() {
    let mut cluster = TestCluster::start(2).await;
    let clock = Arc::new(Skewed(AtomicI64::new(0)));
    cluster.clock = clock.clone();
    cluster.add().await;
    cluster.until_whole().await;
    let mut spec = docs("docs");
    let (name, r#type) = ("until".to_owned(), v1::ScalarType::Timestamp.into());
    spec.columns.push(v1::ScalarColumn { name: name.clone(), r#type, ..Default::default() });
    (spec.shards, spec.ttl) = (3, Some(v1::Ttl { column: name.clone() }));
    let request = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
    cluster.node(0).collections().create_collection(request).await.expect("a collection");
    let mut rows = batch(0..30);
    let in_an_hour = i64::try_from(SystemClock.unix_micros()).expect("a time") + 3_600_000_000;
    let values =
        v1::column_values::Values::Timestamps(v1::IntValues { values: vec![in_an_hour; 30] });
    rows.columns.push(v1::ColumnValues { name, values: Some(values), nulls: Vec::new() });
    insert(cluster.node(0), rows.clone()).await.expect("inserted");

    for (hours, word) in [(3, "ahead of"), (-3, "behind")] {
        clock.0.store(hours, Ordering::Relaxed);
        cluster.until_not_ready(2, word).await;
        for at in [0, 1, 2].repeat(4) {
            assert_eq!(count(cluster.node(at), Consistency::Strong).await.expect("a count"), 30);
        }
        refused(insert(cluster.node(2), rows.clone()).await, Code::Unavailable, "clock");
        let is_set_aside = async || {
            let node = cluster.status(0).await.nodes.remove(2);
            node.has_wrong_clock && node.leads == 0
        };
        eventually("the status shows it, and it leads nothing", is_set_aside).await;
        cluster.until_ready(0).await;
    }
    clock.0.store(0, Ordering::Relaxed);
    cluster.until_ready(2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_is_ready_once_it_has_caught_up_and_stays_so() {
    let mut cluster = TestCluster::with_ten_rows().await;
    cluster.stop(2).await;
    cluster.node(0).insert(10..20).await;
    // It listens where the others do not look, as behind a stale DNS entry.
    let settings = &mut cluster.nodes[2].config.cluster;
    settings.advertise = std::mem::replace(&mut settings.address, own_address().to_string());
    cluster.restart(2).await;
    let (status, reason) = cluster.node(2).http("/readyz").await;
    assert!(status == 503 && reason.contains("has not caught up"), "{reason}");

    let settings = &mut cluster.nodes[2].config.cluster;
    settings.address = std::mem::take(&mut settings.advertise);
    cluster.restart(2).await;
    cluster.until_ready(2).await;
    cluster.stop(0).await;
    cluster.stop(1).await;
    assert_eq!(count(cluster.node(2), Consistency::Eventual).await.expect("a count"), 20);
    assert_eq!(cluster.node(2).http("/readyz").await.0, 200);
}
