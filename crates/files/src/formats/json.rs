//! JSON and JSON Lines, also as vector databases and embedding services write them.

mod cursor;
mod exported;
mod holder;
mod joining;
mod keys;
mod shape;
mod syntax;

pub use exported::DOCUMENT_COLON;
pub(super) use shape::{Shape, begins};

use super::table::{Header, Table};
use crate::error::{FileError, Result};
use crate::input::text::{Text, TextRow};
use crate::names::UNNAMED;
use crate::options::{ReadOptions, Side};
use crate::values::cell::Cell;
use cursor::Cursor;
use joining::{Batch, Keyed, next_of_columns};
use keys::Keys;
use shape::{Part, Places};
use syntax::KEYS_MAX;

/// Objects as rows.
pub(super) struct JsonTable {
    rows: Rows,
    row: TextRow,
    keys: Keys,
}

enum Rows {
    Lines(Text),
    /// Elasticsearch's bulk format: a line with the id, then a line with the document.
    Bulk(Text),
    Batch(Text, Batch),
    Values(Cursor),
    /// The values of one column.
    Column(Cursor),
    /// A list for each column, with the column's name.
    Columns(Vec<(String, Cursor)>),
    Keyed(Keyed),
}

impl JsonTable {
    pub(super) fn open(
        text: &dyn Fn() -> Result<Text>,
        shape: &Shape,
        options: &ReadOptions,
        side: Side,
    ) -> Result<Self> {
        let cursors = |parts: &[Part], new: fn(Text, Vec<String>) -> Cursor| {
            let cursor = |part: &Part| Ok((part.name.clone(), new(text()?, part.path.clone())));
            parts.iter().map(cursor).collect::<Result<Vec<_>>>()
        };
        let of_list = |text, path| Cursor::of_items(text, Some(path));
        // A row with several vectors looks like a document with a list for each column.
        let is_multi = |part: &Part| part.may_be_multi && options.multi.contains(&part.path[0]);
        let is_row = matches!(&shape.places, Places::Columns(parts) if parts.iter().any(is_multi));
        let shape = if is_row { &Places::Sequence.into() } else { shape };
        let rows = match &shape.places {
            Places::Lines => Rows::Lines(text()?),
            Places::Bulk => Rows::Bulk(text()?),
            Places::Batch => Rows::Batch(text()?, Batch::default()),
            Places::Sequence => Rows::Values(Cursor::of_items(text()?, None)),
            Places::List(path) => Rows::Values(of_list(text()?, path.clone())),
            Places::Column(path) => Rows::Column(of_list(text()?, path.clone())),
            Places::Columns(parts) => Rows::Columns(cursors(parts, of_list)?),
            Places::Keyed(parts) => Rows::Keyed(Keyed::new(cursors(parts, Cursor::of_members)?)),
        };
        let keys = Keys::new(shape.notes.clone(), options, side);
        Ok(Self { rows, row: TextRow::default(), keys })
    }
}

fn next_line(text: &mut Text, row: &mut TextRow) -> Result<bool> {
    while text.take_line(row)? {
        if !syntax::is_remark(&row.text) {
            text.note_content();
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

fn next_of_batch(text: &mut Text, batch: &mut Batch, row: &mut TextRow) -> Result<bool> {
    if batch.next(row) {
        row.fault = None;
    } else if next_line(text, row)? {
        batch.begin_line(row);
    } else {
        return Ok(false);
    }
    Ok(true)
}

impl Table for JsonTable {
    fn header(&self) -> &Header {
        &self.keys.header
    }

    fn advance(&mut self) -> Result<bool> {
        let Self { rows, row, keys } = self;
        let has_row = match rows {
            Rows::Lines(text) => next_line(text, row)?,
            Rows::Bulk(text) => next_of_bulk(text, row)?,
            Rows::Batch(text, batch) => next_of_batch(text, batch, row)?,
            Rows::Values(cursor) | Rows::Column(cursor) => cursor.next(row)?,
            Rows::Columns(columns) => next_of_columns(columns, row)?,
            Rows::Keyed(keyed) => keyed.next(row)?,
        };
        keys.values.fill(None);
        if has_row && row.fault.is_none() {
            row.fault = if matches!(rows, Rows::Column(_)) {
                keys.set(&format!("{UNNAMED}1"), 0..row.text.len()).err()
            } else {
                keys.split(&row.text).err()
            };
        }
        if keys.values.len() > KEYS_MAX {
            return Err(FileError(format!(
                "its rows have more than {KEYS_MAX} different keys; keep the object that holds them in one column, as with --type payload=json, or give --rows-as keyed if the keys are ids"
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
