//! Rows as CSV or JSON Lines.
//!
//! CSV follows Postgres: an empty field is null, and `""` is the empty text. The crate `csv`
//! cannot choose quotes field by field, so the fields are written here.

use super::formulas::disarmed;
use serde::Serialize;
use std::io::{self, BufWriter, Write};
use vicinal_client::{ElementType, Export, Ids, Rows, Value, proto};
use vicinal_files::DOCUMENT_COLON;
use vicinal_filter::print_timestamp;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    Csv,
    /// CSV with a byte order mark, and an apostrophe wherever a formula could begin.
    SpreadsheetCsv,
    JsonLines,
}

/// What a text file is to hold.
pub(super) struct Contents {
    pub(super) syntax: Syntax,
    /// The columns after the id.
    pub(super) names: Vec<String>,
}

/// A text file that is being written.
pub(super) struct TextFile<W: Write> {
    out: BufWriter<W>,
    syntax: Syntax,
    /// The columns after the id. Their names never need escaping.
    names: Vec<String>,
    /// The columns of the type json.
    documents: Vec<String>,
    formula_count: u64,
}

impl<W: Write> TextFile<W> {
    pub(super) fn new(out: W, export: &Export, contents: Contents) -> io::Result<Self> {
        let Contents { syntax, names } = contents;
        let columns = export.spec().columns.iter();
        let documents = columns
            .filter(|column| column.r#type() == proto::ScalarType::Json)
            .map(|column| column.name.clone())
            .collect();
        let heading = names.iter().fold("id".to_owned(), |line, name| line + "," + name.as_str());
        let mut out = BufWriter::with_capacity(1 << 20, out);
        match syntax {
            Syntax::Csv => writeln!(out, "{heading}")?,
            Syntax::SpreadsheetCsv => writeln!(out, "\u{feff}{heading}")?,
            Syntax::JsonLines => {}
        }
        Ok(Self { out, syntax, names, documents, formula_count: 0 })
    }

    pub(super) fn write(&mut self, rows: &Rows) -> io::Result<()> {
        let mut document = String::new();
        for row in 0..rows.len() {
            if self.syntax == Syntax::JsonLines {
                self.write_marked_object(rows, row)?;
            } else {
                self.write_id(&id_of(rows, row))?;
                for at in 0..self.names.len() {
                    self.out.write_all(b",")?;
                    self.write_field(&value_of(rows, row, &self.names[at], &mut document)?)?;
                }
            }
            self.out.write_all(b"\n")?;
        }
        Ok(())
    }

    /// Writes the rest. Returns how many CSV fields looked like formulas.
    pub(super) fn finish(mut self) -> io::Result<u64> {
        self.out.flush()?;
        Ok(self.formula_count)
    }

    /// Writes a row as JSON, so that an import knows its JSON columns.
    fn write_marked_object(&mut self, rows: &Rows, row: usize) -> io::Result<()> {
        self.out.write_all(b"{\"id\":")?;
        write_json(&mut self.out, &id_of(rows, row))?;
        for name in &self.names {
            let colon = if self.documents.contains(name) { DOCUMENT_COLON } else { ":" };
            write!(self.out, ",\"{name}\"{colon}")?;
            write_json(&mut self.out, &value_of(rows, row, name, &mut String::new())?)?;
        }
        self.out.write_all(b"}")
    }

    fn write_id(&mut self, id: &Value<'_>) -> io::Result<()> {
        // To a reader that does not cut at commas, the minus would make a formula of the line.
        if self.syntax == Syntax::SpreadsheetCsv && matches!(id, Value::Int(..0)) {
            self.write_quoted(&json_text(id)?)
        } else {
            self.write_field(id)
        }
    }

    fn write_field(&mut self, value: &Value<'_>) -> io::Result<()> {
        match value {
            Value::Null => Ok(()),
            Value::Text(text) | Value::Json(text) => self.write_quoted(text),
            Value::Vector(_) => write!(self.out, "\"{}\"", json_text(value)?),
            Value::Array(_) => self.write_quoted(&json_text(value)?),
            Value::Bool(_)
            | Value::Int(_)
            | Value::Float32(_)
            | Value::Float(_)
            | Value::Timestamp(_) => write_json(&mut self.out, value),
        }
    }

    fn write_quoted(&mut self, text: &str) -> io::Result<()> {
        let safe = disarmed(text);
        self.formula_count += u64::from(safe.len() > text.len());
        let text = if self.syntax == Syntax::SpreadsheetCsv { &*safe } else { text };
        write!(self.out, "\"{}\"", text.replace('"', "\"\""))
    }
}

/// Writes a row as JSON, with its id and these columns.
pub(crate) fn write_object(
    out: &mut impl Write,
    rows: &Rows,
    row: usize,
    names: &[String],
) -> io::Result<()> {
    out.write_all(b"{\"id\":")?;
    write_json(out, &id_of(rows, row))?;
    for name in names {
        write!(out, ",\"{name}\":")?;
        write_json(out, &value_of(rows, row, name, &mut String::new())?)?;
    }
    out.write_all(b"}")
}

pub(super) fn id_of(rows: &Rows, row: usize) -> Value<'_> {
    match rows.ids() {
        Ids::Int(ids) => Value::Int(ids[row]),
        Ids::Str(ids) => Value::Text(&ids[row]),
    }
}

