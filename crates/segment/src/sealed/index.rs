//! The index of a vector column in a sealed segment, and what searches have learned about it.

mod filter_history;
mod lessons;
mod partial;

pub use filter_history::{Claim, FilterHistory, Worth};
pub(crate) use lessons::LearnedCurves;
pub use partial::PartialIndex;

use super::SegmentFile;
use crate::attachments::Attachments;
use crate::index_copies::{HotIndex, HotMemory};
use arc_swap::{ArcSwapOption, Guard};
use bytes::Bytes;
use lessons::Lessons;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use vicinal_index::{Index, OnDisk};
use vicinal_planner::Learned;
use vicinal_types::{Clock, ColumnId, RecallCurve};

/// An index over a vector column of a sealed segment.
#[derive(Debug)]
pub struct BuiltIndex {
    /// The vector column.
    pub column: ColumnId,
    /// As it lies in its file.
    mapped: Index,
    /// A copy in faster memory, while there is one.
    hot: ArcSwapOption<HotIndex>,
    /// What was measured of it when it was built.
    pub curves: Vec<RecallCurve>,
    lessons: Lessons,
    /// What is searched in its place by usual filters.
    pub partial: Attachments<FilterHistory, PartialIndex>,
    /// The number of the first of the queries remembered that it was not asked.
    pub next_query: AtomicU64,
    /// The same of those by filters.
    pub next_filtered: AtomicU64,
    /// The size of the file.
    pub file_bytes: u64,
    /// Whether it is in memory alone, until the segment has the index that it should have.
    pub is_interim: bool,
}

impl BuiltIndex {
    /// An index that lies in a file of `file_bytes`.
    pub fn new(
        column: ColumnId,
        index: Index,
        (curves, learned): (Vec<RecallCurve>, Learned),
        file_bytes: u64,
    ) -> Self {
        let (hot, lessons) = (ArcSwapOption::empty(), Lessons::new(learned, &curves));
        Self {
            column,
            mapped: index,
            hot,
            curves,
            lessons,
            partial: Attachments::default(),
            next_query: AtomicU64::new(0),
            next_filtered: AtomicU64::new(0),
            file_bytes,
            is_interim: false,
        }
    }

    /// One that leads to the rows until the segment has the index that it should have.
    pub fn interim(column: ColumnId, index: Index, curves: Vec<RecallCurve>) -> Self {
        let built = Self::new(column, index, (curves, Learned::default()), 0);
        Self { is_interim: true, ..built }
    }

    /// The curve that users' queries are held against, if one was measured.
    pub fn measured(&self) -> Option<&RecallCurve> {
        self.curves.first().filter(|curve| !curve.points.is_empty())
    }

    /// What users' queries made of what was measured, if there were any.
    pub fn learned_curves(&self) -> Guard<Option<Arc<Vec<RecallCurve>>>> {
        self.lessons.curves()
    }

    /// Takes in the recall of a user's query at each point of the measured curve, and how many
    /// times as much it visited; all that was learned by now, and how many queries of it are
    /// stored.
    pub fn learn(&self, asked: (Vec<f32>, f32)) -> (Learned, f64) {
        match self.measured() {
            Some(_) => self.lessons.add(&asked, &self.curves),
            None => (self.learned(), 0.0),
        }
    }

    /// All that was learned of users' queries.
    pub fn learned(&self) -> Learned {
        self.lessons.learned()
    }

    /// Says that the manifest has what so many queries taught.
    pub fn learned_is_stored(&self, queries: f64) {
        self.lessons.is_stored(queries);
    }

    /// Recall@10 by effort, where all rows count.
    pub fn calibration(&self) -> &[(u32, f32)] {
        self.curves.first().map_or(&[], |curve| &curve.points)
    }

    /// The index, where it is searched fastest.
    #[inline]
    pub fn index(&self) -> IndexRef<'_> {
        IndexRef { mapped: &self.mapped, hot: self.hot.load() }
    }

    /// What it reads here and there of its file, and how much of that is on disk alone.
    pub(crate) fn mapped(&self) -> Option<(&Bytes, &OnDisk)> {
        self.mapped.mapped()
    }

    /// The part of what it reads here and there that is on disk alone: none of a copy.
    pub fn part_on_disk(&self) -> f32 {
        self.index().mapped().map_or(0.0, |(_, on_disk)| on_disk.part())
    }

    /// Whether a copy in faster memory is searched in its place.
    pub(crate) fn is_copied(&self) -> bool {
        self.hot.load().is_some()
    }

    /// Whether it should be copied to faster memory.
    pub fn wants_copy(&self, memory: &HotMemory) -> bool {
        !self.is_interim && self.hot.load().is_none() && memory.takes(&self.mapped)
    }

    /// What was done to search it faster, once it is done.
    pub fn hot_report(&self, sealed: &SegmentFile) -> Option<String> {
        let hot = self.hot.load();
        let ahead = hot.as_ref()?.index().ahead(&sealed.rows.vectors(self.column)?.vectors)?;
        Some(format!("copied to memory; asks for {ahead} ahead"))
    }

    /// Copies it to faster memory, if there is room.
    pub fn copy_to(&self, memory: &Arc<HotMemory>, sealed: &SegmentFile, clock: &dyn Clock) {
        // Without vectors the column was dropped, and nobody searches it.
        let part = sealed.rows.vectors(self.column);
        if let Some((part, mut copy)) = part.zip(memory.copy(&self.mapped, 0)) {
            copy.measure_ahead(&part.vectors, clock);
            self.hot.store(Some(Arc::new(copy)));
        }
    }

    /// Bytes of the copy in faster memory, if there is one, and of what usual filters search.
    pub fn copied_bytes(&self) -> u64 {
        let partial = self.partial.values().iter().map(|index| index.bytes()).sum::<u64>();
        partial + self.hot.load().as_ref().map_or(0, |hot| hot.bytes())
    }

    /// Bytes of an index without a file, which is in memory until the segment has its own.
    pub fn interim_bytes(&self) -> u64 {
        if self.is_interim { self.mapped.bytes() as u64 } else { 0 }
    }

    /// Drops the copy in faster memory, and what usual filters search; searches that are in
    /// them finish first.
    pub fn give_back_copy(&self) {
        self.partial.clear();
        self.hot.store(None);
    }
}

/// An index while it is searched: the copy or, without one, the file.
pub struct IndexRef<'a> {
    mapped: &'a Index,
    hot: Guard<Option<Arc<HotIndex>>>,
}

impl Deref for IndexRef<'_> {
    type Target = Index;

    fn deref(&self) -> &Index {
        self.hot.as_ref().map_or(self.mapped, |hot| hot.index())
    }
}
