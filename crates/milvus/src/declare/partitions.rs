//! Partitions. Each is a name in the notes, and a number in a hidden column.

use super::draft::{self, Draft, int_value};
use super::lookup;
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{DEFAULT_PARTITION, PARTITION_COLUMN, Partition};
use crate::pairs::pair;
use crate::proto::milvus::*;
use crate::view::View;
use crate::{names, timestamps};
use vicinal_api::v1;
use vicinal_service::Name;

/// Milvus' limit. Their names then take at most a quarter of the notes.
pub(super) const PARTITIONS_MAX: usize = 1_024;

/// It succeeds if there is one.
pub(crate) async fn create(cx: &Context, request: CreatePartitionRequest) -> Outcome<()> {
    let name = &request.partition_name;
    let decide = |view: &View, draft: &mut Draft| {
        check_without_key(view, "create partition")?;
        names::check_partition(name)?;
        if view.partition(name).is_ok() {
            return Ok(());
        }
        let count = view.notes.partitions.len();
        if count >= PARTITIONS_MAX {
            return Err(Failure::invalid(format!(
                "partition number ({count}) exceeds max configuration ({PARTITIONS_MAX}), collection: {}",
                view.name()
            )));
        }
        if view.partition_column.is_none() {
            draft.spec.columns.push(v1::ScalarColumn {
                name: PARTITION_COLUMN.to_owned(),
                r#type: v1::ScalarType::Int32.into(),
                default_value: Some(int_value(0)),
                ..Default::default()
            });
        }
        let (number, is_loaded) = (draft.notes.take_number(), view.notes.is_loaded_whole);
        let partition =
            Partition { name: name.clone(), number, created: cx.timestamp(), is_loaded };
        draft.notes.partitions.push(partition);
        Ok(())
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide)
        .await
        .map(std::mem::drop)
}

/// It succeeds if there is none. The rows go before the name, so that a drop that fails can be
/// repeated. They go again after it, for writes that came in between.
pub(crate) async fn drop(cx: &Context, request: DropPartitionRequest) -> Outcome<()> {
    let name = &request.partition_name;
    let view = cx.fresh_view(&request.db_name, &request.collection_name).await?;
    let Some(number) = droppable(&view, name)? else { return Ok(()) };
    let rows = view.deleted_partition(name)?;
    if rows.is_some() {
        lookup::delete(cx, &view, rows.clone()).await?;
    }
    let decide = |now: &View, draft: &mut Draft| {
        if now.id() == view.id() {
            draft.notes.partitions.retain(|partition| partition.number != number);
        }
        Ok(())
    };
    let now = draft::change(cx, Name::new(view.database(), view.name()), decide).await?;
    if rows.is_some() && now.id() == view.id() {
        lookup::delete(cx, &view, rows).await?;
    }
    Ok(())
}

pub(crate) async fn has(cx: &Context, request: HasPartitionRequest) -> Outcome<BoolResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    names::check_partition(&request.partition_name)?;
    Ok(BoolResponse {
        value: view.partition_names().contains(&request.partition_name),
        status: None,
    })
}

pub(crate) async fn show(
    cx: &Context,
    request: ShowPartitionsRequest,
) -> Outcome<ShowPartitionsResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    let (wanted, mut answer) = (&request.partition_names, ShowPartitionsResponse::default());
    for (name, at) in view.partition_names().into_iter().zip(0..) {
        // The partitions of a key exist only as names.
        let of_key = || Partition { number: at, ..view.notes.partitions[0].clone() };
        let partition = view.partition(&name).map_or_else(|_| of_key(), Partition::clone);
        let is_shown = partition.is_loaded || request.r#type() != ShowType::InMemory;
        if wanted.is_empty() && is_shown || wanted.contains(&name) {
            answer.partition_names.push(name);
            answer.partition_i_ds.push(view.id_of(partition.number));
            answer.created_timestamps.push(partition.created);
            answer.created_utc_timestamps.push(timestamps::unix_ms(partition.created));
            answer.in_memory_percentages.push(if partition.is_loaded { 100 } else { 0 });
        }
    }
    Ok(answer)
}

pub(crate) async fn statistics(
    cx: &Context,
    request: GetPartitionStatisticsRequest,
) -> Outcome<GetPartitionStatisticsResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    names::check_partition(&request.partition_name)?;
    let rows = view.deleted_partition(&request.partition_name)?;
    let stats = vec![pair("row_count", lookup::count(cx, &view, rows).await?)];
    Ok(GetPartitionStatisticsResponse { stats, status: None })
}

pub(super) fn check_without_key(view: &View, what: &str) -> Outcome<()> {
    match view.partition_key() {
        Some(_) => Err(Failure::new(
            Code::Unexpected,
            format!("disable {what} if partition key mode is used"),
        )),
        None => Ok(()),
    }
}

/// The number of the partition, if there is one and it may be dropped.
fn droppable(view: &View, name: &str) -> Outcome<Option<i32>> {
    check_without_key(view, "drop partition")?;
    names::check_partition(name)?;
    let refusal = match view.partition(name) {
        Err(_) => return Ok(None),
        Ok(_) if name == DEFAULT_PARTITION => "default partition cannot be deleted",
        Ok(found) if found.is_loaded => {
            "partition cannot be dropped, partition is loaded, please release it first"
        }
        Ok(found) => return Ok(Some(found.number)),
    };
    Err(Failure::new(Code::Unexpected, refusal))
}
