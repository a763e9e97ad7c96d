//! Memory that one thread reuses between searches.
//!
//! Every kind of index keeps what it needs of its own, which grows to the largest
//! index searched. All kinds share the pools of buffers and the rivals.

use crate::flat::FlatScratch;
use crate::graph::inlined::{Extension, Graph, GraphScratch, Vicinity};
use crate::graph::layered::HnswScratch;
use crate::graph::paged::PagedScratch;
use crate::ivf::IvfScratch;
use crate::neighbors::Neighbor;
use crate::pools::{Memory, Pools, ScratchCounters, ScratchOptions};
use crate::rivals::Rivals;
use std::sync::Arc;

/// Memory that one thread reuses between searches.
///
/// A search takes its result buffer from here. [`give_back`](Self::give_back) returns it for the
/// next search.
#[derive(Debug, Default)]
pub struct Scratch {
    kinds: Kinds,
    pub(crate) pools: Pools,
    rivals: Rivals,
}

/// The own memory of each kind of index.
#[derive(Debug, Default)]
pub(crate) struct Kinds {
    pub(crate) graph: GraphScratch,
    pub(crate) hnsw: HnswScratch,
    pub(crate) paged: PagedScratch,
    pub(crate) ivf: IvfScratch,
    pub(crate) flat: FlatScratch,
    /// The query of a truncated index.
    pub(crate) prefix: Vec<u8>,
}

impl Scratch {
    /// With buffers as `options` say.
    pub fn new(options: ScratchOptions) -> Self {
        Self { pools: Pools::new(options), ..Self::default() }
    }

    /// Starts a new query. Earlier results no longer count for searches that
    /// [compete](crate::Search::competes).
    pub fn forget_rivals(&mut self) {
        self.rivals.forget();
        self.kinds.graph.vicinities.forget();
    }

    /// Takes the vicinity that a search of an extension's base has
    /// [kept](crate::Search::keeps_vicinity) for the present query.
    pub fn take_vicinity(&mut self, extension: &Extension) -> Option<Vicinity> {
        self.kinds.graph.vicinities.take(extension.base())
    }

    /// Forgets where the last walk over a graph has ended, so that no walk through an extension goes on from there.
    pub fn forget_vicinity(&mut self, base: &Graph) {
        self.kinds.graph.vicinities.forget_of(base.id);
    }

    /// Puts a vicinity back, for other extensions of the same base.
    pub fn put_vicinity(&mut self, vicinity: Vicinity) {
        self.kinds.graph.vicinities.put(vicinity);
    }

    /// Adds the results of a non-competing search to the rivals.
    pub fn add_rivals(&mut self, found: &[Neighbor]) {
        self.rivals.add_found(found);
    }

    /// Adds the rows that a segment has answered with. The `count` nearest of all are kept.
    pub fn add_answer(&mut self, found: &[Neighbor], count: usize) {
        self.rivals.add_answer(found, count);
    }

    /// The key of the farthest of the `k` nearest rows that competing graphs have answered with.
    /// Infinity if they have fewer.
    pub fn beaten_beyond(&self, k: usize) -> f32 {
        let last = k.checked_sub(1).and_then(|at| self.rivals.answer().get(at));
        last.copied().unwrap_or(f32::INFINITY)
    }

    /// Takes the buffer of an answer that is no longer needed.
    pub fn give_back(&mut self, neighbors: Vec<Neighbor>) {
        self.pools.put_results(neighbors);
    }

    /// The live counters of the buffer pools.
    pub fn counters(&self) -> &Arc<ScratchCounters> {
        &self.pools.counters
    }

    /// Lends the memory of one kind of index to a search.
    pub(crate) fn lend<S>(&mut self, pick: impl FnOnce(&mut Kinds) -> &mut S) -> Memory<'_, S> {
        Memory { own: pick(&mut self.kinds), pools: &mut self.pools, rivals: &mut self.rivals }
    }
}
