//! The fields of errors, behind each door.

use crate::serving::{TestServer, nearest};
use serde_json::{Value, json};
use vicinal_client::{Client, Reason, Retry, detailed};
use vicinal_types::Quota;

/// A server whose collection `docs` has used up its rate for minutes.
async fn limited() -> TestServer {
    let server = TestServer::start_with(|config| {
        let quota = Quota { requests_per_s: Some(0.001), ..Quota::default() };
        config.quotas.collections.insert("docs".to_owned(), quota);
        config.mcp.enabled = true;
    })
    .await;
    server.create("docs").await;
    for _ in 0..10 {
        if server.search().search(nearest(0.0, 1)).await.is_err() {
            return server;
        }
    }
    panic!("the rate is not limited");
}

#[track_caller]
fn check_limited(fields: &Value) {
    assert_eq!(fields["code"], "resource_exhausted", "{fields}");
    assert_eq!(fields["reason"], "RATE_LIMITED", "{fields}");
    assert_eq!(fields["may_be_applied"], false, "{fields}");
    assert!(fields["retry_after_ms"].as_u64() > Some(0), "{fields}");
}

#[tokio::test]
async fn grpc_carries_the_fields_with_and_without_the_stream() {
    let server = limited().await;
    let address = server.running.grpc_addr().to_string();
    for is_multiplexed in [false, true] {
        let builder = Client::builder().retry(Retry::NEVER).multiplex(is_multiplexed);
        let docs = builder.connect(&address).await.expect("it listens").collection("docs");
        // The stream opens while the first calls run.
        for _ in 0..20 {
            let failed = detailed(docs.search(&[0.0; 4]).send()).await.expect_err("limited");
            assert_eq!((failed.reason, failed.may_be_applied), (Reason::RateLimited, false));
            assert!(failed.retry_after.is_some());
        }
    }
}

#[tokio::test]
async fn http_and_mcp_carry_the_fields() {
    let server = limited().await;
    let web = server.web();
    let refusal = web.ask("docs/count", json!({})).await;
    let body = vicinal_types::parse_json(&refusal.bytes).expect("JSON");
    check_limited(&body);
    assert!(refusal.header("retry-after").is_some());
    assert_eq!(body["details"][0]["type"], "google.rpc.RetryInfo");
    assert_eq!(body["details"][1]["type"], "google.rpc.ErrorInfo");
    let params = json!({ "name": "count", "arguments": { "collection": "docs" } });
    let call = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params });
    let answer = web.send("POST /mcp", call.to_string()).await.ok();
    check_limited(&answer["result"]["_meta"]["vicinal/error"]);
}

#[tokio::test]
async fn a_refusal_for_good_has_fields_and_no_time_to_retry() {
    let server = TestServer::start_with(|config| config.history.keep_s = 0).await;
    server.create("docs").await;
    for (verb, reason) in
        [("none/count", "OTHER"), ("docs/no_verb", "OTHER"), ("docs/changes", "HISTORY_OFF")]
    {
        let refusal = server.web().ask(verb, json!({})).await;
        let body = vicinal_types::parse_json(&refusal.bytes).expect("JSON");
        assert_eq!(body["reason"], reason, "{body}");
        assert_eq!(body["may_be_applied"], false, "{body}");
        assert_eq!((body.get("retry_after_ms"), refusal.header("retry-after")), (None, None));
    }
}

#[tokio::test]
async fn a_read_that_misses_its_deadline_is_not_in_doubt_90() {
    let server = TestServer::start_with(|_| ()).await;
    server.create("docs").await;
    let late = server.web().with("grpc-timeout", "1n");
    for verb in ["docs/count", "docs/scroll"] {
        let refusal = late.ask(verb, json!({})).await;
        let body = vicinal_types::parse_json(&refusal.bytes).expect("JSON");
        assert_eq!(body["code"], "deadline_exceeded", "{body}");
        assert_eq!(body["may_be_applied"], false, "{body}");
    }
}
