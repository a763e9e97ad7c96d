//! The steps of a walk over shared codes.
//!
//! Tricks:
//! 1. A vertex has one code, so it is estimated once, when the walk first meets it.
//! 2. The codes of new neighbours are asked for bit by bit while those of the last step are read.
//! 3. Vertices whose estimate was just too far are *gleaned* at the end. That reads their second
//!    code but no neighbours, which costs a tenth of a step.

use super::{Contiguous, GraphScratch, Records, Walk};
use crate::Work;
use crate::graph::inlined::hubs::handicapped;
use crate::graph::inlined::landmarks::Seeds;
use crate::graph::inlined::lanes::lanes;
use crate::graph::inlined::records::LANES;
use crate::graph::inlined::shared::Shared;
use crate::neighbors::Ranked;
use std::ops::Range;
use vicinal_distance::{prefetch, prefetch_pages};
use vicinal_types::Stopped;

/// The new neighbours whose codes are asked for before and after those of the last step are read.
/// Memory is then kept busy during the rest of a step.
const ASKED_EARLY: usize = 4;
const ASKED_LATE: usize = 6;

/// Vertices are gleaned up to so many standard errors of first codes beyond the answer.
pub(super) const GLEANED_ERRORS: f32 = 1.5;

/// A vertex is gleaned once the records of so many others have been asked for.
const GLEANED_AHEAD: usize = 4;

/// The errors of the first codes of the vertices that were expanded.
#[derive(Clone, Copy, Default)]
pub(super) struct Errors {
    squares: f32,
    count: u32,
}

impl Errors {
    #[inline]
    pub(super) fn add(&mut self, error: f32) {
        self.squares += error.powi(2);
        self.count += 1;
    }

    /// The standard error, or 0 if none was seen.
    pub(super) fn standard(self) -> f32 {
        (self.squares / self.count.max(1) as f32).sqrt()
    }
}

impl Walk<'_, Contiguous<'_>> {
    /// Walks from the nearest landmarks and leaves the results in the scratch.
    pub(in crate::graph::inlined) fn over_shared(
        &self,
        shared: &Shared,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let mut errors = Errors::default();
        self.seed(shared, scratch);
        let ended = self.steps(shared, |_, _| (), &mut errors, scratch, work);
        work.estimates += scratch.estimates.len() as u64;
        if !scratch.has_given_up {
            work.estimates += self.glean(shared, errors, scratch) as u64;
        }
        ended
    }

    /// The vertex that stands in for those that damaged records name.
    #[inline]
    pub(super) fn last(&self) -> u32 {
        u32::try_from(self.vertices.saturating_sub(1)).expect("vertices fit 32 bits")
    }

    /// Walks from the candidates in the scratch. `keep` gets the vertices that were met, and the place
    /// of the first new one. It may remove new ones, which are then not estimated.
    #[inline]
    pub(super) fn steps(
        &self,
        shared: &Shared,
        keep: impl Fn(&mut Vec<u32>, usize),
        errors: &mut Errors,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let last = self.last();
        let passing_links = |scratch: &mut GraphScratch| self.passing_among_met(scratch);
        self.run(scratch, work, passing_links, |candidate, next, scratch| {
            next.inspect(|next| prefetch(self.records.record(*next)));
            let (record, before) = (self.records.record(candidate.id()), scratch.met.len());
            scratch.visits.meet(shared.links(record), last, &mut scratch.met);
            keep(&mut scratch.met, before);
            let all = scratch.met.len();
            // The last step reads its own neighbours too.
            let (to, early) =
                if next.is_some() { (before, all.min(before + ASKED_EARLY)) } else { (all, all) };
            let late = all.saturating_sub(ASKED_LATE).max(early);
            shared.ask(&scratch.met[before..early]);
            if !self.reach.sifted.is_empty() && !scratch.pool.keeps_untested() {
                self.ask_sifted(&scratch.met[before..]);
            }
            let (width, bound) = (scratch.pool.width(), scratch.pool.bound());
            errors.add(self.refine(shared, candidate, record, scratch));
            let from = scratch.estimates.len();
            if scratch.pool.width() > width {
                // No step would offer the vertices beyond the former bound again.
                self.offer_met(shared, 0..from, bound, scratch);
            }
            let GraphScratch { met, estimates, views, .. } = scratch;
            estimates.resize(to, 0.0);
            shared.estimate_before(
                views,
                (&met[from..to], &met[early..late]),
                &mut estimates[from..],
            );
            shared.ask(&met[late..]);
            self.add_met(shared, from..to, scratch);
        })
    }

    /// Makes the nearest landmarks that pass candidates.
    pub(super) fn seed(&self, shared: &Shared, scratch: &mut GraphScratch) {
        let last = self.last();
        let GraphScratch { met, estimates, pool, views, visits, .. } = scratch;
        let (landmarks, mut seeds) = (shared.landmarks.get(), Seeds::default());
        met.clear();
        pool.keep(self.keeping_of_once());
        if shared.handicap > 0.0 {
            // Some of them are hubs, which the walk may not meet again.
            visits.meet(landmarks, last, met);
            estimates.resize(met.len(), 0.0);
            shared.estimate(views, met, estimates);
            return self.add_met(shared, 0..met.len(), scratch);
        }
        estimates.resize(landmarks.len(), 0.0);
        shared.estimate(views, landmarks, estimates);
        for (vertex, key) in landmarks.iter().zip(&*estimates) {
            seeds.offer(*key, *vertex, |vertex| self.passes(vertex));
        }
        estimates.clear();
        for (key, vertex) in seeds.0.into_iter().filter(|seed| seed.0 < f32::INFINITY) {
            visits.meet(&[vertex], last, met);
            estimates.resize(met.len(), key);
            prefetch(self.records.record(vertex));
            pool.offer(self.kernels, key, vertex);
        }
    }

