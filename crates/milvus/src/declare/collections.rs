//! Making, describing, renaming and dropping collections.

use super::draft::{ATTEMPTS_MAX, Draft, announce, crowded};
use super::partitions::PARTITIONS_MAX;
use super::{databases, fields, functions, lookup, properties};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{DEFAULT_PARTITION, FIRST_FIELD_ID, Notes, Partition};
use crate::pairs::{self, pair};
use crate::proto::common::{ConsistencyLevel, KeyValuePair, Status};
use crate::proto::milvus::*;
use crate::proto::schema::value_field::Data;
use crate::proto::schema::{CollectionSchema, FieldSchema};
use crate::view::View;
use crate::zone::Zone;
use crate::{names, stand_ins, timestamps};
use prost::Message as _;
use vicinal_api::v1;
use vicinal_service::Name;
use vicinal_types::{ErrorKind, limits};

/// Milvus' limit. Our own API allows more.
const SHARDS_MAX: u32 = 16;

/// What Milvus makes for a partition key.
const KEY_PARTITIONS: i64 = 16;

const TOO_MANY_COLLECTIONS: Code = Code::Other(102);

pub(crate) async fn create(cx: &Context, request: CreateCollectionRequest) -> Outcome<()> {
    let (db_name, name) = (&request.db_name, &request.collection_name);
    names::check_collection(name)?;
    for _ in 0..ATTEMPTS_MAX {
        let existing = lookup::if_there(cx.fresh_view(db_name, name).await)?;
        let database = databases::properties(cx, db_name)?;
        let mut draft = drafted(&request, &database, cx.timestamp())?;
        if let Some(view) = existing {
            return check_same(&view, &draft);
        }
        check_room(cx, db_name, &database)?;
        draft.notes.long_names.extend(cx.long_name(name)?);
        let notes = draft.notes.stored();
        let (database, spec) = (cx.our_database(db_name).into_owned(), Some(draft.spec));
        let request = v1::CreateCollectionRequest { database, spec, options: None };
        match cx.native.create_with_notes(request, notes).await {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            outcome => return Ok(outcome.map(std::mem::drop)?),
        }
    }
    Err(crowded(name))
}

pub(crate) async fn describe(
    cx: &Context,
    request: DescribeCollectionRequest,
) -> Outcome<DescribeCollectionResponse> {
    let name = Name::new(&request.db_name, &request.collection_name);
    let view = lookup::by_name_or_id(cx, name, request.collection_id).await?;
    description(cx, &view)
}

/// Each description has its own status.
pub(crate) async fn describe_all(
    cx: &Context,
    request: BatchDescribeCollectionRequest,
) -> Outcome<BatchDescribeCollectionResponse> {
    let by_name = request.collection_name.iter().map(|name| (name.clone(), 0));
    let wanted: Vec<_> =
        by_name.chain(request.collection_id.iter().map(|id| (String::new(), *id))).collect();
    if !(1..=limits::COLLECTIONS_MAX).contains(&wanted.len()) {
        return Err(Failure::invalid(format!(
            "collection names cannot be empty, or more than {}",
            limits::COLLECTIONS_MAX
        )));
    }
    let (mut responses, mut bytes) = (Vec::new(), 0);
    for (name, id) in wanted {
        let view = lookup::by_name_or_id(cx, Name::new(&request.db_name, &name), id).await;
        let response = match view.and_then(|view| description(cx, &view)) {
            Ok(found) => DescribeCollectionResponse { status: Some(Status::default()), ..found },
            Err(failure) => DescribeCollectionResponse {
                status: Some(failure.status().ok_or(failure)?),
                collection_name: name,
                ..Default::default()
            },
        };
        bytes += response.encoded_len();
        if bytes > cx.message_bytes() {
            return Err(Failure::invalid(
                "the answer is longer than milvus.message_bytes; ask for fewer",
            ));
        }
        responses.push(response);
    }
    Ok(BatchDescribeCollectionResponse { responses, status: None })
}

pub(crate) async fn has(cx: &Context, request: HasCollectionRequest) -> Outcome<BoolResponse> {
    let found = lookup::if_there(cx.described(&request.db_name, &request.collection_name).await)?;
    Ok(BoolResponse { value: found.is_some(), status: None })
}

pub(crate) async fn show(
    cx: &Context,
    request: ShowCollectionsRequest,
) -> Outcome<ShowCollectionsResponse> {
    cx.native.try_to_catch_up().await?;
    let database = cx.find_database(&request.db_name)?;
    let mut answer = ShowCollectionsResponse::default();
    for collection in cx.native.collections(&database.name) {
        let (names, view) = (&request.collection_names, cx.view_of(collection)?);
        let is_named = names.is_empty() || names.iter().any(|name| view.is_called(name));
        if !is_named || request.r#type() == ShowType::InMemory && !view.is_loaded() {
            continue;
        }
        answer.collection_names.push(view.whole_name());
        answer.collection_ids.push(view.id());
        answer.created_timestamps.push(view.notes.created);
        answer.created_utc_timestamps.push(timestamps::unix_ms(view.notes.created));
        answer.in_memory_percentages.push(if view.is_loaded() { 100 } else { 0 });
        answer.shards_num.push(view.collection.spec.shards.cast_signed());
    }
    Ok(answer)
}

