//! A batch of queries over the rows of a device.

use crate::arguments::{FlatArgs, NormsArgs, RerankArgs, SelectArgs};
use crate::device::{Buffer, Device};
use crate::launch::{Compare, FlatPlan, FlatSize, LIST_ROWS_MAX, count_u32, norms, rerank, select};
use crate::resident::{Kind, Resident};
use crate::sources::Element;
use std::sync::Arc;
use vicinal_distance::{Comparer, kernels};
use vicinal_index::{AcceleratorError, Batch, Candidates, Neighbor};
use vicinal_types::{Metric, VectorType};
use zerocopy::IntoBytes;

/// Maximum number of neighbours or lists per query. Twice as many are kept.
pub(crate) const K_MAX: usize = 1_024;

/// Maximum bytes for the lists of one launch. Larger batches are split into consecutive launches.
pub(crate) const LISTS_BYTES_MAX: u64 = 256 << 20;

/// No row.
pub(crate) const NONE: u64 = u64::MAX;

/// A search that is cut into launches.
pub(crate) struct Plan {
    flat: FlatPlan,
    /// Rows that each list keeps.
    kept: u32,
    /// Rows that come back.
    returned: u32,
    /// Queries of a launch.
    pub(crate) queries: usize,
    is_reranked: bool,
}

/// The layout of a launch's data in one allocation. Inputs are at the front and results at the end,
/// so each takes one copy.
pub(crate) struct Layout {
    queries: usize,
    thresholds: usize,
    allowed: Option<usize>,
    sent_bytes: usize,
    pub(crate) query_norms: usize,
    lists: usize,
    counts: usize,
    selected: usize,
    reranked: usize,
    pub(crate) bytes: usize,
}

/// Hands out consecutive regions, each aligned like device memory.
#[derive(Default)]
pub(crate) struct Places {
    pub(crate) bytes: usize,
}

impl Places {
    pub(crate) fn next(&mut self, bytes: usize) -> usize {
        let at = self.bytes;
        self.bytes = (at + bytes).next_multiple_of(256);
        at
    }
}

/// Rows returned when `k` are requested. The extra ones cover rows that rounding may have
/// reordered.
pub(crate) fn returned(k: u32) -> u32 {
    k + (k / 4).max(6)
}

impl Plan {
    /// A search of `count` queries for the `k` nearest rows.
    pub(crate) fn new<D: Device>(
        device: &D,
        resident: &Resident<D>,
        k: usize,
        count: usize,
    ) -> Self {
        let kind = resident.kind;
        let k = count_u32(k).clamp(1, LIST_ROWS_MAX / 2);
        let returned = returned(k);
        let shape = |kept| {
            let size = FlatSize {
                element: kind.element,
                compare: kind.compare,
                rows: resident.vectors.len(),
                queries: count_u32(count),
                words: kind.words(),
                k: kept,
            };
            let (flat, queries) = FlatPlan::within(device.facts(), size, LISTS_BYTES_MAX);
            (flat, queries as usize)
        };
        let (flat, queries) = shape(returned);
        let is_reranked = flat.is_tiles && !kind.is_integer();
        if !is_reranked {
            return Self { flat, kept: returned, returned, queries, is_reranked };
        }
        let kept = match kind.element {
            Element::F32 => (4 * k).max(k + 64).min(LIST_ROWS_MAX),
            Element::F16 | Element::Bf16 | Element::I8 | Element::U8 => returned,
        };
        let (flat, queries) = shape(kept);
        Self { flat, kept, returned, queries, is_reranked }
    }

    /// `allowed_bytes` is the size of the bitmap, if there is one.
    pub(crate) fn layout(
        &self,
        kind: Kind,
        queries: usize,
        allowed_bytes: Option<usize>,
    ) -> Layout {
        let mut places = Places::default();
        let lists = queries * self.flat.lists as usize;
        let at_queries = places.next(queries * kind.pitch());
        let thresholds = places.next(queries * 8);
        let allowed = allowed_bytes.map(|bytes| places.next(bytes));
        let sent_bytes = places.bytes;
        Layout {
            queries: at_queries,
            thresholds,
            allowed,
            sent_bytes,
            query_norms: places.next(queries * 4),
            lists: places.next(lists * self.flat.capacity as usize * 8),
            counts: places.next(lists * 4),
            selected: places.next(queries * self.kept as usize * 8),
            reranked: places.next(if self.is_reranked {
                queries * self.returned as usize * 8
            } else {
                0
            }),
            bytes: places.bytes,
        }
    }

