//! An extension: fresh rows that are linked to a built compact graph, its *base*, while both are searched.
//!
//! The base does not change. Each of its vertices has a list of the fresh rows near it, and each fresh
//! row has a list of others. A search first walks the base as at rest. It then enters the extension by
//! the lists of that walk's [`Vicinity`], and expands only fresh rows that are within the same beam. Fresh
//! rows have the base's kind of codes, so the query is prepared once.
//!
//! A search without a vicinity walks the base only to find entries, and then has a beam of its own. One that
//! ends among rows which the codes blur gives up.
//!
//! The caller stores the rows and the base. A row's number is also its vertex's number. One thread inserts
//! at a time, and searches never wait.
//!
//! Each vertex is named for good in the list of an earlier one, so all are reachable from row 0. A row
//! that equals a live vertex becomes its copy, and has no list.

mod codes;
mod insert;
mod lists;

use super::Graph;
use super::body::Body;
use super::chains::Chains;
use super::growing::GrowingRows;
use super::packed::Views;
use super::probes::{KNOWN, Probes, WANTED};
use super::records::{LANES, degree};
use super::shared::{Shape, Shared, first_bits};
use super::walk::{Contiguous, ExtensionSteps, GraphId, GraphScratch, Reach, Vicinity, Walk};
use crate::neighbors::Ranked;
use crate::pools::Memory;
use crate::words::zeroed;
use crate::{Attempt, IndexError, Judge, Search, Vectors, Work};
use bytes::Bytes;
use codes::Codes;
use insert::Inserter;
use lists::Lists;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use vicinal_distance::{kernels, prefetch_far};
use vicinal_types::{Cancel, Stopped};

/// Every walk also enters at about so many evenly spread vertices. They lead into a topic that the base lacks.
const LANDMARKS: u32 = 16;

/// Not every row is a vertex, so each landmark is the first one among so many rows.
const LANDMARK_TRIES: usize = 16;

/// The least effort of a walk over the base that only looks for entries.
const ENTERING_EFFORT_MIN: usize = 24;

/// A walk gives up if first codes err by so many times the gap between its tenth row and its fortieth.
/// That is three times what a build lets them.
const BLUR_MAX: f32 = 4.8;

/// Fresh rows beside a compact graph.
#[derive(Debug)]
pub struct Extension {
    base: GraphId,
    /// The lists of the base's vertices come first.
    base_vertices: u32,
    /// None of the rows, but their type.
    no_rows: Vectors,
    shape: Shape,
    /// Whether its first codes have more bits than the base's. Those would blur rows that lie close
    /// together and far from the base's centres.
    has_finer_codes: bool,
    codes: Codes,
    lists: Lists,
    chains: Chains,
    /// For each vertex, `near_count` places with the nearest vertices of the base plus one. A merge
    /// chooses its links from them.
    near: Box<[AtomicU32]>,
    near_count: usize,
    /// All rows below this number are inserted.
    inserted: AtomicU32,
    bytes: AtomicUsize,
    /// Held while a row is inserted.
    inserter: Mutex<Inserter>,
}

/// One search of an extension. Its effort is the first beam.
pub struct ExtensionSearch<'a, F> {
    /// The rows that it sees.
    pub rows: GrowingRows<F>,
    /// As vectors are stored.
    pub query: &'a [u8],
    /// Its mask may cover more rows.
    pub search: Search<'a>,
    /// Widens the beam, or ends the walk.
    pub judge: Judge<'a>,
    /// That of the query in the base. The beam then counts the base's results too, and rows that lose
    /// against those are left out.
    pub vicinity: Option<&'a Vicinity>,
}

/// Where a walk enters, and which vertices it meets.
#[derive(Clone, Copy)]
struct Entrance<'a> {
    /// Vertices of the base.
    entries: &'a [u32],
    /// The keys of results from the base.
    keys: &'a [f32],
    views: &'a Views,
    error: f32,
    visible: u32,
    is_met: &'a dyn Fn(u32) -> bool,
}

impl Graph {
    /// Its shared codes, if it can be the base of an extension. A handicap makes keys incomparable.
    fn extensible(&self) -> Option<&Shared> {
        let Body::Shared(shared) = &self.body else { return None };
        (!self.has_handicap() && self.rows > 0).then_some(shared)
    }

    pub(crate) fn is_extensible(&self) -> bool {
        self.extensible().is_some()
    }
}

