//! Schemas and indexes, as the REST API declares and describes them.

use super::asked::{Asked, Object, missing, success};
use crate::declare::{collections, indexes, loading};
use crate::failure::{Failure, Outcome};
use crate::notes::TTL_SECONDS;
use crate::pairs::{self, pair};
use crate::proto::common::{ConsistencyLevel, KeyValuePair, LoadState};
use crate::proto::milvus::*;
use crate::proto::schema::value_field::Data;
use crate::proto::schema::{
    CollectionSchema, DataType, FieldSchema, FunctionSchema, FunctionType, ValueField,
};
use prost::Message as _;
use serde_json::{Value, json};

/// The members of `params` that are properties.
const PROPERTIES: [[&str; 2]; 5] = [
    ["ttlSeconds", TTL_SECONDS],
    ["ttlField", "ttl_field"],
    ["partitionKeyIsolation", "partitionkey.isolation"],
    ["mmap.enabled"; 2],
    ["timezone"; 2],
];

/// A collection that comes with indexes is loaded. One without a schema gets an index.
pub(super) async fn create(asked: &Asked) -> Outcome<String> {
    let (body, collection_name) = (asked.body(), asked.collection()?);
    let (params, mut wanted) = (body.object("params")?, index_requests(asked)?);
    let mut schema = schema(body.object("schema")?)?;
    if schema.fields.is_empty() {
        schema = quick_schema(body, params)?;
        let metric = body.text_or("metricType", "COSINE")?;
        if !["COSINE", "IP", "L2"].contains(&metric.to_ascii_uppercase().as_str()) {
            return Err(Failure::invalid(format!("metricType is COSINE, IP or L2, not {metric}")));
        }
        wanted.extend(wanted.is_empty().then(|| CreateIndexRequest {
            collection_name: collection_name.clone(),
            field_name: schema.fields[1].name.clone(),
            extra_params: vec![pair("metric_type", metric), pair("index_type", "AUTOINDEX")],
            ..Default::default()
        }));
    }
    schema.description = body.get("description")?;
    let level = params.consistency()?.or(body.consistency()?);
    let request = CreateCollectionRequest {
        db_name: String::new(),
        collection_name: collection_name.clone(),
        schema: schema.encode_to_vec().into(),
        shards_num: params.get("shardsNum")?,
        consistency_level: level.unwrap_or(ConsistencyLevel::Bounded.into()),
        properties: [params.renamed(&PROPERTIES)?, body.pairs("properties")?].concat(),
        num_partitions: if schema.fields.iter().any(|field| field.is_partition_key) {
            params.get("partitionsNum")?
        } else {
            0
        },
    };
    collections::create(&asked.cx, request).await?;
    if !wanted.is_empty() {
        for index in wanted {
            indexes::create(&asked.cx, index).await?;
        }
        loading::load(&asked.cx, LoadCollectionRequest { collection_name, ..Default::default() })
            .await?;
    }
    Ok(success(json!({})))
}

pub(super) async fn create_indexes(asked: &Asked) -> Outcome<String> {
    asked.body().value("indexParams").ok_or_else(|| missing("indexParams"))?;
    for index in index_requests(asked)? {
        indexes::create(&asked.cx, index).await?;
    }
    Ok(success(json!({})))
}

pub(super) async fn describe(asked: &Asked) -> Outcome<String> {
    let view = asked.cx.described("", &asked.collection()?).await?;
    let found = collections::description(&asked.cx, &view)?;
    let (level, schema) = (found.consistency_level(), found.schema.unwrap_or_default());
    let indexes = view.notes.indexes.iter().map(|index| {
        let (field, metric) = (
            indexes::field_name(&view, index),
            pairs::get(&index.params, "metric_type").unwrap_or_default(),
        );
        json!({ "fieldName": field, "indexName": index.name, "metricType": metric })
    });
    let functions = schema.functions.iter().map(|function| {
        json!({
            "name": function.name, "id": function.id, "description": function.description,
            "type": function.r#type, "params": listed(&function.params),
            "inputFieldNames": function.input_field_names, "outputFieldNames": function.output_field_names,
        })
    });
    let load = if view.is_loaded() { LoadState::Loaded } else { LoadState::NotLoad };
    Ok(success(json!({
        "collectionName": found.collection_name, "collectionID": found.collection_id,
        "description": schema.description, "aliases": found.aliases,
        "autoId": view.is_auto_id, "enableDynamicField": schema.enable_dynamic_field,
        "fields": Value::from_iter(schema.fields.iter().map(described_field)),
        "functions": Value::from_iter(functions), "indexes": Value::from_iter(indexes),
        "load": load.as_str_name(), "consistencyLevel": level.as_str_name(),
        "shardsNum": found.shards_num, "partitionsNum": found.num_partitions,
        "properties": listed(&found.properties),
    })))
}

