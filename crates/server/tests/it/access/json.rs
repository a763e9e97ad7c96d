//! Every path of the HTTP port against callers who lack its right; cookies; row rules.

use super::rights::{LISTS, ROLES, needed};
use super::tls::Authority;
use super::{Guarded, audit, on};
use crate::json::{Web, ids};
use crate::serving::TestServer;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use vicinal_client::proto::{self as v1, Right};
use vicinal_config::ClientCertificates;
use vicinal_types::{SystemClock, TestClock};

/// The right of a path, written apart from the server's table, and a body about `docs`.
fn short_path(method: &str, path: &str) -> (Right, Value) {
    let rows = json!({ "rows": [{ "id": 1, "v": [1, 0, 0, 0], "year": 1 }] });
    match (method, path.rsplit('/').next().unwrap()) {
        (_, "session") => (Right::Unspecified, json!({})),
        ("get", _) | (_, "scroll" | "count" | "export" | "aggregate") => (Right::Read, json!({})),
        ("put", _) | (_, "collections") => (Right::Manage, declaration()),
        ("delete", _) => (Right::Manage, json!({})),
        (_, "insert" | "upsert" | "update") => (Right::Write, rows),
        (_, "delete") => (Right::Write, json!({ "ids": [1] })),
        (_, "drop_tenant") => (Right::Write, json!({ "key": 1 })),
        (_, "tenants" | "changes") => (Right::Read, json!({})),
        (_, "flush") => (Right::Write, json!({})),
        (_, "get") => (Right::Read, json!({ "ids": [1] })),
        (_, "search" | "explain") => (Right::Read, json!({ "vector": [1, 0, 0, 0] })),
        (_, "search_batch") => (Right::Read, json!({ "queries": [{ "id": 1 }] })),
        (_, "analyze") => (Right::Read, json!({ "text": "x" })),
        _ => panic!("say which right {method} {path} needs"),
    }
}

fn declaration() -> Value {
    json!({
        "collection": "docs",
        "vectors": [{ "name": "v", "dimension": 4, "metric": "l2" }],
        "columns": [{ "name": "word", "type": "string", "nullable": true }, { "name": "year", "type": "int64" }],
    })
}

/// Fills the fields of a call's message that name its object.
fn about_docs(method: &str, fields: &Value, snapshot: &str) -> Value {
    let vectors = json!([{ "name": "v", "dimension": 4, "metric": "METRIC_L2" }]);
    let filled = fields.as_object().unwrap().iter().filter_map(|(name, schema)| {
        let value = match name.as_str() {
            "collection" | "newName" => json!("docs"),
            "database" if method.ends_with("Database") => json!("docs"),
            "database" if ROLES.contains(&method) => json!("site"),
            "collections" => json!(["docs"]),
            "alias" => json!("current"),
            "snapshot" => json!(snapshot),
            "spec" => json!({ "name": "docs", "vectors": vectors }),
            "search" => json!({ "collection": "docs", "k": 1, "vector": { "floats": { "values": [1, 0, 0, 0] } } }),
            "column" if schema.get("$ref").is_some() => json!({ "name": "word", "type": "SCALAR_TYPE_STRING" }),
            _ => return None,
        };
        Some((name.clone(), value))
    });
    Value::Object(filled.collect())
}

