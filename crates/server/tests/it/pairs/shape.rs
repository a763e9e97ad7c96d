//! The limits of a search, the request in which some are at their maxima, and the collection that it asks.

use crate::json::Web;
use serde_json::{Value, json};
use vicinal_types::limits::{
    DIVERSE_ROWS_MAX, EFFORT_MAX, EXAMPLES_MAX, FACETS_MAX, FILTER_LIST_MAX, FILTER_PATTERNS_MAX,
    GROUPS_MAX, HITS_MAX, K_MAX, NAME_BYTES_MAX, ORDER_TEXT_BYTES_MAX, QUERIES_MAX,
    QUERY_TEXT_BYTES_MAX, QUERY_TYPO_WORDS_MAX, RANGE_BOUNDS_MAX, SNIPPET_CHARACTERS_MAX,
    STAGES_MAX,
};

/// A batch has fewer queries if its body would be longer. The hunt has the long bodies.
const BODY_BYTES_MAX: usize = 2 << 20;

/// No request meets it, however busy the machine is.
pub(super) const TIMEOUT_MS: u32 = 600_000;

/// The columns that only have long names and defaults.
const SPARE_COLUMNS: usize = 240;

/// So many rows have the word `rain` and a long text. All have `all`.
const RAINY_ROWS: usize = 20;

/// One limit, or several that only count together.
pub(super) struct Maximum {
    pub(super) name: &'static str,
    pub(super) set: fn(&mut Shape),
}

pub(super) const MAXIMA: &[Maximum] = &[
    Maximum { name: "queries", set: |shape| shape.query_count = QUERIES_MAX },
    Maximum { name: "rows", set: |shape| shape.rows = K_MAX },
    Maximum { name: "stages", set: |shape| shape.stage_count = STAGES_MAX },
    Maximum { name: "words", set: |shape| shape.has_many_words = true },
    Maximum { name: "synonyms", set: |shape| shape.has_synonyms = true },
    Maximum { name: "typos", set: |shape| shape.has_typos = true },
    Maximum { name: "facets", set: |shape| shape.facet_count = FACETS_MAX },
    Maximum { name: "bounds", set: |shape| shape.has_bounds = true },
    Maximum { name: "values", set: |shape| shape.has_values = true },
    Maximum { name: "keys", set: |shape| shape.key_count = FACETS_MAX },
    Maximum { name: "parameters", set: |shape| shape.has_large_parameters = true },
    Maximum { name: "expressions", set: |shape| shape.has_long_expressions = true },
    Maximum { name: "patterns", set: |shape| shape.has_patterns = true },
    Maximum { name: "columns", set: |shape| shape.has_columns = true },
    Maximum { name: "snippets", set: |shape| shape.has_snippets = true },
    Maximum { name: "groups", set: |shape| shape.has_groups = true },
    Maximum { name: "formula", set: |shape| shape.has_formula = true },
    Maximum { name: "dense", set: |shape| shape.sought = Sought::Dense },
    Maximum { name: "sparse", set: |shape| shape.sought = Sought::Sparse },
    Maximum { name: "multi", set: |shape| shape.sought = Sought::Multi },
    Maximum { name: "examples", set: |shape| shape.sought = Sought::Examples },
    Maximum { name: "diverse", set: |shape| shape.is_diverse = true },
    Maximum { name: "explain", set: |shape| shape.is_explained = true },
];

