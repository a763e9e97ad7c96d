//! Opens a shard: reads its manifest and sealed segments, and removes leftovers.

use super::base::Base;
use super::files::{Body, Files, Manifest, misopen, open_state, remove_leftovers};
use super::indexes::Indexes;
use super::layout::Comparing;
use super::learning::Learning;
use super::merges::Merges;
use super::seeds::Seeds;
use super::write::State;
use super::{Shard, ShardOptions};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use vicinal_storage::{LogPosition, ManifestStore};
use vicinal_types::{Error, Result};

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
        let (body, group, disk) = (&mut manifest.body, options.group, &*options.disk);
        let (applied, requests) = (body.applied(), body.requests_file);
        let schema = body.schema_or(&options.settings.schema);
        let state = state.unwrap_or_else(|| open_state(disk, (group, &options.dir), &schema, body));
        let (state, applied_micros) = misopen(disk, state, body.applied_micros);
        let (has_long_texts, has_lost_requests) =
            (body.needs.has_long_texts, requests != body.requests_file);
        let deletions = state.deletions.clone();
        let base = Arc::new(Base::new(&options, state, body.fence.clone(), applied_micros));
        if let Some(background) = base.background.upgrade() {
            let view = base.view();
            let far = view.segments.iter().filter_map(|segment| segment.far());
            far.for_each(|far| background.tiers().register(base.collection, &far.pack));
        }
        let files = Arc::new(Files::new(base.clone(), options, manifest, &seeds.staged_names()));
        let learning = Arc::new(Learning::new(base.clone(), files.clone()));
        let indexes = Arc::new(Indexes::new(base.clone(), files.clone()));
        let merges = Arc::new(Merges::new(base.clone(), files.clone(), indexes.clone()));
        let shard = Self {
            group,
            base,
            files,
            learning,
            indexes,
            merges,
            seeds,
            comparing: Comparing::default(),
            deletions,
            splits: Default::default(),
            fetching: Default::default(),
            entrance: Arc::default(),
            proposing: Default::default(),
            applied_index: AtomicU64::new(applied.index),
            has_long_texts: AtomicBool::new(has_long_texts),
            has_lost_requests,
            is_flushing: AtomicBool::new(false),
            waiting_deletes: Default::default(),
            idleness: Default::default(),
        };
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
    // An earlier release has removed these files, or a seed came without them.
    if let Some(past) = &mut body.past {
        let there = disk.list(dir).map_err(|error| crate::transfers::unusable(dir, error))?;
        past.lose(|name| there.binary_search(name).is_err(), options.clock.unix_micros());
    }
    let seeds = Seeds::open(options, body.applied())?;
    remove_leftovers(&**disk, dir, &[body.file_names(), seeds.staged_names()].concat());
    Ok((Manifest { store, body }, seeds))
}
