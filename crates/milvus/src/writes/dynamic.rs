//! The field `$meta`: a JSON object with the keys of a row that the schema does not declare.

use super::cells::{Cells, Column};
use super::scalars::{self, JSON_BYTES_MAX};
use crate::failure::{Failure, Outcome};
use crate::proto::schema::{ScalarField, field_data, scalar_field::Data};
use crate::view::View;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

pub(super) const NAME: &str = "$meta";

/// What clients send for a row without such keys.
const EMPTY: &str = "{}";

/// The values stay as they were written, so that no number is rounded.
type Object<'a> = BTreeMap<String, &'a RawValue>;

pub(super) fn read(field: Option<field_data::Field>) -> Outcome<Cells> {
    let documents = match field {
        Some(field_data::Field::Scalars(ScalarField {
            data: Some(Data::JsonData(json)), ..
        })) => json.data,
        Some(field_data::Field::Scalars(ScalarField { data: None, .. })) | None => Vec::new(),
        Some(_) => {
            return Err(Failure::invalid(format!(
                "json field '{NAME}' is illegal, array type mismatch"
            )));
        }
    };
    documents.iter().try_for_each(|text| check_length(text.len()))?;
    scalars::documents(NAME, &documents).map(Cells::Json)
}

/// Refuses anything but objects, and the names of fields as their keys.
pub(super) fn check_undeclared(view: &View, columns: &[Column]) -> Outcome<()> {
    let Some(column) = column(view, columns) else { return Ok(()) };
    for text in (0..column.cells.len()).filter_map(|row| text_at(column, row)) {
        vicinal_gate::spend(text.len()).map_err(Failure::invalid)?;
        for key in object(text)?.keys() {
            if key == NAME {
                return Err(Failure::invalid(format!("cannot set json key to: {NAME}")));
            }
            if view.field(key).is_some() {
                return Err(Failure::invalid(format!(
                    "dynamic field name cannot include the static field name: {key}"
                )));
            }
        }
    }
    Ok(())
}

/// Says whether it is the dynamic column, and no row has a key in it.
pub(super) fn is_empty(view: &View, column: &Column) -> bool {
    view.dynamic_column.as_ref() == Some(&column.name)
        && (0..column.cells.len()).all(|row| text_at(column, row).is_none())
}

/// Lays the keys of each row over those that it has.
pub(super) fn merged(stored: &Column, given: &Column) -> Outcome<Column> {
    let merge = |row| match (text_at(stored, row), text_at(given, row)) {
        (Some(old), Some(new)) => {
            let mut keys = object(old)?;
            keys.extend(object(new)?);
            let text = serde_json::to_string(&keys).expect("keys and raw values are JSON");
            check_length(text.len()).map(|()| text)
        }
        (old, new) => Ok(old.or(new).unwrap_or(EMPTY).to_owned()),
    };
    let texts = (0..given.cells.len()).map(merge).collect::<Outcome<_>>()?;
    Ok(Column::new(&given.name, Cells::Json(texts)))
}

fn column<'a>(view: &View, columns: &'a [Column]) -> Option<&'a Column> {
    columns.iter().find(|column| view.dynamic_column.as_ref() == Some(&column.name))
}

/// The object of a row, unless it is null or empty.
fn text_at(column: &Column, row: usize) -> Option<&str> {
    let Cells::Json(texts) = &column.cells else { return None };
    Some(texts[row].as_str()).filter(|text| !column.is_null(row) && *text != EMPTY)
}

fn object(text: &str) -> Outcome<Object<'_>> {
    serde_json::from_str(text).map_err(|error| {
        Failure::invalid(format!("invalid dynamic field data, only json map is supported: {error}"))
    })
}

fn check_length(len: usize) -> Outcome<()> {
    match len > JSON_BYTES_MAX {
        true => Err(scalars::long_json("dynamic field", "dynamic field", len)),
        false => Ok(()),
    }
}
