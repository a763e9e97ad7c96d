//! Vectors in Milvus' bytes: the queries of a search, and the vectors of an answer.
//!
//! Dense ones have the same bytes as ours. A sparse one is pairs of a `u32` and an `f32`.

use super::options;
use super::rows::{Cells, changed};
use crate::failure::{Failure, Outcome};
use crate::proto::common::{PlaceholderGroup, PlaceholderType};
use crate::proto::schema::vector_field::Data;
use crate::proto::schema::{DataType, FloatArray, SparseFloatArray, VectorField};
use crate::view::Field;
use bytes::Bytes;
use half::f16;
use prost::Message as _;
use vicinal_api::v1::{self, ElementType};
use vicinal_types::limits::QUERIES_MAX;

const PAIR_BYTES: usize = 8;

/// The queries of one search.
#[derive(Default, Clone)]
pub(super) struct Queries {
    /// Each is a vector or a text. An empty one finds nothing.
    pub(super) values: Vec<Bytes>,
    /// Of dense ones.
    pub(super) element: ElementType,
}

impl Queries {
    /// Reads a `PlaceholderGroup`. The values share its bytes.
    pub(super) fn parse(field: &Field, group: Bytes) -> Outcome<Self> {
        let group = PlaceholderGroup::decode(group).map_err(Failure::undecodable)?;
        let [given] = <[_; 1]>::try_from(group.placeholders).map_err(|all| {
            Failure::invalid(format!(
                "a search has one placeholder with its queries, not {}",
                all.len()
            ))
        })?;
        check_count(given.values.len())?;
        let element = element_of(field, given.r#type()).ok_or_else(|| {
            Failure::invalid(format!(
                "vector type must be the same, field {} takes {}, search info type is {}",
                field.name,
                if field.is_function_output { "VarChar" } else { field.data_type.as_str_name() },
                given.r#type().as_str_name()
            ))
        })?;
        let wanted = row_bytes(element, field.dim);
        if let Some(wrong) =
            given.values.iter().find(|value| field.is_dense() && value.len() != wanted)
        {
            return Err(Failure::invalid(format!(
                "vector dimension mismatch, expected vector size(byte) {wanted}, actual {}.",
                wrong.len()
            )));
        }
        Ok(Self { values: given.values, element })
    }
}

pub(super) fn check_count(count: usize) -> Outcome<()> {
    const _: () = assert!(QUERIES_MAX == vicinal_types::limits::K_MAX, "one check serves both");
    options::count("nq", count as i64).map(drop)
}

/// The type of the elements that a field declares.
pub(super) fn declared_element(field: &Field) -> ElementType {
    let types = [
        (DataType::Float16Vector, ElementType::F16),
        (DataType::BFloat16Vector, ElementType::Bf16),
        (DataType::Int8Vector, ElementType::I8),
        (DataType::BinaryVector, ElementType::Binary),
    ];
    types
        .into_iter()
        .find(|(kind, _)| *kind == field.data_type)
        .map_or(ElementType::F32, |(_, element)| element)
}

/// Dense vectors, one after another. A single one is not copied.
pub(super) fn dense<'a>(
    element: ElementType,
    mut values: impl Iterator<Item = &'a Bytes>,
) -> v1::Vectors {
    if element == ElementType::I8 {
        // The column may hold them as F16, and floats fit both.
        let values =
            values.flat_map(|bytes| bytes.iter()).map(|byte| byte.cast_signed().into()).collect();
        let data = Some(v1::vectors::Data::Floats(v1::FloatValues { values }));
        return v1::Vectors { data, ..Default::default() };
    }
    let first = values.next().cloned().unwrap_or_default();
    let mut joined = Vec::new();
    for value in values {
        if joined.is_empty() {
            joined.extend_from_slice(&first);
        }
        joined.extend_from_slice(value);
    }
    let packed = if joined.is_empty() { first } else { joined.into() };
    v1::Vectors { data: Some(v1::vectors::Data::Packed(packed)), element: element.into() }
}

pub(super) fn sparse<'a>(values: impl Iterator<Item = &'a Bytes>) -> Outcome<v1::Vectors> {
    let mut all = v1::SparseVectors::default();
    for value in values {
        let (pairs, []) = value.as_chunks::<PAIR_BYTES>() else {
            return Err(Failure::invalid(format!(
                "a sparse vector of {} bytes is no list of pairs",
                value.len()
            )));
        };
        all.lengths.push(u32::try_from(pairs.len()).expect("a message has less than 4 GiB"));
        for [a, b, c, d, value @ ..] in pairs {
            all.indexes.push(u32::from_le_bytes([*a, *b, *c, *d]));
            all.values.push(f32::from_le_bytes(*value));
        }
    }
    Ok(v1::Vectors { data: Some(v1::vectors::Data::Sparse(all)), ..Default::default() })
}

