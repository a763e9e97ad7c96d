//! Cells as ids and as values of scalar columns.

use super::cell::{Cell, json_string};
use super::literal;
use super::number::{self, NumberError};
use crate::error::shown;
use crate::options::Decimal;
use std::borrow::Cow;
use vicinal_client::Scalars;
use vicinal_filter::{DateOrder, TimestampError, moment};
use vicinal_types::limits::{ID_BYTES_MAX, STRING_BYTES_MAX};
use vicinal_types::{ArrayItem, IdType, RowId, ScalarType, ScalarValue, ValueError};

/// Reads a value as people type it. `null` is none, and text in double quotes is a string.
///
/// # Errors
/// Why the text is no value of that type, and how one is written.
pub fn parse_value(text: &str, scalar: ScalarType) -> Result<Option<ScalarValue>, String> {
    let (trimmed, is_string) = (text.trim(), scalar == ScalarType::String);
    if trimmed == "null" || !is_string && ["NULL", "Null", "None"].contains(&trimmed) {
        return Ok(None);
    }
    let quoted = serde_json::from_str::<String>(text).ok().filter(|_| scalar != ScalarType::Json);
    let is_bare_list = scalar.item().is_some() && !trimmed.is_empty();
    let cell = match literal::split(trimmed).filter(|_| is_bare_list) {
        Some(items) => Cell::List(items),
        None => Cell::Text(quoted.map_or(text.into(), Cow::Owned)),
    };
    checked(&cell, scalar, None).map(Some)
}

/// The cell as a column of that type holds it; none for a null.
pub(crate) fn value(
    cell: &Cell<'_>,
    scalar: ScalarType,
    order: Option<DateOrder>,
) -> Result<Option<ScalarValue>, String> {
    let is_null = if scalar == ScalarType::String {
        cell.is_null()
    } else if scalar == ScalarType::Json {
        cell.is_missing() && cell.as_str().map(str::trim) != Some("null")
    } else {
        cell.is_missing()
    };
    if is_null { Ok(None) } else { checked(cell, scalar, order).map(Some) }
}

fn checked(
    cell: &Cell<'_>,
    scalar: ScalarType,
    order: Option<DateOrder>,
) -> Result<ScalarValue, String> {
    if let Cell::Broken(reason) = cell {
        return Err(reason.clone());
    }
    // A long value is not copied just to be refused.
    let is_long = |text: &&str| text.len() > STRING_BYTES_MAX && scalar == ScalarType::String;
    if let Some(text) = cell.as_str().filter(is_long) {
        return Err(ValueError::Bytes { len: text.len() }.to_string());
    }
    let value = match scalar {
        ScalarType::Bool => ScalarValue::Bool(boolean(cell)?),
        ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
            ScalarValue::Int(integer(cell)?)
        }
        ScalarType::Float32 => ScalarValue::Float(float32(cell)?.into()),
        ScalarType::Float64 => ScalarValue::Float(float64(cell)?),
        ScalarType::String => ScalarValue::Text(string(cell)?),
        ScalarType::Timestamp => ScalarValue::Int(timestamp(cell, order)?),
        ScalarType::Json => ScalarValue::Text(json(cell)?),
        ScalarType::Array(item) => {
            let items = literal::items(cell).ok_or_else(|| is_not(cell, "a list like [1, 2]"))?;
            let one = |cell| {
                let null = || "an item is null, and arrays hold no nulls".to_owned();
                value(cell, item.scalar(), order)?.ok_or_else(null)
            };
            ScalarValue::Array(items.iter().map(one).collect::<Result<_, _>>()?)
        }
    };
    scalar.value(value).map_err(|error| error.to_string())
}

/// The cell as an id.
pub(crate) fn id(cell: &Cell<'_>, id_type: IdType) -> Result<RowId, String> {
    if cell.is_null() || cell.as_str() == Some("") {
        return Err("the id is missing".to_owned());
    }
    if id_type == IdType::Int64 {
        let id = integer(cell)?;
        // Spreadsheets shorten long ids to 1.23457E+11.
        let is_short = |text: &str| text.contains(['e', 'E']) && number::whole(text).is_none();
        if cell.as_str().is_some_and(|text| is_short(text.trim())) {
            return Err(is_not(cell, "an id with all its digits"));
        }
        return Ok(RowId::Int(id));
    }
    let too_long = |len| Err(format!("the id has {len} bytes, the limit is {ID_BYTES_MAX}"));
    if cell.size() > STRING_BYTES_MAX {
        return too_long(cell.size());
    }
    match string(cell)? {
        id if id.len() <= ID_BYTES_MAX => Ok(RowId::Str(id)),
        id => too_long(id.len()),
    }
}

fn is_not(cell: &Cell<'_>, wanted: &str) -> String {
    format!("{} is not {wanted}", shown(&cell.to_text()))
}

fn boolean(cell: &Cell<'_>) -> Result<bool, String> {
    if let Cell::Bool(value) = cell {
        return Ok(*value);
    }
    match cell.to_text().trim().to_ascii_lowercase().as_str() {
        "true" | "t" | "yes" | "1" => Ok(true),
        "false" | "f" | "no" | "0" => Ok(false),
        _ => Err(is_not(cell, "true or false")),
    }
}

/// The number of a text in the form that Rust parses.
fn digits<'a>(cell: &'a Cell<'_>) -> Result<Cow<'a, str>, String> {
    let text = cell.as_str().unwrap_or_default();
    number::plain(text, cell.decimal()).map_err(|error| {
        let is_local = number::plain(text, Decimal::Unknown) != Err(NumberError::NoNumber);
        if error == NumberError::Ambiguous || is_local && matches!(cell, Cell::Field(..)) {
            let text = shown(text);
            format!("the decimal mark of {text} is not clear; import with --decimal point or --decimal comma")
        } else {
            is_not(cell, "a number like -1234.5")
        }
    })
}

