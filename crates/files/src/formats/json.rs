//! JSON and JSON Lines, also as vector databases export them.

mod cursor;
mod shape;
mod syntax;

pub(super) use shape::{Shape, begins};

use super::table::{Field, Header, Table};
use crate::error::{FileError, Result, shown};
use crate::input::text::{Text, TextRow};
use crate::names::{ID, VECTOR, suggests_vectors};
use crate::options::ReadOptions;
use crate::values::cell::{Cell, json_string};
use cursor::Cursor;
use std::collections::HashMap;
use std::ops::Range;
use syntax::{Member, members};

/// Objects that hold the columns of a row in Qdrant, Elasticsearch, Weaviate and Milvus.
const ENVELOPES: [&str; 6] = ["payload", "_source", "properties", "_additional", "entity", "$meta"];

/// Different keys of all rows. Each of them costs time in every row.
const KEYS_MAX: usize = 8_192;

/// Objects as rows.
pub(super) struct JsonTable {
    rows: Rows,
    row: TextRow,
    keys: Keys,
    options: ReadOptions,
}

enum Rows {
    Lines(Text),
    /// Elasticsearch's bulk format: a line with the id, then a line with the document.
    Bulk(Text),
    Values(Cursor),
    /// A list for each column, with the column's name.
    Columns(Vec<(String, Cursor)>),
}

/// The keys seen so far, and where the current row has their values.
#[derive(Default)]
struct Keys {
    header: Header,
    fields: HashMap<String, usize>,
    values: Vec<Option<Range<usize>>>,
}

impl JsonTable {
    pub(super) fn open(
        text: &dyn Fn() -> Result<Text>,
        shape: &Shape,
        options: &ReadOptions,
    ) -> Result<Self> {
        let rows = match shape {
            Shape::Lines => Rows::Lines(text()?),
            Shape::Bulk => Rows::Bulk(text()?),
            Shape::Sequence => Rows::Values(Cursor::new(text()?, None)),
            Shape::List(path) => Rows::Values(Cursor::new(text()?, Some(path.clone()))),
            Shape::Columns(keys) => {
                let column = |key: &String| {
                    let is_plural =
                        ["ids", "embeddings", "documents", "metadatas", "uris"].contains(&&**key);
                    let name = &key[..key.len() - usize::from(is_plural)];
                    Ok((name.to_owned(), Cursor::new(text()?, Some(vec![key.clone()]))))
                };
                Rows::Columns(keys.iter().map(column).collect::<Result<_>>()?)
            }
        };
        Ok(Self { rows, row: TextRow::default(), keys: Keys::default(), options: options.clone() })
    }

    /// Finds the values of the current row.
    fn split(&mut self) -> Result<(), String> {
        let text = self.row.text.trim_end().trim_end_matches(',');
        let text_start = text.len() - text.trim_start_matches('\u{feff}').len();
        if text.starts_with('[') {
            return self.keys.set(VECTOR, 0..text.len());
        }
        let top = members(text, text_start..text.len()).whole()?;
        let has = |key: &str| top.iter().any(|member| member.key == key);
        for Member { key, value } in &top {
            let is_named =
                |name: &String| name.split_once('.').is_some_and(|(outer, _)| outer == key);
            let is_envelope = ENVELOPES.contains(&&**key);
            let may_unfold = text[value.clone()].starts_with('{')
                && !self.options.whole.iter().any(|name| name == key)
                && (is_envelope
                    || key == ID
                    || key == "_id"
                    || suggests_vectors(key)
                    || self.options.arrays.iter().any(is_named));
            let inner = if may_unfold { members(text, value.clone()).whole()? } else { Vec::new() };
            let has_vectors =
                inner.iter().any(|member| syntax::is_numbers(&text[member.value.clone()]))
                    && inner.iter().all(|member| member.key != "indices");
            if let [only] = &inner[..]
                && only.key == "$oid"
            {
                self.keys.set(key, only.value.clone())?;
            } else if may_unfold && (is_envelope || has_vectors) {
                for Member { key: name, value } in inner {
                    let is_taken =
                        has(&name) || name == ID && has("_id") || self.keys.is_set(&name);
                    match &*name {
                        "" => self.keys.set(key, value)?,
                        name if is_envelope && !is_taken => self.keys.set(name, value)?,
                        name => self.keys.set(&format!("{key}.{name}"), value)?,
                    }
                }
            } else {
                self.keys.set(key, value.clone())?;
            }
        }
        Ok(())
    }
}

