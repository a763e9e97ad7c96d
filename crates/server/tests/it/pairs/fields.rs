//! Holds the fields of all searches and aggregations against `fields.txt`, which says for each what grows it.

use super::groups;
use super::shape::MAXIMA;
use serde_json::Value;
use std::collections::BTreeSet;

/// The requests of gRPC and of the short paths. Those of MCP and of Milvus' protocol become these.
const REQUESTS: [&str; 8] = [
    "vicinal.v1.AggregateRequest",
    "AggregateRequest",
    "vicinal.v1.SearchRequest",
    "vicinal.v1.SearchBatchRequest",
    "vicinal.v1.ExplainRequest",
    "SearchRequest",
    "SearchBatchRequest",
    "ExplainRequest",
];

/// Why a field has no maximum. The list explains them.
const EXCUSES: [&str; 3] = ["fixed", "once", "model"];

/// Collects `Schema.field` for all that a request can hold.
struct Walk<'a> {
    schemas: &'a Value,
    seen: BTreeSet<&'a str>,
    fields: BTreeSet<String>,
}

impl<'a> Walk<'a> {
    fn named(&mut self, name: &'a str) {
        // A reranker's scores come as hits, of which only the ids and the scores are read.
        if name != "vicinal.v1.Hits" && self.seen.insert(name) {
            let schemas = self.schemas;
            self.within(name.trim_start_matches("vicinal."), &schemas[name]);
        }
    }

    fn within(&mut self, owner: &str, schema: &'a Value) {
        if let Some(reference) = schema["$ref"].as_str() {
            self.named(reference.trim_start_matches("#/components/schemas/"));
        }
        for (key, inner) in schema["properties"].as_object().into_iter().flatten() {
            let field = format!("{owner}.{key}");
            self.within(&field, inner);
            self.fields.insert(field);
        }
        let nested = ["items", "additionalProperties", "oneOf", "anyOf", "allOf"]
            .into_iter()
            .filter_map(|key| schema.get(key));
        for inner in nested.chain(schema.as_array().into_iter().flatten()) {
            self.within(owner, inner);
        }
    }
}

fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR")))
        .expect("a file of the tree")
}

#[test]
fn every_field_of_a_search_has_a_maximum_or_a_reason_for_none_90() {
    // Another test holds this file against the descriptors and the routes.
    let api: Value = serde_json::from_str(&read("../../proto/openapi.json")).unwrap();
    let mut walk = Walk {
        schemas: &api["components"]["schemas"],
        seen: BTreeSet::new(),
        fields: BTreeSet::new(),
    };
    REQUESTS.into_iter().for_each(|name| walk.named(name));
    let mut known = BTreeSet::new();
    for line in read("tests/it/pairs/fields.txt")
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let (kind, fields) = line.split_once(": ").expect("a kind, and its fields");
        assert!(
            EXCUSES.contains(&kind)
                || kind == groups::NAME
                || MAXIMA.iter().any(|maximum| maximum.name == kind),
            "`{kind}` is no maximum"
        );
        known.extend(fields.split(' ').map(str::to_owned));
    }
    let differing = Vec::from_iter(walk.fields.symmetric_difference(&known));
    assert!(
        differing.is_empty(),
        "{differing:?} are new or gone; give a new field a maximum in pairs/shape.rs, and list it in pairs/fields.txt"
    );
}
