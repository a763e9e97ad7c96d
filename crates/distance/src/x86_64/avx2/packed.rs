//! Packed codes with AVX2.
//!
//! Plainly: sum += level[i] · value[i]. Tricks: (1) One instruction multiplies 32 levels with their
//! values and adds pairs. (2) All fields of a byte are summed in 16 bits, at most 2 · 127 · 128.
//! (3) The tail is loaded under a mask, and its zeros cancel whichever values they meet.

use crate::kernels::packed::{
    PACKED_SPARE_BYTES, PackedCodes, PackedQuery, keys_by_bits, level_max,
};
use std::arch::x86_64::*;

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(super) fn packed_keys(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
) {
    keys_by_bits!(product, query, codes, at, keys);
}

#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn product<const BITS: usize>(levels: &[u8], values: &[u8]) -> i32 {
    assert!(values.len() >= levels.len() * (8 / BITS) + PACKED_SPARE_BYTES, "values are missing");
    let mask = _mm256_set1_epi8(level_max(BITS).cast_signed());
    let shift = _mm_cvtsi64_si128(BITS as i64);
    let mut sum = _mm256_setzero_si256();
    let mut add = |mut bytes: __m256i, at: usize| {
        let mut pairs = _mm256_setzero_si256();
        for field in 0..8 / BITS {
            // SAFETY: `at` is within the levels, so 32 values follow by the assertion above.
            let values = unsafe {
                _mm256_loadu_si256(values.as_ptr().add(at).add(field * levels.len()).cast())
            };
            pairs = _mm256_add_epi16(
                pairs,
                _mm256_maddubs_epi16(_mm256_and_si256(bytes, mask), values),
            );
            bytes = _mm256_srl_epi16(bytes, shift);
        }
        sum = _mm256_add_epi32(sum, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
    };
    let (blocks, tail) = levels.as_chunks::<32>();
    for (at, block) in blocks.iter().enumerate() {
        // SAFETY: the block holds 32 bytes; this load needs no alignment.
        add(unsafe { _mm256_loadu_si256(block.as_ptr().cast()) }, at << 5);
    }
    if !tail.is_empty() {
        let words = _mm256_set1_epi64x(tail.len() as i64 / 8);
        let there = _mm256_cmpgt_epi64(words, _mm256_set_epi64x(3, 2, 1, 0));
        // SAFETY: the mask lets through only whole words of the tail.
        add(unsafe { _mm256_maskload_epi64(tail.as_ptr().cast(), there) }, blocks.len() << 5);
    }
    super::total(sum)
}