impl Keys {
    fn is_set(&self, key: &str) -> bool {
        self.fields.get(key).is_some_and(|field| self.values[*field].is_some())
    }

    fn set(&mut self, key: &str, value: Range<usize>) -> Result<(), String> {
        let field = self.fields.get(key).copied().unwrap_or_else(|| {
            self.fields.insert(key.to_owned(), self.values.len());
            self.header.fields.push(Field::untyped(key));
            self.values.push(None);
            self.values.len() - 1
        });
        match self.values[field].replace(value) {
            None => Ok(()),
            Some(_) => Err(format!("it has the key {} twice; remove one", shown(key))),
        }
    }
}

fn next_line(text: &mut Text, row: &mut TextRow) -> Result<bool> {
    while text.take_line(row)? {
        if !syntax::is_remark(&row.text) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Joins an action and its document into the object that a search would give.
fn next_of_bulk(text: &mut Text, row: &mut TextRow) -> Result<bool> {
    if !next_line(text, row)? {
        return Ok(false);
    }
    let (line, action) = (row.line, shape::bulk_id(&row.text));
    let (Some(id), true) = (action, next_line(text, row)?) else {
        return Err(FileError(format!(
            "line {line} is not an `index` or `create` action with its document; remove it"
        )));
    };
    row.text = format!("{{\"_id\":{id},\"_source\":{}}}", row.text);
    Ok(true)
}

/// Joins the next item of each list into one object.
fn next_of_columns(columns: &mut [(String, Cursor)], row: &mut TextRow) -> Result<bool> {
    let (mut members, mut ended, mut fault) = (Vec::new(), None, None);
    for (name, cursor) in columns {
        if cursor.next(row)? {
            members.push(format!("{}:{}", json_string(name), row.text));
            fault = fault.or(row.fault.take());
        } else {
            ended = Some(shown(name));
        }
    }
    if let Some(name) = ended.filter(|_| !members.is_empty()) {
        return Err(FileError(format!(
            "the list for {name} is shorter than the others; each list needs one item a row"
        )));
    }
    (row.text, row.fault) = (format!("{{{}}}", members.join(",")), fault);
    Ok(!members.is_empty())
}

impl Table for JsonTable {
    fn header(&self) -> &Header {
        &self.keys.header
    }

    fn advance(&mut self) -> Result<bool> {
        let has_row = match &mut self.rows {
            Rows::Lines(text) => next_line(text, &mut self.row)?,
            Rows::Bulk(text) => next_of_bulk(text, &mut self.row)?,
            Rows::Values(cursor) => cursor.next(&mut self.row)?,
            Rows::Columns(columns) => next_of_columns(columns, &mut self.row)?,
        };
        self.keys.values.fill(None);
        if has_row && self.row.fault.is_none() {
            self.row.fault = self.split().err();
        }
        if self.keys.values.len() > KEYS_MAX {
            return Err(FileError(format!(
                "its rows have more than {KEYS_MAX} different keys; keep the object that holds them in one column, as with --type payload=json"
            )));
        }
        Ok(has_row)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        self.keys.values[field]
            .clone()
            .map_or(Cell::Absent, |value| syntax::cell(&self.row.text[value]))
    }

    fn text_row(&self) -> Option<&TextRow> {
        Some(&self.row)
    }
}
