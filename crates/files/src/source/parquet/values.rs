//! Arrow's types and values as those of columns.

#![expect(clippy::wildcard_enum_match_arm, reason = "Arrow's types are a foreign set that grows")]

use arrow_array::cast::AsArray as _;
use arrow_array::types::{
    ArrowPrimitiveType, Date32Type, Float16Type, Float32Type, Float64Type, Int8Type, Int16Type,
    Int32Type, Int64Type, TimestampMicrosecondType, TimestampMillisecondType,
    TimestampNanosecondType, TimestampSecondType, UInt8Type, UInt16Type, UInt32Type, UInt64Type,
};
use arrow_array::{Array as _, ArrayRef, ListArray};
use arrow_schema::{DataType, TimeUnit};
use vicinal_client::{ElementType, Ids, ScalarType, Scalars};

pub(super) fn vector_element(found: &DataType) -> Option<ElementType> {
    let DataType::List(item) = found else {
        return None;
    };
    match item.data_type() {
        DataType::Float16 => Some(ElementType::F16),
        DataType::Float32 | DataType::Float64 => Some(ElementType::F32),
        DataType::UInt8 => Some(ElementType::U8),
        _ => None,
    }
}

/// The narrowest type of columns that holds what the file has.
pub(super) fn scalar_type(found: &DataType) -> Option<ScalarType> {
    match found {
        DataType::Boolean => Some(ScalarType::Bool),
        DataType::Int8 => Some(ScalarType::Int8),
        DataType::Int16 | DataType::UInt8 => Some(ScalarType::Int16),
        DataType::Int32 | DataType::UInt16 => Some(ScalarType::Int32),
        DataType::Int64 | DataType::UInt32 | DataType::UInt64 => Some(ScalarType::Int64),
        DataType::Float16 | DataType::Float32 => Some(ScalarType::Float32),
        DataType::Float64 => Some(ScalarType::Float64),
        DataType::Utf8 => Some(ScalarType::String),
        DataType::Timestamp(..) | DataType::Date32 => Some(ScalarType::Timestamp),
        DataType::List(item) => scalar_type(item.data_type())?.array(),
        _ => None,
    }
}

pub(super) fn ids(array: &ArrayRef) -> Result<Ids, String> {
    if array.null_count() > 0 {
        return Err("an id is null".into());
    }
    if array.data_type() == &DataType::Utf8 {
        return Ok(Ids::Str(texts(array).into_iter().flatten().collect()));
    }
    Ok(Ids::Int(integers(array, ScalarType::Int64)?.into_iter().flatten().collect()))
}

/// The vectors of a list array, one after another, little-endian.
pub(super) fn packed(list: &ListArray, dim: u32) -> Result<Vec<u8>, String> {
    if let Some(row) = (0..list.len()).find(|row| list.is_null(*row)) {
        return Err(format!("the vector of row {row} is null"));
    }
    let offsets = list.value_offsets();
    for (row, ends) in offsets.windows(2).enumerate() {
        let found = i64::from(ends[1]) - i64::from(ends[0]);
        if found != i64::from(dim) {
            return Err(format!(
                "the vector of row {row} has {found} dimensions, the first has {dim}"
            ));
        }
    }
    let values = items(list);
    if values.null_count() > 0 {
        return Err("an element of a vector is null".into());
    }
    Ok(match values.data_type() {
        DataType::Float16 => values
            .as_primitive::<Float16Type>()
            .values()
            .iter()
            .flat_map(|v| v.to_le_bytes())
            .collect(),
        DataType::Float32 => {
            little_endian(values.as_primitive::<Float32Type>().values().iter().copied())
        }
        DataType::Float64 => {
            #[expect(
                clippy::cast_possible_truncation,
                reason = "vectors are stored as 32-bit floats"
            )]
            let narrow = |value: &f64| *value as f32;
            little_endian(values.as_primitive::<Float64Type>().values().iter().map(narrow))
        }
        DataType::UInt8 => values.as_primitive::<UInt8Type>().values().to_vec(),
        other => return Err(format!("elements are {other}, not those of the first rows")),
    })
}

fn little_endian(values: impl ExactSizeIterator<Item = f32>) -> Vec<u8> {
    let mut bytes = vec![0; values.len() * 4];
    for (element, value) in bytes.as_chunks_mut::<4>().0.iter_mut().zip(values) {
        *element = value.to_le_bytes();
    }
    bytes
}

/// The values as a column of that type takes them.
pub(super) fn scalars(array: &ArrayRef, to: ScalarType) -> Result<Scalars, String> {
    let lists = to.item().map(|item| (item, array.as_list::<i32>()));
    let (to, values) = match lists {
        None => (to, array.clone()),
        Some((item, lists)) => (item.scalar(), items(lists)),
    };
    let lists = lists.map(|(_, lists)| lists);
    match to {
        ScalarType::Bool => column(values.as_boolean().iter().collect(), lists),
        ScalarType::Float32 => column(singles(&values)?, lists),
        ScalarType::Float64 => column(doubles(&values)?, lists),
        ScalarType::String => column(texts(&values), lists),
        ScalarType::Json => Ok(Scalars::json(texts(&values))),
        ScalarType::Timestamp => {
            let micros = micros(&values)?;
            Ok(match lists {
                None => Scalars::timestamps(micros),
                Some(lists) => Scalars::timestamp_arrays(arrays(lists, micros)?),
            })
        }
        _ => column(integers(&values, to)?, lists),
    }
}

