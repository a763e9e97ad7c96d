//! Reads what models often send: values within texts, empty arguments, and rows without ids.

use super::inside::{Inside, ToolError};
use crate::json::{Entries, KEYS_MAX, Raw, entries, is_null, items, raw, read};
use crate::rows::{Types, integer};
use crate::short::Target;
use rand::rngs::{SmallRng, SysRng};
use rand::{RngExt as _, SeedableRng as _};
use serde::Deserialize;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::BTreeSet;
use vicinal_types::{Schema, limits};

/// New integer ids begin here, far above those that people count up.
const NEW_ID_MIN: i64 = 1 << 62;

/// What was done to the rows of an upsert.
#[derive(Default)]
pub(super) struct Completed {
    /// Those of the rows that had none, in their order.
    pub(super) new_ids: Vec<String>,
    /// The JSON columns in which a text was read as a document.
    pub(super) documents: BTreeSet<String>,
}

#[derive(Deserialize)]
struct Got {
    types: Types,
}

/// Whether a value is a blank text, or a list or an object with nothing in it.
pub(super) fn is_empty(value: &RawValue) -> bool {
    matches!(value.get().as_bytes(), [b'"' | b'[' | b'{', inner @ .., _] if inner.trim_ascii().is_empty())
}

/// An argument as the type of JSON Schema that it should have. What is none stays as it is.
pub(super) fn as_type<'a>(value: &'a RawValue, kind: &str) -> Cow<'a, RawValue> {
    let value = unquoted(value, kind).map_or(Cow::Borrowed(value), Cow::Owned);
    match kind {
        "integer" => integer(&value).map_or(value, |whole| Cow::Owned(raw(&whole))),
        "array" if !value.get().starts_with('[') && !is_empty(&value) => Cow::Owned(raw(&[value])),
        _ => value,
    }
}

/// Gives ids to the rows that have none, and reads values within texts. Faults are left to the write.
pub(super) async fn complete(
    rows: &mut Raw,
    inside: &Inside,
    target: &Target,
) -> Result<Completed, ToolError> {
    let mut done = Completed::default();
    let all = items(rows, limits::WRITE_ROWS_MAX).map_err(|reason| format!("rows: {reason}"))?;
    let needs_types = |row: Entries<'_>| {
        let is_quoted =
            |value| ["json", "number", "boolean"].iter().any(|of| unquoted(value, of).is_some());
        !has_id(&row) || row.iter().any(|(key, value)| key != Schema::ID_NAME && is_quoted(value))
    };
    if !all.iter().map_while(|row| entries(row, KEYS_MAX).ok()).any(needs_types) {
        return Ok(done);
    }
    let got = inside.ask("get", target, br#"{"ids": [], "columns": ["**"]}"#.into()).await?;
    let Got { types } = serde_json::from_slice(&got).expect("this door wrote it");
    let mut random = SmallRng::try_from_rng(&mut SysRng).map_err(|error| error.to_string())?;
    let mut text = String::from("[");
    for (at, row) in all.into_iter().enumerate() {
        let row = entries(row, KEYS_MAX).map_err(|reason| format!("rows[{at}]: {reason}"))?;
        text.push_str(if at == 0 { "{" } else { ",{" });
        done.write(&row, &types, &mut random, &mut text);
        // The comma behind the last value.
        text.pop();
        text.push('}');
    }
    *rows = RawValue::from_string(text + "]").expect("its parts are JSON");
    Ok(done)
}

impl Completed {
    /// Writes the entries of a row, each with a comma behind it.
    fn write(
        &mut self,
        row: &Entries<'_>,
        types: &Types,
        random: &mut SmallRng,
        text: &mut String,
    ) {
        if !has_id(row) {
            let id = match types[Schema::ID_NAME].as_str() {
                "string" => format!("{:032x}", random.random::<u128>()),
                _ => random.random_range(NEW_ID_MIN..=i64::MAX).to_string(),
            };
            text.extend(["\"id\":\"", &id, "\","]);
            self.new_ids.push(id);
        }
        for (key, value) in
            row.iter().filter(|(key, value)| key != Schema::ID_NAME || !is_null(value))
        {
            let kind = match types.get(key.as_ref()).map_or("", String::as_str) {
                "json" => "json",
                "bool" => "boolean",
                "sparse" => "object",
                "float32" | "float64" => "number",
                list if list.ends_with('>') => "array",
                _ => "string",
            };
            let meant = unquoted(value, kind);
            self.documents.extend((meant.is_some() && kind == "json").then(|| key.to_string()));
            text.extend([raw(key).get(), ":", meant.as_deref().unwrap_or(value).get(), ","]);
        }
    }
}

fn has_id(row: &Entries<'_>) -> bool {
    row.iter().any(|(key, value)| key == Schema::ID_NAME && !is_null(value))
}

/// The value of that type which a text spells.
fn unquoted(value: &RawValue, kind: &str) -> Option<Raw> {
    let starts = match kind {
        "integer" | "number" => "-0123456789",
        "array" => "[",
        "object" => "{",
        "json" => "[{",
        "boolean" => {
            let is = |word: &str| value.get().eq_ignore_ascii_case(word);
            return (is("\"true\"") || is("\"false\"")).then(|| raw(&is("\"true\"")));
        }
        _ => return None,
    };
    let fits = |text: &str| text.trim_start().starts_with(|first| starts.contains(first));
    // Prose is not copied. A line break at the start is an escape.
    value.get().strip_prefix('"').filter(|text| fits(text) || text.starts_with('\\'))?;
    RawValue::from_string(read::<String>(value).ok().filter(|text| fits(text))?).ok()
}
