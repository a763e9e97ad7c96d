//! Sets a branch back to a log index.

use super::{Block, Branch};
use crate::disk_room::DiskRoom;
use crate::shard::files::manifest::{FileKind, SegmentEntry, TombstonesEntry};
use std::collections::BTreeMap;
use vicinal_segment::{
    Dropped, SegmentFile, SegmentPart, Tombstone, Written, write_segment, write_tombstones,
};
use vicinal_types::{Bitmap, Result, Schema, SegmentId, SlotRange, Version};

impl Branch {
    /// Leaves just the rows live that were so at an index in reach. Segments keep their files and indexes,
    /// and get other tombstones. Past segments become segments again.
    ///
    /// # Errors
    /// If a file is damaged, or the disk fails or has no room.
    pub fn rewind(
        &mut self,
        index: u64,
        slots: SlotRange,
        schema: &Schema,
        room: &DiskRoom,
    ) -> Result<()> {
        let mut files = BTreeMap::new();
        for block in self.blocks(index, schema) {
            let mut block = block?;
            let known: Option<(Block, Bitmap)> = files.remove(&block.number);
            let mut live = known.map_or_else(|| Bitmap::new(block.ends.len()), |(_, live)| live);
            for (row, _) in block.lives(index, slots).filter(|(_, life)| life.start <= index) {
                live.insert(row);
            }
            if live.count() > 0 {
                block.ends = Vec::new();
                files.insert(block.number, (block, live));
            }
        }
        for entry in std::mem::take(&mut self.body.segments) {
            files.remove(&entry.file).map_or(Ok(()), |(_, live)| self.add(entry, live))?;
        }
        for (Block { number, pack, file, .. }, live) in files.into_values() {
            let id = self.body.next_segment;
            self.body.next_segment = SegmentId(id.0 + 1);
            if pack.is_some() || !repeats_ids(&file) {
                self.add(
                    SegmentEntry { pack, ..SegmentEntry::new(id, number, file.rows.len()) },
                    live,
                )?;
                continue;
            }
            room.check_job(
                "the clone",
                file.file_bytes / live.len() as u64 * live.count() as u64,
                0,
            )?;
            let (number, kept) = (self.body.take_file(), Vec::from_iter(live.iter()));
            let rows = u32::try_from(kept.len()).expect("rows have 32-bit offsets");
            let parts = [SegmentPart { rows: &file.rows, hashes: None, kept, downloaded: None }];
            let written = Written {
                schema,
                dropped: Dropped::Left,
                head: None,
                order: &SegmentPart::arrange(&parts),
            };
            write_segment(&self.disk, &self.path(FileKind::Rows, number), number, &parts, written)?;
            self.body.segments.push(SegmentEntry::new(id, number, rows));
        }
        Ok(())
    }

    /// Adds a segment in which these rows live.
    fn add(&mut self, entry: SegmentEntry, live: Bitmap) -> Result<()> {
        let version = Version { index: self.position().index, ordinal: 0 };
        let dead = Vec::from_iter(live.inverted().iter().map(|row| Tombstone { row, version }));
        let tombstones = (!dead.is_empty())
            .then(|| TombstonesEntry { file: self.body.take_file(), count: dead.len() as u64 });
        if let Some(TombstonesEntry { file, .. }) = tombstones {
            write_tombstones(&self.disk, &self.path(FileKind::Tombstones, file), file, &dead)?;
        }
        self.body.segments.push(SegmentEntry { tombstones, moved: Vec::new(), ..entry });
        Ok(())
    }
}

/// Whether a name has several rows, which no segment may have. Only the past of a flush can.
fn repeats_ids(file: &SegmentFile) -> bool {
    (0..file.rows.len()).any(|row| file.find(&file.rows.name(row).into()) != Some(row))
}
