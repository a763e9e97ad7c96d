//! Distances of vectors of bytes with AVX2. Graphs are built from such vectors.
//!
//! Plainly: sum += (a[i] - b[i])², or sum += a[i] · b[i]. Tricks: (1) Sixteen bytes are widened to 16 bits,
//! and one instruction multiplies them and adds pairs. (2) Widening is the slowest step, so four rows share
//! that of the query. They also share the adding of lanes. (3) The tail is summed byte by byte.

use super::{load_bytes, total, totals};
use crate::kernels::Kernel;
use crate::x86_64::byte_rows::kernel_of_fours;
use std::arch::x86_64::*;

/// The squared distances or the products of a query and some rows, each still spread over the lanes.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn sums<const L2: bool, const SIGNED: bool, const ROWS: usize>(
    query: &[u8],
    rows: [&[u8]; ROWS],
) -> [__m256i; ROWS] {
    assert!(rows.iter().all(|row| row.len() == query.len()), "vectors have one length");
    let widened = |block: &[u8; 16]| {
        let bytes = load_bytes(block);
        if SIGNED { _mm256_cvtepi8_epi16(bytes) } else { _mm256_cvtepu8_epi16(bytes) }
    };
    let (blocks, tail) = query.as_chunks::<16>();
    let mut sums = [_mm256_setzero_si256(); ROWS];
    for (at, block) in blocks.iter().enumerate() {
        let a = widened(block);
        for (sum, row) in sums.iter_mut().zip(rows) {
            // SAFETY: the row is as long as the query, which has this block.
            let b = widened(unsafe { row.as_chunks().0.get_unchecked(at) });
            let [a, b] = if L2 { [_mm256_sub_epi16(a, b); 2] } else { [a, b] };
            *sum = _mm256_add_epi32(*sum, _mm256_madd_epi16(a, b));
        }
    }
    if !tail.is_empty() {
        for (sum, row) in sums.iter_mut().zip(rows) {
            let rest = tail_sum::<L2, SIGNED>(tail, row.as_chunks::<16>().1);
            *sum = _mm256_add_epi32(*sum, _mm256_zextsi128_si256(_mm_cvtsi32_si128(rest)));
        }
    }
    sums
}

#[inline]
fn tail_sum<const L2: bool, const SIGNED: bool>(a: &[u8], b: &[u8]) -> i32 {
    let value = |byte: &u8| if SIGNED { i32::from(byte.cast_signed()) } else { i32::from(*byte) };
    let pairs = a.iter().map(value).zip(b.iter().map(value));
    pairs.map(|(a, b)| if L2 { (a - b).pow(2) } else { a * b }).sum()
}

#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn pair<const L2: bool, const SIGNED: bool>(a: &[u8], b: &[u8]) -> f32 {
    total(sums::<L2, SIGNED, 1>(a, [b])[0]) as f32
}

pub(super) const L2_I8: Kernel = kernel_of_fours!("avx2,fma,f16c,popcnt", true, true, sums, |_| 0);
pub(super) const DOT_I8: Kernel =
    kernel_of_fours!("avx2,fma,f16c,popcnt", false, true, sums, |_| 0);
pub(super) const L2_U8: Kernel = kernel_of_fours!("avx2,fma,f16c,popcnt", true, false, sums, |_| 0);
pub(super) const DOT_U8: Kernel =
    kernel_of_fours!("avx2,fma,f16c,popcnt", false, false, sums, |_| 0);
