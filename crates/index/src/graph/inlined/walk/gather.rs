//! Gathers the rows that pass a filter from around the end of an unfiltered walk.
//!
//! A walk under a filter estimates all neighbours of a vertex, though few of them may be results. This
//! search only tests them, which is far cheaper. It is akin to the directed step of NaviX (Sehgal
//! and Salihoğlu, 2025).
//!
//! 1. Walk as if there were no filter, until the judge is content. Its last beam holds for the rest.
//! 2. Take the nearest vertices that this walk has met, until a beam of them passes, and read their links.
//! 3. Estimate the neighbours that pass, and walk on among passing vertices alone.

use super::shared::Errors;
use super::{Contiguous, GraphScratch, Records, Sift, Walk};
use crate::Work;
use crate::graph::inlined::lanes::{first_lanes, lanes};
use crate::graph::inlined::pool::Keeping;
use crate::graph::inlined::records::LANES;
use crate::graph::inlined::shared::Shared;
use crate::neighbors::Ranked;
use std::cell::Cell;
use vicinal_distance::{prefetch, prefetch_pages};
use vicinal_types::{Standing, Stopped};

/// A query lies among other rows if the share of passing vertices around it is below this part of their
/// share in the graph. The passing rows may then be in any direction.
const LOCAL_SHARE_MIN: f32 = 0.5;

/// The links of a vertex are read once those of so many others have been asked for.
const LINKS_AHEAD: usize = 8;

/// The vertices that are gathered.
#[derive(Clone, Copy)]
pub(in crate::graph::inlined) struct Wanted<'a> {
    pub(in crate::graph::inlined) sift: Sift<'a>,
    /// Their part of all vertices.
    pub(in crate::graph::inlined) share: f32,
}

/// Scratch memory reused between searches.
#[derive(Debug, Default)]
pub(super) struct GatherScratch {
    /// The passing vertices that the first walk has met.
    passing: Vec<Ranked>,
    /// The vertices whose links are read.
    near: Vec<u32>,
    /// Those that the first walk has expanded.
    expanded: Vec<u32>,
}

impl GatherScratch {
    /// The vertices around the query that the last gathering has come by, whether they pass or not.
    pub(super) fn crossed(&self) -> impl Iterator<Item = u32> {
        self.expanded.iter().chain(&self.near).copied()
    }
}

impl Wanted<'_> {
    /// The lanes of up to 32 vertices that pass.
    #[inline]
    fn among(&self, vertices: &[u32]) -> u32 {
        (self.sift)(vertices, first_lanes(vertices.len()))
    }

    /// Removes the vertices from `first` on that do not pass.
    #[inline]
    fn keep(&self, vertices: &mut Vec<u32>, first: usize) {
        let mut end = first;
        for from in (first..vertices.len()).step_by(LANES) {
            let to = vertices.len().min(from + LANES);
            for lane in lanes(self.among(&vertices[from..to])) {
                vertices[end] = vertices[from + lane];
                end += 1;
            }
        }
        vertices.truncate(end);
    }
}

impl Walk<'_, Contiguous<'_>> {
    /// Leaves the nearest wanted vertices in the scratch, or gives up if few lie near the query. The
    /// walk's own reach has a judge and no filter.
    pub(in crate::graph::inlined) fn gather(
        &self,
        shared: &Shared,
        wanted: Wanted<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let mut errors = Errors::default();
        let ended = self.walk_unfiltered(shared, wanted, &mut errors, scratch, work);
        work.estimates += scratch.estimates.len() as u64;
        ended?;
        if !self.choose_near(wanted, scratch) {
            scratch.has_given_up = true;
            return Ok(());
        }
        self.begin_again(shared, wanted, scratch);
        let estimated = scratch.met.len();
        self.meet_links(shared, wanted, scratch);
        Self::estimate_met(shared, scratch);
        self.add_met(shared, 0..scratch.met.len(), scratch);
        let keep = |met: &mut Vec<u32>, first| wanted.keep(met, first);
        let within_beam = Walk { reach: self.reach.judged(&|_| None), ..*self };
        let ended = within_beam.steps(shared, keep, &mut errors, scratch, work);
        work.estimates += (scratch.estimates.len() - estimated) as u64;
        work.estimates += self.glean(shared, errors, scratch) as u64;
        ended
    }

