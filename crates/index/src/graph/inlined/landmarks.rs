//! Landmarks are vertices spread over the whole graph. A search begins at those nearest to the
//! query instead of walking there from far away.

use super::encode::Encoder;
use super::islands;
use super::links::Links;
use super::query::Query;
use super::records::{Block, LANES, Layout, Outlook, Point};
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

    /// Chooses vertices at random, and one of every island; `order` names their places. The root,
    /// vertex 0, is always among them.
    pub(super) fn choose(encoder: &Encoder, links: &Links, order: &[u32], seed: u64) -> Self {
        let count = (order.len() / VERTICES_PER_LANDMARK).min(COUNT_MAX - 1);
        let mut vertices: Vec<u32> = (0..count as u64)
            .map(|at| {
                let number = mix(mix(!seed).wrapping_add(at)) % order.len() as u64;
                #[expect(clippy::cast_possible_truncation, reason = "below the vertices")]
                let vertex = number as u32;
                vertex
            })
            .chain((!order.is_empty()).then_some(0))
            .collect();
        vertices.extend(islands::without(&vertices, links, order));
        vertices.sort_unstable();
        vertices.dedup();
        let layout = Self::layout(encoder.dim);
        let mut bytes = vec![0; vertices.len().div_ceil(LANES) * layout.bytes];
        let origin = vec![0.0; encoder.dim];
        let from = Point { rotated: &origin, mean_dot: 0.0 };
        for (vertices, block) in vertices.chunks(LANES).zip(bytes.chunks_exact_mut(layout.bytes)) {
            let ends = vertices.iter().map(|&vertex| (order[vertex as usize], vertex));
            encoder.block(&layout, from, &origin, ends, block);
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
    let mut best = [(f32::INFINITY, 0); SEEDS];
    for block in blocks {
        let mut keys = [0.0; LANES];
        let outlook = Outlook { bound: best[SEEDS - 1].0, ..Outlook::at(query.mean_key) };
        let mut near = block.estimate(kernels, query, outlook, &mut keys);
        while near != 0 {
            let lane = near.trailing_zeros() as usize;
            near &= near - 1;
            if keys[lane] < best[SEEDS - 1].0 && counts(block.ids[lane]) {
                best[SEEDS - 1] = (keys[lane], block.ids[lane]);
                best.sort_unstable_by(|a, b| a.0.total_cmp(&b.0));
            }
        }
    }
    best
}
