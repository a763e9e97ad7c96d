//! The keys of packed codes, four at a time. The tables differ only in how they multiply.

use crate::kernels::packed::{PACKED_TERMS_BYTES, PackedCodes, PackedQuery};
use std::arch::x86_64::*;

/// Takes one view and at least four codes. The last four may overlap with those before. `products`
/// gets the levels of four codes, and the values.
#[inline(always)]
pub(super) fn keys(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
    products: impl Fn([&[u8]; 4], &[u8]) -> __m128i,
) {
    let (bytes, view) = (codes.bits.bytes(query.dim), query.views[0]);
    let mut ahead = codes.ahead.chunks(codes.ahead.len().div_ceil(at.len().div_ceil(4)).max(1));
    for start in (0..at.len()).step_by(4) {
        crate::prefetch_each(codes.bytes, codes.stride, ahead.next().unwrap_or(&[]));
        let start = start.min(at.len().wrapping_sub(4));
        let (mut levels, mut terms) = ([&[][..]; 4], [0; 4]);
        for (one, &at) in at[start..][..4].iter().enumerate() {
            let code = &codes.bytes[(at as usize).wrapping_mul(codes.stride)..]
                [..bytes + PACKED_TERMS_BYTES];
            let (own, last) = code.split_last_chunk().expect("two floats follow the levels");
            (levels[one], terms[one]) = (own, i64::from_le_bytes(*last));
        }
        let (sum, keys) = (products(levels, query.values), &mut keys[start..][..4]);
        // SAFETY: every x86-64 has these instructions. The slice holds four floats, and the store
        // needs no alignment.
        unsafe {
            let all = |value| _mm_set1_ps(value);
            let product =
                _mm_mul_ps(_mm_sub_ps(_mm_cvtepi32_ps(sum), all(view.middle)), all(view.step));
            let low = _mm_castsi128_ps(_mm_set_epi64x(terms[1], terms[0]));
            let high = _mm_castsi128_ps(_mm_set_epi64x(terms[3], terms[2]));
            let (add, factor) =
                (_mm_shuffle_ps::<0x88>(low, high), _mm_shuffle_ps::<0xdd>(low, high));
            let key = _mm_add_ps(all(view.base), _mm_mul_ps(all(query.stretch), add));
            // The minimum of NaN and a number is the second.
            let key = _mm_min_ps(_mm_add_ps(key, _mm_mul_ps(factor, product)), all(f32::INFINITY));
            _mm_storeu_ps(keys.as_mut_ptr(), key);
        }
    }
}
