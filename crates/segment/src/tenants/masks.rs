//! The rows of some tenants in a segment in memory.

use super::hosts::Hosts;
use crate::memory::{MemoryView, PlacedChunk};
use std::sync::Arc;
use vicinal_planner::GROWING_GRAPH_ROWS_MIN;
use vicinal_types::{Bitmap, TenantKey};

impl MemoryView {
    /// The live rows of some tenants, ascending.
    pub fn rows_of(&self, keys: &[&TenantKey]) -> Vec<u32> {
        let mut rows = Vec::new();
        for (placed, mask) in self.masks(keys) {
            rows.extend(mask.iter().map(|row| placed.first_row + row));
        }
        rows
    }

    /// The segment in which only the rows of some tenants live, unless they have none. Chunks without
    /// them are left out, unless the graphs or the proxies are worth keeping. These need the rows' numbers.
    pub(super) fn narrowed(&self, keys: &[&TenantKey], hosts: &Hosts) -> Option<Self> {
        let masks = self.masks(keys);
        let count: usize = masks.iter().map(|(_, mask)| mask.count()).sum();
        let count = u32::try_from(count).expect("rows have 32-bit offsets");
        if count == 0 || u64::from(count) == self.live_count() {
            return (count > 0).then(|| hosts.memory(self.clone()));
        }
        let has_graphs = u64::from(count) >= GROWING_GRAPH_ROWS_MIN && !self.graphs.is_empty();
        let is_whole = has_graphs || hosts.serve(self.succession.as_deref());
        let row_count = if is_whole {
            self.row_count
        } else {
            masks.iter().map(|(of, _)| of.chunk.len()).sum()
        };
        let (mut live, mut chunks, mut next) = (Bitmap::new(row_count as usize), Vec::new(), 0);
        for (placed, mask) in masks {
            let first_row = if is_whole { placed.first_row } else { next };
            live.insert_from(first_row, &mask);
            chunks.push(PlacedChunk { first_row, chunk: Arc::clone(&placed.chunk) });
            next += placed.chunk.len();
        }
        let succession = self.succession.as_ref().filter(|_| is_whole);
        let succession = succession.map(|all| Arc::new(all.within(0..row_count, &live)));
        Some(hosts.memory(Self {
            succession,
            chunks: if is_whole { self.chunks.clone() } else { chunks },
            graphs: if has_graphs { self.graphs.clone() } else { Vec::new() },
            masked: Some(if has_graphs { self.live_count() - u64::from(count) } else { 0 }),
            live: Some(Arc::new(live)),
            deleted_count: row_count - count,
            row_count,
            ..*self
        }))
    }

    /// The chunks that have live rows of some tenants, each with these rows.
    fn masks(&self, keys: &[&TenantKey]) -> Vec<(&PlacedChunk, Bitmap)> {
        let keys = Vec::from_iter(keys.iter().map(|key| (key.hash(), (*key).into())));
        let masks = self.chunks.iter().filter_map(|placed| {
            let mut mask = placed.chunk.rows_of(&keys)?;
            if let Some(live) = &self.live {
                mask.intersect(&live.cut(placed.first_row, placed.chunk.len()));
            }
            mask.words().iter().any(|word| *word != 0).then_some((placed, mask))
        });
        masks.collect()
    }
}
