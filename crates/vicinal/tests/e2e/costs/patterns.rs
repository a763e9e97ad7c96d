//! Short filters that ask for much.

use super::Small;
use crate::process::until;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;
use std::time::Duration;

/// Each letter of a random text takes this pattern thousands of steps.
const SLOW: &str = "t matches r'a[ab]{5000}[^ab]'";

fn with_random_texts() -> Small {
    let (small, mut random) = (Small::start(), SmallRng::seed_from_u64(1));
    let mut text =
        || String::from_iter((0..20_000).map(|_| if random.random() { 'a' } else { 'b' }));
    let rows =
        (2..102).map(|id| json!({"id": id, "vector": [0, 1], "t": text(), "j": vec![1; 2_000]}));
    assert_eq!(small.post("insert", &json!({"rows": Vec::from_iter(rows)})).0, 200);
    small
}

#[test]
fn what_would_take_gigabytes_or_minutes_is_refused_with_its_limit() {
    let small = Small::start();
    let check = |verb, body: String, words: &str| {
        let path = format!("/v1/collections/c/{verb}");
        let ((status, answer), bytes, time) =
            small.cost(|| small.send("POST", &path, body.as_bytes()));
        assert!(status == 400 && answer.contains(words), "{status} {answer:.300} lacks `{words}`");
        assert!(
            bytes < 128 << 20 && time < Duration::from_secs(5),
            "{words}: {bytes} bytes, {time:?}"
        );
    };
    let count =
        |filter: String, words| check("count", json!({"filter": filter}).to_string(), words);
    let uses = json!({"filter": vec!["t = {p}"; 5_000].join(" or "), "parameters": {"p": "a".repeat(500_000)}});
    check("count", uses.to_string(), "a copy of each value at each use");
    let stages =
        format!(r#"{{"query": {{"fuse": "rrf", "inputs": [{}[]]}}}}"#, "[],".repeat(2_000_000));
    check("search", stages, "objects and lists");
    count("a ".repeat(9 << 20), "`filter` has a text of more than 16777216 bytes");
    count(
        format!("t matches r'(?i){}'", r"[\x00-\x{10FFFF}]".repeat(10_000)),
        "5000000 characters",
    );
    count(format!("t matches r'{}'", r"\w".repeat(100_000)), "5000000 characters");
    count(vec![r"t matches r'\w{15}'"; 64].join(" or "), "together when compiled");
}

#[test]
fn no_work_goes_on_behind_a_deadline() {
    let small = with_random_texts();
    let items = vec!["any_item(json_get(j, '$'), x, x = 2)"; 3_000].join(" or ");
    let formula = json!({"formula": format!("if({SLOW}, 1, 0)"), "inputs": [{"vector": [0, 1], "depth": 100}]});
    let constant = format!("'{}' matches r'a[ab]{{5000}}[^ab]'", "abbab".repeat(40_000));
    let cases = [
        ("count", json!({"filter": SLOW})),
        ("count", json!({"filter": items})),
        ("count", json!({"filter": constant})),
        ("search", json!({"vector": [0, 1], "filter": SLOW})),
        ("search", json!({"query": formula})),
        ("delete", json!({"filter": SLOW})),
    ];
    let time_at_rest = || small.cost(|| std::thread::park_timeout(Duration::from_millis(700))).2;
    until("the end of the work on new rows", || (time_at_rest().as_millis() <= 50).then_some(()));
    for (verb, mut body) in cases {
        body["timeout_ms"] = 300.into();
        let (status, answer) = small.post(verb, &body);
        assert_eq!(status, 504, "{verb} {:.80}: {answer}", body.to_string());
        // The server's upkeep runs unoptimised here, and takes its part of the time.
        let time = time_at_rest();
        assert!(time <= Duration::from_millis(150), "{verb} {:.80}: {time:?}", body.to_string());
    }
}

#[test]
fn a_write_whose_filter_takes_too_long_stays_out_of_the_log() {
    let small = with_random_texts();
    let (status, answer) = small.post("delete", &json!({"filter": SLOW}));
    assert!(status == 400 && answer.contains("takes more than 5 s"), "{status} {answer}");
    let (status, answer) = small.post("delete", &json!({"filter": "t matches r'^a \\w'"}));
    assert!(status == 200 && answer.contains(r#""deleted":1"#), "{status} {answer}");
    let Small { server, setup, _folder } = small;
    server.kill();
    assert_eq!(setup.start().run(&["count", "-c", "c"]).trim(), "100");
}
