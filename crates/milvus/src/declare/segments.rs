//! Flushes, compactions, and where rows are.
//!
//! A flush is done when it is answered, so the RPCs that ask for its state say just that. Our
//! segments are merged by themselves. A compaction seals the growing ones, and forces no merge.

use super::connection::node_id;
use super::loading::RESOURCE_GROUP;
use super::lookup;
use crate::context::Context;
use crate::failure::Outcome;
use crate::proto::common::{CompactionState, SegmentLevel, SegmentState};
use crate::proto::milvus::*;
use crate::proto::schema::LongArray;
use crate::view::View;
use crate::{stand_ins, timestamps};
use std::collections::BTreeSet;
use vicinal_api::v1;
use vicinal_service::Name;
use vicinal_types::ErrorKind;

pub(crate) async fn flush(cx: &Context, request: FlushRequest) -> Outcome<FlushResponse> {
    let db_name = cx.database(&request.db_name).to_owned();
    let mut answer = FlushResponse { db_name, ..Default::default() };
    for name in BTreeSet::from_iter(request.collection_names) {
        let (view, now) = (cx.fresh_view(&request.db_name, &name).await?, cx.timestamp());
        seal(cx, view.database(), view.name()).await?;
        // These are the segments that the client should wait for.
        let none =
            flush_response::Segments { key: name.clone(), value: Some(LongArray::default()) };
        answer.coll_seg_i_ds.push(none.clone());
        answer.flush_coll_seg_i_ds.push(none);
        answer
            .coll_seal_times
            .insert(name.clone(), (timestamps::unix_ms(now) / 1_000).cast_signed());
        answer.coll_flush_ts.insert(name, now);
    }
    Ok(answer)
}

/// Without a target, it flushes all that the caller may write.
pub(crate) async fn flush_all(cx: &Context, request: FlushAllRequest) -> Outcome<FlushAllResponse> {
    cx.native.catch_up().await?;
    let (mut targets, flush_all_ts) = (request.flush_targets, cx.timestamp());
    let whole = |db_name| FlushAllTarget { db_name, collection_names: Vec::new() };
    if targets.is_empty() && request.db_name.is_empty() {
        targets.extend(cx.native.databases().iter().map(|database| whole(database.name.clone())));
    } else if targets.is_empty() {
        targets.push(whole(request.db_name));
    }
    // A target may be named many times. None stands for all collections of the database.
    let mut distinct = BTreeSet::new();
    for FlushAllTarget { db_name, collection_names } in &targets {
        let names = collection_names.iter().map(Some);
        let names = names.chain(collection_names.is_empty().then_some(None));
        distinct.extend(names.map(|name| (cx.database(db_name), name)));
    }
    for (db_name, name) in distinct {
        let database = cx.find_database(db_name)?;
        if let Some(name) = name {
            seal(cx, &database.name, &stand_ins::name(name)).await?;
            continue;
        }
        for collection in cx.native.collections(&database.name) {
            match seal(cx, &database.name, &collection.spec.name).await {
                Err(failure) if failure.kind() == Some(ErrorKind::NotFound) => {}
                outcome => outcome?,
            }
        }
    }
    Ok(FlushAllResponse { flush_all_ts, status: None })
}

pub(crate) async fn flush_state(
    cx: &Context,
    request: GetFlushStateRequest,
) -> Outcome<GetFlushStateResponse> {
    if !request.collection_name.is_empty() {
        cx.view(&request.db_name, &request.collection_name).await?;
    }
    Ok(GetFlushStateResponse { flushed: true, status: None })
}

pub(crate) async fn flush_all_state(
    _: &Context,
    _: GetFlushAllStateRequest,
) -> Outcome<GetFlushAllStateResponse> {
    Ok(GetFlushAllStateResponse { flushed: true, status: None })
}

