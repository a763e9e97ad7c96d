//! Comparing 1-bit codes with queries of 4 bits with AVX2.
//!
//! Plainly: the sum of 2^b · |code ∧ plane b|. Each nibble of code ∧ plane indexes a table of
//! sixteen bytes, which holds its bit count times the plane's weight. Eight rows are finished at a
//! time.

use crate::kernels::{Levels, RECORDS_AT_ONCE};
use std::arch::x86_64::*;

#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(super) fn bit_dot(planes: &[u8], code: &[u8]) -> u32 {
    let plane = |weight: usize| &planes[weight * code.len()..][..code.len()];
    let sum =
        |weight| super::codes::bits(plane(weight), code, |plane, code| plane & code) << weight;
    sum(0) + sum(1) + sum(2) + sum(3)
}

/// Rows whose keys are computed at once.
const ROWS: usize = 8;

#[target_feature(enable = "avx2,fma,f16c,popcnt")]
pub(super) fn bit_keys(
    query: &Levels<'_>,
    records: &[u8],
    record_bytes: usize,
    rows: &[u32],
    bound: f32,
    keys: &mut [f32; RECORDS_AT_ONCE],
) -> u32 {
    let mut below = 0;
    for (first, keys) in (0..).step_by(ROWS).zip(keys.as_chunks_mut::<ROWS>().0) {
        if first >= rows.len() {
            break;
        }
        let mut some = [&records[..0]; ROWS];
        for (at, record) in some.iter_mut().enumerate() {
            let row = rows[(first + at).min(rows.len() - 1)];
            *record = &records[row as usize * record_bytes..][..record_bytes];
        }
        let near = keys_of(query, sums(query.planes, &some), &some);
        let mask = _mm256_movemask_ps(_mm256_cmp_ps::<_CMP_LT_OQ>(near, _mm256_set1_ps(bound)));
        below |= mask.cast_unsigned() << first;
        // SAFETY: there is room for eight floats; this store needs no alignment.
        unsafe { _mm256_storeu_ps(keys.as_mut_ptr(), near) };
    }
    below & ((1 << rows.len()) - 1)
}

/// The bit count of each nibble, times the weight of each plane.
const WEIGHED_BITS: [[u8; 16]; 4] = [
    [0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4],
    [0, 2, 2, 4, 2, 4, 4, 6, 2, 4, 4, 6, 4, 6, 6, 8],
    [0, 4, 4, 8, 4, 8, 8, 12, 4, 8, 8, 12, 8, 12, 12, 16],
    [0, 8, 8, 16, 8, 16, 16, 24, 8, 16, 16, 24, 16, 24, 24, 32],
];

/// 32 bytes of each plane, both unshifted and shifted right by a nibble.
type Planes = [[__m256i; 2]; 4];

/// Pads each plane with zeros. A final half block is loaded twice.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn planes_at(planes: &[u8], at: usize) -> Planes {
    let (len, mut loaded) = (planes.len() / 4, [[_mm256_setzero_si256(); 2]; 4]);
    for (plane, loaded) in planes.chunks_exact(len).zip(&mut loaded) {
        let rest = &plane[at..];
        let block = if let Some(block) = rest.first_chunk() {
            load(block)
        } else if rest.len() == 16 {
            twice(rest)
        } else {
            let mut block = [0; 32];
            block[..rest.len()].copy_from_slice(rest);
            if rest.len() < 16 { twice(&block) } else { load(&block) }
        };
        *loaded = [block, _mm256_srli_epi16::<4>(block)];
    }
    loaded
}

/// Four sums of the levels that 32 bytes of codes share with the planes.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn shared(planes: &Planes, codes: __m256i) -> __m256i {
    let half = _mm256_set1_epi8(15);
    let low = _mm256_and_si256(codes, half);
    let high = _mm256_and_si256(_mm256_srli_epi16::<4>(codes), half);
    // At most 4 · (1 + 2 + 4 + 8) from either half: 120 fit a byte.
    let mut sum = _mm256_setzero_si256();
    for ([plane, plane_high], bits) in planes.iter().zip(&WEIGHED_BITS) {
        let bits = twice(bits);
        let low = _mm256_shuffle_epi8(bits, _mm256_and_si256(*plane, low));
        let high = _mm256_shuffle_epi8(bits, _mm256_and_si256(*plane_high, high));
        sum = _mm256_add_epi8(sum, _mm256_add_epi8(low, high));
    }
    _mm256_sad_epu8(sum, _mm256_setzero_si256())
}

