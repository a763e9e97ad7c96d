//! Takes some rows out of the past. The others are copied, and the feed keeps the names of those that go.

use super::{Addition, Ended};
use crate::erased::{ErasedRows, ErasureScope, KeptNames, NAMES_BYTES_MAX};
use crate::shard::files::Files;
use crate::shard::files::manifest::{FileKind, NamesPlace, PastErasure, PastSegment};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use vicinal_segment::{
    SegmentFile, SegmentPart, Tombstone, download, read_names, read_tombstones, write_names,
    write_tombstones,
};
use vicinal_storage::SectionFile;
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::{CollectionId, Error, ErrorKind, Result, Schema, SegmentId};
use xxhash_rust::xxh3::xxh3_64;

/// A shard's part of an erasure.
#[derive(Clone, Copy)]
pub struct ShardErasure<'a> {
    /// The rows go that were ended up to this log index.
    pub index: u64,
    /// Whose rows.
    pub scope: &'a ErasureScope,
    /// Whether their ids and shard keys stay on the disk, and not in memory.
    pub stores_names: bool,
}

/// The past after an erasure, before a manifest names it.
struct Rewrite<'a> {
    files: &'a Files,
    schema: &'a Schema,
    asked: ShardErasure<'a>,
    /// The past segments that go, by their files of tombstones.
    replaced: BTreeSet<u64>,
    addition: Addition,
    entry: PastErasure,
    names: KeptNames,
}

impl Files {
    /// Call it once no segment has such rows.
    pub(crate) fn erase_past(
        &self,
        asked: ShardErasure<'_>,
        collection: CollectionId,
    ) -> Result<()> {
        let _sealing = self.lock_sealing();
        let declared = self.base.declared();
        let past = self.manifest(|body| body.past.clone()).unwrap_or_default();
        let micros = self.base.clock.unix_micros();
        let own = [self.base.group.0, self.take_file(), micros];
        let id = xxh3_64(own.map(u64::to_le_bytes).as_flattened());
        let scope = asked.scope.clone();
        let mut rewrite = Rewrite {
            files: self,
            schema: &declared.schema,
            asked,
            replaced: BTreeSet::new(),
            addition: Addition::default(),
            entry: PastErasure { id, scope, first: u64::MAX, last: 0, micros, stored: Vec::new() },
            names: KeptNames { id, collection, micros, bytes: 0, blocks: Vec::new() },
        };
        let written = past.segments.iter().try_for_each(|segment| rewrite.add(segment));
        written.inspect_err(|_| self.remove(&rewrite.addition.paths))?;
        rewrite.commit()?;
        // This makes the removals durable, and pushes out the manifests that have ranges of erased ids.
        let applied = self.commit(|body| body.applied())?;
        // A crash may have come between the last flush and its purge.
        self.report_durable(applied);
        Ok(())
    }

    /// The names of an erasure's rows. None if this node no longer has them.
    pub(in crate::shard::files) fn erased_rows(
        &self,
        erasure: &PastErasure,
        schema: &Schema,
    ) -> Result<Option<Vec<Arc<ErasedRows>>>> {
        if erasure.stored.is_empty() {
            return Ok(self
                .base
                .background
                .upgrade()
                .and_then(|all| all.erased_names.get(erasure.id)));
        }
        let read = |place: &NamesPlace| {
            let path = self.path(FileKind::Rows, place.file);
            let names = read_names(&SectionFile::open(&*self.disk, &path, place.file)?, schema)?;
            let mut ended = self.read_ended(place.tombstones, names.len())?;
            ended.sort_unstable_by_key(|tombstone| tombstone.version.index);
            Ok(Arc::new(ErasedRows { names, ended }))
        };
        erasure.stored.iter().map(read).collect::<Result<_>>().map(Some)
    }

    fn read_ended(&self, file: u64, rows: u32) -> Result<Vec<Tombstone>> {
        read_tombstones(&*self.disk, &self.path(FileKind::Tombstones, file), file, rows)
    }
}

