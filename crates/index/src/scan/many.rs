//! Comparing several queries with every row: exact.
//!
//! Plainly: [`scan`] for each query. Tricks: (1) Rows are read once for all queries and compared in
//! tiles. (2) Nearly all keys are too large, and these are skipped 64 at a time. (3) Tiles sum
//! floats in a different order than pairs, so rows that come near enough are compared again as a
//! pair. The results equal those of separate scans bit for bit.

use super::scan_by;
use crate::{RowOrder, TopK, Vectors, Work};
use vicinal_distance::kernels;
use vicinal_types::{Bitmap, Cancel, ElementType, Metric, Stopped};

/// Queries compared with a block of rows at once.
const QUERIES_MAX: usize = 64;

/// Rows compared between two deadline checks. This fills whole tiles and words, and the keys for 16
/// queries stay in the second-level cache.
pub(crate) const BLOCK_ROWS: usize = 960;

/// Words of a block's rows.
const BLOCK_WORDS: usize = BLOCK_ROWS / u64::BITS as usize;
const _: () = assert!(BLOCK_ROWS.is_multiple_of(u64::BITS as usize));

/// If fewer than one in this many rows are allowed, each query is compared with only those.
const SPARSE: usize = 4;

/// Compares each of the contiguous `queries` with every row, or every allowed one, and keeps its
/// nearest in the matching entry of `tops`. Gives the same exact results as one [`scan`] per query,
/// but faster.
///
/// Rows are numbered as by [`scan`]. `work` grows by what each query took.
///
/// # Errors
/// [`Stopped`] if `cancel` says so, which is checked between blocks of rows.
///
/// # Panics
/// If there is not one stored vector for each of `tops`, or `allowed` ends before
/// the rows do.
pub fn scan_many(
    vectors: &Vectors,
    queries: &[u8],
    allowed: Option<&Bitmap>,
    base_row: u32,
    tops: &mut [TopK],
    work: &mut Work,
    cancel: &Cancel,
) -> Result<(), Stopped> {
    scan_many_by(None, vectors, queries, (allowed, base_row), tops, work, cancel)
}

/// [`scan_many`] with a tie order, as in [`scan_by`].
///
/// # Errors
/// As for [`scan_many`].
///
/// # Panics
/// As [`scan_many`] does.
pub fn scan_many_by(
    order: Option<&RowOrder<'_>>,
    vectors: &Vectors,
    queries: &[u8],
    (allowed, base_row): (Option<&Bitmap>, u32),
    tops: &mut [TopK],
    work: &mut Work,
    cancel: &Cancel,
) -> Result<(), Stopped> {
    let row_bytes = vectors.vector_type().row_bytes();
    assert_eq!(queries.len(), tops.len() * row_bytes, "each query has its nearest rows");
    if tops.len() < 2 || allowed.is_some_and(|allowed| is_sparse(vectors, allowed, base_row)) {
        let before = *work;
        for (query, top) in queries.chunks_exact(row_bytes).zip(tops) {
            *work = before;
            scan_by(order, vectors, query, (allowed, base_row), top, work, cancel)?;
        }
        return Ok(());
    }
    let mut keys = Vec::new();
    for first in (0..vectors.len()).step_by(BLOCK_ROWS) {
        cancel.check()?;
        meet(vectors, queries, first, &mut keys, |query, met| {
            met.keep(allowed, base_row, order, &mut tops[query]);
        });
    }
    work.distances += u64::from(vectors.len());
    Ok(())
}

/// The result of comparing a query with a block of rows.
pub(crate) struct Met<'a> {
    vectors: &'a Vectors,
    query: &'a [u8],
    first: u32,
    /// Keys computed by tiles, so each may be off by `error`.
    keys: &'a [f32],
    error: Error,
}

