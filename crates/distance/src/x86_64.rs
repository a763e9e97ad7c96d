//! Kernels for x86-64.

pub(crate) mod avx2;
pub(crate) mod avx512;
mod byte_rows;
mod fours;
