//! Reference implementation for comparing 1-bit codes with 4-bit queries.

use crate::kernels::{Levels, RECORDS_AT_ONCE};

pub(crate) fn bit_dot(planes: &[u8], code: &[u8]) -> u32 {
    let mut sum = 0;
    for (weight, plane) in planes.chunks_exact(code.len().max(1)).enumerate() {
        let bits: u32 = plane.iter().zip(code).map(|(a, b)| (a & b).count_ones()).sum();
        sum += bits << weight;
    }
    sum
}

pub(crate) fn bit_keys(
    query: &Levels<'_>,
    records: &[u8],
    record_bytes: usize,
    rows: &[u32],
    bound: f32,
    keys: &mut [f32; RECORDS_AT_ONCE],
) -> u32 {
    one_by_one(bit_dot, query, records, record_bytes, rows, bound, keys)
}

/// Computes keys with the given inner product function.
#[inline]
pub(crate) fn one_by_one(
    bit_dot: impl Fn(&[u8], &[u8]) -> u32,
    query: &Levels<'_>,
    records: &[u8],
    record_bytes: usize,
    rows: &[u32],
    bound: f32,
    keys: &mut [f32; RECORDS_AT_ONCE],
) -> u32 {
    let mut below = 0;
    for (at, (&row, key)) in rows.iter().zip(keys).enumerate() {
        let record = &records[row as usize * record_bytes..][..record_bytes];
        let (code, floats) = record.split_at(query.planes.len() / 4);
        let float = |at: usize| f32::from_le_bytes(floats.as_chunks().0[at]);
        *key = query.key([float(0), float(1), float(2)], bit_dot(query.planes, code));
        below |= u32::from(*key < bound) << at;
    }
    below
}
