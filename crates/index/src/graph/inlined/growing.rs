//! A graph of records that rows are inserted into while it is searched.
//!
//! The records and the walk are the same as in a built [`Graph`](super::Graph). The caller stores
//! the rows and provides access to them. A row's number is also its vertex's number. One thread
//! inserts at a time. Searches never wait, see a vertex as soon as it is linked, and never see a
//! half-written record.
//!
//! Two things must be fixed up front and are derived from the first rows: the origin of estimates,
//! and the format of vectors in records.
//!
//! Every vertex keeps the link through which it was first reached. These links form a tree rooted
//! at row 0, so every inserted row is always reachable. A row that equals a vertex found during its
//! insertion becomes a copy. Copies are chained to their vertex and have no record.

mod frame;
mod insert;
mod longest;
mod slots;

use super::chains::Chains;
use super::contrast::Contrast;
use super::records::{LANES, Layout};
use super::walk::{GraphScratch, InlinedSteps, Reach, Walk};
use super::{check, landmarks, stored};
use crate::neighbors::Ranked;
use crate::pools::{Memory, Pools};
use crate::range::widen;
use crate::rivals::Rivals;
use crate::{Attempt, Found, IndexError, Judge, Neighbor, Search, Vectors, Work};
use frame::Frame;
use insert::Inserter;
use parking_lot::Mutex;
use slots::{Reading, Slots};
use std::sync::atomic::{AtomicU32, Ordering};
use vicinal_distance::{kernels, prefetch_far};
use vicinal_types::{Cancel, ElementType, GraphParams, Stopped};

/// Blocks of random landmarks at most, and of the longest rows.
const LANDMARK_BLOCKS: usize = landmarks::COUNT_MAX / LANES;
const LONG_BLOCKS: usize = longest::COUNT_MAX / LANES;

/// Rows compared between two deadline checks.
const SCANNED_PER_CHECK: u32 = 512;

/// The cost of a walk in rows compared one by one: per result, and per vertex expanded.
const SCANNED_PER_CANDIDATE: u64 = 12;
const SCANNED_PER_VERTEX: u64 = 4;

/// A graph of records over a growing segment.
#[derive(Debug)]
pub struct GrowingRecords {
    params: GraphParams,
    frame: Frame,
    /// The record of every row, then blocks of random landmarks, then those of the longest rows.
    slots: Slots,
    chains: Chains,
    /// All rows below this number are inserted.
    inserted: AtomicU32,
    /// Memory used by the rows inserted so far, in pages.
    bytes: AtomicU32,
    /// The bits of the usual contrast among the rows that were inserted last.
    usual_contrast: AtomicU32,
    /// Held while a row is inserted.
    inserter: Mutex<Inserter>,
}

/// The vertices that a walk may visit, and their records.
#[derive(Clone, Copy)]
struct Visible<'a> {
    reading: &'a Reading<'a>,
    vertices: u32,
}

/// The rows of a growing graph that a search sees.
pub struct GrowingRows<F> {
    /// Gives the stored bytes of a row.
    pub row: F,
    /// Their number. It must not exceed an earlier result of [`GrowingRecords::inserted`].
    pub visible: u32,
}

/// A search with its parameters resolved.
struct GrowingSearch<'a, F> {
    row: &'a F,
    visible: u32,
    /// Rows that may be found.
    passing: usize,
    query: &'a [u8],
    search: Search<'a>,
    judge: Option<Judge<'a>>,
    cancel: &'a Cancel,
}

impl<'v, F: Fn(u32) -> &'v [u8]> GrowingSearch<'_, F> {
    fn passes(&self, row: u32) -> bool {
        row < self.visible && self.search.allowed.is_none_or(|allowed| allowed.contains(row))
    }
}

impl GrowingRecords {
    /// An empty graph with room for `capacity` rows. `sample` holds some of the first rows to be
    /// inserted. Only inserted rows take memory.
    ///
    /// # Errors
    /// [`IndexError`] for a parameter out of its bounds, or binary vectors.
    pub fn new(params: GraphParams, sample: &Vectors, capacity: u32) -> Result<Self, IndexError> {
        check(params)?;
        if sample.vector_type().element() == ElementType::Binary {
            return Err(IndexError::BinaryLists);
        }
        let frame = Frame::new(params, sample);
        let places = capacity as usize + LANDMARK_BLOCKS + LONG_BLOCKS;
        Ok(Self {
            params,
            slots: Slots::new(frame.layout.bytes, places),
            frame,
            chains: Chains::new(capacity),
            inserted: AtomicU32::new(0),
            bytes: AtomicU32::new(0),
            usual_contrast: AtomicU32::new(0),
            inserter: Mutex::default(),
        })
    }

