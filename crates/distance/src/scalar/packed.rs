//! Reference implementation for packed codes. NEON uses it too: the compiler vectorises its loop.

use crate::kernels::packed::{PackedCodes, PackedQuery, keys_by_bits, level_max};

pub(crate) fn packed_keys(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
) {
    keys_by_bits!(product, query, codes, at, keys);
}

fn product<const BITS: usize>(levels: &[u8], values: &[u8]) -> i32 {
    let field = |field: usize| {
        let both = levels.iter().zip(&values[field * levels.len()..]);
        both.fold(0_i32, |sum, (byte, value)| {
            let level = byte >> (field * BITS) & level_max(BITS);
            // No sum overflows, and a check would keep the loop from being vectorised.
            sum.wrapping_add(i32::from(level).wrapping_mul(value.cast_signed().into()))
        })
    };
    (0..8 / BITS).map(field).sum()
}
