//! Cuts a row into its columns. Objects that wrap columns or vectors are taken apart.

use super::exported::{is_document, may_be_exported};
use super::syntax::{self, Member, holds_vector, is_numbers, items, members};
use crate::error::shown;
use crate::formats::table::{Field, Header};
use crate::names::{ENVELOPES, ID, VECTOR, suggests_vectors};
use crate::options::{ReadOptions, Side};
use crate::values::vector::is_by_position;
use std::collections::HashMap;
use std::ops::Range;
use vicinal_types::ScalarType;

/// Rows without a vector after which none is looked for inside objects any more.
const SEARCHED_ROWS_MAX: usize = 1_000;

/// Objects and lists around a vector that is found. OpenAI's batches have four.
const DEPTH_MAX: usize = 6;

/// The keys seen so far, and where the current row has their values.
pub(super) struct Keys {
    pub(super) header: Header,
    pub(super) values: Vec<Option<Range<usize>>>,
    fields: HashMap<String, usize>,
    /// The field after the last one. Most rows have their keys in one order, which saves the hash.
    next: usize,
    options: ReadOptions,
    /// Columns inside objects and lists, like `response.data.0.embedding`.
    inner: Vec<String>,
    rows_to_search: usize,
    /// The objects of which a note says that they were taken apart.
    noted: Vec<String>,
}

impl Keys {
    pub(super) fn new(notes: Vec<String>, options: &ReadOptions, side: Side) -> Self {
        Self {
            header: Header { notes, ..Header::default() },
            values: Vec::new(),
            fields: HashMap::new(),
            next: 0,
            noted: Vec::new(),
            inner: options
                .arrays
                .iter()
                .chain(&options.sparse)
                .chain(&options.multi)
                .filter(|name| name.contains('.'))
                .cloned()
                .collect(),
            options: options.clone(),
            rows_to_search: if side == Side::Main { SEARCHED_ROWS_MAX } else { 0 },
        }
    }

    /// Finds the values of a row.
    pub(super) fn split(&mut self, row: &str) -> Result<(), String> {
        let text = row.trim_end().trim_end_matches(',');
        let text_start = text.len() - text.trim_start_matches('\u{feff}').len();
        if text.starts_with('[') || is_by_position(text) {
            return self.set(VECTOR, 0..text.len());
        }
        let top = members(text, text_start..text.len()).whole()?;
        if self.rows_to_search > 0 {
            self.search(text, &top);
        }
        let has = |key: &str| top.iter().any(|member| member.key == key);
        for member in &top {
            if is_document(text, member) {
                self.place_document(text, member)?;
                continue;
            }
            let Member { key, value } = member;
            let is_envelope = ENVELOPES.contains(&&**key);
            let may_unfold = text[value.clone()].starts_with('{')
                && !self.is_whole(key)
                && !is_by_position(&text[value.clone()])
                && (is_envelope || key == ID || key == "_id" || suggests_vectors(key));
            let inner = if may_unfold { members(text, value.clone()).whole()? } else { Vec::new() };
            let has_vectors = inner.iter().any(|member| is_numbers(&text[member.value.clone()]))
                && inner.iter().all(|member| member.key != "indices");
            let has_listed = inner.iter().any(|member| self.options.is_listed(&member.key));
            if let [only] = &inner[..]
                && only.key == "$oid"
            {
                self.set(key, only.value.clone())?;
            } else if may_unfold && (is_envelope || has_vectors || has_listed) {
                if is_envelope && may_be_exported(text) {
                    self.note_unfolding(key);
                }
                for Member { key: name, value } in inner {
                    let is_taken = has(&name) || name == ID && has("_id") || self.is_set(&name);
                    match &*name {
                        "" => self.set(key, value)?,
                        name if is_envelope && !is_taken => self.place(name, text, value)?,
                        name => self.place(&format!("{key}.{name}"), text, value)?,
                    }
                }
            } else {
                self.place(key, text, value.clone())?;
            }
        }
        Ok(())
    }

    fn note_unfolding(&mut self, key: &str) {
        if self.noted.iter().all(|noted| noted != key) {
            self.noted.push(key.to_owned());
            self.header.notes.push(format!(
                "the keys within `{key}` become columns; if it was a JSON column, as in an export of an earlier release, --type {key}=json keeps it whole"
            ));
        }
    }

