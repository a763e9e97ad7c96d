//! Snapshots: copying a collection out, and restoring it.
//!
//! Sealed files never change, so a snapshot is a list of them plus the state that names them. The
//! engine exports and imports the files. The caller decides where they are stored. The pack of a far
//! segment counts as one of the files. It comes from the store and goes back there, past the disk.

mod descent;
mod replicas;
mod restore;
mod tenant;

pub use descent::Descent;
pub(crate) use descent::Kin;
pub(crate) use restore::is_refusal;
pub use restore::{RestoreAs, StagedFile, Staging};
pub use tenant::TenantRestore;

use crate::branches::SnapshotNotice;
use crate::catalogue::LiveCollection;
use crate::catalogue::{Member, declaration};
use crate::handle::CollectionHandle;
use crate::reads::feed_cursor::FeedCursor;
use crate::request::Collection;
use crate::request::notes::CatalogueNotes;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use replicas::RemoteFile;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_shard::document::{CLUSTER, FAR, Feature, LONG_TEXTS};
use vicinal_shard::{Background, FeedMark, Suspect, document, take_splits};
use vicinal_shard::{
    PinnedShard, is_of_far_segments, is_of_long_texts, is_of_replicas, packs_of_state,
};
use vicinal_storage::SectionFile;
use vicinal_tier::{Hold, StoredPack, Tiers};
use vicinal_types::{Cancel, CollectionSpec, Error, Result, SlotRange};

/// A snapshot's metadata about a collection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotCollection {
    /// The database it was in.
    pub database: String,
    /// Its declaration.
    #[serde(with = "declaration")]
    pub spec: CollectionSpec,
    /// The aliases that pointed at it.
    pub aliases: Vec<String>,
    /// Rows that were not deleted.
    pub rows: u64,
    /// The number that it shares with its clones, by which an erasure finds it under any name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub family: Option<vicinal_types::CollectionId>,
    /// If it was restored: a mark of the [`Descent`] of its source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ancestor: Option<String>,
    /// In Base64.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    cursor: String,
    schema_version: u32,
    next_column: u32,
    #[serde(default, skip_serializing_if = "CatalogueNotes::is_unset")]
    notes: CatalogueNotes,
    /// The manifest of its shard, or null if it has several.
    #[serde(default, skip_serializing_if = "serde_json::Value::is_null")]
    state: serde_json::Value,
    /// Its shards, if it has several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    shards: Vec<SnapshotShard>,
}

/// One of several shards in a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SnapshotShard {
    slots: SlotRange,
    /// Its manifest.
    state: serde_json::Value,
}

/// A collection at one moment: its files stay readable while this lives, whatever
/// is written, compacted or dropped meanwhile.
pub struct Pinned {
    /// The collection's metadata.
    pub collection: SnapshotCollection,
    /// Its files.
    pub files: Vec<PinnedFile>,
}

/// A file of a [`Pinned`] collection.
pub struct PinnedFile {
    /// Its name, unique among those of the collection.
    pub name: String,
    source: Source,
}

/// Where a pinned file is.
enum Source {
    Here { file: SectionFile, suspect: Suspect, background: Arc<Background> },
    There(RemoteFile),
    Store { tiers: Arc<Tiers>, pack: StoredPack, _hold: Hold },
}

/// One shard of a [`Pinned`] collection.
struct ShardPin {
    slots: SlotRange,
    /// Its manifest.
    state: serde_json::Value,
    rows: u64,
    files: Vec<PinnedFile>,
}

impl ShardPin {
    /// The pin of a replica on this node.
    fn of(slots: SlotRange, pinned: PinnedShard, collection: &CollectionHandle) -> Result<Self> {
        let background = collection.engine.background();
        let tiers = background.tiers();
        let named = |(name, file): (String, SectionFile)| {
            let suspect = Suspect { collection: collection.id, file: name.clone(), checked: None };
            let source = Source::Here { file, suspect, background: Arc::clone(background) };
            PinnedFile { name: file_name(slots, name), source }
        };
        let files = pinned.files.into_iter().map(named).collect();
        Self { slots, state: pinned.state, rows: pinned.rows, files }.with_packs(tiers)
    }

