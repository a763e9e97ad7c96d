//! Checks a field by Milvus' rules, and gives it its column.

use super::draft::{Draft, int_value};
use crate::analyzer;
use crate::failure::{Code, Failure, Outcome};
use crate::names;
use crate::notes::column_of;
use crate::pairs;
use crate::proto::schema::value_field::Data;
use crate::proto::schema::{DataType, FieldSchema};
use crate::zone::Zone;
use vicinal_api::v1::{self, ElementType, ScalarType, value::Kind};
use vicinal_types::limits;

/// Milvus' limits, so that a schema that works here can move back.
const FIELDS_MAX: usize = 64;
const VECTOR_FIELDS_MAX: usize = 10;
const VARCHAR_BYTES_MAX: i64 = 65_535;

const SYSTEM_FIELDS: [&str; 2] = ["RowID", "Timestamp"];

const SCALARS: [(DataType, ScalarType); 11] = [
    (DataType::Bool, ScalarType::Bool),
    (DataType::Int8, ScalarType::Int8),
    (DataType::Int16, ScalarType::Int16),
    (DataType::Int32, ScalarType::Int32),
    (DataType::Int64, ScalarType::Int64),
    (DataType::Float, ScalarType::Float32),
    (DataType::Double, ScalarType::Float64),
    (DataType::VarChar, ScalarType::String),
    (DataType::Text, ScalarType::String),
    (DataType::Json, ScalarType::Json),
    (DataType::Timestamptz, ScalarType::Timestamp),
];

const VECTORS: [(DataType, ElementType); 5] = [
    (DataType::FloatVector, ElementType::F32),
    (DataType::Float16Vector, ElementType::F16),
    (DataType::BFloat16Vector, ElementType::Bf16),
    // Half floats hold every byte exactly. Our own bytes cannot have COSINE, Milvus' default.
    (DataType::Int8Vector, ElementType::F16),
    (DataType::BinaryVector, ElementType::Binary),
];

pub(super) fn is_vector(field: &FieldSchema) -> bool {
    field.data_type() == DataType::SparseFloatVector || element_of(field.data_type()).is_some()
}

pub(super) fn is_text(field: &FieldSchema) -> bool {
    matches!(field.data_type(), DataType::VarChar | DataType::Text)
}

/// Whether it has a `max_length`.
pub(super) fn holds_texts(field: &FieldSchema) -> bool {
    is_text(field)
        || field.data_type() == DataType::Array && field.element_type() == DataType::VarChar
}

/// Adds a field with its column, and with its text index if filters may test its words.
pub(super) fn add(draft: &mut Draft, mut field: FieldSchema) -> Outcome<()> {
    check_name(&field.name, draft)?;
    check_counts(&field, draft)?;
    check_roles(&field, draft)?;
    check_params(&field)?;
    let zone = pairs::get(&draft.notes.properties, "timezone").unwrap_or_default();
    let default = default_of(&mut field, zone)?;
    field.field_id = draft.notes.take_field_id();
    let (name, nullable) = (column_of(&field), field.nullable);
    if field.is_primary_key {
        let is_number = field.data_type() == DataType::Int64;
        draft.spec.set_id_type(if is_number { v1::IdType::Int64 } else { v1::IdType::String });
    } else if let Some(element) = element_of(field.data_type()) {
        draft.spec.vectors.push(vector_column(&field, name, element)?);
    } else if field.data_type() != DataType::SparseFloatVector {
        draft.spec.columns.push(scalar_column(&field, name, default)?);
    } else if !field.is_function_output {
        let column = v1::SparseColumn { name, nullable, ..Default::default() };
        draft.spec.sparse.get_or_insert_default().columns.push(column);
    }
    if pairs::is_set(&field.type_params, "enable_match") {
        index_words(draft, &field)?;
    }
    draft.notes.fields.push(field);
    Ok(())
}

