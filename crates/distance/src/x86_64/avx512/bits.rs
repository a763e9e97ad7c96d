//! The keys of 1-bit codes with AVX-512.

use crate::kernels::{Levels, RECORDS_AT_ONCE};
use std::arch::x86_64::*;

/// Plainly: the sum of the levels whose bit is set in the code. The code's bits serve as the mask
/// for adding 64 levels.
///
/// # Safety
/// All preconditions of [`Kernels::bit_keys`] must hold.
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(super) unsafe fn bit_keys(
    query: &Levels<'_>,
    records: &[u8],
    record_bytes: usize,
    rows: &[u32],
    bound: f32,
    keys: &mut [f32; RECORDS_AT_ONCE],
) -> u32 {
    let mut codes = [records.as_ptr(); RECORDS_AT_ONCE];
    for (code, &row) in codes.iter_mut().zip(rows) {
        *code = code.wrapping_add((row as usize).wrapping_mul(record_bytes));
    }
    // SAFETY: every row has a record, and so does row 0. A record has eight bytes for every 64
    // levels.
    let sums = unsafe { sums(query.levels.as_chunks().0, &codes) };
    let mut floats = [_mm_setzero_ps(); RECORDS_AT_ONCE];
    for (floats, code) in floats.iter_mut().zip(codes) {
        // SAFETY: sixteen bytes follow the code; this load needs no alignment.
        *floats = unsafe { _mm_loadu_ps(code.add(query.levels.len() / 8).cast()) };
    }
    let near = keys_of(query, in_order(&sums), &floats);
    let below = _mm512_cmp_ps_mask::<_CMP_LT_OQ>(near, _mm512_set1_ps(bound));
    // SAFETY: there is room for sixteen floats; this store needs no alignment.
    unsafe { _mm512_storeu_ps(keys.as_mut_ptr(), near) };
    u32::from(below) & ((1 << rows.len()) - 1)
}

/// For each code, eight partial sums of the levels whose bit is set.
///
/// # Safety
/// Each pointer must be valid for eight bytes per entry of `levels`.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
unsafe fn sums(
    levels: &[[u8; 64]],
    codes: &[*const u8; RECORDS_AT_ONCE],
) -> [__m512i; RECORDS_AT_ONCE] {
    /// Number of levels, each up to 15, that are summed in one byte.
    const ADDED: usize = 16;
    let (mut sums, mut at) = ([_mm512_setzero_si512(); RECORDS_AT_ONCE], 0);
    for levels in levels.chunks(ADDED) {
        let mut bytes = [_mm512_setzero_si512(); RECORDS_AT_ONCE];
        for levels in levels {
            // SAFETY: the block holds 64 bytes; this load needs no alignment.
            let levels = unsafe { _mm512_loadu_si512(levels.as_ptr().cast()) };
            for (bytes, code) in bytes.iter_mut().zip(codes) {
                // SAFETY: guaranteed by the caller.
                let bits = unsafe { code.add(at).cast::<u64>().read_unaligned() };
                *bytes = _mm512_mask_add_epi8(*bytes, bits, *bytes, levels);
            }
            at += 8;
        }
        for (sum, bytes) in sums.iter_mut().zip(bytes) {
            *sum = _mm512_add_epi64(*sum, _mm512_sad_epu8(bytes, _mm512_setzero_si512()));
        }
    }
    sums
}

/// The sums of sixteen rows, in their order, from eight parts of each.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn in_order(sums: &[__m512i; RECORDS_AT_ONCE]) -> __m512i {
    // Sums are below 2³², so two of them can share a 64-bit word.
    let pair = |at: usize| _mm512_or_si512(sums[at], _mm512_slli_epi64::<32>(sums[at + 8]));
    let words = |at: usize| {
        let (a, b) = (pair(at), pair(at + 1));
        _mm512_add_epi32(_mm512_unpacklo_epi64(a, b), _mm512_unpackhi_epi64(a, b))
    };
    let lanes = |a, b| {
        let (even, odd) = (_mm512_shuffle_i64x2::<0x88>(a, b), _mm512_shuffle_i64x2::<0xdd>(a, b));
        _mm512_add_epi32(even, odd)
    };
    let mixed = lanes(lanes(words(0), words(2)), lanes(words(4), words(6)));
    let order = _mm512_setr_epi32(0, 2, 4, 6, 8, 10, 12, 14, 1, 3, 5, 7, 9, 11, 13, 15);
    _mm512_permutexvar_epi32(order, mixed)
}

/// [`Levels::key`] of sixteen records.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn keys_of(query: &Levels<'_>, sums: __m512i, floats: &[__m128; RECORDS_AT_ONCE]) -> __m512 {
    let fours = |at: usize| {
        let four = _mm512_castps128_ps512(floats[at]);
        let four = _mm512_insertf32x4::<1>(four, floats[at + 4]);
        let four = _mm512_insertf32x4::<2>(four, floats[at + 8]);
        _mm512_insertf32x4::<3>(four, floats[at + 12])
    };
    let [a, b, c, d] = [fours(0), fours(1), fours(2), fours(3)];
    let low =
        [_mm512_unpacklo_ps(a, b), _mm512_unpacklo_ps(c, d)].map(|pair| _mm512_castps_pd(pair));
    let high =
        [_mm512_unpackhi_ps(a, b), _mm512_unpackhi_ps(c, d)].map(|pair| _mm512_castps_pd(pair));
    let add = _mm512_castpd_ps(_mm512_unpacklo_pd(low[0], low[1]));
    let scale = _mm512_castpd_ps(_mm512_unpackhi_pd(low[0], low[1]));
    let bits = _mm512_castpd_ps(_mm512_unpacklo_pd(high[0], high[1]));
    let [step, low, base, factor] =
        [query.step, query.low, query.base, query.factor].map(|float| _mm512_set1_ps(float));
    let product =
        _mm512_add_ps(_mm512_mul_ps(step, _mm512_cvtepi32_ps(sums)), _mm512_mul_ps(low, bits));
    let product = _mm512_sub_ps(product, base);
    let key = _mm512_sub_ps(add, _mm512_mul_ps(_mm512_mul_ps(factor, scale), product));
    // NaN becomes the second operand.
    _mm512_min_ps(key, _mm512_set1_ps(f32::INFINITY))
}