    /// Adds the packs that its manifest names to its files.
    fn with_packs(mut self, tiers: &Arc<Tiers>) -> Result<Self> {
        for pack in packs_of_state(&self.state)? {
            let (name, _hold) = (pack_file_name(&pack), tiers.hold(&pack.name));
            let source = Source::Store { tiers: Arc::clone(tiers), pack, _hold };
            self.files.push(PinnedFile { name, source });
        }
        Ok(self)
    }
}

impl SnapshotCollection {
    /// The original's feed goes on from exactly its rows with this. Empty if it has none.
    pub fn cursor(&self) -> Vec<u8> {
        BASE64_STANDARD.decode(&self.cursor).unwrap_or_default()
    }

    /// The notes that it had.
    pub fn notes(&self) -> &CatalogueNotes {
        &self.notes
    }

    /// The feature that a program needs to restore it, if any.
    pub fn needs(&self) -> Option<Feature> {
        let declared = declaration::needs(&self.spec);
        if declared.is_some_and(|declared| declared.is_later_than(document::NOTES)) {
            return declared;
        }
        if !self.notes.is_unset() {
            return Some(document::NOTES);
        }
        if declared == Some(document::SCALING) || declared == Some(document::POSTINGS) {
            return declared;
        }
        if declared == Some(FAR) || self.states().iter().any(|(_, state)| is_of_far_segments(state))
        {
            return Some(FAR);
        }
        if self.has_long_texts() {
            return Some(LONG_TEXTS);
        }
        if self.states().into_iter().any(|(_, state)| is_of_replicas(state)) {
            return Some(CLUSTER);
        }
        declared
    }

    /// The packs of its far segments. A restore puts them into the store, and not on the disk.
    ///
    /// # Errors
    /// `Corrupt` or `Invalid` if the snapshot is malformed.
    pub fn packs(&self) -> Result<Vec<StoredPack>> {
        let packs = self.states().into_iter().map(|(_, state)| packs_of_state(state));
        Ok(packs.collect::<Result<Vec<_>>>()?.concat())
    }

    fn has_long_texts(&self) -> bool {
        self.states().into_iter().any(|(_, state)| is_of_long_texts(state))
    }

    /// The slots and the manifest of each shard.
    fn states(&self) -> Vec<(SlotRange, &serde_json::Value)> {
        if self.shards.is_empty() {
            return vec![(SlotRange::ALL, &self.state)];
        }
        self.shards.iter().map(|shard| (shard.slots, &shard.state)).collect()
    }
}

/// The name of a shard's file within its collection. Shards number their files alike.
fn file_name(slots: SlotRange, name: String) -> String {
    if slots == SlotRange::ALL { name } else { format!("{}/{name}", slots.first()) }
}

/// The name of a pack among the files of its collection.
fn pack_file_name(pack: &StoredPack) -> String {
    format!("{}.pack", pack.name)
}

impl PinnedFile {
    /// Its length.
    pub fn bytes_len(&self) -> u64 {
        match &self.source {
            Source::Here { file, .. } => file.bytes_len(),
            Source::There(file) => file.info.bytes,
            Source::Store { pack, .. } => pack.bytes,
        }
    }

    /// Its SHA-256 in hex, if that is known without reading it. So it is for a pack.
    pub fn sha256(&self) -> Option<&str> {
        match &self.source {
            Source::Here { .. } | Source::There(_) => None,
            Source::Store { pack, .. } => Some(&pack.sha256),
        }
    }

    /// Its bytes in parts, with the errors of [`read`](Self::read). Only a few parts of a pack are
    /// in memory at once, and its damage may show only after the last one.
    pub fn parts<'a>(&'a self, cancel: &'a Cancel) -> Box<dyn Iterator<Item = Result<Bytes>> + 'a> {
        match &self.source {
            Source::Here { .. } | Source::There(_) => Box::new(std::iter::once(self.read(cancel))),
            Source::Store { tiers, pack, .. } => Box::new(tiers.stream(pack, cancel)),
        }
    }

    /// Its bytes, checked for damage. A file of another node is fetched first, and takes room on
    /// this node's disk while the bytes live. A pack is read into memory. Damage starts a repair.
    ///
    /// # Errors
    /// `Corrupt` naming the file and what is wrong with it. `Unavailable` if its node or the store
    /// does not give it, `Exhausted` if the disk has no room for it.
    pub fn read(&self, cancel: &Cancel) -> Result<Bytes> {
        match &self.source {
            Source::Here { file, suspect, background } => {
                file.verify_all().inspect_err(|_| background.checks().suspect(suspect.clone()))?;
                Ok(file.bytes())
            }
            Source::There(file) => file.read(cancel),
            Source::Store { .. } => {
                Ok(self.parts(cancel).collect::<Result<Vec<_>>>()?.concat().into())
            }
        }
    }
}