    /// The offset of the most accurate results, and the number of slots per query.
    pub(crate) fn nearest(&self, layout: &Layout) -> (usize, u32) {
        if self.is_reranked {
            (layout.reranked, self.returned)
        } else {
            (layout.selected, self.kept)
        }
    }
}

/// Candidates for each query; `scratch` is memory that is kept between searches.
pub(crate) fn search<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    batch: &Batch<'_>,
    scratch: &mut Option<Buffer<D>>,
) -> Result<Vec<Candidates>, AcceleratorError> {
    if resident.vectors.is_empty() {
        let count = batch.queries.len() / resident.kind.vector.row_bytes();
        return Ok(vec![Candidates { rows: Vec::new(), beyond: None }; count]);
    }
    each(device, resident, batch, scratch, |query, selected, reranked| {
        let bounds = Bounds::of(resident, query);
        match reranked {
            None => bounds.candidates(selected),
            Some(reranked) => bounds.reranked(selected, reranked),
        }
    })
}

/// The rows that come back for each query, with the device's own keys.
pub(crate) fn keys<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    batch: &Batch<'_>,
    scratch: &mut Option<Buffer<D>>,
) -> Result<Vec<Vec<Neighbor>>, AcceleratorError> {
    if resident.vectors.is_empty() {
        return Ok(vec![Vec::new(); batch.queries.len() / resident.kind.vector.row_bytes()]);
    }
    each(device, resident, batch, scratch, |_, selected, reranked| {
        let found = found(reranked.unwrap_or(selected));
        let neighbor = |(row, ranked): (u32, &u64)| Neighbor { row, key: key_of(*ranked) };
        rows(found).into_iter().zip(found).map(neighbor).collect()
    })
}

/// Calls `answer` with each query, its selected rows and its reranked rows, if any, and collects
/// the results.
fn each<D: Device, T>(
    device: &Arc<D>,
    resident: &Resident<D>,
    batch: &Batch<'_>,
    scratch: &mut Option<Buffer<D>>,
    answer: impl Fn(&[u8], &[u64], Option<&[u64]>) -> T,
) -> Result<Vec<T>, AcceleratorError> {
    let row_bytes = resident.kind.vector.row_bytes();
    let count = batch.queries.len() / row_bytes;
    if count == 0 {
        return Ok(Vec::new());
    }
    let plan = Plan::new(&**device, resident, batch.k, count);
    let mut all = Vec::with_capacity(count);
    for queries in batch.queries.chunks(plan.queries * row_bytes) {
        let part = Batch { queries, ..*batch };
        let found = launches(device, resident, &part, &plan, scratch).inspect_err(|_| {
            // Started kernels may still write to this memory. Dropping it frees it after they
            // finish.
            drop(scratch.take());
        })?;
        let selected = found.selected.chunks_exact(plan.kept as usize);
        let mut reranked = found.reranked.chunks_exact(plan.returned as usize);
        let queries = queries.chunks_exact(row_bytes).zip(selected);
        all.extend(queries.map(|(query, selected)| answer(query, selected, reranked.next())));
    }
    Ok(all)
}

/// Returns scratch memory of at least `bytes` bytes.
pub(crate) fn room<'a, D: Device>(
    device: &Arc<D>,
    scratch: &'a mut Option<Buffer<D>>,
    bytes: usize,
) -> Result<&'a Buffer<D>, AcceleratorError> {
    let old = scratch.take().filter(|buffer| buffer.bytes() >= bytes);
    let buffer = match old {
        Some(buffer) => buffer,
        None => Buffer::new(device, bytes)?,
    };
    Ok(scratch.insert(buffer))
}

/// Ranked rows of all queries of a launch.
struct Ranked {
    selected: Vec<u64>,
    reranked: Vec<u64>,
}

fn launches<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    batch: &Batch<'_>,
    plan: &Plan,
    scratch: &mut Option<Buffer<D>>,
) -> Result<Ranked, AcceleratorError> {
    let kind = resident.kind;
    let count = batch.queries.len() / kind.vector.row_bytes();
    let allowed = batch.allowed.map(|allowed| allowed.words().as_bytes());
    let layout = plan.layout(kind, count, allowed.map(<[u8]>::len));
    let memory = room(device, scratch, layout.bytes)?;
    // SAFETY: the last search has downloaded what it found, so nothing uses this memory; the
    // layout has room for this plan and as many queries; the memory and the rows stay until
    // the download below.
    unsafe {
        memory.upload(0, &layout.sent(&kind.padded(batch.queries), count, allowed))?;
        start(device, resident, plan, memory.address(), &layout, count)?;
    }
    let mut selected = vec![NONE; (layout.bytes - layout.selected) / 8];
    memory.download(layout.selected, selected.as_mut_bytes())?;
    let reranked = selected.split_off((layout.reranked - layout.selected) / 8);
    Ok(Ranked { selected, reranked })
}

