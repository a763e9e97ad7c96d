//! The part of a manifest that names the past: rows that have left the segments, and the notes of writes.
//!
//! # Invariants
//! * Every row that was ended behind the horizon has its tombstone in a segment or in the past. Moved runs
//!   apart, it is there once. Otherwise an erasure stands for it.
//! * Every write behind the horizon, up to the manifest's position, has its note.

use super::erasures::PastErasure;
use super::{Body, FileKind, file_name};
use crate::document::is_zero;
use serde::{Deserialize, Serialize};
use vicinal_tier::StoredPack;
use vicinal_types::limits::CLOCK_AHEAD_MAX;

/// The most past segments of a shard, and the most files of notes. Each commit writes their list.
const ENTRIES_MAX: usize = 1_024;

/// The same for erasures, with the tenants, rows and files that they name.
const ERASED_MAX: usize = 8_192;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Past {
    /// See [`Body::stamp`].
    stamp: u64,
    /// The first log index whose rows are known.
    pub(crate) horizon: u64,
    /// No write up to the horizon is later than this.
    pub(crate) earliest_micros: u64,
    /// Whether the horizon last moved for lack of room, or for damage.
    pub(crate) is_cut_short: bool,
    pub(crate) segments: Vec<PastSegment>,
    /// One for each flush, oldest first.
    pub(crate) notes: Vec<NotesEntry>,
    /// Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) erasures: Vec<PastErasure>,
    /// After an erasure of all rows, only the feed reaches back beyond this index and this time.
    #[serde(default, skip_serializing_if = "is_zero")]
    erased_index: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    erased_micros: u64,
}

/// A row file of which only the rows with a tombstone count. Another entry may name the same file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct PastSegment {
    pub(crate) file: u64,
    pub(crate) tombstones: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pack: Option<StoredPack>,
    /// The index of its last tombstone.
    pub(crate) last: u64,
    pub(crate) bytes: u64,
    /// The index of its first tombstone, or an earlier one.
    #[serde(default)]
    pub(crate) first: u64,
    /// The writes that made its rows lie between these indexes, or else behind `first`.
    #[serde(default)]
    pub(crate) made: (u64, u64),
}

/// The notes of the writes from `first` to `last`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct NotesEntry {
    pub(crate) file: u64,
    pub(crate) first: u64,
    pub(crate) last: u64,
    /// The earliest and the latest of their times.
    pub(crate) earliest_micros: u64,
    pub(crate) latest_micros: u64,
    /// The time of the write before them. 0 if it is not known.
    #[serde(default)]
    pub(crate) previous_micros: u64,
    /// When they were flushed. Their age counts from here.
    pub(crate) flushed_micros: u64,
    pub(crate) has_listed: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_undos: bool,
    pub(crate) bytes: u64,
}

/// Why a horizon moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// Age, or a user's wish.
    Due,
    Forced,
}

/// The latest time that a node with a right clock may have given a write by now.
pub(crate) fn latest_by(now_micros: u64) -> u64 {
    now_micros.saturating_add(CLOCK_AHEAD_MAX.as_secs() * 1_000_000)
}

impl Past {
    /// A past that has nothing yet.
    pub(crate) fn new(horizon: u64, earliest_micros: u64) -> Self {
        Self { horizon, earliest_micros, ..Self::default() }
    }

    pub(crate) fn bytes(&self) -> u64 {
        let names = self.erasures.iter().flat_map(|erasure| &erasure.stored).map(|of| of.bytes);
        let notes = self.notes.iter().map(|of| of.bytes);
        self.segments.iter().map(|of| of.bytes).chain(notes).chain(names).sum()
    }

    /// The first log index that an undo or a clone can go back to.
    pub(crate) fn undo_horizon(&self) -> u64 {
        self.horizon.max(self.erased_index)
    }

    /// The same as a moment.
    pub(crate) fn undo_earliest_micros(&self) -> u64 {
        self.earliest_micros.max(self.erased_micros)
    }

    /// Moves these two to the last write of the flush that has an index.
    pub(crate) fn end_undo(&mut self, index: u64, now_micros: u64) {
        for flush in self.notes.iter().filter(|of| of.first <= index) {
            self.erased_index = self.erased_index.max(flush.last);
            self.erased_micros =
                self.erased_micros.max(flush.latest_micros).min(latest_by(now_micros));
            self.is_cut_short = false;
        }
    }