    /// The parameters it was made with.
    pub fn params(&self) -> GraphParams {
        self.params
    }

    /// Rows that it has room for.
    pub fn capacity(&self) -> u32 {
        self.chains.capacity()
    }

    /// All rows below this number are inserted, and searches may see them.
    pub fn inserted(&self) -> u32 {
        self.inserted.load(Ordering::Acquire)
    }

    /// Bytes that the rows inserted so far take, rounded up to whole pages.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed) as usize * insert::PAGE_BYTES
    }

    /// Inserts the next row; `row` gives the stored bytes of every row up to it.
    ///
    /// # Errors
    /// [`IndexError::NoMemory`] if the system is out of memory. The row is then not inserted.
    ///
    /// # Panics
    /// If there is no room for another row.
    pub fn insert_next<'v>(&self, row: impl Fn(u32) -> &'v [u8]) -> Result<(), IndexError> {
        let mut inserter = self.inserter.lock();
        let new = self.inserted.load(Ordering::Relaxed);
        let capacity = self.capacity();
        assert!(new < capacity, "row {new} is beyond the {capacity} there is room for");
        inserter.insert(self, &row, new)?;
        let pages = inserter.bytes(self).div_ceil(insert::PAGE_BYTES);
        self.bytes.store(u32::try_from(pages).unwrap_or(u32::MAX), Ordering::Relaxed);
        self.inserted.store(new + 1, Ordering::Release);
        Ok(())
    }

    /// As [`Extension::pass_next`](super::Extension::pass_next), which also says when it panics.
    pub fn pass_next(&self, copy_of: Option<u32>) {
        let _inserting = self.inserter.lock();
        let new = self.inserted.load(Ordering::Relaxed);
        assert!(new < self.capacity(), "there is room for row {new}");
        assert!(new > 0 && copy_of.is_none_or(|of| self.is_vertex(of)), "it follows a vertex");
        copy_of.inspect(|vertex| self.chains.add(*vertex, new));
        self.inserted.store(new + 1, Ordering::Release);
    }

    /// Whether an inserted row has links of its own.
    pub fn is_vertex(&self, row: u32) -> bool {
        self.slots.read().get(row).is_some()
    }

    /// Does the work of [`search`](Self::search).
    pub(crate) fn search_with<'v>(
        &self,
        row: impl Fn(u32) -> &'v [u8],
        visible: u32,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        assert!(visible <= self.inserted(), "a search sees rows that were inserted");
        let row = &row;
        widen(search, scratch, |search, scratch| {
            let end = visible as usize;
            let passing = search.allowed.map_or(end, |mask| mask.count_below(end));
            let allowed = search.allowed.filter(|_| passing < end);
            let k = search.k.min(passing);
            let search = Search { k, effort: search.effort.max(k), allowed, ..*search };
            let task = GrowingSearch { row, visible, passing, query, search, judge: None, cancel };
            self.search_visible(&task, scratch)
        })
    }

    /// Does the work of [`attempt`](Self::attempt).
    pub(crate) fn attempt_with<'v>(
        &self,
        GrowingRows { row, visible }: GrowingRows<impl Fn(u32) -> &'v [u8]>,
        query: &[u8],
        search: &Search<'_>,
        judge: Judge<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        assert!(visible <= self.inserted(), "a search sees rows that were inserted");
        let end = visible as usize;
        let passing = search.allowed.map_or(end, |mask| mask.count_below(end));
        if passing < search.k {
            return Ok(Attempt::default());
        }
        let search = Search { allowed: search.allowed.filter(|_| passing < end), ..*search };
        let judge = Some(judge);
        let task = GrowingSearch { row: &row, visible, passing, query, search, judge, cancel };
        let mut work = Work::default();
        Ok(Attempt { neighbors: self.walked(&task, scratch, &mut work)?, work })
    }

    fn search_visible<'v, F: Fn(u32) -> &'v [u8]>(
        &self,
        task: &GrowingSearch<'_, F>,
        scratch: &mut Memory<'_, GraphScratch>,
    ) -> Result<Found, Stopped> {
        let mut work = Work::default();
        if task.search.k == 0 {
            return Ok(Found { neighbors: Vec::new(), work });
        }
        if walk_pays(task) {
            let found = self.walked(task, scratch, &mut work)?;
            if let Some(neighbors) = found {
                return Ok(Found { neighbors, work });
            }
            let ended = self.scan(task, scratch.pools, &mut work);
            task.search.cut(ended, &mut work)?;
            return Ok(Found { neighbors: scratch.pools.take_top(), work });
        }
        let ended = self.scan(task, scratch.pools, &mut work);
        task.search.cut(ended, &mut work)?;
        let neighbors = scratch.pools.take_top();
        // A walk has already reported its results, even if it did not finish.
        if task.search.competes {
            scratch.rivals.add_found(&neighbors);
        }
        Ok(Found { neighbors, work })
    }

    /// The nearest rows by a walk, unless it gives up or finds too few.
    fn walked<'v, F: Fn(u32) -> &'v [u8]>(
        &self,
        task: &GrowingSearch<'_, F>,
        Memory { own: scratch, pools, rivals }: &mut Memory<'_, GraphScratch>,
        work: &mut Work,
    ) -> Result<Option<Vec<Neighbor>>, Stopped> {
        let GrowingSearch { search, passing, .. } = task;
        let vertices = self.inserted();
        let passes = |vertex: u32| self.any_passes(vertex, task);
        let is_masked = search.allowed.is_some() || task.visible < vertices;
        let reach = Reach {
            passes: is_masked.then_some(&passes as &dyn Fn(u32) -> bool),
            expanded_max: match search.allowed {
                Some(_) => *passing as u64 / SCANNED_PER_VERTEX,
                None => u64::MAX,
            },
            ..Reach::new(search.effort, search.k, task.cancel)
        };
        let reach = match task.judge {
            Some(judge) => reach.judged(judge),
            None => reach.among(*passing, vertices as usize),
        };
        let rivals = search.competes.then_some(&mut **rivals);
        let reading = self.slots.read();
        let visible = Visible { reading: &reading, vertices };
        let ended = self.walk(visible, task.query, reach, rivals, scratch, work);
        search.cut(ended, work)?;
        if let Some(reach) = reach.farther(scratch).filter(|_| !work.is_cut) {
            // The rivals know what the first walk found, and must not count it twice.
            let ended = self.walk(visible, task.query, reach, None, scratch, work);
            search.cut(ended, work)?;
        }
        drop(reading);
        if scratch.has_given_up && !work.is_cut {
            return Ok(None);
        }
        self.nearest(task, (scratch, pools), work);
        if pools.top.len() == search.k || scratch.is_beaten || work.is_cut {
            return Ok(Some(pools.take_top()));
        }
        Ok(None)
    }

    /// Leaves vertices below `vertices` that are near a query in the scratch, with their keys.
    fn walk(
        &self,
        Visible { reading, vertices }: Visible<'_>,
        query: &[u8],
        reach: Reach<'_>,
        mut rivals: Option<&mut Rivals>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let (kernels, frame) = (kernels(), &self.frame);
        scratch.begin(vertices as usize, &reach);
        if let Some(rivals) = &mut rivals {
            scratch.compete(rivals, vertices);
        }
        scratch.query.prepare(frame.kind, query, &frame.origin);
        let usual = f32::from_bits(self.usual_contrast.load(Ordering::Relaxed));
        scratch.judge(Contrast { usual, ..frame.contrast }, &reach);
        scratch.stored.resize(frame.stored.row_bytes(), 0);
        stored::convert(frame.kind, query, frame.stored, &mut scratch.stored);
        let passes = |vertex| reach.passes.is_none_or(|passes| passes(vertex));
        let near =
            [0..LANDMARK_BLOCKS, LANDMARK_BLOCKS..LANDMARK_BLOCKS + LONG_BLOCKS].map(|some| {
                let places = (self.capacity()..).skip(some.start).take(some.len());
                let blocks = places.map_while(|place| reading.get(place));
                let blocks = blocks.map(|block| frame.landmarks.block(block, 0));
                landmarks::nearest(blocks, kernels, &scratch.query, passes)
            });
        // Offer the root too, since every vertex is reachable from it. Nearer candidates displace
        // it.
        for (key, vertex) in near.into_iter().flatten().chain([(f32::MAX, 0)]) {
            if key < f32::INFINITY && vertex < vertices {
                scratch.offer(kernels, key, vertex);
            }
        }
        let walk = Walk {
            kernels,
            records: reading,
            is_on_disk: false,
            vertices: vertices as usize,
            reach,
        };
        let steps = InlinedSteps { comparer: Some(&frame.comparer), layout: &frame.layout };
        let ended = walk.over_inlined(steps, scratch, work);
        if let Some(rivals) = rivals {
            scratch.end_competition(rivals);
        }
        ended
    }

    /// Collects the nearest `k` rows of the vertices found that pass.
    fn nearest<'v, F: Fn(u32) -> &'v [u8]>(
        &self,
        task: &GrowingSearch<'_, F>,
        (scratch, pools): (&mut GraphScratch, &mut Pools),
        work: &mut Work,
    ) {
        let (GrowingSearch { row, query, search, .. }, found) = (task, &mut scratch.found);
        found.retain(|found| self.any_passes(found.id(), task));
        let is_exact = self.frame.stored == self.frame.kind;
        let keep = if is_exact { search.k } else { stored::reranked(search.k) };
        if found.len() > keep {
            found.select_nth_unstable(keep);
            found.truncate(keep);
        }
        if !is_exact {
            found.iter().for_each(|found| prefetch_far(row(found.id())));
            for found in found.iter_mut() {
                *found = Ranked::new(self.frame.rows.key(query, row(found.id())), found.id());
            }
            work.distances += found.len() as u64;
        }
        pools.top.reset(search.k);
        for found in found.iter() {
            let all = self.chains.with_copies(found.id());
            all.filter(|&row| task.passes(row)).for_each(|row| pools.top.push(found.key(), row));
        }
    }

    /// Compares with every row that passes.
    fn scan<'v, F: Fn(u32) -> &'v [u8]>(
        &self,
        task: &GrowingSearch<'_, F>,
        pools: &mut Pools,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        pools.top.reset(task.search.k);
        for row in 0..task.visible {
            if row % SCANNED_PER_CHECK == 0 {
                task.cancel.check()?;
            }
            if task.passes(row) {
                pools.top.push(self.frame.rows.key(task.query, (task.row)(row)), row);
                work.distances += 1;
            }
        }
        Ok(())
    }

    /// Whether a row or a copy of it passes.
    fn any_passes<'v, F: Fn(u32) -> &'v [u8]>(
        &self,
        vertex: u32,
        task: &GrowingSearch<'_, F>,
    ) -> bool {
        self.chains.any(vertex, |row| task.passes(row))
    }

    /// A row and the copies chained to it.
    pub(super) fn with_copies(&self, row: u32) -> impl Iterator<Item = u32> {
        self.chains.with_copies(row)
    }

    /// Calls `show` with the row's record, if the row is a vertex.
    pub(super) fn with_record(&self, vertex: u32, show: impl FnOnce(&Layout, &[u8])) {
        let reading = self.slots.read();
        if let Some(record) = reading.get(vertex) {
            show(&self.frame.layout, record);
        }
    }

    /// Leaves vertices that are near a row in the scratch, with their keys.
    pub(super) fn walk_all(
        &self,
        row: &[u8],
        reach: Reach<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let visible = Visible { reading: &self.slots.read(), vertices: self.inserted() };
        self.walk(visible, row, reach, None, scratch, work)
    }
}

/// Whether the graph is likely to be cheaper than comparing with every row that passes.
fn walk_pays<F>(task: &GrowingSearch<'_, F>) -> bool {
    let GrowingSearch { visible, passing, search, .. } = task;
    let walked = search.effort as u64 * u64::from(*visible) / (*passing as u64).max(1);
    match search.allowed {
        None => search.effort < *visible as usize,
        Some(_) => walked.saturating_mul(SCANNED_PER_CANDIDATE) < *passing as u64,
    }
}

#[cfg(test)]
mod tests;
