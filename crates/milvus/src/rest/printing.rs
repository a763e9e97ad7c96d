//! From the fields of an answer to rows of JSON, in the forms of Milvus 2.6.

use super::asked::Asked;
use crate::failure::{Failure, Outcome};
use crate::proto::schema::i_ds::IdField;
use crate::proto::schema::scalar_field::Data;
use crate::proto::schema::{FieldData, IDs, ScalarField, VectorField, field_data, vector_field};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// The JSON of each value, made when it is asked for.
type Printed<'a> = Box<dyn Iterator<Item = String> + 'a>;

/// The answer with the rows of these fields. The first field of a name counts. `topks` is for searches.
pub(super) async fn rows(
    asked: &Asked,
    fields: &[FieldData],
    topks: Option<&[i64]>,
) -> Outcome<String> {
    if fields.iter().map(FieldData::encoded_len).sum::<usize>() >= vicinal_gate::LONG_BYTES / 4 {
        asked.cx.native.call().step_aside().await;
    }
    let mut columns =
        Vec::from_iter(fields.iter().map(|field| (field, column(field, asked.allows_int64))));
    columns.sort_by_key(|(field, _)| field.is_dynamic);
    let (mut text, bytes_max) =
        (String::from(r#"{"code":0,"cost":0,"data":["#), asked.cx.message_bytes());
    while let Some(row) = next_row(&mut columns)? {
        vicinal_gate::spend(row.len()).map_err(Failure::invalid)?;
        text.extend([if text.ends_with('[') { "" } else { "," }, &row]);
        if text.len() > bytes_max {
            return Err(Failure::invalid(format!(
                "query results exceed the limit size of {bytes_max} bytes; ask for fewer rows or fields"
            )));
        }
    }
    Ok(text
        + "]"
        + &topks.map(|all| format!(r#","topks":{}"#, json(all))).unwrap_or_default()
        + "}")
}

pub(super) fn keys(ids: Option<IDs>) -> Data {
    match ids.and_then(|ids| ids.id_field) {
        Some(IdField::IntId(keys)) => Data::LongData(keys),
        Some(IdField::StrId(keys)) => Data::StringData(keys),
        None => Data::LongData(Default::default()),
    }
}

pub(super) fn list(data: &Data, allows_int64: bool) -> String {
    format!("[{}]", Vec::from_iter(scalars(data, allows_int64)).join(","))
}

fn next_row(columns: &mut [(&FieldData, Printed<'_>)]) -> Outcome<Option<String>> {
    let mut row = BTreeMap::new();
    for (field, values) in columns {
        let Some(value) = values.next() else { return Ok(None) };
        if !field.is_dynamic {
            row.entry(json(&field.field_name)).or_insert(value);
            continue;
        }
        let keys: BTreeMap<String, &RawValue> =
            serde_json::from_str(&value).map_err(Failure::invalid)?;
        for (key, value) in keys {
            row.entry(json(&key)).or_insert_with(|| value.get().to_owned());
        }
    }
    let members = Vec::from_iter(row.into_iter().map(|(key, value)| key + ":" + &value));
    Ok((!members.is_empty()).then(|| format!("{{{}}}", members.join(","))))
}

fn column(field: &FieldData, allows_int64: bool) -> Printed<'_> {
    use field_data::Field::{Scalars, Vectors};
    // Scalars have a filler for each null, and vectors have none.
    let (mut values, has_fillers): (Printed<'_>, _) = match &field.field {
        Some(Scalars(ScalarField { data: Some(Data::JsonData(all)), .. })) if field.is_dynamic => {
            return Box::new(
                all.data.iter().map(|text| String::from_utf8_lossy(text).into_owned()),
            );
        }
        Some(Scalars(ScalarField { data: Some(data), .. })) => (scalars(data, allows_int64), true),
        Some(Vectors(VectorField { data: Some(data), dim, .. })) => {
            (vectors(data, usize::try_from(*dim).expect("a dimension")), false)
        }
        Some(Scalars(_) | Vectors(_)) | None => {
            unreachable!("our answers have a type for each field")
        }
    };
    if field.valid_data.is_empty() {
        return values;
    }
    Box::new(field.valid_data.iter().map(move |is_valid| {
        let value = if *is_valid || has_fillers { values.next() } else { None };
        value.filter(|_| *is_valid).unwrap_or_else(|| "null".to_owned())
    }))
}

fn scalars(data: &Data, allows_int64: bool) -> Printed<'_> {
    match data {
        Data::BoolData(all) => Box::new(all.data.iter().map(json)),
        Data::IntData(all) => Box::new(all.data.iter().map(json)),
        Data::LongData(all) if allows_int64 => Box::new(all.data.iter().map(json)),
        Data::LongData(all) => Box::new(all.data.iter().map(|number| format!("\"{number}\""))),
        Data::TimestamptzData(all) => Box::new(all.data.iter().map(json)),
        Data::FloatData(all) => Box::new(all.data.iter().map(json)),
        Data::DoubleData(all) => Box::new(all.data.iter().map(json)),
        Data::StringData(all) => Box::new(all.data.iter().map(json)),
        Data::BytesData(all) => Box::new(all.data.iter().map(|bytes| base64(bytes))),
        Data::JsonData(all) => {
            Box::new(all.data.iter().map(|text| json(&String::from_utf8_lossy(text))))
        }
        Data::ArrayData(all) => Box::new(all.data.iter().map(array)),
    }
}

/// Milvus shows the message that holds the items, and programs unwrap it.
fn array(items: &ScalarField) -> String {
    let kind = match items.data {
        Some(Data::BoolData(_)) => "Bool",
        Some(Data::IntData(_)) => "Int",
        Some(Data::LongData(_)) => "Long",
        Some(Data::FloatData(_)) => "Float",
        Some(Data::DoubleData(_)) => "Double",
        Some(_) | None => "String",
    };
    let items = items.data.as_ref().map_or_else(|| "[]".to_owned(), |data| list(data, true));
    format!(r#"{{"Data":{{"{kind}Data":{{"data":{items}}}}}}}"#)
}

fn vectors(data: &vector_field::Data, dim: usize) -> Printed<'_> {
    use vector_field::Data;
    match data {
        Data::FloatVector(all) => Box::new(all.data.chunks(dim).map(json)),
        Data::BinaryVector(bytes) => Box::new(bytes.chunks(dim.div_ceil(8)).map(base64)),
        Data::Float16Vector(bytes) | Data::Bfloat16Vector(bytes) => {
            Box::new(bytes.chunks(2 * dim).map(base64))
        }
        Data::Int8Vector(bytes) => Box::new(
            bytes
                .chunks(dim)
                .map(|row| json(&Vec::from_iter(row.iter().map(|byte| byte.cast_signed())))),
        ),
        Data::SparseFloatVector(all) => Box::new(all.contents.iter().map(|row| {
            let pairs = row.as_chunks().0.as_chunks::<2>().0.iter();
            json(&BTreeMap::from_iter(
                pairs.map(|pair| (u32::from_le_bytes(pair[0]), f32::from_le_bytes(pair[1]))),
            ))
        })),
    }
}

fn base64(bytes: &[u8]) -> String {
    json(&STANDARD.encode(bytes))
}

fn json<T: Serialize + ?Sized>(value: &T) -> String {
    serde_json::to_string(value).expect("numbers and texts are JSON")
}
