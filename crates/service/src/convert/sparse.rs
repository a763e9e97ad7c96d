//! Sparse columns and their vectors.

use arrow_array::ArrayRef;
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::{SparseVector, sparse};
use vicinal_types::{Column, ColumnId, ElementType, Error, Result, Schema};

use super::scalars::{nulls_in, nulls_out};

pub(super) fn sparse_column_in(id: ColumnId, column: v1::SparseColumn) -> Result<Column> {
    let element = v1::ElementType::read(column.element)?.unwrap_or(ElementType::F32);
    if ![ElementType::F32, ElementType::F16].contains(&element) {
        return Err(Error::invalid(format!(
            "a sparse column cannot have {element} values; use f32 or f16"
        )));
    }
    Ok(Column::sparse(id, column.name, element, column.nullable))
}

/// The sparse columns of a schema, if it has any.
pub(super) fn sparse_columns_out(schema: &Schema) -> Option<v1::SparseColumns> {
    let columns = Vec::from_iter(schema.scalars().filter_map(|(column, _, nullable)| {
        Some(v1::SparseColumn {
            element: v1::ElementType::from(column.sparse?).into(),
            name: column.name.clone(),
            nullable,
        })
    }));
    (!columns.is_empty()).then_some(v1::SparseColumns { columns })
}

/// Parses the values of a sparse column in a write.
pub(super) fn sparse_values_in(
    element: ElementType,
    rows: usize,
    given: v1::ColumnValues,
) -> Result<ArrayRef> {
    let v1::ColumnValues { name, values, nulls } = given;
    let Some(Values::Vectors(v1::Vectors { data: Some(Data::Sparse(vectors)), .. })) = values
    else {
        return Err(Error::invalid(format!(
            "column `{name}` holds sparse vectors; give indexes with their values"
        )));
    };
    if vectors.lengths.len() != rows {
        return Err(Error::invalid(format!(
            "column `{name}` has {} vectors for {rows} rows",
            vectors.lengths.len()
        )));
    }
    let vectors = sparse_vectors_in(&format!("column `{name}` ({element})"), &vectors, element)?;
    Ok(sparse::to_array(&vectors, nulls_in(&name, rows, &nulls)?))
}

/// Parses any number of vectors. `owner` is what has them.
pub(super) fn sparse_vectors_in(
    owner: &str,
    given: &v1::SparseVectors,
    element: ElementType,
) -> Result<Vec<SparseVector>> {
    let v1::SparseVectors { lengths, indexes, values } = given;
    let total: usize = lengths.iter().map(|len| *len as usize).sum();
    if [indexes.len(), values.len()] != [total; 2] {
        return Err(Error::invalid(format!(
            "{owner} has {} indexes and {} values, its lengths add up to {total}",
            indexes.len(),
            values.len()
        )));
    }
    let mut pairs = indexes.iter().copied().zip(values.iter().copied());
    let vector = |(row, len): (usize, &u32)| {
        sparse::rounded(pairs.by_ref().take(*len as usize).collect(), element)
            .map_err(|error| Error::invalid(format!("{owner}, row {row}: {error}")))
    };
    lengths.iter().enumerate().map(vector).collect()
}

/// The values of a sparse column, and its null bitmap.
pub(super) fn sparse_values_out(array: &ArrayRef) -> (Values, Vec<u8>) {
    let rows = || (0..array.len()).map(|row| sparse::pairs(array, row));
    let lengths = rows()
        .map(|pairs| u32::try_from(pairs.len()).expect("lists have 32-bit offsets"))
        .collect();
    let (indexes, values) = rows().flatten().unzip();
    let data = Some(Data::Sparse(v1::SparseVectors { lengths, indexes, values }));
    (Values::Vectors(v1::Vectors { data, element: v1::ElementType::F32.into() }), nulls_out(array))
}
