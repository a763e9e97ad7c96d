//! The table of kernels that every instruction set fills.

mod bits;
mod codes;
mod order;
pub(crate) mod packed;
mod signs;
mod sums;
pub(crate) mod tiles;
mod transform;

use half::{bf16, f16};
use packed::{PackedCodes, PackedQuery};
use tiles::Tiles;
use vicinal_types::limits;
use zerocopy::IntoBytes;

pub use bits::{Levels, RECORDS_AT_ONCE};
pub use codes::Facts;
pub use order::{SORTED_LEN, SOUGHT_MAX, Sought};
pub use signs::{Estimate, Way};
pub use sums::{SUMS_AT_ONCE, WINDOW_SUMS};

/// An instruction set with a kernel table of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isa {
    /// Plain Rust; runs everywhere and defines what the others compute.
    Scalar,
    /// aarch64 with NEON.
    Neon,
    /// x86-64 with AVX2, FMA, F16C and POPCNT (Haswell, Zen and later).
    Avx2,
    /// x86-64 with AVX-512 F, BW, DQ and VL (x86-64-v4: Skylake-SP and later).
    Avx512Bw,
    /// The features of `Avx512Bw`, plus VNNI (Cascade Lake and later).
    Avx512Vnni,
    /// x86-64 with AVX-512 F, BW, DQ, VL, VNNI and VPOPCNTDQ (Ice Lake, Zen 4
    /// and later).
    Avx512,
    /// The AVX-512 features of `Avx512`, plus BF16 (for example Zen 4 and later).
    Avx512Bf16,
}

/// Compares two stored vectors of equal length.
pub(crate) type Pair = unsafe fn(&[u8], &[u8]) -> f32;

/// Compares a stored vector with as many rows as there are results.
pub(crate) type Rows = unsafe fn(&[u8], &[u8], &mut [f32]);

/// Compares a stored vector with the rows listed in the third argument.
pub(crate) type Scattered = unsafe fn(&[u8], &[u8], &[u32], &mut [f32]);

/// How many scattered rows are prefetched ahead of the current one.
pub(crate) const ROWS_AHEAD: usize = 6;

/// Turns sums of signs into estimated keys.
pub(crate) type Estimates =
    unsafe fn(&[u32; 32], &[f32; 32], &[f32; 32], Estimate, &mut [f32; 32]) -> u32;

