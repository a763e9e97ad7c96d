//! JSON documents as an index holds them: names that lead to places, and terms for the values there.
//!
//! A name is `.` and a key, `[` and a position as one byte, or `*` for the items of an array. A term
//! is a class and some bytes. Terms of one class sort like their values:
//!
//! | class | value | bytes |
//! |--:|---|---|
//! | 0 | a document that is not indexed | |
//! | 1 | a bool | 0 or 1 |
//! | 2 | a number | the float at or below it, then an integer's rest; no zeros at the end |
//! | 3 | a string of up to [`TEXT_BYTES_MAX`] bytes | its UTF-8 |
//! | 4 | a longer string | its XXH3 |
//! | 5 | an array | its length, highest byte first |
//! | 6 | an object | |
//!
//! `null` has no term. Stored indexes depend on all of this, and on the three limits.

use crate::number;
use serde::Deserializer;
use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use std::fmt;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64;

/// A longer string is known only by its hash.
pub(crate) const TEXT_BYTES_MAX: usize = 128;

/// The items of a longer array have no terms.
pub(crate) const ITEMS_MAX: usize = 256;

/// So many positions of an array are places of their own.
pub(crate) const POSITIONS: usize = 4;

/// The name of all items of an array. Only there can a document have several terms.
pub const ITEMS: &[u8] = b"*";

/// The only term of a document that is not indexed. It stands at the root.
pub const UNLISTED: &[u8] = &[0];

pub(crate) const BOOL: u8 = 1;
pub(crate) const NUMBER: u8 = 2;
pub(crate) const TEXT: u8 = 3;
pub(crate) const LONG_TEXT: u8 = 4;
pub(crate) const ARRAY: u8 = 5;
pub(crate) const OBJECT: u8 = 6;

/// Characters of a key that a path shows.
const SHOWN_MAX: usize = 64;

/// The names and terms of one document. The root is place 0, and the n-th name leads to place n.
#[derive(Debug, Default)]
pub struct Pieces {
    names: Vec<(usize, Range<usize>)>,
    terms: Vec<(usize, Range<usize>)>,
    bytes: Vec<u8>,
}

/// A value that has a term.
#[derive(Clone, Copy)]
pub(crate) enum Json<'a> {
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(&'a str),
    /// By its length.
    Array(usize),
    Object,
}

impl Pieces {
    /// Replaces the pieces by those of a document. Says whether it could be read.
    pub fn split(&mut self, document: &str) -> bool {
        self.names.clear();
        self.terms.clear();
        self.bytes.clear();
        let split = Split { pieces: self, place: Some(0), items: None };
        split.deserialize(&mut serde_json::Deserializer::from_str(document)).is_ok()
    }

    /// Each name with the place that it leads from. A key that an object has twice comes twice.
    pub fn names(&self) -> impl Iterator<Item = (usize, &[u8])> {
        self.names.iter().map(|(place, name)| (*place, &self.bytes[name.clone()]))
    }

    /// Each term with its place.
    pub fn terms(&self) -> impl Iterator<Item = (usize, &[u8])> {
        self.terms.iter().map(|(place, term)| (*place, &self.bytes[term.clone()]))
    }

    /// Adds a name, and returns the place that it leads to.
    fn name(&mut self, from: usize, write: impl FnOnce(&mut Vec<u8>)) -> usize {
        let start = self.bytes.len();
        write(&mut self.bytes);
        self.names.push((from, start..self.bytes.len()));
        self.names.len()
    }
}

/// A path as filters write it, for people. Long keys are cut.
pub fn path_text<'a>(names: impl Iterator<Item = &'a [u8]>) -> String {
    let step = |name: &[u8]| match name {
        [b'.', key @ ..] => {
            let whole = String::from_utf8_lossy(key);
            let mut key: String = whole.chars().take(SHOWN_MAX).collect();
            if key.len() < whole.len() {
                key.push('…');
            }
            let is_plain = !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || c == '_');
            if is_plain { format!(".{key}") } else { format!("[{key:?}]") }
        }
        [b'[', position] => format!("[{position}]"),
        _ => "[*]".to_owned(),
    };
    std::iter::once("$".to_owned()).chain(names.map(step)).collect()
}

pub(crate) fn write_key(key: &str, out: &mut Vec<u8>) {
    out.push(b'.');
    out.extend_from_slice(key.as_bytes());
}

pub(crate) fn write_position(position: usize, out: &mut Vec<u8>) {
    out.extend([b'[', u8::try_from(position).unwrap_or(u8::MAX)]);
}

