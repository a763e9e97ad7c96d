//! The steps of a walk through an extension.
//!
//! A record is a first code and then a second one. The links lie elsewhere, because they change. Such a
//! walk is short, so its steps are plainer than those over the shared codes of a built graph.

use super::shared::{Errors, GLEANED_ERRORS};
use super::{Contiguous, GraphScratch, Records, Walk};
use crate::Work;
use crate::graph::inlined::lanes::lanes;
use crate::graph::inlined::packed::{Views, key};
use crate::graph::inlined::records::LANES;
use crate::graph::inlined::shared::Shape;
use crate::neighbors::Ranked;
use vicinal_distance::{PackedBits, PackedCodes, prefetch};
use vicinal_types::Stopped;

/// How the vertices of an extension are read.
#[derive(Clone, Copy)]
pub(in crate::graph::inlined) struct ExtensionSteps<'a> {
    pub(in crate::graph::inlined) shape: Shape,
    pub(in crate::graph::inlined) views: &'a Views,
    /// Writes the neighbours of a vertex that the walk may enter, and returns their number.
    pub(in crate::graph::inlined) links: &'a dyn Fn(u32, &mut [u32; LANES]) -> usize,
    /// The standard error of first codes, as far as it is known.
    pub(in crate::graph::inlined) error: f32,
}

impl GraphScratch {
    /// Begins a walk that takes results with these ascending keys for its own.
    pub(in crate::graph::inlined) fn begin_behind(&mut self, keys: &[f32]) {
        self.met.clear();
        self.estimates.clear();
        self.pool.inherit(keys);
    }

    /// Makes some different vertices the first that a walk meets.
    pub(in crate::graph::inlined) fn enter(&mut self, vertices: &[u32]) {
        self.visits.meet(vertices, u32::MAX, &mut self.met);
    }
}

impl Walk<'_, Contiguous<'_>> {
    /// Walks from the vertices that were entered. Leaves those in the scratch that may be in the answer.
    pub(in crate::graph::inlined) fn over_extension(
        &self,
        steps: ExtensionSteps<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let mut errors = Errors::default();
        let mut links = [0; LANES];
        assert!(self.reach.judge.is_some(), "it has a beam");
        scratch.pool.keep(self.keeping_of_once());
        self.estimate_new(steps, scratch);
        let passing_links = |scratch: &mut GraphScratch| self.passing_among_met(scratch);
        let ended = self.run(scratch, work, passing_links, |candidate, next, scratch| {
            next.inspect(|next| prefetch(self.second_code(steps, *next)));
            let count = (steps.links)(candidate.id(), &mut links);
            scratch.enter(&links[..count]);
            let found = self.refined(steps, candidate);
            errors.add(found.key() - candidate.key());
            self.close(found, found.key(), scratch);
            self.estimate_new(steps, scratch);
        });
        work.estimates += scratch.estimates.len() as u64;
        let error = steps.error.max(errors.standard());
        scratch.error = error;
        work.estimates += self.settle(ExtensionSteps { error, ..steps }, scratch) as u64;
        ended
    }

    /// Estimates and adds the vertices that were met since the last call.
    fn estimate_new(&self, steps: ExtensionSteps<'_>, scratch: &mut GraphScratch) {
        let GraphScratch { met, estimates, pool, .. } = scratch;
        let Contiguous { bytes, record_bytes: stride } = *self.records;
        let new = estimates.len()..met.len();
        let [bits, _] = steps.shape.bits;
        estimates.resize(new.end, 0.0);
        for vertex in &met[new.clone()] {
            prefetch(&self.records.record(*vertex)[..steps.shape.code_bytes]);
        }
        let codes = PackedCodes { bytes, stride, bits, ahead: &[] };
        let [query, _] = steps.views.queries();
        self.kernels.packed_keys(&query, codes, &met[new.clone()], &mut estimates[new.clone()]);
        for (ids, keys) in met[new.clone()].chunks(LANES).zip(estimates[new].chunks(LANES)) {
            self.add(ids, keys, pool);
        }
    }

    /// Gleans the vertices near the answer, and drops all that cannot be in it. Returns how many it gleaned.
    fn settle(&self, steps: ExtensionSteps<'_>, scratch: &mut GraphScratch) -> usize {
        let GraphScratch { met, estimates, pool, visits, found, .. } = scratch;
        let bound = pool.answer_bound().unwrap_or(f32::INFINITY);
        let margin = refined_errors(steps.shape.bits[0]) * steps.error;
        let gleaned_up_to = bound + margin.max(GLEANED_ERRORS * steps.error);
        let before = found.len();
        for (ids, keys) in met.chunks(LANES).zip(estimates.chunks(LANES)) {
            let near = self.passing(ids, self.at_most(keys, gleaned_up_to));
            let open = lanes(near).filter(|&lane| visits.expand(ids[lane]));
            found.extend(open.map(|lane| Ranked::new(keys[lane], ids[lane])));
        }
        let gleaned = &mut found[before..];
        gleaned.iter().for_each(|of| prefetch(self.second_code(steps, of.id())));
        gleaned.iter_mut().for_each(|of| *of = self.refined(steps, *of));
        let count = gleaned.len();
        found.retain(|of| of.key() <= bound + margin && self.passes(of.id()));
        count
    }

    fn second_code(&self, steps: ExtensionSteps<'_>, vertex: u32) -> &[u8] {
        &self.records.record(vertex)[steps.shape.code_bytes..]
    }

    fn refined(&self, steps: ExtensionSteps<'_>, estimated: Ranked) -> Ranked {
        let [_, query] = steps.views.queries();
        let second = key(&query, steps.shape.bits[1], self.second_code(steps, estimated.id()));
        Ranked::new((estimated.key() + second).min(f32::INFINITY), estimated.id())
    }
}

/// Four standard errors of a key from both codes, in standard errors of the first. The second code leaves
/// a tenth of the first one's error. The rounding of the query errs as much as a code of eight bits.
fn refined_errors(first: PackedBits) -> f32 {
    match first {
        PackedBits::Two | PackedBits::Four => 0.5,
        PackedBits::Eight => 4.0,
    }
}