/// It succeeds if there is none.
pub(crate) async fn drop(cx: &Context, request: DropCollectionRequest) -> Outcome<()> {
    let name = request.collection_name;
    let view = match cx.fresh_view(&request.db_name, &name).await {
        Err(failure) if matches!(failure.code(), Code::CollectionMissing | Code::Parameter) => {
            return Ok(());
        }
        found => found?,
    };
    if !view.is_called(&name) {
        return Err(Failure::invalid(format!("cannot drop the collection via alias = {name}")));
    }
    let aliases = cx.aliases_of(&view);
    if !aliases.is_empty() {
        return Err(Failure::invalid(format!(
            "unable to drop the collection [{name}] because it has associated aliases [{}], please remove all aliases before dropping the collection",
            aliases.join(" ")
        )));
    }
    let database = view.database().to_owned();
    let request =
        v1::DropCollectionRequest { database, collection: view.name().to_owned(), options: None };
    match cx.native.drop_collection(request).await {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        Ok(_) | Err(_) => Ok(()),
    }
}

pub(crate) async fn rename(cx: &Context, request: RenameCollectionRequest) -> Outcome<()> {
    let RenameCollectionRequest { db_name, old_name, new_name, new_db_name } = request;
    names::check_collection(&new_name)?;
    let view = cx.fresh_view(&db_name, &old_name).await?;
    let target =
        cx.find_database(if new_db_name.is_empty() { view.database() } else { &new_db_name })?;
    let is_moved = target.name != view.database();
    let refusal = if !view.is_called(&old_name) {
        Some(format!("unsupported use an alias to rename collection, alias:{old_name}"))
    } else if !is_moved && old_name == new_name {
        Some("collection name or database name should be different".to_owned())
    } else if is_moved && !cx.aliases_of(&view).is_empty() {
        Some(
            "fail to rename db name, must drop all aliases of this collection before rename".into(),
        )
    } else {
        None
    };
    refusal.map_or(Ok(()), |what| Err(Failure::invalid(what)))?;
    let taken = format!(
        "duplicated new collection name {}:{new_name} with other collection name or alias",
        target.name
    );
    let request = v1::RenameCollectionRequest {
        database: view.database().to_owned(),
        collection: view.name().to_owned(),
        new_name: announce(cx, &view, &new_name).await?,
        new_database: target.name.clone(),
        options: None,
    };
    match cx.native.rename_collection(request).await {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            Err(Failure::from(error).reworded(|_| taken))
        }
        outcome => Ok(outcome.map(std::mem::drop)?),
    }
}

pub(crate) async fn statistics(
    cx: &Context,
    request: GetCollectionStatisticsRequest,
) -> Outcome<GetCollectionStatisticsResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    let stats = vec![pair("row_count", lookup::count(cx, &view, None).await?)];
    Ok(GetCollectionStatisticsResponse { stats, status: None })
}

pub(crate) async fn truncate(
    cx: &Context,
    request: TruncateCollectionRequest,
) -> Outcome<TruncateCollectionResponse> {
    let view = cx.fresh_view(&request.db_name, &request.collection_name).await?;
    lookup::delete(cx, &view, None).await?;
    Ok(TruncateCollectionResponse::default())
}

/// Checks a request, and returns the collection that it declares.
fn drafted(
    request: &CreateCollectionRequest,
    database: &[KeyValuePair],
    now: u64,
) -> Outcome<Draft> {
    let schema = CollectionSchema::decode(request.schema.clone()).map_err(Failure::undecodable)?;
    check_features(&schema)?;
    let shards = u32::try_from(request.shards_num).unwrap_or(0).max(1);
    if shards > SHARDS_MAX {
        return Err(Failure::invalid(format!(
            "maximum shards's number should be limited to {SHARDS_MAX}"
        )));
    }
    let level = ConsistencyLevel::try_from(request.consistency_level).map_err(Failure::invalid)?;
    let name = DEFAULT_PARTITION.to_owned();
    let mut notes = Notes {
        description: schema.description,
        consistency_level: level.into(),
        created: now,
        updated: now,
        next_field_id: FIRST_FIELD_ID,
        partitions: vec![Partition { name, created: now, ..Default::default() }],
        key_partitions: key_partitions(&schema.fields, request.num_partitions)?,
        ..Default::default()
    };
    let zone =
        pair(properties::TIMEZONE, pairs::get(database, properties::TIMEZONE).unwrap_or("UTC"));
    pairs::check_count(request.properties.len())?;
    for property in [zone].into_iter().chain(request.properties.iter().cloned()) {
        pairs::set(&mut notes.properties, property);
    }
    let name = stand_ins::name(&request.collection_name).into_owned();
    let spec = v1::CollectionSpec { name, shards, ..Default::default() };
    let mut draft = Draft { notes, spec };
    functions::add_with_fields(&mut draft, schema.fields, schema.functions)?;
    if !draft.notes.fields.iter().any(fields::is_vector) {
        return Err(Failure::invalid("schema does not contain vector field"));
    }
    if !draft.notes.fields.iter().any(|field| field.is_primary_key) {
        return Err(Failure::invalid("primary key is not specified"));
    }
    if schema.enable_dynamic_field {
        draft.make_dynamic();
    }
    properties::check(&draft.notes)?;
    properties::declare_expiry(&mut draft, None);
    Ok(draft)
}

