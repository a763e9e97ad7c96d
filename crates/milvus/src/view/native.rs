//! Completes notes by the declaration.
//!
//! Our own API makes collections without notes, and adds and drops columns without telling them.

use super::field::text_index;
use crate::names;
use crate::notes::{
    DEFAULT_PARTITION, DYNAMIC_COLUMN, FIRST_FIELD_ID, Index, Notes, Partition, column_of,
};
use crate::pairs::pair;
use crate::proto::schema::value_field::Data;
use crate::proto::schema::{DataType, FieldSchema, ValueField};
use vicinal_service::Collection;
use vicinal_types::{
    CollectionSpec, Column, ColumnType, ElementType, IdType, IndexKind, Metric, ScalarType,
    ScalarValue, Schema, limits,
};

/// Returns notes whose fields are the columns that Milvus has a name and a type for.
pub(super) fn completed(stored: Option<Notes>, collection: &Collection) -> Notes {
    let (spec, schema) = (&collection.spec, &collection.spec.schema);
    let mut notes = stored.unwrap_or_else(|| blank(schema.id_type()));
    let (count, first_id) = (notes.fields.len(), notes.next_field_id);
    let kept = notes.fields.iter().filter(|field| is_there(field, &notes, schema));
    notes.fields = kept.cloned().collect();
    let mut has_changed = notes.fields.len() != count;
    let fields = &notes.fields;
    let ids = fields.iter().map(|field| field.field_id).chain([notes.dynamic_field_id]);
    notes.indexes.retain(|index| ids.clone().any(|id| id == index.field_id));
    notes.functions.retain(|function| {
        let mut names = function.input_field_names.iter().chain(&function.output_field_names);
        names.all(|name| fields.iter().any(|field| field.name == *name))
    });
    for column in schema.columns() {
        if !names::is_plain(&column.name) || notes.field(&column.name).is_some() {
            continue;
        }
        let Some(mut field) = field_of(column) else { continue };
        // The id stays when other columns come and go.
        field.field_id = first_id - 1 + i64::from(column.id.0);
        notes.next_field_id = notes.next_field_id.max(field.field_id + 1);
        if text_index(&field, &notes, schema).is_some() {
            field.type_params.extend([pair("enable_analyzer", true), pair("enable_match", true)]);
        }
        if let Some(index) = index_of(column, spec) {
            let number = notes.take_number();
            notes.indexes.push(Index { field_id: field.field_id, number, ..index });
        }
        notes.fields.push(field);
        has_changed = true;
    }
    if notes.dynamic_field_id == 0 && schema.column(DYNAMIC_COLUMN).is_some() {
        notes.dynamic_field_id = notes.take_field_id();
    }
    if has_changed {
        // Clients keep a schema until this number changes.
        notes.updated += u64::from(collection.schema_version) + 1;
    }
    notes
}

/// The notes of a collection that has only its key. It is loaded.
fn blank(id_type: IdType) -> Notes {
    let (data_type, type_params) = match id_type {
        IdType::Int64 => (DataType::Int64, Vec::new()),
        IdType::String => (DataType::VarChar, vec![pair("max_length", limits::ID_BYTES_MAX)]),
    };
    let key = FieldSchema {
        field_id: FIRST_FIELD_ID,
        name: Schema::ID_NAME.to_owned(),
        is_primary_key: true,
        data_type: data_type.into(),
        type_params,
        ..Default::default()
    };
    let name = DEFAULT_PARTITION.to_owned();
    Notes {
        fields: vec![key],
        next_field_id: FIRST_FIELD_ID + 1,
        partitions: vec![Partition { name, is_loaded: true, ..Default::default() }],
        is_loaded_whole: true,
        ..Default::default()
    }
}

fn is_there(field: &FieldSchema, notes: &Notes, schema: &Schema) -> bool {
    if field.is_function_output {
        return text_index(field, notes, schema).is_some();
    }
    let types = |field: &FieldSchema| {
        let alike =
            [(DataType::Text, DataType::VarChar), (DataType::Int8Vector, DataType::Float16Vector)];
        let plain = |kind| alike.iter().find(|pair| pair.0 == kind).map_or(kind, |pair| pair.1);
        let item = (field.data_type() == DataType::Array).then(|| field.element_type());
        (plain(field.data_type()), item)
    };
    let column = schema.column(&column_of(field)).and_then(field_of);
    field.is_primary_key || column.is_some_and(|column| types(&column) == types(field))
}