    /// Sets a JSON column of our own export. Only a flag that names a part of it takes it apart.
    fn place_document(&mut self, text: &str, member: &Member<'_>) -> Result<(), String> {
        self.place(&member.key, text, member.value.clone())?;
        if let Some(field) = self.fields.get(&*member.key) {
            self.header.fields[*field].scalar = Some(ScalarType::Json);
            self.header.fields[*field].is_document = true;
        }
        Ok(())
    }

    fn is_whole(&self, key: &str) -> bool {
        self.options.whole.iter().any(|name| name == key) || self.options.is_listed(key)
    }

    /// Looks for vectors inside objects, unless the row has one of its own.
    fn search(&mut self, text: &str, top: &[Member<'_>]) {
        let mut own = Vec::new();
        for Member { key, value } in top.iter().filter(|member| !is_document(text, member)) {
            let inner = members(text, value.clone()).found;
            if ENVELOPES.contains(&&**key) && !self.is_whole(key) {
                own.extend(inner.into_iter().map(|member| (member.key, member.value)));
            } else {
                own.push((key.clone(), value.clone()));
            }
        }
        let is_own = |key: &str, value: &str| {
            let is_text = value.starts_with("\"[") || value.starts_with('"') && value.len() > 64;
            holds_vector(key, value)
                || suggests_vectors(key) && is_text
                || self.options.arrays.iter().any(|name| name == key)
        };
        let mut found = Vec::new();
        let has_own = own.iter().any(|(key, value)| is_own(key, &text[value.clone()]));
        for (key, value) in own.iter().filter(|(key, _)| !has_own && !self.is_whole(key)) {
            vectors_within(key, &text[value.clone()], 0, &mut found);
        }
        self.rows_to_search -= if has_own || !found.is_empty() { self.rows_to_search } else { 1 };
        self.inner.extend(found);
    }

    /// Sets a column, or its parts if a column lies inside it.
    fn place(&mut self, name: &str, text: &str, value: Range<usize>) -> Result<(), String> {
        let is_inside =
            |inner: &String| inner.strip_prefix(name).is_some_and(|rest| rest.starts_with('.'));
        if !self.inner.iter().any(is_inside) || self.is_whole(name) {
            return self.set(name, value);
        }
        let whole = &text[value.clone()];
        if whole.starts_with('{') {
            for Member { key, value } in members(text, value).whole()? {
                self.place(&format!("{name}.{key}"), text, value)?;
            }
        } else if whole.starts_with('[') && !is_numbers(whole) {
            for (at, item) in items(text, value).enumerate().take(syntax::KEYS_MAX + 1) {
                self.place(&format!("{name}.{at}"), text, item)?;
            }
        } else if whole != "null" {
            self.set(name, value)?;
        }
        Ok(())
    }

    fn is_set(&self, key: &str) -> bool {
        self.fields.get(key).is_some_and(|field| self.values[*field].is_some())
    }

    pub(super) fn set(&mut self, key: &str, value: Range<usize>) -> Result<(), String> {
        let is_next = self.header.fields.get(self.next).is_some_and(|field| field.name == key);
        let known = if is_next { Some(self.next) } else { self.fields.get(key).copied() };
        let field = known.unwrap_or_else(|| {
            self.fields.insert(key.to_owned(), self.values.len());
            self.header.fields.push(Field::untyped(key));
            self.values.push(None);
            self.values.len() - 1
        });
        self.next = if field + 1 < self.values.len() { field + 1 } else { 0 };
        match self.values[field].replace(value) {
            None => Ok(()),
            Some(_) => Err(format!("it has the key {} twice; remove one", shown(key))),
        }
    }
}

/// Adds the names of the vectors inside an object, or inside a list of one item.
fn vectors_within(name: &str, value: &str, depth: usize, found: &mut Vec<String>) {
    let mut parts = syntax::pairs(value);
    let mut all = items(value, 0..value.len());
    if let (Some(only), None) = (all.next(), all.next()) {
        parts.push(("0".to_owned(), &value[only]));
    }
    let is_sparse = parts.iter().any(|(key, _)| key == "indices");
    for (key, part) in parts.into_iter().filter(|_| depth < DEPTH_MAX && !is_sparse) {
        let name = format!("{name}.{key}");
        // A vector in two pairs of brackets is read as it is.
        if key != "0" && holds_vector(&name, part) {
            found.push(name);
        } else {
            vectors_within(&name, part, depth + 1, found);
        }
    }
}
