//! Looking through the codes of the rows that pass a filter.
//!
//! The fewer rows pass, the more vertices a walk needs to get from one passing row to the next.
//! Reading a code costs one cache line, wherever the row is.

use super::Graph;
use super::body::Body;
use super::packed::Views;
use super::places::places_of;
use super::query::Query;
use super::shared::Shared;
use crate::duplicates::Duplicates;
use crate::graph::codes::{BitCodes, BitQuery};
use crate::neighbors::Ranked;
use crate::pools::Memory;
use crate::scan::rerank;
use crate::words::Words;
use crate::{Found, Search, Vectors, Work};
use vicinal_distance::RECORDS_AT_ONCE;
use vicinal_types::{Bitmap, Cancel, Stopped};

/// Bitmap words, of 64 rows each, between two deadline checks.
const WORDS_PER_CHECK: u32 = 256;

/// Listed rows between two deadline checks.
const ROWS_PER_CHECK: usize = 4_096;

/// Rows of a bitmap's word that are listed at once, even if it has fewer or none. A loop that stopped
/// at a word's last row would be mispredicted at every word.
const ROWS_WRITTEN: usize = 4;

/// Number of codes prefetched ahead.
const CODES_AHEAD: usize = 2 * RECORDS_AT_ONCE;

/// The codes that a scan reads.
#[derive(Clone, Debug)]
pub(super) enum ScanCodes {
    /// Codes of its own, of one bit a dimension and in the order of the rows.
    Bits(BitCodes),
    /// The graph's shared codes. It holds the vertex of every row.
    Shared(Words),
}

impl ScanCodes {
    /// Takes the row of every vertex.
    pub(super) fn shared(order: &[u32], duplicates: &Duplicates, rows: u32) -> Self {
        let places = places_of(order, rows);
        let vertices = duplicates.vertices_of_all(rows).into_iter().map(|row| places[row as usize]);
        Self::Shared(Words::aligned(rows as usize, vertices))
    }
}

/// Scratch memory reused between scans of codes.
#[derive(Debug, Default)]
pub(super) struct CodedScratch {
    values: Vec<f32>,
    query: BitQuery,
    rotated: Query,
    views: Views,
    vertices: Vec<u32>,
    rows: Vec<u32>,
    nearest: Nearest,
}

/// Collects the nearest rows, unordered. It keeps twice as many as needed and then drops the
/// farther half, which is cheaper than a sorted list of thousands.
#[derive(Debug, Default)]
struct Nearest {
    ranked: Vec<Ranked>,
    keep: usize,
    /// Rows with this key or a larger one are rejected.
    bound: f32,
}

impl Nearest {
    /// Clears the list and sets the number of rows to `keep`, at least one.
    fn begin(&mut self, keep: usize) {
        self.ranked.clear();
        (self.keep, self.bound) = (keep, f32::INFINITY);
    }

    #[inline]
    fn offer(&mut self, ranked: Ranked) {
        self.ranked.push(ranked);
        if self.ranked.len() >= 2 * self.keep {
            self.cut();
        }
    }

    /// Leaves out all but the nearest.
    fn cut(&mut self) {
        if self.ranked.len() > self.keep {
            let (_, last, _) = self.ranked.select_nth_unstable(self.keep - 1);
            self.bound = last.key();
            self.ranked.truncate(self.keep);
        }
    }
}

/// How rows that pass a filter are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// Compare with all of them.
    Compare,
    /// Look at all their codes.
    Codes,
    /// Walk from one to the next.
    Walk,
}

impl Way {
    /// The cheapest method when `passing` of `rows` rows pass.
    pub(super) fn choose(search: &Search<'_>, rows: u32, passing: usize) -> Self {
        let masked = search.masked(rows, passing);
        if masked.compares_all() || search.allowed.is_none() && masked.effort >= masked.rows {
            return Self::Compare;
        }
        if search.allowed.is_some() && masked.looks_at_codes() {
            return Self::Codes;
        }
        Self::Walk
    }
}

