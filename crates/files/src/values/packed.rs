//! Numbers of one type, little-endian and without gaps.

use half::{bf16, f16};
use std::fmt;
use std::str::FromStr;
use vicinal_types::{ElementType, ScalarType};

/// The type of packed numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it")]
pub enum NumberType {
    I8,
    I16,
    I32,
    I64,
    U8,
    U16,
    U32,
    U64,
    F16,
    Bf16,
    F32,
    F64,
}

/// Each type with its name here and in NumPy.
const NAMES: [(NumberType, &str, &str); 12] = [
    (NumberType::F32, "f32", "float32"),
    (NumberType::F16, "f16", "float16"),
    (NumberType::Bf16, "bf16", "bfloat16"),
    (NumberType::F64, "f64", "float64"),
    (NumberType::I8, "i8", "int8"),
    (NumberType::U8, "u8", "uint8"),
    (NumberType::I16, "i16", "int16"),
    (NumberType::U16, "u16", "uint16"),
    (NumberType::I32, "i32", "int32"),
    (NumberType::U32, "u32", "uint32"),
    (NumberType::I64, "i64", "int64"),
    (NumberType::U64, "u64", "uint64"),
];

impl FromStr for NumberType {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let is_it = |known: &str| known.eq_ignore_ascii_case(name);
        let found = NAMES.iter().find(|(_, own, numpy)| is_it(own) || is_it(numpy));
        let names = || NAMES.map(|(_, name, _)| name).join(", ");
        found.map(|(number, ..)| *number).ok_or_else(|| format!("it is one of {}", names()))
    }
}

impl fmt::Display for NumberType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let found = NAMES.iter().find(|(number, ..)| number == self);
        f.write_str(found.expect("every type has a name").1)
    }
}

impl NumberType {
    pub(crate) fn bytes(self) -> usize {
        match self {
            Self::I8 | Self::U8 => 1,
            Self::I16 | Self::U16 | Self::F16 | Self::Bf16 => 2,
            Self::I32 | Self::U32 | Self::F32 => 4,
            Self::I64 | Self::U64 | Self::F64 => 8,
        }
    }

    pub(crate) fn is_float(self) -> bool {
        matches!(self, Self::F16 | Self::Bf16 | Self::F32 | Self::F64)
    }

    /// The narrowest column type for such numbers.
    pub(crate) fn scalar(self) -> ScalarType {
        match self {
            Self::I8 => ScalarType::Int8,
            Self::I16 | Self::U8 => ScalarType::Int16,
            Self::I32 | Self::U16 => ScalarType::Int32,
            Self::I64 | Self::U32 | Self::U64 => ScalarType::Int64,
            Self::F16 | Self::Bf16 | Self::F32 => ScalarType::Float32,
            Self::F64 => ScalarType::Float64,
        }
    }

    /// The element type for vectors of such numbers.
    pub(crate) fn element(self) -> ElementType {
        match self {
            Self::I8 => ElementType::I8,
            Self::U8 => ElementType::U8,
            Self::F16 => ElementType::F16,
            Self::Bf16 => ElementType::Bf16,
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
            Self::Bf16 => each(bytes, out, |one| bf16::from_le_bytes(one).to_f32_const()),
            Self::F32 => each(bytes, out, f32::from_le_bytes),
            Self::F64 => each(bytes, out, |one| f64::from_le_bytes(one) as f32),
        }
    }
}
