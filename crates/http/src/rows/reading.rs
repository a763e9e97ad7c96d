//! Turns objects into the ids and columns of a message.

use super::scalars::{integer, scalar};
use super::vectors::{dense, list, lists_message, sent_element, sparse};
use crate::json::{Entries, KEYS_MAX, at, entries, is_null, items, read, shown, unknown};
use serde_json::value::RawValue;
use vicinal_api::v1;
use vicinal_api::v1::array_values::Items;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::vectors::Data;
use vicinal_types::{
    Column, ColumnType, Error, IdType, Result, ScalarType, ScalarValue, Schema, VectorType, limits,
};

/// What it means that a row lacks a column which another row has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gaps {
    /// The row gets the default, or null.
    Filled,
    /// A fault, since an update sets a column in all its rows.
    Refused,
}

/// A column of a write while it is read.
struct Builder<'a> {
    column: &'a Column,
    cells: Cells,
    nulls: Vec<u8>,
    row_count: usize,
    /// About the bytes of its message.
    bytes: usize,
}

enum Cells {
    Dense(VectorType, Vec<u8>),
    Sparse(v1::SparseVectors),
    /// The number of vectors in each row, and their elements.
    Multi(VectorType, Vec<u32>, Vec<u8>),
    /// The lengths are those of arrays, and the values their items.
    Scalars(ScalarType, Vec<u32>, Items),
}

/// Reads the array `rows`, whose message may take `bytes_max`.
pub(crate) fn row_batch(
    schema: &Schema,
    rows: &RawValue,
    gaps: Gaps,
    bytes_max: usize,
) -> Result<v1::RowBatch> {
    let rows = items(rows, limits::WRITE_ROWS_MAX).map_err(|reason| at("rows", reason))?;
    if rows.is_empty() {
        return Err(at("rows", "there are none"));
    }
    let mut builders: Vec<_> = schema.columns().iter().map(Builder::new).collect();
    let mut ids = Vec::with_capacity(rows.len());
    for (row, object) in rows.iter().enumerate() {
        let place =
            |key: &str| format!("rows[{row}]{}{key}", if key.is_empty() { "" } else { "." });
        let mut given = entries(object, KEYS_MAX).map_err(|reason| at(place(""), reason))?;
        let id = given.iter().position(|(key, _)| key == Schema::ID_NAME);
        ids.push(given.remove(id.ok_or_else(|| at(place(""), "it has no `id`"))?).1);
        for (key, value) in &given {
            let builder = builder_of(&mut builders, key).map_err(|reason| at(place(""), reason))?;
            builder.fill(row, gaps, bytes_max)?;
            builder.push(row, value).map_err(|reason| at(place(key), reason))?;
        }
        check_bytes(builders.iter().map(|builder| builder.bytes).sum(), bytes_max)?;
    }
    builders.retain(|builder| builder.row_count > 0);
    let mut bytes = 0;
    for builder in &mut builders {
        builder.fill(rows.len(), gaps, bytes_max)?;
        bytes += builder.bytes;
        check_bytes(bytes, bytes_max)?;
    }
    let ids = typed_ids(schema, &ids, |row| format!("rows[{row}].id"))?;
    Ok(v1::RowBatch { ids: Some(ids), columns: builders.into_iter().map(Builder::end).collect() })
}

/// Reads the object `values` as one row without an id.
pub(crate) fn columns_of(schema: &Schema, values: &RawValue) -> Result<Vec<v1::ColumnValues>> {
    let given: Entries<'_> = entries(values, KEYS_MAX).map_err(|reason| at("values", reason))?;
    let mut builders: Vec<_> = schema.columns().iter().map(Builder::new).collect();
    for (key, value) in &given {
        let builder = builder_of(&mut builders, key).map_err(|reason| at("values", reason))?;
        builder.push(0, value).map_err(|reason| at(format!("values.{key}"), reason))?;
    }
    Ok(builders.into_iter().filter(|builder| builder.row_count > 0).map(Builder::end).collect())
}

/// Reads the array `ids`.
pub(crate) fn ids_of(schema: &Schema, ids: &RawValue) -> Result<v1::Ids> {
    let ids = items(ids, limits::WRITE_ROWS_MAX).map_err(|reason| at("ids", reason))?;
    typed_ids(schema, &ids, |place| format!("ids[{place}]"))
}

/// Reads one id, which stands under `key`.
pub(crate) fn single_id(schema: &Schema, id: &RawValue, key: &str) -> Result<v1::Ids> {
    typed_ids(schema, &[id], |_| key.to_owned())
}

