//! Shows the ids and columns of a message as objects.
//!
//! The message says how each value is written. The schema only adds the width of integers, so an
//! answer stays right if the schema has changed meanwhile.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use half::{bf16, f16};
use schemars::JsonSchema;
use serde::ser::{Error as _, SerializeMap as _};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::ops::Range;
use vicinal_api::v1;
use vicinal_api::v1::array_values::Items;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::value::Kind;
use vicinal_api::v1::vectors::Data;
use vicinal_filter::print_timestamp;
use vicinal_types::{ArrayItem, Column, ColumnType, ScalarType, Schema};

/// The type of `id` and of each column, by name.
pub(crate) type Types = BTreeMap<String, String>;

/// How the vectors of an answer are written.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Encoding {
    #[default]
    Numbers,
    Base64,
}

/// The rows of an answer.
pub(crate) struct Table<'a> {
    ids: Option<&'a v1::ids::Kind>,
    columns: Vec<Shown<'a>>,
    encoding: Encoding,
}

/// A row as an object.
pub(crate) struct Row<'a> {
    pub(crate) table: &'a Table<'a>,
    pub(crate) row: usize,
    pub(crate) has_id: bool,
}

/// A row's id as a text.
pub(crate) struct IdOut<'a>(pub(crate) &'a Table<'a>, pub(crate) usize);

/// A key or a figure of a group, with the type of its column.
pub(crate) struct Typed<'a>(pub(crate) Option<&'a Kind>, pub(crate) ScalarType);

struct Shown<'a> {
    name: &'a str,
    nulls: &'a [u8],
    cells: Cells<'a>,
}

