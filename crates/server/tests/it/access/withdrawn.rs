//! No call shows a read key what a get would not show now.
//!
//! A marker is planted in rows that are then withdrawn in every way. `withdrawn.json` has valid requests for
//! each call that a read key may make, and names all others. The calls come from the descriptors, so whoever
//! adds one must say there what it may show.

use super::{Guarded, on};
use crate::json::Web;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost::encoding::{bytes, uint64};
use prost_types::field_descriptor_proto::Type;
use prost_types::{FileDescriptorProto, FileDescriptorSet};
use serde_json::{Value, json};
use std::sync::Arc;
use tonic::Code;
use vicinal_client::proto::{Grant, Right};
use vicinal_gate::Rpc;
use vicinal_milvus::proto::common::Status;
use vicinal_milvus::proto::milvus::ComponentStates;
use vicinal_milvus::{RestCall, Undecoded};
use vicinal_types::SystemClock;

/// No request has it. Some have its start or a misspelling, which an index might complete.
const MARKER: &str = "xylomark";

enum Door {
    Http { line: String },
    MilvusRest { path: String },
    Milvus { method: String, input: String },
    Tool { tool: String },
}

struct Call {
    name: String,
    door: Door,
}

#[derive(Debug, PartialEq)]
enum Verdict {
    Answered,
    Denied,
    Failed,
}

struct Seen {
    verdict: Verdict,
    text: String,
}

/// What the answers of Milvus share.
#[derive(prost::Message)]
struct WithStatus {
    #[prost(message, optional, tag = "1")]
    status: Option<Status>,
}

impl Seen {
    fn of_status(status: u16, text: String) -> Self {
        let verdict = match status {
            200 => Verdict::Answered,
            403 => Verdict::Denied,
            _ => Verdict::Failed,
        };
        Self { verdict, text }
    }
}

fn table() -> Value {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/access/withdrawn.json");
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

fn milvus_files() -> Vec<FileDescriptorProto> {
    FileDescriptorSet::decode(vicinal_milvus::proto::DESCRIPTORS).unwrap().file
}

async fn calls(admin: &Web) -> Vec<Call> {
    let mut calls = Vec::new();
    let mut add = |name: &str, door| calls.push(Call { name: name.to_owned(), door });
    let document = admin.send("GET /openapi.json", "").await.ok();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let line = format!("{} {}", method.to_uppercase(), path.replace("{collection}", "c"));
            add(operation["operationId"].as_str().unwrap(), Door::Http { line });
        }
    }
    for route in Rpc::all().map(Rpc::name).filter(|name| name.starts_with('/')) {
        add(route, Door::Http { line: format!("GET {route}") });
    }
    for path in RestCall::paths() {
        add(path.trim_start_matches("/v2/vectordb/"), Door::MilvusRest { path: path.clone() });
    }
    let services = milvus_files().into_iter().flat_map(|file| file.service);
    for method in services.flat_map(|service| service.method) {
        let door = Door::Milvus { method: method.name().into(), input: method.input_type().into() };
        add(&format!("Milvus.{}", method.name()), door);
    }
    let list = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/list" }).to_string();
    for tool in admin.send("POST /mcp", list).await.ok()["result"]["tools"].as_array().unwrap() {
        let tool = tool["name"].as_str().unwrap();
        add(&format!("mcp.{tool}"), Door::Tool { tool: tool.into() });
    }
    for rpc in Rpc::all().filter(|rpc| rpc.is_ours()) {
        assert!(calls.iter().any(|call| call.name == rpc.name()), "{}", rpc.name());
    }
    calls
}

/// Encodes the fields of `given` that a message of Milvus has.
fn encode(files: &[FileDescriptorProto], kind: &str, given: &Value) -> Vec<u8> {
    let (package, name) = kind[1..].rsplit_once('.').unwrap();
    let file = files.iter().find(|file| file.package() == package).unwrap();
    let message = file.message_type.iter().find(|message| message.name() == name).unwrap();
    let mut out = Vec::new();
    for field in &message.field {
        let Some(value) = given.get(field.name()) else { continue };
        let number = field.number().cast_unsigned();
        for item in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
            if let Some(integer) = item.as_u64() {
                uint64::encode(number, &integer, &mut out);
                continue;
            }
            let content = match item.as_str() {
                Some(text) if field.r#type() == Type::Bytes => STANDARD.decode(text).unwrap(),
                Some(text) => text.into(),
                None => encode(files, field.type_name(), item),
            };
            bytes::encode(number, &content, &mut out);
        }
    }
    out
}

