//! The verbs that change rows.

use super::Asked;
use super::options::{
    Filtered, Keyed, Position, Writing, cursor_of, filter_of, next_of, positions,
};
use crate::json::{Raw, at, has_no_items};
use crate::reply::Reply;
use crate::rows::{AnyRow, Gaps, Id, Parameters, Tenant, columns_of, ids_of, row_batch, take_key};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vicinal_api::v1;
use vicinal_types::{Error, Result, Schema};

#[derive(Deserialize, JsonSchema)]
pub(super) struct Rows {
    /// Objects with `id` and the columns. A column that is left out gets its default, or null.
    #[schemars(with = "Vec<AnyRow>")]
    rows: Raw,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Upsert {
    /// An existing row is replaced only if it passes this filter.
    condition: Option<String>,
    /// The same write deletes the other rows that pass this filter, such as the old chunks of a document.
    replace: Option<String>,
    /// The values of the `{names}` in the condition, or in `replace`.
    #[schemars(with = "Parameters")]
    parameters: Option<Raw>,
    /// Skip rows whose ids are new.
    existing_only: bool,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Update {
    /// Objects with `id` and the same columns. A shard key among them stands for `key`.
    #[schemars(with = "Option<Vec<AnyRow>>")]
    rows: Option<Raw>,
    /// In place of `rows`: the values for all rows that pass `filter`.
    #[schemars(with = "Option<AnyRow>")]
    values: Option<Raw>,
    /// With `values`: update any number of rows, a part in each call. Repeat the call with the answer's `next` as
    /// `cursor` until there is none. The first call changes nothing.
    in_parts: bool,
    /// With `in_parts`: the `next` of the answer before.
    cursor: String,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Delete {
    /// The rows to delete. Ids that do not exist are ignored.
    #[schemars(with = "Option<Vec<Id>>")]
    ids: Option<Raw>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Expected {
    /// One for each row or id, from a get with `with_versions`. A row is written only if it still has
    /// that version. The empty text expects that there is no row.
    versions: Vec<String>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct Flush {
    /// Also wait until every segment has its index.
    wait_indexed: bool,
}

#[derive(Default, Serialize, JsonSchema)]
pub(super) struct Inserted {
    inserted: u64,
    /// The places in `rows`, from 0, of those that were skipped.
    already_exists: Vec<u32>,
    #[serde(flatten)]
    safety: Acknowledged,
}

#[derive(Default, Serialize, JsonSchema)]
pub(super) struct Upserted {
    inserted: u64,
    replaced: u64,
    /// With `replace`: the other rows that were deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    deleted: Option<u64>,
    /// The places in `rows`, from 0, of those that were skipped.
    left_out: Vec<u32>,
    #[serde(flatten)]
    safety: Acknowledged,
}

#[derive(Default, Serialize, JsonSchema)]
pub(super) struct Updated {
    updated: u64,
    /// The places in `rows`, from 0, of those that do not exist, do not pass the filter or have another
    /// version.
    missing: Vec<u32>,
    /// With `in_parts`: the `cursor` of the next part. It is null after the last.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    next: Option<serde_json::Value>,
    #[serde(flatten)]
    safety: Acknowledged,
}

#[derive(Default, Serialize, JsonSchema)]
pub(super) struct Deleted {
    pub(super) deleted: u64,
    /// With `versions`: the places in `ids`, from 0, of those that have not that version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) left_out: Option<Vec<u32>>,
    #[serde(flatten)]
    pub(super) safety: Acknowledged,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Flushed {
    sealed_segments: u64,
}

/// What the answer of every write ends with.
#[derive(Default, Serialize, JsonSchema)]
pub(super) struct Acknowledged {
    positions: Vec<Position>,
    /// It is left out if the only copy has applied the write.
    #[serde(skip_serializing_if = "Option::is_none")]
    copies: Option<Copies>,
}

/// How safe a write was when it was acknowledged, in the shard with the fewest copies.
#[derive(Serialize, JsonSchema)]
struct Copies {
    /// The voters that have it on their disks.
    synced: u32,
    voters: u32,
    /// With `replication: async`: some shard has not applied it yet, and is missing from the counts.
    pending: bool,
}

impl Acknowledged {
    pub(super) fn new(at: &[v1::Position], copies: Option<v1::Copies>) -> Self {
        let copies = copies.filter(|of| of.voters > 1 || of.pending);
        let copies =
            copies.map(|v1::Copies { synced, voters, pending }| Copies { synced, voters, pending });
        Self { positions: positions(at), copies }
    }
}

impl Rows {
    async fn batch(self, asked: &Asked) -> Result<v1::RowBatch> {
        Ok(asked
            .read(|schema| row_batch(schema, &self.rows, Gaps::Filled, asked.bytes_max))
            .await?
            .1)
    }
}

pub(super) async fn insert(asked: Asked, rows: Rows, writing: Writing) -> Result<Reply> {
    if has_no_items(&rows.rows) {
        return asked.nothing::<Inserted>().await;
    }
    let rows = Some(rows.batch(&asked).await?);
    let ((database, collection), options) = (asked.names(), asked.options(&writing));
    let request = v1::InsertRequest { database, collection, rows, options };
    let v1::InsertResponse { inserted, already_exists, positions, copies } =
        asked.send(request).await?;
    Ok(Reply::of(&Inserted {
        inserted,
        already_exists,
        safety: Acknowledged::new(&positions, copies),
    }))
}

pub(super) async fn upsert(
    asked: Asked,
    rows: Rows,
    Upsert { condition, replace, parameters, existing_only }: Upsert,
    Expected { versions }: Expected,
    writing: Writing,
) -> Result<Reply> {
    let replaces = replace.is_some();
    let condition = filter_of(condition, parameters.as_deref().filter(|_| !replaces))?;
    let replace = filter_of(replace, parameters.as_deref().filter(|_| replaces))?;
    let (condition, replace) = (asked.typed(condition).await?, asked.typed(replace).await?);
    if has_no_items(&rows.rows) && replaces {
        return Err(at(
            "rows",
            "there are none; to only remove the rows of `replace`, use `delete`",
        ));
    } else if has_no_items(&rows.rows) && versions.is_empty() {
        return asked.nothing::<Upserted>().await;
    }
    let rows = Some(rows.batch(&asked).await?);
    let ((database, collection), options) = (asked.names(), asked.options(&writing));
    let request = v1::UpsertRequest {
        database,
        collection,
        rows,
        options,
        condition,
        existing_only,
        replace,
        versions,
    };
    let v1::UpsertResponse { inserted, replaced, deleted, left_out, positions, copies } =
        asked.send(request).await?;
    Ok(Reply::of(&Upserted {
        inserted,
        deleted: replaces.then_some(deleted),
        replaced,
        left_out,
        safety: Acknowledged::new(&positions, copies),
    }))
}

pub(super) async fn update(
    asked: Asked,
    update: Update,
    keyed: Keyed,
    filtered: Filtered,
    Expected { versions }: Expected,
    writing: Writing,
) -> Result<Reply> {
    let key = asked.tenant(keyed.key.as_deref()).await?.as_ref().map(Tenant::value);
    let filter = asked.filter(None, filtered).await?;
    let (key, ids, filter, columns) = match (update.rows, update.values, filter) {
        (Some(rows), None, _) if has_no_items(&rows) && versions.is_empty() => {
            return asked.nothing::<Updated>().await;
        }
        (Some(rows), None, filter) => {
            let read = |schema: &Schema| {
                let mut batch = row_batch(schema, &rows, Gaps::Refused, asked.bytes_max)?;
                Ok((take_key(schema, &mut batch.columns, key.clone())?, batch))
            };
            let (_, (key, v1::RowBatch { ids, columns })) = asked.read(read).await?;
            (key, ids, filter, columns)
        }
        (None, Some(values), Some(filter)) => {
            let (_, columns) = asked.read(|schema| columns_of(schema, &values)).await?;
            (key, None, Some(filter), columns)
        }
        _ => return Err(Error::invalid("give either `rows`, or `values` and `filter`")),
    };
    let ((database, collection), options) = (asked.names(), asked.options(&writing));
    let request = v1::UpdateRequest {
        key,
        database,
        collection,
        ids,
        filter,
        columns,
        options,
        versions,
        in_parts: update.in_parts,
        cursor: cursor_of(&update.cursor)?,
    };
    let v1::UpdateResponse { updated, missing, positions, copies, next } =
        asked.send(request).await?;
    let safety = Acknowledged::new(&positions, copies);
    let next = update.in_parts.then(|| next_of(&next).into());
    Ok(Reply::of(&Updated { updated, missing, next, safety }))
}

pub(super) async fn delete(
    asked: Asked,
    delete: Delete,
    keyed: Keyed,
    filtered: Filtered,
    Expected { versions }: Expected,
    writing: Writing,
) -> Result<Reply> {
    let key = asked.tenant(keyed.key.as_deref()).await?.as_ref().map(Tenant::value);
    let filter = asked.filter(None, filtered).await?;
    let ids = match (delete.ids, &filter) {
        (Some(ids), None) if has_no_items(&ids) && versions.is_empty() => {
            return asked.nothing::<Deleted>().await;
        }
        (Some(ids), None) => Some(asked.read(|schema| ids_of(schema, &ids)).await?.1),
        (None, Some(_)) => None,
        _ => return Err(Error::invalid("give either `ids` or `filter`")),
    };
    let ((database, collection), options) = (asked.names(), asked.options(&writing));
    let has_versions = !versions.is_empty();
    let request = v1::DeleteRequest { key, database, collection, ids, options, filter, versions };
    let v1::DeleteResponse { deleted, positions, copies, left_out } = asked.send(request).await?;
    let left_out = has_versions.then_some(left_out);
    Ok(Reply::of(&Deleted { deleted, left_out, safety: Acknowledged::new(&positions, copies) }))
}

pub(super) async fn flush(asked: Asked, Flush { wait_indexed }: Flush) -> Result<Reply> {
    let (database, collection) = asked.names();
    let request = v1::FlushRequest { database, collection, wait_indexed };
    let v1::FlushResponse { sealed_segments } = asked.send(request).await?;
    Ok(Reply::of(&Flushed { sealed_segments }))
}
