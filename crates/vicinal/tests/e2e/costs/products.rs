//! Small searches whose factors are within their limits, and whose products are huge.

use super::Small;
use super::hunt::json_of;
use crate::process::write_file;
use serde_json::{Value, json};
use std::time::Duration;

const MIB: u64 = 1 << 20;

/// What the refusal of too large a search says.
const SHARE: &str = "its share of memory.limit_bytes";

/// A request, and what it may cost before it is refused.
struct Refused<'a> {
    path: &'a str,
    body: Value,
    words: &'a str,
    bytes_max: u64,
}

fn declare(small: &Small, name: &str, synonyms: &Value) {
    let declaration = json!({
        "shards": 2,
        "replicas": 1,
        "vectors": [{"name": "vector", "dimension": 2, "metric": "l2"}],
        "columns": [{"name": "t", "type": "string"}, {"name": "n", "type": "int64"}],
        "texts": [{"name": "text", "columns": ["t"], "synonyms": synonyms}],
    });
    let (status, answer) =
        small.send("PUT", &format!("/v1/collections/{name}"), declaration.to_string().as_bytes());
    assert_eq!(status / 100, 2, "{answer}");
}

/// Makes the collection `c`. All its rows have `tv`, and twenty of them `rain` in a long text.
fn fill(small: &Small, row_count: usize, synonyms: &Value) {
    declare(small, "c", synonyms);
    let text = |id: usize| if id < 20 { format!("tv rain {id:-<20000}") } else { "tv".to_owned() };
    let rows = (0..row_count).map(|id| json!({"id": id, "vector": [1, 0], "t": text(id), "n": id}));
    let (status, answer) = small.post("insert", &json!({"rows": Vec::from_iter(rows)}));
    assert_eq!(status, 200, "{answer}");
}

fn with_rows(row_count: usize) -> Small {
    let small = Small::empty(|setup| setup);
    fill(&small, row_count, &json!([]));
    small
}

fn hit_count(answer: &Value) -> usize {
    answer["hits"].as_array().unwrap_or_else(|| panic!("{answer}")).len()
}

#[track_caller]
fn check(small: &Small, Refused { path, body, words, bytes_max }: Refused<'_>) {
    let ((status, answer), bytes, _) =
        small.cost(|| small.send("POST", path, body.to_string().as_bytes()));
    assert!(answer.contains(words), "{path}: {status} {answer:.300} lacks `{words}`");
    assert!(bytes < bytes_max, "{path} took {bytes} bytes");
    assert_eq!(hit_count(&json_of(small.post("search", &json!({"text": "rain"})))), 10);
}

fn long_keys() -> Refused<'static> {
    let parameters = json!({"p": "a".repeat(1_024)});
    let body =
        json!({"text": "tv", "k": 16_000, "order_by": vec!["{p}"; 32], "parameters": parameters});
    Refused { path: "/v1/collections/c/search", body, words: SHARE, bytes_max: 384 * MIB }
}

fn many_ranges() -> Refused<'static> {
    let facet = json!({"column": "n", "bounds": Vec::from_iter(0..1_000)});
    let body = json!({"texts": vec!["rain"; 16_000], "k": 1, "facets": [facet]});
    Refused { path: "/v1/collections/c/search_batch", body, words: SHARE, bytes_max: 128 * MIB }
}

fn many_values() -> Refused<'static> {
    let facet = json!({"column": "t", "limit": 20});
    let body = json!({"texts": vec!["rain"; 4_000], "k": 1, "facets": [facet]});
    Refused { body, bytes_max: 384 * MIB, ..many_ranges() }
}

#[test]
fn the_keys_of_an_order_are_charged_while_they_grow_90() {
    let small = with_rows(16_000);
    check(&small, long_keys());
    let mut page = long_keys().body;
    page["k"] = 100.into();
    assert_eq!(hit_count(&json_of(small.post("search", &page))), 100);
}

#[test]
fn the_facets_of_a_batch_are_charged_together_90() {
    let small = with_rows(20);
    check(&small, many_ranges());
    check(&small, many_values());
    // With fewer queries, only protobuf's JSON is too large.
    for count in [2_000, 120] {
        let bounds = Vec::from_iter((0..1_000).map(|bound| json!({"intValue": bound})));
        let facet = json!({"column": "n", "bounds": bounds});
        let queries = vec![json!({"text": {"text": "rain"}}); count];
        let body = json!({"collection": "c", "queries": queries, "k": 1, "facets": [facet]});
        check(&small, Refused { path: "/vicinal.v1.Search/SearchBatch", body, ..long_keys() });
    }
}

