//! Codes of one byte per element, used for building. They need a quarter of the memory traffic of
//! floats, use integer arithmetic, and are precise enough for choosing links.
//!
//! All dimensions share one scale, so codes order like vectors, up to rounding. Vectors of equal
//! length are compared by L2 whatever their metric, since the order is the same. For L2 the mean of
//! each dimension is subtracted, because a common offset would use up the range. If bytes cannot
//! tell rows apart, the original rows are used.

use super::origin::mean;
use super::probes::{Probes, WANTED};
use super::regions::Regions;
use super::stored::{with_element, with_metric};
use crate::codes::floats;
use crate::hot::Hot;
use crate::neighbors::Ranked;
use crate::{IndexError, Vectors};
use multiversion::multiversion;
use rayon::prelude::*;
use vicinal_distance::{Comparer, kernels, prefetch, prefetch_each};
use vicinal_types::{Bitmap, ElementType, Metric};

/// Rows that the range of values is taken from.
const SAMPLE_ROWS: u32 = 4_096;

/// The part of all values that may lie outside of the range:
/// a few outliers should not make the codes of all others coarse.
const OUTLIERS: f64 = 1e-5;

/// The fraction of the k true neighbours that must be among the 2k nearest by byte codes.
const FOUND_MIN: f32 = 0.95;

/// Number of rows prefetched ahead.
const ROWS_AHEAD: usize = 8;

/// A code for every row.
pub(super) struct Sketch {
    comparer: Comparer,
    row_bytes: usize,
    codes: Codes,
    /// Rows near the mean are hubs: they are near all other rows and would be candidates of every
    /// row. While candidates are collected, keys to a row are multiplied by its weight, which falls
    /// with its distance from the mean. This does not change the order among rows that are close
    /// together.
    weights: Vec<f32>,
}

enum Codes {
    Own(Hot),
    /// The rows where they lie, and the row at each place. A copy might not fit into memory.
    Rows(Vectors, Vec<u32>),
}

impl Sketch {
    /// Codes all rows, on the pool it is called in. Vectors must not be binary. If the rows lie
    /// in `far` regions, each of these has its own hubs.
    pub(super) fn new(
        vectors: &Vectors,
        probes: &Probes,
        far: Option<&Regions>,
    ) -> Result<Self, IndexError> {
        let is_l2 = floats::orders_by_distance(vectors);
        let metric = if is_l2 { Metric::L2 } else { Metric::InnerProduct };
        let kind = with_metric(vectors.vector_type(), metric);
        let (shifts, scale) = range(vectors, metric);
        let mut codes = Hot::zeroed(vectors.len() as usize * kind.dim())?;
        codes.bytes_mut().par_chunks_exact_mut(kind.dim()).zip(0..vectors.len()).for_each_init(
            || vec![0.0; kind.dim()],
            |values, (codes, row)| {
                floats::decode(kind.element(), vectors.row(row), values);
                encode(values, &shifts, scale, codes);
            },
        );
        let comparer = Comparer::new(with_element(kind, ElementType::I8), kernels());
        let weights = match far {
            _ if !is_l2 => vec![1.0; vectors.len() as usize],
            Some(regions) => weights_within(vectors, regions),
            None => weights(&comparer, codes.bytes()),
        };
        let bytes = Self { comparer, row_bytes: kind.dim(), codes: Codes::Own(codes), weights };
        if probes.found_by(2 * WANTED, |a, b| bytes.key(a, b)) >= FOUND_MIN {
            return Ok(bytes);
        }
        // Lengths that look equal may still decide the order, where directions hardly differ.
        let by_distance = Comparer::new(kind, kernels());
        let found =
            probes.found_by(2 * WANTED, |a, b| by_distance.key(vectors.row(a), vectors.row(b)));
        let keeps_order = found >= FOUND_MIN || vectors.vector_type().metric() == Metric::Cosine;
        let comparer = if keeps_order { by_distance } else { *vectors.comparer() };
        let mut weights = bytes.weights;
        if !keeps_order {
            weights.fill(1.0);
        }
        let codes = Codes::Rows(vectors.clone(), (0..vectors.len()).collect());
        Ok(Self { comparer, row_bytes: kind.row_bytes(), codes, weights })
    }

    /// The key of two rows.
    pub(super) fn key(&self, a: u32, b: u32) -> f32 {
        self.comparer.key(self.row(a), self.row(b))
    }

    /// The weights of some rows.
    pub(super) fn weights_of(&self, rows: &[u32]) -> Vec<f32> {
        picked(&self.weights, rows)
    }

