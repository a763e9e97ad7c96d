//! The properties of a collection. Most are only kept.

use super::draft::{self, Draft, int_value};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{EXPIRY_COLUMN, Notes, TTL_SECONDS, column_of};
use crate::pairs;
use crate::proto::common::{ConsistencyLevel, KeyValuePair};
use crate::proto::milvus::AlterCollectionRequest;
use crate::proto::schema::DataType;
use crate::view::View;
use crate::zone::Zone;
use vicinal_api::v1;
use vicinal_service::Name;

pub(super) const TIMEZONE: &str = "timezone";
pub(super) const TTL_FIELD: &str = "ttl_field";
const DYNAMIC: &str = "dynamicfield.enabled";

/// A hundred years.
const TTL_SECONDS_MAX: i64 = 3_155_760_000;

const COLLECTION_LOADED: Code = Code::Other(104);

pub(crate) async fn alter(cx: &Context, request: AlterCollectionRequest) -> Outcome<()> {
    let AlterCollectionRequest { db_name, collection_name, properties, delete_keys } = &request;
    pairs::check_count(properties.len() + delete_keys.len())?;
    if properties.is_empty() == delete_keys.is_empty() {
        return Err(Failure::invalid(if properties.is_empty() {
            "no properties or delete keys provided"
        } else {
            "cannot provide both DeleteKeys and ExtraParams"
        }));
    }
    let decide = |view: &View, draft: &mut Draft| {
        for property in properties {
            check_released(view, &property.key, "alter")?;
            set(draft, property)?;
        }
        for key in delete_keys {
            check_released(view, key, "delete")?;
            if key == DYNAMIC {
                return Err(Failure::invalid(format!("cannot delete key {DYNAMIC}")));
            }
            draft.notes.properties.retain(|property| property.key != *key);
        }
        check(&draft.notes)?;
        if expiry_of(&draft.notes) != expiry_of(&view.notes) {
            declare_expiry(draft, Some(cx.unix_micros()));
        }
        Ok(())
    };
    draft::change(cx, Name::new(db_name, collection_name), decide).await.map(drop)
}

/// Checks the properties that have an effect, or that Milvus checks.
pub(super) fn check(notes: &Notes) -> Outcome<()> {
    let get = |key| pairs::get(&notes.properties, key);
    check_zone(&notes.properties)?;
    if let Some(text) = get(TTL_SECONDS) {
        let seconds: i64 = text.parse().map_err(|_| {
            Failure::invalid(format!(
                "collection TTL is not a valid positive integer, got {text:?}"
            ))
        })?;
        if !(-1..=TTL_SECONDS_MAX).contains(&seconds) {
            return Err(Failure::invalid(format!(
                "collection TTL is out of range, expect [-1, {TTL_SECONDS_MAX}], got {seconds}"
            )));
        }
    }
    if let Some(name) = get(TTL_FIELD) {
        let missing = || Failure::invalid(format!("ttl field name {name} not found in schema"));
        if notes.field(name).ok_or_else(missing)?.data_type() != DataType::Timestamptz {
            return Err(Failure::invalid(format!(
                "ttl field must be timestamptz, field name = {name}"
            )));
        }
        if get(TTL_SECONDS).is_some() {
            return Err(Failure::invalid(
                "collection TTL and ttl field cannot be set at the same time",
            ));
        }
    }
    let has_key = notes.fields.iter().any(|field| field.is_partition_key);
    if pairs::is_set(&notes.properties, "partitionkey.isolation") && !has_key {
        return Err(Failure::invalid(
            "partition key isolation mode is enabled but no partition key field is set",
        ));
    }
    Ok(())
}

pub(super) fn check_zone(properties: &[KeyValuePair]) -> Outcome<()> {
    pairs::get(properties, TIMEZONE).map_or(Ok(()), |name| Zone::named(name).map(drop))
}

/// Milvus changes how something is held in memory only while it is not.
pub(super) fn check_released(view: &View, key: &str, verb: &str) -> Outcome<()> {
    if view.is_loaded() && matches!(key, "mmap.enabled" | "lazyload.enabled") {
        return Err(loaded(view, &format!("can not {verb} mmap properties if collection loaded")));
    }
    Ok(())
}

pub(super) fn loaded(view: &View, what: &str) -> Failure {
    let reason = format!("{what}: collection already loaded[collection={}]", view.name());
    Failure::new(COLLECTION_LOADED, reason)
}

/// Makes rows expire as the properties say. The time of a row's write is not kept, so rows that are
/// there count as written at `now_us`.
pub(super) fn declare_expiry(draft: &mut Draft, now_us: Option<u64>) {
    draft.spec.columns.retain(|column| !column.name.starts_with(EXPIRY_COLUMN));
    let (seconds, column) = expiry_of(&draft.notes);
    draft.spec.ttl = column.map(|column| v1::Ttl { column });
    let Some(seconds) = seconds else { return };
    let name = format!("{EXPIRY_COLUMN}{}", draft.notes.take_number());
    draft.spec.ttl = Some(v1::Ttl { column: name.clone() });
    draft.spec.columns.push(v1::ScalarColumn {
        name,
        r#type: v1::ScalarType::Timestamp.into(),
        nullable: true,
        default_value: now_us.map(|now| int_value((now + seconds * 1_000_000).cast_signed())),
        ..Default::default()
    });
}

/// The age at which rows expire, and the column of the field that says when.
fn expiry_of(notes: &Notes) -> (Option<u64>, Option<String>) {
    let field = pairs::get(&notes.properties, TTL_FIELD).and_then(|name| notes.field(name));
    (notes.ttl_seconds(), field.map(column_of))
}

/// Sets a property. Some keys stand for parts of the declaration.
fn set(draft: &mut Draft, property: &KeyValuePair) -> Outcome<()> {
    let KeyValuePair { key, value } = property;
    let wrong = || Failure::invalid(format!("invalid {key} value: {value}"));
    match key.as_str() {
        "collection.description" => draft.notes.description.clone_from(value),
        "collection.consistency_level" | "consistency_level" => {
            let by_number = || value.parse::<i32>().ok()?.try_into().ok();
            let level = ConsistencyLevel::from_str_name(value).or_else(by_number);
            draft.notes.consistency_level = level.ok_or_else(wrong)?.into();
        }
        DYNAMIC => match (draft.is_dynamic(), pairs::flag(value).ok_or_else(wrong)?) {
            (false, true) => draft.make_dynamic(),
            (true, false) => {
                return Err(Failure::invalid("dynamic schema cannot supported to be disabled"));
            }
            (true, true) | (false, false) => {}
        },
        _ => pairs::set(&mut draft.notes.properties, property.clone()),
    }
    Ok(())
}