#[test]
fn a_large_parameter_is_not_copied_for_each_facet_and_key_90() {
    let body = json!({
        "text": "rain",
        "facets": vec![json!({"column": "n", "filter": "t != {p}"}); 32],
        "order_by": vec!["{p}"; 32],
        "parameters": {"p": "a".repeat(15_000_000)},
    });
    check(&with_rows(20), Refused { body, bytes_max: 128 * MIB, ..long_keys() });
}

#[test]
fn the_searches_of_a_batch_share_their_parameters_90() {
    let small = with_rows(20);
    let body = json!({
        "texts": vec!["rain"; 1_000],
        "k": 1,
        "facets": [{"column": "n", "filter": "t != {p}"}],
        "order_by": ["{p}"],
        "parameters": {"p": "a".repeat(1_000_000)},
    });
    let (answer, bytes, _) = small.cost(|| small.post("search_batch", &body));
    assert_eq!(answer.0, 200, "{:.300}", answer.1);
    assert_eq!(json_of(answer)["results"][999]["total"], 20);
    assert!(bytes < 96 * MIB, "{bytes} bytes");
}

#[test]
fn a_repeated_word_shares_its_synonyms_90() {
    let small = Small::empty(|setup| setup);
    let others = (0..60).map(|at| format!("a{at} b{at} c{at} d{at} e{at}"));
    fill(&small, 10, &json!([Vec::from_iter(others.chain(["tv".to_owned()]))]));
    assert_eq!(small.post("search", &json!({"text": "tv"})).0, 200);
    let text = "tv ".repeat(21_000);
    let filter = vec!["has_words(text, {p})"; 256].join(" or ");
    for body in
        [json!({"text": text}), json!({"text": "tv", "filter": filter, "parameters": {"p": text}})]
    {
        let (answer, bytes, time) = small.cost(|| small.post("search", &body));
        assert_eq!(hit_count(&json_of(answer)), 10);
        assert!(
            bytes < 96 * MIB && time < Duration::from_secs(2),
            "{bytes} bytes, {time:?} of CPU"
        );
    }
    // These would take many seconds. A busy machine only lowers the time of the CPU.
    for partial_ok in [false, true] {
        let batch = json!({"texts": vec![&text; 200], "timeout_ms": 200, "partial_ok": partial_ok});
        let ((status, answer), _, time) = small.cost(|| small.post("search_batch", &batch));
        assert!(status == 504 && time < Duration::from_secs(2), "{answer:.300}, {time:?} of CPU");
    }
}

#[test]
fn the_words_of_a_group_share_it_90() {
    let small = with_rows(20);
    let group = |group| Vec::from_iter((0..60).map(|word| format!("g{group}w{word}")));
    let synonyms = json!(Vec::from_iter((0..350).map(group)));
    let ((), bytes, _) = small.cost(|| {
        for name in ["d", "e"] {
            declare(&small, name, &synonyms);
            let answer = small.send(
                "POST",
                &format!("/v1/collections/{name}/search"),
                br#"{"text": "g1w1"}"#,
            );
            assert_eq!(hit_count(&json_of(answer)), 0);
        }
    });
    assert!(bytes < 96 * MIB, "{bytes} bytes");
}

#[test]
fn a_list_is_refused_at_its_first_item_too_many_90() {
    let small = with_rows(20);
    let empty = vec![json!([]); 200_000];
    let facet = json!({"column": "n", "bounds": vec![0; 1_000_000]});
    let cases = [
        ("search", json!({"query": {"fuse": "rrf", "inputs": empty}}), "at most 16 stages"),
        ("search_batch", json!({"queries": empty}), "more than 16384 items"),
        ("search", json!({"text": "tv", "facets": [facet]}), "at most 1024 bounds"),
    ];
    for (verb, body, words) in cases {
        let path = &format!("/v1/collections/c/{verb}");
        check(&small, Refused { path, body, words, bytes_max: 32 * MIB });
    }
}