    /// Closes a candidate with the help of its second code. Returns the error of its first.
    #[inline]
    fn refine(
        &self,
        shared: &Shared,
        candidate: Ranked,
        record: &[u8],
        scratch: &mut GraphScratch,
    ) -> f32 {
        let views = &scratch.views;
        let vertex = candidate.id();
        let mut estimate = [candidate.key()];
        if shared.handicap > 0.0 {
            shared.estimate(views, &[vertex], &mut estimate);
        }
        let key = shared.refined(views, estimate[0], record);
        let found = Ranked::new(key, vertex);
        self.close(found, Self::rank(shared, found, scratch), scratch);
        key - estimate[0]
    }

    /// The key by which the pool ranks a vertex that was found.
    #[inline]
    pub(super) fn rank(shared: &Shared, found: Ranked, scratch: &GraphScratch) -> f32 {
        let GraphScratch { query, views, .. } = scratch;
        if shared.handicap > 0.0 {
            handicapped(shared.handicap, (query, views), shared.code(found.id()), found.key())
        } else {
            found.key()
        }
    }

    /// Makes some of the vertices that were met candidates.
    #[inline]
    pub(super) fn add_met(&self, shared: &Shared, some: Range<usize>, scratch: &mut GraphScratch) {
        if !scratch.pool.keeps_all() {
            return self.offer_met(shared, some, f32::NEG_INFINITY, scratch);
        }
        let GraphScratch { met, estimates, pool, query, views, .. } = scratch;
        for (ids, keys) in met[some.clone()].chunks(LANES).zip(estimates[some].chunks(LANES)) {
            if shared.handicap > 0.0 {
                let mut ranks = [0.0; LANES];
                for (rank, (id, key)) in ranks.iter_mut().zip(ids.iter().zip(keys)) {
                    *rank = handicapped(shared.handicap, (query, views), shared.code(*id), *key);
                }
                self.add(ids, &ranks[..ids.len()], pool);
            } else {
                self.add(ids, keys, pool);
            }
        }
    }

    /// The same for a pool that keeps only the nearest, and only if it would rank them `above` a key.
    #[inline]
    fn offer_met(
        &self,
        shared: &Shared,
        some: Range<usize>,
        above: f32,
        scratch: &mut GraphScratch,
    ) {
        let GraphScratch { met, estimates, pool, query, views, .. } = scratch;
        for (ids, mut keys) in met[some.clone()].chunks(LANES).zip(estimates[some].chunks(LANES)) {
            let (mut wanted, mut ranks) =
                (self.at_most(keys, pool.bound()), [f32::INFINITY; LANES]);
            if shared.handicap > 0.0 {
                for lane in lanes(wanted) {
                    let code = shared.code(ids[lane]);
                    ranks[lane] = handicapped(shared.handicap, (query, views), code, keys[lane]);
                }
                keys = &ranks[..ids.len()];
                wanted &= self.at_most(keys, pool.bound());
            }
            if above > f32::NEG_INFINITY {
                wanted &= !self.at_most(keys, above);
            }
            self.offer((ids, keys), wanted, pool);
        }
    }

    /// Adds the vertices to the results that were met but not expanded, and whose estimate is within
    /// a margin of the answer. Returns their number.
    pub(super) fn glean(
        &self,
        shared: &Shared,
        errors: Errors,
        scratch: &mut GraphScratch,
    ) -> usize {
        scratch.error = errors.standard();
        let margin = GLEANED_ERRORS * scratch.error;
        let GraphScratch { met, estimates, pool, views, visits, found, .. } = scratch;
        let Some(mut bound) = pool.answer_bound() else { return 0 };
        if shared.handicap > 0.0 {
            found.retain(|found| self.passes(found.id()));
            if found.len() >= pool.wanted() {
                bound = bound.min(found.select_nth_unstable(pool.wanted() - 1).1.key());
            }
        }
        let before = found.len();
        for (ids, keys) in met.chunks(LANES).zip(estimates.chunks(LANES)) {
            let near = self.passing(ids, self.at_most(keys, bound + margin));
            let open = lanes(near).filter(|&lane| visits.expand(ids[lane]));
            found.extend(open.map(|lane| Ranked::new(keys[lane], ids[lane])));
        }
        let (gleaned, record) = (&mut found[before..], |of: &Ranked| self.records.record(of.id()));
        if self.is_on_disk {
            gleaned.iter().for_each(|of| prefetch_pages(record(of)));
        }
        let ask = |of: &Ranked| prefetch(shared.second_code(record(of)));
        gleaned.iter().take(GLEANED_AHEAD).for_each(ask);
        for at in 0..gleaned.len() {
            gleaned.get(at + GLEANED_AHEAD).inspect(|ahead| ask(ahead));
            let key = shared.refined(views, gleaned[at].key(), record(&gleaned[at]));
            gleaned[at] = Ranked::new(key, gleaned[at].id());
        }
        gleaned.len()
    }
}