impl Graph {
    /// How many rows are compared after a scan, for the effort of a walk.
    pub(super) fn compared_after_scan(&self, search: &Search<'_>) -> usize {
        let masked = search.masked(self.rows, search.passing(self.rows));
        usize::try_from(masked.compared_after_scan(self.has_lists())).unwrap_or(usize::MAX)
    }

    /// The nearest `k` allowed rows, by their codes and then by so many rows as the effort says.
    pub(super) fn look(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        Memory { own: scratch, pools, .. }: &mut Memory<'_, CodedScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        let work = &mut Work::default();
        let CodedScratch { values, query: prepared, rotated, views, vertices, rows, nearest } =
            scratch;
        let mut look = match (&self.codes, &self.body) {
            (ScanCodes::Bits(codes), _) => {
                codes.prepare(query, values, prepared);
                Look::Bits(codes, prepared)
            }
            (ScanCodes::Shared(of_rows), Body::Shared(shared)) => {
                rotated.rotate(vectors.vector_type(), query, &self.origin);
                shared.packer.prepare(rotated, shared.shape.bits, views);
                Look::Shared { shared, views, of_rows: of_rows.get(), vertices }
            }
            (ScanCodes::Shared(_), Body::Inlined(_)) => panic!("inlined codes come with bits"),
        };
        nearest.begin(search.effort.max(search.k));
        let offer = |rows: &[u32]| {
            cancel.check()?;
            work.estimates += rows.len() as u64;
            look.at(rows, nearest);
            Ok(())
        };
        let passing = search.passing(self.rows);
        let looked = if let Some(rows) = search.known.and_then(|known| known.listed(passing)) {
            rows.chunks(ROWS_PER_CHECK).try_for_each(offer)
        } else {
            let all;
            let allowed = match search.allowed {
                Some(allowed) => allowed,
                None => {
                    all = Bitmap::full(self.rows as usize);
                    &all
                }
            };
            offer_allowed(allowed, self.rows, rows, offer)
        };
        search.cut(looked, work)?;
        nearest.cut();
        let nearest = &mut nearest.ranked;
        if !search.is_shortlist {
            nearest.iter().for_each(|found| vectors.ask_memory(found.id()));
            rerank(vectors, query, nearest, work);
            nearest.truncate(search.k);
        }
        let mut neighbors = pools.results(nearest.len());
        neighbors.extend(nearest.iter().map(|found| found.neighbor()));
        Ok(Found { neighbors, work: *work })
    }
}

/// Offers the allowed rows below `end`, a list at a time. `rows` is the memory for these lists.
fn offer_allowed(
    allowed: &Bitmap,
    end: u32,
    rows: &mut Vec<u32>,
    mut offer: impl FnMut(&[u32]) -> Result<(), Stopped>,
) -> Result<(), Stopped> {
    rows.resize(WORDS_PER_CHECK as usize * 64 + ROWS_WRITTEN, 0);
    let mut words = (0..).zip(allowed.words().chunks(WORDS_PER_CHECK as usize));
    words.try_for_each(|(at, words)| {
        let mut count = 0;
        for (word, run) in Bitmap::runs(words) {
            #[expect(clippy::cast_possible_truncation, reason = "below WORDS_PER_CHECK")]
            let first = (at * WORDS_PER_CHECK + word as u32) * 64;
            count += put_rows(run, first, &mut rows[count..]);
        }
        offer(&rows[..rows[..count].partition_point(|row| *row < end)])
    })
}

/// Writes the rows whose bits are set, from row `first` on, a multiple of 64. Returns their number.
/// It may write [`ROWS_WRITTEN`] numbers more.
fn put_rows(words: &[u64], mut first: u32, rows: &mut [u32]) -> usize {
    let mut count = 0_usize;
    for &word in words {
        let mut rest = word;
        loop {
            let some: &mut [u32; ROWS_WRITTEN] = rows[count..].first_chunk_mut().expect("room");
            for row in some {
                // With the top bit, the count of zeros needs no case for an empty word.
                *row = first | (rest | 1 << 63).trailing_zeros();
                count = count.wrapping_add(usize::from(rest != 0));
                rest &= rest.wrapping_sub(1);
            }
            if rest == 0 {
                break;
            }
        }
        first = first.wrapping_add(64);
    }
    count
}

