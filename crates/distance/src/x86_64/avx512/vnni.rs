//! The table for AVX-512 with VNNI but without VPOPCNTDQ. It adds the products of bytes to [`bw`].

use super::{TABLE, bw};
use crate::kernels::{Isa, Kernels};

pub(crate) static KERNELS: Kernels = Kernels {
    isa: Isa::Avx512Vnni,
    l2_i8: TABLE.l2_i8,
    dot_i8: TABLE.dot_i8,
    l2_u8: TABLE.l2_u8,
    dot_u8: TABLE.dot_u8,
    l2_u4: TABLE.l2_u4,
    dot_u4: TABLE.dot_u4,
    packed_keys: TABLE.packed_keys,
    ..bw::TABLE
};

pub(crate) fn is_detected() -> bool {
    bw::is_detected() && is_x86_feature_detected!("avx512vnni")
}
