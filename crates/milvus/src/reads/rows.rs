//! The rows that our handlers have found, in a form that can be joined and cut.

use crate::failure::{Code, Failure, Outcome};
use crate::proto::schema::scalar_field::Data;
use crate::proto::schema::{self, ScalarField};
use crate::stand_ins;
use bytes::Bytes;
use std::fmt;
use std::mem::take;
use vicinal_api::v1::{self, array_values::Items, column_values::Values};

/// The place of the ids among the columns.
pub(super) const IDS: usize = 0;

/// Columns of one length: the ids, and then those that were asked for. Without rows there are none.
#[derive(Default)]
pub(super) struct Rows {
    pub(super) columns: Vec<Column>,
}

#[derive(Clone, Default)]
pub(super) struct Column {
    /// One for each row, also for a null.
    pub(super) cells: Cells,
    /// Whether each row has a value.
    pub(super) valid: Vec<bool>,
}

#[derive(Clone, Default)]
pub(super) enum Cells {
    /// There are no rows, so nothing has told the type.
    #[default]
    None,
    Bools(Vec<bool>),
    /// Also timestamps.
    Ints(Vec<i64>),
    Floats(Vec<f32>),
    Doubles(Vec<f64>),
    /// Also JSON.
    Strings(Vec<String>),
    Arrays(Vec<ScalarField>),
    /// Dense and sparse ones, in Milvus' bytes.
    Vectors(Vec<Bytes>),
}

/// An id or the key of a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Key {
    Null,
    Int(i64),
    Text(String),
}

impl Rows {
    /// Takes an answer whose request has named these columns.
    pub(super) fn new(
        ids: Option<v1::Ids>,
        mut found: Vec<v1::ColumnValues>,
        names: &[String],
    ) -> Outcome<Self> {
        let (count, cells) = match ids.and_then(|ids| ids.kind) {
            Some(v1::ids::Kind::Ints(ids)) => (ids.values.len(), Cells::Ints(ids.values)),
            Some(v1::ids::Kind::Strings(ids)) => (ids.values.len(), Cells::Strings(ids.values)),
            None => (0, Cells::None),
        };
        if count == 0 {
            return Ok(Self::default());
        }
        let mut columns = Vec::with_capacity(1 + names.len());
        columns.push(Column { cells, valid: vec![true; count] });
        for name in names {
            let at = found.iter().position(|column| column.name == *name).ok_or_else(changed)?;
            let v1::ColumnValues { values, nulls, .. } = found.swap_remove(at);
            let is_null =
                |row: usize| nulls.get(row / 8).is_some_and(|bits| bits >> (row % 8) & 1 == 1);
            let cells = Cells::new(values.ok_or_else(changed)?, count);
            columns.push(Column { cells, valid: (0..count).map(|row| !is_null(row)).collect() });
        }
        Ok(Self { columns })
    }

    pub(super) fn of_batch(batch: Option<v1::RowBatch>, names: &[String]) -> Outcome<Self> {
        let v1::RowBatch { ids, columns } = batch.unwrap_or_default();
        Self::new(ids, columns, names)
    }

    pub(super) fn len(&self) -> usize {
        self.columns.first().map_or(0, |ids| ids.valid.len())
    }

    pub(super) fn append(&mut self, other: Self) -> Outcome<()> {
        if self.columns.is_empty() {
            *self = other;
            return Ok(());
        }
        for (own, other) in self.columns.iter_mut().zip(other.columns) {
            own.valid.extend(other.valid);
            own.cells.append(other.cells)?;
        }
        Ok(())
    }

    /// Moves some rows out, in this order. Each can be moved once.
    pub(super) fn pick(&mut self, rows: &[usize]) -> Self {
        let pick = |column: &mut Column| Column {
            cells: column.cells.pick(rows),
            valid: picked(&mut column.valid, rows),
        };
        Self { columns: self.columns.iter_mut().map(pick).collect() }
    }

    /// Puts the long keys of the column behind the ids in the place of their stand-ins.
    pub(super) fn restore_keys(&mut self) {
        let [ids, long, ..] = &mut self.columns[..] else { return };
        let (Cells::Strings(ids), Cells::Strings(keys)) = (&mut ids.cells, &mut long.cells) else {
            return;
        };
        for ((id, key), is_long) in ids.iter_mut().zip(keys).zip(&long.valid) {
            if *is_long {
                *id = take(key);
            }
        }
    }

    pub(super) fn has_stand_ins(&self) -> bool {
        matches!(self.columns.first(), Some(Column { cells: Cells::Strings(ids), .. }) if ids.iter().any(|id| stand_ins::is_one(id)))
    }

    /// Moves a column out.
    pub(super) fn take(&mut self, place: usize) -> Column {
        self.columns.get_mut(place).map(take).unwrap_or_default()
    }

    /// A value of a column of bools, integers or strings.
    pub(super) fn key(&self, place: usize, row: usize) -> Key {
        match (&self.columns[place].cells, self.columns[place].valid[row]) {
            (Cells::Bools(cells), true) => Key::Int(cells[row].into()),
            (Cells::Ints(cells), true) => Key::Int(cells[row]),
            (Cells::Strings(cells), true) => Key::Text(cells[row].clone()),
            _ => Key::Null,
        }
    }
}