/// Gives a field its text index, unless it has one.
pub(super) fn index_words(draft: &mut Draft, field: &FieldSchema) -> Outcome<()> {
    if field.is_primary_key {
        return Err(Failure::unimplemented("searching the words of a primary key"));
    }
    let column = column_of(field);
    if !draft.texts().iter().any(|index| reads_only(index, &column)) {
        let params = pairs::get(&field.type_params, "analyzer_params").unwrap_or_default();
        draft.texts().push(analyzer::text_index(&column, params)?);
    }
    Ok(())
}

pub(super) fn reads_only(index: &v1::TextIndex, column: &str) -> bool {
    matches!(&index.columns[..], [only] if only.name == column)
}

/// Checks the type and its parameters.
pub(super) fn check_params(field: &FieldSchema) -> Outcome<()> {
    let (name, kind) = (&field.name, field.data_type());
    if kind == DataType::Array {
        let item = field.element_type();
        if scalar_of(item).is_none()
            || matches!(item, DataType::Json | DataType::Text | DataType::Timestamptz)
        {
            return Err(unsupported("element", item));
        }
        let max = limits::ARRAY_ITEMS_MAX;
        let capacity = number(field, "max_capacity")?;
        if !usize::try_from(capacity).is_ok_and(|capacity| (1..=max).contains(&capacity)) {
            return Err(Failure::invalid(format!(
                "the maximum capacity specified for a Array should be in (0, {max}], field {name} has {capacity}"
            )));
        }
    } else if scalar_of(kind).is_none() && !is_vector(field) {
        return Err(unsupported("data", kind));
    }
    if holds_texts(field) && kind != DataType::Text {
        let length = number(field, "max_length")?;
        if !(1..=VARCHAR_BYTES_MAX).contains(&length) {
            return Err(Failure::invalid(format!(
                "the maximum length specified for the field({name}) should be in (0, {VARCHAR_BYTES_MAX}], but got {length} instead"
            )));
        }
    }
    if kind == DataType::SparseFloatVector && pairs::get(&field.type_params, "dim").is_some() {
        let what = format!("dim should not be specified for sparse vector field {name}");
        return Err(Failure::invalid(what));
    }
    check_analyzer(field)
}

fn check_analyzer(field: &FieldSchema) -> Outcome<()> {
    let (name, params) = (&field.name, &field.type_params);
    let is_analyzed = is_text(field) && pairs::is_set(params, "enable_analyzer");
    if pairs::is_set(params, "enable_match") && !is_analyzed {
        return Err(Failure::invalid(format!(
            "field {name} which has enable_match must also enable_analyzer, and be a VarChar"
        )));
    }
    if pairs::get(params, "multi_analyzer_params").is_some() {
        return Err(Failure::unimplemented("choosing an analyzer for each row"));
    }
    if is_analyzed {
        analyzer::text_index(name, pairs::get(params, "analyzer_params").unwrap_or_default())?;
    }
    Ok(())
}

fn check_name(name: &str, draft: &Draft) -> Outcome<()> {
    names::check_field(name)?;
    if SYSTEM_FIELDS.contains(&name) {
        return Err(Failure::invalid(format!(
            "not support to add system field, field name = {name}"
        )));
    }
    if draft.notes.field(name).is_some() {
        return Err(Failure::invalid(format!("duplicated field name {name} found")));
    }
    Ok(())
}

fn check_counts(field: &FieldSchema, draft: &Draft) -> Outcome<()> {
    let fields = &draft.notes.fields;
    if fields.len() >= FIELDS_MAX {
        return Err(Failure::invalid(format!(
            "maximum field's number should be limited to {FIELDS_MAX}"
        )));
    }
    if is_vector(field)
        && fields.iter().filter(|field| is_vector(field)).count() >= VECTOR_FIELDS_MAX
    {
        return Err(Failure::invalid(format!(
            "maximum vector field's number should be limited to {VECTOR_FIELDS_MAX}"
        )));
    }
    Ok(())
}