/// Compares a query with the listed records. It may rely on all preconditions of
/// [`Kernels::bit_keys`].
pub(crate) type BitKeys =
    unsafe fn(&Levels<'_>, &[u8], usize, &[u32], f32, &mut [f32; RECORDS_AT_ONCE]) -> u32;

/// Turns sums over codes into lower bounds on keys.
pub(crate) type LeastKeys = unsafe fn(&[u32; 32], &Facts<'_>, &mut [f32; 32]) -> u32;

/// One distance in all its call shapes.
#[derive(Clone, Copy)]
pub(crate) struct Kernel {
    pub(crate) pair: Pair,
    pub(crate) rows: Rows,
    pub(crate) scattered: Scattered,
    /// For many-to-many comparisons. Without tiles, each query is compared with the rows
    /// separately.
    pub(crate) tiles: Option<&'static Tiles>,
}

/// The distance kernels of one instruction set.
///
/// Floats are summed in binary32, in an order of the instruction set's own.
/// Integers are summed exactly and then rounded once to binary32: sums above
/// 2^24 lose their lowest bits, the same on every instruction set. A sum over
/// [`limits::DIM_MAX`] elements of the largest difference, 255, fits an `i32`.
///
/// Invariant: [`available`](crate::available) hands a table out only after finding its instruction
/// set on this CPU. Holding a `&Kernels` is the proof that calling it is sound.
pub struct Kernels {
    pub(crate) isa: Isa,
    pub(crate) l2_f32: Kernel,
    pub(crate) dot_f32: Kernel,
    pub(crate) l2_f16: Kernel,
    pub(crate) dot_f16: Kernel,
    pub(crate) l2_bf16: Kernel,
    pub(crate) dot_bf16: Kernel,
    pub(crate) cosine_f16: Kernel,
    pub(crate) cosine_bf16: Kernel,
    pub(crate) l2_i8: Kernel,
    pub(crate) dot_i8: Kernel,
    pub(crate) l2_u8: Kernel,
    pub(crate) dot_u8: Kernel,
    pub(crate) hamming: Kernel,
    pub(crate) jaccard: Kernel,
    pub(crate) l2_u4: Kernel,
    pub(crate) dot_u4: Kernel,
    pub(crate) bit_dot: unsafe fn(&[u8], &[u8]) -> u32,
    pub(crate) bit_keys: BitKeys,
    pub(crate) packed_keys: unsafe fn(&PackedQuery<'_>, PackedCodes<'_>, &[u32], &mut [f32]),
    pub(crate) table_sum: unsafe fn(&[f32], &[u8]) -> f32,
    pub(crate) table_sum_rows: unsafe fn(&[f32], &[u8], &mut [f32]),
    pub(crate) fastscan: unsafe fn(&[u8], &[u8], &mut [u32; 32]),
    pub(crate) fastscan_ahead: Option<ScanAhead>,
    pub(crate) least_keys: LeastKeys,
    pub(crate) subset_sums: unsafe fn(&[f32], &mut [f32]),
    pub(crate) sign_tables: unsafe fn(&[f32], &mut [u8]) -> f32,
    pub(crate) rotate_fht: unsafe fn(&mut [f32]),
    pub(crate) quantise_u8: unsafe fn(&[f32], f32, f32, &mut [u8]),
    pub(crate) min_max: unsafe fn(&[f32]) -> (f32, f32),
    pub(crate) way: unsafe fn(&[f32], &[f32], &mut [u8]) -> Way,
    pub(crate) estimates: Estimates,
    pub(crate) insert_sorted: unsafe fn(&mut [u64], u64) -> usize,
    pub(crate) least_from: unsafe fn(&[u64], u64) -> u64,
    pub(crate) find_sorted: order::FindSorted,
    pub(crate) at_most: unsafe fn(&[f32], f32, &mut [u64]),
    pub(crate) add_products: sums::AddProducts,
    pub(crate) clear_below: unsafe fn(&mut [[f64; SUMS_AT_ONCE]], f64) -> usize,
}

const _: () = assert!(
    2 * 15 * 15 * limits::DIM_MAX < 1 << 24,
    "sums over 4-bit levels, two a byte, are exact in binary32"
);

const _: () = assert!(
    255 * 255 * limits::DIM_MAX as u64 <= i32::MAX as u64,
    "the longest integer vector's squared distance must fit the accumulators"
);

macro_rules! typed {
    ($($(#[$doc:meta])* $name:ident($element:ty);)*) => {
        $(
            $(#[$doc])*
            ///
            /// # Panics
            /// If the vectors differ in length or are longer than
            /// [`limits::DIM_MAX`].
            pub fn $name(&self, a: &[$element], b: &[$element]) -> f32 {
                check(a.len(), b.len());
                // SAFETY: the instruction set is present, by the invariant of `Kernels`.
                unsafe { (self.$name.pair)(a.as_bytes(), b.as_bytes()) }
            }
        )*
    };
}

/// Takes codes, tables, memory to prefetch during the scan, and the output for the sums.
type ScanAhead = unsafe fn(&[u8], &[u8], &[u8], &mut [u32; 32]);

impl Kernels {
    /// The instruction set that the table is written for.
    pub fn isa(&self) -> Isa {
        self.isa
    }

    typed! {
        /// Squared Euclidean distance.
        l2_f32(f32);
        /// Inner product.
        dot_f32(f32);
        /// Squared Euclidean distance; elements are widened to binary32.
        l2_f16(f16);
        /// Inner product; elements are widened to binary32.
        dot_f16(f16);
        /// Squared Euclidean distance; elements are widened to binary32.
        l2_bf16(bf16);
        /// Inner product; elements are widened to binary32.
        dot_bf16(bf16);
        /// Cosine of the angle, whatever the vectors' lengths; elements are widened to
        /// binary32.
        cosine_f16(f16);
        /// Cosine of the angle, whatever the vectors' lengths; elements are widened to
        /// binary32.
        cosine_bf16(bf16);
        /// Squared Euclidean distance, exact until the one rounding.
        l2_i8(i8);
        /// Inner product, exact until the one rounding.
        dot_i8(i8);
        /// Squared Euclidean distance, exact until the one rounding.
        l2_u8(u8);
        /// Inner product, exact until the one rounding.
        dot_u8(u8);
        /// Differing bits.
        hamming(u8);
        /// Of the bits set in either vector, the fraction not set in both; 0 if no bit is set.
        jaccard(u8);
        /// Squared Euclidean distance of packed 4-bit levels, two a byte, the
        /// first in the low half; exact.
        l2_u4(u8);
        /// Inner product of packed 4-bit levels, two a byte, the first in the low
        /// half; exact.
        dot_u4(u8);
    }
}

impl std::fmt::Debug for Kernels {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Kernels").field("isa", &self.isa).finish_non_exhaustive()
    }
}

fn check(a: usize, b: usize) {
    assert_eq!(a, b, "vectors must have one dimension");
    assert!(a <= limits::DIM_MAX as usize, "{a} elements are more than the sums have room for");
}

#[cfg(test)]
mod tests;
