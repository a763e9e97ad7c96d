//! Milvus' snapshots. Each is one of ours in the server's own store, with its name in the label.
//!
//! A restore ends before its request is answered. Its job is noted in the collection that it made, and
//! has that collection's number, so every node knows it.

use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::{self, DEFAULT_PARTITION, Notes, Restore};
use crate::proto::milvus::{
    CreateSnapshotRequest, DescribeSnapshotRequest, DescribeSnapshotResponse, DropSnapshotRequest,
    GetRestoreSnapshotStateRequest, GetRestoreSnapshotStateResponse,
    ListRestoreSnapshotJobsRequest, ListRestoreSnapshotJobsResponse, ListSnapshotsRequest,
    ListSnapshotsResponse, RestoreSnapshotInfo, RestoreSnapshotRequest, RestoreSnapshotResponse,
    RestoreSnapshotState, SnapshotSummary,
};
use crate::view::View;
use crate::{names, stand_ins, timestamps};
use tokio_stream::StreamExt as _;
use vicinal_api::v1;
use vicinal_service::{Answers, NotesChange};
use vicinal_types::{Error, ErrorKind};

/// A label is this, the name, a colon and the description. Other snapshots are left alone.
const LABEL_START: &str = "milvus:";

/// Milvus' code for a snapshot that is not there.
const SNAPSHOT_MISSING: Code = Code::Other(2600);

/// One of ours that this door has made.
struct Named {
    id: String,
    name: String,
    description: String,
    collection: String,
    created_ms: u64,
}

pub(crate) async fn create(cx: &Context, request: CreateSnapshotRequest) -> Outcome<()> {
    let CreateSnapshotRequest { name, description, db_name, collection_name, .. } = request;
    check_name(&name)?;
    let view = cx.fresh_view(&db_name, &collection_name).await?;
    if named(cx, &db_name, view.name()).await?.iter().any(|known| known.name == name) {
        return Err(Failure::invalid(format!("snapshot name {name} already exists")));
    }
    let request = v1::CreateSnapshotRequest {
        store: String::new(),
        database: view.database().to_owned(),
        collections: vec![view.name().to_owned()],
        label: format!("{LABEL_START}{name}:{description}"),
    };
    last(cx.native.create_snapshot(request).await?, |answer| answer.snapshot).await.map(drop)
}

/// It succeeds if there is none.
pub(crate) async fn remove(cx: &Context, request: DropSnapshotRequest) -> Outcome<()> {
    check_name(&request.name)?;
    let all = named(cx, &request.db_name, &request.collection_name).await?;
    for found in all.into_iter().filter(|known| known.name == request.name) {
        let request = v1::DeleteSnapshotRequest { store: String::new(), snapshot: found.id };
        cx.native.delete_snapshot(request).await?;
    }
    Ok(())
}

pub(crate) async fn list(
    cx: &Context,
    request: ListSnapshotsRequest,
) -> Outcome<ListSnapshotsResponse> {
    let all = named(cx, &request.db_name, &request.collection_name).await?;
    let summary = |named: Named| SnapshotSummary {
        create_ts: timestamps::of_unix_ms(named.created_ms).cast_signed(),
        create_utc_ts: named.created_ms.cast_signed(),
        name: named.name,
        description: named.description,
    };
    Ok(ListSnapshotsResponse {
        status: None,
        snapshots: all.iter().map(|known| known.name.clone()).collect(),
        snapshot_summaries: all.into_iter().map(summary).collect(),
    })
}

pub(crate) async fn describe(
    cx: &Context,
    request: DescribeSnapshotRequest,
) -> Outcome<DescribeSnapshotResponse> {
    let found = find(cx, &request.db_name, &request.collection_name, &request.name).await?;
    let stored = cx.native.snapshot_notes(found.id.clone()).await?;
    let notes =
        stored.first().map(|notes| notes::decode::<Notes>(notes.bytes())).transpose()?.flatten();
    let long_names = notes.as_ref().map_or(&[][..], |notes| &notes.long_names);
    let collection_name = stand_ins::whole_name(long_names, &found.collection);
    Ok(DescribeSnapshotResponse {
        status: None,
        partition_names: notes
            .map_or_else(|| vec![DEFAULT_PARTITION.to_owned()], |notes| notes.partition_names()),
        create_ts: timestamps::of_unix_ms(found.created_ms).cast_signed(),
        name: found.name,
        description: found.description,
        collection_name,
        s3_location: found.id,
    })
}

pub(crate) async fn restore(
    cx: &Context,
    request: RestoreSnapshotRequest,
) -> Outcome<RestoreSnapshotResponse> {
    let (target, start_ms) = (&request.target_collection_name, cx.unix_micros() / 1_000);
    names::check_collection(target)?;
    let long_name = cx.long_name(target)?;
    let found = find(cx, &request.db_name, &request.collection_name, &request.name).await?;
    let wanted = v1::RestoreSnapshotRequest {
        store: String::new(),
        snapshot: found.id,
        collection: found.collection,
        into_database: cx.find_database(&request.target_db_name)?.name.clone(),
        into_collection: stand_ins::name(target).into_owned(),
        ..Default::default()
    };
    let restoring =
        async { last(cx.native.restore_snapshot(wanted).await?, |step| step.restored).await };
    restoring.await.map_err(|failure| match failure.kind() == Some(ErrorKind::AlreadyExists) {
        true => failure.reworded(|reason| format!("duplicate collection: {reason}")),
        false => failure,
    })?;
    let view = cx.fresh_view(&request.target_db_name, target).await?;
    let mut notes = view.notes.clone();
    let took_ms = (cx.unix_micros() / 1_000).saturating_sub(start_ms);
    notes.restore =
        Some(Restore { collection_id: view.id(), snapshot: found.name, start_ms, took_ms });
    // As in Milvus, it has its indexes and is not loaded.
    notes.partitions.iter_mut().for_each(|partition| partition.is_loaded = false);
    notes.is_loaded_whole = false;
    notes.long_names = Vec::from_iter(long_name);
    cx.native.set_notes(NotesChange::new(&view.collection, notes.stored())).await?;
    Ok(RestoreSnapshotResponse { status: None, job_id: view.id() })
}

