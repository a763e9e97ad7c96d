//! The steps of a walk over records with inlined codes.
//!
//! Tricks:
//! 1. The next record is asked for bit by bit while the present one is read.
//! 2. One pass over a block of codes estimates 32 keys, and a comparison with the worst candidate
//!    leaves few of them.
//! 3. Estimates are made greater by a part of their error. Otherwise the walk would follow the
//!    luckiest of many thousand.

use super::{GraphScratch, Records, Walk};
use crate::Work;
use crate::graph::inlined::landmarks::Landmarks;
use crate::graph::inlined::lanes::{lanes, lanes_where};
use crate::graph::inlined::packed;
use crate::graph::inlined::records::{LANES, Layout, Outlook};
use crate::graph::inlined::short::Lanes;
use crate::neighbors::Ranked;
use vicinal_distance::{Comparer, PackedBits, prefetch_far};
use vicinal_types::Stopped;

/// Sums of signs are lowered by a fraction of the distance from the query to the current vertex.
/// The fraction is this value per block of neighbours, minus [`CAUTION_OF_NONE`]. The sum's
/// standard deviation is 0.6 of that distance. More blocks mean more estimates of each vertex, and
/// the luckiest one counts.
const CAUTION_PER_BLOCK: f32 = 0.2;
const CAUTION_OF_NONE: f32 = 0.1;

/// Bytes prefetched in one burst: twelve lines, which a core can have in flight.
const BURST_BYTES: usize = 768;

/// How records with inlined codes are read.
#[derive(Clone, Copy)]
pub(in crate::graph::inlined) struct InlinedSteps<'a> {
    /// `None` if the own vectors are packed.
    pub(in crate::graph::inlined) comparer: Option<&'a Comparer>,
    pub(in crate::graph::inlined) layout: &'a Layout,
}

impl<R: Records> Walk<'_, R> {
    /// Makes the nearest landmarks that pass candidates.
    pub(in crate::graph::inlined) fn begin_at(
        &self,
        landmarks: &Landmarks,
        scratch: &mut GraphScratch,
    ) {
        let passes = |vertex| self.passes(vertex);
        let mut seeds = landmarks.nearest(self.kernels, &scratch.query, passes);
        // A walk that leaves out the only landmark of a small graph begins at another vertex.
        if self.reach.without == Some(seeds[0].1) && seeds[1].0 == f32::INFINITY {
            seeds[0].1 = u32::from(seeds[0].1 == 0);
        }
        for (key, vertex) in seeds {
            if key < f32::INFINITY && (vertex as usize) < self.vertices {
                scratch.offer(self.kernels, key, vertex);
            }
        }
    }

    /// Walks from the candidates in the scratch and leaves the results there.
    pub(in crate::graph::inlined) fn over_inlined(
        &self,
        steps: InlinedSteps<'_>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let mut widened = Lanes::default();
        let passing_links = |GraphScratch { pool, .. }: &mut GraphScratch| {
            (pool.links > 0).then(|| pool.passing_links as f32 / pool.links as f32)
        };
        let ended = self.run(scratch, work, passing_links, |candidate, next, scratch| {
            self.expand_inlined(steps, (candidate.id(), next), &mut widened, scratch);
        });
        work.estimates += (scratch.found.len() * steps.layout.degree) as u64;
        ended
    }

    /// The memory to prefetch before, during and after the pass over the codes: the next record,
    /// and the one after it as far as `bytes_ahead` allows.
    #[inline]
    fn ahead(&self, bytes_ahead: usize, next: Option<u32>, then: Option<Ranked>) -> [&[u8]; 3] {
        let Some(record) = next.map(|next| self.records.record(next)) else { return [&[]; 3] };
        let asked = &record[..bytes_ahead.min(record.len())];
        let (before, rest) = asked.split_at(BURST_BYTES.min(asked.len()));
        match then.filter(|_| bytes_ahead > record.len()) {
            Some(then) => {
                [before, rest, &self.records.record(then.id())[..bytes_ahead - record.len()]]
            }
            None => {
                let (during, after) = rest.split_at(rest.len().saturating_sub(BURST_BYTES));
                [before, during, after]
            }
        }
    }

    #[inline]
    fn expand_inlined(
        &self,
        InlinedSteps { comparer, layout }: InlinedSteps<'_>,
        (vertex, next): (u32, Option<u32>),
        widened: &mut Lanes,
        scratch: &mut GraphScratch,
    ) {
        let (record, blocks) = (self.records.record(vertex), layout.degree / LANES);
        let [before, mut during, mut after] =
            self.ahead(layout.bytes_ahead(), next, scratch.pool.next());
        if !self.reach.sifted.is_empty() {
            (0..blocks)
                .for_each(|block| self.ask_sifted(layout.widened(record, block, widened).ids));
        }
        prefetch_far(before);
        let own = &record[layout.vector.clone()];
        let key = match comparer {
            Some(comparer) => comparer.key(&scratch.stored, own),
            None => packed::key(&scratch.views.queries()[0], PackedBits::Eight, own),
        };
        self.close(Ranked::new(key, vertex), key, scratch);
        let answer = scratch.pool.last_of_answer().map_or(f32::NEG_INFINITY, Ranked::key);
        let distance = scratch.query.squared_distance(key).sqrt();
        let caution = (CAUTION_PER_BLOCK * blocks as f32 - CAUTION_OF_NONE) * distance;
        for block in 0..blocks {
            let (block, mut keys) = (layout.widened(record, block, widened), [0.0; LANES]);
            let (bound, ahead) = (scratch.pool.bound(), std::mem::take(&mut during));
            let outlook = Outlook { key, caution, bound, ahead };
            let near = block.estimate(self.kernels, &scratch.query, outlook, &mut keys);
            prefetch_far(std::mem::take(&mut after));
            // In a pass of its own and without a branch, so that these reads overlap. Damaged
            // records may name vertices that do not exist.
            let is_wanted = |at: usize| {
                (block.ids[at] as usize) < self.vertices
                    && scratch.visits.is_wanted(block.ids[at], keys[at], answer)
            };
            let kept =
                self.offer((block.ids, &keys), lanes_where(near, is_wanted), &mut scratch.pool);
            lanes(kept).for_each(|lane| scratch.visits.offer(block.ids[lane]));
        }
    }
}
