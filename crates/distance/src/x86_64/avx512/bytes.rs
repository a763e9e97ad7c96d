//! Distances of vectors of bytes with AVX-512. Graphs are built from such vectors.
//!
//! Plainly: sum += (a[i] - b[i])², or sum += a[i] · b[i]. Tricks: (1) Four rows share the loads of the
//! query and the adding of lanes. (2) Without VNNI, the even and the odd bytes are widened in place, which
//! needs no shuffle. (3) VNNI multiplies an unsigned byte `u` with a signed one `s`, and flipping the top bit
//! turns one form into the other. A squared difference is then (ua - ub)(sa - sb). Sums may wrap around, and
//! the result is still exact. (4) The tail is loaded under a mask, and its zeros add nothing.

use super::first;
use super::packed::totals;
use crate::kernels::Kernel;
use crate::x86_64::byte_rows::kernel_of_fours;
use std::arch::x86_64::*;

/// The sums that the steps of a row keep apart, so that none waits for another.
type Sums = [__m512i; 3];

/// A step is inlined only into a loop that has all its features. So there is one loop with VNNI, and one without.
macro_rules! block_loop {
    ($name:ident, $features:literal) => {
        /// Takes `step` over the blocks of a query and of each of some rows.
        #[inline]
        #[target_feature(enable = $features)]
        fn $name<const ROWS: usize>(
            query: &[u8],
            rows: [&[u8]; ROWS],
            step: impl Fn(Sums, __m512i, __m512i) -> Sums,
        ) -> [Sums; ROWS] {
            assert!(rows.iter().all(|row| row.len() == query.len()), "vectors have one length");
            let mut sums = [[_mm512_setzero_si512(); 3]; ROWS];
            let whole = query.len() / 64 * 64;
            let mut at = 0;
            while at < whole {
                // SAFETY: 64 bytes of every vector follow `at`; this load needs no alignment.
                let load = |of: &[u8]| unsafe { _mm512_loadu_si512(of.as_ptr().add(at).cast()) };
                let query = load(query);
                for (sums, row) in sums.iter_mut().zip(rows) {
                    *sums = step(*sums, query, load(row));
                }
                at = at.wrapping_add(64);
            }
            if whole < query.len() {
                let mask = first(query.len() % 64);
                // SAFETY: the mask lets through only the bytes of the tail.
                let load = |of: &[u8]| unsafe {
                    _mm512_maskz_loadu_epi8(mask, of.as_ptr().add(whole).cast())
                };
                let query = load(query);
                for (sums, row) in sums.iter_mut().zip(rows) {
                    *sums = step(*sums, query, load(row));
                }
            }
            sums
        }
    };
}

block_loop!(sums, "avx512f,avx512bw,avx512dq,avx512vl");
block_loop!(sums_with_vnni, "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni");

/// The even and the odd bytes as numbers of 16 bits.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn widened<const SIGNED: bool>(bytes: __m512i) -> [__m512i; 2] {
    if SIGNED {
        [_mm512_srai_epi16::<8>(_mm512_slli_epi16::<8>(bytes)), _mm512_srai_epi16::<8>(bytes)]
    } else {
        [_mm512_and_si512(bytes, _mm512_set1_epi16(0xff)), _mm512_srli_epi16::<8>(bytes)]
    }
}

/// The squared distances or the products of a query and some rows, each still spread over the lanes.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn by_words<const L2: bool, const SIGNED: bool, const ROWS: usize>(
    query: &[u8],
    rows: [&[u8]; ROWS],
) -> [__m512i; ROWS] {
    let step = |[even, odd, unused]: Sums, a, b| {
        let [a, b] = match (L2, SIGNED) {
            (true, true) => {
                [widened::<false>(_mm512_sub_epi8(_mm512_max_epi8(a, b), _mm512_min_epi8(a, b))); 2]
            }
            (true, false) => {
                [widened::<false>(_mm512_sub_epi8(_mm512_max_epu8(a, b), _mm512_min_epu8(a, b))); 2]
            }
            (false, _) => [widened::<SIGNED>(a), widened::<SIGNED>(b)],
        };
        let add = |sum, at: usize| _mm512_add_epi32(sum, _mm512_madd_epi16(a[at], b[at]));
        [add(even, 0), add(odd, 1), unused]
    };
    let mut all = [_mm512_setzero_si512(); ROWS];
    for (all, [even, odd, _]) in all.iter_mut().zip(sums(query, rows, step)) {
        *all = _mm512_add_epi32(even, odd);
    }
    all
}

