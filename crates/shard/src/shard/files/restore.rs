//! From staged files to a shard: the last steps of a restore.
//!
//! The order of the steps makes a crash harmless at any point:
//! 1. the files are written into a folder of their own and made durable, a
//!    manifest that names them last;
//! 2. a command of the catalogue creates the collection and names the folder;
//! 3. applying it moves the files into the directory of the new group and makes
//!    that durable;
//! 4. a manifest there names them, for the new collection;
//! 5. the folder is removed.
//!
//! A crash before step 2 is durable leaves an unreferenced folder, which the next start removes.
//! After that, every start repeats steps 3 to 5 until step 4 has happened.

use super::folder::remove_folder;
use super::load::{open_segment, open_state};
use super::manifest::{Body, SegmentEntry, counter_of, file_name};
use crate::transfers::unusable;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use vicinal_segment::SealedView;
use vicinal_storage::{Disk, LogPosition, ManifestStore};
use vicinal_tier::StoredPack;
use vicinal_types::{CollectionId, Error, Result, Schema, ShardId};

/// A segment of a snapshot, which is read without a shard and without its indexes.
#[derive(Clone)]
pub struct StagedSegment(SegmentEntry);

impl StagedSegment {
    /// Those of a shard's state.
    ///
    /// # Errors
    /// As [`staged_names`].
    pub fn all(state: &serde_json::Value) -> Result<Vec<Self>> {
        let bare = |mut entry: SegmentEntry| {
            (entry.indexes, entry.scalar_indexes, entry.postings) = Default::default();
            Self(entry)
        };
        Ok(decode_state(state, Path::new("a snapshot"))?.segments.into_iter().map(bare).collect())
    }

    /// The names of its files.
    pub fn names(&self) -> impl Iterator<Item = String> {
        self.0.files().map(|(kind, file)| file_name(kind, file))
    }

    /// Its pack, if it is far. A copy may take its place.
    pub fn pack(&mut self) -> Option<&mut StoredPack> {
        self.0.pack.as_mut()
    }

    /// Opens its files in a folder.
    ///
    /// # Errors
    /// `Corrupt` naming what is wrong.
    pub fn open(&mut self, disk: &dyn Disk, dir: &Path, schema: &Schema) -> Result<SealedView> {
        Ok(open_segment(disk, (ShardId::default(), dir), schema, &mut self.0)?.view)
    }
}

/// The names of the files that a shard's state needs, and the position up to which they hold every
/// write.
///
/// # Errors
/// `Corrupt` if the value is not a shard's state, `Invalid` if a newer program wrote it.
pub fn staged_names(
    state: &serde_json::Value,
    dir: &Path,
) -> Result<(BTreeSet<String>, LogPosition)> {
    let body = decode_state(state, dir)?;
    body.check_numbers()?;
    Ok((body.files().into_iter().map(|(name, _)| name).collect(), body.applied()))
}

/// Whether a shard's state shows that it had replicas. Earlier releases cannot restore it.
pub fn is_of_replicas(state: &serde_json::Value) -> bool {
    decode_state(state, Path::new("a snapshot")).is_ok_and(|body| {
        let has_foreign_file = body.files().iter().any(|(_, file)| counter_of(*file) != *file);
        has_foreign_file || body != body.clone().without_replicas()
    })
}

/// Whether a shard's state shows that it has had long texts.
pub fn is_of_long_texts(state: &serde_json::Value) -> bool {
    decode_state(state, Path::new("a snapshot")).is_ok_and(|body| body.needs.has_long_texts)
}

/// Whether a shard's state has far segments, or was about to get one.
pub fn is_of_far_segments(state: &serde_json::Value) -> bool {
    decode_state(state, Path::new("a snapshot")).is_ok_and(|body| body.needs.is_far)
}

/// The packs that a shard's state names.
///
/// # Errors
/// As [`staged_names`].
pub fn packs_of_state(state: &serde_json::Value) -> Result<Vec<StoredPack>> {
    Ok(decode_state(state, Path::new("a snapshot"))?.packs().cloned().collect())
}

