//! The calls that add a function with its field, or drop a field.

use super::asked::{Asked, success};
use super::collections::{field, function, index_requests};
use crate::declare::evolution::alter_schema;
use crate::failure::{Failure, Outcome};
use crate::proto::milvus::AlterCollectionSchemaRequest;
use crate::proto::milvus::alter_collection_schema_request::action::Op;
use crate::proto::milvus::alter_collection_schema_request::drop_request::Identifier;
use crate::proto::milvus::alter_collection_schema_request::{
    Action, AddRequest, DropRequest, FieldInfo,
};
use serde_json::json;

pub(super) async fn add_function_field(asked: &Asked) -> Outcome<String> {
    let output = field(asked.body().object("outputField")?)?;
    let index = match <[_; 1]>::try_from(index_requests(asked)?) {
        Ok([index]) if index.field_name == output.name => index,
        Ok(_) | Err(_) => {
            return Err(Failure::invalid("indexParams must be one index, of outputField"));
        }
    };
    let info = FieldInfo {
        field_schema: Some(output),
        index_name: index.index_name,
        extra_params: index.extra_params,
    };
    let func_schema = vec![function(asked.body().object("function")?)?];
    let added = AddRequest { field_infos: vec![info], func_schema, ..Default::default() };
    alter(asked, Op::AddRequest(added)).await
}

pub(super) async fn drop_function_field(asked: &Asked) -> Outcome<String> {
    let identifier = Some(Identifier::FunctionName(asked.name("functionName")?));
    alter(asked, Op::DropRequest(DropRequest { identifier, drop_function_output_fields: true }))
        .await
}

pub(super) async fn drop_field(asked: &Asked) -> Outcome<String> {
    let identifier =
        Some(match (asked.get::<&str>("fieldName")?, asked.get::<Option<i64>>("fieldId")?) {
            ("", Some(id)) => Identifier::FieldId(id),
            (name, None) if !name.is_empty() => Identifier::FieldName(name.to_owned()),
            _ => return Err(Failure::invalid("give either fieldName or fieldId")),
        });
    alter(asked, Op::DropRequest(DropRequest { identifier, drop_function_output_fields: false }))
        .await
}

async fn alter(asked: &Asked, op: Op) -> Outcome<String> {
    let (collection_name, action) = (asked.collection()?, Some(Action { op: Some(op) }));
    let request = AlterCollectionSchemaRequest { collection_name, action, db_name: String::new() };
    alter_schema(&asked.cx, request).await?;
    Ok(success(json!({})))
}
