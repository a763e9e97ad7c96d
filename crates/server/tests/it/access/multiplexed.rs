//! A call on a shared stream is checked, limited and recorded like a plain one.

use super::{Guarded, audit, new_key, on};
use crate::serving::{TestServer, batch, connect, ids, insert, ints, nearest, refused};
use std::sync::Arc;
use std::time::Duration;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Code, Request, Response};
use vicinal_api::v1::rows_client::RowsClient;
use vicinal_api::v1::search_client::SearchClient;
use vicinal_api::{Untyped, v1};
use vicinal_client::proto::{self, Right};
use vicinal_multiplex::Multiplexed;
use vicinal_types::SystemClock;

fn keyed<T>(key: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {key}").parse().unwrap());
    request
}

/// Only the answer to a plain call names its request.
fn is_carried<T>(answer: &Response<T>) -> bool {
    !answer.metadata().contains_key("x-request-id")
}

/// A channel whose stream is open.
async fn opened(server: &TestServer, key: &str) -> Multiplexed {
    let channel = Multiplexed::new(connect(server.running.grpc_addr()));
    let mut rows = RowsClient::new(channel.clone());
    let count = v1::CountRequest { collection: "others".into(), ..Default::default() };
    while !is_carried(&rows.count(keyed(key, count.clone())).await.unwrap()) {}
    channel
}

#[tokio::test]
async fn each_call_has_its_own_rights_trace_and_audit_line() {
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        config.audit.reads = vec!["docs".parse().unwrap()]
    })
    .await;
    let opener = it.key("opener", &[on(Right::Read, "others")]).await;
    let ruled = it
        .key("ruled", &[proto::Grant { rows: Some("year > 6".into()), ..on(Right::Read, "docs") }])
        .await;
    let mut search = SearchClient::new(opened(&it.server, &opener).await);
    let mut traced = keyed(&ruled, nearest(0.0, 2));
    let trace = "0123456789abcdef0123456789abcdef";
    traced
        .metadata_mut()
        .insert("traceparent", format!("00-{trace}-0123456789abcdef-01").parse().unwrap());
    let found = search.search(traced).await.unwrap();
    assert!(is_carried(&found));
    assert_eq!(ints(found.into_inner().hits.unwrap().ids), [7, 8]);
    let denied = refused(
        search.search(keyed(&opener, nearest(0.0, 2))).await,
        Code::PermissionDenied,
        "docs",
    );
    assert!(denied.metadata().contains_key("x-request-id"));
    refused(search.search(nearest(0.0, 2)).await, Code::Unauthenticated, "");
    it.admin.drop_key("ruled").await.unwrap();
    refused(search.search(keyed(&ruled, nearest(0.0, 2))).await, Code::Unauthenticated, "");
    let mut lines = audit::lines(&it.server.directory.path().join("data/audit"));
    lines.retain(|line| line.contains("Search.Search"));
    let expected = [
        &format!("key:ruled Search.Search OK default/docs 2 {trace}"),
        "key:opener Search.Search PERMISSION_DENIED default/docs",
        "Search.Search UNAUTHENTICATED missing",
    ];
    assert_eq!(lines[..3], expected);
}

#[tokio::test]
async fn each_call_counts_against_its_quota_and_the_limit_of_messages() {
    let it =
        Guarded::start(Arc::new(SystemClock), |config| config.limits.message_bytes = 4_096).await;
    let free = it.key("free", &[on(Right::Write, "*")]).await;
    let limits = Some(proto::KeyLimits { requests_per_s: Some(0.01), ..Default::default() });
    let slow = it
        .admin
        .create_key(proto::CreateKeyRequest { limits, ..new_key("slow", "free") })
        .await
        .unwrap();
    let mut rows = RowsClient::new(opened(&it.server, &free).await);
    assert!(is_carried(&rows.insert(keyed(&slow, insert(batch([20])))).await.unwrap()));
    refused(
        rows.insert(keyed(&slow, insert(batch([21])))).await,
        Code::ResourceExhausted,
        "requests_per_s",
    );
    let long = rows.insert(keyed(&free, insert(batch(100..400)))).await;
    refused(long, Code::ResourceExhausted, "limits.message_bytes");
    let get =
        v1::GetRequest { collection: "docs".into(), ids: ids([20, 21, 100]), ..Default::default() };
    assert_eq!(
        ints(rows.get(keyed(&free, get)).await.unwrap().into_inner().rows.unwrap().ids),
        [20]
    );
}

#[tokio::test]
async fn a_stranger_gets_no_stream_and_nobody_does_if_it_is_turned_off() {
    for (multiplex, code) in [(true, Code::FailedPrecondition), (false, Code::Unimplemented)] {
        let server = TestServer::start_with(|config| config.server.multiplex = multiplex).await;
        let mut grpc = tonic::client::Grpc::new(server.channel.clone());
        grpc.ready().await.unwrap();
        let (calls, path) = (
            Request::new(tokio_stream::pending()),
            PathAndQuery::from_static(vicinal_multiplex::PATH),
        );
        assert_eq!(
            grpc.streaming(calls, path, Untyped).await.err().map(|status| status.code()),
            Some(code)
        );
    }
}

#[tokio::test]
async fn the_stream_of_an_old_connection_gives_way_to_a_new_one() {
    let server = TestServer::start_with(|config| config.server.connection_age_ms = 500).await;
    server.create("docs").await;
    let mut search = SearchClient::new(Multiplexed::new(connect(server.running.grpc_addr())));
    for wanted in [true, false, true] {
        // A plain call may meet the end of its connection.
        while !search.search(nearest(0.0, 1)).await.is_ok_and(|found| is_carried(&found) == wanted)
        {
        }
    }
}

#[tokio::test]
async fn an_open_stream_does_not_hold_up_a_shutdown() {
    let server = TestServer::start_with(|config| config.server.shutdown_grace_ms = 600_000).await;
    server.create("others").await;
    let mut search = SearchClient::new(opened(&server, "").await);
    tokio::time::timeout(Duration::from_secs(60), server.running.shutdown()).await.unwrap();
    assert!(search.search(nearest(0.0, 1)).await.is_err());
}
