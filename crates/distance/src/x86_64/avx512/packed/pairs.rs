//! Packed codes with AVX-512 but without VNNI.
//!
//! One instruction multiplies 64 levels with their values and adds pairs. The fields of a block are
//! summed in 16 bits, and then widened.

use super::{block, totals};
use crate::kernels::packed::{
    PACKED_SPARE_BYTES, PackedBits, PackedCodes, PackedQuery, keys_by_bits, level_max,
};
use crate::x86_64::fours;
use std::arch::x86_64::*;

#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(crate) fn packed_keys(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
) {
    match codes.bits {
        _ if query.views.len() > 1 || at.len() < 4 => {
            keys_by_bits!(product, query, codes, at, keys)
        }
        PackedBits::Two => fours::keys(query, codes, at, keys, |a, b| totals(sums::<2, 4>(a, b))),
        PackedBits::Four => fours::keys(query, codes, at, keys, |a, b| totals(sums::<4, 4>(a, b))),
        PackedBits::Eight => fours::keys(query, codes, at, keys, |a, b| totals(sums::<8, 4>(a, b))),
    }
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn product<const BITS: usize>(levels: &[u8], values: &[u8]) -> i32 {
    _mm512_reduce_add_epi32(sums::<BITS, 1>([levels], values)[0])
}

/// The products of some codes of one length, each still spread over the lanes.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn sums<const BITS: usize, const CODES: usize>(
    levels: [&[u8]; CODES],
    values: &[u8],
) -> [__m512i; CODES] {
    const { assert!(8 / BITS * 2 * level_max(BITS) as usize * 128 <= 32_767, "pairs fit 16 bits") };
    let len = levels[0].len();
    assert!(levels.iter().all(|of| of.len() == len), "codes have one length");
    assert!(values.len() >= len * (8 / BITS) + PACKED_SPARE_BYTES, "values are missing");
    let mask = _mm512_set1_epi8(level_max(BITS).cast_signed());
    let shift = _mm_cvtsi64_si128(BITS as i64);
    let mut sums = [_mm512_setzero_si512(); CODES];
    for next in (0..len).step_by(64) {
        let (at, there) = block(next, len);
        for (sum, levels) in sums.iter_mut().zip(levels) {
            // SAFETY: `at` is within the levels, and the mask lets through only bytes that are too.
            let mut bytes =
                unsafe { _mm512_maskz_loadu_epi8(there, levels.as_ptr().add(at).cast()) };
            let mut pairs = _mm512_setzero_si512();
            for field in 0..8 / BITS {
                // SAFETY: `at` is within the levels, so 64 values follow by the assertion above.
                let values = unsafe {
                    _mm512_loadu_si512(values.as_ptr().add(at).add(field.wrapping_mul(len)).cast())
                };
                let products = _mm512_maddubs_epi16(_mm512_and_si512(bytes, mask), values);
                (pairs, bytes) =
                    (_mm512_add_epi16(pairs, products), _mm512_srl_epi16(bytes, shift));
            }
            *sum = _mm512_add_epi32(*sum, _mm512_madd_epi16(pairs, _mm512_set1_epi16(1)));
        }
    }
    sums
}
