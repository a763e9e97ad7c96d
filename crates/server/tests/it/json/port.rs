//! Who gets in, and how connections are counted and ended.

use super::Answer;
use crate::cluster::eventually;
use crate::serving::TestServer;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const DELETE: &str = "POST /v1/collections/docs/delete";
const ALL: &str = r#"{"filter": "true"}"#;

#[tokio::test]
async fn a_page_of_another_origin_neither_reads_nor_writes() {
    let server = TestServer::start_with(|config| {
        (config.mcp.enabled, config.mcp.writes) = (true, true);
        config.http.origins = vec!["https://App.test:443/".into()];
        config.http.hosts = vec!["db.test".into()];
    })
    .await;
    server.create("docs").await;
    server.insert(0..3).await;
    let web = server.web();
    let lines = [
        DELETE,
        "GET /v1/collections",
        "POST /vicinal.v1.Rows/Count",
        "POST /mcp",
        "OPTIONS /v1/collections",
    ];
    for line in lines {
        for origin in
            ["https://evil.test", "null", "http://localhost:1", "https://app.test.evil.test"]
        {
            for site in ["", "cross-site", "same-site"] {
                let answer =
                    web.with("origin", origin).with("sec-fetch-site", site).send(line, ALL).await;
                answer.fails(403, "http.origins");
                assert_eq!(answer.header("access-control-allow-origin"), None);
            }
        }
        web.with("sec-fetch-site", "cross-site").send(line, "").await.fails(403, "other origins");
        // The page has pointed its own name at this machine.
        for host in ["evil.test:7879", "127.0.0.1.evil.test", "plain", ""] {
            let rebound = web.with("host", host).with("sec-fetch-site", "same-origin");
            rebound.send(line, ALL).await.fails(403, "http.hosts");
        }
    }
    for kind in
        ["text/plain", "application/x-www-form-urlencoded", "text/plain; application/json", ""]
    {
        web.with("content-type", kind).send(DELETE, ALL).await.fails(415, "application/json");
    }
    let by_name = web.with("host", "evil.test");
    assert_eq!(by_name.with("accept-language", "en").send("GET /metrics", "").await.status, 403);
    assert_eq!(by_name.send("GET /metrics", "").await.status, 200, "Prometheus may use any name");

    let listed = web.with("origin", "https://app.test").with("sec-fetch-site", "cross-site");
    let asked =
        listed.with("access-control-request-headers", "authorization").send(lines[4], "").await;
    assert_eq!(
        (asked.status, asked.header("access-control-allow-headers")),
        (204, Some("authorization"))
    );
    for allowed in
        [web.with("origin", "http://localhost"), web.with("host", "DB.test:80"), listed.clone()]
    {
        assert_eq!(allowed.ok("docs/count", json!({})).await["count"], 3);
    }
    let failed = listed.ask("none/count", json!({})).await;
    assert_eq!(failed.header("access-control-allow-origin"), Some("https://app.test"));
}

#[tokio::test]
async fn the_console_is_served_under_its_policy() {
    let server = TestServer::start().await;
    let web = server.web().with("sec-fetch-site", "cross-site");
    assert_eq!(web.send("GET /console", "").await.header("location"), Some("console/"));
    web.send("GET /openapi.json", "").await.ok();
    web.with("origin", "https://evil.test")
        .send("GET /openapi.json", "")
        .await
        .fails(403, "origins");
    let page = web.send("GET /console/", "").await;
    assert!(page.header("content-security-policy").unwrap().starts_with("default-src 'self'"));
    let cached = web.with("if-none-match", page.header("etag").unwrap());
    assert_eq!(cached.send("GET /console/main.js", "").await.status, 304);
    assert_eq!(server.web().send("GET /console/../Cargo.toml", "").await.status, 404);
}

#[tokio::test]
async fn clients_and_probes_each_keep_their_places() {
    let server = TestServer::start_with(|config| {
        (config.limits.max_connections, config.http.max_connections) = (2, 1);
    })
    .await;
    let (web, list) = (server.web(), "GET /v1/collections");
    let mut clients = [web.connect().await, web.connect().await];
    for client in &mut clients {
        web.send_on(client, list, "").await.ok();
    }
    let mut probe = web.connect().await;
    let metrics = web.send_on(&mut probe, "GET /metrics", "").await.text();
    assert!(metrics.contains("\nvicinal_connections 2\n"), "{metrics}");
    web.send_on(&mut probe, list, "").await.fails(429, "limits.max_connections");
    drop((clients, probe));
    let is_free = async || {
        let mut stream = web.connect().await;
        stream.write_all(web.head(list, 0).as_bytes()).await.is_ok()
            && stream
                .read_u128_le()
                .await
                .is_ok_and(|start| start.to_le_bytes().starts_with(b"HTTP/1.1 200"))
    };
    eventually("a place is free", is_free).await;
}

#[tokio::test]
async fn an_old_connection_is_asked_to_leave() {
    let server = TestServer::start_with(|config| config.server.connection_age_ms = 200).await;
    let web = server.web();
    let mut stream = web.connect().await;
    let is_asked = async || {
        let answer = web.send_on(&mut stream, "GET /v1/collections", "").await;
        assert_eq!(answer.status, 200);
        answer.header("connection") == Some("close")
    };
    eventually("it is asked", is_asked).await;
}

#[tokio::test]
async fn a_stop_finishes_requests_in_flight_and_waits_for_no_idle_client() {
    let server = TestServer::start_with(|config| config.server.shutdown_grace_ms = 600_000).await;
    server.create("docs").await;
    server.insert(0..3).await;
    let web = server.web();
    let (mut idle, mut busy) = (web.connect().await, web.connect().await);
    web.send_on(&mut idle, "GET /v1/collections", "").await.ok();
    let head = web.with("expect", "100-continue").head(DELETE, ALL.len());
    busy.write_all(head.as_bytes()).await.unwrap();
    assert_eq!(Answer::read(&mut busy).await.status, 100, "the gate has let it in");
    let TestServer { running, channel, directory: _kept } = server;
    drop(channel);
    let stopping = tokio::spawn(running.shutdown());
    assert_eq!(idle.read(&mut [0]).await.unwrap(), 0);
    web.send("GET /v1/collections", "").await.fails(503, "shutting down");
    busy.write_all(ALL.as_bytes()).await.unwrap();
    assert_eq!(Answer::read(&mut busy).await.ok()["deleted"], 3);
    stopping.await.unwrap();
}

#[tokio::test]
async fn a_stop_cuts_off_what_outlasts_its_grace() {
    let server = TestServer::start_with(|config| {
        (config.server.shutdown_grace_ms, config.limits.receive_timeout_ms) = (100, 600_000);
    })
    .await;
    let web = server.web().with("expect", "100-continue");
    let mut busy = web.connect().await;
    busy.write_all(web.head(DELETE, ALL.len()).as_bytes()).await.unwrap();
    assert_eq!(Answer::read(&mut busy).await.status, 100);
    server.running.shutdown().await;
    assert_eq!(busy.read(&mut [0]).await.unwrap(), 0);
}
