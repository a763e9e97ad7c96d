//! Walking over records towards a query.
//!
//! Plainly: expand the nearest candidate, until the pool says that this no longer pays. To expand
//! a vertex is to compare its vector with the query, which gives a result, and to estimate the keys
//! of its neighbours, which gives candidates.
//!
//! Tricks:
//! 1. The next vertex is chosen before the present one is expanded. The walk is one step behind
//!    what it knows and needs a twentieth more steps, but waits for memory half as long.
//! 2. The next record is asked for bit by bit while the present one is read.
//! 3. One pass over a block of codes estimates 32 keys, and a comparison with the worst candidate
//!    leaves few of them.
//! 4. Estimates are made greater by a part of their error. Otherwise the walk would follow the
//!    luckiest of many thousand.
//! 5. Nothing is allocated after the first search.

use super::code_scan::CodedScratch;
use super::contrast::{Contrast, NEIGHBOR};
use super::pool::Pool;
use super::query::Query;
use super::records::{LANES, Layout, Outlook};
use super::visits::Visits;
use crate::Work;
use crate::neighbors::Ranked;
use crate::rivals::Rivals;
use vicinal_distance::{Comparer, Kernels, prefetch, prefetch_far, prefetch_pages};
use vicinal_types::{Cancel, Stopped};

/// Sums of signs are lowered by a fraction of the distance from the query to the current vertex.
/// The fraction is this value per block of neighbours, minus [`CAUTION_OF_NONE`]. The sum's
/// standard deviation is 0.6 of that distance. More blocks mean more estimates of each vertex, and
/// the luckiest one counts.
const CAUTION_PER_BLOCK: f32 = 0.2;
const CAUTION_OF_NONE: f32 = 0.1;

/// Bytes prefetched in one burst: twelve lines, which a core can have in flight.
const BURST_BYTES: usize = 768;

/// Records that are read from the disk together.
const RECORDS_READ_AHEAD: usize = 8;

/// Size of the table of vertices whose records were requested from disk.
const ASKED: usize = 256;

/// Expansions between two deadline checks.
const EXPANDED_PER_CHECK: u64 = 64;

/// Scratch memory reused between searches.
#[derive(Debug, Default)]
pub(crate) struct GraphScratch {
    pub(super) query: Query,
    /// The query in the vector format of records.
    pub(super) stored: Vec<u8>,
    visits: Visits,
    /// Candidates by estimate.
    pool: Pool,
    pub(super) coded: CodedScratch,
    /// Whether the last walk gave up before it finished.
    pub(super) has_given_up: bool,
    /// Whether the last walk ended because other segments have nearer rows.
    pub(super) is_beaten: bool,
    /// Vertices whose records were requested from disk. Several vertices share a slot, so some are
    /// requested again.
    asked: Vec<u32>,
    /// Exact keys of the vertices expanded, in that order.
    pub(super) found: Vec<Ranked>,
}

/// Where the record of a vertex lies.
pub(super) trait Records {
    /// The record of a vertex within the walk's range. The bytes stay unchanged until the walk
    /// ends, have the layout's length, and are aligned to four bytes.
    fn record(&self, vertex: u32) -> &[u8];
}

/// Records one after another.
pub(super) struct Contiguous<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) record_bytes: usize,
}

impl Records for Contiguous<'_> {
    #[inline]
    fn record(&self, vertex: u32) -> &[u8] {
        &self.bytes[vertex as usize * self.record_bytes..][..self.record_bytes]
    }
}

/// The graph to walk, and how far.
pub(super) struct Walk<'a, R> {
    pub(super) kernels: &'static Kernels,
    pub(super) comparer: &'a Comparer,
    pub(super) layout: &'a Layout,
    pub(super) records: &'a R,
    /// Bytes to prefetch from the next record. Any excess goes to the candidate after it.
    pub(super) bytes_ahead: usize,
    /// Whether some records are only on disk.
    pub(super) is_on_disk: bool,
    pub(super) vertices: usize,
    pub(super) reach: Reach<'a>,
}

/// How far to walk.
#[derive(Clone, Copy)]
pub(super) struct Reach<'a> {
    /// How long to go on, see [`Pool`].
    pub(super) effort: usize,
    /// Results wanted, at most `effort`. 0 in builds, which take all that was expanded.
    pub(super) wanted: usize,
    /// The result whose key shows the query's contrast, from 1.
    pub(super) neighbor: usize,
    /// A vertex to skip as if it did not exist.
    pub(super) without: Option<u32>,
    /// Which vertices may be results; `None`: all.
    pub(super) passes: Option<&'a dyn Fn(u32) -> bool>,
    /// The same for the lanes of a block, if that is faster than one by one.
    pub(super) sift: Option<Sift<'a>>,
    /// What `sift` reads for each vertex, if that is too large for the caches. Otherwise empty.
    pub(super) sifted: &'a [u32],
    /// A walk gives up after this many vertices, because comparing with all rows is then cheaper.
    pub(super) expanded_max: u64,
    pub(super) cancel: &'a Cancel,
}

