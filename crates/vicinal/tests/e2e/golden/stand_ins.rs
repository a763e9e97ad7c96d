//! A data directory with the long names and keys of Milvus' clients.

use super::{check_released, kill_and_keep, setup};
use crate::process::Server;
use serde_json::{Value, json};
use std::io::{Read as _, Write as _};

/// Calls Milvus' REST API for the collection, and returns the answer's data.
fn call(server: &Server, path: &str, mut body: Value) -> Value {
    (body["dbName"], body["collectionName"]) = ("d".repeat(200).into(), "c".repeat(200).into());
    let (body, mut answer) = (body.to_string(), String::new());
    let mut stream = std::net::TcpStream::connect(server.http_address()).expect("a connection");
    let head = "Host: localhost\r\nConnection: close\r\nContent-Type: application/json";
    let request = format!(
        "POST /v2/vectordb/{path} HTTP/1.1\r\n{head}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).expect("a request");
    stream.read_to_string(&mut answer).expect("an answer");
    let mut answer: Value =
        serde_json::from_str(answer.split_once("\r\n\r\n").expect("a body").1).expect("JSON");
    assert_eq!(answer["code"], 0, "{path}: {answer}");
    answer["data"].take()
}

fn keys() -> [String; 2] {
    ["k".repeat(600), "short".to_owned()]
}

/// Leaves two rows, however often it is called.
fn upsert(server: &Server) {
    call(
        server,
        "entities/upsert",
        json!({ "data": keys().map(|id| json!({ "id": id, "vector": [1, 0] })) }),
    );
    let count = call(server, "entities/query", json!({ "outputFields": ["count(*)"] }));
    assert_eq!(count[0]["count(*)"], 2);
}

fn answers(server: &Server) -> String {
    let [databases, collections] =
        ["databases/list", "collections/list"].map(|path| call(server, path, json!({})));
    let rows = call(server, "entities/get", json!({ "id": keys(), "outputFields": ["id"] }));
    format!("{databases}\n{collections}\n{rows}\n")
}

#[test]
fn long_names_and_keys_of_released_versions_are_found() {
    check_released("stand-ins", setup, answers, upsert);
}

/// Also generates the folder `stand-ins` of a release.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_everything_with_long_names_and_keys_survives_a_kill() {
    let directory = tempfile::tempdir().expect("a directory");
    let setup = setup(directory.path());
    let server = setup.start();
    call(&server, "databases/create", json!({}));
    let declaration =
        json!({ "dimension": 2, "idType": "VarChar", "params": { "max_length": 999 } });
    call(&server, "collections/create", declaration);
    upsert(&server);
    let expected = answers(&server);
    for name in ["d".repeat(200), "c".repeat(200)].iter().chain(&keys()) {
        assert!(expected.contains(name), "{name} is not in {expected}");
    }
    kill_and_keep(server, &setup, "stand-ins", &expected).await;
    assert_eq!(answers(&setup.start()), expected);
}