pub(crate) async fn compact(
    cx: &Context,
    request: ManualCompactionRequest,
) -> Outcome<ManualCompactionResponse> {
    let name = Name::new(&request.db_name, &request.collection_name);
    let view = lookup::by_name_or_id(cx, name, request.collection_id).await?;
    seal(cx, view.database(), view.name()).await?;
    // The id names the collection, so that any node can tell the state.
    let second = i32::try_from(cx.unix_micros() / 1_000_000 % (1 << 31)).expect("31 bits");
    let compaction_plan_count = i32::try_from(plans(cx, view.id_of(second)).await?.1.len());
    Ok(ManualCompactionResponse {
        compaction_id: view.id_of(second),
        compaction_plan_count: compaction_plan_count.unwrap_or(i32::MAX),
        status: None,
    })
}

pub(crate) async fn compaction_state(
    cx: &Context,
    request: GetCompactionStateRequest,
) -> Outcome<GetCompactionStateResponse> {
    let (state, plans) = plans(cx, request.compaction_id).await?;
    let (count, is_done) = (plans.len() as i64, state == CompactionState::Completed);
    Ok(GetCompactionStateResponse {
        state: state.into(),
        executing_plan_no: if is_done { 0 } else { count },
        completed_plan_no: if is_done { count } else { 0 },
        status: None,
    })
}

pub(crate) async fn compaction_plans(
    cx: &Context,
    request: GetCompactionPlansRequest,
) -> Outcome<GetCompactionPlansResponse> {
    let (state, merge_infos) = plans(cx, request.compaction_id).await?;
    Ok(GetCompactionPlansResponse { state: state.into(), merge_infos, status: None })
}

/// A segment has rows of all partitions, and is listed under the first.
pub(crate) async fn persistent(
    cx: &Context,
    request: GetPersistentSegmentInfoRequest,
) -> Outcome<GetPersistentSegmentInfoResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    let info = |segment: &v1::SegmentDescription| {
        let state = match segment.state() {
            v1::SegmentState::Growing | v1::SegmentState::Unspecified => SegmentState::Growing,
            v1::SegmentState::Frozen => SegmentState::Flushing,
            v1::SegmentState::Sealed => SegmentState::Flushed,
        };
        let is_wanted = match &request.states[..] {
            [] => state != SegmentState::Growing,
            states => states.contains(&state.into()),
        };
        (is_wanted && segment.rows > 0).then(|| PersistentSegmentInfo {
            segment_id: segment_id(segment),
            collection_id: view.id(),
            partition_id: view.id_of(0),
            num_rows: live_rows(segment),
            state: state.into(),
            level: SegmentLevel::L1.into(),
            // Tools wait for this, the last step that Milvus takes with a flushed segment.
            is_sorted: state == SegmentState::Flushed,
        })
    };
    let infos = lookup::description(cx, &view).await?.segments.iter().filter_map(info).collect();
    Ok(GetPersistentSegmentInfoResponse { infos, status: None })
}

pub(crate) async fn loaded(
    cx: &Context,
    request: GetQuerySegmentInfoRequest,
) -> Outcome<GetQuerySegmentInfoResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    if !view.is_loaded() {
        return Ok(GetQuerySegmentInfoResponse::default());
    }
    let (described, route) = (lookup::description(cx, &view).await?, route(cx, &view).await?);
    let index =
        view.fields.iter().filter(|field| field.is_vector()).find_map(|field| view.index(field));
    let info = |segment: &v1::SegmentDescription| {
        let shard = route.shards.iter().find(|shard| shard.shard == segment.shard);
        let node_ids = shard.map(|shard| nodes_of(cx, shard)).unwrap_or_default();
        QuerySegmentInfo {
            segment_id: segment_id(segment),
            collection_id: view.id(),
            partition_id: view.id_of(0),
            mem_size: segment.bytes.cast_signed(),
            num_rows: live_rows(segment),
            index_name: index.map(|index| index.name.clone()).unwrap_or_default(),
            index_id: index.map_or(0, |index| view.id_of(index.number)),
            state: SegmentState::Sealed.into(),
            node_ids,
            level: SegmentLevel::L1.into(),
            is_sorted: true,
        }
    };
    let sealed =
        described.segments.iter().filter(|segment| segment.state() == v1::SegmentState::Sealed);
    Ok(GetQuerySegmentInfoResponse { infos: sealed.map(info).collect(), status: None })
}

