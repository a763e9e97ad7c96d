//! Grows each list, text and nesting of each request, and holds the server's memory and time against
//! the request's size. The requests come from the schemas, so a new field is covered by itself.
//!
//! `make test` takes a [sample](super::sample), and `make hunt` all of them.

use super::grown_protobuf::{self, Grown};
use super::lateness::Lateness;
use super::neighbour::Neighbour;
use super::sample::{self, Sample};
use super::{PATIENCE, Small, grown_json, send_within};
use serde_json::Value;
use std::io::Write as _;
use std::time::Duration;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Code, Request};
use vicinal_milvus::Undecoded;

/// `make test` sends one in so many requests, of so many bytes.
const SAMPLE_EVERY: usize = 41;
const USUAL_BYTES: usize = 192 << 10;

/// Every sample has the requests of these paths whose names begin so. They are among the costliest.
const ALWAYS: [(&str, &str); 3] = [
    ("Search/Explain", "search.query.inputs empty"),
    ("MilvusService/AlterCollection", ""),
    ("MilvusService/FlushAll", "flush_targets empty"),
];

/// A request may raise the server's memory by a base and by a multiple of its size, up to a ceiling.
const BASE_BYTES: u64 = 48 << 20;
const BYTES_PER_BYTE: u64 = 400;
const CEILING_BYTES: u64 = 512 << 20;

/// The same for its CPU time. They allow for a server that is not optimised.
const BASE_TIME: Duration = Duration::from_millis(1_500);
const TIME_PER_BYTE: Duration = Duration::from_micros(10);

fn setting(name: &str, usual: usize) -> usize {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(usual)
}

/// Sends a sample of the requests. `send` fails if the answer tells of a fault in the server.
fn hunt(
    door: &str,
    mut small: Small,
    all: &[Grown],
    send: impl Fn(&Small, &str, Vec<u8>, Duration) -> Result<(), String>,
) {
    let every = setting("VICINAL_HUNT_EVERY", SAMPLE_EVERY).max(1);
    let size = setting("VICINAL_HUNT_BYTES", USUAL_BYTES);
    let (mut findings, mut most) = (Vec::new(), (0, String::new()));
    // Its times are figures to read, and mean nothing beside other tests.
    let mut neighbour = std::env::var_os("VICINAL_HUNT_EVERY").map(|_| Neighbour::default());
    let mut lateness = neighbour.as_ref().map(|_| Lateness::default());
    let say = |line: &str| writeln!(std::io::stderr(), "{line}").expect("somebody reads it");
    let sample = Sample::new(door, every as u64);
    let is_taken = |of: &&Grown| {
        let is_named =
            |(path, name): &(&str, &str)| of.path.ends_with(path) && of.name.starts_with(name);
        sample.has(of) || ALWAYS.iter().any(is_named)
    };
    for Grown { path, name, make } in all.iter().filter(is_taken) {
        small.declare();
        let request = make(size);
        let len = u32::try_from(request.len()).expect("a message");
        let title = format!("{path} {name}");
        let (outcome, bytes, time) = small.cost(|| match &mut neighbour {
            Some(other) => other.beside(&small, &title, || send(&small, path, request, PATIENCE)),
            None => send(&small, path, request, PATIENCE),
        });
        let is_alive = small.send("GET", "/healthz", b"").0 == 200;
        let outcome = if is_alive { outcome } else { Err("and ended the server".into()) };
        if !is_alive {
            small = Small::start();
        }
        if let Some(lateness) = lateness.as_mut().filter(|_| is_alive) {
            let request = make(size);
            lateness
                .measure(&small, (&title, time), |within| _ = send(&small, path, request, within));
        }
        let bytes_max = (BASE_BYTES + BYTES_PER_BYTE * u64::from(len)).min(CEILING_BYTES);
        let line = format!("{title}: {len} bytes took {bytes} bytes and {time:?}");
        if bytes > bytes_max || time > BASE_TIME + TIME_PER_BYTE * len || outcome.is_err() {
            findings.push(format!("{line} {:.200}", outcome.err().unwrap_or_default()));
            findings.last().inspect(|finding| say(finding));
        }
        most = most.max((bytes, line));
    }
    say(&format!("one in {every} of {} requests; the most memory: {}", all.len(), most.1));
    neighbour.map(Neighbour::report).inspect(|report| say(report));
    lateness.map(Lateness::report).inspect(|report| say(report));
    assert_eq!(findings, [""; 0], "with VICINAL_HUNT_SEED={}", sample.seed);
    if sample.every == 1 && std::env::var("UPDATE").is_ok_and(|value| value == "1") {
        sample::record(door, all);
    }
}

fn hunt_grpc(door: &str, descriptors: &[u8]) {
    let (small, all) = (Small::start(), grown_protobuf::requests(descriptors));
    assert!(all.len() > 500, "{} requests", all.len());
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    hunt(door, small, &all, |small, path, message, timeout| {
        runtime.block_on(async {
            let mut grpc = tonic::client::Grpc::new(small.server.channel())
                .max_decoding_message_size(usize::MAX);
            grpc.ready().await.map_err(|error| error.to_string())?;
            let path = PathAndQuery::try_from(path).expect("a path");
            let mut request = Request::new(message);
            request.set_timeout(timeout);
            match grpc.unary(request, path, Undecoded).await {
                Err(status)
                    if status.code() == Code::Internal && !status.message().contains("decode") =>
                {
                    Err(status.to_string())
                }
                Ok(_) | Err(_) => Ok(()),
            }
        })
    });
}

fn hunt_http(door: &str, small: Small, all: &[Grown]) {
    assert!(all.len() > 100, "{} requests", all.len());
    hunt(door, small, all, |small, path, body, timeout| {
        let line = path.split_once(' ').expect("a method and a path");
        match send_within(small.server.http_address(), line, &body, timeout) {
            (500, answer) => Err(answer),
            _ => Ok(()),
        }
    });
}

pub(super) fn json_of((status, text): (u16, String)) -> Value {
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{status} {text:.200}: {error}"))
}

#[test]
fn no_grown_request_of_grpc_costs_too_much() {
    hunt_grpc("grpc", vicinal_api::DESCRIPTORS);
}

#[test]
fn no_grown_request_of_milvus_costs_too_much() {
    hunt_grpc("milvus", vicinal_milvus::proto::DESCRIPTORS);
}

#[test]
fn no_grown_request_of_http_costs_too_much() {
    let small = Small::start();
    let all = grown_json::requests(&json_of(small.send("GET", "/openapi.json", b"")));
    hunt_http("http", small, &all);
}

#[test]
fn no_grown_call_of_a_tool_costs_too_much() {
    let (small, list) = (Small::start(), br#"{"jsonrpc":"2.0","id":1,"method":"tools/list"}"#);
    let all = grown_json::tool_calls(&json_of(small.send("POST", "/mcp", list)));
    hunt_http("mcp", small, &all);
}
