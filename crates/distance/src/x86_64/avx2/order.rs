//! Sorted insertion and selection of the smallest numbers with AVX2.
//!
//! Numbers move up four at a time while the lowest of the four is above the new one. The last
//! four places are written by minimum and maximum, without a branch. A masked store would do the
//! same, but takes AMD's CPUs before Zen 4 many times as long.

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