fn check_features(schema: &CollectionSchema) -> Outcome<()> {
    if let Some(field) = schema.struct_array_fields.first() {
        let name = &field.name;
        return Err(Failure::invalid(format!(
            "data type Struct is not supported, field name = {name}"
        )));
    }
    if !schema.external_source.is_empty() {
        return Err(Failure::unimplemented("external collections"));
    }
    if schema.enable_namespace {
        return Err(Failure::unimplemented("namespaces"));
    }
    Ok(())
}

fn key_partitions(fields: &[FieldSchema], given: i64) -> Outcome<i64> {
    let has_key = fields.iter().any(|field| field.is_partition_key);
    Err(Failure::invalid(match usize::try_from(given) {
        Ok(0) => return Ok(if has_key { KEY_PARTITIONS } else { 0 }),
        _ if !has_key => {
            "num_partitions should only be specified with partition key field enabled".into()
        }
        Ok(..=PARTITIONS_MAX) => return Ok(given),
        Ok(_) => format!("partition number ({given}) exceeds max configuration ({PARTITIONS_MAX})"),
        Err(_) => {
            "the specified partitions should be greater than 0 if partition key is used".into()
        }
    }))
}

/// Declaring a collection again is no failure.
fn check_same(view: &View, draft: &Draft) -> Outcome<()> {
    let (old, new, name) = (&view.notes, &draft.notes, &draft.spec.name);
    if view.name() != name {
        let reason = format!(
            "collection name [{name}] conflicts with an existing alias, please choose a unique name"
        );
        return Err(Failure::new(Code::AliasIsCollection, reason));
    }
    let sorted = |notes: &Notes| {
        let mut properties = notes.properties.clone();
        properties.sort_by(|a, b| a.key.cmp(&b.key));
        properties
    };
    let is_same = old.fields == new.fields
        && old.functions == new.functions
        && old.description == new.description
        && (old.consistency_level, old.key_partitions)
            == (new.consistency_level, new.key_partitions)
        && sorted(old) == sorted(new)
        && view.dynamic_column.is_some() == draft.is_dynamic()
        && view.collection.spec.shards == draft.spec.shards;
    if is_same {
        return Ok(());
    }
    let reason =
        format!("create duplicate collection with different parameters, collection: {name}");
    Err(Failure::new(Code::Unexpected, reason))
}

fn check_room(cx: &Context, db_name: &str, database: &[KeyValuePair]) -> Outcome<()> {
    let max = pairs::get(database, "database.max.collections").and_then(|text| text.parse().ok());
    let name = cx.database(db_name);
    match max.filter(|max: &usize| cx.native.collections(&stand_ins::name(name)).len() >= *max) {
        Some(max) => {
            let reason =
                format!("exceeded the limit number of collections[dbName={name}][limit={max}]");
            Err(Failure::new(TOO_MANY_COLLECTIONS, reason))
        }
        None => Ok(()),
    }
}

pub(crate) fn description(cx: &Context, view: &View) -> Outcome<DescribeCollectionResponse> {
    let notes = &view.notes;
    let mut fields = notes.fields.clone();
    for data in fields.iter_mut().filter_map(|field| field.default_value.as_mut()?.data.as_mut()) {
        if let Data::TimestamptzData(micros) = *data {
            let zone = Zone::named(view.property(properties::TIMEZONE).unwrap_or_default())?;
            *data = Data::StringData(zone.print(micros));
        }
    }
    let schema = CollectionSchema {
        name: view.whole_name(),
        description: notes.description.clone(),
        fields,
        enable_dynamic_field: view.dynamic_column.is_some(),
        properties: notes.properties.clone(),
        functions: notes.functions.clone(),
        db_name: cx.database_of(view)?,
        version: notes.schema_version,
        ..Default::default()
    };
    Ok(DescribeCollectionResponse {
        status: None,
        schema: Some(schema),
        collection_id: view.id(),
        created_timestamp: notes.created,
        created_utc_timestamp: timestamps::unix_ms(notes.created),
        shards_num: view.collection.spec.shards.cast_signed(),
        aliases: cx.aliases_of(view),
        consistency_level: notes.consistency_level,
        collection_name: view.whole_name(),
        properties: notes.properties.clone(),
        db_name: cx.database_of(view)?,
        num_partitions: notes.key_partitions.max(notes.partitions.len() as i64),
        db_id: databases::id_of(&*cx.find_database(view.database())?),
        update_timestamp: view.update_timestamp,
        update_timestamp_str: view.update_timestamp.to_string(),
    })
}
