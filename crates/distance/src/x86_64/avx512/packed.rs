//! Packed codes with AVX-512.
//!
//! Plainly: sum += level[i] · value[i]. Tricks: (1) VNNI multiplies 64 levels with their values.
//! (2) The fields of a byte take turns at two sums. (3) The tail is loaded under a mask, and its
//! zeros cancel whichever values they meet.

use super::first;
use crate::kernels::packed::{
    PACKED_SPARE_BYTES, PackedCodes, PackedQuery, keys_by_bits, level_max,
};
use std::arch::x86_64::*;

#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq")]
pub(super) fn packed_keys(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
) {
    keys_by_bits!(product, query, codes, at, keys);
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq")]
fn product<const BITS: usize>(levels: &[u8], values: &[u8]) -> i32 {
    assert!(values.len() >= levels.len() * (8 / BITS) + PACKED_SPARE_BYTES, "values are missing");
    let mask = _mm512_set1_epi8(level_max(BITS).cast_signed());
    let shift = _mm_cvtsi64_si128(BITS as i64);
    let mut sums = [_mm512_setzero_si512(); 2];
    let mut add = |mut bytes: __m512i, at: usize| {
        for field in 0..8 / BITS {
            // SAFETY: `at` is within the levels, so 64 values follow by the assertion above.
            let values = unsafe {
                _mm512_loadu_si512(values.as_ptr().add(at).add(field * levels.len()).cast())
            };
            sums[field % 2] =
                _mm512_dpbusd_epi32(sums[field % 2], _mm512_and_si512(bytes, mask), values);
            bytes = _mm512_srl_epi16(bytes, shift);
        }
    };
    let (blocks, tail) = levels.as_chunks::<64>();
    for (at, block) in blocks.iter().enumerate() {
        // SAFETY: the block holds 64 bytes; this load needs no alignment.
        add(unsafe { _mm512_loadu_si512(block.as_ptr().cast()) }, at << 6);
    }
    if !tail.is_empty() {
        // SAFETY: the mask lets through only the bytes of the tail.
        let bytes = unsafe { _mm512_maskz_loadu_epi8(first(tail.len()), tail.as_ptr().cast()) };
        add(bytes, blocks.len() << 6);
    }
    _mm512_reduce_add_epi32(_mm512_add_epi32(sums[0], sums[1]))
}
