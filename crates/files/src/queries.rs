//! Queries with the ids that answer them, from a file of any format.

use crate::error::{FileError, Place, Result, listed, shown};
use crate::names::{ENVELOPES, VECTOR};
use crate::options::{Arrangement, ReadOptions, Side};
use crate::source::Source;
use crate::values::cell::Cell;
use crate::values::{literal, parse_vector};
use serde_json::Value;
use std::path::Path;

const TEXTS: [&str; 3] = ["text", "query", "question"];
const RELEVANT: &str = "relevant";

/// A row of a file of queries.
#[derive(Debug)]
pub struct QueryRow {
    /// Where it stands.
    pub place: Place,
    /// Its `text`, `query` or `question`.
    pub text: Option<String>,
    /// Its `vector`, of any form.
    pub vector: Option<Value>,
    /// Its labels, which are not checked.
    pub relevant: Option<Value>,
}

/// Reads all queries of a file.
///
/// # Errors
/// A file or row that cannot be read, or a file with neither texts nor vectors.
pub fn read_queries(path: &Path) -> Result<Vec<QueryRow>> {
    let open = |arrangement: Option<Arrangement>| {
        let whole = ENVELOPES.into_iter().chain([VECTOR, RELEVANT]).map(str::to_owned).collect();
        Source::open(
            &[path.to_owned()],
            ReadOptions { arrangement, whole, ..ReadOptions::default() },
        )
    };
    let is_blank = |row: &QueryRow| row.text.is_none() && row.vector.is_none();
    // The lists within a query could pass for rows, so guessing comes second.
    let mut source = open(Some(Arrangement::Objects))?;
    let mut rows = read_rows(&mut source)?;
    if rows.iter().all(is_blank) && !source.has_pipe() {
        source = open(None)?;
        rows = read_rows(&mut source)?;
    }
    if rows.iter().all(is_blank) {
        let names = listed(source.column_names());
        return Err(source.error(format_args!(
            "no row has a `text`, `query`, `question` or `vector`; its columns are: {names}"
        )));
    }
    Ok(rows)
}

fn read_rows(source: &mut Source) -> Result<Vec<QueryRow>> {
    let is_readable = |at: &usize| source.columns.all[*at].field.foreign_type.is_none();
    let columns = Vec::from_iter((0..source.columns.all.len()).filter(is_readable));
    source.begin_last_pass(&columns);
    let mut rows = Vec::new();
    while source.advance()? {
        if let Some(row) = source.malformed() {
            return Err(FileError::new(row));
        }
        rows.push(QueryRow {
            place: source.place(Side::Main),
            text: value(source, &TEXTS, text)?,
            vector: value(source, &[VECTOR], vector)?,
            relevant: value(source, &[RELEVANT], labels)?,
        });
    }
    Ok(rows)
}

/// Converts the first value that the current row has under one of these names.
fn value<T>(
    source: &Source,
    names: &[&str],
    convert: fn(&Cell<'_>) -> Result<T, String>,
) -> Result<Option<T>> {
    for name in names {
        let column = source.column_names().position(|known| known.eq_ignore_ascii_case(name));
        let cell = column.map_or(Cell::Absent, |at| source.cell(at));
        let wrong =
            |reason: &str| FileError(format!("{}: `{name}`: {reason}", source.place(Side::Main)));
        if let Cell::Broken(reason) = &cell {
            return Err(wrong(reason));
        }
        if !cell.is_null() && !matches!(&cell, Cell::Field(field, _) if field.is_empty()) {
            return convert(&cell).map(Some).map_err(|reason| wrong(&reason));
        }
    }
    Ok(None)
}

fn text(cell: &Cell<'_>) -> Result<String, String> {
    if matches!(cell, Cell::Json(_) | Cell::List(_)) {
        return Err("it is no text; write a row for each query".to_owned());
    }
    Ok(cell.to_text().into_owned())
}

fn vector(cell: &Cell<'_>) -> Result<Value, String> {
    let Cell::Field(field, _) = cell else { return document(&cell.to_json()) };
    document(field).or_else(|_| parse_vector(field).map(Value::from))
}

/// A field of CSV has a list, an object, some integers, or else one id.
fn labels(cell: &Cell<'_>) -> Result<Value, String> {
    let Cell::Field(field, _) = cell else { return document(&cell.to_json()) };
    if let Some(ids) = literal::items(cell) {
        return Ok(ids.iter().map(|id| id.to_text().into_owned()).collect());
    }
    if field.starts_with(['[', '{']) {
        return document(field);
    }
    let ids = Vec::from_iter(field.split([',', ';', '|', ' ']).filter(|id| !id.is_empty()));
    let are_integers = ids.iter().all(|id| id.parse::<i64>().is_ok());
    Ok(if are_integers { Value::from(ids) } else { Value::from(field.to_string()) })
}

fn document(text: &str) -> Result<Value, String> {
    let json = literal::document(text).unwrap_or_else(|_| text.into());
    vicinal_types::parse_json(json.as_bytes()).map_err(|_| format!("{} is not JSON", shown(text)))
}