/// Compares each of the contiguous `queries` with up to [`BLOCK_ROWS`] rows from `first` on. Calls
/// `keep` with each query's number and result. `keys` is scratch memory that the next block can
/// reuse.
pub(crate) fn meet(
    vectors: &Vectors,
    queries: &[u8],
    first: u32,
    keys: &mut Vec<f32>,
    mut keep: impl FnMut(usize, &Met<'_>),
) {
    let row_bytes = vectors.vector_type().row_bytes();
    let count = ((vectors.len() - first) as usize).min(BLOCK_ROWS);
    let rows = vectors.rows(first, count);
    vectors.ask_disk_in_order(first, BLOCK_ROWS);
    let rounding = Rounding::of(vectors);
    let longest = rounding.longest(vectors, rows);
    let mut number = 0;
    for queries in queries.chunks(QUERIES_MAX * row_bytes) {
        keys.resize(queries.len() / row_bytes * count, 0.0);
        vectors.comparer().keys_many(queries, rows, keys);
        for (query, keys) in queries.chunks_exact(row_bytes).zip(keys.chunks_exact(count)) {
            let error = rounding.error(vectors, query, longest);
            keep(number, &Met { vectors, query, first, keys, error });
            number += 1;
        }
    }
}

impl Met<'_> {
    /// Keeps the nearest of the rows, or of those allowed, numbered from `base_row` on, in the way
    /// of [`scan_by`].
    pub(crate) fn keep(
        &self,
        allowed: Option<&Bitmap>,
        base_row: u32,
        order: Option<&RowOrder<'_>>,
        top: &mut TopK,
    ) {
        let Self { vectors, query, first, keys, error } = *self;
        let mut words = [0; BLOCK_WORDS];
        let words = &mut words[..keys.len().div_ceil(u64::BITS as usize)];
        kernels().at_most(keys, error.above(top.threshold()), words);
        for (word_at, word) in words.iter_mut().enumerate() {
            while *word != 0 {
                let at = word_at * u64::BITS as usize + word.trailing_zeros() as usize;
                *word &= *word - 1;
                if keys[at] > error.above(top.threshold()) {
                    continue;
                }
                #[expect(clippy::cast_possible_truncation, reason = "below BLOCK_ROWS")]
                let row = first + at as u32;
                if allowed.is_none_or(|allowed| allowed.contains(base_row + row)) {
                    let (key, row) = (vectors.key(query, row), base_row + row);
                    match order {
                        None => top.push(key, row),
                        Some(_) => top.push_tied(key, row),
                    }
                }
            }
        }
        if let Some(order) = order {
            top.settle_many(order);
        }
    }
}

/// Whether few of the rows are allowed.
fn is_sparse(vectors: &Vectors, allowed: &Bitmap, base_row: u32) -> bool {
    let (start, end) = (base_row as usize, base_row as usize + vectors.len() as usize);
    assert!(end <= allowed.len(), "the mask has {} rows of {end}", allowed.len());
    let words = &allowed.words()[start / 64..end.div_ceil(64)];
    Bitmap::count_in(words) < vectors.len() as usize / SPARSE
}

/// How far the sum of a tile may be from that of a pair.
#[derive(Clone, Copy)]
enum Rounding {
    /// Both sums are exact.
    None,
    /// Up to this fraction of the sum, whose terms are squares.
    OfKey(f32),
    /// Up to this fraction of the product of the vectors' lengths.
    OfLengths(f32),
    /// Like `OfLengths`, for rows of length 1, as with cosine.
    OfUnits(f32),
}

/// The maximum length of a unit row after its elements are rounded.
const UNIT_MAX: f32 = 1.01;

/// [`Rounding`] of a query and a block of rows.
#[derive(Clone, Copy)]
struct Error {
    relative: f32,
    absolute: f32,
}

impl Rounding {
    fn of(vectors: &Vectors) -> Self {
        let kind = vectors.vector_type();
        match kind.element() {
            ElementType::I8 | ElementType::U8 | ElementType::Binary => return Self::None,
            ElementType::F32 | ElementType::F16 | ElementType::Bf16 => {}
        }
        // Each sum contributes half of this: one rounding per term and a few for the last steps.
        let part = (kind.dim() + 8) as f32 * f32::EPSILON;
        match kind.metric() {
            Metric::L2 => Self::OfKey(part),
            Metric::InnerProduct => Self::OfLengths(part),
            Metric::Cosine => Self::OfUnits(part),
            Metric::Hamming | Metric::Jaccard => Self::None,
        }
    }

    /// The length of the longest row, where it matters.
    fn longest(self, vectors: &Vectors, rows: &[u8]) -> f32 {
        match self {
            Self::None | Self::OfKey(_) => 0.0,
            Self::OfUnits(_) => UNIT_MAX,
            Self::OfLengths(_) => {
                let rows = rows.chunks_exact(vectors.vector_type().row_bytes());
                rows.map(|row| length(vectors, row)).fold(0.0, f32::max)
            }
        }
    }

    fn error(self, vectors: &Vectors, query: &[u8], longest: f32) -> Error {
        match self {
            Self::None => Error { relative: 0.0, absolute: 0.0 },
            Self::OfKey(part) => Error { relative: part, absolute: f32::MIN_POSITIVE },
            Self::OfLengths(part) | Self::OfUnits(part) => {
                Error { relative: 0.0, absolute: 1.1 * part * length(vectors, query) * longest }
            }
        }
    }
}

/// The length of a vector that is compared by inner product.
fn length(vectors: &Vectors, vector: &[u8]) -> f32 {
    (-vectors.comparer().key(vector, vector)).sqrt()
}

impl Error {
    /// An upper bound on the tile key of any pair whose key is at most `key`.
    #[inline]
    fn above(self, key: f32) -> f32 {
        // NaN, as from infinity times zero, becomes infinity.
        (key + self.relative * key + self.absolute).min(f32::INFINITY)
    }
}

#[cfg(test)]
mod tests;
