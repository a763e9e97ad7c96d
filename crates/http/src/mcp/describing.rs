//! A collection as an agent needs to know it. Common values come from rows that the caller may read.

use super::inside::{Inside, ToolError};
use crate::reply::to_json;
use crate::short::Target;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The rows that values are counted in. Pages are in the order of a hash, so they are a fair sample.
const SAMPLE_ROWS: u32 = 200;

const SAMPLE_BYTES: u32 = 1_024 * 1_024;

/// The values that are shown for a column.
const VALUES_MAX: usize = 5;

/// A longer text is prose, and no value to filter by.
const VALUE_BYTES_MAX: usize = 80;

pub(super) async fn describe(inside: &Inside, target: &Target) -> Result<Value, ToolError> {
    let parsed = |text: bytes::Bytes| vicinal_types::parse_json(&text).map_err(|of| of.to_string());
    let described = parsed(inside.ask("describe", target, Vec::new()).await?)?;
    let (spec, types) = (&described["spec"], &described["types"]);
    let name_of = |column: &Value| column["name"].as_str().unwrap_or_default().to_owned();
    let is_sampled = |column: &&Value| column["far"] != true && types[name_of(column)] != "json";
    let sampled: Vec<_> = list(&spec["columns"]).filter(is_sampled).map(name_of).collect();
    let body = json!({ "columns": sampled, "limit": SAMPLE_ROWS, "page_bytes": SAMPLE_BYTES });
    let page = parsed(inside.ask("scroll", target, to_json(&body)).await?)?;
    let mut example: Option<(usize, Value)> = None;
    let column = |declared: &Value| {
        let name = name_of(declared);
        let (kind, common) =
            (types[&name].as_str().unwrap_or_default(), common_values(&page, &name));
        if let Some((value, count)) = common.first()
            && example.as_ref().is_none_or(|(best, _)| kind == "string" && count > best)
        {
            example = Some((if kind == "string" { *count } else { 0 }, filter(&name, kind, value)));
        }
        let repeats = common.first().is_some_and(|(_, count)| *count > 1);
        let (key, count) =
            if repeats { ("common_values", VALUES_MAX) } else { ("example_values", 2) };
        let values = Value::from_iter(common.into_iter().take(count).map(|(value, _)| value));
        json!({ "name": name, "type": kind, "nullable": declared["nullable"], key: values })
    };
    let columns: Value = list(&spec["columns"]).map(column).collect();
    let listed = ["sparse", "multi"].into_iter().flat_map(|kind| list(&spec[kind]["columns"]));
    let vectors = list(&spec["vectors"]).chain(listed);
    let vector = |of: &Value| vector_column(of, &types[name_of(of)]);
    let text = |of: &Value| json!({ "name": of["name"], "columns": Value::from_iter(list(&of["columns"]).map(name_of)) });
    let (vectors, texts): (Vec<_>, Vec<_>) =
        (vectors.map(vector).collect(), list(&spec["texts"]["indexes"]).map(text).collect());
    let has_model = vectors.iter().any(|of| of.get("embedded_from").is_some());
    let keys = [("about", has_model), ("text", !texts.is_empty())].into_iter();
    let keys = keys.chain(["id", "like"].map(|key| (key, !vectors.is_empty()))).filter(|of| of.1);
    let mut answer = json!({
        "name": spec["name"],
        "rows": described["rows"],
        "id_type": types["id"],
        "example_ids": Value::from_iter(list(&page["rows"]).take(3).map(|row| row["id"].clone())),
        "columns": columns,
        "values_are_of_rows": list(&page["rows"]).count(),
        "search_by": Value::from_iter(keys.map(|(key, _)| key)),
        "vector_columns": vectors,
        "text_indexes": texts,
        "example_filter": example.map_or_else(|| json!({ "filter": "id is not null" }), |(_, filter)| filter),
    });
    if let Some(key) = described["scaling"]["shard_key"].as_str().filter(|key| !key.is_empty()) {
        answer["shard_key"] = key.into();
        answer["tenants"] = format!(
            "each value of `{key}` is a tenant with its own ids; give it as `key` beside ids"
        )
        .into();
        answer["example_keys"] = list(&page["rows"]).take(3).map(|row| row[key].clone()).collect();
    }
    Ok(answer)
}

fn vector_column(declared: &Value, kind: &Value) -> Value {
    let mut column = json!({
        "name": declared["name"], "type": kind, "dimension": declared["dimension"],
        "nullable": declared["nullable"],
    });
    if let Some(from) = declared["embed"]["from"].as_str().filter(|from| !from.is_empty()) {
        column["embedded_from"] = from.into();
    }
    column
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// The values or items of a column with their counts, the most common first.
fn common_values(page: &Value, name: &str) -> Vec<(Value, usize)> {
    let cells = list(&page["rows"]).map(|row| &row[name]);
    let values =
        cells.flat_map(|cell| cell.as_array().map_or(std::slice::from_ref(cell), Vec::as_slice));
    let mut counts = BTreeMap::new();
    for value in values.filter(|value| !value.is_null()) {
        let text = value.to_string();
        if text.len() <= VALUE_BYTES_MAX {
            counts.entry(text).or_insert((value.clone(), 0)).1 += 1;
        }
    }
    let mut common: Vec<_> = counts.into_values().collect();
    common.sort_by_key(|(_, count)| Reverse(*count));
    common
}

/// The arguments of a filter that passes the rows with a value.
fn filter(name: &str, kind: &str, value: &Value) -> Value {
    let value = match value.as_str() {
        Some(_) if kind.contains("timestamp") => json!({ "timestamp": value }),
        _ => value.clone(),
    };
    let text = match kind.starts_with("array") {
        true => format!("contains(`{name}`, {{value}})"),
        false if kind.starts_with("float") => format!("`{name}` >= {{value}}"),
        false => format!("`{name}` = {{value}}"),
    };
    json!({ "filter": text, "parameters": { "value": value } })
}
