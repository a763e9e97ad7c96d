//! One value as a file has it. Every format gives its rows as cells.

use super::packed::NumberType;
use crate::options::Decimal;
use half::{bf16, f16};
use std::borrow::Cow;
use vicinal_filter::print_timestamp;

/// How programs write a missing value. In a column of strings these are text.
const MISSING: [&str; 10] = ["", "null", "none", "nan", "nat", "na", "n/a", "#n/a", "<na>", "\\n"];

/// Bytes of one row. A quote that is never closed would otherwise pull a file into memory.
pub(crate) const ROW_BYTES_MAX: usize = 32 << 20;

/// One value of one row.
#[derive(Clone, Debug, PartialEq)]
pub enum Cell<'a> {
    /// The row does not mention the column.
    Absent,
    /// No value.
    Null,
    /// True or false.
    Bool(bool),
    /// A whole number.
    Int(i64),
    /// A float of 32 bits.
    Float32(f32),
    /// A float of 64 bits.
    Float64(f64),
    /// Microseconds since 1970.
    Timestamp(i64),
    /// A number as its digits, so that it is rounded at most once.
    Digits(Cow<'a, str>),
    /// Text that the file marks as text.
    Text(Cow<'a, str>),
    /// Text that may stand for a value of any type, as in CSV.
    Field(Cow<'a, str>, Decimal),
    /// An object or an array. Its grammar has not been checked.
    Json(Cow<'a, str>),
    /// A list of little-endian numbers.
    Numbers(NumberType, &'a [u8]),
    /// A list of lists of numbers.
    Lists(NumberType, Vec<&'a [u8]>),
    /// Any other list.
    List(Vec<Cell<'a>>),
    /// Bytes that may be text.
    Bytes(&'a [u8]),
    /// A value that cannot be read, with the reason.
    Broken(String),
}

impl Cell<'_> {
    /// The first of some packed numbers.
    pub(crate) fn number(kind: NumberType, bytes: &[u8]) -> Self {
        fn first<const N: usize>(bytes: &[u8]) -> [u8; N] {
            *bytes.first_chunk().expect("a whole number")
        }
        match kind {
            NumberType::I8 => Self::Int(i8::from_le_bytes(first(bytes)).into()),
            NumberType::I16 => Self::Int(i16::from_le_bytes(first(bytes)).into()),
            NumberType::I32 => Self::Int(i32::from_le_bytes(first(bytes)).into()),
            NumberType::I64 => Self::Int(i64::from_le_bytes(first(bytes))),
            NumberType::U8 => Self::Int(bytes[0].into()),
            NumberType::U16 => Self::Int(u16::from_le_bytes(first(bytes)).into()),
            NumberType::U32 => Self::Int(u32::from_le_bytes(first(bytes)).into()),
            NumberType::U64 => {
                let value = u64::from_le_bytes(first(bytes));
                value.try_into().map_or_else(|_| Self::Digits(value.to_string().into()), Self::Int)
            }
            NumberType::F16 => Self::Float32(f16::from_le_bytes(first(bytes)).to_f32()),
            NumberType::Bf16 => Self::Float32(bf16::from_le_bytes(first(bytes)).to_f32()),
            NumberType::F32 => Self::Float32(f32::from_le_bytes(first(bytes))),
            NumberType::F64 => Self::Float64(f64::from_le_bytes(first(bytes))),
        }
    }

    /// Stands for a value that no row can hold.
    pub(crate) fn too_large() -> Self {
        Self::Broken(format!("the value has more than {} MiB", ROW_BYTES_MAX >> 20))
    }

    /// The bytes of its texts and numbers, at least.
    pub(crate) fn size(&self) -> usize {
        match self {
            Self::Digits(text) | Self::Text(text) | Self::Field(text, _) | Self::Json(text) => {
                text.len()
            }
            Self::Numbers(_, bytes) | Self::Bytes(bytes) => bytes.len(),
            Self::Lists(_, lists) => lists.iter().map(|bytes| bytes.len()).sum(),
            Self::List(items) => items.iter().map(Self::size).sum(),
            Self::Absent
            | Self::Null
            | Self::Bool(_)
            | Self::Int(_)
            | Self::Float32(_)
            | Self::Float64(_)
            | Self::Timestamp(_)
            | Self::Broken(_) => 1,
        }
    }

    /// The text of a cell that is held as text.
    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Self::Digits(text) | Self::Text(text) | Self::Field(text, _) | Self::Json(text) =
            self
        {
            return Some(text);
        }
        if let Self::Bytes(bytes) = self { str::from_utf8(bytes).ok() } else { None }
    }

    pub(crate) fn decimal(&self) -> Decimal {
        if let Self::Field(_, decimal) = self { *decimal } else { Decimal::Plain }
    }

    /// Whether there is no value, whatever the column's type. NaN counts as none.
    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Absent | Self::Null)
            || matches!(self, Self::Float32(value) if value.is_nan())
            || matches!(self, Self::Float64(value) if value.is_nan())
    }

    /// Whether there is no value for a column that does not hold text.
    pub(crate) fn is_missing(&self) -> bool {
        let is_word = |text: &str| {
            text.len() <= 4 && MISSING.iter().any(|word| word.eq_ignore_ascii_case(text))
        };
        self.is_null() || self.as_str().is_some_and(|text| is_word(text.trim_ascii()))
    }

    /// The value as a column of strings holds it.
    pub(crate) fn to_text(&self) -> Cow<'_, str> {
        match (self.as_str(), self) {
            (Some(text), _) => text.into(),
            (None, Self::Float32(value)) => value.to_string().into(),
            (None, Self::Float64(value)) => value.to_string().into(),
            (None, _) => self.to_json().trim_matches('"').to_owned().into(),
        }
    }

    pub(crate) fn to_json(&self) -> String {
        let list = |items: Vec<String>| format!("[{}]", items.join(","));
        match self {
            Self::Float32(value) if value.is_finite() => format!("{value:?}"),
            Self::Float64(value) if value.is_finite() => format!("{value:?}"),
            Self::Float32(_) | Self::Float64(_) if !self.is_null() => json_string(&self.to_text()),
            Self::Absent | Self::Null | Self::Float32(_) | Self::Float64(_) => "null".to_owned(),
            Self::Bool(value) => value.to_string(),
            Self::Int(value) => value.to_string(),
            Self::Timestamp(micros) => {
                print_timestamp(*micros).map_or_else(|| micros.to_string(), |at| json_string(&at))
            }
            Self::Digits(text) | Self::Json(text) => text.to_string(),
            Self::Text(text) | Self::Field(text, _) => json_string(text),
            Self::Broken(reason) => json_string(reason),
            Self::Numbers(kind, bytes) => {
                let numbers = bytes.chunks_exact(kind.bytes());
                list(numbers.map(|one| Self::number(*kind, one).to_json()).collect())
            }
            Self::Lists(kind, lists) => {
                list(lists.iter().map(|bytes| Cell::Numbers(*kind, bytes).to_json()).collect())
            }
            Self::List(items) => list(items.iter().map(Self::to_json).collect()),
            Self::Bytes(bytes) => list(bytes.iter().map(u8::to_string).collect()),
        }
    }
}

pub(crate) fn json_string(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// A JSON object with these members. It is broken if one of them is.
pub(crate) fn object<'a>(members: impl Iterator<Item = (impl AsRef<str>, Cell<'a>)>) -> Cell<'a> {
    let (mut texts, mut size) = (Vec::new(), 0);
    for (key, cell) in members {
        if matches!(cell, Cell::Broken(_)) {
            return cell;
        }
        size += key.as_ref().len() + cell.size();
        if size > ROW_BYTES_MAX {
            return Cell::too_large();
        }
        texts.push(format!("{}:{}", json_string(key.as_ref()), cell.to_json()));
    }
    Cell::Json(format!("{{{}}}", texts.join(",")).into())
}
