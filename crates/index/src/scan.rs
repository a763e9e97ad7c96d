//! Comparing with every row: exact.

pub(crate) mod many;

use crate::neighbors::Ranked;
use crate::pools::Pools;
use crate::{Found, RowOrder, Search, TopK, Vectors, Work};
use vicinal_distance::{kernels, prefetch};
use vicinal_types::{Bitmap, Cancel, Density, Stopped};

pub(crate) use many::{BLOCK_ROWS, meet};
pub use many::{scan_many, scan_many_by};

/// Bytes of rows compared between two deadline checks. Blocks are small so that the loop over keys
/// finds them in the first-level cache.
const BLOCK_BYTES: usize = 64 * 1024;

/// Maximum rows per block, since the keys are on the stack.
const BLOCK_ROWS_MAX: usize = 512;

/// Masked rows, and mask words, processed between two deadline checks.
const ROWS_PER_CHECK: u32 = 512;

/// Scattered rows gathered from the mask before comparing. This lets each be prefetched while
/// earlier ones are compared, however few a word has.
const GATHERED_MAX: usize = 256;

/// The pages of so few scattered rows are all asked for at once, so that their addresses are translated side by side.
const FEW_ROWS: usize = 64;

/// Groups of rows whose nearest ones give a first threshold.
const LANES: usize = 16;

/// Rows of one word of a bitmap.
const WORD_ROWS: u32 = u64::BITS;

/// Compares `query` with every row, or every allowed one, and keeps the nearest
/// in `top`. Exact.
///
/// The rows are numbered from `base_row` on, in `top` as well as in `allowed`:
/// a chunk of a segment is scanned with the segment's mask and gives the
/// segment's rows.
///
/// # Errors
/// [`Stopped`] if `cancel` says so, which is checked between blocks of rows.
///
/// # Panics
/// If `query` is not one stored vector, or `allowed` ends before the rows do.
pub fn scan(
    vectors: &Vectors,
    query: &[u8],
    allowed: Option<&Bitmap>,
    base_row: u32,
    top: &mut TopK,
    work: &mut Work,
    cancel: &Cancel,
) -> Result<(), Stopped> {
    scan_by(None, vectors, query, (allowed, base_row), top, work, cancel)
}

/// [`scan`] with a tie order, which must cover all rows in `top`. After the last scan, the caller
/// uses it to [settle](TopK::settle) the remaining ties. Without an order, the lower rows are kept.
///
/// # Errors
/// As for [`scan`].
///
/// # Panics
/// As [`scan`] does.
pub fn scan_by(
    order: Option<&RowOrder<'_>>,
    vectors: &Vectors,
    query: &[u8],
    (allowed, base_row): (Option<&Bitmap>, u32),
    top: &mut TopK,
    work: &mut Work,
    cancel: &Cancel,
) -> Result<(), Stopped> {
    let mut scan = Scan { order, vectors, query, base_row, top, work };
    match allowed {
        None => scan.all(cancel),
        Some(allowed) => scan.allowed(allowed, cancel),
    }
}

struct Scan<'a> {
    order: Option<&'a RowOrder<'a>>,
    vectors: &'a Vectors,
    query: &'a [u8],
    base_row: u32,
    top: &'a mut TopK,
    work: &'a mut Work,
}