impl Layout {
    /// The bytes to upload before the first launch.
    pub(crate) fn sent(&self, queries: &[u8], count: usize, allowed: Option<&[u8]>) -> Vec<u8> {
        let mut sent = vec![0; self.sent_bytes];
        sent[self.queries..][..queries.len()].copy_from_slice(queries);
        sent[self.thresholds..][..count * 8].fill(u8::MAX);
        if let (Some(at), Some(allowed)) = (self.allowed, allowed) {
            sent[at..][..allowed.len()].copy_from_slice(allowed);
        }
        sent
    }
}

/// Starts all kernels of a search.
///
/// # Safety
/// `layout` is the plan's layout for `count` queries. Its memory and the rows stay allocated until
/// the next download.
pub(crate) unsafe fn start<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    plan: &Plan,
    address: u64,
    layout: &Layout,
    count: usize,
) -> Result<(), AcceleratorError> {
    let kind = resident.kind;
    let at = |place: usize| address + place as u64;
    let (words, queries) = (kind.words(), count_u32(count));
    let lengths = NormsArgs {
        rows: at(layout.queries),
        norms: at(layout.query_norms),
        row_count: queries,
        words,
    };
    let flat = FlatArgs {
        rows: resident.rows.address(),
        queries: at(layout.queries),
        allowed: layout.allowed.map_or(0, at),
        row_norms: resident.norms.address(),
        query_norms: at(layout.query_norms),
        lists: at(layout.lists),
        counts: at(layout.counts),
        thresholds: at(layout.thresholds),
        row_count: resident.vectors.len(),
        query_count: queries,
        words,
        k: plan.kept,
        capacity: plan.flat.capacity,
        places: plan.flat.places,
    };
    let (merged, again) = behind(plan, &flat, address, layout);
    // The last launch may have fewer queries than the plan was made for.
    let mut scan = plan.flat.launch;
    scan.grid.1 = queries.div_ceil(plan.flat.queries);
    // SAFETY: every address points into the resident rows or the layout, which is sized for this
    // plan and query count. Both stay allocated until the next download.
    unsafe {
        device.launch(&norms(device.facts(), kind.element, queries), lengths.as_bytes())?;
        device.launch(&scan, flat.as_bytes())?;
        device.launch(&select(queries), merged.as_bytes())?;
        if plan.is_reranked {
            device.launch(&rerank(kind.element, kind.compare, queries), again.as_bytes())?;
        }
    }
    Ok(())
}

/// The arguments of the kernels that run after the scan of all rows.
fn behind(plan: &Plan, flat: &FlatArgs, address: u64, layout: &Layout) -> (SelectArgs, RerankArgs) {
    let merged = SelectArgs {
        lists: flat.lists,
        counts: flat.counts,
        out: address + layout.selected as u64,
        list_count: plan.flat.lists,
        capacity: plan.flat.capacity,
        k: plan.kept,
        padding: 0,
    };
    let again = RerankArgs {
        rows: flat.rows,
        queries: flat.queries,
        candidates: merged.out,
        out: address + layout.reranked as u64,
        words: flat.words,
        count: plan.kept,
        k: plan.returned,
        padding: 0,
    };
    (merged, again)
}

/// Bounds on how far a query's keys on the device may differ from the CPU's.
struct Bounds {
    kind: Kind,
    /// The query's length times the longest row's length.
    lengths: f32,
    /// The sum of the squared lengths of the query and the longest row.
    squares: f32,
    /// The query's length times the shortest row's length. Only set for cosine, which the device
    /// treats as an inner product.
    least_lengths: Option<f32>,
}

impl Bounds {
    fn of<D: Device>(resident: &Resident<D>, query: &[u8]) -> Self {
        let kind = resident.kind;
        let query = square_of(kind, query);
        let (shortest, longest) = resident.norm_bounds;
        let lengths = query.sqrt() * longest.sqrt();
        let is_cosine = kind.vector.metric() == Metric::Cosine;
        let least_lengths = is_cosine.then(|| query.sqrt() * shortest.sqrt());
        Self { kind, lengths, squares: query + longest, least_lengths }
    }

