//! The file of labelled queries.

use serde_json::Value;
use std::collections::HashMap;
use std::path::Path;
use vicinal_files::{QueryRow, read_queries};
use vicinal_terminal::failure::Failure;

/// A query, with the rows that should be found.
pub(super) struct Labelled {
    /// In a file without lines, its row. Both count from 1.
    pub(super) line: u64,
    pub(super) text: Option<String>,
    pub(super) vector: Option<Value>,
    /// The grades above 0, by id.
    pub(super) relevant: HashMap<String, f64>,
}

/// With `needs_labels`, the queries without a relevant row are left out.
pub(super) fn read(path: &Path, needs_labels: bool) -> Result<Vec<Labelled>, Failure> {
    let mut queries = Vec::new();
    for QueryRow { place, text, vector, relevant } in read_queries(path)? {
        let relevant = grades(relevant.unwrap_or_default()).ok_or_else(|| {
            Failure::new(format!(
                "{place}: `relevant` is a list of ids, or an object with a grade for each"
            ))
        })?;
        queries.push(Labelled {
            line: place.line.unwrap_or(place.row + 1),
            text,
            vector,
            relevant,
        });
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
            // A struct of Parquet has the keys of all rows.
            .filter(|(_, grade)| !grade.is_null())
            .map(|(id, grade)| Some((id, grade.as_f64()?)))
            .collect::<Option<_>>()?,
        Value::Bool(_) | Value::Number(_) | Value::String(_) => [one(given)?].into(),
    };
    grades.retain(|_, grade| *grade > 0.0);
    Some(grades)
}
