//! The request and the result of a search, for every kind of index.

use crate::{Neighbor, Work};
use vicinal_types::{Bitmap, Stopped};

/// What to search for.
#[derive(Clone, Copy, Debug)]
pub struct Search<'a> {
    /// Neighbours wanted.
    pub k: usize,
    /// Candidates kept while searching; at least `k` is used. FLAT ignores it.
    pub effort: usize,
    /// The rows that may be found; all if there is no mask.
    pub allowed: Option<&'a Bitmap>,
    /// How many these are, if that is known: counting takes a moment.
    pub allowed_count: Option<usize>,
    /// What `Index::know` of this index made of a set that all allowed rows are in; the
    /// search finds the same without, and takes longer.
    pub known: Option<&'a KnownRows>,
    /// Only rows whose key is at most this are found; infinity for all. Rows are
    /// looked for up to there, so that `k` may be large without costing what so
    /// many rows would.
    pub within: f32,
    /// What searches with the same scratch found since
    /// `Scratch::forget_rivals` counts among the nearest: those were of the same
    /// query, in other segments.
    pub competes: bool,
    /// At the deadline the search ends with what it has found by then, instead of an error, and
    /// [says so](Work::is_cut). One that began anew, as few rows near the query are allowed, ends
    /// with what it found since. Foreign engines cannot.
    pub partial_ok: bool,
}

/// The query of a search in a graph.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    pub(crate) query: &'a [u8],
    /// A vertex to pass by as if it were not there. A mask must have none of its rows.
    pub(crate) without: Option<u32>,
}

/// What a search found.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Found {
    /// The neighbours, nearest first, ties by row; in a buffer that
    /// `Scratch::give_back` takes.
    pub neighbors: Vec<Neighbor>,
    /// What it took.
    pub work: Work,
}

impl Search<'_> {
    /// The `k` nearest of all rows.
    pub fn new(k: usize, effort: usize) -> Self {
        Self {
            k,
            effort,
            allowed: None,
            allowed_count: None,
            known: None,
            within: f32::INFINITY,
            competes: false,
            partial_ok: false,
        }
    }

    /// How many of `rows` rows may be found.
    pub(crate) fn passing(&self, rows: u32) -> usize {
        self.allowed
            .map_or(rows as usize, |allowed| self.allowed_count.unwrap_or_else(|| allowed.count()))
    }

    /// Goes on with what there is if it was the deadline that stopped the search, and that is
    /// wanted.
    pub(crate) fn cut(&self, ended: Result<(), Stopped>, work: &mut Work) -> Result<(), Stopped> {
        match ended {
            Err(Stopped::Deadline) if self.partial_ok => {
                work.is_cut = true;
                Ok(())
            }
            Ok(()) | Err(Stopped::Deadline | Stopped::Cancelled) => ended,
        }
    }
}

impl Found {
    /// Leaves out what is farther.
    pub(crate) fn cut(&mut self, within: f32) {
        let count = self.neighbors.partition_point(|found| found.key <= within);
        self.neighbors.truncate(count);
    }
}

/// What one graph makes of a set of rows.
#[derive(Debug)]
pub struct KnownRows {
    /// The vertices that have such rows.
    pub(crate) vertices: Bitmap,
    /// How many rows the set has.
    pub(crate) count: usize,
    /// The rows, ascending, if they are few.
    pub(crate) rows: Vec<u32>,
}

impl KnownRows {
    /// The rows, if they are listed and `count` of them are allowed: all.
    pub(crate) fn listed(&self, count: usize) -> Option<&[u32]> {
        (self.count == count && self.rows.len() == count).then_some(&self.rows)
    }
}
