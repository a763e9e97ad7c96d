//! Loading the files that a manifest names, and removing the others.

use super::folder::{INCOMING_DIRECTORY, SEED_DIRECTORY, remove_folder};
use super::manifest::{Body, FileKind, SegmentEntry, file_path};
use crate::shard::write::{RequestWindow, SealedState, State};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_index::Index;
use vicinal_segment::{
    BuiltIndex, ScalarIndexes, SealedView, SegmentFile, StoredPostings, VectorPart, read_tombstones,
};
use vicinal_storage::{Disk, SectionFile, advise_scattered};
use vicinal_types::{Error, ErrorKind, Result, ShardId};

pub(crate) fn open_state(
    disk: &dyn Disk,
    (shard, dir): (ShardId, &Path),
    schema: &vicinal_types::Schema,
    body: &mut Body,
) -> State {
    let mut sealed = Vec::new();
    let mut damaged = Vec::new();
    for entry in &mut body.segments {
        match open_segment(disk, (shard, dir), schema, entry) {
            Ok(segment) => sealed.push(segment),
            Err(error) => {
                let reason = entry.loss(&error);
                tracing::error!(directory = %dir.display(), "{reason}");
                damaged.push(reason);
            }
        }
    }
    let requests = open_requests(disk, dir, body).unwrap_or_else(|error| {
        damaged.push(format!("the outcomes of recent requests are missing: {error}"));
        RequestWindow::default()
    });
    let growing = body.layout.as_ref().map_or(body.next_segment, |layout| layout.growing);
    let mut state = State::new(shard, sealed, damaged, requests, body.applied(), growing);
    state.find_proxies(schema);
    state.splits.clone_from(&body.splits);
    state.flushed_write_micros = body.written_micros;
    state
}

/// The outcomes of recent requests. Rows do not depend on them, so a damaged file is reported and
/// skipped.
///
/// # Errors
/// If the disk fails in a way that may be temporary.
fn open_requests(disk: &dyn Disk, dir: &Path, body: &mut Body) -> Result<RequestWindow> {
    let Some(file) = body.requests_file else { return Ok(RequestWindow::default()) };
    let path = file_path(dir, FileKind::Requests, file);
    let read = RequestWindow::read(disk, &path, file);
    if let Err(error) = &read
        && is_damage(disk, std::slice::from_ref(&path), error)
    {
        tracing::error!(
            directory = %dir.display(),
            "writes that were answered before this start are done again if they are repeated with their request ids, since the outcomes of recent requests are missing: {error}"
        );
        body.requests_file = None;
        return Ok(RequestWindow::default());
    }
    read
}

pub(crate) fn open_segment(
    disk: &dyn Disk,
    (shard, dir): (ShardId, &Path),
    schema: &vicinal_types::Schema,
    entry: &mut SegmentEntry,
) -> Result<SealedState> {
    let path = file_path(dir, FileKind::Rows, entry.file);
    let sealed =
        SegmentFile::open(disk, (&path, entry.file), (shard, entry.id), schema, entry.pack_name())?;
    if sealed.rows.len() != entry.rows {
        let (found, expected) = (sealed.rows.len(), entry.rows);
        let path = path.display();
        return Err(Error::corrupt(format!("{path} has {found} rows instead of {expected}")));
    }
    let tombstones = match &entry.tombstones {
        Some(entry) => {
            let path = file_path(dir, FileKind::Tombstones, entry.file);
            read_tombstones(disk, &path, entry.file, sealed.rows.len())?
        }
        None => Vec::new(),
    };
    entry.far_ledgers.iter().for_each(|ledger| ledger.restore(&sealed));
    let indexes = open_indexes(disk, dir, &sealed, entry);
    let scalar_indexes = open_scalar_indexes(disk, dir, &sealed, schema, entry);
    open_postings(disk, dir, &sealed, entry);
    let mut view = SealedView {
        file: Arc::new(sealed),
        indexes,
        scalar_indexes,
        choices: entry.choices.as_slice().into(),
        live: None,
        deleted_count: 0,
        retained: None,
        succession: None,
    };
    for tombstone in &tombstones {
        if !view.is_live(tombstone.row) {
            let row = tombstone.row;
            return Err(Error::corrupt(format!(
                "row {row} of {} has two tombstones",
                path.display()
            )));
        }
        view.delete(tombstone.row);
    }
    let moved = Vec::from_iter(entry.moved.iter().map(|run| run.rows.clone()));
    if moved.iter().any(|run| run.end > entry.rows) {
        return Err(Error::corrupt(format!("{} lacks rows that have moved", path.display())));
    }
    moved.iter().for_each(|run| view.hide(run.clone()));
    Ok(SealedState { view, tombstones, digest: entry.digest, moved })
}