/// Checks a primary key, a partition key and a clustering key.
fn check_roles(field: &FieldSchema, draft: &Draft) -> Outcome<()> {
    type Role = fn(&FieldSchema) -> bool;
    let roles: [(&str, Role); 3] = [
        ("primary key", |field| field.is_primary_key),
        ("partition key", |field| field.is_partition_key),
        ("clustering key", |field| field.is_clustering_key),
    ];
    let name = &field.name;
    for (role, has) in roles {
        if let Some(other) = draft.notes.fields.iter().find(|other| has(other) && has(field)) {
            return Err(Failure::invalid(format!(
                "there are more than one {role}, field name = {}, {name}",
                other.name
            )));
        }
    }
    let may_be_key = matches!(field.data_type(), DataType::Int64 | DataType::VarChar);
    let (is_key, is_partition_key) = (field.is_primary_key, field.is_partition_key);
    let rules = [
        (is_key && !may_be_key, "the data type of primary key should be Int64 or VarChar"),
        (is_key && field.nullable, "primary field not support null"),
        (is_key && is_partition_key, "the partition key field must not be primary field"),
        (!is_key && field.auto_id, "only primary field can speficy AutoID with true"),
        (is_partition_key && field.nullable, "partition key field not support nullable"),
        (
            is_partition_key && !may_be_key,
            "the data type of partition key should be Int64 or VarChar",
        ),
        (field.is_dynamic, "cannot explicitly set a field as a dynamic field"),
        (field.element_nullable, "Vicinal has no nulls within arrays"),
    ];
    match rules.into_iter().find(|(is_broken, _)| *is_broken) {
        Some((_, rule)) => Err(Failure::invalid(format!("{rule}, field name = {name}"))),
        None => Ok(()),
    }
}

/// Reads a parameter that must be there.
fn number(field: &FieldSchema, key: &str) -> Outcome<i64> {
    let name = &field.name;
    let text = pairs::get(&field.type_params, key).ok_or_else(|| {
        Failure::invalid(match key {
            "dim" => format!(
                "dimension is not defined in field type params of field {name}, check type param `dim` for vector field"
            ),
            "max_capacity" => format!("type param({key}) should be specified for array field {name}"),
            _ => format!("type param({key}) should be specified for the field({name})"),
        })
    })?;
    text.parse().map_err(|_| {
        Failure::invalid(format!(
            "the value for {key} of field {name} must be an integer, not {text:?}"
        ))
    })
}

fn unsupported(what: &str, kind: DataType) -> Failure {
    Failure::invalid(if kind == DataType::String {
        "string data type not supported yet, please use VarChar type instead".to_owned()
    } else {
        format!("{what} type {} is not supported", kind.as_str_name())
    })
}

fn scalar_of(kind: DataType) -> Option<ScalarType> {
    SCALARS.into_iter().find(|(theirs, _)| *theirs == kind).map(|(_, ours)| ours)
}

fn element_of(kind: DataType) -> Option<ElementType> {
    VECTORS.into_iter().find(|(theirs, _)| *theirs == kind).map(|(_, ours)| ours)
}

fn scalar_column(
    field: &FieldSchema,
    name: String,
    default_value: Option<v1::Value>,
) -> Outcome<v1::ScalarColumn> {
    let is_array = field.data_type() == DataType::Array;
    let single = if is_array { field.element_type() } else { field.data_type() };
    Ok(v1::ScalarColumn {
        name,
        r#type: scalar_of(single).ok_or_else(|| unsupported("data", single))?.into(),
        nullable: field.nullable,
        is_array,
        default_value,
        ..Default::default()
    })
}