impl Cells {
    /// What a reader gets who has found another type than it wants.
    pub(super) fn into_empty<T>(self) -> Outcome<Vec<T>> {
        if matches!(self, Self::None) { Ok(Vec::new()) } else { Err(changed()) }
    }

    fn new(values: Values, count: usize) -> Self {
        match values {
            Values::Bools(list) => Self::Bools(list.values),
            Values::Ints(list) | Values::Timestamps(list) => Self::Ints(list.values),
            Values::Floats(list) => Self::Floats(list.values),
            Values::Doubles(list) => Self::Doubles(list.values),
            Values::Strings(list) | Values::Json(list) => Self::Strings(list.values),
            Values::Arrays(list) => Self::Arrays(arrays(list)),
            Values::Vectors(list) => Self::Vectors(vectors(list, count)),
        }
    }

    fn append(&mut self, other: Self) -> Outcome<()> {
        match (self, other) {
            (Self::Bools(own), Self::Bools(more)) => own.extend(more),
            (Self::Ints(own), Self::Ints(more)) => own.extend(more),
            (Self::Floats(own), Self::Floats(more)) => own.extend(more),
            (Self::Doubles(own), Self::Doubles(more)) => own.extend(more),
            (Self::Strings(own), Self::Strings(more)) => own.extend(more),
            (Self::Arrays(own), Self::Arrays(more)) => own.extend(more),
            (Self::Vectors(own), Self::Vectors(more)) => own.extend(more),
            _ => return Err(changed()),
        }
        Ok(())
    }

    fn pick(&mut self, rows: &[usize]) -> Self {
        match self {
            Self::None => Self::None,
            Self::Bools(cells) => Self::Bools(picked(cells, rows)),
            Self::Ints(cells) => Self::Ints(picked(cells, rows)),
            Self::Floats(cells) => Self::Floats(picked(cells, rows)),
            Self::Doubles(cells) => Self::Doubles(picked(cells, rows)),
            Self::Strings(cells) => Self::Strings(picked(cells, rows)),
            Self::Arrays(cells) => Self::Arrays(picked(cells, rows)),
            Self::Vectors(cells) => Self::Vectors(picked(cells, rows)),
        }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Int(key) => key.fmt(f),
            Self::Text(key) => key.fmt(f),
        }
    }
}

/// The failure of a read whose columns are not those of its view.
pub(super) fn changed() -> Failure {
    Failure::new(Code::Unavailable, "the collection's fields changed while it was read; try again")
}

fn picked<T: Default>(cells: &mut [T], rows: &[usize]) -> Vec<T> {
    rows.iter().map(|row| take(&mut cells[*row])).collect()
}

fn arrays(v1::ArrayValues { lengths, items }: v1::ArrayValues) -> Vec<ScalarField> {
    fn cut<T>(items: Vec<T>, lengths: &[u32], wrap: fn(Vec<T>) -> Data) -> Vec<ScalarField> {
        let mut items = items.into_iter();
        let arrays = lengths.iter().map(|len| wrap(items.by_ref().take(*len as usize).collect()));
        arrays.map(|data| ScalarField { data: Some(data), ..Default::default() }).collect()
    }
    match items {
        Some(Items::Bools(list)) => {
            cut(list.values, &lengths, |data| Data::BoolData(schema::BoolArray { data }))
        }
        Some(Items::Ints(list) | Items::Timestamps(list)) => {
            cut(list.values, &lengths, |data| Data::LongData(schema::LongArray { data }))
        }
        Some(Items::Floats(list)) => {
            cut(list.values, &lengths, |data| Data::FloatData(schema::FloatArray { data }))
        }
        Some(Items::Doubles(list)) => {
            cut(list.values, &lengths, |data| Data::DoubleData(schema::DoubleArray { data }))
        }
        Some(Items::Strings(list)) => {
            cut(list.values, &lengths, |data| Data::StringData(schema::StringArray { data }))
        }
        None => vec![ScalarField::default(); lengths.len()],
    }
}

fn vectors(vectors: v1::Vectors, count: usize) -> Vec<Bytes> {
    let packed = match vectors.data {
        Some(v1::vectors::Data::Packed(bytes)) => bytes,
        Some(v1::vectors::Data::Floats(list)) => {
            list.values.iter().flat_map(|value| value.to_le_bytes()).collect()
        }
        Some(v1::vectors::Data::Sparse(list)) => {
            let pairs = list.indexes.iter().zip(&list.values);
            let mut pairs = pairs.map(|(index, value)| [index.to_le_bytes(), value.to_le_bytes()]);
            let vector =
                |len: &u32| pairs.by_ref().take(*len as usize).flatten().flatten().collect();
            return list.lengths.iter().map(vector).collect();
        }
        // No field stands for a column with several vectors a row.
        Some(v1::vectors::Data::Multi(_)) | None => Bytes::new(),
    };
    let bytes = packed.len() / count;
    (0..count).map(|row| packed.slice(row * bytes..(row + 1) * bytes)).collect()
}