    /// Walks until the judge is content. It learns the share of passing links from the first beam.
    fn walk_unfiltered(
        &self,
        shared: &Shared,
        wanted: Wanted<'_>,
        errors: &mut Errors,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        assert!(self.reach.passes.is_none(), "only the gathering knows the filter");
        let judge = self.reach.judge.expect("a judge ends the first walk");
        let is_counting = Cell::new(true);
        let [links, passing] = [0, 0].map(Cell::new);
        let count = |met: &mut Vec<u32>, first: usize| {
            for some in met[first..].chunks(LANES).filter(|_| is_counting.get()) {
                links.update(|links| links + some.len());
                passing.update(|passing| passing + wanted.among(some).count_ones() as usize);
            }
        };
        let informed = |standing| {
            is_counting.set(false);
            let passing_links =
                (links.get() > 0).then(|| passing.get() as f32 / links.get() as f32);
            judge(Standing { passing_links, ..standing })
        };
        let walk = Walk { reach: self.reach.judged(&informed), ..*self };
        walk.seed(shared, scratch);
        walk.steps(shared, count, errors, scratch, work)
    }

    /// Lists the passing vertices that were met, and the vertices whose links are still to be read.
    /// Says whether enough pass.
    fn choose_near(&self, wanted: Wanted<'_>, scratch: &mut GraphScratch) -> bool {
        let GraphScratch { met, estimates, visits, pool, gathering, found, .. } = scratch;
        let GatherScratch { passing, near, expanded } = gathering;
        expanded.clear();
        expanded.extend(found.iter().map(|found| found.id()));
        passing.clear();
        for (ids, keys) in met.chunks(LANES).zip(estimates.chunks(LANES)) {
            passing.extend(lanes(wanted.among(ids)).map(|at| Ranked::new(keys[at], ids[at])));
        }
        if (passing.len() as f32) < LOCAL_SHARE_MIN * wanted.share * met.len() as f32 {
            return false;
        }
        let beam = pool.beam().max(pool.wanted());
        let is_short = passing.len() <= beam;
        let bound =
            if is_short { f32::INFINITY } else { passing.select_nth_unstable(beam).1.key() };
        near.clear();
        for (ids, keys) in met.chunks(LANES).zip(estimates.chunks(LANES)) {
            let within = lanes(self.at_most(keys, bound)).map(|at| ids[at]);
            near.extend(within.filter(|vertex| !visits.is_expanded(*vertex)));
        }
        true
    }

    /// Keeps only what the first walk knows of passing vertices. All others stay met.
    fn begin_again(&self, shared: &Shared, wanted: Wanted<'_>, scratch: &mut GraphScratch) {
        let beam = scratch.pool.beam();
        scratch.pool.begin(beam, self.reach.wanted);
        scratch.pool.widen(beam, self.reach.wanted);
        scratch.pool.keep(Keeping::All);
        scratch.found.retain(|found| wanted.among(&[found.id()]) != 0);
        for at in 0..scratch.found.len() {
            let found = scratch.found[at];
            let rank = Self::rank(shared, found, scratch);
            scratch.pool.close(self.kernels, Ranked::new(rank, found.id()));
        }
        let GraphScratch { met, estimates, visits, gathering, .. } = scratch;
        met.clear();
        estimates.clear();
        for open in gathering.passing.iter().filter(|of| !visits.is_expanded(of.id())) {
            met.push(open.id());
            estimates.push(open.key());
        }
    }

    /// Meets the passing neighbours of the near vertices. Testing first spares most marks of visits.
    fn meet_links(&self, shared: &Shared, wanted: Wanted<'_>, scratch: &mut GraphScratch) {
        let GraphScratch { met, visits, gathering: GatherScratch { near, .. }, .. } = scratch;
        let links = |vertex: &u32| shared.links(self.records.record(*vertex));
        if self.is_on_disk {
            near.iter().for_each(|vertex| prefetch_pages(self.records.record(*vertex)));
        }
        near.iter().take(LINKS_AHEAD).for_each(|vertex| prefetch(links(vertex)));
        let last = self.last();
        for (at, vertex) in near.iter().enumerate() {
            near.get(at + LINKS_AHEAD).inspect(|ahead| prefetch(links(ahead)));
            for block in links(vertex).as_chunks::<LANES>().0 {
                let block = block.map(|link| link.min(last));
                lanes(wanted.among(&block)).for_each(|at| visits.meet(&block[at..=at], last, met));
            }
        }
    }

    /// Estimates the vertices that were met and have no estimate yet.
    fn estimate_met(shared: &Shared, scratch: &mut GraphScratch) {
        let GraphScratch { met, estimates, views, .. } = scratch;
        let first = estimates.len();
        estimates.resize(met.len(), 0.0);
        let mut later = met[first..].chunks(LANES);
        shared.ask(later.next().unwrap_or_default());
        for (some, keys) in met[first..].chunks(LANES).zip(estimates[first..].chunks_mut(LANES)) {
            shared.estimate_before(views, (some, later.next().unwrap_or_default()), keys);
        }
    }
}
