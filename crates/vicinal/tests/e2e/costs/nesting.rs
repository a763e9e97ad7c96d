//! Input that is nested to any depth is refused at every door, and the server lives.
//!
//! These tests ask the program itself. One feature of one dependency can take a decoder's limit from
//! all of it, which no test of a single crate would see.

use super::grown_json::{self, nested_in_strings};
use super::grown_protobuf::{self, entry, nested};
use super::hunt::json_of;
use super::{Small, send};
use crate::process::write_file;
use prost::Message as _;
use serde_json::json;
use std::collections::BTreeSet;
use tonic::Request;
use vicinal_milvus::Undecoded;

/// Far more levels than a stack has room for, and fewer than a filter may have tokens.
const LEVELS: usize = 9_000;

/// Bytes of the grown requests.
const BYTES: usize = 60_000;

/// Each of these bytes opens a group in the field 2047, which no message has.
const GROUP: [u8; 2] = [0xfb, 0x7f];

const TOO_DEEP: &str = "recursion limit";

type Grpc = tonic::client::Grpc<tonic::transport::Channel>;

/// Sends bytes as a gRPC message. Returns the answers and the status of a failure as text, since
/// Milvus' protocol and the stream of calls have their failures within the answer.
async fn call(grpc: &mut Grpc, path: &str, message: Vec<u8>) -> String {
    grpc.ready().await.expect("the server lives");
    let mut text = String::new();
    let reading = async {
        let path = path.parse().expect("a path");
        let mut answers = grpc.server_streaming(Request::new(message), path, Undecoded).await?;
        while let Some(answer) = answers.get_mut().message().await? {
            text += &String::from_utf8_lossy(&answer);
        }
        Ok::<(), tonic::Status>(())
    };
    if let Err(status) = reading.await {
        text += &format!("{:?}: {}", status.code(), status.message());
    }
    text
}

fn grpc_of(small: &Small) -> Grpc {
    Grpc::new(small.server.channel())
}

#[track_caller]
fn check_alive(small: &Small, after: &str) {
    assert_eq!(
        small.send("GET", "/healthz", b"").0,
        200,
        "the server has ended after {after:.200}"
    );
}

/// Conditions that nest in each of the ways that the two filter languages have in common.
fn deep_filters() -> Vec<String> {
    let within = |open: &str, inner: &str, close: &str| {
        format!("{}{inner}{}", open.repeat(LEVELS), close.repeat(LEVELS))
    };
    vec![
        within("(1 + ", "id", ")") + " == 1",
        within("", "id", " + id") + " == 1",
        within("- ", "id", "") + " == 1",
        within("not (id == 1 or ", "id == 2", ")"),
        format!("id in {}", within("[", "1", "]")),
    ]
}

#[tokio::test]
async fn a_message_may_have_100_levels_and_no_more_89() {
    let small = Small::start();
    let mut grpc = grpc_of(&small);
    let mut search = async |levels: usize| {
        // The field `query`, and the `inputs` within it.
        let request = [entry(2, b"c"), entry(17, &nested(&[6], levels - 1))].concat();
        call(&mut grpc, "/vicinal.v1.Search/Search", request).await
    };
    let decoded = search(100).await;
    assert!(decoded.starts_with("InvalidArgument") && !decoded.contains(TOO_DEEP), "{decoded}");
    for levels in [101, 3_000, 1_000_000] {
        let refused = search(levels).await;
        assert!(refused.starts_with("InvalidArgument") && refused.contains(TOO_DEEP), "{refused}");
        assert!(refused.len() < 500, "{refused}");
    }
}

