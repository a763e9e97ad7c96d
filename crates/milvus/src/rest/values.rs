//! From JSON to the values of fields. They are read from their text, so no number is rounded on its way.

use super::asked::{Asked, wrong_format};
use crate::failure::{Code, Failure, Outcome};
use crate::filter::META;
use crate::proto::schema::scalar_field::Data;
use crate::proto::schema::{
    self, DataType, FieldData, ScalarField, VectorField, field_data, vector_field,
};
use crate::view::{Field, View};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use half::{bf16, f16};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use vicinal_types::limits::ARRAY_ITEMS_MAX;

const WRONG_ROWS: Code = Code::Other(1804);

/// The memory of a row's place in a field, also if the row leaves it out.
const CELL_BYTES: usize = 64;

/// The rows of a write, by field.
pub(super) struct Table {
    pub(super) fields: Vec<FieldData>,
    pub(super) rows: u32,
    /// A field that only some of the rows name.
    pub(super) uneven: Option<String>,
}

#[derive(Deserialize)]
struct Sparse {
    indices: Vec<u32>,
    values: Vec<f32>,
}

impl Table {
    pub(super) fn read(asked: &Asked, view: &View) -> Outcome<Self> {
        let wrong = |what: String| {
            Failure::new(WRONG_ROWS, format!("fail to deal the insert data, error: {what}"))
        };
        let data = asked.data()?;
        let count = if data.starts_with('{') { 1 } else { length(data).map_err(wrong_format)? };
        asked.cx.native.call().build(count * (view.fields.len() + 1) * CELL_BYTES)?;
        let rows =
            if data.starts_with('{') { vec![data] } else { texts(data).map_err(wrong_format)? };
        let (mut columns, mut dynamic) = (vec![Vec::new(); view.fields.len()], Vec::new());
        for (at, row) in rows.into_iter().enumerate() {
            let mut row: BTreeMap<String, &RawValue> =
                parse(row).map_err(|what| wrong(format!("row {at}: {what}")))?;
            for (field, column) in view.fields.iter().zip(&mut columns) {
                column.push(row.remove(&field.name).map(RawValue::get));
            }
            if view.dynamic_column.is_some() {
                dynamic
                    .push(serde_json::to_vec(&row).expect("keys and raw values are JSON").into());
            } else if let Some(key) = row.keys().next() {
                return Err(wrong(format!(
                    "row {at} has {key}, which is no field, and fields are not dynamic"
                )));
            }
        }
        let mut table = Self {
            fields: Vec::new(),
            rows: u32::try_from(count).map_err(Failure::invalid)?,
            uneven: None,
        };
        for (field, cells) in
            view.fields.iter().zip(columns).filter(|(_, cells)| cells.iter().any(Option::is_some))
        {
            if cells.contains(&None) {
                table.uneven = Some(field.name.clone());
            }
            table.fields.push(
                column(field, &cells)
                    .map_err(|what| wrong(format!("field {}: {what}", field.name)))?,
            );
        }
        if view.dynamic_column.is_some() {
            let field =
                Some(field_data::Field::Scalars(scalar_field(Data::JsonData(schema::JsonArray {
                    data: dynamic,
                }))));
            table.fields.push(FieldData {
                field_name: META.to_owned(),
                is_dynamic: true,
                field,
                ..Default::default()
            });
        }
        Ok(table)
    }
}

/// The texts of a list's items.
pub(super) fn items(list: &str, count_max: usize) -> Result<Vec<&str>, String> {
    match length(list)? {
        count if count > count_max => {
            Err(format!("a list has {count} items, and may have {count_max}"))
        }
        _ => texts(list),
    }
}

/// A vector in Milvus' bytes, or the text that stands for one.
pub(super) fn vector(field: &Field, json: &str) -> Result<Bytes, String> {
    let floats = || parse::<Vec<f32>>(json).map(Vec::into_iter);
    let (bytes, bits): (Vec<u8>, _) = match (field.data_type, json.starts_with('"')) {
        _ if field.is_function_output => return parse::<String>(json).map(Bytes::from),
        (DataType::SparseFloatVector, _) => return sparse(json),
        (DataType::FloatVector, _) => (floats()?.flat_map(f32::to_le_bytes).collect(), 32),
        (DataType::Int8Vector, _) => {
            (parse::<Vec<i8>>(json)?.into_iter().map(i8::cast_unsigned).collect(), 8)
        }
        (kind, true) => {
            let bytes = STANDARD
                .decode(parse::<String>(json)?)
                .map_err(|error| format!("no base64: {error}"))?;
            (bytes, if kind == DataType::BinaryVector { 1 } else { 16 })
        }
        (DataType::Float16Vector, _) => {
            (floats()?.map(f16::from_f32).flat_map(f16::to_le_bytes).collect(), 16)
        }
        (DataType::BFloat16Vector, _) => {
            (floats()?.map(bf16::from_f32).flat_map(bf16::to_le_bytes).collect(), 16)
        }
        _ => (parse(json)?, 1),
    };
    if bytes.len() * 8 != field.dim * bits {
        return Err(format!(
            "a vector has {} dimensions, and the field has {}",
            bytes.len() * 8 / bits,
            field.dim
        ));
    }
    Ok(bytes.into())
}

