//! A sealed segment that stays in memory until its file has indexes.

use super::MemoryView;
use super::graph::GrowingGraph;
use std::sync::Arc;
use vicinal_types::Bitmap;

/// A sealed segment as it was in memory, which is searched by its graphs until the
/// indexes of its file are built.
#[derive(Clone, Debug)]
pub struct Retained {
    /// The frozen segment and its graphs.
    pub memory: Arc<MemoryView>,
    /// The row in memory of each sealed row, ascending.
    kept: Arc<[u32]>,
    /// The rows in memory that are neither deleted nor successors.
    pub live: Option<Arc<Bitmap>>,
}

impl Retained {
    /// Keeps a frozen segment whose `kept` rows were sealed. Returns `None` if its graphs lack many
    /// rows, since scanning the file needs no extra memory.
    pub fn new(memory: MemoryView, kept: &[u32]) -> Option<Self> {
        let has_most = |graph: &Arc<GrowingGraph>| graph.missing(&memory) <= memory.row_count / 8;
        if memory.graphs.is_empty() || !memory.graphs.iter().all(has_most) {
            return None;
        }
        let live = memory.searched().cloned();
        Some(Self { memory: Arc::new(memory), kept: kept.into(), live })
    }

    /// Deletes a sealed row.
    pub fn delete(&mut self, row: u32) {
        let rows = self.memory.row_count as usize;
        let live = self.live.get_or_insert_with(|| Arc::new(Bitmap::full(rows)));
        Arc::make_mut(live).remove(self.kept[row as usize]);
    }

    /// Maps a row number in memory to the sealed row number.
    pub fn sealed_row(&self, row: u32) -> Option<u32> {
        let place = self.kept.binary_search(&row).ok()?;
        Some(u32::try_from(place).expect("rows have 32-bit offsets"))
    }

    /// The row in memory of each sealed row.
    pub fn memory_rows(&self) -> &[u32] {
        &self.kept
    }

    /// Bytes of memory that it holds.
    pub fn bytes(&self) -> usize {
        self.memory.bytes() + self.kept.len() * 4
    }
}