#[tokio::test]
async fn every_message_that_can_nest_is_refused_by_every_rpc_89() {
    let small = Small::start();
    let mut grpc = grpc_of(&small);
    let all = [vicinal_api::DESCRIPTORS, vicinal_milvus::proto::DESCRIPTORS];
    let all = Vec::from_iter(all.into_iter().flat_map(grown_protobuf::requests));
    let nesting = Vec::from_iter(all.iter().filter(|grown| grown.name.ends_with(" nested")));
    assert!(nesting.len() > 50, "{} requests", nesting.len());
    for grown in nesting {
        let answer = call(&mut grpc, &grown.path, (grown.make)(BYTES)).await;
        let is_clear = answer.contains("deeper than 100 levels") && answer.len() < 500;
        assert!(is_clear, "{} {}: {answer:.300}", grown.path, grown.name);
    }
    let paths = BTreeSet::from_iter(all.iter().map(|grown| grown.path.as_str()));
    for path in paths {
        let answer = call(&mut grpc, path, GROUP.repeat(LEVELS)).await;
        // Milvus' calls that are not served never read their message.
        let is_unread = path.starts_with("/milvus") && !answer.is_empty();
        assert!(answer.contains(TOO_DEEP) || is_unread, "{path}: {answer:.300}");
    }
    let answer = call(&mut grpc, "/grpc.health.v1.Health/Check", GROUP.repeat(200)).await;
    assert!(answer.contains(TOO_DEEP), "{answer}");
    // Reflection only ends its stream.
    let reflection = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
    call(&mut grpc, reflection, GROUP.repeat(LEVELS)).await;
    check_alive(&small, reflection);
}

#[tokio::test]
async fn the_stream_of_calls_refuses_deep_calls_and_deep_messages_89() {
    let small = Small::start();
    let mut grpc = grpc_of(&small);
    // A connection may open a stream after its first plain call.
    call(&mut grpc, "/vicinal.v1.Rows/Count", entry(2, b"c")).await;
    let deep = GROUP.repeat(LEVELS);
    let id = 1_u64.encode_to_vec();
    let carried = [id, entry(2, b"/vicinal.v1.Rows/Count"), entry(4, &deep)].concat();
    for message in [carried, deep] {
        let answer = call(&mut grpc, "/vicinal.multiplex.v1.Multiplex/Carry", message).await;
        assert!(answer.contains("recursion"), "{answer:.300}");
    }
    check_alive(&small, "a stream");
}

#[test]
fn no_value_of_http_or_mcp_nests_without_end_89() {
    let small = Small::start();
    let mut all = grown_json::requests(&json_of(small.send("GET", "/openapi.json", b"")));
    let list = br#"{"jsonrpc":"2.0","id":1,"method":"tools/list"}"#;
    all.extend(grown_json::tool_calls(&json_of(small.send("POST", "/mcp", list))));
    all.retain(|grown| grown.name.contains(" nested"));
    assert!(all.len() > 20, "{} requests", all.len());
    for grown in all {
        small.declare();
        let (method, path) = grown.path.split_once(' ').expect("a method and a path");
        let (status, answer) = small.send(method, path, &(grown.make)(4 * BYTES));
        let title = format!("{} {}", grown.path, grown.name);
        check_alive(&small, &title);
        // What nests only in strings may be a valid value.
        let is_refused =
            status == 400 || answer.contains("\"error\"") || answer.contains("isError");
        assert!(is_refused || grown.name.ends_with("in strings"), "{title}: {answer:.300}");
        assert!(status < 500, "{title}: {answer:.300}");
    }
}

