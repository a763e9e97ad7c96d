//! Values in filters: literals and parameter values.

use crate::time;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A constant in a filter, or the value of a parameter. There is no null: it would
/// make every comparison unknown; `is null` tests for it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Value {
    /// `true` or `false`.
    Bool(bool),
    /// A 64-bit integer.
    Int(i64),
    /// A finite float.
    Float(f64),
    /// A string.
    Text(String),
    /// Microseconds since 1970-01-01 UTC.
    Timestamp(i64),
    /// Microseconds between two timestamps.
    Interval(i64),
    /// Values to look for, or the items of an array. They may be lists too.
    List(Vec<Value>),
}

/// As the filter language spells it.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool(value) => value.fmt(f),
            Self::Int(value) => value.fmt(f),
            Self::Float(value) => f.write_str(&vicinal_types::frozen::float(*value)),
            Self::Text(text) => quote(text, f),
            Self::Timestamp(micros) => match time::print_timestamp(*micros) {
                Some(text) => write!(f, "timestamp'{text}'"),
                None => write!(f, "timestamp({micros})"),
            },
            Self::Interval(micros) => write!(f, "interval'{}'", time::print_interval(*micros)),
            Self::List(values) => {
                f.write_str("[")?;
                for (at, value) in values.iter().enumerate() {
                    let comma = if at == 0 { "" } else { ", " };
                    write!(f, "{comma}{value}")?;
                }
                f.write_str("]")
            }
        }
    }
}

fn quote(text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_str("'")?;
    let mut rest = text;
    // A parameter may have megabytes, so what needs no escape is written in one piece.
    while let Some((at, c)) =
        rest.char_indices().find(|(_, c)| matches!(c, '\'' | '\\') || c.is_control())
    {
        f.write_str(&rest[..at])?;
        rest = &rest[at + c.len_utf8()..];
        match c {
            '\'' | '\\' => write!(f, "\\{c}")?,
            '\n' => f.write_str("\\n")?,
            '\t' => f.write_str("\\t")?,
            '\r' => f.write_str("\\r")?,
            c => write!(f, "\\u{{{:x}}}", u32::from(c))?,
        }
    }
    f.write_str(rest)?;
    f.write_str("'")
}

impl Value {
    /// The name of the value's type, for messages.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Bool(_) => "a bool",
            Self::Int(_) => "an integer",
            Self::Float(_) => "a float",
            Self::Text(_) => "a string",
            Self::Timestamp(_) => "a timestamp",
            Self::Interval(_) => "an interval",
            Self::List(_) => "a list",
        }
    }
}
