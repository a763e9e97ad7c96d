//! Makes an answer small enough for a model's context, and says what that has left out.

use crate::json::{Entries, KEYS_MAX, entries, items, read};
use crate::rows::Types;
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use vicinal_types::PlainJson;

/// The most bytes of an answer.
const BYTES_MAX: usize = 32 * 1_024;

/// The part of them that is kept for the notes.
const NOTES_BYTES: usize = 1_024;

/// A value is not cut shorter than this, a few sentences. Rows are left out instead.
const VALUE_BYTES_MIN: usize = 512;

/// What says nothing to a model.
const NOISE: [&str; 4] = ["report", "positions", "read_at", "round"];

/// An answer, with the sentences that say what it lacks.
pub(super) struct Fit {
    answer: Value,
    notes: Vec<String>,
}

/// Reads the rows of an answer.
struct Cutter {
    types: Types,
    /// The longest value that stays whole.
    value_bytes: usize,
    has_cut: bool,
}

impl Fit {
    pub(super) fn whole(answer: Value) -> Self {
        Self { answer, notes: Vec::new() }
    }

    pub(super) fn is_small(&self) -> bool {
        self.answer.to_string().len() <= BYTES_MAX - NOTES_BYTES
    }

    pub(super) fn row_count(&self) -> usize {
        self.answer["rows"].as_array().map_or(0, Vec::len)
    }

    pub(super) fn add(&mut self, key: &str, value: Value) {
        self.answer[key] = value;
    }

    pub(super) fn note(&mut self, sentence: String) {
        self.notes.push(sentence);
    }
}

/// Reads an answer without its vectors. If it is too long, long values lose their ends.
pub(super) fn shortened(text: &[u8]) -> Result<Fit, String> {
    let whole: &RawValue = serde_json::from_slice(text).map_err(|error| error.to_string())?;
    let keys: Entries<'_> = entries(whole, KEYS_MAX)?;
    let found = |names: &[&str]| keys.iter().find(|(key, _)| names.contains(&key.as_ref()));
    let types = found(&["types"]).map(|(_, types)| read(types)).transpose()?.unwrap_or_default();
    let mut cutter = Cutter { types, value_bytes: usize::MAX, has_cut: false };
    let (mut answer, mut notes) = (Map::new(), Vec::new());
    for (key, value) in keys.iter().filter(|(key, _)| !NOISE.contains(&key.as_ref())) {
        let is_rows = matches!(key.as_ref(), "hits" | "rows");
        answer.insert(
            key.to_string(),
            if is_rows { cutter.rows(value, key == "hits")? } else { read(value)? },
        );
    }
    if cutter.types.keys().any(|name| cutter.is_vector(name)) {
        notes.push("vectors are left out".to_owned());
    }
    if cutter.has_cut {
        notes.push(
            "values that end with … are cut; get fewer rows or columns to see more of them"
                .to_owned(),
        );
    }
    Ok(Fit { answer: answer.into(), notes })
}

/// The text of an answer. Its longest lists lose their ends until it fits.
pub(super) fn fitted(mut fit: Fit) -> Result<String, String> {
    let mut lists = Vec::new();
    while !fit.is_small() {
        let (_, path) =
            longest_list(&fit.answer, "").ok_or("the answer is too long; ask for fewer columns")?;
        let list =
            fit.answer.pointer_mut(&path).and_then(Value::as_array_mut).expect("it was found");
        if !lists.iter().any(|(known, _)| *known == path) {
            lists.push((path, list.len()));
        }
        list.truncate(list.len() - list.len().div_ceil(8));
    }
    for (path, count) in lists.iter().take(4) {
        let kept = fit.answer.pointer(path).and_then(Value::as_array).map_or(0, Vec::len);
        fit.note(format!("only {kept} of {count} `{}` fit into an answer", &path[1..]));
    }
    if !fit.notes.is_empty() {
        fit.answer["cut"] = fit.notes.join(". ").into();
    }
    Ok(fit.answer.to_string())
}

/// The bytes and the place of the longest list with several items. Those inside a row stay whole.
fn longest_list(value: &Value, path: &str) -> Option<(usize, String)> {
    match value {
        Value::Object(keys) => {
            keys.iter().filter_map(|(key, of)| longest_list(of, &format!("{path}/{key}"))).max()
        }
        Value::Array(stages) if path == "/stages" => stages
            .iter()
            .enumerate()
            .filter_map(|(at, of)| longest_list(of, &format!("{path}/{at}")))
            .max(),
        Value::Array(items) if items.len() > 1 => Some((value.to_string().len(), path.to_owned())),
        Value::Array(_) | Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {
            None
        }
    }
}

impl Cutter {
    fn is_vector(&self, name: &str) -> bool {
        self.types.get(name).is_some_and(|kind| {
            kind == "sparse" || kind.starts_with("vector") || kind.starts_with("multi")
        })
    }

    fn rows(&mut self, list: &RawValue, are_hits: bool) -> Result<Value, String> {
        let objects = items(list, usize::MAX)?.into_iter().map(|object| entries(object, KEYS_MAX));
        let mut objects: Vec<_> = objects.collect::<Result<_, _>>()?;
        let mut rows = Vec::new();
        for object in &mut objects {
            let mut row = match object.iter().position(|(key, _)| key == "row") {
                Some(at) if are_hits => entries(object.remove(at).1, KEYS_MAX)?,
                _ => std::mem::take(object),
            };
            row.retain(|(name, _)| !self.is_vector(name));
            rows.push(row);
        }
        self.value_bytes = value_bytes(&rows);
        let shown = |(object, row): (&Entries<'_>, &Entries<'_>)| {
            let row = self.object(row)?;
            if !are_hits {
                return Ok(row.into());
            }
            let mut hit = self.object(object)?;
            hit.insert("row".to_owned(), row.into());
            Ok(Value::Object(hit))
        };
        objects.iter().zip(&rows).map(shown).collect()
    }

    fn object(&mut self, keys: &Entries<'_>) -> Result<Map<String, Value>, String> {
        let entry = |(name, value): &(std::borrow::Cow<'_, str>, &RawValue)| {
            if value.get().len() <= self.value_bytes || name == "id" {
                return Ok((name.to_string(), read::<PlainJson>(value)?.0));
            }
            self.has_cut = true;
            let text = read::<String>(value).unwrap_or_else(|_| value.get().to_owned());
            // Escapes take room too.
            let kept = text.len() * self.value_bytes / value.get().len();
            let kept = if value.get().starts_with('"') { kept } else { kept / 2 };
            Ok((name.to_string(), format!("{}…", &text[..text.floor_char_boundary(kept)]).into()))
        };
        keys.iter().map(entry).collect()
    }
}

/// The longest that values may be so that all rows fit. Short values leave their share to long ones.
fn value_bytes(rows: &[Entries<'_>]) -> usize {
    let cells = || rows.iter().flatten();
    let frame: usize = cells().map(|(name, _)| name.len() + 16).sum::<usize>() + 128 * rows.len();
    let mut left = (BYTES_MAX - 2 * NOTES_BYTES).saturating_sub(frame);
    let mut lengths: Vec<_> = cells().map(|(_, value)| value.get().len()).collect();
    lengths.sort_unstable();
    for (at, length) in lengths.iter().enumerate() {
        let share = left / (lengths.len() - at);
        if *length > share {
            return share.max(VALUE_BYTES_MIN);
        }
        left -= length;
    }
    usize::MAX
}