/// Takes the vertices of a block and some of its lanes. Returns those of the lanes that pass.
pub(super) type Sift<'a> = &'a dyn Fn(&[u32], u32) -> u32;

/// The factor on the effort when a walk finds itself surrounded by non-passing vertices.
const FARTHER: usize = 4;

impl<'a> Reach<'a> {
    /// A walk among all vertices that never gives up.
    pub(super) fn new(effort: usize, wanted: usize, cancel: &'a Cancel) -> Self {
        let (neighbor, expanded_max) = (NEIGHBOR, u64::MAX);
        Self {
            effort,
            wanted,
            neighbor,
            without: None,
            passes: None,
            sift: None,
            sifted: &[],
            expanded_max,
            cancel,
        }
    }

    /// The equivalent reach when only `passing` of `vertices` vertices may be results. Those have
    /// fewer links to each other, so the same recall needs more candidates. An earlier one of them
    /// is as near as the tenth of all.
    pub(super) fn among(self, passing: usize, vertices: usize) -> Self {
        let rarity = vertices as f64 / passing.max(1) as f64;
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "not negative, and saturates"
        )]
        let (effort, neighbor) = (
            (self.effort as f64 * rarity.sqrt()) as usize,
            (self.neighbor as f64 / rarity).ceil() as usize,
        );
        Self { effort, neighbor: neighbor.max(1), ..self }
    }

    /// A larger reach for a second walk, if the last walk with this scratch was surrounded by
    /// non-passing vertices.
    pub(super) fn farther(self, scratch: &GraphScratch) -> Option<Self> {
        let effort = self.effort.saturating_mul(FARTHER);
        let goes_on = scratch.pool.is_surrounded() && !scratch.has_given_up;
        goes_on.then_some(Self { effort, ..self })
    }
}

impl GraphScratch {
    /// Resets the search state but keeps the query.
    pub(super) fn begin(&mut self, vertices: usize, reach: &Reach<'_>) {
        self.visits.begin(vertices);
        self.pool.begin(reach.effort, reach.wanted);
        self.found.clear();
        (self.has_given_up, self.is_beaten) = (false, false);
    }

    /// Lets results from elsewhere compete with the walk's results.
    pub(super) fn compete(&mut self, rivals: &mut Rivals, rows: u32) {
        self.pool.compete(std::mem::take(rivals), rows);
    }

    /// Gives the prepared query more effort if it has less contrast than the rows.
    pub(super) fn judge(&mut self, contrast: Contrast, reach: &Reach<'_>) {
        if let Some(gauge) = contrast.gauge(&self.query) {
            self.pool.judge(gauge, reach.neighbor - 1);
        }
    }

    /// Gives the rivals back with what the walk found.
    pub(super) fn end_competition(&mut self, rivals: &mut Rivals) {
        if let Some((more, is_beaten)) = self.pool.take_rivals() {
            (*rivals, self.is_beaten) = (more, is_beaten);
        }
    }

    /// Makes a vertex a candidate.
    pub(super) fn offer(&mut self, kernels: &Kernels, key: f32, vertex: u32) {
        self.pool.offer(kernels, key, vertex);
    }
}