/// One of Milvus' replicas has a copy of every shard. The nth is made of each shard's nth node.
pub(crate) async fn replicas(
    cx: &Context,
    request: GetReplicasRequest,
) -> Outcome<GetReplicasResponse> {
    let name = Name::new(&request.db_name, &request.collection_name);
    let view = lookup::by_name_or_id(cx, name, request.collection_id).await?;
    if !view.is_loaded() {
        return Ok(GetReplicasResponse::default());
    }
    let route = route(cx, &view).await?;
    let count = route.shards.iter().map(|shard| nodes_of(cx, shard).len()).min().unwrap_or(0);
    let loaded = view.notes.partitions.iter().filter(|partition| partition.is_loaded);
    let partition_ids: Vec<_> = loaded.map(|partition| view.id_of(partition.number)).collect();
    let replica = |(at, number): (usize, i32)| {
        let copy = |shard: &v1::ShardRoute| {
            let node = nodes_of(cx, shard)[at];
            let known = route.nodes.iter().find(|member| member.node_id.cast_signed() == node);
            ShardReplica {
                leader_id: node,
                leader_addr: known.map(|member| member.address.clone()).unwrap_or_default(),
                dm_channel_name: format!("shard-{}", shard.shard),
                node_ids: vec![node],
            }
        };
        let shard_replicas: Vec<_> = route.shards.iter().map(copy).collect();
        let mut node_ids: Vec<_> = shard_replicas.iter().map(|copy| copy.leader_id).collect();
        node_ids.sort_unstable();
        node_ids.dedup();
        ReplicaInfo {
            replica_id: view.id_of(number),
            collection_id: view.id(),
            partition_ids: partition_ids.clone(),
            shard_replicas,
            node_ids,
            resource_group_name: RESOURCE_GROUP.to_owned(),
        }
    };
    Ok(GetReplicasResponse { replicas: (0..count).zip(0..).map(replica).collect(), status: None })
}

/// A compaction is complete when all is indexed. Each sealed segment is a plan that keeps it.
async fn plans(cx: &Context, id: i64) -> Outcome<(CompactionState, Vec<CompactionMergeInfo>)> {
    let view = match id >> 31 {
        ..=0 => None,
        collection => {
            lookup::if_there(lookup::by_name_or_id(cx, Name::new("", ""), collection).await)?
        }
    };
    let Some(view) = view else { return Ok((CompactionState::Completed, Vec::new())) };
    let described = lookup::description(cx, &view).await?;
    let sealed =
        described.segments.iter().filter(|segment| segment.state() == v1::SegmentState::Sealed);
    let plan = |target| CompactionMergeInfo { sources: vec![target], target };
    let state = if described.fully_indexed {
        CompactionState::Completed
    } else {
        CompactionState::Executing
    };
    Ok((state, sealed.map(segment_id).map(plan).collect()))
}

async fn seal(cx: &Context, database: &str, name: &str) -> Outcome<()> {
    let (database, collection) = (database.to_owned(), name.to_owned());
    cx.native.flush(v1::FlushRequest { database, collection, wait_indexed: false }).await?;
    Ok(())
}

async fn route(cx: &Context, view: &View) -> Outcome<v1::RouteResponse> {
    let (database, collection) = (view.database().to_owned(), view.name().to_owned());
    Ok(cx.native.route(v1::RouteRequest { database, collection }).await?)
}

fn nodes_of(cx: &Context, shard: &v1::ShardRoute) -> Vec<i64> {
    if cx.native.is_alone() {
        return vec![node_id(cx)];
    }
    shard.nodes.iter().map(|node| node.cast_signed()).collect()
}

/// Our segments are numbered within their shard.
fn segment_id(segment: &v1::SegmentDescription) -> i64 {
    (segment.shard << 32 ^ segment.segment).cast_signed()
}

fn live_rows(segment: &v1::SegmentDescription) -> i64 {
    segment.rows.saturating_sub(segment.deleted_rows).cast_signed()
}
