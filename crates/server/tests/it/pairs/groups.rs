//! Requests that group rows, on a collection whose values are large. Stored values are factors too.

use super::shape::{TIMEOUT_MS, post_to};
use crate::json::Web;
use serde_json::{Value, json};
use vicinal_types::limits::{
    ARRAY_ITEMS_MAX, FACETS_MAX, FIGURES_MAX, GROUP_COLUMNS_MAX, GROUPS_MAX, K_MAX,
    SHORT_STRING_BYTES_MAX,
};

/// The name under which `fields.txt` lists what these requests grow.
pub(super) const NAME: &str = "aggregates";

/// A value for each row, a long text, an array that makes just the allowed groups, a full one, and one of JSON.
const KEYS: [&str; 5] = ["n", "long", "few", "full", "j.a"];

pub(super) struct Case {
    pub(super) name: String,
    pub(super) request: String,
}

/// Makes the collection `g`. Its large values are defaults, which take no memory.
pub(super) async fn fill(web: &Web) {
    let mut declaration = json!({
        "vectors": [{"name": "v", "dimension": 1, "metric": "l2", "index": {"kind": "FLAT"}}],
        "columns": [{"name": "t", "type": "string"}, {"name": "n", "type": "int64"}],
        "texts": [{"name": "text", "columns": ["t"]}],
    });
    web.declare("g", declaration.clone()).await;
    let rows =
        Vec::from_iter((0..K_MAX).map(|id| json!({"id": id, "v": [id], "t": "all", "n": id})));
    web.ok("g/insert", json!({"rows": rows})).await;
    let items = Vec::from_iter(0..ARRAY_ITEMS_MAX);
    declaration["columns"].as_array_mut().expect("columns").extend([
        json!({"name": "long", "type": "string", "default": "x".repeat(SHORT_STRING_BYTES_MAX)}),
        json!({"name": "few", "type": "array<int32>", "default": [1, 2, 3, 4]}),
        json!({"name": "full", "type": "array<int32>", "default": items}),
        json!({"name": "j", "type": "json", "default": {"a": items}}),
    ]);
    web.declare("g", declaration).await;
    web.ok("g/search", json!({"text": "all"})).await;
}

/// Aggregates by each pair of keys with each kind of figures, and the facets of each key.
pub(super) fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let mut add = |name: String, verb: &str, mut body: Value| {
        body["timeout_ms"] = TIMEOUT_MS.into();
        cases.push(Case { name, request: post_to(&format!("g/{verb}"), &body.to_string()) });
    };
    for (at, first) in KEYS.into_iter().enumerate() {
        for second in &KEYS[at..] {
            let mut keys = vec![first; GROUP_COLUMNS_MAX - 1];
            keys.push(second);
            for figure in ["sum(n)", "max(long)"] {
                let body = json!({"group_by": keys, "figures": vec![figure; FIGURES_MAX], "limit": GROUPS_MAX});
                add(format!("{figure} by {first} and {second}"), "aggregate", body);
            }
        }
        let facets = vec![json!({"column": first, "limit": GROUPS_MAX}); FACETS_MAX];
        add(
            format!("facets of {first}"),
            "search",
            json!({"text": "all", "columns": [], "facets": facets}),
        );
        for group_by in ["n", "long"] {
            let body = json!({"text": "all", "facets": facets, "group_by": group_by, "count_groups": true});
            add(format!("groups of {group_by} in facets of {first}"), "search", body);
        }
        if first != "long" {
            let facets = vec![format!("min_max({first})"); FACETS_MAX];
            add(format!("min_max of {first}"), "search", json!({"text": "all", "facets": facets}));
        }
    }
    cases
}