#[test]
fn stages_and_trees_as_json_are_refused_at_every_depth_89() {
    let small = Small::start();
    let doors = [
        ("/v1/collections/c/search", r#"{"query":"#, r#"{"fuse":"rrf","inputs":["#),
        ("/vicinal.v1.Search/Search", r#"{"collection":"c","query":"#, r#"{"inputs":["#),
    ];
    for (path, head, open) in doors {
        // 63 stages are the most that the parser of JSON lets through.
        for levels in [10, 62, 63, 64, LEVELS] {
            let body = format!("{head}{}{}}}", open.repeat(levels), "]}".repeat(levels));
            let (status, answer) = small.send("POST", path, body.as_bytes());
            assert_eq!(status, 400, "{path}, {levels} levels: {answer:.300}");
        }
    }
}

#[test]
fn deep_filters_and_formulas_are_refused_89() {
    let small = Small::start();
    let grpc_port = small.server.address().parse().expect("an address");
    for filter in deep_filters() {
        let (status, answer) = small.post("count", &json!({ "filter": filter }));
        assert!(status == 400 && answer.contains(" levels"), "{filter:.40}: {answer:.300}");
        let body = json!({ "collectionName": "c", "filter": filter, "limit": 1 }).to_string();
        for port in [small.server.http_address(), grpc_port] {
            let (_, answer) = send(port, "POST", "/v2/vectordb/entities/query", body.as_bytes());
            assert!(answer.contains("nested"), "{filter:.40}: {answer:.300}");
        }
    }
    let formulas = ["abs(", "(1 + ", "-("];
    for formula in formulas.map(|open| open.repeat(LEVELS) + "score" + &")".repeat(LEVELS)) {
        let (status, answer) = small.post("search", &json!({ "text": "a", "formula": formula }));
        assert!(status == 400 && answer.contains("64 levels"), "{formula:.40}: {answer:.300}");
    }
    let words = "(".repeat(LEVELS) + "a" + &")".repeat(LEVELS);
    let (status, answer) = small.post("search", &json!({ "text": words, "syntax": true }));
    assert_eq!(status, 200, "brackets that are too deep count as blanks: {answer:.300}");
}

#[tokio::test]
async fn json_cannot_hide_its_depth_in_strings_89() {
    let small = Small::start();
    let hidden = nested_in_strings(4 * BYTES);
    let rows = format!(r#"{{"rows":[{{"id":2,"vector":[1,0],"t":"b","j":{hidden}}}]}}"#);
    let (status, answer) = small.send("POST", "/v1/collections/c/upsert", rows.as_bytes());
    assert_eq!(status, 200, "the key is plain text: {answer:.300}");
    let (_, rows) = small.post("get", &json!({ "ids": [2], "columns": ["j"] }));
    assert!(rows.contains(&hidden), "{rows:.300}");
    small.server.run(&["get", "-c", "c", "2", "--columns", "j", "--json"]);

    let body = format!(r#"{{"unknown":{hidden}}}"#);
    let (_, answer) = small.send("POST", "/v2/vectordb/collections/list", body.as_bytes());
    assert!(answer.contains(r#""code":0"#), "{answer:.300}");

    let mut grpc = grpc_of(&small);
    let template = entry(5, &entry(6, &entry(1, hidden.as_bytes())));
    let values = entry(13, &[entry(1, b"x"), entry(2, &template)].concat());
    let query = [entry(3, b"c"), entry(4, b"id in {x}"), values].concat();
    let text = entry(2, hidden.as_bytes());
    for (method, message) in [("Query", query), ("RunAnalyzer", text.clone()), ("GetMetrics", text)]
    {
        call(&mut grpc, &format!("/milvus.proto.milvus.MilvusService/{method}"), message).await;
        check_alive(&small, method);
    }
}

#[test]
fn deep_yaml_is_refused_with_a_message_89() {
    let small = Small::start();
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("collection.yaml");
    let flow = "[".repeat(LEVELS) + &"]".repeat(LEVELS);
    let block = format!("\n      {}a", "- ".repeat(LEVELS));
    let cases = [
        (flow, "recursion limit"),
        (block, "deeper than 64 levels"),
        (nested_in_strings(BYTES), "no text"),
    ];
    for (words, reason) in cases {
        let text = format!(
            "collection: d\ntexts:\n  - name: text\n    columns: t\n    stop_words: {words}\n"
        );
        write_file(&file, text);
        let error = small.server.fails(&["apply", "-f", file.to_str().expect("a path")]);
        assert!(error.contains(reason) && error.len() < 1_000, "{error:.1000}");
    }
}
