//! The request and the result of a search, for every kind of index.

use crate::{Neighbor, Work};
use vicinal_types::{Bitmap, MaskedSearch, Standing, Stopped};

/// The parameters of a search.
#[derive(Clone, Copy, Debug)]
pub struct Search<'a> {
    /// Neighbours wanted.
    pub k: usize,
    /// Candidates kept while searching. FLAT ignores it. At least `k` is used, or two fifths of it by a
    /// built graph of records if `k` is ten or more.
    pub effort: usize,
    /// The rows that may be found; all if there is no mask.
    pub allowed: Option<&'a Bitmap>,
    /// The number of allowed rows, if known. It saves counting them.
    pub allowed_count: Option<usize>,
    /// What `Index::know` of this index made of a set that all allowed rows are in; the
    /// search finds the same without, and takes longer.
    pub known: Option<&'a KnownRows>,
    /// The largest key to return; infinity for no limit. The search looks no further, so a large
    /// `k` need not be expensive.
    pub within: f32,
    /// What searches with the same scratch found since
    /// `Scratch::forget_rivals` counts among the nearest: those were of the same
    /// query, in other segments.
    pub competes: bool,
    /// At the deadline, return the results so far instead of an error, and [report the
    /// cut](Work::is_cut). A search that restarted because few rows near the query are allowed
    /// returns only its results since then. Foreign engines do not support this.
    pub partial_ok: bool,
    /// The caller compares all results again. So they may be more than `k`, in any order, and their
    /// keys may be estimates.
    pub is_shortlist: bool,
    /// A walk over an [extensible](crate::Index::is_extensible) graph leaves its
    /// [vicinity](crate::Scratch::take_vicinity) in the scratch, until the rivals are forgotten.
    pub keeps_vicinity: bool,
}

/// The query of a search in a graph.
#[derive(Clone, Copy)]
pub(crate) struct Target<'a> {
    pub(crate) query: &'a [u8],
    /// A vertex to pass by as if it were not there. A mask must have none of its rows.
    pub(crate) without: Option<u32>,
}

/// Is asked whenever a walk has reached its beam. It returns a wider one, or `None` to end the walk.
pub type Judge<'a> = &'a dyn Fn(Standing) -> Option<usize>;

/// The way of a search through an index. All but the first are for graphs of records.
#[derive(Clone, Copy)]
pub enum Guide<'a> {
    /// The index chooses.
    Own,
    /// A walk. The effort is its first beam: the results that are nearer than its next candidate.
    Walk(Judge<'a>),
    /// A walk without the mask, which then gathers allowed rows from the links around its end. The judge
    /// sees the unfiltered walk. Only a compact graph has this way.
    Gather(Judge<'a>),
    /// A scan of the codes of all allowed rows. The effort is the number of rows that are compared.
    Codes,
    /// A scan of the nearest lists. The effort is their number.
    Lists,
}

/// The outcome of a search whose way was given.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Attempt {
    /// As in [`Found`]. `None` if this way does not suit the query, or has led to too few rows.
    pub neighbors: Option<Vec<Neighbor>>,
    /// What it took.
    pub work: Work,
}

impl From<Found> for Attempt {
    fn from(Found { neighbors, work }: Found) -> Self {
        Self { neighbors: Some(neighbors), work }
    }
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
            is_shortlist: false,
            keeps_vicinity: false,
        }
    }

    /// How many of `rows` rows may be found.
    pub(crate) fn passing(&self, rows: u32) -> usize {
        self.allowed
            .map_or(rows as usize, |allowed| self.allowed_count.unwrap_or_else(|| allowed.count()))
    }

    /// The same search among `passing` of the `rows` of a graph of records.
    pub(crate) fn masked(&self, rows: u32, passing: usize) -> MaskedSearch {
        let masked = MaskedSearch::new(self.effort, self.k, rows.into(), passing as u64);
        MaskedSearch { is_shortlist: self.is_shortlist, ..masked }
    }

    /// Turns a deadline error into success with partial results, if these are allowed.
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
    /// Drops neighbours farther than `within`.
    pub(crate) fn cut(&mut self, within: f32) {
        let count = self.neighbors.partition_point(|found| found.key <= within);
        self.neighbors.truncate(count);
    }
}

/// A set of rows prepared for one graph.
#[derive(Debug)]
pub struct KnownRows {
    /// The vertices that have a row in the set.
    pub(crate) vertices: Bitmap,
    /// How many rows the set has.
    pub(crate) count: usize,
    /// The rows, ascending, if they are few.
    pub(crate) rows: Vec<u32>,
}

impl KnownRows {
    /// The rows, if they are listed and all of them are allowed. `count` is the number of allowed
    /// rows.
    pub(crate) fn listed(&self, count: usize) -> Option<&[u32]> {
        (self.count == count && self.rows.len() == count).then_some(&self.rows)
    }
}