impl Json<'_> {
    pub(crate) fn term(self) -> Vec<u8> {
        let mut term = Vec::new();
        self.write(&mut term);
        term
    }

    fn write(self, out: &mut Vec<u8>) {
        match self {
            Self::Bool(value) => out.extend([BOOL, value.into()]),
            Self::Int(value) => {
                let (float, rest) = number::float_and_rest(value);
                write_number(float, rest, out);
            }
            Self::Float(value) => write_number(value, 0, out),
            Self::Text(text) if text.len() <= TEXT_BYTES_MAX => {
                out.push(TEXT);
                out.extend_from_slice(text.as_bytes());
            }
            Self::Text(text) => {
                out.push(LONG_TEXT);
                out.extend(xxh3_64(text.as_bytes()).to_le_bytes());
            }
            Self::Array(len) => {
                out.push(ARRAY);
                out.extend(u32::try_from(len).unwrap_or(u32::MAX).swap_bytes().to_le_bytes());
            }
            Self::Object => out.push(OBJECT),
        }
    }
}

fn write_number(float: f64, rest: u16, out: &mut Vec<u8>) {
    // Adding zero makes -0.0 the other zero.
    let bits = (float + 0.0).to_bits();
    let ordered = if bits >> 63 == 1 { !bits } else { bits | 1 << 63 };
    out.push(NUMBER);
    out.extend(ordered.swap_bytes().to_le_bytes());
    out.extend(rest.swap_bytes().to_le_bytes());
    while out.pop_if(|byte| *byte == 0).is_some() {}
}

/// Reads one value.
struct Split<'p> {
    pieces: &'p mut Pieces,
    /// Its place, if it has one.
    place: Option<usize>,
    /// The place of all items, if it is one of them.
    items: Option<usize>,
}

impl Split<'_> {
    fn keep<E>(self, value: Json<'_>) -> Result<(), E> {
        let Pieces { terms, bytes, .. } = self.pieces;
        let items = self.items.filter(|_| !matches!(value, Json::Array(_) | Json::Object));
        let start = bytes.len();
        value.write(bytes);
        terms.extend(self.place.into_iter().chain(items).map(|place| (place, start..bytes.len())));
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Split<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Split<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<(), E> {
        self.keep(Json::Bool(value))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<(), E> {
        self.keep(Json::Int(value))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<(), E> {
        self.keep(i64::try_from(value).map_or(Json::Float(value as f64), Json::Int))
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<(), E> {
        if value.is_finite() { self.keep(Json::Float(value)) } else { Ok(()) }
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<(), E> {
        self.keep(Json::Text(value))
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<(), A::Error> {
        let items = self.place.map(|place| self.pieces.name(place, |out| out.extend(ITEMS)));
        let (first_term, mut len) = (self.pieces.terms.len(), 0);
        loop {
            let before = self.pieces.names.len();
            let place = self.place.filter(|_| len < POSITIONS);
            let place = place.map(|place| self.pieces.name(place, |out| write_position(len, out)));
            let more = if items.is_some() && len < ITEMS_MAX {
                array.next_element_seed(Split { pieces: self.pieces, place, items })?
            } else {
                array.next_element::<IgnoredAny>()?.map(drop)
            };
            if more.is_none() {
                self.pieces.names.truncate(before);
                break;
            }
            len += 1;
        }
        if len > ITEMS_MAX {
            let terms = &mut self.pieces.terms;
            terms.extract_if(first_term.., |(place, _)| Some(*place) == items).for_each(drop);
        }
        self.keep(Json::Array(len))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        while let Some(place) = map.next_key_seed(Key { pieces: self.pieces, from: self.place })? {
            if place.is_some() {
                map.next_value_seed(Split { pieces: self.pieces, place, items: None })?;
            } else {
                map.next_value::<IgnoredAny>()?;
            }
        }
        self.keep(Json::Object)
    }
}

/// Reads a key, and returns the place that it leads to.
struct Key<'p> {
    pieces: &'p mut Pieces,
    from: Option<usize>,
}

impl<'de> DeserializeSeed<'de> for Key<'_> {
    type Value = Option<usize>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl Visitor<'_> for Key<'_> {
    type Value = Option<usize>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E: Error>(self, key: &str) -> Result<Self::Value, E> {
        Ok(self.from.map(|from| self.pieces.name(from, |out| write_key(key, out))))
    }
}
