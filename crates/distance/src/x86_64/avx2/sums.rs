//! The sums of sparse vectors with AVX2.
//!
//! Plainly: `sums[place] += weight * value`. Tricks: (1) two sums share each conversion and
//! multiply-add. Four were slower. (2) The bytes further on are prefetched, since a query has more
//! lists than the CPU follows by itself.

use std::arch::x86_64::*;

use crate::kernels::{SUMS_AT_ONCE, WINDOW_SUMS};

/// Two blocks of postings. One was too near, and four gained nothing.
const AHEAD_BYTES: usize = 2 * 769;

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn add_products(
    sums: &mut [f64; WINDOW_SUMS],
    places: &[[u8; 2]],
    values: &[[u8; 4]],
    weight: f32,
) {
    let ((places, last_places), (values, last_values)) =
        (places.as_chunks::<8>(), values.as_chunks::<8>());
    let (weights, first) = (_mm_set1_pd(weight.into()), sums.as_mut_ptr());
    for (places, values) in places.iter().zip(values) {
        _mm_prefetch::<_MM_HINT_T0>(values.as_ptr().cast::<i8>().wrapping_add(AHEAD_BYTES));
        _mm_prefetch::<_MM_HINT_T0>(places.as_ptr().cast::<i8>().wrapping_add(AHEAD_BYTES));
        for (places, values) in places.as_chunks::<2>().0.iter().zip(values.as_chunks::<2>().0) {
            let [a, b] = places.map(|at| usize::from(u16::from_le_bytes(at)) % WINDOW_SUMS);
            // SAFETY: both places are within the window. The values have the eight bytes that are
            // loaded, which needs no alignment.
            unsafe {
                let (a, b) = (first.add(a), first.add(b));
                let values = _mm_cvtps_pd(_mm_castsi128_ps(_mm_loadu_si64(values.as_ptr().cast())));
                let new = _mm_fmadd_pd(values, weights, _mm_loadh_pd(_mm_load_sd(a), b));
                _mm_storel_pd(a, new);
                _mm_storeh_pd(b, new);
            }
        }
    }
    crate::scalar::sums::add_products(sums, last_places, last_values, weight);
}

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn clear_below(groups: &mut [[f64; SUMS_AT_ONCE]], bound: f64) -> usize {
    let bounds = _mm256_set1_pd(bound);
    for (at, group) in groups.iter_mut().enumerate() {
        // SAFETY: the array holds four floats; this load needs no alignment.
        let four = |at: usize| unsafe { _mm256_loadu_pd(group.as_chunks::<4>().0[at].as_ptr()) };
        let eight = |at: usize| _mm256_max_pd(four(2 * at), four(2 * at + 1));
        let sixteen = |at: usize| _mm256_max_pd(eight(2 * at), eight(2 * at + 1));
        let most = _mm256_max_pd(sixteen(0), sixteen(1));
        if _mm256_movemask_pd(_mm256_cmp_pd::<_CMP_GE_OQ>(most, bounds)) != 0 {
            return at;
        }
        *group = [-0.0; _];
    }
    groups.len()
}
