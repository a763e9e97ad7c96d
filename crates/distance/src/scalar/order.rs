//! Reference implementation of sorted insertion and of selecting the smallest numbers.

use crate::kernels::{SORTED_LEN, SOUGHT_MAX, Sought};

pub(crate) fn insert_sorted(numbers: &mut [u64], number: u64) -> usize {
    let mut at = numbers.len() - 1;
    while at > 0 && numbers[at - 1] > number {
        numbers[at] = numbers[at - 1];
        at -= 1;
    }
    numbers[at] = number;
    at
}

pub(crate) fn at_most(keys: &[f32], bound: f32, words: &mut [u64]) {
    for (keys, word) in keys.chunks(64).zip(words) {
        let bits = keys.iter().enumerate();
        *word = bits.fold(0, |word, (lane, key)| word | u64::from(*key <= bound) << lane);
    }
}

/// Less `floor`, the numbers below it wrap around to above all others.
#[inline(always)]
pub(crate) fn least_from(numbers: &[u64], floor: u64) -> u64 {
    let rises = numbers.iter().map(|number| number.wrapping_sub(floor));
    rises.fold(u64::MAX - floor, u64::min) + floor
}

/// The searches take no branch, so they overlap.
pub(crate) fn find_sorted(
    sorted: &[u32; SORTED_LEN],
    wanted: &[u32],
    places: &mut [u8; SOUGHT_MAX],
) -> Sought {
    let mut sought = Sought::default();
    let within = wanted.iter().take_while(|number| **number <= sorted[SORTED_LEN - 1]);
    for (place, number) in places.iter_mut().zip(within) {
        let is_before = |at: usize| usize::from(sorted[at % SORTED_LEN] < *number);
        let mut at = 0;
        for step in [32, 8, 2] {
            at += step * (1..4).map(|part| is_before(at + part * step - 1)).sum::<usize>();
        }
        at += is_before(at);
        *place = at.to_le_bytes()[0];
        sought.found |= u64::from(sorted[at % SORTED_LEN] == *number) << sought.count;
        sought.count += 1;
    }
    sought
}