pub(crate) fn typed_ids(
    schema: &Schema,
    ids: &[&RawValue],
    place: impl Fn(usize) -> String,
) -> Result<v1::Ids> {
    let text = |id: &RawValue| match id.get().parse::<i64>() {
        Ok(number) => Ok(number.to_string()),
        Err(_) if id.get().starts_with('"') => read(id),
        Err(_) => Err(format!("{} is no string; put it in quotes", shown(id.get()))),
    };
    let ids = ids.iter().enumerate();
    let kind = match schema.id_type() {
        IdType::Int64 => {
            let way_out = r#"for other ids, declare a collection with `"id": "string"`"#;
            let wrong =
                |row, reason| at(place(row), format!("{reason}, and the ids are int64; {way_out}"));
            let values = ids.map(|(row, id)| integer(id).map_err(|reason| wrong(row, reason)));
            v1::ids::Kind::Ints(v1::IntIds { values: values.collect::<Result<_>>()? })
        }
        IdType::String => {
            let values = ids.map(|(row, id)| text(id).map_err(|reason| at(place(row), reason)));
            v1::ids::Kind::Strings(v1::StringIds { values: values.collect::<Result<_>>()? })
        }
    };
    Ok(v1::Ids { kind: Some(kind) })
}

fn builder_of<'a, 'b>(
    all: &'a mut [Builder<'b>],
    name: &str,
) -> Result<&'a mut Builder<'b>, String> {
    match all.iter().position(|builder| builder.column.name == name) {
        Some(found) => Ok(&mut all[found]),
        None if name == Schema::ID_NAME => Err("`id` cannot be set here".to_owned()),
        None => {
            let names: Vec<_> = all.iter().map(|builder| builder.column.name.as_str()).collect();
            Err(unknown("column", name, &names))
        }
    }
}

/// Gaps take room too, so a short body can stand for a long message.
fn check_bytes(bytes: usize, bytes_max: usize) -> Result<()> {
    if bytes <= bytes_max {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "as columns, the rows take more than {bytes_max} bytes, the limit of limits.message_bytes; send fewer at once"
    )))
}

impl<'a> Builder<'a> {
    fn new(column: &'a Column) -> Self {
        let cells = match (column.kind, column.multi) {
            (_, Some(kind)) => Cells::Multi(kind, Vec::new(), Vec::new()),
            (ColumnType::Vector(kind), None) => Cells::Dense(kind, Vec::new()),
            (ColumnType::Scalar { .. }, None) if column.sparse.is_some() => {
                Cells::Sparse(Default::default())
            }
            (ColumnType::Scalar { scalar, .. }, None) => {
                Cells::Scalars(scalar, Vec::new(), no_items(scalar))
            }
        };
        Self { column, cells, nulls: Vec::new(), row_count: 0, bytes: 0 }
    }

    /// Gives a value to the rows before `end` that have none.
    fn fill(&mut self, end: usize, gaps: Gaps, bytes_max: usize) -> Result<()> {
        while self.row_count < end {
            let (row, name) = (self.row_count, &self.column.name);
            let lacks = |reason| at(format!("rows[{row}]"), format!("it lacks `{name}`, {reason}"));
            match (&self.column.default, &mut self.cells) {
                _ if gaps == Gaps::Refused => {
                    return Err(lacks("and all rows of an update need the same keys"));
                }
                (Some(default), Cells::Scalars(_, lengths, items)) => {
                    self.bytes += push_value(lengths, items, default.clone());
                    self.row_count += 1;
                }
                _ => self
                    .push_null()
                    .map_err(|_| lacks("which is not nullable and has no default"))?,
            }
            check_bytes(self.bytes, bytes_max)?;
        }
        Ok(())
    }

    fn push(&mut self, row: usize, value: &RawValue) -> Result<(), String> {
        if self.row_count > row {
            return Err("it is there twice".to_owned());
        }
        if is_null(value) {
            return self.push_null();
        }
        match &mut self.cells {
            Cells::Dense(kind, bytes) => {
                bytes.extend(dense(value, *kind)?);
                self.bytes = bytes.len();
            }
            Cells::Sparse(vectors) => {
                sparse(value, vectors)?;
                self.bytes = 8 * vectors.values.len();
            }
            Cells::Multi(kind, counts, bytes) => {
                counts.push(list(value, *kind, bytes)?);
                self.bytes = bytes.len();
            }
            Cells::Scalars(kind, lengths, items) => {
                self.bytes += push_value(lengths, items, scalar(value, *kind)?);
            }
        }
        self.row_count += 1;
        Ok(())
    }

