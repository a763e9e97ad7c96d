//! Cosine vectors in a form that is stored with the same bits when it is written again.
//!
//! A cosine column stores a rounded unit vector and a length. Their product often has a slightly
//! different length, so each export and import would move it. The vector that was first written
//! shows that a better one exists. We find one by moving elements within their rounding until the
//! length is right.

use super::widen;
use half::{bf16, f16};
use std::cmp::Ordering;
use vicinal_types::{ElementType, VectorType};

/// One pass is usually enough. The smallest step of a dominant element can overshoot. The next
/// pass then corrects that with the other elements, or takes the step back.
const PASSES_MAX: usize = 4;

/// Packed f32 vectors from which [`encode`](super::encode) makes these unit vectors and lengths.
/// Vectors of subnormal length may still differ by their rounding.
pub(crate) fn originals(kind: VectorType, units: &[u8], norms: &[f32]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(norms.len() * kind.dim() * size_of::<f32>());
    for (unit, norm) in units.chunks_exact(kind.row_bytes()).zip(norms) {
        let vector = original(kind.element(), &widen(kind.element(), unit), *norm);
        bytes.extend(vector.iter().flat_map(|x| x.to_le_bytes()));
    }
    bytes
}

fn original(element: ElementType, unit: &[f32], norm: f32) -> Vec<f32> {
    // How a float is rounded for storage, and how many of its low bits that loses.
    let (round, lost_bits): (fn(f32) -> f32, u32) = match element {
        ElementType::F16 => (|x| f16::from_f32(x).to_f32(), 13),
        ElementType::Bf16 => (|x| bf16::from_f32(x).to_f32(), 16),
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => (|x| x, 0),
    };
    let square = |x: f32| f64::from(x) * f64::from(x);
    #[expect(clippy::cast_possible_truncation, reason = "lengths are stored as f32")]
    let compare = |sum: f64| (sum.sqrt() as f32).total_cmp(&norm);
    let mut vector: Vec<f32> = unit.iter().map(|x| x * norm).collect();
    let mut sum: f64 = vector.iter().map(|x| square(*x)).sum();
    for at in (0..PASSES_MAX).flat_map(|_| 0..unit.len()).filter(|at| unit[*at] != 0.0) {
        let error = compare(sum);
        if error == Ordering::Equal {
            break;
        }
        for shift in (0..=lost_bits).rev() {
            // The bits of a float grow with its magnitude.
            let step = if error == Ordering::Less { 1 << shift } else { -(1 << shift) };
            let moved = f32::from_bits(vector[at].to_bits().wrapping_add_signed(step));
            let moved_sum = sum - square(vector[at]) + square(moved);
            let is_wanted =
                compare(sum) == error && (shift == 0 || compare(moved_sum) != error.reverse());
            if is_wanted && round(moved / norm).to_bits() == unit[at].to_bits() {
                (vector[at], sum) = (moved, moved_sum);
            }
        }
    }
    vector
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::vectors::encode;
    use vicinal_types::{Metric, VectorInput};
    use xxhash_rust::xxh3::xxh3_64;

    #[test]
    fn an_original_is_stored_with_the_same_bits_again() {
        // Small whole numbers, numbers of one size, and numbers of very different sizes.
        let shapes: [fn(f32) -> f32; 4] =
            [|x| (x * 9.0).round() + 0.5, |x| x, |x| x.powi(5) * 1e20, |x| x * 1e-25];
        let draw = |at: usize| (xxh3_64(&at.to_le_bytes()) >> 40) as f32 / 8_388_608.0 - 1.0;
        for element in [ElementType::F32, ElementType::F16, ElementType::Bf16] {
            for (dim, shape) in
                [1, 2, 3, 8, 100, 768].into_iter().flat_map(|dim| shapes.map(|shape| (dim, shape)))
            {
                let kind = VectorType::new(dim, element, Metric::Cosine).expect("a right type");
                let rows = 40_000 / kind.dim();
                let input =
                    VectorInput::Floats((0..rows * kind.dim()).map(draw).map(shape).collect());
                let first = encode("v", kind, rows, &input).expect("right vectors");
                let bytes = originals(kind, &first.bytes, first.norms.as_ref().expect("lengths"));
                let input = VectorInput::Packed { element: ElementType::F32, bytes: bytes.into() };
                let second = encode("v", kind, rows, &input).expect("right vectors");
                assert!(first.norms == second.norms, "lengths of {element} × {dim}");
                assert!(first.bytes == second.bytes, "directions of {element} × {dim}");
            }
        }
    }
}
