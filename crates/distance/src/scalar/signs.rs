//! Reference implementation for signs of differences and the estimates based on them.

use super::fastscan::subset_sums;
use super::transform::quantise_u8;
use crate::kernels::{Estimate, Way};

pub(crate) fn way(from: &[f32], to: &[f32], signs: &mut [u8]) -> Way {
    let mut way = Way::default();
    signs.fill(0);
    for (at, (&from, &to)) in from.iter().zip(to).enumerate() {
        let step = to - from;
        way.squared += step * step;
        way.absolute += step.abs();
        way.from_dot += from * step;
        way.signed_from += if step > 0.0 { from } else { -from };
        signs[at / 8] |= u8::from(step > 0.0) << (at % 8);
    }
    way
}

pub(crate) fn estimates(
    sums: &[u32; 32],
    adds: &[f32; 32],
    factors: &[f32; 32],
    estimate: Estimate,
    keys: &mut [f32; 32],
) -> u32 {
    let mut below = 0;
    for lane in 0..32 {
        let signs = sums[lane].cast_signed() as f32 * estimate.scale + estimate.shift;
        keys[lane] = estimate.base + adds[lane] + factors[lane] * signs;
        below |= u32::from(keys[lane] < estimate.bound) << lane;
    }
    below
}

pub(crate) fn sign_tables(values: &[f32], tables: &mut [u8]) -> f32 {
    let groups = values.as_chunks::<4>().0;
    let largest_of = |group: &[f32; 4]| {
        group.iter().map(|value| value.max(0.0)).sum::<f32>() - group.iter().sum::<f32>() / 2.0
    };
    let largest = groups.iter().map(largest_of).fold(0.0, f32::max);
    let steps = steps(largest);
    for (group, table) in groups.iter().zip(tables.as_chunks_mut::<16>().0) {
        let mut sums = [0.0; 16];
        subset_sums(group, &mut sums);
        quantise_u8(&sums.map(|sum| sum - sums[15] / 2.0), -largest, steps, table);
    }
    largest
}

/// Steps of a table's bytes for each unit of its entries.
pub(crate) fn steps(largest: f32) -> f32 {
    if largest > 0.0 { 127.0 / largest } else { 0.0 }
}
