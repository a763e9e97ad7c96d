//! What all RPCs share: the ports, the limits, the refusals and the records.

use crate::rig::{Client, Rig, connect, key, load, vector};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tonic::Code;
use vicinal_milvus::proto::common::StateCode;
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::DataType;
use vicinal_milvus::{Tier, rpcs};

#[tokio::test]
async fn second_address_answers_what_a_client_asks_first() {
    let rig = Rig::start_with(|config| config.milvus.address = Some(config.server.address)).await;
    let client = Client::new(connect(rig.running.milvus_addr().unwrap())).with_token("root:Milvus");
    let connected: ConnectResponse = client.ok("Connect", ()).await;
    let version: GetVersionResponse = client.ok("GetVersion", ()).await;
    assert!(connected.identifier > 0 && version.version.starts_with("2.6.18+vicinal."));
    assert_eq!(connected.server_info.unwrap().build_tags, version.version);
    assert!(client.ok::<_, CheckHealthResponse>("CheckHealth", ()).await.is_healthy);
    let states: ComponentStates = client.ok("GetComponentStates", ()).await;
    assert_eq!(states.state.unwrap().state_code(), StateCode::Healthy);
    let first: AllocTimestampResponse = client.ok("AllocTimestamp", ()).await;
    let second: AllocTimestampResponse = client.ok("AllocTimestamp", ()).await;
    assert!(first.timestamp < second.timestamp && first.timestamp >> 18 > 1_700_000_000_000);
    let request = GetMetricsRequest { request: r#"{"metric_type": "system_info"}"#.into() };
    let metrics: GetMetricsResponse = client.ok("GetMetrics", request).await;
    assert!(metrics.response.contains(&version.version), "{}", metrics.response);
    client.in_database("absent").fails("Connect", (), 800, "database not found").await;
}

#[tokio::test]
async fn missing_features_are_named() {
    let rig = Rig::start().await;
    for (rpc, tier) in rpcs().chain([("Later", Tier::Missing("the method Later"))]) {
        let Tier::Missing(feature) = tier else { continue };
        let refusal = rig.milvus().call::<_, ()>(rpc, ()).await.unwrap_err();
        assert!(
            refusal.code() == Code::Unimplemented && refusal.message().contains(feature),
            "{refusal}"
        );
    }
}

#[tokio::test]
async fn requests_have_their_own_limit() {
    let rig = Rig::start_with(|config| {
        (config.limits.message_bytes, config.milvus.message_bytes) = (4_096, 65_536);
    })
    .await;
    let long = |bytes| load(&"a".repeat(bytes));
    let status = rig.milvus().refused("LoadCollection", long(60_000)).await;
    assert!(status.reason.len() < 9_000 && status.reason.contains("less than 255 characters"));
    let refusal = rig.milvus().call::<_, ()>("LoadCollection", long(70_000)).await.unwrap_err();
    assert_eq!(refusal.code(), Code::ResourceExhausted);
    assert!(refusal.message().contains("65536 bytes, the limit of milvus.message_bytes"));
    let path = "/milvus.proto.milvus.MilvusService/LoadCollection";
    let answer = rig.milvus().exchange(path, vec![0xff; 3]).await.unwrap();
    assert!(String::from_utf8_lossy(&answer).contains("failed to decode"));
}

#[tokio::test]
async fn metrics_and_audit_log_have_the_true_outcome() {
    let rig = Rig::guarded().await;
    let client = rig.milvus().with_token(&rig.admin_key);
    client.create("recorded", vec![key("id", DataType::Int64), vector("v", 2)]).await;
    let request =
        CreatePartitionRequest { collection_name: "recorded".into(), ..Default::default() };
    client.fails("CreatePartition", request, 1100, "should not be empty").await;
    client.fails("LoadCollection", load("absent"), 100, "can't find collection").await;
    let folder = std::fs::read_dir(rig.directory.path().join("data/audit")).unwrap();
    let log: String =
        folder.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    let has = |words: &[&str]| log.lines().any(|line| words.iter().all(|word| line.contains(word)));
    assert!(has(&["Milvus.CreateIndex", "\"OK\"", "default/recorded", "key:root"]), "{log}");
    assert!(has(&["Milvus.CreatePartition", "INVALID_ARGUMENT"]), "{log}");
    assert!(has(&["Milvus.LoadCollection", "NOT_FOUND"]), "{log}");

    let mut stream = TcpStream::connect(rig.running.http_addr()).await.unwrap();
    let headers =
        format!("Host: localhost\r\nConnection: close\r\nAuthorization: Bearer {}", rig.admin_key);
    stream
        .write_all(format!("GET /metrics HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes())
        .await
        .unwrap();
    let mut page = String::new();
    stream.read_to_string(&mut page).await.unwrap();
    let words = ["Milvus.CreatePartition", "\"recorded\"", "INVALID_ARGUMENT"];
    assert!(page.lines().any(|line| words.iter().all(|word| line.contains(word))), "{page}");
}

/// Milvus' clients ping every ten seconds while they are idle. Other servers hang up on the third.
#[tokio::test]
async fn idle_connection_may_ping() {
    let rig = Rig::start().await;
    let mut stream = TcpStream::connect(rig.running.grpc_addr()).await.unwrap();
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await.unwrap();
    for _ in 0..20 {
        stream.write_all(b"\0\0\x08\x06\0\0\0\0\0pingpong").await.unwrap();
        loop {
            let mut header = [0; 9];
            stream.read_exact(&mut header).await.unwrap();
            let mut payload = vec![0; header[2].into()];
            stream.read_exact(&mut payload).await.unwrap();
            assert_ne!(header[3], 7, "GOAWAY");
            if payload == b"pingpong" {
                break;
            }
        }
    }
}