/// Codes with a query that is prepared for them.
enum Look<'a> {
    Bits(&'a BitCodes, &'a BitQuery),
    Shared { shared: &'a Shared, views: &'a Views, of_rows: &'a [u32], vertices: &'a mut Vec<u32> },
}

impl Look<'_> {
    /// Offers rows by their codes.
    fn at(&mut self, rows: &[u32], nearest: &mut Nearest) {
        let (shared, views, of_rows, vertices) = match self {
            Self::Bits(codes, query) => return look_at(codes, query, rows, nearest),
            Self::Shared { shared, views, of_rows, vertices } => (shared, views, of_rows, vertices),
        };
        vertices.clear();
        vertices.extend(rows.iter().map(|row| of_rows[*row as usize]));
        // The later codes are asked for bit by bit while earlier ones are read, which keeps the memory busy.
        let (first, later) = vertices.split_at(vertices.len().min(CODES_AHEAD));
        shared.ask(first);
        let mut later = later.chunks(RECORDS_AT_ONCE);
        for (some, rows) in vertices.chunks(RECORDS_AT_ONCE).zip(rows.chunks(RECORDS_AT_ONCE)) {
            let keys = &mut [0.0; RECORDS_AT_ONCE][..some.len()];
            shared.estimate_before(views, (some, later.next().unwrap_or_default()), keys);
            for (&key, &row) in keys.iter().zip(rows) {
                if key <= nearest.bound {
                    nearest.offer(Ranked::new(key, row));
                }
            }
        }
    }
}

/// Offers rows by their 1-bit codes.
fn look_at(codes: &BitCodes, query: &BitQuery, rows: &[u32], nearest: &mut Nearest) {
    let mut keys = [0.0; RECORDS_AT_ONCE];
    codes.ask(&rows[..rows.len().min(CODES_AHEAD)]);
    for (at, some) in rows.chunks(RECORDS_AT_ONCE).enumerate() {
        let ahead = (at * RECORDS_AT_ONCE + CODES_AHEAD).min(rows.len());
        codes.ask(&rows[ahead..(ahead + RECORDS_AT_ONCE).min(rows.len())]);
        let mut below = codes.keys(query, some, nearest.bound, &mut keys);
        while below != 0 {
            let at = below.trailing_zeros() as usize;
            below &= below - 1;
            if keys[at] < nearest.bound {
                nearest.offer(Ranked::new(keys[at], some[at]));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_allowed_rows_are_offered_in_order() {
        let mut memory = Vec::new();
        for (len, end) in [(0, 0), (64, 64), (16_384, 16_384), (40_000, 33_001)] {
            for one_in in [1, 2, 13, 63, 700] {
                let mut allowed = Bitmap::new(len as usize);
                (0..len).step_by(one_in).for_each(|row| _ = allowed.insert(row));
                let mut offered = Vec::new();
                let offer = |rows: &[u32]| {
                    offered.extend_from_slice(rows);
                    Ok(())
                };
                assert!(offer_allowed(&allowed, end, &mut memory, offer).is_ok());
                assert_eq!(offered, Vec::from_iter((0..end).step_by(one_in)));
            }
        }
    }

    #[test]
    fn codes_are_looked_at_where_a_walk_would_cost_more() {
        let allowed = Bitmap::new(0);
        let way = |passing| {
            let search = Search { allowed: Some(&allowed), ..Search::new(10, 14) };
            Way::choose(&search, 100_000, passing)
        };
        assert_eq!([1, 100].map(way), [Way::Compare; 2]);
        assert_eq!([1_000, 5_000, 9_000].map(way), [Way::Codes; 3]);
        assert_eq!([10_000, 50_000, 90_000].map(way), [Way::Walk; 3]);
        assert_eq!(Way::choose(&Search::new(10, 14), 100_000, 100_000), Way::Walk);
        assert_eq!(Way::choose(&Search::new(10, 100_000), 100_000, 100_000), Way::Compare);
    }
}
