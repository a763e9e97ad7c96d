//! Sorted insertion and selection of the smallest numbers with AVX-512.
//!
//! Plainly: starting at the end, every number above the new one moves up one place. Tricks: (1)
//! eight at a time, (2) the comparison's mask is also the store's mask, so one pass finds the
//! position and makes room.

use std::arch::x86_64::*;

#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(crate) fn insert_sorted(numbers: &mut [u64], number: u64) -> usize {
    let new = _mm512_set1_epi64(number.cast_signed());
    let mut end = numbers.len() - 1;
    while end >= 8 {
        let start = end - 8;
        // SAFETY: eight numbers lie before `end`, which is below the length.
        let above = unsafe {
            let block = _mm512_loadu_si512(numbers.as_ptr().add(start).cast());
            let above = _mm512_cmpgt_epu64_mask(block, new);
            // The numbers ascend, so the larger ones move to positions up to `end`.
            _mm512_mask_storeu_epi64(numbers.as_mut_ptr().add(start + 1).cast(), above, block);
            above
        };
        if above != 0xff {
            let at = end - above.count_ones() as usize;
            numbers[at] = number;
            return at;
        }
        end = start;
    }
    #[expect(clippy::cast_possible_truncation, reason = "fewer than eight lanes")]
    let mask = ((1_u16 << end) - 1) as __mmask8;
    // SAFETY: the masks select only the first `end` numbers and the position after each. Those
    // positions exist because `end` is below the length.
    let above = unsafe {
        let block = _mm512_maskz_loadu_epi64(mask, numbers.as_ptr().cast());
        let above = _mm512_mask_cmpgt_epu64_mask(mask, block, new);
        _mm512_mask_storeu_epi64(numbers.as_mut_ptr().add(1).cast(), above, block);
        above
    };
    let at = end - above.count_ones() as usize;
    numbers[at] = number;
    at
}

/// Sixteen keys at a time; a comparison's mask is a quarter of the word.
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(crate) fn at_most(keys: &[f32], bound: f32, words: &mut [u64]) {
    let (blocks, rest) = keys.as_chunks::<64>();
    let (words, last) = words.split_at_mut(blocks.len());
    let bounds = _mm512_set1_ps(bound);
    for (block, word) in blocks.iter().zip(words) {
        *word = 0;
        for (at, keys) in block.as_chunks::<16>().0.iter().enumerate() {
            // SAFETY: the array holds sixteen floats; this load needs no alignment.
            let keys = unsafe { _mm512_loadu_ps(keys.as_ptr()) };
            let mask = _mm512_cmp_ps_mask::<_CMP_LE_OQ>(keys, bounds);
            *word |= u64::from(mask) << (16 * at);
        }
    }
    crate::scalar::order::at_most(rest, bound, last);
}

/// Thirty-two numbers at a time, under masks. So the lengths up to that take the same branches.
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(crate) fn least_from(numbers: &[u64], floor: u64) -> u64 {
    let floors = _mm512_set1_epi64(floor.cast_signed());
    let mut least = [_mm512_set1_epi64(-1); 2];
    for some in numbers.chunks(32) {
        let there = (u32::MAX >> (32 - some.len())).to_le_bytes();
        for (at, there) in there.into_iter().enumerate() {
            let eight = some.as_ptr().wrapping_add(8 * at);
            // SAFETY: the mask lets through only numbers of the slice.
            let eight = unsafe { _mm512_maskz_loadu_epi64(there, eight.cast()) };
            let counts = _mm512_mask_cmpge_epu64_mask(there, eight, floors);
            least[at % 2] = _mm512_mask_min_epu64(least[at % 2], counts, least[at % 2], eight);
        }
    }
    _mm512_reduce_min_epu64(_mm512_min_epu64(least[0], least[1]))
}
