//! Walking over records towards a query.
//!
//! Plainly: expand the nearest candidate, until the pool says that this no longer pays. To expand
//! a vertex is to compare its vector with the query, which gives a result, and to estimate the keys
//! of its neighbours, which gives candidates.
//!
//! Tricks:
//! 1. The next vertex is chosen before the present one is expanded. The walk is one step behind
//!    what it knows and needs a twentieth more steps, but waits for memory half as long.
//! 2. Nothing is allocated after the first search.
//!
//! How a vertex is expanded depends on the codes: see `inlined`, `shared` and `extension`.

mod extension;
mod gather;
mod inlined;
mod shared;
mod vicinity;

pub(super) use extension::ExtensionSteps;
pub(super) use gather::Wanted;
pub(super) use inlined::InlinedSteps;
pub(crate) use vicinity::GraphId;
pub use vicinity::Vicinity;

use super::code_scan::CodedScratch;
use super::contrast::{Contrast, NEIGHBOR};
use super::lanes::{first_lanes, lanes, lanes_where};
use super::packed::Views;
use super::pool::{Keeping, Pool};
use super::query::Query;
use super::records::LANES;
use super::visits::Visits;
use crate::Work;
use crate::ivf::IvfScratch;
use crate::neighbors::Ranked;
use crate::rivals::Rivals;
use crate::search::Judge;
use gather::GatherScratch;
use vicinal_distance::{Kernels, prefetch, prefetch_pages};
use vicinal_types::{Cancel, Standing, Stopped};
use vicinity::Vicinities;

/// Records that are read from the disk together.
const RECORDS_READ_AHEAD: usize = 8;

/// Size of the table of vertices whose records were requested from disk.
const ASKED: usize = 256;

/// Expansions between two deadline checks.
const EXPANDED_PER_CHECK: u64 = 64;

/// From this share of passing vertices on, it is cheaper to test a candidate only when its turn comes.
const UNTESTED_SHARE: f32 = 0.5;

/// The share that passes around a query is that among so many of the nearest vertices as should hold this many.
const PASSING_SAMPLE: f32 = 64.0;

/// Scratch memory reused between searches.
#[derive(Debug, Default)]
pub(crate) struct GraphScratch {
    pub(super) query: Query,
    /// The query in the vector format of records.
    pub(super) stored: Vec<u8>,
    /// The query for packed codes.
    pub(super) views: Views,
    /// The vertices whose shared codes were read, and their estimates.
    met: Vec<u32>,
    estimates: Vec<f32>,
    /// Room for selecting among the estimates.
    selected: Vec<Ranked>,
    visits: Visits,
    /// Candidates by estimate.
    pool: Pool,
    pub(super) coded: CodedScratch,
    pub(super) lists: IvfScratch,
    gathering: GatherScratch,
    /// The standard error of first codes in the last walk over shared codes.
    pub(super) error: f32,
    pub(crate) vicinities: Vicinities,
    /// The vertices of a base from which its extension is entered.
    pub(super) entries: Vec<u32>,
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
    pub(super) records: &'a R,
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
    /// Results wanted. 0 in builds, which take all that was expanded.
    pub(super) wanted: usize,
    /// The result whose key shows the query's contrast, from 1.
    pub(super) neighbor: usize,
    /// A vertex to skip as if it did not exist.
    pub(super) without: Option<u32>,
    /// Which vertices may be results; `None`: all.
    pub(super) passes: Option<&'a dyn Fn(u32) -> bool>,
    /// About their share of all vertices, or 0 if that is not known.
    pub(super) share: f32,
    /// Like `passes` for the lanes of a block, if that is faster than one by one.
    pub(super) sift: Option<Sift<'a>>,
    /// What `sift` reads for each vertex, if that is too large for the caches. Otherwise empty.
    pub(super) sifted: &'a [u32],
    /// A walk gives up after this many vertices, because comparing with all rows is then cheaper.
    pub(super) expanded_max: u64,
    /// Decides where the walk ends. The effort is then its first beam.
    pub(super) judge: Option<Judge<'a>>,
    /// The vertices to gather around the end of a walk over shared codes, if not all are wanted.
    pub(super) gathered: Option<Wanted<'a>>,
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
            share: 0.0,
            sift: None,
            sifted: &[],
            expanded_max,
            judge: None,
            gathered: None,
            cancel,
        }
    }

    /// The same walk, which only a judge ends.
    pub(super) fn judged(self, judge: Judge<'a>) -> Self {
        Self { judge: Some(judge), expanded_max: u64::MAX, ..self }
    }

    /// The same walk without its filter, which gathers some vertices where it ends.
    pub(super) fn gathering(self, wanted: Wanted<'a>) -> Self {
        Self { passes: None, sift: None, gathered: Some(wanted), ..self }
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
        let goes_on = self.judge.is_none() && scratch.pool.is_surrounded() && !scratch.has_given_up;
        goes_on.then_some(Self { effort, ..self })
    }
}