impl<R: Records> Walk<'_, R> {
    /// Walks from the candidates in the scratch and leaves the results there.
    pub(super) fn run(&self, scratch: &mut GraphScratch, work: &mut Work) -> Result<(), Stopped> {
        if let Some(without) = self.reach.without {
            scratch.visits.expand(without);
        }
        if self.is_on_disk {
            scratch.asked.clear();
            scratch.asked.resize(ASKED, u32::MAX);
        }
        let (mut next, mut stopped) = (self.take(scratch), Ok(()));
        while let Some(vertex) = next {
            next = self.take(scratch);
            work.expanded += 1;
            self.expand(vertex, next, scratch);
            if work.expanded.is_multiple_of(EXPANDED_PER_CHECK) {
                stopped = self.reach.cancel.check();
                scratch.has_given_up = scratch.found.len() as u64 >= self.reach.expanded_max;
                if stopped.is_err() || scratch.has_given_up {
                    break;
                }
            }
            if next.is_none() {
                next = self.take(scratch);
            }
        }
        let count = scratch.found.len() as u64;
        work.distances += count;
        work.estimates += count * self.layout.degree as u64;
        stopped
    }

    /// Takes the nearest candidate not yet expanded, if the walk goes on.
    #[inline]
    fn take(&self, scratch: &mut GraphScratch) -> Option<u32> {
        while let Some(candidate) = scratch.pool.take(&scratch.query) {
            let vertex = candidate.id();
            if scratch.visits.expand(vertex) {
                if self.is_on_disk {
                    self.ask_disk(vertex, scratch);
                }
                return Some(vertex);
            }
        }
        None
    }

    /// Requests a record from disk together with those of the next candidates, since several reads
    /// take as long as one.
    #[cold]
    fn ask_disk(&self, vertex: u32, GraphScratch { pool, asked, .. }: &mut GraphScratch) {
        let next = pool.nearest(RECORDS_READ_AHEAD).iter().map(|next| next.id());
        for vertex in std::iter::once(vertex).chain(next) {
            let place = &mut asked[vertex as usize % ASKED];
            if *place != vertex {
                *place = vertex;
                prefetch_pages(self.records.record(vertex));
            }
        }
    }

    /// The memory to prefetch before, during and after the pass over the codes: the next record,
    /// and the one after it as far as `bytes_ahead` allows.
    #[inline]
    fn ahead(&self, next: Option<u32>, then: Option<Ranked>) -> [&[u8]; 3] {
        let Some(record) = next.map(|next| self.records.record(next)) else { return [&[]; 3] };
        let asked = &record[..self.bytes_ahead.min(record.len())];
        let (before, rest) = asked.split_at(BURST_BYTES.min(asked.len()));
        match then.filter(|_| self.bytes_ahead > record.len()) {
            Some(then) => {
                [before, rest, &self.records.record(then.id())[..self.bytes_ahead - record.len()]]
            }
            None => {
                let (during, after) = rest.split_at(rest.len().saturating_sub(BURST_BYTES));
                [before, during, after]
            }
        }
    }

    /// Prefetches what `sift` will read for the neighbours in a record.
    #[inline]
    fn ask_sifted(&self, record: &[u8]) {
        let sifted = self.reach.sifted;
        let blocks = if sifted.is_empty() { 0 } else { self.layout.degree / LANES };
        for block in 0..blocks {
            let neighbors = self.layout.block(record, block).ids.iter();
            let entries = neighbors.filter_map(|vertex| sifted.get(*vertex as usize));
            entries.for_each(|entry| prefetch(std::slice::from_ref(entry)));
        }
    }

    #[inline]
    fn may_be_result(&self, vertex: u32) -> bool {
        self.reach.passes.is_none_or(|passes| passes(vertex))
    }

    /// The amount subtracted from sums of signs at a vertex with this key.
    #[inline]
    fn caution(&self, key: f32, query: &Query) -> f32 {
        let blocks = (self.layout.degree / LANES) as f32;
        (CAUTION_PER_BLOCK * blocks - CAUTION_OF_NONE) * query.squared_distance(key).sqrt()
    }

    #[inline]
    fn expand(&self, vertex: u32, next: Option<u32>, scratch: &mut GraphScratch) {
        let (kernels, record) = (self.kernels, self.records.record(vertex));
        let [before, mut during, mut after] = self.ahead(next, scratch.pool.next());
        self.ask_sifted(record);
        prefetch_far(before);
        let key = self.comparer.key(&scratch.stored, &record[self.layout.vector.clone()]);
        scratch.found.push(Ranked::new(key, vertex));
        if self.may_be_result(vertex) {
            scratch.pool.close(kernels, Ranked::new(key, vertex));
        }
        let answer = scratch.pool.last_of_answer().map_or(f32::NEG_INFINITY, Ranked::key);
        let caution = self.caution(key, &scratch.query);
        for block in 0..self.layout.degree / LANES {
            let (block, mut keys) = (self.layout.block(record, block), [0.0; LANES]);
            let (bound, ahead) = (scratch.pool.bound(), std::mem::take(&mut during));
            let outlook = Outlook { key, caution, bound, ahead };
            let near = block.estimate(kernels, &scratch.query, outlook, &mut keys);
            prefetch_far(std::mem::take(&mut after));
            // In a pass of its own and without a branch, so that these reads overlap. Damaged
            // records may name vertices that do not exist.
            let is_wanted = |at: usize| {
                (block.ids[at] as usize) < self.vertices
                    && scratch.visits.is_wanted(block.ids[at], keys[at], answer)
            };
            let mut wanted = lanes_where(near, is_wanted);
            let mut passing = wanted;
            if let Some(passes) = self.reach.passes {
                passing = match self.reach.sift {
                    Some(sift) => sift(block.ids, wanted),
                    None => lanes_where(wanted, |at| passes(block.ids[at])),
                };
                // Under a strict filter most of these lanes are neither results nor near.
                let near = scratch.pool.others_bound();
                let others = (0..LANES).fold(0, |all, at| all | u32::from(keys[at] <= near) << at);
                wanted &= passing | others;
            }
            for lane in lanes(wanted) {
                let (key, neighbor) = (keys[lane], block.ids[lane]);
                let is_kept = if passing >> lane & 1 == 1 {
                    scratch.pool.offer(kernels, key, neighbor)
                } else {
                    scratch.pool.offer_other(kernels, key, neighbor)
                };
                if is_kept {
                    scratch.visits.offer(neighbor);
                }
            }
        }
    }
}

/// Those of some lanes for which a test holds. It has no branch, so the reads of the tests overlap.
#[inline]
pub(super) fn lanes_where(bits: u32, holds: impl Fn(usize) -> bool) -> u32 {
    lanes(bits).fold(0, |all, at| all | u32::from(holds(at)) << at)
}

/// The lanes whose bits are set.
#[inline]
pub(super) fn lanes(mut bits: u32) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lane = (bits != 0).then(|| bits.trailing_zeros() as usize)?;
        bits &= bits - 1;
        Some(lane)
    })
}
