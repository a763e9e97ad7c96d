//! Sorted insertion and selection of the smallest numbers with AVX2.
//!
//! Numbers move up four at a time while the lowest of the four is above the new one. The last
//! four places are written by minimum and maximum, without a branch. A masked store would do the
//! same, but takes AMD's CPUs before Zen 4 many times as long.

use crate::kernels::{SORTED_LEN, SOUGHT_MAX, Sought};
use std::arch::x86_64::*;

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn insert_sorted(numbers: &mut [u64], number: u64) -> usize {
    let mut end = numbers.len() - 1;
    while let Some(five) = numbers[..=end].last_chunk_mut::<5>() {
        let [a, b, c, d, _] = *five;
        if a <= number {
            five[1..].copy_from_slice(&[
                b.min(number),
                c.min(number).max(b),
                d.min(number).max(c),
                number.max(d),
            ]);
            return end
                - usize::from(b > number)
                - usize::from(c > number)
                - usize::from(d > number);
        }
        five.copy_within(..4, 1);
        end -= 4;
    }
    crate::scalar::order::insert_sorted(&mut numbers[..=end], number)
}

/// Eight keys at a time. The top bits of the comparison become the bits of the word. The last
/// eight may overlap with those before.
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn at_most(keys: &[f32], bound: f32, words: &mut [u64]) {
    let bounds = _mm256_set1_ps(bound);
    for (keys, word) in keys.chunks(64).zip(words) {
        let eight = |first: usize| {
            let keys = &keys[first..][..8];
            // SAFETY: the slice holds eight floats; this load needs no alignment.
            let keys = unsafe { _mm256_loadu_ps(keys.as_ptr()) };
            let mask = _mm256_movemask_ps(_mm256_cmp_ps::<_CMP_LE_OQ>(keys, bounds));
            u64::from(mask.cast_unsigned()) << first
        };
        match keys.len().checked_sub(8) {
            Some(last) => *word = (0..last).step_by(8).fold(eight(last), |all, at| all | eight(at)),
            None => crate::scalar::order::at_most(keys, bound, std::slice::from_mut(word)),
        }
    }
}

/// The last four numbers may overlap with those before. AVX2 compares only signed numbers.
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn least_from(numbers: &[u64], floor: u64) -> u64 {
    let Some(last) = numbers.last_chunk::<4>() else {
        return crate::scalar::order::least_from(numbers, floor);
    };
    let shift = _mm256_set1_epi64x((floor ^ 1 << 63).cast_signed());
    // SAFETY: the array holds four numbers; this load needs no alignment.
    let load = |four: &[u64; 4]| unsafe { _mm256_loadu_si256(four.as_ptr().cast()) };
    let rises = |four| _mm256_sub_epi64(load(four), shift);
    let lesser = |a, b| _mm256_blendv_epi8(a, b, _mm256_cmpgt_epi64(a, b));
    let (pairs, single) = numbers.as_chunks::<4>().0.as_chunks::<2>();
    let mut even = rises(last);
    let mut odd = rises(single.first().unwrap_or(last));
    for [first, second] in pairs {
        even = lesser(even, rises(first));
        odd = lesser(odd, rises(second));
    }
    let least = lesser(even, odd);
    let least = lesser(least, _mm256_permute4x64_epi64::<0b01_00_11_10>(least));
    let least = _mm256_extract_epi64::<0>(least).min(_mm256_extract_epi64::<1>(least));
    (least.cast_unsigned() ^ 1 << 63).saturating_add(floor)
}

/// One comparison with the last of each sixteen numbers finds their group, and two more the place in it.
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(crate) fn find_sorted(
    sorted: &[u32; SORTED_LEN],
    wanted: &[u32],
    places: &mut [u8; SOUGHT_MAX],
) -> Sought {
    // SAFETY: the array holds eight numbers; this load needs no alignment.
    let load = |eight: &[u32; 8]| unsafe { _mm256_loadu_si256(eight.as_ptr().cast()) };
    let equal = |a, b| _mm256_movemask_ps(_mm256_castsi256_ps(_mm256_cmpeq_epi32(a, b)));
    let groups = sorted.as_chunks::<8>().0.as_chunks::<2>().0;
    let last = |group: usize| groups[group][1][7].cast_signed();
    let lasts =
        _mm256_setr_epi32(last(0), last(1), last(2), last(3), last(4), last(5), last(6), last(7));
    let mut sought = Sought::default();
    for (place, number) in places.iter_mut().zip(wanted) {
        let number = _mm256_set1_epi32(number.cast_signed());
        let not_before = equal(_mm256_max_epu32(lasts, number), lasts);
        if not_before == 0 {
            break;
        }
        let group = not_before.trailing_zeros() as usize % 8;
        let [low, high] = &groups[group];
        let there = equal(load(low), number) | equal(load(high), number) << 8;
        *place = (16 * group + (there | 1 << 15).trailing_zeros() as usize).to_le_bytes()[0];
        sought.found |= u64::from(there != 0) << sought.count;
        sought.count += 1;
    }
    sought
}