/// A squared distance or a product.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
pub(super) fn sum<const L2: bool, const SIGNED: bool>(a: &[u8], b: &[u8]) -> i32 {
    _mm512_reduce_add_epi32(by_words::<L2, SIGNED, 1>(a, [b])[0])
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn pair<const L2: bool, const SIGNED: bool>(a: &[u8], b: &[u8]) -> f32 {
    sum::<L2, SIGNED>(a, b) as f32
}

/// The unsigned and the signed form of some bytes.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl")]
fn forms<const SIGNED: bool>(bytes: __m512i) -> [__m512i; 2] {
    let flipped = _mm512_xor_si512(bytes, _mm512_set1_epi8(i8::MIN));
    if SIGNED { [flipped, bytes] } else { [bytes, flipped] }
}

/// Like [`by_words`], up to a term that depends only on the query.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
fn by_vnni<const L2: bool, const SIGNED: bool, const ROWS: usize>(
    query: &[u8],
    rows: [&[u8]; ROWS],
) -> [__m512i; ROWS] {
    let step = |[own, first, second]: Sums, a, b| {
        let [unsigned_a, signed_a] = forms::<SIGNED>(a);
        let [unsigned_b, signed_b] = forms::<SIGNED>(b);
        match (L2, SIGNED) {
            (true, _) => [
                _mm512_dpbusd_epi32(own, unsigned_b, signed_b),
                _mm512_dpbusd_epi32(first, unsigned_a, signed_b),
                _mm512_dpbusd_epi32(second, unsigned_b, signed_a),
            ],
            (false, true) => [_mm512_dpbusd_epi32(own, unsigned_b, a), first, second],
            (false, false) => [_mm512_dpbusd_epi32(own, a, signed_b), first, second],
        }
    };
    let mut all = [_mm512_setzero_si512(); ROWS];
    for (all, [own, first, second]) in all.iter_mut().zip(sums_with_vnni(query, rows, step)) {
        *all = _mm512_sub_epi32(own, _mm512_add_epi32(first, second));
    }
    all
}

/// The term that [`by_vnni`] leaves out.
#[inline]
#[target_feature(enable = "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni")]
fn term_of_vnni<const L2: bool, const SIGNED: bool>(query: &[u8]) -> i32 {
    let step = |[sum, b, c]: Sums, a, _| {
        let [unsigned, signed] = forms::<SIGNED>(a);
        let top_bits = _mm512_set1_epi8(i8::MIN);
        let sum = match (L2, SIGNED) {
            (true, _) => _mm512_dpbusd_epi32(sum, unsigned, signed),
            (false, true) => _mm512_dpbusd_epi32(sum, top_bits, a),
            (false, false) => _mm512_dpbusd_epi32(sum, a, top_bits),
        };
        [sum, b, c]
    };
    let sum = _mm512_reduce_add_epi32(sums_with_vnni(query, [query], step)[0][0]);
    if L2 { sum } else { sum.wrapping_neg() }
}

macro_rules! with_vnni {
    ($l2:literal, $signed:literal) => {
        kernel_of_fours!(
            "avx512f,avx512bw,avx512dq,avx512vl,avx512vnni",
            $l2,
            $signed,
            by_vnni,
            term_of_vnni::<$l2, $signed>
        )
    };
}

macro_rules! without_vnni {
    ($l2:literal, $signed:literal) => {
        kernel_of_fours!("avx512f,avx512bw,avx512dq,avx512vl", $l2, $signed, by_words, |_| 0)
    };
}

pub(super) const L2_I8: Kernel = with_vnni!(true, true);
pub(super) const DOT_I8: Kernel = with_vnni!(false, true);
pub(super) const L2_U8: Kernel = with_vnni!(true, false);
pub(super) const DOT_U8: Kernel = with_vnni!(false, false);

pub(super) const L2_I8_BY_WORDS: Kernel = without_vnni!(true, true);
pub(super) const DOT_I8_BY_WORDS: Kernel = without_vnni!(false, true);
pub(super) const L2_U8_BY_WORDS: Kernel = without_vnni!(true, false);
pub(super) const DOT_U8_BY_WORDS: Kernel = without_vnni!(false, false);