/// Values of a type. `item_type` is for arrays.
pub(super) fn scalars(kind: DataType, item_type: DataType, all: &[&str]) -> Result<Data, String> {
    Ok(match (kind, item_type) {
        (DataType::Bool, _) => Data::BoolData(schema::BoolArray { data: each(all, unquoted)? }),
        (DataType::Int8 | DataType::Int16 | DataType::Int32, _) => {
            Data::IntData(schema::IntArray { data: each(all, unquoted)? })
        }
        (DataType::Int64, _) => Data::LongData(schema::LongArray { data: each(all, unquoted)? }),
        (DataType::Float, _) => Data::FloatData(schema::FloatArray { data: each(all, unquoted)? }),
        (DataType::Double, _) => {
            Data::DoubleData(schema::DoubleArray { data: each(all, unquoted)? })
        }
        (DataType::Json, _) => Data::JsonData(schema::JsonArray { data: each(all, document)? }),
        (DataType::Array, item_type) => {
            let array = |json| {
                scalars(item_type, DataType::None, &items(unwrapped(json)?, ARRAY_ITEMS_MAX)?)
                    .map(scalar_field)
            };
            Data::ArrayData(schema::ArrayArray {
                data: each(all, array)?,
                element_type: item_type.into(),
            })
        }
        _ => Data::StringData(schema::StringArray { data: each(all, text)? }),
    })
}

fn column(field: &Field, cells: &[Option<&str>]) -> Result<FieldData, String> {
    let cells = cells.iter().map(|cell| cell.filter(|json| *json != "null"));
    let given = Vec::from_iter(cells.clone().flatten());
    let values = match field.is_vector() {
        true => {
            field_data::Field::Vectors(vectors(field, each(&given, |json| vector(field, json))?))
        }
        false => field_data::Field::Scalars(scalar_field(scalars(
            field.data_type,
            field.element_type,
            &given,
        )?)),
    };
    Ok(FieldData {
        r#type: field.data_type.into(),
        field_name: field.name.clone(),
        field: Some(values),
        valid_data: cells.map(|cell| cell.is_some()).collect(),
        ..Default::default()
    })
}

fn vectors(field: &Field, rows: Vec<Bytes>) -> VectorField {
    use vector_field::Data;
    let data = match (field.data_type, rows) {
        (DataType::SparseFloatVector, contents) => {
            Data::SparseFloatVector(schema::SparseFloatArray { contents, dim: 0 })
        }
        (DataType::Float16Vector, rows) => Data::Float16Vector(rows.concat().into()),
        (DataType::BFloat16Vector, rows) => Data::Bfloat16Vector(rows.concat().into()),
        (DataType::Int8Vector, rows) => Data::Int8Vector(rows.concat().into()),
        (DataType::BinaryVector, rows) => Data::BinaryVector(rows.concat().into()),
        (_, rows) => {
            let floats = rows
                .iter()
                .flat_map(|row| row.as_chunks().0)
                .map(|bytes| f32::from_le_bytes(*bytes));
            Data::FloatVector(schema::FloatArray { data: floats.collect() })
        }
    };
    VectorField { dim: field.dim as i64, data: Some(data), valid_data: Vec::new() }
}

/// Reads `{"7": 0.5}`, or `{"indices": [7], "values": [0.5]}`.
fn sparse(json: &str) -> Result<Bytes, String> {
    let mut pairs: Vec<_> = match parse::<Sparse>(json) {
        Ok(both) if both.indices.len() == both.values.len() => {
            both.indices.into_iter().zip(both.values).collect()
        }
        Ok(_) => return Err("indices and values differ in their length".to_owned()),
        Err(_) => parse::<BTreeMap<u32, f32>>(json)?.into_iter().collect(),
    };
    pairs.sort_unstable_by_key(|(index, _)| *index);
    Ok(pairs
        .into_iter()
        .flat_map(|(index, value)| [index.to_le_bytes(), value.to_le_bytes()])
        .flatten()
        .collect())
}

/// An array may come back in the three objects that answers have around it.
fn unwrapped(json: &str) -> Result<&str, String> {
    type Around<'a, T> = BTreeMap<&'a str, T>;
    if !json.starts_with('{') {
        return Ok(json);
    }
    let outer: Around<'_, &RawValue> = parse(json)?;
    let kinds: Around<'_, &RawValue> = parse(outer.get("Data").ok_or("expected a list")?.get())?;
    let inner: Around<'_, &RawValue> =
        parse(kinds.values().next().ok_or("expected a list")?.get())?;
    inner.get("data").map(|list| list.get()).ok_or_else(|| "expected a list".to_owned())
}

/// A document may be in quotes, as answers have it.
fn document(json: &str) -> Result<Bytes, String> {
    let inner = json.starts_with('"').then(|| parse::<String>(json)).transpose()?;
    Ok(inner
        .filter(|inner| parse::<IgnoredAny>(inner).is_ok())
        .unwrap_or_else(|| json.to_owned())
        .into())
}

/// A number or a bool is taken as it is written.
fn text(json: &str) -> Result<String, String> {
    if json.starts_with(['"', '[', '{', 'n']) { parse(json) } else { Ok(json.to_owned()) }
}

fn unquoted<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, String> {
    parse(json.trim_matches('"').trim_end_matches(".0")).or_else(|_| parse(json))
}

fn each<'a, T>(
    all: &[&'a str],
    read: impl Fn(&'a str) -> Result<T, String>,
) -> Result<Vec<T>, String> {
    all.iter().copied().map(read).collect()
}

/// Counting takes no memory.
fn length(list: &str) -> Result<usize, String> {
    parse::<Vec<IgnoredAny>>(list).map(|items| items.len())
}

fn texts(list: &str) -> Result<Vec<&str>, String> {
    Ok(parse::<Vec<&RawValue>>(list)?.into_iter().map(RawValue::get).collect())
}

fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, String> {
    vicinal_gate::spend(json.len()).map_err(|stopped| stopped.to_string())?;
    serde_json::from_str(json).map_err(|error| format!("{error} of {json:.40}"))
}

fn scalar_field(data: Data) -> ScalarField {
    ScalarField { data: Some(data), ..Default::default() }
}
