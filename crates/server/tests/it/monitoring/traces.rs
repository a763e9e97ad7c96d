//! Traces, as a collector gets them.

use super::{SECRET_FILTER, filtered};
use crate::cluster::{TestCluster, eventually};
use crate::serving::{TestServer, docs, nearest};
use bytes::Bytes;
use http_body::Frame;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use prost::Message as _;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::net::TcpListener;
use vicinal_api::otlp::any_value::Value;
use vicinal_api::{otlp, v1};
use vicinal_config::{Config, TraceCompression};

/// The spans that a collector has got, each with its node.
type Spans = Arc<Mutex<Vec<(String, otlp::Span)>>>;

fn value(attributes: &[otlp::KeyValue], key: &str) -> Option<Value> {
    attributes.iter().find(|of| of.key == key)?.value.clone()?.value
}

async fn body_of(request: http::Request<Incoming>) -> Bytes {
    request.into_body().collect().await.expect("a body").to_bytes()
}

fn take(spans: &Spans, batch: &[u8]) {
    for of in otlp::ExportTraceServiceRequest::decode(batch).expect("OTLP").resource_spans {
        let node = value(&of.resource.expect("a resource").attributes, "service.instance.id");
        let Some(Value::StringValue(node)) = node else { panic!("no node") };
        let all = of.scope_spans.into_iter().flat_map(|scope| scope.spans);
        spans.lock().extend(all.map(|span| (node.clone(), span)));
    }
}

/// Starts a collector. Returns its spans, and the change of settings that names it.
async fn collector() -> (Spans, impl Fn(&mut Config) + Send + Sync + 'static) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let (address, spans) = (listener.local_addr().expect("an address"), Spans::default());
    let kept = Arc::clone(&spans);
    let answer = hyper::service::service_fn(move |request| {
        let spans = Arc::clone(&kept);
        async move {
            take(&spans, &body_of(request).await[5..]);
            let ok = [(http::HeaderName::from_static("grpc-status"), 0.into())];
            let frames = [
                Frame::data(Bytes::from_static(&[0; 5])),
                Frame::trailers(ok.into_iter().collect()),
            ];
            let body = StreamBody::new(tokio_stream::iter(frames.map(Ok::<_, Infallible>)));
            http::Response::builder().header("content-type", "application/grpc").body(body)
        }
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let builder = http2::Builder::new(TokioExecutor::new());
            tokio::spawn(builder.serve_connection(TokioIo::new(stream), answer.clone()));
        }
    });
    (spans, move |config: &mut Config| {
        (config.traces.endpoint, config.traces.share) = (format!("http://{address}"), 0.0);
        (config.traces.compression, config.slow.threshold_ms) = (TraceCompression::None, 0);
    })
}

/// A request of a sampled trace, all of whose id's bytes are `id`.
fn sampled<Q>(id: u8, message: Q) -> tonic::Request<Q> {
    let mut request = tonic::Request::new(message);
    let header = format!("00-{}-0102030405060708-01", format!("{id:02x}").repeat(16));
    request.metadata_mut().insert("traceparent", header.parse().expect("a header"));
    request
}

