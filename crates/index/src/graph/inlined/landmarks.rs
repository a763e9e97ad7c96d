//! Landmarks are vertices spread over the whole graph. A search begins at those nearest to the
//! query instead of walking there from far away.

use super::encode::Encoder;
use super::islands;
use super::links::Links;
use super::query::Query;
use super::records::{Block, LANES, Layout, Outlook};
use crate::random::mix;
use bytes::Bytes;
use vicinal_distance::Kernels;

/// Maximum number of random landmarks. Estimating their keys costs about as much as expanding four
/// vertices.
pub(super) const COUNT_MAX: usize = 512;

/// Vertices per landmark in small graphs.
pub(super) const VERTICES_PER_LANDMARK: usize = 16;

/// Landmarks that a search begins at.
pub(super) const SEEDS: usize = 4;

/// Blocks of codes, terms and vertices like those of records, with the rows' mean
/// as the origin.
#[derive(Clone, Debug)]
pub(super) struct Landmarks {
    layout: Layout,
    bytes: Bytes,
}

impl Landmarks {
    /// The layout of one block.
    pub(super) fn layout(rotated_dim: usize) -> Layout {
        Layout::new(0, rotated_dim, LANES)
    }

    /// Codes the ways to some vertices.
    pub(super) fn encode(encoder: &Encoder<'_>, vertices: &[u32]) -> Self {
        let layout = Self::layout(encoder.dim);
        let mut bytes = vec![0; vertices.len().div_ceil(LANES) * layout.bytes];
        for (vertices, block) in vertices.chunks(LANES).zip(bytes.chunks_exact_mut(layout.bytes)) {
            encoder.block(&layout, vertices, block);
        }
        Self { layout, bytes: Bytes::from(bytes) }
    }

    /// Takes whole blocks, aligned to four bytes.
    pub(super) fn new(bytes: Bytes, rotated_dim: usize) -> Option<Self> {
        let layout = Self::layout(rotated_dim);
        bytes.len().is_multiple_of(layout.bytes).then_some(Self { layout, bytes })
    }

    pub(super) fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The nearest landmarks by their estimates, padded with infinity and vertex 0.
    pub(super) fn nearest(
        &self,
        kernels: &Kernels,
        query: &Query,
        counts: impl Fn(u32) -> bool,
    ) -> [(f32, u32); SEEDS] {
        let blocks = self.bytes.chunks_exact(self.layout.bytes);
        nearest(blocks.map(|record| self.layout.block(record, 0)), kernels, query, counts)
    }
}

/// The nearest landmarks of some blocks.
pub(super) fn nearest<'a>(
    blocks: impl Iterator<Item = Block<'a>>,
    kernels: &Kernels,
    query: &Query,
    counts: impl Fn(u32) -> bool,
) -> [(f32, u32); SEEDS] {
    let mut best = Seeds::default();
    for block in blocks {
        let mut keys = [0.0; LANES];
        let outlook = Outlook { bound: best.0[SEEDS - 1].0, ..Outlook::at(query.mean_key) };
        let mut near = block.estimate(kernels, query, outlook, &mut keys);
        while near != 0 {
            let lane = near.trailing_zeros() as usize;
            near &= near - 1;
            best.offer(keys[lane], block.ids[lane], &counts);
        }
    }
    best.0
}

/// The nearest landmarks so far with their keys, padded with infinity and vertex 0.
pub(super) struct Seeds(pub(super) [(f32, u32); SEEDS]);

impl Default for Seeds {
    fn default() -> Self {
        Self([(f32::INFINITY, 0); SEEDS])
    }
}

impl Seeds {
    #[inline]
    pub(super) fn offer(&mut self, key: f32, vertex: u32, counts: impl Fn(u32) -> bool) {
        if key < self.0[SEEDS - 1].0 && counts(vertex) {
            self.0[SEEDS - 1] = (key, vertex);
            self.0.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
        }
    }
}

/// Chooses up to `count` vertices at random, and one of every island. The root, vertex 0, is always
/// among them.
pub(super) fn choose(links: &Links, count: usize, seed: u64) -> Vec<u32> {
    choose_by(links, count, seed, |vertex| vertex)
}

/// The same, where `instead` may put another vertex in the place of each random one.
pub(super) fn choose_by(
    links: &Links,
    count: usize,
    seed: u64,
    instead: impl FnMut(u32) -> u32,
) -> Vec<u32> {
    let count = (links.len() / VERTICES_PER_LANDMARK).min(count - 1);
    #[expect(clippy::cast_possible_truncation, reason = "below the vertices")]
    let random = |at| (mix(mix(!seed).wrapping_add(at)) % links.len() as u64) as u32;
    let mut vertices: Vec<u32> =
        (0..count as u64).map(random).map(instead).chain((0..1).take(links.len())).collect();
    vertices.extend(islands::without(&vertices, links));
    vertices.sort_unstable();
    vertices.dedup();
    vertices
}