    /// Its files, each with its number and with the horizon that no longer needs it.
    fn files(&self) -> impl Iterator<Item = (String, u64, u64)> {
        let rows = self.segments.iter().flat_map(|of| {
            [(FileKind::Rows, of.file, of.last), (FileKind::Tombstones, of.tombstones, of.last)]
        });
        let notes = self.notes.iter().map(|of| (FileKind::Notes, of.file, of.last));
        let names = self.erasures.iter().flat_map(|PastErasure { stored, last, .. }| {
            stored.iter().flat_map(|of| {
                [(FileKind::Rows, of.file, *last), (FileKind::Tombstones, of.tombstones, *last)]
            })
        });
        rows.chain(notes).chain(names).map(|(kind, file, last)| (file_name(kind, file), file, last))
    }

    /// Moves the horizon to an index, and on to the end of its flush.
    pub(crate) fn forget_up_to(&mut self, index: u64, cause: Cause, now_micros: u64) {
        if index > self.horizon {
            (self.horizon, self.is_cut_short) = (index, cause == Cause::Forced);
        }
        for gone in self.notes.extract_if(.., |of| of.first <= index) {
            self.horizon = self.horizon.max(gone.last);
            self.earliest_micros =
                self.earliest_micros.max(gone.latest_micros).min(latest_by(now_micros));
        }
        self.segments.retain(|of| of.last > self.horizon);
        self.erasures.retain(|of| of.last > self.horizon);
    }

    /// Forgets the oldest flushes for as long as it is too large.
    pub(crate) fn shrink(&mut self, bytes_max: u64, now_micros: u64) {
        self.segments.retain(|of| of.last > self.horizon);
        while self.bytes() > bytes_max
            || self.segments.len().max(self.notes.len()) > ENTRIES_MAX
            || self.erasures.iter().map(PastErasure::weight).sum::<usize>() > ERASED_MAX
        {
            let ends =
                self.segments.iter().map(|of| of.last).chain(self.notes.first().map(|of| of.last));
            let ends = ends.chain(self.erasures.iter().map(|of| of.last));
            self.forget_up_to(ends.min().expect("it has files"), Cause::Forced, now_micros);
        }
    }

    /// Moves the horizon past all files that are lost.
    pub(crate) fn lose(&mut self, is_lost: impl Fn(&String) -> bool, now_micros: u64) {
        let lost = self.files().filter(|(name, ..)| is_lost(name)).map(|(.., last)| last).max();
        lost.into_iter().for_each(|last| self.forget_up_to(last, Cause::Forced, now_micros));
    }
}

impl Body {
    /// Its past. A manifest that names none has its horizon at its position.
    pub(crate) fn past_or_new(&self, now_micros: u64) -> Past {
        // The first release stored no time.
        let is_unknown = self.applied_micros == 0 && self.applied_index > 0;
        let latest =
            if is_unknown { now_micros } else { self.applied_micros.min(latest_by(now_micros)) };
        self.past.clone().unwrap_or_else(|| Past::new(self.applied_index, latest))
    }

    /// The files that only the past names, with their numbers.
    pub(crate) fn past_files(&self) -> Vec<(String, u64)> {
        let mut seen =
            std::collections::BTreeSet::from_iter(self.segments.iter().map(|of| of.file));
        let files = self.past.iter().flat_map(Past::files);
        files.map(|(name, file, _)| (name, file)).filter(|(_, file)| seen.insert(*file)).collect()
    }

    pub(crate) fn past_packs(&self) -> impl Iterator<Item = &StoredPack> {
        self.past.iter().flat_map(|past| &past.segments).filter_map(|of| of.pack.as_ref())
    }

    /// Says that the past fits the segments. Whoever changes these without this call loses the past, as
    /// does a release that knows none.
    pub(crate) fn confirm_past(&mut self) {
        let stamp = self.stamp();
        self.past.iter_mut().for_each(|past| past.stamp = stamp);
    }

    pub(super) fn without_stale_past(mut self) -> Self {
        let stamp = self.stamp();
        if self.past.take_if(|past| past.stamp != stamp).is_some() {
            self.written_micros = 0;
        }
        self
    }

    /// A hash that every flush and every merge changes. So does an erasure: a release that knows none
    /// would take what is left for a whole past.
    fn stamp(&self) -> u64 {
        let numbers = self.segments.iter().map(|of| of.id.0).chain([self.applied_index]);
        let erasures = self.past.iter().flat_map(|past| &past.erasures);
        let numbers = numbers.chain(erasures.map(|erasure| erasure.id));
        xxhash_rust::xxh3::xxh3_64(&Vec::from_iter(numbers.flat_map(u64::to_le_bytes)))
    }
}
