//! Reference implementation of the sums of sparse vectors.

use crate::kernels::{SUMS_AT_ONCE, WINDOW_SUMS};

#[inline]
pub(crate) fn add_products(
    sums: &mut [f64; WINDOW_SUMS],
    places: &[[u8; 2]],
    values: &[[u8; 4]],
    weight: f32,
) {
    for (place, value) in places.iter().zip(values) {
        sums[usize::from(u16::from_le_bytes(*place)) % WINDOW_SUMS] +=
            f64::from(weight) * f64::from(f32::from_le_bytes(*value));
    }
}

pub(crate) fn clear_below(groups: &mut [[f64; SUMS_AT_ONCE]], bound: f64) -> usize {
    for (at, group) in groups.iter_mut().enumerate() {
        // It takes no branch within a group, so the compiler can use SIMD.
        if group.iter().fold(false, |is_high, sum| is_high | (*sum >= bound)) {
            return at;
        }
        *group = [-0.0; _];
    }
    groups.len()
}