pub(crate) fn integer(cell: &Cell<'_>) -> Result<i64, String> {
    if let Cell::Int(value) = cell {
        return Ok(*value);
    }
    let whole = match cell.as_str().map(|_| digits(cell)).transpose()? {
        Some(digits) if !digits.contains(['e', 'E']) => number::whole(&digits),
        Some(_) | None => number::whole_float(float64(cell)?),
    };
    whole.ok_or_else(|| is_not(cell, "an exact whole number of at most 64 bits"))
}

fn float64(cell: &Cell<'_>) -> Result<f64, String> {
    if let Cell::Float64(value) = cell {
        Ok(*value)
    } else if let Cell::Float32(value) = cell {
        Ok(f64::from(*value))
    } else if let Cell::Int(value) = cell {
        Ok(*value as f64)
    } else {
        digits(cell)?.parse().map_err(|_| is_not(cell, "a number"))
    }
}

/// Digits are not parsed by way of 64 bits, which would round them twice.
#[expect(clippy::cast_possible_truncation, reason = "such a column rounds")]
#[inline]
pub(crate) fn float32(cell: &Cell<'_>) -> Result<f32, String> {
    let Some(text) = cell.as_str() else { return float64(cell).map(|value| value as f32) };
    if matches!(cell.decimal(), Decimal::Plain | Decimal::Point)
        && let Ok(value) = text.parse()
    {
        return Ok(value);
    }
    digits(cell)?.parse().map_err(|_| is_not(cell, "a number"))
}

fn string(cell: &Cell<'_>) -> Result<String, String> {
    if let Cell::Broken(reason) = cell {
        return Err(reason.clone());
    }
    if matches!(cell, Cell::Bytes(_)) && cell.as_str().is_none() {
        return Err("the bytes are not text in UTF-8".to_owned());
    }
    Ok(cell.to_text().into_owned())
}

fn timestamp(cell: &Cell<'_>, order: Option<DateOrder>) -> Result<i64, String> {
    if let Cell::Timestamp(micros) = cell {
        return Ok(*micros);
    }
    let text = cell.to_text();
    if let Ok(number) = text.trim().parse() {
        let unclear =
            || format!("the unit of {number} is not known; a timestamp is {}", moment::WRITTEN);
        return moment::from_number(number).ok_or_else(unclear);
    }
    moment::parse(&text, order).map_err(|error| {
        let is_field = matches!(cell, Cell::Field(..));
        let is_unclear = is_field && matches!(error, TimestampError::Ambiguous { .. });
        let flag = if is_unclear { ", or import with --date-order dmy or mdy" } else { "" };
        format!("{}: {error}{flag}", shown(&text))
    })
}

fn json(cell: &Cell<'_>) -> Result<String, String> {
    let Some(text) = cell.as_str() else { return Ok(cell.to_json()) };
    match literal::document(text) {
        Ok(document) => Ok(document.into_owned()),
        Err(error) if text.trim_start().starts_with(['{', '[']) => {
            Err(format!("{} {error}", shown(text)))
        }
        Err(_) => Ok(json_string(text)),
    }
}

/// Values as the client sends them.
///
/// # Panics
/// If a value is not of that type.
#[expect(clippy::cast_possible_truncation, reason = "these values were rounded to 32 bits before")]
pub fn scalars(scalar: ScalarType, values: Vec<Option<ScalarValue>>) -> Scalars {
    let int = |value| if let ScalarValue::Int(value) = value { Some(value) } else { None };
    let float = |value| if let ScalarValue::Float(value) = value { Some(value) } else { None };
    let text = |value| if let ScalarValue::Text(value) = value { Some(value) } else { None };
    let truth = |value| if let ScalarValue::Bool(value) = value { Some(value) } else { None };
    let narrow = |value| float(value).map(|value| value as f32);
    match scalar {
        ScalarType::Bool => singles(values, truth).into(),
        ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
            singles(values, int).into()
        }
        ScalarType::Float32 => singles(values, narrow).into(),
        ScalarType::Float64 => singles(values, float).into(),
        ScalarType::String => singles(values, text).into(),
        ScalarType::Timestamp => Scalars::timestamps(singles(values, int)),
        ScalarType::Json => Scalars::json(singles(values, text)),
        ScalarType::Array(item) => match item {
            ArrayItem::Bool => arrays(values, truth).into(),
            ArrayItem::Int8 | ArrayItem::Int16 | ArrayItem::Int32 | ArrayItem::Int64 => {
                arrays(values, int).into()
            }
            ArrayItem::Float32 => arrays(values, narrow).into(),
            ArrayItem::Float64 => arrays(values, float).into(),
            ArrayItem::String => arrays(values, text).into(),
            ArrayItem::Timestamp => Scalars::timestamp_arrays(arrays(values, int)),
        },
    }
}

fn singles<T>(
    values: Vec<Option<ScalarValue>>,
    of: impl Fn(ScalarValue) -> Option<T>,
) -> Vec<Option<T>> {
    let one = |value| of(value).expect("a value of the column's type");
    values.into_iter().map(|value| value.map(one)).collect()
}

fn arrays<T>(
    values: Vec<Option<ScalarValue>>,
    of: impl Fn(ScalarValue) -> Option<T>,
) -> Vec<Option<Vec<T>>> {
    singles(values, |value| {
        let ScalarValue::Array(items) = value else { return None };
        items.into_iter().map(&of).collect()
    })
}