async fn trace(spans: &Spans, id: u8) -> Vec<(String, otlp::Span)> {
    let of_trace =
        || Vec::from_iter(spans.lock().iter().filter(|(_, of)| of.trace_id == [id; 16]).cloned());
    eventually("a trace", async || !of_trace().is_empty()).await;
    of_trace()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_over_three_nodes_is_one_trace_that_names_them_all() {
    let (spans, traced) = collector().await;
    let cluster = TestCluster::start_with(3, traced).await;
    cluster.node(0).create_as(v1::CollectionSpec { shards: 3, replicas: 1, ..docs("docs") }).await;
    let rows = Some(crate::serving::batch(0..90));
    let insert = v1::InsertRequest { collection: "docs".to_owned(), rows, ..Default::default() };
    cluster.node(0).rows().insert(sampled(1, insert)).await.expect("rows");
    cluster.node(1).search().search(sampled(2, filtered(SECRET_FILTER))).await.expect("hits");

    let search = trace(&spans, 2).await;
    let nodes = |name: &str| {
        Vec::from_iter(
            search.iter().filter(|(_, of)| of.name == name).map(|(node, _)| node.as_str()),
        )
    };
    for name in ["Search.Search", "segment"] {
        assert_eq!(nodes(name), ["1", "2", "3"], "{name}");
    }
    assert_eq!(nodes("attempt"), ["2", "2"]);
    let ids: BTreeSet<_> = search.iter().map(|(_, span)| &span.span_id).collect();
    let roots = search.iter().filter(|(_, span)| !ids.contains(&span.parent_span_id));
    assert_eq!(ids.len(), search.len());
    assert_eq!(
        Vec::from_iter(roots.map(|(_, span)| &span.parent_span_id[..])),
        [[1, 2, 3, 4, 5, 6, 7, 8]]
    );
    assert!(!format!("{search:?}").contains("hush"));

    let write = trace(&spans, 1).await;
    let shards = write.iter().filter(|(_, span)| span.name == "shard");
    let leaders =
        shards.map(|(_, span)| format!("{:?}", value(&span.attributes, "vicinal.leader")));
    assert_eq!(leaders.collect::<BTreeSet<_>>().len(), 3);
}

#[tokio::test]
async fn a_failed_request_gets_a_trace_without_its_message_and_an_ordinary_one_gets_none() {
    let (spans, traced) = collector().await;
    let server = TestServer::start_with(traced).await;
    server.create("docs").await;
    server.search().search(nearest(1.0, 3)).await.expect("no hits");
    server.search().search(filtered("year = 'hush'")).await.expect_err("a wrong type");
    eventually("a trace", async || !spans.lock().is_empty()).await;
    let spans = spans.lock().clone();
    let requests = spans.iter().filter(|(_, span)| span.parent_span_id.is_empty());
    let codes = requests.map(|(_, span)| span.status.clone().map(|of| of.message));
    assert_eq!(
        Vec::from_iter(codes),
        [None],
        "a caller's mistake is no error of the server's span"
    );
    assert!(!format!("{spans:?}").contains("hush"));
}

#[tokio::test]
async fn a_collector_that_hangs_costs_only_traces_and_the_doctor_says_so() {
    let deaf = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let endpoint = format!("http://{}", deaf.local_addr().expect("an address"));
    let server = TestServer::start_with(|config| {
        (config.traces.endpoint, config.traces.share) = (endpoint, 1.0)
    })
    .await;
    server.create("docs").await;
    let search = async || drop(server.search().search(nearest(1.0, 3)).await.expect("an answer"));
    let finding = server.finding("traces_dropped", search).await;
    assert!(finding.cause.contains("no answer within 5 s"), "{finding:?}");
    let text = server.http("/metrics").await.1;
    assert!(text.contains("vicinal_traces_dropped_total{reason=\"collector\"}"));
}

/// Starts a collector for OTLP over HTTP, which is busy at first. Returns its URL.
async fn busy_collector(spans: &Spans) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://{}/v1/traces", listener.local_addr().expect("an address"));
    let (spans, is_busy) = (Arc::clone(spans), Arc::new(AtomicBool::new(true)));
    let answer = hyper::service::service_fn(move |request: http::Request<Incoming>| {
        let (spans, is_busy) = (Arc::clone(&spans), is_busy.swap(false, Ordering::Relaxed));
        async move {
            assert_eq!(request.uri().path(), "/v1/traces");
            assert_eq!(request.headers()["content-type"], "application/x-protobuf");
            let bytes = body_of(request).await;
            if !is_busy {
                take(&spans, &bytes);
            }
            http::Response::builder().status(if is_busy { 503 } else { 200 }).body(String::new())
        }
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let builder = http1::Builder::new();
            tokio::spawn(builder.serve_connection(TokioIo::new(stream), answer.clone()));
        }
    });
    url
}

#[tokio::test]
async fn a_batch_over_http_is_sent_again_and_the_last_one_at_a_stop() {
    let spans = Spans::default();
    let endpoint = busy_collector(&spans).await;
    let server = TestServer::start_with(|config| {
        (config.traces.endpoint, config.traces.compression) = (endpoint, TraceCompression::None);
    })
    .await;
    server.create("docs").await;
    let mut request = sampled(1, nearest(1.0, 3));
    request.metadata_mut().insert("tracestate", "shop=7".parse().expect("a header"));
    server.search().search(request).await.expect("no hits");
    assert!(trace(&spans, 1).await.iter().all(|(_, span)| span.trace_state == "shop=7"));

    server.search().search(sampled(2, nearest(1.0, 3))).await.expect("no hits");
    server.running.shutdown().await;
    assert!(spans.lock().iter().any(|(_, span)| span.trace_id == [2; 16]));
}