    /// One rounding per element in each of the two sums. Computing lengths adds two more sums.
    fn rounding(&self) -> f32 {
        let sums = if self.least_lengths.is_some() { 4.0 } else { 2.0 };
        sums * (self.kind.vector.dim() + 8) as f32 * f32::EPSILON
    }

    /// Converts a bound on the device's result into a lower bound on the CPU's key.
    fn least_key(&self, bound: f32) -> f32 {
        finite(match self.least_lengths {
            Some(least) => bound / if bound < 0.0 { least } else { self.lengths },
            None => bound,
        })
    }

    /// A lower bound on the CPU's key, given the device's `key` from a single comparison.
    fn below_exact(&self, key: f32) -> f32 {
        if self.kind.is_integer() {
            return key;
        }
        let error = match self.kind.compare {
            Compare::L2 => self.rounding() * key + f32::MIN_POSITIVE,
            Compare::Dot => 1.1 * self.rounding() * self.lengths,
        };
        self.least_key(key - error)
    }

    /// A lower bound on the CPU's key, given the device's key from a tile.
    fn below_tile(&self, key: f32) -> f32 {
        if self.kind.is_integer() {
            return key;
        }
        // Both operands are truncated to 11 bits.
        let cut = if self.kind.element == Element::F32 { 1.0 / 512.0 } else { 0.0 };
        let dot = 1.1 * (cut + 2.0 * self.rounding()) * self.lengths;
        let error = match self.kind.compare {
            Compare::Dot => dot,
            Compare::L2 => 2.0 * dot + 2.0 * self.rounding() * self.squares + f32::MIN_POSITIVE,
        };
        self.least_key(key - error)
    }

    fn candidates(&self, selected: &[u64]) -> Candidates {
        let found = found(selected);
        let beyond = last_of_full(selected, found).map(|key| self.below_exact(key));
        Candidates { rows: rows(found), beyond }
    }

    fn reranked(&self, selected: &[u64], reranked: &[u64]) -> Candidates {
        let found_again = found(reranked);
        // Bound both the rows that the tiles dropped and the rows that reranking dropped.
        let beyond_tiles = last_of_full(selected, found(selected)).map(|key| self.below_tile(key));
        let is_cut = found(selected).len() > found_again.len();
        let beyond = is_cut.then(|| last_of_full(reranked, found_again)).flatten();
        let beyond = match (beyond.map(|key| self.below_exact(key)), beyond_tiles) {
            (Some(a), Some(b)) => Some(a.min(b)),
            (a, b) => a.or(b),
        };
        Candidates { rows: rows(found_again), beyond }
    }
}

/// A non-finite bound proves nothing, so it becomes minus infinity.
fn finite(bound: f32) -> f32 {
    if bound.is_finite() { bound } else { f32::NEG_INFINITY }
}

/// The square of a stored vector's length: its squared distance from zero.
fn square_of(kind: Kind, query: &[u8]) -> f32 {
    let vector = kind.vector;
    if kind.is_integer() {
        return 0.0; // their keys are exact
    }
    let by_distance = VectorType::new(count_u32(vector.dim()), vector.element(), Metric::L2);
    let by_distance = by_distance.expect("floats of a dimension that exists");
    Comparer::new(by_distance, kernels()).key(query, &vec![0; query.len()])
}

/// The ranked rows without the empty slots.
pub(crate) fn found(ranked: &[u64]) -> &[u64] {
    &ranked[..ranked.partition_point(|row| *row != NONE)]
}

/// The key of the last row, if the list has no room for more.
fn last_of_full(list: &[u64], found: &[u64]) -> Option<f32> {
    found.last().filter(|_| found.len() == list.len()).map(|last| key_of(*last))
}

fn key_of(ranked: u64) -> f32 {
    let ordered = u32::try_from(ranked >> 32).unwrap_or(u32::MAX);
    f32::from_bits(if ordered >> 31 == 1 { ordered & !(1 << 31) } else { !ordered })
}

#[expect(clippy::cast_possible_truncation, reason = "the lower half is the row")]
pub(crate) fn rows(found: &[u64]) -> Vec<u32> {
    found.iter().map(|ranked| *ranked as u32).collect()
}