pub(super) async fn describe_index(asked: &Asked) -> Outcome<String> {
    let (collection_name, index_name) = (asked.collection()?, asked.name("indexName")?);
    let view = asked.cx.described("", &collection_name).await?;
    let request = DescribeIndexRequest { collection_name, index_name, ..Default::default() };
    let found = indexes::describe(&asked.cx, request).await?.index_descriptions;
    let described = found.iter().map(|index| {
        let noted = view.notes.indexes.iter().find(|noted| noted.name == index.index_name);
        let params = noted.map_or(&index.params, |noted| &noted.params);
        let [kind, metric] =
            ["index_type", "metric_type"].map(|key| pairs::get(params, key).unwrap_or_default());
        json!({
            "indexName": index.index_name, "fieldName": index.field_name,
            "indexType": kind, "metricType": metric, "indexParams": listed(&index.params),
            "indexState": index.state().as_str_name(), "failReason": "", "totalRows": index.total_rows,
            "indexedRows": index.indexed_rows, "pendingRows": index.pending_index_rows,
        })
    });
    Ok(success(Value::from_iter(described)))
}

pub(super) async fn load_state(asked: &Asked) -> Outcome<String> {
    let (collection_name, partition_names) = (asked.collection()?, asked.partitions()?);
    // Here a missing collection is a failure, and no state.
    asked.cx.described("", &collection_name).await?;
    let request = GetLoadStateRequest { collection_name, partition_names, db_name: String::new() };
    let state = loading::state(&asked.cx, request).await?.state();
    let progress = if state == LoadState::Loaded { 100 } else { 0 };
    Ok(success(json!({ "loadState": state.as_str_name(), "loadProgress": progress })))
}

pub(super) fn listed(pairs: &[KeyValuePair]) -> Value {
    pairs.iter().map(|pair| json!({ "key": pair.key, "value": pair.value })).collect()
}

pub(super) fn field(given: Object<'_>) -> Outcome<FieldSchema> {
    const DEFAULT: &str = "defaultValue";
    let kind =
        given.choice("dataType", DataType::from_str_name)?.ok_or_else(|| missing("dataType"))?;
    let default = match (given.value(DEFAULT), kind) {
        (None, _) => None,
        (_, DataType::Bool) => Some(Data::BoolData(given.get(DEFAULT)?)),
        (_, DataType::Int8 | DataType::Int16 | DataType::Int32) => {
            Some(Data::IntData(given.get(DEFAULT)?))
        }
        (_, DataType::Int64) => Some(Data::LongData(given.get(DEFAULT)?)),
        (_, DataType::Float) => Some(Data::FloatData(given.get(DEFAULT)?)),
        (_, DataType::Double) => Some(Data::DoubleData(given.get(DEFAULT)?)),
        _ => Some(Data::StringData(given.get(DEFAULT)?)),
    };
    Ok(FieldSchema {
        name: given.name("fieldName")?,
        description: given.get("description")?,
        data_type: kind.into(),
        element_type: given
            .choice("elementDataType", DataType::from_str_name)?
            .unwrap_or_default()
            .into(),
        // Some examples in Milvus' manual have the second name.
        type_params: given.pairs(
            given.value("elementTypeParams").map_or("typeParams", |_| "elementTypeParams"),
        )?,
        is_primary_key: given.get("isPrimary")?,
        is_partition_key: given.get("isPartitionKey")?,
        is_clustering_key: given.get("isClusteringKey")?,
        nullable: given.get("nullable")?,
        default_value: default.map(|data| ValueField { data: Some(data) }),
        ..Default::default()
    })
}

/// The member `functions` of an object.
pub(super) fn functions(within: Object<'_>) -> Outcome<Vec<FunctionSchema>> {
    within.objects("functions")?.into_iter().map(function).collect()
}

