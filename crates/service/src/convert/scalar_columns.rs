//! Declarations of scalar columns.

use vicinal_api::v1;
use vicinal_types::{Column, ColumnId, ColumnType, Error, Result, ScalarType};

/// Parses the declaration of a scalar column.
pub(super) fn scalar_column_in(id: ColumnId, column: v1::ScalarColumn) -> Result<Column> {
    let (scalar, name) = (column.scalar()?, column.name);
    let default = match column.default_value {
        None => None,
        Some(value) => {
            let wrong =
                |reason| Error::invalid(format!("the default of column `{name}`: {reason}"));
            let value = value.read().map_err(|reason| wrong(reason.to_owned()))?;
            Some(scalar.value(value).map_err(|error| wrong(error.to_string()))?)
        }
    };
    let index = v1::ColumnIndex::read(column.index)?.unwrap_or_default();
    let is_far = column.far.unwrap_or(false);
    Ok(Column { default, index, is_far, ..Column::scalar(id, name, scalar, column.nullable) })
}

/// The declaration of a scalar column.
pub(super) fn scalar_column_out(column: &Column, scalar: ScalarType) -> v1::ScalarColumn {
    v1::ScalarColumn {
        nullable: matches!(column.kind, ColumnType::Scalar { nullable: true, .. }),
        default_value: column.default.clone().map(v1::Value::from),
        index: v1::ColumnIndex::from(column.index).into(),
        far: column.is_far.then_some(true),
        ..v1::ScalarColumn::new(column.name.clone(), scalar)
    }
}
