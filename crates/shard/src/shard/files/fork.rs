//! A fork: the first files of a split's child, in a folder beside its parent's.
//!
//! The manifest is written last, so a fork that has one is whole. The catalogue later moves the files
//! into the child's folder, like those of a restore.

use super::manifest::{Body, COUNTER_BITS, FileKind, TombstonesEntry, file_name, file_path};
use super::{Files, Layout};
use crate::shard::write::PastSplit;
use crate::transfers::unusable;
use std::collections::BTreeMap;
use std::io::ErrorKind::NotFound;
use std::path::Path;
use std::sync::Arc;
use vicinal_segment::{Tombstone, write_tombstones};
use vicinal_storage::{Bug, Disk, LogPosition, ManifestStore};
use vicinal_types::limits::SHARDS_MAX;
use vicinal_types::{CollectionId, Error, GroupId, Result, SegmentId};

/// A child counts its files this far ahead of its parent. A replica that forks late may have fetched
/// files that the parent's other replicas made after their own forks.
const COUNTER_LEAD: u64 = 1 << 28;

const _: () = assert!(
    SHARDS_MAX as u64 * COUNTER_LEAD < 1 << (COUNTER_BITS - 1),
    "each split adds a shard, and the upper half of the counter is for jobs that outlive a seed"
);

/// What the child's manifest has in place of its parent's.
pub(crate) struct ChildState {
    pub(crate) position: LogPosition,
    pub(crate) splits: Vec<PastSplit>,
    /// It counts only in a replicated shard.
    pub(crate) layout: Layout,
    /// All tombstones of each segment.
    pub(crate) tombstones: BTreeMap<SegmentId, Vec<Tombstone>>,
}

/// The name of the folder with the fork for a child.
pub fn fork_folder(child: GroupId) -> String {
    format!("fork-{child}")
}

/// Whether a folder has a manifest. It changes nothing.
///
/// # Errors
/// If the folder is there and cannot be listed.
pub fn has_manifest(disk: &dyn Disk, dir: &Path) -> Result<bool> {
    let is_manifest = |name: &String| name.starts_with("MANIFEST-") && !name.ends_with(".tmp");
    match disk.list(dir) {
        Ok(names) => Ok(names.iter().any(is_manifest)),
        Err(error) if error.kind() == NotFound => Ok(false),
        Err(error) => Err(unusable(dir, error)),
    }
}

/// Makes a folder that of an empty shard, so that no fork is ever moved into it.
///
/// # Errors
/// If the manifest cannot be written.
pub fn write_empty_manifest(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    collection: CollectionId,
) -> Result<()> {
    let (mut store, _) = ManifestStore::open(Arc::clone(disk), dir)?;
    store.commit(&Body::empty(collection).encode())?;
    Ok(())
}

/// Removes the splits from a shard's state for a snapshot, and returns their count. A restored shard
/// begins without any.
pub fn take_splits(state: &mut serde_json::Value) -> usize {
    let splits = state.as_object_mut().and_then(|fields| fields.remove("splits"));
    splits.as_ref().and_then(serde_json::Value::as_array).map_or(0, Vec::len)
}

impl Files {
    /// Writes the fork for a child, unless an earlier run has. Call it with the sealing locked.
    pub(crate) fn write_fork(
        &self,
        child: GroupId,
        state: impl FnOnce() -> ChildState,
    ) -> Result<()> {
        let (disk, dir) = (&*self.disk, &self.dir.with_file_name(fork_folder(child)));
        let failed = |error| unusable(dir, error);
        if has_manifest(disk, dir)? {
            return disk.sync_dir(dir).map_err(failed);
        }
        if disk.exists(dir).map_err(failed)? {
            disk.remove_dir_all(dir).map_err(failed)?;
        }
        let (mut store, _) = ManifestStore::open(Arc::clone(&self.disk), dir)?;
        let ChildState { position, splits, layout, tombstones } = state();
        let mut entries = BTreeMap::new();
        for (segment, tombstones) in tombstones.into_iter().filter(|(_, all)| !all.is_empty()) {
            let file = self.take_file();
            let path = file_path(dir, FileKind::Tombstones, file);
            write_tombstones(&self.disk, &path, file, &tombstones).map_err(Error::from)?;
            entries.insert(segment, TombstonesEntry { file, count: tombstones.len() as u64 });
        }
        let mut body = self.link_files(dir)?;
        body.segments.iter_mut().for_each(|entry| entry.tombstones = entries.remove(&entry.id));
        body.set_applied(position);
        body.confirm_past();
        body.next_file += COUNTER_LEAD;
        body.needs.is_far |= layout.merges.iter().any(|step| step.is_far);
        (body.splits, body.layout) = (splits, body.fence.as_ref().map(|_| layout));
        body.requests_file.take_if(|_| Bug::SplitWithoutRequests.is_on(disk));
        disk.sync_dir(dir).map_err(failed)?;
        store.commit(&body.encode())?;
        Ok(())
    }

    /// Links the manifest's files but for the tombstones, and returns the manifest.
    fn link_files(&self, into: &Path) -> Result<Body> {
        // No file that it names is removed while it is locked.
        let manifest = self.manifest.lock();
        let requests = manifest.body.requests_file.map(|file| (FileKind::Requests, file));
        let files = manifest.body.segments.iter().flat_map(|entry| entry.files()).chain(requests);
        for (kind, file) in files.filter(|(kind, _)| *kind != FileKind::Tombstones) {
            let (from, name) = (self.path(kind, file), file_name(kind, file));
            self.disk.link(&from, &into.join(name)).map_err(|error| unusable(&from, error))?;
        }
        let mut body = manifest.body.clone();
        let mut names = Vec::from_iter(body.past_files().into_iter().map(|(name, _)| name));
        // The past holds up no split.
        names.retain(|name| self.disk.link(&self.dir.join(name), &into.join(name)).is_err());
        body.past
            .iter_mut()
            .for_each(|past| past.lose(|name| names.contains(name), self.base.clock.unix_micros()));
        Ok(body)
    }
}