/// Values of rows, or the items of their lists.
fn column<T>(values: Vec<Option<T>>, lists: Option<&ListArray>) -> Result<Scalars, String>
where
    Scalars: From<Vec<Option<T>>> + From<Vec<Option<Vec<T>>>>,
{
    Ok(match lists {
        None => values.into(),
        Some(lists) => arrays(lists, values)?.into(),
    })
}

/// The items of all lists, one after another.
fn items(lists: &ListArray) -> ArrayRef {
    let ends = lists.value_offsets();
    let place = |end: Option<&i32>| end.map_or(0, |end| usize::try_from(*end).unwrap_or(0));
    let (first, last) = (place(ends.first()), place(ends.last()));
    lists.values().slice(first, last - first)
}

/// Items as the arrays of their rows.
fn arrays<T>(lists: &ListArray, items: Vec<Option<T>>) -> Result<Vec<Option<Vec<T>>>, String> {
    let mut items = items.into_iter();
    let array = |(row, len)| {
        let array: Option<Vec<T>> = items.by_ref().take(len).collect();
        let array = array.ok_or_else(|| {
            format!("an item in row {row} is null; fill it, or leave the column out (--leave-out)")
        })?;
        Ok((!lists.is_null(row)).then_some(array))
    };
    lists.offsets().lengths().enumerate().map(array).collect()
}

fn texts(array: &ArrayRef) -> Vec<Option<String>> {
    array.as_string::<i32>().iter().map(|text| text.map(String::from)).collect()
}

fn doubles(array: &ArrayRef) -> Result<Vec<Option<f64>>, String> {
    match array.data_type() {
        DataType::Float16 => Ok(widened::<Float16Type, _>(array)),
        DataType::Float32 => Ok(widened::<Float32Type, _>(array)),
        DataType::Float64 => Ok(widened::<Float64Type, _>(array)),
        _ => {
            let integers = integers(array, ScalarType::Int64)?.into_iter();
            Ok(integers.map(|value| value.map(|value| value as f64)).collect())
        }
    }
}

fn singles(array: &ArrayRef) -> Result<Vec<Option<f32>>, String> {
    #[expect(clippy::cast_possible_truncation, reason = "such a column rounds")]
    let narrow = |value: f64| value as f32;
    Ok(doubles(array)?.into_iter().map(|value| value.map(narrow)).collect())
}

/// Integers that are in the range of a type.
fn integers(array: &ArrayRef, to: ScalarType) -> Result<Vec<Option<i64>>, String> {
    let values = any_integers(array)?;
    let (min, max) = to.int_range().unwrap_or((i64::MIN, i64::MAX));
    match values.iter().flatten().find(|value| !(min..=max).contains(*value)) {
        Some(value) => Err(format!("{value} is not between {min} and {max}, which {to} takes")),
        None => Ok(values),
    }
}

fn any_integers(array: &ArrayRef) -> Result<Vec<Option<i64>>, String> {
    match array.data_type() {
        DataType::Int8 => Ok(widened::<Int8Type, _>(array)),
        DataType::Int16 => Ok(widened::<Int16Type, _>(array)),
        DataType::Int32 => Ok(widened::<Int32Type, _>(array)),
        DataType::Int64 => Ok(widened::<Int64Type, _>(array)),
        DataType::UInt8 => Ok(widened::<UInt8Type, _>(array)),
        DataType::UInt16 => Ok(widened::<UInt16Type, _>(array)),
        DataType::UInt32 => Ok(widened::<UInt32Type, _>(array)),
        DataType::UInt64 => {
            let signed = |value: u64| {
                i64::try_from(value).map_err(|_| format!("{value} does not fit into an int64"))
            };
            let values = array.as_primitive::<UInt64Type>().iter();
            values.map(|value| value.map(signed).transpose()).collect()
        }
        other => Err(format!("{other} is not an integer")),
    }
}

fn widened<T: ArrowPrimitiveType, W: From<T::Native>>(array: &ArrayRef) -> Vec<Option<W>> {
    array.as_primitive::<T>().iter().map(|value| value.map(W::from)).collect()
}

/// Moments in microseconds since 1970.
fn micros(array: &ArrayRef) -> Result<Vec<Option<i64>>, String> {
    const DAY: i64 = 86_400_000_000;
    let times = |values: Vec<Option<i64>>, factor: i64| {
        let scale = |value: i64| {
            value
                .checked_mul(factor)
                .ok_or(format!("the moment {value} does not fit into microseconds"))
        };
        values.into_iter().map(|value| value.map(scale).transpose()).collect()
    };
    match array.data_type() {
        DataType::Timestamp(TimeUnit::Second, _) => {
            times(widened::<TimestampSecondType, _>(array), 1_000_000)
        }
        DataType::Timestamp(TimeUnit::Millisecond, _) => {
            times(widened::<TimestampMillisecondType, _>(array), 1_000)
        }
        DataType::Timestamp(TimeUnit::Microsecond, _) => {
            Ok(widened::<TimestampMicrosecondType, _>(array))
        }
        DataType::Timestamp(TimeUnit::Nanosecond, _) => {
            let values = widened::<TimestampNanosecondType, _>(array).into_iter();
            Ok(values.map(|value| value.map(|nanos: i64| nanos.div_euclid(1_000))).collect())
        }
        DataType::Date32 => times(widened::<Date32Type, _>(array), DAY),
        other => Err(format!("{other} is not a moment")),
    }
}
