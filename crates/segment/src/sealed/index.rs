//! The index of a vector column in a sealed segment, and what searches have learned about it.

mod filter_history;
mod partial;

pub use filter_history::{Claim, FilterHistory, Worth};
pub use partial::PartialIndex;

use super::SegmentFile;
use super::residence::let_go;
use crate::attachments::Attachments;
use crate::auditor::Auditor;
use crate::index_copies::HotMemory;
use crate::index_forms::{IndexForms, IndexRef};
use crate::memory::{GrowingGraph, MemoryView};
use bytes::Bytes;
use parking_lot::Mutex;
use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use vicinal_index::{Index, IndexError, OnDisk};
use vicinal_planner::{Learned, Ledger};
use vicinal_types::{Clock, ColumnId, IndexParams, RecallCurve};

/// An index over a vector column of a sealed segment.
#[derive(Debug)]
pub struct BuiltIndex {
    /// The vector column.
    pub column: ColumnId,
    /// Extensions refer to these, and do not keep them.
    forms: Arc<IndexForms>,
    /// The recall curve that was measured when the index was built. An exact index has none.
    pub curves: Vec<RecallCurve>,
    /// How users' queries fare on that curve. Rank: a leaf.
    learned: Mutex<Learned>,
    /// Tells searches for a recall where to end.
    pub auditor: Auditor,
    /// The partial indexes that frequent filters search instead.
    pub partial: Attachments<FilterHistory, PartialIndex>,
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
        Self {
            column,
            forms: Arc::new(IndexForms::new(index)),
            curves,
            learned: Mutex::new(learned),
            auditor: Auditor::default(),
            partial: Attachments::default(),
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

    /// Adds a user query's recall at each point of the measured curve.
    pub(crate) fn learn(&self, recalls: &[f32]) {
        self.learned.lock().add(recalls);
    }

    /// Takes over what users' queries have taught the index of a merge's largest input. This one has
    /// so many `times` its rows, and no search may see it yet.
    pub fn inherit(&self, former: &Self, times: f32) {
        let is_alike = match (self.forms.mapped.params(), former.forms.mapped.params()) {
            // The number of lists follows the rows, and so do the rungs.
            (IndexParams::Ivf(own), IndexParams::Ivf(other)) => own.codes == other.codes,
            (own, other) => own.with_seed(0) == other.with_seed(0),
        };
        if !is_alike || self.forms.mapped.has_handicap() != former.forms.mapped.has_handicap() {
            return;
        }
        let inherited = former.auditor.ledger().grown(times);
        self.auditor.amend(|ledger| ledger.take_queries(&inherited));
        if former.measured() == self.measured() {
            let learned = former.learned();
            *self.learned.lock() = learned;
        }
    }

    /// How users' queries fare on the measured curve.
    pub fn learned(&self) -> Learned {
        self.learned.lock().clone()
    }

    /// Recall@10 by effort, without a filter.
    pub fn calibration(&self) -> &[(u32, f32)] {
        self.curves.first().map_or(&[], |curve| &curve.points)
    }

    /// The index to search: the copy if there is one, otherwise the file.
    #[inline]
    pub fn index(&self) -> IndexRef<'_> {
        self.forms.index()
    }

    /// Whether rows in memory can be linked to it, without waiting for the disk.
    pub fn is_extensible(&self) -> bool {
        !self.is_interim && self.forms.mapped.is_extensible() && self.part_on_disk() == 0.0
    }

    /// An empty extension for the rows of a segment in memory. It begins with what `lessons` say about
    /// onward walks.
    ///
    /// # Errors
    /// [`IndexError::NoMemory`] if the system is out of memory.
    pub fn extension(
        &self,
        view: &MemoryView,
        capacity: u32,
        lessons: &Ledger,
    ) -> Result<GrowingGraph, IndexError> {
        let graph = GrowingGraph::extending(self.column, &self.forms, view, capacity)?;
        graph.auditor.amend(|ledger| ledger.take_onward(lessons));
        self.forms.is_extended.store(true, Ordering::Relaxed);
        Ok(graph)
    }

    /// Whether a graph in memory extends it.
    pub fn is_base_of(&self, graph: &GrowingGraph) -> bool {
        graph.extends(&self.forms)
    }

    #[inline]
    pub(crate) fn is_extended(&self) -> bool {
        self.forms.is_extended.load(Ordering::Relaxed)
    }

    /// The randomly accessed bytes of the index file, and how much of them is only on disk.
    pub(crate) fn mapped(&self) -> Option<(&Bytes, &OnDisk)> {
        self.forms.mapped.mapped()
    }

    /// The share of the randomly accessed bytes that is only on disk. Zero for a copy.
    pub fn part_on_disk(&self) -> f32 {
        self.index().mapped().map_or(0.0, |(_, on_disk)| on_disk.part())
    }

    /// Whether a copy in faster memory is searched in its place.
    pub(crate) fn is_copied(&self) -> bool {
        self.forms.hot.load().is_some()
    }

    /// Whether it should be copied to faster memory.
    pub fn wants_copy(&self, memory: &HotMemory) -> bool {
        !self.is_interim && self.forms.hot.load().is_none() && memory.takes(&self.forms.mapped)
    }

    /// Describes the copy in memory and its prefetch distance, once there is a copy.
    pub fn hot_report(&self, sealed: &SegmentFile) -> Option<String> {
        let hot = self.forms.hot.load();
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
        let Some(mut copy) = memory.copy(&self.forms.mapped, 0, copied) else { return false };
        copy.measure_ahead(&part.vectors, clock);
        self.forms.hot.store(Some(Arc::new(copy)));
        true
    }

    /// Bytes of the copy in faster memory, if any, and of the partial indexes.
    pub fn copied_bytes(&self) -> u64 {
        let partial = self.partial.values().iter().map(|index| index.bytes()).sum::<u64>();
        partial + self.forms.hot.load().as_ref().map_or(0, |hot| hot.bytes())
    }

    /// Bytes of an interim index, which has no file. Zero for other indexes.
    pub fn interim_bytes(&self) -> u64 {
        if self.is_interim { self.forms.mapped.bytes() as u64 } else { 0 }
    }

    /// Drops the copy in faster memory and the partial indexes. Searches that are using them finish
    /// first.
    pub fn give_back_copy(&self) {
        self.partial.clear();
        self.forms.hot.store(None);
    }
}