pub(super) fn function(given: Object<'_>) -> Outcome<FunctionSchema> {
    Ok(FunctionSchema {
        name: given.name("name")?,
        description: given.get("description")?,
        r#type: given
            .choice("type", FunctionType::from_str_name)?
            .ok_or_else(|| missing("type"))?
            .into(),
        input_field_names: given.get("inputFieldNames")?,
        output_field_names: given.get("outputFieldNames")?,
        params: given.pairs("params")?,
        ..Default::default()
    })
}

fn schema(given: Object<'_>) -> Outcome<CollectionSchema> {
    if ["structFields", "structArrayFields"].iter().any(|key| !given.one_or_more(key).is_empty()) {
        return Err(Failure::unimplemented("struct fields"));
    }
    let mut fields =
        given.objects("fields")?.into_iter().map(field).collect::<Outcome<Vec<_>>>()?;
    if let Some(key) = fields.iter_mut().find(|field| field.is_primary_key) {
        key.auto_id = given.get("autoID")?;
    }
    Ok(CollectionSchema {
        fields,
        functions: functions(given)?,
        // The Node SDK has the second spelling.
        enable_dynamic_field: given.get("enableDynamicField")?
            || given.get("enabledDynamicField")?,
        external_source: given.get("externalSource")?,
        ..Default::default()
    })
}

/// A key and a vector.
fn quick_schema(body: Object<'_>, params: Object<'_>) -> Outcome<CollectionSchema> {
    let dim =
        body.get::<Option<i64>>("dimension")?.ok_or_else(|| missing("dimension or schema"))?;
    let (kind, type_params) = match body.text_or("idType", "Int64")?.to_ascii_lowercase().as_str() {
        "int64" => (DataType::Int64, Vec::new()),
        "varchar" => (DataType::VarChar, params.renamed(&[["max_length"; 2]])?),
        other => return Err(Failure::invalid(format!("idType is Int64 or VarChar, not {other}"))),
    };
    let key = FieldSchema {
        name: body.text_or("primaryFieldName", "id")?.to_owned(),
        is_primary_key: true,
        auto_id: body.get("autoID")?,
        data_type: kind.into(),
        type_params,
        ..Default::default()
    };
    let vector = FieldSchema {
        name: body.text_or("vectorFieldName", "vector")?.to_owned(),
        data_type: DataType::FloatVector.into(),
        type_params: vec![pair("dim", dim)],
        ..Default::default()
    };
    let enable_dynamic_field = params.get::<Option<bool>>("enableDynamicField")?.unwrap_or(true);
    Ok(CollectionSchema { fields: vec![key, vector], enable_dynamic_field, ..Default::default() })
}

pub(super) fn index_requests(asked: &Asked) -> Outcome<Vec<CreateIndexRequest>> {
    let collection_name = asked.collection()?;
    let all = asked.body().objects("indexParams")?;
    // Each request has a copy of the name.
    asked.cx.native.call().build(all.len() * collection_name.len())?;
    let request = |given: Object<'_>| {
        let mut extra_params = given.pairs("params")?;
        for param in given.renamed(&[["metricType", "metric_type"], ["indexType", "index_type"]])? {
            pairs::set(&mut extra_params, param);
        }
        Ok(CreateIndexRequest {
            db_name: String::new(),
            collection_name: collection_name.clone(),
            field_name: given.name("fieldName")?,
            index_name: given.get("indexName")?,
            extra_params,
        })
    };
    all.into_iter().map(request).collect()
}

fn described_field(field: &FieldSchema) -> Value {
    let mut described = json!({
        "name": field.name, "id": field.field_id, "description": field.description,
        "type": field.data_type().as_str_name(), "params": listed(&field.type_params),
        "primaryKey": field.is_primary_key, "autoId": field.auto_id, "nullable": field.nullable,
        "partitionKey": field.is_partition_key, "clusteringKey": field.is_clustering_key,
        "isFunctionOutput": field.is_function_output,
    });
    if field.data_type() == DataType::Array {
        described["elementType"] = field.element_type().as_str_name().into();
    }
    if let Some(data) = field.default_value.as_ref().and_then(|value| value.data.clone()) {
        described["defaultValue"] = match data {
            Data::BoolData(value) => value.into(),
            Data::IntData(value) => value.into(),
            Data::LongData(value) | Data::TimestamptzData(value) => value.into(),
            Data::FloatData(value) => value.into(),
            Data::DoubleData(value) => value.into(),
            Data::StringData(value) => value.into(),
            Data::BytesData(json) => String::from_utf8_lossy(&json).into(),
        };
    }
    described
}
