//! A graph that rows are inserted into while it is searched.
//!
//! Only binary vectors use it. A scan of 262,144 such rows takes 30 times as long as a walk.
//!
//! The caller stores the rows and provides access to them. Writers link as the builder does.
//! Readers take no lock and see a vertex as soon as it is linked.
//!
//! Every vertex keeps the link through which it was first reached. These links form a tree rooted
//! at row 0, so every inserted row is always reachable. If rows are inserted in order, each is
//! reachable through lower rows only.
//!
//! A row that equals a vertex found during its insertion becomes a copy. Copies are chained to
//! their vertex and have no links.

use super::build::{lay_out, level};
use super::layers::LAYERS_MAX;
use super::linker::{LinkScratch, OpenLayer, Selection};
use super::search::{POOL_MAX, Settled, walk_pays};
use super::walk::{Ended, Walk};
use super::{HnswParams, HnswScratch, check};
use crate::graph::rows::{Rows, rows_ahead};
use crate::neighbors::Ranked;
use crate::pools::Memory;
use crate::range::widen;
use crate::search::Target;
use crate::words::zeroed;
use crate::{Found, IndexError, Search, TopK, Work};
use parking_lot::Mutex;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicU32, Ordering};
use vicinal_distance::{Comparer, kernels};
use vicinal_types::{Cancel, HnswCodes, Stopped, VectorType};

/// Rows compared between two deadline checks.
const SCANNED_PER_CHECK: u32 = 512;

/// An HNSW graph of a growing segment.
///
/// It compares the rows themselves, whatever codes its parameters name: there is
/// nothing to learn codes from before there are rows.
#[derive(Debug)]
pub struct GrowingHnsw {
    params: HnswParams,
    comparer: Comparer,
    /// Ground first; laid out for all rows there is room for.
    layers: Vec<OpenLayer>,
    /// The entry row of each level, plus one. A row becomes an entry if its level is higher than
    /// all before it.
    entries: [AtomicU32; LAYERS_MAX + 1],
    /// Held while a row is inserted that will be an entry.
    entering: Mutex<()>,
    /// For each vertex or copy, the next copy in its chain plus one.
    copies: Box<[AtomicU32]>,
    /// Held while a copy is chained.
    chaining: Mutex<()>,
    /// 1 for every row inserted.
    done: Box<[AtomicU32]>,
    /// All rows below this number are inserted.
    inserted: AtomicU32,
    /// Idle scratch memory for writers.
    spare: Mutex<Vec<LinkScratch>>,
}

/// The caller's rows up to a bound.
struct CallersRows<'a, 'v, F> {
    row: &'a F,
    comparer: &'a Comparer,
    visible: u32,
    ahead: usize,
    bytes: PhantomData<&'v [u8]>,
}

impl<'v, F: Fn(u32) -> &'v [u8]> Rows for CallersRows<'_, 'v, F> {
    type Query = [u8];

    #[inline]
    fn bytes(&self, row: u32) -> &[u8] {
        (self.row)(row)
    }

    #[inline]
    fn key(&self, query: &[u8], row: u32) -> f32 {
        self.comparer.key(query, (self.row)(row))
    }

    #[inline]
    fn ahead(&self) -> usize {
        self.ahead
    }

    #[inline]
    fn has(&self, row: u32) -> bool {
        row < self.visible
    }
}

impl GrowingHnsw {
    /// An empty graph with room for `capacity` rows.
    ///
    /// Only inserted rows take memory, on systems that allocate pages at the first write.
    ///
    /// # Errors
    /// [`IndexError`] for a parameter out of its bounds.
    pub fn new(params: HnswParams, vector: VectorType, capacity: u32) -> Result<Self, IndexError> {
        let params = HnswParams { codes: HnswCodes::None, ..params };
        check(params, vector)?;
        let mut levels: Vec<(u32, u32)> = (0..capacity)
            .map(|row| (level(params, row), row))
            .filter(|&(level, _)| level > 0)
            .collect();
        levels.sort_unstable_by_key(|&(level, row)| (std::cmp::Reverse(level), row));
        let mut layers = lay_out(params, capacity, &levels);
        layers[0].keep_reachable();
        Ok(Self {
            params,
            comparer: Comparer::new(vector, kernels()),
            layers,
            entries: std::array::from_fn(|_| AtomicU32::new(0)),
            entering: Mutex::new(()),
            copies: zeroed(capacity as usize),
            chaining: Mutex::new(()),
            done: zeroed(capacity as usize),
            inserted: AtomicU32::new(0),
            spare: Mutex::default(),
        })
    }

