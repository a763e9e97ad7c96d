//! Words the faults of a body in the terms of JSON, and of those who know other databases.

use vicinal_forms::shown;

/// What serde means when it speaks of a hex escape.
pub(crate) const HALF_PAIR: &str = "a text has half of a surrogate pair, as when it is cut within an \
emoji; cut between characters, or call toWellFormed() in JavaScript";

/// Our keys, with what other databases call them.
const OTHER_NAMES: [(&[&str], &[&str]); 6] = [
    (&["k", "limit"], &["k", "limit", "top_k", "topk", "top", "n_results", "num_results", "size"]),
    (&["filter"], &["where", "expr", "query_filter"]),
    (&["columns"], &["output_fields", "fields", "select", "include", "with_payload"]),
    (&["rows"], &["points", "data", "records", "documents"]),
    (&["vector"], &["embedding", "query_vector", "query_embeddings"]),
    (&["text"], &["q", "query", "query_texts"]),
];

/// The known key that stands for another database's.
pub(super) fn our_key(name: &str, known: &[&str]) -> Option<&'static str> {
    let (ours, _) = OTHER_NAMES.iter().find(|(_, theirs)| theirs.contains(&name))?;
    ours.iter().copied().find(|key| known.contains(key))
}

/// What to add to the fault of the value at a path.
pub(super) fn example(path: &str) -> &'static str {
    match path.rsplit('.').next() {
        Some("filter" | "condition" | "replace" | "scope") => {
            "; a filter is a text, such as \"price < 10 and category = 'books'\""
        }
        _ => "",
    }
}

/// One of serde's messages without the names of Rust's types. None if it is fine as it is.
pub(super) fn reworded(text: &str) -> Option<String> {
    if text.ends_with(" hex escape") {
        return Some(HALF_PAIR.to_owned());
    }
    let (start, wanted) = text.rsplit_once(", expected ")?;
    let (place, found) = start.split_once("invalid ")?;
    let found = match found.split_once(' ')? {
        ("type:" | "value:", "map") => "an object".to_owned(),
        ("type:" | "value:", "sequence") => "an array".to_owned(),
        ("type:" | "value:", found) => match found.strip_prefix("string ") {
            Some(quoted) => format!("the string {}", shown(quoted)),
            None => shown(found.split('`').nth(1).unwrap_or(found)),
        },
        ("length", count) => format!("an array of {count} items"),
        _ => return None,
    };
    let wanted = match wanted {
        "u8" => "an integer from 0 to 255",
        "i8" => "an integer from -128 to 127",
        "u32" => "an integer from 0 to 4294967295",
        "u64" | "usize" => "an integer from 0 on",
        "i32" | "i64" => "an integer",
        "f32" | "f64" => "a number",
        "a sequence" => "an array",
        "a boolean" => "true or false",
        other if other == "a map" || other.starts_with("struct ") => "an object",
        other => other,
    };
    Some(format!("{}expected {wanted}, not {found}", shown(place)))
}