/// A shard's state with a copy in place of each pack.
///
/// # Errors
/// As [`staged_names`], and those of `copy_of`.
pub fn with_copied_packs(
    state: &serde_json::Value,
    copy_of: &dyn Fn(&StoredPack) -> Result<StoredPack>,
) -> Result<serde_json::Value> {
    let mut body = decode_state(state, Path::new("a snapshot"))?;
    for pack in body.segments.iter_mut().filter_map(|entry| entry.pack.as_mut()) {
        *pack = copy_of(pack)?;
    }
    Ok(serde_json::to_value(&body).expect("numbers and lists are always JSON"))
}

/// Checks that the staged files fully match the state, and makes them durable.
///
/// # Errors
/// `Corrupt` naming what is wrong.
pub fn check_staged(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    schema: &Schema,
    state: &serde_json::Value,
) -> Result<()> {
    let mut body = decode_state(state, dir)?.without_replicas();
    // An earlier release copies this field into a snapshot, but not its files.
    body.past = None;
    let mut opened = body.clone();
    // The files belong to no shard yet.
    let damaged = open_state(&**disk, (ShardId::default(), dir), schema, &mut opened).damaged;
    if !damaged.is_empty() {
        return Err(Error::corrupt(damaged.join("; ")));
    }
    if opened != body {
        return Err(Error::corrupt(
            "an index of the snapshot, or its outcomes of requests, is not what its manifest says or could not be read; the server's log names the file and the cause",
        ));
    }
    disk.sync_dir(dir).map_err(|error| unusable(dir, error))?;
    let (mut store, _) = ManifestStore::open(Arc::clone(disk), dir)?;
    store.commit(&body.encode())?;
    Ok(())
}

/// Moves staged files into the directory of their group, if that has not been
/// done before.
///
/// # Errors
/// `Corrupt` if files are gone, `Unavailable` if they cannot be moved now.
pub fn install(
    disk: &Arc<dyn Disk>,
    staged: &Path,
    dir: &Path,
    collection: CollectionId,
) -> Result<()> {
    let (mut store, document) = ManifestStore::open(Arc::clone(disk), dir)?;
    if document.is_none() {
        let mut body = staged_body(disk, staged)?;
        body.collection = collection;
        move_files(&**disk, staged, dir, &body)?;
        if vicinal_storage::Bug::StageRemovedEarly.is_on(&**disk) {
            disk.remove_dir_all(staged).map_err(|error| unusable(staged, error))?;
        }
        store.commit(&body.encode())?;
    }
    if disk.exists(staged).map_err(|error| unusable(staged, error))? {
        remove_folder(&**disk, staged);
    }
    Ok(())
}

impl Body {
    /// The manifest for a restored shard, which begins alone whatever its origin was.
    pub(super) fn without_replicas(mut self) -> Self {
        (self.fence, self.layout) = (None, None);
        let has_packs = self.packs().next().is_some();
        self.needs.is_far = has_packs;
        self
    }
}

fn move_files(disk: &dyn Disk, staged: &Path, dir: &Path, body: &Body) -> Result<()> {
    for name in body.file_names() {
        let (from, to) = (staged.join(&name), dir.join(&name));
        let moved = match disk.exists(&from) {
            Ok(true) => disk.rename(&from, &to).map(|()| true),
            // An earlier start moved it before it was stopped.
            Ok(false) => disk.exists(&to),
            Err(error) => Err(error),
        };
        if !moved.map_err(|error| unusable(&from, error))? {
            let from = from.display();
            return Err(Error::corrupt(format!(
                "restored file {from} is gone; drop the collection and restore it again"
            )));
        }
    }
    if vicinal_storage::Bug::MovesNotSynced.is_on(disk) {
        return Ok(());
    }
    disk.sync_dir(dir).map_err(|error| unusable(dir, error))
}

fn staged_body(disk: &Arc<dyn Disk>, staged: &Path) -> Result<Body> {
    let gone = || {
        let staged = staged.display();
        Error::corrupt(format!(
            "the restored files in {staged} are gone; drop the collection and restore it again"
        ))
    };
    if !disk.exists(staged).map_err(|error| unusable(staged, error))? {
        return Err(gone());
    }
    let (_, document) = ManifestStore::open(Arc::clone(disk), staged)?;
    Body::decode(&document.ok_or_else(gone)?, staged)
}

pub(crate) fn decode_state(state: &serde_json::Value, dir: &Path) -> Result<Body> {
    let document = serde_json::to_vec(state).expect("a value of JSON is JSON");
    Body::decode(&document, dir)
}