#[tokio::test]
async fn every_path_refuses_nobody_a_lower_right_and_the_right_elsewhere() {
    let it = Guarded::start(Arc::new(SystemClock), |config| config.mcp.enabled = true).await;
    let web = it.server.web();
    let mut here = vec![web.key(&it.key("none", &[]).await)];
    for right in [Right::Read, Right::Write, Right::Manage, Right::Admin] {
        let scope = if right == Right::Admin { "*" } else { "docs" };
        let grants = [scope, "current", "docs/*", "site/*"].map(|to| on(right, to));
        here.push(web.key(&it.key(&format!("{right:?}"), &grants).await));
    }
    let elsewhere = ["others", "shop/*", "shop/docs"].map(|to| on(Right::Admin, to));
    let elsewhere = web.key(&it.key("else", &elsewhere).await);
    let (document, mut walked) = (web.send("GET /openapi.json", "").await.ok(), 0);
    let paths = document["paths"].as_object().unwrap().iter();
    let operations =
        paths.flat_map(|(path, all)| all.as_object().unwrap().iter().map(move |of| (path, of)));
    for (path, (method, operation)) in
        operations.filter(|(_, of)| of.1["operationId"] != "sign_out")
    {
        here[4].declare("docs", declaration()).await;
        it.admin.set_alias("current", "docs").await.unwrap();
        let rpc = operation["x-rpc"].as_str().unwrap().split_once('.').unwrap();
        if rpc.1 == "ListDatabases" {
            it.admin.create_database("docs").await.unwrap();
        }
        let (right, body) = if path.starts_with("/v1/") {
            short_path(method, path)
        } else {
            let snapshot =
                if rpc.0 == "Snapshots" { it.snapshot("docs").await } else { String::new() };
            let input =
                operation["requestBody"]["content"]["application/json"]["schema"]["$ref"].as_str();
            let fields = &document.pointer(&input.unwrap()[1..]).unwrap()["properties"];
            (needed(rpc.0, rpc.1), about_docs(rpc.1, fields, &snapshot))
        };
        let line = format!("{} {}", method.to_uppercase(), path.replace("{collection}", "docs"));
        let send = async |caller: &Web| caller.send(&line, body.to_string()).await;
        let right = right as usize;
        assert_eq!(web.send(&line, "not read").await.status, 401, "{line}");
        for lower in &here[..right] {
            assert_eq!(send(lower).await.status, 403, "{line}");
        }
        let (far, near) = (send(&elsewhere).await, send(&here[right]).await);
        assert!(![401, 403, 405, 415, 500].contains(&near.status), "{line}: {}", near.text());
        if LISTS.contains(&rpc.1) {
            assert!(
                !far.ok().to_string().contains("docs") && near.text().contains("docs"),
                "{line}"
            );
        } else if right > 0 && rpc.1 != "DescribeStandby" {
            assert_eq!(far.status, 403, "{line}: {}", far.text());
        }
        walked += 1;
    }
    assert!(walked >= 85, "{walked}");
    for line in ["GET /v1/sample", "POST /mcp"] {
        assert_eq!(web.send(line, "").await.status, 401, "{line}");
    }
}

#[tokio::test]
async fn a_row_rule_and_the_audit_log_hold_on_short_paths_and_for_tools() {
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        (config.mcp.enabled, config.mcp.writes) = (true, true);
        config.audit.writes = vec!["docs".parse().unwrap()];
    })
    .await;
    let rule = v1::Grant { rows: Some("year < 3".into()), ..on(Right::Write, "docs") };
    let tenant = it.server.web().key(&it.key("tenant", &[rule]).await);
    assert_eq!(ids(&tenant.ok("docs/search", json!({ "id": 2 })).await["hits"]), ["2", "1", "0"]);
    tenant.ask("docs/search", json!({ "id": 4 })).await.fails(404, "no row with the id 4");
    assert_eq!(ids(&tenant.ok("docs/get", json!({ "ids": [4, 1] })).await["rows"]), ["1"]);
    assert_eq!(tenant.ok("docs/aggregate", json!({})).await["count"], 3);
    assert!(!tenant.ask("docs/export", json!({})).await.text().contains("word 4"));
    let described =
        tenant.tool("describe_collection", json!({ "collection": "docs" })).await.unwrap();
    assert_eq!(
        (&described["rows"], &described["columns"][0]["example_values"]),
        (&json!(3), &json!(["word 0", "word 2"]))
    );
    assert!(tenant.tool("doctor", json!({})).await.unwrap_err().contains("admin"));
    assert_eq!(
        tenant.tool("delete", json!({ "collection": "docs", "ids": [1, 4] })).await.unwrap()["deleted"],
        1
    );
    let elsewhere = it.server.web().key(&it.key("else", &[on(Right::Read, "others")]).await);
    elsewhere.ask("docs/delete", json!({ "ids": [1] })).await.fails(403, "write");
    let grant = json!({ "grant": { "scope": "*" }, "role": "else" }).to_string();
    elsewhere.send("POST /vicinal.v1.Access/GrantRight", grant).await.fails(403, "admin");
    it.key("last", &[]).await;
    let lines = audit::lines(&it.server.directory.path().join("data/audit"));
    for expected in [
        "key:tenant Rows.Delete OK default/docs 1",
        "key:else Rows.Delete PERMISSION_DENIED",
        "key:else Access.GrantRight PERMISSION_DENIED role else",
    ] {
        assert!(lines.iter().any(|line| line.starts_with(expected)), "{expected}: {lines:#?}");
    }
}