/// The indexes of a segment. If one is damaged, the segment is scanned until it is rebuilt.
fn open_indexes(
    disk: &dyn Disk,
    dir: &Path,
    sealed: &SegmentFile,
    entry: &mut SegmentEntry,
) -> Vec<Arc<BuiltIndex>> {
    let mut indexes = Vec::new();
    entry.indexes.retain(|index| {
        let path = file_path(dir, FileKind::Index, index.file);
        // The column was dropped. Its index file is removed together with the segment.
        let Some(part) = sealed.rows.vectors(index.column) else { return true };
        let opened = open_index(disk, &path, index.file, part);
        match opened {
            Ok((opened, file_bytes)) => {
                indexes.push(Arc::new(index.built(opened, file_bytes)));
                true
            }
            Err(error) => {
                tracing::warn!("index file {} is rebuilt: {error}", path.display());
                false
            }
        }
    });
    indexes
}

/// The indexes of a segment's scalar columns. If the file is damaged, the columns are read until it
/// is rebuilt.
fn open_scalar_indexes(
    disk: &dyn Disk,
    dir: &Path,
    sealed: &SegmentFile,
    schema: &vicinal_types::Schema,
    entry: &mut SegmentEntry,
) -> Arc<ScalarIndexes> {
    let Some(file) = entry.scalar_indexes else { return Arc::default() };
    let path = file_path(dir, FileKind::ScalarIndexes, file);
    let opened = ScalarIndexes::open(disk, &path, file, &sealed.rows, schema);
    Arc::new(opened.unwrap_or_else(|error| {
        tracing::warn!("the scalar indexes in {} are rebuilt: {error}", path.display());
        entry.scalar_indexes = None;
        ScalarIndexes::default()
    }))
}

/// The postings of a segment. If a file is damaged, searches analyse the rows until it is rebuilt.
fn open_postings(disk: &dyn Disk, dir: &Path, sealed: &SegmentFile, entry: &mut SegmentEntry) {
    entry.postings.retain(|(index, file)| {
        let path = file_path(dir, FileKind::Postings, *file);
        StoredPostings::open(disk, &path, *file, sealed.rows.len())
            .map(|stored| sealed.postings.store(*index, stored))
            .inspect_err(|error| tracing::warn!("{} is rebuilt: {error}", path.display()))
            .is_ok()
    });
}

/// Opens an index file over the vectors it was built for.
///
/// # Errors
/// `Corrupt` naming what is wrong with it.
pub(crate) fn open_index(
    disk: &dyn Disk,
    path: &Path,
    file: u64,
    part: &VectorPart,
) -> Result<(Index, u64)> {
    let file = SectionFile::open(disk, path, file).map_err(Error::from)?;
    let mut read = |kind: u32| {
        let section = file.has_section(kind).then(|| file.section(kind)).transpose()?;
        Ok(section.map(|section| (section.version, section.bytes)))
    };
    let index = Index::open(&mut read, &part.vectors).map_err(Error::from)?;
    if let Some(Err(error)) = index.scattered().map(|bytes| advise_scattered(bytes)) {
        tracing::warn!("reads of {} take more than their pages: {error}", path.display());
    }
    Ok((index, file.bytes_len()))
}

/// Removes files that no manifest names. A crash leaves them between writing and naming a file, or
/// between replacing and removing it. A failure to remove one is harmless, and the next start tries
/// again.
pub(crate) fn remove_leftovers(disk: &dyn Disk, dir: &Path, named: &[String]) {
    if vicinal_storage::Bug::LeftoversKept.is_on(disk) {
        return;
    }
    let names = disk.list(dir).unwrap_or_else(|error| {
        tracing::warn!("leftovers in {} are not looked for: {error}", dir.display());
        Vec::new()
    });
    for name in names {
        if name == INCOMING_DIRECTORY {
            remove_folder(disk, &dir.join(name));
        } else if !name.starts_with("MANIFEST") && name != SEED_DIRECTORY && !named.contains(&name)
        {
            let path = dir.join(name);
            if let Err(error) = disk.remove(&path) {
                tracing::warn!("leftover {} stays for now: {error}", path.display());
            }
        }
    }
}

/// Whether files are damaged or missing. Other read errors may be a temporary disk fault or a lack
/// of permission.
pub(crate) fn is_damage(disk: &dyn Disk, paths: &[PathBuf], error: &Error) -> bool {
    let is_missing = |path: &PathBuf| disk.exists(path).is_ok_and(|exists| !exists);
    error.kind() == ErrorKind::Corrupt || paths.iter().any(is_missing)
}
