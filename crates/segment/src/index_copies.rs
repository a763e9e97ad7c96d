//! Memory for copies of the data that searches touch most.
//!
//! A file map has small pages. A graph walk touches so many of them that address translation takes
//! a sixth of its time. Indexes that fit the limit are copied to memory with large pages in the
//! background. Tuning for this CPU is measured on the copy, because on the file map it would read
//! cold pages.

use crate::budget::MemoryBudget;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use vicinal_index::{Index, Vectors};
use vicinal_types::Clock;

/// Copies take at most all memory divided by this number, whatever the limit.
const MEMORY_PART: u64 = 4;

/// The memory limit of copies, and their current usage.
#[derive(Debug)]
pub struct HotMemory {
    limit: u64,
    used: AtomicU64,
    budget: Arc<MemoryBudget>,
}

/// An index with its own memory, which is released when it is dropped.
#[derive(Debug)]
pub struct HotIndex {
    index: Index,
    bytes: u64,
    memory: Arc<HotMemory>,
}

impl HotMemory {
    /// Allows at most `limit` bytes and at most a quarter of the budget, as long as the budget has
    /// room.
    pub fn new(limit: u64, budget: Arc<MemoryBudget>) -> Arc<Self> {
        let limit = limit.min(budget.limit() / MEMORY_PART);
        Arc::new(Self { limit, used: AtomicU64::new(0), budget })
    }

    /// Bytes that copies take.
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// Whether there is room for `bytes` more bytes.
    pub fn has_room(&self, bytes: u64) -> bool {
        self.used() + bytes <= self.limit && self.budget.has_room_for_copy(bytes)
    }

    /// Whether a copy of an index would be of use and has room.
    pub fn takes(&self, index: &Index) -> bool {
        let bytes = index.hot_bytes() as u64;
        bytes > 0 && self.has_room(bytes)
    }

    /// Copies an index, if there is room for it and for `beside` extra bytes. `copied` gets the
    /// original piece by piece.
    pub fn copy(
        self: &Arc<Self>,
        index: &Index,
        beside: usize,
        copied: &dyn Fn(Bytes),
    ) -> Option<HotIndex> {
        let bytes = (index.hot_bytes() + beside) as u64;
        let room = |used: u64| used.checked_add(bytes).filter(|used| *used <= self.limit);
        self.used.try_update(Ordering::Relaxed, Ordering::Relaxed, room).ok()?;
        let copy = index.hot_copy(copied);
        let Some(index) = copy else {
            self.used.fetch_sub(bytes, Ordering::Relaxed);
            return None;
        };
        self.budget.add(bytes);
        Some(HotIndex { index, bytes, memory: Arc::clone(self) })
    }
}

impl HotIndex {
    /// The copy.
    #[inline]
    pub fn index(&self) -> &Index {
        &self.index
    }

    /// Bytes of the copy.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Chooses how far ahead searches prefetch memory.
    pub fn measure_ahead(&mut self, vectors: &Vectors, clock: &dyn Clock) {
        self.index.measure_ahead(vectors, clock);
    }
}

impl Drop for HotIndex {
    fn drop(&mut self) {
        self.memory.used.fetch_sub(self.bytes, Ordering::Relaxed);
        self.memory.budget.release(self.bytes);
    }
}
