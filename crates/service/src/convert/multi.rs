//! Columns with several vectors a row, their values and their queries.

use arrow_array::ArrayRef;
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::{Collection, StageKind, multi};
use vicinal_types::limits::QUERIES_MAX;
use vicinal_types::{
    Column, ColumnId, Effort, ElementType, Error, Result, Schema, VectorInput, VectorType,
};

use super::scalars::{nulls_in, nulls_out};
use super::vectors::{DenseColumn, Parsed, metric_in};

pub(super) fn multi_column_in(id: ColumnId, column: v1::MultiColumn) -> Result<Column> {
    let element = v1::ElementType::read(column.element)?.unwrap_or(ElementType::F32);
    let kind = VectorType::new(column.dimension, element, metric_in(&column.name, column.metric)?)?;
    Ok(Column::multi(id, column.name, kind, column.nullable))
}

/// Parses one that is to be added. The engine gives the number.
pub(crate) fn new_multi_column_in(column: v1::MultiColumn) -> Result<Column> {
    multi_column_in(ColumnId::default(), v1::MultiColumn { nullable: true, ..column })
}

/// Those of a schema, if it has any.
pub(super) fn multi_columns_out(schema: &Schema) -> Option<v1::MultiColumns> {
    let columns = Vec::from_iter(schema.scalars().filter_map(|(column, _, nullable)| {
        let kind = column.multi?;
        Some(v1::MultiColumn {
            name: column.name.clone(),
            dimension: u32::try_from(kind.dim()).expect("a dimension is made from a u32"),
            element: v1::ElementType::from(kind.element()).into(),
            metric: v1::Metric::from(kind.metric()).into(),
            nullable,
        })
    }));
    (!columns.is_empty()).then_some(v1::MultiColumns { columns })
}

/// Parses the values of such a column in a write.
pub(super) fn multi_values_in(
    target: DenseColumn<'_>,
    rows: usize,
    given: v1::ColumnValues,
) -> Result<ArrayRef> {
    let v1::ColumnValues { name, values, nulls } = given;
    let vectors = if let Some(Values::Vectors(vectors)) = values { Some(vectors) } else { None };
    let (counts, all) = lists_in(target, vectors)?;
    if counts.len() != rows {
        return Err(Error::invalid(format!(
            "column `{name}` has {} lists of vectors for {rows} rows",
            counts.len()
        )));
    }
    let lists = multi::split(&all, &counts, target.kind.dim());
    multi::to_array((&name, target.kind), lists, nulls_in(&name, rows, &nulls)?)
}

/// Whether vectors come in lists.
pub(super) fn are_lists(vectors: Option<&v1::Vectors>) -> bool {
    matches!(vectors, Some(v1::Vectors { data: Some(Data::Multi(_)), .. }))
}

/// One stage for each list of vectors.
pub(super) fn multi_queries_in(
    collection: &Collection,
    column: &str,
    vectors: Option<v1::Vectors>,
    effort: Effort,
) -> Result<Vec<StageKind>> {
    let (column, kind) = collection.spec.schema.multi_column(column)?;
    let target = DenseColumn { collection: &collection.spec.name, column: &column.name, kind };
    let (counts, all) = lists_in(target, vectors)?;
    if counts.len() > QUERIES_MAX {
        return Err(Error::invalid(format!(
            "{} queries are not the 1 to {QUERIES_MAX} of one batch",
            counts.len()
        )));
    }
    let lists = multi::split(&all, &counts, kind.dim());
    Ok(lists.map(|list| StageKind::Multi(column.name.clone(), list, effort)).collect())
}

/// The values of such a column, and its null bitmap.
pub(super) fn multi_values_out(array: &ArrayRef, kind: VectorType) -> (Values, Vec<u8>) {
    let lists = || (0..array.len()).map(|row| multi::list(array, row, kind));
    let counts = lists().map(|list| u32::try_from(list.count(kind)).expect("offsets have 32 bits"));
    let packed = Vec::from_iter(lists().map(|list| list.vectors)).concat().into();
    let all = v1::MultiVectors { counts: counts.collect(), packed, floats: Vec::new() };
    let element = v1::ElementType::from(kind.element()).into();
    (Values::Vectors(v1::Vectors { data: Some(Data::Multi(all)), element }), nulls_out(array))
}

/// The count of each list, and just so many vectors.
pub(super) fn lists_in(
    target: DenseColumn<'_>,
    given: Option<v1::Vectors>,
) -> Result<(Vec<u32>, VectorInput)> {
    let refuse = |what: &str| Err(Error::invalid(format!("{} {what}", target.name())));
    let Some(v1::Vectors { data: Some(Data::Multi(lists)), element }) = given else {
        return refuse("holds several vectors a row; give each row a list of vectors");
    };
    let v1::MultiVectors { counts, packed, floats } = lists;
    let data = match (packed.is_empty(), floats.is_empty()) {
        (true, _) => Data::Floats(v1::FloatValues { values: floats }),
        (false, true) => Data::Packed(packed),
        (false, false) => return refuse("got both `packed` and `floats`; set one of them"),
    };
    let Parsed { input, elements } = target.parse(v1::Vectors { data: Some(data), element })?;
    let (count, dim) =
        (counts.iter().map(|count| *count as usize).sum::<usize>(), target.kind.dim());
    if count.checked_mul(dim) == Some(elements) {
        Ok((counts, input))
    } else if count > 0 && elements.is_multiple_of(count) {
        refuse(&format!("takes vectors of {dim} dimensions, these have {}", elements / count))
    } else {
        refuse(&format!(
            "got {elements} elements, which are not {count} vectors of {dim} dimensions"
        ))
    }
}
