//! Rows of JSON as a table: some fixed fields, and an object whose keys are the other columns.

use crate::pages::Pages;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use vicinal_files::{Cell, Field, FileError, Header, Opener, Table};
use vicinal_types::limits::COLUMNS_MAX;

/// A value as it was sent, so that no number is rounded twice. None is null.
pub(crate) type Json = Option<Box<RawValue>>;

/// The fixed fields of a row, and then its object.
pub(crate) type Record = Vec<Json>;

/// Starts a pass, with the vectors or without.
type Fetch = dyn Fn(bool) -> Pages<Record> + Send + Sync;

/// What becomes of Qdrant's payload and Chroma's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payload {
    /// A column for each key.
    Columns,
    /// One column.
    Whole,
}

struct Records {
    header: Header,
    /// The name of the object, if its keys are columns.
    object: Option<String>,
    fixed_count: usize,
    by_key: HashMap<String, usize>,
    fetch: Arc<Fetch>,
    pages: Option<Pages<Record>>,
    row: Record,
}

/// The header's first field has the ids, and its last one is the object.
pub(crate) fn opener(mut header: Header, payload: Payload, fetch: Arc<Fetch>) -> Opener {
    let object = header.fields.pop_if(|_| payload == Payload::Columns).map(|field| field.name);
    header.ids = Some(0);
    Box::new(move || {
        let (header, object, fetch) = (header.clone(), object.clone(), Arc::clone(&fetch));
        let (fixed_count, by_key) = (header.fields.len(), HashMap::new());
        Box::new(Records {
            header,
            object,
            fixed_count,
            by_key,
            fetch,
            pages: None,
            row: Vec::new(),
        })
    })
}

impl Table for Records {
    fn header(&self) -> &Header {
        &self.header
    }

    fn select(&mut self, wanted: &[bool]) {
        let mut fields = self.header.fields.iter().zip(wanted);
        self.pages =
            Some((self.fetch)(fields.any(|(of, is_wanted)| *is_wanted && of.vectors.is_some())));
    }

    fn advance(&mut self) -> Result<bool, FileError> {
        let pages = self.pages.as_mut().expect("select() comes first");
        let Some(row) = pages.next_row()? else { return Ok(false) };
        self.row = row;
        let Some(object) = &self.object else { return Ok(true) };
        let Some(text) = self.row.pop().flatten() else { return Ok(true) };
        let members: BTreeMap<String, Json> =
            serde_json::from_str(text.get()).map_err(FileError::new)?;
        let Header { fields, notes, .. } = &mut self.header;
        for (key, value) in members {
            let at = *self.by_key.entry(key).or_insert_with_key(|key| {
                let is_taken = fields[..self.fixed_count].iter().any(|field| field.name == *key);
                let name = if is_taken { format!("{object}_{key}") } else { key.clone() };
                notes.extend(is_taken.then(|| format!("key `{key}` is imported as `{name}`")));
                fields.push(Field::untyped(name));
                fields.len() - 1
            });
            self.row.resize(fields.len(), None);
            self.row[at] = value;
        }
        if fields.len() > COLUMNS_MAX {
            return Err(FileError::new(format!(
                "its rows have more keys than the {COLUMNS_MAX} columns of a collection; --type {object}=json keeps them in one"
            )));
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        let Some(Some(value)) = self.row.get(field) else { return Cell::Absent };
        match value.get().as_bytes()[0] {
            b'{' | b'[' => Cell::Json(value.get().into()),
            first @ (b't' | b'f') => Cell::Bool(first == b't'),
            b'"' => serde_json::from_str(value.get())
                .map_or_else(|error| Cell::Broken(error.to_string()), Cell::Text),
            _ => Cell::Digits(value.get().into()),
        }
    }
}
