//! The command guesses separators, decimal marks and dates as the console does. Both run `tests/data/tables.json`.

use crate::outcome::{file, read};
use serde_json::Value;

/// A case's column as [`Outcome::column`](crate::outcome::Outcome::column) shows it.
fn expected(case: &Value) -> String {
    let kind = case["type"].as_str().expect("a type");
    let shown = |value: &Value| match value.as_str() {
        Some(time) if kind == "timestamp" => {
            vicinal_filter::parse_timestamp(time).expect("a time").to_string()
        }
        Some(text) => text.to_owned(),
        None => value.to_string(),
    };
    let values = case["values"].as_array().expect("values").iter().map(shown);
    format!("{kind}: {}", Vec::from_iter(values).join("|"))
}

#[test]
fn the_shared_tables_give_their_columns() {
    let cases: Vec<Value> =
        serde_json::from_str(include_str!("../../../../tests/data/tables.json")).unwrap();
    let mut wrong = Vec::new();
    for case in &cases {
        let outcome = read(file(case["file"].as_str().unwrap()).path());
        let found = outcome.map_err(|error| error.to_string()).and_then(|outcome| {
            outcome.bad.first().cloned().map_or_else(|| Ok(outcome.column("it")), Err)
        });
        let is_right = match &found {
            Ok(column) => case["doubt"] != true && *column == expected(case),
            Err(message) => case["doubt"] == true && message.contains(" or "),
        };
        wrong.extend((!is_right).then(|| format!("{case}: {found:?}")));
    }
    assert!(cases.len() > 50 && wrong.is_empty(), "{}", wrong.join("\n"));
}
