//! Arrow's types as fields, and its values as cells.

#![expect(clippy::wildcard_enum_match_arm, reason = "Arrow's types are a foreign set that grows")]

use crate::formats::table::Field;
use crate::values::cell::{Cell, ROW_BYTES_MAX, object};
use crate::values::packed::NumberType;
use arrow_array::cast::AsArray as _;
use arrow_array::types::{
    Decimal32Type, Decimal64Type, Decimal128Type, Decimal256Type, DecimalType,
};
use arrow_array::{Array, OffsetSizeTrait, downcast_primitive_array};
use arrow_schema::{DataType, TimeUnit};
use std::ops::Range;
use vicinal_types::ScalarType;

const DAY_MICROS: i64 = 86_400_000_000;

pub(super) fn field(field: &arrow_schema::Field) -> Field {
    let kind = field.data_type();
    let is_bytes = matches!(
        kind,
        DataType::Binary
            | DataType::LargeBinary
            | DataType::BinaryView
            | DataType::FixedSizeBinary(_)
    );
    Field {
        name: field.name().clone(),
        scalar: scalar_type(kind),
        element: item_type(kind).and_then(number_type).map(NumberType::element),
        is_nullable: field.is_nullable(),
        is_document: false,
        foreign_type: (!is_bytes && !is_readable(kind)).then(|| kind.to_string()),
        vectors: None,
    }
}

fn number_type(kind: &DataType) -> Option<NumberType> {
    Some(match kind {
        DataType::Int8 => NumberType::I8,
        DataType::Int16 => NumberType::I16,
        DataType::Int32 => NumberType::I32,
        DataType::Int64 => NumberType::I64,
        DataType::UInt8 => NumberType::U8,
        DataType::UInt16 => NumberType::U16,
        DataType::UInt32 => NumberType::U32,
        DataType::UInt64 => NumberType::U64,
        DataType::Float16 => NumberType::F16,
        DataType::Float32 => NumberType::F32,
        DataType::Float64 => NumberType::F64,
        _ => return None,
    })
}

fn item_type(kind: &DataType) -> Option<&DataType> {
    match kind {
        DataType::List(item) | DataType::LargeList(item) | DataType::FixedSizeList(item, _) => {
            Some(item.data_type())
        }
        _ => None,
    }
}

/// The narrowest column type that holds such values; none if that depends on the values.
fn scalar_type(kind: &DataType) -> Option<ScalarType> {
    if let Some(item) = item_type(kind) {
        return Some(scalar_type(item)?.array().unwrap_or(ScalarType::Json));
    }
    match kind {
        DataType::Boolean => Some(ScalarType::Bool),
        DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => Some(ScalarType::String),
        DataType::Timestamp(..) | DataType::Date32 | DataType::Date64 => {
            Some(ScalarType::Timestamp)
        }
        DataType::Struct(_) | DataType::Map(..) => Some(ScalarType::Json),
        DataType::Dictionary(_, values) => scalar_type(values),
        _ => number_type(kind).map(NumberType::scalar),
    }
}

fn is_readable(kind: &DataType) -> bool {
    match kind {
        DataType::Struct(members) => members.iter().all(|member| is_readable(member.data_type())),
        DataType::Map(entries, _) => is_readable(entries.data_type()),
        DataType::Dictionary(_, values) => is_readable(values),
        DataType::Null
        | DataType::FixedSizeBinary(16)
        | DataType::Time32(_)
        | DataType::Time64(_) => true,
        _ => item_type(kind)
            .map_or_else(|| kind.is_numeric() || scalar_type(kind).is_some(), is_readable),
    }
}

pub(super) fn cell(array: &dyn Array, row: usize) -> Cell<'_> {
    if array.is_null(row) {
        return Cell::Null;
    }
    if let Some(number) = number_type(array.data_type()) {
        return Cell::number(number, &packed(array)[row * number.bytes()..]);
    }
    match array.data_type() {
        DataType::Null => Cell::Null,
        DataType::Boolean => Cell::Bool(array.as_boolean().value(row)),
        DataType::Utf8 => Cell::Text(array.as_string::<i32>().value(row).into()),
        DataType::LargeUtf8 => Cell::Text(array.as_string::<i64>().value(row).into()),
        DataType::Utf8View => Cell::Text(array.as_string_view().value(row).into()),
        DataType::Binary => Cell::Bytes(array.as_binary::<i32>().value(row)),
        DataType::LargeBinary => Cell::Bytes(array.as_binary::<i64>().value(row)),
        DataType::BinaryView => Cell::Bytes(array.as_binary_view().value(row)),
        DataType::FixedSizeBinary(16) => uuid(array.as_fixed_size_binary().value(row)),
        DataType::FixedSizeBinary(_) => Cell::Bytes(array.as_fixed_size_binary().value(row)),
        DataType::Decimal32(..) => decimal::<Decimal32Type>(array, row),
        DataType::Decimal64(..) => decimal::<Decimal64Type>(array, row),
        DataType::Decimal128(..) => decimal::<Decimal128Type>(array, row),
        DataType::Decimal256(..) => decimal::<Decimal256Type>(array, row),
        DataType::Timestamp(unit, _) => moment(micros(ticks(array, row), *unit)),
        DataType::Date32 => moment(ticks(array, row).checked_mul(DAY_MICROS)),
        DataType::Date64 => moment(micros(ticks(array, row), TimeUnit::Millisecond)),
        DataType::Time32(unit) | DataType::Time64(unit) => {
            time_of_day(micros(ticks(array, row), *unit))
        }
        DataType::List(_) => list::<i32>(array, row),
        DataType::LargeList(_) => list::<i64>(array, row),
        DataType::FixedSizeList(_, len) => {
            let len = len.unsigned_abs() as usize;
            items(array.as_fixed_size_list().values().as_ref(), row * len..(row + 1) * len)
        }
        DataType::Struct(members) => {
            let values =
                array.as_struct().columns().iter().map(|values| cell(values.as_ref(), row));
            object(members.iter().map(|member| member.name()).zip(values))
        }
        DataType::Map(..) => {
            let map = array.as_map();
            let key = |at| cell(map.keys().as_ref(), at).to_text().into_owned();
            object(
                span(map.value_offsets(), row).map(|at| (key(at), cell(map.values().as_ref(), at))),
            )
        }
        DataType::Dictionary(..) => dictionary(array, row),
        other => Cell::Broken(format!("values of type {other} cannot be imported")),
    }
}

