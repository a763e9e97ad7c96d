//! A branch: a folder with links to a shard's files. It can be read, set back to a moment and made a shard
//! of its own, whatever becomes of the original.

mod reversal;
mod rewind;

pub use reversal::{Reversal, Step, Undone};

use super::Files;
use super::folder::remove_folder;
use super::manifest::{Body, FileKind, Past, file_path, latest_by};
use crate::shard::write::{WriteNote, read_notes};
use crate::transfers::unusable;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_segment::{SegmentFile, SegmentView, View, read_tombstones};
use vicinal_storage::{Disk, LogPosition, ManifestStore};
use vicinal_tier::StoredPack;
use vicinal_types::{Result, Schema, SegmentId, ShardId, SlotRange};

/// The end of a row that is live.
const NEVER: u64 = u64::MAX;

/// The files of a shard at one position. The folder goes with this, unless it is [kept](Self::keep).
pub struct Branch {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    body: Body,
    /// Segments that need not be opened and checked again.
    open: Arc<View>,
    is_kept: bool,
}

/// A moment that is asked for, in microseconds since 1970.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Moment {
    /// It ends before the first write with a later time.
    pub micros: u64,
    /// The time of the request. Writes from well after it had a wrong clock, and are passed over.
    pub now_micros: u64,
}

/// A row file, as one entry of the manifest has it.
struct Block {
    number: u64,
    pack: Option<StoredPack>,
    file: Arc<SegmentFile>,
    /// The index of the write that ended each row. 0 for rows that do not count here.
    ends: Vec<u64>,
}

impl Moment {
    /// The log index before the first later one of some writes.
    pub(super) fn end_among(self, notes: &[WriteNote]) -> Option<u64> {
        let is_later =
            |of: &&WriteNote| of.micros > self.micros && of.micros <= latest_by(self.now_micros);
        notes.iter().find(is_later).map(|later| later.index - 1)
    }

    /// The same among the writes of a past.
    pub(super) fn end_in_files(
        self,
        disk: &dyn Disk,
        dir: &Path,
        past: &Past,
    ) -> Result<Option<u64>> {
        let entries = past.notes.iter().filter(|of| of.latest_micros > self.micros);
        let mut all =
            entries.map(|of| read_notes(disk, &file_path(dir, FileKind::Notes, of.file), of.file));
        all.find_map(|notes| notes.map(|notes| self.end_among(&notes)).transpose()).transpose()
    }
}

impl Files {
    /// Links the manifest's files into a new folder.
    ///
    /// # Errors
    /// `Corrupt` if a segment is damaged, `Unavailable` if the disk fails.
    pub fn branch(&self, dir: PathBuf) -> Result<Branch> {
        let (open, now) = (self.base.view(), self.base.clock.unix_micros());
        open.check_whole().and_then(|()| self.check_manifest())?;
        // No file that it names is removed while it is locked.
        let manifest = self.manifest.lock();
        let body = manifest.body.clone();
        Branch { disk: Arc::clone(&self.disk), dir, body, open, is_kept: false }
            .linked(&self.dir, now)
    }
}

impl Branch {
    /// Opens a branch that was kept. None if it was never finished.
    ///
    /// # Errors
    /// If its manifest cannot be read.
    pub fn open(disk: &Arc<dyn Disk>, dir: PathBuf) -> Result<Option<Self>> {
        let newest = ManifestStore::inspect(Arc::clone(disk), &dir)?.pop();
        let Some(document) = newest.map(|manifest| manifest.body).transpose()? else {
            return Ok(None);
        };
        let (disk, body) = (Arc::clone(disk), Body::decode(&document, &dir)?);
        Ok(Some(Self { disk, dir, body, open: Arc::default(), is_kept: true }))
    }

    /// Links its files into a new folder.
    ///
    /// # Errors
    /// `Unavailable` if the disk fails.
    pub fn branch(&self, dir: PathBuf, now_micros: u64) -> Result<Self> {
        let (disk, body) = (Arc::clone(&self.disk), self.body.clone());
        Self { disk, dir, body, open: Arc::default(), is_kept: false }.linked(&self.dir, now_micros)
    }

    fn linked(mut self, from: &Path, now_micros: u64) -> Result<Self> {
        let there = self.disk.list(from).map_err(|error| unusable(from, error))?;
        let mut past = self.body.past_or_new(now_micros);
        past.lose(|name| there.binary_search(name).is_err(), now_micros);
        (self.body.past, self.body.requests_file) = (Some(past), None);
        self.disk.create_dir_all(&self.dir).map_err(|error| unusable(&self.dir, error))?;
        for name in self.body.file_names() {
            let path = from.join(&name);
            self.disk.link(&path, &self.dir.join(name)).map_err(|error| unusable(&path, error))?;
        }
        Ok(self)
    }

