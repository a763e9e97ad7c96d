//! Writes and queries of the REST API.

use super::asked::{Asked, Object, missing, success, wrong_format};
use super::printing;
use super::values::{self, Table};
use crate::failure::{Failure, Outcome};
use crate::pairs::pair;
use crate::proto::milvus::{
    DeleteRequest, InsertRequest, MutationResult, QueryRequest, UpsertRequest,
};
use crate::proto::schema::field_partial_update_op::OpType;
use crate::proto::schema::i_ds::IdField;
use crate::proto::schema::template_array_value::Data;
use crate::proto::schema::template_value::Val;
use crate::proto::schema::{
    DataType, FieldPartialUpdateOp, JsonArray, TemplateArrayValue, TemplateValue, scalar_field,
};
use crate::view::View;
use crate::{reads, writes};
use serde_json::{Value, json};
use std::collections::HashMap;

/// The rows of a query or a search that names no limit.
pub(super) const LIMIT: i64 = 100;

pub(super) async fn insert(asked: &Asked) -> Outcome<String> {
    let (collection_name, partition_name) = (asked.collection()?, asked.get("partitionName")?);
    let table = Table::read(asked, &*asked.cx.fresh_view("", &collection_name).await?)?;
    let request = InsertRequest {
        collection_name,
        partition_name,
        fields_data: table.fields,
        num_rows: table.rows,
        ..Default::default()
    };
    Ok(written(asked, "insert", writes::insert(&asked.cx, request).await?))
}

pub(super) async fn upsert(asked: &Asked) -> Outcome<String> {
    let (collection_name, partition_name) = (asked.collection()?, asked.get("partitionName")?);
    let table = Table::read(asked, &*asked.cx.fresh_view("", &collection_name).await?)?;
    let field_ops = asked
        .body()
        .objects("fieldOps")?
        .into_iter()
        .map(operation)
        .collect::<Outcome<Vec<_>>>()?;
    let partial_update = asked.get("partialUpdate")?
        || field_ops.iter().any(|change| change.op() != OpType::Replace);
    if let Some(name) = table.uneven.filter(|_| partial_update) {
        return Err(Failure::invalid(format!(
            "the rows of a partial update must have the same fields, but only some have {name}"
        )));
    }
    let request = UpsertRequest {
        collection_name,
        partition_name,
        fields_data: table.fields,
        num_rows: table.rows,
        partial_update,
        field_ops,
        ..Default::default()
    };
    Ok(written(asked, "upsert", writes::upsert(&asked.cx, request).await?))
}

pub(super) async fn delete(asked: &Asked) -> Outcome<String> {
    let request = DeleteRequest {
        collection_name: asked.collection()?,
        partition_name: asked.get("partitionName")?,
        expr: asked.name("filter")?,
        expr_template_values: templates(asked.body())?,
        ..Default::default()
    };
    let count = writes::delete(&asked.cx, request).await?.delete_cnt;
    Ok(success(json!({ "deleteCount": count })))
}

pub(super) async fn get(asked: &Asked) -> Outcome<String> {
    let mut request = query_request(asked)?;
    let view = asked.cx.view("", &request.collection_name).await?;
    let data = match keys(asked, &view, "id")? {
        IdField::IntId(keys) => Data::LongData(keys),
        IdField::StrId(keys) => Data::StringData(keys),
    };
    request.expr = format!("{} in {{id}}", view.key().name);
    request.expr_template_values.insert("id".to_owned(), TemplateValue { val: Some(array(data)) });
    printing::rows(asked, &reads::query(&asked.cx, request).await?.fields_data, None).await
}

pub(super) async fn query(asked: &Asked) -> Outcome<String> {
    let mut request = query_request(asked)?;
    (request.expr, request.expr_template_values) = (asked.get("filter")?, templates(asked.body())?);
    request.query_params = asked.body().renamed(&[
        ["offset"; 2],
        ["orderByFields", "order_by_fields"],
        ["groupByFields", "group_by_fields"],
    ])?;
    let limit = asked.get::<Option<i64>>("limit")?.unwrap_or(LIMIT);
    let is_count =
        request.output_fields.iter().any(|name| name.trim().eq_ignore_ascii_case("count(*)"));
    request.query_params.extend((limit > 0 && !is_count).then(|| pair("limit", limit)));
    printing::rows(asked, &reads::query(&asked.cx, request).await?.fields_data, None).await
}

/// The keys in a member of the body.
pub(super) fn keys(asked: &Asked, view: &View, member: &str) -> Outcome<IdField> {
    asked.body().value(member).ok_or_else(|| missing(member))?;
    let texts = Vec::from_iter(asked.body().one_or_more(member).iter().map(Value::to_string));
    match values::scalars(
        view.key().data_type,
        DataType::None,
        &Vec::from_iter(texts.iter().map(String::as_str)),
    ) {
        Ok(scalar_field::Data::LongData(keys)) => Ok(IdField::IntId(keys)),
        Ok(scalar_field::Data::StringData(keys)) => Ok(IdField::StrId(keys)),
        Ok(_) => unreachable!("a key is a number or a text"),
        Err(what) => Err(wrong_format(format!("{member}: {what}"))),
    }
}

/// The member `exprParams` of an object.
pub(super) fn templates(within: Object<'_>) -> Outcome<HashMap<String, TemplateValue>> {
    let mut all = HashMap::new();
    for (name, value) in within.object("exprParams")?.members() {
        let val = match value {
            Value::Bool(value) => Some(Val::BoolVal(*value)),
            Value::Number(number) => {
                number.as_i64().map(Val::Int64Val).or(number.as_f64().map(Val::FloatVal))
            }
            Value::String(text) => Some(Val::StringVal(text.clone())),
            Value::Array(items) => Some(array(Data::JsonData(JsonArray {
                data: items.iter().map(|item| item.to_string().into()).collect(),
            }))),
            Value::Null | Value::Object(_) => {
                return Err(wrong_format(format!("exprParams: {name} is an object")));
            }
        };
        all.insert(name.clone(), TemplateValue { val });
    }
    Ok(all)
}

fn array(data: Data) -> Val {
    Val::ArrayVal(TemplateArrayValue { data: Some(data) })
}

fn operation(given: Object<'_>) -> Outcome<FieldPartialUpdateOp> {
    let op = given
        .choice("op", |name| OpType::from_str_name(&name.to_ascii_uppercase()))?
        .ok_or_else(|| missing("op"))?;
    Ok(FieldPartialUpdateOp {
        field_name: given.name("fieldName")?,
        op: op.into(),
        path: given.get("path")?,
    })
}

fn query_request(asked: &Asked) -> Outcome<QueryRequest> {
    let level = asked.body().consistency()?;
    Ok(QueryRequest {
        collection_name: asked.collection()?,
        partition_names: asked.partitions()?,
        output_fields: asked
            .get::<Option<_>>("outputFields")?
            .unwrap_or_else(|| vec!["*".to_owned()]),
        consistency_level: level.unwrap_or_default(),
        use_default_consistency: level.is_none(),
        ..Default::default()
    })
}

fn written(asked: &Asked, verb: &str, result: MutationResult) -> String {
    let (count, keys) =
        (result.insert_cnt, printing::list(&printing::keys(result.i_ds), asked.allows_int64));
    format!(r#"{{"code":0,"cost":0,"data":{{"{verb}Count":{count},"{verb}Ids":{keys}}}}}"#)
}
