//! What a walk over a compact graph has seen around its query. A walk through an extension of that graph
//! goes on from there.

use super::GraphScratch;
use crate::graph::inlined::packed::Views;
use crate::neighbors::Ranked;
use std::sync::atomic::{AtomicU64, Ordering};

/// Tells graphs apart while the process runs. Copies of a graph share it, and the default is none's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct GraphId(u64);

impl GraphId {
    pub(in crate::graph::inlined) fn unused() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

/// The vertices of one graph around one query.
#[derive(Debug, Default)]
pub struct Vicinity {
    pub(in crate::graph::inlined) graph: GraphId,
    /// The vertices within the beam, whether their rows may be found or not.
    pub(in crate::graph::inlined) entries: Vec<u32>,
    /// The keys of the walk's results, ascending.
    pub(in crate::graph::inlined) keys: Vec<f32>,
    beam: usize,
    /// The standard error of first codes for this query.
    pub(in crate::graph::inlined) error: f32,
    /// The query as the walk has prepared it, if `is_prepared`.
    pub(in crate::graph::inlined) views: Views,
    pub(in crate::graph::inlined) is_prepared: bool,
}

impl Vicinity {
    /// The beam at which the walk has ended.
    pub fn beam(&self) -> usize {
        self.beam
    }

    /// The keys of the walk's results, ascending. They are close estimates.
    pub fn keys(&self) -> &[f32] {
        &self.keys
    }

    /// A small copy, with which the same search can be repeated later.
    #[must_use]
    pub fn kept(&self) -> Self {
        let entries = self.entries.clone();
        let keys = self.keys.clone();
        Self { entries, keys, views: Views::default(), is_prepared: false, ..*self }
    }

    /// The bytes of such a copy.
    pub fn kept_bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&self.entries[..]) + size_of_val(&self.keys[..])
    }
}

/// The vicinities of the present query. Those of no graph only keep their memory.
#[derive(Debug, Default)]
pub(crate) struct Vicinities(Vec<Vicinity>);

impl Vicinities {
    pub(crate) fn forget(&mut self) {
        self.0.iter_mut().for_each(|vicinity| vicinity.graph = GraphId::default());
    }

    pub(crate) fn forget_of(&mut self, graph: GraphId) {
        let own = self.0.iter_mut().filter(|vicinity| vicinity.graph == graph);
        own.for_each(|vicinity| vicinity.graph = GraphId::default());
    }

    pub(crate) fn take(&mut self, graph: GraphId) -> Option<Vicinity> {
        let at = self.0.iter().position(|vicinity| vicinity.graph == graph)?;
        Some(self.0.swap_remove(at))
    }

    pub(crate) fn put(&mut self, vicinity: Vicinity) {
        self.0.push(vicinity);
    }
}

impl GraphScratch {
    /// Keeps the vicinity of the walk over shared codes that has just ended. It takes the prepared query.
    pub(in crate::graph::inlined) fn keep_vicinity(&mut self, graph: GraphId, has_gathered: bool) {
        let known = self.vicinities.take(graph);
        let mut vicinity =
            known.or_else(|| self.vicinities.take(GraphId::default())).unwrap_or_default();
        let results = self.pool.results();
        vicinity.graph = graph;
        vicinity.beam = self.pool.reached_beam();
        vicinity.error = self.error;
        vicinity.keys.clear();
        vicinity.keys.extend(results.iter().copied().map(Ranked::key));
        vicinity.entries.clear();
        if has_gathered {
            vicinity.entries.extend(self.gathering.crossed());
        }
        let within = results.len().min(vicinity.beam.max(self.pool.wanted()));
        let bound = results[..within].last().map_or(f32::INFINITY, |last| last.key() + self.error);
        let near = self.met.iter().zip(&self.estimates).filter(|(_, key)| **key <= bound);
        vicinity.entries.extend(near.map(|(vertex, _)| *vertex));
        std::mem::swap(&mut vicinity.views, &mut self.views);
        vicinity.is_prepared = true;
        self.vicinities.put(vicinity);
    }
}
