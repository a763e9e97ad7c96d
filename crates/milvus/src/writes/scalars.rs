//! The values of a scalar field, checked against its type and its limits.

use super::cells::Cells;
use crate::failure::{Code, Failure, Outcome};
use crate::proto::schema::{ArrayArray, DataType, scalar_field::Data};
use crate::view::Field;
use crate::zone::Zone;
use bytes::Bytes;

/// Bytes of a JSON document in Milvus.
pub(super) const JSON_BYTES_MAX: usize = 65_536;

/// Reads the values of the rows that have one.
pub(super) fn read(
    field: &Field,
    data: Option<Data>,
    zone: impl FnOnce() -> Outcome<Zone>,
) -> Outcome<Cells> {
    match (field.data_type, data) {
        (DataType::Array, None) => arrays(field, ArrayArray::default()),
        (DataType::Array, Some(Data::ArrayData(sent))) => arrays(field, sent),
        (DataType::Json, Some(Data::JsonData(sent))) => {
            if let Some(long) = sent.data.iter().find(|text| text.len() > JSON_BYTES_MAX) {
                let what = format!("json field ({})", field.name);
                return Err(long_json(&what, "json string", long.len()));
            }
            documents(&field.name, &sent.data).map(Cells::Json)
        }
        (DataType::Timestamptz, Some(Data::StringData(sent))) => {
            let zone = zone()?;
            sent.data
                .iter()
                .map(|text| zone.parse(text))
                .collect::<Outcome<_>>()
                .map(Cells::Timestamps)
        }
        (data_type, data) => {
            let cells = singles(data_type, data).ok_or_else(|| mismatch(field))?;
            check_numbers(data_type, &cells)?;
            // Milvus does not hold automatic keys to their length.
            if let Some((row, len, max)) = too_long(field, &cells).filter(|_| !field.schema.auto_id)
            {
                let kind = if data_type == DataType::Text { "text" } else { "varchar" };
                return Err(Failure::invalid(format!(
                    "length of {kind} field {} exceeds max length, row number: {row}, length: {len}, max length: {max}",
                    field.name
                )));
            }
            Ok(cells)
        }
    }
}

pub(super) fn documents(name: &str, documents: &[Bytes]) -> Outcome<Vec<String>> {
    let text = |(row, bytes): (usize, &Bytes)| {
        String::from_utf8(bytes.to_vec()).map_err(|_| {
            Failure::invalid(format!("row {row} of json field ({name}) is not in utf-8 format"))
        })
    };
    documents.iter().enumerate().map(text).collect()
}

pub(super) fn long_json(what: &str, kind: &str, len: usize) -> Failure {
    let reason = format!(
        "the length ({len}) of {what} exceeds max length ({JSON_BYTES_MAX}): invalid parameter[expected=valid length {kind}][actual=length exceeds max length]"
    );
    Failure::new(Code::Parameter, reason)
}

pub(super) fn mismatch(field: &Field) -> Failure {
    let kind = field.data_type.as_str_name();
    Failure::invalid(format!("field '{}' is illegal, array type mismatch: need {kind}", field.name))
}

/// Milvus has no infinity and no NaN, in scalars or in vectors.
pub(super) fn check_finite<T: Copy + Into<f64>>(values: &[T]) -> Outcome<()> {
    // Without an early end the loop is vectorised.
    if values.iter().fold(true, |all, value| all & (*value).into().is_finite()) {
        return Ok(());
    }
    let wrong = values.iter().map(|value| (*value).into()).find(|value| !value.is_finite());
    let shown = match wrong {
        Some(f64::INFINITY) => "+Inf",
        Some(f64::NEG_INFINITY) => "-Inf",
        _ => "NaN",
    };
    Err(Failure::invalid(format!("value '{shown}' is not a number or infinity")))
}