/// For each of eight records, the sum of the levels whose bit is set in its code.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn sums(planes: &[u8], records: &[&[u8]; ROWS]) -> __m256i {
    let (len, mut sums) = (planes.len() / 4, [_mm256_setzero_si256(); ROWS]);
    for at in (0..len).step_by(32) {
        let block = planes_at(planes, at);
        if len - at > 16 {
            for (sum, record) in sums.iter_mut().zip(records) {
                let codes = load(record[at..].first_chunk().expect("records have whole blocks"));
                *sum = _mm256_add_epi64(*sum, shared(&block, codes));
            }
            continue;
        }
        // The remainders of two rows fit one register.
        for (sums, records) in
            sums.as_chunks_mut::<2>().0.iter_mut().zip(records.as_chunks::<2>().0)
        {
            let both = shared(&block, halves(&records[0][at..], &records[1][at..]));
            let first = _mm256_zextsi128_si256(_mm256_castsi256_si128(both));
            sums[0] = _mm256_add_epi64(sums[0], first);
            sums[1] = _mm256_add_epi64(sums[1], _mm256_xor_si256(both, first));
        }
    }
    // Sums are below 2³², so two of them can share a 64-bit word.
    let pair = |at: usize| _mm256_or_si256(sums[at], _mm256_slli_epi64::<32>(sums[at + 4]));
    let add = |a, b| _mm256_add_epi32(_mm256_unpacklo_epi64(a, b), _mm256_unpackhi_epi64(a, b));
    let (a, b) = (add(pair(0), pair(1)), add(pair(2), pair(3)));
    let mixed = _mm256_add_epi32(
        _mm256_permute2x128_si256::<0x20>(a, b),
        _mm256_permute2x128_si256::<0x31>(a, b),
    );
    _mm256_permutevar8x32_epi32(mixed, _mm256_setr_epi32(0, 2, 4, 6, 1, 3, 5, 7))
}

/// [`Levels::key`] of eight records.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn keys_of(query: &Levels<'_>, sums: __m256i, records: &[&[u8]; ROWS]) -> __m256 {
    let floats = |at: usize| {
        let tail = |record: usize| &records[record][query.planes.len() / 4..];
        _mm256_castsi256_ps(halves(tail(at), tail(at + 4)))
    };
    let [a, b, c, d] = [floats(0), floats(1), floats(2), floats(3)];
    let low =
        [_mm256_unpacklo_ps(a, b), _mm256_unpacklo_ps(c, d)].map(|pair| _mm256_castps_pd(pair));
    let high =
        [_mm256_unpackhi_ps(a, b), _mm256_unpackhi_ps(c, d)].map(|pair| _mm256_castps_pd(pair));
    let add = _mm256_castpd_ps(_mm256_unpacklo_pd(low[0], low[1]));
    let scale = _mm256_castpd_ps(_mm256_unpackhi_pd(low[0], low[1]));
    let bits = _mm256_castpd_ps(_mm256_unpacklo_pd(high[0], high[1]));
    let [step, low, base, factor] =
        [query.step, query.low, query.base, query.factor].map(|float| _mm256_set1_ps(float));
    let product =
        _mm256_add_ps(_mm256_mul_ps(step, _mm256_cvtepi32_ps(sums)), _mm256_mul_ps(low, bits));
    let product = _mm256_sub_ps(product, base);
    let key = _mm256_sub_ps(add, _mm256_mul_ps(_mm256_mul_ps(factor, scale), product));
    // NaN becomes the second operand.
    _mm256_min_ps(key, _mm256_set1_ps(f32::INFINITY))
}

#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn load(block: &[u8; 32]) -> __m256i {
    // SAFETY: the block holds 32 bytes; this load needs no alignment.
    unsafe { _mm256_loadu_si256(block.as_ptr().cast()) }
}

/// The first sixteen bytes, twice.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn twice(bytes: &[u8]) -> __m256i {
    halves(bytes, bytes)
}

/// The first sixteen bytes of both.
#[inline]
#[target_feature(enable = "avx2,fma,f16c,popcnt")]
fn halves(low: &[u8], high: &[u8]) -> __m256i {
    let load = |bytes: &[u8]| super::load_bytes(bytes.first_chunk().expect("there are sixteen"));
    _mm256_set_m128i(load(high), load(low))
}
