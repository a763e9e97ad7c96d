//! Pools, pings, traces, and batches that leave by time.

use crate::server::{self, Script, Server};
use crate::{connect, rows};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};
use tonic::Status;
use vicinal_client::{Client, Code, WriterOptions};

const TRACEPARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

fn headers(server: &Server, name: &str) -> Vec<Option<String>> {
    let arrivals = server.script.arrivals.lock().expect("no panic while locked");
    arrivals.iter().map(|(of, _)| Some(of.get(name)?.to_str().ok()?.to_owned())).collect()
}

async fn until_batches(server: &Server, count: usize) {
    let sent = async {
        while server.batch_rows().len() < count {
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(Duration::from_secs(10), sent).await.expect("they are sent without another call");
}

#[tokio::test]
async fn calls_take_the_connections_of_a_pool_in_turn() {
    let server = server::start(Script::default()).await;
    let client = Client::builder().connections(40).connect(&server.address).await.expect("up");
    for id in 0..80 {
        client.collection("c").insert(rows(id..id + 1)).await.expect("written");
    }
    let arrivals = server.script.arrivals.lock().expect("no panic while locked").clone();
    let ports: Vec<_> = arrivals.iter().map(|(_, port)| *port).collect();
    assert_eq!((BTreeSet::from_iter(&ports).len(), &ports[..40]), (40, &ports[40..]));
    assert_eq!(headers(&server, "grpc-accept-encoding"), vec![None; 80], "only on request");
    let none = Client::builder().connections(0).connect(&server.address).await;
    assert_eq!(none.expect_err("no pool").code(), Code::InvalidArgument);
}

#[tokio::test]
async fn an_idle_connection_sends_a_ping() {
    const EMPTY_SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    const PING_HEAD: [u8; 9] = [0, 0, 8, 6, 0, 0, 0, 0, 0];
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound").to_string();
    let builder = Client::builder().keep_alive(Some(Duration::from_millis(20)));
    let _client = builder.connect(&address).await.expect("it listens");
    let (mut stream, _) = listener.accept().await.expect("a connection");
    stream.write_all(&EMPTY_SETTINGS).await.expect("sent");
    let mut seen = Vec::new();
    while !seen.ends_with(&PING_HEAD) {
        let byte = timeout(Duration::from_secs(10), stream.read_u8()).await;
        seen.push(byte.expect("a ping in time").expect("an open connection"));
    }
}

#[tokio::test]
async fn every_attempt_of_a_traced_handle_names_the_trace() {
    let server = server::start(Script::fail(1, Status::unavailable("electing"))).await;
    let plain = connect(&server.address).await.collection("c");
    let traced = plain.clone().with_traceparent(TRACEPARENT).expect("a traceparent");
    traced.insert(rows(0..1)).await.expect("the second attempt");
    plain.insert(rows(0..1)).await.expect("written");
    let named = Some(TRACEPARENT.to_owned());
    assert_eq!(headers(&server, "traceparent"), [named.clone(), named, None]);

    let is_taken = |text: &str| plain.clone().with_traceparent(text).is_ok();
    assert!(is_taken(&format!("01{}-later", &TRACEPARENT[2..])));
    let no_span = TRACEPARENT.replace("00f067aa0ba902b7", "0000000000000000");
    for wrong in ["", &TRACEPARENT[3..], &TRACEPARENT.to_uppercase(), &no_span] {
        assert!(!is_taken(wrong), "{wrong}");
    }
}

#[tokio::test]
async fn a_writer_sends_by_time_within_its_limit_of_batches() {
    let server = server::start(Script::late(Duration::from_millis(30))).await;
    let collection = connect(&server.address).await.collection("c");
    let options = WriterOptions { in_flight: 1, ..WriterOptions::default() };
    let mut writer = collection.writer(options).send_after(Some(Duration::from_millis(1)));
    for batch in 0..3 {
        writer.push(rows(0..2)).await.expect("taken");
        writer.push(rows(2..3)).await.expect("taken");
        until_batches(&server, batch + 1).await;
    }
    assert_eq!(writer.finish().await.expect("written").rows, 9);
    assert_eq!(
        (server.batch_rows(), server.script.flying_max.load(Ordering::SeqCst)),
        (vec![3; 3], 1)
    );

    let mut writer = collection.writer(options).send_after(None);
    writer.push(rows(0..1)).await.expect("taken");
    sleep(Duration::from_millis(20)).await;
    drop(writer);
    sleep(Duration::from_millis(20)).await;
    assert_eq!(server.batch_rows().len(), 3, "neither time nor the drop sends it");
}

#[tokio::test]
async fn the_failure_of_a_batch_that_left_by_time_is_reported() {
    let server = server::start(Script::fail(1, Status::not_found("gone"))).await;
    let writer = connect(&server.address).await.collection("c").writer(WriterOptions::default());
    let mut writer = writer.send_after(Some(Duration::ZERO));
    writer.push(rows(0..1)).await.expect("taken");
    until_batches(&server, 1).await;
    assert_eq!(writer.finish().await.expect_err("refused").code(), Code::NotFound);
}
