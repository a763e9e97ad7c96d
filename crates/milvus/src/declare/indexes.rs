//! Indexes. Each is an entry in the notes, and mostly a change of its column.

use super::draft::{self, Draft};
use super::index_params::{Params, check_switch};
use super::{fields, lookup, properties};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{Index, column_of};
use crate::proto::common::{ErrorCode, IndexState, KeyValuePair};
use crate::proto::milvus::*;
use crate::proto::schema::{DataType, FieldSchema};
use crate::view::View;
use crate::{names, pairs};
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_service::Name;

const DYNAMIC_FIELD: &str = "$meta";

const AMBIGUOUS_INDEX: Code = Code::Other(702);

/// The parameters that can change. They say how Milvus holds an index in memory.
const SWITCHES: [&str; 2] = ["mmap.enabled", "indexoffsetcache.enabled"];

pub(crate) async fn create(cx: &Context, request: CreateIndexRequest) -> Outcome<()> {
    let CreateIndexRequest { db_name, collection_name, field_name, extra_params, index_name } =
        &request;
    let decide = |_: &View, draft: &mut Draft| add(draft, field_name, index_name, extra_params);
    draft::change(cx, Name::new(db_name, collection_name), decide).await.map(std::mem::drop)
}

pub(crate) async fn alter(cx: &Context, request: AlterIndexRequest) -> Outcome<()> {
    let AlterIndexRequest { db_name, collection_name, index_name, extra_params, delete_keys } =
        &request;
    pairs::check_count(extra_params.len() + delete_keys.len())?;
    let mut keys = extra_params.iter().map(|param| &param.key).chain(delete_keys);
    if let Some(key) = keys.find(|key| !SWITCHES.contains(&key.as_str()) && *key != "warmup") {
        return Err(Failure::invalid(format!("{key} is not a configable index property")));
    }
    for param in extra_params.iter().filter(|param| SWITCHES.contains(&param.key.as_str())) {
        check_switch(&param.key, &param.value)?;
    }
    if index_name.is_empty() {
        return Err(Failure::invalid("index name is empty"));
    }
    let decide = |view: &View, draft: &mut Draft| {
        if view.is_loaded() {
            let what =
                "can't alter index on loaded collection, please release the collection first";
            return Err(properties::loaded(view, what));
        }
        let index = draft.notes.indexes.iter_mut().find(|index| index.name == *index_name);
        let index = index.ok_or_else(|| missing(view, index_name))?;
        for params in [&mut index.params, &mut index.asked] {
            extra_params.iter().for_each(|param| pairs::set(params, param.clone()));
            params.retain(|param| !delete_keys.contains(&param.key));
        }
        index.params.sort_by(|a, b| a.key.cmp(&b.key));
        Ok(())
    };
    draft::change(cx, Name::new(db_name, collection_name), decide).await.map(std::mem::drop)
}

/// It succeeds if there is none. The column goes back to an automatic index.
pub(crate) async fn drop(cx: &Context, request: DropIndexRequest) -> Outcome<()> {
    let decide = |view: &View, draft: &mut Draft| {
        let index = match chosen(view, &request.field_name, &request.index_name)[..] {
            [] => return Ok(()),
            [index] => index,
            _ => return Err(ambiguous()),
        };
        draft.notes.indexes.retain(|other| other.number != index.number);
        let Some(field) = view.fields.iter().find(|field| field.id == index.field_id) else {
            return Ok(());
        };
        if field.is_vector() && view.is_loaded() {
            let reason = "vector index cannot be dropped on loaded collection: index cannot be dropped, collection is loaded, please release it first";
            return Err(Failure::new(Code::Unexpected, reason));
        }
        for column in draft.spec.vectors.iter_mut().filter(|dense| dense.name == field.column) {
            let kind = v1::IndexKind::Auto.into();
            column.index = Some(v1::IndexSpec { kind, ..Default::default() });
        }
        for column in draft.spec.columns.iter_mut().filter(|scalar| scalar.name == field.column) {
            column.set_index(v1::ColumnIndex::Auto);
        }
        Ok(())
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide)
        .await
        .map(std::mem::drop)
}