impl Rewrite<'_> {
    /// The horizon moves beyond a segment that is damaged, or has just expired.
    fn add(&mut self, segment: &PastSegment) -> Result<()> {
        let Err(error) = self.replace(segment) else { return Ok(()) };
        let files = self.files;
        let paths = [
            files.path(FileKind::Rows, segment.file),
            files.path(FileKind::Tombstones, segment.tombstones),
        ];
        let is_gone = paths.iter().any(|path| files.disk.exists(path).is_ok_and(|exists| !exists));
        if error.kind() != ErrorKind::Corrupt && !is_gone {
            return Err(error);
        }
        tracing::warn!(group = %files.base.group, "the past is cut short: {error}");
        self.addition.lost = self.addition.lost.max(segment.last);
        Ok(())
    }

    fn replace(&mut self, segment: &PastSegment) -> Result<()> {
        let pack = segment.pack.as_ref();
        let name = pack.map(|pack| pack.name.as_str());
        let file = self.files.open_rows(segment.file, SegmentId(0), self.schema, name)?;
        let ShardErasure { index, scope, .. } = self.asked;
        // Rows without a tombstone count too, since they may have been ended in a later file.
        if !(0..file.rows.len()).any(|row| scope.has(file.rows.name(row))) {
            return Ok(());
        }
        self.replaced.insert(segment.tombstones);
        let mut kept = self.files.read_ended(segment.tombstones, file.rows.len())?;
        kept.sort_unstable_by_key(|tombstone| tombstone.row);
        let goes =
            |of: &mut Tombstone| of.version.index <= index && scope.has(file.rows.name(of.row));
        let erased = Vec::from_iter(kept.extract_if(.., goes));
        if !kept.is_empty() {
            self.copy(&file, &kept, pack.map_or(0, |pack| pack.bytes))?;
        }
        if erased.is_empty() { Ok(()) } else { self.keep_names(&file, &erased) }
    }

    /// The copy of far rows is near, since replicas differ in their pasts and could not share a pack.
    fn copy(&mut self, file: &SegmentFile, ended: &[Tombstone], far_bytes: u64) -> Result<()> {
        let Self { files, schema, addition, .. } = self;
        let row_bytes = (file.file_bytes + far_bytes) / u64::from(file.rows.len());
        let mut size = Ended::of(ended, row_bytes);
        size.bytes += far_bytes;
        files.add_past(addition, size, |addition| {
            let mut scratch = Vec::new();
            let downloaded = file.rows.far.as_ref().map(|far| {
                let missing = || Error::unavailable("this node has no store; set tiering.store");
                let tiers = files.base.tiers().ok_or_else(missing)?;
                let fetcher = Fetcher::new(&tiers, Reach::Store, files.base.cancel.clone());
                let number = files.take_file();
                let path = files.path(FileKind::Rows, number);
                let values = download((far, None), schema, &fetcher, (&files.disk, &path, number));
                scratch.extend(files.disk.exists(&path).unwrap_or(true).then_some(path));
                values
            });
            let copied = downloaded.transpose().and_then(|values| {
                let kept = ended.iter().map(|tombstone| tombstone.row).collect();
                let downloaded = values.as_ref();
                let parts = [SegmentPart { rows: &file.rows, hashes: None, kept, downloaded }];
                files.copy_to_past(addition, &parts, ended, schema)
            });
            files.remove(&scratch);
            copied
        })
    }

    fn keep_names(&mut self, file: &SegmentFile, erased: &[Tombstone]) -> Result<()> {
        let Self { files, addition, entry, .. } = self;
        let names = file.rows.names_of(&Vec::from_iter(erased.iter().map(|of| of.row)));
        let mut ended = Vec::from_iter((0..).zip(erased).map(|(row, of)| Tombstone { row, ..*of }));
        ended.sort_unstable_by_key(|tombstone| tombstone.version.index);
        entry.first = entry.first.min(ended[0].version.index);
        entry.last = entry.last.max(Ended::of(&ended, 0).last);
        let rows = ErasedRows { names, ended };
        if !self.asked.stores_names {
            self.names.bytes += rows.bytes();
            self.names.blocks.extend((self.names.bytes <= NAMES_BYTES_MAX).then(|| Arc::new(rows)));
            return Ok(());
        }
        let size = Ended { bytes: rows.bytes() as u64, ..Ended::of(&rows.ended, 0) };
        files.add_past(addition, size, |addition| {
            let file = files.take_file();
            let path = addition.paths.push_mut(files.path(FileKind::Rows, file));
            let mut bytes = write_names(&files.disk, path, file, &rows.names)?;
            let tombstones = files.take_file();
            let path = addition.paths.push_mut(files.path(FileKind::Tombstones, tombstones));
            bytes += write_tombstones(&files.disk, path, tombstones, &rows.ended)?;
            entry.stored.push(NamesPlace { file, tombstones, bytes });
            Ok(())
        })
    }

    fn commit(self) -> Result<()> {
        let Self { files, asked, replaced, addition, entry, names, .. } = self;
        if let Some(background) = files.base.background.upgrade()
            && (1..=NAMES_BYTES_MAX).contains(&names.bytes)
        {
            background.erased_names.keep(names);
        }
        let _no_listing = files.listing.write();
        files.forget_listings(Duration::ZERO);
        files.commit_past(&addition, |body| {
            let Some(past) = &mut body.past else { return };
            past.segments.retain(|segment| !replaced.contains(&segment.tombstones));
            if asked.scope.is_all() {
                past.end_undo(asked.index, entry.micros);
            }
            // The answer will not say that names stay on the disk.
            if !asked.stores_names {
                past.erasures.iter_mut().for_each(|earlier| earlier.stored.clear());
            }
            past.erasures.extend((entry.last > past.horizon).then_some(entry));
        })
    }
}
