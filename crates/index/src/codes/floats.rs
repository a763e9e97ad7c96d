//! Stored vectors as floats.

use crate::Vectors;
use half::slice::{HalfBitsSliceExt, HalfFloatSliceExt};
use half::{bf16, f16};
use vicinal_distance::kernels;
use vicinal_types::{ElementType, Metric};

/// Halves converted at once.
const HALVES: usize = 64;

/// The mean of a sample of so many rows. All zeros if there are none.
pub(crate) fn mean(vectors: &Vectors, rows: u32) -> Vec<f32> {
    let kind = vectors.vector_type();
    let (mut sums, mut values) = (vec![0.0_f64; kind.dim()], vec![0.0; kind.dim()]);
    let mut count = 0.0;
    for row in sample(vectors, rows) {
        decode(kind.element(), vectors.row(row), &mut values);
        sums.iter_mut().zip(&values).for_each(|(sum, value)| *sum += f64::from(*value));
        count += 1.0;
    }
    #[expect(clippy::cast_possible_truncation, reason = "a mean of floats is one")]
    sums.into_iter().map(|sum| (sum / f64::max(count, 1.0)) as f32).collect()
}

/// Writes a stored vector's elements to `out`; a binary one has none.
pub(crate) fn decode(element: ElementType, stored: &[u8], out: &mut [f32]) {
    match element {
        ElementType::F32 => fill(out, stored.as_chunks().0, |bytes| f32::from_le_bytes(*bytes)),
        ElementType::F16 => decode_halves(stored.as_chunks().0, out),
        ElementType::Bf16 => {
            fill(out, stored.as_chunks().0, |bytes| bf16::from_le_bytes(*bytes).to_f32());
        }
        ElementType::I8 => fill(out, stored, |byte| f32::from(byte.cast_signed())),
        ElementType::U8 => fill(out, stored, |byte| f32::from(*byte)),
        ElementType::Binary => {}
    }
}

/// Writes elements as a vector stores them; integers are rounded and clamped, a
/// binary one has none.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "`as` clamps")]
pub(crate) fn encode(element: ElementType, values: &[f32], out: &mut [u8]) {
    match element {
        ElementType::F32 => put(out, values, f32::to_le_bytes),
        ElementType::F16 => encode_halves(values, out.as_chunks_mut().0),
        ElementType::Bf16 => put(out, values, |value| bf16::from_f32(value).to_le_bytes()),
        ElementType::I8 => put(out, values, |value| [(value.round() as i8).cast_unsigned()]),
        ElementType::U8 => put(out, values, |value| [value.round() as u8]),
        ElementType::Binary => {}
    }
}

/// Converts in batches, because checking CPU support for each value costs more than converting it.
fn decode_halves(stored: &[[u8; 2]], out: &mut [f32]) {
    for (stored, out) in stored.chunks(HALVES).zip(out.chunks_mut(HALVES)) {
        let (mut bits, count) = ([0; HALVES], stored.len().min(out.len()));
        bits.iter_mut().zip(stored).for_each(|(bits, stored)| *bits = u16::from_le_bytes(*stored));
        bits[..count].reinterpret_cast::<f16>().convert_to_f32_slice(&mut out[..count]);
    }
}

fn encode_halves(values: &[f32], out: &mut [[u8; 2]]) {
    for (values, out) in values.chunks(HALVES).zip(out.chunks_mut(HALVES)) {
        let mut halves = [f16::ZERO; HALVES];
        halves[..values.len()].convert_from_f32_slice(values);
        out.iter_mut().zip(halves).for_each(|(out, half)| *out = half.to_le_bytes());
    }
}

fn put<const N: usize>(out: &mut [u8], values: &[f32], bytes: impl Fn(f32) -> [u8; N]) {
    for (place, &value) in out.as_chunks_mut::<N>().0.iter_mut().zip(values) {
        *place = bytes(value);
    }
}

fn fill<T>(out: &mut [f32], stored: &[T], value: impl Fn(&T) -> f32) {
    for (out, stored) in out.iter_mut().zip(stored) {
        *out = value(stored);
    }
}

/// About `count` rows, evenly spread over all.
pub(crate) fn sample(vectors: &Vectors, count: u32) -> impl Iterator<Item = u32> + use<> {
    let step = (vectors.len() / count.max(1)).max(1);
    (0..vectors.len()).step_by(step as usize)
}

/// The lengths of about `count` rows, ascending.
pub(crate) fn lengths(vectors: &Vectors, count: u32) -> Vec<f32> {
    let kind = vectors.vector_type();
    let mut values = vec![0.0; kind.dim()];
    let length = |row| {
        decode(kind.element(), vectors.row(row), &mut values);
        kernels().dot_f32(&values, &values).sqrt()
    };
    let mut lengths: Vec<f32> = sample(vectors, count).map(length).collect();
    lengths.sort_unstable_by(f32::total_cmp);
    lengths
}

/// Whether distances put the rows in the same order as their metric does. They do, except under
/// inner product where lengths differ by more than a hundredth.
pub(crate) fn orders_by_distance(vectors: &Vectors) -> bool {
    const SAMPLE_ROWS: u32 = 4_096;
    if vectors.vector_type().metric() != Metric::InnerProduct {
        return true;
    }
    let lengths = lengths(vectors, SAMPLE_ROWS);
    lengths.first().zip(lengths.last()).is_none_or(|(least, most)| *least >= 0.99 * most)
}
