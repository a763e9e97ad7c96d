//! The filters of a load: one text, with other values in each request.

use serde_json::{Map, Value};
use std::path::Path;
use vicinal_client::{Filter, FilterValue};
use vicinal_terminal::failure::Failure;

/// One filter for each line of the file of values. Without a file there is one, and without a text none.
pub(super) fn read(text: Option<&str>, values: Option<&Path>) -> Result<Vec<Filter>, Failure> {
    let (Some(text), Some(path)) = (text, values) else {
        return Ok(Vec::from_iter(text.map(Filter::new)));
    };
    let lines = std::fs::read_to_string(path).map_err(|error| Failure::file(path, error))?;
    filters(text, &lines).map_err(|reason| Failure::file(path, reason))
}

fn filters(text: &str, lines: &str) -> Result<Vec<Filter>, String> {
    let of_line = |(number, line): (u64, &str)| {
        let values: Map<String, Value> = serde_json::from_str(line)
            .map_err(|error| format!("line {number} is no JSON object: {error}"))?;
        values.into_iter().try_fold(Filter::new(text), |filter, (name, json)| {
            let wrong =
                || format!("line {number}: `{name}` is no bool, number, string or list of them");
            let value = value(json).ok_or_else(wrong)?;
            Ok(filter.parameter(name, value))
        })
    };
    let lines = (1..).zip(lines.lines()).filter(|(_, line)| !line.trim().is_empty());
    let filters = lines.map(of_line).collect::<Result<Vec<_>, String>>()?;
    if filters.is_empty() { Err("there are no values in it".to_owned()) } else { Ok(filters) }
}

fn value(json: Value) -> Option<FilterValue> {
    match json {
        Value::Bool(value) => Some(value.into()),
        Value::Number(number) => {
            number.as_i64().map(Into::into).or(number.as_f64().map(Into::into))
        }
        Value::String(text) => Some(text.into()),
        Value::Array(items) => {
            Some(items.into_iter().map(value).collect::<Option<Vec<_>>>()?.into())
        }
        Value::Null | Value::Object(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_gives_a_filter_or_says_what_is_wrong() {
        let with = |value: FilterValue| Filter::new("a in {a}").parameter("a", value);
        let read = filters("a in {a}", "{\"a\": [1, 2]}\r\n\n{\"a\": [\"x\"]}");
        assert_eq!(read, Ok(vec![with(vec![1, 2].into()), with(vec!["x"].into())]));
        for (lines, expected) in
            [("{}\n[1]", "line 2 is no"), ("{\"a\": null}", "`a` is no"), ("", "no values")]
        {
            assert!(filters("a", lines).is_err_and(|reason| reason.contains(expected)), "{lines}");
        }
    }
}
