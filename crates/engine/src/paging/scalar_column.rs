//! Finding a scalar column by name, to order, group or aggregate by it.

use arrow_array::ArrayRef;
use std::borrow::Cow;
use vicinal_filter::{JsonPath, TimeUnit};
use vicinal_segment::{Rows, columns};
use vicinal_types::{Column, ColumnType, Error, Result, ScalarType, Schema};

/// A scalar column that is read.
#[derive(Clone, Copy)]
pub(crate) struct Scalar<'a> {
    pub(crate) column: &'a Column,
    pub(crate) scalar: ScalarType,
}

impl<'a> Scalar<'a> {
    pub(crate) fn named(schema: &'a Schema, name: &str) -> Result<Self> {
        let (column, scalar) = scalar_column(schema, name)?;
        Ok(Self { column, scalar })
    }

    /// The same, or the JSON column of a path.
    pub(crate) fn or_path(schema: &'a Schema, name: &str) -> Result<(Self, Option<JsonPath>)> {
        Self::or_path_by(schema, name, JsonPath::named)
    }

    /// The same for a facet, whose path may go through every item of an array.
    pub(crate) fn of_facet(schema: &'a Schema, name: &str) -> Result<(Self, Option<JsonPath>)> {
        Self::or_path_by(schema, name, JsonPath::named_with_items)
    }

    fn or_path_by(
        schema: &'a Schema,
        name: &str,
        read: impl Fn(&'a Schema, &str) -> Result<Option<(&'a Column, JsonPath)>, String>,
    ) -> Result<(Self, Option<JsonPath>)> {
        let path = schema.column(name).is_none().then(|| read(schema, name)).transpose();
        match path.map_err(Error::invalid)?.flatten() {
            Some((column, path)) => Ok((Self::named(schema, &column.name)?, Some(path))),
            None => Ok((Self::named(schema, name)?, None)),
        }
    }

    /// The values of some rows, as an array and the positions in it.
    pub(crate) fn values<'b>(&self, rows: &Rows, batch: &'b [u32]) -> (ArrayRef, Cow<'b, [u32]>) {
        match rows.scalars(self.column.id) {
            Some(array) => (array.clone(), Cow::Borrowed(batch)),
            // The rows are older than the column: one value stands for all of them.
            None => {
                let value = columns::constant(self.scalar, self.column.default.as_ref(), 1);
                (value, Cow::Owned(vec![0; batch.len()]))
            }
        }
    }
}

/// The scalar column of that name, for a read that compares its values.
///
/// # Errors
/// `Invalid` for a far column, or listing the existing names.
pub(crate) fn scalar_column<'a>(
    schema: &'a Schema,
    name: &str,
) -> Result<(&'a Column, ScalarType)> {
    let known = schema
        .column(name)
        .filter(|of| !of.has_listed_vectors())
        .map(|column| (column, column.kind));
    let Some((column, ColumnType::Scalar { scalar, .. })) = known else {
        let known: Vec<_> = schema
            .scalars()
            .filter(|(of, ..)| !of.has_listed_vectors())
            .map(|(column, ..)| column.name.as_str())
            .collect();
        let known = known.join("`, `");
        return Err(Error::invalid(format!(
            "there is no scalar column `{name}`; there are `{known}`"
        )));
    };
    column.check_near("an order, a group or an aggregation")?;
    Ok((column, scalar))
}

/// Checks that a column's values can be group keys.
pub(crate) fn check_key(
    Scalar { column, scalar }: Scalar<'_>,
    unit: Option<TimeUnit>,
) -> Result<()> {
    let name = &column.name;
    match scalar {
        ScalarType::Timestamp => Ok(()),
        ScalarType::Bool
        | ScalarType::Int8
        | ScalarType::Int16
        | ScalarType::Int32
        | ScalarType::Int64
        | ScalarType::String
            if unit.is_none() =>
        {
            Ok(())
        }
        ScalarType::Bool
        | ScalarType::Int8
        | ScalarType::Int16
        | ScalarType::Int32
        | ScalarType::Int64
        | ScalarType::String => Err(Error::invalid(format!(
            "column `{name}` holds {scalar} values; stretches of time are those of a timestamp column"
        ))),
        ScalarType::Float32 | ScalarType::Float64 | ScalarType::Json | ScalarType::Array(_) => {
            Err(Error::invalid(format!(
                "column `{name}` holds {scalar} values; groups are those of bools, integers, timestamps and strings, or of a path into json"
            )))
        }
    }
}
