//! Inserts with automatic keys while a leader is killed.
//!
//! A node in this process cannot be killed. So the test starts its own program once more, and there it
//! is the first node.

use crate::rig::{Client, Rig, as_node, connect, eventually, field, key, vector};
use crate::written::{insert, keys, longs, ones, stored};
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering::SeqCst};
use vicinal_api::v1::{self, cluster_client::ClusterClient};
use vicinal_milvus::proto::milvus::MutationResult;
use vicinal_milvus::proto::schema::{DataType, FieldSchema};
use vicinal_storage::{FileDisk, replace_file};

const TEST: &str = "failover::automatic_keys_lose_and_double_no_row_while_a_leader_is_killed";

/// Is set in the second process, to the directory of its node.
const DIRECTORY: &str = "DIRECTORY_OF_THE_FIRST_NODE";
const SERVES: &str = "the first node serves ";

const BATCH_ROWS: u8 = 5;

/// What the writers share. Each row has a serial number of its own.
#[derive(Default)]
struct Load {
    next_serial: AtomicI64,
    has_ended: AtomicBool,
}

#[tokio::test(flavor = "multi_thread")]
async fn automatic_keys_lose_and_double_no_row_while_a_leader_is_killed() {
    if let Some(directory) = std::env::var_os(DIRECTORY) {
        return serve(directory.into()).await;
    }
    let directory = tempfile::tempdir().unwrap();
    let (mut first, address) = start_first(directory.path());
    let automatic = FieldSchema { auto_id: true, ..key("pk", DataType::Int64) };
    let fields = vec![automatic, vector("vector", 2), field("serial", DataType::Int64)];
    Client::new(connect(address)).create("c", fields).await;
    let others = [join(address).await, join(address).await];
    let status = async || {
        ClusterClient::new(connect(address))
            .status(v1::StatusRequest {})
            .await
            .unwrap()
            .into_inner()
    };
    eventually("the cluster is whole", async || {
        let status = status().await;
        status.is_whole && status.nodes.len() == 3
    })
    .await;

    let load = Arc::new(Load::default());
    let clients = [others[0].milvus(), others[1].milvus(), Client::new(connect(address))];
    let writers = [0, 0, 1, 1, 2]
        .map(|at| tokio::spawn(write(clients[at].clone(), Arc::clone(&load), at == 2)));
    eventually("rows are written", async || load.next_serial.load(SeqCst) > 200).await;
    let shards = status().await.shards;
    assert!(shards.iter().any(|shard| shard.collection == "c" && shard.leader == 1), "{shards:?}");
    first.kill().unwrap();
    first.wait().unwrap();
    let before = load.next_serial.load(SeqCst);
    eventually("writes go on", async || load.next_serial.load(SeqCst) > before + 200).await;
    load.has_ended.store(true, SeqCst);

    let mut acknowledged = BTreeMap::new();
    for writer in writers {
        acknowledged.extend(writer.await.unwrap());
    }
    let mut found = BTreeMap::new();
    for row in stored(&others[0], "serial").await.split(' ') {
        let (key, serial) = row.split_once('=').unwrap();
        let earlier = found.insert(serial.parse::<i64>().unwrap(), key.parse::<i64>().unwrap());
        assert_eq!(earlier, None, "row {serial} is there twice");
    }
    assert!(
        acknowledged.iter().all(|(serial, key)| found.get(serial) == Some(key)),
        "a row is lost"
    );
    // Only the last request to the first node may have been applied without an answer.
    assert!(found.len() - acknowledged.len() <= usize::from(BATCH_ROWS));
}

/// Inserts until the end, and returns the key of each serial number. Only the first node may fail.
async fn write(client: Client, load: Arc<Load>, is_doomed: bool) -> Vec<(i64, i64)> {
    let mut acknowledged = Vec::new();
    while !load.has_ended.load(SeqCst) {
        let first = load.next_serial.fetch_add(BATCH_ROWS.into(), SeqCst);
        let serials = first..first + i64::from(BATCH_ROWS);
        let request = insert(
            BATCH_ROWS.into(),
            vec![ones(BATCH_ROWS.into()), longs("serial", serials.clone())],
        );
        let answer: MutationResult = match client.call("Insert", request).await {
            Err(_) if is_doomed => break,
            answer => answer.unwrap(),
        };
        assert_eq!(answer.status.as_ref().unwrap().reason, "");
        acknowledged.extend(serials.zip(keys(answer)));
    }
    acknowledged
}

fn start_first(directory: &std::path::Path) -> (Child, SocketAddr) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args([TEST, "--exact", "--nocapture"])
        .env(DIRECTORY, directory)
        .env("TMPDIR", directory);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines();
    let address = lines.find_map(|line| line.unwrap().split_once(SERVES)?.1.parse().ok());
    (child, address.expect("the first node starts"))
}

/// Serves until it is killed, or until the test's process has gone.
#[expect(clippy::print_stdout, reason = "the test reads the address")]
async fn serve(directory: std::path::PathBuf) {
    let node = Rig::start_with(|config| {
        as_node(config);
        config.storage.directory = directory.join("data");
    });
    let node = node.await;
    println!("{SERVES}{}", node.running.grpc_addr());
    tokio::task::spawn_blocking(|| std::io::stdin().lines().count()).await.unwrap();
}

async fn join(host: SocketAddr) -> Rig {
    let invited = ClusterClient::new(connect(host)).invite(v1::InviteRequest {}).await;
    let token = invited.unwrap().into_inner().token;
    Rig::start_with(|config| {
        as_node(config);
        config.cluster.join = vec![host.to_string()];
        config.cluster.token_file = config.storage.directory.with_file_name("token");
        replace_file(&FileDisk, &config.cluster.token_file, token.as_bytes()).unwrap();
    })
    .await
}
