//! Cursors that releases gave out. Their callers still hold them, and their nodes expect the same.
//!
//! Each line of `cursors.jsonl` has a feature level, a search, and the cursor behind its first page.
//! Those up to level 16 are from 0.35.0. At level 14, text indexes have the first analysis. No line
//! ever changes, and a new one gets its cursor from the test's failure with a release as `BINARY`.

use crate::process::{Server, Setup, until};
use serde_json::{Value, json};
use std::io::{Read as _, Write as _};
use std::path::Path;
use vicinal_client::{
    CollectionSpec, ElementType, Metric, MultiSpec, Rows, ScalarType, SparseSpec, SparseVector,
    TextSpec, VectorType, Vectors,
};

const CASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/e2e/golden/cursors.jsonl");

/// Starts a server that holds a feature level, and has six rows.
async fn start(directory: &Path, level: u32) -> Server {
    let server = Setup::new(directory).start();
    let client = server.client().await;
    client.hold_level(Some(level)).await.expect("a level");
    let vector = VectorType::new(2, ElementType::F32, Metric::InnerProduct).expect("a type");
    let mut spec = CollectionSpec::new("pages")
        .vector("v", vector)
        .sparse_column(SparseSpec::new("terms"))
        .multi_column(MultiSpec::new("tokens", vector))
        .column("title", ScalarType::String)
        .column("body", ScalarType::String)
        .column("price", ScalarType::Float64)
        .text_index(TextSpec::new("text").column("title").column("body").language("english"))
        .text_index(TextSpec::new("code").column("title").split_code().keep_accents().b(1.0));
    if level >= 16 {
        let shop = TextSpec::new("shop").column("body").split_products().stop_words("english", &[]);
        spec = spec.text_index(shop.synonyms(&["dogs", "hound", "best friend"], &[]));
    }
    client.create(spec).await.expect("a collection");
    for id in 1..=6_u8 {
        let row = Rows::new([i64::from(id)])
            .vectors("v", &[f32::from(id), 1.0])
            .vectors("terms", SparseVector::from([(7, f32::from(id))]))
            .vectors("tokens", Vectors::multi(vec![1], vec![f32::from(id), 1.0]))
            .column("title", vec!["readFile Café 向量 हिन्दी"])
            .column("body", vec!["The dogs played with MT-1023. ".repeat(id.into()).as_str()])
            .column("price", vec![f64::from(id)]);
        client.collection("pages").insert(row).await.expect("a row");
    }
    server
}

/// Asks for three rows, and returns the answer or the error.
fn page(server: &Server, search: &Value, cursor: &Value) -> Value {
    let mut body = search.clone();
    body["k"] = 3.into();
    body["cursor"] = cursor.clone();
    let body = body.to_string();
    let head = "Host: localhost\r\nConnection: close\r\nContent-Type: application/json";
    let request = format!(
        "POST /v1/collections/pages/search HTTP/1.1\r\n{head}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut stream = std::net::TcpStream::connect(server.http_address()).expect("a connection");
    stream.write_all(request.as_bytes()).expect("a request");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    serde_json::from_str(answer.split_once("\r\n\r\n").expect("a body").1).expect("JSON")
}

fn cases(level: u32) -> Vec<Value> {
    let text = std::fs::read_to_string(CASES).expect("a text");
    let all = text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let cases = Vec::from_iter(all.filter(|case| case["level"] == level));
    assert!(!cases.is_empty(), "no case has level {level}");
    cases
}

/// Expects that the server gives out the cursors of a level, and takes them back.
fn check_cursors(server: &Server, level: u32) {
    let mut others = Vec::new();
    for mut case in cases(level) {
        let first = page(server, &case["search"], &json!(""));
        assert!(first["next"].is_string(), "{case}: {first}");
        if first["next"] != case["cursor"] {
            case["cursor"] = first["next"].clone();
            others.push(case.to_string());
        }
        check_walk(server, &case);
    }
    assert!(others.is_empty(), "these cursors differ:\n{}", others.join("\n"));
}

/// Expects that a case's cursor leads to the rows that the first page lacks.
fn check_walk(server: &Server, case: &Value) {
    let mut ids = Vec::new();
    for cursor in [&json!(""), &case["cursor"]] {
        let answer = page(server, &case["search"], cursor);
        let hits = answer["hits"].as_array().unwrap_or_else(|| panic!("{case}: {answer}"));
        ids.extend(hits.iter().map(|hit| hit["id"].to_string().replace('"', "")));
    }
    ids.sort_unstable();
    assert_eq!(ids.concat(), "123456", "{case}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cursors_of_0_35_0_work_during_an_upgrade_and_after_it() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = start(directory.path(), 16).await;
    check_cursors(&server, 16);
    server.client().await.upgrade_cluster().await.expect("the highest level");
    cases(16).iter().for_each(|case| check_walk(&server, case));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn issue_90_a_cursor_works_until_its_index_is_built_anew_and_the_error_says_so() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = start(directory.path(), 14).await;
    check_cursors(&server, 14);
    server.client().await.upgrade_cluster().await.expect("the highest level");
    for case in cases(14) {
        if case["search"]["text"].is_null() {
            check_walk(&server, &case);
            continue;
        }
        let refusal = until("the index is built anew", || {
            let answer = page(&server, &case["search"], &case["cursor"]);
            answer["hits"].is_null().then(|| answer.to_string())
        });
        assert!(refusal.contains("built anew"), "{refusal}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cursor_tells_a_new_index_from_another_search() {
    let directory = tempfile::tempdir().expect("a directory");
    let server = start(directory.path(), 17).await;
    check_cursors(&server, 17);
    let search = json!({"text": "file", "text_index": "code"});
    let cursor = page(&server, &search, &json!(""))["next"].take();
    for (key, value) in
        [("text", json!("read")), ("prefix", json!(true)), ("filter", json!("id > 0"))]
    {
        let mut other = search.clone();
        other[key] = value;
        let refusal = page(&server, &other, &cursor).to_string();
        assert!(refusal.contains("repeat the query and the filter"), "{refusal}");
    }
    let pages = server.client().await.collection("pages");
    pages.drop_text_index("code").await.expect("it was there");
    pages.add_text_index(TextSpec::new("code").column("title")).await.expect("an index");
    let refusal = page(&server, &search, &cursor).to_string();
    assert!(refusal.contains("since text index `code` was built anew"), "{refusal}");
}
