//! Numbers of one type, little-endian and without gaps.

use half::f16;
use vicinal_types::{ElementType, ScalarType};

/// The type of packed numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NumberType {
    I8,
    I16,
    I32,
    I64,
    U8,
    U16,
    U32,
    U64,
    F16,
    F32,
    F64,
}

impl NumberType {
    pub(crate) fn bytes(self) -> usize {
        match self {
            Self::I8 | Self::U8 => 1,
            Self::I16 | Self::U16 | Self::F16 => 2,
            Self::I32 | Self::U32 | Self::F32 => 4,
            Self::I64 | Self::U64 | Self::F64 => 8,
        }
    }

    pub(crate) fn is_float(self) -> bool {
        matches!(self, Self::F16 | Self::F32 | Self::F64)
    }

    /// The narrowest column type for such numbers.
    pub(crate) fn scalar(self) -> ScalarType {
        match self {
            Self::I8 => ScalarType::Int8,
            Self::I16 | Self::U8 => ScalarType::Int16,
            Self::I32 | Self::U16 => ScalarType::Int32,
            Self::I64 | Self::U32 | Self::U64 => ScalarType::Int64,
            Self::F16 | Self::F32 => ScalarType::Float32,
            Self::F64 => ScalarType::Float64,
        }
    }

    /// The element type for vectors of such numbers.
    pub(crate) fn element(self) -> ElementType {
        match self {
            Self::I8 => ElementType::I8,
            Self::U8 => ElementType::U8,
            Self::F16 => ElementType::F16,
            Self::I16
            | Self::I32
            | Self::I64
            | Self::U16
            | Self::U32
            | Self::U64
            | Self::F32
            | Self::F64 => ElementType::F32,
        }
    }

    /// Appends the numbers as 32-bit floats.
    #[expect(clippy::cast_possible_truncation, reason = "vectors have at most 32 bits")]
    pub(crate) fn decode(self, bytes: &[u8], out: &mut Vec<f32>) {
        fn each<const N: usize>(bytes: &[u8], out: &mut Vec<f32>, of: impl Fn([u8; N]) -> f32) {
            out.extend(bytes.as_chunks().0.iter().map(|bytes| of(*bytes)));
        }
        match self {
            Self::I8 => each(bytes, out, |one| i8::from_le_bytes(one).into()),
            Self::I16 => each(bytes, out, |one| i16::from_le_bytes(one).into()),
            Self::I32 => each(bytes, out, |one| i32::from_le_bytes(one) as f32),
            Self::I64 => each(bytes, out, |one| i64::from_le_bytes(one) as f32),
            Self::U8 => each(bytes, out, |one| u8::from_le_bytes(one).into()),
            Self::U16 => each(bytes, out, |one| u16::from_le_bytes(one).into()),
            Self::U32 => each(bytes, out, |one| u32::from_le_bytes(one) as f32),
            Self::U64 => each(bytes, out, |one| u64::from_le_bytes(one) as f32),
            Self::F16 => each(bytes, out, |one| f16::from_le_bytes(one).to_f32_const()),
            Self::F32 => each(bytes, out, f32::from_le_bytes),
            Self::F64 => each(bytes, out, |one| f64::from_le_bytes(one) as f32),
        }
    }
}