#[tokio::test]
async fn a_cookie_ends_with_its_time_or_its_credential() {
    let clock = Arc::new(TestClock::default());
    let it = Guarded::start(clock.clone(), |config| {
        config.http.origins = vec!["http://app.test".into()]
    })
    .await;
    let (web, key) = (it.server.web(), it.key("app", &[on(Right::Read, "docs")]).await);
    let user = v1::CreateUserRequest {
        name: "ada".into(),
        password: Some("long password".into()),
        ..Default::default()
    };
    it.admin.create_user(user).await.unwrap();
    let by_password =
        |text: &str| web.with("authorization", &format!("Basic {}", STANDARD.encode(text)));
    let sign_in = async |caller: Web| {
        let answer = caller.send("POST /v1/session", "").await;
        let (cookie, options) = answer.header("set-cookie").unwrap().split_once("; ").unwrap();
        assert_eq!(options, "Path=/; Max-Age=43200; HttpOnly; SameSite=Strict");
        (web.with("cookie", &format!("other=ü; {cookie}")), cookie.to_owned())
    };
    let caller = async |web: &Web| {
        let answer = web.send("GET /v1/session", "").await;
        if answer.status == 401 { Value::Null } else { answer.ok()["caller"].take() }
    };
    let wrong = by_password("ada:wrong password").send("POST /v1/session", "").await;
    assert_eq!((wrong.status, wrong.header("set-cookie")), (401, None));
    let ((ada, text), (app, _)) =
        (sign_in(by_password("ada:long password")).await, sign_in(web.key(&key)).await);
    assert_eq!([caller(&ada).await, caller(&app).await], ["user:ada", "key:app"]);
    assert_eq!(app.ok("docs/count", json!({})).await["count"], 10);
    assert_eq!(
        ada.send("POST /v1/session", "").await.header("set-cookie"),
        None,
        "it is not prolonged"
    );
    assert!(caller(&ada.with("origin", "http://app.test")).await.is_null());
    assert!(caller(&web.with("cookie", &text.replace(":ada:", ":ada:9"))).await.is_null());

    let changed = json!({ "password": "other password" }).to_string();
    by_password("ada:long password")
        .send("POST /vicinal.v1.Access/ChangePassword", changed)
        .await
        .ok();
    it.admin.drop_key("app").await.unwrap();
    assert!(caller(&ada).await.is_null() && caller(&app).await.is_null());
    let (ada, _) = sign_in(by_password("ada:other password")).await;
    clock.advance(Duration::from_secs(12 * 3_600 - 1));
    assert_eq!(caller(&ada).await, "user:ada");
    clock.advance(Duration::from_secs(2));
    assert!(caller(&ada).await.is_null());
    assert!(
        ada.send("DELETE /v1/session", "")
            .await
            .header("set-cookie")
            .unwrap()
            .contains("Max-Age=0")
    );
}

#[tokio::test]
async fn a_copy_of_a_cookie_neither_outlives_its_session_nor_takes_its_account() {
    let it = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    let (name, password) = ("ada".into(), Some("long password".into()));
    it.admin
        .create_user(v1::CreateUserRequest { name, password, ..Default::default() })
        .await
        .unwrap();
    let (web, basic) = (it.server.web(), format!("Basic {}", STANDARD.encode("ada:long password")));
    let sign_in = async || {
        let answer = web.with("authorization", &basic).send("POST /v1/session", "").await;
        web.with("cookie", answer.header("set-cookie").unwrap().split_once("; ").unwrap().0)
    };
    let (copy, other) = (sign_in().await, sign_in().await);
    assert!(copy.send("DELETE /v1/session", "").await.status < 300);
    assert_eq!(copy.send("GET /v1/session", "").await.status, 401);

    let change = async |old: &str| {
        let body = json!({ "password": "other password", "oldPassword": old }).to_string();
        other.send("POST /vicinal.v1.Access/ChangePassword", body).await
    };
    change("").await.fails(403, "old_password");
    change("wrong password").await.fails(403, "the old password is wrong");
    change("long password").await.ok();
}

