//! Partitions. Each is a name in the notes, and a number in a hidden column.

use super::draft::{self, Draft, int_value};
use super::lookup;
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{self, DEFAULT_PARTITION, Notes, PARTITION_COLUMN, Partition};
use crate::pairs::pair;
use crate::proto::milvus::*;
use crate::view::View;
use crate::{names, timestamps};
use vicinal_api::v1;
use vicinal_service::{Collection, Name};

/// Milvus' limit. Their names then take at most a quarter of the notes.
pub(super) const PARTITIONS_MAX: usize = 1_024;

/// So many dropped partitions stay in the notes, of which they take at most a sixteenth.
const DROPPED_MAX: usize = 256;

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
            let dropped = &mut draft.notes.dropped_partitions;
            dropped.extend(draft.notes.partitions.extract_if(.., |of| of.number == number));
            dropped.drain(..dropped.len().saturating_sub(DROPPED_MAX));
        }
        Ok(())
    };
    let now = draft::change(cx, Name::new(view.database(), view.name()), decide).await?;
    if rows.is_some() && now.id() == view.id() {
        lookup::delete(cx, &view, rows).await?;
    }
    Ok(())
}

/// Brings back the dropped partitions that have rows again, after an undo.
pub(crate) async fn restore(cx: &Context, collection: &Collection) -> Outcome<()> {
    let Ok(Some(notes)) = notes::decode::<Notes>(collection.notes.bytes()) else { return Ok(()) };
    let dropped = Vec::from_iter(notes.dropped_partitions.iter().rev().map(|of| of.number));
    if dropped.is_empty() {
        return Ok(());
    }
    let view = cx.fresh_view(&collection.database, &collection.spec.name).await?;
    let Some(condition) = view.within(&dropped) else { return Ok(()) };
    let mut rows_left = lookup::count(cx, &view, Some(condition)).await?;
    let mut filled = Vec::new();
    for number in dropped {
        if rows_left == 0 {
            break;
        }
        let rows = lookup::count(cx, &view, view.within(&[number])).await?;
        rows_left = rows_left.saturating_sub(rows);
        filled.extend((rows > 0).then_some(number));
    }
    let decide = |now: &View, draft: &mut Draft| {
        if now.collection.id == collection.id {
            filled.iter().for_each(|number| bring_back(&mut draft.notes, *number));
        }
        Ok(())
    };
    draft::change(cx, Name::new(view.database(), view.name()), decide).await.map(std::mem::drop)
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

/// Lists a dropped partition again, loaded as a new one would be. One that has taken its name keeps it.
fn bring_back(notes: &mut Notes, number: i32) {
    let Some(at) = notes.dropped_partitions.iter().position(|of| of.number == number) else {
        return;
    };
    let dropped = notes.dropped_partitions.remove(at);
    let mut name = dropped.name.clone();
    let mut attempt = 0;
    while notes.partitions.iter().any(|partition| partition.name == name) {
        attempt += 1;
        // A name has at most 255 bytes.
        name = format!("{:.240}_restored_{attempt}", dropped.name);
    }
    notes.partitions.push(Partition { name, is_loaded: notes.is_loaded_whole, ..dropped });
}
