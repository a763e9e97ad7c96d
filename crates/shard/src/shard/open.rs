//! Opens a shard: reads its manifest and sealed segments, and removes leftovers.

use super::files::{Body, Manifest, open_state, remove_leftovers};
use super::indexes::{Choosing, Counted, build};
use super::merge::Merges;
use super::seeds::Seeds;
use super::write::State;
use super::{Fences, Shard, ShardOptions};
use arc_swap::ArcSwap;
use parking_lot::{Mutex, RwLock};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use vicinal_storage::{LogPosition, ManifestStore};
use vicinal_types::{Cancel, Error, Result};

impl Shard {
    /// Opens the shard in its directory, which may be empty. Also returns the position up to which
    /// its state is durable. The log's tail is applied on top.
    ///
    /// # Errors
    /// If the manifest cannot be read. A damaged segment is not an error here. The other segments
    /// still serve, and reads report the missing rows.
    pub fn open(options: ShardOptions) -> Result<(Arc<Self>, LogPosition)> {
        Self::open_with(options, None)
    }

    /// Like [`open`](Self::open). `state` holds the manifest's files, if they are open already.
    pub(super) fn open_with(
        options: ShardOptions,
        state: Option<State>,
    ) -> Result<(Arc<Self>, LogPosition)> {
        let (mut manifest, seeds) = open_folder(&options)?;
        let ShardOptions { group, settings, disk, dir, clock, replicas, .. } = options;
        let (applied, applied_micros) = (manifest.body.applied(), manifest.body.applied_micros);
        let (schema, requests) =
            (manifest.body.schema_or(&settings.schema), manifest.body.requests_file);
        let state =
            state.unwrap_or_else(|| open_state(&*disk, (group, &dir), &schema, &mut manifest.body));
        let fence = manifest.body.fence.clone();
        let began_shared = replicas.as_ref().is_some_and(|replicas| replicas.began_shared());
        let (state, applied_micros) = super::files::misopen(&*disk, state, applied_micros);
        let cancel = Cancel::new(Arc::clone(&clock), None);
        let merges = Merges::resume(manifest.body.layout.as_ref(), &cancel);
        let shard = Self {
            group,
            collection: options.collection,
            has_lost_requests: requests != manifest.body.requests_file,
            spared: Mutex::new(seeds.staged_names().iter().map(|name| dir.join(name)).collect()),
            seeds,
            lent: Mutex::default(),
            settings: ArcSwap::from_pointee(settings.clone()),
            is_replicated: AtomicBool::new(began_shared || fence.is_some()),
            fences: Mutex::new(Fences::new(settings, fence)),
            disk,
            dir,
            clock,
            background: options.background,
            log: options.log,
            replicas,
            sealing: Mutex::default(),
            counted: Counted::new(manifest.body.queries),
            has_long_texts: AtomicBool::new(manifest.body.has_long_texts),
            manifest: Mutex::new(manifest),
            view: ArcSwap::from_pointee(state.view()),
            deletions: state.deletions.clone(),
            state: RwLock::new(state),
            applied_micros: AtomicU64::new(applied_micros),
            applied_index: AtomicU64::new(applied.index),
            is_flushing: AtomicBool::new(false),
            is_copying: AtomicBool::new(false),
            recorded: super::recall::Recorded::default(),
            learning: super::recall::Learning::default(),
            choosing: Choosing::default(),
            is_growing: AtomicBool::new(false),
            seen_growing: Mutex::default(),
            flush_failure: Mutex::default(),
            builds: Mutex::new(build::Builds::default()),
            merges: Mutex::new(merges),
            keeping: super::layout::Keeping::default(),
            turns: Mutex::default(),
            retired: Mutex::default(),
            scalar_builds: Mutex::default(),
            cancel,
        };
        shard.put_in_force(&shard.fences.lock());
        Ok((Arc::new(shard), applied))
    }
}

/// Reads the manifest and that of a staged seed, and removes the files that neither names.
fn open_folder(options: &ShardOptions) -> Result<(Manifest, Seeds)> {
    let ShardOptions { collection, disk, dir, .. } = options;
    let (store, document) = ManifestStore::open(Arc::clone(disk), dir)?;
    let mut body = match document {
        Some(document) => Body::decode(&document, dir)?,
        None => Body::empty(*collection),
    };
    if body.collection != *collection {
        let (dir, found) = (dir.display(), body.collection);
        return Err(Error::corrupt(format!(
            "directory {dir} holds collection {found} instead of {collection}; restore it from a copy"
        )));
    }
    // A node without peers decides by itself, and carries out no merges of the log.
    body.layout.take_if(|_| options.replicas.is_none());
    let seeds = Seeds::open(options, body.applied())?;
    remove_leftovers(&**disk, dir, &[body.file_names(), seeds.staged_names()].concat());
    Ok((Manifest { store, body }, seeds))
}
