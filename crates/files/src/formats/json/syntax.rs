//! Finds where JSON values begin and end, without building them.
//!
//! `serde_json` reads strings and checks documents. It cannot cut the rows: it refuses the `NaN`
//! that Python writes, and it rounds numbers before their column's type is known.

use crate::error::shown;
use crate::names::{LONG_DIM_MIN, suggests_vectors};
use crate::values::cell::Cell;
use crate::values::vector::is_by_position;
use std::borrow::Cow;
use std::ops::Range;

/// Different keys of all rows. Each of them costs time in every row.
pub(super) const KEYS_MAX: usize = 8_192;

/// Looks for the end of one value, whose bytes may come in pieces.
#[derive(Default)]
pub(super) struct Scanner {
    /// The brackets around the value. Only these are counted: the other kind pairs up within them.
    brackets: [u8; 2],
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

/// A key, and the place of its value.
pub(super) struct Member<'a> {
    pub(super) key: Cow<'a, str>,
    pub(super) value: Range<usize>,
}

/// The members of an object up to its first fault. A value that is cut off is among them.
pub(super) struct Members<'a> {
    pub(super) found: Vec<Member<'a>>,
    fault: Option<String>,
}

impl Scanner {
    /// The end of the value within this piece; none if it goes on.
    pub(super) fn end(&mut self, bytes: &[u8]) -> Option<usize> {
        let mut at = 0;
        while at < bytes.len() {
            if std::mem::take(&mut self.is_escaped) {
                at += 1;
                continue;
            }
            if self.is_in_string {
                at += memchr::memchr2(b'"', b'\\', &bytes[at..])?;
            } else if self.depth > 0 {
                at += memchr::memchr3(b'"', self.brackets[0], self.brackets[1], &bytes[at..])?;
            }
            match bytes[at] {
                b'\\' if self.is_in_string => self.is_escaped = true,
                b'"' if self.is_in_string && self.depth == 0 => return Some(at + 1),
                b'"' => self.is_in_string = !self.is_in_string,
                b'[' => (self.brackets, self.depth) = (*b"[]", self.depth + 1),
                b'{' => (self.brackets, self.depth) = (*b"{}", self.depth + 1),
                b']' | b'}' | b',' | b' ' | b'\t' | b'\r' | b'\n' if self.depth == 0 => {
                    return Some(at);
                }
                b']' | b'}' if self.depth == 1 => return Some(at + 1),
                b']' | b'}' => self.depth -= 1,
                _ => {}
            }
            at += 1;
        }
        None
    }
}

impl<'a> Members<'a> {
    pub(super) fn whole(self) -> Result<Vec<Member<'a>>, String> {
        self.fault.map_or(Ok(self.found), Err)
    }
}

/// Cuts the object that fills this part of a text.
pub(super) fn members(text: &str, part: Range<usize>) -> Members<'_> {
    let (mut found, mut rest) = (Vec::new(), &text[part.clone()]);
    let mut read = || {
        rest = rest.strip_prefix('{').ok_or("an object")?.trim_ascii_start();
        while !rest.starts_with('}') {
            let len = Scanner::default().end(rest.as_bytes()).unwrap_or(0);
            let key = string(&rest[..len]).ok_or("a key in double quotes")?;
            rest = rest[len..].trim_ascii_start();
            rest = rest.strip_prefix(':').ok_or("a colon")?.trim_ascii_start();
            let len = Scanner::default().end(rest.as_bytes()).unwrap_or(rest.len());
            if len == 0 || found.len() > KEYS_MAX {
                return Err(if len == 0 {
                    "a value"
                } else {
                    "the end of a row with so many keys"
                });
            }
            let start = part.end - rest.len();
            found.push(Member { key, value: start..start + len });
            rest = rest[len..].trim_ascii_start();
            if !rest.starts_with('}') {
                rest = rest.strip_prefix(',').ok_or("a comma")?.trim_ascii_start();
            }
        }
        rest = rest[1..].trim_ascii_start();
        if rest.is_empty() { Ok(()) } else { Err("a new line") }
    };
    let fault = read().err().map(|expected| match rest {
        "" => "its JSON is cut off: a quote or bracket is not closed".to_owned(),
        rest => format!("it is not JSON: {expected} is expected at {}", shown(rest)),
    });
    Members { found, fault }
}

/// The places of the items of the list that fills this part of a text, up to its first fault.
pub(super) fn items(text: &str, part: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    let mut rest = text[part.clone()].strip_prefix('[').unwrap_or_default();
    std::iter::from_fn(move || {
        rest = rest.trim_start_matches([' ', '\t', '\r', '\n', ',']);
        let len = Scanner::default().end(rest.as_bytes()).unwrap_or(rest.len());
        let start = part.end - rest.len();
        rest = &rest[len..];
        (len > 0).then_some(start..start + len)
    })
}

/// The keys and values of an object that may be cut off.
pub(super) fn pairs(object: &str) -> Vec<(String, &str)> {
    let found = members(object, 0..object.len()).found.into_iter();
    found.map(|member| (member.key.into_owned(), &object[member.value])).collect()
}

/// The value at the start of a text, or all of the text if it is cut off.
pub(super) fn first_value(text: &str) -> &str {
    &text[..Scanner::default().end(text.as_bytes()).unwrap_or(text.len())]
}

/// Whether a value is a list of numbers, or a typed array of JavaScript.
pub(super) fn is_vector(value: &str) -> bool {
    is_numbers(value) || is_by_position(value)
}

/// Whether a member holds a vector, by its name or by its length.
pub(super) fn holds_vector(key: &str, value: &str) -> bool {
    let is_long = || value.bytes().filter(|byte| *byte == b',').nth(LONG_DIM_MIN - 2).is_some();
    is_vector(value) && suggests_vectors(key) || is_numbers(value) && (key == "values" || is_long())
}

/// The content of a string with its quotes.
pub(super) fn string(text: &str) -> Option<Cow<'_, str>> {
    let inner = text.strip_prefix('"')?.strip_suffix('"')?;
    if inner.contains('\\') {
        serde_json::from_str(text).ok().map(Cow::Owned)
    } else {
        Some(inner.into())
    }
}

pub(super) fn cell(text: &str) -> Cell<'_> {
    let broken = || Cell::Broken(format!("{} is not a JSON value", shown(text)));
    match text {
        "null" => Cell::Null,
        "NaN" => Cell::Float64(f64::NAN),
        "true" | "True" => Cell::Bool(true),
        "false" | "False" => Cell::Bool(false),
        _ if text.starts_with(['[', '{']) => Cell::Json(text.into()),
        _ if text.starts_with('"') => string(text).map_or_else(broken, Cell::Text),
        _ if text.parse::<f64>().is_ok() => Cell::Digits(text.into()),
        _ => broken(),
    }
}

/// Whether a value is not cut off.
pub(super) fn is_whole(value: &str) -> bool {
    Scanner::default().end(value.as_bytes()).is_some()
}

/// The first character within a list.
pub(super) fn first_of_list(text: &str) -> Option<char> {
    text.strip_prefix('[')?.trim_start().chars().next()
}

/// Whether a value begins like a list of numbers.
pub(super) fn is_numbers(text: &str) -> bool {
    matches!(first_of_list(text), Some('-' | '0'..='9' | 'N'))
}

/// Whether a line is a comment or the fence of a code block.
pub(super) fn is_remark(line: &str) -> bool {
    ["//", "#", "```"].iter().any(|start| line.starts_with(start))
}
