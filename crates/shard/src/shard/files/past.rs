//! Writes the past, tells of it, and lets it go.
//!
//! A flush or a merge names its part of the past in the manifest edit that it makes anyway. A file is
//! removed only after a manifest has moved the horizon beyond it, unless the disk is full.

mod erasure;

pub use erasure::ShardErasure;

use super::Files;
use super::manifest::{Body, Cause, FileKind, NotesEntry, Past, PastSegment};
use crate::shard::write::{WriteNote, read_notes, write_notes};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::PathBuf;
use vicinal_segment::{
    Dropped, Rows, SegmentFile, SegmentPart, Tombstone, Written, write_segment, write_tombstones,
};
use vicinal_storage::{Bug, SectionFile};
use vicinal_types::{Error, ErrorKind, Result, Schema};

/// The size and the reach of a shard's past.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct PastFigures {
    /// The size of its files.
    pub bytes: u64,
    /// The first log index in reach.
    #[serde(default)]
    pub horizon: u64,
    /// The earliest moment in reach. 0 if all is.
    pub earliest_micros: u64,
    /// When its oldest part was flushed.
    pub oldest_micros: Option<u64>,
    /// Whether it last lost a part for lack of room, or for damage.
    pub is_cut_short: bool,
    /// The first log index that the feed reaches. An erasure does not move it.
    #[serde(skip)]
    pub feed_horizon: u64,
    /// The same as a moment.
    #[serde(skip)]
    pub feed_earliest_micros: u64,
}

/// What a flush or a merge adds to the past. No manifest names it yet.
#[derive(Default)]
pub(crate) struct Addition {
    pub(crate) segments: Vec<PastSegment>,
    notes: Option<NotesEntry>,
    /// The horizon has to move up to here, because something could not be kept.
    lost: u64,
    /// The new files.
    pub(crate) paths: Vec<PathBuf>,
}

impl PastFigures {
    pub(super) fn of(body: &Body, now_micros: u64) -> Self {
        let past = body.past_or_new(now_micros);
        Self {
            bytes: past.bytes(),
            horizon: past.undo_horizon(),
            earliest_micros: past.undo_earliest_micros(),
            feed_horizon: past.horizon,
            feed_earliest_micros: past.earliest_micros,
            oldest_micros: past.notes.iter().map(|of| of.flushed_micros).min(),
            is_cut_short: past.is_cut_short,
        }
    }
}

impl Files {
    /// The figures of the past. It never waits for the disk.
    pub fn past_figures(&self) -> PastFigures {
        *self.past_figures.lock()
    }

