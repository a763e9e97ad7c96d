//! Comparing vectors of binary16 elements, eight at a time.
//!
//! Zen 4 widens eight halves to a 256-bit register faster than sixteen to a
//! 512-bit one: this takes 0.7 (dot) to 0.8 (L2) of the time of the wider form.

use super::first;
use std::arch::x86_64::*;

/// Sums `step` over blocks of eight elements of 16 bytes in all.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
fn halves(a: &[u8], b: &[u8], step: impl Fn(__m256, __m256, __m256) -> __m256) -> f32 {
    let ((a, a_tail), (b, b_tail)) = (a.as_chunks::<16>(), b.as_chunks::<16>());
    let ((a_quads, a_rest), (b_quads, b_rest)) = (a.as_chunks::<4>(), b.as_chunks::<4>());
    // SAFETY: the block holds eight halves; this load needs no alignment.
    let load =
        |block: &[u8; 16]| _mm256_cvtph_ps(unsafe { _mm_loadu_si128(block.as_ptr().cast()) });
    let mut sums = [_mm256_setzero_ps(); 4];
    for (a, b) in a_quads.iter().zip(b_quads) {
        for lane in 0..4 {
            sums[lane] = step(sums[lane], load(&a[lane]), load(&b[lane]));
        }
    }
    for (a, b) in a_rest.iter().zip(b_rest) {
        sums[0] = step(sums[0], load(a), load(b));
    }
    if !a_tail.is_empty() {
        #[expect(clippy::cast_possible_truncation, reason = "a tail has fewer than eight halves")]
        let mask = first(a_tail.len() / 2) as __mmask8;
        // SAFETY: the mask lets through only the halves of the tails.
        let a = _mm256_cvtph_ps(unsafe { _mm_maskz_loadu_epi16(mask, a_tail.as_ptr().cast()) });
        // SAFETY: as above; the tails are equally long.
        let b = _mm256_cvtph_ps(unsafe { _mm_maskz_loadu_epi16(mask, b_tail.as_ptr().cast()) });
        sums[1] = step(sums[1], a, b);
    }
    let sum = _mm256_add_ps(_mm256_add_ps(sums[0], sums[1]), _mm256_add_ps(sums[2], sums[3]));
    _mm512_reduce_add_ps(_mm512_zextps256_ps512(sum))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
pub(super) fn l2_f16(a: &[u8], b: &[u8]) -> f32 {
    halves(a, b, |sum, a, b| {
        let difference = _mm256_sub_ps(a, b);
        _mm256_fmadd_ps(difference, difference, sum)
    })
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
pub(super) fn dot_f16(a: &[u8], b: &[u8]) -> f32 {
    halves(a, b, |sum, a, b| _mm256_fmadd_ps(a, b, sum))
}
