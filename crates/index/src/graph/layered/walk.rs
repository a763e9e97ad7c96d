//! Walking a layer towards a query.
//!
//! Plainly: while the nearest candidate not yet expanded is among the `effort`
//! nearest, mark it expanded and compare the query with those of its neighbours
//! that were not seen before.
//!
//! Tricks: (1) Candidates are single integers, key above number, in a sorted array that drops its
//! last entry. (2) The lowest bit means "expanded", so the array is both queue and result. (3) A
//! vertex's unseen neighbours are collected first, and each is prefetched a few steps ahead.
//! Prefetching all at once overloads a core and measured a fifth slower. The distance is measured
//! again when a large graph is opened. (4) The next candidate's links are prefetched before the
//! comparisons. (5) Seen vertices are one bit each, cleared at once. (6) Nothing is allocated after
//! the first search.

use super::layers::{Layer, Links, NONE, Tower};
use crate::graph::rows::Rows;
use crate::neighbors::Ranked;
use crate::rivals::{Own, Rivals};
use crate::{TopK, Work};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use vicinal_distance::{kernels, prefetch, prefetch_pages};
use vicinal_types::{Cancel, Stopped, limits};

/// Rows from this size on have both ends asked for first, so that their addresses are translated
/// together. Shorter rows gain nothing by it.
const LONG_ROW_BYTES: usize = 2_048;

/// Vertices whose links are read from the disk together.
const READ_AHEAD: usize = 8;

/// Size of the table of vertices whose links were requested from disk.
const ASKED: usize = 256;

/// Expansions between two deadline checks.
const EXPANDED_PER_CHECK: u64 = 32;

const _: () = assert!(limits::SEGMENT_ROWS_MAX < 1 << 31, "a vertex shares 32 bits with a flag");

/// Scratch memory reused between walks.
#[derive(Debug, Default)]
pub(crate) struct WalkScratch {
    seen: Seen,
    /// Candidates by key; numbers are vertex × 2 + expanded.
    pool: Vec<Ranked>,
    fresh: Vec<u32>,
    asked: DiskRequests,
    queue: BinaryHeap<Reverse<Ranked>>,
    results: TopK,
    /// Results from other segments, if they compete with this walk.
    rivals: Option<Rivals>,
}

/// One bit for every vertex seen.
#[derive(Debug, Default)]
struct Seen(Vec<u64>);

/// Vertices whose links were requested from disk. Several vertices share a slot, so some are
/// requested again.
#[derive(Debug, Default)]
struct DiskRequests(Vec<u32>);

/// The query and the limits of a walk.
pub(crate) struct Walk<'a, R: Rows> {
    pub(crate) rows: &'a R,
    pub(crate) query: &'a R::Query,
    /// Candidates kept.
    pub(crate) effort: usize,
    /// How many rows are prefetched ahead.
    pub(crate) ahead: usize,
    pub(crate) cancel: &'a Cancel,
    /// Whether to return partial results at the deadline.
    pub(crate) partial_ok: bool,
}

/// How a walk ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ended {
    /// No candidate was left that could improve the result.
    Converged,
    /// Nearer rows are in other segments.
    Beaten,
    /// It made more comparisons than it was allowed.
    OverBudget,
    /// The deadline passed, and partial results are wanted.
    Late,
}

impl WalkScratch {
    /// Forgets what was seen, before a walk on a layer of `vertices`.
    pub(crate) fn begin(&mut self, vertices: u32) {
        self.seen.0.clear();
        self.seen.0.resize((vertices as usize).div_ceil(64), 0);
    }

    /// Lets results from elsewhere compete with the next walk, which has this `effort` and number
    /// of `rows`.
    pub(crate) fn compete(&mut self, rivals: &mut Rivals, effort: usize, rows: u32) {
        rivals.begin(effort, Own::Growing, rows);
        self.rivals = Some(std::mem::take(rivals));
    }

    /// Gives the rivals back with what the walk found.
    pub(crate) fn end_competition(&mut self, rivals: &mut Rivals) {
        if let Some(more) = self.rivals.take() {
            *rivals = more;
        }
    }

    /// Makes the next walk skip `vertex`.
    pub(crate) fn skip(&mut self, vertex: u32) {
        self.seen.insert(vertex);
    }

    /// The vertices that the last walk found, nearest first.
    pub(crate) fn found(&self) -> impl Iterator<Item = Ranked> {
        self.pool.iter().map(|candidate| Ranked::new(candidate.key(), candidate.id() / 2))
    }
}

/// Whether the rivals rule a candidate out of the answer.
#[inline]
fn is_beaten(rivals: Option<&Rivals>, candidate: Ranked) -> bool {
    rivals.and_then(Rivals::end).is_some_and(|end| end < candidate)
}

