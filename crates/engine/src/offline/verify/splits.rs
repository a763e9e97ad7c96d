//! Keeps both sides of a split sound when damage is given up. It concerns shards with one replica.
//!
//! A fork links its parent's files, so it has their damage too. And the log may have lost the split's command.

use crate::catalogue::{Entry, Place, folder_of};
use bytes::Bytes;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_shard::{Findings, Lineage, ShardFiles, fork_folder, has_manifest, install};
use vicinal_storage::{Disk, LogInspection};
use vicinal_types::{Error, NodeId, Result};

/// The only replica of a shard.
pub(super) struct Sole<'a> {
    pub(super) disk: &'a Arc<dyn Disk>,
    pub(super) groups: &'a Path,
    pub(super) node: NodeId,
    pub(super) log: &'a LogInspection,
    pub(super) entry: &'a Entry,
    pub(super) place: &'a Place,
    pub(super) files: ShardFiles<'a>,
}

impl Sole<'_> {
    /// Moves a child's damaged fork into its folder, where it is mended like any shard.
    pub(super) fn take_damaged_fork(&self) -> Result<()> {
        let (disk, fork) = (self.disk, self.groups.join(fork_folder(self.place.group)));
        if self.place.birth.is_none()
            || has_manifest(&**disk, self.files.dir)?
            || !has_manifest(&**disk, &fork)?
        {
            return Ok(());
        }
        let mut found = Findings { disk: Arc::clone(disk), files: Vec::new() };
        self.files.verify_staged(&fork, &mut found)?;
        if found.files.iter().all(|file| file.problem.is_none()) {
            return Ok(());
        }
        install(disk, &fork, self.files.dir, self.files.collection)
    }

    /// Mends the fork of an open split, and returns the lines of its losses.
    pub(super) fn mend_open_fork(&self, aside: &Path) -> Result<Vec<String>> {
        let Some(child) = self.place.splitting.map(|of| of.child) else { return Ok(Vec::new()) };
        let dir = &self.groups.join(fork_folder(child));
        if !has_manifest(&**self.disk, dir)? {
            return Ok(Vec::new());
        }
        if self.lineage()?.splits.len() > self.place.splits as usize {
            let lost =
                ShardFiles { group: child, dir, ..self.files }.give_up_damaged(self.disk, aside)?;
            let of_child = |line| format!("in shard {child}, which splits off: {line}");
            return Ok(lost.into_iter().map(of_child).collect());
        }
        // The split begins anew, and this fork would lack the writes until then.
        let removed = self.disk.remove_dir_all(dir).and_then(|()| self.disk.sync_dir(self.groups));
        removed.map(|()| Vec::new()).map_err(|error| {
            Error::unavailable(format!("{} cannot be removed", dir.display())).caused_by(error)
        })
    }

    /// The index and the command of a split that has ended, if the log has lost it. The child knows both.
    pub(super) fn lost_command(&self) -> Result<Option<(u64, Bytes)>> {
        if self.place.splits == 0 || !has_manifest(&**self.disk, self.files.dir)? {
            return Ok(None);
        }
        let mut lineage = self.lineage()?;
        for child in self.entry.places.iter() {
            let birth = child.birth.filter(|birth| birth.parent == self.place.group);
            let Some(birth) = birth.filter(|birth| birth.index > lineage.index) else { continue };
            let logged =
                self.log.entries_after(birth.parent, birth.index - 1).next().transpose()?;
            if !logged.is_some_and(|entry| entry.index == birth.index && entry.data.is_empty()) {
                continue;
            }
            let of_child = Lineage::of_folder(self.disk, &self.folder_with_files(child)?)?;
            let split = of_child.and_then(|of| of.splits.get(lineage.splits.len()).copied());
            if let Some(split) = split.filter(|split| split.index == birth.index) {
                let (schema, at) = (self.entry.declaration().1, (birth.index, birth.term));
                let halves = (split.slots, child.slots.first());
                return Ok(Some((
                    birth.index,
                    lineage.split((self.files.collection, schema), at, halves, child.group),
                )));
            }
        }
        Ok(None)
    }

    fn lineage(&self) -> Result<Lineage> {
        let lineage = Lineage::of_replica(self.disk, self.files.dir, self.log, self.place.group)?;
        Ok(lineage.unwrap_or_default())
    }

    /// A child's own folder, or its fork until that has moved there.
    fn folder_with_files(&self, child: &Place) -> Result<PathBuf> {
        let own = child.copies.on(self.node).map(|own| folder_of(child.group, own.replica));
        match own.map(|name| self.groups.join(name)) {
            Some(dir) if has_manifest(&**self.disk, &dir)? => Ok(dir),
            Some(_) | None => Ok(self.groups.join(fork_folder(child.group))),
        }
    }
}