enum Cells<'a> {
    Single(Flat<'a>),
    /// Row i has the items from bound i to the next.
    Arrays(Vec<usize>, Flat<'a>),
    Sparse(Vec<usize>, &'a v1::SparseVectors),
    Packed(v1::ElementType, &'a [u8]),
    Floats(&'a [f32]),
    /// Row i has the vectors from bound i to the next.
    Multi(Vec<usize>, v1::ElementType, &'a [u8]),
}

#[derive(Clone, Copy)]
enum Flat<'a> {
    Bools(&'a [bool]),
    Ints(&'a [i64], ScalarType),
    Floats(&'a [f32]),
    Doubles(&'a [f64]),
    Strings(&'a [String]),
    Json(&'a [String]),
}

struct Cell<'a>(&'a Table<'a>, &'a Cells<'a>, usize);

struct Item<'a>(Flat<'a>, usize);

/// The elements of one vector.
struct Packed<'a>(v1::ElementType, &'a [u8], Encoding);

/// The types of `id` and of the columns that `is_shown` picks.
pub(crate) fn types_of(schema: &Schema, is_shown: impl Fn(&str) -> bool) -> Types {
    let entry = |column: &Column| {
        let name = match (column.kind, column.multi) {
            (_, Some(kind)) => format!("multi<{}>", kind.element()),
            (ColumnType::Vector(kind), None) => format!("vector<{}>", kind.element()),
            (ColumnType::Scalar { .. }, None) if column.sparse.is_some() => "sparse".to_owned(),
            (ColumnType::Scalar { scalar, .. }, None) => scalar.name().to_owned(),
        };
        (column.name.clone(), name)
    };
    let columns = schema.columns().iter().filter(|column| is_shown(&column.name)).map(entry);
    columns.chain([(Schema::ID_NAME.to_owned(), schema.id_type().name().to_owned())]).collect()
}

/// The type of a scalar column's values, or of its arrays' items.
pub(crate) fn single_type(schema: &Schema, name: &str) -> Option<ScalarType> {
    let ColumnType::Scalar { scalar, .. } = schema.column(name)?.kind else { return None };
    Some(scalar.item().map_or(scalar, ArrayItem::scalar))
}

impl<'a> Table<'a> {
    pub(crate) fn new(
        schema: &Schema,
        ids: Option<&'a v1::Ids>,
        columns: &'a [v1::ColumnValues],
        encoding: Encoding,
    ) -> Self {
        let shown = |column: &'a v1::ColumnValues| {
            let single = single_type(schema, &column.name);
            let int = single.filter(|of| *of != ScalarType::Timestamp).unwrap_or(ScalarType::Int64);
            let cells = cells(column.values.as_ref()?, int)?;
            Some(Shown { name: &column.name, nulls: &column.nulls, cells })
        };
        let ids = ids.and_then(|ids| ids.kind.as_ref());
        Self { ids, columns: columns.iter().filter_map(shown).collect(), encoding }
    }

    pub(crate) fn len(&self) -> usize {
        match self.ids {
            Some(v1::ids::Kind::Ints(ids)) => ids.values.len(),
            Some(v1::ids::Kind::Strings(ids)) => ids.values.len(),
            None => 0,
        }
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.columns.iter().any(|column| column.name == name)
    }

    pub(crate) fn has_vectors(&self) -> bool {
        self.columns
            .iter()
            .any(|of| matches!(of.cells, Cells::Packed(..) | Cells::Floats(_) | Cells::Multi(..)))
    }

    pub(crate) fn rows(&'a self) -> Vec<Row<'a>> {
        (0..self.len()).map(|row| Row { table: self, row, has_id: true }).collect()
    }

    /// A row's part of the elements of all dense vectors.
    fn vector<'b, T>(&self, all: &'b [T], row: usize) -> &'b [T] {
        let len = all.len() / self.len();
        &all[row * len..][..len]
    }
}

fn cells(values: &Values, int: ScalarType) -> Option<Cells<'_>> {
    let bounds = |lengths: &[u32]| {
        let ends = lengths.iter().scan(0, |end, len| {
            *end += *len as usize;
            Some(*end)
        });
        [0].into_iter().chain(ends).collect()
    };
    Some(match values {
        Values::Bools(of) => Cells::Single(Flat::Bools(&of.values)),
        Values::Ints(of) => Cells::Single(Flat::Ints(&of.values, int)),
        Values::Timestamps(of) => Cells::Single(Flat::Ints(&of.values, ScalarType::Timestamp)),
        Values::Floats(of) => Cells::Single(Flat::Floats(&of.values)),
        Values::Doubles(of) => Cells::Single(Flat::Doubles(&of.values)),
        Values::Strings(of) => Cells::Single(Flat::Strings(&of.values)),
        Values::Json(of) => Cells::Single(Flat::Json(&of.values)),
        Values::Arrays(arrays) => {
            let items = match &arrays.items {
                Some(Items::Bools(of)) => Flat::Bools(&of.values),
                Some(Items::Ints(of)) => Flat::Ints(&of.values, int),
                Some(Items::Timestamps(of)) => Flat::Ints(&of.values, ScalarType::Timestamp),
                Some(Items::Floats(of)) => Flat::Floats(&of.values),
                Some(Items::Doubles(of)) => Flat::Doubles(&of.values),
                Some(Items::Strings(of)) => Flat::Strings(&of.values),
                None => Flat::Bools(&[]),
            };
            Cells::Arrays(bounds(&arrays.lengths), items)
        }
        Values::Vectors(vectors) => match vectors.data.as_ref()? {
            Data::Packed(bytes) => Cells::Packed(vectors.element(), bytes),
            Data::Floats(floats) => Cells::Floats(&floats.values),
            Data::Sparse(all) => Cells::Sparse(bounds(&all.lengths), all),
            Data::Multi(all) => Cells::Multi(bounds(&all.counts), vectors.element(), &all.packed),
        },
    })
}

impl Serialize for Row<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let (table, row, mut object) = (self.table, self.row, to.serialize_map(None)?);
        if self.has_id {
            object.serialize_entry(Schema::ID_NAME, &IdOut(table, row))?;
        }
        for Shown { name, nulls, cells } in &table.columns {
            let is_null = nulls.get(row / 8).is_some_and(|bits| bits >> (row % 8) & 1 == 1);
            object.serialize_entry(name, &(!is_null).then_some(Cell(table, cells, row)))?;
        }
        object.end()
    }
}

impl Serialize for IdOut<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0.ids {
            Some(v1::ids::Kind::Ints(ids)) => to.collect_str(&ids.values[self.1]),
            Some(v1::ids::Kind::Strings(ids)) => to.serialize_str(&ids.values[self.1]),
            None => unreachable!("a table without ids has no rows"),
        }
    }
}

impl Serialize for Cell<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Self(table, cells, row) = *self;
        let range = |bounds: &[usize]| -> Range<usize> { bounds[row]..bounds[row + 1] };
        match cells {
            Cells::Single(flat) => Item(*flat, row).serialize(to),
            Cells::Arrays(bounds, flat) => {
                to.collect_seq(range(bounds).map(|item| Item(*flat, item)))
            }
            Cells::Sparse(bounds, all) => {
                let mut object = to.serialize_map(Some(2))?;
                object.serialize_entry("indices", &all.indexes[range(bounds)])?;
                object.serialize_entry("values", &all.values[range(bounds)])?;
                object.end()
            }
            Cells::Floats(all) => floats(table.vector(all, row), table.encoding, to),
            Cells::Packed(element, all) => {
                Packed(*element, table.vector(all, row), table.encoding).serialize(to)
            }
            Cells::Multi(bounds, element, all) => {
                let len = all.len().checked_div(bounds[bounds.len() - 1]).unwrap_or(0);
                let vector = |at: usize| Packed(*element, &all[at * len..][..len], table.encoding);
                to.collect_seq(range(bounds).map(vector))
            }
        }
    }
}

