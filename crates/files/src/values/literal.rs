//! Lists and documents inside a text, as JSON, Python and PostgreSQL write them.

use super::cell::{Cell, json_string};
use crate::options::Decimal;
use std::borrow::Cow;
use vicinal_types::{JsonError, check_json};

/// The items of a flat list: `[1, 2]`, `['a' 'b']` or `{a,b}`. None for anything else.
pub(crate) fn items<'a>(cell: &'a Cell<'_>) -> Option<Vec<Cell<'a>>> {
    if let Cell::List(items) = cell {
        return Some(items.clone());
    }
    if let Cell::Numbers(kind, bytes) = cell {
        return Some(
            bytes.chunks_exact(kind.bytes()).map(|one| Cell::number(*kind, one)).collect(),
        );
    }
    let text = cell.as_str()?.trim();
    let within = |open, close| text.strip_prefix(open)?.strip_suffix(close);
    let braces = within('{', '}').filter(|_| !matches!(cell, Cell::Json(_)));
    split(within('[', ']').or(braces)?)
}

/// The items of a list without its brackets.
pub(crate) fn split(text: &str) -> Option<Vec<Cell<'_>>> {
    let is_word = |word: &str| word.parse::<f64>().is_ok() || ["True", "False"].contains(&word);
    let has_only_spaces = text.split_whitespace().all(is_word);
    let (mut items, mut rest) = (Vec::new(), text.trim());
    while !rest.is_empty() {
        if rest.starts_with(['[', '{', ':', ',']) {
            return None;
        }
        if rest.starts_with(['"', '\'']) {
            items.push(Cell::Text(take_string(&mut rest)?));
        } else {
            let end = rest.find(|at: char| at == ',' || has_only_spaces && at.is_whitespace());
            let (item, behind) = rest.split_at(end.unwrap_or(rest.len()));
            rest = behind;
            items.push(match item.trim() {
                "null" | "NULL" | "None" => Cell::Null,
                item if item.contains(": ") || item.contains(']') => return None,
                item => Cell::Field(item.into(), Decimal::Plain),
            });
        }
        rest = rest.trim_start();
        rest = rest.strip_prefix(',').unwrap_or(rest).trim_start();
    }
    Some(items)
}

/// The text as a JSON document. Python's way of printing one is translated.
pub(crate) fn document(text: &str) -> Result<Cow<'_, str>, JsonError> {
    let Err(error) = check_json(text) else { return Ok(text.into()) };
    from_python(text).filter(|json| check_json(json).is_ok()).map(Cow::Owned).ok_or(error)
}

fn from_python(mut rest: &str) -> Option<String> {
    let mut json = String::new();
    while let Some(first) = rest.chars().next() {
        if matches!(first, '"' | '\'') {
            json.push_str(&json_string(&take_string(&mut rest)?));
            continue;
        }
        let letters = rest.bytes().take_while(u8::is_ascii_alphabetic).count();
        let (word, behind) = rest.split_at(letters.max(first.len_utf8()));
        rest = behind;
        json.push_str(match word {
            "True" => "true",
            "False" => "false",
            "None" | "nan" | "NaN" => "null",
            "(" if !json.is_empty() => "[",
            ")" => "]",
            word => word,
        });
    }
    Some(json)
}

/// Takes a string in single or double quotes off the front.
fn take_string<'a>(rest: &mut &'a str) -> Option<Cow<'a, str>> {
    let bytes = rest.as_bytes();
    let mut end = 1;
    while *bytes.get(end)? != bytes[0] {
        end += if bytes[end] == b'\\' { 2 } else { 1 };
    }
    let (quoted, behind) = rest.split_at(end + 1);
    *rest = behind;
    let inner = &quoted[1..end];
    if !inner.contains('\\') {
        return Some(inner.into());
    }
    serde_json::from_str(quoted).ok().or_else(|| unescape_python(inner)).map(Cow::Owned)
}

fn unescape_python(text: &str) -> Option<String> {
    let (mut letters, mut out) = (text.chars(), String::new());
    while let Some(letter) = letters.next() {
        if letter != '\\' {
            out.push(letter);
            continue;
        }
        let escape = letters.next()?;
        let mut code = |digits| {
            let digits: String = letters.by_ref().take(digits).collect();
            char::from_u32(u32::from_str_radix(&digits, 16).ok()?)
        };
        out.push(match escape {
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'x' => code(2)?,
            'u' => code(4)?,
            'U' => code(8)?,
            '\\' | '\'' | '"' => escape,
            _ => return None,
        });
    }
    Some(out)
}
