//! Signs of vector differences, and estimates from them, with AVX2.
//!
//! Eight elements at a time; a comparison's upper bits are the signs.

use crate::kernels::{Estimate, Way};
use crate::scalar::signs::steps;
use std::arch::x86_64::*;

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn way(from: &[f32], to: &[f32], signs: &mut [u8]) -> Way {
    let flip = _mm256_set1_ps(-0.0);
    let mut sums = [_mm256_setzero_ps(); 4];
    let blocks = from.as_chunks::<8>().0.iter().zip(to.as_chunks::<8>().0);
    for ((from, to), signs) in blocks.zip(signs) {
        // SAFETY: both arrays hold eight floats; this load needs no alignment.
        let (from, to) = unsafe { (_mm256_loadu_ps(from.as_ptr()), _mm256_loadu_ps(to.as_ptr())) };
        let step = _mm256_sub_ps(to, from);
        let above = _mm256_cmp_ps::<_CMP_GT_OQ>(step, _mm256_setzero_ps());
        let negated = _mm256_xor_ps(from, flip);
        sums[0] = _mm256_fmadd_ps(step, step, sums[0]);
        sums[1] = _mm256_add_ps(sums[1], _mm256_andnot_ps(flip, step));
        sums[2] = _mm256_fmadd_ps(from, step, sums[2]);
        sums[3] = _mm256_add_ps(sums[3], _mm256_blendv_ps(negated, from, above));
        #[expect(clippy::cast_possible_truncation, reason = "eight lanes have eight signs")]
        let bits = _mm256_movemask_ps(above).cast_unsigned() as u8;
        *signs = bits;
    }
    let [squared, absolute, from_dot, signed_from] = sums.map(total);
    Way { squared, absolute, from_dot, signed_from }
}

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn estimates(
    sums: &[u32; 32],
    adds: &[f32; 32],
    factors: &[f32; 32],
    estimate: Estimate,
    keys: &mut [f32; 32],
) -> u32 {
    let (base, bound) = (_mm256_set1_ps(estimate.base), _mm256_set1_ps(estimate.bound));
    let (scale, shift) = (_mm256_set1_ps(estimate.scale), _mm256_set1_ps(estimate.shift));
    let mut below = 0;
    for at in (0..32).step_by(8) {
        // SAFETY: each array of 32 has eight numbers starting at `at`; these loads need no
        // alignment.
        let (sums, adds, factors) = unsafe {
            (
                _mm256_loadu_si256(sums.as_ptr().add(at).cast()),
                _mm256_loadu_ps(adds.as_ptr().add(at)),
                _mm256_loadu_ps(factors.as_ptr().add(at)),
            )
        };
        let signs = _mm256_fmadd_ps(_mm256_cvtepi32_ps(sums), scale, shift);
        let near = _mm256_fmadd_ps(factors, signs, _mm256_add_ps(base, adds));
        let mask = _mm256_movemask_ps(_mm256_cmp_ps::<_CMP_LT_OQ>(near, bound));
        below |= mask.cast_unsigned() << at;
        // SAFETY: there are eight floats starting at `at`; this store needs no alignment.
        unsafe { _mm256_storeu_ps(keys.as_mut_ptr().add(at), near) };
    }
    below
}

/// The sums stay in registers, and tables are packed to bytes in pairs.
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn sign_tables(values: &[f32], tables: &mut [u8]) -> f32 {
    let largest = largest_entry(values);
    let (shift, steps) = (_mm256_set1_ps(largest), _mm256_set1_ps(steps(largest)));
    let is_in = [
        _mm256_setr_ps(0.0, 1.0, 0.0, 1.0, 0.0, 1.0, 0.0, 1.0),
        _mm256_setr_ps(0.0, 0.0, 1.0, 1.0, 0.0, 0.0, 1.0, 1.0),
        _mm256_setr_ps(0.0, 0.0, 0.0, 0.0, 1.0, 1.0, 1.0, 1.0),
    ];
    let table = |group: &[f32; 4]| {
        let value = |at: usize| _mm256_set1_ps(group[at]);
        let low = _mm256_fmadd_ps(value(1), is_in[1], _mm256_mul_ps(value(0), is_in[0]));
        let low = _mm256_fmadd_ps(value(2), is_in[2], low);
        let high = _mm256_add_ps(low, value(3));
        let all = _mm256_permutevar8x32_ps(high, _mm256_set1_epi32(7));
        let half = _mm256_mul_ps(all, _mm256_set1_ps(0.5));
        let levels = |sums| {
            let levels = _mm256_mul_ps(_mm256_add_ps(_mm256_sub_ps(sums, half), shift), steps);
            _mm256_cvtps_epi32(_mm256_min_ps(_mm256_set1_ps(255.0), levels))
        };
        _mm256_packs_epi32(levels(low), levels(high))
    };
    let pairs = values.as_chunks::<4>().0.as_chunks::<2>().0;
    for ([first, second], out) in pairs.iter().zip(tables.as_chunks_mut::<32>().0) {
        let bytes = _mm256_packus_epi16(table(first), table(second));
        let bytes = _mm256_permutevar8x32_epi32(bytes, _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7));
        // SAFETY: the array has room for 32 bytes; this store needs no alignment.
        unsafe { _mm256_storeu_si256(out.as_mut_ptr().cast(), bytes) };
    }
    largest
}

/// A table's largest entry is that of its positive values. Each lane works on one table.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn largest_entry(values: &[f32]) -> f32 {
    let zero = _mm256_setzero_ps();
    let mut largest = zero;
    for block in values.as_chunks::<8>().0.as_chunks::<4>().0 {
        // SAFETY: each array holds eight floats; this load needs no alignment.
        let load = |at: usize| unsafe { _mm256_loadu_ps(block[at].as_ptr()) };
        let low = [_mm256_unpacklo_ps(load(0), load(1)), _mm256_unpacklo_ps(load(2), load(3))];
        let high = [_mm256_unpackhi_ps(load(0), load(1)), _mm256_unpackhi_ps(load(2), load(3))];
        let (mut all, mut positive) = (zero, zero);
        for [a, b] in [low, high] {
            for value in [_mm256_shuffle_ps::<0x44>(a, b), _mm256_shuffle_ps::<0xee>(a, b)] {
                all = _mm256_add_ps(all, value);
                positive = _mm256_add_ps(positive, _mm256_max_ps(value, zero));
            }
        }
        let entry = _mm256_sub_ps(positive, _mm256_mul_ps(all, _mm256_set1_ps(0.5)));
        largest = _mm256_max_ps(entry, largest);
    }
    // SAFETY: both types are 32 bytes and every value of them is valid.
    let lanes = unsafe { std::mem::transmute::<__m256, [f32; 8]>(largest) };
    lanes.into_iter().fold(0.0, f32::max)
}

/// The sum of all lanes.
fn total(lanes: __m256) -> f32 {
    // SAFETY: both types are 32 bytes and every value of them is valid.
    let lanes = unsafe { std::mem::transmute::<__m256, [f32; 8]>(lanes) };
    lanes.iter().sum()
}