fn field_of(column: &Column) -> Option<FieldSchema> {
    let mut field = FieldSchema { name: column.name.clone(), ..Default::default() };
    match column.kind {
        ColumnType::Vector(kind) => {
            field.set_data_type(match kind.element() {
                ElementType::F32 => DataType::FloatVector,
                ElementType::F16 => DataType::Float16Vector,
                ElementType::Bf16 => DataType::BFloat16Vector,
                ElementType::I8 => DataType::Int8Vector,
                ElementType::Binary => DataType::BinaryVector,
                ElementType::U8 => return None,
            });
            field.nullable = column.vector.nullable;
            field.type_params.push(pair("dim", kind.dim()));
        }
        ColumnType::Scalar { .. } if column.multi.is_some() => return None,
        ColumnType::Scalar { nullable, .. } if column.sparse.is_some() => {
            field.set_data_type(DataType::SparseFloatVector);
            field.nullable = nullable;
        }
        ColumnType::Scalar { scalar, nullable } => {
            field.set_data_type(data_type(scalar));
            field.nullable = nullable;
            let single = scalar.item().map_or(scalar, |item| item.scalar());
            if single == ScalarType::String {
                field.type_params.push(pair("max_length", limits::STRING_BYTES_MAX));
            }
            if single != scalar {
                field.set_element_type(data_type(single));
                field.type_params.push(pair("max_capacity", limits::ARRAY_ITEMS_MAX));
            }
            let data = column.default.as_ref().and_then(|value| default_of(scalar, value));
            field.default_value = data.map(|data| ValueField { data: Some(data) });
        }
    }
    (field.element_type() != DataType::Timestamptz).then_some(field)
}

fn data_type(scalar: ScalarType) -> DataType {
    match scalar {
        ScalarType::Bool => DataType::Bool,
        ScalarType::Int8 => DataType::Int8,
        ScalarType::Int16 => DataType::Int16,
        ScalarType::Int32 => DataType::Int32,
        ScalarType::Int64 => DataType::Int64,
        ScalarType::Float32 => DataType::Float,
        ScalarType::Float64 => DataType::Double,
        ScalarType::String => DataType::VarChar,
        ScalarType::Timestamp => DataType::Timestamptz,
        ScalarType::Json => DataType::Json,
        ScalarType::Array(_) => DataType::Array,
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the column has rounded its default already")]
fn default_of(scalar: ScalarType, value: &ScalarValue) -> Option<Data> {
    Some(match value {
        ScalarValue::Bool(value) => Data::BoolData(*value),
        ScalarValue::Int(value) if scalar == ScalarType::Int64 => Data::LongData(*value),
        ScalarValue::Int(value) if scalar == ScalarType::Timestamp => Data::TimestamptzData(*value),
        ScalarValue::Int(value) => Data::IntData(i32::try_from(*value).ok()?),
        ScalarValue::Float(value) if scalar == ScalarType::Float32 => {
            Data::FloatData(*value as f32)
        }
        ScalarValue::Float(value) => Data::DoubleData(*value),
        ScalarValue::Text(text) if scalar == ScalarType::Json => {
            Data::BytesData(text.clone().into())
        }
        ScalarValue::Text(text) => Data::StringData(text.clone()),
        ScalarValue::Array(_) => return None,
    })
}

/// The index of a dense or sparse column, under Milvus' names.
fn index_of(column: &Column, spec: &CollectionSpec) -> Option<Index> {
    let (kind, metric) = match column.kind {
        ColumnType::Vector(vector) => {
            let kind = spec.index(&column.name).kind;
            (if kind == IndexKind::Auto { "AUTOINDEX" } else { kind.name() }, vector.metric())
        }
        ColumnType::Scalar { .. } => {
            column.sparse.map(|_| ("SPARSE_INVERTED_INDEX", Metric::InnerProduct))?
        }
    };
    let metric = metric.name().to_ascii_uppercase();
    let params = vec![pair("index_type", kind), pair("metric_type", metric)];
    Some(Index { name: column.name.clone(), asked: params.clone(), params, ..Default::default() })
}