impl GraphScratch {
    /// Resets the search state but keeps the query.
    pub(super) fn begin(&mut self, vertices: usize, reach: &Reach<'_>) {
        self.visits.begin(vertices);
        self.pool.begin(reach.effort, reach.wanted);
        if reach.judge.is_some() {
            self.pool.widen(reach.effort, reach.wanted);
            self.pool.keep(Keeping::All);
        }
        self.found.clear();
        (self.has_given_up, self.is_beaten) = (false, false);
    }

    /// Lets results from elsewhere compete with the walk's results.
    pub(super) fn compete(&mut self, rivals: &mut Rivals, rows: u32) {
        self.pool.compete(std::mem::take(rivals), rows);
    }

    /// Gives the prepared query more effort if it has less contrast than the rows.
    pub(super) fn judge(&mut self, contrast: Contrast, reach: &Reach<'_>) {
        if reach.judge.is_none()
            && let Some(gauge) = contrast.gauge(&self.query)
        {
            self.pool.judge(gauge, reach.neighbor - 1);
        }
    }

    /// Gives the rivals back with what the walk found.
    pub(super) fn end_competition(&mut self, rivals: &mut Rivals) {
        if let Some((more, is_beaten)) = self.pool.take_rivals() {
            (*rivals, self.is_beaten) = (more, is_beaten);
        }
    }

    /// The farthest of the wanted results, as the walk has ranked them.
    pub(super) fn last_of_answer(&self) -> Option<Ranked> {
        self.pool.last_of_answer()
    }

    /// The last beam of a walk that had a judge. Otherwise 0.
    pub(super) fn beam(&self) -> usize {
        self.pool.beam()
    }

    /// Makes a vertex a candidate.
    pub(super) fn offer(&mut self, kernels: &Kernels, key: f32, vertex: u32) {
        self.pool.offer(kernels, key, vertex);
    }
}

