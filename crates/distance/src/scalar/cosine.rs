//! The cosine of vectors of 16-bit elements.
//!
//! These vectors are normalised to length 1 and then rounded. Rounding changes their lengths enough
//! that the inner product alone would order them wrongly. 32-bit elements keep their length.

use super::elements;
use half::{bf16, f16};

/// The inner products of a with b, a with a and b with b. All are summed in the same order, so they
/// are equal when a equals b.
pub(crate) type Products = [f32; 3];

pub(crate) fn of([between, a, b]: Products) -> f32 {
    between / (a * b).sqrt()
}

fn products<const BYTES: usize>(
    a: &[u8],
    b: &[u8],
    widen: impl Fn([u8; BYTES]) -> f32,
) -> Products {
    elements(a, b).fold([0.0; 3], |[between, of_a, of_b], (a, b)| {
        let (a, b) = (widen(a), widen(b));
        [between + a * b, of_a + a * a, of_b + b * b]
    })
}

pub(crate) fn products_f16(a: &[u8], b: &[u8]) -> Products {
    products(a, b, |bytes| f16::from_le_bytes(bytes).to_f32())
}

pub(crate) fn products_bf16(a: &[u8], b: &[u8]) -> Products {
    products(a, b, |bytes| bf16::from_le_bytes(bytes).to_f32())
}

pub(crate) fn cosine_f16(a: &[u8], b: &[u8]) -> f32 {
    of(products_f16(a, b))
}

pub(crate) fn cosine_bf16(a: &[u8], b: &[u8]) -> f32 {
    of(products_bf16(a, b))
}
