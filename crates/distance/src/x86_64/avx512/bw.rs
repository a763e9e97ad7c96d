//! The table for AVX-512 F, BW, DQ and VL without VNNI.
//!
//! What reads codes or bytes takes 64 at a time. Floats have the full width only in tiles, which run for long.
//! A run of 512-bit multiply-adds lowers the clock of these CPUs, and a walk compares few rows.

use super::{bits, bytes, fastscan, order, packed, signs, tiles};
use crate::kernels::{Isa, Kernel, Kernels};
use crate::x86_64::avx2;

pub(crate) static KERNELS: Kernels = TABLE;

pub(super) const TABLE: Kernels = Kernels {
    isa: Isa::Avx512Bw,
    l2_f32: Kernel { tiles: Some(&tiles::L2_F32), ..avx2::TABLE.l2_f32 },
    dot_f32: Kernel { tiles: Some(&tiles::DOT_F32), ..avx2::TABLE.dot_f32 },
    l2_f16: Kernel { tiles: Some(&tiles::L2_F16), ..avx2::TABLE.l2_f16 },
    dot_f16: Kernel { tiles: Some(&tiles::DOT_F16), ..avx2::TABLE.dot_f16 },
    l2_bf16: Kernel { tiles: Some(&tiles::L2_BF16), ..avx2::TABLE.l2_bf16 },
    dot_bf16: Kernel { tiles: Some(&tiles::DOT_BF16), ..avx2::TABLE.dot_bf16 },
    l2_i8: Kernel { tiles: Some(&tiles::L2_I8_BY_WORDS), ..bytes::L2_I8_BY_WORDS },
    dot_i8: Kernel { tiles: Some(&tiles::DOT_I8_BY_WORDS), ..bytes::DOT_I8_BY_WORDS },
    l2_u8: Kernel { tiles: Some(&tiles::L2_U8_BY_WORDS), ..bytes::L2_U8_BY_WORDS },
    dot_u8: Kernel { tiles: Some(&tiles::DOT_U8_BY_WORDS), ..bytes::DOT_U8_BY_WORDS },
    bit_keys: bits::bit_keys,
    packed_keys: packed::pairs::packed_keys,
    fastscan: fastscan::fastscan,
    fastscan_ahead: None,
    least_keys: fastscan::least_keys,
    estimates: signs::estimates,
    insert_sorted: order::insert_sorted,
    least_from: order::least_from,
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
