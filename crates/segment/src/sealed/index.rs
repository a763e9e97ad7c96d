//! The index of a vector column in a sealed segment, and what searches have learned about it.

mod alike;
mod filter_history;
mod lessons;
mod partial;

pub(crate) use alike::Likeness;
pub use alike::{AlikeSearches, AskedQuery, LearnedKind};
pub use filter_history::{Claim, FilterHistory, Worth};
pub(crate) use lessons::LearnedCurves;
pub use partial::PartialIndex;

use super::SegmentFile;
use super::residence::let_go;
use crate::attachments::Attachments;
use crate::index_copies::{HotIndex, HotMemory};
use crate::steadiness::Steadiness;
use alike::Kinds;
use arc_swap::{ArcSwapOption, Guard};
use bytes::Bytes;
use lessons::Lessons;
use std::cell::RefCell;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_index::{Index, OnDisk};
use vicinal_planner::Learned;
use vicinal_types::{Clock, ColumnId, RecallCurve};

/// An index over a vector column of a sealed segment.
#[derive(Debug)]
pub struct BuiltIndex {
    /// The vector column.
    pub column: ColumnId,
    /// The index as mapped from its file.
    mapped: Index,
    /// A copy in faster memory, while there is one.
    hot: ArcSwapOption<HotIndex>,
    /// The recall curves measured when the index was built.
    pub curves: Vec<RecallCurve>,
    lessons: Lessons,
    /// The watch over what unfiltered queries have taught.
    pub steadiness: Steadiness,
    /// The recall of searches for other numbers of neighbours, or under new filters.
    pub alike: Kinds,
    /// The partial indexes that frequent filters search instead.
    pub partial: Attachments<FilterHistory, PartialIndex>,
    /// The number of the first recorded query that was not yet run on this index.
    pub next_query: AtomicU64,
    /// The number of the first recorded filtered query that was not yet run on this index.
    pub next_filtered: AtomicU64,
    /// The size of the file.
    pub file_bytes: u64,
    /// Whether this is an in-memory stand-in until the segment has its final index.
    pub is_interim: bool,
}

impl BuiltIndex {
    /// An index that lies in a file of `file_bytes`.
    pub fn new(
        column: ColumnId,
        index: Index,
        curves: Vec<RecallCurve>,
        learned: Learned,
        file_bytes: u64,
    ) -> Self {
        let (hot, lessons) = (ArcSwapOption::empty(), Lessons::new(learned, &curves));
        Self {
            column,
            mapped: index,
            hot,
            curves,
            lessons,
            steadiness: Steadiness::default(),
            alike: Kinds::default(),
            partial: Attachments::default(),
            next_query: AtomicU64::new(0),
            next_filtered: AtomicU64::new(0),
            file_bytes,
            is_interim: false,
        }
    }

    /// An index to use until the segment has its final index.
    pub fn interim(column: ColumnId, index: Index, curves: Vec<RecallCurve>) -> Self {
        let built = Self::new(column, index, curves, Learned::default(), 0);
        Self { is_interim: true, ..built }
    }

    /// The curve that users' queries are compared with, if one was measured.
    pub fn measured(&self) -> Option<&RecallCurve> {
        self.curves.first().filter(|curve| !curve.points.is_empty())
    }

    /// The measured curves as adjusted by users' queries, if there were any.
    pub fn learned_curves(&self) -> Guard<Option<Arc<Vec<RecallCurve>>>> {
        self.lessons.curves()
    }

    /// Adds a user query's recall at each point of the measured curve, and its visits relative to
    /// the measured ones. Returns everything learned so far, and how many of its queries are
    /// stored.
    pub fn learn(&self, asked: (Vec<f32>, f32)) -> (Learned, f64) {
        match self.measured() {
            Some(_) => self.lessons.add(&asked, &self.curves, &self.steadiness),
            None => (self.learned(), 0.0),
        }
    }