    /// Makes it durable, as a shard that begins alone. The folder is then the caller's to remove.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn keep(&mut self, label: Option<serde_json::Value>) -> Result<()> {
        let mut body = self.body.clone().without_replicas();
        (body.splits, body.label) = (Vec::new(), label);
        body.confirm_past();
        self.disk.sync_dir(&self.dir).map_err(|error| unusable(&self.dir, error))?;
        ManifestStore::open(Arc::clone(&self.disk), &self.dir)?.0.commit(&body.encode())?;
        self.is_kept = true;
        Ok(())
    }

    /// What it was kept with.
    pub fn label(&self) -> Option<&serde_json::Value> {
        self.body.label.as_ref()
    }

    /// Its files hold every write up to here.
    pub fn position(&self) -> LogPosition {
        self.body.applied()
    }

    /// Whether it has been through so many splits, and a schema of this version knows all its columns.
    pub fn fits(&self, splits: u32, schema_version: u32) -> bool {
        self.body.splits.len() == splits as usize
            && self.body.fence.as_ref().is_none_or(|fence| fence.version <= schema_version)
    }

    /// Its rows that are not deleted.
    pub fn live_count(&self) -> u64 {
        self.body.live_count()
    }

    /// The packs of its segments and of its past.
    pub fn packs(&self) -> impl Iterator<Item = &StoredPack> {
        self.body.packs().chain(self.body.past_packs())
    }

    /// The size of its files.
    ///
    /// # Errors
    /// If one is missing.
    pub fn bytes(&self) -> Result<u64> {
        let of_file = |path: PathBuf| {
            self.disk
                .open(&path)
                .and_then(|file| file.bytes_len())
                .map_err(|error| unusable(&path, error))
        };
        self.body.file_names().iter().map(|name| of_file(self.dir.join(name))).sum()
    }

    /// The size of its segments with their packs, which quotas count.
    ///
    /// # Errors
    /// If a file is missing.
    pub fn present_bytes(&self) -> Result<u64> {
        let far: u64 = self.body.packs().map(|pack| pack.bytes).sum();
        Ok(self.bytes()?.saturating_sub(self.past().bytes()) + far)
    }

    /// Whether no file of its segments is missing, as some are after a crash during its removal.
    ///
    /// # Errors
    /// If its folder cannot be listed.
    pub fn has_all_files(&self) -> Result<bool> {
        let there = self.disk.list(&self.dir).map_err(|error| unusable(&self.dir, error))?;
        Ok(self.body.files().iter().all(|(name, _)| there.binary_search(name).is_ok()))
    }

    /// The earliest moment in reach.
    pub fn earliest_micros(&self) -> u64 {
        self.past().undo_earliest_micros()
    }

    /// Whether it can tell the rows at a log index.
    pub fn reaches(&self, index: u64) -> bool {
        index >= self.past().undo_horizon()
    }

    /// The log index at which a moment ends. None if it is out of reach.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn index_at(&self, moment: Moment) -> Result<Option<u64>> {
        if moment.micros < self.earliest_micros() {
            return Ok(None);
        }
        Ok(moment
            .end_in_files(&*self.disk, &self.dir, self.past())?
            .or(Some(self.position().index)))
    }

    /// Lets its past begin now.
    pub fn forget_past(&mut self, now_micros: u64) {
        self.body.past = Some(Past::new(self.position().index, now_micros));
    }

    fn past(&self) -> &Past {
        self.body.past.as_ref().expect("a branch gets a past when it is linked")
    }

    fn path(&self, kind: FileKind, file: u64) -> PathBuf {
        file_path(&self.dir, kind, file)
    }

    /// The segments, and then the past segments that have rows which were ended behind an index.
    fn blocks(&self, index: u64, schema: &Schema) -> impl Iterator<Item = Result<Block>> {
        let present = self.body.segments.iter().map(move |entry| {
            let mut block = self.block(entry.file, Some(entry.id), entry.pack.as_ref(), schema)?;
            block.ends.fill(NEVER);
            entry.tombstones.iter().try_for_each(|of| self.read_ends(&mut block, of.file))?;
            entry
                .moved
                .iter()
                .flat_map(|run| run.rows.clone())
                .for_each(|row| block.ends[row as usize] = 0);
            Ok(block)
        });
        let past =
            self.past().segments.iter().filter(move |of| of.last > index).map(move |entry| {
                let mut block = self.block(entry.file, None, entry.pack.as_ref(), schema)?;
                self.read_ends(&mut block, entry.tombstones).map(|()| block)
            });
        present.chain(past)
    }

    fn block(
        &self,
        number: u64,
        id: Option<SegmentId>,
        pack: Option<&StoredPack>,
        schema: &Schema,
    ) -> Result<Block> {
        let file = match self.open.segments.iter().find(|of| Some(of.id()) == id) {
            Some(SegmentView::Sealed(sealed)) => Arc::clone(&sealed.file),
            Some(SegmentView::Memory(_)) | None => {
                let (path, pack) =
                    (self.path(FileKind::Rows, number), pack.map(|of| of.name.as_str()));
                let nowhere = (ShardId::default(), SegmentId(0));
                Arc::new(SegmentFile::open(&*self.disk, (&path, number), nowhere, schema, pack)?)
            }
        };
        Ok(Block { number, pack: pack.cloned(), ends: vec![0; file.rows.len() as usize], file })
    }

    fn read_ends(&self, block: &mut Block, file: u64) -> Result<()> {
        let path = self.path(FileKind::Tombstones, file);
        for tombstone in read_tombstones(&*self.disk, &path, file, block.file.rows.len())? {
            block.ends[tombstone.row as usize] = tombstone.version.index;
        }
        Ok(())
    }
}

impl Block {
    /// The rows that had not ended at an index, each with the indexes of its life. The tombstones of a
    /// split end no row, and are in other slots.
    fn lives(
        &self,
        index: u64,
        slots: SlotRange,
    ) -> impl Iterator<Item = (u32, std::ops::Range<u64>)> {
        let rows = &self.file.rows;
        let is_own = move |row, end| end == NEVER || slots.contains(rows.name(row).slot());
        let counted =
            (0..).zip(&self.ends).filter(move |(row, end)| **end > index && is_own(*row, **end));
        counted.map(|(row, end)| (row, rows.versions.get(row).index..*end))
    }
}

impl Drop for Branch {
    fn drop(&mut self) {
        if !self.is_kept {
            remove_folder(&*self.disk, &self.dir);
        }
    }
}
