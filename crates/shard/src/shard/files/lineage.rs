//! Finds the splits that a shard has been through, or has in its log, while it is not open.

use super::folder::SEED_DIRECTORY;
use super::fork::has_manifest;
use super::manifest::Body;
use crate::command::format::{self, Kind};
use crate::command::{CommandTime, Header, Split, decode_text, encode_own};
use crate::findings::Findings;
use crate::shard::write::PastSplit;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{Disk, LogInspection};
use vicinal_types::{CollectionId, DatabaseId, Error, GroupId, Result, SlotRange};

/// The splits of a replica or a fork, oldest first. Their number is its split count.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Lineage {
    /// Those of its parents come first.
    pub splits: Vec<PassedSplit>,
    /// The index up to which its files hold the log.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
}

/// One split of a [`Lineage`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct PassedSplit {
    /// The index of its command.
    pub index: u64,
    /// The slots before it.
    pub slots: SlotRange,
    /// The child's first slot, if that was stored.
    pub slot: Option<u16>,
    /// The child and the command's term, if the files do not have the split yet. A replay then writes the fork.
    pub replayed: Option<(GroupId, u64)>,
}

impl Lineage {
    /// Reads the manifest in a folder. None if there is none.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn of_folder(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Option<Self>> {
        let manifest = Findings { disk: Arc::clone(disk), files: Vec::new() }.manifests(dir)?;
        let Some(body) = manifest.map(|(_, bytes)| Body::decode(&bytes, dir)).transpose()? else {
            return Ok(None);
        };
        let passed =
            |&PastSplit { index, slots, slot }| PassedSplit { index, slots, slot, replayed: None };
        let (splits, applied) = (body.splits.iter().map(passed).collect(), body.applied());
        Ok(Some(Self { splits, index: applied.index, term: applied.term }))
    }

    /// The splits of a replica once it has applied all of its log. None if its log begins behind an entry, and it has no files.
    ///
    /// # Errors
    /// If a manifest or an entry cannot be read.
    pub fn of_replica(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        log: &LogInspection,
        group: GroupId,
    ) -> Result<Option<Self>> {
        let mut lineage = Self::of_folder(disk, dir)?.unwrap_or_default();
        let purged = log.purged(group).index;
        if lineage.index < purged {
            let seed = Self::of_folder(disk, &dir.join(SEED_DIRECTORY))?;
            match seed.filter(|seed| seed.index == purged) {
                Some(seed) => lineage = seed,
                // A damaged manifest is no reason to give up the files.
                None if has_manifest(&**disk, dir)? => {}
                None => return Ok(None),
            }
        }
        for entry in log.entries_after(group, lineage.index) {
            let entry = entry?;
            if entry.kind != 0 || !format::is_barrier(&entry.data) || format::is_fence(&entry.data)
            {
                continue;
            }
            let (index, parts) = (entry.index, format::decode(&entry.data).ok().map(|of| of.1));
            let split = parts.and_then(|it| serde_json::from_slice(decode_text(&it).ok()?).ok());
            let Split { splits, slots, slot, child } = split.ok_or_else(|| {
                Error::corrupt(format!(
                    "log entry {index} of group {group} should hold a split and cannot be read"
                ))
            })?;
            if splits as usize == lineage.splits.len() {
                let replayed = Some((child, entry.term));
                lineage.splits.push(PassedSplit { index, slots, slot: Some(slot), replayed });
            }
        }
        Ok(Some(lineage))
    }

    /// Adds a split at a position of the log, and returns its command.
    pub fn split(
        &mut self,
        (collection, schema_version): (CollectionId, u32),
        (index, term): (u64, u64),
        (slots, slot): (SlotRange, u16),
        child: GroupId,
    ) -> Bytes {
        let splits = u32::try_from(self.splits.len()).expect("each split adds a shard");
        let replayed = Some((child, term));
        self.splits.push(PassedSplit { index, slots, slot: Some(slot), replayed });
        let time = CommandTime { wall_micros: 0, order_micros: 0 };
        let header =
            Header { database: DatabaseId(0), collection, schema_version, request: None, time };
        let text = serde_json::to_string(&Split { splits, slots, slot, child });
        encode_own(&header, (Kind::Split, 1), text.expect("numbers are always JSON"))
    }
}
