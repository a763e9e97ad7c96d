//! Reads single values: those of scalar columns, and the parameters of filters.

use crate::json::{HALF_PAIR, at, entries, items, read, shown};
use serde_json::value::RawValue;
use std::collections::HashMap;
use vicinal_api::v1;
use vicinal_api::v1::filter_value::Kind;
use vicinal_filter::moment;
use vicinal_types::{Result, ScalarType, ScalarValue, limits};

/// Above this, a float no longer tells whole numbers apart.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

/// A value of a column's type.
pub(crate) fn scalar(value: &RawValue, kind: ScalarType) -> Result<ScalarValue, String> {
    let wrong = |what: &str| format!("{} is no {what}", shown(value.get()));
    let value = match kind {
        ScalarType::Bool => ScalarValue::Bool(read(value).map_err(|_| wrong("bool"))?),
        ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
            ScalarValue::Int(integer(value)?)
        }
        ScalarType::Float32 => {
            ScalarValue::Float(read::<f32>(value).map_err(|_| wrong("finite float32"))?.into())
        }
        ScalarType::Float64 => {
            ScalarValue::Float(read(value).map_err(|_| wrong("finite float64"))?)
        }
        ScalarType::String if value.get().starts_with('"') => ScalarValue::Text(read(value)?),
        ScalarType::String => return Err(wrong("string; put it in quotes")),
        ScalarType::Timestamp => ScalarValue::Int(timestamp(value)?),
        ScalarType::Json => ScalarValue::Text(value.get().to_owned()),
        ScalarType::Array(item) => {
            let each = |(place, value)| {
                scalar(value, item.scalar()).map_err(|reason| format!("item {place}: {reason}"))
            };
            let items = items(value, limits::ARRAY_ITEMS_MAX)?.into_iter().enumerate();
            return items.map(each).collect::<Result<_, _>>().map(ScalarValue::Array);
        }
    };
    kind.value(value).map_err(|error| match error.to_string() {
        reason if reason.contains(" hex escape") => HALF_PAIR.to_owned(),
        reason => reason,
    })
}

/// An integer as a number or as a text. `5.0` counts too, since frames write it for 5.
pub(crate) fn integer(value: &RawValue) -> Result<i64, String> {
    let text = value.get();
    let digits = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(text);
    let whole = || {
        let float = text.parse::<f64>().ok().filter(|of| of.fract() == 0.0 && of.abs() < EXACT_MAX);
        format!("{:.0}", float?).parse().ok()
    };
    digits.parse().ok().or_else(whole).ok_or_else(|| match digits.parse::<i128>() {
        Ok(_) => format!("{} is outside of int64, which is signed: -2^63 to 2^63 - 1", shown(text)),
        Err(_) => format!("{} is no 64-bit integer", shown(text)),
    })
}

pub(crate) fn timestamp(value: &RawValue) -> Result<i64, String> {
    let wrong = || format!("{} is no timestamp, {}", shown(value.get()), moment::WRITTEN);
    if let Ok(number) = integer(value) {
        return moment::from_number(number).ok_or_else(wrong);
    }
    let text: String = read(value).map_err(|_| wrong())?;
    moment::parse(&text, None).map_err(|error| format!("{}: {error}", wrong()))
}

/// The values for the `{names}` of a filter.
pub(crate) fn parameters_of(given: Option<&RawValue>) -> Result<HashMap<String, v1::FilterValue>> {
    let Some(given) = given else { return Ok(HashMap::new()) };
    let given = entries(given, limits::FILTER_TOKENS_MAX).map_err(|of| at("parameters", of))?;
    let each = |(name, value): (std::borrow::Cow<'_, str>, &RawValue)| {
        let value =
            parameter(value).map_err(|of| at(format!("parameters.{}", shown(&name)), of))?;
        Ok((name.into_owned(), value))
    };
    given.into_iter().map(each).collect()
}

fn parameter(value: &RawValue) -> Result<v1::FilterValue, String> {
    if !value.get().starts_with('[') {
        return single(value);
    }
    let values = items(value, limits::FILTER_LIST_MAX)?.into_iter().map(single);
    let values = values.collect::<Result<_, _>>()?;
    Ok(v1::FilterValue { kind: Some(Kind::ListValue(v1::FilterValues { values })) })
}

fn single(value: &RawValue) -> Result<v1::FilterValue, String> {
    let kind = match value.get().as_bytes().first() {
        Some(b't' | b'f') => Kind::BoolValue(read(value)?),
        Some(b'"') => Kind::StringValue(read(value)?),
        Some(b'n') => return Err("there is no null value; write `is null` in the filter".into()),
        Some(b'[') => return Err("a list holds single values, not lists".into()),
        Some(b'{') => match entries(value, 1).as_deref() {
            Ok([(key, time)]) if key == "timestamp" => Kind::TimestampValue(timestamp(time)?),
            _ => return Err("the only object among values is {\"timestamp\": TEXT}".into()),
        },
        _ => match value.get().parse() {
            Ok(integer) => Kind::IntValue(integer),
            Err(_) => Kind::FloatValue(read(value)?),
        },
    };
    Ok(v1::FilterValue { kind: Some(kind) })
}
