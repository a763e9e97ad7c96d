//! Packed codes with AVX2.
//!
//! Plainly: sum += level[i] · value[i]. Tricks: (1) One instruction multiplies 32 levels with their
//! values and adds pairs. (2) These are summed in 16 bits for as long as they cannot overflow.
//! (3) The tail is loaded under a mask, and its zeros cancel whichever values they meet. (4) With
//! one view, four codes share the loads of the values, the adding of lanes, and the arithmetic of
//! their keys.

use crate::kernels::packed::{
    PACKED_SPARE_BYTES, PackedBits, PackedCodes, PackedQuery, keys_by_bits, level_max,
};
use crate::x86_64::fours;
use std::arch::x86_64::*;

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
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
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn product<const BITS: usize>(levels: &[u8], values: &[u8]) -> i32 {
    super::total(sums::<BITS, 1>([levels], values)[0])
}

#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn products<const BITS: usize>(levels: [&[u8]; 4], values: &[u8]) -> __m128i {
    super::totals(sums::<BITS, 4>(levels, values))
}

/// The products of some codes of one length, each still spread over the lanes.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn sums<const BITS: usize, const CODES: usize>(
    levels: [&[u8]; CODES],
    values: &[u8],
) -> [__m256i; CODES] {
    let len = levels[0].len();
    assert!(levels.iter().all(|of| of.len() == len), "codes have one length");
    assert!(values.len() >= len * (8 / BITS) + PACKED_SPARE_BYTES, "values are missing");
    let mask = _mm256_set1_epi8(level_max(BITS).cast_signed());
    let shift = _mm_cvtsi64_si128(BITS as i64);
    let add = |pairs: &mut [__m256i; CODES], mut bytes: [__m256i; CODES], at: usize| {
        for field in 0..8 / BITS {
            // SAFETY: `at` is within the levels, so 32 values follow by the assertion above.
            let values = unsafe {
                _mm256_loadu_si256(values.as_ptr().add(at).add(field.wrapping_mul(len)).cast())
            };
            for (pairs, bytes) in pairs.iter_mut().zip(&mut bytes) {
                let products = _mm256_maddubs_epi16(_mm256_and_si256(*bytes, mask), values);
                (*pairs, *bytes) =
                    (_mm256_add_epi16(*pairs, products), _mm256_srl_epi16(*bytes, shift));
            }
        }
    };
    // A block adds up to two products of each field to a pair.
    let narrow = 32 * (32_767 / (8 / BITS * 2 * usize::from(level_max(BITS)) * 128));
    let (mut sums, mut at) = ([_mm256_setzero_si256(); CODES], 0);
    while at < len {
        let (mut pairs, end) = ([_mm256_setzero_si256(); CODES], len.min(at.wrapping_add(narrow)));
        let mut bytes = pairs;
        while at.wrapping_add(32) <= end {
            for (bytes, levels) in bytes.iter_mut().zip(levels) {
                // SAFETY: 32 bytes of the levels follow `at`; this load needs no alignment.
                *bytes = unsafe { _mm256_loadu_si256(levels.as_ptr().add(at).cast()) };
            }
            add(&mut pairs, bytes, at);
            at = at.wrapping_add(32);
        }
        if at < end {
            let words = _mm256_set1_epi64x(end.wrapping_sub(at) as i64 / 8);
            let there = _mm256_cmpgt_epi64(words, _mm256_set_epi64x(3, 2, 1, 0));
            for (bytes, levels) in bytes.iter_mut().zip(levels) {
                // SAFETY: the mask lets through only whole words of the tail.
                *bytes = unsafe { _mm256_maskload_epi64(levels.as_ptr().add(at).cast(), there) };
            }
            add(&mut pairs, bytes, at);
            at = end;
        }
        for (sum, pairs) in sums.iter_mut().zip(pairs) {
            *sum = _mm256_add_epi32(*sum, _mm256_madd_epi16(pairs, _mm256_set1_epi16(1)));
        }
    }
    sums
}
