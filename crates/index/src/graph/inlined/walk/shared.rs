//! The steps of a walk over shared codes.
//!
//! Tricks:
//! 1. A vertex has one code, so it is estimated once, when the walk first meets it.
//! 2. The codes of all new neighbours are asked for together, and read one step later.

use super::{Contiguous, GraphScratch, Records, Walk};
use crate::Work;
use crate::graph::inlined::landmarks::Seeds;
use crate::graph::inlined::records::LANES;
use crate::graph::inlined::shared::Shared;
use crate::neighbors::Ranked;
use vicinal_distance::prefetch_far;
use vicinal_types::Stopped;

impl Walk<'_, Contiguous<'_>> {
    /// Walks from the nearest landmarks and leaves the results in the scratch.
    pub(in crate::graph::inlined) fn over_shared(
        &self,
        shared: &Shared,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let last = u32::try_from(self.vertices.saturating_sub(1)).expect("vertices fit 32 bits");
        self.seed(shared, last, scratch);
        let ended = self.run(scratch, work, |candidate, next, scratch| {
            let (record, before) = (self.records.record(candidate.id()), scratch.met.len());
            scratch.visits.meet(shared.links(record), last, &mut scratch.met);
            shared.ask(&scratch.met[before..]);
            if !self.reach.sifted.is_empty() {
                self.ask_sifted(&scratch.met[before..]);
            }
            next.inspect(|next| prefetch_far(self.records.record(*next)));
            let key = shared.refined(&scratch.views, candidate.key(), record);
            let (width, bound) = (scratch.pool.width(), scratch.pool.bound());
            self.close(Ranked::new(key, candidate.id()), scratch);
            if scratch.pool.width() > width {
                self.offer_again(bound, scratch);
            }
            let GraphScratch { met, estimates, pool, views, .. } = scratch;
            let from = estimates.len();
            let to = if next.is_some() { before } else { met.len() };
            estimates.resize(to, 0.0);
            shared.estimate(views, &met[from..to], &mut estimates[from..]);
            for (ids, keys) in met[from..to].chunks(LANES).zip(estimates[from..].chunks(LANES)) {
                self.offer((ids, keys), self.at_most(keys, pool.bound()), pool);
            }
        });
        work.estimates += scratch.estimates.len() as u64;
        ended
    }

    /// Makes the nearest landmarks that pass candidates.
    fn seed(&self, shared: &Shared, last: u32, scratch: &mut GraphScratch) {
        let GraphScratch { met, estimates, pool, views, visits, .. } = scratch;
        let (landmarks, mut seeds) = (shared.landmarks.get(), Seeds::default());
        estimates.resize(landmarks.len(), 0.0);
        shared.estimate(views, landmarks, estimates);
        let passes = |vertex| self.reach.passes.is_none_or(|passes| passes(vertex));
        landmarks
            .iter()
            .zip(&*estimates)
            .for_each(|(vertex, key)| seeds.offer(*key, *vertex, passes));
        met.clear();
        estimates.clear();
        for (key, vertex) in seeds.0.into_iter().filter(|seed| seed.0 < f32::INFINITY) {
            visits.meet(&[vertex], last, met);
            estimates.resize(met.len(), key);
            pool.offer(self.kernels, key, vertex);
        }
    }

    /// Offers the vertices beyond an earlier bound to a pool that has grown. No step would.
    #[cold]
    fn offer_again(
        &self,
        bound: f32,
        GraphScratch { met, estimates, pool, .. }: &mut GraphScratch,
    ) {
        for (ids, keys) in met.chunks(LANES).zip(estimates.chunks(LANES)).rev() {
            let wanted = self.at_most(keys, pool.bound()) & !self.at_most(keys, bound);
            self.offer((ids, keys), wanted, pool);
        }
    }
}
