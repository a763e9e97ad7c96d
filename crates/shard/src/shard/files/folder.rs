//! Files come into a shard's folder and leave it: their numbers, fetching them, and removal.
//!
//! A file's number is part of its checksums, so a copy keeps it. The upper bits name the replica
//! that wrote the file. Files of all replicas can therefore lie in one folder.

use super::Files;
use super::manifest::{COUNTER_BITS, FileKind, counter_of, file_name};
use crate::shard::Reply;
use crate::transfers::{self, Fetch, FileInfo, unusable};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_storage::{Disk, SectionFile};
use vicinal_types::{NodeId, Result};

/// The folder in a shard's for single files that are being fetched.
pub(crate) const INCOMING_DIRECTORY: &str = "incoming";

/// The folder in a shard's for a seed's files while they are fetched, and then for its manifest.
pub(crate) const SEED_DIRECTORY: &str = "seed";

impl Files {
    /// A number for a new file. Replica 1 only counts, like a shard without replicas.
    pub(crate) fn take_file(&self) -> u64 {
        let replica = self.base.replicas.as_ref().map_or(0, |replicas| replicas.own().0 - 1);
        replica << COUNTER_BITS | self.manifest.lock().body.take_file()
    }

    /// Removes files that the manifest no longer names, unless a seed needs them. If that fails,
    /// the next start removes them.
    pub(crate) fn remove(&self, paths: &[PathBuf]) {
        let spared = self.spared.lock();
        for path in paths.iter().filter(|path| !spared.contains(*path)) {
            // The files of a dropped shard are gone already.
            if let Err(error) = self.disk.remove(path)
                && error.kind() != std::io::ErrorKind::NotFound
            {
                tracing::warn!("{} is left for the next start to remove: {error}", path.display());
            }
        }
    }

    /// Describes a file for a replica that may fetch it.
    pub(crate) fn file_info(&self, kind: FileKind, file: u64) -> Result<FileInfo> {
        let name = file_name(kind, file);
        Ok(FileInfo::of(&name, &SectionFile::open(&*self.disk, &self.dir.join(&name), file)?))
    }

    /// Fetches a file that the manifest on another node names. It is then durable in this shard's
    /// folder, and the caller names or removes it. A failed fetch leaves nothing behind.
    pub(crate) fn fetch(self: &Arc<Self>, from: NodeId, file: FileInfo, done: Reply<()>) {
        let (files, dir) = (Arc::clone(self), self.dir.join(INCOMING_DIRECTORY));
        let (fetched, into) = (file.clone(), dir.clone());
        let done = transfers::Reply::new(move |outcome: Result<()>| {
            let outcome = outcome.and_then(|()| files.take_in(&into, &fetched));
            if outcome.is_err() && fetched.check_name().is_ok() {
                let names = [format!("{}.part", fetched.name), fetched.name];
                files.remove(&names.map(|name| into.join(name)));
            }
            done(outcome);
        });
        let Some(background) = self.base.background.upgrade() else { return };
        let (disk, clock) = (Arc::clone(&self.disk), Arc::clone(&self.base.clock));
        let (ask, cancel) = (self.base.files_of(from), self.base.cancel.clone());
        background.transfers().fetch(Fetch { file, ask, disk, dir, clock, cancel, done });
    }

    fn take_in(&self, from: &Path, file: &FileInfo) -> Result<()> {
        self.base.cancel.check()?;
        let path = self.dir.join(&file.name);
        // A move is durable only if the name that it starts from is.
        let moved =
            self.disk.sync_dir(from).and_then(|()| self.disk.rename(&from.join(&file.name), &path));
        moved.and_then(|()| self.disk.sync_dir(&self.dir)).map_err(|e| unusable(&path, e))?;
        let next = &mut self.manifest.lock().body.next_file;
        *next = (*next).max(counter_of(file.number) + 1);
        Ok(())
    }

    /// Removes new files after a failure, unless the manifest may already name them.
    pub(crate) fn remove_unnamed(&self, paths: &[PathBuf]) {
        if self.check_manifest().is_ok() {
            self.remove(paths);
        }
    }

    /// Spares these files from removal. Those that were spared only for an earlier seed go.
    pub(crate) fn spare_only(&self, paths: BTreeSet<PathBuf>) {
        let mut earlier = std::mem::replace(&mut *self.spared.lock(), paths);
        for name in self.manifest.lock().body.file_names() {
            earlier.remove(&self.dir.join(name));
        }
        self.remove(&Vec::from_iter(earlier));
    }
}

/// Removes a folder that holds only garbage. If that fails, the next start tries again.
///
/// The removal is synced, or a power failure could bring back a manifest whose packs are gone.
pub(crate) fn remove_folder(disk: &dyn Disk, dir: &Path) {
    let parent = dir.parent().expect("the folder is inside the data directory");
    if let Err(error) = disk.remove_dir_all(dir).and_then(|()| disk.sync_dir(parent))
        && error.kind() != std::io::ErrorKind::NotFound
    {
        tracing::warn!("{} is left for the next start to remove: {error}", dir.display());
    }
}
