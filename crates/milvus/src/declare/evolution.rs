//! Adding, changing and dropping the fields and functions of a collection.

use super::draft::{self, Draft};
use super::{fields, functions, indexes, properties};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::column_of;
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::milvus::alter_collection_schema_request::action::Op;
use crate::proto::milvus::alter_collection_schema_request::drop_request::Identifier;
use crate::proto::milvus::alter_collection_schema_request::{AddRequest, DropRequest, FieldInfo};
use crate::proto::milvus::*;
use crate::proto::schema::{DataType, FieldSchema, FunctionSchema};
use crate::view::View;
use prost::Message as _;
use vicinal_service::Name;

pub(crate) async fn add_field(cx: &Context, request: AddCollectionFieldRequest) -> Outcome<()> {
    let field = FieldSchema::decode(request.schema).map_err(Failure::undecodable)?;
    let field_infos = vec![FieldInfo { field_schema: Some(field), ..Default::default() }];
    let added = AddRequest { field_infos, ..Default::default() };
    let name = Name::new(&request.db_name, &request.collection_name);
    draft::change(cx, name, |_, draft| add(draft, &added)).await.map(drop)
}

pub(crate) async fn alter_schema(
    cx: &Context,
    request: AlterCollectionSchemaRequest,
) -> Outcome<AlterCollectionSchemaResponse> {
    let op = request.action.and_then(|action| action.op);
    let op = op.ok_or_else(|| Failure::invalid("the action is empty"))?;
    let decide = |_: &View, draft: &mut Draft| match &op {
        Op::AddRequest(added) => add(draft, added),
        Op::DropRequest(dropped) => remove(draft, dropped),
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await?;
    Ok(AlterCollectionSchemaResponse::default())
}

pub(crate) async fn alter_field(cx: &Context, request: AlterCollectionFieldRequest) -> Outcome<()> {
    pairs::check_count(request.properties.len() + request.delete_keys.len())?;
    let decide = |view: &View, draft: &mut Draft| {
        let mut all = draft.notes.fields.iter_mut();
        let field = all.find(|field| field.name == request.field_name);
        let field = field.ok_or_else(|| no_field(&request.field_name))?;
        for property in &request.properties {
            let key = key_of(&property.key);
            properties::check_released(view, key, "alter")?;
            set_param(field, pairs::pair(key, &property.value))?;
        }
        for key in request.delete_keys.iter().map(|key| key_of(key)) {
            properties::check_released(view, key, "delete")?;
            if !is_hint(key) {
                return Err(Failure::invalid(format!(
                    "{key} is not allowed to drop in collection field param"
                )));
            }
            field.type_params.retain(|param| param.key != key);
        }
        let has_limit = |property: &KeyValuePair| property.key.starts_with("max_");
        if request.properties.iter().any(has_limit) { fields::check_params(field) } else { Ok(()) }
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await.map(drop)
}

/// A BM25 function comes with its output field, by `AlterCollectionSchema`.
pub(crate) async fn add_function(
    cx: &Context,
    request: AddCollectionFunctionRequest,
) -> Outcome<()> {
    let func_schema = Vec::from_iter(request.function_schema);
    let added = AddRequest { func_schema, ..Default::default() };
    let name = Name::new(&request.db_name, &request.collection_name);
    draft::change(cx, name, |_, draft| add(draft, &added)).await.map(drop)
}

/// A BM25 function has nothing that could change but its description.
pub(crate) async fn alter_function(
    cx: &Context,
    request: AlterCollectionFunctionRequest,
) -> Outcome<()> {
    let new = request.function_schema.unwrap_or_default();
    let decide = |_: &View, draft: &mut Draft| {
        let mut all = draft.notes.functions.iter_mut();
        let old = all.find(|function| function.name == request.function_name);
        let old = old.ok_or_else(|| no_function(&request.function_name))?;
        let meaning = |function: &FunctionSchema| FunctionSchema {
            id: 0,
            description: String::new(),
            input_field_ids: Vec::new(),
            output_field_ids: Vec::new(),
            ..function.clone()
        };
        if meaning(old) != meaning(&new) {
            return Err(Failure::invalid(
                "a BM25 function cannot be altered; drop it and add another",
            ));
        }
        old.description.clone_from(&new.description);
        Ok(())
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await.map(drop)
}

/// It succeeds if there is none. A BM25 function goes with its field, by `AlterCollectionSchema`.
pub(crate) async fn drop_function(
    cx: &Context,
    request: DropCollectionFunctionRequest,
) -> Outcome<()> {
    let view = cx.fresh_view(&request.db_name, &request.collection_name).await?;
    let is_there =
        view.notes.functions.iter().any(|function| function.name == request.function_name);
    if is_there { Err(needs_its_field(&request.function_name)) } else { Ok(()) }
}

fn add(draft: &mut Draft, added: &AddRequest) -> Outcome<()> {
    let new: Vec<_> = added
        .field_infos
        .iter()
        .map(|info| info.field_schema.clone().unwrap_or_default())
        .collect();
    if new.is_empty() && added.func_schema.is_empty() {
        return Err(Failure::invalid("there is neither a field nor a function to add"));
    }
    for field in &new {
        let is_output = added
            .func_schema
            .iter()
            .any(|function| function.output_field_names.contains(&field.name));
        let rules = [
            (field.is_primary_key, "not support to add pk field"),
            (field.is_partition_key, "not support to add partition key field"),
            (!field.nullable && !is_output, "added field must be nullable, please check it"),
        ];
        if let Some((_, rule)) = rules.into_iter().find(|(is_broken, _)| *is_broken) {
            return Err(Failure::invalid(format!("{rule}, field name = {}", field.name)));
        }
    }
    functions::add_with_fields(draft, new.clone(), added.func_schema.clone())?;
    for (field, info) in new.iter().zip(&added.field_infos) {
        if !info.extra_params.is_empty() || !info.index_name.is_empty() {
            indexes::add(draft, &field.name, &info.index_name, &info.extra_params)?;
        }
    }
    Ok(())
}

fn remove(draft: &mut Draft, dropped: &DropRequest) -> Outcome<()> {
    let notes = &mut draft.notes;
    let field = match &dropped.identifier {
        Some(Identifier::FieldName(name)) => notes.field(name).ok_or_else(|| no_field(name))?,
        Some(Identifier::FieldId(id)) => {
            let found = notes.fields.iter().find(|field| field.field_id == *id);
            found.ok_or_else(|| no_field(&id.to_string()))?
        }
        Some(Identifier::FunctionName(name)) if dropped.drop_function_output_fields => {
            return remove_function(draft, name);
        }
        Some(Identifier::FunctionName(name)) => {
            let is_there = notes.functions.iter().any(|function| function.name == *name);
            return Err(if is_there { needs_its_field(name) } else { no_function(name) });
        }
        None => return Err(Failure::invalid("name a field or a function to drop")),
    };
    let field = field.clone();
    remove_field(draft, &field)
}

fn remove_function(draft: &mut Draft, name: &str) -> Outcome<()> {
    let functions = &mut draft.notes.functions;
    let at = functions
        .iter()
        .position(|function| function.name == name)
        .ok_or_else(|| no_function(name))?;
    let function = functions.remove(at);
    for field in draft.notes.fields.clone() {
        let is_read = |function: &FunctionSchema| function.input_field_names.contains(&field.name);
        if function.output_field_names.contains(&field.name) {
            remove_field(draft, &field)?;
        } else if is_read(&function)
            && !draft.notes.functions.iter().any(is_read)
            && !pairs::is_set(&field.type_params, "enable_match")
        {
            remove_text_index(draft, &column_of(&field));
        }
    }
    Ok(())
}

fn remove_field(draft: &mut Draft, field: &FieldSchema) -> Outcome<()> {
    let (notes, name) = (&mut draft.notes, &field.name);
    let is_used = |function: &FunctionSchema| {
        function.input_field_names.contains(name) || function.output_field_names.contains(name)
    };
    let vector_count = notes.fields.iter().filter(|field| fields::is_vector(field)).count();
    let rules = [
        (field.is_primary_key, "primary key field"),
        (field.is_partition_key, "partition key field"),
        (field.is_clustering_key, "clustering key field"),
        (notes.functions.iter().any(is_used), "a field that is referenced by function"),
        (fields::is_vector(field) && vector_count == 1, "the last vector field"),
        (
            pairs::get(&notes.properties, properties::TTL_FIELD) == Some(name.as_str()),
            "the ttl field",
        ),
    ];
    if let Some((_, what)) = rules.into_iter().find(|(is_broken, _)| *is_broken) {
        return Err(Failure::invalid(format!("cannot drop {what}: {name}")));
    }
    notes.fields.retain(|other| other.field_id != field.field_id);
    notes.indexes.retain(|index| index.field_id != field.field_id);
    let (spec, column) = (&mut draft.spec, column_of(field));
    spec.vectors.retain(|dense| dense.name != column);
    spec.columns.retain(|scalar| scalar.name != column);
    if let Some(sparse) = &mut spec.sparse {
        sparse.columns.retain(|kept| kept.name != column);
    }
    if spec.default_vector == column {
        spec.default_vector.clear();
    }
    remove_text_index(draft, &column);
    Ok(())
}

fn remove_text_index(draft: &mut Draft, column: &str) {
    let Some(texts) = &mut draft.spec.texts else { return };
    texts.indexes.retain(|index| !fields::reads_only(index, column));
    if texts.indexes.iter().all(|index| index.name != texts.default_text) {
        texts.default_text.clear();
    }
}

fn set_param(field: &mut FieldSchema, param: KeyValuePair) -> Outcome<()> {
    let refusal = match param.key.as_str() {
        "field.description" => {
            field.description = param.value;
            return Ok(());
        }
        "max_length" if !fields::holds_texts(field) => {
            format!("{} can not modify the maxlength for non-string types", field.name)
        }
        "max_capacity" if field.data_type() != DataType::Array => {
            format!("{} can not modify the maxcapacity for non-array types", field.name)
        }
        key if matches!(key, "max_length" | "max_capacity") || is_hint(key) => {
            pairs::set(&mut field.type_params, param);
            return Ok(());
        }
        key => format!("{key} does not allow update in collection field param"),
    };
    Err(Failure::invalid(refusal))
}

/// Parameters that say how Milvus holds a field in memory.
fn is_hint(key: &str) -> bool {
    matches!(key, "mmap.enabled" | "warmup")
}

fn key_of(given: &str) -> &str {
    if given == "mmap_enabled" { "mmap.enabled" } else { given }
}

fn no_field(name: &str) -> Failure {
    Failure::new(Code::FieldMissing, format!("field not found[field={name}]"))
}

fn no_function(name: &str) -> Failure {
    Failure::invalid(format!("function not found: {name}"))
}

fn needs_its_field(name: &str) -> Failure {
    Failure::invalid(format!("the BM25 function {name} must be dropped with its output field"))
}
