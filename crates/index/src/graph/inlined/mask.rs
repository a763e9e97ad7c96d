//! A frequently searched set of rows, prepared for one graph.
//!
//! A walk checks every near enough neighbour for an allowed row. Looking up a vertex's row is a
//! random read of a large table, and its copies take another. So a frequently used filter gets one
//! bit per vertex instead. If few rows pass, their codes are scanned, and a list of those rows
//! saves going through all bits.

use super::Graph;
use super::lanes::{lanes, lanes_where};
use super::records::LANES;
use crate::search::KnownRows;
use vicinal_types::Bitmap;

/// Rows are listed if at most one in this many is in the set.
const LISTED_ONE_IN: usize = 8;

/// The rows of more vertices do not stay in the cache beside the codes that a walk reads.
const CACHED_VERTICES_MAX: usize = 1 << 15;

/// How a walk knows which vertices may be results.
#[derive(Clone, Copy)]
pub(super) struct Passing<'a> {
    pub(super) graph: &'a Graph,
    pub(super) allowed: Option<&'a Bitmap>,
    /// A prepared set that contains all allowed rows.
    pub(super) known: Option<&'a KnownRows>,
    /// The number of allowed rows. It is below the set's size if rows were removed since.
    pub(super) count: usize,
}

impl<'a> Passing<'a> {
    #[inline]
    pub(super) fn has(&self, vertex: u32) -> bool {
        let by_row = || {
            let row = self.graph.order.get()[vertex as usize];
            self.graph.any_passes(row, self.allowed)
        };
        match self.known {
            Some(known) => {
                known.vertices.contains(vertex) && (known.count == self.count || by_row())
            }
            None => by_row(),
        }
    }

    /// The large table that [`sift`](Self::sift) reads, if any.
    pub(super) fn sifted(&self) -> &'a [u32] {
        let is_read = self.allowed.is_some() && self.known.is_none();
        let order = self.graph.order.get();
        if is_read && order.len() > CACHED_VERTICES_MAX { order } else { &[] }
    }

    /// Those of some lanes whose vertices may be results.
    pub(super) fn sift(&self, vertices: &[u32], wanted: u32) -> u32 {
        let (Some(allowed), None) = (self.allowed, self.known) else {
            return lanes_where(wanted, |at| self.has(vertices[at]));
        };
        // Each of these reads may wait for memory. In a loop of their own they all wait together.
        let (order, mut rows) = (self.graph.order.get(), [0; LANES]);
        lanes(wanted).for_each(|at| rows[at] = order[vertices[at] as usize]);
        let passing = lanes_where(wanted, |at| allowed.contains(rows[at]));
        let by_copy = |at: usize| {
            self.graph.duplicates.of(rows[at]).iter().any(|copy| allowed.contains(*copy))
        };
        let others = if self.graph.duplicates.is_empty() { 0 } else { wanted & !passing };
        passing | lanes_where(others, by_copy)
    }
}

impl Graph {
    /// Makes a set of rows quicker to search among.
    pub(crate) fn know(&self, rows: &Bitmap) -> KnownRows {
        assert_eq!(rows.len(), self.rows as usize, "a mask has one bit a row");
        let order = self.order.get();
        let mut vertices = Bitmap::new(order.len());
        for (vertex, row) in (0..).zip(order) {
            if self.any_passes(*row, Some(rows)) {
                vertices.insert(vertex);
            }
        }
        let count = rows.count();
        let is_listed = count <= rows.len() / LISTED_ONE_IN;
        let rows = if is_listed { rows.iter().collect() } else { Vec::new() };
        KnownRows { vertices, count, rows }
    }

    /// Whether a row or a copy of it is allowed.
    #[inline]
    pub(super) fn any_passes(&self, row: u32, allowed: Option<&Bitmap>) -> bool {
        let passes = |row| allowed.is_none_or(|allowed| allowed.contains(row));
        passes(row) || self.duplicates.of(row).iter().any(|&copy| passes(copy))
    }
}