/// The metric comes with the index. Until then nothing is built.
fn vector_column(
    field: &FieldSchema,
    name: String,
    element: ElementType,
) -> Outcome<v1::VectorColumn> {
    let (given, max) = (&field.name, limits::DIM_MAX);
    let is_binary = element == ElementType::Binary;
    let dim = number(field, "dim")?;
    let wrong = |what: String| Err(Failure::invalid(format!("invalid dimension: {dim}{what}")));
    let kind = if is_binary { "binary" } else { "float" };
    let dimension = match u32::try_from(dim) {
        _ if dim < 2 => return wrong(format!(". should be in range 2 ~ {max}")),
        _ if is_binary && dim % 8 != 0 => {
            return wrong(format!(
                " of field {given}. binary vector dimension should be multiple of 8. "
            ));
        }
        Ok(dimension) if dimension <= max => dimension,
        Ok(_) | Err(_) => {
            return wrong(format!(
                " of field {given}. {kind} vector dimension should be in range 2 ~ {max}"
            ));
        }
    };
    let (kind, codes) = (v1::IndexKind::Flat.into(), v1::IndexCodes::None.into());
    Ok(v1::VectorColumn {
        name,
        dimension,
        element: element.into(),
        metric: if is_binary { v1::Metric::Hamming } else { v1::Metric::L2 }.into(),
        index: Some(v1::IndexSpec { kind, codes, ..Default::default() }),
        nullable: field.nullable,
        any_metric: Some(true),
        embed: None,
    })
}

/// Checks a field's default, and returns that of its column. A time that is given as text is read in
/// the collection's zone, and kept as a number.
fn default_of(field: &mut FieldSchema, zone: &str) -> Outcome<Option<v1::Value>> {
    let (kind, name) = (field.data_type(), &field.name);
    let Some(data) = field.default_value.as_mut().and_then(|value| value.data.as_mut()) else {
        return Ok(None);
    };
    let wrong = |what: &str| {
        let kind = kind.as_str_name();
        Err(Failure::invalid(format!("{what}, type:{kind}, name:{name}")))
    };
    if field.is_primary_key {
        return wrong("primary field not support default_value");
    }
    if let (DataType::Timestamptz, Data::StringData(text)) = (kind, &*data) {
        *data = Data::TimestamptzData(Zone::named(zone)?.parse(text)?);
    }
    let max_length =
        pairs::get(&field.type_params, "max_length").and_then(|text| text.parse().ok());
    let value = match (kind, &*data) {
        (DataType::Bool, Data::BoolData(value)) => Kind::BoolValue(*value),
        (DataType::Int8, Data::IntData(value)) if i8::try_from(*value).is_err() => {
            return wrong(&format!("default value {value} out of range -128 <= value <= 127"));
        }
        (DataType::Int16, Data::IntData(value)) if i16::try_from(*value).is_err() => {
            return wrong(&format!("default value {value} out of range -32768 <= value <= 32767"));
        }
        (DataType::Int8 | DataType::Int16 | DataType::Int32, Data::IntData(value)) => {
            return Ok(Some(int_value((*value).into())));
        }
        (DataType::Int64, Data::LongData(value))
        | (DataType::Timestamptz, Data::TimestamptzData(value)) => Kind::IntValue(*value),
        (DataType::Float, Data::FloatData(value)) => Kind::DoubleValue((*value).into()),
        (DataType::Double, Data::DoubleData(value)) => Kind::DoubleValue(*value),
        (DataType::VarChar | DataType::Text, Data::StringData(text)) => {
            if let Some(max) = max_length.filter(|max: &usize| text.len() > *max) {
                return wrong(&format!(
                    "the length ({}) of string exceeds max length ({max})",
                    text.len()
                ));
            }
            Kind::StringValue(text.clone())
        }
        _ if scalar_of(kind).is_none() || kind == DataType::Json => {
            return wrong("type not support default_value");
        }
        (_, data) => return Err(mismatch(kind, name, data)),
    };
    Ok(Some(v1::Value { kind: Some(value) }))
}

fn mismatch(kind: DataType, name: &str, data: &Data) -> Failure {
    let given = match data {
        Data::BoolData(_) => "Bool",
        Data::IntData(_) => "Int",
        Data::LongData(_) => "Int64",
        Data::FloatData(_) => "Float",
        Data::DoubleData(_) => "Double",
        Data::StringData(_) => "VarChar",
        Data::BytesData(_) => "JSON",
        Data::TimestamptzData(_) => "Timestamptz",
    };
    let reason = format!(
        "type ({}) of field ({name}) is not equal to the type(DataType_{given}) of default_value: default value type mismatches field schema type",
        kind.as_str_name()
    );
    Failure::new(Code::Parameter, reason)
}