    /// Sorts and deduplicates candidates. If there are too many, keeps the nearest by weighted key.
    pub(super) fn shortlist(&self, candidates: &mut Vec<Ranked>, count: usize) {
        candidates.sort_unstable();
        candidates.dedup();
        if candidates.len() > count {
            let weighed =
                |of: &Ranked| Ranked::new(of.key() * self.weights[of.id() as usize], of.id());
            candidates.select_nth_unstable_by_key(count, weighed);
            candidates.truncate(count);
            candidates.sort_unstable();
        }
    }

    /// How much of a key between nearly equal rows may be due to rounding.
    pub(super) fn rounding(&self) -> f32 {
        let kind = self.comparer.vector_type();
        if kind.element() == ElementType::I8 { kind.dim() as f32 / 6.0 } else { 0.0 }
    }

    /// The codes of some rows, on the pool it is called in.
    pub(super) fn gathered(&self, rows: &[u32]) -> Result<Self, IndexError> {
        let (comparer, row_bytes) = (self.comparer, self.row_bytes);
        let codes = match &self.codes {
            Codes::Own(_) => {
                let mut codes = Hot::zeroed(rows.len() * row_bytes)?;
                let each = codes.bytes_mut().par_chunks_exact_mut(row_bytes).zip(rows);
                each.for_each(|(code, &row)| code.copy_from_slice(self.row(row)));
                Codes::Own(codes)
            }
            Codes::Rows(vectors, all) => Codes::Rows(vectors.clone(), picked(all, rows)),
        };
        Ok(Self { comparer, row_bytes, codes, weights: self.weights_of(rows) })
    }

    /// Like `gathered` for rows that differ, without a second copy of the codes.
    pub(super) fn reordered(mut self, rows: &[u32]) -> Self {
        let (bytes, mut open) = (self.row_bytes, Bitmap::full(self.rows()));
        self.weights = self.weights_of(rows);
        let codes = match &mut self.codes {
            Codes::Own(codes) => codes.bytes_mut(),
            Codes::Rows(_, all) => {
                *all = picked(all, rows);
                return self;
            }
        };
        rows.iter().for_each(|row| _ = open.remove(*row));
        // With the other rows behind them, the moves form circles.
        let mut sources: Vec<u32> = rows.iter().copied().chain(open.iter()).collect();
        let mut held = vec![0; bytes];
        let of = |row: u32| row as usize * bytes..(row as usize + 1) * bytes;
        for first in (0..).take(sources.len()) {
            held.copy_from_slice(&codes[of(first)]);
            let mut to = first;
            loop {
                let from = std::mem::replace(&mut sources[to as usize], to);
                if from == first {
                    break;
                }
                codes.copy_within(of(from), of(to).start);
                to = from;
            }
            codes[of(to)].copy_from_slice(&held);
        }
        self
    }

    /// How many rows there are.
    pub(super) fn rows(&self) -> usize {
        self.weights.len()
    }

    /// Gives some rows their plain keys from `row`, and sorts them.
    pub(super) fn rank(&self, row: u32, others: &mut [Ranked]) {
        others.iter().for_each(|other| self.prefetch(other.id()));
        others.iter_mut().for_each(|of| *of = Ranked::new(self.key(row, of.id()), of.id()));
        others.sort_unstable();
    }

    /// Prefetches some rows.
    pub(super) fn ask(&self, rows: &[u32]) {
        if let Codes::Own(codes) = &self.codes {
            prefetch_each(codes.bytes(), self.row_bytes, rows);
        }
    }

    /// The keys of a row and some others.
    pub(super) fn keys_at(&self, row: u32, others: &[u32], out: &mut [f32]) {
        match &self.codes {
            Codes::Own(codes) => self.comparer.keys_at(self.row(row), codes.bytes(), others, out),
            Codes::Rows(vectors, all) => {
                self.comparer.keys_at(self.row(row), vectors.bytes(), &picked(all, others), out);
            }
        }
    }

    /// Whether keys are squared distances.
    pub(super) fn is_l2(&self) -> bool {
        self.comparer.vector_type().metric() == Metric::L2
    }

    pub(super) fn row_bytes(&self) -> usize {
        self.row_bytes
    }

    #[inline]
    pub(super) fn row(&self, row: u32) -> &[u8] {
        match &self.codes {
            Codes::Own(codes) => &codes.bytes()[row as usize * self.row_bytes..][..self.row_bytes],
            Codes::Rows(vectors, all) => vectors.row(all[row as usize]),
        }
    }

