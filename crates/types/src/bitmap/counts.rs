//! Counts the bits of many words.
//!
//! The first x86-64 has no instruction for that, so a portable build takes a dozen for each word. These loops
//! are therefore compiled for later CPUs too.

use super::{Bitmap, Density, RUN_WORDS};
use multiversion::multiversion;

/// The words that tell how a large set is packed.
const SAMPLE_WORDS: usize = 1_024;

#[inline(always)]
fn sum(words: impl Iterator<Item = u64>) -> usize {
    // The sum cannot overflow, and a check would keep the loop from being vectorised.
    words.fold(0, |count, word| count.wrapping_add(word.count_ones() as usize))
}

#[multiversion(targets("x86_64+avx2+popcnt"))]
pub(super) fn all(words: &[u64]) -> usize {
    sum(words.iter().copied())
}

/// The bits that `others` lack.
#[multiversion(targets("x86_64+avx2+popcnt"))]
pub(super) fn outside(words: &[u64], others: &[u64]) -> usize {
    sum(words.iter().zip(others).map(|(word, other)| word & !other))
}

/// None if they are more than `most`.
#[multiversion(targets("x86_64+avx2+popcnt"))]
pub(super) fn up_to(words: &[u64], most: usize) -> Option<usize> {
    let mut count = 0;
    for (_, run) in Bitmap::runs(words) {
        count += sum(run.iter().copied());
        if count > most {
            return None;
        }
    }
    Some(count)
}

#[inline(always)]
fn add(density: &mut Density, word: u64) {
    let count = word.count_ones();
    let is_dense = count >= Density::DENSE;
    density.count += u64::from(count);
    density.blocks += u64::from(is_dense);
    density.alone += u64::from(count) * u64::from(!is_dense);
}

#[multiversion(targets("x86_64+avx2+popcnt"))]
pub(super) fn density(words: &[u64]) -> Density {
    let step = words.len().div_ceil(SAMPLE_WORDS).max(1);
    let few = if step == 1 { u64::MAX } else { (SAMPLE_WORDS / RUN_WORDS) as u64 };
    let mut exact = Density::default();
    for (_, run) in Bitmap::runs(words) {
        for word in run {
            add(&mut exact, *word);
        }
        if exact.count > few {
            break;
        }
    }
    if exact.count <= few {
        return exact;
    }
    let mut sample = Density::default();
    for word in words.iter().step_by(step) {
        add(&mut sample, *word);
    }
    let is_sparse = sample.count < few;
    let count = is_sparse.then(|| up_to(words, usize::MAX)).flatten();
    let count = count.unwrap_or_else(|| all(words)) as u64;
    let dense = (count * (sample.count - sample.alone)).checked_div(sample.count).unwrap_or(0);
    Density { count, blocks: (sample.blocks * step as u64).min(dense), alone: count - dense }
}