    /// The last `count` writes that may well have been slips, or else those of some times. The latest is first.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn listed_writes(
        &self,
        count: usize,
        times: Option<&BTreeSet<u64>>,
    ) -> Result<Vec<WriteNote>> {
        let add = |listed: &mut Vec<WriteNote>, notes: &[WriteNote]| {
            // A flush may have come in between.
            let end = listed.last().map_or(u64::MAX, |note| note.index);
            let is_wanted =
                |of: &&WriteNote| times.map_or(of.is_listed(), |all| all.contains(&of.micros));
            listed.extend(
                notes
                    .iter()
                    .rev()
                    .filter(is_wanted)
                    .filter(|of| of.index < end)
                    .take(count - listed.len()),
            );
        };
        let mut listed = Vec::new();
        add(&mut listed, &self.base.state.read().notes);
        let entries = self.manifest(|body| body.past.as_ref().map(|past| past.notes.clone()));
        let horizon = self.past_figures().horizon;
        for of in entries.iter().flatten().rev().filter(|of| of.last > horizon) {
            let has_some = times.map_or(of.has_listed, |all| {
                all.range(of.earliest_micros..=of.latest_micros).count() > 0
            });
            if has_some && listed.len() < count {
                add(
                    &mut listed,
                    &read_notes(&*self.disk, &self.path(FileKind::Notes, of.file), of.file)?,
                );
            }
        }
        Ok(listed)
    }

    /// Forgets what was flushed up to a time.
    ///
    /// # Errors
    /// If the manifest cannot be written.
    pub fn expire_past(&self, micros: u64) -> Result<()> {
        self.edit_past(|past, now| {
            let last = past.notes.iter().rfind(|of| of.flushed_micros <= micros).map(|of| of.last);
            past.forget_up_to(last.unwrap_or(0), Cause::Due, now);
        })
    }

    /// Forgets the oldest part, and further ones until so many bytes are gone.
    ///
    /// # Errors
    /// If the manifest cannot be written.
    pub fn shrink_past(&self, bytes: u64) -> Result<()> {
        let shrink =
            |past: &mut Past, now| past.shrink(past.bytes().saturating_sub(bytes.max(1)), now);
        match self.edit_past(shrink) {
            Err(error) if error.kind() == ErrorKind::Exhausted => self.check_manifest()?,
            outcome => return outcome,
        }
        // There is no room even for a manifest. A start moves the horizon beyond files that are missing.
        let (now, mut manifest) = (self.base.clock.unix_micros(), self.manifest.lock());
        let former =
            manifest.body.past_files().into_iter().map(|(name, _)| self.dir.join(name)).collect();
        manifest.body.past.iter_mut().for_each(|past| shrink(past, now));
        *self.past_figures.lock() = PastFigures::of(&manifest.body, now);
        drop(manifest);
        self.remove_unless_named(former);
        self.disk.sync_dir(&self.dir).map_err(|error| crate::transfers::unusable(&self.dir, error))
    }

    /// Moves the horizon beyond every file of the past that is damaged.
    ///
    /// # Errors
    /// If the manifest cannot be written.
    pub fn lose_damaged_past(&self) -> Result<()> {
        for (name, number) in self.manifest(Body::past_files) {
            let path = self.dir.join(&name);
            let checked =
                SectionFile::open(&*self.disk, &path, number).and_then(|it| it.verify_all());
            if checked
                .is_err_and(|error| super::load::is_damage(&*self.disk, &[path], &error.into()))
            {
                self.lose_past(&name)?;
            }
        }
        Ok(())
    }

    /// Moves the horizon beyond a damaged file.
    pub(crate) fn lose_past(&self, name: &str) -> Result<()> {
        tracing::warn!(group = %self.base.group, "the past is cut short, since {name} is damaged");
        self.edit_past(|past, now| past.lose(|known| known == name, now))
    }

    fn edit_past(&self, edit: impl FnOnce(&mut Past, u64)) -> Result<()> {
        self.forget_listings(std::time::Duration::ZERO);
        self.commit_past(&Addition::default(), |body| {
            let Some(past) = &mut body.past else { return };
            let before = (past.horizon, past.earliest_micros);
            edit(past, self.base.clock.unix_micros());
            if Bug::PastGoesBeforeHorizon.is_on(&*self.disk) {
                (past.horizon, past.earliest_micros) = before;
            }
        })
    }

    /// Like [`commit`](Self::commit), and the past gets an addition. Files that it no longer names are removed.
    pub(crate) fn commit_past<T>(
        &self,
        addition: &Addition,
        edit: impl FnOnce(&mut Body) -> T,
    ) -> Result<T> {
        let (now, background) = (self.base.clock.unix_micros(), self.base.background.upgrade());
        let keeps_past = background.as_ref().is_none_or(|all| all.disk_room().keeps_past());
        let mut manifest = self.manifest.lock();
        let mut body = manifest.body.clone();
        let former = body.past_files().into_iter().map(|(name, _)| self.dir.join(name));
        let former = Vec::from_iter(former.chain(addition.paths.iter().cloned()));
        body.past = keeps_past.then(|| body.past_or_new(now));
        let edited = edit(&mut body);
        if let Some(past) = &mut body.past {
            past.segments.extend(addition.segments.iter().cloned());
            past.notes.extend(addition.notes);
            past.forget_up_to(addition.lost, Cause::Forced, now);
            past.shrink(u64::MAX, now);
        }
        manifest.commit(body)?;
        let figures = PastFigures::of(&manifest.body, now);
        let before = std::mem::replace(&mut *self.past_figures.lock(), figures);
        drop(manifest);
        background
            .inspect(|all| all.disk_room().add_past(figures.bytes.saturating_sub(before.bytes)));
        self.remove_unless_named(former);
        Ok(edited)
    }

    /// Removes those of the files that the manifest does not name.
    pub(crate) fn remove_unless_named(&self, mut paths: Vec<PathBuf>) {
        let names = self.manifest(Body::file_names);
        let named = BTreeSet::from_iter(names.iter().map(|name| self.dir.join(name)));
        paths.retain(|path| !named.contains(path));
        self.remove(&paths);
    }

    /// Lets `write` add something. Without room for it, the horizon will move beyond it.
    pub(crate) fn add_past(
        &self,
        addition: &mut Addition,
        ended: Ended,
        write: impl FnOnce(&mut Addition) -> Result<()>,
    ) -> Result<()> {
        let background = self.base.background.upgrade();
        let has_room = background.is_some_and(|all| all.disk_room().has_room_for_past(ended.bytes));
        let known = addition.paths.len();
        match has_room.then(|| write(addition)) {
            Some(Ok(())) => {}
            Some(Err(error)) if error.kind() != ErrorKind::Exhausted => return Err(error),
            Some(Err(_)) | None => {
                self.remove(&addition.paths.split_off(known));
                addition.lost = addition.lost.max(ended.last);
            }
        }
        Ok(())
    }

    /// Adds the notes of a flush.
    pub(crate) fn add_notes(&self, addition: &mut Addition, notes: &[WriteNote]) -> Result<()> {
        let Some((first, last)) = notes.first().zip(notes.last()) else { return Ok(()) };
        let mut entry = NotesEntry {
            file: 0,
            first: first.index,
            last: last.index,
            earliest_micros: notes.iter().map(|of| of.micros).fold(u64::MAX, u64::min),
            latest_micros: notes.iter().map(|of| of.micros).fold(0, u64::max),
            previous_micros: self.manifest(|body| body.written_micros),
            flushed_micros: self.base.clock.unix_micros(),
            has_listed: notes.iter().any(WriteNote::is_listed),
            has_undos: notes.iter().any(|note| note.undone.is_some()),
            bytes: size_of_val(notes) as u64,
        };
        self.add_past(addition, Ended { last: entry.last, bytes: entry.bytes }, |addition| {
            entry.file = self.take_file();
            let path = addition.paths.push_mut(self.path(FileKind::Notes, entry.file));
            write_notes(&self.disk, path, entry.file, notes).map(|bytes| entry.bytes = bytes)
        })?;
        // Without its file it is forgotten at once, and still gives the horizon its time.
        addition.notes = Some(entry);
        Ok(())
    }

    /// Copies the kept rows of the parts into a past segment. `ended` has their tombstones, in that order.
    pub(crate) fn copy_to_past(
        &self,
        addition: &mut Addition,
        parts: &[SegmentPart<'_>],
        ended: &[Tombstone],
        schema: &Schema,
    ) -> Result<()> {
        let (file, order) = (self.take_file(), &SegmentPart::arrange(parts));
        let path = addition.paths.push_mut(self.path(FileKind::Rows, file));
        let written = Written { schema, dropped: Dropped::Left, head: None, order };
        let bytes = write_segment(&self.disk, path, file, parts, written)?;
        let placed = (0..).zip(ended).map(|(at, of)| Tombstone { row: order.place(at), ..*of });
        let made = made_by(parts.iter().map(|part| part.rows));
        let rows = PastSegment { file, bytes, made, ..PastSegment::default() };
        self.add_segment(addition, rows, &Vec::from_iter(placed))
    }

    /// Gives the past the row file of a segment, which takes so many bytes once the segment is gone.
    pub(crate) fn leave_to_past(
        &self,
        addition: &mut Addition,
        file: &SegmentFile,
        ended: &[Tombstone],
        bytes: u64,
    ) -> Result<()> {
        let (segment, made) = (file.id, made_by([&file.rows].into_iter()));
        let rows = self.manifest(|body| {
            let entry = body.segments.iter().find(|of| of.id == segment)?;
            Some(PastSegment {
                file: entry.file,
                pack: entry.pack.clone(),
                bytes,
                made,
                ..PastSegment::default()
            })
        });
        let gone = || Error::internal(format!("segment {segment} went away while it was merged"));
        self.add_segment(addition, rows.ok_or_else(gone)?, ended)
    }

    fn add_segment(
        &self,
        addition: &mut Addition,
        rows: PastSegment,
        ended: &[Tombstone],
    ) -> Result<()> {
        let tombstones = self.take_file();
        let path = addition.paths.push_mut(self.path(FileKind::Tombstones, tombstones));
        let bytes = rows.bytes + write_tombstones(&self.disk, path, tombstones, ended)?;
        addition.segments.push(PastSegment {
            tombstones,
            first: ended.iter().map(|of| of.version.index).min().unwrap_or(0),
            last: Ended::of(ended, 0).last,
            bytes,
            ..rows
        });
        Ok(())
    }
}

/// The first and the last of the writes that made some rows.
fn made_by<'a>(rows: impl Iterator<Item = &'a Rows>) -> (u64, u64) {
    let indexes = rows.flat_map(|of| &of.versions.runs).map(|run| run.first.index);
    indexes.fold((u64::MAX, 0), |(first, last), index| (first.min(index), last.max(index)))
}

/// Something that is about to enter the past.
#[derive(Clone, Copy)]
pub(crate) struct Ended {
    /// The index of its last write.
    last: u64,
    bytes: u64,
}

impl Ended {
    /// Rows of which so many bytes each are copied.
    pub(crate) fn of(ended: &[Tombstone], row_bytes: u64) -> Self {
        let last = ended.iter().map(|of| of.version.index).fold(0, u64::max);
        Self { last, bytes: size_of_val(ended) as u64 + ended.len() as u64 * row_bytes }
    }
}
