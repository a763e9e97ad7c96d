//! Reads the fields of a write, and adds the hidden columns.

use super::batch::Keys;
use super::cells::{Cells, Column};
use super::{dynamic, scalars, vectors};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::proto::schema::{DataType, FieldData, field_data};
use crate::view::{Field, View};
use crate::zone::Zone;
use std::collections::HashSet;
use std::fmt::Display;
use vicinal_types::{ElementType, ScalarValue};

/// The fields of a request, checked against the schema.
pub(super) struct Given {
    pub(super) keys: Option<Keys>,
    pub(super) columns: Vec<Column>,
    pub(super) rows: usize,
    /// Bytes that stand in for nulls so far.
    filler_bytes: usize,
}

impl Given {
    pub(super) fn read(
        cx: &Context,
        view: &View,
        fields: Vec<FieldData>,
        rows: u32,
    ) -> Outcome<Self> {
        if rows == 0 || fields.is_empty() {
            return Err(unexpected("num_rows should be greater than 0", "invalid num_rows", 0));
        }
        let mut given =
            Self { keys: None, columns: Vec::new(), rows: rows as usize, filler_bytes: 0 };
        let mut seen = HashSet::new();
        for data in fields {
            let name = if data.is_dynamic { dynamic::NAME } else { &data.field_name };
            if !seen.insert(name.to_owned()) {
                return Err(Failure::invalid(format!("duplicated field {name} found")));
            }
            if name == dynamic::NAME {
                given.columns.push(given.dynamic(view, data)?);
                continue;
            }
            let field = input_field(view, name)?;
            let column = given.column(cx, view, field, data)?;
            match field.is_key {
                true => given.keys = Some(keys(field, column.cells)?),
                false => given.columns.push(column),
            }
        }
        Ok(given)
    }

    fn column(
        &mut self,
        cx: &Context,
        view: &View,
        field: &Field,
        mut data: FieldData,
    ) -> Outcome<Column> {
        let valid = take_valid(&mut data);
        let cells = match data.field {
            Some(field_data::Field::Vectors(sent)) if field.is_vector() => {
                vectors::read(field, Some(sent))?
            }
            Some(field_data::Field::Scalars(sent)) if !field.is_vector() => {
                scalars::read(field, sent.data, || Zone::of(view, None))?
            }
            // A field that is null in all rows may have no values at all.
            None if field.is_vector() => vectors::read(field, None)?,
            None => scalars::read(field, None, || Zone::of(view, None))?,
            Some(_) => return Err(scalars::mismatch(field)),
        };
        let cells = if is_widened(view, field) { vectors::widened(cells) } else { cells };
        let default = default_of(view, field);
        let takes_nulls = field.nullable || default.is_some() || is_embedded(view, field);
        if !takes_nulls && valid.contains(&false) {
            return Err(Failure::invalid(format!("field {} is not nullable", field.name)));
        }
        // Else a request of a few bytes for each row could fill the memory with zeros.
        let nulls = valid.iter().filter(|is_valid| !**is_valid).count();
        self.filler_bytes += nulls * filler_bytes(field, default);
        if self.filler_bytes > cx.message_bytes() {
            return Err(Failure::invalid(format!(
                "the nulls and defaults of these rows take more than {} bytes; send fewer rows",
                cx.message_bytes()
            )));
        }
        self.filled(&field.name, Column::new(&field.column, cells), &valid, default)
    }

    fn dynamic(&self, view: &View, mut data: FieldData) -> Outcome<Column> {
        let Some(name) = &view.dynamic_column else {
            return Err(Failure::invalid(format!(
                "without dynamic schema enabled, the field name cannot be set to {}",
                dynamic::NAME
            )));
        };
        let valid = take_valid(&mut data);
        self.filled(dynamic::NAME, Column::new(name, dynamic::read(data.field)?), &valid, None)
    }

    /// Gives every row a cell. A request has values only for the rows that are not null.
    fn filled(
        &self,
        name: &str,
        column: Column,
        valid: &[bool],
        default: Option<&ScalarValue>,
    ) -> Outcome<Column> {
        let (rows, len) = (self.rows, column.cells.len());
        if !valid.is_empty() && valid.len() != rows {
            let what = format!("the length of valid_data of field({name}) is wrong");
            return Err(unexpected(what, rows, valid.len()));
        }
        let wanted = rows - valid.iter().filter(|is_valid| !**is_valid).count();
        if len != wanted {
            let what = format!(
                "the num_rows ({len}) of field ({name}) is not equal to passed num_rows ({wanted})"
            );
            return Err(unexpected(what, wanted, len));
        }
        if wanted == rows {
            return Ok(column);
        }
        let mut next = 0..;
        let places = Vec::from_iter(valid.iter().map(|is| if *is { next.next() } else { None }));
        // Arrays have no default in Milvus. One that was declared through our API is not applied.
        let default = default.filter(|value| !matches!(value, ScalarValue::Array(_)));
        let nulls = valid.iter().map(|is_valid| !is_valid && default.is_none()).collect();
        Ok(Column { name: column.name, cells: column.cells.pick(&places, default), nulls })
    }
}

