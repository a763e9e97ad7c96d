//! Searching a graph that has only links yet, to find better ones.
//!
//! The search compares sketches. Rows are searched for in the order of their leaves, so most of
//! these are still in the caches.

use super::candidates::nearest;
use super::landmarks::{self, SEEDS};
use super::lanes::first_lanes;
use super::links::{Links, Targets};
use super::pool::{Keeping, Pool};
use super::query::Query;
use super::records::LANES;
use super::sketch::Sketch;
use super::visits::Visits;
use crate::neighbors::Ranked;
use vicinal_distance::{kernels, prefetch};

/// Landmarks of a draft. The way from them gives a row its long links.
const LANDMARKS: usize = 128;

/// The links of a graph at one moment.
pub(super) struct Draft<'a> {
    sketch: &'a Sketch,
    targets: Targets,
    landmarks: Vec<u32>,
    /// Their sketches, one after another.
    codes: Vec<u8>,
}

/// Memory of a searching thread.
#[derive(Default)]
pub(super) struct DraftScratch {
    visits: Visits,
    pool: Pool,
    seeds: Vec<Ranked>,
    met: Vec<u32>,
    keys: Vec<f32>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(sketch: &'a Sketch, links: &Links, seed: u64) -> Self {
        let (landmarks, mut codes) = (landmarks::choose(links, LANDMARKS, seed), Vec::new());
        sketch.gather(landmarks.iter().copied(), &mut codes);
        Self { sketch, targets: links.targets(), landmarks, codes }
    }

    /// Adds the vertices that a search for a place expands, with their keys.
    pub(super) fn search(
        &self,
        place: u32,
        effort: usize,
        scratch: &mut DraftScratch,
        out: &mut Vec<Ranked>,
    ) {
        let DraftScratch { visits, pool, seeds, met, keys } = scratch;
        // A pool that wants no answer never looks at its query.
        let (kernels, unused) = (kernels(), Query::default());
        visits.begin(self.sketch.rows());
        pool.begin(effort, 0);
        pool.keep(Keeping::All);
        keys.resize(self.landmarks.len(), 0.0);
        self.sketch.comparer().keys(self.sketch.row(place), &self.codes, keys);
        nearest(place, &self.landmarks, keys, SEEDS, seeds);
        for seed in seeds {
            visits.offer(seed.id());
            pool.offer(kernels, seed.key(), seed.id());
        }
        while let Some(found) = pool.take(kernels, &unused, |_| true) {
            pool.next().inspect(|next| prefetch(self.targets.of(next.id())));
            met.clear();
            visits.meet(self.targets.of(found.id()), u32::MAX, met);
            self.sketch.ask(met);
            pool.close(kernels, found);
            if found.id() != place {
                out.push(found);
            }
            keys.resize(met.len(), 0.0);
            self.sketch.keys_at(place, met, keys);
            for (vertices, keys) in met.chunks(LANES).zip(keys.chunks(LANES)) {
                pool.add(vertices, keys, first_lanes(vertices.len()));
            }
            pool.next().inspect(|next| prefetch(self.targets.of(next.id())));
        }
    }
}