#[tokio::test]
async fn a_proxy_on_the_same_machine_does_not_open_the_metrics() {
    for is_open in [true, false] {
        let it = Guarded::start(Arc::new(SystemClock), |config| {
            config.metrics.open_on_loopback = is_open
        })
        .await;
        let status = async |web: Web| web.send("GET /metrics", "").await.status;
        assert_eq!(status(it.server.web()).await, if is_open { 200 } else { 401 });
        for header in ["x-forwarded-for", "forwarded", "via", "x-real-ip"] {
            assert_eq!(status(it.server.web().with(header, "192.0.2.1")).await, 401, "{header}");
        }
    }
}

#[tokio::test]
async fn a_port_with_tls_serves_json_only_over_it() {
    let authority = Authority::new("ours");
    let server =
        TestServer::start_with(|config| authority.configure(config, ClientCertificates::Optional))
            .await;
    let web = server.web();
    for line in ["GET /v1/collections", "GET /console/"] {
        web.send(line, "").await.fails(400, "https://");
    }
    let stream = authority.handshake(server.running.http_addr(), &rustls::version::TLS13).await;
    let mut stream = tokio::io::BufReader::new(stream);
    let key = json!({ "name": "root", "roles": ["admin"] }).to_string();
    let key = web.send_on(&mut stream, "POST /vicinal.v1.Access/CreateKey", key).await.ok();
    let signed_in =
        web.key(key["secret"].as_str().unwrap()).send_on(&mut stream, "POST /v1/session", "").await;
    assert!(signed_in.header("set-cookie").unwrap().ends_with("; Secure"));
}

#[tokio::test]
async fn a_plain_port_for_metrics_is_no_way_around_certificates() {
    let authority = Authority::new("ours");
    let server = TestServer::start_with(|config| {
        authority.configure(config, ClientCertificates::Required);
        config.http.tls = Some(Default::default());
    })
    .await;
    server.web().send("GET /v1/collections", "").await.fails(403, "client certificate");
    assert_eq!(server.http("/metrics").await.0, 200);
}

#[tokio::test]
async fn a_tool_runs_for_a_caller_who_has_waited_as_told_90() {
    let by_requests = v1::KeyLimits { requests_per_s: Some(1.0), ..Default::default() };
    let by_bytes = v1::KeyLimits { bytes_per_s: Some(100.0), ..Default::default() };
    // Without limits of the key, the collection has them.
    for limits in [Some(by_requests), Some(by_bytes), None] {
        let clock = Arc::new(TestClock::default());
        let it = Guarded::start(clock.clone(), |config| {
            config.mcp.enabled = true;
            let requests_per_s = limits.is_none().then_some(1.0);
            let quota = vicinal_types::Quota { requests_per_s, ..Default::default() };
            config.quotas.collections.insert("slow".to_owned(), quota);
        })
        .await;
        let key = async |request| it.server.web().key(&it.admin.create_key(request).await.unwrap());
        let vectors = json!({ "vectors": declaration()["vectors"] });
        key(super::new_key("maker", "admin")).await.declare("slow", vectors).await;
        clock.advance(Duration::from_secs(10));
        let web = key(v1::CreateKeyRequest { limits, ..super::new_key("agent", "reader") }).await;
        for tool in ["count", "describe_collection", "describe_collection", "count"] {
            let arguments = json!({ "collection": "slow" });
            web.tool(tool, arguments.clone()).await.unwrap();
            let params = json!({ "name": tool, "arguments": arguments });
            let call =
                json!({ "jsonrpc": "2.0", "id": "x", "method": "tools/call", "params": params });
            let refusal = web.send("POST /mcp", call.to_string()).await;
            let answer = vicinal_types::parse_json(&refusal.bytes).unwrap();
            assert_eq!(answer["id"], "x", "{answer}");
            let fields = if limits.is_some() {
                assert_eq!((refusal.status, &answer["error"]["code"]), (429, &json!(-32_000)));
                &answer["error"]["data"]
            } else {
                &answer["result"]["_meta"]["vicinal/error"]
            };
            assert_eq!(fields["reason"], "RATE_LIMITED", "{answer}");
            clock.advance(Duration::from_millis(fields["retry_after_ms"].as_u64().unwrap()));
        }
    }
}