    fn push_null(&mut self) -> Result<(), String> {
        let Column { kind, vector, embed, .. } = self.column;
        // A model makes the vectors that are missing.
        if !vector.nullable
            && embed.is_none()
            && !matches!(kind, ColumnType::Scalar { nullable: true, .. })
        {
            return Err("it is null, and the column is not nullable".to_owned());
        }
        match &mut self.cells {
            Cells::Dense(kind, bytes) => {
                bytes.resize(bytes.len() + sent_element(*kind).row_bytes(kind.dim()), 0);
                self.bytes = bytes.len();
            }
            Cells::Sparse(vectors) => vectors.lengths.push(0),
            Cells::Multi(_, lengths, _) | Cells::Scalars(ScalarType::Array(_), lengths, _) => {
                lengths.push(0)
            }
            Cells::Scalars(.., items) => self.bytes += push_item(items, None),
        }
        self.nulls.resize(self.row_count / 8 + 1, 0);
        self.nulls[self.row_count / 8] |= 1 << (self.row_count % 8);
        self.row_count += 1;
        Ok(())
    }

    fn end(mut self) -> v1::ColumnValues {
        if !self.nulls.is_empty() {
            self.nulls.resize(self.row_count.div_ceil(8), 0);
        }
        let vectors = |data, element| Values::Vectors(v1::Vectors { data: Some(data), element });
        let values = match self.cells {
            Cells::Dense(kind, bytes) => vectors(
                Data::Packed(bytes.into()),
                v1::ElementType::from(sent_element(kind)).into(),
            ),
            Cells::Sparse(all) => vectors(Data::Sparse(all), 0),
            Cells::Multi(kind, counts, bytes) => {
                Values::Vectors(lists_message(kind, counts, bytes))
            }
            Cells::Scalars(ScalarType::Array(_), lengths, items) => {
                Values::Arrays(v1::ArrayValues { lengths, items: Some(items) })
            }
            Cells::Scalars(ScalarType::Json, _, Items::Strings(texts)) => Values::Json(texts),
            Cells::Scalars(.., Items::Bools(values)) => Values::Bools(values),
            Cells::Scalars(.., Items::Ints(values)) => Values::Ints(values),
            Cells::Scalars(.., Items::Floats(values)) => Values::Floats(values),
            Cells::Scalars(.., Items::Doubles(values)) => Values::Doubles(values),
            Cells::Scalars(.., Items::Strings(values)) => Values::Strings(values),
            Cells::Scalars(.., Items::Timestamps(values)) => Values::Timestamps(values),
        };
        v1::ColumnValues { name: self.column.name.clone(), values: Some(values), nulls: self.nulls }
    }
}

fn no_items(scalar: ScalarType) -> Items {
    match scalar {
        ScalarType::Bool => Items::Bools(Default::default()),
        ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
            Items::Ints(Default::default())
        }
        ScalarType::Float32 => Items::Floats(Default::default()),
        ScalarType::Float64 => Items::Doubles(Default::default()),
        ScalarType::String | ScalarType::Json => Items::Strings(Default::default()),
        ScalarType::Timestamp => Items::Timestamps(Default::default()),
        ScalarType::Array(item) => no_items(item.scalar()),
    }
}

/// Adds a value of the column's type, and returns its bytes.
fn push_value(lengths: &mut Vec<u32>, items: &mut Items, value: ScalarValue) -> usize {
    let ScalarValue::Array(values) = value else { return push_item(items, Some(value)) };
    lengths.push(u32::try_from(values.len()).expect("arrays have a limit"));
    values.into_iter().map(|value| push_item(items, Some(value))).sum()
}

/// Adds a single value, or the placeholder of a null. Returns its bytes.
#[expect(clippy::cast_possible_truncation, reason = "the value is that of an f32")]
fn push_item(items: &mut Items, value: Option<ScalarValue>) -> usize {
    let mut text_bytes = 0;
    match (items, value) {
        (Items::Bools(all), Some(ScalarValue::Bool(value))) => all.values.push(value),
        (Items::Ints(all) | Items::Timestamps(all), Some(ScalarValue::Int(value))) => {
            all.values.push(value);
        }
        (Items::Floats(all), Some(ScalarValue::Float(value))) => all.values.push(value as f32),
        (Items::Doubles(all), Some(ScalarValue::Float(value))) => all.values.push(value),
        (Items::Strings(all), Some(ScalarValue::Text(text))) => {
            text_bytes = text.len();
            all.values.push(text);
        }
        (_, Some(_)) => unreachable!("the value has the column's type"),
        (Items::Bools(all), None) => all.values.push(false),
        (Items::Ints(all) | Items::Timestamps(all), None) => all.values.push(0),
        (Items::Floats(all), None) => all.values.push(0.0),
        (Items::Doubles(all), None) => all.values.push(0.0),
        (Items::Strings(all), None) => all.values.push(String::new()),
    }
    4 + text_bytes
}
