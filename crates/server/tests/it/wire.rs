//! Compression of requests and answers.

use crate::serving::{TestServer, batch, connect, insert};
use bytes::{BufMut as _, Bytes};
use http_body_util::{BodyExt as _, Full};
use prost::Message as _;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tonic::codec::CompressionEncoding::{Gzip, Zstd};
use tonic::codegen::Service as _;
use tonic::{Code, Status};
use vicinal_api::v1;
use vicinal_client::{Client, CollectionSpec, ElementType, Metric, Rows, ScalarType, VectorType};
use vicinal_types::Quota;

/// The bytes that have passed a proxy: to the server, and back.
type Traffic = Arc<[AtomicU64; 2]>;

async fn proxy(server: &TestServer) -> (String, Traffic) {
    async fn pass(
        mut from: impl AsyncRead + Unpin,
        mut to: impl AsyncWrite + Unpin,
        count: &AtomicU64,
    ) {
        let mut buffer = vec![0; 1 << 16];
        while let Ok(bytes @ 1..) = from.read(&mut buffer).await {
            count.fetch_add(bytes as u64, Ordering::SeqCst);
            to.write_all(&buffer[..bytes]).await.expect("both sides stay");
        }
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound").to_string();
    let (traffic, to) = (Traffic::default(), server.running.grpc_addr());
    let counts = Arc::clone(&traffic);
    tokio::spawn(async move {
        let (mut client, _) = listener.accept().await.expect("a client");
        let mut server = TcpStream::connect(to).await.expect("it listens");
        let ((asked, answer), (answered, ask)) = (client.split(), server.split());
        tokio::join!(pass(asked, ask, &counts[0]), pass(answered, answer, &counts[1]));
    });
    (address, traffic)
}

/// Sends one message as it is. Returns the body of the answer, or its refusal.
async fn send(
    server: &TestServer,
    method: &str,
    headers: &[(&str, &str)],
    message: (u8, &[u8]),
) -> Result<Bytes, Status> {
    let mut body = vec![message.0];
    body.put_u32(message.1.len().try_into().expect("short"));
    body.extend(message.1);
    let request = http::Request::post(format!("/vicinal.v1.{method}"));
    let request =
        headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let request = request.body(tonic::body::Body::new(Full::new(Bytes::from(body))));
    let mut channel = connect(server.running.grpc_addr());
    std::future::poll_fn(|cx| channel.poll_ready(cx)).await.expect("ready");
    let answer = channel.call(request.expect("a request")).await.expect("an answer");
    match Status::from_header_map(answer.headers()) {
        Some(status) => Err(status),
        None => Ok(answer.into_body().collect().await.expect("a body").to_bytes()),
    }
}

/// Creates `texts`, and returns 500 rows for it with 256 bytes of floats and some 400 of text.
async fn texts(client: &Client) -> Rows {
    let kind = VectorType::new(64, ElementType::F32, Metric::L2).expect("a type");
    let spec = CollectionSpec::new("texts").vector("v", kind).column("text", ScalarType::String);
    client.create(spec.column("word", ScalarType::String)).await.expect("created");
    let mut random = SmallRng::seed_from_u64(1);
    // Their last bytes are 0, so they would shrink if the server tried.
    let floats: Vec<f32> = (0..500 * 64).map(|_| random.random::<u8>().into()).collect();
    let each = |text: fn(i64) -> String| (0..500).map(text).collect::<Vec<_>>();
    Rows::new((0..500).collect::<Vec<i64>>())
        .vectors("v", floats)
        .column("text", each(|id| format!("строка {id}, 近くの行, ").repeat(12)))
        .column("word", each(|id| format!("word {id}")))
}

/// A compressed count of `docs`, with so many spaces in a field that the server does not know.
fn padded(spaces: usize) -> Vec<u8> {
    let mut message =
        v1::CountRequest { collection: "docs".into(), ..Default::default() }.encode_to_vec();
    prost::encoding::bytes::encode(1_000, &vec![b' '; spaces], &mut message);
    zstd::bulk::compress(&message, 1).expect("compressed")
}

#[tokio::test]
async fn only_long_answers_with_texts_are_compressed_and_only_if_zstd_is_accepted() {
    let server = TestServer::start().await;
    let client = Client::connect(&server.running.grpc_addr().to_string()).await.expect("up");
    client.collection("texts").insert(texts(&client).await).await.expect("written");
    let cases: [(_, _, &[&str], _); 7] = [
        ("gzip, zstd", 500, &["text"], 1),
        ("zstd", 4, &["text", "v"], 1),
        ("zstd", 500, &["word"], 1),
        ("zstd", 1, &["text"], 0),
        ("zstd", 500, &["v"], 0),
        ("zstd", 500, &["v", "word"], 0),
        ("gzip,identity", 500, &["text"], 0),
    ];
    for (accepted, rows, columns, flag) in cases {
        let get = v1::GetRequest {
            collection: "texts".into(),
            ids: crate::serving::ids(0..rows),
            columns: columns.iter().map(ToString::to_string).collect(),
            ..Default::default()
        };
        let (headers, message) = ([("grpc-accept-encoding", accepted)], get.encode_to_vec());
        let body = send(&server, "Rows/Get", &headers, (0, &message)).await.expect("rows");
        assert_eq!(body[0], flag, "{accepted}, {rows} rows of {columns:?}");
    }
}

#[tokio::test]
async fn the_client_compresses_both_ways_on_request_also_in_streams() {
    let server = TestServer::start().await;
    let rows =
        texts(&Client::connect(&server.running.grpc_addr().to_string()).await.expect("up")).await;
    let traffic_of = async |builder: vicinal_client::ClientBuilder| {
        let (address, traffic) = proxy(&server).await;
        let texts = builder.connect(&address).await.expect("up").collection("texts");
        texts.upsert(rows.clone()).await.expect("written");
        let mut export = texts.export().await.expect("begun");
        let page = export.next_page().await.expect("a page").expect("rows");
        assert!(page == rows && export.next_page().await.expect("the end").is_none());
        assert_eq!(
            texts.get(vec![1], &["no"]).await.expect_err("no column").code(),
            Code::InvalidArgument
        );
        [0, 1].map(|way| traffic[way].load(Ordering::SeqCst))
    };
    let plain = traffic_of(Client::builder()).await;
    let short = traffic_of(Client::builder().compress()).await;
    assert!(3 * short[0] < plain[0] && 3 * short[1] < plain[1], "{short:?} and {plain:?}");
}

#[tokio::test]
async fn requests_may_use_gzip_or_zstd_and_others_are_told_so() {
    let server = TestServer::with_docs().await;
    for (encoding, rows, new) in [(Gzip, 10_000, 10_000), (Zstd, 20_000, 10_000)] {
        let answer = server.rows().send_compressed(encoding).insert(insert(batch(0..rows))).await;
        assert_eq!(answer.expect("written").into_inner().inserted, new);
        let health = tonic_health::pb::health_client::HealthClient::new(server.channel.clone());
        let check = tonic_health::pb::HealthCheckRequest::default();
        health.send_compressed(encoding).check(check).await.expect("healthy");
    }
    let count = async |encoding, flag, message: &[u8]| {
        send(&server, "Rows/Count", &[("grpc-encoding", encoding)], (flag, message)).await
    };
    let packed = padded(5_000);
    count("zstd", 0, &zstd::decode_all(&packed[..]).expect("zstd")).await.expect("a plain message");
    for (encoding, message) in [("gzip", &packed[..]), ("zstd", &packed[..packed.len() - 1])] {
        let damaged = count(encoding, 1, message).await.expect_err("damaged");
        assert_eq!(damaged.code(), Code::InvalidArgument, "{damaged}");
    }
    let unknown = count("snappy", 1, &packed).await.expect_err("unknown");
    assert_eq!(unknown.code(), Code::Unimplemented);
    assert_eq!(
        unknown.metadata().get("grpc-accept-encoding").expect("a list"),
        "zstd,gzip,identity"
    );
}

#[tokio::test]
async fn a_compressed_request_counts_by_its_plain_size() {
    const KIB: usize = 1 << 10;
    let server = TestServer::start_with(|config| {
        (config.limits.message_bytes, config.limits.request_bytes) = (512 * KIB, 600 * KIB);
        let quota = Quota { bytes_per_s: Some(10_000.0), ..Quota::default() };
        config.quotas.collections.insert("docs".to_owned(), quota);
    })
    .await;
    server.create("docs").await;
    let count = async |spaces| {
        send(&server, "Rows/Count", &[("grpc-encoding", "zstd")], (1, &padded(spaces))).await
    };
    let refused = |outcome: Result<Bytes, Status>, limit: &str| {
        let status = outcome.expect_err(limit);
        assert!(
            status.code() == Code::ResourceExhausted && status.message().contains(limit),
            "{status}"
        );
    };
    refused(count(512 * KIB).await, "limits.message_bytes");
    refused(count(8_192 * KIB).await, "limits.message_bytes");
    count(500 * KIB).await.expect("the refused requests have given their bytes back");
    refused(count(1).await, "bytes_per_s");
}

#[tokio::test]
async fn decompressed_bytes_are_charged_to_the_budget_of_all_requests() {
    let server = TestServer::start_with(|config| {
        (config.limits.message_bytes, config.limits.request_bytes) = (1 << 20, 1 << 20);
    })
    .await;
    server.create("docs").await;
    // The first message of a call that does not end holds more than half of the budget.
    let (messages, stream) = tokio::sync::mpsc::channel(1);
    let long = v1::CountRequest { collection: "x".repeat(600_000), ..Default::default() };
    messages.send(long).await.expect("there is room");
    let mut grpc = tonic::client::Grpc::new(server.channel.clone()).send_compressed(Zstd);
    grpc.ready().await.expect("a connection");
    let _open = tokio::spawn(async move {
        let codec = tonic_prost::ProstCodec::<_, v1::CountResponse>::default();
        let request = tonic::Request::new(tokio_stream::wrappers::ReceiverStream::new(stream));
        grpc.client_streaming(request, "/vicinal.v1.Rows/Count".parse().expect("a path"), codec)
            .await
    });
    let held = async || {
        let stats = server.admin().stats(v1::StatsRequest {}).await.expect("stats").into_inner();
        let parts = stats.memory.unwrap_or_default().components;
        parts.iter().any(|part| part.name.contains("request") && part.bytes >= 600_000)
    };
    let arrived = async { while !held().await {} };
    tokio::time::timeout(std::time::Duration::from_secs(10), arrived).await.expect("it is charged");
    let second =
        send(&server, "Rows/Count", &[("grpc-encoding", "zstd")], (1, &padded(600_000))).await;
    let status = second.expect_err("the budget is spent");
    assert!(status.message().contains("limits.request_bytes"), "{status}");
}