impl<R: Records> Walk<'_, R> {
    /// Walks from the candidates in the scratch and leaves the results there.
    /// `expand` gets a candidate, and the vertex that comes next. `passing_links` gives the share
    /// of passing vertices around the query.
    #[inline]
    fn run(
        &self,
        scratch: &mut GraphScratch,
        work: &mut Work,
        passing_links: impl Fn(&mut GraphScratch) -> Option<f32>,
        mut expand: impl FnMut(Ranked, Option<u32>, &mut GraphScratch),
    ) -> Result<(), Stopped> {
        if let Some(without) = self.reach.without {
            scratch.visits.expand(without);
        }
        if self.is_on_disk {
            scratch.asked.clear();
            scratch.asked.resize(ASKED, u32::MAX);
        }
        let mut share = None;
        let stopped = loop {
            let stopped = self.stretch(scratch, work, &mut expand);
            let Some(judge) = self.reach.judge.filter(|_| stopped.is_ok()) else { break stopped };
            if share.is_none() && self.reach.passes.is_some() {
                share = passing_links(scratch);
            }
            let pool = &mut scratch.pool;
            let standing = Standing {
                first: pool.first_of_answer().map_or(f32::INFINITY, Ranked::key),
                last: pool.last_of_answer().map_or(f32::INFINITY, Ranked::key),
                passing_links: share,
                vertices: scratch.found.len() as u64,
            };
            let Some(beam) = judge(standing) else { break stopped };
            pool.widen(beam, self.reach.wanted);
        };
        work.distances += scratch.found.len() as u64;
        stopped
    }

    /// Expands candidates for as long as the pool gives any.
    #[inline]
    fn stretch(
        &self,
        scratch: &mut GraphScratch,
        work: &mut Work,
        expand: &mut impl FnMut(Ranked, Option<u32>, &mut GraphScratch),
    ) -> Result<(), Stopped> {
        let (mut next, mut stopped) = (self.take(scratch), Ok(()));
        while let Some(candidate) = next {
            next = self.take(scratch);
            work.expanded += 1;
            expand(candidate, next.map(Ranked::id), scratch);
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
        stopped
    }

    /// Takes the nearest candidate not yet expanded, if the walk goes on.
    #[inline]
    fn take(&self, scratch: &mut GraphScratch) -> Option<Ranked> {
        let is_untested = scratch.pool.keeps_untested();
        let passes = |vertex| !is_untested || self.passes(vertex);
        while let Some(candidate) = scratch.pool.take(self.kernels, &scratch.query, passes) {
            let vertex = candidate.id();
            if scratch.visits.expand(vertex) {
                if self.is_on_disk {
                    self.ask_disk(vertex, scratch);
                }
                if is_untested {
                    scratch.pool.next().inspect(|next| self.ask_sifted(&[next.id()]));
                }
                return Some(candidate);
            }
        }
        None
    }

    /// Requests a record from disk together with those of the next candidates, since several reads
    /// take as long as one.
    #[cold]
    fn ask_disk(&self, vertex: u32, GraphScratch { pool, asked, .. }: &mut GraphScratch) {
        let next = pool.nearest::<RECORDS_READ_AHEAD>(self.kernels).map(Ranked::id);
        for vertex in std::iter::once(vertex).chain(next) {
            let place = &mut asked[vertex as usize % ASKED];
            if *place != vertex {
                *place = vertex;
                prefetch_pages(self.records.record(vertex));
            }
        }
    }

    /// Prefetches what `sift` will read for some vertices.
    #[inline]
    fn ask_sifted(&self, vertices: &[u32]) {
        let entries = vertices.iter().filter_map(|vertex| self.reach.sifted.get(*vertex as usize));
        entries.for_each(|entry| prefetch(std::slice::from_ref(entry)));
    }

    /// Keeps the key of an expanded vertex. The pool ranks it by `rank`.
    #[inline]
    fn close(&self, found: Ranked, rank: f32, scratch: &mut GraphScratch) {
        scratch.found.push(found);
        if self.passes(found.id()) {
            scratch.pool.close(self.kernels, Ranked::new(rank, found.id()));
        }
    }

    #[inline]
    fn passes(&self, vertex: u32) -> bool {
        self.reach.passes.is_none_or(|passes| passes(vertex))
    }

    /// Those of some lanes whose vertices may be results.
    #[inline]
    fn passing(&self, ids: &[u32], wanted: u32) -> u32 {
        match (self.reach.passes, self.reach.sift) {
            (None, _) => wanted,
            (Some(_), Some(sift)) => sift(ids, wanted),
            (Some(passes), None) => lanes_where(wanted, |at| passes(ids[at])),
        }
    }

    /// The candidates that a walk keeps if it estimates each vertex once.
    fn keeping_of_once(&self) -> Keeping {
        if self.reach.judge.is_none() && self.reach.wanted > 0 {
            Keeping::Nearest
        } else if self.reach.passes.is_some() && self.reach.share >= UNTESTED_SHARE {
            Keeping::AllUntested
        } else {
            Keeping::All
        }
    }

    /// Makes 1 to 32 vertices candidates of a pool that keeps all.
    #[inline]
    fn add(&self, ids: &[u32], keys: &[f32], pool: &mut Pool) {
        let all = first_lanes(ids.len());
        let passing = if pool.keeps_untested() { all } else { self.passing(ids, all) };
        pool.add(ids, keys, passing);
        if passing != all {
            for lane in lanes(!passing & self.at_most(keys, pool.others_bound())) {
                pool.offer_other(self.kernels, keys[lane], ids[lane]);
            }
        }
    }

    /// The share of passing vertices among the nearest that were met.
    fn passing_among_met(&self, scratch: &mut GraphScratch) -> Option<f32> {
        let GraphScratch { met, estimates, selected, .. } = scratch;
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let count = (PASSING_SAMPLE / self.reach.share) as usize;
        selected.clear();
        selected.extend(estimates.iter().zip(&*met).map(|(key, of)| Ranked::new(*key, *of)));
        if count < selected.len() {
            selected.select_nth_unstable(count);
            selected.truncate(count);
        }
        let mut ids = [0; LANES];
        let passing = selected.chunks(LANES).map(|some| {
            ids.iter_mut().zip(some).for_each(|(id, of)| *id = of.id());
            self.passing(&ids[..some.len()], first_lanes(some.len())).count_ones()
        });
        let passing: u32 = passing.sum();
        (!selected.is_empty()).then(|| passing as f32 / selected.len() as f32)
    }

    /// Offers the `wanted` lanes of up to 32 vertices with their estimates. Returns the kept ones.
    #[inline]
    fn offer(&self, (ids, keys): (&[u32], &[f32]), mut wanted: u32, pool: &mut Pool) -> u32 {
        let passing = self.passing(ids, wanted);
        if self.reach.passes.is_some() {
            pool.links += u64::from(wanted.count_ones());
            pool.passing_links += u64::from(passing.count_ones());
            // Under a strict filter most of these lanes are neither results nor near.
            wanted &= passing | self.at_most(keys, pool.others_bound());
        }
        let added = if pool.keeps_all() { wanted & passing } else { 0 };
        if added != 0 {
            pool.add(ids, keys, added);
        }
        lanes(wanted & !added).fold(added, |kept, lane| {
            let is_kept = if passing >> lane & 1 == 1 {
                pool.offer(self.kernels, keys[lane], ids[lane])
            } else {
                pool.offer_other(self.kernels, keys[lane], ids[lane])
            };
            kept | u32::from(is_kept) << lane
        })
    }

    /// The lanes of 1 to 32 keys that are not above a bound.
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "there are at most 32")]
    fn at_most(&self, keys: &[f32], bound: f32) -> u32 {
        let mut bits = [0];
        self.kernels.at_most(keys, bound, &mut bits);
        bits[0] as u32
    }
}
