//! Small aggregations and facets, whose work is multiplied by the items and texts of stored values.

use super::Small;
use super::hunt::json_of;
use crate::process::{Setup, until, write_file};
use serde_json::{Value, json};
use std::time::Duration;

const MIB: u64 = 1 << 20;

/// A server is at rest if it takes no CPU time for so long.
const REST: Duration = Duration::from_millis(60);

/// What the refusal of too large a request says.
const SHARE: &str = "share of memory.limit_bytes";

/// Makes the collection `c`. Its large values are defaults, so it is soon filled.
fn fill(small: &Small, row_count: usize, shard_count: usize) {
    let declare = |declaration: &Value| {
        let (status, answer) =
            small.send("PUT", "/v1/collections/c", declaration.to_string().as_bytes());
        assert_eq!(status / 100, 2, "{answer:.300}");
    };
    let mut declaration = json!({
        "shards": shard_count,
        "replicas": 1,
        "vectors": [{"name": "vector", "dimension": 1, "metric": "l2"}],
        "columns": [{"name": "t", "type": "string"}, {"name": "n", "type": "int64"}],
        "texts": [{"name": "text", "columns": ["t"]}],
    });
    declare(&declaration);
    let rows = Vec::from_iter(
        (0..row_count).map(|id| json!({"id": id, "vector": [1], "t": "all", "n": id})),
    );
    assert_eq!(small.post("insert", &json!({"rows": rows})).0, 200);
    let items = Vec::from_iter(0..4_096);
    declaration["columns"].as_array_mut().expect("columns").extend([
        json!({"name": "long", "type": "string", "default": "x".repeat(65_000)}),
        json!({"name": "few", "type": "array<int32>", "default": [1, 2, 3, 4]}),
        json!({"name": "full", "type": "array<int32>", "default": items}),
        json!({"name": "j", "type": "json", "default": {"few": [1, 2, 3, 4], "full": items}}),
    ]);
    declare(&declaration);
}

/// A server whose requests have a budget of 64 MiB.
fn with_rows(row_count: usize) -> Small {
    let small = Small::empty(|setup| setup.with("MEMORY__LIMIT_BYTES", 192 * MIB));
    fill(&small, row_count, 1);
    small
}

/// Checks that an aggregation is refused with some words, and within some memory.
#[track_caller]
fn check(small: &Small, body: &Value, words: &str, bytes_max: u64) {
    let ((status, answer), bytes, _) = small.cost(|| small.post("aggregate", body));
    assert!(
        answer.contains(words) && bytes < bytes_max,
        "{body}: {status} {answer:.300}, {bytes} bytes"
    );
}

/// The CPU time of the server once its work has ended, which may be after the answer. A busy machine only lowers it.
fn at_rest(small: &Small) -> Duration {
    until("the end of the work", || {
        let time = small.cpu_time();
        std::thread::park_timeout(REST);
        (small.cpu_time() == time).then_some(time)
    })
}

#[test]
fn too_many_groups_of_arrays_are_refused_before_their_product_is_made_90() {
    let small = with_rows(8);
    for keys in [vec!["full"; 2], vec!["full"; 8], vec!["j.full"; 2], vec!["n", "j.full", "full"]] {
        check(&small, &json!({"group_by": keys}), "more groups than the limit", 48 * MIB);
    }
}

/// Each has over 500 million members, and no machine adds them within the timeout.
#[test]
fn the_members_of_allowed_groups_are_added_in_pieces_until_the_deadline_90() {
    let small = with_rows(8_000);
    for keys in [vec!["few"; 8], vec!["j.few"; 8], vec!["full", "few", "few"]] {
        let before = small.cpu_time();
        check(&small, &json!({"group_by": keys, "timeout_ms": 200}), "deadline", 48 * MIB);
        let time = at_rest(&small) - before;
        assert!(time < Duration::from_secs(2), "{keys:?}: {time:?} of CPU");
    }
    let body =
        json!({"group_by": vec!["few"; 8], "figures": ["sum(n)"], "filter": "id < 4", "limit": 1});
    let answer = json_of(small.post("aggregate", &body));
    assert_eq!(
        [&answer["group_count"], &answer["groups"][0]["sum(n)"]],
        [&json!(65_536), &json!("6")]
    );
}

/// It would parse 300 MB of JSON, and then once more.
#[test]
fn a_grouped_search_reads_no_documents_beyond_its_deadline_90() {
    let small = with_rows(16_000);
    assert_eq!(small.post("search", &json!({"text": "all", "columns": []})).0, 200);
    let before = at_rest(&small);
    let body = json!({"text": "all", "columns": [], "group_by": "j.full", "k": 1, "group_size": 16_000, "timeout_ms": 200});
    let (status, answer) = small.post("search", &body);
    let time = at_rest(&small) - before;
    assert!(status == 504 && time < Duration::from_secs(2), "{answer:.300}, {time:?} of CPU");
}

#[test]
fn the_texts_of_figures_are_counted_while_they_are_copied_90() {
    let small = with_rows(2_048);
    for key in ["n", "full"] {
        let body = json!({"group_by": [key], "figures": ["max(long)"]});
        check(&small, &body, "the texts of the groups", 64 * MIB);
    }
}

#[test]
fn the_figures_of_all_groups_are_charged_90() {
    let small = with_rows(1);
    for figure in ["sum(n)", "count(n)"] {
        let body =
            json!({"group_by": vec!["few"; 8], "figures": vec![figure; 32], "limit": 65_536});
        check(&small, &body, SHARE, 160 * MIB);
    }
}

#[test]
fn the_items_of_a_facet_are_numbered_in_pieces_90() {
    let small = with_rows(1_100);
    let body = json!({"text": "all", "columns": [], "facets": [{"column": "full", "limit": 1}]});
    let ((status, answer), bytes, _) = small.cost(|| small.post("search", &body));
    assert!(status == 200 && bytes < 64 * MIB, "{answer:.300}, {bytes} bytes");
    assert!(answer.contains(r#"{"value":0,"count":1100}"#), "{answer}");
}

#[test]
fn the_groups_of_a_clusters_parts_are_charged_90() {
    let node = |setup: Setup| {
        setup.with("CLUSTER__ADDRESS", "127.0.0.1:0").with("MEMORY__LIMIT_BYTES", 192 * MIB)
    };
    let first = Small::empty(node);
    let folder = tempfile::tempdir().expect("a folder");
    let token = folder.path().join("token");
    write_file(&token, first.server.run(&["cluster", "invite"]));
    let _second = Small::empty(|setup| {
        node(setup)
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
    fill(&first, 8, 2);
    let sums =
        |count| json!({"group_by": ["full", "few"], "figures": vec!["sum(n)"; count], "limit": 1});
    let answer = json_of(first.post("aggregate", &sums(1)));
    assert_eq!(
        [&answer["group_count"], &answer["groups"][0]["sum(n)"]],
        [&json!(16_384), &json!("28")]
    );
    // First the parts are too large together, and then each by itself.
    for count in [16, 32] {
        check(&first, &sums(count), SHARE, 192 * MIB);
    }
}
