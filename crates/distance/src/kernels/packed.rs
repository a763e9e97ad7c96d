//! Kernels over *packed codes* of two, four or eight bits a dimension, and queries of bytes.
//!
//! | bytes            | field                                                           |
//! |-----------------:|-----------------------------------------------------------------|
//! | dim · bits / 8   | the levels                                                      |
//! | 4                | `add`, a binary32                                               |
//! | 4                | `factor`, a binary32 whose lowest byte also names a query's view |
//!
//! With `n` bytes of levels, byte `i` has the dimensions `i`, `n + i` and so on, from its lowest bits
//! up. So a mask and a shift give consecutive dimensions.

use super::Kernels;

/// Bytes of a packed code behind its levels.
pub const PACKED_TERMS_BYTES: usize = 8;

/// Bytes that must follow the values of a [`PackedQuery`], so that whole registers can be loaded.
pub const PACKED_SPARE_BYTES: usize = 64;

/// The bits that a level takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PackedBits {
    /// Levels 0 to 3.
    Two = 2,
    /// Levels 0 to 15.
    Four = 4,
    /// Levels 0 to 127, so that the sum of two products fits 16 bits.
    Eight = 8,
}

/// Packed codes at equal distances.
#[derive(Clone, Copy, Debug)]
pub struct PackedCodes<'a> {
    /// Code `n` begins at `n · stride`.
    pub bytes: &'a [u8],
    /// Bytes from one code to the next.
    pub stride: usize,
    /// The bits of a level.
    pub bits: PackedBits,
    /// Codes that the next call reads. They are prefetched during this one. That is faster than
    /// asking for all at once.
    pub ahead: &'a [u32],
}

/// A query in one or more *views*. Each code names the view that it is compared with.
#[derive(Clone, Copy, Debug)]
pub struct PackedQuery<'a> {
    /// Dimensions, a multiple of 64.
    pub dim: usize,
    /// A signed byte a dimension for each view, then [`PACKED_SPARE_BYTES`] of any value.
    pub values: &'a [u8],
    /// The terms of each view.
    pub views: &'a [PackedView],
    /// The weight of a code's `add`.
    pub stretch: f32,
}

/// A key is `base + stretch · add + factor · step · (product - middle)`.
#[derive(Clone, Copy, Debug, Default)]
pub struct PackedView {
    /// The part of the key that does not depend on the code.
    pub base: f32,
    /// The unit of the view's values.
    pub step: f32,
    /// The product of the values with levels that all stand for zero.
    pub middle: f32,
}

impl PackedBits {
    /// The highest level, which is also the mask of a level.
    pub const fn level_max(self) -> u8 {
        level_max(self as usize)
    }

    /// Bytes of the levels of `dim` dimensions.
    pub const fn bytes(self, dim: usize) -> usize {
        dim * self as usize / 8
    }
}

pub(crate) const fn level_max(bits: usize) -> u8 {
    u8::MAX >> (8 - bits) & 127
}

impl Kernels {
    /// Writes the keys of the codes listed in `at`. They are the same on every instruction set, and
    /// never NaN. A code that names no view gets the last.
    ///
    /// # Panics
    /// If the query is not as [`PackedQuery`] describes it, a listed code is not there, or `at` and
    /// `keys` differ in length.
    #[inline]
    pub fn packed_keys(
        &self,
        query: &PackedQuery<'_>,
        codes: PackedCodes<'_>,
        at: &[u32],
        keys: &mut [f32],
    ) {
        assert!(query.dim.is_multiple_of(64), "dimensions come in sixty-fours");
        assert!(!query.views.is_empty(), "a query has a view");
        assert_eq!(at.len(), keys.len(), "each code has one key");
        // SAFETY: the instruction set is present, by the invariant of `Kernels`.
        unsafe { (self.packed_keys)(query, codes, at, keys) }
    }
}

/// The loop of all instruction sets. `product` gets the levels of a code, and a value for each
/// of them with the spare bytes.
#[inline(always)]
pub(crate) fn keys_by(
    query: &PackedQuery<'_>,
    codes: PackedCodes<'_>,
    at: &[u32],
    keys: &mut [f32],
    product: impl Fn(&[u8], &[u8]) -> i32,
) {
    let PackedQuery { dim, values, views, stretch } = *query;
    let (bytes, last) = (codes.bits.bytes(dim), views.len() - 1);
    let first = &values[..dim + PACKED_SPARE_BYTES];
    crate::prefetch_each(codes.bytes, codes.stride, codes.ahead);
    for (&at, key) in at.iter().zip(keys) {
        let code = &codes.bytes[at as usize * codes.stride..][..bytes + PACKED_TERMS_BYTES];
        let (levels, terms) = code.split_at(bytes);
        let [add, factor] = *terms.as_chunks().0 else { panic!("two floats follow the levels") };
        // With one view, the loads of the values need not wait for the code.
        let (view, values) = if last == 0 {
            (&views[0], first)
        } else {
            let view = usize::from(factor[0]).min(last);
            (&views[view], &values[view * dim..][..first.len()])
        };
        let product = (product(levels, values) as f32 - view.middle) * view.step;
        let sum =
            view.base + stretch * f32::from_le_bytes(add) + f32::from_le_bytes(factor) * product;
        *key = if sum < f32::INFINITY { sum } else { f32::INFINITY };
    }
}

/// The body of `packed_keys`, from a `product` that is generic over the bits.
macro_rules! keys_by_bits {
    ($product:ident, $query:ident, $codes:ident, $at:ident, $keys:ident) => {{
        use $crate::kernels::packed::{PackedBits, keys_by};
        match $codes.bits {
            PackedBits::Two => keys_by($query, $codes, $at, $keys, |a, b| $product::<2>(a, b)),
            PackedBits::Four => keys_by($query, $codes, $at, $keys, |a, b| $product::<4>(a, b)),
            PackedBits::Eight => keys_by($query, $codes, $at, $keys, |a, b| $product::<8>(a, b)),
        }
    }};
}
pub(crate) use keys_by_bits;