impl Extension {
    pub(crate) fn of(base: &Graph, sample: &Vectors, capacity: u32) -> Result<Self, IndexError> {
        let Shared { shape, packer, .. } = base.extensible().expect("the base is extensible");
        let probes = Probes::new(sample, &Cancel::never())?;
        let needed = first_bits(sample, &probes, (packer, &base.origin));
        let has_finer_codes = needed as u8 > shape.bits[0] as u8;
        let finer = || Shape::new(packer.dim(), degree(base.params), needed);
        let shape = if has_finer_codes { finer() } else { *shape };
        let base_vertices = u32::try_from(base.order.get().len()).expect("vertices fit 32 bits");
        let near_count = (insert::effort(base) * 3 / 2).clamp(LANES, 4 * degree(base.params));
        Ok(Self {
            base: base.id,
            base_vertices,
            no_rows: Vectors::new(sample.vector_type(), Bytes::new())?,
            shape,
            has_finer_codes,
            codes: Codes::new(shape.code_bytes + shape.second_bytes(), capacity)?,
            lists: Lists::new(base_vertices, capacity, insert::LISTED_BY),
            chains: Chains::new(capacity),
            near: zeroed(capacity as usize * near_count),
            near_count,
            inserted: AtomicU32::new(0),
            bytes: AtomicUsize::new(0),
            inserter: Mutex::default(),
        })
    }

    /// Rows that it has room for.
    pub fn capacity(&self) -> u32 {
        self.chains.capacity()
    }

    /// All rows below this number are inserted, and searches may see them.
    pub fn inserted(&self) -> u32 {
        self.inserted.load(Ordering::Acquire)
    }

    /// Bytes that the rows inserted so far take. The rest of its memory was never touched.
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn base(&self) -> GraphId {
        self.base
    }

    pub(super) fn extends(&self, graph: &Graph) -> bool {
        self.base == graph.id
    }

