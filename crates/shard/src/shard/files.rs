//! The files of a shard and the manifest that names them.

mod branch;
mod contents;
mod damage;
mod feed;
mod folder;
mod fork;
mod id_range;
mod index_entry;
mod last_schema;
mod layout;
mod lending;
mod lineage;
mod load;
mod manifest;
mod past;
mod pins;
mod planted_bugs;
mod remote;
mod restore;
mod retired;
mod verification;

pub use branch::{Branch, Moment, Reversal, Step, Undone};
pub use feed::{FeedMark, ListedChange, Listing, ListingScope};
pub(crate) use folder::{SEED_DIRECTORY, remove_folder};
pub(crate) use fork::ChildState;
pub use fork::{fork_folder, has_manifest, take_splits, write_empty_manifest};
pub(crate) use id_range::IdRange;
pub(crate) use index_entry::{FarLedger, IndexEntry};
pub use last_schema::{LoggedSchema, last_schema};
pub(crate) use layout::{Layout, MergeStep, digest, digest_of};
pub(crate) use lending::Described;
pub use lineage::{Lineage, PassedSplit};
pub(crate) use load::{is_damage, open_state, remove_leftovers};
pub use manifest::applied;
pub(crate) use manifest::{
    Body, COUNTER_BITS, FileKind, Manifest, MovedRun, SegmentEntry, TombstonesEntry, is_index,
};
pub(crate) use past::{Addition, Ended};
pub use past::{PastFigures, ShardErasure};
pub use pins::PinnedShard;
pub(crate) use planted_bugs::misopen;
pub use remote::{RemotePin, RemoteShard};
pub(crate) use restore::decode_state;
pub use restore::{
    StagedSegment, check_staged, install, is_of_far_segments, is_of_long_texts, is_of_replicas,
    packs_of_state, staged_names, with_copied_packs,
};
pub use verification::ShardFiles;

use super::base::Base;
use super::{Settings, ShardLog, ShardOptions};
use lending::Lent;
use manifest::file_path;
use parking_lot::{Mutex, MutexGuard, RwLock};
use retired::Retired;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;
use vicinal_storage::{Disk, LogPosition};
use vicinal_tier::StoredPack;
use vicinal_types::{Error, Result, SegmentId};

/// The folder of a shard: its manifest, and the files that come into it and leave it.
pub struct Files {
    base: Arc<Base>,
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    log: ShardLog,
    /// See [`lock_sealing`](Self::lock_sealing). Rank 0.
    sealing: Mutex<()>,
    /// Guards the manifest and its file, rank 1: held while a manifest is written, never while the
    /// state is locked.
    manifest: Mutex<Manifest>,
    /// Those of the manifest. Rank: a leaf.
    past_figures: Mutex<PastFigures>,
    /// Shared while a listing is made, and taken by an erasure to replace files of the past. Rank: between
    /// 0 and 1.
    listing: RwLock<()>,
    /// Long listings of changes, each with its last use. Rank: a leaf.
    listings: Mutex<Vec<(Instant, Arc<Listing>)>>,
    /// When and why the last flush failed; cleared by one that succeeds. Rank: a leaf.
    flush_failure: Mutex<Option<(Instant, String)>>,
    /// Files that merges replaced. Rank: a leaf.
    retired: Mutex<Vec<Retired>>,
    /// Files that other nodes may fetch. Rank: a leaf.
    lent: Mutex<Lent>,
    /// Files that a seed needs, whatever the manifest says. Held while files are removed. Rank: a
    /// leaf.
    spared: Mutex<BTreeSet<PathBuf>>,
}

impl Files {
    /// `staged` names the files of a seed that is staged.
    pub(super) fn new(
        base: Arc<Base>,
        options: ShardOptions,
        manifest: Manifest,
        staged: &[String],
    ) -> Self {
        let ShardOptions { disk, dir, log, .. } = options;
        Self {
            past_figures: Mutex::new(PastFigures::of(&manifest.body, base.clock.unix_micros())),
            spared: Mutex::new(staged.iter().map(|name| dir.join(name)).collect()),
            base,
            disk,
            dir,
            log,
            sealing: Mutex::default(),
            manifest: Mutex::new(manifest),
            flush_failure: Mutex::default(),
            retired: Mutex::default(),
            listing: RwLock::default(),
            listings: Mutex::default(),
            lent: Mutex::default(),
        }
    }

