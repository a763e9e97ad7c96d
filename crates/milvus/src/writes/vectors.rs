//! The values of a vector field, checked against its type and its dimension.

use super::cells::{self, Cells, PAIR_BYTES};
use super::scalars::{check_finite, mismatch};
use crate::failure::{Code, Failure, Outcome};
use crate::proto::schema::{DataType, VectorField, vector_field::Data};
use crate::view::Field;
use bytes::Bytes;

/// Reads the vectors of the rows that have one.
pub(super) fn read(field: &Field, vectors: Option<VectorField>) -> Outcome<Cells> {
    let VectorField { dim, data, .. } = vectors.unwrap_or_default();
    match (field.data_type, data) {
        (DataType::SparseFloatVector, None) => Ok(Cells::Sparse(Vec::new())),
        (DataType::SparseFloatVector, Some(Data::SparseFloatVector(sent))) => {
            sent.contents.iter().try_for_each(|row| check_sparse(row))?;
            Ok(Cells::Sparse(sent.contents))
        }
        (DataType::FloatVector, None) => {
            Ok(Cells::FloatVectors { dim: field.dim, elements: Vec::new() })
        }
        (_, None) => packed(field, dim, Bytes::new()),
        (
            DataType::FloatVector | DataType::Float16Vector | DataType::BFloat16Vector,
            Some(Data::FloatVector(sent)),
        ) => {
            check_finite(&sent.data)?;
            check_dim(field, "float", dim, sent.data.len(), field.dim)?;
            Ok(Cells::FloatVectors { dim: field.dim, elements: sent.data })
        }
        (DataType::Float16Vector, Some(Data::Float16Vector(bytes))) => {
            check_halves(&bytes, "float16", 0x7c00)?;
            packed(field, dim, bytes)
        }
        (DataType::BFloat16Vector, Some(Data::Bfloat16Vector(bytes))) => {
            check_halves(&bytes, "bfloat16", 0x7f80)?;
            packed(field, dim, bytes)
        }
        (DataType::Int8Vector, Some(Data::Int8Vector(bytes)))
        | (DataType::BinaryVector, Some(Data::BinaryVector(bytes))) => packed(field, dim, bytes),
        _ => Err(mismatch(field)),
    }
}

/// The bytes of an INT8_VECTOR as floats, for a column that holds them as such.
pub(super) fn widened(cells: Cells) -> Cells {
    let Cells::PackedVectors { vector_bytes, bytes } = cells else { return cells };
    let elements = bytes.iter().map(|byte| byte.cast_signed().into()).collect();
    Cells::FloatVectors { dim: vector_bytes, elements }
}

/// Bytes of one vector that comes as bytes. 0 for other fields.
pub(super) fn packed_bytes(field: &Field) -> usize {
    match (field.data_type, field.dim) {
        (DataType::BinaryVector, bits) => bits / 8,
        (DataType::Int8Vector, dim) => dim,
        (DataType::Float16Vector | DataType::BFloat16Vector, dim) => dim * 2,
        _ => 0,
    }
}

fn packed(field: &Field, dim: i64, bytes: Bytes) -> Outcome<Cells> {
    let kind = field.data_type.as_str_name().trim_end_matches("Vector").to_lowercase();
    let vector_bytes = packed_bytes(field);
    check_dim(field, &kind, dim, bytes.len(), vector_bytes)?;
    Ok(Cells::PackedVectors { vector_bytes, bytes })
}

/// Checks the dimension that the request names, and that its floats or bytes are whole vectors.
fn check_dim(field: &Field, kind: &str, dim: i64, len: usize, run: usize) -> Outcome<()> {
    let (name, own) = (&field.name, field.dim);
    let mut flaws = Vec::new();
    if !len.is_multiple_of(run) {
        flaws.push(format!("the length({len}) of {kind} data should divide the dim({own})"));
    }
    if len > 0 && usize::try_from(dim) != Ok(own) {
        flaws.push(format!(
            "the dim ({dim}) of field data({name}) is not equal to schema dim ({own})"
        ));
    }
    if flaws.is_empty() {
        return Ok(());
    }
    let reason = format!("{}: invalid parameter[expected={own}][actual={dim}]", flaws.join("; "));
    Err(Failure::new(Code::Parameter, reason))
}

/// A 16-bit float with all bits of its exponent set is infinite or no number.
fn check_halves(bytes: &[u8], kind: &str, exponent: u16) -> Outcome<()> {
    let (halves, _) = bytes.as_chunks::<2>();
    match halves.iter().any(|half| u16::from_le_bytes(*half) & exponent == exponent) {
        true => Err(Failure::invalid(format!("{kind} vector contain nan or infinity value"))),
        false => Ok(()),
    }
}

fn check_sparse(row: &[u8]) -> Outcome<()> {
    if !row.len().is_multiple_of(PAIR_BYTES) {
        let len = row.len();
        return Err(Failure::invalid(format!("invalid data length in sparse float vector: {len}")));
    }
    let mut last = None;
    for (index, value) in cells::pairs(row) {
        check_finite(&[value])?;
        let flaw = match index {
            u32::MAX => "invalid index in sparse float vector: must be less than 2^32-1",
            _ if last == Some(index) => "unsorted or same indices in sparse float vector",
            _ if value < 0.0 => "negative value in sparse float vector",
            _ => {
                last = Some(index);
                continue;
            }
        };
        return Err(Failure::invalid(flaw));
    }
    Ok(())
}