    fn shared<'a>(&self, base: &'a Graph) -> &'a Shared {
        assert!(self.extends(base), "an extension is used with its own base");
        base.extensible().expect("it was extended")
    }

    /// Does the work of [`attempt`](Self::attempt).
    pub(crate) fn attempt_with<'v>(
        &self,
        base: &Graph,
        task: &ExtensionSearch<'_, impl Fn(u32) -> &'v [u8]>,
        Memory { own: scratch, pools, .. }: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        let ExtensionSearch { rows: GrowingRows { row, visible }, query, search, .. } = task;
        assert!(*visible <= self.inserted(), "a search sees rows that were inserted");
        let mut work = Work::default();
        let passes = |row: u32| row < *visible && search.allowed.is_none_or(|of| of.contains(row));
        let has_passing = |vertex: u32| self.chains.any(vertex, passes);
        let reach = Reach::new(search.effort, search.k, cancel).judged(task.judge);
        let ended = match task.vicinity {
            Some(vicinity) => {
                let Vicinity { entries, keys, views, error, .. } = vicinity;
                assert_eq!(vicinity.graph, self.base, "the vicinity is one in the base");
                let (error, visible, is_met) = (self.own_error(*error), *visible, &has_passing);
                let entrance = Entrance { entries, keys, views, error, visible, is_met };
                if vicinity.is_prepared && !self.has_finer_codes {
                    self.walk(entrance, reach, scratch, &mut work)
                } else {
                    let views = &self.prepared(base, query, scratch);
                    self.walk(Entrance { views, ..entrance }, reach, scratch, &mut work)
                }
            }
            None => {
                let passes = search.allowed.map(|_| &has_passing as &dyn Fn(u32) -> bool);
                let share = search.passing(*visible) as f32 / *visible as f32;
                let reach = Reach { passes, share, ..reach };
                self.walk_alone(base, query, *visible, reach, scratch, &mut work)
            }
        };
        search.cut(ended, &mut work)?;
        scratch.found.iter().for_each(|found| prefetch_far(row(found.id())));
        work.distances += scratch.found.len() as u64;
        pools.top.reset(search.k);
        for found in &mut scratch.found {
            let key = self.no_rows.comparer().key(query, row(found.id()));
            *found = Ranked::new(key, found.id());
            let rows = self.chains.with_copies(found.id()).filter(|row| passes(*row));
            rows.for_each(|row| pools.top.push(key, row));
        }
        let is_whole = task.vicinity.is_some() || pools.top.len() == search.k;
        let answers = work.is_cut || is_whole && !is_blurred(&mut scratch.found, scratch.error);
        Ok(Attempt { neighbors: answers.then(|| pools.take_top()), work })
    }

    /// What the error of the base's first codes says about its own.
    fn own_error(&self, in_base: f32) -> f32 {
        if self.has_finer_codes { 0.0 } else { in_base }
    }

    fn prepared(&self, base: &Graph, query: &[u8], scratch: &mut GraphScratch) -> Views {
        let mut views = Views::default();
        scratch.query.rotate(self.no_rows.vector_type(), query, &base.origin);
        self.shared(base).packer.prepare(&scratch.query, self.shape.bits, &mut views);
        views
    }

    /// Walks the base for entries, and then the first vertices of the extension.
    pub(super) fn walk_alone(
        &self,
        base: &Graph,
        query: &[u8],
        visible: u32,
        reach: Reach<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        assert!(self.extends(base), "an extension is used with its own base");
        let entering = Reach::new(reach.effort.max(ENTERING_EFFORT_MIN), 0, reach.cancel);
        let ended = base.walk(&self.no_rows, query, entering, None, scratch, work);
        // They are not vertices of the extension.
        ended.inspect_err(|_| scratch.found.clear())?;
        self.walk_on(base, visible, &|_| true, reach, scratch, work)
    }

    /// Goes on from all vertices that the last walk over the base has expanded.
    fn walk_on(
        &self,
        base: &Graph,
        visible: u32,
        is_met: &dyn Fn(u32) -> bool,
        reach: Reach<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let mut views = std::mem::take(&mut scratch.views);
        if self.has_finer_codes {
            self.shared(base).packer.prepare(&scratch.query, self.shape.bits, &mut views);
        }
        let mut entries = std::mem::take(&mut scratch.entries);
        entries.clear();
        entries.extend(scratch.found.iter().map(|found| found.id()));
        let error = self.own_error(scratch.error);
        let entrance =
            Entrance { entries: &entries, keys: &[], views: &views, error, visible, is_met };
        let ended = self.walk(entrance, reach, scratch, work);
        scratch.views = views;
        scratch.entries = entries;
        ended
    }

    /// Leaves the vertices that may be in the answer in the scratch.
    fn walk(
        &self,
        Entrance { entries, keys, views, error, visible, is_met }: Entrance<'_>,
        reach: Reach<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        // Later vertices may have no codes yet.
        let is_met = |vertex: u32| vertex < visible && is_met(vertex);
        scratch.begin(visible as usize, &reach);
        scratch.begin_behind(keys);
        self.lists.ask(entries);
        let mut some = [0; LANES];
        for entry in entries {
            let count = self.lists.read(*entry, is_met, &mut some);
            scratch.enter(&some[..count]);
        }
        let starts = (0..visible).step_by((visible / LANDMARKS).next_power_of_two() as usize);
        let next_vertex = |row| (row..visible).take(LANDMARK_TRIES).find(|of| self.is_vertex(*of));
        for vertex in starts.filter_map(next_vertex).filter(|vertex| is_met(*vertex)) {
            scratch.enter(&[vertex]);
        }
        let links = |vertex: u32, out: &mut [u32; LANES]| {
            self.lists.read(self.base_vertices + vertex, is_met, out)
        };
        let records = &Contiguous { bytes: self.codes.all(), record_bytes: self.codes.row_bytes() };
        let vertices = visible as usize;
        let walk = Walk { kernels: kernels(), records, is_on_disk: false, vertices, reach };
        let steps = ExtensionSteps { shape: self.shape, views, links: &links, error };
        walk.over_extension(steps, scratch, work)
    }

    /// Whether an inserted row has links of its own.
    pub fn is_vertex(&self, row: u32) -> bool {
        self.lists.exists(self.base_vertices + row)
    }

    /// A row and the copies chained to it.
    pub(super) fn with_copies(&self, row: u32) -> impl Iterator<Item = u32> {
        self.chains.with_copies(row)
    }

    /// Calls `visit` with the fresh neighbours of a vertex.
    pub(super) fn links(&self, vertex: u32, visit: impl FnMut(u32)) {
        let mut links = [0; LANES];
        let count = self.lists.read(self.base_vertices + vertex, |_| true, &mut links);
        links[..count].iter().copied().for_each(visit);
    }

    /// The nearest vertices of the base that were found for a vertex.
    pub(super) fn near_in_base(&self, vertex: u32) -> impl Iterator<Item = u32> {
        self.near_places(vertex).iter().map_while(|of| of.load(Ordering::Relaxed).checked_sub(1))
    }

    fn near_places(&self, vertex: u32) -> &[AtomicU32] {
        &self.near[vertex as usize * self.near_count..][..self.near_count]
    }
}

/// Whether first codes with this error cannot tell vertices with these exact keys apart. Their links were
/// then chosen by the codes' errors, and a walk meets only some of them.
fn is_blurred(found: &mut [Ranked], error: f32) -> bool {
    if found.len() < KNOWN {
        return false;
    }
    let (nearer, last, _) = found.select_nth_unstable(KNOWN - 1);
    let gap = last.key() - nearer.select_nth_unstable(WANTED - 1).1.key();
    // Among equal keys, any answer is right.
    gap > 0.0 && error > BLUR_MAX * gap
}

#[cfg(test)]
mod tests;
