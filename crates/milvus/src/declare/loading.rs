//! Loading and releasing. Our rows can always be read, so these only set a flag of each partition.

use super::draft::{self, Draft};
use super::{indexes, lookup, partitions};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::proto::common::LoadState;
use crate::proto::milvus::*;
use crate::view::View;
use vicinal_service::Name;

/// The only resource group. It has all nodes.
pub(super) const RESOURCE_GROUP: &str = "__default_resource_group";

/// The voters of a collection that declares none.
const VOTERS_MAX: u32 = 3;

/// What both kinds of load have.
struct Load<'a> {
    replica_number: i32,
    resource_groups: &'a [String],
    load_fields: &'a [String],
}

pub(crate) async fn load(cx: &Context, request: LoadCollectionRequest) -> Outcome<()> {
    let LoadCollectionRequest { replica_number, resource_groups, load_fields, .. } = &request;
    let load = Load { replica_number: *replica_number, resource_groups, load_fields };
    let decide = |view: &View, draft: &mut Draft| {
        load.prepare(cx, view, draft)?;
        draft.notes.is_loaded_whole = true;
        draft.notes.partitions.iter_mut().for_each(|partition| partition.is_loaded = true);
        Ok(())
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await.map(drop)
}

pub(crate) async fn load_partitions(cx: &Context, request: LoadPartitionsRequest) -> Outcome<()> {
    let LoadPartitionsRequest { replica_number, resource_groups, load_fields, .. } = &request;
    let load = Load { replica_number: *replica_number, resource_groups, load_fields };
    let decide = |view: &View, draft: &mut Draft| {
        partitions::check_without_key(view, "load partitions")?;
        load.prepare(cx, view, draft)?;
        mark(view, draft, &request.partition_names, LoadState::Loaded)
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await.map(drop)
}

pub(crate) async fn release(cx: &Context, request: ReleaseCollectionRequest) -> Outcome<()> {
    let decide = |_: &View, draft: &mut Draft| {
        draft.notes.is_loaded_whole = false;
        draft.notes.partitions.iter_mut().for_each(|partition| partition.is_loaded = false);
        Ok(())
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await.map(drop)
}

pub(crate) async fn release_partitions(
    cx: &Context,
    request: ReleasePartitionsRequest,
) -> Outcome<()> {
    let decide = |view: &View, draft: &mut Draft| {
        partitions::check_without_key(view, "release partitions")?;
        mark(view, draft, &request.partition_names, LoadState::NotLoad)?;
        draft.notes.is_loaded_whole &= draft.notes.is_loaded();
        Ok(())
    };
    draft::change(cx, Name::new(&request.db_name, &request.collection_name), decide).await.map(drop)
}

pub(crate) async fn state(
    cx: &Context,
    request: GetLoadStateRequest,
) -> Outcome<GetLoadStateResponse> {
    let view = lookup::if_there(cx.described(&request.db_name, &request.collection_name).await)?;
    let state = match view.map(|view| check_loaded(&view, &request.partition_names)) {
        None => LoadState::NotExist,
        Some(Ok(())) => LoadState::Loaded,
        Some(Err(failure))
            if matches!(failure.code(), Code::CollectionNotLoaded | Code::PartitionNotLoaded) =>
        {
            LoadState::NotLoad
        }
        Some(Err(failure)) => return Err(failure),
    };
    Ok(GetLoadStateResponse { state: state.into(), status: None })
}

pub(crate) async fn progress(
    cx: &Context,
    request: GetLoadingProgressRequest,
) -> Outcome<GetLoadingProgressResponse> {
    let view = cx.described(&request.db_name, &request.collection_name).await?;
    check_loaded(&view, &request.partition_names)?;
    Ok(GetLoadingProgressResponse { progress: 100, refresh_progress: 100, status: None })
}

fn check_loaded(view: &View, names: &[String]) -> Outcome<()> {
    let listed = view.partition_key().map(|_| view.partition_names()).unwrap_or_default();
    // The partitions of a key are loaded together.
    let names = if names.iter().all(|name| listed.contains(name)) { &[] } else { names };
    view.read_partitions(names).map(drop)
}

fn mark(view: &View, draft: &mut Draft, names: &[String], state: LoadState) -> Outcome<()> {
    if names.is_empty() {
        return Err(Failure::invalid("no partition is named"));
    }
    for name in names {
        let number = view.partition(name)?.number;
        for partition in draft.notes.partitions.iter_mut().filter(|known| known.number == number) {
            partition.is_loaded = state == LoadState::Loaded;
        }
    }
    Ok(())
}

impl Load<'_> {
    /// Checks the load, and declares the copies that it asks for.
    fn prepare(&self, cx: &Context, view: &View, draft: &mut Draft) -> Outcome<()> {
        if self.resource_groups.iter().any(|group| group != RESOURCE_GROUP) {
            return Err(Failure::unimplemented("resource groups"));
        }
        self.check_fields(view)?;
        let nodes = cx.native.service().engine().known_nodes().len();
        let nodes = u32::try_from(nodes).unwrap_or(u32::MAX).max(1);
        let voters = view.collection.spec.replicas.unwrap_or(nodes.min(VOTERS_MAX));
        let copies = u32::try_from(self.replica_number).unwrap_or(0).min(nodes);
        draft.spec.readers = draft.spec.readers.max(copies.saturating_sub(voters));
        Ok(())
    }

    /// The vectors that are loaded need their indexes, since those name the metric. Fields that are
    /// left out can still be read.
    fn check_fields(&self, view: &View) -> Outcome<()> {
        let names = self.load_fields;
        let is_known = |name: &&String| view.field(name).is_some() || *name == "$meta";
        if let Some(name) = names.iter().find(|name| !is_known(name)) {
            return Err(Failure::invalid(format!(
                "failed to get field schema by name: fieldName({name}) not found"
            )));
        }
        let is_named = |name: &String| names.is_empty() || names.contains(name);
        let list = format!("load field list [{}] does not contain", names.join(" "));
        if !is_named(&view.key().name) {
            return Err(Failure::invalid(format!("{list} primary key field {}", view.key().name)));
        }
        let vectors =
            || view.fields.iter().filter(|field| field.is_vector() && is_named(&field.name));
        if vectors().next().is_none() && !names.is_empty() {
            return Err(Failure::invalid(format!("{list} vector field")));
        }
        let bare: Vec<_> = vectors()
            .filter(|field| view.index(field).is_none())
            .map(|field| field.name.as_str())
            .collect();
        if bare.is_empty() {
            return Ok(());
        }
        Err(indexes::missing(view, "").reworded(|reason| {
            format!(
                "there is no vector index on field: [{}], please create index firstly: {reason}",
                bare.join(" ")
            )
        }))
    }
}