    /// Rows that it has room for.
    pub fn capacity(&self) -> u32 {
        u32::try_from(self.copies.len()).unwrap_or(u32::MAX)
    }

    /// All rows below this number are inserted, and searches may see them.
    pub fn inserted(&self) -> u32 {
        self.inserted.load(Ordering::Acquire)
    }

    /// Bytes set aside for all rows that there is room for.
    pub fn bytes(&self) -> usize {
        let layers: usize = self.layers.iter().map(OpenLayer::bytes).sum();
        layers + (self.copies.len() + self.done.len()) * size_of::<u32>()
    }

    /// The parameters it was made with, without codes.
    pub fn params(&self) -> HnswParams {
        self.params
    }

    /// Inserts a row, once. After row 0 is inserted, threads may insert different rows
    /// concurrently. `row` returns the stored bytes of every row that was or is being inserted.
    ///
    /// # Panics
    /// If there is no room for the row, it was inserted before, or another was
    /// inserted before row 0.
    pub fn insert<'v>(&self, row: impl Fn(u32) -> &'v [u8], new: u32) {
        let capacity = self.capacity();
        assert!(new < capacity, "row {new} is beyond the {capacity} there is room for");
        let is_new = self.done[new as usize].load(Ordering::Relaxed) == 0;
        assert!(is_new, "row {new} was inserted before");
        let mut scratch = self.spare.lock().pop().unwrap_or_default();
        let rows = self.rows(&row, u32::MAX);
        let level = level(self.params, new) as usize;
        let entry = self.entry(u32::MAX);
        match entry {
            Some((top, _)) if level <= top => {
                self.link_new(&rows, new, level, entry, &mut scratch);
            }
            Some(_) | None => {
                let _guard = self.entering.lock();
                let entry = self.entry(u32::MAX);
                assert!(entry.is_some() || new == 0, "row 0 is inserted before row {new}");
                let is_vertex = self.link_new(&rows, new, level, entry, &mut scratch);
                if is_vertex && entry.is_none_or(|(top, _)| level > top) {
                    self.entries[level].store(new + 1, Ordering::Release);
                }
            }
        }
        self.spare.lock().push(scratch);
        self.count(new);
    }

    /// Takes the next row without linking it, so that no walk finds it; one caller at a time.
    ///
    /// # Panics
    /// If there is no room for another row, or it is the first.
    pub fn pass_next(&self) {
        let new = self.inserted();
        assert!((1..self.capacity()).contains(&new), "row {new} follows a vertex, and has room");
        self.count(new);
    }

    /// Does the work of [`search`](Self::search).
    pub(crate) fn search_with<'v>(
        &self,
        row: impl Fn(u32) -> &'v [u8],
        visible: u32,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Memory<'_, HnswScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        assert!(visible <= self.inserted(), "a search sees rows that were inserted");
        widen(search, scratch, |search, scratch| {
            self.search_visible(&row, visible, query, search, scratch, cancel)
        })
    }

    fn search_visible<'v>(
        &self,
        row: &impl Fn(u32) -> &'v [u8],
        visible: u32,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Memory<'_, HnswScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        let rows = self.rows(row, visible);
        let passing =
            search.allowed.map_or(visible as usize, |mask| mask.count_below(visible as usize));
        let allowed = search.allowed.filter(|_| passing < visible as usize);
        let k = search.k.min(passing);
        let search = Search { k, effort: search.effort.max(k), allowed, ..*search };
        let mut work = Work::default();
        if k == 0 {
            return Ok(Found { neighbors: Vec::new(), work });
        }
        let task = Settled { target: Target { query, without: None }, search, passing, cancel };
        let is_walked = walk_pays(&search, visible, passing);
        let ended = if is_walked {
            self.walk(&rows, &task, scratch, &mut work)?
        } else {
            Ended::OverBudget
        };
        let is_found = match ended {
            Ended::Converged => self.with_copies(&rows, &search, scratch.own),
            Ended::Beaten | Ended::Late => {
                self.with_copies(&rows, &search, scratch.own);
                true
            }
            Ended::OverBudget => false,
        };
        work.is_cut = ended == Ended::Late;
        let HnswScratch { ranked, top, .. } = scratch.own;
        if !is_found {
            top.reset(k);
            let ended = scan(&rows, &task, top, &mut work);
            search.cut(ended, &mut work)?;
            top.drain_sorted(ranked);
        }
        let mut neighbors = scratch.pools.results(ranked.len());
        neighbors.extend(ranked.iter().map(|found| found.neighbor()));
        // A walk has already reported its results, even if it did not finish.
        if !is_walked && search.competes {
            scratch.rivals.add_found(&neighbors);
        }
        Ok(Found { neighbors, work })
    }

    fn rows<'a, 'v, F: Fn(u32) -> &'v [u8]>(
        &'a self,
        row: &'a F,
        visible: u32,
    ) -> CallersRows<'a, 'v, F> {
        let ahead = rows_ahead(self.comparer.vector_type().row_bytes());
        CallersRows { row, comparer: &self.comparer, visible, ahead, bytes: PhantomData }
    }

    /// The highest level of rows below `visible`, and the slot there to begin at.
    fn entry(&self, visible: u32) -> Option<(usize, u32)> {
        let row = |at: usize| self.entries[at].load(Ordering::Acquire).checked_sub(1);
        let entry = |at: usize| row(at).filter(|&row| row < visible).map(|row| (at, row));
        let (top, row) = (0..self.layers.len()).rev().find_map(entry)?;
        Some((top, self.layers[top].slot(row)))
    }

    /// Finds a row's neighbours on all its layers, then links it, ground first,
    /// or chains it as a copy; says whether it became a vertex.
    fn link_new<R: Rows<Query = [u8]>>(
        &self,
        rows: &R,
        new: u32,
        level: usize,
        entry: Option<(usize, u32)>,
        scratch: &mut LinkScratch,
    ) -> bool {
        let Some((top, entry)) = entry else { return true };
        let (query, cancel) = (rows.bytes(new), Cancel::never());
        let walk = Walk {
            rows,
            query,
            effort: self.params.ef_construction as usize,
            ahead: rows.ahead(),
            cancel: &cancel,
            partial_ok: false,
        };
        scratch.selected.resize_with(self.layers.len(), Vec::new);
        scratch.selected.iter_mut().for_each(Vec::clear);
        let (mut nearest, mut entry) = (entry, entry);
        for (layer, open) in self.layers[..=top].iter().enumerate().rev() {
            if layer > level {
                nearest = walk.greedy(&open.view(), nearest, &mut scratch.work);
            } else {
                let seeds = [nearest, if layer == 0 { 0 } else { entry }];
                open.candidates(
                    &walk,
                    new,
                    &seeds,
                    Selection { layer, limit: self.params.m as usize },
                    scratch,
                )
                .expect("nobody cancels an insertion");
                nearest = scratch.walk.found().next().map_or(nearest, Ranked::id);
            }
            if layer > 0 {
                (nearest, entry) = (open.below[nearest as usize], open.below[entry as usize]);
            }
        }
        let equal = scratch.walk.found().map(Ranked::id).find(|&other| rows.bytes(other) == query);
        match equal {
            Some(vertex) => self.chain(vertex, new),
            None => (0..=level.min(top)).for_each(|layer| self.link(rows, layer, new, scratch)),
        }
        equal.is_none()
    }

    /// Links a vertex and its selected neighbours in both directions. On the ground, it gets at
    /// least one incoming link.
    fn link<R: Rows<Query = [u8]>>(
        &self,
        rows: &R,
        layer: usize,
        new: u32,
        scratch: &mut LinkScratch,
    ) {
        let open = &self.layers[layer];
        let vertex = open.slot(new);
        let selected = std::mem::take(&mut scratch.selected[layer]);
        open.link(vertex, &selected);
        for neighbor in &selected {
            let link = Ranked::new(neighbor.key(), vertex);
            open.link_back(rows, neighbor.id(), link, scratch);
        }
        scratch.selected[layer] = selected;
        if open.is_orphan(vertex) {
            // All neighbours are full of links that must stay, so use any row with a free slot.
            let links = |from: &u32| {
                let key = rows.key(rows.bytes(*from), new);
                open.link_back(rows, *from, Ranked::new(key, vertex), scratch);
                !open.is_orphan(vertex)
            };
            let linked = (0..self.capacity()).filter(|&row| !open.is_orphan(row)).find(links);
            assert!(linked.is_some(), "a tree has fewer links than places");
        }
    }

    /// Puts a copy between a vertex and the copies that it has.
    fn chain(&self, vertex: u32, copy: u32) {
        let _guard = self.chaining.lock();
        let next = self.copies[vertex as usize].load(Ordering::Relaxed);
        self.copies[copy as usize].store(next, Ordering::Relaxed);
        self.copies[vertex as usize].store(copy + 1, Ordering::Release);
    }

    /// The copies of a vertex.
    fn chained(&self, vertex: u32) -> impl Iterator<Item = u32> {
        let next = |row: &u32| self.copies[*row as usize].load(Ordering::Acquire).checked_sub(1);
        std::iter::successors(next(&vertex), next)
    }

    /// Marks a row as inserted and advances the count of contiguous inserted rows.
    fn count(&self, new: u32) {
        self.done[new as usize].store(1, Ordering::SeqCst);
        loop {
            let inserted = self.inserted.load(Ordering::SeqCst);
            let is_done = |row: &AtomicU32| row.load(Ordering::SeqCst) == 1;
            if !self.done.get(inserted as usize).is_some_and(is_done) {
                return;
            }
            // A thread that loses the race finds the row already counted and retries.
            _ = self.inserted.compare_exchange(
                inserted,
                inserted + 1,
                Ordering::SeqCst,
                Ordering::SeqCst,
            );
        }
    }

    /// Walks down and through the ground, as long as that is less work than a
    /// scan.
    fn walk<'v, F: Fn(u32) -> &'v [u8]>(
        &self,
        rows: &CallersRows<'_, 'v, F>,
        task: &Settled<'_>,
        Memory { own: HnswScratch { walk: scratch, .. }, rivals, .. }: &mut Memory<'_, HnswScratch>,
        work: &mut Work,
    ) -> Result<Ended, Stopped> {
        let Settled { target: Target { query, .. }, search, passing, cancel } = *task;
        let visible = rows.visible;
        let Some((top, mut nearest)) = self.entry(visible) else { return Ok(Ended::OverBudget) };
        let Search { effort, partial_ok, .. } = search;
        let walk = Walk { rows, query, effort, ahead: rows.ahead, cancel, partial_ok };
        for open in self.layers[1..=top].iter().rev() {
            nearest = open.below[walk.greedy(&open.view(), nearest, work) as usize];
        }
        let seeds = if nearest == 0 { &[0][..] } else { &[nearest, 0] };
        scratch.begin(visible);
        let ground = self.layers[0].view();
        if search.competes {
            scratch.compete(rivals, search.effort, visible);
        }
        let ended = match search.allowed {
            None if search.effort <= POOL_MAX => walk.beam(&ground, seeds, scratch, work),
            None => walk.heaps(&ground, seeds, |_| true, u64::MAX, scratch, work),
            Some(allowed) => {
                let passes = |row| {
                    let mut copies = self.chained(row).filter(|&copy| copy < visible);
                    allowed.contains(row) || copies.any(|copy| allowed.contains(copy))
                };
                walk.heaps(&ground, seeds, passes, passing as u64, scratch, work)
            }
        };
        scratch.end_competition(rivals);
        ended
    }

    /// Collects the nearest `k` allowed rows of the vertices found. Returns whether there are
    /// enough.
    fn with_copies<R: Rows>(
        &self,
        rows: &R,
        search: &Search<'_>,
        scratch: &mut HnswScratch,
    ) -> bool {
        let HnswScratch { walk, ranked, top, .. } = scratch;
        let passes = |row: &u32| {
            rows.has(*row) && search.allowed.is_none_or(|allowed| allowed.contains(*row))
        };
        top.reset(search.k);
        for vertex in walk.found() {
            let all = std::iter::once(vertex.id()).chain(self.chained(vertex.id()));
            all.filter(passes).for_each(|row| top.push(vertex.key(), row));
            if top.worst_of_full().is_some_and(|worst| worst.key() < vertex.key()) {
                break;
            }
        }
        top.drain_sorted(ranked);
        ranked.len() == search.k
    }
}

/// Compares with every allowed row that is visible.
fn scan<'v, F: Fn(u32) -> &'v [u8]>(
    rows: &CallersRows<'_, 'v, F>,
    task: &Settled<'_>,
    top: &mut TopK,
    work: &mut Work,
) -> Result<(), Stopped> {
    for row in 0..rows.visible {
        if row % SCANNED_PER_CHECK == 0 {
            task.cancel.check()?;
        }
        if task.search.allowed.is_none_or(|allowed| allowed.contains(row)) {
            top.push(rows.key(task.target.query, row), row);
            work.distances += 1;
        }
    }
    Ok(())
}
