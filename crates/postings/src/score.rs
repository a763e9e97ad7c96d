//! What a key adds to the score of a row.

#![expect(clippy::cast_possible_truncation, reason = "the factors of BM25 are defined as f32")]

use crate::bound::Bound;
use crate::format::{BLOCK_ROWS, Lengths};
use crate::statistics::Statistics;
use vicinal_text::Query;

/// Rounding can make a summand fall a little where its formula rises, so bounds get this much more.
const ROOM: f64 = 1.0 + 1e-5;

/// The parameters of BM25.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bm25 {
    k1: f32,
    b: f32,
}

impl Bm25 {
    /// None unless `k1` is from 0 to 100, and `b` from 0 to 1.
    pub fn new(k1: f32, b: f32) -> Option<Self> {
        ((0.0..=100.0).contains(&k1) && (0.0..=1.0).contains(&b)).then_some(Self { k1, b })
    }

    /// The most that each of the query's words can add.
    pub(crate) fn weights(self, query: &Query, statistics: &Statistics) -> Vec<f32> {
        assert_eq!(query.words().len(), statistics.word_rows.len(), "the statistics of this query");
        let counts = query.weights(&statistics.word_rows).into_iter();
        let weight = |(count, idf): (f64, f64)| (count * idf * (f64::from(self.k1) + 1.0)) as f32;
        counts.zip(statistics.idfs()).map(weight).collect()
    }

    pub(crate) fn formula(self, statistics: &Statistics, weights: &[f32]) -> Formula {
        let (k1, b) = (f64::from(self.k1), f64::from(self.b));
        let mean = statistics.length_sum.max(1) as f64 / statistics.row_count.max(1) as f64;
        let most: f64 = weights.iter().copied().map(f64::from).sum();
        let exponent = (4.0 * most).to_bits() >> 52;
        let (fixed, by_length) = ((k1 * (1.0 - b)) as f32, (k1 * b / mean) as f32);
        Formula { fixed, by_length, ceiling: f64::from_bits(exponent << 52) }
    }
}

impl Default for Bm25 {
    fn default() -> Self {
        Self { k1: 1.2, b: 0.75 }
    }
}

/// BM25 for one query.
#[derive(Clone, Copy)]
pub(crate) struct Formula {
    fixed: f32,
    by_length: f32,
    /// A power of two above every score.
    ceiling: f64,
}

impl Formula {
    #[inline]
    fn raw(self, weight: f32, count: u32, length: u32) -> f32 {
        let (count, length) = (count.cast_signed() as f32, length.cast_signed() as f32);
        weight * count / (count + (self.fixed + self.by_length * length))
    }

    /// Rounds to the last bit of the ceiling. Sums of such numbers are exact, in any order.
    #[inline]
    fn on_grid(self, summand: f64) -> f64 {
        summand + self.ceiling - self.ceiling
    }
}

/// Turns the values of lists into summands.
#[derive(Clone, Copy)]
pub(crate) enum Scorer<'a> {
    Words(Formula, Lengths<'a>),
    Product,
}

impl Scorer<'_> {
    /// A bound of values, without a look at the lengths of their rows.
    pub(crate) fn rough_bound(&self, values: &[u32]) -> Bound {
        match (self, values.iter().max()) {
            (_, None) => Bound([0; _]),
            (Self::Words(..), Some(count)) => Bound::of_count(*count),
            (Self::Product, Some(_)) => Bound::of_values(values),
        }
    }

    /// Prefetches what the summands of some rows depend on.
    #[inline]
    pub(crate) fn prefetch(&self, rows: &[u32]) {
        if let Self::Words(_, Lengths::Short(all)) = self {
            let lengths = rows.iter().filter_map(|row| all.get(*row as usize));
            lengths.for_each(|length| vicinal_distance::prefetch(length));
        }
    }

    /// The summands of rows and their values, in loops that the compiler turns into SIMD.
    #[inline]
    pub(crate) fn summands(
        &self,
        weight: f32,
        (rows, values): (&[u32], &[u32]),
        out: &mut Summands,
    ) {
        let places = out.all.iter_mut().zip(values);
        match *self {
            Self::Words(formula, lengths) => {
                out.lengths
                    .iter_mut()
                    .zip(rows)
                    .for_each(|(length, row)| *length = lengths.of(*row));
                for ((summand, count), length) in places.zip(&out.lengths) {
                    *summand = formula.on_grid(formula.raw(weight, *count, *length).into());
                }
            }
            Self::Product => places.for_each(|(summand, value)| *summand = product(weight, *value)),
        }
    }

    /// The most that rows within a bound get. It is at least 0, which a row without the key gets.
    #[inline]
    pub(crate) fn most(&self, weight: f32, bound: Bound) -> f64 {
        match self {
            Self::Words(formula, _) => {
                let each = bound.pairs().map(|(count, length)| formula.raw(weight, count, length));
                formula.on_grid(ROOM * f64::from(each.into_iter().fold(0.0, greater)))
            }
            Self::Product => {
                ROOM * bound
                    .values()
                    .map(|value| product(weight, value))
                    .into_iter()
                    .fold(0.0, greater)
            }
        }
    }
}

/// Room for the summands of one block.
pub(crate) struct Summands {
    pub(crate) all: [f64; BLOCK_ROWS],
    lengths: [u32; BLOCK_ROWS],
}

impl Default for Summands {
    fn default() -> Self {
        Self { all: [0.0; _], lengths: [0; _] }
    }
}

/// One instruction, where `max` takes several for the sake of NaN.
#[inline]
pub(crate) fn greater<T: PartialOrd>(known: T, new: T) -> T {
    if new > known { new } else { known }
}

#[inline]
fn product(weight: f32, value: u32) -> f64 {
    f64::from(weight) * f64::from(f32::from_bits(value))
}