async fn ask_milvus(it: &Guarded, key: &str, method: &str, message: Vec<u8>) -> Seen {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("authorization", STANDARD.encode(key).parse().unwrap());
    let path = format!("/milvus.proto.milvus.MilvusService/{method}").parse().unwrap();
    let mut grpc = tonic::client::Grpc::new(it.server.channel.clone());
    grpc.ready().await.unwrap();
    let answer = match grpc.unary(request, path, Undecoded).await {
        Ok(answer) => answer.into_inner(),
        Err(refusal) => {
            let status = if refusal.code() == Code::PermissionDenied { 403 } else { 500 };
            return Seen::of_status(status, refusal.to_string());
        }
    };
    let status = match method {
        "GetComponentStates" => ComponentStates::decode(&answer[..]).unwrap().status,
        // An answer has a status, or is one.
        _ => {
            let inner = WithStatus::decode(&answer[..]).ok().and_then(|answer| answer.status);
            inner.or_else(|| Status::decode(&answer[..]).ok())
        }
    };
    let status = if status.unwrap().code == 0 { 200 } else { 500 };
    Seen::of_status(status, String::from_utf8_lossy(&answer).into_owned())
}

async fn ask(it: &Guarded, key: &str, door: &Door, request: &Value) -> Seen {
    let web = it.server.web().key(key);
    match door {
        Door::Http { line } => {
            let body = if line.starts_with('P') { request.to_string() } else { String::new() };
            let answer = web.send(line, body).await;
            Seen::of_status(answer.status, answer.text())
        }
        Door::MilvusRest { path } => {
            let answer = web.send(&format!("POST {path}"), request.to_string()).await;
            let has_failed = answer.status == 200 && answer.ok()["code"] != 0;
            Seen::of_status(if has_failed { 500 } else { answer.status }, answer.text())
        }
        Door::Milvus { method, input } => {
            ask_milvus(it, key, method, encode(&milvus_files(), input, request)).await
        }
        Door::Tool { tool } => match web.tool(tool, request.clone()).await {
            Ok(answer) => Seen::of_status(200, answer.to_string()),
            Err(text) => {
                Seen::of_status(if text.contains("lacks the right") { 403 } else { 500 }, text)
            }
        },
    }
}

/// Makes every call, and returns what is wrong. `denied` names the lists of those that the key may not make.
async fn findings(it: &Guarded, key: &str, denied: &[&str], calls: &[Call]) -> Vec<String> {
    let table = table();
    let is_in = |list: &str, name: &str| table[list].as_array().unwrap().contains(&json!(name));
    let mut findings = Vec::new();
    for Call { name, door } in calls {
        let is_denied = denied.iter().any(|list| is_in(list, name));
        let requests = table["requests"][name].as_array().cloned();
        let Some(requests) = requests.or(is_denied.then(|| vec![json!({})])) else {
            findings.push(format!("{name} is not in withdrawn.json"));
            continue;
        };
        let expected = match is_denied {
            true => Verdict::Denied,
            false if is_in("not for keys", name) => Verdict::Failed,
            false => Verdict::Answered,
        };
        for request in requests {
            let Seen { verdict, text } = ask(it, key, door, &request).await;
            if let Some(at) = text.find(MARKER) {
                findings.push(format!("{name} {request} shows {:.60}", &text[at..]));
            } else if verdict != expected {
                findings.push(format!("{name} {request} is {verdict:?}: {text:.250}"));
            }
        }
    }
    findings
}

async fn run_steps(admin: &Web, name: &str) {
    for step in table()[name].as_array().unwrap() {
        let body = step.get(1).map(Value::to_string).unwrap_or_default();
        admin.send(step[0].as_str().unwrap(), body).await.ok();
    }
}

/// `between` names the steps between planting and withdrawing.
async fn check(between: &str) {
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        config.mcp.enabled = true;
        config.mcp.writes = true;
        // A merge would take the withdrawn rows out of the indexes and statistics.
        config.flush.compaction = false;
    })
    .await;
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    for steps in ["plant", between, "withdraw"] {
        run_steps(&admin, steps).await;
    }
    let calls = calls(&admin).await;
    let rule = Grant { rows: Some("team = 'red'".into()), ..on(Right::Read, "*") };
    let mut found =
        findings(&it, &it.key("ruled", &[rule]).await, &["denied", "denied under a rule"], &calls)
            .await;
    run_steps(&admin, "withdraw from all").await;
    found.extend(
        findings(&it, &it.key("plain", &[on(Right::Read, "*")]).await, &["denied"], &calls).await,
    );
    assert!(found.is_empty(), "{}", found.join("\n"));

    let past = admin.ask("c/changes", json!({ "ago_ms": 3_600_000 })).await.text();
    for way in ["deleted", "overwritten", "updated", "expired", "moved", "dropped"] {
        assert!(past.contains(&format!("{MARKER} {way}")), "the server still has the {way} row");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_call_shows_withdrawn_rows_that_are_in_memory() {
    check("search").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_call_shows_withdrawn_rows_that_are_in_indexes() {
    check("index and search").await;
}