impl CollectionHandle {
    /// Says whether the collection is known to be dropped, for work on it that has failed. It first
    /// asks the cluster, since another node may have removed its files already. This blocks.
    pub fn was_dropped(&self) -> bool {
        self.engine.catch_up().is_ok()
            && self.engine.catalogue().read(|state| state.entry(self.id).is_err())
    }

    /// Tells erasures of a snapshot. Keep the notice from before the pin until the snapshot is listed.
    /// None if the collection was dropped.
    pub fn announce_snapshot(&self) -> Option<SnapshotNotice> {
        let family = self.live().ok()?.entry.family(self.id);
        Some(self.engine.branches().announce_snapshot(family))
    }

    /// Pins the collection as it is now, including every write acknowledged before the call. Waits
    /// until those writes are in files. New writes continue meanwhile, and each shard may have
    /// more or fewer of them.
    ///
    /// # Errors
    /// `NotFound` if it was dropped, `Corrupt` if rows of it are damaged,
    /// `Unavailable` if a shard has no replica that is up to date,
    /// `Deadline` or `Cancelled` when `cancel` says so.
    pub fn pin(&self, cancel: &Cancel) -> Result<Pinned> {
        loop {
            let live = self.live()?;
            let pinned = self.pin_shards(&live, cancel);
            self.engine.catalogue().await_names();
            // Each repetition needs another split, so they end.
            if self.live()?.info.shard_count == live.info.shard_count {
                return pinned;
            }
        }
    }

    fn pin_shards(&self, live: &LiveCollection, cancel: &Cancel) -> Result<Pinned> {
        let pins = if self.engine.cluster().peers.is_in_cluster() {
            self.pin_replicas(live.places().len(), cancel)?
        } else {
            live.shards.view(false)?;
            self.seal_all(&live.shards, cancel)?;
            let pin =
                |of: &Member| ShardPin::of(of.slots, live.shards.shard(of)?.files().pin()?, self);
            live.shards.members().iter().map(pin).collect::<Result<_>>()?
        };
        let (mut rows, mut shards, mut files) = (0, Vec::new(), Vec::new());
        for (mut pin, place) in pins.into_iter().zip(live.places()) {
            if take_splits(&mut pin.state) != place.splits as usize {
                return Err(Error::unavailable(format!(
                    "shard {} is splitting; retry",
                    place.group
                )));
            }
            rows += pin.rows;
            shards.push(SnapshotShard { slots: pin.slots, state: pin.state });
            files.extend(pin.files);
        }
        let marks = shards.iter().map(|of| Ok((of.slots, FeedMark::of_state(&of.state)?)));
        let marks = marks.collect::<Result<_>>()?;
        let only = shards.pop_if(|shard| shard.slots == SlotRange::ALL);
        // Read the declaration after the files, so that it knows every column of their rows.
        let catalogue = self.engine.catalogue();
        let entry = catalogue.read(|state| state.entry(live.info.id).cloned())?;
        let (spec, schema_version, next_column) = entry.declaration();
        // Splits that are under way are left out.
        let shard_count = u32::try_from(live.places().len()).expect("shards are few");
        // It keeps the name that it was asked for by, even if it was renamed meanwhile.
        let spec = CollectionSpec { name: self.spec.name.clone(), shards: shard_count, ..spec };
        let declared = Collection { schema_version, spec: spec.clone(), ..(*live.info).clone() };
        let cursor = FeedCursor::new(&self.engine, &declared, marks);
        let collection = SnapshotCollection {
            cursor: BASE64_STANDARD.encode(cursor.encode()),
            aliases: catalogue.names().aliases_of(live.info.id),
            family: Some(entry.family(live.info.id)),
            ancestor: entry.restored.as_ref().and_then(descent::ancestor),
            rows,
            state: only.map(|only| only.state).unwrap_or_default(),
            shards,
            database: self.database.clone(),
            spec,
            schema_version,
            next_column,
            notes: entry.notes.clone(),
        };
        Ok(Pinned { collection, files })
    }
}
