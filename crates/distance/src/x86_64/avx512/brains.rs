//! The inner product and the cosine of bfloat16 by the instruction made for it, VDPBF16PS.
//!
//! The instruction multiplies 32 pairs at once and adds neighbours, while widening handles 16. It
//! flushes inputs and products of magnitude below 1.2e-38 to zero, which is less than the rounding
//! error of any sum that matters. Squared distances keep their kernel, because there is no matching
//! subtraction. Zen 4 and Cooper Lake have the instruction; Ice Lake does not.

use super::{TABLE, first, kernel, tiles};
use crate::kernels::{Isa, Kernel, Kernels, ROWS_AHEAD};
use crate::prefetch::prefetch;
use crate::scalar::cosine;
use std::arch::x86_64::*;

/// The AVX-512 table with the bfloat16 inner product and cosine replaced.
pub(crate) static KERNELS: Kernels = Kernels {
    isa: Isa::Avx512Bf16,
    dot_bf16: kernel!(
        "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq,avx512bf16",
        dot_bf16,
        Some(&tiles::DOT_BF16)
    ),
    cosine_bf16: kernel!(
        "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq,avx512bf16",
        cosine_bf16,
        None
    ),
    ..TABLE
};

const BYTES: usize = 64;

pub(crate) fn is_detected() -> bool {
    super::is_detected() && is_x86_feature_detected!("avx512bf16")
}

#[inline]
#[target_feature(
    enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq,avx512bf16"
)]
fn dot_bf16(a: &[u8], b: &[u8]) -> f32 {
    let ((a, a_tail), (b, b_tail)) = (a.as_chunks::<BYTES>(), b.as_chunks::<BYTES>());
    let ((a_quads, a_rest), (b_quads, b_rest)) = (a.as_chunks::<4>(), b.as_chunks::<4>());
    let mut sums = [_mm512_setzero_ps(); 4];
    let step = |sum, a: &[u8; BYTES], b: &[u8; BYTES]| {
        _mm512_dpbf16_ps(sum, load(a, __mmask32::MAX), load(b, __mmask32::MAX))
    };
    for (a, b) in a_quads.iter().zip(b_quads) {
        for lane in 0..4 {
            sums[lane] = step(sums[lane], &a[lane], &b[lane]);
        }
    }
    for (a, b) in a_rest.iter().zip(b_rest) {
        sums[0] = step(sums[0], a, b);
    }
    if !a_tail.is_empty() {
        #[expect(clippy::cast_possible_truncation, reason = "a tail has fewer than 32 elements")]
        let mask = first(a_tail.len() / 2) as __mmask32;
        sums[1] = _mm512_dpbf16_ps(sums[1], load(a_tail, mask), load(b_tail, mask));
    }
    _mm512_reduce_add_ps(_mm512_add_ps(
        _mm512_add_ps(sums[0], sums[1]),
        _mm512_add_ps(sums[2], sums[3]),
    ))
}

/// The sums of a[i] · b[i], a[i]² and b[i]², two of each at once.
#[inline]
#[target_feature(
    enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq,avx512bf16"
)]
fn cosine_bf16(a: &[u8], b: &[u8]) -> f32 {
    let ((a, a_tail), (b, b_tail)) = (a.as_chunks::<BYTES>(), b.as_chunks::<BYTES>());
    let ((a_pairs, a_rest), (b_pairs, b_rest)) = (a.as_chunks::<2>(), b.as_chunks::<2>());
    let mut sums = [[_mm512_setzero_ps(); 3]; 2];
    let step = |[between, of_a, of_b]: [__m512; 3], a: &[u8], b: &[u8], mask| {
        let (a, b) = (load(a, mask), load(b, mask));
        [
            _mm512_dpbf16_ps(between, a, b),
            _mm512_dpbf16_ps(of_a, a, a),
            _mm512_dpbf16_ps(of_b, b, b),
        ]
    };
    for (a, b) in a_pairs.iter().zip(b_pairs) {
        for lane in 0..2 {
            sums[lane] = step(sums[lane], &a[lane], &b[lane], __mmask32::MAX);
        }
    }
    for (a, b) in a_rest.iter().zip(b_rest) {
        sums[0] = step(sums[0], a, b, __mmask32::MAX);
    }
    if !a_tail.is_empty() {
        #[expect(clippy::cast_possible_truncation, reason = "a tail has fewer than 32 elements")]
        let mask = first(a_tail.len() / 2) as __mmask32;
        sums[1] = step(sums[1], a_tail, b_tail, mask);
    }
    let sum = |at: usize| _mm512_reduce_add_ps(_mm512_add_ps(sums[0][at], sums[1][at]));
    cosine::of([sum(0), sum(1), sum(2)])
}

/// The elements of a block that the mask names.
#[inline]
#[target_feature(
    enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni,avx512vpopcntdq,avx512bf16"
)]
fn load(block: &[u8], mask: __mmask32) -> __m512bh {
    debug_assert!(block.len() / 2 >= 32 - mask.leading_zeros() as usize);
    // SAFETY: callers name no more elements than the block has; this load needs no
    // alignment.
    let words = unsafe { _mm512_maskz_loadu_epi16(mask, block.as_ptr().cast()) };
    // SAFETY: both are 512 bits, and any bits are bfloat16.
    unsafe { std::mem::transmute::<__m512i, __m512bh>(words) }
}
