//! Reading JSON of any shape, with every key as plain text.
//!
//! `serde_json::Value` must not read what others have written. With the feature `raw_value`, it takes
//! the key `$serde_json::private::RawValue` as an order to parse that member's string, with a fresh
//! limit on nesting. Strings within strings then reach any depth, and overflow the stack.

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use std::fmt;

/// A value that is nested no deeper than its deserializer allows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlainJson(pub Value);

struct AnyValue;

/// Parses a JSON text of at most 127 levels.
///
/// # Errors
/// Those of `serde_json`.
pub fn parse_json(text: impl AsRef<[u8]>) -> serde_json::Result<Value> {
    parse(text.as_ref())
}

/// Not generic, so that the parser is compiled once.
fn parse(text: &[u8]) -> serde_json::Result<Value> {
    serde_json::from_slice(text).map(|PlainJson(value)| value)
}

impl<'de> Deserialize<'de> for PlainJson {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(AnyValue).map(Self)
    }
}

impl<'de> Visitor<'de> for AnyValue {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any valid JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut from: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(PlainJson(item)) = from.next_element()? {
            items.push(item);
        }
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut from: A) -> Result<Value, A::Error> {
        let mut members = Map::new();
        while let Some((key, PlainJson(value))) = from.next_entry()? {
            members.insert(key, value);
        }
        Ok(Value::Object(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn every_value_is_read_as_it_was_written() {
        let special = json!({ "$serde_json::private::RawValue": "[1]" });
        let value = json!([null, true, -1, u64::MAX, 0.1, "a\"", { "b": [], "a": {} }, special]);
        assert_eq!(parse_json(value.to_string()).expect("JSON"), value);
        let nested = |levels| "[".repeat(levels) + &"]".repeat(levels);
        assert!(parse_json(nested(127)).is_ok());
        for wrong in [&nested(128), "1e999", "\"\\ud800\"", "{1:2}", "1 2", ""] {
            assert!(parse_json(wrong).is_err(), "{wrong}");
        }
    }
}
