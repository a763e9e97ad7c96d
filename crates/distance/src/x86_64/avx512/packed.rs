//! Packed codes with AVX-512.
//!
//! Plainly: sum += level[i] · value[i]. Tricks: (1) VNNI multiplies 64 levels with their values.
//! (2) The fields of a byte take turns at two sums. (3) The tail is loaded under a mask, and its
//! zeros cancel whichever values they meet. (4) With one view, four codes share the loads of the
//! values, the adding of lanes, and the arithmetic of their keys.

pub(super) mod pairs;

use super::first;
use crate::kernels::packed::{
    PACKED_SPARE_BYTES, PackedBits, PackedCodes, PackedQuery, keys_by_bits, level_max,
};
use crate::x86_64::fours;
use std::arch::x86_64::*;

#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
pub(super) fn packed_keys(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
) {
    match codes.bits {
        _ if query.views.len() > 1 || at.len() < 4 => {
            keys_by_bits!(product, query, codes, at, keys)
        }
        PackedBits::Two => fours::keys(query, codes, at, keys, |a, b| products::<2>(a, b)),
        PackedBits::Four => fours::keys(query, codes, at, keys, |a, b| products::<4>(a, b)),
        PackedBits::Eight => fours::keys(query, codes, at, keys, |a, b| products::<8>(a, b)),
    }
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
fn products<const BITS: usize>(levels: [&[u8]; 4], values: &[u8]) -> __m128i {
    totals(sums::<BITS, 4>(levels, values))
}

/// The sum of the lanes of each register.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(super) fn totals([a, b, c, d]: [__m512i; 4]) -> __m128i {
    let pairs = |a, b| _mm512_add_epi32(_mm512_unpacklo_epi32(a, b), _mm512_unpackhi_epi32(a, b));
    let (ab, cd) = (pairs(a, b), pairs(c, d));
    let sum = _mm512_add_epi32(_mm512_unpacklo_epi64(ab, cd), _mm512_unpackhi_epi64(ab, cd));
    let sum = _mm256_add_epi32(_mm512_castsi512_si256(sum), _mm512_extracti64x4_epi64::<1>(sum));
    _mm_add_epi32(_mm256_castsi256_si128(sum), _mm256_extracti128_si256::<1>(sum))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
fn product<const BITS: usize>(levels: &[u8], values: &[u8]) -> i32 {
    _mm512_reduce_add_epi32(sums::<BITS, 1>([levels], values)[0])
}

/// The products of some codes of one length, each still spread over the lanes.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
fn sums<const BITS: usize, const CODES: usize>(
    levels: [&[u8]; CODES],
    values: &[u8],
) -> [__m512i; CODES] {
    let len = levels[0].len();
    assert!(levels.iter().all(|of| of.len() == len), "codes have one length");
    assert!(values.len() >= len * (8 / BITS) + PACKED_SPARE_BYTES, "values are missing");
    let mask = _mm512_set1_epi8(level_max(BITS).cast_signed());
    let shift = _mm_cvtsi64_si128(BITS as i64);
    let mut sums = [[_mm512_setzero_si512(); CODES]; 2];
    for next in (0..len).step_by(64) {
        let (at, there) = block(next, len);
        for (code, levels) in levels.iter().enumerate() {
            // SAFETY: `at` is within the levels, and the mask lets through only bytes that are too.
            let mut bytes =
                unsafe { _mm512_maskz_loadu_epi8(there, levels.as_ptr().add(at).cast()) };
            for field in 0..8 / BITS {
                // SAFETY: `at` is within the levels, so 64 values follow by the assertion above.
                let values = unsafe {
                    _mm512_loadu_si512(values.as_ptr().add(at).add(field.wrapping_mul(len)).cast())
                };
                let sum = &mut sums[field % 2][code];
                *sum = _mm512_dpbusd_epi32(*sum, _mm512_and_si512(bytes, mask), values);
                bytes = _mm512_srl_epi16(bytes, shift);
            }
        }
    }
    let [mut even, odd] = sums;
    for (even, odd) in even.iter_mut().zip(odd) {
        *even = _mm512_add_epi32(*even, odd);
    }
    even
}

/// Where the load of the levels from `next` on begins, and its mask. The tail ends with the `len`
/// levels, because a load also waits for the lines that it masks out.
#[inline]
fn block(next: usize, len: usize) -> (usize, u64) {
    let at = next.min(len.saturating_sub(64));
    (at, if len < 64 { first(len) } else { u64::MAX << (next - at) })
}