/// An index is `Finished` at once, since searches need not wait for it. The rows whose segments are
/// still being indexed are pending.
pub(crate) async fn describe(
    cx: &Context,
    request: DescribeIndexRequest,
) -> Outcome<DescribeIndexResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    let indexes = chosen(&view, &request.field_name, &request.index_name);
    if indexes.is_empty() {
        return Err(missing(&view, &request.index_name));
    }
    let total = lookup::count(cx, &view, None).await?;
    // A row rule hides the segments.
    let sees_all =
        cx.native.call().has(Right::Read, Object::Collection(view.database(), view.name()));
    let segments =
        if sees_all { lookup::description(cx, &view).await? } else { Default::default() };
    let describe = |index: &Index| {
        let field = view.fields.iter().find(|field| field.id == index.field_id);
        let pending = field.map_or(0, |field| pending_rows(&segments, &field.column)).min(total);
        IndexDescription {
            index_name: index.name.clone(),
            index_id: view.id_of(index.number),
            params: index.asked.clone(),
            field_name: field_name(&view, index).to_owned(),
            indexed_rows: (total - pending).cast_signed(),
            total_rows: total.cast_signed(),
            state: IndexState::Finished.into(),
            pending_index_rows: pending.cast_signed(),
        }
    };
    Ok(DescribeIndexResponse {
        index_descriptions: indexes.into_iter().map(describe).collect(),
        status: None,
    })
}

pub(crate) async fn statistics(
    cx: &Context,
    request: GetIndexStatisticsRequest,
) -> Outcome<GetIndexStatisticsResponse> {
    let GetIndexStatisticsRequest { db_name, collection_name, index_name } = request;
    let request =
        DescribeIndexRequest { db_name, collection_name, index_name, field_name: String::new() };
    let index_descriptions = describe(cx, request).await?.index_descriptions;
    Ok(GetIndexStatisticsResponse { index_descriptions, status: None })
}

pub(crate) async fn state(
    cx: &Context,
    request: GetIndexStateRequest,
) -> Outcome<GetIndexStateResponse> {
    let GetIndexStateRequest { db_name, collection_name, field_name, index_name } = request;
    let index =
        only(cx, DescribeIndexRequest { db_name, collection_name, field_name, index_name }).await?;
    Ok(GetIndexStateResponse { state: index.state, status: None })
}

pub(crate) async fn progress(
    cx: &Context,
    request: GetIndexBuildProgressRequest,
) -> Outcome<GetIndexBuildProgressResponse> {
    let GetIndexBuildProgressRequest { db_name, collection_name, field_name, index_name } = request;
    let index =
        only(cx, DescribeIndexRequest { db_name, collection_name, field_name, index_name }).await?;
    let IndexDescription { indexed_rows, total_rows, .. } = index;
    Ok(GetIndexBuildProgressResponse { indexed_rows, total_rows, status: None })
}

/// Adds an index. Asking for the same one again changes nothing.
pub(super) fn add(
    draft: &mut Draft,
    field_name: &str,
    name: &str,
    asked: &[KeyValuePair],
) -> Outcome<()> {
    names::check_index(name)?;
    let field = indexed_field(draft, field_name)?;
    let params = Params::new(asked, &field)?;
    let mut index = Index {
        name: name.to_owned(),
        number: 0,
        field_id: field.field_id,
        params: params.pairs(),
        asked: asked.iter().filter(|param| !param.value.is_empty()).cloned().collect(),
    };
    if field.is_dynamic && params.get("json_path").is_none() {
        pairs::set(&mut index.params, pairs::pair("json_path", field_name));
    }
    for key in ["index_type", "metric_type", "json_path"] {
        if let (None, Some(value)) = (pairs::get(&index.asked, key), pairs::get(&index.params, key))
            && (key != "json_path" || field.is_dynamic)
        {
            index.asked.push(pairs::pair(key, value));
        }
    }
    let mut declared = draft.clone();
    declare(&mut declared, &field, &params)?;
    let target = target_of(&field, &index);
    let indexes = &draft.notes.indexes;
    let rival = indexes
        .iter()
        .find(|known| known.field_id == field.field_id && target_of(&field, known) == target);
    if name.is_empty() {
        index.name = rival.map_or(target, |rival| rival.name.clone());
    }
    let refusal = match rival {
        Some(rival) if rival.name == index.name && rival.params == index.params => return Ok(()),
        _ if indexes.iter().any(|other| other.name == index.name) => {
            "at most one distinct index is allowed per field"
        }
        Some(_) => "creating multiple indexes on same field is not supported",
        None => {
            *draft = declared;
            index.number = draft.notes.take_number();
            draft.notes.indexes.push(index);
            return Ok(());
        }
    };
    Err(Failure::new(Code::Unexpected, format!("CreateIndex failed: {refusal}")))
}