    pub(super) fn comparer(&self) -> &Comparer {
        &self.comparer
    }

    /// Prefetches a row.
    pub(super) fn prefetch(&self, row: u32) {
        prefetch(self.row(row));
    }

    /// `out[a * count of b + b]` is the key of two codes.
    pub(super) fn keys_many(&self, a: &[u8], b: &[u8], out: &mut [f32]) {
        self.comparer.keys_many(a, b, out);
    }

    /// Copies the codes of some rows into one contiguous buffer.
    pub(super) fn gather(&self, rows: impl Iterator<Item = u32> + Clone, out: &mut Vec<u8>) {
        out.clear();
        let mut later = rows.clone();
        later.by_ref().take(ROWS_AHEAD).for_each(|row| self.prefetch(row));
        for row in rows {
            if let Some(row) = later.next() {
                self.prefetch(row);
            }
            out.extend_from_slice(self.row(row));
        }
    }
}

fn picked<T: Copy>(all: &[T], rows: &[u32]) -> Vec<T> {
    rows.iter().map(|&row| all[row as usize]).collect()
}

/// The reciprocal of each code's distance from the mean. The distance counts as at least about a
/// fifth of the usual one.
fn weights(comparer: &Comparer, codes: &[u8]) -> Vec<f32> {
    let mean = vec![0; comparer.vector_type().row_bytes()];
    let mut squares = vec![0.0; codes.len() / mean.len()];
    comparer.keys(&mean, codes, &mut squares);
    let usual = (squares.iter().sum::<f32>() / squares.len() as f32).max(1.0);
    squares.into_iter().map(|square| weight(square, usual)).collect()
}

/// The same with the distance from the centre of each row's region.
fn weights_within(vectors: &Vectors, regions: &Regions) -> Vec<f32> {
    let kind = vectors.vector_type();
    let of = |values: &mut Vec<f32>, row| {
        floats::decode(kind.element(), vectors.row(row), values);
        regions.of(values)
    };
    let rows = (0..vectors.len()).into_par_iter();
    let rows: Vec<(u8, f32)> = rows.map_init(|| vec![0.0; kind.dim()], of).collect();
    let mut usual = vec![(0.0, 0.0); regions.centres().len()];
    for &(region, square) in &rows {
        let (mean, count) = &mut usual[usize::from(region)];
        *count += 1.0;
        *mean += (square - *mean) / *count;
    }
    rows.iter().map(|&(region, square)| weight(square, usual[usize::from(region)].0)).collect()
}

fn weight(square: f32, usual: f32) -> f32 {
    Some((square / usual + 0.05).sqrt().recip()).filter(|of| of.is_normal()).unwrap_or(1.0)
}

/// Shifts and scales some values, and rounds each to the nearest signed byte. NaN becomes 0.
#[multiversion(targets("x86_64+avx2"))]
fn encode(values: &[f32], shifts: &[f32], scale: f32, codes: &mut [u8]) {
    // The sum with this number has the rounded value in its lowest bits. A cast would not be vectorised.
    const ROUNDER: f32 = 12_582_912.0;
    for ((code, value), shift) in codes.iter_mut().zip(values).zip(shifts) {
        let value = ((value - shift) * scale).clamp(-127.0, 127.0);
        *code = if value.is_nan() { 0 } else { (value + ROUNDER).to_le_bytes()[0] };
    }
}

/// The shift subtracted from each dimension, and the common scale applied afterwards.
fn range(vectors: &Vectors, metric: Metric) -> (Vec<f32>, f32) {
    let kind = vectors.vector_type();
    let shifts = if metric == Metric::L2 { mean(vectors) } else { vec![0.0; kind.dim()] };
    let (mut values, mut all) = (vec![0.0; kind.dim()], Vec::new());
    for row in floats::sample(vectors, SAMPLE_ROWS) {
        floats::decode(kind.element(), vectors.row(row), &mut values);
        let sizes = values.iter().zip(&shifts).map(|(value, shift)| (value - shift).abs());
        all.extend(sizes.filter(|size| size.is_finite()));
    }
    if all.is_empty() {
        return (shifts, 1.0);
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a small part")]
    let outside = (all.len() as f64 * OUTLIERS) as usize;
    let reach = *all.select_nth_unstable_by(outside, |a, b| b.total_cmp(a)).1;
    (shifts, if reach > 0.0 { 127.0 / reach } else { 1.0 })
}
