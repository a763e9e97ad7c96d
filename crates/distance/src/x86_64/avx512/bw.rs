//! The table for AVX-512 F, BW, DQ and VL without VNNI.
//!
//! What reads codes takes 64 bytes at a time. Floats keep AVX2's kernels: a run of 512-bit
//! multiply-adds lowers the clock of these CPUs, and a search compares few rows.

use super::{bits, fastscan, order, packed, signs};
use crate::kernels::{Isa, Kernels};
use crate::x86_64::avx2;

pub(crate) static KERNELS: Kernels = TABLE;

pub(super) const TABLE: Kernels = Kernels {
    isa: Isa::Avx512Bw,
    bit_keys: bits::bit_keys,
    packed_keys: packed::pairs::packed_keys,
    fastscan: fastscan::fastscan,
    fastscan_ahead: None,
    least_keys: fastscan::least_keys,
    estimates: signs::estimates,
    insert_sorted: order::insert_sorted,
    at_most: order::at_most,
    ..avx2::TABLE
};

pub(crate) fn is_detected() -> bool {
    avx2::is_detected()
        && is_x86_feature_detected!("avx512f")
        && is_x86_feature_detected!("avx512bw")
        && is_x86_feature_detected!("avx512dq")
        && is_x86_feature_detected!("avx512vl")
}
