//! Foreign engines behind the same interface: the crate `hnsw_rs`, always there,
//! and the library faiss, behind the cargo feature `faiss`.
//!
//! An engine copies the rows as 32-bit floats and returns row numbers. We handle keys, masks,
//! duplicates and the order of ties. The engine's results are reranked by the stored rows, and if
//! there are too few, the allowed rows are scanned. An engine is loaded from a copy of validated
//! bytes, because its loader may exit, assert or trust bad input.
//!
//! The loader of `hnsw_rs` only reads files. Its bytes pass through a private temporary folder that
//! is removed before opening returns. This is the crate's only use of files. Both engines use their
//! own threads for a build, `hnsw_rs` through rayon and faiss through OpenMP, but no more than the
//! pool has.

#[cfg(not(feature = "faiss"))]
mod absent;
#[cfg(feature = "faiss")]
mod faiss;
mod floats;
mod hnsw_rs;

use crate::error::check_parameter;
use crate::{Found, IndexError, Search, TopK, Vectors, Work, scan};
use std::ops::Range;
use vicinal_types::{Bitmap, Cancel, ForeignGraph, Stopped, limits};

#[cfg(not(feature = "faiss"))]
pub use absent::Faiss;
#[cfg(feature = "faiss")]
pub use faiss::Faiss;
pub use hnsw_rs::HnswRs;

// Indexes are shared between searching threads.
const _: () = {
    const fn shared<T: Send + Sync>() {}
    shared::<HnswRs>();
    shared::<Faiss>();
};

/// The parameters passed to an engine, adjusted for the mask and the number of rows.
#[derive(Clone, Copy)]
struct ForeignSearch<'a> {
    /// Neighbours wanted, capped at the number of passing rows.
    k: usize,
    /// At least `k`.
    effort: usize,
    /// No mask if it allows every row.
    allowed: Option<&'a Bitmap>,
    /// Rows that may be found.
    passing: usize,
}

impl<'a> ForeignSearch<'a> {
    fn new(search: &Search<'a>, rows: u32) -> Self {
        let rows = rows as usize;
        let passing = search.allowed.map_or(rows, Bitmap::count);
        let k = search.k.min(passing);
        let allowed = search.allowed.filter(|_| passing < rows);
        Self { k, effort: search.effort.max(k), allowed, passing }
    }

    /// Whether walking a graph of `rows` rows is likely to be cheaper than
    /// comparing with every passing row.
    ///
    /// A walk expands about `rows / passing` vertices for each one that passes. One expansion in a
    /// foreign graph, with its heaps and hash tables, costs about sixty comparisons of a scan.
    fn walk_pays(&self, rows: u32) -> bool {
        const SCANNED_PER_VERTEX: u64 = 64;
        let walked = self.effort as u64 * u64::from(rows) / self.passing.max(1) as u64;
        match self.allowed {
            None => self.effort < rows as usize,
            Some(_) => walked * SCANNED_PER_VERTEX < self.passing as u64,
        }
    }

    fn passes(&self, row: u32) -> bool {
        self.allowed.is_none_or(|allowed| allowed.contains(row))
    }

    /// Compares with every allowed row.
    fn exact(
        &self,
        vectors: &Vectors,
        query: &[u8],
        mut work: Work,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        let mut top = TopK::new(self.k);
        scan(vectors, query, self.allowed, 0, &mut top, &mut work, cancel)?;
        Ok(Found { neighbors: top.into_sorted(), work })
    }

    /// Ranks an engine's results by our own keys and drops rows that do not pass. Compares with
    /// every allowed row if too few are left.
    fn rank(
        &self,
        vectors: &Vectors,
        query: &[u8],
        rows: impl Iterator<Item = u32>,
        mut work: Work,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        let mut top = TopK::new(self.k);
        for row in rows.filter(|&row| self.passes(row)) {
            top.push(vectors.key(query, row), row);
            work.distances += 1;
        }
        if top.len() < self.k {
            return self.exact(vectors, query, work, cancel);
        }
        Ok(Found { neighbors: top.into_sorted(), work })
    }
}

/// The bounds that engines put on a graph's parameters: `hnsw_rs` keeps `m` in a
/// byte.
fn check_graph(graph: ForeignGraph) -> Result<(), IndexError> {
    check_parameter("m", graph.m, 2, 255)?;
    check_parameter("ef_construction", graph.ef_construction, 4, limits::EF_CONSTRUCTION_MAX)
}

/// A little-endian word of a header that is long enough.
fn word(header: &[u8], at: Range<usize>) -> u32 {
    header[at].iter().rev().fold(0, |word, &byte| word << 8 | u32::from(byte))
}

fn damaged(section: u32, reason: impl Into<String>) -> IndexError {
    IndexError::Damaged { section, reason: reason.into() }
}
