//! Insert and Upsert. Both replace the rows of the keys that they name.

mod arrays;
mod batch;
mod cells;
mod deletes;
mod dynamic;
mod fields;
mod long_keys;
mod moves;
mod partial;
mod scalars;
mod vectors;
mod writer;

pub(crate) use deletes::delete;

use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::notes::OWN_KEYS;
use crate::proto::milvus::{InsertRequest, MutationResult, UpsertRequest};
use crate::proto::schema::field_partial_update_op::OpType;
use crate::view::View;
use arrays::Operations;
use batch::{Batch, Keys};
use fields::Given;
use long_keys::LongKeys;
use writer::Writer;

pub(crate) async fn insert(cx: &Context, request: InsertRequest) -> Outcome<MutationResult> {
    let view = cx.fresh_view(&request.db_name, &request.collection_name).await?;
    fields::refuse_namespace(request.namespace.as_deref())?;
    view.check_schema_timestamp(request.schema_timestamp)?;
    let partition = view.written_partition(&request.partition_name)?;
    let Given { keys, mut columns, rows, .. } =
        Given::read(cx, &view, request.fields_data, request.num_rows)?;
    fields::check_whole(&view, &columns)?;
    dynamic::check_undeclared(&view, &columns)?;
    columns.extend(fields::partition(&view, partition, rows));
    columns.extend(fields::expiry(cx, &view, rows));

    let keys = match keys {
        Some(keys) => {
            check_own_keys(&view)?;
            insert_with_keys(cx, &view, Batch { keys: keys.clone(), columns }, partition).await?;
            keys
        }
        None if view.is_auto_id => {
            let mut writer = Writer::once(cx, &view);
            let keys = writer.new_keys(rows).await?;
            writer.insert(Batch { keys: keys.clone(), columns }).await?;
            keys
        }
        None => return Err(fields::missing(view.key())),
    };
    Ok(written(cx, keys))
}

pub(crate) async fn upsert(cx: &Context, request: UpsertRequest) -> Outcome<MutationResult> {
    let view = cx.fresh_view(&request.db_name, &request.collection_name).await?;
    fields::refuse_namespace(request.namespace.as_deref())?;
    if request.write_condition.is_some() {
        return Err(Failure::unimplemented("write conditions"));
    }
    view.check_schema_timestamp(request.schema_timestamp)?;
    let partition = view.written_partition(&request.partition_name)?;
    let operations = Operations::read(&view, &request.field_ops, &request.fields_data)?;
    let Given { keys, columns, rows, .. } =
        Given::read(cx, &view, request.fields_data, request.num_rows)?;
    let keys = keys.ok_or_else(|| {
        Failure::invalid(format!("must assign pk when upsert, primary field: {}", view.key().name))
    })?;
    if !has_tenants(&view) && keys.last_places().len() < rows {
        return Err(Failure::invalid("duplicate primary keys are not allowed in the same batch"));
    }
    let mut batch = Batch { keys, columns };
    let long_keys = LongKeys::take(cx, &view, &mut batch).await?;
    let is_partial = request.partial_update
        || request.field_ops.iter().any(|change| change.op() != OpType::Replace);
    let keys = match is_partial {
        true => partial::upsert(cx, &view, batch, partition, &operations).await?,
        false => replace(cx, &view, batch, partition).await?,
    };
    let written = written(cx, long_keys.restore(keys));
    let count = written.insert_cnt;
    Ok(MutationResult { upsert_cnt: count, delete_cnt: count, ..written })
}

async fn insert_with_keys(
    cx: &Context,
    view: &View,
    mut batch: Batch,
    partition: i32,
) -> Outcome<()> {
    LongKeys::take(cx, view, &mut batch).await?;
    let (mut writer, home) =
        (Writer::repeatable(cx, view), view.partition_key().map(|field| &field.column));
    if let Some(column) =
        home.filter(|_| !has_tenants(view) && cx.native.has_versions(&view.collection))
    {
        return moves::insert(&mut writer, batch, column).await;
    }
    moves::check(&writer, &batch, home.or(view.partition_column.as_ref())).await?;
    let batch = if has_tenants(view) { batch } else { batch.last_of_each_key() };
    writer.upsert(batch, partition).await
}

/// Writes whole rows, and returns their keys. Automatic keys are new ones.
async fn replace(cx: &Context, view: &View, mut batch: Batch, partition: i32) -> Outcome<Keys> {
    fields::check_whole(view, &batch.columns)?;
    dynamic::check_undeclared(view, &batch.columns)?;
    let (old, rows) = (batch.keys.clone(), batch.keys.len());
    batch.columns.extend(fields::partition(view, partition, rows));
    batch.columns.extend(fields::expiry(cx, view, rows));
    if view.takes_keys() {
        let mut writer = Writer::repeatable(cx, view);
        // An upsert may change a partition key, as in Milvus.
        moves::check(&writer, &batch, view.partition_column.as_ref()).await?;
        writer.upsert(batch, partition).await?;
        return Ok(old);
    }
    // The new rows come first, so that a failure in between loses none.
    let mut writer = Writer::once(cx, view);
    let new = writer.new_keys(rows).await?;
    writer.insert(Batch { keys: new.clone(), ..batch }).await?;
    writer.delete(&old.without(&new)).await?;
    Ok(new)
}

fn check_own_keys(view: &View) -> Outcome<()> {
    if view.takes_keys() {
        return Ok(());
    }
    Err(Failure::invalid(format!(
        "more fieldData has pass in: can not assign primary field data when auto id enabled and {OWN_KEYS} is false {}",
        view.key().name
    )))
}

/// With a shard key of ours, rows of different tenants may share an id.
fn has_tenants(view: &View) -> bool {
    view.collection.spec.schema.shard_key().is_some()
}

fn written(cx: &Context, keys: Keys) -> MutationResult {
    MutationResult {
        succ_index: (0..).take(keys.len()).collect(),
        insert_cnt: keys.len() as i64,
        i_ds: Some(keys.into_answer()),
        timestamp: cx.timestamp(),
        ..MutationResult::default()
    }
}