/// By default, it is one search for one word.
#[derive(Default)]
pub(super) struct Shape {
    query_count: usize,
    /// Both `k` and the depth of each stage.
    rows: usize,
    stage_count: usize,
    facet_count: usize,
    key_count: usize,
    sought: Sought,
    has_many_words: bool,
    has_synonyms: bool,
    has_typos: bool,
    has_bounds: bool,
    has_values: bool,
    has_large_parameters: bool,
    has_long_expressions: bool,
    has_patterns: bool,
    has_columns: bool,
    has_snippets: bool,
    has_groups: bool,
    has_formula: bool,
    is_diverse: bool,
    is_explained: bool,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Sought {
    #[default]
    Text,
    Dense,
    Sparse,
    Multi,
    Examples,
}

/// Makes the collection `c`, with as many rows as a search can ask for.
pub(super) async fn fill(web: &Web) {
    let synonyms = (1..64).map(|at| format!("a{at} b c d e")).chain(["tv".to_owned()]);
    let mut declaration = json!({
        "default_vector": "v",
        "vectors": [
            {"name": "v", "dimension": 2, "metric": "l2", "index": {"kind": "FLAT"}},
            {"name": "s", "sparse": true},
            {"name": "m", "multi": true, "dimension": 2, "metric": "ip", "nullable": true},
        ],
        "columns": [{"name": "t", "type": "string"}, {"name": "n", "type": "int64"}],
        "texts": [{"name": "text", "columns": ["t"], "synonyms": [Vec::from_iter(synonyms)]}],
    });
    web.declare("c", declaration.clone()).await;
    let row = |id: usize| {
        let is_rainy = id < RAINY_ROWS;
        let text = if is_rainy { "all rain tv ".repeat(200) } else { format!("all w{id}") };
        let sparse = json!({"indices": [id], "values": [1]});
        json!({"id": id, "v": [id, 1], "s": sparse, "m": is_rainy.then_some([[1, 1]]), "t": text, "n": id})
    };
    web.ok("c/insert", json!({"rows": Vec::from_iter((0..K_MAX).map(row))})).await;
    let spare = (0..SPARE_COLUMNS)
        .map(|at| json!({"name": long_name(at), "type": "string", "default": ""}));
    declaration["columns"].as_array_mut().expect("columns").extend(spare);
    web.declare("c", declaration).await;
    // The first search by words makes the postings.
    web.ok("c/search", json!({"text": "all"})).await;
}

impl Shape {
    /// A small search that steps aside for its pattern, and runs on the pool for its groups.
    pub(super) fn follower() -> String {
        post("search", r#"{"text": "rain", "filter": "'a' matches 'a'", "group_by": "n", "k": 1}"#)
    }

    pub(super) fn request(&self) -> String {
        let mut options = self.options();
        options["timeout_ms"] = TIMEOUT_MS.into();
        let tree = self.tree().to_string();
        let (verb, sought) = if self.is_explained {
            ("explain", format!(r#""analyze": true, "query": {tree}"#))
        } else if self.query_count == 0 {
            ("search", format!(r#""query": {tree}"#))
        } else if self.sought == Sought::Dense {
            let count = self.query_count.min(HITS_MAX / self.depth());
            // Plain vectors take another way than trees do.
            ("search_batch", format!(r#""vectors": [{}]"#, vec!["[1,1]"; count].join(",")))
        } else {
            let stage_count =
                self.stage_count.max(1) + usize::from(self.key_count > 0) + self.tops();
            let examples = if self.sought == Sought::Examples { EXAMPLES_MAX } else { 0 };
            let count = self
                .query_count
                .min(HITS_MAX / (stage_count * self.depth() + examples))
                .min(BODY_BYTES_MAX / tree.len());
            ("search_batch", format!(r#""queries": [{}]"#, vec![tree; count].join(",")))
        };
        post(verb, &format!("{{{sought}, {}", &options.to_string()[1..]))
    }

    pub(super) fn is_batch(&self) -> bool {
        self.query_count > 0
    }

    fn depth(&self) -> usize {
        if self.is_diverse {
            DIVERSE_ROWS_MAX
        } else if self.has_groups {
            K_MAX
        } else {
            self.rows.max(RAINY_ROWS)
        }
    }

    /// The stages above the searches and their fusion.
    fn tops(&self) -> usize {
        usize::from(self.has_formula) + usize::from(self.is_diverse)
    }

    fn options(&self) -> Value {
        let mut options = json!({"k": self.rows.max(RAINY_ROWS)});
        let condition = self.condition();
        if self.has_groups {
            options = json!({"k": K_MAX / 2, "group_by": "t", "group_size": 2});
        }
        if self.has_large_parameters {
            options["parameters"] = large_parameters();
        }
        if self.facet_count > 0 || self.has_bounds || self.has_values {
            let mut facet = json!({"column": "t", "filter": condition});
            if self.has_values {
                facet["limit"] = GROUPS_MAX.into();
            }
            if self.has_bounds {
                facet["column"] = "n".into();
                facet["bounds"] = (0..RANGE_BOUNDS_MAX).collect();
            }
            options["facets"] = vec![facet; self.facet_count.max(1)].into();
        } else {
            options["filter"] = json!(condition);
        }
        if self.key_count > 0 {
            let key =
                condition.map_or("{key}".to_owned(), |test| format!("if({test}, {{key}}, t)"));
            options["order_by"] = vec![key; self.key_count].into();
            options["parameters"]["key"] = "k".repeat(ORDER_TEXT_BYTES_MAX).into();
        }
        if self.has_columns {
            options["columns"] = json!(["**"]);
        }
        if self.has_snippets {
            options["snippets"] = SNIPPET_CHARACTERS_MAX.into();
        }
        options
    }

    /// What all filters, keys and formulas test. Every row passes.
    fn condition(&self) -> Option<String> {
        let mut tests = Vec::new();
        if self.has_large_parameters {
            tests.push("t != {text} or n in {list}");
        }
        if self.has_long_expressions {
            // Two of them fit the limit of tokens, since a stage's filter is joined with the request's.
            tests.extend(std::iter::repeat_n("n>=0", 7_000));
        }
        if self.has_patterns {
            tests
                .extend(std::iter::repeat_n("t matches 'all|a[ab]{500}'", FILTER_PATTERNS_MAX / 2));
        }
        (!tests.is_empty()).then(|| tests.join(" or "))
    }

    fn tree(&self) -> Value {
        let stage = |mut stage: Value| {
            stage["depth"] = self.depth().into();
            stage
        };
        let mut tree = stage(self.leaf());
        if self.stage_count > 0 {
            let named = |at| {
                let mut input = tree.clone();
                input["name"] = long_name(at).into();
                input
            };
            let inputs = Vec::from_iter((1..self.stage_count - self.tops()).map(named));
            tree = stage(json!({"fuse": "rrf", "inputs": inputs}));
        }
        if self.has_formula {
            let formula =
                format!("if({}, score, n)", self.condition().as_deref().unwrap_or("n > 1"));
            let parameters = self.has_large_parameters.then(large_parameters);
            tree = stage(json!({"formula": formula, "parameters": parameters, "inputs": [tree]}));
        }
        if self.is_diverse {
            tree = stage(json!({"diverse": true, "inputs": [tree]}));
        }
        tree
    }

    fn leaf(&self) -> Value {
        let mut leaf = match self.sought {
            Sought::Text => json!({"text": self.text()}),
            Sought::Dense => json!({"vector": [1, 1], "effort": EFFORT_MAX}),
            Sought::Sparse => {
                let indices = Vec::from_iter(0..16_384);
                json!({"column": "s", "vector": {"values": vec![1; indices.len()], "indices": indices}})
            }
            Sought::Multi => json!({"column": "m", "vector": vec![[1, 1]; 4_096]}),
            Sought::Examples => {
                json!({"like": Vec::from_iter(1..EXAMPLES_MAX), "unlike": [0], "method": "best"})
            }
        };
        if self.has_typos && self.sought == Sought::Text {
            for key in ["typos", "prefix", "syntax"] {
                leaf[key] = true.into();
            }
        }
        if self.has_long_expressions || self.has_patterns || self.has_large_parameters {
            // Any filter of a stage is joined with the request's, and with its parameters.
            leaf["filter"] = json!(
                self.condition()
                    .filter(|_| !self.has_large_parameters)
                    .as_deref()
                    .unwrap_or("n >= 0")
            );
        }
        leaf
    }

    fn text(&self) -> String {
        let needs_all_rows = self.depth() > RAINY_ROWS || self.has_values;
        let mut text = if needs_all_rows { "all" } else { "rain" }.to_owned();
        if self.has_typos {
            text.extend(
                (1..QUERY_TYPO_WORDS_MAX).map(|at| format!(" {}{at}", "misspelled".repeat(6))),
            );
        }
        if self.has_many_words {
            // The words with typos and the synonyms fill up the limit.
            text.extend((0..880).map(|at| format!(" w{at}")));
        }
        if self.has_synonyms {
            text += &" tv".repeat((QUERY_TEXT_BYTES_MAX - text.len()) / 3);
        }
        text
    }
}

fn large_parameters() -> Value {
    json!({"text": "p".repeat(1 << 20), "list": vec![1; FILTER_LIST_MAX]})
}

fn long_name(number: usize) -> String {
    format!("{number:x>NAME_BYTES_MAX$}")
}

fn post(verb: &str, body: &str) -> String {
    post_to(&format!("c/{verb}"), body)
}

pub(super) fn post_to(path: &str, body: &str) -> String {
    format!(
        "POST /v1/collections/{path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
}