    /// Takes over what queries have taught the index that had most of these rows before a merge.
    /// No search may see this one yet.
    pub fn inherit(&self, former: &Self) {
        let is_alike = self.mapped.params().with_seed(0) == former.mapped.params().with_seed(0);
        let Some((from, to)) = former.measured().zip(self.measured()).filter(|_| is_alike) else {
            return;
        };
        self.lessons.begin_with(former.learned().inherited(from, to), &self.curves);
        if from == to {
            self.alike.begin_with(&former.alike.learned());
            if self.learned().queries > 0.0 {
                self.next_query.store(former.next_query.load(Ordering::Relaxed), Ordering::Relaxed);
            }
        }
    }

    /// Everything learned from users' queries.
    pub fn learned(&self) -> Learned {
        self.lessons.learned()
    }

    /// Records that the manifest has stored the results of `queries` queries.
    pub fn learned_is_stored(&self, queries: f64) {
        self.lessons.is_stored(queries);
    }

    /// Recall@10 by effort, without a filter.
    pub fn calibration(&self) -> &[(u32, f32)] {
        self.curves.first().map_or(&[], |curve| &curve.points)
    }

    /// The index to search: the copy if there is one, otherwise the file.
    #[inline]
    pub fn index(&self) -> IndexRef<'_> {
        IndexRef { mapped: &self.mapped, hot: self.hot.load() }
    }

    /// The randomly accessed bytes of the index file, and how much of them is only on disk.
    pub(crate) fn mapped(&self) -> Option<(&Bytes, &OnDisk)> {
        self.mapped.mapped()
    }

    /// The share of the randomly accessed bytes that is only on disk. Zero for a copy.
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

    /// Describes the copy in memory and its prefetch distance, once there is a copy.
    pub fn hot_report(&self, sealed: &SegmentFile) -> Option<String> {
        let hot = self.hot.load();
        let ahead = hot.as_ref()?.index().ahead(&sealed.rows.vectors(self.column)?.vectors);
        let ahead = ahead.map(|ahead| format!("; asks for {ahead} ahead"));
        Some(format!("copied to memory{}", ahead.unwrap_or_default()))
    }

    /// Copies it to faster memory, if there is room, and gives back the pages of the file.
    pub fn copy_to(&self, memory: &Arc<HotMemory>, sealed: &SegmentFile, clock: &dyn Clock) {
        // Searches read the file until the copy is whole.
        let pieces = RefCell::new(Vec::new());
        if self.copy(memory, (sealed, clock), &|piece| pieces.borrow_mut().push(piece)) {
            pieces.take().iter().for_each(|piece| let_go(piece));
        }
    }

    /// The same for an index that no search sees yet. No part of it is in memory twice.
    pub fn move_to(&mut self, memory: &Arc<HotMemory>, sealed: &SegmentFile, clock: &dyn Clock) {
        self.copy(memory, (sealed, clock), &|piece| let_go(&piece));
    }

    fn copy(
        &self,
        memory: &Arc<HotMemory>,
        (sealed, clock): (&SegmentFile, &dyn Clock),
        copied: &dyn Fn(Bytes),
    ) -> bool {
        // If there are no vectors, the column was dropped and is no longer searched.
        let Some(part) = sealed.rows.vectors(self.column) else { return false };
        let Some(mut copy) = memory.copy(&self.mapped, 0, copied) else { return false };
        copy.measure_ahead(&part.vectors, clock);
        self.hot.store(Some(Arc::new(copy)));
        true
    }

    /// Bytes of the copy in faster memory, if any, and of the partial indexes.
    pub fn copied_bytes(&self) -> u64 {
        let partial = self.partial.values().iter().map(|index| index.bytes()).sum::<u64>();
        partial + self.hot.load().as_ref().map_or(0, |hot| hot.bytes())
    }

    /// Bytes of an interim index, which has no file. Zero for other indexes.
    pub fn interim_bytes(&self) -> u64 {
        if self.is_interim { self.mapped.bytes() as u64 } else { 0 }
    }

    /// Drops the copy in faster memory and the partial indexes. Searches that are using them finish
    /// first.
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