pub(crate) async fn restore_state(
    cx: &Context,
    request: GetRestoreSnapshotStateRequest,
) -> Outcome<GetRestoreSnapshotStateResponse> {
    cx.native.try_to_catch_up().await?;
    let databases = cx.native.databases();
    let mut all = databases.iter().flat_map(|database| cx.native.collections(&database.name));
    let found = all.find(|collection| i64::from(collection.id.0) == request.job_id);
    let info = found.map(|collection| job(cx, &*cx.view_of(collection)?)).transpose()?.flatten();
    let missing = || Failure::invalid(format!("restore job not found: {}", request.job_id));
    Ok(GetRestoreSnapshotStateResponse { status: None, info: Some(info.ok_or_else(missing)?) })
}

pub(crate) async fn restore_jobs(
    cx: &Context,
    request: ListRestoreSnapshotJobsRequest,
) -> Outcome<ListRestoreSnapshotJobsResponse> {
    cx.native.try_to_catch_up().await?;
    let mut jobs = Vec::new();
    for collection in cx.native.collections(&cx.find_database(&request.db_name)?.name) {
        if ["", &collection.spec.name].contains(&&*stand_ins::name(&request.collection_name)) {
            jobs.extend(job(cx, &*cx.view_of(collection)?)?);
        }
    }
    Ok(ListRestoreSnapshotJobsResponse { status: None, jobs })
}

/// The restore that made a collection. Notes that came with a later snapshot name another number.
fn job(cx: &Context, view: &View) -> Outcome<Option<RestoreSnapshotInfo>> {
    let restore = view.notes.restore.as_ref().filter(|restore| restore.collection_id == view.id());
    let db_name = cx.database_of(view)?;
    Ok(restore.map(|restore| RestoreSnapshotInfo {
        job_id: view.id(),
        snapshot_name: restore.snapshot.clone(),
        db_name,
        collection_name: view.whole_name(),
        state: RestoreSnapshotState::RestoreSnapshotCompleted.into(),
        progress: 100,
        reason: String::new(),
        start_time: restore.start_ms,
        time_cost: restore.took_ms,
    }))
}

async fn find(cx: &Context, db_name: &str, collection: &str, name: &str) -> Outcome<Named> {
    check_name(name)?;
    let found =
        named(cx, db_name, collection).await?.into_iter().rfind(|snapshot| snapshot.name == name);
    found.ok_or_else(|| {
        Failure::new(SNAPSHOT_MISSING, format!("snapshot not found[snapshot={name}]"))
    })
}

/// The snapshots of a collection, oldest first. Without a name, those of the whole database.
///
/// They outlive their collection, and keep the name that it had.
async fn named(cx: &Context, db_name: &str, collection: &str) -> Outcome<Vec<Named>> {
    let all = cx.native.list_snapshots(v1::ListSnapshotsRequest::default()).await?.snapshots;
    // Else the audit log would take the list's outcome for that of a job which follows.
    cx.native.call().record().facts.lock().change_outcome = None;
    let view = match collection {
        "" => None,
        name => Some(cx.described(db_name, name).await),
    };
    let own =
        view.as_ref().and_then(|view| view.as_ref().ok()).map_or(collection, |view| view.name());
    let (database, own) = (cx.our_database(db_name), stand_ins::name(own));
    let read = |snapshot: v1::Snapshot| {
        let (name, description) = snapshot.label.strip_prefix(LABEL_START)?.split_once(':')?;
        let [stored] = &snapshot.collections[..] else { return None };
        let is_asked = stored.database == database && (own.is_empty() || stored.collection == own);
        is_asked.then(|| Named {
            id: snapshot.id.clone(),
            name: name.to_owned(),
            description: description.to_owned(),
            collection: stored.collection.clone(),
            created_ms: snapshot.created_us.cast_unsigned() / 1_000,
        })
    };
    let named = Vec::from_iter(all.into_iter().filter_map(read));
    match view {
        Some(Err(failure)) if named.is_empty() => Err(failure),
        _ => Ok(named),
    }
}

/// Waits for the result that the last answer of a job has.
async fn last<A, T>(mut answers: Answers<A>, result: fn(A) -> Option<T>) -> Outcome<T> {
    while let Some(answer) = answers.next().await {
        if let Some(result) = result(answer?) {
            return Ok(result);
        }
    }
    Err(Error::unavailable("the server stopped before the snapshot was done").into())
}

fn check_name(name: &str) -> Outcome<()> {
    match (name.is_empty(), names::is_plain(name)) {
        (true, _) => Err(Failure::invalid("snapshot name should be not empty")),
        (_, false) => Err(Failure::invalid(
            "snapshot name can only contain up to 255 numbers, letters and underscores; the first character of snapshot name must be an underscore or letter",
        )),
        (false, true) => Ok(()),
    }
}
