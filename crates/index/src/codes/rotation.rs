//! A random rotation that costs `n log n`.
//!
//! Four rounds of: flip signs at random, Walsh-Hadamard transform of the first
//! (then the last) power of two of the values, and where that is not all of
//! them, a step that mixes the two halves. Every step keeps the length of the
//! vector and the angles between vectors; together they spread any vector's
//! length evenly over the dimensions, which is what codes of few bits need
//! (RaBitQ, Gao and Long, 2024, with the Kac walk in place of a random matrix).

use crate::random::mix;
use multiversion::multiversion;
use vicinal_distance::kernels;

/// Dimensions of rotated vectors are a multiple of this.
pub(crate) const DIM_MULTIPLE: usize = 64;

const ROUNDS: usize = 4;

/// Pads vectors with zeros and rotates them at random.
#[derive(Clone, Debug)]
pub(crate) struct Rotation {
    /// The factors applied before each round: a random sign, and a scale that cancels the round's
    /// growth in length.
    factors: Vec<f32>,
    rotated_dim: usize,
}

impl Rotation {
    /// A rotation into `rotated_dim` dimensions, a function of the seed.
    pub(crate) fn new(rotated_dim: usize, seed: u64) -> Self {
        assert!(rotated_dim.is_multiple_of(DIM_MULTIPLE));
        let word = |at: usize| mix(mix(seed).wrapping_add(at as u64 / 64));
        let sign = |at: usize| if word(at) >> (at % 64) & 1 == 1 { -1.0 } else { 1.0 };
        let mut factors: Vec<f32> = (0..ROUNDS * rotated_dim).map(sign).collect();
        let length = (part(rotated_dim, 0).len() as f32).sqrt();
        for (round, factors) in factors.chunks_exact_mut(rotated_dim).enumerate() {
            let part = part(rotated_dim, round);
            if part.len() < rotated_dim {
                factors.iter_mut().for_each(|factor| *factor *= std::f32::consts::FRAC_1_SQRT_2);
            }
            factors[part].iter_mut().for_each(|factor| *factor /= length);
        }
        Self { factors, rotated_dim }
    }

    /// Dimensions after the rotation.
    pub(crate) fn rotated_dim(&self) -> usize {
        self.rotated_dim
    }

    /// Bytes that it holds.
    pub(crate) fn bytes(&self) -> usize {
        size_of_val(&self.factors[..])
    }

    /// Writes a vector to `out`, padded with zeros.
    pub(crate) fn pad(&self, vector: &[f32], out: &mut Vec<f32>) {
        out.clear();
        out.extend_from_slice(vector);
        out.resize(self.rotated_dim, 0.0);
    }

    /// Rotates `values`, in place: the vector at its beginning, then zeros.
    pub(crate) fn rotate(&self, values: &mut [f32]) {
        assert_eq!(values.len(), self.rotated_dim, "a rotated vector has its padding");
        rotate(&self.factors, values);
    }
}

#[multiversion(targets("x86_64+avx2"))]
fn rotate(factors: &[f32], values: &mut [f32]) {
    let rotated_dim = values.len();
    for (round, factors) in factors.chunks_exact(rotated_dim).enumerate() {
        for (value, factor) in values.iter_mut().zip(factors) {
            *value *= factor;
        }
        let part = part(rotated_dim, round);
        kernels().rotate_fht(&mut values[part.clone()]);
        if part.len() < rotated_dim {
            mix_halves(values);
        }
    }
}

/// The values that a round transforms: a power of two, the first or the last of all.
fn part(rotated_dim: usize, round: usize) -> std::ops::Range<usize> {
    let len = 1 << rotated_dim.ilog2();
    let start = if round.is_multiple_of(2) { 0 } else { rotated_dim - len };
    start..start + len
}

/// Turns every pair of values half the length apart by 45 degrees, and makes them longer by
/// the square root of 2.
#[inline(always)]
fn mix_halves(values: &mut [f32]) {
    let (low, high) = values.split_at_mut(values.len() / 2);
    for (low, high) in low.iter_mut().zip(high) {
        (*low, *high) = (*low + *high, *low - *high);
    }
}