/// The bytes of an array of numbers.
fn packed(array: &dyn Array) -> &[u8] {
    downcast_primitive_array!(
        array => array.values().inner().as_slice(),
        other => unreachable!("{other} was taken for a type of numbers")
    )
}

/// The integer behind a date or a time.
fn ticks(array: &dyn Array, row: usize) -> i64 {
    match array.data_type().primitive_width() {
        Some(4) => i32::from_le_bytes(packed(array).as_chunks().0[row]).into(),
        _ => i64::from_le_bytes(packed(array).as_chunks().0[row]),
    }
}

fn micros(ticks: i64, unit: TimeUnit) -> Option<i64> {
    match unit {
        TimeUnit::Second => ticks.checked_mul(1_000_000),
        TimeUnit::Millisecond => ticks.checked_mul(1_000),
        TimeUnit::Microsecond => Some(ticks),
        TimeUnit::Nanosecond => Some(ticks.div_euclid(1_000)),
    }
}

fn moment(micros: Option<i64>) -> Cell<'static> {
    let beyond = || Cell::Broken("the moment does not fit into microseconds".to_owned());
    micros.map_or_else(beyond, Cell::Timestamp)
}

fn time_of_day(micros: Option<i64>) -> Cell<'static> {
    let Some(micros) = micros else { return moment(None) };
    let (seconds, fraction) = (micros / 1_000_000, micros % 1_000_000);
    let time = format!("{:02}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60);
    Cell::Text(if fraction == 0 { time } else { format!("{time}.{fraction:06}") }.into())
}

fn uuid(bytes: &[u8]) -> Cell<'static> {
    let number = bytes.iter().fold(0_u128, |number, byte| number << 8 | u128::from(*byte));
    let mut text = format!("{number:032x}");
    for at in [20, 16, 12, 8] {
        text.insert(at, '-');
    }
    Cell::Text(text.into())
}

fn decimal<T: DecimalType>(array: &dyn Array, row: usize) -> Cell<'static> {
    Cell::Digits(array.as_primitive::<T>().value_as_string(row).into())
}

fn dictionary(array: &dyn Array, row: usize) -> Cell<'_> {
    let dictionary = array.as_any_dictionary();
    let Cell::Int(key) = cell(dictionary.keys(), row) else { return Cell::Null };
    cell(dictionary.values().as_ref(), key.try_into().expect("Arrow has checked the keys"))
}

fn span<O: OffsetSizeTrait>(offsets: &[O], row: usize) -> Range<usize> {
    offsets[row].as_usize()..offsets[row + 1].as_usize()
}

fn list<O: OffsetSizeTrait>(array: &dyn Array, row: usize) -> Cell<'_> {
    let lists = array.as_list::<O>();
    items(lists.values().as_ref(), span(lists.value_offsets(), row))
}

fn numbers<'a>(cell: &Cell<'a>) -> Option<&'a [u8]> {
    if let Cell::Numbers(_, bytes) = cell { Some(bytes) } else { None }
}

fn items(values: &dyn Array, span: Range<usize>) -> Cell<'_> {
    let has_nulls = values.null_count() > 0 && span.clone().any(|at| values.is_null(at));
    if let Some(number) = number_type(values.data_type()).filter(|_| !has_nulls) {
        let bytes = span.start * number.bytes()..span.end * number.bytes();
        return Cell::Numbers(number, &packed(values)[bytes]);
    }
    let (mut items, mut size) = (Vec::new(), 0);
    for item in span.map(|at| cell(values, at)) {
        size += item.size() + size_of::<Cell<'_>>();
        if matches!(item, Cell::Broken(_)) {
            return item;
        } else if size > ROW_BYTES_MAX {
            return Cell::too_large();
        }
        items.push(item);
    }
    // Lists of floats may be vectors, which are too many to go through a text.
    if let Some(number) = item_type(values.data_type()).and_then(number_type)
        && number.is_float()
        && !items.is_empty()
        && let Some(lists) = items.iter().map(numbers).collect()
    {
        return Cell::Lists(number, lists);
    }
    let list = Cell::List(items);
    if values.data_type().is_nested() { Cell::Json(list.to_json().into()) } else { list }
}