/// The value of a row. Vectors of bytes become whole numbers, and binary vectors their bytes.
/// A sparse vector becomes JSON, which `document` holds.
pub(super) fn value_of<'a>(
    rows: &'a Rows,
    row: usize,
    name: &str,
    document: &'a mut String,
) -> io::Result<Value<'a>> {
    if let Some(vector) = rows.sparse(name, row) {
        let indexes = serde_json::to_string(vector.indexes())?;
        let values = serde_json::to_string(vector.values())?;
        *document = format!("{{\"indices\":{indexes},\"values\":{values}}}");
        return Ok(Value::Json(document));
    }
    if let Some(vectors) = rows.vector_column(name).filter(|vectors| !vectors.is_null(row))
        && let Some(element @ (ElementType::I8 | ElementType::U8 | ElementType::Binary)) =
            vectors.element()
    {
        let row_bytes = vectors.bytes().len() / rows.len();
        let number = |byte: &u8| {
            Value::Int(if element == ElementType::I8 {
                byte.cast_signed().into()
            } else {
                (*byte).into()
            })
        };
        return Ok(Value::Array(
            vectors.bytes()[row * row_bytes..][..row_bytes].iter().map(number).collect(),
        ));
    }
    rows.value(name, row)
        .ok_or_else(|| io::Error::other(format!("the server sent no column `{name}`")))
}

pub(super) fn json_text(value: &Value<'_>) -> io::Result<String> {
    let mut text = Vec::new();
    write_json(&mut text, value)?;
    Ok(String::from_utf8(text).expect("JSON is UTF-8"))
}

pub(super) fn timestamp_text(micros: i64) -> String {
    print_timestamp(micros).unwrap_or_else(|| format!("timestamp({micros})"))
}

/// Floats get the fewest digits that give the same bits again.
fn write_json(out: &mut impl Write, value: &Value<'_>) -> io::Result<()> {
    match value {
        Value::Null => out.write_all(b"null"),
        Value::Bool(value) => serialize(out, value),
        Value::Int(value) => serialize(out, value),
        Value::Float32(value) => serialize(out, value),
        Value::Float(value) => serialize(out, value),
        Value::Vector(values) => serialize(out, values),
        Value::Timestamp(micros) => serialize(out, &timestamp_text(*micros)),
        Value::Json(text) if can_be_embedded(text) => out.write_all(text.as_bytes()),
        Value::Text(text) | Value::Json(text) => serialize(out, text),
        Value::Array(items) => {
            out.write_all(b"[")?;
            for (at, item) in items.iter().enumerate() {
                out.write_all(if at == 0 { b"" } else { b"," })?;
                write_json(out, item)?;
            }
            out.write_all(b"]")
        }
    }
}

/// Whether a document is an object or array on one line. Others are written as strings, so that
/// the document `null` differs from no document, and a row stays one line.
fn can_be_embedded(document: &str) -> bool {
    document.starts_with(['{', '['])
        && document.ends_with(['}', ']'])
        && !document.contains(['\n', '\r'])
}

fn serialize(out: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    Ok(serde_json::to_writer(out, value)?)
}
