//! Databases. They are our own, with their properties in the notes.

use super::draft::{ATTEMPTS_MAX, crowded};
use super::properties::check_zone;
use crate::context::{Context, DEFAULT_DATABASE};
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{self, DatabaseNotes};
use crate::proto::common::KeyValuePair;
use crate::proto::milvus::*;
use crate::{names, pairs, stand_ins};
use vicinal_api::v1;
use vicinal_service::Database;
use vicinal_types::ErrorKind;

pub(crate) async fn create(cx: &Context, request: CreateDatabaseRequest) -> Outcome<()> {
    let CreateDatabaseRequest { db_name, properties } = request;
    names::check_database(&db_name)?;
    pairs::check_count(properties.len())?;
    check_zone(&properties)?;
    let long_name = cx.long_name(&db_name)?;
    let notes = DatabaseNotes { created: cx.timestamp(), properties, long_name }.stored();
    match cx.native.create_database_with_notes(stand_ins::name(&db_name).into_owned(), notes).await
    {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            Err(Failure::new(Code::Unexpected, format!("database already exist: {db_name}")))
        }
        outcome => Ok(outcome?),
    }
}

pub(crate) async fn alter(cx: &Context, request: AlterDatabaseRequest) -> Outcome<()> {
    let AlterDatabaseRequest { db_name, properties, delete_keys } = request;
    pairs::check_count(properties.len() + delete_keys.len())?;
    if properties.is_empty() && delete_keys.is_empty() {
        return Err(Failure::invalid(
            "alter database with empty properties and delete keys, expected to set either properties or delete keys",
        ));
    }
    check_zone(&properties)?;
    for _ in 0..ATTEMPTS_MAX {
        cx.native.catch_up().await?;
        let database = cx.find_database(&db_name)?;
        let mut notes = notes_of(&database)?;
        properties.iter().for_each(|property| pairs::set(&mut notes.properties, property.clone()));
        notes.properties.retain(|property| !delete_keys.contains(&property.key));
        match cx.native.set_database_notes(&database, notes.stored()).await {
            Err(error) if error.kind() == ErrorKind::Conflict => {}
            outcome => return Ok(outcome?),
        }
    }
    Err(crowded(&db_name))
}

/// It succeeds if there is none.
pub(crate) async fn drop(cx: &Context, request: DropDatabaseRequest) -> Outcome<()> {
    let name = request.db_name;
    cx.native.catch_up().await?;
    if name.is_empty() || cx.find_database(&name).is_err() {
        names::check_database(&name)?;
    }
    let ours = stand_ins::name(&name);
    let request = v1::DropDatabaseRequest { database: ours.to_string(), options: None };
    let refusal = match cx.native.drop_database(request).await {
        Err(error) if error.kind() == ErrorKind::Invalid && name == DEFAULT_DATABASE => {
            "can not drop default database".to_owned()
        }
        Err(error)
            if error.kind() == ErrorKind::Invalid && !cx.native.collections(&ours).is_empty() =>
        {
            format!("database:{name} not empty, must drop all collections before drop database")
        }
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error.into()),
        Ok(_) | Err(_) => return Ok(()),
    };
    Err(Failure::new(Code::Unexpected, refusal))
}

pub(crate) async fn describe(
    cx: &Context,
    request: DescribeDatabaseRequest,
) -> Outcome<DescribeDatabaseResponse> {
    cx.native.try_to_catch_up().await?;
    let database = cx.find_database(&request.db_name)?;
    let DatabaseNotes { created, properties, long_name } = notes_of(&database)?;
    Ok(DescribeDatabaseResponse {
        status: None,
        db_name: long_name.unwrap_or_else(|| database.name.clone()),
        db_id: id_of(&database),
        created_timestamp: created,
        properties,
    })
}

pub(crate) async fn list(cx: &Context, _: ListDatabasesRequest) -> Outcome<ListDatabasesResponse> {
    cx.native.try_to_catch_up().await?;
    let mut answer = ListDatabasesResponse::default();
    for database in cx.native.databases() {
        let notes = notes_of(&database)?;
        answer.db_names.push(notes.long_name.unwrap_or_else(|| database.name.clone()));
        answer.created_timestamp.push(notes.created);
        answer.db_ids.push(id_of(&database));
    }
    Ok(answer)
}

/// Ours start at 0, which Milvus' clients take for none.
pub(super) fn id_of(database: &Database) -> i64 {
    i64::from(database.id.0) + 1
}

pub(super) fn properties(cx: &Context, db_name: &str) -> Outcome<Vec<KeyValuePair>> {
    Ok(notes_of(&*cx.find_database(db_name)?)?.properties)
}

fn notes_of(database: &Database) -> Outcome<DatabaseNotes> {
    Ok(notes::decode(database.notes.bytes())?.unwrap_or_default())
}