/// Whether all elements of a dense vector are zero, with any sign.
pub(super) fn is_zero(element: ElementType, vector: &[u8]) -> bool {
    let is_zero = |bytes: &[u8]| matches!(bytes, [0] | [0, 0 | 0x80] | [0, 0, 0, 0 | 0x80]);
    vector.chunks(row_bytes(element, 1)).all(is_zero)
}

/// The vectors of the rows that have one.
pub(super) fn field_out(field: &Field, cells: Cells, valid: &[bool]) -> Outcome<VectorField> {
    let rows = if let Cells::Vectors(rows) = cells { rows } else { cells.into_empty()? };
    let rows = Vec::from_iter(
        rows.into_iter().zip(valid).filter(|(_, is_valid)| **is_valid).map(|(row, _)| row),
    );
    if !field.is_dense() {
        let last_index =
            |row: &Bytes| Some(u32::from_le_bytes(*row.last_chunk::<PAIR_BYTES>()?.first_chunk()?));
        let dim = rows.iter().filter_map(last_index).max().map_or(0, |index| i64::from(index) + 1);
        let data = Some(Data::SparseFloatVector(SparseFloatArray { contents: rows, dim }));
        return Ok(VectorField { dim, data, valid_data: Vec::new() });
    }
    let element = declared_element(field);
    let rows = as_declared(field, rows);
    if rows.iter().any(|row| row.len() != row_bytes(element, field.dim)) {
        return Err(changed());
    }
    let data = match element {
        ElementType::F16 => Data::Float16Vector(rows.concat().into()),
        ElementType::Bf16 => Data::Bfloat16Vector(rows.concat().into()),
        ElementType::I8 | ElementType::U8 => Data::Int8Vector(rows.concat().into()),
        ElementType::Binary => Data::BinaryVector(rows.concat().into()),
        ElementType::F32 | ElementType::Unspecified => {
            let mut data = Vec::with_capacity(rows.len() * field.dim);
            for row in &rows {
                data.extend(row.as_chunks().0.iter().map(|bytes| f32::from_le_bytes(*bytes)));
            }
            Data::FloatVector(FloatArray { data })
        }
    };
    Ok(VectorField { dim: field.dim as i64, data: Some(data), valid_data: Vec::new() })
}

/// Vectors as the field declares them. Bytes are stored as F16, because only floats can have COSINE.
#[expect(clippy::cast_possible_truncation, reason = "they were written as bytes")]
pub(super) fn as_declared(field: &Field, mut rows: Vec<Bytes>) -> Vec<Bytes> {
    let is_wide =
        |row: &&mut Bytes| field.data_type == DataType::Int8Vector && row.len() == 2 * field.dim;
    for row in rows.iter_mut().filter(is_wide) {
        let narrow = |bytes: &[u8; 2]| (f16::from_le_bytes(*bytes).to_f32() as i8).cast_unsigned();
        *row = row.as_chunks().0.iter().map(narrow).collect();
    }
    rows
}

/// The elements of queries of some type, if the field can be searched with them.
fn element_of(field: &Field, given: PlaceholderType) -> Option<ElementType> {
    match (field.data_type, given) {
        _ if field.is_function_output => {
            (given == PlaceholderType::VarChar).then_some(ElementType::Unspecified)
        }
        (DataType::SparseFloatVector, PlaceholderType::SparseFloatVector) => {
            Some(ElementType::Unspecified)
        }
        (
            DataType::FloatVector | DataType::Float16Vector | DataType::BFloat16Vector,
            PlaceholderType::FloatVector,
        ) => Some(ElementType::F32),
        // Without the schema, pymilvus calls all plain bytes binary.
        (
            DataType::Float16Vector,
            PlaceholderType::Float16Vector | PlaceholderType::BinaryVector,
        )
        | (
            DataType::BFloat16Vector,
            PlaceholderType::BFloat16Vector | PlaceholderType::BinaryVector,
        )
        | (DataType::Int8Vector, PlaceholderType::Int8Vector | PlaceholderType::BinaryVector)
        | (DataType::BinaryVector, PlaceholderType::BinaryVector) => Some(declared_element(field)),
        _ => None,
    }
}

fn row_bytes(element: ElementType, dim: usize) -> usize {
    match element {
        ElementType::F32 | ElementType::Unspecified => 4 * dim,
        ElementType::F16 | ElementType::Bf16 => 2 * dim,
        ElementType::I8 | ElementType::U8 => dim,
        ElementType::Binary => dim.div_ceil(8),
    }
}