/// Values of a type that is neither JSON nor an array. None if they have another type.
fn singles(data_type: DataType, data: Option<Data>) -> Option<Cells> {
    use DataType as Of;
    Some(match (data_type, data) {
        (Of::Bool, None) => Cells::Bools(Vec::new()),
        (Of::Bool, Some(Data::BoolData(sent))) => Cells::Bools(sent.data),
        (Of::Int8 | Of::Int16 | Of::Int32 | Of::Int64, None) => Cells::Ints(Vec::new()),
        (Of::Int8 | Of::Int16 | Of::Int32, Some(Data::IntData(sent))) => {
            Cells::Ints(sent.data.into_iter().map(i64::from).collect())
        }
        (Of::Int64, Some(Data::LongData(sent))) => Cells::Ints(sent.data),
        (Of::Float, None) => Cells::Floats(Vec::new()),
        (Of::Float, Some(Data::FloatData(sent))) => Cells::Floats(sent.data),
        (Of::Double, None) => Cells::Doubles(Vec::new()),
        (Of::Double, Some(Data::DoubleData(sent))) => Cells::Doubles(sent.data),
        (Of::VarChar | Of::Text | Of::String, None) => Cells::Strings(Vec::new()),
        (Of::VarChar | Of::Text | Of::String, Some(Data::StringData(sent))) => {
            Cells::Strings(sent.data)
        }
        (Of::Timestamptz, None) => Cells::Timestamps(Vec::new()),
        (Of::Timestamptz, Some(Data::TimestamptzData(sent))) => Cells::Timestamps(sent.data),
        (Of::Json, None) => Cells::Json(Vec::new()),
        _ => return None,
    })
}

fn arrays(field: &Field, arrays: ArrayArray) -> Outcome<Cells> {
    let wrong = || {
        let (name, kind) = (&field.name, field.element_type.as_str_name());
        Failure::invalid(format!(
            "insert data does not match: field '{name}' holds arrays of {kind}"
        ))
    };
    let mut items = singles(field.element_type, None).ok_or_else(wrong)?;
    let mut lengths = Vec::with_capacity(arrays.data.len());
    for (row, array) in arrays.data.into_iter().enumerate() {
        if array.valid_data.contains(&false) {
            return Err(Failure::unimplemented("null items in arrays"));
        }
        let cells = singles(field.element_type, array.data).ok_or_else(wrong)?;
        check_array(field, row, &cells)?;
        lengths.push(cells.len());
        items.append(cells).then_some(()).ok_or_else(wrong)?;
    }
    Ok(Cells::arrays(items, lengths.into_iter()))
}

fn check_array(field: &Field, row: usize, items: &Cells) -> Outcome<()> {
    let len = items.len();
    if let Some(max) = field.max_capacity.filter(|max| len > *max) {
        let reason = format!(
            "the length ({len}) of {row}th array exceeds max capacity ({max}): invalid parameter[expected=valid length array][actual=array length exceeds max capacity]"
        );
        return Err(Failure::new(Code::Parameter, reason));
    }
    if let Some((at, len, max)) = too_long(field, items) {
        return Err(Failure::invalid(format!(
            "length of Array array field \"{}\" exceeds max length, row number: {row}, array index: {at}, length: {len}, max length: {max}",
            field.name
        )));
    }
    check_numbers(field.element_type, items)
}

/// The place, the length and the limit of the first string that is too long.
fn too_long(field: &Field, cells: &Cells) -> Option<(usize, usize, usize)> {
    let (Cells::Strings(strings), Some(max)) = (cells, field.max_length) else { return None };
    strings.iter().position(|text| text.len() > max).map(|at| (at, strings[at].len(), max))
}

fn check_numbers(data_type: DataType, cells: &Cells) -> Outcome<()> {
    let (ints, min, max) = match (data_type, cells) {
        (_, Cells::Floats(sent)) => return check_finite(sent),
        (_, Cells::Doubles(sent)) => return check_finite(sent),
        (DataType::Int8, Cells::Ints(sent)) => (sent, i8::MIN.into(), i8::MAX.into()),
        (DataType::Int16, Cells::Ints(sent)) => (sent, i64::from(i16::MIN), i64::from(i16::MAX)),
        _ => return Ok(()),
    };
    let Some(at) = ints.iter().position(|int| !(min..=max).contains(int)) else { return Ok(()) };
    let reason = format!(
        "the {at}th element ({}) out of range: [{min}, {max}]: invalid parameter[expected=integer doesn't overflow][actual=out of range]",
        ints[at]
    );
    Err(Failure::new(Code::Parameter, reason))
}