/// Refuses rows that lack a field which is neither nullable nor has a default.
pub(super) fn check_whole(view: &View, columns: &[Column]) -> Outcome<()> {
    let is_optional = |field: &Field| {
        field.is_key
            || field.is_function_output
            || field.nullable
            || is_embedded(view, field)
            || default_of(view, field).is_some()
    };
    let is_given = |field: &Field| columns.iter().any(|column| column.name == field.column);
    match view.fields.iter().find(|field| !is_optional(field) && !is_given(field)) {
        Some(field) => Err(missing(field)),
        None => Ok(()),
    }
}

pub(super) fn missing(field: &Field) -> Failure {
    let name = &field.name;
    Failure::invalid(format!(
        "missing required field \"{name}\": fieldSchema({name}) has no corresponding fieldData pass in"
    ))
}

/// The hidden column of the partition, if the collection has several.
pub(super) fn partition(view: &View, number: i32, rows: usize) -> Option<Column> {
    Some(Column::new(view.partition_column.as_ref()?, Cells::Ints(vec![number.into(); rows])))
}

/// The hidden column with the rows' end, if they expire.
pub(super) fn expiry(cx: &Context, view: &View, rows: usize) -> Option<Column> {
    let expiry = view.expiry.as_ref()?;
    let end = cx.unix_micros().saturating_add(expiry.seconds.saturating_mul(1_000_000));
    let end = i64::try_from(end).unwrap_or(i64::MAX);
    Some(Column::new(&expiry.column, Cells::Timestamps(vec![end; rows])))
}

pub(super) fn refuse_namespace(namespace: Option<&str>) -> Outcome<()> {
    match namespace {
        None | Some("") => Ok(()),
        Some(_) => Err(Failure::unimplemented("namespaces")),
    }
}

fn input_field<'a>(view: &'a View, name: &str) -> Outcome<&'a Field> {
    match view.field(name) {
        Some(field) if field.is_function_output => Err(Failure::invalid(format!(
            "not allowed to provide input data for BM25 function output field {name}"
        ))),
        Some(field) => Ok(field),
        None => Err(Failure::invalid(format!("fieldName {name} not exist in collection schema"))),
    }
}

fn default_of<'a>(view: &'a View, field: &Field) -> Option<&'a ScalarValue> {
    view.collection.spec.schema.column(&field.column)?.default.as_ref()
}

/// Whether a model makes the vectors that rows lack. Only our own API declares that.
fn is_embedded(view: &View, field: &Field) -> bool {
    view.collection.spec.schema.column(&field.column).is_some_and(|column| column.embed.is_some())
}

/// Whether the field has vectors of bytes, and its column has floats.
fn is_widened(view: &View, field: &Field) -> bool {
    let mut columns = view.collection.spec.schema.vectors();
    field.data_type == DataType::Int8Vector
        && columns
            .any(|(column, kind)| column.name == field.column && kind.element() != ElementType::I8)
}

/// What stands in for one null.
fn filler_bytes(field: &Field, default: Option<&ScalarValue>) -> usize {
    match default {
        Some(ScalarValue::Text(text)) => text.len(),
        _ if field.data_type == DataType::FloatVector => field.dim * size_of::<f32>(),
        _ => vectors::packed_bytes(field),
    }
}

/// Newer clients say which rows have a value beside the values, and older ones beside the name.
fn take_valid(data: &mut FieldData) -> Vec<bool> {
    std::mem::take(match &mut data.field {
        Some(field_data::Field::Scalars(sent)) if data.valid_data.is_empty() => {
            &mut sent.valid_data
        }
        Some(field_data::Field::Vectors(sent)) if data.valid_data.is_empty() => {
            &mut sent.valid_data
        }
        _ => &mut data.valid_data,
    })
}

fn keys(field: &Field, cells: Cells) -> Outcome<Keys> {
    let keys = match (field.data_type, cells) {
        (DataType::Int64, Cells::Ints(keys)) => Keys::Ints(keys),
        (DataType::VarChar, Cells::Strings(keys)) => Keys::Strings(keys),
        _ => return Err(scalars::mismatch(field)),
    };
    let empty = keys.iter().position(|key| key.bytes() == 0);
    match empty {
        None => Ok(keys),
        Some(row) => Err(Failure::invalid(format!(
            "the primary key of row {row} has 0 bytes, and Vicinal takes no empty key"
        ))),
    }
}

fn unexpected(what: impl Display, expected: impl Display, actual: usize) -> Failure {
    let reason = format!("{what}: invalid parameter[expected={expected}][actual={actual}]");
    Failure::new(Code::Parameter, reason)
}
