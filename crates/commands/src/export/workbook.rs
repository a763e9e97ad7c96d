//! Rows as the typed cells of an Excel workbook.

use super::text_file::{id_of, json_text, timestamp_text, value_of};
use std::fs::File;
use std::io;
use vicinal_client::{Rows, Value};
use vicinal_files::{SheetCell, XlsxWriter};

/// A workbook that is being written.
pub(super) struct Workbook<'a> {
    writer: XlsxWriter<&'a mut File>,
    /// The columns after the id.
    names: Vec<String>,
}

impl<'a> Workbook<'a> {
    pub(super) fn new(out: &'a mut File, names: Vec<String>, row_count: u64) -> io::Result<Self> {
        let heading = std::iter::once("id".to_owned()).chain(names.iter().cloned()).collect();
        Ok(Self { writer: XlsxWriter::new(out, heading, row_count)?, names })
    }

    pub(super) fn write(&mut self, rows: &Rows) -> io::Result<()> {
        let mut document = String::new();
        for row in 0..rows.len() {
            let mut cells = vec![cell(&id_of(rows, row))?];
            for name in &self.names {
                cells.push(cell(&value_of(rows, row, name, &mut document)?)?);
            }
            self.writer.write(&cells)?;
        }
        Ok(())
    }

    pub(super) fn finish(self) -> io::Result<()> {
        self.writer.finish()
    }
}

fn cell(value: &Value<'_>) -> io::Result<SheetCell> {
    Ok(match value {
        Value::Null => SheetCell::Empty,
        Value::Bool(value) => SheetCell::Bool(*value),
        Value::Int(value) => SheetCell::Int(*value),
        // By way of its digits, or 0.1 would show as 0.100000001490116.
        Value::Float32(value) => {
            SheetCell::Float(value.to_string().parse().expect("a printed float parses"))
        }
        Value::Float(value) => SheetCell::Float(*value),
        Value::Text(text) | Value::Json(text) => SheetCell::Text((*text).to_owned()),
        // A spreadsheet's dates have no zone, no microseconds and no years before 1900.
        Value::Timestamp(micros) => SheetCell::Text(timestamp_text(*micros)),
        Value::Vector(_) | Value::Array(_) => SheetCell::Text(json_text(value)?),
    })
}
