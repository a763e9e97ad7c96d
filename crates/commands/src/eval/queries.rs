//! The file of labelled queries.

use serde::Deserialize;
use serde_json::Value;
use std::collections::HashMap;
use std::path::Path;
use vicinal_terminal::failure::Failure;
use vicinal_types::PlainJson;

/// A query, with the rows that should be found.
pub(super) struct Labelled {
    pub(super) line: usize,
    pub(super) text: Option<String>,
    pub(super) vector: Option<Value>,
    /// The grades above 0, by id.
    pub(super) relevant: HashMap<String, f64>,
}

#[derive(Deserialize)]
struct Line {
    #[serde(alias = "query", alias = "question")]
    text: Option<String>,
    vector: Option<PlainJson>,
    #[serde(default)]
    relevant: PlainJson,
}

/// With `needs_labels`, the queries without a relevant row are left out.
pub(super) fn read(path: &Path, needs_labels: bool) -> Result<Vec<Labelled>, Failure> {
    let (text, mut queries) = (
        vicinal_files::read_text(path, None).map_err(|error| Failure::file(path, error))?,
        Vec::new(),
    );
    for (line, json) in (1..).zip(text.lines()).filter(|(_, json)| !json.trim().is_empty()) {
        let wrong =
            |reason: &dyn std::fmt::Display| Failure::file(path, format!("line {line}: {reason}"));
        let Line { text, vector, relevant } = serde_json::from_str(json).map_err(|error| {
            wrong(&format!("it is no object with `text` and `relevant`: {error}"))
        })?;
        let relevant = grades(relevant.0).ok_or_else(|| {
            wrong(&"`relevant` is a list of ids, or an object with a grade for each")
        })?;
        queries.push(Labelled { line, text, vector: vector.map(|json| json.0), relevant });
    }
    let count = queries.len();
    queries.retain(|query| !needs_labels || !query.relevant.is_empty());
    if queries.is_empty() {
        return Err(Failure::file(
            path,
            "no query has `relevant` ids; add them, or compare answers by --against",
        ));
    } else if queries.len() < count {
        vicinal_terminal::output::note(format_args!(
            "{} queries without `relevant` ids are left out",
            count - queries.len()
        ));
    }
    Ok(queries)
}

fn grades(given: Value) -> Option<HashMap<String, f64>> {
    let one = |id: Value| {
        Some((id.as_str().map(str::to_owned).or(id.as_i64().map(|id| id.to_string()))?, 1.0))
    };
    let mut grades: HashMap<_, _> = match given {
        Value::Null => HashMap::new(),
        Value::Array(ids) => ids.into_iter().map(one).collect::<Option<_>>()?,
        Value::Object(grades) => grades
            .into_iter()
            .map(|(id, grade)| Some((id, grade.as_f64()?)))
            .collect::<Option<_>>()?,
        Value::Bool(_) | Value::Number(_) | Value::String(_) => [one(given)?].into(),
    };
    grades.retain(|_, grade| *grade > 0.0);
    Some(grades)
}