impl Scan<'_> {
    fn all(&mut self, cancel: &Cancel) -> Result<(), Stopped> {
        let block = (BLOCK_BYTES / self.vectors.vector_type().row_bytes()).clamp(1, BLOCK_ROWS_MAX);
        for first in (0..self.vectors.len()).step_by(block) {
            self.pause(cancel)?;
            self.vectors.ask_disk_in_order(first, block);
            let rest = (self.vectors.len() - first) as usize;
            self.block(first, rest.min(block), None);
        }
        Ok(())
    }

    /// Checks between two blocks whether to continue.
    fn pause(&mut self, cancel: &Cancel) -> Result<(), Stopped> {
        if let Some(order) = self.order {
            self.top.settle_many(order);
        }
        cancel.check()
    }

    /// Keeps a row that is near enough.
    #[inline]
    fn keep(&mut self, key: f32, row: u32) {
        match self.order {
            None => self.top.push(key, row),
            Some(_) => self.top.push_tied(key, row),
        }
    }

    /// Compares `count` rows from `first` on, at most [`BLOCK_ROWS_MAX`], and
    /// keeps the near ones. A `mask` has a bit for each row of a block of 64.
    fn block(&mut self, first: u32, count: usize, mask: Option<u64>) {
        let mut keys = [0.0; BLOCK_ROWS_MAX];
        let keys = &mut keys[..count];
        self.vectors.keys(self.query, first, keys);
        self.work.distances += count as u64;
        let mut near = [0; BLOCK_ROWS_MAX / 64];
        let near = &mut near[..count.div_ceil(64)];
        let k = self.top.k_while_empty().filter(|_| mask.is_none());
        let first_threshold = k.map_or(f32::INFINITY, |k| bound_of_nearest(keys, k));
        let mut threshold = self.top.threshold().min(first_threshold);
        kernels().at_most(keys, threshold, near);
        for (word_at, word) in near.iter().enumerate() {
            let mut word = word & mask.unwrap_or(u64::MAX);
            while word != 0 {
                let at = 64 * word_at + word.trailing_zeros() as usize;
                word &= word - 1;
                if keys[at] <= threshold {
                    #[expect(clippy::cast_possible_truncation, reason = "below BLOCK_ROWS_MAX")]
                    self.keep(keys[at], self.base_row + first + at as u32);
                    threshold = self.top.threshold();
                }
            }
        }
    }

    /// Word by word of the mask; the rows of a dense word are a block, others are gathered.
    fn allowed(&mut self, allowed: &Bitmap, cancel: &Cancel) -> Result<(), Stopped> {
        let (start, end) = (self.base_row, self.base_row + self.vectors.len());
        assert!(end as usize <= allowed.len(), "the mask has {} rows of {end}", allowed.len());
        let (mut rows, mut gathered, mut rows_since_check) = ([0; GATHERED_MAX], 0, 0);
        let first_word = (start / WORD_ROWS) as usize;
        let runs = Bitmap::runs(&allowed.words()[first_word..end.div_ceil(WORD_ROWS) as usize]);
        for (at, mut word) in
            runs.flat_map(|(at, run)| (first_word + at..).zip(run.iter().copied()))
        {
            #[expect(clippy::cast_possible_truncation, reason = "the word begins before `end`")]
            let word_start = at as u32 * WORD_ROWS;
            if word_start < start {
                word &= u64::MAX << (start - word_start);
            }
            if end - word_start < WORD_ROWS {
                word &= (1 << (end - word_start)) - 1;
            }
            rows_since_check += 1;
            if word != 0 {
                let is_whole = word_start >= start && end - word_start >= WORD_ROWS;
                let count = word.count_ones();
                rows_since_check += count;
                if is_whole && count >= Density::DENSE {
                    self.vectors.ask_disk_in_order(word_start - start, WORD_ROWS as usize);
                    self.block(word_start - start, WORD_ROWS as usize, Some(word));
                } else {
                    if gathered + count as usize > GATHERED_MAX {
                        self.scattered(&rows[..gathered]);
                        gathered = 0;
                    }
                    for row in &mut rows[gathered..][..count as usize] {
                        *row = word_start + word.trailing_zeros() - start;
                        word &= word - 1;
                    }
                    gathered += count as usize;
                }
            }
            if rows_since_check > ROWS_PER_CHECK {
                self.pause(cancel)?;
                rows_since_check = 0;
            }
        }
        self.scattered(&rows[..gathered]);
        Ok(())
    }

    /// Compares scattered rows, prefetching each.
    fn scattered(&mut self, rows: &[u32]) {
        self.vectors.ask_disk(rows.iter().copied());
        let ahead = self.vectors.rows_ahead();
        let ask = |at: usize| {
            if let Some(&row) = rows.get(at) {
                prefetch(self.vectors.row(row));
            }
        };
        if rows.len() <= FEW_ROWS {
            rows.iter().for_each(|row| prefetch(&self.vectors.row(*row)[..1]));
        }
        (0..ahead).for_each(ask);
        for (at, &row) in rows.iter().enumerate() {
            ask(at + ahead);
            let key = self.vectors.key(self.query, row);
            if key <= self.top.threshold() {
                self.keep(key, self.base_row + row);
            }
        }
        self.work.distances += rows.len() as u64;
    }
}

/// A key that at least `k` of these do not exceed, found without branches. It is the `k`th among the least
/// keys of [`LANES`] groups. Without it, every row of a first block would go through the heap.
fn bound_of_nearest(keys: &[f32], k: usize) -> f32 {
    let least = |a: f32, b: f32| if a < b { a } else { b };
    let mut lanes = [f32::INFINITY; LANES];
    for some in keys.as_chunks::<LANES>().0 {
        lanes = std::array::from_fn(|lane| least(lanes[lane], some[lane]));
    }
    let mut ranks = [0_u32; LANES];
    for other in lanes {
        ranks = std::array::from_fn(|lane| ranks[lane] + u32::from(other <= lanes[lane]));
    }
    let bounds = lanes
        .iter()
        .zip(ranks)
        .map(|(key, rank)| if rank as usize >= k { *key } else { f32::INFINITY });
    bounds.fold(f32::INFINITY, least)
}

/// Compares with every allowed row.
pub(crate) fn exact(
    vectors: &Vectors,
    query: &[u8],
    search: &Search<'_>,
    pools: &mut Pools,
    mut work: Work,
    cancel: &Cancel,
) -> Result<Found, Stopped> {
    pools.top.reset(search.k);
    let ended = scan(vectors, query, search.allowed, 0, &mut pools.top, &mut work, cancel);
    search.cut(ended, &mut work)?;
    Ok(Found { neighbors: pools.take_top(), work })
}

/// Compares the rows of the vertices found and sorts them by their exact keys.
pub(crate) fn rerank(vectors: &Vectors, query: &[u8], found: &mut [Ranked], work: &mut Work) {
    vectors.ask_disk(found.iter().map(|found| found.id()));
    let ahead = vectors.rows_ahead();
    let ask = |found: &[Ranked], at: usize| {
        if let Some(ranked) = found.get(at) {
            prefetch(vectors.row(ranked.id()));
        }
    };
    (0..ahead).for_each(|at| ask(found, at));
    for at in 0..found.len() {
        ask(found, at + ahead);
        let row = found[at].id();
        found[at] = Ranked::new(vectors.key(query, row), row);
    }
    work.distances += found.len() as u64;
    found.sort_unstable();
}

#[cfg(test)]
mod tests;