impl Serialize for Packed<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Self(element, bytes, encoding) = *self;
        let halves = bytes.as_chunks::<2>().0.iter().copied();
        let numbers: Vec<f32> = match element {
            v1::ElementType::F32 | v1::ElementType::Unspecified => {
                bytes.as_chunks().0.iter().copied().map(f32::from_le_bytes).collect()
            }
            v1::ElementType::F16 => halves.map(|of| f16::from_le_bytes(of).to_f32()).collect(),
            v1::ElementType::Bf16 => halves.map(|of| bf16::from_le_bytes(of).to_f32()).collect(),
            _ if encoding == Encoding::Base64 => return STANDARD.encode(bytes).serialize(to),
            v1::ElementType::I8 => return to.collect_seq(bytes.iter().map(|of| of.cast_signed())),
            v1::ElementType::U8 | v1::ElementType::Binary => return to.collect_seq(bytes),
        };
        floats(&numbers, encoding, to)
    }
}

fn floats<S: Serializer>(numbers: &[f32], encoding: Encoding, to: S) -> Result<S::Ok, S::Error> {
    match encoding {
        Encoding::Numbers => numbers.serialize(to),
        Encoding::Base64 => {
            let bytes: Vec<u8> = numbers.iter().flat_map(|of| of.to_le_bytes()).collect();
            STANDARD.encode(bytes).serialize(to)
        }
    }
}

impl Serialize for Item<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Self(flat, at) = *self;
        match flat {
            Flat::Bools(all) => all[at].serialize(to),
            Flat::Ints(all, kind) => Typed(Some(&Kind::IntValue(all[at])), kind).serialize(to),
            Flat::Floats(all) => all[at].serialize(to),
            Flat::Doubles(all) => all[at].serialize(to),
            Flat::Strings(all) => all[at].serialize(to),
            Flat::Json(all) => {
                // A line break is white space wherever JSON has one, and a row stays on one line.
                let document = RawValue::from_string(all[at].replace(['\n', '\r'], " "));
                document.map_err(S::Error::custom)?.serialize(to)
            }
        }
    }
}

impl Serialize for Typed<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match (self.0, self.1) {
            (None, _) => to.serialize_none(),
            (Some(Kind::IntValue(micros)), ScalarType::Timestamp) => match print_timestamp(*micros)
            {
                Some(text) => text.serialize(to),
                None => to.collect_str(&format_args!("timestamp({micros})")),
            },
            (Some(Kind::IntValue(value)), ScalarType::Int64) => to.collect_str(value),
            (Some(Kind::IntValue(value)), _) => value.serialize(to),
            #[expect(clippy::cast_possible_truncation, reason = "the value is that of an f32")]
            (Some(Kind::DoubleValue(value)), ScalarType::Float32) => (*value as f32).serialize(to),
            (Some(Kind::DoubleValue(value)), _) => value.serialize(to),
            (Some(Kind::BoolValue(value)), _) => value.serialize(to),
            (Some(Kind::StringValue(text)), _) => text.serialize(to),
            (Some(Kind::ListValue(list)), kind) => {
                to.collect_seq(list.values.iter().map(|item| Typed(item.kind.as_ref(), kind)))
            }
        }
    }
}
