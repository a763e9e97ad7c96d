//! The copies of the vertices of a graph that is searched while rows are inserted.

use crate::words::zeroed;
use std::sync::atomic::{AtomicU32, Ordering};

/// For each vertex or copy, the next copy in its chain plus one.
#[derive(Debug)]
pub(super) struct Chains(Box<[AtomicU32]>);

impl Chains {
    pub(super) fn new(capacity: u32) -> Self {
        Self(zeroed(capacity as usize))
    }

    pub(super) fn capacity(&self) -> u32 {
        u32::try_from(self.0.len()).unwrap_or(u32::MAX)
    }

    /// The copies of a vertex, the latest first.
    pub(super) fn of(&self, vertex: u32) -> impl Iterator<Item = u32> {
        let next = |row: &u32| self.0[*row as usize].load(Ordering::Acquire).checked_sub(1);
        std::iter::successors(next(&vertex), next)
    }

    /// A row and the copies chained to it.
    pub(super) fn with_copies(&self, row: u32) -> impl Iterator<Item = u32> {
        std::iter::once(row).chain(self.of(row))
    }

    /// Whether a test holds for a row or for a copy of it.
    #[inline]
    pub(super) fn any(&self, row: u32, holds: impl Fn(u32) -> bool) -> bool {
        holds(row) || self.of(row).any(holds)
    }

    /// Puts a copy between a vertex and the copies that it has; one caller at a time.
    pub(super) fn add(&self, vertex: u32, copy: u32) {
        let next = self.0[vertex as usize].load(Ordering::Relaxed);
        self.0[copy as usize].store(next, Ordering::Relaxed);
        self.0[vertex as usize].store(copy + 1, Ordering::Release);
    }
}
