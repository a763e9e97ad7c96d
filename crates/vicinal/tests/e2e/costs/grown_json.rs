//! Makes bodies from JSON schemas, each with one value grown.

use super::grown_protobuf::{Grown, TEXTS, made_once};
use serde_json::Value;
use std::rc::Rc;

type Way = (String, Rc<dyn Fn(usize) -> String>);

/// The smallest values of each kind. Any of them may stand for a struct.
const ITEMS: [&str; 6] = ["0", "\"\"", "[]", "[0]", "{}", "{\"a\":0}"];

/// More would take long to make, and this already stands for 20,000 levels.
const DISGUISED_BYTES_MAX: usize = 400_000;

/// The paths of calls share their handlers with gRPC. Only their first levels are grown again.
const CALL_LEVELS_MAX: usize = 2;

/// The requests for all operations of an OpenAPI description, with paths like `POST /v1/x`.
pub(super) fn requests(api: &Value) -> Vec<Grown> {
    let mut all = Vec::new();
    for (path, methods) in api["paths"].as_object().expect("paths") {
        for (method, operation) in methods.as_object().expect("methods") {
            let schema = &operation["requestBody"]["content"]["application/json"]["schema"];
            let levels = if path.starts_with("/v1/") { usize::MAX } else { CALL_LEVELS_MAX };
            let named = path.split('/').map(|part| if part.starts_with('{') { "c" } else { part });
            let path = format!("{} {}", method.to_uppercase(), Vec::from_iter(named).join("/"));
            let ways = grow(api, schema, levels, &mut Vec::new());
            all.extend(ways.into_iter().map(|way| grown(&path, way, "", "")));
        }
    }
    all
}

/// The same for the answer of MCP's `tools/list`.
pub(super) fn tool_calls(tools: &Value) -> Vec<Grown> {
    let of_tool = |tool: &Value| {
        let (name, schema) = (&tool["name"], &tool["inputSchema"]);
        let before = format!(
            r#"{{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{{"name":{name},"arguments":"#
        );
        let ways = grow(schema, schema, usize::MAX, &mut Vec::new()).into_iter();
        Vec::from_iter(
            ways.map(|(way, make)| {
                grown("POST /mcp", (format!("{name}{way}"), make), &before, "}}")
            }),
        )
    };
    tools["result"]["tools"].as_array().expect("tools").iter().flat_map(of_tool).collect()
}

fn grown(path: &str, (name, make): Way, before: &str, after: &'static str) -> Grown {
    let before = before.to_owned();
    let make = Box::new(move |bytes| format!("{before}{}{after}", make(bytes)).into_bytes());
    Grown { path: path.to_owned(), name, make }
}

fn grow(root: &Value, schema: &Value, levels: usize, around: &mut Vec<String>) -> Vec<Way> {
    if let Some(name) = schema["$ref"].as_str() {
        if around.iter().any(|own| own == name) {
            return Vec::new();
        }
        around.push(name.to_owned());
        let ways = grow(root, root.pointer(&name[1..]).expect("a schema"), levels, around);
        around.pop();
        return ways;
    }
    let mut ways = own_ways(schema);
    let choices = ["oneOf", "anyOf", "allOf"].map(|key| schema[key].as_array());
    for choice in choices.into_iter().flatten().flatten() {
        ways.extend(grow(root, choice, levels, around));
    }
    let Some(levels) = levels.checked_sub(1) else { return ways };
    let mut within = |name: &str, inner: &Value, before: String, after: &'static str| {
        for (way, make) in grow(root, inner, levels, around) {
            let before = before.clone();
            ways.push((
                format!("{name}{way}"),
                Rc::new(move |bytes| format!("{before}{}{after}", make(bytes))),
            ));
        }
    };
    for (key, inner) in schema["properties"].as_object().into_iter().flatten() {
        within(&format!(".{key}"), inner, format!("{{{}\"{key}\":", valid_keys(schema, key)), "}");
    }
    for (name, key, before, after) in
        [("[]", "items", "[", "]"), (".*", "additionalProperties", "{\"t\":", "}")]
    {
        if !schema[key].is_null() {
            within(name, &schema[key], before.to_owned(), after);
        }
    }
    ways
}

/// The ways to grow a value itself. One without a type may be of any.
fn own_ways(schema: &Value) -> Vec<Way> {
    let is_free = *schema == Value::Bool(true)
        || schema.as_object().is_some_and(|keys| keys.keys().all(|key| key == "description"));
    let may_be = |kind: &str| is_free || schema["type"].to_string().contains(kind);
    let mut ways = Vec::<Way>::new();
    for (at, text) in TEXTS.into_iter().enumerate().filter(|_| may_be("string")) {
        ways.push((format!(" text {at}"), Rc::new(move |bytes| format!("\"{}\"", text(bytes)))));
    }
    for item in ITEMS.into_iter().filter(|_| may_be("array")) {
        let list =
            move |bytes| format!("[{}{item}]", format!("{item},").repeat(bytes / (item.len() + 1)));
        ways.push((format!(" of {item}"), Rc::new(list)));
    }
    if may_be("object") {
        let keys =
            |bytes: usize| String::from_iter((0..bytes / 10).map(|at| format!("\"{at:x}\":0,")));
        let keys = move |bytes| made_once("keys", bytes, || keys(bytes));
        ways.push((" keys".into(), Rc::new(move |bytes| format!("{{{}\"z\":0}}", keys(bytes)))));
    }
    if is_free {
        ways.push((
            " nested".into(),
            Rc::new(|bytes| "[".repeat(bytes / 2) + &"]".repeat(bytes / 2)),
        ));
        let disguised = |bytes| made_once("disguised", bytes, || nested_in_strings(bytes));
        ways.push((" nested in strings".into(), Rc::new(disguised)));
    }
    ways
}

/// JSON of so many bytes and 51 levels. `serde_json::Value` would parse the string within it, and that
/// within the string, and reach thousands of levels.
pub(super) fn nested_in_strings(bytes: usize) -> String {
    let around = |inner: &str, levels| {
        // With these escapes, the text does not double at each step.
        let inner = inner.replace('\\', r"\u005c").replace('"', r"\u0022");
        let member = format!(r#"{{"$serde_json::private::RawValue":"{inner}"}}"#);
        "[".repeat(levels) + &member + &"]".repeat(levels)
    };
    let mut text = "1".to_owned();
    while text.len() < bytes.min(DISGUISED_BYTES_MAX) {
        text = around(&text, 120);
    }
    around(&text, 50)
}

/// The keys beside a grown one, without which most requests end at once.
fn valid_keys(schema: &Value, grown: &str) -> String {
    let is_stage = ["query", "text", "id", "about", "like", "inputs"].contains(&grown);
    let values = [("collection", "\"c\""), ("vector", if is_stage { "" } else { "[0,1]" })];
    let is_wanted = |(key, value): &(&str, &str)| {
        *key != grown && !value.is_empty() && !schema["properties"][key].is_null()
    };
    values.into_iter().filter(is_wanted).map(|(key, value)| format!("\"{key}\":{value},")).collect()
}