#[inline]
fn add_rival(rivals: Option<&mut Rivals>, found: Ranked) {
    if let Some(rivals) = rivals {
        rivals.add(kernels(), found);
    }
}

impl Seen {
    /// Adds a vertex; says whether it is new.
    #[inline]
    fn insert(&mut self, vertex: u32) -> bool {
        let word = &mut self.0[vertex as usize / 64];
        let was = *word;
        *word |= 1 << (vertex % 64);
        *word != was
    }
}

impl DiskRequests {
    /// Requests the links of the next vertices from disk.
    fn read<L: Links>(&mut self, layer: &L, next: impl Iterator<Item = u32>) {
        self.0.resize(ASKED, NONE);
        for vertex in next.take(READ_AHEAD) {
            let place = &mut self.0[vertex as usize % ASKED];
            if *place != vertex {
                *place = vertex;
                layer.read(vertex);
            }
        }
    }
}

impl<R: Rows> Walk<'_, R> {
    /// Goes to ever nearer neighbours; returns the vertex that has none.
    pub(crate) fn greedy<L: Links>(&self, layer: &L, from: u32, work: &mut Work) -> u32 {
        let mut nearest = Ranked::new(self.key(layer, from, work), from);
        loop {
            work.expanded += 1;
            let neighbors =
                || layer.neighbors(nearest.id()).filter(|&vertex| self.rows.has(layer.row(vertex)));
            if self.ahead > 0 {
                neighbors().for_each(|vertex| prefetch(self.rows.bytes(layer.row(vertex))));
            }
            let mut best = nearest;
            for vertex in neighbors() {
                best = best.min(Ranked::new(self.key(layer, vertex, work), vertex));
            }
            if best.key() >= nearest.key() {
                return nearest.id();
            }
            nearest = best;
        }
    }

    /// Walks with a sorted array of candidates, left in the scratch.
    pub(crate) fn beam<L: Links>(
        &self,
        layer: &L,
        seeds: &[u32],
        scratch: &mut WalkScratch,
        work: &mut Work,
    ) -> Result<Ended, Stopped> {
        let WalkScratch { seen, pool, fresh, asked, rivals, .. } = scratch;
        pool.clear();
        asked.0.clear();
        for &seed in seeds.iter().filter(|&&seed| seen.insert(seed)) {
            self.offer(pool, Ranked::new(self.key(layer, seed, work), seed * 2));
        }
        let mut cursor = 0;
        while let Some(&candidate) = pool.get(cursor) {
            if candidate.id() % 2 == 1 {
                cursor += 1;
                continue;
            }
            if is_beaten(rivals.as_ref(), candidate) {
                return Ok(Ended::Beaten);
            }
            pool[cursor] = Ranked::new(candidate.key(), candidate.id() + 1);
            if self.is_late(work)? {
                return Ok(Ended::Late);
            }
            self.collect(layer, candidate.id() / 2, seen, fresh);
            if layer.is_on_disk() {
                let next = pool[cursor + 1..].iter().filter(|next| next.id() % 2 == 0);
                asked.read(layer, next.map(|next| next.id() / 2));
            }
            if let Some(next) = pool.get(cursor + 1) {
                layer.prefetch(next.id() / 2);
            }
            self.compare(layer, fresh, work, |ranked| {
                if let Some(at) = self.offer(pool, ranked) {
                    cursor = cursor.min(at);
                    add_rival(rivals.as_mut(), ranked);
                }
            });
        }
        Ok(Ended::Converged)
    }

    /// Walks with heaps through any vertices, for at most `budget` comparisons. Leaves those that
    /// pass in the scratch.
    pub(crate) fn heaps<L: Links>(
        &self,
        layer: &L,
        seeds: &[u32],
        passes: impl Fn(u32) -> bool,
        budget: u64,
        scratch: &mut WalkScratch,
        work: &mut Work,
    ) -> Result<Ended, Stopped> {
        let WalkScratch { seen, pool, fresh, asked, queue, results, rivals } = scratch;
        queue.clear();
        asked.0.clear();
        results.reset(self.effort);
        fresh.clear();
        fresh.extend(seeds.iter().filter(|&&seed| seen.insert(seed)));
        let limit = work.distances.saturating_add(budget);
        let mut ended = Ended::Converged;
        loop {
            self.compare(layer, fresh, work, |ranked| {
                if results.worst_of_full().is_none_or(|worst| ranked < worst) {
                    queue.push(Reverse(ranked));
                    if passes(ranked.id() / 2) {
                        results.push_ranked(ranked);
                        add_rival(rivals.as_mut(), ranked);
                    }
                }
            });
            let Some(Reverse(candidate)) = queue.pop() else {
                break;
            };
            if results.worst_of_full().is_some_and(|worst| candidate > worst) {
                break;
            }
            if is_beaten(rivals.as_ref(), candidate) {
                ended = Ended::Beaten;
                break;
            }
            if work.distances > limit {
                ended = Ended::OverBudget;
                break;
            }
            if self.is_late(work)? {
                ended = Ended::Late;
                break;
            }
            self.collect(layer, candidate.id() / 2, seen, fresh);
            if layer.is_on_disk() {
                // The first entries of a heap are near, though not always the nearest.
                asked.read(layer, queue.iter().map(|Reverse(next)| next.id() / 2));
            }
            if let Some(Reverse(next)) = queue.peek() {
                layer.prefetch(next.id() / 2);
            }
        }
        results.drain_sorted(pool);
        Ok(ended)
    }

    /// Inserts a candidate in order and returns its position, unless the array is full of nearer
    /// ones.
    #[inline]
    fn offer(&self, pool: &mut Vec<Ranked>, ranked: Ranked) -> Option<usize> {
        if pool.len() >= self.effort {
            if pool.last().is_some_and(|worst| *worst < ranked) {
                return None;
            }
            pool.pop();
        }
        let at = pool.partition_point(|other| *other < ranked);
        pool.insert(at, ranked);
        Some(at)
    }

    /// The neighbours of a vertex that were not seen before.
    #[inline]
    fn collect<L: Links>(&self, layer: &L, vertex: u32, seen: &mut Seen, fresh: &mut Vec<u32>) {
        fresh.clear();
        let known = layer.neighbors(vertex).filter(|&other| self.rows.has(layer.row(other)));
        fresh.resize(known.size_hint().1.expect("links lie in a slice"), 0);
        // Without a branch: whether a neighbour is new cannot be predicted.
        let mut count = 0;
        for neighbor in known {
            fresh[count] = neighbor;
            count += usize::from(seen.insert(neighbor));
        }
        fresh.truncate(count);
    }

    /// Compares the query with the vertices, prefetching each.
    #[inline]
    fn compare<L: Links>(
        &self,
        layer: &L,
        vertices: &[u32],
        work: &mut Work,
        mut take: impl FnMut(Ranked),
    ) {
        let row = |vertex| self.rows.bytes(layer.row(vertex));
        if self.rows.is_on_disk() {
            vertices.iter().for_each(|&vertex| prefetch_pages(row(vertex)));
        }
        if vertices.first().is_some_and(|&first| row(first).len() >= LONG_ROW_BYTES) {
            for row in vertices.iter().map(|&vertex| row(vertex)) {
                prefetch(&row[..1]);
                prefetch(&row[row.len() - 1..]);
            }
        }
        let ask = |at: usize| {
            if let Some(&vertex) = vertices.get(at) {
                prefetch(row(vertex));
            }
        };
        (0..self.ahead).for_each(ask);
        for (at, &vertex) in vertices.iter().enumerate() {
            ask(at + self.ahead);
            take(Ranked::new(self.key(layer, vertex, work), vertex * 2));
        }
    }

    /// Counts an expansion. Returns whether to stop with partial results.
    #[inline]
    fn is_late(&self, work: &mut Work) -> Result<bool, Stopped> {
        work.expanded += 1;
        if !work.expanded.is_multiple_of(EXPANDED_PER_CHECK) {
            return Ok(false);
        }
        match self.cancel.check() {
            Ok(()) => Ok(false),
            Err(Stopped::Deadline) if self.partial_ok => Ok(true),
            Err(stopped) => Err(stopped),
        }
    }

    #[inline]
    fn key<L: Links>(&self, layer: &L, vertex: u32, work: &mut Work) -> f32 {
        work.distances += 1;
        self.rows.key(self.query, layer.row(vertex))
    }
}

impl Tower {
    /// Walks down to the ground and returns the vertex reached. If the entry's ground vertex
    /// differs, returns that too, because every vertex is reachable from it.
    pub(crate) fn descend<R: Rows>(
        &self,
        walk: &Walk<'_, R>,
        work: &mut Work,
    ) -> ([u32; 2], usize) {
        let (mut nearest, mut entry) = (self.entry, self.entry);
        for layer in self.layers.iter().rev() {
            let below = layer.below(&self.words);
            let vertices = layer.vertices(&self.words);
            let links = layer.links(&self.words, self.m);
            let view = Layer::new(links, self.m as usize, Some(vertices), |link: &u32| *link);
            nearest = below[walk.greedy(&view, nearest, work) as usize];
            entry = below[entry as usize];
        }
        ([nearest, entry], if nearest == entry { 1 } else { 2 })
    }
}