#[test]
fn the_lists_of_a_declaration_are_charged_before_they_are_read_90() {
    let small = Small::start();
    let words = "[[[[0]]]],".repeat(400_000);
    let body =
        format!(r#"{{"texts": [{{"name": "x", "columns": ["t"], "stop_words": [{words}0]}}]}}"#);
    let ((status, answer), bytes, _) =
        small.cost(|| small.send("PUT", "/v1/collections/d", body.as_bytes()));
    assert!(answer.contains(SHARE) && bytes < 48 * MIB, "{status} {answer:.300}, {bytes} bytes");
}

#[test]
fn the_titles_of_an_aggregate_are_charged_for_each_group_90() {
    let title = format!("sum({}n)", " ".repeat(1_000_000));
    let body = json!({"group_by": ["n"], "figures": [title], "limit": 1_000});
    check(&with_rows(1_000), Refused { path: "/v1/collections/c/aggregate", body, ..long_keys() });
}

#[test]
fn the_json_of_changes_is_charged_and_that_of_an_export_comes_in_small_pages_90() {
    let small = Small::empty(|setup| setup.with("MEMORY__LIMIT_BYTES", 256 * MIB));
    let column = |at| json!({"name": format!("c{at:0>127}"), "type": "float32", "default": 0.5});
    let declaration = json!({
        "vectors": [{"name": "vector", "dimension": 1, "metric": "l2"}],
        "columns": Vec::from_iter((0..100).map(column)),
    });
    assert_eq!(
        small.send("PUT", "/v1/collections/c", declaration.to_string().as_bytes()).0 / 100,
        2
    );
    let cursor = json_of(small.post("changes", &json!({})))["cursor"].take();
    let rows = Vec::from_iter((0..7_200).map(|id| json!({"id": id, "vector": [1]})));
    assert_eq!(small.post("insert", &json!({"rows": rows})).0, 200);
    let (_, refusal) = small.post("changes", &json!({"cursor": cursor}));
    assert!(refusal.contains(SHARE), "{} bytes: {refusal:.200}", refusal.len());
    let (_, exported) = small.post("export", &json!({"filter": "id < 1000"}));
    assert_eq!(exported.matches(r#"{"rows":"#).count(), 2, "13 MB of names");
    assert_eq!(exported.matches(r#""vector":["#).count(), 1_000);
}

#[test]
fn the_parameters_of_a_tenants_filter_are_sorted_out_in_one_pass_90() {
    let small = Small::empty(|setup| setup);
    let declaration = json!({
        "vectors": [{"name": "vector", "dimension": 1, "metric": "l2"}],
        "columns": [{"name": "org", "type": "int64"}],
        "shard_key": "org",
    });
    assert_eq!(
        small.send("PUT", "/v1/collections/c", declaration.to_string().as_bytes()).0 / 100,
        2
    );
    let filter = format!("org = 1 and id in [{}]", vec!["{p00000}"; 25_000].join(","));
    let parameters = Value::from_iter((0..60_000).map(|at| (format!("p{at:05}"), 1)));
    let body = json!({"filter": filter, "parameters": parameters});
    let ((_, answer), _, time) = small.cost(|| small.post("count", &body));
    assert!(answer.contains("`p00001` is given"), "{answer:.200}");
    assert!(time < Duration::from_secs(5), "{time:?} of CPU");
}

#[test]
fn every_node_of_a_cluster_charges_its_part_90() {
    let first = Small::empty(|setup| setup.with("CLUSTER__ADDRESS", "127.0.0.1:0"));
    let folder = tempfile::tempdir().expect("a folder");
    let token = folder.path().join("token");
    write_file(&token, first.server.run(&["cluster", "invite"]));
    let second = Small::empty(|setup| {
        setup
            .with("CLUSTER__ADDRESS", "127.0.0.1:0")
            .with("CLUSTER__TOKEN_FILE", token.display())
            .with("CLUSTER__JOIN", first.server.address())
    });
    first.server.run(&[
        "cluster",
        "status",
        "--wait",
        "whole",
        "--nodes",
        "2",
        "--timeout",
        "120s",
    ]);
    fill(&first, 16_000, &json!([]));
    let answer = json_of(first.post("search", &json!({"text": "rain"})));
    assert_eq!(answer["report"]["nodes"].as_array().map(Vec::len), Some(2), "{answer}");
    for case in [long_keys(), many_ranges(), many_values()] {
        let ((), bytes, _) = second.cost(|| check(&first, case));
        assert!(bytes < 384 * MIB, "the other node took {bytes} bytes");
    }
}