/// The field of that name. Any other name is a key of the dynamic field, if there is one.
fn indexed_field(draft: &Draft, name: &str) -> Outcome<FieldSchema> {
    let dynamic = (draft.is_dynamic() && !name.is_empty()).then(|| FieldSchema {
        name: DYNAMIC_FIELD.to_owned(),
        field_id: draft.notes.dynamic_field_id,
        data_type: DataType::Json.into(),
        is_dynamic: true,
        ..Default::default()
    });
    let missing = || {
        Failure::invalid(format!("cannot create index on non-exist field: {name}"))
            .with_old_code(ErrorCode::UnexpectedError)
    };
    draft.notes.field(name).cloned().or(dynamic).ok_or_else(missing)
}

fn declare(draft: &mut Draft, field: &FieldSchema, params: &Params) -> Outcome<()> {
    let name = column_of(field);
    if let Some(column) = draft.spec.vectors.iter_mut().find(|column| column.name == name) {
        return params.declare_dense(field, column);
    }
    if !fields::is_vector(field) {
        let index = params.scalar(field)?;
        draft
            .spec
            .columns
            .iter_mut()
            .filter(|scalar| scalar.name == name)
            .for_each(|scalar| scalar.set_index(index));
        return Ok(());
    }
    params.check_sparse(field)?;
    let function = draft
        .notes
        .functions
        .iter()
        .find(|function| function.output_field_names.contains(&field.name));
    let input =
        function.and_then(|function| draft.notes.field(function.input_field_names.first()?));
    let Some(input) = input.map(column_of) else { return Ok(()) };
    let mut texts = draft.texts().iter_mut().filter(|index| fields::reads_only(index, &input));
    texts.try_for_each(|index| params.declare_bm25(index))
}

/// What an index is for, and so its default name: the field's, and then `/step` for each step of a
/// JSON path.
fn target_of(field: &FieldSchema, index: &Index) -> String {
    let path =
        pairs::get(&index.params, "json_path").filter(|_| field.data_type() == DataType::Json);
    let mut steps = steps_of(path.unwrap_or_default()).peekable();
    steps.next_if_eq(&field.name.as_str());
    steps.fold(field.name.clone(), |name, step| name + "/" + step)
}

fn steps_of(path: &str) -> impl Iterator<Item = &str> {
    path.split(['[', ']'])
        .map(|step| step.trim_matches(['"', '\'', ' ']))
        .filter(|step| !step.is_empty())
}

/// The field's name, or the key within the dynamic field.
pub(crate) fn field_name<'a>(view: &'a View, index: &'a Index) -> &'a str {
    let key =
        || steps_of(pairs::get(&index.params, "json_path")?).find(|step| *step != DYNAMIC_FIELD);
    let field = view.fields.iter().find(|field| field.id == index.field_id);
    field.map(|field| field.name.as_str()).or_else(key).unwrap_or(DYNAMIC_FIELD)
}

/// The index of that name. Without a name, those of the field, or all.
fn chosen<'a>(view: &'a View, field: &str, name: &str) -> Vec<&'a Index> {
    let is_meant = |index: &&Index| match (name, field) {
        ("", "") => true,
        ("", field) => field_name(view, index) == field,
        (name, _) => index.name == name,
    };
    view.notes.indexes.iter().filter(is_meant).collect()
}

async fn only(cx: &Context, request: DescribeIndexRequest) -> Outcome<IndexDescription> {
    let all = describe(cx, request).await?.index_descriptions;
    <[_; 1]>::try_from(all).map(|[index]| index).map_err(|_| ambiguous())
}

/// The rows of full segments that may still wait for the column's index.
fn pending_rows(described: &v1::DescribeCollectionResponse, column: &str) -> u64 {
    let is_pending = |segment: &&v1::SegmentDescription| {
        let is_built = |index: &v1::SegmentIndex| {
            index.column == column && index.building.is_empty() && !index.index.starts_with("FLAT")
        };
        segment.state() != v1::SegmentState::Growing
            && described
                .shards
                .iter()
                .any(|shard| shard.shard == segment.shard && !shard.fully_indexed)
            && !segment.indexes.iter().any(is_built)
    };
    described
        .segments
        .iter()
        .filter(is_pending)
        .map(|segment| segment.rows.saturating_sub(segment.deleted_rows))
        .sum()
}

pub(super) fn missing(view: &View, name: &str) -> Failure {
    let which = if name.is_empty() {
        format!("collection={}", view.name())
    } else {
        format!("indexName={name}")
    };
    Failure::new(Code::IndexMissing, format!("index not found[{which}]"))
}

fn ambiguous() -> Failure {
    Failure::new(AMBIGUOUS_INDEX, "there are multiple indexes, please specify the index_name")
}