    /// The file system, for a seed that is staged beside these files.
    pub(crate) fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(crate) fn path(&self, kind: FileKind, file: u64) -> PathBuf {
        file_path(&self.dir, kind, file)
    }

    /// Whether the files of segments are in memory instead of mapped.
    pub fn are_read_whole(&self) -> bool {
        self.disk.holds_files()
    }

    /// The lock that is held while the set of sealed segments changes. A flush holds it from
    /// reading the state until it updates the state, because its tombstones refer to the segments
    /// that it saw. A merge holds it while it swaps in its segment.
    pub(crate) fn lock_sealing(&self) -> MutexGuard<'_, ()> {
        self.sealing.lock()
    }

    /// Reads from the current manifest.
    pub(crate) fn manifest<T>(&self, read: impl FnOnce(&Body) -> T) -> T {
        read(&self.manifest.lock().body)
    }

    /// Checks the manifest's files, and returns their bytes.
    pub(crate) fn reread_manifest(&self) -> Result<u64> {
        self.manifest.lock().store.reread()
    }

    /// The packs of the far segments that the manifest names.
    pub fn packs(&self) -> Vec<StoredPack> {
        self.manifest(|body| body.packs().cloned().collect())
    }

    /// Edits a copy of the manifest, and makes it the durable one.
    pub(crate) fn commit<T>(&self, edit: impl FnOnce(&mut Body) -> T) -> Result<T> {
        let mut manifest = self.manifest.lock();
        let mut body = manifest.body.clone();
        let edited = edit(&mut body);
        manifest.commit(body)?;
        Ok(edited)
    }

    /// Like [`commit`](Self::commit), for one segment. Does nothing if a merge has replaced it.
    pub(crate) fn commit_segment<T>(
        &self,
        segment: SegmentId,
        edit: impl FnOnce(&mut SegmentEntry) -> T,
    ) -> Result<Option<T>> {
        let mut manifest = self.manifest.lock();
        let mut body = manifest.body.clone();
        let Some(edited) = body.segment(segment).map(edit) else { return Ok(None) };
        manifest.commit(body)?;
        Ok(Some(edited))
    }

    /// Commits the manifest of a seed as the last one. Jobs that still run can then commit nothing,
    /// and take no file number that the next shard in this folder will give.
    pub(crate) fn hand_over(&self, mut body: Body) -> Result<()> {
        let mut manifest = self.manifest.lock();
        body.next_file = body.next_file.max(manifest.body.next_file);
        let committed = manifest.store.commit(&body.encode());
        manifest.store.close("a seed has replaced this shard");
        manifest.body.next_file += 1 << (COUNTER_BITS - 1);
        committed?;
        Ok(())
    }

    /// Fails if the manifest can no longer be written, so that no useless files are made.
    pub fn check_manifest(&self) -> Result<()> {
        match self.manifest.lock().store.failure() {
            None => Ok(()),
            Some(reason) => Err(Error::unavailable(format!(
                "the manifest of group {} failed and takes nothing until a restart: {reason}",
                self.base.group
            ))),
        }
    }

    /// The settings for files that replace some of the manifest's.
    pub(crate) fn durable_settings(&self) -> Arc<Settings> {
        let fence = self.manifest.lock().body.fence.clone();
        self.base.settings_behind(fence.as_ref())
    }

    /// Tells the log that the files hold every write up to a position.
    pub(crate) fn report_durable(&self, position: LogPosition) {
        (self.log.on_durable)(position);
    }

    /// Notes how a flush has ended, and when.
    pub(crate) fn note_flush(&self, outcome: Result<()>, now: Instant) {
        *self.flush_failure.lock() = outcome.err().map(|error| (now, error.to_string()));
    }

    /// When the last flush failed, if it did.
    pub(crate) fn flush_failed_at(&self) -> Option<Instant> {
        self.flush_failure.lock().as_ref().map(|(at, _)| *at)
    }

    /// Why the last flush failed, if it did.
    pub fn flush_failure(&self) -> Option<String> {
        self.flush_failure.lock().as_ref().map(|(_, reason)| reason.clone())
    }

    /// Forgets an earlier failure, so the next flush is tried at once and any failure seen
    /// afterwards is new.
    pub fn forget_flush_failure(&self) {
        *self.flush_failure.lock() = None;
    }
}
